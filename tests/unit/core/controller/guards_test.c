/* Goal: protected topics and the keys ringmain.policy.* hold on every request that could get around them.
 * Method: four brokers folded from the controller's own records. */
#include "core/config/mirror_setting.h"
#include "core/controller/controller.h"
#include "tests/unit/core/controller/cluster.h"

#include <stdio.h>

enum { TIME_MS = 1000, REFUSED = KAFKA_ERROR_POLICY_VIOLATION, TOPIC = CONFIG_RESOURCE_TOPIC };
enum { BROKER = CONFIG_RESOURCE_BROKER, DEFAULT = -1 };

static const char *const coordinator_topics[] = {CONTROLLER_GROUP_TOPIC, CONTROLLER_TRANSACTION_TOPIC,
                                                 CONTROLLER_SHARE_TOPIC};
static char message[1024]; /* of the last response */

static int16_t finish(struct cluster *cluster, const struct controller *controller, int16_t code, struct slice text)
{
    snprintf(message, sizeof message, "%.*s", (int)text.length, text.length == 0 ? "" : (const char *)text.data);
    if (code != KAFKA_ERROR_NONE)
        assert_int_equal(controller->records.count, 0);
    cluster_commit(cluster, &controller->records);
    return code;
}

static const struct image_topic *find(const struct cluster *cluster, const char *name)
{
    return image_topic_by_name(cluster->image, slice_from_string(name));
}

static int16_t send_creation(struct cluster *cluster, const struct create_topics_request *request)
{
    struct controller controller = cluster_controller(cluster);
    struct create_topics_response response;
    assert_int_equal(controller_create_topics(&controller, request, &response), ERR_OK);
    return finish(cluster, &controller, response.topics.items->error_code, response.topics.items->error_message);
}

/* key NULL: no setting. */
static int16_t create(struct cluster *cluster, const char *name, int32_t partitions, int16_t factor, const char *key,
                      const char *value)
{
    struct create_topics_request_creatable_topic_config config = {.name = slice_from_string(key),
                                                                  .value = slice_from_string(value)};
    struct create_topics_request_creatable_topic topic = {.name = slice_from_string(name),
                                                          .num_partitions = partitions,
                                                          .replication_factor = factor,
                                                          .configs = {&config, key != NULL}};
    return send_creation(cluster, &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = TIME_MS});
}

static int16_t create_assigned(struct cluster *cluster, const char *name, int32_t partitions, int32_t factor)
{
    int32_t ids[] = {1, 2, 3, 4};
    struct create_topics_request_creatable_replica_assignment places[8];
    for (int32_t i = 0; i < partitions; i++)
        places[i] = (typeof(places[0])){.partition_index = i, .broker_ids = {ids, factor}};
    struct create_topics_request_creatable_topic topic = {.name = slice_from_string(name),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .assignments = {places, partitions}};
    return send_creation(cluster, &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = TIME_MS});
}

static int16_t auto_create(struct cluster *cluster, const char *name)
{
    struct controller controller = cluster_controller(cluster);
    struct create_topics_request request;
    assert_int_equal(controller_auto_request(&controller, slice_from_string(name), &request), ERR_OK);
    return send_creation(cluster, &request);
}

static int16_t send_deletion(struct cluster *cluster, struct delete_topics_request_delete_topic_state topic)
{
    struct controller controller = cluster_controller(cluster);
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = TIME_MS};
    struct delete_topics_response response;
    assert_int_equal(controller_delete_topics(&controller, 6, &request, &response), ERR_OK);
    return finish(cluster, &controller, response.responses.items->error_code, response.responses.items->error_message);
}

static int16_t delete_by_name(struct cluster *cluster, const char *name)
{
    return send_deletion(cluster, (struct delete_topics_request_delete_topic_state){.name = slice_from_string(name)});
}

static int16_t delete_by_id(struct cluster *cluster, const char *name)
{
    return send_deletion(cluster,
                         (struct delete_topics_request_delete_topic_state){.topic_id = find(cluster, name)->id});
}

static int16_t grow(struct cluster *cluster, const char *name, int32_t count)
{
    struct controller controller = cluster_controller(cluster);
    struct create_partitions_request_create_partitions_topic topic = {
        .name = slice_from_string(name), .count = count, .assignments.count = -1};
    struct create_partitions_request request = {.topics = {&topic, 1}, .timeout_ms = TIME_MS};
    struct create_partitions_response response;
    assert_int_equal(controller_create_partitions(&controller, &request, &response), ERR_OK);
    return finish(cluster, &controller, response.results.items->error_code, response.results.items->error_message);
}

static int16_t reassign(struct cluster *cluster, const char *name, int32_t factor)
{
    int32_t ids[] = {4, 3, 2, 1};
    struct controller controller = cluster_controller(cluster);
    struct alter_partition_reassignments_request_reassignable_partition partition = {.replicas = {ids, factor}};
    struct alter_partition_reassignments_request_reassignable_topic topic = {.name = slice_from_string(name),
                                                                             .partitions = {&partition, 1}};
    struct alter_partition_reassignments_request request = {
        .topics = {&topic, 1}, .timeout_ms = TIME_MS, .allow_replication_factor_change = true};
    struct alter_partition_reassignments_response response;
    assert_int_equal(controller_alter_reassignments(&controller, &request, &response), ERR_OK);
    return finish(cluster, &controller, response.responses.items->partitions.items->error_code,
                  response.responses.items->partitions.items->error_message);
}

/* value NULL: deletes the setting. */
static int16_t set(struct cluster *cluster, int8_t type, const char *name, const char *key, const char *value)
{
    struct controller controller = cluster_controller(cluster);
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_from_string(key), .config_operation = value == NULL, .value = slice_from_string(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = type, .resource_name = slice_from_string(name), .configs = {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    controller.any_broker = true;
    assert_int_equal(controller_incremental_alter_configs(&controller, &request, &response), ERR_OK);
    return finish(cluster, &controller, response.responses.items->error_code, response.responses.items->error_message);
}

/* AlterConfigs, which replaces all settings with this one. */
static int16_t replace(struct cluster *cluster, int8_t type, const char *name, const char *key, const char *value)
{
    struct controller controller = cluster_controller(cluster);
    struct alter_configs_request_alterable_config config = {.name = slice_from_string(key),
                                                            .value = slice_from_string(value)};
    struct alter_configs_request_alter_configs_resource resource = {
        .resource_type = type, .resource_name = slice_from_string(name), .configs = {&config, 1}};
    struct alter_configs_request request = {.resources = {&resource, 1}};
    struct alter_configs_response response;
    assert_int_equal(controller_alter_configs(&controller, &request, &response), ERR_OK);
    return finish(cluster, &controller, response.responses.items->error_code, response.responses.items->error_message);
}

static void a_protected_topic_is_deleted_only_after_the_setting_is_changed(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(create(cluster, "orders", 1, 1, "ringmain.protected", "true"), 0);
    assert_int_equal(delete_by_name(cluster, "orders"), REFUSED);
    assert_non_null(strstr(message, "ringmain.protected"));
    assert_int_equal(delete_by_id(cluster, "orders"), REFUSED);
    assert_int_equal(replace(cluster, TOPIC, "orders", "retention.ms", "5"), 0);
    assert_int_equal(delete_by_name(cluster, "orders"), REFUSED);
    assert_int_equal(grow(cluster, "orders", 2), 0);
    assert_int_equal(replace(cluster, TOPIC, "orders", "ringmain.protected", "false"), 0);
    assert_int_equal(delete_by_id(cluster, "orders"), 0);
    assert_int_equal(create(cluster, "orders", 1, 1, "ringmain.protected", "true"), 0);
    assert_int_equal(set(cluster, TOPIC, "orders", "ringmain.protected", NULL), 0);
    assert_int_equal(delete_by_name(cluster, "orders"), 0);
}

static void the_coordinators_topics_change_only_deliberately(void **state)
{
    struct cluster *cluster = *state;
    for (size_t i = 0; i < COUNT_OF(coordinator_topics); i++) {
        const char *name = coordinator_topics[i];
        assert_int_equal(auto_create(cluster, name), 0);
        assert_int_equal(grow(cluster, name, 60), REFUSED);
        assert_non_null(strstr(message, "ringmain.protected=false"));
        assert_int_equal(delete_by_name(cluster, name), REFUSED);
        assert_int_equal(delete_by_id(cluster, name), REFUSED);
        assert_int_equal(set(cluster, TOPIC, name, "cleanup.policy", "compact,delete"), REFUSED);
        assert_int_equal(replace(cluster, TOPIC, name, "segment.ms", "60000"), REFUSED);
        assert_int_equal(set(cluster, TOPIC, name, "segment.ms", "60000"), 0);
        assert_int_equal(set(cluster, TOPIC, name, "ringmain.protected", "false"), 0);
        assert_int_equal(grow(cluster, name, 60), 0);
        assert_int_equal(set(cluster, TOPIC, name, "cleanup.policy", "compact,delete"), 0);
        assert_int_equal(delete_by_name(cluster, name), 0);
    }
}

static void no_default_deletes_the_state_of_a_coordinator(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(auto_create(cluster, CONTROLLER_SHARE_TOPIC), 0);
    assert_int_equal(set(cluster, BROKER, "", "log.retention.bytes", "1000"), 0);
    assert_int_equal(find(cluster, CONTROLLER_SHARE_TOPIC)->config.retention_bytes, -1);
    assert_int_equal(set(cluster, TOPIC, CONTROLLER_SHARE_TOPIC, "retention.bytes", "1000"), REFUSED);
    assert_int_equal(set(cluster, TOPIC, CONTROLLER_SHARE_TOPIC, "retention.ms", "1000"), REFUSED);
    assert_int_equal(set(cluster, TOPIC, CONTROLLER_SHARE_TOPIC, "retention.ms", NULL), REFUSED);
    assert_int_equal(set(cluster, TOPIC, CONTROLLER_SHARE_TOPIC, "segment.ms", "60000"), 0);
    assert_int_equal(set(cluster, BROKER, "", "log.cleanup.policy", "compact"), 0);

    assert_int_equal(create(cluster, CONTROLLER_GROUP_TOPIC, 1, 1, NULL, NULL), 0); /* it inherits compact */
    assert_int_equal(set(cluster, BROKER, "", "log.cleanup.policy", NULL), REFUSED);
    assert_int_equal(set(cluster, BROKER, "2", "log.cleanup.policy", "delete"), REFUSED);
    assert_int_equal(set(cluster, TOPIC, CONTROLLER_GROUP_TOPIC, "cleanup.policy", "compact"), 0);
    assert_int_equal(set(cluster, BROKER, "", "log.cleanup.policy", NULL), 0);

    assert_int_equal(create(cluster, CONTROLLER_TRANSACTION_TOPIC, 1, 1, NULL, NULL), 0); /* a mistake to correct */
    assert_int_equal(set(cluster, TOPIC, CONTROLLER_TRANSACTION_TOPIC, "cleanup.policy", "compact"), 0);
}

static void the_limits_of_partitions_and_replicas_hold_on_every_request(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(create(cluster, "old", 9, 1, NULL, NULL), 0);
    assert_int_equal(set(cluster, BROKER, "", "ringmain.policy.min.replication.factor", "3"), 0);
    assert_int_equal(set(cluster, BROKER, "", "ringmain.policy.max.partitions", "4"), 0);
    assert_int_equal(create(cluster, "a", 4, 2, NULL, NULL), REFUSED);
    assert_string_equal(message, "Topic a would have a replication factor of 2, but "
                                 "ringmain.policy.min.replication.factor is 3.");
    assert_int_equal(create(cluster, "a", 5, 3, NULL, NULL), REFUSED);
    assert_string_equal(message, "Topic a would have 5 partitions, but ringmain.policy.max.partitions is 4.");
    assert_int_equal(create(cluster, "a", DEFAULT, DEFAULT, NULL, NULL), REFUSED);
    assert_int_equal(auto_create(cluster, "a"), REFUSED);
    assert_int_equal(create_assigned(cluster, "a", 4, 2), REFUSED);
    assert_int_equal(create_assigned(cluster, "a", 5, 3), REFUSED);
    assert_int_equal(create_assigned(cluster, "a", 3, 3), 0);
    assert_int_equal(grow(cluster, "a", 5), REFUSED);
    assert_int_equal(grow(cluster, "a", 4), 0);
    assert_int_equal(reassign(cluster, "a", 2), REFUSED);
    assert_int_equal(reassign(cluster, "a", 3), 0);
    assert_int_equal(reassign(cluster, "old", 1), 0);
    assert_int_equal(reassign(cluster, "old", 2), 0);
    assert_int_equal(auto_create(cluster, CONTROLLER_GROUP_TOPIC), 0); /* it has 50 partitions */
    assert_int_equal(reassign(cluster, CONTROLLER_GROUP_TOPIC, 1), REFUSED);
    assert_int_equal(set(cluster, BROKER, "", "ringmain.policy.max.partitions", NULL), 0);
    assert_int_equal(grow(cluster, "old", 10), REFUSED); /* the new partition would have too few replicas */
    assert_int_equal(set(cluster, BROKER, "1", "ringmain.policy.max.partitions", "9"), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(set(cluster, BROKER, "1", "ringmain.topic.undelete.ms", "0"), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(set(cluster, BROKER, "1", "ringmain.broker.max.replicas", "9"), KAFKA_ERROR_INVALID_REQUEST);
}

static void the_least_retention_holds_on_every_request(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(create(cluster, "old", 1, 1, "retention.ms", "10"), 0);
    assert_int_equal(set(cluster, BROKER, "", "ringmain.policy.min.retention.ms", "1000"), 0);
    assert_int_equal(set(cluster, BROKER, "", "ringmain.policy.min.retention.bytes", "2000"), 0);
    assert_int_equal(create(cluster, "a", 1, 1, "retention.ms", "999"), REFUSED);
    assert_string_equal(message, "Topic a would have retention.ms=999, but ringmain.policy.min.retention.ms is 1000.");
    assert_int_equal(create(cluster, "a", 1, 1, "retention.bytes", "0"), REFUSED);
    assert_int_equal(create(cluster, "a", 1, 1, "retention.ms", "-1"), 0);
    assert_int_equal(set(cluster, TOPIC, "a", "retention.ms", "999"), REFUSED);
    assert_int_equal(replace(cluster, TOPIC, "a", "retention.bytes", "1999"), REFUSED);
    assert_int_equal(set(cluster, TOPIC, "a", "retention.ms", "1000"), 0);
    assert_int_equal(set(cluster, TOPIC, "old", "segment.ms", "60000"), 0);
    assert_int_equal(set(cluster, TOPIC, "old", "retention.ms", "20"), 0);
    assert_int_equal(set(cluster, TOPIC, "old", "retention.ms", "19"), REFUSED);
    assert_int_equal(set(cluster, TOPIC, "old", "cleanup.policy", "compact"), 0);
    assert_int_equal(set(cluster, TOPIC, "old", "cleanup.policy", NULL), REFUSED);
    assert_int_equal(set(cluster, BROKER, "", "log.retention.ms", "999"), REFUSED);
    assert_int_equal(set(cluster, BROKER, "3", "log.retention.bytes", "1"), REFUSED);
    assert_int_equal(replace(cluster, BROKER, "", "log.retention.ms", "999"), REFUSED);
    assert_int_equal(replace(cluster, BROKER, "", "log.cleanup.policy", "compact"), 0);
    assert_int_equal(cluster->image->config->ringmain_policy_min_retention_ms, 1000);
    assert_int_equal(set(cluster, TOPIC, "old", "cleanup.policy", NULL), 0);
    assert_int_equal(set(cluster, BROKER, "", "log.cleanup.policy", "delete"), REFUSED);
    assert_non_null(strstr(message, "Topic old would have retention.ms=20"));
}

static void a_deleted_override_must_not_expose_a_lower_default(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(set(cluster, BROKER, "", "log.retention.ms", "10"), 0);
    assert_int_equal(set(cluster, BROKER, "", "ringmain.policy.min.retention.ms", "1000"), 0);
    assert_int_equal(auto_create(cluster, "a"), REFUSED);
    assert_int_equal(create(cluster, "a", 1, 1, "retention.ms", "5000"), 0);
    assert_int_equal(set(cluster, TOPIC, "a", "retention.ms", NULL), REFUSED);
    assert_int_equal(replace(cluster, TOPIC, "a", "segment.ms", "60000"), REFUSED);
}

/* The brokers have one listener, so no request could undo it. */
static void no_setting_refuses_every_connection(void **state)
{
    struct cluster *cluster = *state;
    static const char *const keys[] = {"max.connections", "max.connection.creation.rate", "max.connections.per.ip",
                                       "listener.name.plaintext.max.connections"};
    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        assert_int_equal(set(cluster, BROKER, "", keys[i], "0"), KAFKA_ERROR_INVALID_REQUEST);
        assert_non_null(strstr(message, keys[i]));
        assert_int_equal(set(cluster, BROKER, "1", keys[i], " 00"), KAFKA_ERROR_INVALID_REQUEST);
        assert_int_equal(set(cluster, BROKER, "", keys[i], "10"), 0);
    }
    assert_int_equal(set(cluster, BROKER, "", "max.connections.per.ip.overrides", "10.0.0.1:5"), 0);
    assert_int_equal(set(cluster, BROKER, "", "max.connections.per.ip", "0"), 0);
    assert_int_equal(set(cluster, BROKER, "", "max.connections.per.ip.overrides", NULL), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(set(cluster, BROKER, "", "max.connections.per.ip", NULL), 0);
}

#define NO_TOPIC_ID "AAAAAAAAAAAAAAAAAAAAAA"
#define MIRRORED    "site-a/source/" NO_TOPIC_ID

enum { INVALID = KAFKA_ERROR_INVALID_CONFIG };

static void register_with_feature(struct cluster *cluster, int32_t id, const char *name)
{
    struct register_broker_record_broker_feature feature = {.name = slice_from_string(name)};
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = id;
    record.register_broker.features.items = &feature;
    record.register_broker.features.count = 1;
    cluster_commit(cluster, &(struct meta_records){&record, 1, 1});
}

static void upgrade_brokers(struct cluster *cluster)
{
    for (int32_t id = 2; id <= 4; id++)
        register_with_feature(cluster, id, MIRROR_FEATURE);
}

static void a_topic_becomes_mirrored_only_while_every_broker_supports_it(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(create(cluster, "old", 1, 1, NULL, NULL), 0);
    assert_int_equal(create(cluster, "new", 1, 1, MIRROR_SETTING, MIRRORED), INVALID);
    assert_non_null(strstr(message, "Broker 2 does not support"));
    upgrade_brokers(cluster);
    assert_int_equal(create(cluster, "new", 1, 1, MIRROR_SETTING, MIRRORED), 0);
    register_with_feature(cluster, 4, "another"); /* a downgrade; the broker is fenced */
    assert_int_equal(set(cluster, TOPIC, "old", MIRROR_SETTING, MIRRORED), INVALID);
    assert_int_equal(set(cluster, TOPIC, "new", "retention.ms", "5"), 0);
    assert_int_equal(set(cluster, TOPIC, "new", MIRROR_SETTING, NULL), 0);
}

static void a_mirror_needs_a_valid_value_and_a_topic_that_is_not_internal(void **state)
{
    static const char *const invalid[] = {
        "site-a",     "site-a/" NO_TOPIC_ID, "/source/" NO_TOPIC_ID,      "a\"b/source/" NO_TOPIC_ID,
        MIRRORED "A", "/" NO_TOPIC_ID,       "a/b/AAAAAAAAAAA/AAAAAAAAAA"};
    struct cluster *cluster = *state;
    upgrade_brokers(cluster);
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        assert_int_equal(create(cluster, "orders", 1, 1, MIRROR_SETTING, invalid[i]), INVALID);
    assert_int_equal(create(cluster, "orders", 1, 1, MIRROR_SETTING, "a//" NO_TOPIC_ID), 0);
    assert_int_equal(create(cluster, "_schemas", 1, 1, MIRROR_SETTING, "a/b/c/" NO_TOPIC_ID), 0);
    assert_int_equal(create(cluster, "__remote_log_metadata", 1, 1, MIRROR_SETTING, MIRRORED), INVALID);
    for (size_t i = 0; i < COUNT_OF(coordinator_topics); i++) {
        assert_int_equal(create(cluster, coordinator_topics[i], 1, 1, MIRROR_SETTING, MIRRORED), INVALID);
        assert_int_equal(create(cluster, coordinator_topics[i], 1, 1, NULL, NULL), 0);
        assert_int_equal(set(cluster, TOPIC, coordinator_topics[i], MIRROR_SETTING, MIRRORED), INVALID);
    }
}

static void alter_configs_neither_causes_nor_undoes_a_failover(void **state)
{
    struct cluster *cluster = *state;
    upgrade_brokers(cluster);
    assert_int_equal(create(cluster, "orders", 1, 1, MIRROR_SETTING, MIRRORED), 0);
    assert_int_equal(replace(cluster, TOPIC, "orders", "retention.ms", "5"), 0);
    assert_int_equal(find(cluster, "orders")->config.mirror, mirror_setting_hash(SLICE_LITERAL(MIRRORED)));
    assert_int_equal(replace(cluster, TOPIC, "orders", MIRROR_SETTING, MIRRORED), 0);
    assert_int_equal(replace(cluster, TOPIC, "orders", MIRROR_SETTING, ""), INVALID);
    assert_int_equal(set(cluster, TOPIC, "orders", MIRROR_SETTING, NULL), 0);
    assert_int_equal(replace(cluster, TOPIC, "orders", MIRROR_SETTING, MIRRORED), INVALID);
    assert_int_equal(set(cluster, TOPIC, "orders", MIRROR_SETTING, MIRRORED), 0);
}

#define GUARD_TEST(name) cmocka_unit_test_setup_teardown(name, cluster_set_up, cluster_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        GUARD_TEST(a_protected_topic_is_deleted_only_after_the_setting_is_changed),
        GUARD_TEST(the_coordinators_topics_change_only_deliberately),
        GUARD_TEST(no_default_deletes_the_state_of_a_coordinator),
        GUARD_TEST(the_limits_of_partitions_and_replicas_hold_on_every_request),
        GUARD_TEST(the_least_retention_holds_on_every_request),
        GUARD_TEST(a_deleted_override_must_not_expose_a_lower_default),
        GUARD_TEST(no_setting_refuses_every_connection),
        GUARD_TEST(a_topic_becomes_mirrored_only_while_every_broker_supports_it),
        GUARD_TEST(a_mirror_needs_a_valid_value_and_a_topic_that_is_not_internal),
        GUARD_TEST(alter_configs_neither_causes_nor_undoes_a_failover),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
