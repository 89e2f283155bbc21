/* One step of a member of a streams group towards its target assignment (Kafka's CurrentAssignmentBuilder). */
#include "core/group/streams/internal.h"

/* ---- who holds a task -------------------------------------------------------------------------------------------- */

/* The same for all roles. */
static uint64_t streams_holder_hash(const struct modern_group *group, const struct streams_task *task)
{
    uint64_t seed = hash_u64((uint32_t)task->partition, group->machine->seed);
    return hash_bytes(task->subtopology.data, task->subtopology.length, seed);
}

static const struct streams_task *streams_member_held(const struct streams_member *member, int32_t index)
{
    return index < 0 ? &member->revoking.items[-index - 1] : &member->assigned.items[index];
}

bool streams_member_hold_tasks(struct streams_member *member)
{
    struct streams_group *group = STREAMS_GROUP_OF(member->base.group);
    for (int32_t i = -member->revoking.count; i < member->assigned.count; i++)
        if (!map_put(&group->holders, streams_holder_hash(&group->base, streams_member_held(member, i)), member))
            return false;
    return true;
}

bool streams_member_is(const void *member, const void *other)
{
    return member == other;
}

void streams_member_release_tasks(struct streams_member *member)
{
    struct streams_group *group = STREAMS_GROUP_OF(member->base.group);
    for (int32_t i = -member->revoking.count; i < member->assigned.count; i++)
        map_remove(&group->holders, streams_holder_hash(&group->base, streams_member_held(member, i)),
                   streams_member_is, member);
}

struct streams_claim {
    const struct streams_member *member;
    const struct streams_task *task;
};

/* A task has one active holder, and one holder in each process, whose members share its state directory. That
 * holder may change its role, except from active to warm-up. */
static bool streams_holder_blocks(const void *value, const void *wanted)
{
    const struct streams_member *holder = value;
    const struct streams_claim *claim = wanted;
    bool is_same_process = slice_equal(holder->process_id, claim->member->process_id);
    if (!is_same_process && claim->task->role != STREAMS_ACTIVE)
        return false;
    struct streams_task key = *claim->task;
    for (key.role = 0; key.role < (is_same_process ? STREAMS_ROLE_COUNT : STREAMS_ACTIVE + 1); key.role++) {
        bool may_convert =
            holder == claim->member && (key.role != STREAMS_ACTIVE || claim->task->role != STREAMS_WARMUP);
        if ((!may_convert && streams_tasks_find(&holder->assigned, &key) != NULL) ||
            streams_tasks_find(&holder->revoking, &key) != NULL)
            return true;
    }
    return false;
}

static bool streams_member_may_take(const struct streams_member *member, const struct streams_task *task)
{
    const struct streams_group *group = STREAMS_GROUP_OF(member->base.group);
    struct streams_claim claim = {member, task};
    return map_find(&group->holders, streams_holder_hash(&group->base, task), streams_holder_blocks, &claim) == NULL;
}

/* ---- reconciliation ---------------------------------------------------------------------------------------------- */

static const struct streams_task *streams_tasks_find_as(const struct streams_tasks *tasks, struct streams_task task,
                                                        enum streams_role role)
{
    task.role = role;
    return streams_tasks_find(tasks, &task);
}

/* Sorts the member's tasks into `kept` and `revoking`. A task that only changes its role is never absent from the
 * assignment, because the client would close it and lose its in-memory stores. */
static void streams_member_split(const struct streams_member *member, const struct streams_tasks *target,
                                 struct streams_tasks *kept, struct streams_tasks *revoking)
{
    for (int32_t i = 0; i < member->assigned.count; i++) {
        struct streams_task task = member->assigned.items[i];
        if (streams_tasks_find(target, &task) != NULL || streams_tasks_find_as(target, task, STREAMS_ACTIVE) != NULL) {
            kept->items[kept->count++] = task;
            continue;
        }
        const struct streams_task *converted =
            streams_tasks_find_as(target, task, task.role == STREAMS_STANDBY ? STREAMS_WARMUP : STREAMS_STANDBY);
        bool is_converted = converted != NULL && streams_member_may_take(member, converted);
        if (is_converted)
            kept->items[kept->count++] = *converted;
        if (!is_converted || task.role == STREAMS_ACTIVE)
            revoking->items[revoking->count++] = task;
    }
    streams_tasks_sort(kept);
}

/* Fills `next` with the tasks of the target that are kept or free. False: some are not, and in place of those the
 * member keeps its standby or warm-up task. */
static bool streams_member_take_released(const struct streams_member *member, const struct streams_tasks *target,
                                         const struct streams_tasks *kept, struct streams_tasks *next)
{
    bool has_all = true;
    for (int32_t i = 0; i < target->count; i++) {
        struct streams_task wanted = target->items[i];
        wanted.epoch = member->base.group->assignment_epoch;
        const struct streams_task *task = streams_tasks_find(kept, &wanted);
        if (task == NULL && streams_member_may_take(member, &wanted))
            task = &wanted;
        has_all &= task != NULL;
        for (enum streams_role role = STREAMS_STANDBY; task == NULL && role < STREAMS_ROLE_COUNT; role++)
            task = streams_tasks_find_as(kept, wanted, role);
        if (task != NULL)
            next->items[next->count++] = *task;
    }
    streams_tasks_sort(next);
    return has_all;
}

static bool streams_member_put_current(struct streams_member *member, int32_t epoch, enum streams_member_state state,
                                       const struct streams_tasks *assigned, const struct streams_tasks *revoking,
                                       struct arena *arena)
{
    struct streams_group_current_member_assignment_value value = {
        .member_epoch = epoch, .previous_member_epoch = member->base.epoch, .state = (int8_t)state};
    STREAMS_SET_ROLE_LISTS(&value, streams_tasks_to_assigned, assigned, arena);
    STREAMS_SET_LIST(value.active_tasks_pending_revocation, streams_tasks_to_assigned, revoking, STREAMS_ACTIVE, arena);
    STREAMS_SET_LIST(value.standby_tasks_pending_revocation, streams_tasks_to_assigned, revoking, STREAMS_STANDBY,
                     arena);
    STREAMS_SET_LIST(value.warmup_tasks_pending_revocation, streams_tasks_to_assigned, revoking, STREAMS_WARMUP, arena);
    if (arena->failed || !modern_put(member->base.group, STREAMS_RECORD_CURRENT, member->base.id,
                                     &streams_group_current_member_assignment_value_schema, &value))
        return false;
    if (state == STREAMS_UNREVOKED_TASKS)
        modern_rebalance_start(&member->base, member->rebalance_timeout_ms);
    else
        modern_rebalance_stop(&member->base);
    return true;
}

bool streams_member_reconcile(struct streams_member *member, const struct streams_tasks *target,
                              const struct streams_tasks *owned, struct arena *arena, bool *is_changed)
{
    int32_t target_epoch = member->base.group->assignment_epoch;
    bool was_revoking = member->state == STREAMS_UNREVOKED_TASKS;
    *is_changed = false;
    if ((member->state == STREAMS_STABLE && member->base.epoch == target_epoch) ||
        (was_revoking && (owned == NULL || streams_tasks_contain_any(owned, &member->revoking))))
        return true;
    struct streams_tasks next = streams_tasks_reserve(arena, (size_t)target->count);
    struct streams_tasks kept = streams_tasks_reserve(arena, (size_t)member->assigned.count);
    struct streams_tasks revoking = streams_tasks_reserve(arena, (size_t)member->assigned.count);
    if (arena->failed)
        return false;
    streams_member_split(member, target, &kept, &revoking);
    if (revoking.count > 0 && (owned == NULL || streams_tasks_contain_any(owned, &revoking))) {
        *is_changed = true;
        return streams_member_put_current(member, member->base.epoch + was_revoking, STREAMS_UNREVOKED_TASKS, &kept,
                                          &revoking, arena);
    }
    bool has_all = streams_member_take_released(member, target, &kept, &next);
    *is_changed = !streams_tasks_equal(&next, &member->assigned);
    return streams_member_put_current(member, target_epoch, has_all ? STREAMS_STABLE : STREAMS_UNRELEASED_TASKS, &next,
                                      &(struct streams_tasks){0}, arena);
}
