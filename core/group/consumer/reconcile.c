/* One step of a member towards its target assignment (Kafka's CurrentAssignmentBuilder). A member first gives up what
 * it must, and only then gets the target's epoch and the partitions that no other member holds. */
#include "core/group/consumer/internal.h"

struct reconciliation {
    const struct consumer_member *member;
    struct consumer_partitions owned;
    struct arena arena;
    struct uuid topic_id; /* the last one that was looked up */
    bool is_subscribed;
};

static bool reconcile_is_subscribed(struct reconciliation *step, const struct consumer_partition *partition)
{
    if (!uuid_equal(step->topic_id, partition->topic_id)) {
        step->topic_id = partition->topic_id;
        step->is_subscribed = consumer_subscribes_to(step->member, partition->topic_id);
    }
    return step->is_subscribed;
}

static bool reconcile_contains(struct consumer_partitions set, const struct consumer_partition *partition)
{
    return consumer_partitions_find(set, partition->topic_id, partition->index) != NULL;
}

/* A request without a list of owned partitions confirms nothing. */
static bool reconcile_owns_any(const struct reconciliation *step, struct consumer_partitions partitions)
{
    for (int32_t i = 0; i < step->owned.count; i++)
        if (reconcile_contains(partitions, &step->owned.items[i]))
            return true;
    return step->owned.count < 0;
}

/* The subscription has changed before there is a target for it. False: the member keeps all that it has. */
static bool reconcile_drop_unsubscribed(struct reconciliation *step, struct consumer_current *next)
{
    const struct consumer_member *member = step->member;
    struct consumer_partitions kept = consumer_partitions_new(&step->arena, (size_t)member->assigned.count);
    struct consumer_partitions dropped = consumer_partitions_new(&step->arena, (size_t)member->assigned.count);
    for (int32_t i = 0; i < member->assigned.count && !step->arena.failed; i++) {
        struct consumer_partitions *to = reconcile_is_subscribed(step, &member->assigned.items[i]) ? &kept : &dropped;
        to->items[to->count++] = member->assigned.items[i];
    }
    struct consumer_partitions revoking = consumer_partitions_join(&step->arena, member->revoking, dropped);
    next->assigned = kept;
    if (reconcile_owns_any(step, revoking)) {
        next->state = CONSUMER_UNREVOKED;
        next->revoking = revoking;
    }
    return dropped.count > 0;
}

static void reconcile_with_target(struct reconciliation *step, struct consumer_current *next)
{
    const struct consumer_member *member = step->member;
    const struct consumer_group *group = consumer_group_of(member->base.group);
    next->assigned = consumer_partitions_new(&step->arena, (size_t)member->target.count);
    next->revoking = consumer_partitions_new(&step->arena, (size_t)member->assigned.count);
    if (step->arena.failed)
        return;
    for (int32_t i = 0; i < member->assigned.count; i++) {
        const struct consumer_partition *partition = &member->assigned.items[i];
        bool is_kept = reconcile_contains(member->target, partition) && reconcile_is_subscribed(step, partition);
        struct consumer_partitions *to = is_kept ? &next->assigned : &next->revoking;
        to->items[to->count++] = *partition;
    }
    if (next->revoking.count > 0 && reconcile_owns_any(step, next->revoking)) {
        next->state = CONSUMER_UNREVOKED;
        return;
    }
    next->revoking.count = 0;
    next->epoch = group->base.assignment_epoch;
    next->state = CONSUMER_STABLE;
    for (int32_t i = 0; i < member->target.count; i++) {
        struct consumer_partition partition = member->target.items[i];
        if (reconcile_contains(member->assigned, &partition) || !reconcile_is_subscribed(step, &partition))
            continue;
        partition.epoch = next->epoch;
        if (consumer_is_held(group, &partition) && !reconcile_contains(member->revoking, &partition))
            next->state = CONSUMER_UNRELEASED;
        else
            next->assigned.items[next->assigned.count++] = partition;
    }
    consumer_partitions_sort(&next->assigned);
}

bool consumer_reconcile(struct consumer_member *member, struct consumer_partitions owned, bool has_resubscribed)
{
    struct group_machine *machine = member->base.group->machine;
    struct reconciliation step = {.member = member, .owned = owned};
    struct consumer_current next = consumer_current_of(member);
    bool stays = member->state == CONSUMER_STABLE
                     ? member->base.epoch == member->base.group->assignment_epoch
                     : member->state == CONSUMER_UNREVOKED && reconcile_owns_any(&step, member->revoking);
    bool has_changed = true;
    if (stays && !has_resubscribed)
        return true;
    arena_init(&step.arena, machine->mem, CONSUMER_ARENA_BYTES_MAX);
    next.previous_epoch = member->base.epoch;
    if (stays)
        has_changed = reconcile_drop_unsubscribed(&step, &next);
    else
        reconcile_with_target(&step, &next);
    if (step.arena.failed)
        modern_fail(machine);
    bool is_put = !step.arena.failed && (!has_changed || consumer_put_current(member, &next));
    arena_fini(&step.arena);
    if (!is_put || !has_changed || consumer_is_classic(member))
        return is_put;
    if (member->state == CONSUMER_UNREVOKED)
        modern_rebalance_start(&member->base, member->rebalance_timeout_ms);
    else
        modern_rebalance_stop(&member->base);
    return true;
}

bool consumer_waits_for_others(const struct consumer_member *member)
{
    for (int32_t i = 0; i < member->target.count; i++)
        if (!reconcile_contains(member->assigned, &member->target.items[i]) &&
            consumer_is_held(consumer_group_of(member->base.group), &member->target.items[i]))
            return true;
    return false;
}
