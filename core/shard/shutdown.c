/* The clean shutdown of a shard's partitions: flushes the logs, then writes producer snapshots, the manifest and the
 * checkpoint files. No client is served any more, so these calls block; the event loop keeps running only so that a
 * shutdown that takes too long can be aborted. A few logs are flushed one by one, with three fsyncs each. Many are
 * flushed together with two calls of syncfs, which saves half a minute for 10,000 logs at 1 ms per fsync.
 *
 * While a log directory is stalled, the steps run early for the others, which then get their clean-shutdown markers
 * (log_dirs_close_early). Nothing is written to those afterwards. */
#include "core/dirs/log_dirs_watch.h"
#include "core/shard/internal.h"
#include "core/wire/error.h"
#include "io/reactor/diag.h"

enum { LOOK_AGAIN_NS = 2000000, STALLED_AGAIN_NS = 250000000, SLICE_NS = 50000000, TOGETHER_MIN = 64 };

static bool shutdown_has_busy_log(struct list *partitions)
{
    LIST_EACH(link, partitions)
    if (PARTITION_OF(link)->log != NULL && log_is_busy(PARTITION_OF(link)->log))
        return true;
    return false;
}

static bool is_quiet(struct shard_data *data)
{
    if (data->context.jobs > 0 || data->context.follows.count > 0 || data->report.is_running ||
        journals_busy_dirs(data) != 0 || moves_busy_dirs(data) != 0 || !list_empty(&data->applies) ||
        !list_empty(&data->context.appends.queued))
        return false;
    return !shutdown_has_busy_log(&data->in_order) && !shutdown_has_busy_log(&data->deleting) &&
           !shutdown_has_busy_log(&data->replaced);
}

static bool shutdown_is_partition_busy(const struct partition *partition)
{
    return partition->state == PARTITION_CREATING || !permit_is_available(&partition->permits, PERMIT_CLOSE) ||
           !list_empty(&partition->_appends.queued) || (partition->log != NULL && log_is_busy(partition->log));
}

/* The directories that are not stalled, and in which the shard has nothing in progress. */
static uint64_t shutdown_quiet_dirs(struct shard_data *data)
{
    struct log_dirs *dirs = data->context.dirs;
    uint64_t quiet_dirs = 0;
    if (data->report.is_running || !list_empty(&data->applies))
        return 0;
    for (int dir = 0; dir < log_dirs_count(dirs); dir++)
        if (data->stalled.rename_counts[dir] == 0)
            quiet_dirs |= log_dirs_bit(dir);
    LIST_EACH(link, &data->in_order)
    if (PARTITION_OF(link)->_dir >= 0 && shutdown_is_partition_busy(PARTITION_OF(link)))
        quiet_dirs &= ~log_dirs_bit(PARTITION_OF(link)->_dir);
    return quiet_dirs & ~(log_dirs_stalled(dirs) | journals_busy_dirs(data) | moves_busy_dirs(data));
}

/* One that has no directory is left to the last run of the steps. */
static bool shutdown_includes(const struct shard_data_stop *stop, const struct partition *partition)
{
    return partition->_dir < 0 ? !stop->_is_early : (stop->_dirs & log_dirs_bit(partition->_dir)) != 0;
}

static bool is_many(const struct shard_data *data)
{
    int unflushed = 0;
    LIST_EACH(link, &data->in_order)
    unflushed += shutdown_includes(data->stop, PARTITION_OF(link)) && PARTITION_OF(link)->state == PARTITION_ONLINE &&
                 log_has_unflushed(PARTITION_OF(link)->log);
    return unflushed >= TOGETHER_MIN;
}

static void note(struct shard_data *data, enum err err)
{
    if (err == ERR_OK || data->stop->err != ERR_OK)
        return;
    data->stop->err = err;
    DIAG(data->io, DIAG_WARN, "the shutdown is not clean because a write failed; the next start runs log recovery",
         "reason=\"%s\"", err_text(err));
}

/* ---- the steps ----------------------------------------------------------------------------------------------------
 */

static void write_partition(struct shard_data *data, struct partition *partition)
{
    if (partition->state != PARTITION_ONLINE || log_dirs_is_exhausted(data->context.dirs, partition->_dir))
        return;
    note(data, log_stop_write(partition->log, io_fs(data->io)));
    if (log_is_sealed(partition->log))
        partition_offline(partition);
}

/* Other people's bytes on the same file system are waited for, too: the price of one call for all. */
static void flush_directories(struct shard_data *data)
{
    struct log_dirs *dirs = data->context.dirs;
    for (int dir = 0; dir < log_dirs_count(dirs); dir++) {
        if ((data->stop->_dirs & log_dirs_bit(dir)) == 0 || log_dirs_is_offline(dirs, dir))
            continue;
        enum err err = fs_sync_all(io_fs(data->io), log_dirs_path(dirs, dir));
        if (err != ERR_OK)
            log_dirs_fail(dirs, dir);
        note(data, err);
    }
}

static void stop_partition(struct shard_data *data, struct partition *partition)
{
    struct fs *fs = io_fs(data->io);
    if (partition->state == PARTITION_OFFLINE && partition->log == NULL) /* not here since the start */
        return;
    if (partition->state != PARTITION_ONLINE || log_dirs_is_offline(data->context.dirs, partition->_dir)) {
        note(data, partition->state == PARTITION_CREATING ? ERR_OK : ERR_SEALED);
        return;
    }
    if (log_dirs_is_exhausted(data->context.dirs, partition->_dir)) {
        note(data, ERR_NO_SPACE); /* files that spare the next start some work would leave it no space to begin */
        return;
    }
    enum err err = data->stop->_together ? log_stop_together(partition->log, fs) : log_stop(partition->log, fs);
    note(data, err == ERR_OK ? snapshot_store(partition) : err);
    if (log_is_sealed(partition->log)) /* the write of its buffered records has failed */
        partition_offline(partition);
}

static void reported(struct shard_data *data)
{
    struct shard_data_stop *stop = data->stop;
    note(data, data->report.request.err);
    stop->done(stop);
}

/* What is left of a step, for one slice of time. True: it is done. */
static bool walk(struct shard_data *data, void (*visit)(struct shard_data *data, struct partition *partition))
{
    struct shard_data_stop *stop = data->stop;
    int64_t until_ns = io_measure_ns(data->io) + SLICE_NS;
    for (; stop->_next != &data->in_order; stop->_next = stop->_next->next) {
        if (io_measure_ns(data->io) > until_ns)
            return false;
        if (shutdown_includes(stop, PARTITION_OF(stop->_next)))
            visit(data, PARTITION_OF(stop->_next));
    }
    stop->_next = data->in_order.next;
    return true;
}

/* After everything else that is written into the directories. The reports take the descriptions in the same order. */
static void shutdown_describe(struct shard_data *data)
{
    struct shard_data_stop *stop = data->stop;
    stop->_closed_dirs |= stop->_dirs;
    data->report.manifest.length = 0;
    LIST_EACH(link, &data->in_order)
    if (PARTITION_OF(link)->log != NULL && (stop->_closed_dirs & log_dirs_bit(PARTITION_OF(link)->_dir)) != 0)
        shard_describe_partition(data, PARTITION_OF(link));
}

/* True: another turn, then the next step. */
static bool run_step(struct shard_data *data)
{
    struct shard_data_stop *stop = data->stop;
    switch (stop->_step) {
    case SHARD_STOP_BEGIN:
        stop->_next = data->in_order.next;
        stop->_together = is_many(data);
        stop->_step = stop->_together ? SHARD_STOP_WRITE : SHARD_STOP_EACH;
        return true;
    case SHARD_STOP_WRITE:
        if (walk(data, write_partition)) {
            flush_directories(data);
            stop->_step = SHARD_STOP_EACH;
        }
        return true;
    case SHARD_STOP_EACH:
        if (walk(data, stop_partition))
            stop->_step = SHARD_STOP_END;
        return true;
    case SHARD_STOP_END:
        break;
    }
    if (stop->_together || stop->err == ERR_NO_SPACE)
        flush_directories(data);
    if (stop->err == ERR_OK)
        note(data, journals_clear(data, stop->_dirs));
    if (stop->err == ERR_OK)
        shutdown_describe(data);
    stop->_step = SHARD_STOP_BEGIN;
    bool is_early = stop->_is_early;
    shard_data_report(data, is_early ? NULL : reported);
    return is_early;
}

/* Sets the directories for the next run of the steps. False: a directory is stalled, and no other one is ready. */
static bool shutdown_choose_dirs(struct shard_data *data)
{
    struct shard_data_stop *stop = data->stop;
    stop->_is_early = stop->may_close_early && stop->err == ERR_OK && log_dirs_stalled(data->context.dirs) != 0 &&
                      data->stalled.is_probed;
    stop->_dirs = stop->_is_early ? shutdown_quiet_dirs(data) & ~stop->_closed_dirs : 0;
    for (int dir = 0; dir < log_dirs_count(data->context.dirs); dir++)
        if (log_dirs_is_offline(data->context.dirs, dir))
            stop->_dirs &= ~log_dirs_bit(dir);
    if (stop->_dirs != 0)
        return true;
    stop->_is_early = false;
    stop->_dirs = ~stop->_closed_dirs;
    return !stalled_dirs_delay_shutdown(data);
}

static bool shutdown_may_step(struct shard_data *data)
{
    const struct shard_data_stop *stop = data->stop;
    if (stop->_is_early ? (stop->_dirs & ~shutdown_quiet_dirs(data)) != 0 : !is_quiet(data))
        return false;
    return stop->_step != SHARD_STOP_BEGIN || log_dirs_recheck_space(data->context.dirs, io_fs(data->io));
}

void shutdown_fire(struct io_timer *timer)
{
    struct shard_data *data = CONTAINER_OF(timer, struct shard_data, stop_timer);
    struct shard_data_stop *stop = data->stop;
    int64_t again_ns = io_now_ns(data->io);
    if (stop->_step == SHARD_STOP_BEGIN && !shutdown_choose_dirs(data))
        again_ns += STALLED_AGAIN_NS;
    else if (!shutdown_may_step(data))
        again_ns += LOOK_AGAIN_NS;
    else if (!run_step(data))
        return;
    (void)!io_timer_start(data->io, timer, again_ns);
}

bool shard_data_is_stopping(const struct shard_data *data)
{
    return data->stop != NULL;
}

void shard_data_resign(struct shard_data *data)
{
    data->context.resigned = true;
    stalled_dirs_begin_shutdown(data);
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link) {
        if (partition->replicas != NULL)
            partition_resign(partition);
        else /* its checkpoint may never be written */
            partition_fail_deletions(partition, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
}

void shard_data_stop(struct shard_data *data, struct shard_data_stop *stop)
{
    ASSERT(data->stop == NULL);
    stop->err = ERR_OK;
    stop->_step = SHARD_STOP_BEGIN;
    stop->_closed_dirs = 0;
    data->stop = stop;
    data->context.is_stopping = true;
    io_timer_stop(data->io, &data->retention_timer);
    io_timer_stop(data->io, &data->checkpoint_timer);
    io_timer_stop(data->io, &data->sweep.timer);
    io_timer_stop(data->io, &data->producer_timer);
    io_timer_stop(data->io, &data->tick_timer);
    io_timer_stop(data->io, &data->deleting_timer);
    io_timer_stop(data->io, &data->context.flush.timer);
    io_timer_stop(data->io, &data->watermark_timer);
    io_timer_stop(data->io, &data->holes.timer);
    cleaner_stop(data);
    moves_stop(data);
    journals_forgo(data);
    (void)!io_timer_start(data->io, &data->stop_timer, io_now_ns(data->io));
}
