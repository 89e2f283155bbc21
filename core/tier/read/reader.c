/* A shard's reader: its periodic work, which runs only while it has something cached or waiting, and the quota. */
#include "core/tier/read/internal.h"

#define TICK_NS        (NS_PER_SECOND / 5)
#define STREAM_IDLE_NS (10 * NS_PER_SECOND)
#define QUOTA_BURST_NS (NS_PER_SECOND / 10)

_Static_assert((int)REMOTE_POOL_COUNT == (int)NODE_REMOTE_POOLS, "the broker has a limit for each pool");

static void remote_reader_run(struct io_hook *hook);
static void remote_reader_fire(struct io_timer *timer);

enum err remote_reader_open(struct shard_data *data, struct remote_fetch_quota *quota)
{
    struct partition_context *context = shard_data_context(data);
    struct remote_reader *reader = MEM_NEW(context->mem, struct remote_reader);
    if (reader == NULL)
        return ERR_NO_MEMORY;
    *reader = (struct remote_reader){
        .base = {.read = remote_fetch_read, .load_history = remote_history_load, .release = remote_fetch_release},
        .data = data,
        .context = context,
        .quota = quota,
        .timer.fire = remote_reader_fire,
        .check.run = remote_cache_check,
        .hook.run = remote_reader_run};
    map_init(&reader->by_id, context->mem);
    list_init(&reader->segments);
    list_init(&reader->streams);
    list_init(&reader->finds);
    for (int i = 0; i < REMOTE_POOL_COUNT; i++) {
        reader->pools[i].bytes.limit = &context->limits->remote_cache[i];
        list_init(&reader->pools[i].queued);
        list_init(&reader->pools[i].loading);
        list_init(&reader->pools[i].idle);
    }
    io_check_start(context->io, &reader->check);
    context->reader = &reader->base;
    return ERR_OK;
}

void remote_reader_close(struct shard_data *data)
{
    struct partition_context *context = shard_data_context(data);
    if (context->reader == NULL)
        return;
    struct remote_reader *reader = remote_reader_of(context->reader);
    ASSERT(list_empty(&reader->finds) && !reader->local.is_running);
    remote_fetch_forget_streams(reader, INT64_MAX);
    remote_cache_clear(reader);
    map_fini(&reader->by_id);
    io_timer_stop(context->io, &reader->timer);
    io_hook_stop(&reader->hook);
    io_check_stop(&reader->check);
    context->reader = NULL;
    MEM_DELETE(context->mem, reader);
}

void remote_reader_schedule(struct remote_reader *reader)
{
    io_at_turn_end(reader->context->io, &reader->hook);
}

enum err remote_reader_sleep(struct remote_reader *reader)
{
    reader->has_sleepers = true;
    if (!io_timer_running(&reader->timer))
        remote_reader_schedule(reader);
    return ERR_AGAIN;
}

void remote_reader_wake(struct partition *partition)
{
    wait_queue_move(&partition->waits);
    if (partition->replicas != NULL && partition->isr_count < partition->replica_count)
        partition_followers_move(partition);
}

void remote_reader_wake_all(struct remote_reader *reader)
{
    reader->has_sleepers = false;
    LIST_EACH_ENTRY (struct partition, partition, shard_data_partitions(reader->data), _shard.link)
        if (partition->log != NULL && log_start_offset(partition->log) < log_local_start_offset(partition->log))
            remote_reader_wake(partition);
}

static void remote_reader_fire(struct io_timer *timer)
{
    remote_reader_schedule(CONTAINER_OF(timer, struct remote_reader, timer));
}

static void remote_reader_run(struct io_hook *hook)
{
    struct remote_reader *reader = CONTAINER_OF(hook, struct remote_reader, hook);
    struct io *io = reader->context->io;
    int64_t now_ns = io_now_ns(io);
    if (now_ns >= reader->tick_ns) {
        reader->tick_ns = now_ns + TICK_NS;
        if (reader->has_sleepers)
            remote_reader_wake_all(reader);
        remote_fetch_forget_streams(reader, now_ns - STREAM_IDLE_NS);
        remote_cache_expire(reader);
    }
    remote_find_resume_all(reader);
    remote_cache_start_queued(reader);
    if (list_empty(&reader->segments) && list_empty(&reader->streams) && list_empty(&reader->finds) &&
        !reader->has_sleepers)
        return;
    int64_t wait_ns = reader->pools[REMOTE_POOL_RANGES].queued_count > 0 ? remote_quota_wait_ns(reader) : 0;
    int64_t due_ns = wait_ns > 0 && wait_ns < reader->tick_ns - now_ns ? now_ns + wait_ns : reader->tick_ns;
    if (io_timer_start(io, &reader->timer, due_ns) != ERR_OK)
        remote_reader_schedule(reader);
}

/* A segment above the offset is no substitute: the reader would skip records without an error. */
enum err remote_reader_span(struct remote_reader *reader, const struct partition *partition, int64_t offset,
                            struct catalog_span *span)
{
    bool has_epochs = remote_log_complete_epochs(partition);
    *span = remote_log_span_from(partition, offset);
    if (!has_epochs)
        return remote_reader_sleep(reader);
    if (span->segment != NULL && span->segment->start_offset <= offset)
        return ERR_OK;
    return remote_log_is_current(partition, 0) ? ERR_NOT_FOUND : remote_reader_sleep(reader);
}

/* ---- the quota --------------------------------------------------------------------------------------------------- */

/* Each download delays the next one by its size divided by the rate. A change of the rate resets that delay. */
int64_t remote_quota_wait_ns(struct remote_reader *reader)
{
    int64_t rate = reader->context->config->remote_log_manager_fetch_max_bytes_per_second;
    if (rate == INT64_MAX)
        return 0;
    if (atomic_exchange(&reader->quota->_rate, rate) != rate)
        atomic_store(&reader->quota->_next_ns, 0);
    int64_t wait_ns = atomic_load(&reader->quota->_next_ns) - io_now_ns(reader->context->io);
    return MAX(wait_ns, 0);
}

void remote_quota_count(struct remote_reader *reader, size_t bytes)
{
    int64_t rate = reader->context->config->remote_log_manager_fetch_max_bytes_per_second;
    if (rate == INT64_MAX)
        return;
    int64_t cost_ns = (int64_t)MIN(bytes, 1 << 27) * NS_PER_SECOND / rate;
    int64_t least_ns = io_now_ns(reader->context->io) - QUOTA_BURST_NS, next_ns = atomic_load(&reader->quota->_next_ns);
    while (!atomic_compare_exchange_weak(&reader->quota->_next_ns, &next_ns, (MAX(next_ns, least_ns)) + cost_ns))
        continue;
}
