/* core/partition/leader/idle_followers.h -- partitions that a follower's fetch skips because the follower is fully
 * caught up.
 *
 * A fetch session (KIP-227) keeps unchanged partitions off the network. This also keeps them off the leader's CPU: a
 * fetch of 10,000 partitions costs only as much as those that changed.
 *
 *            idle_set_add, after a read      an append, a leadership check, an image, a new log start offset
 *   active -------------------------> idle ------------------------------------------------------------------> woken
 *      ^                                                                                                         |
 *      +-------------------------------- idle_set_take, by the session's next fetch -----------------------------+
 *
 * Invariants (idle_followers_check):
 *   1. An idle replica is in the ISR, is at the log end offset, which equals the high watermark, and has responded to
 *      every leadership check.
 *   2. It is idle in one session. If another session marks it idle, the first session's whole set is dropped.
 *   3. A session whose set is gone (idle_set_find) cannot know what it has missed and must be closed.
 *
 * Core: the partitions' shard; the session may belong to any shard and is known by a number. Memory: that shard's;
 * without memory the partition stays active. A set that no fetch uses expires after two minutes.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_IDLE_FOLLOWERS_H
#define RINGMAIN_CORE_PARTITION_LEADER_IDLE_FOLLOWERS_H

#include "core/partition/partition.h"
#include "io/base/topic_partition.h"

struct idle_set; /* the idle and woken replicas of one session on one shard */

struct idle_owner {
    uint64_t session; /* unique within this process */
    int64_t replica_epoch;
    int32_t replica_id;
};

/* Called for each fetch, which counts as a fetch of every idle replica. NULL: the session has no set. */
struct idle_set *idle_set_find(struct partition_context *context, const struct idle_owner *owner);
/* Marks the replica as idle, after a read whose result the follower will get. False: the next fetch must read it. */
bool idle_set_add(struct partition *partition, const struct idle_owner *owner, const struct partition_read *read);
/* Removes up to `capacity` woken partitions, which the session must read from now on, and returns their number. */
int32_t idle_set_take(struct idle_set *set, struct topic_partition *keys, int32_t capacity);
int32_t idle_set_woken_count(const struct idle_set *set);
/* Like wait_start. The group is woken when a replica is woken or the set is freed. */
void idle_set_wait(struct idle_set *set, struct wait_group *group, int32_t index);

#endif
