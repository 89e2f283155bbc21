/* Goal: requests to another broker's share coordinator do not wait for those of other groups, and a share group's lag
 * does not wait for a coordinator that is silent.
 * Method: a whole simulated broker, 1, whose state topic is led by broker 2, a script at the other end. */
#include "core/controller/controller.h"
#include "core/coordinator/shares.h"
#include "core/share/state_messages.h"
#include "net/http/status/share_progress.h"
#include "tests/support/share_test.h"
#include "tests/support/sim_far.h"

#include <stdio.h>

enum { FAR = 2, PARTITIONS = 4, WRITES_MAX = 200 };

static struct sim_far far;
static struct topic topic;
static struct share_request writes[WRITES_MAX];
static int write_count, done_count;
static bool holds_responses;

static struct control *control(void)
{
    return broker_control(handler.host.broker)->control;
}

/* It refuses the group "old", and says that the start offset of partition P is 2 + P, with one finished record. */
static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    const struct wire_api *api = wire_api_find(asked->api_key);
    int32_t count;
    struct share_request *items = share_message_parse(asked->arena, api->request, asked->request, &count);
    for (int32_t i = 0; i < count; i++) {
        if (slice_equal_string(items[i].key.group_id, "old"))
            items[i].error = KAFKA_ERROR_FENCED_STATE_EPOCH;
        items[i].start_offset = 2 + items[i].key.partition;
        items[i].complete_count = 1;
    }
    memcpy(response, share_message_build(asked->arena, api->response, items, count), api->response->root->size);
    far.holds = holds_responses;
    return true;
}

static void move_state_topic_to_far(void)
{
    const struct image *image = metadata_latest(control()->metadata);
    struct uuid state_topic = image_topic_by_name(image, SLICE_LITERAL(CONTROLLER_SHARE_TOPIC))->id;
    struct register_broker_record_broker_endpoint endpoint = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = 9092};
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = FAR;
    record.register_broker.broker_epoch = image->offset + 1;
    record.register_broker.fenced = false;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
    handler_commit(&record);
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = state_topic;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = FAR;
    record.partition_change.replicas.items = record.partition_change.isr.items = &(int32_t){FAR};
    record.partition_change.directories.items = &(struct uuid){0};
    record.partition_change.replicas.count = record.partition_change.isr.count = 1;
    record.partition_change.directories.count = 1;
    handler_commit(&record);
}

/* The group "g" has state in two partitions. */
static void create_group(void)
{
    struct slice group = SLICE_LITERAL("g");
    struct find_coordinator_response found;
    handler_ask(API_FIND_COORDINATOR, &(struct find_coordinator_request){.coordinator_keys = {&group, 1}}, &found);
    client_pause(&handler.client, 500);
    struct alter_share_group_offsets_request_partition partitions[] = {{.partition_index = 0}, {.partition_index = 1}};
    struct alter_share_group_offsets_request_topic named = {.topic_name = topic.name, .partitions = {partitions, 2}};
    struct alter_share_group_offsets_response response;
    handler_ask(API_ALTER_SHARE_GROUP_OFFSETS,
                &(struct alter_share_group_offsets_request){.group_id = group, .topics = {&named, 1}}, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
}

static int open_all(void **state)
{
    const char *const settings[] = {"share.coordinator.state.topic.num.partitions=1", "offsets.topic.num.partitions=1",
                                    "broker.session.timeout.ms=600000"};
    sim_broker_open(&handler.host, 1, settings, (int)COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    memset(&far, 0, offsetof(struct sim_far, connections));
    far.answer = far_answer;
    sim_far_open(&far, sim_broker_other_io(&handler.host), 9092);
    topic = handler_topic("t", PARTITIONS, NULL);
    create_group();
    move_state_topic_to_far();
    write_count = done_count = 0;
    holds_responses = true;
    return 0;
}

static int close_all(void **state)
{
    handler_close(state);
    sim_far_close(&far);
    assert_int_equal(done_count, write_count);
    return 0;
}

static void write_done(struct share_request *request)
{
    done_count++;
}

static void submit_write(const char *group, int32_t partition)
{
    struct share_request *request = &writes[write_count++];
    *request = (struct share_request){
        .done = write_done, .action = SHARE_WRITE, .key = {slice_from_string(group), topic.id, partition}};
    shares_submit(control()->shares, request);
}

static void pass(int ms)
{
    sim_node_wake(handler.host.node);
    client_pause(&handler.client, ms);
}

static void release_responses(void)
{
    holds_responses = false;
    sim_far_release(&far);
    pass(1000);
}

static void groups_write_at_the_same_time_and_each_gets_its_own_response(void **state)
{
    static const char *const groups[] = {"a", "old", "b"};
    for (int32_t partition = 0; partition < PARTITIONS; partition++) {
        for (size_t i = 0; i < COUNT_OF(groups); i++)
            submit_write(groups[i], partition);
        pass(100);
    }
    assert_int_equal(far.questions, 3);
    release_responses();
    assert_int_equal(far.questions, 6); /* the later writes of a group have shared one message */
    assert_int_equal(done_count, write_count);
    for (int i = 0; i < write_count; i++)
        assert_int_equal(writes[i].error, i % 3 == 1 ? KAFKA_ERROR_FENCED_STATE_EPOCH : KAFKA_ERROR_NONE);
}

static void submit_writes_of_many_groups(void)
{
    static char names[WRITES_MAX][8];
    for (int i = 0; i < WRITES_MAX; i++) {
        snprintf(names[i], sizeof names[i], "g%d", i);
        submit_write(names[i], 0);
    }
    pass(100);
    assert_int_equal(far.questions, 64);
}

static void all_writes_of_a_broken_connection_are_repeated(void **state)
{
    submit_writes_of_many_groups();
    sim_far_cut(&far);
    pass(100);
    release_responses();
    assert_int_equal(done_count, WRITES_MAX);
    for (int i = 0; i < write_count; i++)
        assert_int_equal(writes[i].error, KAFKA_ERROR_NONE);
}

static void the_broker_stops_with_writes_in_flight(void **state)
{
    submit_writes_of_many_groups();
}

static int refresh_count;

static void progress_done(struct share_progress *progress)
{
    refresh_count++;
}

static void start_offsets_are_unknown_until_the_latest_refresh_has_them(void **state)
{
    struct share_progress progress = {.done = progress_done};
    int count;
    for (int i = 0; i < 3; i++) {
        assert_true(share_progress_refresh(&progress, control(), io_mem(control()->shard->io)));
        pass(100);
    }
    const struct share_summary *summaries = share_progress_of(&progress, SLICE_LITERAL("g"), &count);
    assert_int_equal(count, 2);
    assert_int_equal(summaries[1].start_offset, -1);
    assert_false(share_progress_is_idle(&progress));
    release_responses();
    assert_int_equal(refresh_count, 1);
    assert_int_equal(summaries[1].start_offset, 3);
    assert_int_equal(summaries[1].finished_count, 1);
    assert_null(share_progress_of(&progress, SLICE_LITERAL("f"), &count));
    assert_null(share_progress_of(&progress, SLICE_LITERAL("h"), &count));
    share_progress_fini(&progress);
}

#define REMOTE_TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        REMOTE_TEST(groups_write_at_the_same_time_and_each_gets_its_own_response),
        REMOTE_TEST(all_writes_of_a_broken_connection_are_repeated),
        REMOTE_TEST(the_broker_stops_with_writes_in_flight),
        REMOTE_TEST(start_offsets_are_unknown_until_the_latest_refresh_has_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
