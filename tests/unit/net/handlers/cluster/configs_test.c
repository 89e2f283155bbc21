/* Settings and features changed over the wire, and what lies in the log directories. */
#include "tests/support/handler_test.h"

enum { OF_TOPIC = 2, OF_BROKER = 4 }; /* ConfigResource's types */
enum { SET = 0 };

static int16_t set(int8_t type, struct slice name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_from_string(key), .config_operation = SET, .value = slice_from_string(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = type, .resource_name = name, .configs = {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    assert_int_equal(response.responses.count, 1);
    assert_true(slice_equal(response.responses.items[0].resource_name, name));
    return response.responses.items[0].error_code;
}

/* All settings of the topic anew: this one, and none beside it. */
static int16_t set_only(struct slice topic, const char *key, const char *value)
{
    struct alter_configs_request_alterable_config config = {.name = slice_from_string(key),
                                                            .value = slice_from_string(value)};
    struct alter_configs_request_alter_configs_resource resource = {
        .resource_type = OF_TOPIC, .resource_name = topic, .configs = {&config, 1}};
    struct alter_configs_request request = {.resources = {&resource, 1}};
    struct alter_configs_response response;
    handler_ask(API_ALTER_CONFIGS, &request, &response);
    assert_int_equal(response.responses.count, 1);
    return response.responses.items[0].error_code;
}

static struct slice get(struct slice topic, const char *key)
{
    struct slice keys[] = {slice_from_string(key)};
    struct describe_configs_request_describe_configs_resource resource = {
        .resource_type = OF_TOPIC, .resource_name = topic, .configuration_keys = {keys, 1}};
    struct describe_configs_request request = {.resources = {&resource, 1}};
    struct describe_configs_response response;
    handler_ask(API_DESCRIBE_CONFIGS, &request, &response);
    assert_int_equal(response.results.items[0].error_code, KAFKA_ERROR_NONE);
    assert_int_equal(response.results.items[0].configs.count, 1);
    return response.results.items[0].configs.items[0].value;
}

static void a_changed_setting_is_described_and_holds(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    assert_int_equal(set(OF_TOPIC, topic.name, "max.message.bytes", "70"), KAFKA_ERROR_NONE);
    assert_true(slice_equal_string(get(topic.name, "max.message.bytes"), "70"));
    assert_int_equal(handler_produce(&topic, 0, handler_text("some text"), 1)->error_code,
                     KAFKA_ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(set_only(topic.name, "retention.ms", "1000"), KAFKA_ERROR_NONE);
    assert_true(slice_equal_string(get(topic.name, "retention.ms"), "1000"));
    assert_int_equal(handler_produce(&topic, 0, handler_text("some text"), 1)->error_code, KAFKA_ERROR_NONE);
}

static void settings_that_cannot_be_are_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct slice nowhere = SLICE_LITERAL("nowhere"), self = SLICE_LITERAL("1");
    assert_int_equal(set(OF_TOPIC, topic.name, "no.such.key", "1"), KAFKA_ERROR_INVALID_CONFIG);
    assert_int_equal(set(OF_TOPIC, topic.name, "retention.ms", "soon"), KAFKA_ERROR_INVALID_CONFIG);
    assert_int_equal(set_only(topic.name, "retention.ms", "soon"), KAFKA_ERROR_INVALID_CONFIG);
    assert_int_equal(set(OF_TOPIC, nowhere, "retention.ms", "1000"), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(set(OF_BROKER, self, "log.dirs", "/elsewhere"), KAFKA_ERROR_INVALID_REQUEST); /* at a start only */
}

static void an_invalid_broker_setting_fails_only_its_resource(void **state)
{
    static const char *const settings[][2] = {{"num.io.threads", "1000"}, {"cordoned.log.dirs", "/elsewhere"}};
    struct topic topic = handler_topic("t", 1, NULL);
    for (size_t i = 0; i < COUNT_OF(settings); i++) {
        struct incremental_alter_configs_request_alterable_config configs[] = {
            {.name = slice_from_string(settings[i][0]), .value = slice_from_string(settings[i][1])},
            {.name = SLICE_LITERAL("retention.ms"), .value = slice_from_string(i == 0 ? "1000" : "2000")}};
        struct incremental_alter_configs_request_alter_configs_resource resources[] = {
            {.resource_type = OF_BROKER, .resource_name = SLICE_LITERAL("1"), .configs = {&configs[0], 1}},
            {.resource_type = OF_TOPIC, .resource_name = topic.name, .configs = {&configs[1], 1}}};
        struct incremental_alter_configs_response response;
        handler_ask(API_INCREMENTAL_ALTER_CONFIGS,
                    &(struct incremental_alter_configs_request){.resources = {resources, 2}}, &response);
        assert_int_equal(response.responses.count, 2);
        assert_int_equal(response.responses.items[0].error_code, KAFKA_ERROR_NONE);
        assert_int_equal(response.responses.items[1].error_code, KAFKA_ERROR_INVALID_REQUEST);
        assert_true(slice_equal_string(response.responses.items[1].resource_name, "1"));
        assert_true(slice_equal(get(topic.name, "retention.ms"), configs[1].value));
    }
    struct alter_configs_request_alterable_config configs[] = {
        {.name = SLICE_LITERAL("retention.ms"), .value = SLICE_LITERAL("3000")},
        {.name = SLICE_LITERAL("num.io.threads"), .value = SLICE_LITERAL("1000")}};
    struct alter_configs_request_alter_configs_resource resources[] = {
        {.resource_type = OF_TOPIC, .resource_name = topic.name, .configs = {&configs[0], 1}},
        {.resource_type = OF_BROKER, .resource_name = SLICE_LITERAL(""), .configs = {&configs[1], 1}}};
    struct alter_configs_response response;
    handler_ask(API_ALTER_CONFIGS, &(struct alter_configs_request){.resources = {resources, 2}}, &response);
    assert_int_equal(response.responses.items[1].error_code, KAFKA_ERROR_INVALID_REQUEST);
    assert_true(slice_equal_string(get(topic.name, "retention.ms"), "3000"));
}

/* Which of them would be changed, if any, would depend on who is the controller. */
static void nothing_is_changed_where_a_part_is_another_brokers(void **state)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = SLICE_LITERAL("log.retention.ms"), .config_operation = SET, .value = SLICE_LITERAL("1000")};
    struct incremental_alter_configs_request_alter_configs_resource resources[] = {
        {.resource_type = OF_BROKER, .resource_name = SLICE_LITERAL("1"), .configs = {&config, 1}},
        {.resource_type = OF_BROKER, .resource_name = SLICE_LITERAL("2"), .configs = {&config, 1}}};
    struct incremental_alter_configs_request request = {.resources = {resources, 2}};
    struct incremental_alter_configs_response response;
    struct topic topic = handler_topic("t", 1, NULL);
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    assert_int_equal(response.responses.count, 2);
    for (int i = 0; i < 2; i++)
        assert_int_equal(response.responses.items[i].error_code, KAFKA_ERROR_INVALID_REQUEST);
    assert_true(slice_equal_string(response.responses.items[1].error_message,
                                   "Unexpected broker id, expected 1, but received 2"));
    assert_false(slice_equal_string(get(topic.name, "retention.ms"), "1000"));
}

static void settings_that_cannot_be_written_are_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    sim_disk_fail(sim_node_disk(handler.host.node), 1, ERR_IO, true);
    assert_int_equal(set(OF_TOPIC, topic.name, "retention.ms", "1000"), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(set_only(topic.name, "retention.ms", "1000"), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(set(OF_TOPIC, topic.name, "no.such.key", "1"), KAFKA_ERROR_INVALID_CONFIG);
    sim_node_crash(handler.host.node, SIM_KILL);
}

static void a_feature_that_nobody_knows_is_refused(void **state)
{
    struct update_features_request_feature_update_key update = {
        .feature = SLICE_LITERAL("no.such.feature"), .max_version_level = 1, .upgrade_type = 1};
    struct update_features_request request = {.feature_updates = {&update, 1}};
    struct update_features_response response;
    handler_ask(API_UPDATE_FEATURES, &request, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_INVALID_UPDATE_VERSION);
    assert_true(response.error_message.length > 0);
}

static void the_log_directories_list_partitions_of_all_shards(void **state)
{
    struct topic topic = handler_topic("t", 8, NULL);
    struct describe_log_dirs_request request = {.topics.count = -1};
    struct describe_log_dirs_response response;
    struct slice batch = handler_text("some text");
    for (int32_t index = 0; index < 8; index++)
        assert_int_equal(handler_produce(&topic, index, batch, 1)->error_code, KAFKA_ERROR_NONE);
    handler_ask(API_DESCRIBE_LOG_DIRS, &request, &response);
    assert_int_equal(response.results.count, 1);
    assert_true(slice_equal_string(response.results.items[0].log_dir, "/data"));
    assert_int_equal(response.results.items[0].topics.count, 1);
    assert_int_equal(response.results.items[0].topics.items[0].partitions.count, 8);
    for (int32_t i = 0; i < 8; i++)
        assert_int_equal(response.results.items[0].topics.items[0].partitions.items[i].partition_size, batch.length);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(a_changed_setting_is_described_and_holds),
        HANDLER_TEST(settings_that_cannot_be_are_refused),
        HANDLER_TEST(an_invalid_broker_setting_fails_only_its_resource),
        HANDLER_TEST(nothing_is_changed_where_a_part_is_another_brokers),
        HANDLER_TEST(settings_that_cannot_be_written_are_refused),
        HANDLER_TEST(a_feature_that_nobody_knows_is_refused),
        HANDLER_TEST(the_log_directories_list_partitions_of_all_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
