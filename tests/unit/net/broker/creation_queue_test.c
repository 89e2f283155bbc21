/* Goal: in a cluster, no response waits for the automatic creation of a topic, and the topic is still created.
 * Method: three simulated nodes, one of which is cut off from the others. */
#include "core/controller/controller.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "tests/support/client_pipeline.h"
#include "tests/support/marks.h"
#include "tests/support/sim_cluster.h"
#include "tests/support/test.h"

enum { AT_ONCE_MS = 50, SETTLE_MS = 30000 };

static struct sim_cluster cluster;
static int32_t active, other;

static int set_up(void **state)
{
    const char *const settings[] = {"offsets.topic.num.partitions=1", "log.index.size.max.bytes=4096"};
    sim_cluster_open(&cluster, settings, COUNT_OF(settings));
    active = sim_cluster_active_controller(&cluster);
    other = active % SIM_CLUSTER_NODES + 1;
    marks_reset();
    return 0;
}

static int tear_down(void **state)
{
    sim_cluster_close(&cluster);
    return 0;
}

static void ask_at_once(int32_t id, int16_t api_key, const void *request, void *response)
{
    int64_t begun_ns = sim_now_ns(cluster.sim);
    sim_cluster_ask(&cluster, id, api_key, request, response);
    assert_in_range((sim_now_ns(cluster.sim) - begun_ns) / NS_PER_MS, 0, AT_ONCE_MS);
}

/* The topics are PREFIX0, PREFIX1 and so on. Returns the error of the last. */
static int16_t ask_for_topics(int32_t id, const char *prefix, int count)
{
    struct metadata_request request = {.topics.count = count, .allow_auto_topic_creation = true};
    struct metadata_response response;
    request.topics.items = ARENA_ARRAY(&cluster.arena, struct metadata_request_metadata_request_topic, (size_t)count);
    for (int i = 0; i < count; i++)
        request.topics.items[i] = (struct metadata_request_metadata_request_topic){
            .name = slice_from_string(arena_printf(&cluster.arena, "%s%d", prefix, i))};
    ask_at_once(id, API_METADATA, &request, &response);
    return response.topics.items[count - 1].error_code;
}

static int16_t find_coordinator(int32_t id)
{
    struct slice key = SLICE_LITERAL("readers");
    struct find_coordinator_response response;
    ask_at_once(id, API_FIND_COORDINATOR, &(struct find_coordinator_request){.coordinator_keys = {&key, 1}}, &response);
    return response.coordinators.items[0].error_code;
}

static bool exists(const char *name)
{
    const struct control *control = sim_cluster_control(&cluster, sim_cluster_active_controller(&cluster));
    return image_topic_by_name(metadata_latest(control->metadata), slice_from_string(name)) != NULL;
}

/* value: NULL deletes the setting. */
static void configure(const char *key, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_from_string(key), .config_operation = value == NULL, .value = slice_from_string(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CONFIG_RESOURCE_BROKER, .resource_name = SLICE_LITERAL(""), .configs = {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    sim_cluster_ask(&cluster, active, API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    assert_int_equal(response.responses.items[0].error_code, KAFKA_ERROR_NONE);
}

/* First the node still knows a controller, or is one, and later it knows none. */
static void assert_no_response_waits_while_isolated(int32_t id)
{
    sim_cluster_isolate(&cluster, id, true);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(ask_for_topics(id, "new", 3), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        assert_int_equal(find_coordinator(id), KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
        client_pause(&cluster.client, 1000);
    }
    assert_mark_reached(automatic_creation_is_queued);
    sim_cluster_isolate(&cluster, id, false);
    client_pause(&cluster.client, SETTLE_MS);
    ask_for_topics(id, "new", 3);
    client_pause(&cluster.client, 1000);
    assert_int_equal(ask_for_topics(id, "new", 3), KAFKA_ERROR_NONE);
}

static void no_response_waits_for_a_silent_controller(void **state)
{
    assert_no_response_waits_while_isolated(other);
}

static void no_response_of_the_active_controller_waits_for_silent_voters(void **state)
{
    assert_no_response_waits_while_isolated(active);
}

static void one_request_creates_its_topics_although_the_client_leaves(void **state)
{
    ask_for_topics(other, "new", 20);
    client_drop_responses(&cluster.client);
    client_pause(&cluster.client, 2000);
    assert_true(exists("new0") && exists("new19"));
}

static void no_topic_is_created_long_after_its_request(void **state)
{
    sim_cluster_isolate(&cluster, other, true);
    ask_for_topics(other, "stale", 20);
    client_pause(&cluster.client, AUTO_CREATE_TIMEOUT_MS + 500);
    sim_cluster_isolate(&cluster, other, false);
    client_pause(&cluster.client, SETTLE_MS);
    assert_false(exists("stale0") || exists("stale19"));
}

static void a_retry_learns_of_a_refusal_which_is_soon_forgotten(void **state)
{
    configure("ringmain.policy.min.replication.factor", "2");
    for (int32_t id = 1; id <= SIM_CLUSTER_NODES; id++) {
        assert_int_equal(ask_for_topics(id, "new", 2), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        client_pause(&cluster.client, 500);
        assert_int_equal(ask_for_topics(id, "new", 2), KAFKA_ERROR_POLICY_VIOLATION);
    }
    client_pause(&cluster.client, 500);
    configure("ringmain.policy.min.replication.factor", NULL);
    client_pause(&cluster.client, AUTO_CREATE_TIMEOUT_MS);
    assert_int_equal(ask_for_topics(other, "new", 2), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    client_pause(&cluster.client, 1000);
    assert_int_equal(ask_for_topics(other, "new", 2), KAFKA_ERROR_NONE);
}

static void a_flood_of_names_is_bounded_and_leaves_room_for_a_coordinator(void **state)
{
    configure("ringmain.policy.min.replication.factor", "2"); /* so that the test makes no thousand logs */
    const struct mem *mem = io_mem(sim_cluster_control(&cluster, other)->shard->io);
    size_t used_bytes = mem->used;
    ask_for_topics(other, "flood", 10 * CREATION_QUEUE_TOPICS_MAX);
    assert_mark_reached(creation_queue_is_full);
    assert_in_range(mem->used, 0, used_bytes + 400 * CREATION_QUEUE_TOPICS_MAX);
    assert_int_equal(find_coordinator(other), KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    client_pause(&cluster.client, SETTLE_MS);
    assert_true(exists(CONTROLLER_GROUP_TOPIC));
}

static void a_broker_stops_cleanly_with_queued_topics(void **state)
{
    ask_for_topics(other, "new", 500);
    sim_broker_stop(&cluster.hosts[other - 1]);
    ask_for_topics(active, "newer", 500);
    sim_broker_stop(&cluster.hosts[active - 1]);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(no_response_waits_for_a_silent_controller),
        TEST(no_response_of_the_active_controller_waits_for_silent_voters),
        TEST(one_request_creates_its_topics_although_the_client_leaves),
        TEST(no_topic_is_created_long_after_its_request),
        TEST(a_retry_learns_of_a_refusal_which_is_soon_forgotten),
        TEST(a_flood_of_names_is_bounded_and_leaves_room_for_a_coordinator),
        TEST(a_broker_stops_cleanly_with_queued_topics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
