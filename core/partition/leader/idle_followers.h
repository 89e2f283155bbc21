/* core/partition/leader/idle_followers.h -- partitions that a follower's fetch skips because the follower is fully
 * caught up.
 *
 * A fetch session (KIP-227) keeps unchanged partitions off the network. This also keeps them off the leader's CPU: a
 * fetch of 10,000 partitions costs only as much as those that changed. Identifiers say that an idle replica "rests" and
 * is "stirred" when it is woken; `struct rest` is the set of a session's idle replicas on one shard.
 *
 *            rest_lay, after a read          an append, a leadership check, an image, a new log start offset
 *   active -------------------------> idle ------------------------------------------------------------------> woken
 *      ^                                                                                                         |
 *      +------------------------------------ rest_take, by the session's next fetch -----------------------------+
 *
 * Invariants (idle_followers_check):
 *   1. An idle replica is in the ISR, is at the log end offset, which equals the high watermark, and has responded to
 *      every leadership check.
 *   2. It is idle in one session. If another session marks it idle, the first session's whole set is dropped.
 *   3. A session whose set is gone (rest_find) cannot know what it has missed and must be closed.
 *
 * Core: the partitions' shard; the session may belong to any shard and is known by a number. Memory: that shard's;
 * without memory the partition stays active. A set that no fetch uses expires after two minutes.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_IDLE_FOLLOWERS_H
#define RINGMAIN_CORE_PARTITION_LEADER_IDLE_FOLLOWERS_H

#include "core/partition/partition.h"

struct rest; /* of one session on one shard */

struct rest_owner {
    uint64_t session; /* no other one of this process has had it */
    int64_t replica_epoch;
    int32_t replica_id;
};

struct rest_key {
    struct uuid topic_id;
    int32_t index;
};

/* For each fetch, which counts as one of all that rest. NULL: there is none, or not any more. */
struct rest *rest_find(struct partition_context *context, const struct rest_owner *owner);
/* Behind the follower's read, whose answer it is going to get. False: it has to be read again next time. */
bool rest_lay(struct partition *partition, const struct rest_owner *owner, const struct partition_read *read);
/* Up to `room` of those that were stirred; how many. They are the session's to look at from then on. */
int32_t rest_take(struct rest *rest, struct rest_key *keys, int32_t room);
int32_t rest_stirred_count(const struct rest *rest);
/* As wait_start: the group is woken when something is stirred, or the rest goes. */
void rest_wait(struct rest *rest, struct wait_group *group, int32_t index);

#endif
