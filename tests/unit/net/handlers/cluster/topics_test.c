/* Topics made, grown and deleted over the wire. What an answer says is true when it comes: the next request sees it. */
#include "tests/support/handler_test.h"

enum { TIMEOUT_MS = 1000 };

typedef struct create_topics_request_creatable_topic wanted;
typedef struct create_topics_response_creatable_topic_result created;

static created *create(const wanted *topic, bool validate_only)
{
    struct create_topics_request request = {
        .topics = {(wanted *)(uintptr_t)topic, 1}, .timeout_ms = TIMEOUT_MS, .validate_only = validate_only};
    struct create_topics_response response;
    handler_ask(API_CREATE_TOPICS, &request, &response);
    assert_int_equal(response.topics.count, 1);
    assert_true(slice_equal(response.topics.items[0].name, topic->name));
    return &response.topics.items[0];
}

static int16_t delete (struct slice name)
{
    struct delete_topics_request_delete_topic_state topic = {.name = name};
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = TIMEOUT_MS};
    struct delete_topics_response response;
    handler_ask(API_DELETE_TOPICS, &request, &response);
    assert_int_equal(response.responses.count, 1);
    assert_true(slice_equal(response.responses.items[0].name, name));
    return response.responses.items[0].error_code;
}

static int16_t grow(struct slice name, int32_t count)
{
    struct create_partitions_request_create_partitions_topic topic = {
        .name = name, .count = count, .assignments.count = -1};
    struct create_partitions_request request = {.topics = {&topic, 1}, .timeout_ms = TIMEOUT_MS};
    struct create_partitions_response response;
    handler_ask(API_CREATE_PARTITIONS, &request, &response);
    assert_int_equal(response.results.count, 1);
    return response.results.items[0].error_code;
}

static void a_created_topic_takes_records_at_once(void **state)
{
    wanted topic = {.name = SLICE_LITERAL("t"), .num_partitions = 3, .replication_factor = 1};
    const created *answer = create(&topic, false);
    assert_int_equal(answer->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(answer->num_partitions, 3);
    struct topic there = {.name = topic.name, .id = answer->topic_id};
    for (int32_t index = 0; index < 3; index++)
        assert_int_equal(handler_produce(&there, index, handler_text("t"), -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(create(&topic, false)->error_code, KAFKA_ERROR_TOPIC_ALREADY_EXISTS);
}

static void a_topic_that_is_only_validated_is_not_made(void **state)
{
    wanted topic = {.name = SLICE_LITERAL("t"), .num_partitions = 3, .replication_factor = 1};
    assert_int_equal(create(&topic, true)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(create(&topic, false)->error_code, KAFKA_ERROR_NONE);
}

static void topics_that_cannot_be_are_refused(void **state)
{
    struct create_topics_request_creatable_topic_config unknown = {.name = SLICE_LITERAL("no.such.key"),
                                                                   .value = SLICE_LITERAL("1")};
    const struct {
        wanted topic;
        int16_t error;
    } cases[] = {
        {{.name = SLICE_LITERAL("no name!"), .num_partitions = 1, .replication_factor = 1},
         KAFKA_ERROR_INVALID_TOPIC_EXCEPTION},
        {{.name = SLICE_LITERAL("t"), .num_partitions = 0, .replication_factor = 1}, KAFKA_ERROR_INVALID_PARTITIONS},
        {{.name = SLICE_LITERAL("t"), .num_partitions = 1, .replication_factor = 2},
         KAFKA_ERROR_INVALID_REPLICATION_FACTOR},
        {{.name = SLICE_LITERAL("t"), .num_partitions = 1, .replication_factor = 1, .configs = {&unknown, 1}},
         KAFKA_ERROR_INVALID_CONFIG},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const created *answer = create(&cases[i].topic, false);
        assert_int_equal(answer->error_code, cases[i].error);
        assert_true(answer->error_message.length > 0);
    }
}

static void a_deleted_topic_is_gone(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL);
    assert_int_equal(delete (topic.name), KAFKA_ERROR_NONE);
    assert_int_equal(handler_produce(&topic, 0, handler_text("t"), -1)->error_code, KAFKA_ERROR_UNKNOWN_TOPIC_ID);
    assert_int_equal(delete (topic.name), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void a_coordinators_topic_without_records_can_be_deleted_unless_it_is_marked(void **state)
{
    struct topic topic = handler_topic("__consumer_offsets", 2, "ringmain.protected=true");
    assert_int_equal(delete (topic.name), KAFKA_ERROR_POLICY_VIOLATION);
    topic = handler_topic("__transaction_state", 2, NULL);
    assert_int_equal(delete (topic.name), KAFKA_ERROR_NONE);
}

static void a_topic_only_grows(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL);
    assert_int_equal(handler_produce(&topic, 3, handler_text("t"), -1)->error_code,
                     KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(grow(topic.name, 4), KAFKA_ERROR_NONE);
    assert_int_equal(handler_produce(&topic, 3, handler_text("t"), -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(grow(topic.name, 4), KAFKA_ERROR_INVALID_PARTITIONS);
    assert_int_equal(grow(topic.name, 3), KAFKA_ERROR_INVALID_PARTITIONS);
    assert_int_equal(grow(SLICE_LITERAL("nowhere"), 4), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void a_change_that_cannot_be_written_is_refused(void **state)
{
    wanted topic = {.name = SLICE_LITERAL("new"), .num_partitions = 3, .replication_factor = 1};
    struct topic there = handler_topic("t", 2, NULL);
    sim_disk_fail(sim_node_disk(handler.host.node), 1, ERR_IO, true);
    const created *answer = create(&topic, false);
    assert_int_equal(answer->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(answer->num_partitions, -1);
    assert_true(answer->error_message.length > 0);
    assert_int_equal(grow(there.name, 4), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(delete (there.name), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(delete (SLICE_LITERAL("nowhere")), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    sim_node_crash(handler.host.node, SIM_KILL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(a_created_topic_takes_records_at_once),
        HANDLER_TEST(a_topic_that_is_only_validated_is_not_made),
        HANDLER_TEST(topics_that_cannot_be_are_refused),
        HANDLER_TEST(a_deleted_topic_is_gone),
        HANDLER_TEST(a_coordinators_topic_without_records_can_be_deleted_unless_it_is_marked),
        HANDLER_TEST(a_topic_only_grows),
        HANDLER_TEST(a_change_that_cannot_be_written_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
