/* Flushing what nobody waits for (acks 0 and 1, level `os`): by time, bytes and messages, a few partitions at once, so
 * that the rate of flushes follows the device and not the number of partitions.
 *
 * A partition with bytes that are not durable is in one of three lists of its shard: `unflushed`, by age, of which only
 * the oldest are looked at; `short_interval`, whose flush.ms is below the broker's interval, looked at one by one; or
 * `flushing`.
 *
 * Under an even load all partitions would reach their deadline together. So if n of them wait, the oldest is flushed
 * early every n-th part of the interval. Each is then still flushed once per interval (docs/decisions/phases.md). */
#include "core/partition/internal.h"

/* At a turn a few only: who shares the core with the workers waits for all that were started with it. */
enum { FLUSHES_MAX = 16, AT_A_TURN = 4, TURN_NS = 2500000, MS = 1000000 };

static bool is_due_by_size(const struct partition *partition)
{
    int64_t records = log_end_offset(partition->log) - log_durable_offset(partition->log);
    return records >= partition->config->flush_messages ||
           partition->_flush.dirty_bytes >= (uint64_t)partition->_context->config->ringmain_flush_interval_bytes;
}

/* INT64_MAX - small would overflow: limits of centuries are cut. */
static int64_t flush_interval_ns(const struct partition *partition)
{
    enum { YEAR_MS = 1471228928 };
    int64_t wait_ms = partition->_context->config->ringmain_flush_interval_ms;
    if (partition->config->flush_ms < wait_ms)
        wait_ms = partition->config->flush_ms;
    return (MIN(wait_ms, YEAR_MS)) * MS;
}

static int64_t deadline_ns(const struct partition *partition)
{
    return partition->_flush.dirty_since_ns + flush_interval_ns(partition);
}

/* After a quarter to a half of the interval, so that the shards begin at different times. */
static int64_t flush_earliest_ns(const struct partition *partition)
{
    const struct io *io = partition->_context->io;
    int64_t quarter_ns = flush_interval_ns(partition) / 4;
    return partition->_flush.dirty_since_ns + quarter_ns + quarter_ns / io_shard_count(io) * io_shard(io);
}

static void flush_log(struct partition *partition)
{
    if (partition->_flush.started_ns == 0 && log_durable_offset(partition->log) < log_end_offset(partition->log))
        partition->_flush.started_ns = io_recent_ns(partition->_context->io);
    log_commit(partition->log);
}

void partition_flush(struct partition *partition)
{
    log_await(partition->log);
    flush_log(partition);
}

bool partition_needs_flush(const struct partition *partition)
{
    return partition->config->durability == CONFIG_DURABILITY_FLUSHED ||
           log_durable_offset(partition->log) < partition->_flush.required_offset;
}

void partition_require_flush(struct partition *partition, int64_t end_offset)
{
    if (end_offset > partition->_flush.required_offset)
        partition->_flush.required_offset = end_offset;
}

static bool is_hasty(const struct partition *partition)
{
    return partition->config->flush_ms < partition->_context->config->ringmain_flush_interval_ms;
}

static void leave(struct partition *partition)
{
    if (partition->_flush.is_running)
        partition->_context->flush.flushing_count--;
    partition->_flush.is_running = false;
    list_remove(&partition->_flush.link);
}

/* One whose flush is over, with newer bytes, comes back among the youngest: later by as long as the flush took. */
static void enter(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    leave(partition);
    list_push_back(is_hasty(partition) ? &context->flush.short_interval : &context->flush.unflushed,
                   &partition->_flush.link);
}

/* Without memory for the timer: the checkpoints flush too. */
static void arm(struct partition_context *context, int64_t at_ns)
{
    if (!context->is_stopping && (!io_timer_running(&context->flush.timer) || context->flush.timer.deadline_ns > at_ns))
        (void)!io_timer_start(context->io, &context->flush.timer, at_ns);
}


static void flush_now(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    leave(partition);
    list_push_back(&context->flush.flushing, &partition->_flush.link);
    context->flush.flushing_count++;
    partition->_flush.is_running = true;
    partition->_flush.dirty_since_ns = io_now_ns(context->io);
    partition->_flush.dirty_bytes = 0;
    flush_log(partition);
    if (log_is_flushing(partition->log))
        return;
    leave(partition); /* the journal has the bytes, or the log is sealed or being deleted */
    if (partition->replica_count > 1) { /* stalled_disk.c looks for replicas in these lists */
        enter(partition);
        arm(context, deadline_ns(partition));
    }
}

void partition_flush_later(struct partition *partition, uint64_t bytes)
{
    struct partition_context *context = partition->_context;
    if (bytes == 0 || partition->state != PARTITION_ONLINE)
        return;
    partition->_flush.dirty_bytes += bytes;
    if (list_empty(&partition->_flush.link)) {
        partition->_flush.dirty_since_ns = io_now_ns(context->io);
        enter(partition);
        arm(context, is_hasty(partition) ? deadline_ns(partition) : flush_earliest_ns(partition));
    }
    if (is_due_by_size(partition))
        flush_now(partition);
}

void partition_flush_configured(struct partition *partition)
{
    if (list_empty(&partition->_flush.link) || partition->state != PARTITION_ONLINE)
        return;
    if (!partition->_flush.is_running)
        enter(partition);
    arm(partition->_context, deadline_ns(partition));
    if (is_due_by_size(partition))
        flush_now(partition);
}

void partition_flush_forget(struct partition *partition)
{
    leave(partition);
    partition->_flush.dirty_bytes = 0;
    partition->_flush.started_ns = 0;
}

void partition_flushed(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (partition->_flush.started_ns > 0) {
        int64_t took_ns = io_now_ns(context->io) - log_report_delay_ns(partition->log) - partition->_flush.started_ns;
        metrics_time(context->metrics, METRIC_TIME_FLUSH, MAX(took_ns, 0));
        partition->_flush.started_ns = log_is_flushing(partition->log) ? io_now_ns(context->io) : 0;
    }
    if (log_durable_offset(partition->log) == log_end_offset(partition->log)) {
        partition_flush_forget(partition);
    } else if (partition->_flush.is_running && !log_is_flushing(partition->log)) {
        enter(partition);
        arm(context, deadline_ns(partition));
    }
}

/* False: it has to wait, for its time or for others. `left`: how many more may start now. */
static bool visit(struct partition *partition, int64_t now_ns, int *left)
{
    if (partition->state != PARTITION_ONLINE || log_durable_offset(partition->log) == log_end_offset(partition->log)) {
        partition_flush_forget(partition);
        return true;
    }
    if (deadline_ns(partition) > now_ns || *left <= 0)
        return false;
    flush_now(partition);
    --*left;
    return true;
}

/* The list may be long, so it is counted twice per interval. */
static int flush_waiting_count(struct partition_context *context, int64_t now_ns, int64_t interval_ns)
{
    if (context->flush.waiting_count > 0 && now_ns - context->flush.counted_ns < interval_ns / 2)
        return context->flush.waiting_count;
    context->flush.counted_ns = now_ns;
    context->flush.waiting_count = 0;
    LIST_EACH(link, &context->flush.unflushed)
    context->flush.waiting_count += CONTAINER_OF(link, struct partition, _flush.link)->_flush.started_ns == 0;
    return context->flush.waiting_count;
}

/* For the oldest partition of `unflushed`. Returns when it is to be looked at again, or 0 if its flush has begun. */
static int64_t flush_early(struct partition *partition, int64_t now_ns, int *left)
{
    struct partition_context *context = partition->_context;
    int64_t interval_ns = flush_interval_ns(partition), turn_ns = context->flush.turn_ns;
    if (now_ns < flush_earliest_ns(partition))
        return flush_earliest_ns(partition);
    int count = flush_waiting_count(context, now_ns, interval_ns);
    if (count < 2 || turn_ns >= deadline_ns(partition))
        return deadline_ns(partition);
    if (turn_ns > now_ns || *left <= 0)
        return MAX(turn_ns, now_ns);
    context->flush.turn_ns = (turn_ns > now_ns - 2 * TURN_NS ? turn_ns : now_ns) + interval_ns / count;
    flush_now(partition);
    --*left;
    return 0;
}

void flush_fire(struct io_timer *timer)
{
    struct partition_context *context = CONTAINER_OF(timer, struct partition_context, flush.timer);
    int64_t now_ns = io_now_ns(context->io), next_ns = INT64_MAX;
    int room = FLUSHES_MAX - context->flush.flushing_count, left = MIN(room, AT_A_TURN);
    LIST_EACH_ENTRY (struct partition, partition, &context->flush.short_interval, _flush.link)
        if (!visit(partition, now_ns, &left) && deadline_ns(partition) < next_ns)
            next_ns = deadline_ns(partition);
    LIST_EACH_ENTRY (struct partition, partition, &context->flush.unflushed, _flush.link) {
        if (visit(partition, now_ns, &left))
            continue;
        int64_t again_ns = flush_early(partition, now_ns, &left);
        if (again_ns == 0)
            continue;
        next_ns = MIN(again_ns, next_ns);
        break; /* the others are younger */
    }
    if (next_ns != INT64_MAX)
        arm(context, MAX(next_ns, now_ns + TURN_NS));
}
