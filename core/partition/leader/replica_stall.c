#include "core/partition/leader/replica_stall.h"

/* A request can arrive just after a fetch, and is then acknowledged by the second one. */
enum { STALL_WORKING_ADVANCES = 2 };

static bool stall_has_reached(const struct replica *replica, const struct replica_target *target)
{
    return replica->end_offset >= target->offset && replica->check_confirmed >= target->check;
}

static bool stall_is_pending(const struct replicas *replicas)
{
    const struct replica_target *target = &replicas->stall.target;
    return replicas->high_watermark < target->offset || !replicas_all_confirmed(replicas, target->check);
}

/* Whether the replicas that stay in the ISR could complete the request. */
static bool stall_others_are_ahead(const struct replicas *replicas, const struct replicas_leader *leader)
{
    int32_t count = 1;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        count += replica->id != replicas->own_id && replica->state == REPLICA_IN_SYNC &&
                 stall_has_reached(replica, &replicas->stall.target);
    }
    return leader->counted_offset >= replicas->stall.target.offset && count >= leader->min_in_sync;
}

static void stall_restart_count(struct replica *replica)
{
    replica->stall = (struct replica_stall){.offset = replica->end_offset};
    replica_move(replica, REPLICA_RECOVERS);
}

bool replica_stall_begin_check(struct replicas *replicas, struct replica_target oldest)
{
    if (stall_is_pending(replicas))
        return true;
    replicas->stall.target = oldest;
    for (int32_t i = 0; i < replicas->count; i++)
        stall_restart_count(&replicas->items[i]);
    return stall_is_pending(replicas);
}

void replica_stall_check(struct replicas *replicas, struct replica *replica, const struct replicas_leader *leader,
                         int32_t limit)
{
    ASSERT(replica->id != replicas->own_id);
    struct replica_stall *stall = &replica->stall;
    stall->advance_count += replica->end_offset > stall->offset;
    stall->offset = replica->end_offset;
    if (stall->advance_count >= STALL_WORKING_ADVANCES || replica->state == REPLICA_RETURNING ||
        stall_has_reached(replica, &replicas->stall.target) || !stall_others_are_ahead(replicas, leader))
        stall_restart_count(replica);
    else if (++stall->check_count >= limit && limit > 0)
        replica_move(replica, REPLICA_STALLS);
}
