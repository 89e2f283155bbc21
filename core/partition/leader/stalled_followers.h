/* core/partition/leader/stalled_followers.h -- runs the checks of replica_stall.h for the partitions of one shard.
 *
 * A partition is in the shard's list from the time when a request waits for its followers until a check finds nothing
 * waiting. One timer serves the list, and it does not run while the list is empty.
 *
 * Core: the partition's shard. Memory: none; without memory for the timer, the next waiting request starts it.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_STALLED_FOLLOWERS_H
#define RINGMAIN_CORE_PARTITION_LEADER_STALLED_FOLLOWERS_H

#include "core/partition/context.h"
#include "core/partition/leader/replicas.h"

void stalled_followers_init(struct partition_context *context);
/* An append with acks=all or a leadership check has begun to wait. The partition has followers. */
void stalled_followers_watch(struct partition *partition);

/* A follower outside the ISR that is fenced or has restarted counts as stalled. By Kafka's rule it would still be
 * caught up when it returns, and the high watermark would wait for all that it has missed. */
void stalled_followers_note_absent(const struct partition *partition, struct replica *replica);

/* A follower that leaves the ISR while its link is full could never catch up if the producers then ran freely. So for
 * replica.lag.time.max.ms, or until it is back, acks=all gets half of that link's speed. Call the first before each
 * change of the ISR, and the second for each append meanwhile. It returns the end of the producer's pause, or 0. */
void stalled_followers_before_change(struct partition *partition);
int64_t stalled_followers_pace(struct partition *partition, size_t bytes);

#endif
