/* A simulated cluster of a controller, node 1, and the brokers 2 to 4, with a client and one partition, orders-0. */
#ifndef RINGMAIN_TESTS_UNIT_NET_START_BROKERS_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_NET_START_BROKERS_FIXTURE_H

#include "core/controller/controller.h"
#include "core/partition/context.h"
#include "core/wire/batch.h"
#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/duration.h"
#include "io/sim/sim_disk.h"
#include "net/broker/control.h"
#include "net/client/client.h"
#include "net/start/broker.h"
#include "tests/support/test.h"

#include <stdio.h>

#define ORDERS SLICE_LITERAL("orders")

/* Virtual time passes until the condition holds. The limit is the time that the test allows. */
#define AWAIT(condition, limit_ms)                                                                                     \
    for (int64_t until_ns = sim_now_ns(sim) + (int64_t)(limit_ms)*NS_PER_MS; !(condition); sim_step(sim))              \
        if (sim_now_ns(sim) > until_ns)                                                                                \
    fail_msg("not within %d ms: %s\n%s", limit_ms, #condition, warnings)

enum { CONTROLLER = 1, LAST_NODE = 4, PATIENCE_MS = 60000, VALUE_BYTES = 200 };

struct node {
    struct sim_node *sim;
    struct broker *broker; /* NULL: it is off */
    struct broker_events events;
    struct config_settings settings;
    struct io_msg stop;
    bool is_ready;
};

static struct sim *sim;
static struct node nodes[LAST_NODE + 1]; /* by id; node 0 is the client's */
static struct client client;
static struct arena arena;
static char warnings[1 << 16];

static inline void hear(const struct sim *of, int node, const char *line, size_t length)
{
    size_t used = strlen(warnings);
    if (memmem(line, length, "level=warn", 10) != NULL || memmem(line, length, "level=error", 11) != NULL)
        snprintf(warnings + used, sizeof warnings - used, "node %d: %.*s\n", node, (int)length, line);
}

static inline void wait_ms(int64_t duration_ms)
{
    sim_run_for(sim, duration_ms * NS_PER_MS);
}

/* ---- nodes ------------------------------------------------------------------------------------------------------- */

static inline void on_ready(struct broker_events *events, struct broker *broker)
{
    CONTAINER_OF(events, struct node, events)->is_ready = true;
}

static inline void on_failed(struct broker_events *events, const char *why)
{
    fail_msg("a node does not start: %s", why);
}

static inline void configure(int id, const char *setting) /* for its next start */
{
    struct config_problems problems = {0};
    assert_int_equal(config_add_override(setting, &arena, &nodes[id].settings, &problems), ERR_OK);
}

static inline struct sim_disk *disk_of(int id)
{
    return sim_node_disk(nodes[id].sim);
}

/* The node is off. */
static inline void mount_new_drive(int id, const char *path)
{
    const char *text = arena_printf(&arena, "version=1\nnode.id=%d\ncluster.id=simulated\n", id);
    const char *file = arena_printf(&arena, "%s/meta.properties", path);
    sim_disk_mount_empty(disk_of(id), path);
    assert_int_equal(fs_write_file(sim_disk_fs(disk_of(id)), file, text, strlen(text)), ERR_OK);
}

static inline void boot(int id)
{
    struct node *node = &nodes[id];
    struct config_problems problems = {0};
    char why[WHY_SIZE];
    sim_node_start(node->sim, 1);
    struct io *ios[] = {sim_node_io(node->sim, 0), sim_node_io(node->sim, 1)};
    struct broker_options options = {
        .ios = ios, .count = COUNT_OF(ios), .settings = &node->settings, .events = &node->events};
    const struct config_layers layers = {.node = &node->settings};
    assert_int_equal(config_load(&layers, &arena, &problems, &options.config), ERR_OK);
    node->events = (struct broker_events){.ready = on_ready, .failed = on_failed};
    if (broker_boot(&options, &node->broker, why) != ERR_OK)
        fail_msg("node %d does not boot: %s\n%s", id, why, warnings);
    sim_node_wake(node->sim);
}

static inline void start(int id)
{
    boot(id);
    AWAIT(nodes[id].is_ready, PATIENCE_MS);
}

static inline void crash(int id, enum sim_crash how)
{
    sim_node_crash(nodes[id].sim, how);
    nodes[id].broker = NULL;
    nodes[id].is_ready = false;
}

static inline void stop_now(struct io_msg *msg, struct io *io)
{
    broker_stop(CONTAINER_OF(msg, struct node, stop)->broker);
}

static inline void stop(int id)
{
    struct node *node = &nodes[id];
    int control = sim_node_shards(node->sim) - 1;
    node->stop.run = stop_now;
    io_post(sim_node_io(node->sim, control), control, &node->stop);
    sim_node_wake(node->sim);
    AWAIT(sim_node_ended(node->sim), PATIENCE_MS);
    broker_free(node->broker);
    sim_node_off(node->sim);
    node->broker = NULL;
    node->is_ready = false;
}

static inline void open_node(int id)
{
    nodes[id].sim = sim_node_open(sim, &(struct sim_node_options){0});
    configure(id, arena_printf(&arena, "node.id=%d", id));
    configure(id, id == CONTROLLER ? "process.roles=controller" : "process.roles=broker");
    configure(id, id == CONTROLLER ? "listeners=CONTROLLER://10.0.0.1:9093"
                                   : arena_printf(&arena, "listeners=PLAINTEXT://10.0.0.%d:9092", id));
    configure(id, "controller.listener.names=CONTROLLER");
    configure(id, "controller.quorum.voters=1@10.0.0.1:9093");
    configure(id, "log.dirs=/a");
    configure(id, "metadata.log.dir=/m");
    configure(id, "ringmain.journal.bytes=1048576");
    mount_new_drive(id, "/a");
    mount_new_drive(id, "/m");
}

static inline void client_turn(struct client *of)
{
    sim_node_wake(nodes[0].sim);
    wait_ms(1);
}

/* The nodes can be configured until start_cluster. */
static inline void open_cluster(uint64_t seed)
{
    sim = sim_open(&(struct sim_options){.seed = seed, .print = hear});
    memset(nodes, 0, sizeof nodes);
    warnings[0] = '\0';
    arena_init(&arena, test_mem(), 64 << 20);
    for (int id = CONTROLLER; id <= LAST_NODE; id++)
        open_node(id);
    nodes[0].sim = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(nodes[0].sim, 0);
    assert_int_equal(client_open_on(&client, sim_node_io(nodes[0].sim, 0), client_turn, "10.0.0.2:9092", PATIENCE_MS),
                     ERR_OK);
}

static inline void start_cluster(void)
{
    for (int id = CONTROLLER; id <= LAST_NODE; id++)
        start(id);
}

static inline void close_cluster(void)
{
    client_close(&client);
    for (int id = 0; id <= LAST_NODE; id++)
        if (sim_node_is_on(nodes[id].sim))
            crash(id, SIM_KILL);
    sim_close(sim);
    arena_fini(&arena);
}

/* ---- the partition ----------------------------------------------------------------------------------------------- */

static inline const struct image_topic *orders(void) /* as the controller has committed it */
{
    return image_topic_by_name(metadata_current(broker_control(nodes[CONTROLLER].broker)->control->metadata), ORDERS);
}

static inline int32_t leader(void)
{
    return orders()->partitions[0].leader;
}

static inline bool is_in_sync(int id)
{
    return ids_contain(orders()->partitions[0].isr, orders()->partitions[0].isr_count, id);
}

/* NULL: that broker has no open log. */
static inline struct partition *replica_on(int id)
{
    struct partition *partition = shard_data_find(nodes[id].broker->shards[0].data, orders()->id, 0);
    return partition != NULL && partition->state == PARTITION_ONLINE ? partition : NULL;
}

static inline int64_t end_offset_on(int id)
{
    return replica_on(id) == NULL ? -1 : log_end_offset(replica_on(id)->log);
}

static inline void call(int id, int16_t api_key, const void *request, void *response)
{
    assert_int_equal(client_know(&client, id, slice_from_string(arena_printf(&arena, "10.0.0.%d", id)), 9092), ERR_OK);
    assert_int_equal(client_call(&client, id, api_key, request, response, &arena), ERR_OK);
}

/* On the brokers from 2 on, of which 2 leads. */
static inline void create_orders(int32_t replica_count)
{
    int32_t ids[] = {2, 3, 4};
    struct create_topics_request_creatable_replica_assignment assignment = {.broker_ids = {ids, replica_count}};
    struct create_topics_request_creatable_topic topic = {
        .name = ORDERS, .num_partitions = -1, .replication_factor = -1, .assignments = {&assignment, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = PATIENCE_MS};
    struct create_topics_response response;
    call(2, API_CREATE_TOPICS, &request, &response);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    wait_ms(1000);
}

static inline void reassign(int32_t *ids, int32_t count)
{
    struct alter_partition_reassignments_request_reassignable_partition partition = {.replicas = {ids, count}};
    struct alter_partition_reassignments_request_reassignable_topic topic = {.name = ORDERS,
                                                                             .partitions = {&partition, 1}};
    struct alter_partition_reassignments_request request = {
        .timeout_ms = PATIENCE_MS, .allow_replication_factor_change = true, .topics = {&topic, 1}};
    struct alter_partition_reassignments_response response;
    call(leader(), API_ALTER_PARTITION_REASSIGNMENTS, &request, &response);
    assert_int_equal(response.responses.items[0].partitions.items[0].error_code, KAFKA_ERROR_NONE);
}

/* One record with acks=all. */
static inline void produce(int key, int64_t age_ms)
{
    static const uint8_t value[VALUE_BYTES];
    uint8_t bytes[BATCH_HEADER_BYTES + BATCH_RECORD_OVERHEAD + sizeof key + sizeof value];
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof bytes);
    assert_true(batch_builder_add(&builder, io_wall_ms(client.io) - age_ms, slice_of(&key, sizeof key),
                                  slice_of(value, sizeof value), SLICE_NULL, 0));
    struct produce_request_partition_produce_data partition = {.records.data = batch_builder_finish(&builder, NULL)};
    struct produce_request_topic_produce_data topic = {
        .name = ORDERS, .topic_id = orders()->id, .partition_data = {&partition, 1}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = PATIENCE_MS, .transactional_id = SLICE_NULL, .topic_data = {&topic, 1}};
    struct produce_response response;
    call(leader(), API_PRODUCE, &request, &response);
    assert_int_equal(response.responses.items[0].partition_responses.items[0].error_code, KAFKA_ERROR_NONE);
}

#endif
