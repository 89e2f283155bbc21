/* Goal: clients are told which replicas of a partition are away, as Kafka tells them.
 * Method: a whole simulated broker, 1, whose image has others: 2 serves, 3 is fenced, 4 has lost the replica's
 * directory. */
#include "core/peer/peer.h"
#include "net/broker/control.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_far.h"

enum { SERVES = 2, FENCED, LOST, FAR_PORT = 9092 };

static struct sim_far far; /* whoever does not listen is fenced */
static struct topic topic;

static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    return false;
}

static void register_broker(int32_t id, const char *listener)
{
    static struct uuid directory = {{[0] = 7}};
    struct register_broker_record_broker_endpoint endpoint = {
        .name = slice_from_string(listener), .host = SLICE_LITERAL("10.0.0.2"), .port = FAR_PORT};
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = id;
    record.register_broker.broker_epoch =
        metadata_latest(broker_control(handler.host.broker)->control->metadata)->offset + 1;
    record.register_broker.fenced = id == FENCED;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
    record.register_broker.log_dirs.items = &directory;
    record.register_broker.log_dirs.count = 1;
    handler_commit(&record);
}

static void change_partition(int32_t leader)
{
    static int32_t replicas[] = {1, SERVES, FENCED, LOST}, isr[] = {1, FENCED};
    static struct uuid directories[] = {{{0}}, {{0}}, {{0}}, {{[0] = 8}}}; /* the first three: nobody has said yet */
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = leader;
    record.partition_change.isr.items = isr;
    record.partition_change.isr.count = COUNT_OF(isr);
    record.partition_change.replicas.items = replicas;
    record.partition_change.replicas.count = COUNT_OF(replicas);
    record.partition_change.directories.items = directories;
    record.partition_change.directories.count = COUNT_OF(directories);
    handler_commit(&record);
}

static int open_all(void **state)
{
    handler_open(state);
    far = (struct sim_far){.answer = far_answer};
    sim_far_open(&far, sim_broker_other_io(&handler.host), FAR_PORT);
    topic = handler_topic("t", 1, NULL);
    /* These brokers send no heartbeats, so the controller would fence them. */
    active_controller_stop(&broker_control(handler.host.broker)->control->member.active);
    for (int32_t id = SERVES; id <= LOST; id++)
        register_broker(id, "PLAINTEXT");
    change_partition(1);
    return 0;
}

static int close_all(void **state)
{
    int result = handler_close(state);
    sim_far_close(&far);
    return result;
}

static const struct metadata_response_metadata_response_partition *ask_metadata(void)
{
    static struct metadata_response response;
    assert_int_equal(client_metadata(&handler.client, &topic.name, 1, false, &response, &handler.arena), ERR_OK);
    assert_int_equal(response.topics.count, 1);
    assert_int_equal(response.topics.items[0].partitions.count, 1);
    return &response.topics.items[0].partitions.items[0];
}

static const struct describe_topic_partitions_response_describe_topic_partitions_response_partition *describe(void)
{
    static struct describe_topic_partitions_response response;
    struct describe_topic_partitions_request_topic_request one = {.name = topic.name};
    struct describe_topic_partitions_request request = {.topics = {&one, 1}, .response_partition_limit = 10};
    handler_ask(API_DESCRIBE_TOPIC_PARTITIONS, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.count, 1);
    return &response.topics.items[0].partitions.items[0];
}

#define CHECK_AWAY(partition)                                                                                          \
    do {                                                                                                               \
        assert_int_equal((partition)->replica_nodes.count, 4);                                                         \
        assert_int_equal((partition)->isr_nodes.count, 2);                                                             \
        assert_int_equal((partition)->offline_replicas.count, 2);                                                      \
        assert_int_equal((partition)->offline_replicas.items[0], FENCED);                                              \
        assert_int_equal((partition)->offline_replicas.items[1], LOST);                                                \
    } while (0)

static void replicas_that_are_away_are_named(void **state)
{
    const struct metadata_response_metadata_response_partition *partition = ask_metadata();
    assert_int_equal(partition->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(partition->leader_id, 1);
    CHECK_AWAY(partition);
    CHECK_AWAY(describe());
}

static void without_a_leader_those_that_serve_are_not_away(void **state)
{
    change_partition(-1);
    const struct metadata_response_metadata_response_partition *partition = ask_metadata();
    assert_int_equal(partition->error_code, KAFKA_ERROR_LEADER_NOT_AVAILABLE);
    assert_int_equal(partition->leader_id, -1);
    CHECK_AWAY(partition);
    CHECK_AWAY(describe());
}

/* It serves others on another listener. */
static void a_leader_without_the_clients_listener_is_none(void **state)
{
    register_broker(SERVES, "OTHER");
    change_partition(SERVES);
    const struct metadata_response_metadata_response_partition *partition = ask_metadata();
    assert_int_equal(partition->error_code, KAFKA_ERROR_LISTENER_NOT_FOUND);
    assert_int_equal(partition->leader_id, -1);
    assert_int_equal(partition->offline_replicas.count, 3);
    assert_int_equal(partition->offline_replicas.items[0], SERVES);
}

static int32_t controller_after_fencing(int32_t id)
{
    const struct image *image = metadata_latest(broker_control(handler.host.broker)->control->metadata);
    struct metadata_response response;
    struct meta_record record;
    meta_record_init(&record, META_FENCE_BROKER);
    record.fence_broker.id = id;
    record.fence_broker.epoch = image_broker_by_id(image, id)->epoch;
    handler_commit(&record);
    handler_ask(API_METADATA, &(struct metadata_request){0}, &response);
    struct describe_cluster_response described;
    handler_ask(API_DESCRIBE_CLUSTER, &(struct describe_cluster_request){.endpoint_type = 1}, &described);
    assert_int_equal(described.controller_id, response.controller_id);
    return response.controller_id;
}

static void the_controller_is_one_of_the_listed_brokers(void **state)
{
    change_partition(-1);
    assert_int_equal(controller_after_fencing(LOST), 1);
    assert_int_equal(controller_after_fencing(1), SERVES);
    assert_int_equal(controller_after_fencing(SERVES), -1);
}

/* ---- old versions ------------------------------------------------------------------------------------------------ */

static struct peer old;
static bool is_done;

static void old_up(struct peer *peer)
{
    is_done = true;
}

static void old_down(struct peer *peer, enum err why)
{
    is_done = true;
}

static void old_answered(struct peer_call *call)
{
    is_done = true;
}

static void turn_until_done(void)
{
    for (is_done = false; !is_done;)
        sim_broker_turn(&handler.host);
}

static struct metadata_response metadata_in_version(int16_t version)
{
    struct metadata_request_metadata_request_topic one = {.name = topic.name};
    struct metadata_request request = {.topics = {&one, 1}, .allow_auto_topic_creation = true};
    struct peer_call call = {.done = old_answered, .arena = &handler.arena};
    struct metadata_response response;
    peer_init(&old, sim_broker_other_io(&handler.host));
    old.up = old_up;
    old.down = old_down;
    old.connect_timeout_ms = 10000;
    old.response_max_bytes = 1 << 20;
    assert_true(io_address_parse("10.0.0.1", 9092, &old.address));
    assert_int_equal(peer_open(&old), ERR_OK);
    turn_until_done();
    assert_int_equal(peer_send(&old, &call, API_METADATA, version, &request), ERR_OK);
    turn_until_done();
    assert_int_equal(call.err, ERR_OK);
    assert_int_equal(peer_decode(&call, &response), ERR_OK);
    peer_close(&old);
    turn_until_done();
    peer_fini(&old);
    return response;
}

/* Clients of before KIP-4 believe that every replica they hear of can be asked. */
static void the_oldest_clients_hear_only_of_replicas_that_serve(void **state)
{
    struct metadata_response response = metadata_in_version(0);
    const struct metadata_response_metadata_response_partition *partition =
        &response.topics.items[0].partitions.items[0];
    assert_int_equal(partition->error_code, KAFKA_ERROR_REPLICA_NOT_AVAILABLE);
    assert_int_equal(partition->leader_id, 1);
    assert_int_equal(partition->replica_nodes.count, 3); /* a lost directory does not count here */
    assert_int_equal(partition->isr_nodes.count, 1);
}

static void fence(int32_t id, bool has_shut_down)
{
    const struct image *image = metadata_latest(broker_control(handler.host.broker)->control->metadata);
    struct meta_record record;
    meta_record_init(&record, META_BROKER_REGISTRATION_CHANGE);
    record.broker_change.broker_id = id;
    record.broker_change.broker_epoch = image_broker_by_id(image, id)->epoch;
    record.broker_change.fenced = 1;
    record.broker_change.in_controlled_shutdown = has_shut_down ? 1 : 0;
    handler_commit(&record);
}

static void aiokafka_is_not_left_with_one_broker_before_kafkas_session_would_end(void **state)
{
    fence(SERVES, false);
    assert_int_equal(metadata_in_version(5).brokers.count, 2);
    fence(LOST, true);
    client_pause(&handler.client, 8000);
    struct metadata_response response = metadata_in_version(5);
    assert_int_equal(response.brokers.count, 2);
    assert_int_equal(response.brokers.items[1].node_id, SERVES);
    assert_int_equal(metadata_in_version(6).brokers.count, 1);
    client_pause(&handler.client, 1000);
    assert_int_equal(metadata_in_version(5).brokers.count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(replicas_that_are_away_are_named, open_all, close_all),
        cmocka_unit_test_setup_teardown(without_a_leader_those_that_serve_are_not_away, open_all, close_all),
        cmocka_unit_test_setup_teardown(a_leader_without_the_clients_listener_is_none, open_all, close_all),
        cmocka_unit_test_setup_teardown(the_controller_is_one_of_the_listed_brokers, open_all, close_all),
        cmocka_unit_test_setup_teardown(the_oldest_clients_hear_only_of_replicas_that_serve, open_all, close_all),
        cmocka_unit_test_setup_teardown(aiokafka_is_not_left_with_one_broker_before_kafkas_session_would_end, open_all,
                                        close_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
