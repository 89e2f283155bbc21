/* core/partition/retention_bounds.h -- how far retention may delete a replica's local log.
 *
 * What a follower has deleted is deleted on all replicas once it leads. A limit of its own broker may be shorter than
 * the other brokers' by mistake. So a follower applies only the limits of the topic and of the whole cluster, unless
 * its log directory is full, and otherwise follows the leader's log start offset. Kafka's followers apply all limits.
 *
 * Core: the partition's shard. Memory: none.
 */
#ifndef RINGMAIN_CORE_PARTITION_RETENTION_BOUNDS_H
#define RINGMAIN_CORE_PARTITION_RETENTION_BOUNDS_H

#include "core/log/log_retain.h"

struct partition;

struct log_retention_bounds retention_bounds_of(const struct partition *partition);

#endif
