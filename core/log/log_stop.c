/* The clean shutdown of a log: fsyncs its segments, and writes its indexes and leader epochs. */
#include "core/log/log_internal.h"

/* Not flushed: indexes are caches. */
static enum err write_index(struct log *log, struct fs *fs, struct segment *segment)
{
    if (!segment->index_loaded || !segment->index_dirty)
        return ERR_OK;
    enum err err = index_file_complete(fs, log->mem, log->directory, segment);
    return err == ERR_CORRUPT ? ERR_OK : err; /* a file was removed or shortened; the next load repairs it */
}

static enum err check_written(struct fs *fs, const struct segment *segment)
{
    return fs_check_written(fs, segment->file) == ERR_OK ? ERR_OK : ERR_IO;
}

/* `flush`: segment_sync, or check_written where all of the file system has been flushed. */
static enum err finish_segment(struct log *log, struct fs *fs, struct segment *segment,
                               enum err (*flush)(struct fs *fs, const struct segment *segment))
{
    enum err err = segment->dirty ? log_segment_file(log, segment) : ERR_OK;
    if (err == ERR_OK && segment->dirty)
        err = flush(fs, segment);
    segment->dirty = segment->dirty && err != ERR_OK;
    log_close_passed(log, segment);
    return err == ERR_OK ? log_store_aborted(log, fs, segment) : err;
}

/* The journal can still request a flush while other shards stop. The flushed offset has not advanced, so that flush
 * must also cover the segments that were fsynced. */
static enum err stop_failed(struct log *log, enum err err)
{
    log->sealed |= err == ERR_IO;
    LIST_EACH (link, &log->segments)
        SEGMENT_OF(link)->dirty |= SEGMENT_OF(link)->end_offset > log->flushed_offset;
    return err;
}

static enum err stop_complete_files(struct log *log, struct fs *fs)
{
    if (log_has_overdue_call(log))
        return ERR_AGAIN;
    log_set_drive(log, NULL);
    if (log->sealed)
        return ERR_SEALED;
    struct write_buffer_range range = write_buffer_begin_write(log);
    enum err err = write_buffer_work(fs, &range);
    write_buffer_end_write(&range, err);
    return err == ERR_OK ? log_stop_tails(log, fs) : err;
}

enum err log_stop(struct log *log, struct fs *fs)
{
    enum err err = stop_complete_files(log, fs);
    for (struct list *link = log->segments.next; err == ERR_OK && link != &log->segments; link = link->next) {
        err = finish_segment(log, fs, SEGMENT_OF(link), segment_sync);
        if (err == ERR_OK)
            err = write_index(log, fs, SEGMENT_OF(link));
    }
    if (err == ERR_OK && log->epochs.is_dirty)
        err = log_write_epochs(log, fs);
    if (err == ERR_OK && log->directory_dirty)
        err = fs_sync_directory(fs, log->directory);
    if (err != ERR_OK)
        return stop_failed(log, err);
    log->directory_dirty = false;
    log->durable_offset = log->flushed_offset = log->end_offset;
    return ERR_OK;
}

/* ---- many logs at once ------------------------------------------------------------------------------------------ */

bool log_has_unflushed(const struct log *log)
{
    bool dirty = log->directory_dirty || log->epochs.is_dirty;
    LIST_EACH (link, &log->segments)
        dirty = dirty || SEGMENT_OF(link)->dirty;
    return dirty && !log->sealed;
}

enum err log_stop_write(struct log *log, struct fs *fs)
{
    char path[FS_PATH_MAX];
    size_t size, length;
    enum err err = stop_complete_files(log, fs);
    for (struct list *link = log->segments.next; err == ERR_OK && link != &log->segments; link = link->next)
        err = write_index(log, fs, SEGMENT_OF(link));
    if (err != ERR_OK)
        return stop_failed(log, err);
    if (!log->epochs.is_dirty)
        return ERR_OK;
    if (!log_epochs_path(log, ".tmp", path))
        return ERR_INVALID;
    uint8_t *text = log_epochs_text(log, &size, &length);
    if (text == NULL)
        return ERR_NO_MEMORY;
    err = fs_write_unsynced(fs, path, text, length);
    mem_free(log->mem, text, size);
    log->epochs.is_written = err == ERR_OK;
    return err;
}

/* Runs after a syncfs. Checking each clean file is cheap, and finds a writeback error that the syncfs of another
 * process has consumed. */
enum err log_stop_together(struct log *log, struct fs *fs)
{
    char from[FS_PATH_MAX], to[FS_PATH_MAX];
    enum err err = log->sealed ? ERR_SEALED : ERR_OK;
    if (err == ERR_OK && log_has_buffered_bytes(log)) /* log_stop_write has failed, so they were not flushed */
        err = ERR_NO_SPACE;
    for (struct list *link = log->segments.next; err == ERR_OK && link != &log->segments; link = link->next)
        err = finish_segment(log, fs, SEGMENT_OF(link), check_written);
    if (err == ERR_OK && log->epochs.is_dirty && !log->epochs.is_written)
        err = log_write_epochs(log, fs);
    else if (err == ERR_OK && log->epochs.is_dirty)
        err =
            log_epochs_path(log, ".tmp", from) && log_epochs_path(log, "", to) ? fs_rename(fs, from, to) : ERR_INVALID;
    if (err != ERR_OK)
        return stop_failed(log, err);
    log->epochs.is_dirty = log->epochs.is_written = log->directory_dirty = false;
    log->durable_offset = log->flushed_offset = log->end_offset;
    return ERR_OK;
}
