/* What the shard does when one of its partitions reports something (struct partition_listener). Events that concern
 * replication or the operator are passed on to the broker (struct shard_data_events). */
#include "core/log/recovery/log_incomplete.h"
#include "core/shard/internal.h"

static void listener_persisted(struct partition *partition)
{
    /* Data that is missing below the recovery point is reported as corruption, so full segments get there soon.
     * So does what recovery has kept in an incomplete log, which until then would also keep a gap in new records. */
    if (log_completed_segment(partition->log) || log_is_incomplete(partition->log))
        shard_data_checkpoint_later(shard_of(partition));
    checkpoint_log_moved(partition);
    shard_retire_partition(partition);
}

static void listener_high_watermark_moved(struct partition *partition)
{
    shard_data_watermark_moved(shard_of(partition));
}

static void listener_stop_compaction(struct partition *partition)
{
    cleaner_forget(shard_of(partition), partition);
}

static void listener_checkpoint_needed(struct partition *partition)
{
    shard_data_checkpoint(shard_of(partition));
}

static void listener_corruption_found(struct partition *partition, const struct log_damage *corruption)
{
    struct shard_data_events *events = shard_of(partition)->events;
    if (events != NULL)
        events->damaged(events, partition, corruption);
}

static void listener_role_changed(struct partition *partition)
{
    struct shard_data_events *events = shard_of(partition)->events;
    if (events != NULL && events->role != NULL)
        events->role(events, partition);
    /* The directory that the controller has for this replica may have to become LOST, or the real one again. */
    if (events != NULL && events->moved != NULL &&
        (partition->_repair != NULL || partition->state == PARTITION_OFFLINE))
        events->moved(events, partition);
}

static void listener_isr_change_due(struct partition *partition)
{
    struct shard_data_events *events = shard_of(partition)->events;
    if (events != NULL && events->isr_change_due != NULL)
        events->isr_change_due(events, partition);
}

static bool listener_is_broker_isolated(const struct partition *partition)
{
    struct shard_data_events *events = shard_of(partition)->events;
    return events != NULL && events->is_left_out != NULL && events->is_left_out(events);
}

static bool listener_may_be_replaced(const struct partition *partition)
{
    struct shard_data_events *events = shard_of(partition)->events;
    return events == NULL || events->may_be_replaced == NULL ||
           events->may_be_replaced(events, io_now_ns(partition->_context->io));
}

static bool listener_may_be_fenced_early(const struct partition *partition)
{
    struct shard_data_events *events = shard_of(partition)->events;
    return events != NULL && events->may_be_fenced_early != NULL &&
           events->may_be_fenced_early(events, io_now_ns(partition->_context->io));
}

static void listener_follow_ended(struct partition *partition)
{
    dirty_limit_adjust(shard_of(partition));
}

const struct partition_listener shard_partition_listener = {
    .persisted = listener_persisted,
    .follow_ended = listener_follow_ended,
    .high_watermark_moved = listener_high_watermark_moved,
    .stop_compaction = listener_stop_compaction,
    .truncated = move_note_cut,
    .checkpoint_needed = listener_checkpoint_needed,
    .corruption_found = listener_corruption_found,
    .role_changed = listener_role_changed,
    .isr_change_due = listener_isr_change_due,
    .is_broker_isolated = listener_is_broker_isolated,
    .may_be_replaced = listener_may_be_replaced,
    .may_be_fenced_early = listener_may_be_fenced_early,
};

void shard_report_offline_leaders(struct shard_data *data)
{
    if (data->stop != NULL || data->image == NULL || data->image->broker_count > 1 || data->events == NULL ||
        data->events->moved == NULL)
        return;
    LIST_EACH_ENTRY (struct partition, partition, &data->in_order, _shard.link)
        if (partition->state == PARTITION_OFFLINE && partition->leads)
            data->events->moved(data->events, partition);
}
