/* A simulated broker whose group coordinator is loaded, for the tests of share and streams groups. The group is "g". */
#ifndef RINGMAIN_TESTS_UNIT_NET_HANDLERS_GROUPS_GROUP_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_NET_HANDLERS_GROUPS_GROUP_FIXTURE_H

#include "net/broker/control.h"
#include "net/conn/request_hooks.h"
#include "tests/support/share_test.h"

#define GROUP_TEST(test) cmocka_unit_test_setup_teardown(test, fixture_open, handler_close)

static struct slice fixture_group = {(const uint8_t *)"g", 1};
static struct acl_action fixture_denied;

static inline void fixture_wait(int ms)
{
    client_pause(&handler.client, ms);
}

static inline void fixture_await_coordinator(void)
{
    struct find_coordinator_request find = {.coordinator_keys = {&fixture_group, 1}};
    struct find_coordinator_response found;
    struct share_group_describe_request request = {.group_ids = {&fixture_group, 1}};
    struct share_group_describe_response response;
    do {
        fixture_wait(10);
        handler_ask(API_FIND_COORDINATOR, &find, &found);
        handler_ask(API_SHARE_GROUP_DESCRIBE, &request, &response);
    } while (kafka_error_retriable(response.groups.items[0].error_code));
}

static inline int fixture_open(void **state)
{
    static const char *const settings[] = {"offsets.topic.num.partitions=1",
                                           "share.coordinator.state.topic.num.partitions=1", "group.share.max.size=3",
                                           "group.streams.max.size=3"};
    sim_broker_open(&handler.host, 1, settings, (int)COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    fixture_await_coordinator();
    return 0;
}

static inline void fixture_restart(void)
{
    share_test_restart();
    fixture_await_coordinator();
}

static inline bool fixture_authorize(const struct request *request, const struct acl_action *action)
{
    return action->operation != fixture_denied.operation ||
           (action->resource != ACL_CLUSTER && !slice_equal(action->name, fixture_denied.name));
}

/* Denies the operation on this name and on the cluster, and allows everything else. */
static inline void fixture_deny(enum acl_operation operation, const char *name)
{
    fixture_denied = (struct acl_action){.operation = operation, .name = slice_from_string(name)};
    handler.host.broker->hooks.authorize = fixture_authorize;
}

static inline void fixture_switch_off(const char *feature)
{
    handler_commit(&(struct meta_record){.type = META_FEATURE_LEVEL, .feature_level.name = slice_from_string(feature)});
}

static inline int16_t fixture_delete_group(void)
{
    struct delete_groups_request request = {.groups_names = {&fixture_group, 1}};
    struct delete_groups_response response;
    handler_ask(API_DELETE_GROUPS, &request, &response);
    return response.results.items[0].error_code;
}

static inline int16_t fixture_commit(const char *member, int32_t epoch, const struct topic *topic, int32_t index)
{
    struct offset_commit_request_offset_commit_request_partition partition = {.partition_index = index};
    struct offset_commit_request_offset_commit_request_topic topics = {
        .name = topic->name, .topic_id = topic->id, .partitions = {&partition, 1}};
    struct offset_commit_request request = {.group_id = fixture_group,
                                            .generation_id_or_member_epoch = epoch,
                                            .member_id = slice_from_string(member),
                                            .topics = {&topics, 1}};
    struct offset_commit_response response;
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    return response.topics.items[0].partitions.items[0].error_code;
}

static inline void fixture_add_partitions(const struct topic *topic, int32_t count)
{
    struct create_partitions_request_create_partitions_topic larger = {
        .name = topic->name, .count = count, .assignments.count = -1};
    struct create_partitions_request request = {.topics = {&larger, 1}, .timeout_ms = 1000};
    struct create_partitions_response response;
    handler_ask(API_CREATE_PARTITIONS, &request, &response);
    assert_int_equal(response.results.items[0].error_code, KAFKA_ERROR_NONE);
}

static inline const char *fixture_text(struct slice text)
{
    return arena_printf(&handler.arena, "%.*s", (int)text.length, text.length == 0 ? "" : (const char *)text.data);
}

#endif
