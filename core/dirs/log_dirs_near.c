#include "core/dirs/log_dirs_near.h"

#include "core/dirs/log_dirs_cordon.h"
#include "core/dirs/log_dirs_internal.h"
#include "io/base/hash.h"

void log_dirs_set_near(struct log_dirs *dirs, int dir, int first_shard, int shard_count)
{
    ASSERT(dir >= 0 && dir < dirs->count);
    dirs->dirs[dir].near_first_shard = first_shard;
    dirs->dirs[dir].near_shard_count = shard_count;
}

static int32_t near_partition_count(const struct log_dirs *dirs, int dir)
{
    return atomic_load_explicit(&dirs->dirs[dir].partition_count, memory_order_relaxed);
}

int log_dirs_prefer_near(const struct log_dirs *dirs, const struct log_dirs_newcomer *partition, int emptiest)
{
    int best = -1, usable_count = 0, near_count = 0;
    for (int i = 0; i < dirs->count; i++) {
        const struct log_dir *dir = &dirs->dirs[i];
        if (log_dirs_is_offline(dirs, i) || log_dirs_is_full(dirs, i) || log_dirs_is_cordoned(dirs, i))
            continue;
        usable_count++;
        if (partition->shard < dir->near_first_shard ||
            partition->shard >= dir->near_first_shard + dir->near_shard_count)
            continue;
        near_count++;
        if (best < 0 || near_partition_count(dirs, i) < near_partition_count(dirs, best))
            best = i;
    }
    if (best < 0)
        return emptiest;
    /* It stays near with the probability (near_count / usable_count) / (near shards / data shards). */
    uint64_t hash = hash_bytes(partition->topic_id.bytes, sizeof partition->topic_id, (uint32_t)partition->index);
    int lots = usable_count * dirs->dirs[best].near_shard_count, data_shards = io_shard_count(dirs->io) - 1;
    bool is_in_share = (int)(hash % (uint64_t)lots) < near_count * data_shards;
    int64_t fewest = near_partition_count(dirs, emptiest);
    int64_t limit = fewest + fewest / 4 + partition->topic_partition_count / usable_count;
    return is_in_share && near_partition_count(dirs, best) <= limit ? best : emptiest;
}

struct log_dirs_shards log_dirs_near_log(const struct log_dirs *dirs, struct slice topic, int32_t partition,
                                         struct uuid topic_id)
{
    if (dirs == NULL || !log_dirs_has(dirs, topic, partition, topic_id))
        return (struct log_dirs_shards){0};
    const struct log_dir *dir = &dirs->dirs[log_dirs_lookup_topic(dirs, topic, partition, topic_id)->dir];
    return (struct log_dirs_shards){dir->near_first_shard, dir->near_shard_count};
}
