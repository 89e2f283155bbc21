#include "tests/sim/cluster/cluster_replaced.h"

#include "tests/sim/cluster/cluster_world.h"

#define REPLACED_NAME SLICE_LITERAL("paused") /* of the transactional id, the group and the topic */

enum { RETRY_MS = 50, PAUSE_MS = CALL_MS + 4 * RETRY_MS, CONTROLLER_PORT = 9093, KEY_GROUP = 0, KEY_TRANSACTION = 1 };

struct replaced {
    struct cluster *cluster;
    int paused; /* the node's index; -1: none */
    int served; /* the node of the last successful request */
};

/* Sends one request to a node, and returns the error code of the response. */
typedef int16_t replaced_request(struct cluster *cluster, int32_t node, void *request);

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static int16_t replaced_create(struct cluster *cluster, int32_t node, void *topic)
{
    struct create_topics_request request = {.topics = {topic, 1}, .timeout_ms = CALL_MS};
    struct create_topics_response response;
    if (!cluster_ask(cluster, node, API_CREATE_TOPICS, &request, &response))
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    int16_t error = response.topics.items[0].error_code;
    return error == KAFKA_ERROR_TOPIC_ALREADY_EXISTS ? KAFKA_ERROR_NONE : error;
}

/* Creates the coordinator's topic if this seed has not used it yet. */
static int16_t replaced_find(struct cluster *cluster, int32_t node, void *key_type)
{
    struct slice key = REPLACED_NAME;
    struct find_coordinator_request request = {.key_type = *(int8_t *)key_type, .coordinator_keys = {&key, 1}};
    struct find_coordinator_response response;
    return cluster_ask(cluster, node, API_FIND_COORDINATOR, &request, &response)
               ? response.coordinators.items[0].error_code
               : KAFKA_ERROR_NETWORK_EXCEPTION;
}

static int16_t replaced_init_producer(struct cluster *cluster, int32_t node, void *end_request)
{
    struct end_txn_request *end = end_request;
    struct init_producer_id_request request = {
        .transactional_id = REPLACED_NAME, .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response response;
    if (!cluster_ask(cluster, node, API_INIT_PRODUCER_ID, &request, &response))
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    end->producer_id = response.producer_id;
    end->producer_epoch = response.producer_epoch;
    return response.error_code;
}

static int16_t replaced_begin_txn(struct cluster *cluster, int32_t node, void *end_request)
{
    const struct end_txn_request *end = end_request;
    struct add_offsets_to_txn_request request = {.transactional_id = REPLACED_NAME,
                                                 .producer_id = end->producer_id,
                                                 .producer_epoch = end->producer_epoch,
                                                 .group_id = REPLACED_NAME};
    struct add_offsets_to_txn_response response;
    return cluster_ask(cluster, node, API_ADD_OFFSETS_TO_TXN, &request, &response) ? response.error_code
                                                                                   : KAFKA_ERROR_NETWORK_EXCEPTION;
}

static int16_t replaced_end_txn(struct cluster *cluster, int32_t node, void *request)
{
    struct end_txn_response response;
    return cluster_ask(cluster, node, API_END_TXN, request, &response) ? response.error_code
                                                                       : KAFKA_ERROR_NETWORK_EXCEPTION;
}

struct replaced_member {
    struct heartbeat_request heartbeat;
    char id[100];
};

static int16_t replaced_join(struct cluster *cluster, int32_t node, void *joiner)
{
    struct replaced_member *member = joiner;
    struct join_group_request_join_group_request_protocol protocol = {.name = REPLACED_NAME, .metadata = REPLACED_NAME};
    struct join_group_request request = {.group_id = REPLACED_NAME,
                                         .session_timeout_ms = CALM_MS,
                                         .rebalance_timeout_ms = CALM_MS,
                                         .member_id = SLICE_LITERAL(""),
                                         .group_instance_id = REPLACED_NAME,
                                         .protocol_type = REPLACED_NAME,
                                         .protocols = {&protocol, 1}};
    struct join_group_response response;
    if (!cluster_ask(cluster, node, API_JOIN_GROUP, &request, &response))
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    ASSERT(response.member_id.length <= sizeof member->id);
    memcpy(member->id, response.member_id.data, response.member_id.length);
    member->heartbeat = (struct heartbeat_request){.group_id = REPLACED_NAME,
                                                   .generation_id = response.generation_id,
                                                   .member_id = slice_of(member->id, response.member_id.length),
                                                   .group_instance_id = REPLACED_NAME};
    return response.error_code;
}

static int16_t replaced_heartbeat(struct cluster *cluster, int32_t node, void *request)
{
    struct heartbeat_response response;
    return cluster_ask(cluster, node, API_HEARTBEAT, request, &response) ? response.error_code
                                                                         : KAFKA_ERROR_NETWORK_EXCEPTION;
}

struct replaced_log {
    struct uuid topic_id;
    int64_t end_offset; /* after the last acknowledged record */
};

static int16_t replaced_produce(struct cluster *cluster, int32_t node, void *known)
{
    struct replaced_log *log = known;
    const struct image *image = cluster_image_of(cluster, node - 1);
    const struct image_topic *found = image == NULL ? NULL : image_topic_by_name(image, REPLACED_NAME);
    uint8_t bytes[BATCH_BYTES];
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof bytes);
    if (found == NULL || !batch_builder_add(&builder, io_wall_ms(sim_node_io(cluster->client_node, 0)), SLICE_NULL,
                                            REPLACED_NAME, SLICE_NULL, 0))
        return KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    log->topic_id = found->id;
    struct produce_request_partition_produce_data data = {.records.data = batch_builder_finish(&builder, NULL)};
    struct produce_request_topic_produce_data topic = {.topic_id = log->topic_id, .partition_data = {&data, 1}};
    struct produce_request request = {.acks = -1, .timeout_ms = CALL_MS / 2, .topic_data = {&topic, 1}};
    struct produce_response response;
    if (!cluster_ask(cluster, node, API_PRODUCE, &request, &response))
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    log->end_offset = response.responses.items[0].partition_responses.items[0].base_offset + 1;
    return response.responses.items[0].partition_responses.items[0].error_code;
}

/* Without a leader epoch, like librdkafka 2.0.2. */
static int16_t replaced_fetch(struct cluster *cluster, int32_t node, void *known)
{
    const struct replaced_log *log = known;
    struct fetching fetching;
    struct fetch_response response;
    fetching_init(&fetching, cluster, 0, log->end_offset);
    fetching.topic.topic_id = log->topic_id;
    return cluster_ask(cluster, node, API_FETCH, &fetching.request, &response)
               ? response.responses.items[0].partitions.items[0].error_code
               : KAFKA_ERROR_NETWORK_EXCEPTION;
}

static int16_t replaced_list_end(struct cluster *cluster, int32_t node, void *known)
{
    const struct replaced_log *log = known;
    struct list_offsets_request_list_offsets_partition latest = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_list_offsets_topic topic = {.name = REPLACED_NAME, .partitions = {&latest, 1}};
    struct list_offsets_request request = {.replica_id = -1, .topics = {&topic, 1}, .timeout_ms = CALL_MS};
    struct list_offsets_response response;
    if (!cluster_ask(cluster, node, API_LIST_OFFSETS, &request, &response))
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    const struct list_offsets_response_list_offsets_partition_response *got = response.topics.items[0].partitions.items;
    if (got->error_code == KAFKA_ERROR_NONE && got->offset < log->end_offset)
        cluster_broke(cluster, "K20: node %d returns an end offset below an acknowledged record", (int)node);
    return got->error_code;
}

/* ---- the pause --------------------------------------------------------------------------------------------------- */

/* Repeats the request until a node accepts it. The paused node stays paused meanwhile. */
static void replaced_insist(struct replaced *replaced, replaced_request *send, void *request)
{
    struct cluster *cluster = replaced->cluster;
    int16_t error = KAFKA_ERROR_NONE;
    for (int i = replaced->served; !cluster_is_late(cluster); i = (i + 1) % cluster->count) {
        if (i == replaced->paused)
            continue;
        if (replaced->paused >= 0)
            sim_node_stall(cluster->hosts[replaced->paused].node, PAUSE_MS * MS);
        error = send(cluster, i + 1, request);
        replaced->served = i;
        if (error == KAFKA_ERROR_NONE)
            return;
        cluster_wait_ms(cluster, RETRY_MS);
    }
    cluster_broke(cluster, "K10: no node takes over from a paused or crashed one: %s", kafka_error_name(error));
}

static void replaced_pause(struct replaced *replaced, const char *role)
{
    replaced->paused = replaced->served;
    cluster_say(replaced->cluster, "node %d, the %s, is paused until it is replaced", replaced->paused + 1, role);
}

static void replaced_block_metadata(struct replaced *replaced, int port)
{
    struct cluster *cluster = replaced->cluster;
    for (int i = 0; i < cluster->count; i++) {
        if (i == replaced->paused)
            continue;
        sim_block_port(cluster->sim, cluster->hosts[i].node, cluster->hosts[replaced->paused].node, port);
        sim_block_port(cluster->sim, cluster->hosts[replaced->paused].node, cluster->hosts[i].node, port);
    }
}

/* The request waits in the paused node's socket. */
static void replaced_resume(struct replaced *replaced, replaced_request *send, void *request)
{
    struct cluster *cluster = replaced->cluster;
    cluster->own.patience_ms = PAUSE_MS + CALL_MS;
    int16_t error = send(cluster, replaced->paused + 1, request);
    cluster->own.patience_ms = CALL_MS;
    cluster_say(cluster, "node %d has resumed: %s", replaced->paused + 1, kafka_error_name(error));
    if (error != KAFKA_ERROR_NONE && !kafka_error_retriable(error))
        cluster_broke(cluster, "K20: node %d was replaced, and returns %s", replaced->paused + 1,
                      kafka_error_name(error));
    replaced_block_metadata(replaced, SIM_NO_PORT);
    replaced->paused = -1;
}

/* In half of the cases the node does not learn of its successor before it responds. */
static void replaced_may_block_metadata(struct replaced *replaced)
{
    if (cluster_one_in(replaced->cluster, 2))
        replaced_block_metadata(replaced, CONTROLLER_PORT);
}

static void replaced_try_txn_coordinator(struct replaced *replaced)
{
    struct end_txn_request end = {.transactional_id = REPLACED_NAME, .committed = true};
    replaced_insist(replaced, replaced_find, &(int8_t){KEY_TRANSACTION});
    replaced_insist(replaced, replaced_init_producer, &end);
    replaced_pause(replaced, "transaction coordinator");
    replaced_may_block_metadata(replaced);
    if (cluster_one_in(replaced->cluster, 2))
        replaced_insist(replaced, replaced_init_producer, &end);
    replaced_insist(replaced, replaced_begin_txn, &end);
    replaced_resume(replaced, replaced_end_txn, &end);
    replaced_insist(replaced, replaced_end_txn, &end);
}

static void replaced_try_group_coordinator(struct replaced *replaced)
{
    struct replaced_member member;
    replaced_insist(replaced, replaced_find, &(int8_t){KEY_GROUP});
    replaced_insist(replaced, replaced_join, &member);
    replaced_pause(replaced, "group coordinator");
    replaced_may_block_metadata(replaced);
    replaced_insist(replaced, replaced_join, &member);
    replaced_resume(replaced, replaced_heartbeat, &member.heartbeat);
}

static void replaced_try_leader(struct replaced *replaced)
{
    struct create_topics_request_creatable_topic topic = {
        .name = REPLACED_NAME, .num_partitions = 1, .replication_factor = REPLICAS};
    struct replaced_log log;
    bool fetches = cluster_one_in(replaced->cluster, 2);
    replaced_insist(replaced, replaced_create, &topic);
    replaced_insist(replaced, replaced_produce, &log);
    replaced_pause(replaced, "leader");
    if (fetches) /* a leader that stays cut off does return its own end offset */
        replaced_may_block_metadata(replaced);
    replaced_insist(replaced, replaced_produce, &log);
    replaced_resume(replaced, fetches ? replaced_fetch : replaced_list_end, &log);
}

void cluster_pause_until_replaced(struct cluster *cluster)
{
    static void (*const tries[])(struct replaced * replaced) = {replaced_try_txn_coordinator,
                                                                replaced_try_group_coordinator, replaced_try_leader};
    struct replaced replaced = {.cluster = cluster, .paused = -1};
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    tries[cluster_between(cluster, 0, COUNT_OF(tries) - 1)](&replaced);
}

/* ---- a crash after a disk replacement ---------------------------------------------------------------------------- */

void cluster_crash_after_replacement(struct cluster *cluster, int i)
{
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL("late"), .num_partitions = 1, .replication_factor = (int16_t)cluster->count};
    struct replaced replaced = {.cluster = cluster, .paused = -1, .served = (i + 1) % cluster->count};
    cluster_crash_node(cluster, i, cluster_one_in(cluster, 2));
    cluster->down_until_ns[i] = INT64_MAX;
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    replaced_insist(&replaced, replaced_create, &topic);
    cluster->down_until_ns[i] = 0;
}
