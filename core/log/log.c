/* What can be asked of a log without a look at its files. */
#include "core/log/log_internal.h"

int64_t log_start_offset(const struct log *log)
{
    return log->start_offset;
}
int64_t log_local_start_offset(const struct log *log)
{
    return log->local_start_offset;
}
int64_t log_end_offset(const struct log *log)
{
    return log->end_offset;
}
int64_t log_durable_offset(const struct log *log)
{
    return log->durable_offset;
}
int64_t log_size_bytes(const struct log *log)
{
    return log->size_bytes;
}
int log_segment_count(const struct log *log)
{
    return log->segment_count;
}
int64_t log_cut_bytes(const struct log *log)
{
    return log->recovery.truncated_bytes;
}
/* A gap is below the active segment, but an invalid batch may be in it. */
int64_t log_presumed_end(const struct log *log)
{
    return log->corruption.count > 0 ? log->end_offset : log_active(log)->base_offset;
}
bool log_lacks_recovery_point(const struct log *log)
{
    int64_t point = log_recovery_point(log);
    return point < MIN(log->recovery.presumed_offset, log_presumed_end(log));
}
int64_t log_missing_front(const struct log *log)
{
    return log->recovery.missing_front_offset;
}
bool log_was_described(const struct log *log)
{
    return log->recovery.used_manifest;
}
const char *log_directory(const struct log *log)
{
    return log->directory;
}
bool log_is_sealed(const struct log *log)
{
    return log->sealed;
}
void log_retire(struct log *log)
{
    log->retired = true;
    write_buffer_close_by_job(log); /* a stray replica keeps its files */
    log_journal_forget(log);
    log_journal_leave(log);
}

bool log_writes_by_name(const struct log *log)
{
    return log->flush.running || log->indexes.jobs > 0 || log->indexes.loads > 0 || log->truncation.running != NULL ||
           log->aborted.saves > 0 || log->deletion.trims > 0 || log_has_overdue_call(log) ||
           journal_is_invalidating(&log->journaled.invalidation);
}

void log_named_write_done(struct log *log)
{
    if (!log_is_writable(log) && log->listener != NULL)
        log->listener->moved(log->listener);
}

bool log_remains_in_journal(const struct log *log)
{
    return log->journaled.invalidation.has_failed;
}

bool log_is_flushing(const struct log *log)
{
    return log->flush.running || log->flush.wanted;
}
bool log_flush_lacks_space(const struct log *log)
{
    return !log->flush.running && log->flush.err == ERR_NO_SPACE;
}
bool log_completed_segment(struct log *log)
{
    int64_t base_offset = log_active(log)->base_offset;
    if (base_offset <= log->completed_offset || log->flushed_offset < base_offset)
        return false;
    log->completed_offset = base_offset;
    return true;
}
void log_configure(struct log *log, const struct topic_config *config)
{
    log->config = config;
}
void log_listen(struct log *log, struct log_listener *listener)
{
    log->listener = listener;
}

bool log_is_busy(const struct log *log)
{
    if (log_is_flushing(log) || log->deletion.jobs > 0 || log->indexes.jobs > 0 || log->aborted.saves > 0 ||
        log->surveys > 0 || log->writing != NULL || log->cleaning != NULL || log->truncation.running != NULL ||
        log_has_overdue_call(log) || journal_is_invalidating(&log->journaled.invalidation))
        return true;
    LIST_EACH(link, &log->segments)
    if (SEGMENT_OF(link)->ref.count > 0)
        return true;
    LIST_EACH(link, &log->deletion.segments)
    if (SEGMENT_OF(link)->ref.count > 0)
        return true;
    return false;
}
