/* Node 1 leads all partitions, and node 2 follows in another rack. Like librdkafka, the producers send one batch in
 * each request, and do not wait for the responses. Producer 0 instead writes a small record now and then, to
 * partition 0, which it has for itself. */
#include "tests/sim/cluster/cluster_bulk.h"

#include "net/broker/shard.h"
#include "tests/sim/cluster/cluster_racks.h"
#include "tests/sim/link.h"

#include <inttypes.h>
#include <stdlib.h>

#define BULK_TOPIC "bulk"

enum {
    BULK_LEADER = 1,
    BULK_FAR = 2,
    BULK_THIRD = 3,
    BULK_NEAR = 4,
    BULK_PRODUCERS_MAX = 4,
    BULK_PARTITIONS_MAX = 13,
    BULK_VALUE_MAX = 512000,
    BULK_IN_FLIGHT = 64,
    BULK_VERSION = 9,
    BULK_TIMEOUT_MS = 30000,
    BULK_REMOVAL_MS = 3000,
    BULK_NEXT_ADDRESS_MS = 300,
    BULK_STEP_MS = 20,
};

struct bulk_producer {
    struct peer link;
    struct bulk *bulk;
    int in_flight;
    int64_t next_ns;
};

struct bulk_call {
    struct call base;
    struct bulk_producer *producer;
};

struct bulk {
    struct cluster *cluster;
    struct bulk_producer producers[BULK_PRODUCERS_MAX];
    int producer_count, partition_count, value_bytes, in_flight_max;
    int link_bytes_per_second;
    bool is_healthy;
    int64_t ready_bytes; /* that the producers have yet to send */
    int64_t acknowledged_bytes, acknowledged_offsets[BULK_PARTITIONS_MAX];
};

/* As a node knows it that none of the faults affects. */
static const struct image_topic *bulk_topic(const struct cluster *cluster)
{
    const struct image *image = cluster_image_of(cluster, BULK_THIRD - 1);
    return image == NULL ? NULL : image_topic_by_name(image, SLICE_LITERAL(BULK_TOPIC));
}

static const struct partition *bulk_replica(const struct bulk *bulk, int32_t node, int32_t index)
{
    const struct broker *broker = bulk->cluster->hosts[node - 1].broker;
    struct uuid id = bulk_topic(bulk->cluster)->id;
    return shard_data_find(broker->shards[shard_map_find(broker->shard_map, id, index)].data, id, index);
}

/* ---- producers --------------------------------------------------------------------------------------------------- */

static void bulk_produce_done(struct call *base, enum err err, struct slice body)
{
    struct bulk_call *call = CONTAINER_OF(base, struct bulk_call, base);
    struct bulk *bulk = call->producer->bulk;
    struct produce_response response;
    struct arena arena;
    arena_init(&arena, base->arena.mem, PEER_RESPONSE_MAX);
    const struct produce_response_partition_produce_response *result = NULL;
    if (err == ERR_OK && link_decode(base, body, &arena, &response))
        result = response.responses.items[0].partition_responses.items;
    if (result != NULL && result->error_code == KAFKA_ERROR_NONE) {
        int64_t *end_offset = &bulk->acknowledged_offsets[result->index];
        *end_offset = MAX(*end_offset, result->base_offset + 1);
        bulk->acknowledged_bytes += result->index > 0 ? bulk->value_bytes : 0;
    } else if (bulk->is_healthy) {
        cluster_broke(bulk->cluster, "K49: a request of the bulk load gets %s",
                      result == NULL ? "no response" : kafka_error_name(result->error_code));
    }
    call->producer->in_flight--;
    arena_fini(&arena);
    free(call);
}

static void bulk_produce(struct bulk_producer *producer, int32_t index, int value_bytes)
{
    static uint8_t value[BULK_VALUE_MAX], bytes[BULK_VALUE_MAX + BATCH_HEADER_BYTES + BATCH_RECORD_OVERHEAD];
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof bytes);
    bool fits = batch_builder_add(&builder, io_wall_ms(sim_node_io(producer->bulk->cluster->client_node, 0)),
                                  SLICE_NULL, slice_of(value, (size_t)value_bytes), SLICE_NULL, 0);
    struct bulk_call *call = malloc(sizeof *call);
    ASSERT(fits && call != NULL);
    struct produce_request_partition_produce_data data = {.index = index,
                                                          .records.data = batch_builder_finish(&builder, NULL)};
    struct produce_request_topic_produce_data topic = {.name = SLICE_LITERAL(BULK_TOPIC), .partition_data = {&data, 1}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = BULK_TIMEOUT_MS, .transactional_id = SLICE_NULL, .topic_data = {&topic, 1}};
    *call = (struct bulk_call){.base.done = bulk_produce_done, .producer = producer};
    producer->in_flight++;
    link_call(&producer->link, &call->base, BULK_TIMEOUT_MS, API_PRODUCE, BULK_VERSION, &request);
}

static void bulk_step(struct bulk *bulk)
{
    enum { QUIET_MAX_MS = 4000 };
    struct cluster *cluster = bulk->cluster;
    struct bulk_producer *quiet = bulk->producers;
    if (quiet->link.state == PEER_UP && quiet->in_flight == 0 && sim_now_ns(cluster->sim) >= quiet->next_ns) {
        bulk_produce(quiet, 0, 1);
        quiet->next_ns = sim_now_ns(cluster->sim) + cluster_between(cluster, 0, QUIET_MAX_MS) * MS;
    }
    for (struct bulk_producer *producer = quiet + 1; producer < quiet + bulk->producer_count; producer++)
        while (bulk->ready_bytes > 0 && producer->link.state == PEER_UP && producer->in_flight < bulk->in_flight_max) {
            bulk_produce(producer, cluster_between(cluster, 1, bulk->partition_count - 1), bulk->value_bytes);
            bulk->ready_bytes -= bulk->value_bytes;
        }
    sim_node_wake(cluster->client_node);
    cluster_wait_ms(cluster, BULK_STEP_MS);
}

static void bulk_link_is_up(struct peer *link)
{
    MAYBE(link->state == PEER_UP); /* bulk_step looks at the state */
}

static void bulk_open_producers(struct bulk *bulk)
{
    for (int i = 0; i < bulk->producer_count; i++) {
        struct bulk_producer *producer = &bulk->producers[i];
        producer->bulk = bulk;
        peer_init(&producer->link, sim_node_io(bulk->cluster->client_node, 0));
        sim_node_address(bulk->cluster->hosts[BULK_LEADER - 1].node, HOST_PORT, &producer->link.address);
        producer->link.up = bulk_link_is_up;
        link_open(&producer->link);
    }
}

static void bulk_close_producers(struct bulk *bulk)
{
    for (int i = 0; i < bulk->producer_count; i++) {
        peer_close(&bulk->producers[i].link);
        sim_node_wake(bulk->cluster->client_node);
        while (bulk->producers[i].link.state != PEER_OFF)
            cluster_pass(bulk->cluster);
        peer_fini(&bulk->producers[i].link);
    }
}

/* ---- the load ---------------------------------------------------------------------------------------------------- */

static void bulk_create_topic(struct bulk *bulk)
{
    enum { SETTLE_MS = 1500 };
    struct cluster *cluster = bulk->cluster;
    int32_t replicas[] = {BULK_LEADER, BULK_FAR, cluster->count >= BULK_NEAR ? BULK_NEAR : BULK_THIRD};
    int replica_count = cluster_one_in(cluster, 4) ? 2 : 3;
    struct create_topics_request_creatable_replica_assignment assignments[BULK_PARTITIONS_MAX];
    for (int32_t i = 0; i < bulk->partition_count; i++)
        assignments[i] = (typeof(*assignments)){.partition_index = i, .broker_ids = {replicas, replica_count}};
    struct create_topics_request_creatable_topic_config config = {
        .name = SLICE_LITERAL("min.insync.replicas"),
        .value = slice_from_string(replica_count == 2 || cluster_one_in(cluster, 3) ? "1" : "2")};
    struct create_topics_request_creatable_topic topic = {.name = SLICE_LITERAL(BULK_TOPIC),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .assignments = {assignments, bulk->partition_count},
                                                          .configs = {&config, 1}};
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    do {
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K10: a healthy cluster does not create a topic");
        cluster_try_create_topic(cluster, &topic);
        cluster_wait_ms(cluster, SETTLE_MS);
    } while (bulk_topic(cluster) == NULL || !cluster_is_in_sync(cluster));
}

static void bulk_run(struct bulk *bulk, int ms)
{
    enum { UNDER_WAY_BYTES = 2 << 20 }; /* for each producer */
    struct cluster *cluster = bulk->cluster;
    cluster_say(cluster, "bulk: %d producers write batches of %d bytes to %d partitions for %d ms",
                bulk->producer_count - 1, bulk->value_bytes, bulk->partition_count - 1, ms);
    bulk->is_healthy = true;
    bulk->ready_bytes = INT64_MAX;
    for (int passed_ms = 0; passed_ms < ms; passed_ms += BULK_STEP_MS) {
        bulk_step(bulk);
        if (!cluster_has_full_isrs(cluster))
            cluster_broke(cluster, "K49: a working follower has left an ISR after %d ms of the bulk load", passed_ms);
    }
    bulk->is_healthy = false;
    bulk->ready_bytes = 0;
    /* As in Kafka, a response can end with most of a batch, which is then sent again. */
    int64_t link_bytes = (int64_t)bulk->link_bytes_per_second * ms / 1000;
    if (bulk->acknowledged_bytes > link_bytes ||
        bulk->acknowledged_bytes + (int64_t)UNDER_WAY_BYTES * (bulk->producer_count - 1) < link_bytes / 2)
        cluster_broke(cluster, "K49: %" PRId64 " bytes are acknowledged, and the link carries %" PRId64,
                      bulk->acknowledged_bytes, link_bytes);
}

/* ---- faults ------------------------------------------------------------------------------------------------------ */

static void bulk_lose_leaders_rack(struct bulk *bulk)
{
    struct cluster *cluster = bulk->cluster;
    int rack = cluster_rack_of(BULK_LEADER - 1);
    cluster_crash_rack(cluster, rack);
    for (int i = 0; i < cluster->count; i++)
        cluster->down_until_ns[i] = INT64_MAX;
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    for (int32_t i = 0; i < bulk->partition_count; i++) {
        int32_t leader;
        while ((leader = bulk_topic(cluster)->partitions[i].leader) < 0 || cluster_rack_of(leader - 1) == rack) {
            if (cluster_is_late(cluster))
                cluster_broke(cluster, "K50: partition %d has no leader after the loss of a rack", i);
            cluster_wait_ms(cluster, BULK_STEP_MS);
        }
        if (partition_log_end(bulk_replica(bulk, leader, i)) < bulk->acknowledged_offsets[i])
            cluster_broke(cluster, "K50: partition %d has lost acknowledged records with a rack", i);
    }
    memset(cluster->down_until_ns, 0, sizeof cluster->down_until_ns);
}

/* What the leader has appended by now must be committed without that follower. */
static void bulk_await_removal(struct bulk *bulk)
{
    /* The leader may have to connect to the controller, whose first address can be dead. */
    int limit_ms = BULK_REMOVAL_MS + (bulk->cluster->network.has_names ? BULK_NEXT_ADDRESS_MS : 0);
    int64_t end_offsets[BULK_PARTITIONS_MAX] = {0};
    for (int32_t i = 0; i < bulk->partition_count; i++)
        end_offsets[i] = partition_log_end(bulk_replica(bulk, BULK_LEADER, i));
    for (int ms = 0; ms < limit_ms; ms += BULK_STEP_MS)
        bulk_step(bulk);
    for (int32_t i = 0; i < bulk->partition_count; i++)
        if (bulk_replica(bulk, BULK_LEADER, i)->high_watermark < end_offsets[i])
            cluster_broke(bulk->cluster, "K49: a failed follower holds up partition %d for %d ms", i, limit_ms);
}

/* Kafka waits for the follower, and so does Ringmain. */
static void bulk_cut_link(struct bulk *bulk)
{
    struct cluster *cluster = bulk->cluster;
    int cut_ms = cluster_between(cluster, 1000, 5000);
    cluster_cut_rack(cluster, cluster_rack_of(BULK_FAR - 1), HOST_PORT);
    for (int ms = 0; ms < 2 * cut_ms; ms += BULK_STEP_MS) {
        if (ms >= cut_ms && ms < cut_ms + BULK_STEP_MS)
            cluster_cut_rack(cluster, cluster_rack_of(BULK_FAR - 1), SIM_NO_PORT);
        bulk_step(bulk);
        if (!cluster_has_full_isrs(cluster))
            cluster_broke(cluster, "K49: a follower has left an ISR after a short outage of its link");
    }
    bulk_lose_leaders_rack(bulk);
}

/* A follower cannot be blamed before it has the records, so they arrive at once. */
static void bulk_hang_disk(struct bulk *bulk)
{
    struct cluster *cluster = bulk->cluster;
    struct sim_disk_faults *disk = sim_disk_faults(sim_node_disk(cluster->hosts[BULK_FAR - 1].node));
    cluster_say(cluster, "bulk: the disk of node %d hangs", BULK_FAR);
    cluster_limit_links(cluster, (struct sim_link){0});
    disk->hangs_until_ns = sim_now_ns(cluster->sim) + 2 * MS * BULK_REMOVAL_MS;
    bulk_await_removal(bulk);
}

/* A long load outlasts replica.lag.time.max.ms, and its producers send more at once than the link carries in that time.
 * */
void cluster_load_in_bulk(struct cluster *cluster)
{
    enum { LONG_EVERY = 10, LONG_MS = 50000, SHORT_IN_FLIGHT_BYTES = 3 << 19, PROXY_BYTES = 4 << 20 };
    struct bulk bulk = {.cluster = cluster};
    struct sim_network *network = sim_network(cluster->sim), usual = *network;
    bool is_long = cluster->seed % LONG_EVERY == 1, has_proxy = cluster_one_in(cluster, 3);
    bulk.producer_count = cluster_between(cluster, 2, BULK_PRODUCERS_MAX);
    bulk.partition_count = cluster_one_in(cluster, 3) ? 2 : cluster_between(cluster, 3, BULK_PARTITIONS_MAX);
    bulk.value_bytes = BULK_VALUE_MAX >> cluster_between(cluster, 0, 5);
    bulk.in_flight_max = is_long ? BULK_IN_FLIGHT : SHORT_IN_FLIGHT_BYTES / bulk.value_bytes;
    bulk.link_bytes_per_second = cluster_between(cluster, 300, is_long ? 500 : 1000) * 1000;
    bulk_create_topic(&bulk);
    cluster_limit_links(cluster,
                        (struct sim_link){.bytes_per_second = bulk.link_bytes_per_second, .has_proxy = has_proxy});
    sim_link(cluster->sim, cluster_rack_of(BULK_LEADER - 1), cluster_rack_of(BULK_THIRD - 1))->bytes_per_second = 0;
    if (has_proxy)
        network->window_bytes = PROXY_BYTES;
    cluster->is_quiet = false;
    bulk_open_producers(&bulk);
    bulk_run(&bulk, is_long ? LONG_MS : cluster_between(cluster, 4000, 8000));
    if (is_long || cluster_one_in(cluster, 2))
        bulk_lose_leaders_rack(&bulk);
    else if (cluster_one_in(cluster, 2))
        bulk_cut_link(&bulk);
    else
        bulk_hang_disk(&bulk);
    bulk_close_producers(&bulk);
    cluster_limit_links(cluster, (struct sim_link){0});
    *network = usual;
}
