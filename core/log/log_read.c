/* Finding where an offset lies in the files. Nothing is copied: a reader gets a range of a file, and holds the segment.
 */
#include "core/log/log_internal.h"
#include "core/log/log_warm.h"
#include "core/log/recovery/log_verify.h"

enum { STAGE_BEGIN, STAGE_END }; /* which of the two places is being looked for */
enum { POS_UNKNOWN = -1 }; /* _scan_pos: the index has to be searched first */
static void finish(struct log_read *read);

enum { SURVEYS_MAX = 8 };        /* for one read; each finds up to 16 stretches of damage */

struct segment *log_segment_of(const struct log *log, int64_t offset)
{
    /* From the newest: most readers are near the end. */
    for (struct list *link = log->segments.prev; link != &log->segments; link = link->prev)
        if (SEGMENT_OF(link)->base_offset <= offset || link->prev == &log->segments)
            return SEGMENT_OF(link);
    UNREACHABLE();
}

/* From the newest one. The size of the ring is a power of two. */
static const struct log_recent *recent_of(const struct log *log, int64_t offset)
{
    for (uint32_t age = 1; age <= log->recent_count; age++) {
        const struct log_recent *recent = &log->recent[(log->recent_next - age) & (log->recent_count - 1)];
        if (recent->base_offset <= offset && offset <= recent->base_offset + recent->last_offset_delta)
            return recent;
    }
    return NULL;
}

static int64_t target_offset(const struct log_read *read)
{
    return read->_stage == STAGE_BEGIN ? read->offset : read->below;
}

/* Whether a send need not check that the range is cached, because it was appended within the last few seconds. */
static bool read_is_hot(const struct log_read *read)
{
    enum { NEWEST_BYTES = 4 << 20, RECENT_NS = 2000000000 };
    const struct log_load *load = &read->_log->load;
    const struct segment *segment = read->_segment;
    /* On XFS, sendfile waits for the inode lock of a blocked write (xfs_file_splice_read). The check does not. */
    if (log_is_stalled(read->_log) || (read->_log->drive != NULL && read->_log->writing != NULL))
        return false;
    return segment == log_active(read->_log) && read->pos >= segment->evicted_pos &&
           io_now_ns(read->_log->io) - load->window_ns < RECENT_NS &&
           segment->size - read->pos <= MIN(load->window_bytes + load->previous_window_bytes, NEWEST_BYTES);
}

static void read_hold_range(struct log_read *read)
{
    struct segment *segment = read->_segment;
    bool is_buffered = read->pos + (int64_t)read->length > write_buffer_base_pos(segment);
    read->file = segment->file;
    read->hot = read_is_hot(read);
    read->is_in_older_segment |= segment->end_offset < read->below;
    if (is_buffered && read->accepts_buffered) {
        read->ref = write_buffer_hold(read->_log->buffer);
        return;
    }
    log_hold(segment);
    read->ref = &segment->ref;
    if (!read->accepts_buffered)
        write_buffer_suspend(read->_log);
    if (is_buffered)
        read->err = write_buffer_write(read->_log);
}

/* As io_read_now. It ends where the write buffer begins, which is between two batches. */
static enum err read_now(const struct log_read *read, uint8_t *bytes, size_t length, int64_t pos, size_t *got)
{
    const struct segment *segment = read->_segment;
    int64_t base_pos = write_buffer_base_pos(segment);
    if (pos < base_pos)
        return io_read_now(read->_log->io, segment->file, bytes, MIN(length, (size_t)(base_pos - pos)), pos, got);
    *got = pos < segment->size ? MIN(length, (size_t)(segment->size - pos)) : 0;
    if (*got > 0)
        memcpy(bytes, read->_log->buffer->data + (pos - base_pos), *got);
    return ERR_OK;
}

static const struct log_recent *read_find_recent(const struct log_read *read, int64_t offset)
{
    const struct segment *segment = read->_segment;
    return segment == log_active(read->_log) && offset >= segment->base_offset ? recent_of(read->_log, offset) : NULL;
}

static bool read_is_empty_batch(const struct batch_header *header)
{
    return header->magic == BATCH_MAGIC && header->record_count == 0;
}

static bool read_skips_batch(const struct log_read *read, const struct batch_header *header)
{
    return read->_stage == STAGE_BEGIN && read->skips_empty && read_is_empty_batch(header) &&
           batch_last_offset(header) + 1 < read->below;
}

/* kafka-go goes back to offset 1 after a response that has only an empty batch, so it waits for the next records. */
static bool read_withholds_batch(const struct log_read *read, const struct batch_header *header)
{
    return read->_stage == STAGE_BEGIN && read->skips_empty && read->ends_with_empty && read_is_empty_batch(header);
}

static bool read_looks_for_empty(const struct log_read *read)
{
    const struct segment *segment = read->_segment;
    return read->ends_with_empty && (read->pos < segment->nonempty_pos || segment->nonempty_end_pos < segment->size);
}

/* False also if the buffer does not have that header. */
static bool read_has_records_at(const uint8_t *bytes, size_t length, size_t at)
{
    struct batch_header header;
    return at < length && batch_read_stored(bytes + at, length - at, &header) == ERR_OK &&
           !read_is_empty_batch(&header);
}

/* One place is found: the batch that holds the offset begins at pos. True: the whole answer is there. */
static bool found(struct log_read *read, int64_t pos, size_t batch_bytes)
{
    struct segment *segment = read->_segment;
    if (read->_stage == STAGE_BEGIN) {
        read->pos = pos;
        read->first_batch_bytes = batch_bytes;
        read->_stage = STAGE_END;
        if (read_looks_for_empty(read)) {
            read->_scan_pos = pos;
            return false;
        }
        const struct log_recent *end = read->below < segment->end_offset ? read_find_recent(read, read->below) : NULL;
        if (read->below < segment->end_offset && (end == NULL || end->pos < pos)) {
            read->_scan_pos = POS_UNKNOWN;
            return false;
        }
        pos = end == NULL ? segment->size : end->pos;
    }
    int64_t offset_count = MIN(read->below, segment->end_offset) - MAX(read->offset, segment->base_offset);
    int64_t available_bytes = pos - read->pos;
    const struct log_damage *damage = log_damage_behind(read->_log, segment, read->pos);
    if (damage != NULL && damage->pos < pos) /* what cannot be read ends the answer */
        pos = damage->pos;
    int64_t length = pos - read->pos;
    int64_t most =
        MAX(read->max_bytes, (int64_t)read->first_batch_bytes);
    read->length = (size_t)MIN(length, most);
    if (read->length == 0) {
        read->ref = NULL;
        return true;
    }
    read->offset_count = log_scale_offsets(offset_count, (int64_t)read->length, available_bytes);
    ASSERT_SLOW(read->pos >= 0 && read->pos + (int64_t)read->length <= segment->size);
    read_hold_range(read);
    return true;
}

/* The range ends with this batch, although more could be read. */
static bool read_end_after(struct log_read *read, const struct batch_header *header, int64_t end_pos)
{
    bool is_complete = found(read, end_pos, 0);
    read->offset_count =
        log_scale_offsets(batch_last_offset(header) + 1 - read->offset, (int64_t)read->length, end_pos - read->pos);
    return is_complete;
}

static bool pass_segment_end(struct log_read *read);

/* What is known to be damaged at _scan_pos is passed, or is the answer. True: the read is answered. */
static bool meet_damage(struct log_read *read, bool *passed)
{
    const struct log_damage *damage = log_damage_behind(read->_log, read->_segment, read->_scan_pos);
    *passed = false;
    if (damage == NULL || damage->pos > read->_scan_pos)
        return false;
    if (read->_stage == STAGE_END)
        return found(read, damage->pos, 0);
    if (damage->is_hole && damage->end_pos >= read->_segment->size) {
        *passed = !pass_segment_end(read);
        return !*passed;
    }
    if ((target_offset(read) < damage->end_offset && !damage->is_hole) || damage->end_pos >= read->_segment->size) {
        read->err = ERR_CORRUPT;
        return true;
    }
    read->_scan_pos = damage->end_pos;
    *passed = true;
    return false;
}

/* Compaction leaves offsets out. Elsewhere a segment was lost or cut, and readers go on behind it. */
static void tell_hole(const struct log_read *read, int64_t next_offset)
{
    struct log *log = read->_log;
    int64_t offset = read->_passed_offset > 0 ? read->_passed_offset : read->offset;
    if (!log_may_be_compacted(log, read->_segment->base_offset) && next_offset > offset)
        log_tell_hole(log, read->_segment, offset, next_offset);
}

/* The segment ends before the offset (compaction took out what was there): the next one that has batches has what
 * follows. True: the read is answered. */
static bool pass_segment_end(struct log_read *read)
{
    struct log *log = read->_log;
    struct segment *segment = read->_segment;
    if (read->_stage == STAGE_END)
        return found(read, segment->size, 0);
    /* Replaced or taken out while the device was asked: what has its offsets now. */
    struct list *link = segment->remove_ms > 0 ? &log_segment_of(log, segment->end_offset)->link : segment->link.next;
    while (link != &log->segments && link->next != &log->segments && SEGMENT_OF(link)->size == 0)
        link = link->next;
    struct segment *next = link == &log->segments ? NULL : SEGMENT_OF(link);
    read->err = next == NULL || next->base_offset < segment->base_offset ? ERR_CORRUPT : log_open_segment(log, next);
    if (read->err != ERR_OK)
        return true;
    tell_hole(read, next->base_offset);
    log_hold(next);
    log_ref_release(&segment->ref);
    read->_segment = next;
    read->_scan_pos = POS_UNKNOWN; /* without an index: its first batch is the one, mostly */
    return next->size == 0; /* nothing there yet */
}

static bool is_possible(const struct log_read *read, const struct batch_header *header, int64_t pos)
{
    const struct segment *segment = read->_segment;
    return header->magic >= 0 && header->magic <= BATCH_MAGIC && header->last_offset_delta >= 0 &&
           header->base_offset >= segment->base_offset && header->base_offset < segment->end_offset &&
           (int64_t)header->size <= segment->size - pos;
}

/* Its base offset may have lost a bit, and it would be passed for an earlier batch. */
static bool is_out_of_order(const struct log_read *read, const struct batch_header *header)
{
    return read->_stage == STAGE_BEGIN && header->base_offset < read->_passed_offset;
}

/* The index has no checksum. A search never begins after its offset, unless it has passed damage. */
static bool is_beyond_target(const struct log_read *read, const struct batch_header *header)
{
    return header->base_offset > read->offset && read->_stage == STAGE_BEGIN && read->_scan_pos > 0 &&
           read->_passed_offset == 0 && read->_log->corruption.count == 0;
}

/* Goes through the headers in a buffer that begins at _scan_pos. True: the read is answered. */
static bool scan_buffer(struct log_read *read, const uint8_t *bytes, size_t length)
{
    size_t at = 0;
    struct batch_header header;
    bool passed;
    if (read->_scan_pos >= read->_segment->size)
        return pass_segment_end(read);
    if (meet_damage(read, &passed) || passed)
        return !passed;
    const struct log_damage *damage = log_damage_behind(read->_log, read->_segment, read->_scan_pos);
    int64_t limit = damage == NULL ? read->_segment->size : damage->pos;
    while (read->_scan_pos + (int64_t)at < limit && batch_read_stored(bytes + at, length - at, &header) == ERR_OK) {
        if (!is_possible(read, &header, read->_scan_pos + (int64_t)at) || is_beyond_target(read, &header) ||
            is_out_of_order(read, &header))
            break;
        int64_t pos = read->_scan_pos + (int64_t)at, end_pos = pos + (int64_t)header.size;
        if (batch_last_offset(&header) >= target_offset(read) && !read_skips_batch(read, &header))
            return read_withholds_batch(read, &header) || found(read, pos, header.size);
        if (read->_stage == STAGE_END && read->ends_with_empty &&
            (end_pos - read->pos >= read->max_bytes ||
             (read_is_empty_batch(&header) && !read_has_records_at(bytes, length, at + header.size)))) {
            read->is_in_older_segment = read_is_empty_batch(&header) && batch_last_offset(&header) + 1 < read->below;
            return read_end_after(read, &header, end_pos);
        }
        at += header.size;
        read->_passed_offset = batch_last_offset(&header) + 1;
        if (at > length)
            break;
    }
    if (at == 0) { /* not a batch although our index or the batch before says so */
        read->err = ERR_CORRUPT;
        read->_met_damage = true;
        return true;
    }
    read->_scan_pos += (int64_t)at;
    return read->_scan_pos >= read->_segment->size ? pass_segment_end(read) : false;
}

static void restart(struct log_read *read)
{
    struct log *log = read->_log;
    finish(read);
    if (read->ref != NULL)
        log_ref_release(read->ref);
    read->ref = NULL;
    read->err = ERR_OK;
    read->length = read->first_batch_bytes = 0;
    if (read->offset < log->local_start_offset || read->offset > log->end_offset || log_read(log, read))
        read->done(read);
}

/* True: the read has started over. A truncation invalidates the positions that it had found. A segment that is removed
 * or replaced loses its successor, and the names by which its index files are opened. */
static bool begin_again_if_removed(struct log_read *read)
{
    if (read->_segment->remove_ms == 0 && read->_cuts == read->_log->truncation.count)
        return false;
    restart(read);
    return true;
}

static void finish(struct log_read *read)
{
    mem_free(read->_log->mem, read->_buffer, LOG_SCAN_BYTES);
    read->_buffer = NULL;
    log_ref_release(&read->_segment->ref);
    if (read->err != ERR_OK && read->ref != NULL) {
        log_ref_release(read->ref);
        read->ref = NULL;
    }
}

/* The search has ended. False: its range is being verified. Bytes that are still in the write buffer need not be. On a
 * stalled drive the read fails, because the job would hold up the reader's other partitions. */
static bool conclude(struct log_read *read)
{
    if (UNLIKELY(read->verification.is_on) && read->err == ERR_OK && read->ref != NULL &&
        read->pos < write_buffer_base_pos(read->_segment)) {
        bool is_stalled = log_is_stalled(read->_log);
        if (!is_stalled && log_verify_range(read))
            return false;
        read->err = is_stalled ? ERR_AGAIN : ERR_NO_MEMORY;
    }
    finish(read);
    return true;
}

void log_read_verified(struct log_read *read, enum err err)
{
    if (err == ERR_AGAIN) {
        restart(read);
        return;
    }
    read->err = err;
    finish(read);
    read->done(read);
}

/* Who reads on asks for the first offset of a batch: the floor of the index is the batch before it, and two places
 * would have to be read. True: the batch of the next entry is the one. */
static bool guess(struct log_read *read, struct index_entry entry, struct batch_header *header)
{
    int64_t pos = entry.pos, last_offset = read->_segment->base_offset + entry.relative_offset;
    uint8_t bytes[BATCH_HEADER_BYTES];
    size_t got;
    return pos > 0 && read_now(read, bytes, sizeof(bytes), pos, &got) == ERR_OK &&
           batch_read_stored(bytes, got, header) == ERR_OK && is_possible(read, header, pos) &&
           header->base_offset <= read->offset && read->offset <= last_offset &&
           batch_last_offset(header) == last_offset && !read_skips_batch(read, header) &&
           !read_withholds_batch(read, header);
}

static int64_t relative_target(const struct log_read *read)
{
    return target_offset(read) - read->_segment->base_offset;
}

/* Continues with the index entries around the target. True: the read is complete. */
static bool take_bounds(struct log_read *read, struct index_bounds bounds)
{
    struct batch_header header;
    if (read->_stage == STAGE_BEGIN && guess(read, bounds.next, &header))
        return found(read, bounds.next.pos, header.size);
    read->_passed_offset = 0;
    /* If the next entry's batch should have been the one, the scan begins before it and so checks its order. */
    read->_scan_pos =
        read->_stage == STAGE_BEGIN ? bounds.below.pos : segment_bounds_floor(bounds, relative_target(read));
    if (read->_stage == STAGE_END && (read->_scan_pos < read->pos || read_looks_for_empty(read)))
        read->_scan_pos = read->pos;
    return false;
}

/* Looks on from _scan_pos in what the page cache has. False: the device must be asked. */
static bool look_now(struct log_read *read)
{
    uint8_t bytes[LOG_SCAN_BYTES];
    for (;;) {
        size_t got;
        struct index_bounds bounds;
        bool seeks = read->_scan_pos == POS_UNKNOWN;
        enum err err =
            seeks ? log_seek_now(read->_log, read->_segment, INDEX_BY_OFFSET, relative_target(read), &bounds)
                  : read_now(read, bytes, sizeof(bytes), read->_scan_pos, &got);
        if (err == ERR_AGAIN)
            return false;
        read->err = err;
        if (err != ERR_OK || (seeks ? take_bounds(read, bounds) : scan_buffer(read, bytes, got)))
            return true;
    }
}

static bool look(struct log_read *read);

/* The bytes were no batch: how far that goes is found out first. False: it is being done. */
static bool settle(struct log_read *read)
{
    if (read->err != ERR_CORRUPT || !read->_met_damage || read->_surveys == SURVEYS_MAX)
        return true;
    read->_surveys++;
    read->_met_damage = false;
    return !log_survey(read);
}

static void look_done(struct io_op *op)
{
    struct log_read *read = CONTAINER_OF(op, struct log_read, _op);
    if (begin_again_if_removed(read))
        return;
    read->err = op->err;
    bool answered = op->err != ERR_OK;
    if (!answered)
        answered = scan_buffer(read, read->_buffer, (size_t)op->result) ? settle(read) : look(read);
    if (answered && conclude(read))
        read->done(read);
}

static bool look(struct log_read *read)
{
    if (look_now(read))
        return settle(read);
    if (read->_scan_pos == POS_UNKNOWN) {
        read->err = log_seek(read, relative_target(read)) ? ERR_OK : ERR_NO_MEMORY;
        return read->err != ERR_OK;
    }
    if (read->_buffer == NULL)
        read->_buffer = mem_alloc(read->_log->mem, LOG_SCAN_BYTES);
    if (read->_buffer == NULL) {
        read->err = ERR_NO_MEMORY;
        return true;
    }
    read->_op.done = look_done;
    size_t length = MIN(LOG_SCAN_BYTES, (size_t)(write_buffer_base_pos(read->_segment) - read->_scan_pos));
    io_read(read->_log->io, &read->_op, read->_segment->file, read->_buffer, length, read->_scan_pos);
    return false;
}

static void index_ready(struct log_index_waiter *waiter, enum err err);

/* True: the index was discarded, and the read continues when it is rebuilt. Else it scans the segment if it has to. */
static bool wait_for_rebuild(struct log_read *read)
{
    if (read->_segment->index_loaded || !read->_segment->index_is_corrupt || read->_surveys >= SURVEYS_MAX - 1)
        return false;
    read->_surveys++;
    read->_index.ready = index_ready;
    return log_want_index(read->_log, read->_segment, &read->_index) == ERR_OK;
}

void log_read_surveyed(struct log_read *read, enum err err)
{
    if (begin_again_if_removed(read))
        return;
    read->err = err;
    if (err == ERR_OK) {
        read->_scan_pos = POS_UNKNOWN;
        if (wait_for_rebuild(read) || !look(read))
            return;
    }
    if (conclude(read))
        read->done(read);
}

void log_read_sought(struct log_read *read, enum err err, struct index_bounds bounds)
{
    if (begin_again_if_removed(read))
        return;
    read->err = err;
    if (err == ERR_OK && wait_for_rebuild(read))
        return;
    if (err == ERR_OK && !take_bounds(read, bounds) && !look(read))
        return;
    if (conclude(read))
        read->done(read);
}

/* The segment and its index are there. False: the device is asked. */
static bool begin(struct log_read *read)
{
    const struct log_recent *recent = read_find_recent(read, read->offset);
    read->_stage = STAGE_BEGIN;
    read->_scan_pos = POS_UNKNOWN;
    bool has_records = recent != NULL && recent->size > BATCH_HEADER_BYTES;
    return (has_records && found(read, recent->pos, recent->size)) || look(read);
}

static void index_ready(struct log_index_waiter *waiter, enum err err)
{
    struct log_read *read = CONTAINER_OF(waiter, struct log_read, _index);
    if (begin_again_if_removed(read))
        return;
    read->err = err;
    if (err == ERR_OK && !begin(read))
        return;
    if (conclude(read))
        read->done(read);
}

bool log_read(struct log *log, struct log_read *read)
{
    ASSERT(read->offset >= log->local_start_offset && read->offset <= log->end_offset);
    read->err = ERR_OK;
    read->ref = NULL;
    read->length = read->first_batch_bytes = 0;
    read->_log = log;
    read->_stage = STAGE_BEGIN;
    read->_buffer = NULL;
    read->_surveys = 0;
    read->_passed_offset = 0;
    read->_met_damage = read->is_in_older_segment = false;
    read->_cuts = log->truncation.count;
    if (read->offset >= read->below || read->offset == log->end_offset)
        return true;
    if (log_is_corrupt_at(log, read->offset)) {
        read->err = ERR_CORRUPT;
        return true;
    }
    struct segment *segment = log_segment_of(log, read->offset);
    /* A hole at the end of a segment (compaction): the next one has what follows. */
    if (read->offset >= segment->end_offset && segment->link.next != &log->segments)
        segment = SEGMENT_OF(segment->link.next);
    read->_segment = segment;
    log->load.read_ns = io_now_ns(log->io);
    bool is_cold = log_segment_is_cold(segment);
    read->err = is_cold ? ERR_OK : log_open_segment(log, segment);
    if (segment->index_is_corrupt && segment->index_loaded) /* it was in use when that was found */
        log_discard_index(log, segment);
    if (read->err == ERR_OK && (is_cold || !segment->index_loaded)) {
        read->_index.ready = index_ready;
        read->err = log_want_index(log, segment, &read->_index);
        if (read->err == ERR_OK) {
            log_hold(segment);
            return false;
        }
    }
    if (read->err != ERR_OK)
        return true;
    log_hold(segment);
    return begin(read) && conclude(read);
}
