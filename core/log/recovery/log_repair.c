/* Marks a replica's log for repair, which truncates it at the corruption and fetches the rest from the leader again.
 * The mark is an empty file, <offset>.damaged, that stays until the truncation. It is needed because a later start does
 * not read those bytes and would take the log for intact. */
#include "core/log/follower/log_follow.h"
#include "core/log/log_internal.h"

/* A failure is harmless: a leftover mark only causes one more truncation after the next start. */
static void remove_mark(struct log *log, struct fs *fs)
{
    char path[SEGMENT_PATH_MAX];
    if (log->corruption.repair_offset < 0 ||
        !segment_path(log->directory, log->corruption.repair_offset, LOG_DAMAGED, path))
        return;
    log->directory_dirty |= fs_unlink(fs, path) == ERR_OK;
}

/* With timed calls a job makes the mark durable, because on a slow drive the fsync of every attempt would be overdue.
 * */
static enum err repair_create_mark(struct log *log, struct fs *fs, const char *path)
{
    io_file file;
    if (log->drive == NULL)
        return fs_write_file(fs, path, "", 0);
    enum err err = log_is_stalled(log) ? ERR_AGAIN : fs_open(fs, path, FS_WRITE | FS_CREATE | FS_TRUNCATE, &file);
    if (err != ERR_OK)
        return err;
    fs_close(fs, file);
    log->directory_dirty = true;
    log_flush(log);
    return ERR_OK;
}

enum err log_mark_damaged(struct log *log, struct fs *fs, int64_t offset)
{
    char path[SEGMENT_PATH_MAX];
    if (log->corruption.repair_offset >= 0 && log->corruption.repair_offset <= offset)
        return ERR_OK;
    enum err err =
        segment_path(log->directory, offset, LOG_DAMAGED, path) ? repair_create_mark(log, fs, path) : ERR_INVALID;
    if (err != ERR_OK)
        return err;
    remove_mark(log, fs);
    log->corruption.repair_offset = offset;
    return ERR_OK;
}

bool log_mark_for_repair(struct log *log, int64_t offset)
{
    int64_t before = log->corruption.repair_offset;
    if (log->sealed || !log_has_stable_paths(log))
        return false;
    if (log->corruption.unmarked_offset >= 0 && log->corruption.unmarked_offset < offset)
        offset = log->corruption.unmarked_offset;
    enum err err = log_mark_damaged(log, log_fs(log), offset);
    log->corruption.unmarked_offset = err == ERR_AGAIN ? offset : -1;
    return err == ERR_AGAIN || log->corruption.repair_offset != before;
}

void log_unmark_behind(struct log *log, int64_t offset)
{
    if (log->corruption.unmarked_offset >= offset)
        log->corruption.unmarked_offset = -1;
    if (log->corruption.repair_offset < offset)
        return;
    remove_mark(log, log_fs(log));
    log->corruption.repair_offset = -1;
}

/* An earlier start may have replaced a lost end with a batch without records, which then begins a segment. */
int64_t log_repair_end_offset(struct log *log)
{
    int64_t mark = log->corruption.repair_offset;
    struct segment *segment = log_segment_of(log, mark);
    uint8_t bytes[BATCH_HEADER_BYTES];
    struct batch_header header;
    size_t got;
    for (int32_t i = 0; i < log->corruption.count; i++)
        if (log->corruption.ranges[i].offset == mark && log->corruption.ranges[i].end_offset > mark)
            return log->corruption.ranges[i].end_offset;
    if (segment->base_offset > mark) /* the oldest segments are lost */
        return segment->base_offset;
    if (segment->base_offset < mark || segment->size == 0)
        return mark < log->end_offset ? mark + 1 : mark;
    if (log_segment_file(log, segment) != ERR_OK ||
        fs_read(log_fs(log), segment->file, bytes, sizeof bytes, 0, &got) != ERR_OK ||
        batch_read_stored(bytes, got, &header) != ERR_OK || header.base_offset != mark ||
        header.last_offset_delta < 0 || batch_last_offset(&header) >= segment->end_offset)
        return mark + 1;
    return batch_last_offset(&header) + 1;
}

bool log_clear_repair_mark(struct log *log)
{
    if (log->sealed || !log_has_stable_paths(log))
        return false;
    log_unmark_behind(log, 0);
    return true;
}

int64_t log_intact_end_offset(const struct log *log)
{
    const struct segment *active = log_active(log);
    int64_t mark = log->corruption.repair_offset, end_offset = log->end_offset;
    if (mark < 0)
        return end_offset;
    if (log->size_bytes == 0)
        return MIN(mark, end_offset);
    if (active->size == BATCH_HEADER_BYTES && active->base_offset >= mark) /* an earlier start has replaced the end */
        end_offset = active->base_offset;
    for (int32_t i = log->corruption.count - 1; i >= 0 && log->corruption.ranges[i].end_offset >= end_offset; i--)
        end_offset = MIN(log->corruption.ranges[i].offset, end_offset);
    return end_offset;
}

int64_t log_repair_offset(const struct log *log)
{
    return log->corruption.repair_offset;
}

bool log_repair_is_lossless(const struct log *log)
{
    return log->size_bytes == 0 ||
           (log->corruption.count > 0 && log->corruption.ranges[0].offset == log->corruption.repair_offset &&
            log->corruption.ranges[0].end_offset == log->end_offset);
}

const struct log_last_batch *log_unverified_batch(const struct log *log)
{
    const struct log_last_batch *batch = &log->recovery.unverified;
    bool is_last = batch->end_offset == log->end_offset && log->truncation.count == 0;
    return is_last && log->local_start_offset < log->end_offset ? batch : NULL;
}

void log_forget_unverified_batch(struct log *log)
{
    log->recovery.unverified = (struct log_last_batch){0};
}
