/* A producer's queues of batches: what it may send next, and what it concludes from each response. */
#include "io/base/array.h"
#include "net/broker/control.h"
#include "tests/sim/clients/producer.h"

#include <inttypes.h>
#include <stdlib.h>

enum { DELIVERY_TIMEOUT_MS = 3000 };

typedef struct produce_response_partition_produce_response batch_response;

struct sent_batch {
    int topic, number;
    bool was_first; /* all earlier batches had been acknowledged */
    bool may_be_overtaken;
    bool had_proven_leader;
    struct proven_leader leader; /* as the node knew it then */
    struct produce_request_partition_produce_data data;
    uint8_t bytes[BATCH_BYTES];
};

struct produce_exchange {
    struct exchange exchange;
    struct client_producer *producer;
    int32_t node;
    int16_t epoch;
    struct sent_batch batches[CLIENT_TOPICS];
    struct produce_request_topic_produce_data topics[CLIENT_TOPICS];
    struct produce_request request;
};

static bool batches_has_in_flight(const struct batch_queue *queue)
{
    for (int i = 0; i < queue->count; i++)
        if (queue->batches[i].is_in_flight)
            return true;
    return false;
}

bool batches_are_in_flight(const struct client_producer *producer)
{
    for (int i = 0; i < CLIENT_TOPICS; i++)
        if (batches_has_in_flight(&producer->queues[i]))
            return true;
    return false;
}

bool batches_are_done(const struct client_producer *producer)
{
    for (int i = 0; i < CLIENT_TOPICS; i++)
        if (producer->queues[i].count > 0)
            return false;
    return true;
}

void batches_begin_epoch(struct client_producer *producer, int64_t id, int16_t epoch)
{
    producer->clients->bump_count += producer->needs_bump;
    producer->id = id;
    producer->epoch = epoch;
    producer->needs_bump = false;
    for (int i = 0; i < CLIENT_TOPICS; i++) {
        struct batch_queue *queue = &producer->queues[i];
        queue->next_sequence = 0;
        queue->reuses_sequences = queue->has_late_batch = queue->has_returned = false;
        queue->ahead_id = UUID_ZERO;
        for (int k = 0; k < queue->count; k++) {
            queue->batches[k].sequence = -1;
            queue->batches[k].may_be_overtaken = false;
        }
    }
}

/* No broker can tell a purged batch that arrives late from the next transaction's batch with the same sequence
 * (docs/guarantees.md), so a batch is purged only when none is under way. */
void batches_purge(struct client_producer *producer)
{
    bool purges_retries =
        producer->habits->purges_retries && clients_now_ns(producer->clients) > producer->late_until_ns;
    for (int i = 0; i < CLIENT_TOPICS; i++) {
        struct batch_queue *queue = &producer->queues[i];
        while (queue->count > 0 && (producer->needs_bump || queue->batches[queue->count - 1].sequence < 0))
            queue->count--;
        if (queue->count > 0 && purges_retries && !batches_has_in_flight(queue)) {
            queue->reused_until = MAX(queue->reuses_sequences ? queue->reused_until : 0, queue->next_sequence);
            queue->next_sequence = queue->batches[0].sequence;
            queue->reuses_sequences = true;
            queue->count = 0;
        }
    }
}

/* ---- responses --------------------------------------------------------------------------------------------------- */

static struct proven_leader batches_leader_at(const struct cluster *cluster, int32_t node, int topic)
{
    const struct image_topic *found = outcomes_topic_at(cluster, node, topic);
    if (found == NULL)
        return (struct proven_leader){.node = 0};
    return (struct proven_leader){found->id, found->partitions[0].leader, found->partitions[0].partition_epoch};
}

static bool batches_is_same_leader(struct proven_leader one, struct proven_leader other)
{
    return uuid_equal(one.topic_id, other.topic_id) && one.node == other.node &&
           one.partition_epoch == other.partition_epoch;
}

/* Its shards may be ahead of the image that it has published, and a leader with a bad disk steps down early. */
static bool batches_may_be_resigning(const struct cluster *cluster, int32_t node)
{
    const struct host *host = &cluster->hosts[node - 1];
    const struct metadata *metadata = broker_control(host->broker)->control->metadata;
    int64_t hung_until_ns = sim_disk_faults(sim_node_disk(host->node))->hangs_until_ns;
    return node - 1 == cluster->sick || metadata_latest(metadata) != metadata_current(metadata) ||
           (hung_until_ns > 0 && sim_now_ns(cluster->sim) < hung_until_ns + LATE_MS * MS);
}

/* A broker that was cut off can learn that from another broker before its own metadata shows it. */
static bool batches_is_replaced(const struct cluster *cluster, struct proven_leader leader, int topic)
{
    for (int32_t node = 1; node <= cluster->count; node++) {
        struct proven_leader seen = batches_leader_at(cluster, node, topic);
        if (uuid_equal(seen.topic_id, leader.topic_id) && seen.partition_epoch > leader.partition_epoch &&
            seen.node != leader.node)
            return true;
    }
    return false;
}

/* K41. Returns the id of the topic that has handled the batch, or zero if it was replaced meanwhile. */
static struct uuid batches_check_leader(const struct produce_exchange *produce, const struct sent_batch *sent,
                                        int16_t error)
{
    struct clients *clients = produce->producer->clients;
    struct proven_leader now = batches_leader_at(clients->cluster, produce->node, sent->topic);
    bool has_led = now.node == produce->node && batches_is_same_leader(now, sent->leader);
    if (has_led && error == KAFKA_ERROR_NONE)
        clients->proven_leaders[sent->topic] = now;
    if (has_led && sent->had_proven_leader && error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER &&
        !batches_may_be_resigning(clients->cluster, produce->node) &&
        !batches_is_replaced(clients->cluster, now, sent->topic))
        cluster_broke(clients->cluster, "K41: node %d leads, and returns NOT_LEADER_OR_FOLLOWER for batch %d",
                      produce->node, sent->number);
    return sent->leader.node == 0 || uuid_equal(now.topic_id, sent->leader.topic_id) ? now.topic_id : UUID_ZERO;
}

static void batches_acknowledge(struct client_producer *producer, struct batch_queue *queue, int index)
{
    for (int i = producer->habits->later_response == LATER_IMPLIES_EARLIER ? 0 : index; i <= index; i++) {
        queue->batches[i].is_done = true;
        producer->clients->outcomes.batches[queue->batches[i].number].is_acknowledged = true;
    }
    while (queue->count > 0 && queue->batches[0].is_done)
        memmove(queue->batches, queue->batches + 1, (size_t)--queue->count * sizeof *queue->batches);
}

static void batches_retry(struct client_producer *producer, const struct sent_batch *sent,
                          const batch_response *response)
{
    struct batch_queue *queue = &producer->queues[sent->topic];
    producer->clients->retry_count++;
    queue->must_drain = true;
    queue->acked_by = 0;
    if (response->current_leader.leader_id > 0 && response->current_leader.leader_epoch > queue->leader_epoch) {
        queue->leader = response->current_leader.leader_id; /* KIP-951 */
        queue->leader_epoch = response->current_leader.leader_epoch;
        return;
    }
    queue->retry_ns = clients_within_ms(producer->clients, 2 * RETRY_BACKOFF_MS);
    producer->needs_metadata |= response->error_code != KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
}

/* A topic that is created again has lost the beginning of a transaction, and may have got a late batch first. A
 * broker that is cut off accepts batches for its predecessor. The retry of a batch goes to the new topic without the
 * later ones that the old topic has acknowledged. */
static bool batches_may_have_gap(const struct client_producer *producer, const struct sent_batch *sent)
{
    bool begins_at_zero = !slice_is_null(producer->transactional_id) && producer->habits->transaction_version == 2;
    const struct batch_queue *queue = &producer->queues[sent->topic];
    bool lacks_acknowledged = !uuid_is_zero(queue->ahead_id) && !uuid_equal(queue->ahead_id, sent->leader.topic_id);
    return sent->topic == RECREATED_TOPIC && (begins_at_zero || queue->has_late_batch || queue->has_returned ||
                                              sent->may_be_overtaken || lacks_acknowledged);
}

/* While a batch with a deleted topic's id has no response, a later one can be sent with the new topic's id. That one
 * is appended, and the retry is out of order, also in Apache Kafka
 * (a_batch_with_the_id_of_a_deleted_topic_is_overtaken). */
static void batches_note_overtaking(const struct client_producer *producer, struct batch_queue *queue, int index)
{
    struct queued_batch *failed = &queue->batches[index];
    for (int i = index + 1; i < queue->count && producer->habits->produce_version >= 13; i++)
        failed->may_be_overtaken |=
            queue->batches[i].sequence >= 0 && !uuid_equal(queue->batches[i].sent_id, failed->sent_id);
}

static void batches_fail(struct client_producer *producer, const struct sent_batch *sent,
                         const batch_response *response)
{
    struct batch_queue *queue = &producer->queues[sent->topic];
    int16_t error = response->error_code;
    bool is_out_of_order = error == KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    bool is_behind_gap = is_out_of_order &&
                         (queue->batches[0].number != sent->number || (!sent->was_first && !producer->habits->drains));
    bool may_collide = is_out_of_order && !is_behind_gap && queue->batches[0].sequence <= queue->reused_until;
    if (is_out_of_order && batches_may_have_gap(producer, sent))
        producer->must_restart = true;
    else if ((is_behind_gap && producer->habits->later_response == LATER_IMPLIES_EARLIER) ||
             (queue->reuses_sequences && (error == KAFKA_ERROR_UNKNOWN_PRODUCER_ID || may_collide)))
        application_recover(producer);
    else if (is_behind_gap || kafka_error_retriable(error))
        batches_retry(producer, sent, response);
    else
        application_fail(producer, "Produce", error);
}

/* librdkafka has a thread for each broker. The old leader's thread counts a failed batch as no longer in flight before
 * it queues the batch again, and the new leader's thread can run in between. */
static void batches_draw_preemption(const struct produce_exchange *produce, const struct sent_batch *sent)
{
    struct client_producer *producer = produce->producer;
    struct batch_queue *queue = &producer->queues[sent->topic];
    if (producer->habits->races_with_old_leader && sent->topic != RECREATED_TOPIC)
        queue->preempted_for = clients_between(producer->clients, 0, 1) * produce->node;
}

static void batches_complete(struct produce_exchange *produce, const struct sent_batch *sent,
                             const batch_response *response)
{
    struct client_producer *producer = produce->producer;
    struct batch_queue *queue = &producer->queues[sent->topic];
    struct uuid topic_id = batches_check_leader(produce, sent, response->error_code);
    cluster_say(producer->clients->cluster, "producer %d: batch %d of topic %d gets %s from node %d, offset %" PRId64,
                producer->instance, sent->number, sent->topic, kafka_error_name(response->error_code), produce->node,
                response->base_offset);
    /* The successor of its topic may have got the next batch, and will get this one afterwards. */
    queue->has_late_batch |= response->error_code == KAFKA_ERROR_NETWORK_EXCEPTION && uuid_is_zero(topic_id);
    int index = 0;
    while (index < queue->count && queue->batches[index].number != sent->number)
        index++;
    if (index == queue->count || producer->must_restart)
        return;
    queue->batches[index].is_in_flight = false;
    if (response->error_code == KAFKA_ERROR_NETWORK_EXCEPTION || response->error_code == KAFKA_ERROR_UNKNOWN_TOPIC_ID)
        batches_note_overtaking(producer, queue, index);
    if (index > 0 && producer->habits->later_response == LATER_IS_IGNORED)
        return;
    if (response->error_code != KAFKA_ERROR_NONE) {
        batches_fail(producer, sent, response);
        batches_draw_preemption(produce, sent);
        return;
    }
    struct batch_outcome *outcome = &producer->clients->outcomes.batches[sent->number];
    outcome->offset = response->base_offset;
    outcome->topic_id = topic_id;
    queue->acked_by = produce->node;
    if (index > 0 && producer->habits->later_response == LATER_COUNTS_ALONE)
        queue->ahead_id = sent->leader.topic_id;
    batches_acknowledge(producer, queue, index);
}

static void batches_send_done(struct exchange *exchange, enum exchange_result result)
{
    static const batch_response none = {.error_code = KAFKA_ERROR_NETWORK_EXCEPTION, .base_offset = -1};
    struct produce_exchange *produce = CONTAINER_OF(exchange, struct produce_exchange, exchange);
    struct client_producer *producer = produce->producer;
    struct produce_response response = {0};
    if (result == EXCHANGE_RESPONSE)
        exchange_decode(exchange, &response);
    if (result == EXCHANGE_UNDER_WAY)
        producer->late_until_ns = clients_now_ns(producer->clients) + LATE_MS * MS;
    for (int32_t i = 0; i < produce->request.topic_data.count; i++) {
        producer->queues[produce->batches[i].topic].has_late_batch |= result == EXCHANGE_UNDER_WAY;
        batches_complete(produce, &produce->batches[i],
                         i < response.responses.count ? response.responses.items[i].partition_responses.items : &none);
    }
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static bool batches_may_pipeline(const struct client_producer *producer, int topic, const struct queued_batch *batch)
{
    const struct habits *habits = producer->habits;
    const struct batch_queue *queue = &producer->queues[topic];
    bool is_same_leader = queue->leader == queue->sent_to;
    if (habits->drains)
        return !queue->must_drain && is_same_leader &&
               (!habits->pipelines_after_ack || queue->acked_by == queue->leader);
    /* The Java client retries one batch at a time, but sends new ones to a new leader at once. That can reorder the
     * batches in a recreated topic on any broker (docs/guarantees.md), so this one does not do it there. */
    return batch == queue->batches || (batch->sequence < 0 && (is_same_leader || topic != RECREATED_TOPIC));
}

static struct queued_batch *batches_next(struct client_producer *producer, int topic, int32_t node)
{
    struct batch_queue *queue = &producer->queues[topic];
    if (queue->leader != node || queue->in_transaction == PARTITION_TO_ADD ||
        clients_now_ns(producer->clients) < queue->retry_ns)
        return NULL;
    bool has_in_flight = batches_has_in_flight(queue);
    queue->must_drain &= has_in_flight;
    if (!has_in_flight && queue->preempted_for > 0 && queue->preempted_for != node && queue->count > 1 &&
        queue->batches[0].sequence >= 0) {
        queue->must_drain = true;
        return &queue->batches[1];
    }
    for (int i = 0; i < MIN(queue->count, producer->habits->max_in_flight); i++) {
        struct queued_batch *batch = &queue->batches[i];
        if (!batch->is_in_flight && !batch->is_done)
            return !has_in_flight || batches_may_pipeline(producer, topic, batch) ? batch : NULL;
    }
    return NULL;
}

static struct slice batches_encode(const struct client_producer *producer, const struct queued_batch *batch,
                                   uint8_t bytes[BATCH_BYTES])
{
    int64_t wall_ms = io_wall_ms(sim_node_io(producer->clients->cluster->client_node, 0));
    struct batch_builder builder;
    uint8_t value[sizeof(uint64_t)];
    put_u64(value, (uint64_t)batch->number);
    batch_builder_init(&builder, bytes, BATCH_BYTES);
    for (int i = 0; i < batch->record_count; i++) {
        bool fits = batch_builder_add(&builder, wall_ms, SLICE_NULL, slice_of(value, sizeof value), SLICE_NULL, 0);
        ASSERT(fits);
    }
    struct batch_header header = {.producer_id = producer->id,
                                  .producer_epoch = producer->epoch,
                                  .base_sequence = batch->sequence,
                                  .attributes = slice_is_null(producer->transactional_id) ? 0 : BATCH_TRANSACTIONAL};
    return batch_builder_finish(&builder, &header);
}

static void batches_note_topic(struct batch_queue *queue, const struct image *image, int topic)
{
    const struct image_topic *found = image == NULL ? NULL : image_topic_by_name(image, outcomes_topic_name(topic));
    if (found == NULL || uuid_equal(found->id, queue->sent_ids[0]))
        return;
    struct uuid id = found->id;
    queue->has_returned |= uuids_contain(queue->sent_ids, COUNT_OF(queue->sent_ids), id);
    memmove(queue->sent_ids + 1, queue->sent_ids, sizeof queue->sent_ids - sizeof id);
    queue->sent_ids[0] = id;
}

static void batches_add(struct produce_exchange *produce, int topic, struct queued_batch *batch)
{
    struct client_producer *producer = produce->producer;
    struct clients *clients = producer->clients;
    struct batch_queue *queue = &producer->queues[topic];
    if (batch->sequence < 0) {
        batch->sequence = queue->next_sequence;
        queue->next_sequence += batch->record_count;
    }
    batch->is_in_flight = true;
    batch->sent_id = queue->topic_id;
    queue->sent_to = produce->node;
    queue->preempted_for = 0;
    struct sent_batch *sent = &produce->batches[produce->request.topic_data.count];
    sent->topic = topic;
    sent->number = batch->number;
    sent->was_first = batch == queue->batches;
    sent->may_be_overtaken = batch->may_be_overtaken;
    sent->leader = batches_leader_at(clients->cluster, produce->node, topic);
    batches_note_topic(queue, cluster_responder_image_of(clients->cluster, produce->node - 1), topic);
    sent->had_proven_leader = batches_is_same_leader(sent->leader, clients->proven_leaders[topic]);
    sent->data.records.data = batches_encode(producer, batch, sent->bytes);
    produce->topics[produce->request.topic_data.count++] = (struct produce_request_topic_produce_data){
        .name = outcomes_topic_name(topic), .topic_id = queue->topic_id, .partition_data = {&sent->data, 1}};
    cluster_say(clients->cluster, "producer %d: batch %d of topic %d goes to node %d, epoch %d, sequence %d+%d",
                producer->instance, batch->number, topic, produce->node, producer->epoch, batch->sequence,
                batch->record_count);
}

/* A topic that was created again has not seen the retry of an aborted batch. If the epoch is unchanged, no broker can
 * tell the late original from a batch of the next transaction (docs/guarantees.md). */
static bool batches_may_arrive_late(const struct exchange *exchange)
{
    const struct produce_exchange *produce = CONTAINER_OF(exchange, const struct produce_exchange, exchange);
    const struct client_producer *producer = produce->producer;
    const struct clients *clients = producer->clients;
    int transaction = clients->outcomes.batches[produce->batches[0].number].transaction;
    if (transaction == producer->transaction || produce->epoch != producer->epoch ||
        clients->outcomes.transactions[transaction] != TXN_NOT_COMMITTED)
        return true;
    struct uuid topic_id = batches_leader_at(clients->cluster, produce->node, RECREATED_TOPIC).topic_id;
    for (int32_t i = 0; i < produce->request.topic_data.count; i++)
        if (produce->batches[i].topic == RECREATED_TOPIC && !uuid_equal(produce->batches[i].leader.topic_id, topic_id))
            return false;
    return true;
}

static struct produce_exchange *batches_new_request(struct client_producer *producer, int32_t node)
{
    struct produce_exchange *produce = calloc(1, sizeof *produce);
    produce->producer = producer;
    produce->node = node;
    produce->epoch = producer->epoch;
    produce->exchange = (struct exchange){.done = batches_send_done,
                                          .may_arrive_late = batches_may_arrive_late,
                                          .request = &produce->request,
                                          .software = producer->habits->software,
                                          .api_key = API_PRODUCE,
                                          .version = producer->habits->produce_version};
    produce->request = (struct produce_request){.transactional_id = producer->transactional_id,
                                                .acks = -1,
                                                .timeout_ms = REQUEST_TIMEOUT_MS * 3 / 4,
                                                .topic_data.items = produce->topics};
    return produce;
}

/* False: there is nothing to send to that node. */
static bool batches_send(struct client_producer *producer, int32_t node)
{
    struct produce_exchange *produce = NULL;
    for (int i = 0; i < CLIENT_TOPICS && (produce == NULL || producer->habits->merges_partitions); i++) {
        struct queued_batch *batch = batches_next(producer, i, node);
        if (batch == NULL)
            continue;
        if (produce == NULL)
            produce = batches_new_request(producer, node);
        batches_add(produce, i, batch);
    }
    if (produce != NULL)
        connection_send(&producer->clients->connections, &producer->leaders[node - 1], node, &produce->exchange);
    return produce != NULL;
}

static bool batches_have_expired(const struct client_producer *producer)
{
    int64_t oldest_ns = clients_now_ns(producer->clients) - DELIVERY_TIMEOUT_MS * MS;
    for (int i = 0; i < CLIENT_TOPICS; i++)
        if (producer->queues[i].count > 0 && producer->queues[i].batches[0].created_ns < oldest_ns)
            return true;
    return false;
}

void batches_turn(struct client_producer *producer)
{
    if (producer->habits->expires_batches && batches_have_expired(producer)) {
        cluster_say(producer->clients->cluster, "producer %d: its batches expire", producer->instance);
        for (int i = 0; i < CLIENT_TOPICS; i++)
            producer->queues[i].count = 0;
        application_recover(producer);
    }
    for (int i = 0; i < CLIENT_TOPICS && !producer->needs_bump; i++) {
        const struct batch_queue *queue = &producer->queues[i];
        producer->needs_metadata |= queue->count > 0 && queue->leader < 1;
        while (queue->count > 0 && queue->leader >= 1 && batches_send(producer, queue->leader))
            continue;
    }
}
