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

void stalled_followers_init(struct partition_context *context);
/* An append with acks=all or a leadership check has begun to wait. The partition has followers. */
void stalled_followers_watch(struct partition *partition);

#endif
