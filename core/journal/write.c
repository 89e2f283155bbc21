/* A block is filled during an iteration of the event loop and submitted at its end. It is acknowledged when it and all
 * earlier blocks are written. */
#include "core/journal/internal.h"
#include "core/wire/crc32c.h"
#include "io/reactor/diag.h"

/* More concurrent writes keep the device busy; fewer let more appends share a write. io/real/loop/write_lane.h has a
 * thread for each. */
enum { IN_FLIGHT_MAX = 3 };

static struct journal_write *write_of(struct journal *journal, uint64_t number)
{
    return &journal->writes[number % JOURNAL_WRITES];
}

/* ---- filling ----------------------------------------------------------------------------------------------------- */

static void send_block(struct journal *journal);

/* Reuses the memory of a free block before allocating, because most shards write little to most directories. */
static bool has_memory(struct journal *journal, struct journal_write *write)
{
    for (int i = 0; i < JOURNAL_WRITES && write->data == NULL && write->marks == NULL; i++) {
        struct journal_write *other = &journal->writes[i];
        if (other->state != WRITE_FREE)
            continue;
        write->data = other->data;
        write->marks = other->marks;
        other->data = NULL;
        other->marks = NULL;
    }
    if (write->data == NULL)
        write->data = mem_alloc_pages(journal->mem, journal->block_bytes);
    if (write->marks == NULL)
        write->marks = mem_alloc(journal->mem, JOURNAL_MARKS * sizeof(*write->marks));
    return write->data != NULL && write->marks != NULL;
}

static struct journal_write *begin(struct journal *journal, int64_t pos)
{
    struct journal_write *write = write_of(journal, journal->next_number);
    ASSERT(write->state == WRITE_FREE && journal->filling == NULL);
    write->state = WRITE_FILLING;
    write->number = journal->next_number++;
    write->pos = pos;
    write->length = JOURNAL_BLOCK_BYTES;
    write->crc = 0;
    write->mark_count = 0;
    return journal->filling = write;
}

struct journal_write *journal_current_block(struct journal *journal)
{
    int64_t pos;
    if (journal->filling != NULL)
        return journal->filling;
    struct journal_write *next = write_of(journal, journal->next_number);
    if (next->state != WRITE_FREE || !has_memory(journal, next))
        return NULL;
    if (journal->next_pos >= journal->tail.pos) /* the used part does not wrap, so the ring can grow */
        journal->capacity = journal->ready_bytes;
    if (journal_fits(journal, &pos))
        return begin(journal, pos);
    if (journal_would_fit(journal, &pos)) {
        begin(journal, pos);
        send_block(journal);
    }
    return NULL;
}

/* One mark for each log in a block. */
static void mark(struct journal_write *write, struct journal_source *source, const struct journal_entry *entry,
                 size_t length)
{
    if (source->_mark_number != write->number) {
        source->_mark_number = write->number;
        source->_mark = write->mark_count++;
        write->marks[source->_mark] = (struct journal_mark){.source = source};
    }
    struct journal_mark *of = &write->marks[source->_mark];
    of->bytes += length;
    source->pending_bytes += (int64_t)length;
    if (entry->end_offset > of->end_offset)
        of->end_offset = entry->end_offset;
    if (entry->flushed_offset > of->flushed_offset)
        of->flushed_offset = entry->flushed_offset;
}

/* The current or the next block, with space for `size` more bytes. NULL: there is none now. */
static struct journal_write *journal_reserve(struct journal *journal, size_t size)
{
    struct journal_write *write = journal_current_block(journal);
    if (write != NULL && (write->length + size > journal->block_bytes || write->mark_count == JOURNAL_MARKS)) {
        send_block(journal);
        write = journal->state == JOURNAL_READY ? journal_current_block(journal) : NULL;
    }
    return write;
}

/* The CRC is computed while the new bytes are still in the processor's cache. */
static void extend_block(struct journal_write *write, size_t bytes)
{
    write->crc = crc32c(write->crc, write->data + write->length, bytes);
    write->length += bytes;
}

static struct journal_write *add(struct journal *journal, struct journal_source *source,
                                 const struct journal_entry *entry, size_t length)
{
    struct journal_write *write = journal_reserve(journal, JOURNAL_ENTRY_BYTES + length);
    if (write == NULL)
        return NULL;
    const struct journal_item item = {
        .topic_id = source->topic_id, .partition = source->partition, .entry = *entry, .length = (uint32_t)length};
    journal_put_item(write->data + write->length, &item);
    extend_block(write, JOURNAL_ENTRY_BYTES);
    mark(write, source, entry, length);
    if (!io_timer_running(&journal->lazy) && !journal->is_commit_due &&
        io_timer_start(journal->io, &journal->lazy, io_now_ns(journal->io) + JOURNAL_LAZY_NS) != ERR_OK)
        journal_commit(journal);
    return write;
}

bool journal_is_saturated(const struct journal *journal)
{
    return journal->in_flight >= IN_FLIGHT_MAX;
}

/* Less than 128 KiB, because a producer's batches never quite fill batch.size. It is lower for a second after an
 * overflow, which shows that the drive's bandwidth is the limit, but stays above the Java producer's 16 KiB. */
int64_t journal_bypass_bytes(const struct journal *journal)
{
    enum { BYPASS_BYTES = 96 << 10, OVERFLOW_NS = 1000000000 };
    int64_t bytes = (int64_t)size_min(BYPASS_BYTES, journal->block_bytes / 4);
    bool has_overflowed = journal->stats.bypassed > 0 && io_recent_ns(journal->io) - journal->overflow_ns < OVERFLOW_NS;
    return has_overflowed ? bytes / 5 * 2 : bytes;
}

bool journal_add(struct journal *journal, struct journal_source *source, const struct journal_entry *entry,
                 const struct slice *pieces, int count)
{
    size_t length = 0;
    for (int i = 0; i < count; i++)
        length += pieces[i].length;
    if (journal->state != JOURNAL_READY || length > journal->block_bytes - JOURNAL_BLOCK_BYTES - JOURNAL_ENTRY_BYTES)
        return false;
    struct journal_write *write = add(journal, source, entry, length);
    if (write == NULL) {
        journal->stats.bypassed++;
        journal->overflow_ns = io_recent_ns(journal->io);
        return false;
    }
    for (int i = 0; i < count; i++) {
        memcpy(write->data + write->length, pieces[i].data, pieces[i].length);
        extend_block(write, pieces[i].length);
    }
    journal_source_in(journal, source, write);
    return true;
}

void journal_mark(struct journal *journal, struct journal_source *source, int64_t flushed_offset)
{
    if (journal->state != JOURNAL_READY)
        return;
    const struct journal_entry entry = {.flushed_offset = flushed_offset};
    struct journal_write *ignored = add(journal, source, &entry, 0);
    MAYBE(ignored == NULL); /* a caller that needs the mark repeats it */
}

/* ---- submitting -------------------------------------------------------------------------------------------------- */

static void notify_sources(struct journal_write *write, enum err err)
{
    for (int i = 0; i < write->mark_count; i++) {
        const struct journal_mark of = write->marks[i];
        if (of.source == NULL)
            continue;
        ASSERT(of.source->pending_bytes >= (int64_t)of.bytes);
        of.source->pending_bytes -= (int64_t)of.bytes;
        of.source->written(of.source, of.end_offset, of.flushed_offset, err);
    }
    write->mark_count = 0;
}

/* Acknowledges the written blocks that have no unwritten one before them. */
static void journal_acknowledge(struct journal *journal)
{
    while (journal->first_pending < journal->next_number) {
        struct journal_write *write = write_of(journal, journal->first_pending);
        if (write->state != WRITE_COMPLETE)
            return;
        ASSERT(write->number == journal->first_pending && write->op.err == ERR_OK);
        ASSERT(journal->tail.number <= write->needed && write->needed <= write->number);
        journal->tail = (struct journal_place){write->needed, write->needed_pos};
        notify_sources(write, ERR_OK);
        write->state = WRITE_FREE;
        journal->first_pending++;
    }
}

static void send_block_done(struct io_op *op)
{
    struct journal_write *write = CONTAINER_OF(op, struct journal_write, op);
    struct journal *journal = write->journal;
    write->state = WRITE_COMPLETE;
    journal->in_flight--;
    if (op->err != ERR_OK)
        journal_disable(journal, op->err);
    if (journal->state == JOURNAL_DISABLED) {
        journal_disable(journal, journal->err);
        return;
    }
    journal_linger_note_write(&journal->linger, write->sent_ns, io_now_ns(journal->io),
                              journal->is_commit_due || journal->in_flight > 0);
    journal_acknowledge(journal);
    if (journal->is_commit_due && journal->filling != NULL)
        io_at_turn_end(journal->io, &journal->hook);
    journal_reclaim_soon(journal);
}

static void send_block(struct journal *journal)
{
    struct journal_write *write = journal->filling;
    int64_t bytes = journal_block_pages((uint32_t)(write->length - JOURNAL_BLOCK_BYTES));
    struct journal_place needed = journal_needed(journal, (struct journal_place){write->number, write->pos});
    ASSERT(write->length <= journal->block_bytes && write->pos >= JOURNAL_PAGE);
    ASSERT(write->pos + bytes <= journal->capacity);
    ASSERT(needed.number != journal->tail.number || needed.pos == journal->tail.pos);
    write->needed = needed.number;
    write->needed_pos = needed.pos;
    struct journal_block block = {.incarnation = journal->incarnation,
                                  .pos = write->pos,
                                  .number = write->number,
                                  .needed = needed.number,
                                  .complete = journal->first_pending - 1,
                                  .length = (uint32_t)(write->length - JOURNAL_BLOCK_BYTES)};
    block.crc = write->crc;
    journal_put_block(write->data, &block);
    memset(write->data + write->length, 0, (size_t)bytes - write->length);
    journal->filling = NULL;
    journal->is_commit_due = false;
    io_timer_stop(journal->io, &journal->lazy);
    journal->next_pos = write->pos + bytes;
    journal->stats.writes++;
    journal->stats.bytes += (uint64_t)bytes;
    write->state = WRITE_IN_FLIGHT;
    write->sent_ns = io_now_ns(journal->io);
    journal->in_flight++;
    write->op.done = send_block_done;
    io_write_durable(journal->io, &write->op, journal->file, write->data, (size_t)bytes, write->pos);
}

/* True: the completion of a write, or the timer, calls journal_send_due again. */
static bool block_lingers(struct journal *journal)
{
    int64_t now_ns = io_now_ns(journal->io), until_ns = journal->linger.until_ns;
    if (!journal_linger_is_on(&journal->linger, now_ns) || journal->filling->length >= journal->block_bytes / 2)
        return false;
    return journal->in_flight > 0 ||
           (now_ns < until_ns && io_timer_start(journal->io, &journal->lazy, until_ns) == ERR_OK);
}

void journal_send_due(struct io_hook *hook)
{
    struct journal *journal = CONTAINER_OF(hook, struct journal, hook);
    if (journal->state == JOURNAL_READY && journal->filling != NULL && journal->in_flight < IN_FLIGHT_MAX &&
        !block_lingers(journal))
        send_block(journal);
}

void journal_send_lazy(struct io_timer *timer)
{
    journal_commit(CONTAINER_OF(timer, struct journal, lazy));
}

void journal_commit_soon(struct journal *journal)
{
    int64_t at_ns = io_now_ns(journal->io) + JOURNAL_SOON_NS;
    if (journal->filling != NULL && !journal->is_commit_due && io_timer_running(&journal->lazy) &&
        journal->lazy.deadline_ns > at_ns)
        (void)!io_timer_start(journal->io, &journal->lazy, at_ns); /* moving a running timer cannot fail */
}

void journal_commit(struct journal *journal)
{
    if (journal->filling == NULL)
        return;
    journal->is_commit_due = true;
    io_at_turn_end(journal->io, &journal->hook);
}

/* ---- failure ----------------------------------------------------------------------------------------------------- */

/* Called again for each write that was in flight, because the kernel uses its memory until it completes. */
void journal_disable(struct journal *journal, enum err err)
{
    if (journal->state == JOURNAL_READY)
        DIAG(journal->io, DIAG_ERROR, "a write to the journal failed; the journal is disabled",
             "file=\"%s\" error=\"%s\"", journal->path, err_text(err));
    journal->state = JOURNAL_DISABLED;
    journal->err = err;
    journal->filling = NULL;
    journal->is_commit_due = false;
    io_timer_stop(journal->io, &journal->lazy);
    io_timer_stop(journal->io, &journal->reclaim);
    for (uint64_t number = journal->first_pending; number < journal->next_number; number++) {
        struct journal_write *write = write_of(journal, number);
        notify_sources(write, err);
        if (write->state != WRITE_IN_FLIGHT)
            write->state = WRITE_FREE;
    }
    if (journal->in_flight == 0)
        journal->first_pending = journal->next_number;
    journal_reclaim_soon(journal);
}
