/* All shards fill the same block at the same time, each the range that it has reserved.
 *
 *   under the lock:  journal_reserve: a range of the block; the shard needs the block, and awaits its completion
 *   without it:      journal_fill: copy, add the entry's CRC to the block's, count down copies_left
 *
 * A block may be sealed during a copy. Nobody waits for that copy: the shard that ends the last one submits it. */
#include "core/journal/internal.h"
#include "core/wire/crc32c.h"

/* Whether the current block has space for `size` more bytes. If it has not, it is sealed. */
static bool ring_keep_block(struct journal *journal, size_t size)
{
    const struct journal_ring *ring = journal->ring;
    if (ring->filling != NULL && ring->filling->length + size > ring->block_bytes)
        ring_seal(journal);
    return ring->filling != NULL;
}

/* The current or the next block, with space for `size` more bytes. NULL: the journal is disabled, the ring is full, or
 * no block is unused. */
static struct journal_write *ring_find_block(struct journal *journal, size_t size)
{
    struct journal_ring *ring = journal->ring;
    int64_t pos;
    if (ring_keep_block(journal, size))
        return ring->filling;
    if (ring->state != JOURNAL_READY || list_empty(&ring->unused))
        return NULL;
    if (ring->next_pos >= ring->tail.pos) /* the used part does not wrap, so the ring can grow */
        ring->capacity = ring->ready_bytes;
    if (ring_fits(ring, &pos))
        return ring_begin_block(ring, pos, io_recent_ns(journal->io));
    if (ring_would_fit(ring, &pos)) {
        ring_begin_block(ring, pos, io_recent_ns(journal->io));
        ring_seal(journal);
    }
    return NULL;
}

struct journal_reservation journal_reserve(struct journal *journal, struct journal_source *source,
                                           const struct journal_item *item)
{
    struct journal_ring *ring = journal->ring;
    struct journal_reservation reservation = {0};
    size_t size = JOURNAL_ENTRY_BYTES + item->length;
    uint64_t number = 0;
    if (!journal_reserve_mark(journal))
        return reservation;
    journal_lock(journal);
    if (!ring_keep_block(journal, size) && list_empty(&ring->unused))
        ring_extend_pool(journal);
    struct journal_write *write = ring_find_block(journal, size);
    if (write != NULL) {
        reservation =
            (struct journal_reservation){.write = write,
                                         .data = write->data + write->length,
                                         .following_bytes = (int32_t)(ring->block_bytes - write->length - size)};
        number = write->number;
        write->length += size;
        write->entry_count++;
        ring_subscribe(journal, source, number, item->length);
        if (item->length > 0)
            ring_add_source(journal, source, write);
        journal->is_commit_shared = ring_shares_commit(journal);
    }
    lock_release(&ring->lock);
    if (write != NULL)
        journal_note_entry(journal, source, number, item);
    return reservation;
}

void journal_fill(struct journal *journal, struct journal_reservation reservation, const struct journal_item *item,
                  const struct slice *pieces, int count)
{
    struct journal_write *write = reservation.write;
    uint8_t *entry = reservation.data;
    size_t size = JOURNAL_ENTRY_BYTES;
    journal_put_item(entry, item);
    for (int i = 0; i < count; i++) {
        memcpy(entry + size, pieces[i].data, pieces[i].length);
        size += pieces[i].length;
    }
    uint32_t crc = crc32c_shift(crc32c(0, entry, size), reservation.following_bytes);
    atomic_fetch_xor_explicit(&write->crc, crc, memory_order_relaxed);
    if (atomic_fetch_sub_explicit(&write->copies_left, 1, memory_order_release) != 1)
        return;
    journal_lock(journal); /* another shard may have submitted or freed the block by now */
    ring_dispatch(journal);
    journal_unlock(journal);
}

static bool journal_add_entry(struct journal *journal, struct journal_source *source, const struct journal_entry *entry,
                              const struct slice *pieces, int count, size_t length)
{
    const struct journal_item item = {
        .topic_id = source->topic_id, .partition = source->partition, .entry = *entry, .length = (uint32_t)length};
    const struct journal_reservation reservation = journal_reserve(journal, source, &item);
    if (reservation.write != NULL)
        journal_fill(journal, reservation, &item, pieces, count);
    journal_submit(journal); /* after the copy, because the thread that this wakes may take the CPU */
    if (reservation.write == NULL)
        return false;
    if (!io_timer_running(&journal->lazy) &&
        io_timer_start(journal->io, &journal->lazy, io_now_ns(journal->io) + JOURNAL_LAZY_NS) != ERR_OK) {
        journal_resume_reports(journal, source);
        journal_commit(journal);
    }
    return true;
}

bool journal_add(struct journal *journal, struct journal_source *source, const struct journal_entry *entry,
                 const struct slice *pieces, int count)
{
    struct journal_ring *ring = journal->ring;
    size_t length = 0;
    for (int i = 0; i < count; i++)
        length += pieces[i].length;
    if (journal->state != JOURNAL_READY || length > ring->block_bytes - JOURNAL_BLOCK_BYTES - JOURNAL_ENTRY_BYTES)
        return false;
    if (journal_add_entry(journal, source, entry, pieces, count, length))
        return true;
    journal->stats.bypassed++;
    return false;
}

void journal_mark(struct journal *journal, struct journal_source *source, int64_t flushed_offset)
{
    if (journal->state != JOURNAL_READY)
        return;
    const struct journal_entry entry = {.flushed_offset = flushed_offset};
    bool is_added = journal_add_entry(journal, source, &entry, NULL, 0, 0);
    MAYBE(!is_added); /* a caller that needs the mark repeats it */
}
