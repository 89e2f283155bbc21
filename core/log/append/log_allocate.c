/* Allocates blocks beyond the end of the active segment, without changing its size. A large write into them costs a
 * third less than one that extends the file, and the write buffer relies on them. A failure is not an error. */
#include "core/log/log_internal.h"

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
    if (segment != log_active(log) && segment->remove_ms == 0 && !log_is_stalled(log)) /* it was rolled meanwhile */
        log_give_back_blocks(log, segment);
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
void log_give_back_blocks(struct log *log, struct segment *segment)
{
    if (segment->file == IO_NONE || segment->allocated_pos <= segment->size || segment->has_tail || log->retired)
        return;
    log_forget_blocks(segment);
    enum err ignored = fs_truncate(log_fs(log), segment->file, segment->size);
    MAYBE(ignored == ERR_OK); /* they stay until the segment is deleted */
}
