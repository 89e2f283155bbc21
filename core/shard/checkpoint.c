/* Shortens recovery after a crash. At each checkpoint interval the shard sweeps over its partitions and, for those that
 * have grown, writes the offset index, the transaction index and a producer snapshot. That takes several fsyncs for
 * each, so all but the first few are spread over the interval. A partition that grows fast does not wait for the sweep.
 *
 * Recovery replays the log from the newest producer snapshot that is not above the recovery point. */
#include "core/log/log_phase.h"
#include "core/log/log_retain.h"
#include "core/log/log_tiered.h"
#include "core/partition/local_start.h"
#include "core/shard/internal.h"
#include "io/base/coverage_mark.h"
#include "io/base/duration.h"

enum { AT_ONCE = 16, GROWN_BYTES = 64 << 20, JOBS_MAX = 2 };
enum { NODE_AT_ONCE = 32, NODE_PAUSE_MAX_NS = 10000000 }; /* for the sweeps of all shards together */

static bool snapshot_is_usable(const struct partition *partition)
{
    return partition->_snapshots.newest <= partition->_checkpoint.recovery_point;
}

/* False: it has not grown since the last sweep. */
static bool checkpoint_partition(struct shard_data *data, struct partition *partition)
{
    if (partition->state != PARTITION_ONLINE || log_dirs_is_stalled(data->context.dirs, partition->_dir))
        return false;
    bool has_grown = log_end_offset(partition->log) != partition->_snapshots.newest;
    log_flush_unjournaled(partition->log); /* only an fsync advances the recovery point */
    /* The remaining space is for the metadata. These files only speed up a start, unless uploaded segments wait for
     * them. */
    if (log_dirs_is_exhausted(data->context.dirs, partition->_dir) &&
        log_expendable_end(partition->log) == log_local_start_offset(partition->log))
        return false;
    log_checkpoint_index(partition->log);
    log_save_aborted(partition->log);
    if (snapshot_is_usable(partition)) /* or the only usable one is deleted, and recovery reads the whole log */
        snapshot_checkpoint(partition);
    return has_grown;
}

static bool has_grown_much(const struct partition *partition)
{
    int64_t limit = MIN(partition->config->segment_bytes, GROWN_BYTES);
    return log_grown_bytes(partition->log) >= log_phase_limit_bytes(partition->log, limit);
}

void checkpoint_log_moved(struct partition *partition)
{
    struct shard_data *data = shard_of(partition);
    if (partition->state != PARTITION_ONLINE || partition->_shard.is_copy || data->stop != NULL)
        return;
    if (!snapshot_is_usable(partition)) {
        if (!io_timer_running(&data->watermark_timer) &&
            log_recovery_point(partition->log) >= partition->_snapshots.newest)
            shard_data_checkpoint_at_leisure(data);
    } else if (has_grown_much(partition) && data->context.jobs < JOBS_MAX && !data->report.is_running &&
               snapshot_can_begin(partition)) {
        checkpoint_partition(data, partition);
    }
}

/* Without memory for the timer, the next checkpoint continues this sweep. */
static void checkpoint_sweep(struct shard_data *data, int count, int64_t pause_ns)
{
    while (count > 0 && data->sweep.next != &data->in_order) {
        struct partition *partition = PARTITION_OF(data->sweep.next);
        data->sweep.next = data->sweep.next->next;
        count -= checkpoint_partition(data, partition);
    }
    if (data->sweep.next != &data->in_order)
        (void)!io_timer_start(data->io, &data->sweep.timer, io_now_ns(data->io) + pause_ns);
}

static void checkpoint_sweep_fire(struct io_timer *timer)
{
    struct shard_data *data = CONTAINER_OF(timer, struct shard_data, sweep.timer);
    checkpoint_sweep(data, 1, data->sweep.pause_ns);
}

/* All shards begin at the same instant, so they share the first few partitions, and then take turns. */
void checkpoint_begin_sweep(struct shard_data *data, int64_t interval_ms)
{
    int shard_count = io_shard_count(data->io) > 2 ? io_shard_count(data->io) - 1 : 2;
    int64_t pause_ns = interval_ms * NS_PER_MS / 4 * 3 / ((int64_t)data->partitions.count + 1);
    int64_t most_ns = (int64_t)NODE_PAUSE_MAX_NS * shard_count;
    data->sweep.pause_ns = MIN(pause_ns, most_ns);
    data->sweep.timer.fire = checkpoint_sweep_fire;
    if (data->sweep.next == NULL || data->sweep.next == &data->in_order)
        data->sweep.next = data->in_order.next;
    checkpoint_sweep(data, NODE_AT_ONCE / shard_count, data->sweep.pause_ns * (io_shard(data->io) + 1) / shard_count);
}

/* ---- log start offsets ------------------------------------------------------------------------------------------- */

void checkpoint_note_starts(struct shard_data *data)
{
    if (data->stop != NULL) /* deleting the segments of a tiered log can start an fsync */
        return;
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link) {
        if (partition->state != PARTITION_ONLINE)
            continue;
        if (!checkpoint_is_written(data, partition->_dir) || !move_is_checkpointed(partition))
            COVERAGE_MARK(log_start_offset_was_not_saved);
        else if (log_saved_start(partition->log) && !partition->leads)
            data->context.listener->role_changed(partition); /* its next fetch reports the offset */
    }
}

/* A log that restarts has a lower offset in the checkpoint on purpose. */
void checkpoint_pursue_starts(struct shard_data *data)
{
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link) {
        if (data->stop != NULL || data->report.is_running)
            return;
        if (partition->state != PARTITION_ONLINE || follow_restarts(partition) ||
            partition_durable_start(partition) == partition_log_start(partition))
            continue;
        if (checkpoint_is_written(data, partition->_dir))
            partition_save_start(partition);
        if (!data->report.is_running)
            shard_data_checkpoint_later(data);
    }
}

/* ---- local retention of tiered partitions ------------------------------------------------------------------------ */

/* Where a replay would begin after a crash or a truncation, given that the checkpoint files have just been written.
 * A truncation may remove a snapshot above the high watermark, and the one before it needs the records in between. */
static int64_t checkpoint_replay_offset(const struct partition *partition)
{
    int64_t point = log_recovery_point(partition->log);
    point = MIN(point, partition->_checkpoint.recovery_point);
    point = MIN(point, partition->high_watermark);
    if (partition->_snapshots.newest <= point)
        return partition->_snapshots.newest;
    return partition->_snapshots.previous <= point ? partition->_snapshots.previous : 0;
}

/* Asks for a producer snapshot beyond the expendable segments, and for a recovery point beyond that snapshot. */
static void checkpoint_prepare_drop(struct shard_data *data, struct partition *partition)
{
    int64_t end_offset = log_expendable_end(partition->log);
    if (data->stop != NULL || end_offset == log_local_start_offset(partition->log))
        return;
    if (partition->_snapshots.newest < end_offset && data->context.jobs < AT_ONCE)
        checkpoint_partition(data, partition);
    bool is_writing_snapshot =
        permit_is_held(&partition->permits, PERMIT_SNAPSHOT) || permit_is_held(&partition->permits, PERMIT_LOCAL_START);
    if (is_writing_snapshot || log_recovery_point(partition->log) < partition->_snapshots.newest) {
        log_flush(partition->log);
        log_save_aborted(partition->log);
    }
    data->report.drops_local = true;
    shard_data_checkpoint_at_leisure(data);
}

void shard_data_drop_local(struct partition *partition, int64_t offset)
{
    if (partition->state != PARTITION_ONLINE)
        return;
    log_mark_expendable(partition->log, MIN(offset, partition->high_watermark));
    checkpoint_prepare_drop(shard_of(partition), partition);
}

void checkpoint_written(struct shard_data *data)
{
    if (!data->report.drops_local || data->stop != NULL)
        return;
    data->report.drops_local = false;
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link) {
        if (partition->state != PARTITION_ONLINE || !partition->config->remote_storage_enable)
            continue;
        if (checkpoint_is_written(data, partition->_dir))
            local_start_advance(partition, checkpoint_replay_offset(partition));
        checkpoint_prepare_drop(data, partition);
    }
}

void checkpoint_forget(struct partition *partition)
{
    if (shard_of(partition)->sweep.next == &partition->_shard.link)
        shard_of(partition)->sweep.next = partition->_shard.link.next;
}
