/* Goal: what other nodes ask of the active controller on its own listener.
 * Method: a whole simulated broker that is the controller; the test plays the other brokers over the network. */
#include "core/controller/controller.h"
#include "core/peer/node_link.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "net/broker/control.h"
#include "tests/support/sim_broker.h"
#include "tests/support/sim_far.h"
#include "tests/support/test.h"

enum { BROKERS_PORT = 9092, CONTROLLERS_PORT = 9093, SECOND_MS = 1000 };

static struct sim_broker host;
static struct node_link link;
static struct arena arena;
static bool is_told, is_closed;

static void told(struct node_call *call)
{
    is_told = true;
}

static enum err try_at(uint16_t port, int16_t api_key, const void *request, void *response)
{
    struct node_call call = {
        .done = told, .api_key = api_key, .timeout_ms = 20 * SECOND_MS, .request = request, .arena = &arena};
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), port);
    is_told = false;
    node_link_request(&link, &call);
    while (!is_told)
        sim_broker_turn(&host);
    if (call.err == ERR_OK)
        assert_int_equal(peer_decode(&call.got, response), ERR_OK);
    return call.err;
}

static void ask(int16_t api_key, const void *request, void *response)
{
    assert_int_equal(try_at(CONTROLLERS_PORT, api_key, request, response), ERR_OK);
}

static void closed(struct node_link *closing)
{
    is_closed = true;
}

static int open_all(void **state)
{
    const char *const settings[] = {"listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
                                    "controller.listener.names=CONTROLLER", "log.dirs=/a,/b"};
    sim_broker_open(&host, 1, settings, COUNT_OF(settings));
    arena_init(&arena, test_mem(), 16 << 20);
    node_link_init(&link, sim_broker_other_io(&host));
    is_closed = false;
    return 0;
}

static int close_all(void **state)
{
    node_link_close(&link, closed);
    while (!is_closed)
        sim_broker_turn(&host);
    node_link_fini(&link);
    arena_fini(&arena);
    sim_broker_close(&host);
    return 0;
}

static const struct image *image_now(void)
{
    return metadata_latest(broker_control(host.broker)->control->metadata);
}

static void wait_ms(int64_t ms)
{
    for (int64_t until_ns = sim_now_ns(host.sim) + ms * 1000000; sim_now_ns(host.sim) < until_ns;)
        sim_broker_turn(&host);
}

/* ---- a broker ---------------------------------------------------------------------------------------------------- */

static struct broker_registration_response enter(int32_t id, uint64_t incarnation)
{
    static const struct register_broker_record_broker_feature features[] = {
        {.name = SLICE_LITERAL("metadata.version"), .min_supported_version = 7, .max_supported_version = 33},
        {.name = SLICE_LITERAL("transaction.version"), .max_supported_version = 2},
        {.name = SLICE_LITERAL("group.version"), .max_supported_version = 1},
        {.name = SLICE_LITERAL("share.version"), .max_supported_version = 2},
        {.name = SLICE_LITERAL("streams.version"), .max_supported_version = 1},
        {.name = SLICE_LITERAL(CONTROLLER_ELR_FEATURE), .max_supported_version = 1}};
    struct register_broker_record_broker_endpoint listener = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = 9092};
    struct uuid directory = uuid_from_random((uint64_t)id, incarnation);
    struct broker_registration_request request;
    struct broker_registration_response response;
    WIRE_DEFAULTS(broker_registration_request_schema, &request);
    request.broker_id = id;
    request.cluster_id = slice_from_string(host.broker->cluster_id);
    request.incarnation_id = uuid_from_random(incarnation, incarnation);
    request.listeners.items = &listener;
    request.listeners.count = 1;
    request.features.items = (struct register_broker_record_broker_feature *)(uintptr_t)features;
    request.features.count = COUNT_OF(features);
    request.log_dirs.items = &directory;
    request.log_dirs.count = 1;
    request.rack = SLICE_NULL;
    ask(API_BROKER_REGISTRATION, &request, &response);
    return response;
}

static struct broker_heartbeat_response beat(int32_t id, int64_t epoch, bool wants_to_stop)
{
    struct broker_heartbeat_request request;
    struct broker_heartbeat_response response;
    WIRE_DEFAULTS(broker_heartbeat_request_schema, &request);
    request.broker_id = id;
    request.broker_epoch = epoch;
    request.current_metadata_offset = image_now()->offset;
    request.ringmain_memory_bytes = 1 << 30;
    request.want_shut_down = wants_to_stop;
    ask(API_BROKER_HEARTBEAT, &request, &response);
    return response;
}

static void a_broker_registers_is_let_in_and_leaves(void **state)
{
    struct broker_registration_response entered = enter(2, 5);
    assert_int_equal(entered.error_code, KAFKA_ERROR_NONE);
    assert_int_equal(enter(2, 5).broker_epoch, entered.broker_epoch); /* a lost answer */
    assert_true(image_broker_by_id(image_now(), 2)->fenced);
    assert_int_equal(beat(2, entered.broker_epoch + 1, false).error_code, KAFKA_ERROR_STALE_BROKER_EPOCH);
    struct broker_heartbeat_response answer = beat(2, entered.broker_epoch, false);
    assert_true(answer.is_caught_up && !answer.is_fenced);
    assert_false(image_broker_by_id(image_now(), 2)->fenced);
    assert_int_equal(enter(2, 6).error_code, KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION);
    answer = beat(2, entered.broker_epoch, true);
    assert_true(answer.is_fenced && answer.should_shut_down);
}

static void a_silent_broker_is_fenced_in_time(void **state)
{
    struct broker_registration_response entered = enter(2, 5);
    beat(2, entered.broker_epoch, false);
    wait_ms(8 * SECOND_MS);
    assert_false(image_broker_by_id(image_now(), 2)->fenced);
    wait_ms(2 * SECOND_MS);
    assert_true(image_broker_by_id(image_now(), 2)->fenced);
    assert_false(image_broker_by_id(image_now(), 1)->fenced);
}

static struct sim_far far; /* the listener of broker 2 */

static void far_has_closed_its_port(struct io_listener *listener)
{
}

static void far_closes_its_port(void)
{
    far.listener.stopped = far_has_closed_its_port;
    io_listen_stop(sim_broker_other_io(&host), &far.listener);
    sim_far_cut(&far);
    wait_ms(1);
}

static void beat_steadily(int64_t epoch)
{
    for (int i = 0; i < 6; i++) {
        wait_ms(200);
        beat(2, epoch, false);
    }
}

static void a_broker_whose_process_has_ended_is_fenced_at_once(void **state)
{
    memset(&far, 0, sizeof far);
    sim_far_open(&far, sim_broker_other_io(&host), BROKERS_PORT);
    beat(2, enter(2, 5).broker_epoch, false);
    wait_ms(100);
    far_closes_its_port();
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), BROKERS_PORT); /* ends the connection */
    wait_ms(SECOND_MS / 2);
    assert_true(image_broker_by_id(image_now(), 2)->fenced);
    assert_int_equal(enter(2, 6).error_code, KAFKA_ERROR_NONE); /* its successor need not wait */
    sim_far_close(&far);
}

/* After a network partition, the controller may learn only much later that the broker has closed a connection. */
static void the_end_of_a_replaced_connection_does_not_fence_a_broker(void **state)
{
    struct node_link old_link;
    struct broker_heartbeat_request request;
    struct node_call call = {
        .done = told, .api_key = API_BROKER_HEARTBEAT, .timeout_ms = SECOND_MS, .request = &request, .arena = &arena};
    memset(&far, 0, sizeof far);
    sim_far_open(&far, sim_broker_other_io(&host), BROKERS_PORT);
    WIRE_DEFAULTS(broker_heartbeat_request_schema, &request);
    request.broker_id = 2;
    request.broker_epoch = enter(2, 5).broker_epoch;
    request.current_metadata_offset = image_now()->offset;
    node_link_init(&old_link, sim_broker_other_io(&host));
    node_link_aim(&old_link, SLICE_LITERAL("10.0.0.1"), CONTROLLERS_PORT);
    node_link_request(&old_link, &call);
    wait_ms(100);
    assert_int_equal(call.err, ERR_OK);
    beat_steadily(request.broker_epoch);
    far_closes_its_port(); /* as behind a new firewall */
    node_link_close(&old_link, closed);
    wait_ms(100);
    assert_true(is_closed);
    bool is_fenced = image_broker_by_id(image_now(), 2)->fenced;
    is_closed = false;
    node_link_fini(&old_link);
    sim_far_close(&far);
    assert_false(is_fenced);
}

/* Its kernel takes connections, its process does not answer. */
static void a_broker_that_hangs_keeps_its_whole_session(void **state)
{
    memset(&far, 0, sizeof far);
    sim_far_open(&far, sim_broker_other_io(&host), BROKERS_PORT);
    int64_t epoch = enter(2, 5).broker_epoch;
    beat_steadily(epoch);
    far.holds = true;
    sim_node_wake(host.other);
    sim_run_for(host.sim, 8900 * (int64_t)1000000);
    assert_false(image_broker_by_id(image_now(), 2)->fenced);
    wait_ms(200);
    assert_true(image_broker_by_id(image_now(), 2)->fenced);
    assert_false(beat(2, epoch, false).is_fenced);
    far_closes_its_port();
    sim_far_close(&far);
}

/* As after a power cut, which closes no connection. The probe times out, as if the successor had another address. */
static void a_successor_ends_the_session_of_a_silent_broker_but_not_of_one_that_sends_heartbeats(void **state)
{
    memset(&far, 0, sizeof far);
    sim_far_open(&far, sim_broker_other_io(&host), BROKERS_PORT);
    int64_t epoch = enter(2, 5).broker_epoch;
    beat_steadily(epoch);
    far.holds = true;
    for (int i = 0; i < 4; i++) {
        assert_int_equal(enter(2, 6).error_code, KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION);
        beat_steadily(epoch);
    }
    assert_false(image_broker_by_id(image_now(), 2)->fenced);
    assert_int_equal(enter(2, 6).error_code, KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION);
    wait_ms(2 * SECOND_MS + 200);
    assert_int_equal(enter(2, 6).error_code, KAFKA_ERROR_NONE);
    far_closes_its_port();
    sim_far_close(&far);
}

/* 10.0.0.2:9092 refuses from the start, as behind a firewall. */
static void the_session_decides_for_a_broker_that_was_never_reachable(void **state)
{
    beat_steadily(enter(2, 5).broker_epoch);
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), BROKERS_PORT); /* ends the connection */
    sim_node_wake(host.other);
    sim_run_for(host.sim, 8900 * (int64_t)1000000);
    assert_false(image_broker_by_id(image_now(), 2)->fenced);
    wait_ms(200);
    assert_true(image_broker_by_id(image_now(), 2)->fenced);
}

static void a_broker_with_several_directories_says_where_replicas_lie(void **state)
{
    enum { PARTITIONS = 4, US = 1 };
    struct create_topics_request request;
    struct create_topics_request_creatable_topic topic;
    struct create_topics_request_creatable_replica_assignment assignments[PARTITIONS];
    struct create_topics_response response;
    int32_t here = US;
    struct uuid seen[PARTITIONS] = {0};
    beat(2, enter(2, 5).broker_epoch, false);
    WIRE_DEFAULTS(create_topics_request_schema, &request);
    wire_set_defaults(&create_topics_request_creatable_topic_struct, &topic);
    for (int32_t i = 0; i < PARTITIONS; i++)
        assignments[i] =
            (struct create_topics_request_creatable_replica_assignment){.partition_index = i, .broker_ids = {&here, 1}};
    topic.name = SLICE_LITERAL("spread");
    topic.num_partitions = topic.replication_factor = -1;
    topic.assignments.items = assignments;
    topic.assignments.count = PARTITIONS;
    request.topics.items = &topic;
    request.topics.count = 1;
    ask(API_CREATE_TOPICS, &request, &response);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    wait_ms(SECOND_MS);
    const struct image_topic *made = image_topic_by_name(image_now(), topic.name);
    const struct image_broker *broker = image_broker_by_id(image_now(), US);
    assert_int_equal(broker->log_dir_count, 2);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        seen[i] = made->partitions[i].directories[0];
        assert_true(uuid_equal(seen[i], broker->log_dirs[0]) || uuid_equal(seen[i], broker->log_dirs[1]));
    }
    assert_false(uuid_equal(seen[0], seen[1]) && uuid_equal(seen[1], seen[2]) && uuid_equal(seen[2], seen[3]));
}

static struct describe_cluster_response describe(uint16_t port, int8_t type)
{
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    WIRE_DEFAULTS(describe_cluster_request_schema, &request);
    request.endpoint_type = type;
    assert_int_equal(try_at(port, API_DESCRIBE_CLUSTER, &request, &response), ERR_OK);
    return response;
}

static void controllers_are_found_on_their_own_listener(void **state)
{
    enum { BROKERS = 1, CONTROLLERS = 2 };
    while (image_now()->controller_count == 0)
        sim_broker_turn(&host);
    struct describe_cluster_response response = describe(CONTROLLERS_PORT, CONTROLLERS);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
    assert_int_equal(response.controller_id, 1);
    assert_int_equal(response.brokers.count, 1);
    assert_int_equal(response.brokers.items[0].port, CONTROLLERS_PORT);
    assert_int_equal(describe(CONTROLLERS_PORT, BROKERS).error_code, KAFKA_ERROR_MISMATCHED_ENDPOINT_TYPE);
    assert_int_equal(describe(BROKERS_PORT, CONTROLLERS).error_code, KAFKA_ERROR_MISMATCHED_ENDPOINT_TYPE);
    assert_int_equal(describe(BROKERS_PORT, BROKERS).brokers.items[0].port, BROKERS_PORT);
}

static int16_t unregister_controller(uint16_t port, int32_t id)
{
    const struct unregister_controller_request request = {.controller_id = id};
    struct unregister_controller_response response;
    assert_int_equal(try_at(port, API_UNREGISTER_CONTROLLER, &request, &response), ERR_OK);
    return response.error_code;
}

static void only_another_registered_controller_can_be_unregistered(void **state)
{
    struct controller_registration_response response;
    for (int32_t id = 2; id <= 4; id++)
        ask(API_CONTROLLER_REGISTRATION, &(struct controller_registration_request){.controller_id = id}, &response);
    assert_int_equal(unregister_controller(BROKERS_PORT, 1), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(unregister_controller(BROKERS_PORT, 3), KAFKA_ERROR_NONE);
    assert_int_equal(unregister_controller(CONTROLLERS_PORT, 3), KAFKA_ERROR_CONTROLLER_ID_NOT_REGISTERED);
    assert_int_equal(unregister_controller(CONTROLLERS_PORT, 2), KAFKA_ERROR_NONE);
    assert_null(image_controller_by_id(image_now(), 2));
    assert_non_null(image_controller_by_id(image_now(), 4));
}

/* Controllers register since 3.7: before that a client that was told of none would look for them for ever. */
static void clusters_of_an_older_level_have_no_controllers_to_find(void **state)
{
    enum { CONTROLLERS = 2, OLDER = 14 };
    struct image_feature *level =
        (struct image_feature *)(uintptr_t)image_feature_named(image_now(), "metadata.version");
    int16_t before = level->level;
    level->level = OLDER;
    struct describe_cluster_response response = describe(CONTROLLERS_PORT, CONTROLLERS);
    assert_int_equal(response.error_code, KAFKA_ERROR_UNSUPPORTED_VERSION);
    level->level = before;
}

static void each_listener_serves_its_own_apis(void **state)
{
    struct broker_heartbeat_request beats;
    struct metadata_request metadata;
    union {
        struct broker_heartbeat_response beats;
        struct metadata_response metadata;
    } response;
    WIRE_DEFAULTS(broker_heartbeat_request_schema, &beats);
    WIRE_DEFAULTS(metadata_request_schema, &metadata);
    assert_int_equal(try_at(BROKERS_PORT, API_BROKER_HEARTBEAT, &beats, &response), ERR_UNSUPPORTED);
    assert_int_equal(try_at(CONTROLLERS_PORT, API_METADATA, &metadata, &response), ERR_UNSUPPORTED);
    assert_int_equal(try_at(BROKERS_PORT, API_METADATA, &metadata, &response), ERR_OK);
}

/* ---- envelopes --------------------------------------------------------------------------------------------------- */

static struct slice bytes_of(int16_t api_key, int16_t version, const void *request)
{
    struct wire_writer writer;
    struct wire_request_header header = {
        .api_key = api_key, .version = version, .correlation_id = 77, .client_id = SLICE_LITERAL("somebody")};
    wire_writer_init(&writer, test_mem());
    wire_put_request_header(&writer, &header);
    assert_int_equal(wire_encode(wire_api_find(api_key)->request, version, request, &writer), ERR_OK);
    struct slice bytes = {arena_copy(&arena, writer.data, writer.length), writer.length};
    wire_writer_fini(&writer);
    return bytes;
}

static struct envelope_response send_envelope(struct slice bytes)
{
    static const uint8_t principal[] = {0, 0, 5, 'U', 's', 'e', 'r', 6, 'a', 'l', 'i', 'c', 'e', 0, 0};
    struct envelope_request request = {.request_data = bytes,
                                       .request_principal = slice_of(principal, sizeof principal),
                                       .client_host_address = SLICE_LITERAL("\x7f\0\0\x01")};
    struct envelope_response response;
    ask(API_ENVELOPE, &request, &response);
    return response;
}

static void what_an_envelope_carries_is_carried_out(void **state)
{
    enum { VERSION = 7, HEADER = 5 };
    struct create_topics_request request;
    struct create_topics_request_creatable_topic topic;
    struct create_topics_response response;
    size_t consumed;
    WIRE_DEFAULTS(create_topics_request_schema, &request);
    wire_set_defaults(&create_topics_request_creatable_topic_struct, &topic);
    topic.name = SLICE_LITERAL("carried");
    topic.num_partitions = 3;
    topic.replication_factor = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct envelope_response answer = send_envelope(bytes_of(API_CREATE_TOPICS, VERSION, &request));
    assert_int_equal(answer.error_code, KAFKA_ERROR_NONE);
    assert_int_equal(get_i32(answer.response_data.data), 77);
    assert_int_equal(wire_decode(&create_topics_response_schema, VERSION,
                                 slice_of(answer.response_data.data + HEADER, answer.response_data.length - HEADER),
                                 &arena, &response, &consumed),
                     ERR_OK);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    assert_int_equal(image_topic_by_name(image_now(), SLICE_LITERAL("carried"))->partition_count, 3);
}

static void an_envelope_with_anything_else_is_refused(void **state)
{
    struct broker_heartbeat_request beats;
    WIRE_DEFAULTS(broker_heartbeat_request_schema, &beats);
    assert_int_equal(send_envelope(bytes_of(API_BROKER_HEARTBEAT, 0, &beats)).error_code, KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(send_envelope(SLICE_LITERAL("what")).error_code, KAFKA_ERROR_UNSUPPORTED_VERSION);
    struct slice cut = bytes_of(API_CREATE_TOPICS, 7, &(struct create_topics_request){.timeout_ms = 1});
    cut.length -= 3;
    assert_int_equal(send_envelope(cut).error_code, KAFKA_ERROR_UNSUPPORTED_VERSION);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)
    const struct CMUnitTest tests[] = {
        TEST(a_broker_registers_is_let_in_and_leaves),
        TEST(a_silent_broker_is_fenced_in_time),
        TEST(a_broker_that_hangs_keeps_its_whole_session),
        TEST(a_successor_ends_the_session_of_a_silent_broker_but_not_of_one_that_sends_heartbeats),
        TEST(the_session_decides_for_a_broker_that_was_never_reachable),
        TEST(a_broker_whose_process_has_ended_is_fenced_at_once),
        TEST(the_end_of_a_replaced_connection_does_not_fence_a_broker),
        TEST(a_broker_with_several_directories_says_where_replicas_lie),
        TEST(controllers_are_found_on_their_own_listener),
        TEST(only_another_registered_controller_can_be_unregistered),
        TEST(clusters_of_an_older_level_have_no_controllers_to_find),
        TEST(each_listener_serves_its_own_apis),
        TEST(what_an_envelope_carries_is_carried_out),
        TEST(an_envelope_with_anything_else_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
