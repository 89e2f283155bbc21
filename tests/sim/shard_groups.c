#include "tests/sim/shard_groups.h"

#include "core/wire/batch.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/broker/shard.h"
#include "tests/sim/costs.h"
#include "tests/support/client_pipeline.h"

#include <stdio.h>

/* A Java producer at full load has five requests in flight to each broker. In the benchmark, each has batches for 30 of
 * the broker's 33 partitions. They are smaller here than its 16 KiB, to save the simulation's time and memory. */
enum { SHARDS = 16, IN_FLIGHT = 5, RECORD_BYTES = 2 << 10, ROUNDS = 30 };

static void groups_find_leaders(struct costs *costs)
{
    struct metadata_response response;
    enum err err = client_metadata(&costs->client, &SLICE_LITERAL("busy"), 1, false, &response, &costs->arena);
    costs_require(costs, err == ERR_OK, "no metadata");
    for (int32_t i = 0; i < COSTS_PARTITIONS; i++) {
        const struct metadata_response_metadata_response_partition *partition =
            &response.topics.items[0].partitions.items[i];
        costs->leaders[partition->partition_index] = partition->leader_id;
    }
}

static void groups_send(struct costs *costs, int32_t leader, int round)
{
    static const uint8_t value[RECORD_BYTES];
    static uint8_t bytes[2 * RECORD_BYTES];
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof bytes);
    bool fits = batch_builder_add(&builder, io_wall_ms(costs->client.io), SLICE_NULL, slice_of(value, sizeof value),
                                  SLICE_NULL, 0);
    ASSERT(fits);
    struct slice batch = batch_builder_finish(&builder, NULL);
    struct produce_request_partition_produce_data parts[COSTS_PARTITIONS];
    struct produce_request_topic_produce_data topic = {
        .name = SLICE_LITERAL("busy"), .topic_id = costs->topic_id, .partition_data = {parts, 0}};
    for (int32_t i = 0; i < COSTS_PARTITIONS; i++)
        if (costs->leaders[i] == leader && hash_u64((uint64_t)round * COSTS_PARTITIONS + (uint64_t)i, 1) % 10 != 0)
            parts[topic.partition_data.count++] =
                (struct produce_request_partition_produce_data){.index = i, .records.data = batch};
    struct produce_request request = {
        .acks = -1, .timeout_ms = COSTS_CALL_MS, .transactional_id = SLICE_NULL, .topic_data = {&topic, 1}};
    costs_require(costs, topic.partition_data.count > 0, "a broker leads nothing");
    costs_require(costs, client_send(&costs->client, leader, API_PRODUCE, &request) == ERR_OK, "a request is not sent");
}

static int groups_receive(struct costs *costs, int32_t leader)
{
    struct produce_response response;
    costs_require(costs, client_receive(&costs->client, leader, &response, &costs->arena) == ERR_OK, "no response");
    const struct produce_response_topic_produce_response *topic = &response.responses.items[0];
    for (int32_t i = 0; i < topic->partition_responses.count; i++)
        costs_require(costs, topic->partition_responses.items[i].error_code == KAFKA_ERROR_NONE, "a batch is refused");
    return topic->partition_responses.count;
}

/* Returns the number of batches. */
static int groups_load(struct costs *costs, int rounds)
{
    int count = 0;
    for (int round = 0; round < rounds + IN_FLIGHT; round++)
        for (int32_t leader = 1; leader <= COSTS_NODES; leader++) {
            if (costs->hosts[leader - 1].state != HOST_READY)
                continue;
            if (round >= IN_FLIGHT)
                count += groups_receive(costs, leader);
            if (round < rounds)
                groups_send(costs, leader, round);
        }
    return count;
}

struct groups_counts {
    uint64_t fetches, messages, closed;
};

static struct groups_counts groups_count(const struct costs *costs)
{
    struct groups_counts counts = {0};
    for (const struct host *host = costs->hosts; host != costs->hosts + COSTS_NODES; host++)
        for (int i = 0; host->state == HOST_READY && i < host->broker->data_shards; i++) {
            const struct shard *shard = &host->broker->shards[i];
            counts.fetches += shard->fetch_count;
            counts.messages += io_stats(shard->io)->messages_out;
            counts.closed += shard->server.closed_count;
        }
    return counts;
}

static void groups_measure(struct costs *costs, const char *when, double fetch_limit, double message_limit)
{
    char what[128];
    groups_find_leaders(costs);
    client_pause(&costs->client, 100); /* until a connection that the lookup has opened is closed */
    uint64_t closed = groups_count(costs).closed;
    groups_load(costs, 2 * ROUNDS); /* the fetchers' connections move */
    struct groups_counts before = groups_count(costs);
    int batch_count = groups_load(costs, ROUNDS);
    struct groups_counts after = groups_count(costs);
    costs_require(costs, after.closed == closed, "a connection was closed");
    snprintf(what, sizeof what, "replica fetches for each batch %s", when);
    costs_report(costs, what, (double)(after.fetches - before.fetches) / batch_count, fetch_limit);
    snprintf(what, sizeof what, "messages between shards for each batch %s", when);
    costs_report(costs, what, (double)(after.messages - before.messages) / batch_count, message_limit);
}

static void groups_kill_last(struct costs *costs)
{
    host_crash(&costs->hosts[COSTS_NODES - 1], SIM_KILL);
    client_pause(&costs->client, 100);
    sim_run_for(costs->sim, 10 * NS_PER_SECOND);
}

static void groups_start_last(struct costs *costs, int shards)
{
    struct elect_leaders_request request = {.topic_partitions.count = -1, .timeout_ms = COSTS_CALL_MS};
    struct elect_leaders_response response;
    costs_require(costs, host_start(&costs->hosts[COSTS_NODES - 1], shards), "a node does not start");
    sim_run_for(costs->sim, 10 * NS_PER_SECOND);
    enum err err = client_call(&costs->client, 1, API_ELECT_LEADERS, &request, &response, &costs->arena);
    costs_require(costs, err == ERR_OK && costs->hosts[COSTS_NODES - 1].state == HOST_READY, "no election");
    sim_run_for(costs->sim, 3 * NS_PER_SECOND);
}

int shard_groups_run(void)
{
    static struct costs costs = {.shards = SHARDS};
    costs_open(&costs);
    groups_measure(&costs, "in a new cluster", 0.6, 1);
    groups_kill_last(&costs);
    groups_measure(&costs, "after a failover", 0.6, 1);
    groups_start_last(&costs, SHARDS);
    groups_measure(&costs, "after a restart", 0.6, 1);
    groups_kill_last(&costs);
    groups_start_last(&costs, SHARDS / 2);
    groups_measure(&costs, "beside a node with half as many shards", 0.6, 1);
    costs_close(&costs);
    printf("shard-groups: %d passed, %d failed\n", costs.passed, costs.failed);
    return costs.failed > 0;
}
