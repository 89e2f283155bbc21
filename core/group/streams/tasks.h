/* core/group/streams/tasks.h -- sets of Kafka Streams tasks, and their forms in messages and records.
 *
 * A task is a partition of a subtopology. A member holds it in one role. A set is an array that is sorted by role,
 * subtopology and partition and has no duplicates.
 *
 * Core: pure. Memory: a set that is built in an arena points to the ids that it was built from, and when the arena is
 * exhausted the result is empty and arena->failed is set. An owned set is one block of a `struct mem`.
 */
#ifndef RINGMAIN_CORE_GROUP_STREAMS_TASKS_H
#define RINGMAIN_CORE_GROUP_STREAMS_TASKS_H

#include "core/wire/messages.h"

enum streams_role { STREAMS_ACTIVE, STREAMS_STANDBY, STREAMS_WARMUP, STREAMS_ROLE_COUNT };

struct streams_task {
    struct slice subtopology;
    int32_t partition;
    int32_t epoch; /* of the target assignment with which the member got it; only for a member's active tasks */
    enum streams_role role;
};

struct streams_tasks {
    struct streams_task *items;
    int32_t count;
    size_t _owned_bytes;
};

/* The lists of messages and records. The schemas declare each as an anonymous struct, hence these macros. */
struct streams_id_list {
    struct streams_task_ids *items;
    int32_t count; /* -1: null */
};
struct streams_assigned_list {
    struct streams_assigned_tasks *items;
    int32_t count;
};
#define STREAMS_LIST(list)                                                                                             \
    {                                                                                                                  \
        (list).items, (list).count                                                                                     \
    }
#define STREAMS_ROLE_LISTS(message)                                                                                    \
    {                                                                                                                  \
        STREAMS_LIST((message)->active_tasks), STREAMS_LIST((message)->standby_tasks),                                 \
            STREAMS_LIST((message)->warmup_tasks)                                                                      \
    }
#define STREAMS_SET_LIST(list, function, ...) ((list).items = function(__VA_ARGS__, &(list).count))
#define STREAMS_SET_ROLE_LISTS(message, function, tasks, arena)                                                        \
    (STREAMS_SET_LIST((message)->active_tasks, function, tasks, STREAMS_ACTIVE, arena),                                \
     STREAMS_SET_LIST((message)->standby_tasks, function, tasks, STREAMS_STANDBY, arena),                              \
     STREAMS_SET_LIST((message)->warmup_tasks, function, tasks, STREAMS_WARMUP, arena))

struct streams_tasks streams_tasks_from_ids(const struct streams_id_list lists[STREAMS_ROLE_COUNT],
                                            struct arena *arena);
/* Active tasks without an epoch of their own get `member_epoch`. */
struct streams_tasks streams_tasks_from_assigned(const struct streams_assigned_list lists[STREAMS_ROLE_COUNT],
                                                 int32_t member_epoch, struct arena *arena);
/* The results are wholly in the arena. */
struct streams_task_ids *streams_tasks_to_ids(const struct streams_tasks *tasks, enum streams_role role,
                                              struct arena *arena, int32_t *count);
struct streams_assigned_tasks *streams_tasks_to_assigned(const struct streams_tasks *tasks, enum streams_role role,
                                                         struct arena *arena, int32_t *count);

struct streams_tasks streams_tasks_reserve(struct arena *arena, size_t capacity); /* items is NULL without memory */
void streams_tasks_sort(struct streams_tasks *tasks);                             /* also removes duplicates */
/* The element with the role, subtopology and partition of `task`, or NULL. */
const struct streams_task *streams_tasks_find(const struct streams_tasks *tasks, const struct streams_task *task);
bool streams_tasks_contain_all(const struct streams_tasks *tasks, const struct streams_tasks *others);
bool streams_tasks_contain_any(const struct streams_tasks *tasks, const struct streams_tasks *others);
bool streams_tasks_equal(const struct streams_tasks *a, const struct streams_tasks *b); /* epochs do not count */

int streams_task_offset_compare(const void *left, const void *right); /* by subtopology and partition */

/* Replaces the owned set `to` with a copy of `from`. False: no memory, and `to` is unchanged. */
bool streams_tasks_own(struct mem *mem, struct streams_tasks *to, const struct streams_tasks *from) MUST_CHECK;
void streams_tasks_free(struct mem *mem, struct streams_tasks *tasks);

#endif
