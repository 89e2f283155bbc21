/* Tracks which blocks of the ring each log still needs, and frees them by requesting flushes. Each shard does that for
 * its own logs, and publishes only the oldest block that one of them needs. */
#include "core/journal/internal.h"

enum {
    FLUSHES_MAX = 16,     /* requested at once when the ring is almost full */
    PACED_FLUSHES = 2,    /* requested at once by pacing */
    OLD_FLUSHES = 2,      /* requested at once because of age alone */
    RECLAIM_NS = 2500000, /* between two checks */
    REVIEW_PARTS = 16,    /* a shard with appends looks at the ring at least so often in each round */
};

static void journal_reclaim_soon(struct journal *journal);

void journal_source_init(struct journal_source *source, struct uuid topic_id, int32_t partition)
{
    *source = (struct journal_source){.topic_id = topic_id, .partition = partition};
    list_init(&source->_link);
    list_init(&source->_flush_link);
}

static struct journal_source *oldest(const struct journal *journal)
{
    return list_empty(&journal->sources) ? NULL : CONTAINER_OF(journal->sources.next, struct journal_source, _link);
}

/* ---- the ring ---------------------------------------------------------------------------------------------------- */

/* The bytes from the start of a block to the end of the last one that was sealed. */
static int64_t ring_bytes_since(const struct journal_ring *ring, struct journal_place place)
{
    if (place.number == JOURNAL_NO_PLACE.number)
        return 0;
    int64_t from = place.pos, to = ring->next_pos;
    return to >= from ? to - from : ring->capacity - from + to - JOURNAL_PAGE;
}

static struct journal_place ring_oldest_needed(const struct journal_ring *ring)
{
    struct journal_place place = JOURNAL_NO_PLACE;
    for (int i = 0; i < ring->member_count; i++)
        if (ring->members[i].needed.number < place.number)
            place = ring->members[i].needed;
    return place;
}

int64_t ring_used_bytes(const struct journal_ring *ring)
{
    return ring_bytes_since(ring, ring_oldest_needed(ring));
}

/* Finds `size` contiguous bytes from `from` on. They never reach the tail: equal positions mean an empty ring. */
static bool ring_find_place(const struct journal_ring *ring, int64_t from, int64_t tail, int64_t size, int64_t *pos)
{
    *pos = from;
    if (from < tail) /* the used part wraps around */
        return from + size < tail;
    if (from + size <= ring->capacity)
        return true;
    *pos = JOURNAL_PAGE;
    return JOURNAL_PAGE + size < tail;
}

/* Needs space for the largest block, plus a page for an empty block that only advances the tail. */
bool ring_fits(const struct journal_ring *ring, int64_t *pos)
{
    return ring_find_place(ring, ring->next_pos, ring->tail.pos, (int64_t)ring->block_bytes + JOURNAL_PAGE, pos);
}

bool ring_would_fit(const struct journal_ring *ring, int64_t *pos)
{
    int64_t next;
    if (ring->first_pending != ring->next_number ||
        !ring_find_place(ring, ring->next_pos, ring->tail.pos, JOURNAL_PAGE, pos))
        return false;
    struct journal_place needed = ring_needed(ring, (struct journal_place){ring->next_number, *pos});
    return ring_find_place(ring, *pos + JOURNAL_PAGE, needed.pos, (int64_t)ring->block_bytes + JOURNAL_PAGE, &next);
}

struct journal_place ring_needed(const struct journal_ring *ring, struct journal_place newest)
{
    const struct journal_write *in_flight = ring_write_of(ring, ring->first_pending);
    struct journal_place place = newest, of_logs = ring_oldest_needed(ring);
    if (ring->first_pending < place.number)
        place = (struct journal_place){in_flight->number, in_flight->pos};
    return of_logs.number < place.number ? of_logs : place;
}

/* If pacing falls behind, the number of concurrent flushes rises as the free space shrinks. The smallest rings refuse
 * blocks with a quarter still free: the space at each end may be too short for ring_would_fit. */
static int ring_pressure(const struct journal_ring *ring, const struct journal_member *member)
{
    int64_t usable = ring->capacity - 2 * ((int64_t)ring->block_bytes + 2L * JOURNAL_PAGE);
    int64_t limit = MIN(ring->capacity / 4 * 3, usable);
    int64_t over = ring_bytes_since(ring, member->needed) - limit;
    return over <= 0 ? 0 : 1 + (int)(over * FLUSHES_MAX / (ring->capacity - limit));
}

static bool ring_wants_growth(const struct journal *journal)
{
    const struct journal_ring *ring = journal->ring;
    return ring_bytes_since(ring, ring->tail) > ring->capacity / 2 && ring_may_grow(ring, io_now_ns(journal->io));
}

bool ring_wants_flushes(const struct journal_ring *ring, const struct journal_member *member)
{
    return member->source_count > 0 && (ring->written_bytes >= member->wake_bytes || ring_pressure(ring, member) > 0);
}

/* ---- sources ----------------------------------------------------------------------------------------------------- */

/* The ring as one shard sees it. */
struct usage {
    uint64_t written_bytes;
    uint64_t pace_bytes; /* between two of its flushes */
    bool is_pacing;      /* its oldest entries are old enough to be flushed */
    bool wants_growth;
    int pressure; /* the number of flushes that it should run at once */
};

static void ring_publish(struct journal *journal)
{
    const struct journal_source *first = oldest(journal);
    struct journal_member *member = journal->member;
    if (journal->is_finished)
        return;
    member->needed = first == NULL ? JOURNAL_NO_PLACE : (struct journal_place){first->_since, first->_since_pos};
    journal->ring->source_count += journal->source_count - member->source_count;
    member->source_count = journal->source_count;
    atomic_store_explicit(&member->is_review_due, true, memory_order_relaxed); /* its pace has changed */
}

/* Logs that entered together would all be due together, and their fsyncs would delay acknowledgements. So once a
 * quarter of the ring is used they are flushed one by one, at a pace that covers all within another half. Each shard
 * begins a little later than the one before. */
static struct usage journal_publish(struct journal *journal)
{
    struct journal_ring *ring = journal->ring;
    struct journal_member *member = journal->member;
    journal_lock(journal);
    ring_publish(journal);
    int64_t target = ring_target_bytes(ring), pace = target / 2 / (journal->source_count + (oldest(journal) == NULL));
    int64_t phase = pace / 2 * (member - ring->members) / ring->member_count;
    int64_t early_bytes = target / 4 + phase - ring_bytes_since(ring, member->needed);
    const struct usage usage = {.written_bytes = ring->written_bytes,
                                .pace_bytes = (uint64_t)pace,
                                .is_pacing = early_bytes < 0,
                                .wants_growth = ring_wants_growth(journal),
                                .pressure = ring_pressure(ring, member)};
    uint64_t begin_bytes = ring->written_bytes + (uint64_t)MAX(early_bytes, 0);
    uint64_t due_bytes = MAX(journal->paced_bytes + usage.pace_bytes, begin_bytes);
    /* Half a step later, because a shard with appends looks by itself in the meantime. */
    member->wake_bytes = due_bytes + usage.pace_bytes / 2;
    /* The logs of other shards change the target too, and the file may have to grow. */
    member->review_bytes = MIN(due_bytes, ring->written_bytes + (uint64_t)ring->capacity / REVIEW_PARTS);
    atomic_store_explicit(&member->is_review_due, false, memory_order_relaxed);
    journal_unlock(journal);
    return usage;
}

void ring_add_source(struct journal *journal, struct journal_source *source, const struct journal_write *write)
{
    if (source->_adds++ == source->_flushed_adds) { /* its first entry since a flush began */
        source->_flushed_to = write->number;
        source->_flushed_to_pos = write->pos;
    }
    if (!list_empty(&source->_link))
        return;
    source->_since = write->number;
    source->_since_pos = write->pos;
    source->_since_ns = io_now_ns(journal->io);
    list_push_back(&journal->sources, &source->_link);
    journal->source_count++;
    ring_publish(journal);
}

static void source_out(struct journal *journal, struct journal_source *source)
{
    journal->source_count -= !list_empty(&source->_link);
    list_remove(&source->_link);
}

static void journal_end_flush_request(struct journal *journal, struct journal_source *source)
{
    journal->flush_requests -= source->_is_flush_requested;
    source->_is_flush_requested = false;
}

void journal_flush_begins(struct journal *journal, struct journal_source *source)
{
    journal_set_flushing(journal, source, true);
    source->_flushed_adds = source->_adds;
    source->_flushed_to_ns = io_now_ns(journal->io);
}

void journal_flush_ended(struct journal *journal, struct journal_source *source, bool whole)
{
    bool was_flushing = source->_is_flushing;
    journal_end_flush_request(journal, source);
    journal_set_flushing(journal, source, false);
    if (!whole || !was_flushing || list_empty(&source->_link))
        return;
    source_out(journal, source);
    if (source->_adds != source->_flushed_adds) {
        /* The entries that were added during the flush are still needed. */
        if (source->_since < source->_flushed_to) {
            source->_since = source->_flushed_to;
            source->_since_pos = source->_flushed_to_pos;
            source->_since_ns = source->_flushed_to_ns;
        }
        struct list *before = journal->sources.prev;
        while (before != &journal->sources &&
               CONTAINER_OF(before, struct journal_source, _link)->_since > source->_since)
            before = before->prev;
        list_insert(before, &source->_link);
        journal->source_count++;
    }
    journal_reclaim_soon(journal);
}

void journal_leave(struct journal *journal, struct journal_source *source)
{
    journal_end_flush_request(journal, source);
    list_remove(&source->_flush_link);
    journal_set_flushing(journal, source, false);
    if (!list_empty(&source->_link)) {
        source_out(journal, source);
        journal_lock(journal);
        ring_publish(journal);
        journal_unlock(journal);
    }
    for (uint32_t i = journal->first_mark; i != journal->next_mark; i++)
        if (journal_mark_at(journal, i)->source == source)
            journal_mark_at(journal, i)->source = NULL;
    source->_mark_number = 0;
    source->pending_bytes = 0;
}

/* ---- requesting flushes ------------------------------------------------------------------------------------------ */

static int64_t age_deadline_ns(const struct journal *journal)
{
    const struct journal_source *first = oldest(journal);
    int64_t age_ns = journal->ring->options.age_ns;
    bool has_end = first != NULL && age_ns > 0 && first->_since_ns < INT64_MAX - age_ns;
    return has_end ? first->_since_ns + age_ns : INT64_MAX;
}

/* Without memory for the timer, the next completed block tries again. */
static void journal_reclaim_at(struct journal *journal, int64_t at_ns)
{
    if (at_ns != INT64_MAX && (!io_timer_running(&journal->reclaim) || journal->reclaim.deadline_ns > at_ns))
        (void)!io_timer_start(journal->io, &journal->reclaim, at_ns);
}

/* A disabled journal has its logs fsynced and is then cleared, so that no start needs it. */
static bool journal_needs_clearing(const struct journal *journal)
{
    return journal->state == JOURNAL_DISABLED && journal->err != ERR_IO && !journal->is_cleared &&
           !journal->is_finished;
}

static bool journal_request_flush(struct journal *journal, struct journal_source *source)
{
    if (source->_is_flush_requested || !source->request_flush(source))
        return false;
    source->_is_flush_requested = true;
    journal->flush_requests++;
    return true;
}

/* A shard that was late by less than one step makes up for it. */
static void flush_next(struct journal *journal, const struct usage *usage)
{
    int visited = 0;
    uint64_t behind = usage->written_bytes - journal->paced_bytes - usage->pace_bytes;
    bool keeps_pace = behind < usage->pace_bytes || behind < journal->ring->block_bytes;
    journal->paced_bytes = usage->written_bytes - (keeps_pace ? behind : 0);
    LIST_EACH (link, &journal->sources)
        if (++visited > FLUSHES_MAX || journal_request_flush(journal, CONTAINER_OF(link, struct journal_source, _link)))
            break;
}

static void journal_reclaim_soon(struct journal *journal)
{
    if (journal_needs_clearing(journal))
        journal_reclaim_at(journal, io_now_ns(journal->io) + RECLAIM_NS);
    int64_t soon_ns = io_now_ns(journal->io) + RECLAIM_NS, old_ns = age_deadline_ns(journal);
    if (journal->state != JOURNAL_READY)
        return;
    const struct usage usage = journal_publish(journal);
    if (usage.wants_growth)
        journal_grow(journal);
    if (journal->flush_requests < PACED_FLUSHES && usage.is_pacing &&
        usage.written_bytes - journal->paced_bytes >= usage.pace_bytes)
        flush_next(journal, &usage);
    journal_reclaim_at(journal, usage.pressure > 0 || old_ns < soon_ns ? soon_ns : old_ns);
}

/* Most blocks change nothing for a shard, which then needs no lock. */
void journal_reclaim_if_due(struct journal *journal)
{
    bool lacks_timer = !io_timer_running(&journal->reclaim) && age_deadline_ns(journal) != INT64_MAX;
    if (journal->state != JOURNAL_READY || journal->member->is_review_due || lacks_timer)
        journal_reclaim_soon(journal);
}

static void flush_remaining(struct journal *journal)
{
    int visited = 0;
    LIST_EACH_ENTRY (struct journal_source, source, &journal->sources, _link) {
        if (++visited > FLUSHES_MAX)
            break;
        journal_request_flush(journal, source);
    }
    journal_lock(journal);
    ring_publish(journal);
    journal_unlock(journal);
    if (list_empty(&journal->sources))
        journal_clear_by_job(journal);
    else
        journal_reclaim_at(journal, io_now_ns(journal->io) + RECLAIM_NS);
}

void journal_reclaim(struct io_timer *timer)
{
    struct journal *journal = CONTAINER_OF(timer, struct journal, reclaim);
    int64_t age_ns = journal->ring->options.age_ns, old_ns = io_now_ns(journal->io) - age_ns;
    if (journal_needs_clearing(journal)) {
        flush_remaining(journal);
        return;
    }
    if (journal->state != JOURNAL_READY)
        return;
    int most = journal_publish(journal).pressure, visited = 0;
    LIST_EACH_ENTRY (struct journal_source, source, &journal->sources, _link) {
        bool is_old = age_ns > 0 && source->_since_ns <= old_ns;
        if (journal->flush_requests >= (is_old && most < OLD_FLUSHES ? OLD_FLUSHES : most) ||
            ++visited > 2 * FLUSHES_MAX)
            break;
        journal_request_flush(journal, source);
    }
    journal_reclaim_soon(journal);
}
