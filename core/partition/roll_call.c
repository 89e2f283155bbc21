/* A leader asks its followers whether they still follow, without writing anything: rule 6 of replicas.h.
 *
 *   partition_call_roll -> their waiting fetches are answered -> each sends its next one -> done()
 */
#include "core/partition/lead.h"
#include "core/partition/shard_data_internal.h"
#include "core/wire/error.h"

#define ROLL_CALL_OF(link) CONTAINER_OF(link, struct partition_roll_call, _link)

int64_t roll_call_begin(struct partition *partition)
{
    wait_queue_move(&partition->replica_waits);
    rest_stir(partition);
    return ++partition->replicas->call;
}

void partition_call_roll(struct partition *partition, struct partition_roll_call *call)
{
    list_push_back(&partition->_roll_calls, &call->_link);
    if (partition->replicas != NULL)
        call->_number = roll_call_begin(partition);
    partition_answer_roll_calls(partition);
}

static void roll_call_end(struct partition_roll_call *call, int16_t error)
{
    list_remove(&call->_link);
    call->error = error;
    call->done(call);
}

/* Too few in sync prove nothing: eligible replicas outside of the ISR may have been elected. */
static int16_t roll_call_refusal(const struct partition *partition)
{
    bool has_role = partition->replica_count == 1 || (partition->replicas != NULL && !partition->_data->resigned);
    return has_role ? partition_check_append(partition) : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
}

void partition_answer_roll_calls(struct partition *partition)
{
    while (!list_empty(&partition->_roll_calls)) {
        struct partition_roll_call *call = ROLL_CALL_OF(partition->_roll_calls.next);
        int16_t error = roll_call_refusal(partition);
        if (error == KAFKA_ERROR_NONE && partition->replicas != NULL &&
            !replicas_have_answered(partition->replicas, call->_number))
            return;
        roll_call_end(call, error);
    }
}

void partition_refuse_roll_calls(struct partition *partition, int16_t error)
{
    while (!list_empty(&partition->_roll_calls))
        roll_call_end(ROLL_CALL_OF(partition->_roll_calls.next), error);
}
