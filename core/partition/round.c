/* The round that each checkpoint makes over a shard's partitions, so that a start after a crash has less to read:
 * index, aborted transactions and producers are written down. That is several flushes for each partition that has
 * grown. The first few get them at once, the others one by one: thousands together would have device and slow lane for
 * seconds. A partition that grows fast does not wait for the round.
 *
 * A start reads what follows the newest snapshot that is not above the recovery point. */
#include "core/partition/shard_data_internal.h"

enum { AT_ONCE = 16, PAUSE_MAX_NS = 20000000, GROWN_BYTES = 64 << 20, JOBS_MAX = 2 };

static bool snapshot_is_usable(const struct partition *partition)
{
    return partition->_snapshot_offset <= partition->_told_point;
}

/* False: it has not grown since the last round. */
static bool write_down(struct shard_data *data, struct partition *partition)
{
    if (partition->state != PARTITION_ONLINE)
        return false;
    bool has_grown = log_end_offset(partition->log) != partition->_snapshot_offset;
    log_flush_unjournaled(partition->log); /* the recovery point moves by flushing */
    if (log_dirs_is_exhausted(data->options.dirs, partition->_dir))
        return false; /* the rest spares a start some work, and what is left is for the metadata */
    log_checkpoint_index(partition->log);
    log_save_aborted(partition->log);
    if (snapshot_is_usable(partition)) /* else the one that is would go, and a start would read all of the log */
        snapshot_checkpoint(data, partition);
    return has_grown;
}

static bool has_grown_much(const struct partition *partition)
{
    int64_t grown = log_grown_bytes(partition->log);
    return grown >= GROWN_BYTES || grown >= partition->config->segment_bytes;
}

void round_log_moved(struct partition *partition)
{
    struct shard_data *data = partition->_data;
    if (partition->state != PARTITION_ONLINE || partition->_is_copy || data->stop != NULL)
        return;
    if (!snapshot_is_usable(partition)) {
        if (!io_timer_running(&data->watermark_timer) &&
            log_recovery_point(partition->log) >= partition->_snapshot_offset)
            shard_data_checkpoint_at_leisure(data);
    } else if (has_grown_much(partition) && data->jobs < JOBS_MAX && !data->reporting &&
               snapshot_can_begin(partition)) {
        write_down(data, partition);
    }
}

/* Without memory for the timer the next checkpoint goes on where this one is. */
static void go_on(struct shard_data *data, int count)
{
    while (count > 0 && data->round_next != &data->in_order) {
        struct partition *partition = PARTITION_OF(data->round_next);
        data->round_next = data->round_next->next;
        count -= write_down(data, partition);
    }
    if (data->round_next != &data->in_order)
        (void)!io_timer_start(data->io, &data->round_timer, io_now_ns(data->io) + data->round_pause_ns);
}

static void pause_is_over(struct io_timer *timer)
{
    go_on(CONTAINER_OF(timer, struct shard_data, round_timer), 1);
}

void round_begin(struct shard_data *data, int64_t interval_ms)
{
    int64_t pause_ns = interval_ms * 1000000 / 4 * 3 / ((int64_t)data->partitions.count + 1);
    data->round_pause_ns = pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS;
    data->round_timer.fire = pause_is_over;
    if (data->round_next == NULL || data->round_next == &data->in_order)
        data->round_next = data->in_order.next;
    go_on(data, AT_ONCE);
}

void round_forget(struct partition *partition)
{
    if (partition->_data->round_next == &partition->_in_shard)
        partition->_data->round_next = partition->_in_shard.next;
}
