#include "core/partition/leader/replicas.h"

#include "io/base/array.h"
#include "io/base/coverage_mark.h"

size_t replicas_bytes(int32_t capacity)
{
    return sizeof(struct replicas) + (size_t)capacity * sizeof(struct replica);
}

struct replica *replicas_find(struct replicas *replicas, int32_t id)
{
    for (int32_t i = 0; i < replicas->count; i++)
        if (replicas->items[i].id == id)
            return &replicas->items[i];
    return NULL;
}

static struct replica unknown(int32_t id)
{
    return (struct replica){.id = id,
                            .broker_epoch = -1,
                            .end_offset = -1,
                            .start_offset = -1,
                            .caught_up_ns = INT64_MIN,
                            .fetched_ns = INT64_MIN,
                            .progress_ns = INT64_MIN,
                            .goal_ns = INT64_MIN,
                            .last_leader_end = INT64_MAX};
}

bool replica_move(struct replica *replica, enum replica_event event)
{
    static const uint8_t next_plus_one[REPLICA_STATE_COUNT][REPLICA_EVENT_COUNT] = {
#define STATE(name, what)
#define EVENT(name, what)
#define MOVE(from, event, to) [REPLICA_##from][REPLICA_##event] = REPLICA_##to + 1,
#include "core/partition/leader/replica_states.def"
    };
    int next = next_plus_one[replica->state][event] - 1;
    if (next < 0)
        return false;
    replica->state = (enum replica_state)next;
    if (next == REPLICA_RETURNING) /* rule 7: the fetch before its absence is no longer its previous one */
        replica->last_leader_end = INT64_MAX;
    return true;
}

static void replica_note_absence(struct replica *replica)
{
    if (replica_is_in_maximal_isr(replica))
        return;
    replica_move(replica, REPLICA_GOES_AWAY);
    replica->last_leader_end = INT64_MAX;
}

void replica_set_eligible(struct replica *replica, bool is_eligible)
{
    replica->may_join = is_eligible;
    if (UNLIKELY(!is_eligible))
        replica_note_absence(replica);
}

void replicas_lead(struct replicas *replicas, int32_t own_id, const int32_t *ids, int32_t count, const int32_t *isr,
                   int32_t isr_count, int64_t epoch_start, int64_t high_watermark, int64_t now_ns)
{
    ASSERT(count <= replicas->capacity);
    replicas->own_id = own_id;
    replicas->count = count;
    replicas->epoch_start = epoch_start;
    replicas->high_watermark = high_watermark;
    replicas->timed_out_check = 0;
    replicas->acknowledged_end = -1;
    replicas->is_changing = replicas->is_resigning = replicas->removes_stalled = false;
    replicas->stall.target = (struct replica_target){0};
    for (int32_t i = 0; i < count; i++) {
        struct replica *replica = &replicas->items[i];
        *replica = unknown(ids[i]);
        if (ids[i] != own_id && !ids_contain(isr, isr_count, ids[i]))
            continue;
        replica_move(replica, REPLICA_IS_IN_ISR);
        replica->caught_up_ns = replica->progress_ns = now_ns;
    }
}

bool replicas_assign(struct replicas *replicas, const int32_t *ids, int32_t count)
{
    int32_t kept = 0;
    if (count > replicas->capacity)
        return false;
    for (int32_t i = 0; i < replicas->count; i++)
        if (ids_contain(ids, count, replicas->items[i].id))
            replicas->items[kept++] = replicas->items[i];
    replicas->count = kept;
    for (int32_t i = 0; i < count; i++)
        if (replicas_find(replicas, ids[i]) == NULL)
            replicas->items[replicas->count++] = unknown(ids[i]);
    return true;
}

void replicas_take_isr(struct replicas *replicas, const int32_t *isr, int32_t isr_count)
{
    for (int32_t i = 0; i < replicas->count; i++) {
        struct replica *replica = &replicas->items[i];
        bool is_member = replica->id == replicas->own_id || ids_contain(isr, isr_count, replica->id);
        replica_move(replica, is_member ? REPLICA_IS_IN_ISR : REPLICA_IS_OUTSIDE_ISR);
    }
    replicas->is_changing = replicas->is_resigning = replicas->removes_stalled = false;
}

/* ---- positions --------------------------------------------------------------------------------------------------- */

/* Rule 10. */
static void replicas_advance_goal(struct replica *replica, int64_t offset, const struct replicas_leader *leader)
{
    if (offset < replica->goal_offset)
        return;
    if (replica_is_in_isr(replica))
        replica->caught_up_ns = MAX(replica->caught_up_ns, replica->goal_ns);
    replica->goal_offset = leader->end_offset;
    replica->goal_ns = leader->now_ns;
}

void replicas_fetched(struct replicas *replicas, struct replica *replica, int64_t offset, int64_t start_offset,
                      int64_t broker_epoch, const struct replicas_leader *leader)
{
    ASSERT(replica->id != replicas->own_id);
    if (UNLIKELY(broker_epoch != replica->broker_epoch))
        replica_note_absence(replica);
    if (offset >= MIN(leader->end_offset, replica->last_leader_end)) {
        int64_t caught_up_ns = offset >= leader->end_offset ? leader->now_ns : replica->fetched_ns;
        replica->caught_up_ns = MAX(replica->caught_up_ns, caught_up_ns);
        replica_move(replica, REPLICA_CATCHES_UP);
    }
    if (offset >= leader->end_offset || offset != replica->end_offset)
        replica->progress_ns = leader->now_ns;
    replicas_advance_goal(replica, offset, leader);
    replica->fetched_ns = leader->now_ns;
    replica->last_leader_end = leader->end_offset;
    replica->end_offset = offset;
    replica->start_offset = start_offset;
    replica->broker_epoch = broker_epoch;
}

void replicas_note_idle(struct replica *replica, int64_t until_ns)
{
    if (until_ns > replica->fetched_ns)
        replica->caught_up_ns = replica->fetched_ns = replica->progress_ns = until_ns;
}

static bool replica_was_caught_up(const struct replica *replica, const struct replicas_leader *leader)
{
    return replica->caught_up_ns != INT64_MIN && leader->now_ns - replica->caught_up_ns <= leader->lag_ns;
}

/* Rule 3. */
static bool replicas_lags(const struct replicas *replicas, const struct replica *replica,
                          const struct replicas_leader *leader)
{
    bool is_behind = replica->end_offset != leader->end_offset || replica->check_confirmed < replicas->last_check;
    return is_behind && replica->id != replicas->own_id && !replica_was_caught_up(replica, leader);
}

static int32_t least_in_sync(const struct replicas *replicas, int32_t min_in_sync)
{
    return MIN(min_in_sync, replicas->count);
}

int64_t replicas_followers_end(const struct replicas *replicas, const struct replicas_leader *leader)
{
    int64_t lowest = leader->end_offset;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        if (replica->id != replicas->own_id && replica->end_offset < lowest && replica->state != REPLICA_RETURNING)
            lowest = replica->end_offset;
    }
    return lowest;
}

int64_t replicas_high_watermark(struct replicas *replicas, const struct replicas_leader *leader)
{
    for (struct replica *replica = replicas->items; replica < replicas->items + replicas->count; replica++)
        if (UNLIKELY(replica->state == REPLICA_CAUGHT_UP) && replicas_lags(replicas, replica, leader))
            replica_move(replica, REPLICA_LAGS);
    if (replicas_committed_count(replicas) < least_in_sync(replicas, leader->min_in_sync))
        return replicas->high_watermark;
    int64_t followers_end = replicas_followers_end(replicas, leader);
    int64_t lowest = MIN(followers_end, leader->counted_offset);
    if (lowest > replicas->high_watermark)
        replicas->high_watermark = lowest;
    return replicas->high_watermark;
}

int64_t replicas_lowest_start(const struct replicas *replicas, int64_t own_start)
{
    int64_t lowest = own_start;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        if (replica->id != replicas->own_id && (replica_is_in_isr(replica) || replica->may_join) &&
            replica->start_offset < lowest)
            lowest = replica->start_offset;
    }
    return lowest;
}

bool replicas_note_check(const struct replicas *replicas, struct replica *replica, bool is_new)
{
    if (is_new)
        replica->check_confirmed = replica->check_seen;
    replica->check_seen = replicas->last_check;
    return replica->check_confirmed < replicas->last_check;
}

bool replicas_all_confirmed(const struct replicas *replicas, int64_t check)
{
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        if (replica->id != replicas->own_id && replica_is_in_maximal_isr(replica) && replica->check_confirmed < check)
            return false;
    }
    return true;
}

int32_t replicas_confirmed_count(const struct replicas *replicas, int64_t check)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        count += replica_is_in_isr(replica) && (replica->id == replicas->own_id || replica->check_confirmed >= check);
    }
    return count;
}

/* ---- the ISR ----------------------------------------------------------------------------------------------------- */

int32_t replicas_committed_count(const struct replicas *replicas)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++)
        count += replica_is_in_isr(&replicas->items[i]);
    return count;
}

int32_t replicas_maximal_count(const struct replicas *replicas)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++)
        count += replica_is_in_maximal_isr(&replicas->items[i]);
    return count;
}

bool replicas_may_append(const struct replicas *replicas, int32_t min_in_sync)
{
    return replicas_committed_count(replicas) >= least_in_sync(replicas, min_in_sync);
}

bool replicas_may_confirm(const struct replicas *replicas, int32_t min_in_sync)
{
    return replicas_maximal_count(replicas) >= least_in_sync(replicas, min_in_sync);
}

/* Rule 9. */
static bool replicas_lacks_uncommitted(const struct replicas *replicas, const struct replica *replica,
                                       const struct replicas_leader *leader)
{
    if (replicas_may_append(replicas, leader->min_in_sync) || replica->end_offset >= leader->end_offset)
        return false;
    return replica->state != REPLICA_CAUGHT_UP;
}

bool replicas_catches_up(const struct replicas *replicas, const struct replica *replica,
                         const struct replicas_leader *leader)
{
    if (leader->start_offset > 0 && replica->start_offset < leader->start_offset)
        return false;
    if (replicas_lacks_uncommitted(replicas, replica, leader))
        return false;
    return !replica_is_in_isr(replica) && replica->may_join && replica->end_offset >= replicas->high_watermark &&
           replica->end_offset >= replicas->epoch_start;
}

static bool replica_is_in_proposed_isr(const struct replica *replica)
{
    return replica_is_in_maximal_isr(replica) && replica->state != REPLICA_LEAVING;
}

static int32_t replicas_proposed_count(const struct replicas *replicas)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++)
        count += replica_is_in_proposed_isr(&replicas->items[i]);
    return count;
}

/* Rule 11. The ISR may have shrunk since they were found stalled. */
static bool replicas_may_remove_stalled(const struct replicas *replicas, const struct replicas_leader *leader)
{
    int32_t remaining_count = 0;
    for (int32_t i = 0; i < replicas->count; i++)
        remaining_count += replicas->items[i].state == REPLICA_IN_SYNC;
    return remaining_count < replicas_committed_count(replicas) && remaining_count >= leader->min_in_sync;
}

bool replicas_open_change(struct replicas *replicas, const struct replicas_leader *leader, bool shrinks)
{
    if (replicas->is_changing)
        return false;
    replicas->removes_stalled = replicas_may_remove_stalled(replicas, leader);
    for (struct replica *replica = replicas->items; replica < replicas->items + replicas->count; replica++) {
        bool is_due = replicas->removes_stalled ? replica->state == REPLICA_STALLED
                      : shrinks                 ? replica_is_in_isr(replica) && replicas_lags(replicas, replica, leader)
                                                : replicas_catches_up(replicas, replica, leader);
        replicas->is_changing |= is_due && replica_move(replica, REPLICA_IS_PROPOSED);
        replica->proposed_epoch = replica->broker_epoch;
    }
    ASSERT(!replicas->removes_stalled || replicas_proposed_count(replicas) >= leader->min_in_sync);
    return replicas->is_changing;
}

int64_t replica_proposed_epoch(const struct replica *replica)
{
    if (replica->state != REPLICA_JOINING || replica->proposed_epoch == replica->broker_epoch)
        return replica->broker_epoch;
    COVERAGE_MARK(follower_restarts_while_it_joins);
    return replica->proposed_epoch;
}

int32_t replicas_proposed_isr(const struct replicas *replicas, const struct replica **members, int32_t capacity)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count && count < capacity; i++)
        if (replica_is_in_proposed_isr(&replicas->items[i]))
            members[count++] = &replicas->items[i];
    return count;
}

void replicas_drop_change(struct replicas *replicas)
{
    for (struct replica *replica = replicas->items; replica < replicas->items + replicas->count; replica++)
        replica_move(replica, replica_is_in_isr(replica) ? REPLICA_IS_IN_ISR : REPLICA_IS_OUTSIDE_ISR);
    replicas->is_changing = replicas->is_resigning = replicas->removes_stalled = false;
}

void replicas_check(const struct replicas *replicas)
{
    int32_t counts[REPLICA_STATE_COUNT] = {0};
    for (const struct replica *replica = replicas->items; replica < replicas->items + replicas->count; replica++) {
        counts[replica->state]++;
        ASSERT(replica->id != replicas->own_id || replica->state == REPLICA_IN_SYNC);
        ASSERT(replica->state != REPLICA_CAUGHT_UP || (replica->end_offset >= 0 && replica->caught_up_ns != INT64_MIN));
        ASSERT(replica->check_confirmed <= replica->check_seen && replica->check_seen <= replicas->last_check);
    }
    ASSERT(replicas->is_changing || counts[REPLICA_JOINING] + counts[REPLICA_LEAVING] == 0);
    ASSERT(counts[REPLICA_JOINING] == 0 || counts[REPLICA_LEAVING] == 0);
    ASSERT(replicas->is_changing || !(replicas->is_resigning || replicas->removes_stalled));
    ASSERT(!replicas->is_resigning || counts[REPLICA_JOINING] + counts[REPLICA_LEAVING] == 0);
    ASSERT(!replicas->removes_stalled || counts[REPLICA_JOINING] == 0);
}
