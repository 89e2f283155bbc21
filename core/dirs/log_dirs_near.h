/* core/dirs/log_dirs_near.h -- puts a new partition on a drive of its shard's NUMA node.
 *
 * A new partition gets its shard first, so it is the directory that is chosen to match. The partition's page cache,
 * the threads that flush it and the drive are then on one node. Even use of the drives comes first:
 *   1. A node that has a smaller share of the directories than of the shards keeps only that part of its partitions.
 *   2. A near directory may have a quarter more partitions than the emptiest one, plus its share of the new topic. The
 *      second term is needed because one shard may create all its partitions of a topic before another one begins.
 *
 * Core: log_dirs_set_near before the shards run; the others on any shard. Memory: none. */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_NEAR_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_NEAR_H

#include "core/dirs/log_dirs.h"

struct log_dirs_newcomer {
    int shard;
    struct uuid topic_id;
    int32_t index, topic_partition_count;
};

/* These shards are on the node of the directory's drives. */
void log_dirs_set_near(struct log_dirs *dirs, int dir, int first_shard, int shard_count);
/* `emptiest` is the choice of log_dirs_find. Returns it, or a directory near the shard. */
int log_dirs_prefer_near(const struct log_dirs *dirs, const struct log_dirs_newcomer *partition, int emptiest);

struct log_dirs_shards {
    int first, count;
};
/* The shards near the directory in which the start found this partition's log. A count of 0: none, or no such log,
 * or `dirs` is NULL. */
struct log_dirs_shards log_dirs_near_log(const struct log_dirs *dirs, struct slice topic, int32_t partition,
                                         struct uuid topic_id);

#endif
