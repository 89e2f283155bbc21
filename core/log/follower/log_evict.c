/* Evicts a follower's log from the page cache once it is on the disk, except for a short tail. Nobody reads it, and it
 * would displace what lagging consumers need from the leaders (docs/decisions/write-buffers.md). */
#include "core/log/log_internal.h"
#include "io/base/duration.h"

enum {
    TAIL_BYTES = 128 << 10, /* for the first fetches after a change of leader */
    STEP_BYTES = 512 << 10, /* less is not worth a job */
    UNREAD_S = 60,
};

struct log_eviction {
    struct io_job job;
    struct segment *segment;
    io_file file;
    int64_t pos, end_pos;
};

static void log_evict_work(struct io_job *job, struct fs *fs)
{
    const struct log_eviction *eviction = CONTAINER_OF(job, struct log_eviction, job);
    fs_evict(fs, eviction->file, eviction->pos, eviction->end_pos);
}

static void log_evict_done(struct io_job *job)
{
    struct log_eviction *eviction = CONTAINER_OF(job, struct log_eviction, job);
    struct log *log = eviction->segment->ref.log;
    eviction->segment->is_evicting = false;
    log_ref_release(&eviction->segment->ref);
    MEM_DELETE(log->mem, eviction);
    log_close_removed(log);
}

/* The cleaner reads compacted logs, and so does a new coordinator. Only the metadata log has no budget. */
static bool log_evict_is_wanted(const struct log *log)
{
    bool is_read = log->load.read_ns != 0 && io_now_ns(log->io) - log->load.read_ns < UNREAD_S * NS_PER_SECOND;
    return log->load.is_follower && !is_read && !(log->config->cleanup_policy & CONFIG_CLEANUP_COMPACT) &&
           log->budget != NULL && !log->retired;
}

void log_evict(struct log *log, struct segment *segment, int64_t clean_pos)
{
    bool is_active = segment == log_active(log);
    int64_t end_pos = is_active ? clean_pos - TAIL_BYTES : clean_pos;
    if (end_pos - segment->evicted_pos < (is_active ? STEP_BYTES : 1) || segment->is_evicting ||
        !log_evict_is_wanted(log))
        return;
    struct log_eviction *eviction = MEM_NEW(log->mem, struct log_eviction);
    if (eviction == NULL)
        return;
    *eviction = (struct log_eviction){.job = {.work = log_evict_work, .done = log_evict_done},
                                      .segment = segment,
                                      .file = segment->file,
                                      .pos = segment->evicted_pos,
                                      .end_pos = end_pos};
    segment->evicted_pos = end_pos;
    segment->is_evicting = true;
    log_hold(segment);
    io_job_start(log->io, &eviction->job);
}
