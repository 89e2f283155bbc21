/* Lets the copy of a log in another log directory replace the original. */
#include "core/log/log_internal.h"
#include "core/log/log_move.h"

void log_begin_rename(struct log *log)
{
    ASSERT(!log_is_busy(log));
    log->is_renamed = true;
}

void log_end_rename(struct log *log, char *directory)
{
    ASSERT(log->is_renamed && !log->flush.running);
    log->is_renamed = false;
    if (directory != NULL) {
        mem_free_string(log->mem, log->directory);
        log->directory = directory;
    }
    if (log->flush.wanted && !log->flush.running && !log->retired)
        io_at_turn_end(log->io, &log->flush.hook);
}

void log_take_saved_start(struct log *log, const struct log *original)
{
    log->deletion.saved_start_offset = original->deletion.saved_start_offset;
    log->deletion.saving_start_offset = original->deletion.saving_start_offset;
}

void log_exchange_epochs(struct log *log, struct log *other)
{
    struct log_epoch_cache epochs = log->epochs;
    ASSERT(log->mem == other->mem && log->end_offset == other->end_offset);
    log->epochs = other->epochs;
    other->epochs = epochs;
    log->epochs.is_dirty = other->epochs.is_dirty = true;
}

enum err log_skip_to(struct log *log, int64_t offset)
{
    ASSERT(offset > log->end_offset && log->writing == NULL && log->truncation.running == NULL);
    enum err err = log->sealed ? ERR_SEALED : log_add_segment(log, offset);
    if (err == ERR_OK)
        log->end_offset = offset;
    return err;
}
