/* net/broker/life.h -- this broker as the cluster knows it: it registers, says that it lives, and takes its leave.
 *
 *   life_enter -> REGISTERING -> CATCHING_UP -> LOADING -> SERVING
 *                     |          the metadata   logs are    life_leave -> LEAVING -> LEFT
 *                     v          comes          opened                    its partitions go to others
 *                  REFUSED
 *
 * A node that is its own only controller registers by itself (net/start/broker.c) and is SERVING from life_begin on; it
 * says nothing while there is no other broker.
 *
 * Core: control shard. Memory: a few KiB of that shard while a question is open. Errors: REFUSED, with the reason in
 * `why`. Rules: Kafka's BrokerLifecycleManager.
 */
#ifndef RINGMAIN_NET_BROKER_LIFE_H
#define RINGMAIN_NET_BROKER_LIFE_H

#include "core/dirs/log_dirs.h"
#include "core/wire/messages.h"
#include "net/broker/uplink.h"

enum life_state {
    LIFE_NONE,
    LIFE_REGISTERING,
    LIFE_CATCHING_UP,
    LIFE_LOADING,
    LIFE_SERVING,
    LIFE_LEAVING,
    LIFE_LEFT,
    LIFE_REFUSED,
};

struct life {
    struct control *control;
    void (*moved)(struct life *life); /* into another state; never inside a call of these */
    enum life_state state;
    int64_t epoch; /* of this broker; -1: not registered yet */
    char why[256];

    const struct broker_registration_request *_registration;
    struct broker_heartbeat_request _beat;
    struct uuid _offline[LOG_DIRS_MAX];
    struct uplink_call _call;
    struct arena _arena; /* for its answer */
    struct io_timer _timer;
    int64_t _begun_ms, _heard_ms; /* of the state, and of the controller */
    int32_t _leaving_count;       /* other brokers that are about to stop */
    bool _is_asking, _is_urgent, _wants_to_serve, _has_others, _is_stopped, _was_told_stale, _is_fenced;
    int16_t _last_error;
};

void life_init(struct life *life, struct control *control);
/* The request stays as it is until LOADING. */
void life_enter(struct life *life, const struct broker_registration_request *request, void (*moved)(struct life *life));
void life_begin(struct life *life, int64_t epoch);
void life_serve(struct life *life); /* the logs are there */
/* False: there is nobody to tell, or it leads nothing yet. Else LEFT follows. */
bool life_leave(struct life *life, void (*moved)(struct life *life));
void life_look(struct life *life, const struct image *image); /* every shard has applied it */
void life_stop(struct life *life);                            /* says nothing any more */

#endif
