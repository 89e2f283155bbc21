/* A producer's other requests: Metadata, and one at a time FindCoordinator, InitProducerId, AddPartitionsToTxn and
 * EndTxn. Each is repeated until it has a final response. */
#include "core/controller/controller.h"
#include "core/coordinator/coordinator.h"
#include "tests/sim/clients/producer.h"

#include <stdlib.h>

enum { TRANSACTION_TIMEOUT_MS = 600000 };

struct coordination {
    struct exchange exchange;
    struct client_producer *producer;
    int16_t (*read)(struct coordination *call); /* returns the response's error, and acts on a success */
    int32_t node, coordinator_epoch, partition;
    int topic;
    struct metadata_request_metadata_request_topic metadata_topics[CLIENT_TOPICS];
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic added_topic;
    union {
        struct metadata_request metadata;
        struct find_coordinator_request find;
        struct init_producer_id_request init;
        struct add_partitions_to_txn_request add;
        struct end_txn_request end;
    } request;
};

/* A failed InitProducerId may have bumped the epoch, or do so later. A success after that shows that it has not. */
static void coordination_note_fencing(const struct coordination *call, enum exchange_result result, int16_t error)
{
    struct client_producer *producer = call->producer;
    int64_t now_ns = clients_now_ns(producer->clients);
    bool is_init = call->exchange.api_key == API_INIT_PRODUCER_ID;
    if (is_init && error != KAFKA_ERROR_NONE && kafka_error_retriable(error))
        producer->init_until_ns =
            MAX(producer->init_until_ns, now_ns + (result == EXCHANGE_UNDER_WAY ? LATE_MS * MS : 0));
    else if (error == KAFKA_ERROR_NONE && (is_init || call->exchange.api_key == API_END_TXN) &&
             now_ns > producer->init_until_ns)
        producer->init_until_ns = 0;
}

static void coordination_done(struct exchange *exchange, enum exchange_result result)
{
    struct coordination *call = CONTAINER_OF(exchange, struct coordination, exchange);
    struct client_producer *producer = call->producer;
    const char *name = wire_api_find(exchange->api_key)->name;
    int16_t error = result == EXCHANGE_RESPONSE ? call->read(call) : KAFKA_ERROR_NETWORK_EXCEPTION;
    cluster_say(producer->clients->cluster, "producer %d: %s gets %s from node %d, epoch %d", producer->instance, name,
                kafka_error_name(error), call->node, producer->epoch);
    producer->coordinate_ns =
        error == KAFKA_ERROR_NONE ? 0 : clients_within_ms(producer->clients, 2 * RETRY_BACKOFF_MS);
    coordination_note_fencing(call, result, error);
    if (error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_CONCURRENT_TRANSACTIONS)
        return;
    if (error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        producer->needs_metadata = true;
    } else if (kafka_error_retriable(error)) {
        producer->coordinator = 0;
    } else {
        application_fail(producer, name, error);
    }
}

/* It goes to the transaction coordinator, or to any node if there is none. */
static struct coordination *coordination_new(struct client_producer *producer, int16_t api_key, int16_t version,
                                             int16_t (*read)(struct coordination *call))
{
    struct coordination *call = calloc(1, sizeof *call);
    call->exchange =
        (struct exchange){.done = coordination_done, .request = &call->request, .api_key = api_key, .version = version};
    call->producer = producer;
    call->read = read;
    call->node = clients_between(producer->clients, 1, producer->clients->cluster->count);
    if (api_key != API_METADATA && producer->coordinator > 0)
        call->node = producer->coordinator;
    return call;
}

static void coordination_send(struct coordination *call)
{
    struct client_producer *producer = call->producer;
    producer->coordinate_ns = INT64_MAX;
    connection_send(&producer->clients->connections, &producer->coordinators[call->node - 1], call->node,
                    &call->exchange);
}

/* ---- Metadata ---------------------------------------------------------------------------------------------------- */

static void coordination_note_leader(struct batch_queue *queue,
                                     const struct metadata_response_metadata_response_topic *topic)
{
    if (topic->partitions.count == 0) {
        queue->leader = 0;
    } else if (!uuid_equal(queue->topic_id, topic->topic_id) ||
               topic->partitions.items[0].leader_epoch >= queue->leader_epoch) {
        queue->topic_id = topic->topic_id;
        queue->leader = topic->partitions.items[0].leader_id;
        queue->leader_epoch = topic->partitions.items[0].leader_epoch;
    }
}

static void coordination_refresh_done(struct exchange *exchange, enum exchange_result result)
{
    struct client_producer *producer = CONTAINER_OF(exchange, struct coordination, exchange)->producer;
    struct metadata_response response;
    producer->metadata_ns = clients_within_ms(producer->clients, 2 * RETRY_BACKOFF_MS);
    if (result != EXCHANGE_RESPONSE)
        return;
    exchange_decode(exchange, &response);
    producer->needs_metadata = false;
    for (int32_t i = 0; i < response.topics.count; i++)
        for (int k = 0; k < CLIENT_TOPICS; k++)
            if (slice_equal(response.topics.items[i].name, outcomes_topic_name(k)))
                coordination_note_leader(&producer->queues[k], &response.topics.items[i]);
}

static void coordination_refresh(struct client_producer *producer)
{
    struct coordination *call = coordination_new(producer, API_METADATA, 12, NULL);
    call->exchange.done = coordination_refresh_done;
    for (int i = 0; i < CLIENT_TOPICS; i++)
        call->metadata_topics[i].name = outcomes_topic_name(i);
    call->request.metadata =
        (struct metadata_request){.topics = {call->metadata_topics, CLIENT_TOPICS}, .allow_auto_topic_creation = true};
    producer->metadata_ns = INT64_MAX;
    connection_send(&producer->clients->connections, &producer->leaders[call->node - 1], call->node, &call->exchange);
}

/* ---- the coordinator and the producer id ------------------------------------------------------------------------- */

static int16_t coordination_find_done(struct coordination *call)
{
    struct find_coordinator_response response;
    exchange_decode(&call->exchange, &response);
    if (response.error_code == KAFKA_ERROR_NONE)
        call->producer->coordinator = response.node_id;
    return response.error_code;
}

static void coordination_find(struct client_producer *producer)
{
    enum { KEY_TYPE_TRANSACTION = 1 };
    struct coordination *call = coordination_new(producer, API_FIND_COORDINATOR, 2, coordination_find_done);
    call->request.find =
        (struct find_coordinator_request){.key = producer->transactional_id, .key_type = KEY_TYPE_TRANSACTION};
    coordination_send(call);
}

static int16_t coordination_init_done(struct coordination *call)
{
    struct init_producer_id_response response;
    exchange_decode(&call->exchange, &response);
    if (response.error_code == KAFKA_ERROR_NONE) {
        batches_begin_epoch(call->producer, response.producer_id, response.producer_epoch);
        call->producer->phase = PHASE_IDLE;
    }
    return response.error_code;
}

static void coordination_init(struct client_producer *producer)
{
    struct coordination *call = coordination_new(producer, API_INIT_PRODUCER_ID, 4, coordination_init_done);
    call->request.init = (struct init_producer_id_request){.transactional_id = producer->transactional_id,
                                                           .transaction_timeout_ms = TRANSACTION_TIMEOUT_MS,
                                                           .producer_id = producer->id,
                                                           .producer_epoch = producer->epoch};
    coordination_send(call);
}

/* ---- transactions ------------------------------------------------------------------------------------------------ */

static int16_t coordination_add_done(struct coordination *call)
{
    struct add_partitions_to_txn_response response;
    exchange_decode(&call->exchange, &response);
    int16_t error = response.results_by_topic_v3_and_below.items[0].results_by_partition.items[0].partition_error_code;
    if (error == KAFKA_ERROR_NONE)
        call->producer->queues[call->topic].in_transaction = PARTITION_ADDED;
    return error;
}

static void coordination_add(struct client_producer *producer, int topic)
{
    struct coordination *call = coordination_new(producer, API_ADD_PARTITIONS_TO_TXN, 3, coordination_add_done);
    call->topic = topic;
    call->added_topic = (struct add_partitions_to_txn_request_add_partitions_to_txn_topic){
        .name = outcomes_topic_name(topic), .partitions = {&call->partition, 1}};
    call->request.add =
        (struct add_partitions_to_txn_request){.v3_and_below_transactional_id = producer->transactional_id,
                                               .v3_and_below_producer_id = producer->id,
                                               .v3_and_below_producer_epoch = producer->epoch,
                                               .v3_and_below_topics = {&call->added_topic, 1}};
    coordination_send(call);
}

static int16_t coordination_end_done(struct coordination *call)
{
    struct client_producer *producer = call->producer;
    struct end_txn_response response;
    exchange_decode(&call->exchange, &response);
    if (response.error_code != KAFKA_ERROR_NONE)
        return response.error_code;
    if (call->request.end.committed)
        producer->clients->outcomes.transactions[producer->transaction] = TXN_COMMITTED;
    if (producer->habits->transaction_version == 2)
        batches_begin_epoch(producer, response.producer_id, response.producer_epoch);
    for (int i = 0; i < CLIENT_TOPICS; i++)
        producer->queues[i].in_transaction = PARTITION_UNUSED;
    producer->phase = producer->needs_bump ? PHASE_NEEDS_ID : PHASE_IDLE;
    return KAFKA_ERROR_NONE;
}

static int32_t coordination_epoch(const struct coordination *call)
{
    const struct image *image = cluster_image_of(call->producer->clients->cluster, call->node - 1);
    const struct image_topic *topic =
        image == NULL ? NULL : image_topic_by_name(image, SLICE_LITERAL(CONTROLLER_TRANSACTION_TOPIC));
    if (topic == NULL)
        return -1;
    return topic->partitions[coordinator_partition_in(topic->partition_count, call->producer->transactional_id)]
        .leader_epoch;
}

/* A coordinator that has moved away and back no longer knows the producer's connections (docs/guarantees.md). */
static bool coordination_end_may_arrive_late(const struct exchange *exchange)
{
    const struct coordination *call = CONTAINER_OF(exchange, const struct coordination, exchange);
    return call->coordinator_epoch == coordination_epoch(call);
}

static void coordination_end(struct client_producer *producer)
{
    bool keeps_epoch = producer->habits->transaction_version == 1, commits = producer->phase == PHASE_COMMITTING;
    struct coordination *call = coordination_new(producer, API_END_TXN, keeps_epoch ? 3 : 5, coordination_end_done);
    call->request.end = (struct end_txn_request){.transactional_id = producer->transactional_id,
                                                 .producer_id = producer->id,
                                                 .producer_epoch = producer->epoch,
                                                 .committed = commits};
    call->coordinator_epoch = coordination_epoch(call);
    call->exchange.is_repeated = producer->habits->repeats_on_connection;
    if (keeps_epoch)
        call->exchange.may_arrive_late = coordination_end_may_arrive_late;
    if (commits)
        producer->clients->outcomes.transactions[producer->transaction] = TXN_COMMIT_REQUESTED;
    cluster_say(producer->clients->cluster, "producer %d: it %s transaction %d", producer->instance,
                commits ? "commits" : "aborts", producer->transaction);
    coordination_send(call);
}

void coordination_turn(struct client_producer *producer)
{
    int64_t now_ns = clients_now_ns(producer->clients);
    if (producer->needs_metadata && now_ns >= producer->metadata_ns)
        coordination_refresh(producer);
    if (now_ns < producer->coordinate_ns)
        return;
    int topic = 0;
    while (topic < CLIENT_TOPICS && producer->queues[topic].in_transaction != PARTITION_TO_ADD)
        topic++;
    if (!slice_is_null(producer->transactional_id) && producer->coordinator == 0)
        coordination_find(producer);
    else if (producer->phase == PHASE_NEEDS_ID)
        coordination_init(producer);
    else if (topic < CLIENT_TOPICS)
        coordination_add(producer, topic);
    else if ((producer->phase == PHASE_COMMITTING || producer->phase == PHASE_ABORTING) && batches_are_done(producer))
        coordination_end(producer);
}
