#include "core/log/log_probe.h"

#include "core/log/log_internal.h"
#include "io/base/duration.h"

enum { RECENTLY_USED_S = 60 };

static enum err log_probe_look_up(struct log *log)
{
    char path[SEGMENT_PATH_MAX];
    struct fs_info info;
    const struct segment *active = log_active(log);
    bool may_be_renamed = log->retired || log->is_renamed || log->truncation.running != NULL || active->swapping;
    if (may_be_renamed || log_is_stalled(log) || !segment_path(log->directory, active->base_offset, ".log", path))
        return ERR_AGAIN;
    enum err err = fs_info(log_fs(log), path, &info);
    return err == ERR_OK && info.size < write_buffer_written_pos(active) ? ERR_NOT_FOUND : err;
}

static enum err log_probe_active(struct log *log)
{
    const struct segment *active = log_active(log);
    bool is_used = active->file != IO_NONE || io_now_ns(log->io) - active->used_ns < RECENTLY_USED_S * NS_PER_SECOND;
    enum err err = is_used ? log_probe_look_up(log) : ERR_AGAIN;
    if (err == ERR_NOT_FOUND || err == ERR_ACCESS)
        return err;
    return err != ERR_AGAIN && log->is_append_denied ? ERR_ACCESS : ERR_OK;
}

enum err log_probe(struct log *log)
{
    enum err err = log_probe_active(log);
    log->has_failed_probe = err != ERR_OK;
    return err;
}

bool log_probe_has_failed(const struct log *log)
{
    return log->has_failed_probe;
}

bool log_probe_is_lost(struct log *log)
{
    return log_probe_look_up(log) == ERR_NOT_FOUND;
}

void log_probe_seal(struct log *log)
{
    log->sealed = true;
    if (log->listener != NULL)
        log->listener->moved(log->listener);
}
