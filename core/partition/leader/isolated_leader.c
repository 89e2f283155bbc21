/* A leader that can reach its clients but no other node has been replaced without learning of it. Its producers would
 * wait for their timeout and then retry here, so they get NOT_LEADER_OR_FOLLOWER early. Identifiers call such a leader
 * stranded. See docs/decisions/early-fencing.md. */
#include "core/partition/leader/lead.h"
#include "core/partition/internal.h"
#include "core/wire/error.h"

static bool is_left_out(const struct partition *partition)
{
    return partition->_context->listener->is_broker_isolated(partition);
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
        append->_last_call = leadership_check_begin(partition);
        return false;
    }
    if (!is_left_out(partition) || !partition_cancel_append(append))
        return false;
    partition->replicas->stranded_call = append->_last_call;
    append->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    append->is_stranded = true;
    return true;
}
