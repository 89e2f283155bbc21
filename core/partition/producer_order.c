/* Refuses a batch that may have overtaken an earlier one of its producer (docs/decisions/producer-ids.md).
 *
 * Every client retries NOT_ENOUGH_REPLICAS at the same leader. After OUT_OF_ORDER_SEQUENCE_NUMBER librdkafka would bump
 * its epoch, which can duplicate the batches of its other partitions. */
#include "core/partition/internal.h"
#include "core/partition/leader/replicas.h"
#include "core/producers/producer_trim.h"
#include "core/wire/error.h"
#include "io/base/duration.h"

int16_t producer_order_check(struct partition *partition, struct partition_append *append, int16_t error)
{
    struct producer_state *producers = &partition->producers;
    bool is_early =
        append->has_previous && producer_misses_batch(producers, &append->header, append->previous_sequence);
    if (!is_early && error != KAFKA_ERROR_NONE && partition->replicas != NULL)
        is_early = producer_defer_gap(producers, &append->header, partition->replicas->epoch_start);
    if (LIKELY(!is_early))
        return error;
    append->follows_refusal = true;
    append->error_message = "An earlier batch of this producer was not appended, and has to be sent again first.";
    return KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
}

/* Clients may still retry batches that they have sent to an earlier leader. */
static bool producer_order_is_new_leader(const struct partition *partition)
{
    int64_t led_ns = io_now_ns(partition->_context->io) - partition->_role.elected_ns;
    return partition->leader_epoch > 0 && led_ns < 60 * NS_PER_SECOND * PRODUCER_RETRY_MINUTES;
}

/* Either the producer has expired, or its first batch was lost with an earlier leader. The retry shows which. */
int16_t producer_order_check_first(struct partition *partition, struct partition_append *append,
                                   struct producer_entry *entry)
{
    if (!append->may_be_deferred || append->header.base_sequence == 0 || !producer_order_is_new_leader(partition) ||
        append->deferred_epoch == partition->leader_epoch)
        return KAFKA_ERROR_NONE;
    if (producer_is_new(entry))
        producer_remove(&partition->producers, entry);
    append->is_deferred = append->follows_refusal = true;
    append->error_message = "The partition has no earlier batch of this producer, so the batch must be sent again.";
    return KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
}
