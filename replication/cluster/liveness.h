/* replication/cluster/liveness.h -- finds out whether this broker may have been replaced.
 *
 * It knows when the heartbeats had a gap in which this broker may have been fenced, as after a pause.
 *
 * Heartbeats without a response do not show that it was: the controllers may be down, or their disks may be slow. So
 * after a whole session without one, this broker sends Metadata requests to other brokers, which answer them from
 * memory. It is isolated if most of the responses do not list it. With ringmain.session.timeout.ms, it is also isolated
 * if it and the brokers that list it are no majority, so that silence counts.
 *
 * Core: control shard, unless a function says otherwise. Memory: that of broker_sender.h.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_LIVENESS_H
#define RINGMAIN_REPLICATION_CLUSTER_LIVENESS_H

#include "core/sender/broker_sender.h"
#include "core/wire/messages.h"
#include "replication/cluster/node.h"

#include <stdatomic.h>

enum { LIVENESS_BROKERS_MAX = 4 };

struct liveness {
    const struct cluster_node *node;
    struct broker_sender others;
    struct list _request_slots[LIVENESS_BROKERS_MAX]; /* unlinked: not in flight */
    struct metadata_request _request;
    struct io_timer _timer;
    int32_t _queried_count, _listing_count, _omitting_count; /* of this round; 0 while heartbeats succeed */
    _Atomic(int32_t) _session_ms;                            /* as the controller has stated it; 0: it has not */
    bool _is_stopped;
    _Atomic(bool) _is_isolated, _is_fenced;
    _Atomic(int64_t) _current_from_ns, _current_until_ns; /* between them no gap is in doubt; 0: no heartbeat yet */
};

void liveness_init(struct liveness *liveness, const struct cluster_node *node);
void liveness_apply(struct liveness *liveness, const struct image *image);
int64_t liveness_configured_session_ms(const struct broker_config *config); /* of a Ringmain broker */
int64_t liveness_heartbeat_interval_ms(const struct liveness *liveness);
/* A controller has responded to a heartbeat, with this broker's session timeout or 0. */
void liveness_note_heartbeat(struct liveness *liveness, int32_t session_ms);
void liveness_note_fence(struct liveness *liveness, bool is_fenced); /* by that response */
/* On any shard. A fenced broker counts too: if its metadata log is stalled, it does not learn who has replaced it. */
bool liveness_is_isolated(const struct liveness *liveness);
/* On any shard: heartbeats are overdue, or were so recently that the image may not show the new leaders yet. */
bool liveness_may_be_replaced(const struct liveness *liveness, int64_t now_ns);
/* On any shard: the same, while its session is shorter than broker.session.timeout.ms and the gap is too. */
bool liveness_may_be_fenced_early(const struct liveness *liveness, const struct broker_config *config, int64_t now_ns);
void liveness_stop(struct liveness *liveness);
bool liveness_is_idle(const struct liveness *liveness);
void liveness_fini(struct liveness *liveness);

#endif
