/* Membership of share groups, and the state that the group coordinator has created and deleted for them. */
#include "tests/unit/net/handlers/groups/group_fixture.h"

struct member {
    const char *id, *topic;
    int32_t epoch, partition_count;
    bool was_told;
};

static int16_t beat(struct member *member)
{
    struct slice topic = slice_from_string(member->topic);
    struct share_group_heartbeat_request request = {.group_id = fixture_group,
                                                    .member_id = slice_from_string(member->id),
                                                    .member_epoch = member->epoch,
                                                    .subscribed_topic_names = {&topic, member->topic != NULL ? 1 : -1}};
    struct share_group_heartbeat_response response;
    handler_ask(API_SHARE_GROUP_HEARTBEAT, &request, &response);
    if (response.error_code != KAFKA_ERROR_NONE)
        return response.error_code;
    member->topic = NULL;
    member->epoch = response.member_epoch;
    member->was_told = response.assignment != NULL;
    if (member->was_told)
        member->partition_count = 0;
    for (int32_t i = 0; member->was_told && i < response.assignment->topic_partitions.count; i++)
        member->partition_count += response.assignment->topic_partitions.items[i].partitions.count;
    return KAFKA_ERROR_NONE;
}

static void settle(struct member *members, int count)
{
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < count; i++)
            assert_int_equal(beat(&members[i]), KAFKA_ERROR_NONE);
        fixture_wait(1100);
    }
}

static void leave(struct member *member)
{
    member->epoch = -1;
    assert_int_equal(beat(member), KAFKA_ERROR_NONE);
}

static struct share_group_describe_response_group describe(void)
{
    struct share_group_describe_request request = {.group_ids = {&fixture_group, 1}};
    struct share_group_describe_response response;
    handler_ask(API_SHARE_GROUP_DESCRIBE, &request, &response);
    return response.groups.items[0];
}

/* -1: there is no state. */
static int32_t state_epoch(const struct topic *topic, int32_t partition)
{
    struct share_request result = share_test_state(
        (struct share_request){.action = SHARE_READ, .key.partition = partition, .leader_epoch = -1}, topic);
    return result.error == KAFKA_ERROR_NONE ? result.state_epoch : -1;
}

static void a_partition_is_assigned_once_its_state_exists(void **state)
{
    struct topic jobs = handler_topic("jobs", 2, NULL);
    struct member a = {.id = "a", .topic = "jobs"};
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_true(a.epoch == 2 && a.was_told && a.partition_count == 0);
    settle(&a, 1);
    assert_true(a.epoch == 3 && !a.was_told && a.partition_count == 2);
    assert_int_equal(state_epoch(&jobs, 1), 2);

    fixture_add_partitions(&jobs, 3);
    settle(&a, 1);
    assert_int_equal(a.partition_count, 3);
    assert_int_equal(state_epoch(&jobs, 1), 2);
    assert_int_equal(state_epoch(&jobs, 2), 4);
}

static void members_share_a_partition_and_keep_it_across_a_restart(void **state)
{
    handler_topic("jobs", 1, NULL);
    struct member members[] = {
        {.id = "a", .topic = "jobs"}, {.id = "b", .topic = "jobs"}, {.id = "c", .topic = "jobs"}};
    settle(members, 3);
    assert_int_equal(beat(&(struct member){.id = "d", .topic = "jobs"}), KAFKA_ERROR_GROUP_MAX_SIZE_REACHED);
    int32_t epoch = describe().group_epoch;
    fixture_restart();
    settle(members, 3);
    struct share_group_describe_response_group group = describe();
    assert_string_equal(fixture_text(group.group_state), "Stable");
    assert_int_equal(group.members.count, 3);
    for (int i = 0; i < 3; i++) {
        assert_true(members[i].epoch == epoch && members[i].partition_count == 1);
        assert_string_equal(fixture_text(group.members.items[i].assignment.topic_partitions.items[0].topic_name),
                            "jobs");
    }
}

static void a_member_that_changes_its_subscription_loses_the_old_topic_at_once(void **state)
{
    handler_topic("jobs", 2, NULL);
    handler_topic("mail", 3, NULL);
    struct member members[] = {{.id = "a", .topic = "jobs"}, {.id = "b", .topic = "jobs"}};
    settle(members, 2);
    members[0].topic = "mail";
    assert_int_equal(beat(&members[0]), KAFKA_ERROR_NONE);
    assert_int_equal(members[0].partition_count, 0);
    settle(members, 2);
    assert_true(members[0].partition_count == 3 && members[1].partition_count == 2);
}

static void a_topic_that_is_created_again_gets_new_state(void **state)
{
    struct topic jobs = handler_topic("jobs", 2, NULL);
    struct member a = {.id = "a", .topic = "jobs"};
    settle(&a, 1);
    handler_commit(&(struct meta_record){.type = META_REMOVE_TOPIC, .remove_topic.topic_id = jobs.id});
    jobs = handler_topic("jobs", 1, NULL);
    settle(&a, 1);
    int32_t epoch = a.epoch;
    settle(&a, 1);
    assert_true(a.epoch == epoch && a.partition_count == 1 && state_epoch(&jobs, 0) > 0);
}

static void a_silent_member_is_removed_and_a_wrong_epoch_is_fenced(void **state)
{
    handler_topic("jobs", 2, NULL);
    struct member members[] = {{.id = "a", .topic = "jobs"}, {.id = "b", .topic = "jobs"}};
    settle(members, 2);
    assert_int_equal(beat(&(struct member){.id = "a", .epoch = members[0].epoch + 1}), KAFKA_ERROR_FENCED_MEMBER_EPOCH);
    assert_int_equal(beat(&(struct member){.id = "a", .epoch = 1}), KAFKA_ERROR_FENCED_MEMBER_EPOCH);
    for (int i = 0; i < 2; i++) {
        fixture_wait(25000);
        assert_int_equal(beat(&members[0]), KAFKA_ERROR_NONE);
    }
    assert_int_equal(members[0].partition_count, 2);
    assert_int_equal(beat(&members[1]), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
}

static void deleting_the_group_deletes_its_state(void **state)
{
    struct topic jobs = handler_topic("jobs", 2, NULL);
    struct member a = {.id = "a", .topic = "jobs"};
    settle(&a, 1);
    assert_int_equal(fixture_delete_group(), KAFKA_ERROR_NON_EMPTY_GROUP);
    assert_int_equal(state_epoch(&jobs, 0), 2);
    leave(&a);
    assert_string_equal(fixture_text(describe().group_state), "Empty");
    assert_int_equal(describe().assignment_epoch, describe().group_epoch);
    assert_int_equal(fixture_commit("", -1, &jobs, 0), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(fixture_delete_group(), KAFKA_ERROR_NONE);
    fixture_restart();
    assert_int_equal(describe().error_code, KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(state_epoch(&jobs, 0), -1);
    assert_int_equal(state_epoch(&jobs, 1), -1);
}

static void a_stop_during_the_initialization_is_made_up_for(void **state)
{
    handler_topic("jobs", 2, NULL);
    struct member a = {.id = "a", .topic = "jobs"};
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    fixture_restart();
    fixture_wait(30000);
    settle(&a, 1);
    assert_int_equal(a.partition_count, 2);
}

static void invalid_and_unauthorized_heartbeats_are_refused(void **state)
{
    struct topic jobs = handler_topic("jobs", 1, NULL);
    assert_int_equal(beat(&(struct member){.id = " ", .topic = "jobs"}), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(beat(&(struct member){.id = "0123456789012345678901234567890123456", .topic = "jobs"}),
                     KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(beat(&(struct member){.id = "a"}), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(beat(&(struct member){.id = "a", .epoch = -2}), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(beat(&(struct member){.id = "a", .epoch = 1}), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(fixture_commit("", -1, &jobs, 0), KAFKA_ERROR_NONE);
    assert_int_equal(beat(&(struct member){.id = "a", .topic = "jobs"}), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(fixture_delete_group(), KAFKA_ERROR_NONE);

    struct member a = {.id = "a", .topic = "jobs"};
    settle(&a, 1);
    fixture_deny(ACL_DESCRIBE, "jobs");
    assert_int_equal(beat(&(struct member){.id = "b", .topic = "jobs"}), KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(describe().error_code, KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(describe().members.count, 0);
    fixture_switch_off("share.version");
    assert_int_equal(beat(&a), KAFKA_ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(describe().error_code, KAFKA_ERROR_UNSUPPORTED_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        GROUP_TEST(a_partition_is_assigned_once_its_state_exists),
        GROUP_TEST(members_share_a_partition_and_keep_it_across_a_restart),
        GROUP_TEST(a_member_that_changes_its_subscription_loses_the_old_topic_at_once),
        GROUP_TEST(a_topic_that_is_created_again_gets_new_state),
        GROUP_TEST(a_silent_member_is_removed_and_a_wrong_epoch_is_fenced),
        GROUP_TEST(deleting_the_group_deletes_its_state),
        GROUP_TEST(a_stop_during_the_initialization_is_made_up_for),
        GROUP_TEST(invalid_and_unauthorized_heartbeats_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
