/* A fenced leader may not learn who has replaced it. Its producers would wait for their timeout and then retry here, so
 * they are disconnected. See docs/decisions/replaced-leaders.md. */
#include "core/partition/leader/lead.h"
#include "core/partition/internal.h"
#include "core/wire/error.h"

static bool broker_is_isolated(const struct partition *partition)
{
    return partition->_context->listener->is_broker_isolated(partition);
}

static bool isolated_leader_has_majority(const struct replicas *replicas, int64_t check)
{
    return replicas_confirmed_count(replicas, check) * 2 > replicas_committed_count(replicas);
}

bool partition_is_isolated(const struct partition *partition)
{
    const struct replicas *replicas = partition->replicas;
    return replicas != NULL && replicas->timed_out_check > 0 &&
           !isolated_leader_has_majority(replicas, replicas->timed_out_check) && broker_is_isolated(partition);
}

bool partition_fail_if_isolated(struct partition *partition, struct partition_append *append)
{
    if (!append->_waits || partition == NULL || partition->replicas == NULL)
        return false;
    if (isolated_leader_has_majority(partition->replicas, append->_last_call)) {
        append->_last_call = leadership_check_begin(partition);
        return false;
    }
    if (!broker_is_isolated(partition) || !partition_cancel_append(append))
        return false;
    partition->replicas->timed_out_check = append->_last_call;
    append->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    append->is_stranded = true;
    return true;
}
