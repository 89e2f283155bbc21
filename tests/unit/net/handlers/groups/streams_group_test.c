/* Streams groups through their APIs. The application is a word count: subtopology 0 reads "lines" and writes "words",
 * and subtopology 1 reads "words" and keeps the changelog "counts". */
#include "core/coordinator/groups.h"
#include "core/group/streams/internal.h"
#include "tests/unit/net/handlers/groups/group_fixture.h"

struct application {
    struct slice source, sink;
    struct streams_key_value config;
    struct streams_topic_info repartition, changelog;
    struct streams_subtopology subtopologies[2];
    struct streams_group_heartbeat_request_topology topology;
};

struct member {
    bool holds_back; /* it does not report its tasks */
    struct streams_group_heartbeat_request request;
    struct streams_group_heartbeat_response response;
};

static struct application app;

static void word_count(void)
{
    app = (struct application){.source = SLICE_LITERAL("lines"),
                               .sink = SLICE_LITERAL("words"),
                               .config = {.key = SLICE_LITERAL("cleanup.policy"), .value = SLICE_LITERAL("compact")},
                               .repartition = {.name = SLICE_LITERAL("words")},
                               .changelog = {.name = SLICE_LITERAL("counts"), .topic_configs = {&app.config, 1}},
                               .subtopologies = {{.subtopology_id = SLICE_LITERAL("0"),
                                                  .source_topics = {&app.source, 1},
                                                  .repartition_sink_topics = {&app.sink, 1}},
                                                 {.subtopology_id = SLICE_LITERAL("1"),
                                                  .repartition_source_topics = {&app.repartition, 1},
                                                  .state_changelog_topics = {&app.changelog, 1}}},
                               .topology.subtopologies = {app.subtopologies, 2}};
}

static struct member joining(const char *id, const char *process)
{
    return (struct member){.request = {.group_id = fixture_group,
                                       .member_id = slice_from_string(id),
                                       .process_id = slice_from_string(process),
                                       .rebalance_timeout_ms = 10000,
                                       .endpoint_information_epoch = -1,
                                       .topology = &app.topology,
                                       .task_offsets.count = -1,
                                       .task_end_offsets.count = -1}};
}

static int16_t beat(struct member *member)
{
    struct streams_group_heartbeat_request request = member->request, *next = &member->request;
    const struct streams_group_heartbeat_response *response = &member->response;
    if (member->holds_back)
        request.active_tasks.count = request.standby_tasks.count = request.warmup_tasks.count = -1;
    handler_ask(API_STREAMS_GROUP_HEARTBEAT, &request, &member->response);
    if (response->error_code != KAFKA_ERROR_NONE)
        return response->error_code;
    next->topology = NULL;
    next->member_epoch = response->member_epoch;
    if (response->active_tasks.count >= 0) {
        memcpy(&next->active_tasks, &response->active_tasks, sizeof next->active_tasks);
        memcpy(&next->standby_tasks, &response->standby_tasks, sizeof next->standby_tasks);
        memcpy(&next->warmup_tasks, &response->warmup_tasks, sizeof next->warmup_tasks);
    }
    return KAFKA_ERROR_NONE;
}

static int16_t join(const char *id)
{
    struct member member = joining(id, "p");
    return beat(&member);
}

static const char *list_tasks(const struct streams_task_ids *lists, int32_t count)
{
    const char *text = "";
    for (int32_t i = 0; i < count; i++)
        for (int32_t p = 0; p < lists[i].partitions.count; p++)
            text = arena_printf(&handler.arena, "%s%s%.*s_%d", text, text[0] == '\0' ? "" : " ",
                                SLICE_ARG(lists[i].subtopology_id), lists[i].partitions.items[p]);
    return text;
}
#define ACTIVE(member)  list_tasks((member).request.active_tasks.items, (member).request.active_tasks.count)
#define STANDBY(member) list_tasks((member).request.standby_tasks.items, (member).request.standby_tasks.count)

/* The detail of that status in the member's last response; NULL: it had none. */
static const char *status(const struct member *member, enum streams_status code)
{
    for (int32_t i = 0; i < member->response.status.count; i++)
        if (member->response.status.items[i].status_code == code)
            return fixture_text(member->response.status.items[i].status_detail);
    return NULL;
}

static struct streams_group_describe_response_group describe(void)
{
    struct streams_group_describe_request request = {.group_ids = {&fixture_group, 1}};
    struct streams_group_describe_response response;
    handler_ask(API_STREAMS_GROUP_DESCRIBE, &request, &response);
    return response.groups.items[0];
}

static void settle(struct member *members, int count)
{
    for (int round = 0; round < 7; round++) {
        for (int i = 0; i < count; i++)
            assert_int_equal(beat(&members[i]), KAFKA_ERROR_NONE);
        fixture_wait(1100);
    }
    assert_string_equal(fixture_text(describe().group_state), "Stable");
}

static struct topic begin(int partition_count)
{
    word_count();
    return handler_topic("lines", partition_count, NULL);
}

static void internal_topics_are_created_and_tasks_come_after_the_initial_delay(void **state)
{
    struct topic lines = begin(2);
    struct member a = joining("a", "p");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_int_equal(a.response.member_epoch, 1);
    assert_non_null(status(&a, STREAMS_ASSIGNMENT_DELAYED));
    assert_string_equal(status(&a, STREAMS_MISSING_INTERNAL_TOPICS), "Internal topics are missing: counts, words");
    assert_string_equal(fixture_text(describe().group_state), "NotReady");
    const struct image_topic *counts =
        image_topic_by_name(broker_control(handler.host.broker)->image, app.changelog.name);
    assert_true(counts->partition_count == 2 && counts->config.cleanup_policy == CONFIG_CLEANUP_COMPACT);

    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_string_equal(fixture_text(describe().group_state), "Assigning");
    fixture_wait(3000);
    assert_string_equal(fixture_text(describe().group_state), "Reconciling");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_true(a.response.member_epoch == 3 && a.response.status.count == 0);
    assert_string_equal(ACTIVE(a), "0_0 0_1 1_0 1_1");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_int_equal(a.response.active_tasks.count, -1);
    assert_int_equal(describe().topology->subtopologies.items[1].state_changelog_topics.items[0].partitions, 2);

    fixture_add_partitions(&lines, 3);
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_string_equal(status(&a, STREAMS_INCORRECTLY_PARTITIONED_TOPICS),
                        "Existing topic words has different number of partitions: expected 3, found 2");
}

static void the_status_says_why_the_application_cannot_run(void **state)
{
    word_count();
    app.changelog.replication_factor = 3;
    struct member a = joining("a", "p");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_string_equal(status(&a, STREAMS_MISSING_SOURCE_TOPICS), "Source topics lines are missing.");
    handler_topic("lines", 1, NULL);
    fixture_deny(ACL_CREATE, "words");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_string_equal(status(&a, STREAMS_MISSING_INTERNAL_TOPICS),
                        "Internal topics are missing: counts, words; Unauthorized to CREATE on topics words.");
    fixture_deny(ACL_CREATE, "other");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_non_null(strstr(status(&a, STREAMS_MISSING_INTERNAL_TOPICS), "; Creation failed: counts ("));
}

static int16_t check_transactional_commit(const char *member, int32_t epoch, const struct topic *topic, int32_t index)
{
    struct group_offset item = {.topic = topic->name, .partition = index};
    struct group_commit commit = {
        .member_id = slice_from_string(member), .generation = epoch, .transactional = true, .items = &item, .count = 1};
    struct group_machine *machine;
    assert_int_equal(groups_enter(broker_control(handler.host.broker)->control->groups, fixture_group, &machine),
                     KAFKA_ERROR_NONE);
    int16_t error =
        streams_group_type.check_commit(modern_find(machine, GROUP_TYPE_STREAMS, fixture_group), &commit, 6);
    groups_leave(machine);
    return error;
}

static void a_task_moves_only_after_its_owner_has_given_it_up(void **state)
{
    struct topic lines = begin(2);
    struct member members[] = {joining("a", "p"), joining("b", "q")}, *a = &members[0], *b = &members[1];
    settle(a, 1);
    int32_t old_epoch = a->request.member_epoch;
    a->holds_back = true;
    for (int i = 0; i < 2; i++)
        assert_true(beat(b) == KAFKA_ERROR_NONE && beat(a) == KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(*a), "0_0 1_0");
    assert_string_equal(ACTIVE(*b), "");
    assert_int_equal(a->request.member_epoch, old_epoch);
    assert_int_equal(fixture_commit("a", old_epoch, &lines, 1), KAFKA_ERROR_NONE);
    fixture_restart();
    a->holds_back = false;
    settle(members, 2);
    assert_string_equal(ACTIVE(*b), "0_1 1_1");

    assert_int_equal(fixture_commit("a", old_epoch, &lines, 0), KAFKA_ERROR_NONE);
    assert_int_equal(fixture_commit("a", old_epoch, &lines, 1), KAFKA_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(fixture_commit("b", old_epoch, &lines, 1), KAFKA_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(fixture_commit("a", old_epoch + 9, &lines, 0), KAFKA_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(fixture_commit("", -1, &lines, 0), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(check_transactional_commit("a", old_epoch, &lines, 0), KAFKA_ERROR_NONE);
    assert_int_equal(check_transactional_commit("a", old_epoch, &lines, 1), KAFKA_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(check_transactional_commit("a", old_epoch + 9, &lines, 0), KAFKA_ERROR_STALE_MEMBER_EPOCH);

    struct member behind = *a;
    behind.request.member_epoch = old_epoch;
    behind.holds_back = true;
    assert_int_equal(beat(&behind), KAFKA_ERROR_FENCED_MEMBER_EPOCH);
    behind.holds_back = false;
    assert_int_equal(beat(&behind), KAFKA_ERROR_NONE);
}

static void a_member_that_keeps_revoked_tasks_is_fenced(void **state)
{
    begin(2);
    struct member a = joining("a", "p"), b = joining("b", "q");
    settle(&a, 1);
    a.holds_back = true;
    assert_true(beat(&b) == KAFKA_ERROR_NONE && beat(&a) == KAFKA_ERROR_NONE);
    fixture_wait(10100);
    assert_int_equal(beat(&a), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
    settle(&b, 1);
    assert_string_equal(ACTIVE(b), "0_0 0_1 1_0 1_1");
}

static void a_member_that_has_missed_a_response_is_told_its_tasks_again(void **state)
{
    begin(2);
    struct member a = joining("a", "p"), b = joining("b", "q");
    settle(&a, 1);
    struct member lost = a;
    assert_true(beat(&b) == KAFKA_ERROR_NONE && beat(&lost) == KAFKA_ERROR_NONE && beat(&a) == KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(a), "0_0 1_0");
}

static void standbys_are_on_another_process_and_endpoints_list_their_partitions(void **state)
{
    begin(2);
    struct streams_endpoint endpoints[] = {{.host = SLICE_LITERAL("p"), .port = 1},
                                           {.host = SLICE_LITERAL("q"), .port = 1}};
    struct member members[] = {joining("a", "p"), joining("b", "p"), joining("c", "q")};
    for (int i = 0; i < 3; i++)
        members[i].request.user_endpoint = &endpoints[i / 2];
    share_test_configure("streams.num.standby.replicas", "1");
    settle(members, 2);
    assert_string_equal(STANDBY(members[0]), "");
    settle(members, 3);
    const struct streams_group_heartbeat_response *response = &members[2].response;
    assert_int_equal(response->partitions_by_user_endpoint.count, 2);
    int active_count = 0, standby_count = 0;
    for (int i = 0; i < 2; i++) {
        const struct streams_group_heartbeat_response_endpoint_to_partitions *entry =
            &response->partitions_by_user_endpoint.items[i];
        for (int32_t t = 0; t < entry->active_partitions.count; t++)
            active_count += entry->active_partitions.items[t].partitions.count;
        for (int32_t t = 0; t < entry->standby_partitions.count; t++)
            standby_count += entry->standby_partitions.items[t].partitions.count;
    }
    assert_true(active_count == 4 && standby_count == 2);
    members[2].request.endpoint_information_epoch = response->endpoint_information_epoch;
    assert_int_equal(beat(&members[2]), KAFKA_ERROR_NONE);
    assert_int_equal(response->partitions_by_user_endpoint.count, -1);
    assert_int_equal(join("d"), KAFKA_ERROR_GROUP_MAX_SIZE_REACHED);
}

static void a_shutdown_is_told_to_all_until_the_group_is_empty(void **state)
{
    begin(1);
    struct member members[] = {joining("a", "p"), joining("b", "q")};
    settle(members, 2);
    members[0].request.member_epoch = -1;
    members[0].request.shutdown_application = true;
    assert_true(beat(&members[0]) == KAFKA_ERROR_NONE && beat(&members[1]) == KAFKA_ERROR_NONE);
    assert_non_null(status(&members[1], STREAMS_SHUTDOWN_APPLICATION));
    assert_int_equal(fixture_delete_group(), KAFKA_ERROR_NON_EMPTY_GROUP);
    members[1].request.member_epoch = -1;
    assert_int_equal(beat(&members[1]), KAFKA_ERROR_NONE);

    struct member c = joining("c", "p");
    assert_int_equal(beat(&c), KAFKA_ERROR_NONE);
    assert_null(status(&c, STREAMS_SHUTDOWN_APPLICATION));
    c.request.member_epoch = -1;
    assert_int_equal(beat(&c), KAFKA_ERROR_NONE);
    assert_int_equal(fixture_delete_group(), KAFKA_ERROR_NONE);
    fixture_wait(4000); /* past the initial delay of the deleted group */
    fixture_restart();
    assert_int_equal(describe().error_code, KAFKA_ERROR_GROUP_ID_NOT_FOUND);
}

static void the_topology_cannot_change_but_an_older_one_may_join(void **state)
{
    begin(1);
    app.topology.epoch = 2;
    assert_int_equal(join("a"), KAFKA_ERROR_NONE);
    struct streams_subtopology first = app.subtopologies[0];
    app.subtopologies[0] = app.subtopologies[1];
    app.subtopologies[1] = first;
    assert_int_equal(join("a"), KAFKA_ERROR_NONE);
    app.changelog.name = SLICE_LITERAL("sums");
    assert_int_equal(join("b"), KAFKA_ERROR_INVALID_REQUEST);
    app.topology.epoch = 1;
    struct member b = joining("b", "p");
    assert_int_equal(beat(&b), KAFKA_ERROR_NONE);
    assert_non_null(status(&b, STREAMS_STALE_TOPOLOGY));
}

static void an_invalid_topology_creates_no_group(void **state)
{
    begin(1);
    int16_t index = 1;
    struct streams_copartition_group beyond = {.source_topics = {&index, 1}};
    for (int flaw = 0; flaw < 8; flaw++) {
        word_count();
        app.source = flaw == 0 ? SLICE_LITERAL("__consumer_offsets") : flaw == 1 ? SLICE_LITERAL("a b") : app.source;
        app.changelog.partitions = flaw == 2;
        app.subtopologies[0].repartition_sink_topics.count -= flaw == 3;
        app.subtopologies[0].source_topics.count -= flaw == 4;
        app.subtopologies[1].subtopology_id = flaw == 5 ? SLICE_LITERAL("0") : SLICE_LITERAL("1");
        app.subtopologies[0].copartition_groups.items = &beyond;
        app.subtopologies[0].copartition_groups.count = flaw == 6;
        app.repartition.partitions = -(flaw == 7);
        assert_int_equal(join("a"), KAFKA_ERROR_STREAMS_INVALID_TOPOLOGY);
    }
    assert_int_equal(describe().error_code, KAFKA_ERROR_GROUP_ID_NOT_FOUND);
}

static void copartitioned_topics_must_have_equally_many_partitions(void **state)
{
    begin(2);
    handler_topic("left", 3, NULL);
    struct topic right = handler_topic("right", 2, NULL);
    struct slice joined[] = {SLICE_LITERAL("left"), SLICE_LITERAL("right")};
    int16_t indexes[] = {0, 1};
    struct streams_copartition_group group = {.source_topics = {indexes, 2}, .repartition_source_topics = {indexes, 1}};
    app.subtopologies[1].source_topics.items = joined;
    app.subtopologies[1].source_topics.count = 2;
    app.subtopologies[1].copartition_groups.items = &group;
    app.subtopologies[1].copartition_groups.count = 1;
    struct member a = joining("a", "p");
    assert_int_equal(beat(&a), KAFKA_ERROR_NONE);
    assert_non_null(status(&a, STREAMS_INCORRECTLY_PARTITIONED_TOPICS));
    fixture_add_partitions(&right, 3);
    settle(&a, 1);
    assert_string_equal(ACTIVE(a), "0_0 0_1 1_0 1_1 1_2");
    assert_int_equal(describe().topology->subtopologies.items[1].repartition_source_topics.items[0].partitions, 3);
}

static void invalid_and_unauthorized_heartbeats_are_refused(void **state)
{
    struct topic lines = begin(1);
    assert_int_equal(fixture_commit("", -1, &lines, 0), KAFKA_ERROR_NONE); /* an empty classic group gives way */
    struct member a = joining("a", "p");
    settle(&a, 1);
    int32_t beyond = 1;
    struct streams_task_ids unknown = {.subtopology_id = SLICE_LITERAL("0"), .partitions = {&beyond, 1}};
    for (int flaw = 0; flaw < 6; flaw++) {
        struct member wrong = a;
        wrong.request.instance_id = flaw == 0 ? SLICE_LITERAL(" ") : SLICE_NULL;
        wrong.request.topology = flaw == 1 ? &app.topology : NULL;
        wrong.request.standby_tasks.count = flaw == 2 ? -1 : 0;
        wrong.request.member_epoch = flaw == 3 ? 0 : flaw == 4 ? -2 : a.request.member_epoch;
        if (flaw == 5) {
            wrong.request.active_tasks.items = &unknown;
            wrong.request.active_tasks.count = 1;
        }
        assert_int_equal(beat(&wrong), KAFKA_ERROR_INVALID_REQUEST);
    }
    fixture_deny(ACL_READ, "g");
    assert_int_equal(beat(&a), KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED);
    assert_int_equal(a.response.active_tasks.count, -1);
    fixture_deny(ACL_DESCRIBE, "counts");
    assert_int_equal(join("b"), KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(describe().error_code, KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_null(describe().topology);
    fixture_switch_off("streams.version");
    assert_int_equal(beat(&a), KAFKA_ERROR_UNSUPPORTED_VERSION);
}

static struct member joining_static(const char *id, const char *process)
{
    struct member member = joining(id, process);
    member.request.instance_id = SLICE_LITERAL("pod");
    return member;
}

static int16_t leave(struct member member, int32_t epoch)
{
    member.request.member_epoch = epoch;
    return beat(&member);
}

static void a_static_member_returns_to_its_tasks_without_a_rebalance(void **state)
{
    struct topic lines = begin(3);
    struct member members[] = {joining_static("a", "p"), joining("b", "q"), joining("c", "r")}; /* the group is full */
    struct member next = joining_static("d", "p"), moved = joining_static("e", "s");
    settle(members, 1);
    settle(members, 3);
    int32_t epoch = describe().group_epoch;
    assert_int_equal(beat(&next), KAFKA_ERROR_UNRELEASED_INSTANCE_ID);
    assert_int_equal(leave(members[0], -2), KAFKA_ERROR_NONE);
    fixture_restart();
    next.request.user_endpoint = &(struct streams_endpoint){.host = SLICE_LITERAL("elsewhere")};
    assert_int_equal(beat(&next), KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(next), ACTIVE(members[0]));
    assert_int_equal(describe().group_epoch, epoch);
    assert_int_equal(fixture_commit("d", 0, &lines, 0), KAFKA_ERROR_NONE);
    assert_int_equal(beat(&members[0]), KAFKA_ERROR_FENCED_INSTANCE_ID);
    assert_int_equal(leave(members[0], -1), KAFKA_ERROR_FENCED_INSTANCE_ID);

    assert_true(leave(next, -2) == KAFKA_ERROR_NONE && beat(&moved) == KAFKA_ERROR_NONE);
    assert_int_equal(describe().group_epoch, epoch + 1);
}

static void a_static_member_that_does_not_return_loses_its_tasks_with_its_session(void **state)
{
    begin(2);
    struct member a = joining_static("a", "p"), b = joining("b", "q");
    settle(&a, 1);
    assert_true(beat(&b) == KAFKA_ERROR_NONE && beat(&a) == KAFKA_ERROR_NONE && leave(a, -2) == KAFKA_ERROR_NONE);
    fixture_wait(30000); /* past the rebalance timeout for the tasks that it was revoking */
    assert_int_equal(beat(&b), KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(b), "0_1 1_1");
    fixture_wait(16000);
    settle(&b, 1);
    assert_string_equal(ACTIVE(b), "0_0 0_1 1_0 1_1");
    assert_int_equal(beat(&a), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
}

static void a_task_goes_to_the_member_that_reports_the_highest_offset(void **state)
{
    begin(1);
    struct member members[] = {joining("a", "p"), joining("b", "q"), joining("c", "r")};
    struct streams_task_offset offsets[3];
    for (int best = 0; best < 3; best++) {
        struct member joined[3];
        for (int i = 0; i < 3; i++) {
            offsets[i] =
                (struct streams_task_offset){.subtopology_id = SLICE_LITERAL("1"), .offset = i == best ? 9 : 5};
            joined[i] = members[i];
            joined[i].request.task_offsets.items = &offsets[i];
            joined[i].request.task_offsets.count = 1;
            assert_int_equal(beat(&joined[i]), KAFKA_ERROR_NONE);
            joined[i].request.task_offsets.count = -1;
        }
        settle(joined, 3);
        assert_string_equal(ACTIVE(joined[best]), "1_0");
        assert_int_equal(describe().members.items[best].task_offsets.items[0].offset, 9);
        joined[0].request.task_offsets.count = 2;
        assert_int_equal(beat(&joined[0]), KAFKA_ERROR_INVALID_REQUEST);
        for (int i = 0; i < 3; i++)
            assert_int_equal(leave(joined[i], -1), KAFKA_ERROR_NONE);
        assert_int_equal(describe().assignment_epoch, describe().group_epoch);
    }
}

static void a_task_changes_between_active_and_standby_in_one_response(void **state)
{
    begin(2);
    struct member members[] = {joining("a", "p"), joining("b", "q")}, *a = &members[0], *b = &members[1];
    share_test_configure("streams.num.standby.replicas", "1");
    settle(a, 1);
    assert_true(beat(b) == KAFKA_ERROR_NONE && beat(a) == KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(*a), "0_0 1_0");
    assert_string_equal(STANDBY(*a), "1_1");
    settle(members, 2);
    assert_true(leave(*b, -1) == KAFKA_ERROR_NONE && beat(a) == KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(*a), "0_0 0_1 1_0 1_1");
    assert_string_equal(STANDBY(*a), "");
}

static void members_are_told_the_settings_and_the_tags_that_they_lack(void **state)
{
    begin(1);
    struct member a = joining("a", "p");
    a.request.client_tags.items = &(struct streams_key_value){.key = SLICE_LITERAL("row")};
    a.request.client_tags.count = 1;
    settle(&a, 1);
    assert_true(a.response.acceptable_recovery_lag == 10000 && a.response.task_offset_interval_ms == 60000);
    int32_t epoch = describe().group_epoch;
    share_test_configure("streams.rack.aware.assignment.tags", "zone, row ,room");
    share_test_configure("streams.acceptable.recovery.lag", "7");
    settle(&a, 1);
    assert_int_equal(a.response.acceptable_recovery_lag, 7);
    assert_non_null(strstr(status(&a, STREAMS_MISSING_CLIENT_TAGS), ": zone,room"));
    assert_int_equal(describe().group_epoch, epoch + 1);
}

static struct group_machine *enter(void)
{
    struct group_machine *machine;
    assert_int_equal(groups_enter(broker_control(handler.host.broker)->control->groups, fixture_group, &machine),
                     KAFKA_ERROR_NONE);
    return machine;
}

/* Writes a record that only Apache Kafka would, and loads the group again. */
static void inherit(enum modern_kind kind, struct slice name, const struct wire_schema *schema, const void *value)
{
    struct group_machine *machine = enter();
    struct modern_group *group;
    assert_int_equal(modern_begin(machine, GROUP_TYPE_STREAMS, fixture_group, &group), KAFKA_ERROR_NONE);
    assert_true(modern_put(group, kind, name, schema, value));
    modern_end(machine, NULL, KAFKA_ERROR_NONE);
    groups_leave(machine);
    struct member stranger = joining("stranger", "p");
    stranger.request.topology = NULL;
    assert_int_equal(leave(stranger, -1), KAFKA_ERROR_UNKNOWN_MEMBER_ID); /* the response waits for the write */
    fixture_restart();
}

static struct streams_group_metadata_value stored_metadata(void)
{
    struct group_machine *machine = enter();
    struct streams_group_metadata_value value;
    modern_read_copy(modern_find(machine, GROUP_TYPE_STREAMS, fixture_group), STREAMS_RECORD_GROUP, SLICE_NULL,
                     &streams_group_metadata_value_schema, &handler.arena, &value);
    groups_leave(machine);
    return value;
}

static void topology_descriptions_are_refused_but_kafkas_epochs_of_them_are_kept(void **state)
{
    begin(1);
    struct member a = joining("a", "p");
    settle(&a, 1);
    struct streams_description_update_request request = {.group_id = fixture_group, .member_id = a.request.member_id};
    struct streams_description_update_response response;
    handler_ask(API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, &request, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_UNSUPPORTED_VERSION);

    struct streams_group_metadata_value before = stored_metadata();
    assert_true(before.stored_description_topology_epoch == -1 && before.failed_description_topology_epoch == -1);
    before.stored_description_topology_epoch = -2;
    before.failed_description_topology_epoch = 0;
    inherit(STREAMS_RECORD_GROUP, SLICE_NULL, &streams_group_metadata_value_schema, &before);
    assert_true(join("b") == KAFKA_ERROR_NONE && leave(a, -1) == KAFKA_ERROR_NONE);
    struct streams_group_metadata_value after = stored_metadata();
    assert_int_equal(after.epoch, before.epoch + 2);
    assert_true(after.stored_description_topology_epoch == -2 && after.failed_description_topology_epoch == 0);
}

static void a_warm_up_task_from_the_log_runs_until_the_active_task_is_free(void **state)
{
    begin(1);
    struct member a = joining("a", "p"), b = joining("b", "q");
    settle(&a, 1);
    assert_int_equal(beat(&b), KAFKA_ERROR_NONE);
    struct streams_assigned_tasks task = {.subtopology_id = SLICE_LITERAL("1"), .partitions = {&(int32_t){0}, 1}};
    struct streams_group_current_member_assignment_value current = {
        .member_epoch = b.request.member_epoch, .state = STREAMS_UNRELEASED_TASKS, .warmup_tasks = {&task, 1}};
    inherit(STREAMS_RECORD_CURRENT, b.request.member_id, &streams_group_current_member_assignment_value_schema,
            &current);
    for (int i = 0; i < 2; i++) {
        assert_true(beat(&b) == KAFKA_ERROR_NONE && beat(&a) == KAFKA_ERROR_NONE);
        assert_true(b.request.warmup_tasks.count == 1 && b.request.active_tasks.count == 0);
    }
    assert_int_equal(beat(&b), KAFKA_ERROR_NONE);
    assert_string_equal(ACTIVE(b), "1_0");
    assert_int_equal(b.request.warmup_tasks.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        GROUP_TEST(internal_topics_are_created_and_tasks_come_after_the_initial_delay),
        GROUP_TEST(the_status_says_why_the_application_cannot_run),
        GROUP_TEST(a_task_moves_only_after_its_owner_has_given_it_up),
        GROUP_TEST(a_member_that_keeps_revoked_tasks_is_fenced),
        GROUP_TEST(a_member_that_has_missed_a_response_is_told_its_tasks_again),
        GROUP_TEST(standbys_are_on_another_process_and_endpoints_list_their_partitions),
        GROUP_TEST(a_shutdown_is_told_to_all_until_the_group_is_empty),
        GROUP_TEST(the_topology_cannot_change_but_an_older_one_may_join),
        GROUP_TEST(an_invalid_topology_creates_no_group),
        GROUP_TEST(copartitioned_topics_must_have_equally_many_partitions),
        GROUP_TEST(invalid_and_unauthorized_heartbeats_are_refused),
        GROUP_TEST(a_static_member_returns_to_its_tasks_without_a_rebalance),
        GROUP_TEST(a_static_member_that_does_not_return_loses_its_tasks_with_its_session),
        GROUP_TEST(a_task_goes_to_the_member_that_reports_the_highest_offset),
        GROUP_TEST(a_task_changes_between_active_and_standby_in_one_response),
        GROUP_TEST(members_are_told_the_settings_and_the_tags_that_they_lack),
        GROUP_TEST(topology_descriptions_are_refused_but_kafkas_epochs_of_them_are_kept),
        GROUP_TEST(a_warm_up_task_from_the_log_runs_until_the_active_task_is_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
