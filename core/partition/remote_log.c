#include "core/partition/remote_log.h"

#include "core/log/log_tiered.h"
#include "core/partition/follower/follow.h"
#include "core/partition/internal.h"

struct remote_lineage {
    struct catalog_lineage base;
    const struct log *log;
};

/* The epochs before the log's first end where that begins. If it has none yet, that will be at its end. */
static int64_t remote_lineage_epoch_end(const struct catalog_lineage *base, int32_t requested)
{
    const struct log *log = CONTAINER_OF(base, const struct remote_lineage, base)->log;
    int32_t epoch;
    int64_t end_offset;
    if (log_last_epoch(log) < 0)
        return log_end_offset(log);
    log_epoch_end(log, requested, &epoch, &end_offset);
    return epoch == requested ? end_offset : -1;
}

const struct catalog_position *remote_shard_position(const struct remote_shard *remote, struct uuid topic_id,
                                                     int32_t partition)
{
    if (remote == NULL || remote->position_count == 0)
        return NULL;
    return &remote->positions[catalog_partition_of(topic_id, partition, remote->position_count)];
}

const struct catalog_log *remote_log_of(const struct partition *partition)
{
    const struct remote_shard *remote = partition->_context->remote;
    return remote == NULL ? NULL : catalog_find(&remote->catalog, partition->topic_id, partition->index);
}

bool remote_log_is_current(const struct partition *partition, int64_t since_ns)
{
    const struct catalog_position *position =
        remote_shard_position(partition->_context->remote, partition->topic_id, partition->index);
    return position != NULL && position->current_ns >= since_ns;
}

bool remote_log_complete_epochs(const struct partition *partition)
{
    for (int64_t start = log_start_offset(partition->log);;) {
        int32_t count;
        const struct log_epoch *known = log_epochs(partition->log, &count);
        if (count == 0 || known->start_offset <= start)
            return true;
        if (!remote_log_is_current(partition, 0))
            return false;
        const struct catalog_segment *segment =
            catalog_segment_before(remote_log_of(partition), known->start_offset, known->epoch);
        int32_t at = segment == NULL ? -1 : segment->epoch_count - 1;
        while (at >= 0 && segment->epochs[at].start_offset >= known->start_offset)
            at--;
        if (at < 0)
            return true;
        if (partition_follow_is_busy(partition)) /* its append may have reserved room for epochs */
            return false;
        int64_t first = MAX(segment->epochs[at].start_offset, start);
        if (log_prepend_epoch(partition->log, segment->epochs[at].epoch, first) != ERR_OK)
            return false;
    }
}

struct catalog_span remote_log_span_from(const struct partition *partition, int64_t offset)
{
    const struct remote_lineage lineage = {{remote_lineage_epoch_end}, partition->log};
    return catalog_span_from(remote_log_of(partition), &lineage.base, offset);
}

int64_t remote_log_covered_end(const struct partition *partition, int64_t offset)
{
    const struct remote_lineage lineage = {{remote_lineage_epoch_end}, partition->log};
    return catalog_covered_end(remote_log_of(partition), &lineage.base, offset);
}

int64_t remote_log_pending_offset(const struct partition *partition)
{
    int64_t start = log_start_offset(partition->log), local_start = log_local_start_offset(partition->log);
    const struct remote_lineage lineage = {{remote_lineage_epoch_end}, partition->log};
    return catalog_retained_end(remote_log_of(partition), &lineage.base, MAX(local_start, start));
}

const struct catalog_segment *remote_log_last_segment(const struct partition *partition)
{
    const struct catalog_log *log = remote_log_of(partition);
    const struct catalog_segment *last = NULL;
    int32_t last_epoch = -1;
    for (int32_t i = 0; log != NULL && i < log->count; i++) {
        const struct catalog_segment *segment = log->segments[i];
        if (segment->state != CATALOG_COPY_FINISHED || segment->record_offset < log->purge_record_offset)
            continue;
        int32_t epoch = catalog_epoch_at(segment, segment->end_offset);
        if (last == NULL || epoch > last_epoch || (epoch == last_epoch && segment->end_offset > last->end_offset)) {
            last = segment;
            last_epoch = epoch;
        }
    }
    return last;
}

bool remote_log_may_precede(const struct partition *partition)
{
    const struct partition_context *context = partition->_context;
    const struct log *log = partition->log;
    int64_t end_offset = log_end_offset(log);
    if (context->remote == NULL || !partition->config->remote_storage_enable ||
        log_local_start_offset(log) < end_offset || (end_offset > 0 && log_last_epoch(log) >= 0))
        return false;
    /* It has restarted at its leader's log start. Segments above that were lost in an unclean election. */
    if (end_offset > 0 && log_start_offset(log) == end_offset && partition->_follower.has_fetched &&
        partition->image->isr_count > 1)
        return false;
    if (log_damage_count(log) > 0) /* another replica may have more than the store (repair.h) */
        return false;
    if (!remote_log_is_current(partition, 0))
        return image_topic_by_name(context->image, SLICE_LITERAL(CATALOG_TOPIC)) != NULL;
    const struct catalog_segment *last = remote_log_last_segment(partition);
    return last != NULL && last->end_offset >= log_start_offset(log);
}

void remote_log_hold_back(struct partition *partition)
{
    if (!partition->leads || partition->state != PARTITION_ONLINE || !remote_log_may_precede(partition))
        return;
    partition->leads = false;
    partition->tiered.is_held_back = partition->_role.is_leaderless = true;
    if (partition->_context->remote->hook != NULL)
        io_at_turn_end(partition->_context->io, partition->_context->remote->hook);
}

void remote_log_release(struct partition *partition)
{
    ASSERT(partition->tiered.is_held_back && partition->image->leader == partition->_context->broker_id);
    partition->leads = true;
    partition->tiered.is_held_back = partition->_role.is_leaderless = false;
    partition_take_role(partition);
    partition_update_high_watermark(partition);
    partition_moved(partition);
}

bool remote_log_is_catalog(const struct partition *partition)
{
    return partition->internal && strcmp(partition->topic, CATALOG_TOPIC) == 0;
}

void remote_log_advance_start(struct partition *partition, int64_t offset)
{
    enum err err = log_advance_start(partition->log, offset);
    MAYBE(err != ERR_OK); /* the start has moved; files go later */
    partition_moved(partition);
    if (!partition->leads)
        partition_take_role(partition);
}

void remote_log_count(struct partition_context *context, struct partition *partition, enum metric metric,
                      uint64_t count)
{
    metrics_add(context->metrics, metric, count);
    if (!RINGMAIN_METRICS || partition == NULL)
        return;
    if (partition->tiered.counts == NULL &&
        (partition->tiered.counts = MEM_NEW(context->mem, struct metrics_remote)) == NULL)
        return;
    *metrics_remote_at(partition->tiered.counts, metric) += count;
}
