/* core/partition/leader/stalled_followers.h -- runs the checks of replica_stall.h for the partitions of one shard.
 *
 * A partition is in the shard's list from the time when a request waits for its followers until a check finds nothing
 * waiting. One timer serves the list, and it does not run while the list is empty. By default a follower is stalled
 * only while it reports a bad disk (replication/cluster/disk_report.h).
 *
 * Core: the partition's shard, unless a function says otherwise. Memory: none; without memory for the timer, the next
 * waiting request starts it.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_STALLED_FOLLOWERS_H
#define RINGMAIN_CORE_PARTITION_LEADER_STALLED_FOLLOWERS_H

#include "core/partition/context.h"

void stalled_followers_init(struct partition_context *context);
/* An append with acks=all or a leadership check has begun to wait. The partition has followers. */
void stalled_followers_watch(struct partition *partition);
/* On any shard: that broker has reported that one of its disks is hung or full. */
void stalled_followers_note_report(struct node_limits *limits, int32_t broker_id, int64_t now_ns);

#endif
