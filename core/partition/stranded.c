/* A leader that is cut off from the other nodes, and not from its clients, has been replaced and cannot hear of it. Its
 * producers would wait for their time-out, and then ask it again. Why and when: docs/decisions/early-fencing.md. */
#include "core/partition/lead.h"
#include "core/partition/shard_data_internal.h"
#include "core/wire/error.h"

static bool is_left_out(const struct partition *partition)
{
    struct shard_data_events *events = partition->_data->options.events;
    return events != NULL && events->is_left_out != NULL && events->is_left_out(events);
}

bool partition_is_stranded(const struct partition *partition)
{
    const struct replicas *replicas = partition->replicas;
    return replicas != NULL && replicas->stranded_call > 0 &&
           !replicas_most_have_answered(replicas, replicas->stranded_call) && is_left_out(partition);
}

bool partition_strand(struct partition *partition, struct partition_append *append)
{
    if (!append->_waits || partition == NULL || partition->replicas == NULL)
        return false;
    if (replicas_most_have_answered(partition->replicas, append->_last_call)) {
        append->_last_call = roll_call_begin(partition);
        return false;
    }
    if (!is_left_out(partition) || !partition_cancel_append(append))
        return false;
    partition->replicas->stranded_call = append->_last_call;
    append->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    append->is_stranded = true;
    return true;
}
