/* core/controller/sessions.h -- which brokers are heard of. The active controller alone knows, in memory, and each new
 * one begins anew.
 *
 *                      wants to serve and has read its registration
 *   FENCED  ------------------------------------------------------------------>  SERVING
 *     ^  ^                                                                          |
 *     |  +------ silent for broker.session.timeout.ms, or wants to be fenced -------+
 *     |                                                                             | wants to stop, leads partitions
 *     |          leads nothing any more, and every serving broker knows it          v
 *     +------------------------------------------------------------------------  STOPPING
 *
 * Whoever sends heartbeats often is missed earlier, as Ringmain's brokers are: Kafka's rule is one every 2 s and 9 s of
 * patience. When one of them is late, somebody has to ask that broker (sessions_doubt), and without an answer it is
 * fenced at once (sessions_miss). If it is heard of again before its time would have been over anyway, it must be
 * steady four times as long before it is doubted again, so that an overloaded node does not lose its partitions again
 * and again.
 *
 * A failed broker leaves an ISR only when one of the remaining members is known to have outlived it, or has failed as
 * well; brokers that failed together are fenced together. Otherwise a power failure would shrink the ISR onto one dead
 * broker after the other, and the last of them would be the only replica known to have every record.
 *
 * Registration opens no session; any heartbeat does, a fenced broker's, too. A new controller gives each broker that is
 * not fenced a full session and fenced ones none (KAFKA-19130).
 *
 * Pure. Memory: the mem given; a session that cannot be kept fails the heartbeat. Rules: Kafka's BrokerHeartbeatManager
 * and BrokerHeartbeatTracker.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_SESSIONS_H
#define RINGMAIN_CORE_CONTROLLER_SESSIONS_H

#include "core/controller/controller.h"
#include "io/base/mem.h"

struct session {
    int32_t id;
    int64_t epoch;
    int64_t heard_ms;     /* -1: not yet */
    int32_t quick_count;  /* heartbeats in a row that came much earlier than quick_timeout_ms */
    int32_t steady_count; /* so many of them and its silence means something */
    int64_t missed_ms;    /* when it was heard of last before it was missed; -1: it is not */
    int64_t alive_ms;     /* of the last heartbeat or response to a probe; -1: none in this term */
    int64_t checked_ms;   /* the failure_ms for which it was last named by sessions_doubt */
    bool is_cordoned;     /* all of its log directories are, by its last heartbeat */
    bool is_doubted;      /* since it was heard of */
    int64_t applied;      /* the last metadata offset that it has applied */
    int64_t stops_behind; /* STOPPING: the offset at which that was decided; -1: not stopping */
};

struct sessions {
    struct mem *mem;
    struct session *items;
    int32_t count, capacity;
    int64_t timeout_ms;
    int64_t quick_timeout_ms; /* of a broker that sends heartbeats often; 0: of none */
    int64_t failure_ms;       /* since when a failed broker waits to be fenced; -1: none does */
    int64_t deferred_ms;      /* when that was last put off */
};

void sessions_init(struct sessions *sessions, struct mem *mem, int64_t timeout_ms, int64_t quick_timeout_ms);
void sessions_fini(struct sessions *sessions);
/* This node has become the active controller. */
enum err sessions_begin(struct sessions *sessions, const struct image *image, int64_t now_ms) MUST_CHECK;
bool sessions_is_alive(const struct sessions *sessions, int32_t id, int64_t now_ms);
bool sessions_is_cordoned(const struct sessions *sessions, int32_t id);
int64_t sessions_heard_ms(const struct sessions *sessions, int32_t id); /* -1: never */
/* A broker that is not fenced and has no session is fenced next. */
void sessions_forget(struct sessions *sessions, int32_t id);
/* The same for one that does not answer; it may live. */
void sessions_miss(struct sessions *sessions, int32_t id);
/* The broker is alive now, although this is not a heartbeat. */
void sessions_confirm(struct sessions *sessions, int32_t id, int64_t now_ms);
/* The broker has sent a heartbeat or responded to a probe since this controller became active. */
bool sessions_is_confirmed(const struct sessions *sessions, int32_t id);
/* Whether a failed broker may leave its ISRs now; if not, sessions_doubt names the brokers to check. */
bool sessions_may_remove(struct sessions *sessions, const struct image *image, int32_t id, int64_t now_ms);
/* A broker to probe: its heartbeat is late, or another broker has failed. Each is named once. NULL: none. */
const struct image_broker *sessions_doubt(struct sessions *sessions, const struct image *image, int64_t now_ms);
/* This node itself has hung for so long: it could hear of nobody. */
void sessions_excuse(struct sessions *sessions, int64_t hung_ms, int64_t now_ms);

/* Any node's registration, fenced until it has caught up; and its end. */
enum err controller_register(struct controller *controller, struct sessions *sessions,
                             const struct broker_registration_request *request, int64_t now_ms,
                             struct broker_registration_response *response) MUST_CHECK;
enum err controller_unregister(struct controller *controller, struct sessions *sessions, int32_t id,
                               int16_t *error) MUST_CHECK;

/* One heartbeat: its answer, and the records that follow from it. Errors: ERR_NO_MEMORY. */
enum err controller_heartbeat(struct controller *controller, struct sessions *sessions,
                              const struct broker_heartbeat_request *request, int64_t now_ms,
                              struct broker_heartbeat_response *response) MUST_CHECK;
/* The broker's process has ended for certain (its connections are closed and its port refuses), or its session is over:
 * fenced, together with all others that are in this state. False: there is nobody to fence. */
enum err controller_fence_silent(struct controller *controller, struct sessions *sessions, int64_t now_ms,
                                 bool *fenced) MUST_CHECK;
/* When somebody is to be fenced or doubted; -1: nobody. */
int64_t sessions_next_deadline(const struct sessions *sessions, const struct image *image);

#endif
