#include "replication/cluster/watchdog.h"

#include "core/controller/partition_change.h"
#include "core/partition/context.h"
#include "core/partition/leader/stalled_disk.h"
#include "core/shard/shard_data.h"
#include "io/reactor/cutoff.h"
#include "io/reactor/diag.h"

/* For how long the value has stood still while `is_due` held. */
static int64_t watchdog_note(struct watchdog_signal *signal, int64_t value, bool is_due, int64_t interval_ms)
{
    signal->unchanged_ms = is_due && value == signal->value ? signal->unchanged_ms + interval_ms : 0;
    signal->value = value;
    return signal->unchanged_ms;
}

/* For how long a write may be blocked. 0: for ever. */
static int64_t watchdog_write_limit_ms(struct watchdog *watchdog, const struct image *image)
{
    int64_t limit_ms = stalled_disk_limit_ms(image->config);
    if (image->offset != watchdog->_image_offset)
        watchdog->_risks_unclean_election = controller_fencing_risks_unclean_election(image, image->node_id);
    watchdog->_image_offset = image->offset;
    if (limit_ms > 0 && watchdog->_risks_unclean_election)
        return MAX(limit_ms, image->config->broker_session_timeout_ms);
    return limit_ms;
}

/* NULL: nothing is stalled. */
static const char *watchdog_find_stall(struct watchdog *watchdog, const struct cluster_node *node, int64_t interval_ms)
{
    const struct broker_config *config = metadata_latest(node->metadata)->config;
    const struct quorum *quorum = metadata_quorum(node->metadata);
    int64_t write_limit_ms = watchdog_write_limit_ms(watchdog, metadata_latest(node->metadata));
    const char *reason = NULL;
    int64_t committed = quorum_committed_offset(quorum);
    bool is_due = quorum_end_offset(quorum) > committed + 1 || quorum_lacks_space(quorum);
    if (watchdog_note(&watchdog->_metadata, committed, is_due, interval_ms) >= config->broker_session_timeout_ms)
        reason = "the metadata log is not being written to disk";
    int64_t applied = metadata_applied_offset(node->metadata); /* it also waits for the creation of replicas */
    watchdog->is_behind = watchdog_note(&watchdog->_applied, applied, quorum_end_offset(quorum) > applied + 1,
                                        interval_ms) >= STALLED_DISK_LIMIT_MS / 2;
    ASSERT(node->shard_count <= WATCHDOG_SHARDS_MAX);
    for (int i = 0; i < node->shard_count; i++) {
        struct partition_context *context = shard_data_context(node->shards[i]);
        uint32_t writes = atomic_load_explicit(&context->progress.writes, memory_order_relaxed);
        uint32_t polls = atomic_load_explicit(&context->progress.polls, memory_order_relaxed);
        int64_t silent_ms = watchdog_note(&watchdog->_timers[i], polls, polls != 0, interval_ms);
        watchdog->is_behind |= silent_ms >= STALLED_DISK_IDLE_POLL_MS + STALLED_DISK_QUIET_POLL_MS;
        if (silent_ms >= config->broker_session_timeout_ms)
            reason = "the event loop of a data shard is blocked";
        if (watchdog_note(&watchdog->_writes[i], writes, writes % 2 == 1, interval_ms) >= write_limit_ms - interval_ms)
            reason = watchdog->_writes[i].unchanged_ms > 0 ? "a write to a log directory does not return" : reason;
    }
    return write_limit_ms > 0 ? reason : NULL;
}

static bool watchdog_most_remain(const struct image *image)
{
    int32_t count = 0;
    for (int32_t i = 0; i < image->broker_count; i++)
        count += image->brokers[i].id != image->node_id && !image->brokers[i].fenced;
    return count * 2 >= image->broker_count && count > 0;
}

/* Clients are disconnected only after the fencing, so that the metadata they fetch next names the new leaders. */
static void watchdog_update_cutoff(struct watchdog *watchdog, const struct cluster_node *node, bool is_fenced)
{
    const struct image *image = metadata_latest(node->metadata);
    int64_t limit_ms = watchdog_most_remain(image) ? watchdog_write_limit_ms(watchdog, image) : 0;
    io_cutoff_set_policy(node->io, (struct io_cutoff_policy){.is_forced = watchdog->wants_fence && is_fenced,
                                                             .blocked_write_ms = limit_ms});
    int64_t count = io_cutoff_take_count(node->io);
    if (count > 0)
        DIAG(node->io, DIAG_WARN, "connections were closed because this broker was stalled; check its disks",
             "connections=%lld", (long long)count);
}

bool watchdog_sample(struct watchdog *watchdog, const struct cluster_node *node, int64_t heartbeat_interval_ms,
                     bool is_fenced)
{
    bool wanted_fence = watchdog->wants_fence;
    const char *reason = watchdog_find_stall(watchdog, node, heartbeat_interval_ms);
    if (reason == NULL) {
        watchdog->wants_fence = false;
    } else if (!watchdog->wants_fence && watchdog_most_remain(metadata_latest(node->metadata))) {
        watchdog->wants_fence = true;
        DIAG(node->io, DIAG_ERROR, "this broker asks to be fenced so that other replicas take over; check its disks",
             "reason=\"%s\"", reason);
    }
    watchdog_update_cutoff(watchdog, node, is_fenced);
    return watchdog->wants_fence && !wanted_fence;
}
