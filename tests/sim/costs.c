/* The standard cluster of the benchmark: three nodes, 40 idle topics with 700 partitions, and 16 KiB batches with
 * acks=all to 100 partitions. */
#include "tests/sim/costs.h"

#include "core/shard/shard_data.h"
#include "core/wire/batch.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/broker/shard.h"
#include "io/sim/sim_drive.h"
#include "tests/sim/device_writes.h"
#include "tests/support/client_pipeline.h"

#include <stdio.h>
#include <stdlib.h>

void costs_require(const struct costs *costs, bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "costs with %d shards: %s: %s\n", costs->shards, what, costs->client.why);
    exit(1);
}

void costs_report(struct costs *costs, const char *what, double value, double limit)
{
    bool holds = value <= limit;
    printf("%s%d shards: %.2f %s (limit %g)\n", holds ? "" : "FAIL ", costs->shards, value, what, limit);
    *(holds ? &costs->passed : &costs->failed) += 1;
}

/* ---- the cluster ------------------------------------------------------------------------------------------------- */

static void costs_client_turn(struct client *client)
{
    struct costs *costs = CONTAINER_OF(client, struct costs, client);
    sim_node_wake(costs->client_node);
    sim_run_for(costs->sim, NS_PER_MS / 10);
}

static void costs_start_node(struct costs *costs, int i)
{
    char id[32], advertised[100], identity[100];
    snprintf(id, sizeof id, "node.id=%d", i + 1);
    snprintf(advertised, sizeof advertised,
             "advertised.listeners=PLAINTEXT://10.0.0.%d:9092,CONTROLLER://10.0.0.%d:9093", i + 1, i + 1);
    const char *const settings[] = {id,
                                    advertised,
                                    "listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
                                    "controller.listener.names=CONTROLLER",
                                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                                    "controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093",
                                    "log.dirs=/data0",
                                    "ringmain.journal.bytes=134217728"};
    struct sim_node_options options = {.memory_bytes = (size_t)8 << 30};
    host_open(&costs->hosts[i], costs->sim, &options, settings, COUNT_OF(settings));
    struct fs *fs = sim_disk_fs(sim_node_disk(costs->hosts[i].node));
    int length = snprintf(identity, sizeof identity, "version=1\ncluster.id=simulated\nnode.id=%d\n", i + 1);
    costs_require(costs, fs_make_directories(fs, "/data0") == ERR_OK, "no directory");
    costs_require(costs, fs_write_file(fs, "/data0/meta.properties", identity, (size_t)length) == ERR_OK, "no file");
    costs_require(costs, host_start(&costs->hosts[i], costs->shards), costs->hosts[i].why);
}

static void costs_create_topic(struct costs *costs, const char *name, int32_t partition_count)
{
    struct create_topics_request_creatable_topic topic = {
        .name = slice_from_string(name), .num_partitions = partition_count, .replication_factor = COSTS_NODES};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = COSTS_CALL_MS};
    struct create_topics_response response;
    enum err err =
        client_call(&costs->client, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response, &costs->arena);
    costs_require(costs, err == ERR_OK && response.topics.items[0].error_code == KAFKA_ERROR_NONE, name);
}

static void costs_find_leaders(struct costs *costs)
{
    struct metadata_response response;
    enum err err = client_metadata(&costs->client, &SLICE_LITERAL("busy"), 1, false, &response, &costs->arena);
    costs_require(costs, err == ERR_OK && response.topics.items[0].partitions.count == COSTS_PARTITIONS, "no metadata");
    costs->topic_id = response.topics.items[0].topic_id;
    for (int32_t i = 0; i < COSTS_PARTITIONS; i++) {
        const struct metadata_response_metadata_response_partition *partition =
            &response.topics.items[0].partitions.items[i];
        costs_require(costs, partition->isr_nodes.count == COSTS_NODES, "a partition is under-replicated");
        costs->leaders[partition->partition_index] = partition->leader_id;
    }
}

void costs_open(struct costs *costs)
{
    static const int32_t idle_counts[] = {10, 24, 8, 32, 6, 12, 50, 16, 3, 14}; /* four times each */
    costs->sim = sim_open(&(struct sim_options){.seed = 1, .checks_every = 4096});
    sim_network(costs->sim)->whole_ppm = 1000000;
    for (int i = 0; i < COSTS_NODES; i++)
        costs_start_node(costs, i);
    costs->client_node = sim_node_open(costs->sim, &(struct sim_node_options){0});
    sim_node_start(costs->client_node, 0);
    sim_run_for(costs->sim, 3 * NS_PER_SECOND);
    struct io *io = sim_node_io(costs->client_node, 0);
    arena_init(&costs->arena, io_mem(io), 64 << 20);
    costs_require(costs,
                  client_open_on(&costs->client, io, costs_client_turn, "10.0.0.1:9092", COSTS_CALL_MS) == ERR_OK,
                  "no client");
    for (size_t i = 0; i < 4 * COUNT_OF(idle_counts); i++) {
        char name[32];
        snprintf(name, sizeof name, "idle-%zu", i);
        costs_create_topic(costs, name, idle_counts[i % COUNT_OF(idle_counts)]);
    }
    costs_create_topic(costs, "busy", COSTS_PARTITIONS);
    sim_run_for(costs->sim, 3 * NS_PER_SECOND);
    costs_find_leaders(costs);
}

void costs_close(struct costs *costs)
{
    arena_fini(&costs->arena);
    client_close(&costs->client);
    for (int i = 0; i < COSTS_NODES; i++)
        host_crash(&costs->hosts[i], SIM_KILL);
    sim_node_crash(costs->client_node, SIM_KILL);
    sim_close(costs->sim);
    for (int i = 0; i < COSTS_NODES; i++)
        host_close(&costs->hosts[i]);
}

/* ---- the load and its counts ------------------------------------------------------------------------------------- */

struct slice costs_batch(const struct costs *costs)
{
    static const uint8_t value[COSTS_BATCH_BYTES - BATCH_HEADER_BYTES - BATCH_RECORD_OVERHEAD];
    static uint8_t bytes[COSTS_BATCH_BYTES];
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof bytes);
    bool fits = batch_builder_add(&builder, io_wall_ms(costs->client.io), SLICE_NULL, slice_of(value, sizeof value),
                                  SLICE_NULL, 0);
    ASSERT(fits);
    return batch_builder_finish(&builder, NULL);
}

static void costs_send(struct costs *costs, int32_t index)
{
    struct produce_request_partition_produce_data data = {.index = index, .records.data = costs_batch(costs)};
    struct produce_request_topic_produce_data topic = {
        .name = SLICE_LITERAL("busy"), .topic_id = costs->topic_id, .partition_data = {&data, 1}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = COSTS_CALL_MS, .transactional_id = SLICE_NULL, .topic_data = {&topic, 1}};
    enum err err = client_send(&costs->client, costs->leaders[index], API_PRODUCE, &request);
    costs_require(costs, err == ERR_OK, "a batch is not sent");
}

static void costs_receive(struct costs *costs, int32_t index)
{
    struct produce_response response;
    enum err err = client_receive(&costs->client, costs->leaders[index], &response, &costs->arena);
    costs_require(costs, err == ERR_OK && response.responses.items[0].partition_responses.items[0].error_code == 0,
                  "a batch is refused");
}

static void costs_produce(struct costs *costs, int32_t index)
{
    costs_send(costs, index);
    costs_receive(costs, index);
}

static uint64_t costs_journal_write_count(const struct costs *costs)
{
    uint64_t count = 0;
    struct journal_stats stats;
    for (int i = 0; i < COSTS_NODES; i++)
        for (int shard = 0; shard < costs->shards; shard++) {
            shard_data_read_journals(costs->hosts[i].broker->shards[shard].data, &stats);
            costs_require(costs, stats.size_bytes > 0 && stats.bypassed == 0, "a journal is absent or has overflowed");
            count += stats.writes;
        }
    return count;
}

static uint64_t costs_message_count(const struct costs *costs)
{
    uint64_t count = 0;
    for (int i = 0; i < COSTS_NODES; i++)
        for (int shard = 0; shard < sim_node_shards(costs->hosts[i].node); shard++)
            count += io_stats(sim_node_io(costs->hosts[i].node, shard))->messages_out;
    return count;
}

static struct histogram costs_acks_waits(const struct costs *costs)
{
    struct histogram waits = {0};
    for (int i = 0; i < COSTS_NODES; i++)
        for (int shard = 0; shard < costs->shards; shard++)
            histogram_merge(&waits, &costs->hosts[i].broker->shards[shard].metrics.times[METRIC_TIME_WAIT]);
    return waits;
}

/* One batch at a time is the dearest case, because no two share a request. */
static void costs_count_batches(struct costs *costs)
{
    enum { BATCHES = 3 * COSTS_PARTITIONS };
    for (int32_t i = 0; i < COSTS_PARTITIONS; i++)
        costs_produce(costs, i);
    uint64_t before = costs_message_count(costs);
    for (int32_t i = 0; i < BATCHES; i++)
        costs_produce(costs, i % COSTS_PARTITIONS);
    costs_report(costs, "messages between shards for each batch",
                 (double)(costs_message_count(costs) - before) / BATCHES, 8);
}

static void costs_load(struct costs *costs, int32_t batch_count)
{
    enum { IN_FLIGHT = 30 };
    for (int32_t i = 0; i < batch_count + IN_FLIGHT; i++) {
        if (i >= IN_FLIGHT)
            costs_receive(costs, (i - IN_FLIGHT) % COSTS_PARTITIONS);
        if (i < batch_count)
            costs_send(costs, i % COSTS_PARTITIONS);
    }
}

/* A durable write takes a device up to three requests. So 0.75 of them leave 0.25 requests for the segments within the
 * goal of 2.5 for each batch. */
static void costs_count_full_load(struct costs *costs)
{
    enum { BATCHES = 10 * COSTS_PARTITIONS };
    uint64_t writes = costs_journal_write_count(costs), messages = costs_message_count(costs);
    int64_t waited_ns = costs_acks_waits(costs).sum_ns;
    costs_load(costs, BATCHES);
    costs_report(costs, "ms that a batch waits for acks=all at full load",
                 (double)(costs_acks_waits(costs).sum_ns - waited_ns) / NS_PER_MS / BATCHES, 1.5);
    costs_report(costs, "journal writes for each batch at full load",
                 (double)(costs_journal_write_count(costs) - writes) / BATCHES, 0.75);
    costs_report(costs, "messages between shards for each batch at full load",
                 (double)(costs_message_count(costs) - messages) / BATCHES, 8);
}

static uint64_t costs_turn_count(const struct costs *costs)
{
    uint64_t count = 0;
    for (int i = 0; i < COSTS_NODES; i++)
        for (int shard = 0; shard < sim_node_shards(costs->hosts[i].node); shard++)
            count += io_stats(sim_node_io(costs->hosts[i].node, shard))->turns;
    return count;
}

/* Partitions that wait for a slow drive must not make their fetchers poll. */
static void costs_count_slow_drives(struct costs *costs)
{
    enum { BATCHES = 3 * COSTS_PARTITIONS, SLOW_MS = 10 };
    for (int i = 0; i < COSTS_NODES; i++)
        sim_drive_slow_down(sim_node_disk(costs->hosts[i].node), "/data0", SLOW_MS * NS_PER_MS);
    uint64_t before = costs_turn_count(costs);
    costs_load(costs, BATCHES);
    costs_report(costs, "event loop iterations for each batch on slow drives",
                 (double)(costs_turn_count(costs) - before) / BATCHES, 100);
}

/* What remains is idle fetches, polls for the watchdog, heartbeats and the replication of no-op records. */
static void costs_count_idle(struct costs *costs)
{
    enum { SECONDS = 12 };
    sim_run_for(costs->sim, 10 * NS_PER_SECOND);
    uint64_t messages = costs_message_count(costs), turns = costs_turn_count(costs);
    sim_run_for(costs->sim, SECONDS * NS_PER_SECOND);
    costs_report(costs, "messages for each node and second without load",
                 (double)(costs_message_count(costs) - messages) / SECONDS / COSTS_NODES, 45);
    costs_report(costs, "event loop iterations for each node and second without load",
                 (double)(costs_turn_count(costs) - turns) / SECONDS / COSTS_NODES, 160 + 8 * costs->shards);
}

int costs_run(void)
{
    static const int shard_counts[] = {16, 52};
    static struct costs costs;
    for (size_t i = 0; i < COUNT_OF(shard_counts); i++) {
        costs.shards = shard_counts[i];
        costs_open(&costs);
        costs_count_batches(&costs);
        costs_count_full_load(&costs);
        costs_count_idle(&costs);
        costs_count_slow_drives(&costs);
        costs_close(&costs);
    }
    costs.shards = 1;
    costs_open(&costs);
    device_writes_count(&costs);
    device_writes_count_limited(&costs);
    costs_close(&costs);
    printf("costs: %d passed, %d failed\n", costs.passed, costs.failed);
    return costs.failed > 0;
}
