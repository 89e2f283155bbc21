#include "core/partition/leader/replica_stall.h"

#include "io/base/coverage_mark.h"

/* The others must be ahead at this many checks in a row. A follower without progress gets less time, so that a producer
 * which writes to one partition after another does not wait the full time for each. After a stall in another
 * partition, one check is enough. */
enum { STALL_SLOW_CHECKS = 4, STALL_UNRESPONSIVE_CHECKS = 2 };

static bool stall_has_reached(const struct replica *replica, const struct replica_target *target)
{
    return replica->end_offset >= target->offset && replica->check_confirmed >= target->check;
}

static bool stall_is_pending(const struct replicas *replicas)
{
    const struct replica_target *target = &replicas->stall.target;
    return replicas->high_watermark < target->offset || !replicas_all_confirmed(replicas, target->check);
}

/* Members of the ISR that have reached the target, the leader among them; 0 while the leader has not. */
static int32_t stall_count_ahead(const struct replicas *replicas, const struct replicas_leader *leader)
{
    int32_t count = 1;
    if (leader->counted_offset < replicas->stall.target.offset)
        return 0;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        count +=
            replica->id != replicas->own_id && replica->in_isr && stall_has_reached(replica, &replicas->stall.target);
    }
    return count;
}

/* When the amount of records last explained its delay. Outside the ISR that counts only if its lag has grown, or
 * acks=all would wait for every broker that returns. */
static int64_t stall_working_ns(const struct replica *replica)
{
    if (replica->refetch_count >= REPLICA_STALL_REFETCHES || !(replica->in_isr || replica->trend.is_falling_behind))
        return INT64_MIN;
    if (replica->in_isr && replica->has_recent_stall && replica->refetch_count > 0) {
        if (replica->backlog_ns > replica->link_moved_ns)
            COVERAGE_MARK(repeated_fetch_does_not_restart_stall_time);
        return replica->link_moved_ns; /* it can fetch with a hung disk */
    }
    return MAX(replica->backlog_ns, replica->link_moved_ns);
}

static bool stall_is_stalled(const struct replicas *replicas, const struct replica *replica,
                             const struct replicas_leader *leader, bool has_follower_ahead)
{
    int32_t checks = replicas->stall.checks;
    int64_t working_ns = stall_working_ns(replica);
    bool is_overdue = leader->now_ns - MAX(replicas->stall.target.since_ns, working_ns) >= leader->stall_ns;
    bool is_unresponsive =
        MAX(replica->progress_ns, working_ns) <= leader->now_ns - leader->stall_ns - leader->fetch_wait_ns;
    int32_t least_checks = has_follower_ahead ? STALL_UNRESPONSIVE_CHECKS : STALL_SLOW_CHECKS;
    if (is_unresponsive && (checks >= least_checks || replica->has_recent_stall))
        return true;
    return is_overdue && checks >= STALL_SLOW_CHECKS && (has_follower_ahead || !replica->in_isr);
}

void replica_stall_note_fetch(struct replica *replica, int64_t now_ns)
{
    if (replica->delivery == REPLICA_NO_ROOM_IN_RESPONSE)
        replica->backlog_ns = now_ns;
    else if (replica->delivery == REPLICA_RECORDS_SENT && replica->refetch_count < REPLICA_STALL_REFETCHES)
        replica->refetch_count++;
}

/* The result is kept for as long as it fetches steadily, because its lag shrinks once the producers wait for it. */
static void stall_update_trend(struct replica *replica, const struct replicas_leader *leader)
{
    struct replica_trend *trend = &replica->trend;
    int64_t lag = leader->end_offset - replica->end_offset;
    if (replica->in_isr || MAX(replica->backlog_ns, replica->link_moved_ns) < leader->now_ns - leader->stall_ns / 4) {
        *trend = (struct replica_trend){0};
        return;
    }
    bool is_first = trend->since_ns == 0;
    if (!is_first && (leader->now_ns - trend->since_ns < leader->stall_ns / 2 || replica->end_offset == trend->offset))
        return;
    bool has_grown = !is_first && lag > trend->lag;
    trend->is_falling_behind |= has_grown && trend->has_grown; /* once can be a response without room for it */
    trend->is_falling_behind |= !is_first && leader->now_ns < replica->paces_until_ns; /* its link is full */
    trend->has_grown = has_grown;
    trend->since_ns = leader->now_ns;
    trend->offset = replica->end_offset;
    trend->lag = lag;
}

void replica_stall_observe(struct replica *replica, int64_t moved_ns, const struct replicas_leader *leader)
{
    replica->link_moved_ns = moved_ns;
    stall_update_trend(replica, leader);
    if (!replica->in_isr && stall_working_ns(replica) > leader->now_ns - leader->stall_ns / 2)
        replica->is_stalled = false;
}

enum replica_stall_result replica_stall_check(struct replicas *replicas, const struct replicas_leader *leader,
                                              struct replica_target oldest)
{
    ASSERT(leader->stall_ns > 0);
    if (!stall_is_pending(replicas)) {
        replicas->stall.target = oldest;
        replicas->stall.checks = 0;
        if (!stall_is_pending(replicas))
            return REPLICA_STALL_IDLE;
    }
    int32_t ahead = stall_count_ahead(replicas, leader);
    if (ahead == 0 || ahead < leader->min_in_sync) {
        replicas->stall.checks = 0;
        return REPLICA_STALL_WAITING;
    }
    replicas->stall.checks += replicas->stall.checks < STALL_SLOW_CHECKS;
    bool shrinks = false;
    for (int32_t i = 0; i < replicas->count; i++) {
        struct replica *replica = &replicas->items[i];
        if (replica->id == replicas->own_id || stall_has_reached(replica, &replicas->stall.target) ||
            !replicas_holds_watermark(replica, leader) || !stall_is_stalled(replicas, replica, leader, ahead > 1))
            continue;
        replica->is_stalled = true;
        shrinks |= replica->in_isr;
    }
    return shrinks ? REPLICA_STALL_SHRINK : REPLICA_STALL_WAITING;
}
