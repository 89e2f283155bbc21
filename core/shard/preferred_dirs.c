/* Preferred log directories. AlterReplicaLogDirs may name a partition that this broker does not host yet; its log is
 * then created in that directory. */
#include "core/shard/log_dir_move.h"
#include "core/shard/internal.h"

enum { WISHES_MAX = 10000 }; /* of anybody's; the oldest is forgotten then */

struct wish {
    struct list link;
    int32_t partition;
    int dir;
    size_t length;
    char topic[];
};

static struct wish *wish_find(const struct shard_data *data, struct slice topic, int32_t partition)
{
    LIST_EACH(link, &data->preferred_dirs.list)
    {
        struct wish *wish = CONTAINER_OF(link, struct wish, link);
        if (wish->partition == partition && slice_equal(slice_of(wish->topic, wish->length), topic))
            return wish;
    }
    return NULL;
}

static void wish_free(struct shard_data *data, struct wish *wish)
{
    list_remove(&wish->link);
    data->preferred_dirs.count--;
    mem_free(data->mem, wish, sizeof(*wish) + wish->length);
}

bool shard_data_wish(struct shard_data *data, struct slice topic, int32_t partition, int dir)
{
    struct wish *wish = wish_find(data, topic, partition);
    if (wish == NULL) {
        wish = mem_alloc(data->mem, sizeof(*wish) + topic.length);
        if (wish == NULL)
            return false;
        wish->partition = partition;
        wish->length = topic.length;
        memcpy(wish->topic, topic.data, topic.length);
        list_push_back(&data->preferred_dirs.list, &wish->link);
        if (++data->preferred_dirs.count > WISHES_MAX)
            wish_free(data, CONTAINER_OF(data->preferred_dirs.list.next, struct wish, link));
    }
    wish->dir = dir;
    return true;
}

int preferred_dirs_find(const struct shard_data *data, const struct partition *partition)
{
    const struct wish *wish = wish_find(data, slice_from_string(partition->topic), partition->index);
    return wish == NULL || log_dirs_is_offline(data->context.dirs, wish->dir) ? -1 : wish->dir;
}

/* Every shard keeps the preference until this broker has a replica, because only then is its shard known. */
void preferred_dirs_settle(struct shard_data *data, const struct image_topic *topic, int32_t index)
{
    struct wish *wish = list_empty(&data->preferred_dirs.list)
                            ? NULL
                            : wish_find(data, slice_of(topic->name, topic->name_length), index);
    if (wish == NULL || !image_partition_has_replica(image_partition_at(topic, index), data->context.broker_id))
        return;
    if (shard_data_owner(data, topic->id, index) != io_shard(data->io) ||
        shard_data_find(data, topic->id, index) != NULL)
        wish_free(data, wish);
}

void preferred_dirs_close(struct shard_data *data)
{
    while (!list_empty(&data->preferred_dirs.list))
        wish_free(data, CONTAINER_OF(data->preferred_dirs.list.next, struct wish, link));
}
