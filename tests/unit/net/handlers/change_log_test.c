/* Goal:   after a mistake the broker's log says what was changed or deleted, and by whom or why.
 * Method: requests to a simulated broker, whose lines are collected. */
#include "core/wire/log_value.h"
#include "io/reactor/diag_change.h"
#include "net/client/coordinator.h"
#include "net/broker/shard.h"
#include "replication/cluster/change_log.h"
#include "tests/support/handler_test.h"

#include <stdio.h>

#define CLIENT "client=\"ringmain\""

enum { OPERATION_SET, OPERATION_DELETE };

typedef struct incremental_alter_configs_request_alter_configs_resource resource;

static char lines[1 << 20];
static size_t lines_length;

static void hear(const struct sim *sim, int node, const char *line, size_t length)
{
    assert_true(lines_length + length + 2 < sizeof lines);
    lines_length += (size_t)snprintf(lines + lines_length, length + 2, "%.*s\n", (int)length, line);
}

static void forget_lines(void)
{
    lines[lines_length = 0] = '\0';
}

/* Of those that have `text`, and `later` behind it. */
static int count_lines(const char *text, const char *later)
{
    int count = 0;
    for (const char *at = strstr(lines, text); at != NULL; at = strstr(at + 1, text)) {
        const char *found = strstr(at, later);
        count += found != NULL && found < strchr(at, '\n');
    }
    return count;
}

static void assert_one_line(const char *text, const char *later)
{
    if (count_lines(text, later) != 1)
        fail_msg("not exactly one line has '%s' and '%s':\n%s", text, later, lines);
}

static resource setting(int8_t type, const char *name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_from_string(key),
        .config_operation = value == NULL ? OPERATION_DELETE : OPERATION_SET,
        .value = slice_from_string(value)};
    return (resource){.resource_type = type,
                      .resource_name = slice_from_string(name),
                      .configs = {arena_copy(&handler.arena, &config, sizeof config), 1}};
}

static int16_t alter(int8_t type, const char *name, const char *key, const char *value)
{
    resource one = setting(type, name, key, value);
    struct incremental_alter_configs_response response;
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &(struct incremental_alter_configs_request){.resources = {&one, 1}},
                &response);
    assert_int_equal(response.responses.count, 1);
    return response.responses.items[0].error_code;
}

static void each_setting_is_logged_with_both_values_and_the_client(void **state)
{
    handler_topic("t", 1, "retention.ms=5000");
    forget_lines();
    assert_int_equal(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", "168"), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", "168"), 0);
    assert_int_not_equal(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", "soon"), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", NULL), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "", "log.retention.ms", "168"), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "1", "plugin.token", "swordfish"), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "1", "listener.name.x.ssl.key.password", "swordfish"), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_GROUP, "g\" user=\"x\n\\", "consumer.session.timeout.ms", "50000"), 0);
    assert_one_line("resource=topic name=t key=retention.ms old=\"5000\" new=\"168\" peer=", CLIENT);
    assert_one_line("resource=topic name=t key=retention.ms old=\"168\" new=default", CLIENT);
    assert_one_line("resource=cluster key=log.retention.ms old=default new=\"168\"", CLIENT);
    assert_one_line("resource=broker name=1 key=plugin.token old=default new=hidden", CLIENT);
    assert_one_line("ssl.key.password old=default new=hidden", CLIENT);
    assert_one_line("resource=group name=\"g\\\" user=\\\"x?\\\\\" key=consumer.session.timeout.ms", CLIENT);
    assert_int_equal(count_lines("a setting was changed", ""), 6);
    assert_null(strstr(lines, "swordfish"));
}

/* How many lines a node that fetches this change would log. The active controller logs it with its client. */
static int count_lines_of_follower(int8_t type, const char *name, const char *key, const char *value)
{
    struct shard *control = broker_control(handler.host.broker);
    const struct image *before = image_retain(control->image);
    forget_lines();
    assert_int_equal(alter(type, name, key, value), 0);
    assert_one_line(key, CLIENT);
    change_log_write_fetched(control->io, before, control->image);
    image_release(io_mem(control->io), before);
    client_pause(&handler.client, 100);
    return count_lines(key, "cause=metadata");
}

static void other_nodes_log_the_throttles_of_an_operator_but_not_those_of_the_balancer(void **state)
{
    static const char list[] = "leader.replication.throttled.replicas", rate[] = "leader.replication.throttled.rate";
    handler_topic("t", 2, NULL);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_TOPIC, "t", list, "0:00001"), 0);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_TOPIC, "t", list, "0:00001,1:1"), 1);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_TOPIC, "t", list, "1:1"), 0);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_TOPIC, "t", list, NULL), 1);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_BROKER, "", rate, "00005000"), 0);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_BROKER, "", rate, "5000"), 1);
    assert_int_equal(count_lines_of_follower(CONFIG_RESOURCE_BROKER, "", "ringmain.balancer.owned.x.0", "x"), 0);
}

static void an_undelete_is_logged_with_the_client_and_the_settings_that_it_changes(void **state)
{
    struct topic topic = handler_topic("t", 1, "retention.ms=5000");
    struct delete_topics_request_delete_topic_state deleted = {.topic_id = topic.id};
    struct create_topics_request_creatable_topic_config config = {.name = SLICE_LITERAL("retention.ms"),
                                                                  .value = SLICE_LITERAL("-1")};
    struct create_topics_request_creatable_topic asked = {.name = topic.name, .configs = {&config, 1}};
    assert_int_equal(alter(CONFIG_RESOURCE_TOPIC, "t", "segment.ms", "60000"), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "", "ringmain.topic.undelete.ms", "60000"), 0);
    forget_lines();
    handler_ask(API_DELETE_TOPICS, &(struct delete_topics_request){.topics = {&deleted, 1}, .timeout_ms = 1000},
                &(struct delete_topics_response){0});
    handler_ask(
        API_CREATE_TOPICS,
        &(struct create_topics_request){.topics = {&asked, 1}, .timeout_ms = 1000, .ringmain_undelete_id = topic.id},
        &(struct create_topics_response){0});
    assert_one_line("a topic was undeleted", CLIENT);
    assert_one_line("resource=topic name=t key=retention.ms old=\"5000\" new=\"-1\"", CLIENT);
    assert_int_equal(count_lines("a setting was changed", ""), 1);
    assert_int_equal(count_lines("a topic was created", ""), 0);
}

static void long_text_is_truncated_inside_its_quotes(void **state)
{
    char out[16];
    assert_string_equal(log_value(SLICE_LITERAL("orders-1"), out, sizeof out), "orders-1");
    assert_string_equal(log_value(SLICE_LITERAL(""), out, sizeof out), "\"\"");
    assert_string_equal(log_value(SLICE_LITERAL("0123456789abcdef"), out, sizeof out), "\"0123456...\"");
    assert_string_equal(log_value(SLICE_LITERAL("\\\\\\\\\\\\\\\\\\"), out, sizeof out), "\"\\\\\\\\\\\\\\\\...\"");
    assert_string_equal(log_value(SLICE_LITERAL("012345\xf0\x9f\x99\x82z"), out, sizeof out),
                        "\"012345\xf0\x9f\x99\x82...\"");
}

static void a_quota_is_logged_with_both_values(void **state)
{
    static const double values[] = {1000, 2000, 0};
    forget_lines();
    for (size_t i = 0; i < COUNT_OF(values); i++) {
        struct alter_client_quotas_request_entry entry = {0};
        struct alter_client_quotas_response response;
        entry.entity.items = arena_alloc(&handler.arena, sizeof *entry.entity.items);
        entry.ops.items = arena_alloc(&handler.arena, sizeof *entry.ops.items);
        entry.entity.count = entry.ops.count = 1;
        entry.entity.items->entity_type = SLICE_LITERAL("user");
        entry.entity.items->entity_name = SLICE_LITERAL("alice");
        entry.ops.items->key = SLICE_LITERAL("producer_byte_rate");
        entry.ops.items->value = values[i];
        entry.ops.items->remove = values[i] == 0;
        handler_ask(API_ALTER_CLIENT_QUOTAS, &(struct alter_client_quotas_request){.entries = {&entry, 1}}, &response);
    }
    assert_one_line("resource=quota quota_user=\"alice\" key=producer_byte_rate old=default new=\"1000\"", CLIENT);
    assert_one_line("old=\"1000\" new=\"2000\"", CLIENT);
    assert_one_line("old=\"2000\" new=default", CLIENT);
}

static void each_of_many_deleted_topics_is_logged(void **state)
{
    enum { COUNT = 3 * DIAG_BURST };
    struct delete_topics_request request = {.timeout_ms = 1000};
    struct delete_topics_response response;
    request.topics.items = arena_alloc_array(&handler.arena, COUNT, sizeof *request.topics.items);
    request.topics.count = COUNT;
    for (int i = 0; i < COUNT; i++)
        request.topics.items[i].name = handler_topic(arena_printf(&handler.arena, "t%d", i), 1, NULL).name;
    forget_lines();
    handler_ask(API_DELETE_TOPICS, &request, &response);
    assert_int_equal(count_lines("msg=\"a topic was deleted\" topic=t", CLIENT), COUNT);
}

static void deleted_records_are_logged_with_their_offsets_and_the_client(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct delete_records_request_delete_records_partition partition = {.offset = 2};
    struct delete_records_request_delete_records_topic wanted = {.name = topic.name, .partitions = {&partition, 1}};
    struct delete_records_response response;
    for (int i = 0; i < 3; i++)
        handler_produce(&topic, 0, handler_text("v"), -1);
    forget_lines();
    for (int i = 0; i < 2; i++)
        handler_ask(API_DELETE_RECORDS, &(struct delete_records_request){.topics = {&wanted, 1}, .timeout_ms = 1000},
                    &response);
    assert_one_line("records were deleted on request", "");
    assert_one_line("topic=t partition=0 from=0 to=2", CLIENT);
}

static void produce_at(const struct topic *topic, int64_t ahead_ms)
{
    uint8_t bytes[256];
    struct batch_builder builder;
    struct batch_header header = {.producer_id = BATCH_NO_PRODUCER_ID, .producer_epoch = -1, .base_sequence = -1};
    batch_builder_init(&builder, bytes, sizeof bytes);
    assert_true(batch_builder_add(&builder, io_wall_ms(handler.client.io) + ahead_ms, SLICE_NULL, SLICE_LITERAL("v"),
                                  SLICE_NULL, 0));
    assert_int_equal(handler_produce(topic, 0, batch_builder_finish(&builder, &header), -1)->error_code, 0);
}

static void retention_names_its_setting_and_a_timestamp_that_stops_it(void **state)
{
    struct topic old = handler_topic("old", 1, "retention.ms=1000"), big = handler_topic("big", 1, "retention.bytes=0");
    struct topic future = handler_topic("future", 1, "retention.ms=1000"), skewed = handler_topic("skewed", 1, NULL);
    produce_at(&old, 0);
    produce_at(&big, 0);
    produce_at(&future, 3000000);
    produce_at(&skewed, 3000000);
    forget_lines();
    client_pause(&handler.client, 700000);
    assert_one_line("topic=old partition=0 from=0 to=1 segments=1", "cause=retention.ms retention.ms=1000");
    assert_one_line("topic=big partition=0 from=0 to=1 segments=1", "cause=retention.bytes");
    assert_one_line("a timestamp in the future", "");
    assert_one_line("level=warn", "topic=future partition=0 segment=0");
}

static void commit(const struct topic *topic, int64_t offset)
{
    struct offset_commit_request_offset_commit_request_partition partition = {.committed_offset = offset};
    struct offset_commit_request_offset_commit_request_topic wanted = {
        .name = topic->name, .topic_id = topic->id, .partitions = {&partition, 1}};
    struct offset_commit_request request;
    struct offset_commit_response response;
    int32_t node;
    int16_t error;
    WIRE_DEFAULTS(offset_commit_request_schema, &request);
    request.group_id = SLICE_LITERAL("my group");
    request.topics.items = &wanted;
    request.topics.count = 1;
    assert_int_equal(client_find_coordinator(&handler.client, CLIENT_COORDINATOR_GROUP, request.group_id,
                                             &handler.arena, &node, &error),
                     ERR_OK);
    client_pause(&handler.client, 1000);
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, 0);
}

static void offsets_that_expire_or_go_with_their_topic_are_logged(void **state)
{
    struct topic kept = handler_topic("kept", 1, NULL), gone = handler_topic("gone", 1, NULL);
    struct delete_topics_request request = {.timeout_ms = 1000};
    struct delete_topics_response response;
    commit(&kept, 5);
    commit(&gone, 5);
    request.topics.items = arena_alloc(&handler.arena, sizeof *request.topics.items);
    request.topics.items->name = gone.name;
    request.topics.count = 1;
    forget_lines();
    handler_ask(API_DELETE_TOPICS, &request, &response);
    client_pause(&handler.client, 200000);
    assert_one_line("committed offsets were deleted", "topic=gone partitions=1 cause=\"the topic was deleted\"");
    assert_one_line("committed offsets expired", "topic=kept partitions=1 cause=offsets.retention.minutes");
    assert_one_line("a group was deleted", "group=\"my group\" cause=offsets.retention.minutes");
}

static int open_with_groups(void **state)
{
    static const char *const settings[] = {"offsets.topic.num.partitions=1", "offsets.retention.minutes=2",
                                           "offsets.retention.check.interval.ms=10000"};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    return 0;
}

static void assert_level(enum diag_level level, const char *name)
{
    struct describe_configs_request_describe_configs_resource logger = {.resource_type = CONFIG_RESOURCE_BROKER_LOGGER,
                                                                        .resource_name = SLICE_LITERAL("1")};
    struct describe_configs_response response;
    handler_ask(API_DESCRIBE_CONFIGS, &(struct describe_configs_request){.resources = {&logger, 1}}, &response);
    assert_int_equal(response.results.items[0].configs.count, 1);
    assert_true(slice_equal_string(response.results.items[0].configs.items[0].name, "root"));
    assert_true(slice_equal_string(response.results.items[0].configs.items[0].value, name));
    for (int i = 0; i < sim_node_shards(handler.host.node); i++)
        assert_int_equal(diag_level(sim_node_io(handler.host.node, i)), level);
}

static void the_log_level_follows_the_setting_and_the_root_logger(void **state)
{
    forget_lines();
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "", "ringmain.log.level", "error"), 0);
    assert_level(DIAG_ERROR, "ERROR");
    assert_one_line("resource=cluster key=ringmain.log.level old=default new=\"error\"", CLIENT);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "1", "ringmain.log.level", "warn"), 0);
    assert_level(DIAG_WARN, "WARN");
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER_LOGGER, "1", "root", "TRACE"), 0);
    handler_topic("t", 1, NULL);
    assert_level(DIAG_DEBUG, "DEBUG");
    assert_one_line("resource=broker-logger name=root key=ringmain.log.level old=\"warn\" new=\"debug\"", CLIENT);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "1", "ringmain.log.level", NULL), 0);
    assert_level(DIAG_ERROR, "ERROR");
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "", "ringmain.log.level", NULL), 0);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER, "", "ringmain.log.level", "loud"), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER_LOGGER, "1", "root", "debug"), KAFKA_ERROR_INVALID_CONFIG);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER_LOGGER, "1", "kafka.x", "DEBUG"), KAFKA_ERROR_INVALID_CONFIG);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER_LOGGER, "1", "root", NULL), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(alter(CONFIG_RESOURCE_BROKER_LOGGER, "2", "root", "DEBUG"), KAFKA_ERROR_INVALID_REQUEST);
    assert_level(DIAG_INFO, "INFO");
}

static void a_request_may_change_a_logger_and_a_topic(void **state)
{
    handler_topic("t", 1, NULL);
    resource both[] = {setting(CONFIG_RESOURCE_BROKER_LOGGER, "1", "root", "DEBUG"),
                       setting(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", "7")};
    struct incremental_alter_configs_request request = {.resources = {both, 2}, .validate_only = true};
    struct incremental_alter_configs_response response;
    forget_lines();
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    assert_level(DIAG_INFO, "INFO");
    request.validate_only = false;
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    assert_int_equal(response.responses.count, 2);
    assert_true(response.responses.items[0].error_code == 0 && response.responses.items[1].error_code == 0);
    assert_level(DIAG_DEBUG, "DEBUG");
    assert_one_line("name=t key=retention.ms", CLIENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(each_setting_is_logged_with_both_values_and_the_client),
        HANDLER_TEST(other_nodes_log_the_throttles_of_an_operator_but_not_those_of_the_balancer),
        HANDLER_TEST(an_undelete_is_logged_with_the_client_and_the_settings_that_it_changes),
        cmocka_unit_test(long_text_is_truncated_inside_its_quotes),
        HANDLER_TEST(a_quota_is_logged_with_both_values),
        HANDLER_TEST(each_of_many_deleted_topics_is_logged),
        HANDLER_TEST(deleted_records_are_logged_with_their_offsets_and_the_client),
        HANDLER_TEST(retention_names_its_setting_and_a_timestamp_that_stops_it),
        cmocka_unit_test_setup_teardown(offsets_that_expire_or_go_with_their_topic_are_logged, open_with_groups,
                                        handler_close),
        HANDLER_TEST(the_log_level_follows_the_setting_and_the_root_logger),
        HANDLER_TEST(a_request_may_change_a_logger_and_a_topic),
    };
    sim_broker_print = hear;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
