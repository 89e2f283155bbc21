#include "core/log/log_untimed.h"

#include "core/log/log_internal.h"
#include "core/log/walk.h"
#include "io/base/coverage_mark.h"

enum {
    UNTIMED_SAMPLE_BYTES = 256 << 10,
    UNTIMED_STEP_BYTES = 8 << 20,     /* of one job, so that other jobs do not wait long */
    UNTIMED_CLOCK_AHEAD_MS = 3600000, /* the default of message.timestamp.after.max.ms */
};

struct untimed_scan {
    struct io_job job;
    struct segment *segment;
    struct list waiters;
    int64_t timestamp;         /* a file that is too old to have it is not read */
    bool reads_all;            /* it continues until the end of the segment or the first untimed batch */
    bool is_outdated;          /* by a truncation */
    int64_t base_offset;       /* the job does not touch the segment */
    int64_t indexed_timestamp; /* the segment's largest one; -1: not known */
    struct walk walk;
    struct segment_untimed found;
    enum err err;
    char path[SEGMENT_PATH_MAX];
};

static enum err untimed_start(struct log *log, struct segment *segment, int64_t timestamp);
static enum err untimed_step(struct log *log, struct untimed_scan *scan);
static void untimed_work(struct io_job *job, struct fs *fs);
static void untimed_work_done(struct io_job *job);

int64_t untimed_written_ms(struct log *log, const struct segment *segment)
{
    char path[SEGMENT_PATH_MAX];
    struct fs_info info;
    if (segment == log_active(log) && log_has_buffered_bytes(log)) {
        COVERAGE_MARK(buffered_bytes_count_as_written_now);
        return io_wall_ms(log->io);
    }
    bool is_known = !log_is_stalled(log) && segment_path(log->directory, segment->base_offset, ".log", path) &&
                    fs_info(log_fs(log), path, &info) == ERR_OK;
    return is_known ? info.modified_ms : INT64_MAX;
}

static bool untimed_is_aged_by_file(const struct segment_untimed *untimed)
{
    return untimed->is_present || untimed->lacks_timestamp;
}

bool untimed_may_be_recent(struct log *log, struct segment *segment, int64_t since_ms)
{
    const struct segment_untimed *untimed = &segment->untimed;
    if (!untimed_is_aged_by_file(untimed) && untimed->checked_pos >= segment->size)
        return false;
    int64_t written_ms = untimed_written_ms(log, segment);
    if (written_ms < since_ms)
        return false;
    if (untimed->lacks_timestamp)
        COVERAGE_MARK(record_without_timestamp_keeps_its_segment);
    if (written_ms == INT64_MAX || untimed_is_aged_by_file(untimed))
        return true;
    if (untimed_start(log, segment, -1) == ERR_OK) /* else the next call tries again */
        untimed->scan->reads_all = true;
    return true;
}

static bool untimed_is_too_old(const struct segment_untimed *untimed, int64_t timestamp)
{
    return untimed->modified_ms > 0 && untimed->modified_ms + UNTIMED_CLOCK_AHEAD_MS < timestamp;
}

bool untimed_needs_scan(const struct segment *segment, int64_t timestamp)
{
    const struct segment_untimed *untimed = &segment->untimed;
    return untimed->checked_pos < segment->size && (untimed->is_present || !untimed->is_sampled) &&
           !untimed_is_too_old(untimed, timestamp);
}

enum err untimed_scan_start(struct log *log, struct segment *segment, int64_t timestamp,
                            struct log_index_waiter *waiter)
{
    enum err err = untimed_start(log, segment, timestamp);
    if (err == ERR_OK)
        list_push_back(&segment->untimed.scan->waiters, &waiter->link);
    return err;
}

void untimed_reset(struct segment *segment)
{
    segment->untimed = (struct segment_untimed){.scan = segment->untimed.scan};
    if (segment->untimed.scan != NULL)
        segment->untimed.scan->is_outdated = true;
}

static enum err untimed_start(struct log *log, struct segment *segment, int64_t timestamp)
{
    if (segment->untimed.scan != NULL)
        return ERR_OK;
    struct untimed_scan *scan = MEM_NEW(log->mem, struct untimed_scan);
    if (scan == NULL)
        return ERR_NO_MEMORY;
    scan->segment = segment;
    scan->timestamp = timestamp;
    list_init(&scan->waiters);
    enum err err = untimed_step(log, scan);
    if (err != ERR_OK) {
        MEM_DELETE(log->mem, scan);
        return err;
    }
    log_hold(segment);
    segment->untimed.scan = scan;
    log->indexes.loads++; /* the directory keeps its name meanwhile */
    return ERR_OK;
}

/* The job opens a closed file itself, since a search may pass more segments than there are descriptors. */
static enum err untimed_step(struct log *log, struct untimed_scan *scan)
{
    struct segment *segment = scan->segment;
    if (log->retired)
        return ERR_NOT_FOUND;
    if (log_is_stalled(log))
        return ERR_AGAIN;
    if (!segment_path(log->directory, segment->base_offset, ".log", scan->path))
        return ERR_INVALID;
    enum err err = segment == log_active(log) || segment->swapping ? log_segment_file(log, segment) : ERR_OK;
    if (err != ERR_OK)
        return err;
    scan->found = segment->untimed;
    scan->base_offset = segment->base_offset;
    scan->indexed_timestamp = segment->max_timestamp;
    scan->walk = (struct walk){.file = segment->file,
                               .size = segment->size,
                               .pos = segment->untimed.checked_pos,
                               .next_offset = segment->base_offset,
                               .below_offset = segment->end_offset,
                               .capacity = WALK_BYTES};
    scan->job = (struct io_job){.work = untimed_work, .done = untimed_work_done};
    io_job_start(log->io, &scan->job);
    return ERR_OK;
}

/* ---- in the job ---- */

enum err untimed_read_timestamp(struct fs *fs, struct mem *mem, io_file file, int64_t pos,
                                const struct batch_header *header, int64_t *max_timestamp)
{
    size_t got = 0;
    uint8_t *batch = mem_alloc(mem, header->size);
    enum err err = batch == NULL ? ERR_NO_MEMORY : fs_read(fs, file, batch, header->size, pos, &got);
    if (err == ERR_OK)
        err = got == header->size ? batch_compute_timestamp(mem, batch, header, max_timestamp) : ERR_CORRUPT;
    mem_free(mem, batch, header->size);
    return err;
}

static enum err untimed_note(struct untimed_scan *scan, const struct batch_header *header, int64_t pos)
{
    struct segment_untimed *found = &scan->found;
    int64_t timestamp;
    enum err err =
        untimed_read_timestamp(scan->walk.fs, io_job_mem(&scan->job), scan->walk.file, pos, header, &timestamp);
    if (err != ERR_OK)
        return err;
    found->is_present = true;
    if (timestamp > found->max_timestamp)
        found->max_timestamp = timestamp;
    if (timestamp - header->base_timestamp > found->span_ms)
        found->span_ms = timestamp - header->base_timestamp;
    return ERR_OK;
}

/* The time index has lost its last entries if a batch is newer than all of them. */
static void untimed_note_if_unindexed(struct untimed_scan *scan, const struct batch_header *header)
{
    if (scan->indexed_timestamp < 0 || header->record_count == 0 || header->max_timestamp <= scan->indexed_timestamp)
        return;
    scan->found.is_present = true;
    scan->found.max_timestamp = MAX(scan->found.max_timestamp, header->max_timestamp);
}

/* Corrupt batches are passed over: whoever reads them reports them. */
static enum err untimed_walk(struct untimed_scan *scan, int64_t below_pos)
{
    struct walk *walk = &scan->walk;
    enum err err = ERR_OK;
    while (err == ERR_OK && walk->pos < below_pos) {
        struct batch_header header;
        int64_t pos;
        err = walk_next(walk, &header, &pos);
        scan->found.lacks_timestamp |= err == ERR_OK && untimed_lacks_timestamp(&header);
        if (err == ERR_OK && batch_is_untimed(&header))
            err = untimed_note(scan, &header, pos);
        else if (err == ERR_OK)
            untimed_note_if_unindexed(scan, &header);
        else if (err == ERR_CORRUPT)
            err = walk_resync(walk, walk->below_offset);
    }
    if (err != ERR_NOT_FOUND)
        return err;
    walk->pos = walk->size;
    return ERR_OK;
}

/* Finds the last batches without the index, which would have to be loaded first. */
static enum err untimed_walk_tail(struct untimed_scan *scan)
{
    struct walk *walk = &scan->walk;
    enum err err = ERR_NOT_FOUND;
    walk->next_offset = scan->base_offset;
    for (int64_t bytes = UNTIMED_SAMPLE_BYTES; err == ERR_NOT_FOUND; bytes *= 4) {
        walk->pos = walk->size - bytes;
        if (walk->pos > scan->found.checked_pos) {
            err = walk_resync(walk, walk->below_offset);
        } else {
            walk->pos = scan->found.checked_pos;
            err = ERR_OK;
        }
    }
    return err == ERR_OK ? untimed_walk(scan, walk->size) : err;
}

static enum err untimed_read(struct untimed_scan *scan)
{
    struct segment_untimed *found = &scan->found;
    struct walk *walk = &scan->walk;
    struct fs_info info;
    enum err err = fs_file_info(walk->fs, walk->file, &info);
    if (err != ERR_OK)
        return err;
    found->modified_ms = info.modified_ms;
    if (untimed_is_too_old(found, scan->timestamp))
        return ERR_OK;
    bool takes_sample = !found->is_sampled && !found->is_present;
    err = untimed_walk(scan, walk->pos + (takes_sample ? UNTIMED_SAMPLE_BYTES : UNTIMED_STEP_BYTES));
    found->checked_pos = walk->pos;
    found->is_sampled = true;
    return err == ERR_OK && takes_sample && !found->is_present ? untimed_walk_tail(scan) : err;
}

static void untimed_work(struct io_job *job, struct fs *fs)
{
    struct untimed_scan *scan = CONTAINER_OF(job, struct untimed_scan, job);
    struct walk *walk = &scan->walk;
    bool opens = walk->file == IO_NONE;
    scan->err = opens ? fs_open(fs, scan->path, FS_READ, &walk->file) : ERR_OK;
    if (scan->err != ERR_OK)
        return;
    walk->fs = fs;
    walk->bytes = mem_alloc(io_job_mem(job), WALK_BYTES);
    scan->err = walk->bytes == NULL ? ERR_NO_MEMORY : untimed_read(scan);
    mem_free(io_job_mem(job), walk->bytes, WALK_BYTES);
    if (opens)
        fs_close(fs, walk->file);
}

/* ---- on the shard ---- */

static void untimed_finish(struct untimed_scan *scan, enum err err)
{
    struct segment *segment = scan->segment;
    struct log *log = segment->ref.log;
    struct list waiters;
    list_take(&waiters, &scan->waiters);
    segment->untimed.scan = NULL;
    log_ref_release(&segment->ref);
    MEM_DELETE(log->mem, scan);
    log->indexes.loads--;
    log_named_write_done(log);
    LIST_POP_EACH (struct log_index_waiter, waiter, &waiters, link)
        waiter->ready(waiter, err);
}

/* Appends during the job need no further one unless they were untimed, or a search would never catch up with them. */
static void untimed_take(struct segment *segment, struct untimed_scan *scan)
{
    struct segment_untimed found = scan->found;
    if (found.noted_count != segment->untimed.noted_count) {
        found.noted_count = segment->untimed.noted_count;
        found.is_present = true;
    } else if (found.checked_pos == scan->walk.size) {
        found.checked_pos = segment->size;
    }
    found.lacks_timestamp |= segment->untimed.lacks_timestamp;
    found.scan = scan;
    segment->untimed = found;
}

static void untimed_work_done(struct io_job *job)
{
    struct untimed_scan *scan = CONTAINER_OF(job, struct untimed_scan, job);
    struct segment *segment = scan->segment;
    struct segment_untimed *untimed = &segment->untimed;
    bool is_void = scan->is_outdated || segment->remove_ms != 0 || segment->replaced;
    if (is_void || scan->err != ERR_OK) {
        untimed_finish(scan, is_void ? ERR_OK : scan->err);
        return;
    }
    untimed_take(segment, scan);
    bool continues = scan->reads_all && list_empty(&scan->waiters) && !untimed_is_aged_by_file(untimed) &&
                     untimed->checked_pos < segment->size;
    scan->timestamp = -1;
    if (!continues || untimed_step(segment->ref.log, scan) != ERR_OK)
        untimed_finish(scan, ERR_OK);
}
