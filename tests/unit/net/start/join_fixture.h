/* tests/unit/net/start/join_fixture.h -- up to three simulated nodes, the first of them a controller too, and a client
 * of node 2 on a further machine. A test's state points to its seed. */
#ifndef RINGMAIN_TESTS_UNIT_NET_START_JOIN_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_NET_START_JOIN_FIXTURE_H

#include "core/dirs/checkpoint.h"
#include "core/wire/error.h"
#include "net/broker/control.h"
#include "net/client/client.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"

#include <stdio.h>

enum { NODES = 2, NODES_MAX = 3, CONFIG_BYTES = 4 << 20, ANSWER_MS = 60000, SECOND_MS = 1000 };

struct node {
    struct sim_node *sim;
    struct broker *broker; /* NULL: it is off */
    struct broker_events events;
    struct arena arena;
    struct config_settings settings;
    const struct broker_config *config;
    struct io_msg stop;
    bool is_ready;
};

static struct sim *sim;
static struct node nodes[NODES_MAX];
static struct sim_node *elsewhere;
static struct client client;
static struct arena arena;
static uint64_t turns;

static inline void on_ready(struct broker_events *events, struct broker *broker)
{
    CONTAINER_OF(events, struct node, events)->is_ready = true;
}

static inline void on_failed(struct broker_events *events, const char *why)
{
    fail_msg("a broker does not start: %s", why);
}

static inline void turn(void)
{
    if (turns++ % 2 == 0)
        sim_node_wake(elsewhere);
    assert_true(sim_step(sim));
}

static inline void client_turn(struct client *one)
{
    turn();
}

static inline void wait_ms(int64_t ms)
{
    for (int64_t until_ns = sim_now_ns(sim) + ms * 1000000; sim_now_ns(sim) < until_ns;)
        turn();
}

static inline void configure(struct node *node, int id, int voter_count)
{
    bool is_voter = id <= voter_count;
    char own[4][100];
    snprintf(own[0], sizeof own[0], "node.id=%d", id);
    snprintf(own[1], sizeof own[1], "process.roles=%s", is_voter ? "broker,controller" : "broker");
    snprintf(own[2], sizeof own[2], "listeners=PLAINTEXT://0.0.0.0:9092%s",
             is_voter ? ",CONTROLLER://0.0.0.0:9093" : "");
    int length = snprintf(own[3], sizeof own[3], "advertised.listeners=PLAINTEXT://10.0.0.%d:9092", id);
    if (is_voter)
        snprintf(own[3] + length, sizeof own[3] - (size_t)length, ",CONTROLLER://10.0.0.%d:9093", id);
    assert_true(voter_count == 1 || voter_count == 3);
    const char *voters = voter_count == 1 ? "controller.quorum.voters=1@10.0.0.1:9093"
                                          : "controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093";
    const char *const all[] = {own[0], own[1], own[2], own[3], "log.dirs=/data", "controller.listener.names=CONTROLLER",
                               voters};
    struct config_problems problems = {0};
    arena_init(&node->arena, test_mem(), CONFIG_BYTES);
    for (size_t i = 0; i < COUNT_OF(all); i++)
        assert_int_equal(config_add_override(all[i], &node->arena, &node->settings, &problems), ERR_OK);
    struct config_layers layers = {.node = &node->settings};
    assert_int_equal(config_load(&layers, &node->arena, &problems, &node->config), ERR_OK);
}

/* What `ringmain format` leaves: the nodes are of one cluster. */
static inline void format_node(struct node *node, int id)
{
    char text[CHECKPOINT_META_SIZE];
    struct fs *fs = io_fs(sim_node_io(node->sim, 0));
    struct checkpoint_meta meta = {.node_id = id, .cluster_id = "together", .directory_id = {{7, (uint8_t)id}}};
    int length = checkpoint_write_meta(&meta, text);
    assert_int_equal(fs_make_directories(fs, "/data"), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/data/meta.properties", text, (size_t)length), ERR_OK);
}

static inline void start(struct node *node, bool is_new)
{
    struct io *ios[SIM_SHARDS_MAX];
    char why[WHY_SIZE];
    int id = (int)(node - nodes) + 1;
    sim_node_start(node->sim, 1);
    for (int i = 0; i < sim_node_shards(node->sim); i++)
        ios[i] = sim_node_io(node->sim, i);
    if (is_new)
        format_node(node, id);
    node->is_ready = false;
    node->events = (struct broker_events){.ready = on_ready, .failed = on_failed};
    struct broker_options options = {.ios = ios,
                                     .count = sim_node_shards(node->sim),
                                     .settings = &node->settings,
                                     .config = node->config,
                                     .events = &node->events};
    if (broker_boot(&options, &node->broker, why) != ERR_OK)
        fail_msg("node %d does not boot: %s", id, why);
    sim_node_wake(node->sim);
}

static inline void stop_now(struct io_msg *msg, struct io *io)
{
    broker_stop(CONTAINER_OF(msg, struct node, stop)->broker);
}

static inline void begin_stop(struct node *node)
{
    int control = sim_node_shards(node->sim) - 1;
    node->stop.run = stop_now;
    io_post(sim_node_io(node->sim, control), control, &node->stop);
    sim_node_wake(node->sim);
}

static inline void wait_until_stopped(struct node *node)
{
    while (!sim_node_ended(node->sim))
        turn();
    assert_true(broker_stopped_cleanly(node->broker));
    broker_free(node->broker);
    node->broker = NULL;
    struct sim_leaks leaks = sim_node_off(node->sim);
    assert_int_equal(leaks.memory_bytes, 0);
    assert_int_equal(leaks.sockets, 0);
}

static inline void stop(struct node *node)
{
    begin_stop(node);
    wait_until_stopped(node);
}

static int clock_warnings, undelete_warnings;

static inline void read_line(const struct sim *of, int node, const char *line, size_t length)
{
    clock_warnings += memmem(line, length, "ahead_s=", strlen("ahead_s=")) != NULL;
    undelete_warnings += memmem(line, length, "may be final", strlen("may be final")) != NULL;
}

static inline int open_cluster(void **state, int node_count, int voter_count)
{
    struct sim_options options = {.seed = *(const uint64_t *)*state, .print = read_line};
    struct sim_node_options shards = {.data_shards = 1}, alone = {0};
    sim = sim_open(&options);
    memset(nodes, 0, sizeof nodes);
    for (int i = 0; i < node_count; i++) {
        nodes[i].sim = sim_node_open(sim, &shards);
        configure(&nodes[i], i + 1, voter_count);
    }
    elsewhere = sim_node_open(sim, &alone);
    sim_node_start(elsewhere, 0);
    for (int i = node_count - 1; i >= 0; i--) /* the controller comes last: it is waited for */
        start(&nodes[i], true);
    for (int i = 0; i < node_count; i++)
        while (!nodes[i].is_ready)
            turn();
    arena_init(&arena, test_mem(), 16 << 20);
    assert_int_equal(client_open_on(&client, sim_node_io(elsewhere, 0), client_turn, "10.0.0.2:9092", ANSWER_MS),
                     ERR_OK);
    return 0;
}

static inline int open_all(void **state)
{
    return open_cluster(state, NODES, 1);
}

static inline int open_three_brokers(void **state)
{
    return open_cluster(state, 3, 1);
}

static inline int open_three_voters(void **state)
{
    return open_cluster(state, 3, 3);
}

static inline int close_all(void **state)
{
    client_close(&client);
    arena_fini(&arena);
    for (int i = NODES_MAX - 1; i >= 0; i--)
        if (nodes[i].broker != NULL)
            stop(&nodes[i]);
    sim_node_crash(elsewhere, SIM_KILL);
    sim_close(sim);
    for (int i = 0; i < NODES_MAX && nodes[i].sim != NULL; i++)
        arena_fini(&nodes[i].arena);
    return 0;
}

static inline const struct image *image_at(int node)
{
    return metadata_current(broker_control(nodes[node].broker)->control->metadata);
}

/* Asked of the node that does not decide. */
static inline int16_t create(const char *name, int16_t replicas)
{
    struct create_topics_request request;
    struct create_topics_request_creatable_topic topic;
    struct create_topics_response response;
    WIRE_DEFAULTS(create_topics_request_schema, &request);
    wire_set_defaults(&create_topics_request_creatable_topic_struct, &topic);
    topic.name = slice_from_string(name);
    topic.num_partitions = 2;
    topic.replication_factor = replicas;
    request.topics.items = &topic;
    request.topics.count = 1;
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response, &arena), ERR_OK);
    return response.topics.items[0].error_code;
}

#endif
