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

void log_exchange_epochs(struct log *log, struct log *other)
{
    struct log_epoch *epochs = log->epochs;
    int32_t count = log->epoch_count, capacity = log->epoch_capacity;
    ASSERT(log->mem == other->mem && log->end_offset == other->end_offset);
    log->epochs = other->epochs;
    log->epoch_count = other->epoch_count;
    log->epoch_capacity = other->epoch_capacity;
    other->epochs = epochs;
    other->epoch_count = count;
    other->epoch_capacity = capacity;
    log->epochs_dirty = other->epochs_dirty = true;
}

enum err log_skip_to(struct log *log, int64_t offset)
{
    ASSERT(offset > log->end_offset && log->writing == NULL && log->cut == NULL);
    enum err err = log->sealed ? ERR_SEALED : log_add_segment(log, offset);
    if (err == ERR_OK)
        log->end_offset = offset;
    return err;
}
