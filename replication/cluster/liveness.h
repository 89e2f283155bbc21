/* replication/cluster/liveness.h -- finds out whether this broker is isolated from the rest of the cluster.
 *
 * Heartbeats without a response do not show that: the controllers may be down, or their disks may be slow. So while
 * the responses are late, this broker sends Metadata requests to other brokers, which answer them from memory. It is
 * isolated while it and the brokers that list it as alive are no majority.
 *
 * It also knows when the heartbeats had a gap in which this broker may have been fenced, as after a pause.
 *
 * Core: control shard, unless a function says otherwise. Memory: that of broker_sender.h.
 * Errors: a broker that cannot be reached does not list this one.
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
    int32_t _queried_count, _listing_count; /* of this round; none is queried while heartbeats succeed */
    int64_t _round_trip_ms;                 /* of the network, to the more distant brokers */
    bool _is_stopped;
    _Atomic(bool) _is_isolated, _is_fenced;
    _Atomic(int64_t) _current_from_ns, _current_until_ns; /* between them no gap is in doubt; 0: no heartbeat yet */
};

void liveness_init(struct liveness *liveness, const struct cluster_node *node);
void liveness_apply(struct liveness *liveness, const struct image *image);
void liveness_note_heartbeat(struct liveness *liveness);             /* a controller has responded to a heartbeat */
void liveness_note_fence(struct liveness *liveness, bool is_fenced); /* by that response */
/* On any shard. A fenced broker counts too: if its metadata log is stalled, it does not learn who has replaced it. */
bool liveness_is_isolated(const struct liveness *liveness);
/* On any shard: heartbeats are overdue, or were so recently that the image may not show the new leaders yet. */
bool liveness_may_be_replaced(const struct liveness *liveness, int64_t now_ns);
/* On any shard: the same, unless early fencing is off, or the gap has outlasted broker.session.timeout.ms. */
bool liveness_may_be_fenced_early(const struct liveness *liveness, const struct broker_config *config, int64_t now_ns);
void liveness_stop(struct liveness *liveness);
bool liveness_is_idle(const struct liveness *liveness);
void liveness_fini(struct liveness *liveness);

#endif
