/* Goal: a node that does not lead a partition says what Kafka's says there.
 * Method: a whole simulated broker, 1, that follows in one partition and has nothing of the other; broker 2 leads both.
 * */
#include "net/broker/control.h"
#include "tests/support/handler_test.h"
#include "tests/support/marks.h"
#include "tests/support/sim_far.h"

enum { LEADER = 2, FAR_PORT = 9092, FOLLOWED = 0, ABSENT = 1 };

static struct sim_far far; /* whoever does not listen is fenced */
static struct topic topic;

static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    return false; /* the follower learns nothing new */
}

static void register_leader(void)
{
    struct register_broker_record_broker_endpoint endpoint = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = FAR_PORT};
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = LEADER;
    record.register_broker.broker_epoch =
        metadata_latest(broker_control(handler.host.broker)->control->metadata)->offset + 1;
    record.register_broker.fenced = false;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
    handler_commit(&record);
}

static void lead_elsewhere(int32_t index, int32_t *replicas, int32_t count)
{
    static struct uuid directories[2]; /* nobody has said yet */
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = index;
    record.partition_change.leader = LEADER;
    record.partition_change.isr.items = record.partition_change.replicas.items = replicas;
    record.partition_change.isr.count = record.partition_change.replicas.count = count;
    record.partition_change.directories.items = directories;
    record.partition_change.directories.count = count;
    handler_commit(&record);
}

static int open_all(void **state)
{
    static int32_t both[] = {LEADER, 1}, other[] = {LEADER};
    struct batch_header header = {.producer_id = 7, .producer_epoch = 0, .base_sequence = 0};
    handler_open(state);
    far = (struct sim_far){.answer = far_answer};
    sim_far_open(&far, sim_broker_other_io(&handler.host), FAR_PORT);
    topic = handler_topic("t", 2, NULL);
    struct slice batch = handler_batch(SLICE_LITERAL("k"), SLICE_LITERAL("v"), &header);
    assert_int_equal(handler_produce(&topic, FOLLOWED, batch, -1)->error_code, KAFKA_ERROR_NONE);
    register_leader();
    lead_elsewhere(FOLLOWED, both, 2);
    lead_elsewhere(ABSENT, other, 1);
    return 0;
}

static int close_all(void **state)
{
    int result = handler_close(state);
    sim_far_close(&far);
    return result;
}

static void a_follower_tells_who_has_written(void **state)
{
    int32_t indexes[] = {FOLLOWED, ABSENT};
    struct describe_producers_request_topic_request of = {.name = topic.name, .partition_indexes = {indexes, 2}};
    struct describe_producers_request request = {.topics = {&of, 1}};
    struct describe_producers_response response;
    handler_ask(API_DESCRIBE_PRODUCERS, &request, &response);
    const struct describe_producers_response_partition_response *told = response.topics.items[0].partitions.items;
    assert_int_equal(told[FOLLOWED].error_code, KAFKA_ERROR_NONE);
    assert_int_equal(told[FOLLOWED].active_producers.count, 1);
    assert_int_equal(told[FOLLOWED].active_producers.items[0].producer_id, 7);
    assert_int_equal(told[ABSENT].error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void who_reads_where_nothing_is_hears_who_leads(void **state)
{
    struct fetch_request request;
    struct fetch_response response;
    handler_fetch_request(&topic, ABSENT, 0, 0, &request);
    handler_ask(API_FETCH, &request, &response);
    const fetched *told = &response.responses.items[0].partitions.items[0];
    assert_int_equal(told->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(told->current_leader.leader_id, LEADER);
    assert_int_equal(response.node_endpoints.count, 1);
    assert_int_equal(response.node_endpoints.items[0].node_id, LEADER);
    assert_int_equal(response.node_endpoints.items[0].port, FAR_PORT);
}

/* Returns the leader that the refusal names. */
static int32_t produce_in_version(int16_t version)
{
    assert_true(client_version(&handler.client, CLIENT_ANY_BROKER, API_PRODUCE) >= 0);
    client_peer(&handler.client, CLIENT_ANY_BROKER)->_highest[API_PRODUCE] = version;
    const produced *result = handler_produce(&topic, FOLLOWED, handler_text("v"), 1);
    assert_int_equal(result->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(result->current_leader.leader_epoch >= 0, result->current_leader.leader_id >= 0);
    return result->current_leader.leader_id;
}

static void a_produce_without_a_topic_id_gets_no_leader_epoch(void **state)
{
    marks_reset();
    assert_int_equal(produce_in_version(13), LEADER);
    for (int16_t version = 10; version <= 12; version++)
        assert_int_equal(produce_in_version(version), -1);
    assert_mark_reached(leader_hint_is_left_out);
}

static void a_stopping_broker_names_the_leader_in_every_version(void **state)
{
    struct meta_record record;
    meta_record_init(&record, META_BROKER_REGISTRATION_CHANGE);
    record.broker_change.broker_id = 1;
    record.broker_change.broker_epoch = image_broker_by_id(broker_control(handler.host.broker)->image, 1)->epoch;
    record.broker_change.in_controlled_shutdown = 1;
    handler_commit(&record);
    for (int16_t version = 10; version <= 13; version++)
        assert_int_equal(produce_in_version(version), LEADER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_follower_tells_who_has_written, open_all, close_all),
        cmocka_unit_test_setup_teardown(who_reads_where_nothing_is_hears_who_leads, open_all, close_all),
        cmocka_unit_test_setup_teardown(a_produce_without_a_topic_id_gets_no_leader_epoch, open_all, close_all),
        cmocka_unit_test_setup_teardown(a_stopping_broker_names_the_leader_in_every_version, open_all, close_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
