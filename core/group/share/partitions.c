#include "core/group/share/partitions.h"

#include <stdlib.h>

#include "io/base/array.h"

static int share_set_compare(const void *left, const void *right)
{
    const struct share_group_partition *a = left, *b = right;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

void share_set_add(struct share_set *set, struct arena *arena, const struct share_group_partition *partition)
{
    ARRAY_APPEND(arena, set->items, set->count, partition);
}

void share_set_sort(struct share_set *set)
{
    set->count = ARRAY_SORT_UNIQUE(set->items, set->count, share_set_compare);
}

const struct share_group_partition *share_set_find(const struct share_set *set, struct uuid topic_id, int32_t partition)
{
    struct share_group_partition key = {.topic_id = topic_id, .partition = partition};
    return set->count == 0 ? NULL : bsearch(&key, set->items, (size_t)set->count, sizeof key, share_set_compare);
}

bool share_set_equal(const struct share_set *a, const struct share_set *b)
{
    if (a->count != b->count)
        return false;
    for (int i = 0; i < a->count; i++)
        if (share_set_compare(&a->items[i], &b->items[i]) != 0)
            return false;
    return true;
}

void share_set_add_all(struct share_set *set, struct arena *arena, const struct share_set *others)
{
    for (int i = 0; i < others->count; i++)
        share_set_add(set, arena, &others->items[i]);
    share_set_sort(set);
}

void share_set_remove_all(struct share_set *set, const struct share_set *others)
{
    int kept = 0;
    for (int i = 0; i < set->count; i++)
        if (share_set_find(others, set->items[i].topic_id, set->items[i].partition) == NULL)
            set->items[kept++] = set->items[i];
    set->count = kept;
}

void share_set_remove_topics(struct share_set *set, const struct share_set *topics)
{
    int kept = 0;
    for (int i = 0; i < set->count; i++)
        if (share_set_find(topics, set->items[i].topic_id, SHARE_WHOLE_TOPIC) == NULL)
            set->items[kept++] = set->items[i];
    set->count = kept;
}

static bool share_set_begins_topic(const struct share_set *set, int at)
{
    return at == 0 || !uuid_equal(set->items[at - 1].topic_id, set->items[at].topic_id);
}

struct share_set share_set_topics(const struct share_set *set, struct arena *arena)
{
    struct share_set topics = {0};
    for (int i = 0; i < set->count; i++) {
        struct share_group_partition topic = set->items[i];
        topic.partition = SHARE_WHOLE_TOPIC;
        if (share_set_begins_topic(set, i))
            share_set_add(&topics, arena, &topic);
    }
    return topics;
}

/* ---- messages and records ---------------------------------------------------------------------------------------- */

static void share_set_add_topic(struct share_set *set, struct arena *arena, const struct group_named_partitions *topic)
{
    struct share_group_partition partition = {
        .topic_id = topic->topic_id, .topic_name = topic->topic_name, .start_offset = -1};
    for (int32_t i = 0; i < topic->partitions.count && !arena->failed; i++) {
        partition.partition = topic->partitions.items[i];
        share_set_add(set, arena, &partition);
    }
}

struct share_set share_set_from_ids(const struct group_topic_partitions *topics, int32_t count, struct arena *arena)
{
    struct share_set set = {0};
    for (int32_t i = 0; i < count; i++) {
        struct group_named_partitions topic = {.topic_id = topics[i].topic_id,
                                               .topic_name = SLICE_LITERAL(""),
                                               .partitions = {topics[i].partitions.items, topics[i].partitions.count}};
        share_set_add_topic(&set, arena, &topic);
    }
    share_set_sort(&set);
    return set;
}

struct share_set share_set_from_named(const struct group_named_partitions *topics, int32_t count, struct arena *arena)
{
    struct share_set set = {0};
    for (int32_t i = 0; i < count; i++)
        share_set_add_topic(&set, arena, &topics[i]);
    share_set_sort(&set);
    return set;
}

struct group_named_partitions *share_set_to_named(const struct share_set *set, struct arena *arena, int32_t *count)
{
    size_t topic_count = 0;
    for (int i = 0; i < set->count; i++)
        topic_count += share_set_begins_topic(set, i);
    struct group_named_partitions *topics = ARENA_ARRAY(arena, struct group_named_partitions, topic_count + 1);
    int32_t *partitions = ARENA_ARRAY(arena, int32_t, (size_t)set->count + 1);
    *count = 0;
    for (int i = 0; i < set->count && topics != NULL && partitions != NULL; i++) {
        const struct share_group_partition *item = &set->items[i];
        if (share_set_begins_topic(set, i)) {
            const char *name = arena_string(arena, item->topic_name.data, item->topic_name.length);
            if (name == NULL)
                break;
            topics[(*count)++] = (struct group_named_partitions){.topic_id = item->topic_id,
                                                                 .topic_name = slice_of(name, item->topic_name.length),
                                                                 .partitions = {partitions + i, 0}};
        }
        partitions[i] = item->partition;
        topics[*count - 1].partitions.count++;
    }
    return topics;
}

struct group_topic_partitions *share_set_to_ids(const struct share_set *set, struct arena *arena, int32_t *count)
{
    const struct group_named_partitions *named = share_set_to_named(set, arena, count);
    struct group_topic_partitions *topics = ARENA_ARRAY(arena, struct group_topic_partitions, (size_t)*count + 1);
    if (topics == NULL)
        *count = 0;
    for (int32_t i = 0; i < *count; i++)
        topics[i] = (struct group_topic_partitions){
            .topic_id = named[i].topic_id, .partitions = {named[i].partitions.items, named[i].partitions.count}};
    return topics;
}
