#include "core/log/log_stall.h"

#include "core/log/log_internal.h"
#include "io/reactor/background.h"

static void log_drive_overdue(struct timed_fs_listener *listener, io_file file)
{
    struct log_drive *drive = CONTAINER_OF(listener, struct log_drive, _listener);
    struct log *log = drive->_caller;
    drive->_buffer = log->buffer != NULL ? write_buffer_hold(log->buffer) : NULL;
    drive->_segment = NULL;
    LIST_EACH (link, &log->segments) {
        if (file != IO_NONE && SEGMENT_OF(link)->file == file) {
            log_hold(SEGMENT_OF(link));
            drive->_segment = &SEGMENT_OF(link)->ref;
        }
    }
    drive->overdue_changed(drive, true);
}

/* What an overdue write has put after the log's end is truncated like the remains of a failed one. */
static void log_drive_ended(struct timed_fs_listener *listener, enum err err, int64_t end_pos)
{
    struct log_drive *drive = CONTAINER_OF(listener, struct log_drive, _listener);
    struct log *log = drive->_caller;
    struct log_write *write = drive->_waiting;
    const struct segment *active = log_active(log);
    ASSERT(end_pos < 0 || drive->_segment == &active->ref);
    if (end_pos >= active->size && log->buffer != NULL)
        log->buffer->written_pos = active->size;
    log->torn |= end_pos > active->size;
    log->sealed |= err == ERR_IO;
    if (drive->_buffer != NULL)
        log_ref_release(drive->_buffer);
    if (drive->_segment != NULL)
        log_ref_release(drive->_segment);
    drive->_waiting = NULL;
    drive->overdue_changed(drive, false);
    if (write != NULL)
        log_write_continue(write);
    if (log->deletion.is_deferred)
        log_drop_waiting(log);
    if (log->listener != NULL && !log_is_writable(log))
        log->listener->moved(log->listener);
}

enum err log_drive_init(struct log_drive *drive, struct io *io)
{
    drive->_listener = (struct timed_fs_listener){.overdue = log_drive_overdue, .ended = log_drive_ended};
    drive->_timed = timed_fs_new(io, &drive->_listener);
    return drive->_timed == NULL ? ERR_NO_MEMORY : ERR_OK;
}

void log_drive_fini(struct log_drive *drive)
{
    if (drive->_timed != NULL)
        timed_fs_free(drive->_timed);
}

void log_set_drive(struct log *log, struct log_drive *drive)
{
    ASSERT(!log_has_overdue_call(log));
    log->drive = drive;
}

bool log_is_stalled(const struct log *log)
{
    return log->drive != NULL && (*log->drive->is_stalled || timed_fs_is_overdue(log->drive->_timed));
}

bool log_has_overdue_call(const struct log *log)
{
    return log->drive != NULL && log->drive->_caller == log && timed_fs_is_overdue(log->drive->_timed);
}

bool log_has_overdue_fsync(const struct log *log)
{
    return log_has_overdue_call(log) && timed_fs_is_in_fsync(log->drive->_timed);
}

static struct timed_fs *log_timed_fs(struct log *log)
{
    if (!timed_fs_is_overdue(log->drive->_timed))
        log->drive->_caller = log;
    return log->drive->_timed;
}

struct fs *log_fs(struct log *log)
{
    return log->drive == NULL ? io_fs(log->io) : timed_fs_calls(log_timed_fs(log));
}

void log_close_idle_segment(struct log *log, struct segment *segment)
{
    io_file file = segment->file;
    ASSERT(file != IO_NONE && segment->ref.count == 0);
    if (log_is_stalled(log))
        return;
    segment->file = IO_NONE;
    if (log->drive == NULL)
        io_close_now(log->io, file);
    else
        timed_fs_close_written(log_timed_fs(log), file);
}

enum err log_write_inline(struct log *log, const struct slice *pieces, int count, int64_t pos, int64_t *written)
{
    io_file file = log_active(log)->file;
    if (log->flush.is_background)
        fs_background_will_write(io_fs(log->io), file);
    return log->drive == NULL ? io_write_now(log->io, file, pieces, count, pos, written)
                              : timed_fs_write(log_timed_fs(log), file, pieces, count, pos, written);
}
