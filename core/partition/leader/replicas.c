#include "core/partition/leader/replicas.h"

#include "io/base/array.h"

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
                            .backlog_ns = INT64_MIN,
                            .link_moved_ns = INT64_MIN,
                            .goal_ns = INT64_MIN,
                            .last_leader_end = INT64_MAX};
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
    replicas->is_changing = replicas->is_resigning = false;
    replicas->stall.target = (struct replica_target){0};
    for (int32_t i = 0; i < count; i++) {
        struct replica *replica = &replicas->items[i];
        *replica = unknown(ids[i]);
        replica->in_isr = ids[i] == own_id || ids_contain(isr, isr_count, ids[i]);
        if (replica->in_isr)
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
        replica->in_isr = replica->id == replicas->own_id || ids_contain(isr, isr_count, replica->id);
    }
    replicas_drop_change(replicas);
}

/* ---- positions --------------------------------------------------------------------------------------------------- */

/* Rule 10. */
static void replicas_advance_goal(struct replica *replica, int64_t offset, const struct replicas_leader *leader)
{
    if (offset < replica->goal_offset)
        return;
    if (replica->in_isr)
        replica->caught_up_ns = MAX(replica->caught_up_ns, replica->goal_ns);
    replica->goal_offset = leader->end_offset;
    replica->goal_ns = leader->now_ns;
}

void replicas_fetched(struct replicas *replicas, struct replica *replica, int64_t offset, int64_t start_offset,
                      int64_t broker_epoch, const struct replicas_leader *leader)
{
    ASSERT(replica->id != replicas->own_id);
    if (offset >= leader->end_offset)
        replica->caught_up_ns = leader->now_ns;
    else if (offset >= replica->last_leader_end && replica->fetched_ns > replica->caught_up_ns)
        replica->caught_up_ns = replica->fetched_ns;
    if (offset >= leader->end_offset || offset != replica->end_offset)
        replica->progress_ns = leader->now_ns;
    if (offset > replica->end_offset && offset < MIN(replica->last_leader_end, leader->end_offset))
        replica->backlog_ns = leader->now_ns;
    if (offset != replica->end_offset)
        replica->refetch_count = 0;
    replica->delivery = REPLICA_NOTHING_FOUND;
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

static bool is_caught_up(const struct replica *replica, const struct replicas_leader *leader)
{
    enum { STALLED_SHARE = 4 };
    int64_t lag_ns = replica->is_stalled ? leader->stall_ns / STALLED_SHARE : leader->lag_ns;
    return replica->end_offset == leader->end_offset ||
           (replica->caught_up_ns != INT64_MIN && leader->now_ns - replica->caught_up_ns <= lag_ns);
}

bool replicas_holds_watermark(const struct replica *replica, const struct replicas_leader *leader)
{
    return replica->in_isr || replica->joins || (replica->may_join && is_caught_up(replica, leader));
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
        if (replica->id != replicas->own_id && replica->end_offset < lowest &&
            replicas_holds_watermark(replica, leader))
            lowest = replica->end_offset;
    }
    return lowest;
}

int64_t replicas_high_watermark(struct replicas *replicas, const struct replicas_leader *leader)
{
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
        if (replica->id != replicas->own_id && (replica->in_isr || replica->may_join) && replica->start_offset < lowest)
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
        if (replica->id != replicas->own_id && (replica->in_isr || replica->joins) && replica->check_confirmed < check)
            return false;
    }
    return true;
}

bool replicas_majority_confirmed(const struct replicas *replicas, int64_t check)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        count += replica->in_isr && (replica->id == replicas->own_id || replica->check_confirmed >= check);
    }
    return count * 2 > replicas_committed_count(replicas);
}

/* ---- the ISR ----------------------------------------------------------------------------------------------------- */

int32_t replicas_committed_count(const struct replicas *replicas)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++)
        count += replicas->items[i].in_isr;
    return count;
}

int32_t replicas_maximal_count(const struct replicas *replicas)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count; i++)
        count += replicas->items[i].in_isr || replicas->items[i].joins;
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

bool replicas_lags(const struct replicas *replicas, const struct replica *replica, const struct replicas_leader *leader)
{
    return replica->in_isr && replica->id != replicas->own_id && !is_caught_up(replica, leader);
}

/* Rule 9. A stalled follower gets the whole replica.lag.time.max.ms here, because acks=all is refused without it. */
static bool replicas_lacks_uncommitted(const struct replicas *replicas, const struct replica *replica,
                                       const struct replicas_leader *leader)
{
    if (replicas_may_append(replicas, leader->min_in_sync) || replica->end_offset >= leader->end_offset)
        return false;
    return replica->caught_up_ns == INT64_MIN || leader->now_ns - replica->caught_up_ns > leader->lag_ns;
}

bool replicas_catches_up(const struct replicas *replicas, const struct replica *replica,
                         const struct replicas_leader *leader)
{
    if (leader->start_offset > 0 && replica->start_offset < leader->start_offset)
        return false;
    if (replicas_lacks_uncommitted(replicas, replica, leader))
        return false;
    return !replica->in_isr && replica->may_join && replica->end_offset >= replicas->high_watermark &&
           replica->end_offset >= replicas->epoch_start;
}

bool replicas_open_change(struct replicas *replicas, const struct replicas_leader *leader, bool shrinks)
{
    if (replicas->is_changing)
        return false;
    bool has_stalled = false;
    for (int32_t i = 0; i < replicas->count; i++)
        has_stalled |= replicas->items[i].in_isr && replicas->items[i].is_stalled;
    for (int32_t i = 0; i < replicas->count; i++) {
        struct replica *replica = &replicas->items[i];
        replica->leaves =
            has_stalled ? replica->in_isr && replica->is_stalled : shrinks && replicas_lags(replicas, replica, leader);
        replica->joins = !has_stalled && !shrinks && replicas_catches_up(replicas, replica, leader);
        replicas->is_changing |= replica->leaves || replica->joins;
    }
    return replicas->is_changing;
}

int32_t replicas_proposed_isr(const struct replicas *replicas, const struct replica **members, int32_t capacity)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replicas->count && count < capacity; i++)
        if (replicas->items[i].joins || (replicas->items[i].in_isr && !replicas->items[i].leaves))
            members[count++] = &replicas->items[i];
    return count;
}

void replicas_drop_change(struct replicas *replicas)
{
    replicas->is_changing = replicas->is_resigning = false;
    for (int32_t i = 0; i < replicas->count; i++) {
        struct replica *replica = &replicas->items[i];
        replica->joins = replica->leaves = false;
        replica->is_stalled &= !replica->in_isr;
    }
}
