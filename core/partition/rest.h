/* core/partition/rest.h -- partitions that a follower's fetch need not look at, since it has all of them and knows so.
 *
 * A session (KIP-227) spares the network what has not changed. This spares the leader: among 10,000 partitions a fetch
 * costs what those with news cost.
 *
 *              rest_lay, by a read            an append, a roll call, an image, a new start
 *   looked at ---------------------> resting ----------------------------------------------> stirred
 *       ^                                                                                       |
 *       +--------------------------- rest_take, by the session's fetch -------------------------+
 *
 * Invariants (rest_check):
 *   1. A resting replica is in the ISR, at the log's end, which is the high watermark, and has answered every roll
 *      call.
 *   2. It rests for one session. When another one lays it to rest, all of the first one's is forgotten.
 *   3. A session whose rest is gone (rest_find) cannot know what it has missed, and has to end.
 *
 * Core: the partitions' shard; a session may be any shard's, and is known by a number. Memory: that shard's; without
 * any the partition is looked at as before. A rest that no fetch asks for goes after two minutes.
 */
#ifndef RINGMAIN_CORE_PARTITION_REST_H
#define RINGMAIN_CORE_PARTITION_REST_H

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
struct rest *rest_find(struct shard_data *data, const struct rest_owner *owner);
/* Behind the follower's read, whose answer it is going to get. False: it has to be read again next time. */
bool rest_lay(struct partition *partition, const struct rest_owner *owner, const struct partition_read *read);
/* Up to `room` of those that were stirred; how many. They are the session's to look at from then on. */
int32_t rest_take(struct rest *rest, struct rest_key *keys, int32_t room);
int32_t rest_stirred_count(const struct rest *rest);
/* As wait_start: the group is woken when something is stirred, or the rest goes. */
void rest_wait(struct rest *rest, struct wait_group *group, int32_t index);

#endif
