/* Appending: offsets are given, batches go behind the end of the growing segment, at once or through the ring. */
#include "core/log/log_internal.h"
#include "core/log/log_phase.h"
#include "core/wire/batch_time.h"
#include "io/reactor/background.h"
#include "io/reactor/diag.h"

/* A compacted topic's records must come out of the growing segment before they are overdue (KIP-354). */
static int64_t segment_ms(const struct log *log)
{
    const struct topic_config *config = log->config;
    int64_t most = config->segment_ms;
    if ((config->cleanup_policy & CONFIG_CLEANUP_COMPACT) && config->max_compaction_lag_ms < most)
        most = config->max_compaction_lag_ms;
    return config->segment_jitter_ms > 0 ? most - log->roll_jitter_ms : log_phase_limit_ms(log, most);
}

void log_draw_jitter(struct log *log)
{
    const struct topic_config *config = log->config;
    int64_t most = MIN(config->segment_jitter_ms, config->segment_ms);
    log->roll_jitter_ms = most > 0 ? (int64_t)(io_random(log->io) % (uint64_t)most) : 0;
}

/* A tiny segment.ms or segment.index.bytes, or timestamps far apart, would give each batch a segment, and each segment
 * takes memory. So while memory is short, a log that has many rolls a small one only once an hour. */
static bool log_postpones_roll(const struct log *log, const struct segment *segment, int64_t now_ms)
{
    enum { MANY_SEGMENTS = 16, SMALL_BYTES = 1 << 20, POSTPONED_MS = 3600 * 1000 };
    if (log->segment_count < MANY_SEGMENTS || segment->size >= SMALL_BYTES ||
        now_ms - segment->created_ms >= POSTPONED_MS || mem_available(log->mem) >= log->mem->limit / 4 * 3)
        return false;
    DIAG(log->io, DIAG_WARN, "small segments are rolled later than configured, because memory is short",
         "directory=%s segments=%d setting=ringmain.memory.bytes", log->directory, (int)log->segment_count);
    return true;
}

/* DeleteRecords has passed most of the segment. Its space is freed only if new records do not keep it. The least size
 * is that of segment.bytes, so a client that deletes each record causes no more rolls than that setting can. */
static bool is_mostly_deleted(const struct log *log, const struct segment *segment, int64_t end_offset)
{
    enum { LEAST_BYTES = 1 << 20 };
    return log->start_offset - segment->base_offset > end_offset - log->start_offset && segment->size >= LEAST_BYTES;
}

static bool must_roll(const struct log *log, const struct segment *segment, const struct batch_header *header,
                      int64_t base_offset, int64_t now_ms)
{
    const struct topic_config *config = log->config;
    int64_t last_offset = base_offset + header->last_offset_delta;
    if (segment->size == 0)
        return last_offset - segment->base_offset > INT32_MAX;
    int64_t timestamp = batch_known_timestamp(header);
    int64_t newest_ms = timestamp >= 0 ? timestamp : -1; /* a leader's may be anything */
    int64_t waited_ms =
        segment->first_timestamp >= 0 ? newest_ms - segment->first_timestamp : now_ms - segment->created_ms;
    if (segment->size + (int64_t)header->size > log_phase_limit_bytes(log, config->segment_bytes) ||
        last_offset - segment->base_offset >= INT32_MAX) /* recovery takes a wider span for a jump */
        return true;
    if (UNLIKELY(log->start_offset > segment->base_offset) && is_mostly_deleted(log, segment, base_offset))
        return true;
    bool is_due =
        waited_ms > segment_ms(log) ||
        (int64_t)(segment->index_first + segment->index_count) * INDEX_ENTRY_BYTES >= config->segment_index_bytes ||
        (int64_t)(segment->time_first + segment->time_count) * TIME_ENTRY_BYTES >= config->segment_index_bytes;
    return is_due && !log_postpones_roll(log, segment, now_ms);
}

enum err log_roll(struct log *log)
{
    return log_add_segment(log, log->end_offset);
}

enum err log_add_segment(struct log *log, int64_t base_offset)
{
    char path[SEGMENT_PATH_MAX];
    struct segment *sealed = log_active(log);
    enum err err = write_buffer_close(log);
    if (err != ERR_OK)
        return err;
    struct segment *segment = segment_new(log->mem, log, base_offset);
    if (segment == NULL)
        return ERR_NO_MEMORY;
    err = ERR_INVALID;
    if (segment_path(log->directory, base_offset, ".log", path))
        err = log_open_file(log, path, FS_READ | FS_WRITE | FS_CREATE | FS_TRUNCATE, &segment->file);
    if (err != ERR_OK) {
        segment_free(log->mem, segment);
        return err;
    }
    list_push_back(&log->segments, &segment->link);
    log->segment_count++;
    log->directory_dirty = true;
    log_draw_jitter(log);
    sealed->index_dirty |= sealed->size > 0;
    if (sealed->allocated_pos > sealed->size && log_open_segment(log, sealed) == ERR_OK)
        log_trim_blocks(log, sealed);
    log_save_indexes(log);
    return ERR_OK;
}

enum err log_mend_tail(struct log *log)
{
    struct segment *segment = log_active(log);
    if (!log->torn)
        return ERR_OK;
    log_forget_blocks(segment);
    enum err err = log_segment_file(log, segment);
    if (err == ERR_OK)
        err = fs_truncate(log_fs(log), segment->file, segment->size);
    log->torn = err_is_shortage(err);
    if (err != ERR_OK && !log->torn)
        log->sealed = true;
    return err;
}

/* A write that failed half way may have left bytes behind the end: they go before anything else is written there. */
static enum err write_failed(struct log *log, enum err err, bool left_some)
{
    log->torn = left_some;
    if (err == ERR_IO)
        log->sealed = true;
    enum err mended = log_mend_tail(log);
    return mended == ERR_OK || err_is_shortage(mended) ? err : ERR_IO;
}

/* A leader's batches may leave offsets out, its own never do. */
static int64_t offset_of(const struct log_piece *piece, int64_t next_offset)
{
    return piece->is_taken ? piece->header->base_offset : next_offset;
}

/* Gives the pieces their offsets. */
static void stamp(const struct log *log, struct log_piece *pieces, int count, int32_t leader_epoch)
{
    int64_t offset = log->end_offset;
    for (int i = 0; i < count; i++) {
        pieces[i].base_offset = offset_of(&pieces[i], offset);
        if (!pieces[i].is_taken)
            batch_set_offset(pieces[i].data, offset, leader_epoch);
        offset = pieces[i].base_offset + pieces[i].header->last_offset_delta + 1;
    }
}

/* Their bytes are behind the end of the growing segment: now they are in the log. */
static void take_in(struct log *log, const struct log_piece *pieces, int count)
{
    struct segment *segment = log_active(log);
    int64_t pos = segment->size, from = log->end_offset;
    int32_t shift = segment->index_saved == 0 ? (int32_t)log_phase_in(log, INDEX_SAVE_ENTRIES) : 0;
    int32_t unsaved = segment_unsaved_entries(segment);
    for (int i = 0; i < count; i++) {
        const struct batch_header *header = pieces[i].header;
        ASSERT(pieces[i].base_offset == log->end_offset ||
               (pieces[i].is_taken && pieces[i].base_offset > log->end_offset));
        ASSERT_SLOW(header->last_offset_delta >= 0);
        if (pieces[i].is_taken)
            log_take_epoch(log, header->leader_epoch, pieces[i].base_offset);
        if (log->recent != NULL)
            log->recent[log->recent_next++ % log->recent_count] =
                (struct log_recent){.base_offset = pieces[i].base_offset,
                                    .last_offset_delta = header->last_offset_delta,
                                    .pos = (uint32_t)segment->size,
                                    .size = (uint32_t)header->size};
        /* Without memory for an index entry the batch is found from the entry before. */
        (void)segment_note(log->mem, segment, header, pieces[i].base_offset, segment->size,
segment_index_interval(segment, log->config->index_interval_bytes));
        if (pieces[i].ends_aborted)
            log_note_aborted(log, segment, &pieces[i].aborted);
        segment->size += (int64_t)header->size;
        log->size_bytes += (int64_t)header->size;
        log->grown_bytes += (int64_t)header->size;
        if (log->budget != NULL)
            log->budget->dirty_bytes += (int64_t)header->size;
        log->end_offset = pieces[i].base_offset + header->last_offset_delta + 1;
    }
    segment->dirty = true;
    if (log->appended_bytes != NULL)
        *log->appended_bytes += segment->size - pos;
    log->load.is_follower = pieces[0].is_taken;
    log_journal_add(log, pieces, count, from, pos);
    log_write_behind(log, segment, false);
    if ((segment_unsaved_entries(segment) + shift) / INDEX_SAVE_ENTRIES > (unsaved + shift) / INDEX_SAVE_ENTRIES)
        log_save_active_index(log);
}

/* A segment for this piece. What a leader has compacted away may be more offsets than a segment can count: then the new
 * one begins behind the gap, which a start believes where no segment could have reached over it. The one before is on
 * the device first: with its end torn it would look the same. */
static enum err roll_for(struct log *log, const struct log_piece *piece)
{
    int64_t offset = offset_of(piece, log->end_offset);
    if (offset + piece->header->last_offset_delta - log->end_offset <= INT32_MAX)
        return log_roll(log);
    enum err err = log_segment_file(log, log_active(log));
    if (err != ERR_OK)
        return err;
    err = fs_sync(log_fs(log), log_active(log)->file);
    if (err == ERR_AGAIN && log_is_stalled(log))
        return err;
    log->sealed |= err != ERR_OK; /* as after segment_sync */
    err = err == ERR_OK ? log_add_segment(log, offset) : ERR_IO;
    if (err == ERR_OK)
        log->end_offset = offset;
    return err;
}

/* Pieces that go into one segment with one write. */
static enum err append_run(struct log *log, struct log_piece *pieces, int count, int32_t leader_epoch)
{
    enum err err = log_open_segment(log, log_active(log));
    if (err == ERR_OK)
        err = log_reserve_aborted(log, pieces, count);
    if (err != ERR_OK)
        return err;
    bool is_torn = false;
    stamp(log, pieces, count, leader_epoch);
    size_t bytes = 0;
    for (int i = 0; i < count; i++)
        bytes += pieces[i].header->size;
    log_allocate_ahead(log, bytes);
    err = write_buffer_append(log, pieces, count, &is_torn);
    if (err != ERR_OK)
        return write_failed(log, err, is_torn);
    take_in(log, pieces, count);
    return ERR_OK;
}

/* How many pieces fit into the present segment. */
static int run_length(const struct log *log, const struct log_piece *pieces, int count, int64_t now_ms)
{
    struct segment shadow = *log_active(log);
    int64_t offset = log->end_offset;
    int length = 0;
    while (length < count && length < LOG_RUN) {
        const struct batch_header *header = pieces[length].header;
        offset = offset_of(&pieces[length], offset);
        if (must_roll(log, &shadow, header, offset, now_ms))
            break;
        if (shadow.first_timestamp < 0)
            shadow.first_timestamp = batch_known_timestamp(header);
        shadow.size += (int64_t)header->size;
        offset += header->last_offset_delta + 1;
        length++;
    }
    return length;
}

/* Without memory for it batches are found by the index. */
/* Without memory for more the ones that are there go on. */
static void make_recent(struct log *log)
{
    uint32_t count = log->recent == NULL ? LOG_RECENT_FIRST : LOG_RECENT;
    struct log_recent *recent =
        mem_resize(log->mem, log->recent, log->recent_count * sizeof(*recent), count * sizeof(*recent));
    if (recent == NULL)
        return;
    for (uint32_t i = log->recent_count; i < count; i++)
        recent[i] = (struct log_recent){.base_offset = -1};
    log->recent = recent;
    log->recent_count = count;
}

static enum err prepare_epochs(struct log *log, const struct log_piece *pieces, int count, int32_t leader_epoch)
{
    int32_t changes = 0, epoch = log_last_epoch(log);
    if (!pieces[0].is_taken)
        return log_note_epoch(log, leader_epoch, log->end_offset);
    for (int i = 0; i < count; i++) {
        changes += pieces[i].header->leader_epoch != epoch;
        epoch = pieces[i].header->leader_epoch;
    }
    return changes == 0 ? ERR_OK : log_reserve_epochs(log, changes);
}

static enum err may_append(struct log *log, const struct log_piece *pieces, int count, int32_t leader_epoch)
{
    ASSERT(log->writing == NULL && log->truncation.running == NULL);
    if (log->sealed)
        return ERR_SEALED;
    if (log_has_overdue_call(log))
        return ERR_AGAIN;
    if (log->recent_next >= log->recent_count && log->recent_count < LOG_RECENT)
        make_recent(log);
    enum err err = log_mend_tail(log);
    if (err == ERR_OK)
        err = log_load_index(log, log_active(log));
    return err == ERR_OK ? prepare_epochs(log, pieces, count, leader_epoch) : err;
}

bool log_can_buffer(struct log *log, const struct log_piece *pieces, int count)
{
    return !log->torn && !log_has_overdue_call(log) && !log_is_over_budget(log) && log_can_append(log) &&
           log_active(log)->file != IO_NONE && run_length(log, pieces, count, io_wall_ms(log->io)) == count &&
           write_buffer_prepare(log, pieces, count);
}

enum err log_append(struct log *log, struct log_piece *pieces, int count, int32_t leader_epoch, int *appended)
{
    *appended = 0;
    enum err err = count == 0 ? ERR_OK : may_append(log, pieces, count, leader_epoch);
    int64_t now_ms = io_wall_ms(log->io);
    while (err == ERR_OK && *appended < count) {
        int length = run_length(log, pieces + *appended, count - *appended, now_ms);
        if (length == 0) {
            err = roll_for(log, &pieces[*appended]);
            continue;
        }
        err = append_run(log, pieces + *appended, length, leader_epoch);
        if (err == ERR_OK)
            *appended += length;
        else if (err == ERR_LIMIT && log_active(log)->size > 0)
            err = log_roll(log); /* no file may grow beyond `ulimit -f` */
    }
    return err;
}

/* ---- through the ring ----------------------------------------------------------------------------------------------
 * One operation at a time: runs of small pieces are joined in a buffer, a large one is written from where it lies. */

bool log_is_over_budget(const struct log *log)
{
    return log->budget != NULL && log->budget->dirty_bytes >= log->budget->limit_bytes;
}

bool log_is_writing(const struct log *log)
{
    return log->writing != NULL;
}

static void write_end(struct log_write *write)
{
    struct log *log = write->_log;
    if (write->err == ERR_AGAIN && log_has_overdue_call(log)) {
        log->drive->_waiting = write;
        return;
    }
    mem_free(log->mem, write->_joined, LOG_JOIN_BYTES);
    write->_joined = NULL;
    log->writing = NULL;
    write->done(write);
}

static void write_end_hook(struct io_hook *hook)
{
    write_end(CONTAINER_OF(hook, struct log_write, _hook));
}

/* The next pieces that go out together, of those that fit the segment. */
static int choose_run(struct log_write *write, int fitting, size_t *bytes)
{
    const struct log_piece *pieces = write->pieces + write->appended;
    int count = 1;
    *bytes = pieces[0].header->size;
    if (write->_joined == NULL && fitting > 1 && *bytes < LOG_JOIN_BYTES / 2)
        write->_joined = mem_alloc(write->_log->mem, LOG_JOIN_BYTES); /* without: one after the other */
    while (write->_joined != NULL && count < fitting && *bytes + pieces[count].header->size <= LOG_JOIN_BYTES)
        *bytes += pieces[count++].header->size;
    return count;
}

static void write_done(struct io_op *op);
static enum err write_next(struct log_write *write);

static void write_buffered_done(struct io_op *op)
{
    struct log_write *write = CONTAINER_OF(op, struct log_write, _op);
    struct log *log = write->_log;
    write_buffer_end_write(&log->writing_range, op->err);
    write->err = op->err == ERR_OK && log->sealed ? ERR_SEALED : op->err;
    if (write->err == ERR_OK)
        write->err = write_next(write);
    if (write->err != ERR_OK)
        write_end(write);
}

static void write_buffered(struct log_write *write)
{
    struct log *log = write->_log;
    const struct write_buffer_range range = log->writing_range = write_buffer_begin_write(log);
    write->_op.done = write_buffered_done;
    io_write(log->io, &write->_op, range.file, range.bytes.data, range.bytes.length, range.pos);
}

/* Starts the next operation; anything but ERR_OK ends the write. */
static enum err write_next(struct log_write *write)
{
    struct log *log = write->_log;
    if (log_has_overdue_call(log))
        return ERR_AGAIN;
    if (log_has_buffered_bytes(log)) {
        write_buffered(write);
        return ERR_OK;
    }
    write_buffer_discard(log);
    struct log_piece *pieces = write->pieces + write->appended;
    int64_t now_ms = io_wall_ms(log->io);
    int fitting = run_length(log, pieces, write->count - write->appended, now_ms);
    enum err err = fitting == 0 ? roll_for(log, pieces) : ERR_OK;
    struct segment *segment = log_active(log);
    if (err == ERR_OK)
        err = log_segment_file(log, segment);
    if (err != ERR_OK)
        return err;
    if (fitting == 0)
        fitting = run_length(log, pieces, write->count - write->appended, now_ms);
    err = log_reserve_aborted(log, pieces, fitting);
    if (err != ERR_OK)
        return err;
    size_t bytes;
    write->_run = choose_run(write, fitting, &bytes);
    stamp(log, pieces, write->_run, write->leader_epoch);
    const uint8_t *data = pieces[0].data;
    if (write->_run > 1) {
        size_t at = 0;
        for (int i = 0; i < write->_run; i++) {
            memcpy(write->_joined + at, pieces[i].data, pieces[i].header->size);
            at += pieces[i].header->size;
        }
        data = write->_joined;
    }
    log_allocate_ahead(log, 0); /* only by a job */
    log_hold(segment);
    write->_op.done = write_done;
    if (log->flush.is_background)
        fs_background_will_write(io_fs(log->io), segment->file);
    io_write(log->io, &write->_op, segment->file, data, bytes, segment->size);
    return ERR_OK;
}

static void write_done(struct io_op *op)
{
    struct log_write *write = CONTAINER_OF(op, struct log_write, _op);
    struct log *log = write->_log;
    struct segment *segment = log_active(log); /* nothing rolls while a write is on its way */
    write->err = op->err;
    log_ref_release(&segment->ref);
    if (op->err != ERR_OK) {
        write->err = write_failed(log, op->err, true);
        if (write->err == ERR_LIMIT && segment->size > 0) /* as above */
            write->err = log_roll(log);
        if (write->err == ERR_OK)
            write->err = write_next(write);
    } else {
        take_in(log, write->pieces + write->appended, write->_run);
        write->appended += write->_run;
        if (write->appended < write->count)
            write->err = log->sealed ? ERR_SEALED : write_next(write);
    }
    if (write->err != ERR_OK || write->appended == write->count)
        write_end(write);
}

void log_write_continue(struct log_write *write)
{
    struct log *log = write->_log;
    log->writing = NULL;
    write->err = may_append(log, write->pieces + write->appended, write->count - write->appended, write->leader_epoch);
    if (write->err == ERR_OK)
        write->err = log->retired ? ERR_AGAIN : write_next(write);
    log->writing = write;
    if (write->err == ERR_AGAIN && log_has_overdue_call(log)) {
        log->drive->_waiting = write;
    } else if (write->err != ERR_OK) {
        write->_hook = (struct io_hook){.run = write_end_hook};
        io_at_turn_end(log->io, &write->_hook);
    }
}

void log_resume_write(struct log *log, struct log_write *write, int appended)
{
    ASSERT(appended < write->count && log->writing == NULL);
    write->_log = log;
    write->appended = appended;
    write->_joined = NULL;
    log_write_continue(write);
}

void log_write(struct log *log, struct log_write *write)
{
    log_resume_write(log, write, 0);
}
