/* Goal: a broker that accepts new groups still does so after it has taken over those of another.
 * Method: three simulated nodes. Ballast on the control shard of broker 1 stands for its groups. */
#include "core/coordinator/coordinator.h"
#include "core/wire/error.h"
#include "net/http/gauges.h"
#include "tests/support/marks.h"
#include "tests/support/sim_cluster.h"
#include "tests/support/test.h"

enum { SETTLE_MS = 3000 };

static struct sim_cluster cluster;
static void *ballast;
static size_t ballast_bytes;

static struct mem *control_memory(void)
{
    return io_mem(sim_cluster_control(&cluster, 1)->shard->io);
}

static void free_ballast(void)
{
    if (ballast != NULL)
        mem_free(control_memory(), ballast, ballast_bytes);
    ballast = NULL;
}

static int set_up(void **state)
{
    sim_broker_machine = (struct sim_node_options){.data_shards = 1, .memory_bytes = 128 << 20};
    sim_cluster_open(&cluster, NULL, 0);
    marks_reset();
    return 0;
}

static int tear_down(void **state)
{
    free_ballast();
    sim_cluster_close(&cluster);
    return 0;
}

static void create_topic(const char *name, int32_t (*replicas)[2], int count)
{
    struct create_topics_request_creatable_replica_assignment assignments[6];
    for (int i = 0; i < count; i++)
        assignments[i] = (struct create_topics_request_creatable_replica_assignment){.partition_index = i,
                                                                                     .broker_ids = {replicas[i], 2}};
    struct create_topics_request_creatable_topic topic = {.name = slice_from_string(name),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .assignments = {assignments, count}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 60000};
    struct create_topics_response response;
    sim_cluster_ask(&cluster, 1, API_CREATE_TOPICS, &request, &response);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    client_pause(&cluster.client, SETTLE_MS);
}

/* An id that has not been used, in partition 0 of the topic. */
static struct slice new_id(const char *topic)
{
    static int number;
    for (;;) {
        struct slice id = slice_from_string(arena_printf(&cluster.arena, "id%d", number++));
        if (coordinator_partition_of(sim_cluster_control(&cluster, 1)->shard->image, topic, id) == 0)
            return id;
    }
}

static int16_t join_new_group(void)
{
    struct slice topic = SLICE_LITERAL("orders");
    struct consumer_group_heartbeat_request request;
    struct consumer_group_heartbeat_response response;
    WIRE_DEFAULTS(consumer_group_heartbeat_request_schema, &request);
    request.group_id = new_id("__consumer_offsets");
    request.member_id = SLICE_LITERAL("first");
    request.rebalance_timeout_ms = 60000;
    request.subscribed_topic_names.items = &topic;
    request.subscribed_topic_names.count = 1;
    request.topic_partitions.count = 0;
    sim_cluster_ask(&cluster, 1, API_CONSUMER_GROUP_HEARTBEAT, &request, &response);
    return response.error_code;
}

static int16_t init_new_producer(void)
{
    struct init_producer_id_request request = {.transactional_id = new_id("__transaction_state"),
                                               .transaction_timeout_ms = 60000,
                                               .producer_id = -1,
                                               .producer_epoch = -1};
    struct init_producer_id_response response;
    sim_cluster_ask(&cluster, 1, API_INIT_PRODUCER_ID, &request, &response);
    return response.error_code;
}

static void assert_new_ids_at_percent(size_t percent, int16_t error)
{
    free_ballast();
    ballast_bytes = control_memory()->limit / 100 * percent - control_memory()->used;
    ballast = mem_alloc(control_memory(), ballast_bytes);
    assert_non_null(ballast);
    assert_int_equal(join_new_group(), error);
    assert_int_equal(init_new_producer(), error);
}

static void assert_limit_in_32nds(double expected)
{
    struct control *control = sim_cluster_control(&cluster, 1);
    gauges_of_node(control);
    double limit_bytes = (double)control->shard->metrics.values[METRIC_COORDINATOR_MEMORY_LIMIT];
    assert_float_equal(limit_bytes / (double)control_memory()->limit * 32, expected, 0.01);
}

static void stop_second_broker(void)
{
    sim_broker_stop(&cluster.hosts[1]);
    client_pause(&cluster.client, SETTLE_MS);
}

static void two_brokers_leave_room_for_the_groups_of_each_other(void **state)
{
    int32_t replicas[][2] = {{1, 2}, {2, 1}};
    create_topic("__consumer_offsets", replicas, COUNT_OF(replicas));
    create_topic("__transaction_state", replicas, COUNT_OF(replicas));
    assert_new_ids_at_percent(44, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_mark_reached(memory_is_reserved_for_a_takeover);
    assert_new_ids_at_percent(38, KAFKA_ERROR_NONE);
    assert_limit_in_32nds(12.5);
    stop_second_broker();
    assert_new_ids_at_percent(2 * 38, KAFKA_ERROR_NONE);
    assert_new_ids_at_percent(81, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
}

static void three_brokers_keep_their_limit_and_accept_groups_after_a_failure(void **state)
{
    int32_t replicas[][2] = {{1, 2}, {1, 3}, {2, 1}, {2, 3}, {3, 1}, {3, 2}};
    create_topic("__consumer_offsets", replicas, COUNT_OF(replicas));
    create_topic("__transaction_state", replicas, COUNT_OF(replicas));
    assert_new_ids_at_percent(50, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_new_ids_at_percent(46, KAFKA_ERROR_NONE);
    assert_limit_in_32nds(15);
    stop_second_broker();
    assert_new_ids_at_percent(46 * 3 / 2, KAFKA_ERROR_NONE);
    assert_limit_in_32nds(22.5);
}

static void a_broker_with_few_partitions_of_its_own_keeps_half_of_the_highest_limit(void **state)
{
    int32_t replicas[][2] = {{1, 2}, {2, 1}, {2, 1}, {2, 1}, {2, 1}, {2, 1}};
    create_topic("__consumer_offsets", replicas, COUNT_OF(replicas));
    assert_limit_in_32nds(12.5);
    stop_second_broker();
    assert_limit_in_32nds(25);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(two_brokers_leave_room_for_the_groups_of_each_other),
        TEST(three_brokers_keep_their_limit_and_accept_groups_after_a_failure),
        TEST(a_broker_with_few_partitions_of_its_own_keeps_half_of_the_highest_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
