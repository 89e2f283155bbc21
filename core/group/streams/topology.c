/* A topology as it is stored, and the index of its topics. configure.c derives the tasks. */
#include "core/group/streams/topology.h"

#include <stdlib.h>

#include "core/group/java_order.h"
#include "core/group/modern_fields.h"
#include "io/base/array.h"

static int streams_topology_compare_ids(const void *a, const void *b)
{
    return slice_compare(((const struct streams_subtopology *)a)->subtopology_id,
                         ((const struct streams_subtopology *)b)->subtopology_id);
}

static int streams_topology_compare_topics(const void *a, const void *b)
{
    return slice_compare(((const struct streams_topic *)a)->name, ((const struct streams_topic *)b)->name);
}

int32_t streams_topology_find(const struct streams_topology *topology, struct slice subtopology_id)
{
    const struct streams_subtopology key = {.subtopology_id = subtopology_id},
                                     *all = topology->value.subtopologies.items;
    size_t count = (size_t)topology->value.subtopologies.count;
    const struct streams_subtopology *found =
        count == 0 ? NULL : bsearch(&key, all, count, sizeof key, streams_topology_compare_ids);
    return found == NULL ? -1 : (int32_t)(found - all);
}

struct streams_topic *streams_topology_topic(const struct streams_topology *topology, struct slice name)
{
    const struct streams_topic key = {.name = name};
    return bsearch(&key, topology->topics, (size_t)topology->topic_count, sizeof key, streams_topology_compare_topics);
}

bool streams_topic_is_required(const struct streams_topic *topic)
{
    return topic->is_source || topic->internal != NULL;
}

int32_t streams_topic_expected_count(const struct streams_topic *topic)
{
    return topic->fixed_count != 0 ? topic->fixed_count : topic->derived_count;
}

/* ---- opening ----------------------------------------------------------------------------------------------------- */

static bool streams_topology_indexes_fit(const int16_t *indexes, int32_t count, int32_t limit)
{
    for (int32_t i = 0; i < count; i++)
        if (indexes[i] < 0 || indexes[i] >= limit)
            return false;
    return true;
}

static const char *streams_topology_check_subtopology(const struct streams_subtopology *sub)
{
    for (int32_t i = 0; i < sub->repartition_source_topics.count; i++)
        if (sub->repartition_source_topics.items[i].partitions < 0)
            return "A repartition topic has a negative partition count.";
    for (int32_t i = 0; i < sub->copartition_groups.count; i++) {
        const struct streams_copartition_group *group = &sub->copartition_groups.items[i];
        if (!streams_topology_indexes_fit(group->source_topics.items, group->source_topics.count,
                                          sub->source_topics.count) ||
            !streams_topology_indexes_fit(group->repartition_source_topics.items,
                                          group->repartition_source_topics.count, sub->repartition_source_topics.count))
            return "A copartition group refers to a topic that its subtopology does not read.";
    }
    return NULL;
}

static const char *streams_topology_check(const struct streams_group_topology_value *value)
{
    const char *problem = value->epoch < 0 ? "The topology epoch is negative." : NULL;
    for (int32_t i = 0; problem == NULL && i < value->subtopologies.count; i++) {
        const struct streams_subtopology *sub = &value->subtopologies.items[i];
        problem = i > 0 && slice_equal(sub[-1].subtopology_id, sub->subtopology_id)
                      ? "Two subtopologies have the same id."
                      : streams_topology_check_subtopology(sub);
    }
    return problem;
}

struct slice *streams_topology_names(const struct streams_subtopology *subtopologies, int32_t subtopology_count,
                                     struct arena *arena, int32_t *count)
{
    struct slice *names = NULL;
    *count = 0;
    for (int32_t s = 0; s < subtopology_count; s++) {
        const struct streams_subtopology *sub = &subtopologies[s];
        for (int32_t i = 0; i < sub->source_topics.count; i++)
            ARRAY_APPEND(arena, names, *count, &sub->source_topics.items[i]);
        for (int32_t i = 0; i < sub->repartition_sink_topics.count; i++)
            ARRAY_APPEND(arena, names, *count, &sub->repartition_sink_topics.items[i]);
        for (int32_t i = 0; i < sub->repartition_source_topics.count; i++)
            ARRAY_APPEND(arena, names, *count, &sub->repartition_source_topics.items[i].name);
        for (int32_t i = 0; i < sub->state_changelog_topics.count; i++)
            ARRAY_APPEND(arena, names, *count, &sub->state_changelog_topics.items[i].name);
    }
    return modern_sort_names(names, count, arena);
}

static void streams_topology_index_subtopology(struct streams_topology *topology, int32_t index)
{
    const struct streams_subtopology *sub = &topology->value.subtopologies.items[index];
    for (int32_t i = 0; i < sub->source_topics.count; i++) {
        struct streams_topic *topic = streams_topology_topic(topology, sub->source_topics.items[i]);
        topic->is_source = true;
        topic->reader = index;
    }
    for (int32_t i = 0; i < sub->repartition_source_topics.count; i++) {
        const struct streams_topic_info *info = &sub->repartition_source_topics.items[i];
        struct streams_topic *topic = streams_topology_topic(topology, info->name);
        topic->is_repartition = true;
        topic->reader = index;
        topic->internal = info;
        topic->fixed_count = info->partitions != 0 ? info->partitions : topic->fixed_count;
    }
    for (int32_t i = 0; i < sub->state_changelog_topics.count; i++)
        streams_topology_topic(topology, sub->state_changelog_topics.items[i].name)->internal =
            &sub->state_changelog_topics.items[i];
    topology->_order[index] = (struct java_key){.hash = hash_java_string(sub->subtopology_id), .index = index};
}

static enum err streams_topology_index(struct streams_topology *topology)
{
    struct arena *arena = &topology->_arena, scratch;
    int32_t count = topology->value.subtopologies.count;
    arena_init(&scratch, arena->mem, SIZE_MAX);
    const struct slice *names =
        streams_topology_names(topology->value.subtopologies.items, count, &scratch, &topology->topic_count);
    topology->topics = ARENA_ARRAY(arena, struct streams_topic, (size_t)topology->topic_count + 1);
    topology->task_counts = ARENA_ARRAY(arena, int32_t, (size_t)count + 1);
    topology->_order = ARENA_ARRAY(arena, struct java_key, (size_t)count + 1);
    bool has_failed = scratch.failed || arena->failed;
    for (int32_t i = 0; i < topology->topic_count && !has_failed; i++)
        topology->topics[i] = (struct streams_topic){.name = names[i], .reader = -1};
    arena_fini(&scratch);
    if (has_failed)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < count; i++)
        streams_topology_index_subtopology(topology, i);
    java_order_sort(topology->_order, (size_t)count);
    return ERR_OK;
}

static enum err streams_topology_encode(const struct streams_group_topology_value *value, struct arena *arena,
                                        struct slice *bytes)
{
    struct wire_writer writer;
    wire_writer_init(&writer, arena->mem);
    enum err err = wire_encode(&streams_group_topology_value_schema, 0, value, &writer);
    if (err == ERR_OK && !writer.failed)
        *bytes = modern_copy(arena, slice_of(writer.data, writer.length));
    bool has_failed = writer.failed || arena->failed;
    wire_writer_fini(&writer);
    return has_failed ? ERR_NO_MEMORY : err;
}

/* Encoding and decoding the sorted value makes a deep copy. */
static enum err streams_topology_copy(struct streams_topology *topology,
                                      const struct streams_group_topology_value *from)
{
    struct streams_group_topology_value sorted = *from;
    size_t count = (size_t)from->subtopologies.count, size = sizeof(struct streams_subtopology), consumed;
    struct arena scratch;
    arena_init(&scratch, topology->_arena.mem, SIZE_MAX);
    if (count > 1)
        sorted.subtopologies.items = arena_copy(&scratch, from->subtopologies.items, count * size);
    if (count > 1 && !scratch.failed)
        qsort(sorted.subtopologies.items, count, size, streams_topology_compare_ids);
    enum err err =
        scratch.failed ? ERR_NO_MEMORY : streams_topology_encode(&sorted, &topology->_arena, &topology->_bytes);
    arena_fini(&scratch);
    if (err != ERR_OK)
        return err;
    return wire_decode(&streams_group_topology_value_schema, 0, topology->_bytes, &topology->_arena, &topology->value,
                       &consumed);
}

enum err streams_topology_open(struct mem *mem, const struct streams_group_topology_value *value,
                               struct streams_topology **out, const char **problem)
{
    struct streams_topology *topology = MEM_NEW(mem, struct streams_topology);
    if (topology == NULL)
        return ERR_NO_MEMORY;
    arena_init(&topology->_arena, mem, SIZE_MAX);
    *problem = NULL;
    enum err err = streams_topology_copy(topology, value);
    if (err != ERR_NO_MEMORY)
        *problem = err == ERR_OK ? streams_topology_check(&topology->value) : "The topology cannot be stored.";
    if (err != ERR_NO_MEMORY)
        err = *problem != NULL ? ERR_INVALID : streams_topology_index(topology);
    if (err != ERR_OK) {
        streams_topology_close(topology);
        return err;
    }
    *out = topology;
    return ERR_OK;
}

void streams_topology_close(struct streams_topology *topology)
{
    if (topology == NULL)
        return;
    struct mem *mem = topology->_arena.mem;
    arena_fini(&topology->_arena);
    MEM_DELETE(mem, topology);
}

bool streams_topology_equal(const struct streams_topology *a, const struct streams_topology *b)
{
    return slice_equal(a->_bytes, b->_bytes);
}
