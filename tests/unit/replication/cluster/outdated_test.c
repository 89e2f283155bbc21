/* Goal: a broker that may have been replaced returns nothing that its successor would contradict, and it repeats the
 * reports that the controller has refused.
 * Method: a whole simulated broker, 1, that is its own controller. Broker 2 is registered, and never fetches. */
#include "core/controller/controller.h"
#include "core/coordinator/shares.h"
#include "net/broker/control.h"
#include "tests/support/share_test.h"
#include "tests/support/sim_far.h"

enum { OWN = 1, FAR = 2, ABSENT = 3, MS = 1000000 };

static struct sim_far far;
static struct topic topic;
static int memory_warnings, leadership_lines;
static int32_t replica_count; /* no follower ever fetches */

static struct control *control(void)
{
    return broker_control(handler.host.broker)->control;
}

static const struct image *image(void)
{
    return metadata_latest(control()->metadata);
}

static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    return false;
}

static void read_line(const struct sim *of, int node, const char *line, size_t length)
{
    memory_warnings += memmem(line, length, "out of memory", strlen("out of memory")) != NULL;
    leadership_lines += memmem(line, length, "could not confirm", strlen("could not confirm")) != NULL;
}

static void register_far(void)
{
    struct register_broker_record_broker_endpoint endpoint = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = 9092};
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = FAR;
    record.register_broker.broker_epoch = image()->offset + 1;
    record.register_broker.fenced = false;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
    handler_commit(&record);
    client_pause(&handler.client, 500); /* heartbeats begin */
}

/* Partition 0 gets replica_count in-sync replicas. */
static void replicate_in(const char *name, int32_t leader, struct uuid own_directory)
{
    int32_t replicas[] = {OWN, FAR, ABSENT};
    struct uuid directories[] = {own_directory, {{0}}, {{0}}};
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = image_topic_by_name(image(), slice_from_string(name))->id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = leader;
    record.partition_change.replicas.items = record.partition_change.isr.items = replicas;
    record.partition_change.directories.items = directories;
    record.partition_change.replicas.count = record.partition_change.isr.count = replica_count;
    record.partition_change.directories.count = replica_count;
    handler_commit(&record);
}

static void replicate(const char *name, int32_t leader)
{
    replicate_in(name, leader, log_dirs_id(handler.host.broker->dirs, 0));
}

static int open_with(const char *session_setting)
{
    const char *const settings[] = {"share.coordinator.state.topic.num.partitions=1",
                                    "offsets.topic.num.partitions=1",
                                    "broker.session.timeout.ms=600000",
                                    "ringmain.replica.stall.time.max.ms=0",
                                    "metadata.max.idle.interval.ms=0",
                                    session_setting};
    replica_count = 3;
    memory_warnings = leadership_lines = 0;
    sim_broker_print = read_line;
    sim_broker_open(&handler.host, 1, settings, (int)COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    far = (struct sim_far){.answer = far_answer};
    sim_far_open(&far, sim_broker_other_io(&handler.host), 9092);
    topic = handler_topic("t", 1, NULL);
    share_test_produce(&topic, 0, 2, NULL);
    return 0;
}

static int open_all(void **state)
{
    return open_with("ringmain.session.timeout.ms=-1");
}

static int open_with_short_session(void **state)
{
    return open_with("ringmain.session.timeout.ms=2000");
}

static int close_all(void **state)
{
    int result = handler_close(state);
    sim_far_close(&far);
    return result;
}

/* ---- responses --------------------------------------------------------------------------------------------------- */

static void an_unconfirmed_coordinator_does_not_blame_memory(void **state)
{
    struct offset_fetch_request_offset_fetch_request_group group = {
        .group_id = SLICE_LITERAL("g"), .member_epoch = -1, .topics.count = -1};
    struct offset_fetch_request request = {.groups = {&group, 1}, .require_stable = true};
    struct offset_fetch_response response;
    struct find_coordinator_response found;
    handler_ask(API_FIND_COORDINATOR, &(struct find_coordinator_request){.coordinator_keys = {&group.group_id, 1}},
                &found);
    register_far();
    replicate(CONTROLLER_GROUP_TOPIC, OWN);
    assert_int_equal(handler_try(API_OFFSET_FETCH, &request, &response), ERR_CLOSED);
    assert_int_equal(memory_warnings, 0);
    assert_int_equal(leadership_lines, 1);
}

static void only_a_confirmed_leader_says_that_an_offset_is_beyond_the_log(void **state)
{
    register_far();
    assert_int_equal(handler_fetch(&topic, 0, 3, 0)->error_code, KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    replicate("t", OWN);
    assert_int_equal(handler_fetch(&topic, 0, 3, 0)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(handler_fetch(&topic, 0, 0, 0)->error_code, KAFKA_ERROR_NONE);
}

/* Kafka responds at once, and the follower stays in the ISR for many seconds. */
static void a_silent_follower_delays_a_leadership_check_only_briefly_unless_the_leader_was_paused(void **state)
{
    replica_count = 2;
    register_far();
    replicate("t", OWN);
    int64_t begin_ns = sim_now_ns(handler.host.sim);
    assert_int_equal(handler_fetch(&topic, 0, 3, 0)->error_code, KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    assert_in_range((sim_now_ns(handler.host.sim) - begin_ns) / MS, 500, 700);
    sim_node_stall(handler.host.node, 1000 * (int64_t)MS);
    assert_int_equal(handler_fetch(&topic, 0, 3, 0)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_follower_says_so_only_to_a_consumer_that_knows_the_leader_epoch(void **state)
{
    struct fetch_request request;
    struct fetch_response response;
    register_far();
    replicate("t", FAR);
    assert_int_equal(handler_fetch(&topic, 0, 3, 0)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    handler_fetch_request(&topic, 0, 3, 0, &request);
    request.topics.items[0].partitions.items[0].current_leader_epoch =
        image_topic_by_id(image(), topic.id)->partitions[0].leader_epoch;
    handler_ask(API_FETCH, &request, &response);
    assert_int_equal(response.responses.items[0].partitions.items[0].error_code, KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
}

/* How long ListOffsets takes to return the end offset. */
static int64_t list_end_ms(void)
{
    struct list_offsets_request_list_offsets_partition latest = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_list_offsets_topic of = {.name = topic.name, .partitions = {&latest, 1}};
    struct list_offsets_response response;
    int64_t begin_ns = sim_now_ns(handler.host.sim);
    handler_ask(API_LIST_OFFSETS, &(struct list_offsets_request){.replica_id = -1, .topics = {&of, 1}}, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].offset, 2);
    return (sim_now_ns(handler.host.sim) - begin_ns) / MS;
}

static void the_end_offset_waits_for_the_followers_only_after_a_pause(void **state)
{
    register_far();
    replicate("t", OWN);
    assert_in_range(list_end_ms(), 0, 100);
    sim_node_stall(handler.host.node, 1000 * (int64_t)MS);
    assert_in_range(list_end_ms(), 2000, 2100); /* the pause, and the time limit of the check */
    client_pause(&handler.client, 1500);
    assert_in_range(list_end_ms(), 0, 100);
}

static int64_t produce_ms(void)
{
    int64_t begin_ns = sim_now_ns(handler.host.sim);
    assert_int_equal(handler_produce(&topic, 0, handler_text("v"), 1)->error_code, KAFKA_ERROR_NONE);
    return (sim_now_ns(handler.host.sim) - begin_ns) / MS;
}

static void acks_1_waits_for_the_followers_only_after_a_pause(void **state)
{
    register_far();
    replicate("t", OWN);
    assert_in_range(produce_ms(), 0, 40);
    sim_node_stall(handler.host.node, 1000 * (int64_t)MS);
    assert_in_range(produce_ms(), 3000, 3100); /* the pause, and the time in which an image would name a successor */
    assert_in_range(produce_ms(), 0, 40);
}

static void without_a_short_session_acks_1_does_not_wait_after_a_pause(void **state)
{
    register_far();
    replicate("t", OWN);
    sim_node_stall(handler.host.node, 1000 * (int64_t)MS);
    assert_in_range(produce_ms(), 1000, 1040);
}

static void a_gap_holds_acks_1_only_while_kafka_would_not_have_fenced_the_broker(void **state)
{
    const struct liveness *liveness = &control()->member.liveness;
    struct broker_config config = {.broker_session_timeout_ms = 9000};
    register_far();
    int64_t now_ns = io_now_ns(control()->shard->io);
    assert_true(liveness_may_be_fenced_early(liveness, &config, now_ns + 9000 * (int64_t)MS));
    assert_false(liveness_may_be_fenced_early(liveness, &config, now_ns + 10000 * (int64_t)MS));
    config.broker_session_timeout_ms = 2000;
    assert_false(liveness_may_be_fenced_early(liveness, &config, now_ns + 1000 * (int64_t)MS));
}

static void after_a_pause_a_leader_acquires_no_records_until_it_is_confirmed(void **state)
{
    static struct share_test_member member;
    share_test_initialize(&topic, 0, 1, 0);
    share_test_join(&member, "a", &topic, 1);
    register_far();
    replicate("t", OWN);
    sim_node_stall(handler.host.node, 1000 * (int64_t)MS);
    assert_string_equal(share_test_fetch(&member), "NOT_LEADER_OR_FOLLOWER");
    client_pause(&handler.client, 2000);
    assert_string_equal(share_test_fetch(&member), "0-1/1");
}

static int share_reads_done;

static void share_read_done(struct share_request *request)
{
    share_reads_done++;
}

static void only_a_confirmed_share_coordinator_says_that_a_partition_is_not_initialized(void **state)
{
    static struct share_request read;
    read = (struct share_request){.done = share_read_done, .action = SHARE_READ, .key = {SLICE_LITERAL("h"), topic.id}};
    share_test_initialize(&topic, 0, 1, 0); /* of another group */
    register_far();
    replicate(CONTROLLER_SHARE_TOPIC, OWN);
    shares_submit(control()->shares, &read);
    sim_node_wake(handler.host.node);
    client_pause(&handler.client, 500);
    assert_int_equal(share_reads_done, 0);
    client_pause(&handler.client, 60000); /* broker 2 leaves the ISR */
    assert_int_equal(share_reads_done, 1);
    assert_int_equal(read.error, KAFKA_ERROR_INVALID_REQUEST);
}

/* ---- reports to the controller ----------------------------------------------------------------------------------- */

static bool directory_is_recorded(void)
{
    return uuid_equal(controller_directory_of(&image_topic_by_id(image(), topic.id)->partitions[0], OWN),
                      log_dirs_id(handler.host.broker->dirs, 0));
}

static void a_refused_directory_assignment_is_repeated_without_a_metadata_change(void **state)
{
    register_far();
    control()->member.lifecycle.epoch++; /* STALE_BROKER_EPOCH */
    replicate_in("t", FAR, (struct uuid){{7}});
    client_pause(&handler.client, 100);
    assert_false(directory_is_recorded());
    control()->member.lifecycle.epoch--;
    client_pause(&handler.client, 1500);
    assert_true(directory_is_recorded());
}

static void a_broker_notices_that_another_process_has_its_node_id(void **state)
{
    struct lifecycle *lifecycle = &control()->member.lifecycle;
    register_far();
    lifecycle->epoch--; /* the registration in the metadata is a later one */
    client_pause(&handler.client, 1000);
    assert_int_equal(lifecycle->state, LIFECYCLE_REPLACED);
}

static void a_broker_with_a_stale_epoch_does_not_wait_for_a_controlled_shutdown(void **state)
{
    struct lifecycle *lifecycle = &control()->member.lifecycle;
    register_far();
    lifecycle->epoch++;
    assert_true(lifecycle_leave(lifecycle, NULL));
    client_pause(&handler.client, 1000);
    assert_int_equal(lifecycle->state, LIFECYCLE_LEFT);
}

static void a_broker_is_not_isolated_by_its_controlled_shutdown(void **state)
{
    struct cluster_member *member = &control()->member;
    register_far();
    replicate("t", FAR);
    assert_true(lifecycle_leave(&member->lifecycle, NULL));
    client_pause(&handler.client, 1000);
    assert_int_equal(member->lifecycle.state, LIFECYCLE_LEFT);
    assert_false(liveness_is_isolated(&member->liveness));
}

static const struct controller_api *find_no_api(int16_t api_key)
{
    return NULL;
}

static void a_failed_controller_registration_is_repeated_without_a_metadata_change(void **state)
{
    static const struct controller_registration_request request = {.controller_id = OWN, .incarnation_id = {{9}}};
    struct cluster_member *member = &control()->member;
    const struct controller_api *(*find_api)(int16_t api_key) = member->channel.find_api;
    member->channel.find_api = find_no_api;
    member->registrar.request = &request;
    handler_topic("u", 1, NULL);
    client_pause(&handler.client, 100);
    assert_int_equal(image()->controller_count, 0);
    member->channel.find_api = find_api;
    client_pause(&handler.client, 1500);
    assert_int_equal(image()->controller_count, 1);
}

int main(void)
{
#define TEST(test)       cmocka_unit_test_setup_teardown(test, open_all, close_all)
#define SHORT_TEST(test) cmocka_unit_test_setup_teardown(test, open_with_short_session, close_all)
    const struct CMUnitTest tests[] = {
        TEST(an_unconfirmed_coordinator_does_not_blame_memory),
        TEST(only_a_confirmed_leader_says_that_an_offset_is_beyond_the_log),
        TEST(a_follower_says_so_only_to_a_consumer_that_knows_the_leader_epoch),
        TEST(the_end_offset_waits_for_the_followers_only_after_a_pause),
        TEST(a_silent_follower_delays_a_leadership_check_only_briefly_unless_the_leader_was_paused),
        TEST(without_a_short_session_acks_1_does_not_wait_after_a_pause),
        SHORT_TEST(acks_1_waits_for_the_followers_only_after_a_pause),
        SHORT_TEST(a_gap_holds_acks_1_only_while_kafka_would_not_have_fenced_the_broker),
        TEST(after_a_pause_a_leader_acquires_no_records_until_it_is_confirmed),
        TEST(only_a_confirmed_share_coordinator_says_that_a_partition_is_not_initialized),
        TEST(a_refused_directory_assignment_is_repeated_without_a_metadata_change),
        TEST(a_broker_notices_that_another_process_has_its_node_id),
        TEST(a_broker_with_a_stale_epoch_does_not_wait_for_a_controlled_shutdown),
        TEST(a_broker_is_not_isolated_by_its_controlled_shutdown),
        TEST(a_failed_controller_registration_is_repeated_without_a_metadata_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
