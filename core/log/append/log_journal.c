/* Connects a log to its directory's journal (core/journal). Appended bytes are durable once the journal has written
 * them and everything before them is durable. A log that bypasses the journal is fsynced instead.
 *
 *         flushed_offset     start_offset  written_offset  end_offset      (the last three of log->journaled)
 *   [ fsynced | fsync in flight |  written    |  in flight  | bypassed ]
 *                               [      in the journal       ]
 *
 * A log is journaled while that range reaches the log end offset. After a bypass it enters the journal again when an
 * fsync covers the bypassed bytes. */
#include "core/log/log_internal.h"

enum { WINDOW_NS = 1000000000 };

void log_journal_join(struct log *log)
{
    ASSERT(log->journaled.written_offset <= log->end_offset);
    if (log->journaled.start_offset <= log->durable_offset && log->journaled.written_offset > log->durable_offset)
        log->durable_offset = log->journaled.written_offset;
}

static void log_journal_written(struct journal_source *source, int64_t end_offset, int64_t flushed_offset, enum err err)
{
    struct log *log = CONTAINER_OF(source, struct log, journaled.source);
    /* This ignores blocks from before a bypass, and the marks of a log that has no records in the journal. */
    if (err == ERR_OK && end_offset > log->journaled.written_offset && end_offset <= log->journaled.end_offset)
        log->journaled.written_offset = end_offset;
    log_journal_join(log);
    if (err == ERR_OK && flushed_offset > log->journaled.replay_offset)
        log->journaled.replay_offset = flushed_offset;
    if (err == ERR_IO)
        log->sealed = true;
    else if (err != ERR_OK)
        log_flush(log);
    else if (log_is_writable(log))
        log_write_behind(log, log_active(log), true);
    if (log->listener != NULL)
        log->listener->moved(log->listener);
}

static bool log_journal_request_flush(struct journal_source *source)
{
    struct log *log = CONTAINER_OF(source, struct log, journaled.source);
    if (!log_is_writable(log))
        return false;
    if (!log_is_flushing(log))
        log_flush(log);
    return true;
}

static void log_journal_resume_flush(struct journal_source *source)
{
    log_resume_flush(CONTAINER_OF(source, struct log, journaled.source));
}

void log_journal_open(struct log *log, const struct log_options *options)
{
    log->journal = options->journal;
    log->flushed_offset = log->durable_offset;
    log->journaled.start_offset = log->journaled.written_offset = log->journaled.end_offset = -1;
    log->journaled.replay_offset =
        options->may_be_journaled && log->journal != NULL && journal_is_ready(log->journal) ? 0 : INT64_MAX;
    journal_source_init(&log->journaled.source, options->topic_id, options->partition);
    log->journaled.source.written = log_journal_written;
    log->journaled.source.request_flush = log_journal_request_flush;
    log->journaled.source.resume_flush = log_journal_resume_flush;
}

static void log_journal_forget_done(struct journal_invalidation *invalidation)
{
    struct log *log = CONTAINER_OF(invalidation, struct log, journaled.invalidation);
    if (log->listener != NULL)
        log->listener->moved(log->listener);
}

void log_journal_forget(struct log *log)
{
    const struct journal_source *source = &log->journaled.source;
    if (log->journal == NULL || log->journaled.replay_offset == INT64_MAX)
        return;
    log->journaled.invalidation.done = log_journal_forget_done;
    journal_invalidate(log->journal, &log->journaled.invalidation, source->topic_id, source->partition);
}

void log_journal_leave(struct log *log)
{
    if (log->journal == NULL)
        return;
    if (journal_has_queued_flush(&log->journaled.source))
        io_at_turn_end(log->io, &log->flush.hook);
    journal_leave(log->journal, &log->journaled.source);
    log->journal = NULL;
}

static bool log_journal_may_enter(const struct log *log, int64_t offset)
{
    const struct log_flush_job *flush = &log->flush;
    return log->durable_offset == offset ||
           (flush->running && flush->whole && flush->target == offset && !journal_is_saturated(log->journal));
}

void log_await(struct log *log)
{
    log->load.awaited_ns = io_recent_ns(log->io);
}

/* The journal saves an fsync at the price of writing the bytes twice, which pays only if that fsync would be small. It
 * is large if the append is, if appends have queued up behind a busy drive, or if nobody waits and the log is fsynced
 * once a second. */
static bool log_journal_is_worth_it(const struct log *log, int64_t bytes, int64_t now_ns)
{
    int64_t large_bytes = journal_bypass_bytes(log->journal);
    if (log->load.has_large_fsyncs || bytes + log->journaled.source.pending_bytes >= large_bytes)
        return false;
    return log->load.window_bytes < 2 * large_bytes || now_ns - log->load.awaited_ns < WINDOW_NS;
}

static bool log_journal_enter(struct log *log, const struct log_piece *pieces, int count, int64_t from, int64_t pos)
{
    struct slice slices[LOG_RUN];
    bool is_in = log->journaled.end_offset == from;
    if (!is_in && !log_journal_may_enter(log, from))
        return false;
    for (int i = 0; i < count; i++)
        slices[i] = slice_of(pieces[i].data, pieces[i].header->size);
    const struct journal_entry entry = {.segment_offset = log_active(log)->base_offset,
                                        .pos = pos,
                                        .end_offset = log->end_offset,
                                        .flushed_offset = log->flushed_offset};
    if (!journal_add(log->journal, &log->journaled.source, &entry, slices, count))
        return false;
    if (!is_in)
        log->journaled.start_offset = log->journaled.written_offset = from;
    log->journaled.end_offset = log->end_offset;
    if (log->journaled.replay_offset == INT64_MAX)
        log->journaled.replay_offset = from;
    return true;
}

void log_journal_add(struct log *log, const struct log_piece *pieces, int count, int64_t from, int64_t pos)
{
    int64_t bytes = log_active(log)->size - pos, now_ns = io_recent_ns(log->io);
    if (now_ns - log->load.window_ns >= WINDOW_NS) {
        log->load.previous_window_bytes = (now_ns - log->load.window_ns) / WINDOW_NS < 2 ? log->load.window_bytes : 0;
        log->load.window_ns = now_ns;
        log->load.window_bytes = 0;
    }
    log->load.window_bytes += bytes;
    if (log->journal == NULL || log->flush.is_background)
        return;
    if (log_journal_is_worth_it(log, bytes, now_ns) && log_journal_enter(log, pieces, count, from, pos))
        return;
    if (log->load.bypassed.bytes == 0)
        log->load.bypassed.first_ns = now_ns;
    log->load.bypassed.bytes += bytes;
    log->load.bypassed.pending_bytes += log->journaled.end_offset == from ? log->journaled.source.pending_bytes : 0;
}

int64_t log_bytes_per_second(const struct log *log)
{
    return MAX(log->load.window_bytes, log->load.previous_window_bytes);
}

bool log_is_journaled(const struct log *log)
{
    return log->journal != NULL && log->journaled.end_offset == log->end_offset && journal_is_ready(log->journal);
}

void log_flush_unjournaled(struct log *log)
{
    if (log->flushed_offset < log->end_offset && !log_is_journaled(log))
        log_flush(log);
}

bool log_becomes_durable(const struct log *log, int64_t offset)
{
    return log_is_flushing(log) || (log->journal != NULL && offset < log->journaled.end_offset);
}

void log_commit(struct log *log)
{
    if (log->durable_offset == log->end_offset)
        return;
    if (log_is_journaled(log))
        journal_commit(log->journal);
    else
        log_flush(log);
}

void log_commit_soon(struct log *log)
{
    if (log->durable_offset == log->end_offset)
        return;
    if (log_is_journaled(log))
        journal_commit_soon(log->journal);
}

void log_defer_reports(struct log *log, bool defers)
{
    if (defers)
        journal_defer_reports(&log->journaled.source);
    else if (log->journal != NULL)
        journal_resume_reports(log->journal, &log->journaled.source);
}

int64_t log_report_delay_ns(const struct log *log)
{
    return log->journal == NULL ? 0 : journal_report_delay_ns(log->journal);
}

void log_journal_flush_begins(struct log *log)
{
    if (log->journal == NULL)
        return;
    journal_flush_begins(log->journal, &log->journaled.source);
    log->load.flushing = log->load.bypassed;
    log->load.bypassed = (struct log_bypassed){0};
    if (log->load.flushing.bytes > 0)
        log->load.has_large_fsyncs =
            log->load.flushing.bytes + log->load.flushing.pending_bytes >= journal_bypass_bytes(log->journal) / 2;
}

void log_journal_flush_ended(struct log *log, bool whole)
{
    if (log->journal == NULL)
        return;
    journal_flush_ended(log->journal, &log->journaled.source, whole);
    struct log_bypassed *flushed = &log->load.flushing;
    if (flushed->bytes > 0) {
        bool was_awaited = flushed->first_ns - log->load.awaited_ns < WINDOW_NS;
        journal_note_bypassed(log->journal, flushed->bytes,
                              was_awaited ? io_recent_ns(log->io) - flushed->first_ns : 0);
        flushed->bytes = 0;
    }
    log_journal_mark(log);
}

/* This also repeats a mark for which the journal had no space. A disabled journal takes no marks, and needs none once
 * it is cleared. */
void log_journal_mark(struct log *log)
{
    if (log->journal == NULL || log->journaled.replay_offset >= log->flushed_offset)
        return;
    if (journal_is_cleared(log->journal))
        log->journaled.replay_offset = log->flushed_offset;
    else
        journal_mark(log->journal, &log->journaled.source, log->flushed_offset);
}
