#include "core/log/recovery/log_incomplete.h"

#include "core/log/log_internal.h"
#include "core/log/recovery/log_decide.h"
#include "io/base/coverage_mark.h"

#define UNKNOWN_END_OFFSET (INT64_MAX - INT32_MAX - 1)

enum err log_mark_incomplete(struct fs *fs, const char *directory)
{
    char path[SEGMENT_PATH_MAX];
    return segment_path(directory, UNKNOWN_END_OFFSET, LOG_DAMAGED, path) ? fs_write_file(fs, path, "", 0)
                                                                          : ERR_INVALID;
}

bool log_is_incomplete_mark(int64_t mark_offset)
{
    return mark_offset == UNKNOWN_END_OFFSET;
}

bool log_is_incomplete(const struct log *log)
{
    return log->recovery.is_incomplete;
}

/* After a failure, the next checkpoint tries again. */
static void incomplete_remove_mark(struct log *log)
{
    char path[SEGMENT_PATH_MAX];
    if (!segment_path(log->directory, UNKNOWN_END_OFFSET, LOG_DAMAGED, path))
        return;
    enum err err = fs_unlink(log_fs(log), path);
    log->directory_dirty |= err == ERR_OK;
    log->recovery.is_incomplete = err != ERR_OK && err != ERR_NOT_FOUND;
}

enum err log_resolve_incomplete(struct log *log, struct fs *fs)
{
    if (!log_is_incomplete(log))
        return ERR_OK;
    bool can_repair = log_decide(log, FINDING_NO_JOURNAL, NULL, log->end_offset, INT64_MAX) == ACTION_REPAIR;
    enum err err = can_repair ? log_mark_damaged(log, fs, log->end_offset) : ERR_OK;
    if (err != ERR_OK)
        return err;
    if (log->recovery.options->recovery_point < log->recovery.presumed_offset)
        COVERAGE_MARK(incomplete_mark_awaits_checkpoint);
    else
        incomplete_remove_mark(log);
    return ERR_OK;
}

void log_incomplete_begin_checkpoint(struct log *log, int64_t recovery_point)
{
    log->recovery.is_checkpointing_kept = log_is_incomplete(log) && recovery_point >= log_recovery_point(log);
}

void log_incomplete_end_checkpoint(struct log *log)
{
    if (log_is_incomplete(log) && log->recovery.is_checkpointing_kept && !log->sealed && log_has_stable_paths(log) &&
        !log_is_stalled(log))
        incomplete_remove_mark(log);
}
