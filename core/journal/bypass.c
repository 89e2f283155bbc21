/* What changes while the drive is the limit (saturation.h): smaller appends bypass the journal, and their fsyncs wait
 * in a queue of the shard instead of the drive's. An fsync covers what has been appended until it begins, so one that
 * waits here writes more for the same overhead. */
#include "core/journal/bypass.h"

#include "core/journal/internal.h"
#include "io/base/duration.h"

enum {
    BYPASS_BYTES = 96 << 10, /* below 128 KiB, because a producer's batches never quite fill batch.size */
    DRIVE_BOUND_PARTS = 8,   /* of that, which is below the Java producer's 16 KiB */
    DRIVE_FLUSHES = 16,      /* in flight for all shards together */
    SHARD_FLUSHES_MIN = 2,
};

static bool journal_is_drive_bound(const struct journal *journal)
{
    return atomic_load_explicit(&journal->ring->is_drive_bound, memory_order_relaxed);
}

int64_t journal_bypass_bytes(const struct journal *journal)
{
    int64_t bytes = (int64_t)MIN(BYPASS_BYTES, journal->ring->block_bytes / 4);
    return journal_is_drive_bound(journal) ? bytes / DRIVE_BOUND_PARTS : bytes;
}

enum journal_bypass journal_read_bypass(struct journal *journal)
{
    if (journal == NULL || !journal_is_ready(journal))
        return JOURNAL_BYPASS_UNKNOWN;
    journal_lock(journal);
    enum journal_saturation_state state = journal->ring->saturation.state;
    lock_release(&journal->ring->lock);
    if (state == SATURATION_NONE)
        return JOURNAL_BYPASS_OFF;
    return state == SATURATION_KEPT ? JOURNAL_BYPASS_ON : JOURNAL_BYPASS_TRIAL;
}

void ring_update_saturation(struct journal_ring *ring, int64_t now_ns)
{
    journal_saturation_update(&ring->saturation, (int64_t)ring->block_bytes, ring->source_count, now_ns);
    bool is_drive_bound = ring->saturation.state != SATURATION_NONE;
    if (is_drive_bound != atomic_load_explicit(&ring->is_drive_bound, memory_order_relaxed))
        atomic_store_explicit(&ring->is_drive_bound, is_drive_bound, memory_order_relaxed);
}

/* No fsync ends the windows of a drive that has become idle. Without memory for the timer, the next one does. */
void journal_review_bypass_later(struct journal *journal)
{
    if (journal_is_drive_bound(journal) && !io_timer_running(&journal->bypass_review))
        (void)!io_timer_start(journal->io, &journal->bypass_review, io_now_ns(journal->io) + NS_PER_SECOND);
}

void journal_review_bypass(struct io_timer *timer)
{
    journal_note_bypassed(CONTAINER_OF(timer, struct journal, bypass_review), 0, 0);
}

void journal_note_bypassed(struct journal *journal, int64_t bytes, int64_t wait_ns)
{
    journal_lock(journal);
    journal_saturation_add_fsync(&journal->ring->saturation, bytes, wait_ns);
    ring_update_saturation(journal->ring, io_now_ns(journal->io));
    journal_unlock(journal);
    journal_review_bypass_later(journal);
}

/* ---- the queue of flushes ---------------------------------------------------------------------------------------- */

int journal_flush_slots(int shard_count)
{
    return MAX(DRIVE_FLUSHES / shard_count, SHARD_FLUSHES_MIN);
}

static bool journal_has_flush_slot(const struct journal *journal)
{
    return !journal_is_drive_bound(journal) || journal->flushing_count < journal->ring->flush_slots;
}

bool journal_queue_flush(struct journal *journal, struct journal_source *source)
{
    if (list_empty(&journal->flush_queue) && journal_has_flush_slot(journal))
        return false;
    if (list_empty(&source->_flush_link))
        list_push_back(&journal->flush_queue, &source->_flush_link);
    return true;
}

void journal_run_flush_queue(struct io_hook *hook)
{
    struct journal *journal = CONTAINER_OF(hook, struct journal, flush_hook);
    while (!list_empty(&journal->flush_queue) && journal_has_flush_slot(journal)) {
        struct journal_source *source = CONTAINER_OF(journal->flush_queue.next, struct journal_source, _flush_link);
        list_remove(&source->_flush_link);
        source->resume_flush(source);
    }
}

void journal_set_flushing(struct journal *journal, struct journal_source *source, bool is_flushing)
{
    journal->flushing_count += is_flushing - source->_is_flushing;
    source->_is_flushing = is_flushing;
    if (!is_flushing && !list_empty(&journal->flush_queue))
        io_at_turn_end(journal->io, &journal->flush_hook);
}
