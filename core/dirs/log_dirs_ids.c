/* Looks up the partitions found at startup by topic id, since journal entries have no topic names. */
#include "core/dirs/log_dirs_internal.h"

#include <stdlib.h>

static int compare(const struct log_dirs_found *found, struct uuid topic_id, int32_t partition)
{
    int order = memcmp(found->topic_id.bytes, topic_id.bytes, sizeof(topic_id.bytes));
    return order != 0 ? order : (found->partition > partition) - (found->partition < partition);
}

static int by_id(const void *one, const void *other)
{
    const struct log_dirs_found *b = *(struct log_dirs_found *const *)other;
    return compare(*(struct log_dirs_found *const *)one, b->topic_id, b->partition);
}

enum err log_dirs_sort_ids(struct log_dirs *dirs)
{
    size_t count = 0;
    dirs->ids = mem_alloc(dirs->mem, (dirs->found.count + 1) * sizeof(*dirs->ids));
    if (dirs->ids == NULL)
        return ERR_NO_MEMORY;
    dirs->id_count = dirs->found.count;
    MAP_EACH(i, &dirs->found)
    dirs->ids[count++] = dirs->found.entries[i].value;
    qsort(dirs->ids, count, sizeof(*dirs->ids), by_id);
    return ERR_OK;
}

void log_dirs_forget_ids(struct log_dirs *dirs)
{
    if (dirs->ids != NULL)
        mem_free(dirs->mem, dirs->ids, (dirs->id_count + 1) * sizeof(*dirs->ids));
    dirs->ids = NULL;
}

static struct log_dirs_found *find(const struct log_dirs *dirs, int dir, struct uuid topic_id, int32_t partition)
{
    size_t low = 0, high = dirs->id_count;
    ASSERT(dirs->ids != NULL);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = compare(dirs->ids[middle], topic_id, partition);
        if (order == 0)
            return dirs->ids[middle]->dir == dir && !dirs->ids[middle]->is_gone ? dirs->ids[middle] : NULL;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

bool log_dirs_find_id(const struct log_dirs *dirs, int dir, struct uuid topic_id, int32_t partition,
                      char path[FS_PATH_MAX])
{
    const struct log_dirs_found *found = find(dirs, dir, topic_id, partition);
    return found != NULL && log_dirs_join(dirs, dir, slice_of(found->topic, found->topic_length), partition, path);
}

/* After a restart with other shards, the journal of the partition's previous shard may report a lower offset. */
void log_dirs_note_flushed(struct log_dirs *dirs, int dir, struct uuid topic_id, int32_t partition, int64_t offset,
                           int64_t replayed_offset)
{
    struct log_dirs_found *found = find(dirs, dir, topic_id, partition);
    if (found != NULL && found->flushed_offset < offset)
        found->flushed_offset = offset;
    if (found != NULL)
        found->replayed_offset = replayed_offset;
}

bool log_dirs_was_clean(const struct log_dirs *dirs, int dir)
{
    return dirs->dirs[dir].clean;
}
