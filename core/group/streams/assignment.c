/* The target assignment of a streams group, and the steps in which a member reaches its part of it. */
#include "core/group/streams/internal.h"
#include "core/group/streams/sticky.h"

/* ---- the target -------------------------------------------------------------------------------------------------- */

static bool streams_group_put_member_targets(struct streams_group *group, struct arena *arena)
{
    const struct streams_topology *topology = streams_group_configured(group);
    struct sticky_member *members = ARENA_ARRAY(arena, struct sticky_member, (size_t)group->base.member_count);
    int32_t count = 0;
    if (members == NULL)
        return false;
    MODERN_MEMBER_EACH(member, &group->base)
    members[count++] = (struct sticky_member){.id = member->id,
                                              .process_id = STREAMS_MEMBER_OF(member)->process_id,
                                              .previous = &STREAMS_MEMBER_OF(member)->target};
    if (topology != NULL && topology->status == STREAMS_READY &&
        !sticky_assign(topology, group->standby_count > 0 ? group->standby_count : 0, members, count, arena))
        return false;
    for (int32_t i = 0; i < count; i++) {
        struct streams_group_target_assignment_member_value value = {0};
        STREAMS_SET_ROLE_LISTS(&value, streams_tasks_to_ids, &members[i].next, arena);
        if (arena->failed || !modern_put(&group->base, STREAMS_RECORD_TARGET, members[i].id,
                                         &streams_group_target_assignment_member_value_schema, &value))
            return false;
    }
    return true;
}

bool streams_group_put_target(struct streams_group *group)
{
    struct streams_group_target_assignment_metadata_value value = {
        .assignment_epoch = group->base.epoch, .assignment_timestamp = group->base.machine->wall_ms};
    struct arena arena;
    arena_init(&arena, group->base.machine->mem, SIZE_MAX);
    bool is_put = streams_group_put_member_targets(group, &arena);
    arena_fini(&arena);
    return is_put && modern_put(&group->base, STREAMS_RECORD_TARGET_EPOCH, SLICE_NULL,
                                &streams_group_target_assignment_metadata_value_schema, &value);
}

/* ---- reconciliation ---------------------------------------------------------------------------------------------- */

/* The tasks of a member's target that it does not have yet. */
struct streams_wanted {
    struct streams_tasks tasks;
    bool *is_unreleased; /* by task */
};

static void streams_wanted_block(struct streams_wanted *wanted, const struct streams_tasks *held, bool is_same_process)
{
    for (int32_t i = 0; i < held->count; i++) {
        struct streams_task key = held->items[i];
        if (!is_same_process && key.role != STREAMS_ACTIVE)
            return;
        for (key.role = 0; key.role < (is_same_process ? STREAMS_ROLE_COUNT : STREAMS_ACTIVE + 1); key.role++) {
            const struct streams_task *task = streams_tasks_find(&wanted->tasks, &key);
            if (task != NULL)
                wanted->is_unreleased[task - wanted->tasks.items] = true;
        }
    }
}

/* Adds the wanted tasks that are free to `next`. False: some are not. */
static bool streams_member_take_released(const struct streams_member *member, struct streams_wanted *wanted,
                                         struct streams_tasks *next)
{
    const struct modern_group *group = member->base.group;
    bool has_all = true;
    if (wanted->tasks.count == 0)
        return true;
    MODERN_MEMBER_EACH(base, group)
    {
        const struct streams_member *holder = STREAMS_MEMBER_OF(base);
        bool is_same_process = slice_equal(holder->process_id, member->process_id);
        streams_wanted_block(wanted, &holder->assigned, is_same_process);
        streams_wanted_block(wanted, &holder->revoking, is_same_process);
    }
    for (int32_t i = 0; i < wanted->tasks.count; i++) {
        has_all &= !wanted->is_unreleased[i];
        if (wanted->is_unreleased[i])
            continue;
        next->items[next->count] = wanted->tasks.items[i];
        next->items[next->count++].epoch = group->assignment_epoch;
    }
    streams_tasks_sort(next);
    return has_all;
}

/* Appends the tasks of `from` that are not in `except`. */
static void streams_tasks_add_difference(struct streams_tasks *to, const struct streams_tasks *from,
                                         const struct streams_tasks *except)
{
    for (int32_t i = 0; i < from->count; i++)
        if (streams_tasks_find(except, &from->items[i]) == NULL)
            to->items[to->count++] = from->items[i];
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
    struct streams_tasks revoking = streams_tasks_reserve(arena, (size_t)member->assigned.count);
    struct streams_wanted wanted = {streams_tasks_reserve(arena, (size_t)target->count),
                                    ARENA_ARRAY(arena, bool, (size_t)target->count + 1)};
    if (arena->failed)
        return false;
    streams_tasks_add_difference(&revoking, &member->assigned, target);
    streams_tasks_add_difference(&next, &member->assigned, &revoking);
    if (revoking.count > 0 && (owned == NULL || streams_tasks_contain_any(owned, &revoking))) {
        *is_changed = true;
        return streams_member_put_current(member, member->base.epoch + was_revoking, STREAMS_UNREVOKED_TASKS, &next,
                                          &revoking, arena);
    }
    streams_tasks_add_difference(&wanted.tasks, target, &member->assigned);
    bool has_all = streams_member_take_released(member, &wanted, &next);
    *is_changed = !streams_tasks_equal(&next, &member->assigned);
    return streams_member_put_current(member, target_epoch, has_all ? STREAMS_STABLE : STREAMS_UNRELEASED_TASKS, &next,
                                      &(struct streams_tasks){0}, arena);
}
