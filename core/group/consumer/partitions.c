/* Sets of partitions, and their forms in messages. */
#include "core/group/consumer/internal.h"

#include "io/base/array.h"

#include <stdlib.h>

static int consumer_compare_partitions(const void *left, const void *right)
{
    const struct consumer_partition *a = left, *b = right;
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, sizeof a->topic_id.bytes);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

struct consumer_partitions consumer_partitions_new(struct arena *arena, size_t capacity)
{
    return (struct consumer_partitions){.items = ARENA_ARRAY(arena, struct consumer_partition, capacity + 1)};
}

void consumer_partitions_sort(struct consumer_partitions *partitions)
{
    partitions->count = ARRAY_SORT_UNIQUE(partitions->items, partitions->count, consumer_compare_partitions);
}

const struct consumer_partition *consumer_partitions_find(struct consumer_partitions partitions, struct uuid topic_id,
                                                          int32_t index)
{
    struct consumer_partition key = {.topic_id = topic_id, .index = index};
    if (partitions.count <= 0)
        return NULL;
    return bsearch(&key, partitions.items, (size_t)partitions.count, sizeof key, consumer_compare_partitions);
}

bool consumer_partitions_equal(struct consumer_partitions a, struct consumer_partitions b)
{
    for (int32_t i = 0; a.count == b.count && i < a.count; i++)
        if (consumer_compare_partitions(&a.items[i], &b.items[i]) != 0)
            return false;
    return a.count == b.count;
}

struct consumer_partitions consumer_partitions_join(struct arena *arena, struct consumer_partitions a,
                                                    struct consumer_partitions b)
{
    struct consumer_partitions both = consumer_partitions_new(arena, (size_t)a.count + (size_t)b.count);
    if (both.items == NULL)
        return both;
    for (int32_t i = 0; i < a.count; i++)
        both.items[both.count++] = a.items[i];
    for (int32_t i = 0; i < b.count; i++)
        both.items[both.count++] = b.items[i];
    consumer_partitions_sort(&both);
    return both;
}

struct consumer_partitions consumer_partitions_from_wire(struct arena *arena,
                                                         const struct group_topic_partitions *topics, int32_t count)
{
    size_t total = 0;
    if (count <= 0)
        return (struct consumer_partitions){.count = count};
    for (int32_t t = 0; t < count; t++)
        total += (size_t)topics[t].partitions.count;
    struct consumer_partitions partitions = consumer_partitions_new(arena, total);
    for (int32_t t = 0; t < count && partitions.items != NULL; t++)
        for (int32_t i = 0; i < topics[t].partitions.count; i++)
            partitions.items[partitions.count++] =
                (struct consumer_partition){.topic_id = topics[t].topic_id, .index = topics[t].partitions.items[i]};
    consumer_partitions_sort(&partitions);
    return partitions;
}

static bool consumer_starts_topic(struct consumer_partitions partitions, int32_t at)
{
    return at == 0 || !uuid_equal(partitions.items[at - 1].topic_id, partitions.items[at].topic_id);
}

struct group_assignment consumer_partitions_to_wire(struct arena *arena, struct consumer_partitions partitions)
{
    struct group_assignment out = {0};
    size_t topic_count = 0;
    for (int32_t i = 0; i < partitions.count; i++)
        topic_count += consumer_starts_topic(partitions, i);
    int32_t *indexes = ARENA_ARRAY(arena, int32_t, (size_t)partitions.count + 1);
    out.topic_partitions.items = ARENA_ARRAY(arena, struct group_topic_partitions, topic_count + 1);
    for (int32_t i = 0; i < partitions.count && !arena->failed; i++) {
        if (consumer_starts_topic(partitions, i))
            out.topic_partitions.items[out.topic_partitions.count++] = (struct group_topic_partitions){
                .topic_id = partitions.items[i].topic_id, .partitions.items = indexes + i};
        indexes[i] = partitions.items[i].index;
        out.topic_partitions.items[out.topic_partitions.count - 1].partitions.count++;
    }
    return out;
}

struct group_named_assignment consumer_partitions_to_named(struct arena *arena, const struct image *image,
                                                           struct consumer_partitions partitions)
{
    struct group_assignment plain = consumer_partitions_to_wire(arena, partitions);
    struct group_named_assignment out = {0};
    out.topic_partitions.items =
        ARENA_ARRAY(arena, struct group_named_partitions, (size_t)plain.topic_partitions.count + 1);
    for (int32_t i = 0; i < plain.topic_partitions.count && !arena->failed; i++) {
        const struct group_topic_partitions *from = &plain.topic_partitions.items[i];
        const struct image_topic *topic = image_topic_by_id(image, from->topic_id);
        if (topic != NULL)
            out.topic_partitions.items[out.topic_partitions.count++] = (struct group_named_partitions){
                .topic_id = topic->id,
                .topic_name = slice_of(arena_copy(arena, topic->name, topic->name_length), topic->name_length),
                .partitions = {from->partitions.items, from->partitions.count}};
    }
    return out;
}
