#include "core/group/streams/tasks.h"

#include "io/base/array.h"

#include <stdlib.h>

static int streams_task_compare(const void *left, const void *right)
{
    const struct streams_task *a = left, *b = right;
    if (a->role != b->role)
        return a->role < b->role ? -1 : 1;
    int order = slice_compare(a->subtopology, b->subtopology);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

struct streams_tasks streams_tasks_reserve(struct arena *arena, size_t capacity)
{
    return (struct streams_tasks){.items = ARENA_ARRAY(arena, struct streams_task, capacity + 1)};
}

void streams_tasks_sort(struct streams_tasks *tasks)
{
    tasks->count = ARRAY_SORT_UNIQUE(tasks->items, tasks->count, streams_task_compare);
}

/* ---- messages and records ---------------------------------------------------------------------------------------- */

struct streams_tasks streams_tasks_from_ids(const struct streams_id_list lists[STREAMS_ROLE_COUNT], struct arena *arena)
{
    size_t total = 0;
    for (enum streams_role role = 0; role < STREAMS_ROLE_COUNT; role++)
        for (int32_t i = 0; i < lists[role].count; i++)
            total += (size_t)lists[role].items[i].partitions.count;
    struct streams_tasks tasks = streams_tasks_reserve(arena, total);
    for (enum streams_role role = 0; tasks.items != NULL && role < STREAMS_ROLE_COUNT; role++)
        for (int32_t i = 0; i < lists[role].count; i++) {
            const struct streams_task_ids *ids = &lists[role].items[i];
            for (int32_t p = 0; p < ids->partitions.count; p++)
                tasks.items[tasks.count++] = (struct streams_task){
                    .subtopology = ids->subtopology_id, .partition = ids->partitions.items[p], .role = role};
        }
    streams_tasks_sort(&tasks);
    return tasks;
}

struct streams_tasks streams_tasks_from_assigned(const struct streams_assigned_list lists[STREAMS_ROLE_COUNT],
                                                 int32_t member_epoch, struct arena *arena)
{
    size_t total = 0;
    for (enum streams_role role = 0; role < STREAMS_ROLE_COUNT; role++)
        for (int32_t i = 0; i < lists[role].count; i++)
            total += (size_t)lists[role].items[i].partitions.count;
    struct streams_tasks tasks = streams_tasks_reserve(arena, total);
    for (enum streams_role role = 0; tasks.items != NULL && role < STREAMS_ROLE_COUNT; role++)
        for (int32_t i = 0; i < lists[role].count; i++) {
            const struct streams_assigned_tasks *ids = &lists[role].items[i];
            bool has_epochs = ids->assignment_epochs.count == ids->partitions.count;
            for (int32_t p = 0; p < ids->partitions.count; p++)
                tasks.items[tasks.count++] =
                    (struct streams_task){.subtopology = ids->subtopology_id,
                                          .partition = ids->partitions.items[p],
                                          .epoch = has_epochs ? ids->assignment_epochs.items[p] : member_epoch,
                                          .role = role};
        }
    streams_tasks_sort(&tasks);
    return tasks;
}

static bool streams_tasks_begin_subtopology(const struct streams_tasks *tasks, int32_t at)
{
    const struct streams_task *task = &tasks->items[at];
    return at == 0 || task[-1].role != task->role || !slice_equal(task[-1].subtopology, task->subtopology);
}

struct streams_assigned_tasks *streams_tasks_to_assigned(const struct streams_tasks *tasks, enum streams_role role,
                                                         struct arena *arena, int32_t *count)
{
    size_t list_count = 0, task_count = 0;
    for (int32_t i = 0; i < tasks->count; i++) {
        task_count += tasks->items[i].role == role;
        list_count += tasks->items[i].role == role && streams_tasks_begin_subtopology(tasks, i);
    }
    *count = 0;
    if (task_count == 0)
        return NULL;
    struct streams_assigned_tasks *lists = ARENA_ARRAY(arena, struct streams_assigned_tasks, list_count);
    int32_t *partitions = ARENA_ARRAY(arena, int32_t, task_count), *epochs = ARENA_ARRAY(arena, int32_t, task_count);
    for (int32_t i = 0; i < tasks->count && lists != NULL && partitions != NULL && epochs != NULL; i++) {
        const struct streams_task *task = &tasks->items[i];
        if (task->role != role)
            continue;
        if (streams_tasks_begin_subtopology(tasks, i)) {
            const char *id = arena_string(arena, task->subtopology.data, task->subtopology.length);
            if (id == NULL)
                break;
            lists[(*count)++] =
                (struct streams_assigned_tasks){.subtopology_id = slice_of(id, task->subtopology.length),
                                                .partitions = {partitions, 0},
                                                .assignment_epochs = {epochs, role == STREAMS_ACTIVE ? 0 : -1}};
        }
        *partitions++ = task->partition;
        *epochs++ = task->epoch;
        lists[*count - 1].partitions.count++;
        lists[*count - 1].assignment_epochs.count += role == STREAMS_ACTIVE;
    }
    return lists;
}

struct streams_task_ids *streams_tasks_to_ids(const struct streams_tasks *tasks, enum streams_role role,
                                              struct arena *arena, int32_t *count)
{
    const struct streams_assigned_tasks *assigned = streams_tasks_to_assigned(tasks, role, arena, count);
    struct streams_task_ids *lists = *count == 0 ? NULL : ARENA_ARRAY(arena, struct streams_task_ids, (size_t)*count);
    if (lists == NULL)
        *count = 0;
    for (int32_t i = 0; i < *count; i++)
        lists[i] = (struct streams_task_ids){.subtopology_id = assigned[i].subtopology_id,
                                             .partitions = STREAMS_LIST(assigned[i].partitions)};
    return lists;
}

/* ---- comparisons ------------------------------------------------------------------------------------------------- */

const struct streams_task *streams_tasks_find(const struct streams_tasks *tasks, const struct streams_task *task)
{
    if (tasks->count == 0)
        return NULL;
    return bsearch(task, tasks->items, (size_t)tasks->count, sizeof *task, streams_task_compare);
}

bool streams_tasks_contain_all(const struct streams_tasks *tasks, const struct streams_tasks *others)
{
    for (int32_t i = 0; i < others->count; i++)
        if (streams_tasks_find(tasks, &others->items[i]) == NULL)
            return false;
    return true;
}

bool streams_tasks_contain_any(const struct streams_tasks *tasks, const struct streams_tasks *others)
{
    for (int32_t i = 0; i < others->count; i++)
        if (streams_tasks_find(tasks, &others->items[i]) != NULL)
            return true;
    return false;
}

bool streams_tasks_equal(const struct streams_tasks *a, const struct streams_tasks *b)
{
    if (a->count != b->count)
        return false;
    for (int32_t i = 0; i < a->count; i++)
        if (streams_task_compare(&a->items[i], &b->items[i]) != 0)
            return false;
    return true;
}

int streams_task_offset_compare(const void *left, const void *right)
{
    const struct streams_task_offset *a = left, *b = right;
    int order = slice_compare(a->subtopology_id, b->subtopology_id);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

/* ---- owned sets -------------------------------------------------------------------------------------------------- */

bool streams_tasks_own(struct mem *mem, struct streams_tasks *to, const struct streams_tasks *from)
{
    struct streams_tasks copy = {.count = from->count, ._owned_bytes = (size_t)from->count * sizeof *from->items};
    for (int32_t i = 0; i < from->count; i++)
        copy._owned_bytes += streams_tasks_begin_subtopology(from, i) ? from->items[i].subtopology.length : 0;
    if (from->count > 0) {
        copy.items = mem_alloc(mem, copy._owned_bytes);
        if (copy.items == NULL)
            return false;
        uint8_t *text = (uint8_t *)(copy.items + copy.count);
        for (int32_t i = 0; i < from->count; i++) {
            struct slice id = from->items[i].subtopology;
            if (streams_tasks_begin_subtopology(from, i)) {
                memcpy(text, id.data, id.length);
                text += id.length;
            }
            copy.items[i] = from->items[i];
            copy.items[i].subtopology = slice_of(text - id.length, id.length);
        }
    }
    streams_tasks_free(mem, to);
    *to = copy;
    return true;
}

void streams_tasks_free(struct mem *mem, struct streams_tasks *tasks)
{
    mem_free(mem, tasks->items, tasks->_owned_bytes);
    *tasks = (struct streams_tasks){0};
}
