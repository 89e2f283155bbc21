/* Keeps a stalled log directory (log_dirs_is_stalled) from holding up the shard's metadata and its shutdown.
 *
 * An image is applied when the directories of its replicas have been created or renamed, and when the checkpoints no
 * longer name the deleted ones. In a stalled directory these steps are deferred: they finish when they can. Until then
 * the directory remains stalled for all shards. So no replica is created in it that could meet the old name or the old
 * offsets, and one that is created elsewhere is marked as the newer copy, in case a start finds both. */
#include "core/shard/internal.h"

enum { CHECK_NS = 500000000, RENAMES_MAX = 2 };

static struct partition_task *task_of(struct list *link)
{
    return CONTAINER_OF(link, struct partition_task, awaited);
}

/* Without memory for the timer the image waits for the drive. */
static void stalled_dirs_check_at(struct shard_data *data, int64_t deadline_ns)
{
    struct io_timer *timer = &data->stalled.timer;
    if (!io_timer_running(timer) || timer->deadline_ns > deadline_ns)
        (void)!io_timer_start(data->io, timer, deadline_ns);
}

void stalled_dirs_await(struct shard_data *data, struct partition_task *task, struct shard_data_apply *apply)
{
    bool is_stalled = log_dirs_is_stalled(data->context.dirs, task->partition->_dir);
    task->apply = apply;
    apply->_pending++;
    list_push_back(&data->stalled.awaited, &task->awaited);
    if (log_dirs_count(data->context.dirs) > 1)
        stalled_dirs_check_at(data, io_now_ns(data->io) + (is_stalled ? 0 : CHECK_NS));
}

void stalled_dirs_fire(struct io_timer *timer)
{
    struct shard_data *data = CONTAINER_OF(timer, struct shard_data, stalled.timer);
    struct shard_data_apply *apply = NULL;
    int deferred_count = 0;
    bool has_queued_deletion = false;
    LIST_EACH (link, &data->stalled.awaited) {
        struct partition_task *task = task_of(link);
        has_queued_deletion |= task->partition->_shard.retire_waits;
        if (!log_dirs_is_stalled(data->context.dirs, task->partition->_dir))
            continue;
        log_dirs_defer(data->context.dirs, task->partition->_dir, 1);
        list_remove(link);
        apply = task->apply;
        task->apply = NULL;
        task->is_deferred = true;
        deferred_count++;
    }
    bool closes_connections = data->context.resigned && data->stop == NULL;
    if (closes_connections) /* a request may be waiting for the drive */
        (void)stalled_dirs_delay_shutdown(data);
    if (!list_empty(&data->stalled.awaited) || closes_connections)
        stalled_dirs_check_at(data, io_now_ns(data->io) + CHECK_NS);
    if (has_queued_deletion) /* it waits for a job of its log; the checkpoint shows whether the drive is the reason */
        shard_data_checkpoint(data);
    while (deferred_count-- > 0)
        shard_data_apply_part_done(data, apply);
}

void stalled_dirs_task_done(struct shard_data *data, struct partition_task *task)
{
    struct shard_data_apply *apply = task->apply;
    if (task->is_deferred)
        log_dirs_defer(data->context.dirs, task->partition->_dir, -1);
    task->is_deferred = false;
    task->apply = NULL;
    if (apply == NULL)
        return;
    list_remove(&task->awaited);
    shard_data_apply_part_done(data, apply);
}

void stalled_dirs_start_rename(struct shard_data *data, struct partition_task *task)
{
    int *count = &data->stalled.rename_counts[task->partition->_dir];
    if (*count >= RENAMES_MAX && log_dirs_count(data->context.dirs) > 1) {
        list_push_back(&data->stalled.renames, &task->link);
        return;
    }
    ++*count;
    io_job_start(data->io, &task->job);
}

void stalled_dirs_rename_done(struct shard_data *data, int dir)
{
    data->stalled.rename_counts[dir]--;
    LIST_EACH_ENTRY (struct partition_task, task, &data->stalled.renames, link) {
        if (task->partition->_dir != dir)
            continue;
        list_remove(&task->link);
        stalled_dirs_start_rename(data, task);
        return;
    }
}

void stalled_dirs_defer_checkpoints(struct shard_data *data)
{
    for (int dir = 0; dir < log_dirs_count(data->context.dirs); dir++) {
        if ((data->stalled.deferred_dirs & log_dirs_bit(dir)) != 0 || !checkpoint_is_owed(data, dir) ||
            !log_dirs_is_stalled(data->context.dirs, dir))
            continue;
        data->stalled.deferred_dirs |= log_dirs_bit(dir);
        log_dirs_defer(data->context.dirs, dir, 1);
        shard_data_checkpoint_later(data);
    }
}

/* During a shutdown no replica is created any more. */
void stalled_dirs_checkpoint_ended(struct shard_data *data)
{
    for (int dir = 0; dir < log_dirs_count(data->context.dirs); dir++) {
        if ((data->stalled.deferred_dirs & log_dirs_bit(dir)) == 0 ||
            (checkpoint_is_owed(data, dir) && data->stop == NULL))
            continue;
        data->stalled.deferred_dirs &= ~log_dirs_bit(dir);
        log_dirs_defer(data->context.dirs, dir, -1);
    }
    if (data->stalled.deferred_dirs != 0)
        shard_data_checkpoint_later(data);
}

void stalled_dirs_begin_shutdown(struct shard_data *data)
{
    if (log_dirs_count(data->context.dirs) > 1)
        stalled_dirs_check_at(data, io_now_ns(data->io) + CHECK_NS);
}

bool stalled_dirs_delay_shutdown(struct shard_data *data)
{
    struct log_dirs *dirs = data->context.dirs;
    if (log_dirs_count(dirs) > 1 && !data->stalled.is_probed && !data->report.is_running) {
        data->stalled.is_probed = true;
        shard_data_probe_dirs(data);
    }
    if (log_dirs_stalled(dirs) == 0)
        return false;
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link) {
        if (partition->state == PARTITION_ONLINE && !log_dirs_is_stalled(dirs, partition->_dir) &&
            !log_is_busy(partition->log) && log_has_unflushed(partition->log))
            log_flush(partition->log);
    }
    shard_data_checkpoint(data);
    return true;
}
