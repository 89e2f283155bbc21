/* No shard is the writer. A block is sealed by the shard that finds it full, or by the first that finds it due, which
 * is one of these:
 *
 *   a shard with a request that waits, at the end of its iteration    journal_commit -> journal_send_due
 *   the shard whose write has just completed                          journal_write_done -> journal_send_due
 *   that shard or one that waits for the block, after the pause       journal_send_after_pause
 *   any shard whose entries have waited for JOURNAL_LAZY_NS           journal_send_lazy
 *
 * Sealed blocks are submitted in their order, each when its copies have ended and fewer than JOURNAL_IN_FLIGHT_MAX
 * writes are in flight. The shard that fulfills the last condition does that (ring_dispatch). A block is durable when
 * it and all earlier blocks are written. */
#include "core/journal/internal.h"
#include "core/wire/crc32c.h"
#include "io/reactor/diag.h"

/* While so many blocks are unwritten, only a full one is sealed. More keep the device busy; fewer let more appends
 * share a write. */
enum { SATURATED_WRITES = 3 };

static void write_enter_state(struct journal_write *write, enum journal_write_state state)
{
    static const unsigned allowed[] = {
        [WRITE_FREE] = 1 << WRITE_FILLING,
        [WRITE_FILLING] = 1 << WRITE_SEALED,
        [WRITE_SEALED] = 1 << WRITE_IN_FLIGHT | 1 << WRITE_FREE,
        [WRITE_IN_FLIGHT] = 1 << WRITE_COMPLETE,
        [WRITE_COMPLETE] = 1 << WRITE_FREE,
    };
    ASSERT(allowed[write->state] & 1u << state);
    write->state = state;
}

struct journal_write *ring_begin_block(struct journal_ring *ring, int64_t pos, int64_t now_ns)
{
    struct journal_write *write = CONTAINER_OF(list_pop_front(&ring->unused), struct journal_write, link);
    ASSERT(write->submitter == NULL && journal_write_is_copied(write));
    ASSERT(ring->filling == NULL && ring_write_of(ring, ring->next_number) == NULL);
    write_enter_state(write, WRITE_FILLING);
    write->number = ring->next_number++;
    write->pos = ring->next_pos = pos;
    write->length = JOURNAL_BLOCK_BYTES;
    write->entry_count = 0;
    write->began_ns = now_ns;
    atomic_store_explicit(&write->crc, 0, memory_order_relaxed);
    ring->writes[write->number % JOURNAL_WRITES] = write;
    return ring->filling = write;
}

static void ring_return_if_unused(struct journal_ring *ring, struct journal_write *write)
{
    if (write->state == WRITE_FREE && write->submitter == NULL)
        list_push_front(&ring->unused, &write->link);
}

static void ring_end_block(struct journal_ring *ring, struct journal_write *write)
{
    write_enter_state(write, WRITE_FREE);
    ring->writes[write->number % JOURNAL_WRITES] = NULL;
    ring_return_if_unused(ring, write);
}

/* ---- submitting -------------------------------------------------------------------------------------------------- */

static void journal_write_done(struct io_op *op);

void ring_dispatch(struct journal *journal)
{
    struct journal_ring *ring = journal->ring;
    while (ring->state == JOURNAL_READY && ring->in_flight < JOURNAL_IN_FLIGHT_MAX) {
        struct journal_write *write = ring_write_of(ring, ring->first_unsent);
        if (write == NULL || write->state != WRITE_SEALED || !journal_write_is_copied(write))
            return;
        write_enter_state(write, WRITE_IN_FLIGHT);
        write->needed = ring_needed(ring, (struct journal_place){write->number, write->pos});
        ASSERT(write->needed.number != ring->tail.number || write->needed.pos == ring->tail.pos);
        write->complete_number = ring->first_pending - 1;
        write->sent_ns = io_now_ns(journal->io);
        write->op.is_durable = false;
        write->submitter = journal;
        list_push_back(&journal->submitting, &write->link);
        ring->first_unsent++;
        ring->in_flight++;
    }
}

void ring_seal(struct journal *journal)
{
    struct journal_ring *ring = journal->ring;
    struct journal_write *write = ring->filling;
    int64_t bytes = journal_block_pages((uint32_t)(write->length - JOURNAL_BLOCK_BYTES));
    ASSERT(write->length <= ring->block_bytes && write->pos >= JOURNAL_PAGE && write->pos + bytes <= ring->capacity);
    write_enter_state(write, WRITE_SEALED);
    atomic_fetch_add_explicit(&write->copies_left, write->entry_count, memory_order_relaxed);
    ring->filling = NULL;
    ring->is_commit_due = false;
    ring->pausing = NULL;
    ring->next_pos = write->pos + bytes;
    ring->written_bytes += (uint64_t)bytes;
    ring->unwritten_count++;
    ring_dispatch(journal);
}

/* Adds the header and the padding, and returns the size with them. */
static size_t write_encode(const struct journal_ring *ring, struct journal_write *write)
{
    const struct journal_block block = {.incarnation = ring->incarnation,
                                        .pos = write->pos,
                                        .number = write->number,
                                        .needed = write->needed.number,
                                        .complete = write->complete_number,
                                        .length = (uint32_t)(write->length - JOURNAL_BLOCK_BYTES),
                                        .crc = crc32c_shift(write->crc, -(int32_t)(ring->block_bytes - write->length))};
    size_t bytes = (size_t)journal_block_pages(block.length);
    journal_put_block(write->data, &block);
    memset(write->data + write->length, 0, bytes - write->length);
    return bytes;
}

void journal_submit(struct journal *journal)
{
    journal->has_used_ring = true;
    LIST_POP_EACH (struct journal_write, write, &journal->submitting, link) {
        size_t bytes = write_encode(journal->ring, write);
        journal->submitted_count++;
        journal->stats.writes++;
        journal->stats.bytes += bytes;
        write->op.done = journal_write_done;
        io_write_durable(journal->io, &write->op, journal->ring->file, write->data, bytes, write->pos);
    }
    if (io_timer_running(&journal->pause) && journal->ring->pausing != journal) /* it would wake the shard in vain */
        io_timer_stop(journal->io, &journal->pause);
}

/* Submitting wakes a thread, which could take the CPU from the holder of the lock. */
void journal_unlock(struct journal *journal)
{
    lock_release(&journal->ring->lock);
    journal_submit(journal);
}

/* ---- committing -------------------------------------------------------------------------------------------------- */

bool journal_is_saturated(const struct journal *journal)
{
    return atomic_load_explicit(&journal->ring->unwritten_count, memory_order_relaxed) >= SATURATED_WRITES;
}

static bool ring_is_awaited_by(const struct journal_ring *ring, const struct journal *journal)
{
    return (journal->member->awaited_writes & journal_write_bit(ring->filling->number)) != 0;
}

/* The shard that submits a block needs no message when it is durable, so one that waits for it is preferred. */
static bool ring_wants_timer_of(const struct journal_ring *ring, const struct journal *journal)
{
    return ring->pausing == NULL || (ring_is_awaited_by(ring, journal) && !ring_is_awaited_by(ring, ring->pausing));
}

/* What a block that is due has to wait for. The shard that sees that happen tries again. */
enum commit_wait { COMMIT_NOW, COMMIT_AFTER_WRITE, COMMIT_AFTER_PAUSE };
static enum commit_wait ring_commit_wait(const struct journal *journal)
{
    const struct journal_ring *ring = journal->ring;
    int64_t now_ns = io_now_ns(journal->io);
    if (journal_is_saturated(journal))
        return COMMIT_AFTER_WRITE;
    if (!journal_linger_is_on(&ring->linger, now_ns) || ring->filling->length >= ring->block_bytes / 2)
        return COMMIT_NOW;
    if (ring->is_behind_background) /* after the write in flight, it would wait for the drive's queue a second time */
        return ring->unwritten_count > 1 ? COMMIT_AFTER_WRITE : COMMIT_NOW;
    if (ring->unwritten_count > 0)
        return COMMIT_AFTER_WRITE;
    return now_ns < ring->linger.until_ns ? COMMIT_AFTER_PAUSE : COMMIT_NOW;
}

/* True: the current block is due already, and this shard's journal_send_due would change nothing. */
bool ring_shares_commit(const struct journal *journal)
{
    if (!journal->ring->is_commit_due)
        return false;
    enum commit_wait wait = ring_commit_wait(journal);
    return wait == COMMIT_AFTER_WRITE || (wait == COMMIT_AFTER_PAUSE && !ring_wants_timer_of(journal->ring, journal));
}

/* True: the completion of a write, or a shard's timer, tries again. */
static bool ring_delay_commit(struct journal *journal)
{
    struct journal_ring *ring = journal->ring;
    enum commit_wait wait = ring_commit_wait(journal);
    if (wait != COMMIT_AFTER_PAUSE)
        return wait == COMMIT_AFTER_WRITE;
    if (ring_wants_timer_of(ring, journal) &&
        io_timer_start(journal->io, &journal->pause, ring->linger.until_ns) == ERR_OK)
        ring->pausing = journal;
    return ring->pausing != NULL;
}

static void ring_note_commit(struct journal *journal)
{
    struct journal_ring *ring = journal->ring;
    if (ring->filling != NULL && ring->filling->number == journal->committed_number)
        ring->is_commit_due = true;
}

void journal_send_due(struct io_hook *hook)
{
    struct journal *journal = CONTAINER_OF(hook, struct journal, send_hook);
    struct journal_ring *ring = journal->ring;
    journal_lock(journal);
    ring_note_commit(journal);
    if (ring->pausing == journal && !io_timer_running(&journal->pause))
        ring->pausing = NULL;
    if (ring->is_commit_due && !ring_delay_commit(journal))
        ring_seal(journal);
    journal_unlock(journal);
}

void journal_send_after_pause(struct io_timer *timer)
{
    struct journal *journal = CONTAINER_OF(timer, struct journal, pause);
    if (journal->ring->pausing == journal)
        io_at_turn_end(journal->io, &journal->send_hook);
}

void journal_commit(struct journal *journal)
{
    if (!journal_has_marks(journal))
        return;
    journal->committed_number = journal->newest_number;
    if (!journal->is_commit_shared)
        io_at_turn_end(journal->io, &journal->send_hook);
}

void journal_commit_soon(struct journal *journal)
{
    int64_t at_ns = io_now_ns(journal->io) + JOURNAL_SOON_NS;
    if (journal->committed_number != journal->newest_number && io_timer_running(&journal->lazy) &&
        journal->lazy.deadline_ns > at_ns)
        (void)!io_timer_start(journal->io, &journal->lazy, at_ns); /* moving a running timer cannot fail */
}

/* ---- completing -------------------------------------------------------------------------------------------------- */

/* Advances over the written blocks that have no unwritten one before them. */
static void ring_acknowledge(struct journal *journal)
{
    struct journal_ring *ring = journal->ring;
    uint64_t durable_writes = 0, number = ring->first_pending;
    for (; number < ring->first_unsent; number++) {
        struct journal_write *write = ring_write_of(ring, number);
        if (write->state != WRITE_COMPLETE)
            break;
        ASSERT(write->number == number);
        ASSERT(ring->tail.number <= write->needed.number && write->needed.number <= write->number);
        ring->tail = write->needed;
        ring_end_block(ring, write);
        durable_writes |= journal_write_bit(number);
    }
    ring->first_pending = number;
    ring_notify_waiting(journal, durable_writes);
}

/* This is permanent, and no later block becomes durable. */
static void ring_disable(struct journal *journal, enum err err)
{
    struct journal_ring *ring = journal->ring;
    ring_enter_state(ring, JOURNAL_DISABLED);
    ring->err = ring->err == ERR_IO ? ERR_IO : err;
    if (ring->filling != NULL)
        ring_seal(journal);
    for (int i = 0; i < JOURNAL_WRITES; i++)
        if (ring->writes[i] != NULL && ring->writes[i]->state != WRITE_IN_FLIGHT)
            ring_end_block(ring, ring->writes[i]);
    ring->unwritten_count = ring->in_flight;
    ring_notify_all(journal);
}

static void ring_complete(struct journal *journal, struct journal_write *write)
{
    struct journal_ring *ring = journal->ring;
    write_enter_state(write, WRITE_COMPLETE);
    ring->in_flight--;
    ring->unwritten_count--;
    if (ring->state != JOURNAL_READY) {
        ring_end_block(ring, write);
        return;
    }
    ring_note_commit(journal);
    int64_t now_ns = io_now_ns(journal->io);
    journal_saturation_add_block(&ring->saturation, (int64_t)write->length, write->op.write_ns,
                                 now_ns - write->began_ns);
    ring_update_saturation(ring, now_ns);
    ring->is_behind_background = write->op.met_background && write->op.write_ns > 2 * ring->linger.max_ns;
    journal_linger_note_write(&ring->linger, write->sent_ns, now_ns, ring->is_commit_due || ring->unwritten_count > 0);
    ring_acknowledge(journal);
    ring_dispatch(journal);
    if (ring->is_commit_due)
        io_at_turn_end(journal->io, &journal->send_hook);
}

static void journal_write_done(struct io_op *op)
{
    struct journal_write *write = CONTAINER_OF(op, struct journal_write, op);
    struct journal *journal = write->submitter;
    enum err err = op->err;
    journal->submitted_count--;
    journal_lock(journal);
    bool is_first_failure = err != ERR_OK && journal->ring->state == JOURNAL_READY;
    if (err != ERR_OK)
        ring_disable(journal, err);
    if (write->state == WRITE_IN_FLIGHT)
        ring_complete(journal, write);
    write->submitter = NULL;
    ring_return_if_unused(journal->ring, write);
    journal_unlock(journal);
    if (is_first_failure)
        DIAG(journal->io, DIAG_ERROR, "a write to the journal failed; the journal is disabled",
             "file=\"%s\" error=\"%s\"", journal->ring->path, err_text(err));
    journal_review_bypass_later(journal);
    journal_catch_up(journal);
}

/* The timer runs as long as the shard has marks. Another shard may be blocked on another drive before it has seen its
 * write complete, sent its messages or ended its pause, so this one does all of that in its place. */
void journal_send_lazy(struct io_timer *timer)
{
    struct journal *journal = CONTAINER_OF(timer, struct journal, lazy);
    struct journal_ring *ring = journal->ring;
    (void)!io_timer_start(journal->io, timer, io_now_ns(journal->io) + JOURNAL_LAZY_NS); /* its place is still free */
    journal->is_commit_shared = false;
    journal_commit(journal);
    journal_lock(journal);
    for (uint64_t number = ring->first_pending; number < ring->first_unsent; number++) {
        struct journal_write *write = ring_write_of(ring, number);
        if (write != NULL && write->state == WRITE_IN_FLIGHT && write->op.is_durable)
            ring_complete(journal, write);
    }
    journal_unlock(journal);
    journal_catch_up(journal);
}
