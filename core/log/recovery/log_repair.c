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
    if (log->sealed || log->retired || log->is_renamed || log->truncation.running != NULL)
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
