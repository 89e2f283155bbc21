/* The clients of the destination. The producers do not wait for the failover, and a refused transactional batch has
 * added its partition to the transaction, so markers reach the mirrored topic. */
#include "core/meta/image.h"
#include "tests/sim/mirror/internal.h"

/* ---- producers ---- */

static void locals_produce(struct local_producer *producer)
{
    struct cluster *cluster = producer->asker.cluster;
    int32_t index = cluster_between(cluster, 0, PARTITIONS - 1);
    const struct batch_header header = {.producer_id = producer->end.producer_id,
                                        .producer_epoch = producer->end.producer_epoch,
                                        .attributes = BATCH_TRANSACTIONAL};
    struct batch_builder builder;
    uint8_t value[sizeof(int64_t)];
    if (cluster->mirroring->partitions[index].local_count >= LOCAL_RECORDS_MAX - 1)
        return;
    producer->value = LOCAL_BIT | (int64_t)cluster->mirroring->step_count;
    put_i64(value, producer->value);
    batch_builder_init(&builder, producer->bytes, sizeof producer->bytes);
    bool is_added = batch_builder_add(&builder, io_wall_ms(sim_node_io(cluster->client_node, 0)), SLICE_NULL,
                                      slice_of(value, sizeof value), SLICE_NULL, 0);
    ASSERT(is_added);
    producer->data.index = index;
    producer->data.records.data = batch_builder_finish(&builder, producer->is_transactional ? &header : NULL);
    asker_ask(&producer->asker, mirroring_choose_node(cluster, index), API_PRODUCE, &producer->request);
}

/* A transaction that has begun is also ended, so that one which stays open is the brokers' fault. */
static void locals_producer_step(struct asker *asker)
{
    struct local_producer *producer = CONTAINER_OF(asker, struct local_producer, asker);
    mirroring_count_step(asker->cluster);
    if (producer->next_api == API_INIT_PRODUCER_ID)
        asker_ask(asker, producer->coordinator, API_INIT_PRODUCER_ID, &producer->init);
    else if (producer->next_api == API_END_TXN)
        asker_ask(asker, producer->coordinator, API_END_TXN, &producer->end);
    else if (!asker->cluster->mirroring->is_ending)
        locals_produce(producer);
}

static bool locals_produce_done(struct local_producer *producer)
{
    struct cluster *cluster = producer->asker.cluster;
    struct mirrored_partition *partition = &cluster->mirroring->partitions[producer->data.index];
    struct produce_response response;
    if (!asker_read(&producer->asker, &response))
        return false;
    const struct produce_response_partition_produce_response *got = response.responses.items->partition_responses.items;
    cluster->mirroring->refused_count += got->error_code == KAFKA_ERROR_POLICY_VIOLATION;
    if (got->error_code != KAFKA_ERROR_NONE)
        return false;
    if (sim_now_ns(cluster->sim) < cluster->mirroring->failover_ns)
        cluster_broke(cluster, "K45: partition %d takes a local record before the failover", producer->data.index);
    partition->locals[partition->local_count++] = (struct local_record){got->base_offset, producer->value};
    cluster->acked++;
    return true;
}

static void locals_producer_done(struct asker *asker)
{
    struct local_producer *producer = CONTAINER_OF(asker, struct local_producer, asker);
    struct cluster *cluster = asker->cluster;
    struct init_producer_id_response init;
    struct end_txn_response end;
    mirroring_count_step(cluster);
    if (producer->next_api == API_PRODUCE) {
        producer->end.committed = locals_produce_done(producer) && cluster_one_in(cluster, 2);
        producer->next_api = producer->is_transactional ? API_END_TXN : API_PRODUCE;
    } else if (producer->next_api == API_END_TXN) {
        cluster->mirroring->transaction_count += asker_read(asker, &end) && end.error_code == KAFKA_ERROR_NONE;
        producer->next_api = API_INIT_PRODUCER_ID; /* it aborts the transaction if that is still open */
    } else if (asker_read(asker, &init) && init.error_code == KAFKA_ERROR_NONE) {
        producer->end.producer_id = init.producer_id;
        producer->end.producer_epoch = init.producer_epoch;
        producer->next_api = API_PRODUCE;
    } else {
        producer->coordinator = producer->coordinator % cluster->count + 1;
    }
    asker_pause(asker, cluster->think_ms);
}

static void locals_open_producer(struct cluster *cluster, struct local_producer *producer)
{
    asker_open(&producer->asker, cluster, locals_producer_step, locals_producer_done);
    producer->next_api = producer->is_transactional ? API_INIT_PRODUCER_ID : API_PRODUCE;
    producer->coordinator = 1;
    producer->topic = (typeof(producer->topic)){.topic_id = cluster->topic_id, .partition_data = {&producer->data, 1}};
    producer->request = (struct produce_request){
        .transactional_id = LOCAL_NAME, .acks = -1, .timeout_ms = CALL_MS / 2, .topic_data = {&producer->topic, 1}};
    producer->init = (struct init_producer_id_request){
        .transactional_id = LOCAL_NAME, .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    producer->end.transactional_id = LOCAL_NAME;
}

/* ---- the group ---- */

/* The mirror commits all the time. A consumer commits once, when its coordinator has applied the failover. */
static void locals_commit(struct asker *asker)
{
    struct cluster *cluster = asker->cluster;
    struct mirroring *mirroring = cluster->mirroring;
    struct committer *committer = &mirroring->committer;
    const struct image_topic *topic = mirroring_topic_on(cluster, committer->coordinator);
    bool is_local = !mirroring->has_local_commit && topic != NULL && topic->config.mirror == 0;
    committer->part.committed_offset = is_local ? LOCAL_BIT : mirroring->partitions[0].copied_offset;
    committer->topic = (typeof(committer->topic)){.topic_id = cluster->topic_id,
                                                  .partitions = {&committer->part, 1},
                                                  .ringmain_mirror = is_local ? SLICE_NULL : MIRROR_VALUE};
    committer->request = (struct offset_commit_request){.group_id = LOCAL_NAME,
                                                        .generation_id_or_member_epoch = -1,
                                                        .member_id = SLICE_LITERAL(""),
                                                        .topics = {&committer->topic, 1}};
    asker_ask(asker, committer->coordinator, API_OFFSET_COMMIT, &committer->request);
}

static void locals_commit_done(struct asker *asker)
{
    struct cluster *cluster = asker->cluster;
    struct mirroring *mirroring = cluster->mirroring;
    struct committer *committer = &mirroring->committer;
    struct offset_commit_response response;
    int16_t error = asker_read(asker, &response) ? response.topics.items->partitions.items->error_code
                                                 : KAFKA_ERROR_NETWORK_EXCEPTION;
    asker_pause(asker, 2 * cluster->think_ms);
    mirroring->late_commit_count += error == KAFKA_ERROR_POLICY_VIOLATION && mirroring->has_local_commit;
    if (error != KAFKA_ERROR_NONE) {
        committer->coordinator = committer->coordinator % cluster->count + 1;
        return;
    }
    if (mirroring->has_local_commit)
        cluster_broke(cluster, "K47: a mirror has rewound a group after the failover");
    mirroring->has_local_commit = slice_is_null(committer->topic.ringmain_mirror);
    mirroring->commit_count++;
}

/* ---- the failover ---- */

void locals_prepare_change(struct setting_change *change, struct slice value)
{
    *change = (struct setting_change){
        .config = {.name = SLICE_LITERAL(MIRROR_SETTING), .config_operation = slice_is_null(value), .value = value},
        .resource = {.resource_type = CONFIG_RESOURCE_TOPIC,
                     .resource_name = SLICE_LITERAL(TOPIC),
                     .configs = {&change->config, 1}},
        .request.resources = {&change->resource, 1}};
}

static void locals_fail_over(struct asker *asker)
{
    struct cluster *cluster = asker->cluster;
    struct mirroring *mirroring = cluster->mirroring;
    if (mirroring->has_failed_over || sim_now_ns(cluster->sim) < mirroring->failover_ns)
        return;
    cluster_say(cluster, "the failover is requested");
    locals_prepare_change(&mirroring->change, SLICE_NULL);
    asker_ask(asker, cluster_between(cluster, 1, cluster->count), API_INCREMENTAL_ALTER_CONFIGS,
              &mirroring->change.request);
}

static void locals_fail_over_done(struct asker *asker)
{
    struct incremental_alter_configs_response response;
    asker->cluster->mirroring->has_failed_over =
        asker_read(asker, &response) && response.responses.items->error_code == KAFKA_ERROR_NONE;
    asker_pause(asker, asker->cluster->think_ms);
}

void locals_open(struct cluster *cluster)
{
    struct mirroring *mirroring = cluster->mirroring;
    mirroring->producers[1].is_transactional = true;
    for (size_t i = 0; i < COUNT_OF(mirroring->producers); i++)
        locals_open_producer(cluster, &mirroring->producers[i]);
    mirroring->committer.coordinator = 1;
    asker_open(&mirroring->committer.asker, cluster, locals_commit, locals_commit_done);
    asker_open(&mirroring->failover, cluster, locals_fail_over, locals_fail_over_done);
}
