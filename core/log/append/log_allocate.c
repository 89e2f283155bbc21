/* Allocates blocks beyond the end of the active segment, without changing its size. A large write into them costs a
 * third less than one that extends the file, and the write buffer relies on them. A failure is not an error. */
#include "core/log/log_internal.h"
#include "io/reactor/background.h"

#include <stdio.h>

enum {
    ALLOCATE_FROM = 1 << 20,   /* smaller segments grow as they are written */
    ALLOCATE_CHUNK = 16 << 20, /* at most, and never more than half of the segment's size */
    /* fallocate may wait for the device, and the shard with it. It pays only before a write of this size. */
    ALLOCATE_FOR_BYTES = 96 << 10,
};

struct preallocation {
    struct io_job job;
    struct segment *segment;
    io_file file;
    int64_t pos, length;
    bool is_outdated; /* the file has been truncated since the job began */
    bool is_optional;
    enum err err;
    char directory[SEGMENT_PATH_MAX]; /* a copy, because the log may be renamed */
};

/* Thousands of slow logs would otherwise fill a small volume with blocks that they may never use. */
static bool log_preallocate_has_space(struct fs *fs, const char *directory)
{
    int64_t total_bytes, free_bytes;
    return fs_space(fs, directory, &total_bytes, &free_bytes) == ERR_OK && free_bytes > INT64_C(4) << 30 &&
           free_bytes > MIN(total_bytes / 2, INT64_C(16) << 30);
}

static void log_preallocate_work(struct io_job *job, struct fs *fs)
{
    struct preallocation *blocks = CONTAINER_OF(job, struct preallocation, job);
    struct fs_info info;
    blocks->err = ERR_NO_SPACE;
    if (!blocks->is_optional || log_preallocate_has_space(fs, blocks->directory))
        blocks->err = fs_allocate(fs, blocks->file, blocks->pos, blocks->length);
    if (blocks->err == ERR_OK)
        blocks->err = fs_file_info(fs, blocks->file, &info);
    if (blocks->err == ERR_OK && info.allocated_bytes < blocks->pos + blocks->length)
        blocks->err = ERR_UNSUPPORTED; /* ZFS reports success and allocates nothing */
}

static void log_preallocate_done(struct io_job *job)
{
    struct preallocation *blocks = CONTAINER_OF(job, struct preallocation, job);
    struct segment *segment = blocks->segment;
    struct log *log = segment->ref.log;
    int64_t end_pos = blocks->pos + blocks->length;
    segment->preallocation = NULL;
    if (end_pos > segment->allocated_pos)
        segment->allocated_pos = end_pos;
    if (blocks->err != ERR_OK)
        segment->allocation_retry_pos = end_pos;
    else if (!blocks->is_outdated && end_pos > segment->reserved_pos)
        segment->reserved_pos = end_pos;
    if (segment != log_active(log) && segment->remove_ms == 0) /* it was rolled meanwhile */
        log_trim_blocks(log, segment);
    MEM_DELETE(log->mem, blocks);
    log_ref_release(&segment->ref);
    log_close_removed(log);
}

void log_preallocate(struct log *log, int64_t bytes, bool is_optional)
{
    struct segment *segment = log_active(log);
    ASSERT(bytes > 0 && segment->file != IO_NONE);
    if (segment->preallocation != NULL || segment->size < segment->allocation_retry_pos || log_is_stalled(log))
        return;
    struct preallocation *blocks = MEM_NEW(log->mem, struct preallocation);
    if (blocks == NULL)
        return;
    *blocks = (struct preallocation){.job = {.work = log_preallocate_work, .done = log_preallocate_done},
                                     .segment = segment,
                                     .file = segment->file,
                                     .pos = segment->size,
                                     .length = bytes,
                                     .is_optional = is_optional};
    snprintf(blocks->directory, sizeof blocks->directory, "%s", log->directory);
    segment->preallocation = blocks;
    log_hold(segment);
    io_job_start(log->io, &blocks->job);
}

void log_allocate_ahead(struct log *log, size_t bytes)
{
    struct segment *segment = log_active(log);
    if (log->config->preallocate && segment->allocated_pos == 0 && segment->size < log->config->segment_bytes)
        log_preallocate(log, log->config->segment_bytes - segment->size, false);
    if (bytes < ALLOCATE_FOR_BYTES || segment->size < ALLOCATE_FROM || segment->size < segment->allocated_pos ||
        segment->preallocation != NULL)
        return;
    int64_t chunk = MIN(segment->size / 2, ALLOCATE_CHUNK);
    segment->allocated_pos = segment->size + chunk;
    enum err ignored = log->drive != NULL ? fs_allocate(log_fs(log), segment->file, segment->size, chunk)
                                          : io_allocate_now(log->io, segment->file, segment->size, chunk);
    MAYBE(ignored == ERR_OK);
}

void log_forget_blocks(struct segment *segment)
{
    ASSERT(write_buffer_written_pos(segment) == segment->size);
    segment->allocated_pos = segment->reserved_pos = segment->allocation_retry_pos = 0;
    if (segment->preallocation != NULL)
        segment->preallocation->is_outdated = true;
}

/* After an undelete, the file of a retired log belongs to a new one, which may have appended to it. */
static bool log_has_spare_blocks(const struct log *log, const struct segment *segment)
{
    return segment->file != IO_NONE && segment->allocated_pos > segment->size && !segment->has_tail && !log->retired;
}

void log_give_back_blocks(struct log *log, struct segment *segment)
{
    if (!log_has_spare_blocks(log, segment))
        return;
    log_forget_blocks(segment);
    enum err ignored = fs_truncate(log_fs(log), segment->file, segment->size);
    MAYBE(ignored == ERR_OK); /* they stay until the segment is deleted */
}

struct trim {
    struct io_job job;
    struct segment *segment;
    io_file file;
    int64_t dirty_pos, size;
    char path[SEGMENT_PATH_MAX];
};

/* XFS's ftruncate writes the dirty pages while it holds the inode lock, which readers need, so they are written first.
 * Through the segment's own descriptor, that would consume a writeback error that its fsync has to report. */
static void log_trim_write_back(const struct trim *trim, struct fs *fs)
{
    io_file file;
    if (fs_open(fs, trim->path, FS_READ, &file) != ERR_OK)
        return;
    enum err ignored = fs_background_writeback(fs, file, trim->dirty_pos, trim->size - trim->dirty_pos);
    if (ignored == ERR_OK)
        ignored = fs_check_written(fs, file);
    MAYBE(ignored == ERR_OK);
    fs_close(fs, file);
}

static void log_trim_work(struct io_job *job, struct fs *fs)
{
    struct trim *trim = CONTAINER_OF(job, struct trim, job);
    log_trim_write_back(trim, fs);
    enum err ignored = fs_truncate(fs, trim->file, trim->size);
    MAYBE(ignored == ERR_OK); /* they stay until the segment is deleted */
}

static void log_trim_done(struct io_job *job)
{
    struct trim *trim = CONTAINER_OF(job, struct trim, job);
    struct log *log = trim->segment->ref.log;
    log_ref_release(&trim->segment->ref);
    MEM_DELETE(log->mem, trim);
    log->deletion.trims--;
    log_close_removed(log);
    log_named_write_done(log);
}

/* The file's size must not change before the job has run. Only a truncation changes it, of this log or of the one that
 * follows an undelete. So truncations, and the rename of a deleted log, wait for the job. */
void log_trim_blocks(struct log *log, struct segment *segment)
{
    ASSERT(segment != log_active(log));
    if (!log_has_spare_blocks(log, segment) || !log_may_change_segments(log) || log_is_stalled(log))
        return;
    struct trim *trim = MEM_NEW(log->mem, struct trim);
    if (trim == NULL)
        return;
    *trim = (struct trim){.job = {.kind = IO_JOB_BACKGROUND, .work = log_trim_work, .done = log_trim_done},
                          .segment = segment,
                          .file = segment->file,
                          .dirty_pos = segment->settled_pos,
                          .size = segment->size};
    (void)segment_path(log->directory, segment->base_offset, ".log", trim->path); /* it was opened by that */
    log_forget_blocks(segment);
    log_hold(segment);
    log->deletion.trims++;
    io_job_start(log->io, &trim->job);
}
