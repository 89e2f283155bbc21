/* core/partition/throttle.h -- replication throttles (KIP-73).
 *
 * A topic lists its throttled replicas, as partition:broker or *, for leaders (leader.replication.throttled.replicas)
 * and for followers (follower...); a broker has a rate for each. Moves between log directories use the same mechanism.
 *
 * A shard counts bytes after they have passed, so that large batches pass whole. It reserves the time that they take at
 * the rate after what all shards have reserved before, and waits until its own reservation ends. So one shard can use
 * the whole rate, and several take turns. After an idle period, one second's worth may pass at once.
 *
 * Core: struct throttle is a shard's own. It accesses the broker's struct throttle_rate every 10 ms, or after a
 * millisecond's worth of bytes. Rules: Kafka's ReplicationQuotaManager, ReplicaManager.shouldLeaderThrottle,
 * ReplicaFetcherThread.shouldFollowerThrottle: replicas in sync are not held back, but their bytes count.
 */
#ifndef RINGMAIN_CORE_PARTITION_THROTTLE_H
#define RINGMAIN_CORE_PARTITION_THROTTLE_H

#include "core/meta/image.h"

#include <stdatomic.h>

struct throttle_rate { /* zero-initialize */
    _Atomic(int64_t) _rate;
    _Atomic(int64_t) _end_ns, _in_sync_end_ns; /* of all reservations, and of those for in-sync replicas alone */
};

struct throttle { /* zero-initialize, and set `shared` */
    struct throttle_rate *shared;
    int64_t _rate, _reserved_ns, _ready_ns;
    uint64_t _behind_bytes, _in_sync_bytes; /* for which no time is reserved yet */
};

enum throttle_side { THROTTLE_LEADER, THROTTLE_FOLLOWER };
extern const char *const throttle_keys[]; /* by side: the topic's setting */

/* How long to wait before more bytes may pass; 0: not at all. The rate may differ between calls. */
int64_t throttle_wait_ns(struct throttle *throttle, int64_t rate, int64_t now_ns);
/* is_behind: the receiving replica is out of sync. In-sync replicas use up the rate too, but reserve at most one
 * second, so that a replica that falls behind later does not wait for their bytes. */
void throttle_count(struct throttle *throttle, int64_t rate, int64_t now_ns, uint64_t bytes, bool is_behind);
/* Whether the topic's setting `key`, one of throttle_keys, lists this replica. */
bool throttle_lists_replica(const struct image_topic *topic, const char *key, int32_t partition, int32_t broker);

#endif
