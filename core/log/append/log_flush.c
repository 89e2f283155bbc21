/* Group commit: a log has one fsync in flight. What is appended meanwhile is covered by the next one. */
#include "core/log/append/log_background.h"
#include "core/log/log_internal.h"
#include "io/base/duration.h"
#include "io/reactor/background.h"
#include "io/reactor/diag.h"

#include <stdio.h>

static void names_are_durable(struct log *log, int64_t to)
{
    LIST_EACH (link, &log->segments)
        SEGMENT_OF(link)->named |= SEGMENT_OF(link)->base_offset <= to;
    log_drop_waiting(log);
}

static void flush_retry(struct io_timer *timer)
{
    struct log *log = CONTAINER_OF(timer, struct log, flush.again);
    io_at_turn_end(log->io, &log->flush.hook);
}

/* No data was lost. The flush only lacked a descriptor, memory, or space for a small file. Segments that it
 * has fsynced stay clean and can be closed, because theirs may be the only descriptors left. */
static void flush_retry_later(struct log *log)
{
    enum { RETRY_NS = 100000000 };
    struct log_flush_job *flush = &log->flush;
    DIAG(log->io, DIAG_WARN, "cannot fsync a log; retrying while acks=all requests wait", "directory=%s reason=\"%s\"",
         log->directory, err_text(flush->err));
    for (int i = 0; i < flush->count && !flush->has_synced_segments; i++)
        flush->segments[i]->dirty = true;
    if (flush->err == ERR_NO_DESCRIPTOR && log->budget != NULL)
        log->budget->lacks_descriptors = true;
    log->directory_dirty |= flush->directory;
    flush->again.fire = flush_retry;
    flush->wanted = io_timer_start(log->io, &flush->again, io_now_ns(log->io) + RETRY_NS) == ERR_OK;
}

/* Producers wait for an fsync of bytes that have bypassed the journal. */
static void flush_note_foreground(struct log *log)
{
    const struct log_flush_job *flush = &log->flush;
    const struct log_bypassed *bypassed = &log->load.flushing;
    if (flush->count > 0 && bypassed->bytes > 0 && bypassed->first_ns - log->load.awaited_ns < NS_PER_SECOND)
        io_note_foreground(log->io, flush->segments[0]->file, bypassed->bytes, io_recent_ns(log->io) - flush->began_ns);
}

static void flush_finish(struct log *log)
{
    struct log_flush_job *flush = &log->flush;
    if (log->sealed) /* another fsync of the same descriptor may have got the error */
        flush->err = ERR_IO;
    else if (flush->err == ERR_OK && log_has_overdue_fsync(log)) /* or may yet report it */
        flush->err = ERR_AGAIN;
    bool must_retry = err_is_shortage(flush->err);
    flush->running = false;
    flush_note_foreground(log);
    for (int i = 0; i < flush->count; i++) {
        if (flush->err == ERR_OK || flush->has_synced_segments) {
            log_settle(log, flush->segments[i], flush->sizes[i]);
            log_evict(log, flush->segments[i], flush->sizes[i]);
        }
        log_ref_release(&flush->segments[i]->ref);
    }
    log_close_removed(log);
    if (must_retry) {
        flush_retry_later(log);
    } else if (flush->err != ERR_OK) {
        log->sealed = true;
        flush->wanted = false;
    } else if (flush->target > log->flushed_offset) {
        ASSERT(flush->target <= log->end_offset); /* a truncation waits for the flush */
        log->flushed_offset = flush->target;
        if (flush->target > log->durable_offset)
            log->durable_offset = flush->target;
        log_journal_join(log);
    }
    log_journal_flush_ended(log, flush->err == ERR_OK && flush->whole);
    if (flush->has_synced_directory)
        names_are_durable(log, flush->named_to);
    if (flush->wanted && !must_retry)
        io_at_turn_end(log->io, &flush->hook);
    if (log->listener != NULL)
        log->listener->moved(log->listener);
}

static void flush_op_done(struct io_op *op)
{
    struct log *log = CONTAINER_OF(op, struct log, flush.op);
    log->flush.err = op->err == ERR_OK ? ERR_OK : ERR_IO; /* after any error, the bytes may be lost */
    flush_finish(log);
}

static void flush_work(struct io_job *job, struct fs *fs)
{
    struct log *log = CONTAINER_OF(job, struct log, flush.job);
    struct log_flush_job *flush = &log->flush;
    char path[FS_PATH_MAX];
    if (flush->err == ERR_OK)
        flush->err = write_buffer_work(fs, &flush->buffered);
    for (int i = 0; i < flush->count && flush->err == ERR_OK; i++)
        flush->err = segment_sync(fs, flush->segments[i]);
    flush->has_synced_segments = flush->err == ERR_OK;
    if (flush->err == ERR_OK && flush->directory && flush->epochs == NULL)
        flush->err = fs_sync_directory(fs, log->directory);
    if (flush->err == ERR_OK && flush->epochs != NULL) { /* this also fsyncs the directory */
        snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", log->directory);
        flush->err = fs_write_file(fs, path, flush->epochs, flush->epochs_length);
        /* Deleting segments waits for the directory, and must not need the space that it is going to free. */
        if (flush->err == ERR_NO_SPACE && flush->directory)
            flush->has_synced_directory = fs_sync_directory(fs, log->directory) == ERR_OK;
    }
    flush->has_synced_directory |= flush->err == ERR_OK && flush->directory;
}

static void flush_work_done(struct io_job *job)
{
    struct log *log = CONTAINER_OF(job, struct log, flush.job);
    log->epochs.is_dirty |= log->flush.epochs != NULL && log->flush.err != ERR_OK;
    mem_free(log->mem, log->flush.epochs, log->flush.epochs_size);
    log->flush.epochs = NULL;
    write_buffer_end_write(&log->flush.buffered, log->flush.has_synced_segments ? ERR_OK : log->flush.err);
    flush_finish(log);
}

/* Picks the oldest dirty segments and what else has to be durable with them. */
static enum err flush_collect(struct log *log)
{
    struct log_flush_job *flush = &log->flush;
    flush->count = 0;
    flush->target = log->end_offset;
    flush->whole = true;
    flush->directory = log->directory_dirty;
    flush->named_to = log_active(log)->base_offset;
    LIST_EACH_ENTRY (struct segment, segment, &log->segments, link) {
        if (!segment->dirty)
            continue;
        if (flush->count == LOG_FLUSH_FILES) {
            flush->target = segment->base_offset;
            flush->wanted = true;
            flush->whole = false;
            break;
        }
        enum err err = log_open_segment(log, segment);
        if (err != ERR_OK)
            return err;
        flush->segments[flush->count++] = segment;
        if (segment == log_active(log))
            flush->buffered = write_buffer_begin_write(log);
    }
    if (log->epochs.is_dirty) {
        flush->epochs = log_epochs_text(log, &flush->epochs_size, &flush->epochs_length);
        log->epochs.is_dirty = flush->epochs == NULL; /* without memory, a later flush writes them */
    }
    return ERR_OK;
}

static void flush_sync(struct log *log)
{
    struct log_flush_job *flush = &log->flush;
    bool has_names = flush->directory || flush->epochs != NULL;
    flush->began_ns = io_recent_ns(log->io);
    if (flush->err == ERR_OK && flush->count == 0 && !has_names) { /* the previous flush covered everything */
        flush_finish(log);
        return;
    }
    if (flush->err == ERR_OK && flush->count == 1 && !has_names && flush->buffered.buffer == NULL) {
        flush->op = (struct io_op){.done = flush_op_done};
        io_sync(log->io, &flush->op, flush->segments[0]->file);
        return;
    }
    enum io_job_kind kind = flush->is_background ? IO_JOB_BACKGROUND : IO_JOB_FSYNC;
    flush->job = (struct io_job){.kind = kind, .work = flush_work, .done = flush_work_done};
    io_job_start(log->io, &flush->job);
}

static void flush_write_back_done(struct io_op *op);

/* An fsync would put all bytes of a background flush into the drive's queue at once. */
static void flush_write_back(struct log *log)
{
    struct log_flush_job *flush = &log->flush;
    while (flush->is_background && flush->err == ERR_OK && flush->written_back_count < flush->count) {
        const struct segment *segment = flush->segments[flush->written_back_count];
        int64_t length = flush->sizes[flush->written_back_count++] - segment->settled_pos;
        if (length <= 0)
            continue;
        flush->op = (struct io_op){.done = flush_write_back_done};
        io_background_writeback(log->io, &flush->op, segment->file, segment->settled_pos, length);
        return;
    }
    flush_sync(log);
}

static void flush_write_back_done(struct io_op *op)
{
    struct log *log = CONTAINER_OF(op, struct log, flush.op);
    log->flush.err = op->err == ERR_OK ? ERR_OK : ERR_IO; /* as for an fsync */
    flush_write_back(log);
}

void log_resume_flush(struct log *log)
{
    struct log_flush_job *flush = &log->flush;
    ASSERT(!flush->running);
    io_hook_stop(&flush->hook);
    io_timer_stop(log->io, &flush->again);
    if (log_is_held(log) || log->is_renamed) /* the end of the truncation or rename restarts the flush */
        return;
    flush->wanted = false;
    if (!log_is_writable(log))
        return;
    log_journal_flush_begins(log);
    enum err err = flush_collect(log);
    for (int i = 0; i < flush->count; i++) {
        log_hold(flush->segments[i]);
        flush->sizes[i] = flush->segments[i]->size;
        flush->segments[i]->dirty = false;
    }
    flush->running = true;
    flush->has_synced_segments = flush->has_synced_directory = false;
    flush->err = err;
    log->directory_dirty = false;
    flush->written_back_count = 0;
    flush_write_back(log);
}

static void flush_start(struct io_hook *hook)
{
    struct log *log = CONTAINER_OF(hook, struct log, flush.hook);
    if (log->journal == NULL || log->flush.is_background || !journal_queue_flush(log->journal, &log->journaled.source))
        log_resume_flush(log);
}

void log_flush(struct log *log)
{
    struct log_flush_job *flush = &log->flush;
    if (!log_is_writable(log) || flush->wanted)
        return;
    flush->wanted = true;
    flush->hook.run = flush_start;
    if (!flush->running)
        io_at_turn_end(log->io, &flush->hook);
}

void log_set_background(struct log *log, bool is_background)
{
    log->flush.is_background = is_background;
}

bool log_is_background(const struct log *log)
{
    return log->flush.is_background;
}

void log_expect_foreground(struct log *log)
{
    if (log_active(log)->file != IO_NONE)
        io_note_foreground(log->io, log_active(log)->file, 0, 0);
}
