/* The local part of a tiered log: deleting segments that remote storage has, and beginning where it ends. */
#include "core/log/log_tiered.h"

#include "core/log/follower/log_follow.h"
#include "core/log/log_internal.h"

void log_mark_expendable(struct log *log, int64_t offset)
{
    log->tiered.expendable_offset = MIN(offset, log->end_offset);
}

static int64_t log_boundary_below(const struct log *log, int64_t offset)
{
    if (offset <= log->local_start_offset)
        return log->local_start_offset;
    int64_t base_offset = log_segment_of(log, MIN(offset, log->end_offset))->base_offset;
    return MAX(base_offset, log->local_start_offset);
}

int64_t log_expendable_end(const struct log *log)
{
    return log_boundary_below(log, log->config->remote_storage_enable ? log->tiered.expendable_offset : 0);
}

int64_t log_expendable_below(const struct log *log, int64_t offset)
{
    int64_t end_offset = log_expendable_end(log);
    return log_boundary_below(log, MIN(offset, end_offset));
}

void log_drop_expendable(struct log *log, int64_t offset)
{
    if (!log_may_change_segments(log))
        return;
    offset = log_expendable_below(log, offset);
    ASSERT(offset == log->local_start_offset ||
           (log->config->remote_storage_enable && offset <= log->tiered.expendable_offset));
    log->local_start_offset = offset;
    log_drop_waiting(log);
}

struct log_ref *log_pin(struct log *log)
{
    log_hold(log_active(log));
    return &log_active(log)->ref;
}

void log_read_for_remote(struct log *log, int64_t offset, int64_t below, struct log_read *read)
{
    struct segment *first = log_segment_of(log, MAX(below, log->local_start_offset));
    ASSERT(below <= log->local_start_offset || (below == first->base_offset && offset >= below));
    log_hold(first);
    *read = (struct log_read){
        .offset = offset, .below = below, .ref = &first->ref, .pos = first->size, ._log = log, ._segment = first};
}

enum err log_prepend_epoch(struct log *log, int32_t epoch, int64_t start_offset)
{
    ASSERT(log->epochs.count > 0 && start_offset < log->epochs.items[0].start_offset);
    if (!log_may_change_segments(log) || epoch > log->epochs.items[0].epoch)
        return ERR_AGAIN;
    if (epoch < log->epochs.items[0].epoch) {
        enum err err = log_reserve_epochs(log, 1);
        if (err != ERR_OK)
            return err;
        memmove(log->epochs.items + 1, log->epochs.items, (size_t)log->epochs.count++ * sizeof *log->epochs.items);
    }
    log->epochs.items[0] = (struct log_epoch){epoch, start_offset};
    log->epochs.is_dirty = true;
    return ERR_OK;
}

/* ---- restart with a history -------------------------------------------------------------------------------------- */

static size_t log_history_bytes(int32_t epoch_count, size_t producer_bytes)
{
    return sizeof(struct log_history) + (size_t)epoch_count * sizeof(struct log_epoch) + producer_bytes;
}

/* Counts the epochs below end_offset, and stores them unless `epochs` is NULL. -1: the text is malformed. */
static int32_t log_history_parse(struct slice text, int64_t end_offset, struct log_epoch *epochs)
{
    struct checkpoint_reader reader;
    struct log_epoch entry, before = {-1, -1};
    int32_t count = 0;
    enum err err = checkpoint_begin(&reader, text);
    while (err == ERR_OK && (err = checkpoint_next_epoch(&reader, &entry.epoch, &entry.start_offset)) == ERR_OK) {
        if (entry.epoch <= before.epoch || entry.start_offset < before.start_offset)
            return -1;
        if (entry.start_offset < end_offset && epochs != NULL)
            epochs[count] = entry;
        count += entry.start_offset < end_offset;
        before = entry;
    }
    return err == ERR_NOT_FOUND ? count : -1;
}

enum err log_history_new(struct mem *mem, int64_t end_offset, struct slice epochs, struct slice producers,
                         struct log_history **history)
{
    int32_t count = log_history_parse(epochs, end_offset, NULL);
    if (count <= 0 || producers.length == 0)
        return ERR_CORRUPT;
    struct log_history *created = mem_alloc(mem, log_history_bytes(count, producers.length));
    if (created == NULL)
        return ERR_NO_MEMORY;
    struct log_epoch *entries = (struct log_epoch *)(created + 1);
    log_history_parse(epochs, end_offset, entries);
    memcpy(entries + count, producers.data, producers.length);
    *created = (struct log_history){end_offset, entries, count, slice_of(entries + count, producers.length)};
    *history = created;
    return ERR_OK;
}

void log_history_free(struct mem *mem, struct log_history *history)
{
    if (history != NULL)
        mem_free(mem, history, log_history_bytes(history->epoch_count, history->producers.length));
}

enum err log_history_prepare(struct log_truncation *truncation)
{
    struct log *log = truncation->_log;
    const struct log_history *history = truncation->history;
    enum err err = ERR_OK;
    ASSERT(log->segment_count == 1 && log->size_bytes == 0 && log->end_offset < history->end_offset);
    log_cut_epochs(log, 0);
    for (int32_t i = 0; err == ERR_OK && i < history->epoch_count; i++)
        if (history->epochs[i].start_offset < history->end_offset)
            err = log_note_epoch(log, history->epochs[i].epoch, history->epochs[i].start_offset);
    log_trim_epochs(log);
    if (err == ERR_OK)
        truncation->_epochs = log_epochs_text(log, &truncation->_epochs_size, &truncation->_epochs_length);
    if (truncation->_epochs != NULL)
        return ERR_OK;
    log_cut_epochs(log, 0);
    return ERR_NO_MEMORY;
}

/* The rename is the commit point. Until then a restart finds an empty log at the log start, and discards the epochs
 * and the snapshot because they lie beyond its end. */
void log_history_write(struct io_job *job, struct fs *fs)
{
    struct log_truncation *truncation = CONTAINER_OF(job, struct log_truncation, _job);
    const struct log_history *history = truncation->history;
    const char *directory = truncation->_log->directory;
    char epochs[FS_PATH_MAX], snapshot[SEGMENT_PATH_MAX], from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX];
    bool has_paths = log_epochs_path(truncation->_log, "", epochs) &&
                     segment_path(directory, history->end_offset, ".snapshot", snapshot) &&
                     segment_path(directory, truncation->offset, ".log", from) &&
                     segment_path(directory, history->end_offset, ".log", to);
    truncation->err = has_paths ? ERR_OK : ERR_INVALID;
    if (truncation->err == ERR_OK && !truncation->_is_renamed) {
        truncation->err = fs_write_file(fs, snapshot, history->producers.data, history->producers.length);
        if (truncation->err == ERR_OK)
            truncation->err = fs_write_file(fs, epochs, truncation->_epochs, truncation->_epochs_length);
        if (truncation->err == ERR_OK)
            truncation->err = fs_rename(fs, from, to);
        truncation->_is_renamed = truncation->err == ERR_OK;
    }
    if (truncation->err == ERR_OK)
        truncation->err = fs_sync_directory(fs, directory);
}

void log_history_finish(struct log_truncation *truncation)
{
    struct log *log = truncation->_log;
    mem_free(log->mem, truncation->_epochs, truncation->_epochs_size);
    truncation->_epochs = NULL;
    if (truncation->err != ERR_OK) {
        log_cut_epochs(log, 0);
        return;
    }
    int64_t offset = truncation->history->end_offset;
    log_active(log)->base_offset = log_active(log)->end_offset = offset;
    log->local_start_offset = log->end_offset = log->durable_offset = log->flushed_offset = offset;
    log->epochs.is_dirty = false;
}
