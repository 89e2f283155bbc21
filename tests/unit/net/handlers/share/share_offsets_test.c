/* Goal: a share group's offsets show its lag, and can be altered and deleted while it has no members. */
#include "core/share/state_internal.h"
#include "io/base/duration.h"
#include "net/broker/shard.h"
#include "net/client/coordinator.h"
#include "net/client/consume/share_consumer.h"
#include "tests/support/share_test.h"

static struct topic topic;
static struct share_consumer consumer;

static bool is_warned_ahead;

static void note_warning(const struct sim *sim, int node, const char *line, size_t length)
{
    static const char warning[] = "a share group is ahead of the log";
    is_warned_ahead |= memmem(line, length, warning, sizeof warning - 1) != NULL;
}

static int open_broker(void **state)
{
    static const char *const settings[] = {"share.coordinator.state.topic.num.partitions=2",
                                           "offsets.topic.num.partitions=1"};
    int32_t node;
    int16_t error;
    is_warned_ahead = false;
    sim_broker_print = note_warning;
    sim_broker_open(&handler.host, 1, settings, (int)COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    topic = handler_topic("t", 1, NULL);
    share_test_produce(&topic, 0, 10, NULL);
    consumer = (struct share_consumer){.client = &handler.client,
                                       .group_id = SLICE_LITERAL("g"),
                                       .topics = &topic.name,
                                       .topic_count = 1,
                                       .max_wait_ms = 100};
    share_consumer_open(&consumer);
    assert_int_equal(client_find_coordinator(&handler.client, CLIENT_COORDINATOR_GROUP, consumer.group_id,
                                             &handler.arena, &node, &error),
                     ERR_OK);
    client_pause(&handler.client, 500);
    return 0;
}

static int close_broker(void **state)
{
    share_consumer_close(&consumer);
    return handler_close(state);
}

/* Accepts all of the next `count` records but the first, which it releases, and returns that one's offset. */
static int64_t consume(int count)
{
    struct share_record record;
    for (int tries = 0; share_consumer_next(&consumer, &record) != ERR_OK; tries++) {
        assert_true(tries < 100);
        assert_int_equal(share_consumer_poll(&consumer, count), KAFKA_ERROR_NONE);
    }
    int64_t first = record.data.offset;
    while (share_consumer_next(&consumer, &record) == ERR_OK)
        *record.type = SHARE_ACCEPT;
    assert_int_equal(share_consumer_commit(&consumer), KAFKA_ERROR_NONE);
    return first;
}

/* "start offset/lag", or "none". */
static const char *describe(void)
{
    struct describe_share_group_offsets_request_group group = {.group_id = consumer.group_id, .topics.count = -1};
    struct describe_share_group_offsets_response response;
    handler_ask(API_DESCRIBE_SHARE_GROUP_OFFSETS, &(struct describe_share_group_offsets_request){.groups = {&group, 1}},
                &response);
    assert_int_equal(response.groups.items[0].error_code, KAFKA_ERROR_NONE);
    if (response.groups.items[0].topics.count == 0)
        return "none";
    const struct describe_share_group_offsets_response_partition *partition =
        response.groups.items[0].topics.items[0].partitions.items;
    return arena_printf(&handler.arena, "%lld/%lld", (long long)partition->start_offset, (long long)partition->lag);
}

static int16_t alter(int32_t index, int64_t offset)
{
    struct alter_share_group_offsets_request_partition partition = {.partition_index = index, .start_offset = offset};
    struct alter_share_group_offsets_request_topic named = {.topic_name = topic.name, .partitions = {&partition, 1}};
    struct alter_share_group_offsets_response response;
    handler_ask(API_ALTER_SHARE_GROUP_OFFSETS,
                &(struct alter_share_group_offsets_request){.group_id = consumer.group_id, .topics = {&named, 1}},
                &response);
    if (response.error_code != KAFKA_ERROR_NONE)
        return response.error_code;
    return response.responses.items[0].partitions.items[0].error_code;
}

static int16_t delete_offsets(void)
{
    struct delete_share_group_offsets_request_topic named = {.topic_name = topic.name};
    struct delete_share_group_offsets_response response;
    handler_ask(API_DELETE_SHARE_GROUP_OFFSETS,
                &(struct delete_share_group_offsets_request){.group_id = consumer.group_id, .topics = {&named, 1}},
                &response);
    if (response.error_code != KAFKA_ERROR_NONE)
        return response.error_code;
    return response.responses.items[0].error_code;
}

static void altered_offsets_take_effect_for_the_next_member(void **state)
{
    assert_int_equal(alter(1, 0), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(alter(0, 4), KAFKA_ERROR_NONE);
    assert_string_equal(describe(), "4/6");
    assert_int_equal(consume(3), 4);
    assert_string_equal(describe(), "4/4");
    assert_int_equal(alter(0, 1), KAFKA_ERROR_NON_EMPTY_GROUP);
    share_consumer_leave(&consumer);
    assert_int_equal(alter(0, 1), KAFKA_ERROR_NONE);
    assert_int_equal(consume(9), 1);
    assert_string_equal(describe(), "1/1");
}

static void every_alteration_to_no_offset_takes_effect(void **state)
{
    for (int i = 0; i < 2; i++) {
        assert_int_equal(alter(0, 4), KAFKA_ERROR_NONE);
        assert_string_equal(describe(), "4/6");
        assert_int_equal(alter(0, -1), KAFKA_ERROR_NONE);
        assert_string_equal(describe(), "-1/-1");
    }
    share_test_configure("share.auto.offset.reset", "earliest");
    assert_int_equal(consume(10), 0);
}

static void deleted_offsets_are_chosen_again(void **state)
{
    assert_int_equal(delete_offsets(), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(alter(0, 4), KAFKA_ERROR_NONE);
    assert_int_equal(consume(3), 4);
    assert_int_equal(delete_offsets(), KAFKA_ERROR_NON_EMPTY_GROUP);
    share_consumer_leave(&consumer);
    assert_int_equal(delete_offsets(), KAFKA_ERROR_NONE);
    assert_string_equal(describe(), "none");
    assert_int_equal(delete_offsets(), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    share_test_configure("share.auto.offset.reset", "earliest");
    assert_int_equal(consume(10), 0);
}

/* A consumer that is no longer in the group, but whose session is open, has fetched all ten records. */
static void fetch_as_former_member(struct share_test_member *member)
{
    assert_int_equal(alter(0, 0), KAFKA_ERROR_NONE);
    share_test_join(member, "former", &topic, 1);
    assert_string_equal(share_test_fetch(member), "0-9/1");
}

static void a_former_members_open_session_does_not_hide_altered_offsets(void **state)
{
    struct share_test_member former;
    fetch_as_former_member(&former);
    assert_int_equal(share_test_acknowledge(&former, 0, 9, SHARE_ACCEPT), KAFKA_ERROR_NONE);
    assert_int_equal(alter(0, 3), KAFKA_ERROR_NONE);
    assert_int_equal(consume(10), 3);
}

static void a_session_that_fetches_a_partition_again_sees_altered_offsets(void **state)
{
    struct share_test_member former;
    int32_t index = 0;
    struct share_forgotten_topic forgotten = {.topic_id = topic.id, .partitions = {&index, 1}};
    fetch_as_former_member(&former);
    assert_int_equal(share_test_acknowledge(&former, 0, 9, SHARE_ACCEPT), KAFKA_ERROR_NONE);
    former.request.forgotten_topics_data.items = &forgotten;
    former.request.forgotten_topics_data.count = 1;
    assert_string_equal(share_test_fetch(&former), "");
    assert_int_equal(alter(0, 3), KAFKA_ERROR_NONE);
    former.request.forgotten_topics_data.count = 0;
    assert_string_equal(share_test_fetch(&former), "3-9/1");
}

static void a_former_members_locks_do_not_hide_deleted_or_altered_offsets(void **state)
{
    struct share_test_member former, next;
    share_test_configure("share.auto.offset.reset", "earliest");
    fetch_as_former_member(&former);
    assert_int_equal(alter(0, 0), KAFKA_ERROR_NONE);
    share_test_join(&next, "next", &topic, 1);
    assert_string_equal(share_test_fetch(&next), "0-9/1");
    assert_int_equal(delete_offsets(), KAFKA_ERROR_NONE);
    int64_t began_ns = io_now_ns(handler.client.io);
    assert_int_equal(consume(10), 0);
    assert_true(io_now_ns(handler.client.io) - began_ns < 20000 * NS_PER_MS); /* not only when the locks expire */
}

static void an_added_partition_is_read_from_its_beginning(void **state)
{
    struct create_partitions_request_create_partitions_topic grown = {
        .name = topic.name, .count = 2, .assignments.count = -1};
    struct create_partitions_response response;
    assert_int_equal(alter(0, 10), KAFKA_ERROR_NONE);
    handler_ask(API_CREATE_PARTITIONS, &(struct create_partitions_request){.topics = {&grown, 1}, .timeout_ms = 9000},
                &response);
    assert_int_equal(response.results.items[0].error_code, KAFKA_ERROR_NONE);
    client_pause(&handler.client, 500);
    share_test_produce(&topic, 1, 3, NULL);
    assert_int_equal(consume(3), 0);
}

/* As after an unclean election of __consumer_offsets, which has lost the group's records. */
static void a_group_continues_with_state_of_a_higher_epoch(void **state)
{
    share_test_initialize(&topic, 0, 100, 4);
    assert_int_equal(consume(3), 4);
}

static void a_group_beyond_the_end_of_the_log_causes_a_warning(void **state)
{
    struct share_test_member member;
    for (int64_t offset = 10; offset <= 11; offset++) {
        assert_int_equal(alter(0, offset), KAFKA_ERROR_NONE);
        share_test_join(&member, "a", &topic, 1);
        assert_string_equal(share_test_fetch(&member), "");
        assert_int_equal(is_warned_ahead, offset > 10);
    }
}

static void raise_leader_epoch(void)
{
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = 1;
    handler_commit(&record);
}

static struct share_request read_state(void)
{
    return share_test_state((struct share_request){.action = SHARE_READ, .leader_epoch = -1}, &topic);
}

/* The previous leader had more than this log's 10 records in epoch 0. The group has finished all but `released`. */
static void acknowledge_lost_records(int64_t released, int64_t last)
{
    struct share_state_batch batch = {
        .first_offset = released + 1, .last_offset = last, .delivery_state = SHARE_ACKNOWLEDGED, .delivery_count = 1};
    share_test_initialize(&topic, 0, 1, 0);
    struct share_request write = {.action = SHARE_WRITE,
                                  .state_epoch = 1,
                                  .start_offset = released,
                                  .epoch_limit = 1,
                                  .batches = &batch,
                                  .batch_count = 1};
    assert_int_equal(share_test_state(write, &topic).error, KAFKA_ERROR_NONE);
    raise_leader_epoch();
}

static void new_records_at_acknowledged_offsets_are_delivered(void **state)
{
    struct share_test_member member;
    acknowledge_lost_records(12, 13);
    share_test_produce(&topic, 0, 5, NULL);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "10-14/1");
    share_test_restart();
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "10-14/1");
}

static void records_that_an_unclean_election_has_kept_stay_acknowledged(void **state)
{
    struct share_test_member member;
    acknowledge_lost_records(0, 13);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "0-0/1");
    assert_int_equal(share_test_state((struct share_request){.action = SHARE_SUMMARIZE}, &topic).complete_count, 9);
    share_test_restart();
    share_test_produce(&topic, 0, 5, NULL);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "0-0/1 10-14/1");
}

static void a_clean_election_delivers_nothing_again(void **state)
{
    struct share_test_member member;
    share_test_initialize(&topic, 0, 1, 0);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "0-9/1");
    assert_int_equal(share_test_acknowledge(&member, 0, 9, SHARE_ACCEPT), KAFKA_ERROR_NONE);
    assert_int_equal(read_state().epoch_limit, 1);
    raise_leader_epoch();
    share_test_produce(&topic, 0, 5, NULL);
    assert_string_equal(share_test_fetch(&member), "10-14/1");
    assert_int_equal(share_test_acknowledge(&member, 10, 14, SHARE_ACCEPT), KAFKA_ERROR_NONE);
    share_test_restart();
    assert_int_equal(read_state().epoch_limit, 2);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "");
    share_test_initialize(&topic, 0, 2, 12);
    assert_int_equal(read_state().epoch_limit, -2);
}

/* The group is at offset 12 of the previous leader's log. The restart shows that the epoch was stored. */
static void expect_new_records_after_election(void)
{
    struct share_test_member member;
    raise_leader_epoch();
    share_test_produce(&topic, 0, 5, NULL);
    share_test_restart();
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "10-14/1");
}

static void new_records_below_the_offset_of_a_reset_are_delivered(void **state)
{
    assert_int_equal(alter(0, 12), KAFKA_ERROR_NONE);
    expect_new_records_after_election();
}

static void new_records_are_delivered_after_a_leader_that_named_no_epoch(void **state)
{
    struct share_request write = {.action = SHARE_WRITE, .state_epoch = 1, .start_offset = 12};
    share_test_initialize(&topic, 0, 1, 0);
    assert_int_equal(share_test_state(write, &topic).error, KAFKA_ERROR_NONE);
    expect_new_records_after_election();
}

static void state_of_another_release_gets_the_leader_epoch_of_its_load(void **state)
{
    struct share_state machine;
    raise_leader_epoch();
    share_state_init(&machine, handler.client.mem, 1);
    machine.image = broker_control(handler.host.broker)->image;
    struct share_key key = {.group_id = SLICE_LITERAL("g"), .topic_id = topic.id};
    struct share_entry *entry = share_entry_add(&machine, &key);
    struct share_snapshot_value value = {.start_offset = 12};
    struct share_append *append = share_append_snapshot(&machine, entry, &value);
    struct machine_replay record = {.key = append->record.key, .value = append->record.value};
    assert_int_equal(share_state_replay(&machine, &record), ERR_OK);
    assert_int_equal(entry->value.ringmain_epoch_limit, -2);
    list_remove(&append->base.link);
    share_state_appended(&machine, &append->base);
    share_state_fini(&machine);
}

static void a_reset_beyond_the_end_stays_once_a_leader_has_seen_it(void **state)
{
    struct share_test_member member;
    assert_int_equal(alter(0, 12), KAFKA_ERROR_NONE);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "");
    raise_leader_epoch();
    share_test_restart();
    share_test_produce(&topic, 0, 5, NULL);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "12-14/1");
    assert_int_equal(share_test_acknowledge(&member, 12, 14, SHARE_ACCEPT), KAFKA_ERROR_NONE);
    assert_true(read_state().epoch_limit > 0); /* so a later loss of records is detected */
}

static void a_clean_election_does_not_undo_a_reset(void **state)
{
    struct share_test_member member;
    raise_leader_epoch();
    share_test_produce(&topic, 0, 5, NULL);
    assert_int_equal(alter(0, 15), KAFKA_ERROR_NONE);
    raise_leader_epoch();
    share_test_produce(&topic, 0, 5, NULL);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "15-19/1");
}

static void a_start_without_earlier_records_has_a_leader_epoch(void **state)
{
    struct share_test_member member;
    struct delete_records_request_delete_records_partition all = {.offset = 10};
    struct delete_records_request_delete_records_topic named = {.name = topic.name, .partitions = {&all, 1}};
    struct delete_records_response response;
    handler_ask(API_DELETE_RECORDS, &(struct delete_records_request){.topics = {&named, 1}, .timeout_ms = 9000},
                &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].low_watermark, 10);
    client_pause(&handler.client, 400000); /* until the segment and its leader epoch are removed */
    share_test_restart();
    share_test_produce(&topic, 0, 1, NULL);
    share_test_configure("share.auto.offset.reset", "earliest");
    share_test_initialize(&topic, 0, 1, -1);
    share_test_join(&member, "a", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "10-10/1");
    assert_true(read_state().epoch_limit > 0);
}

static bool deny_topics(const struct request *request, const struct acl_action *action)
{
    return action->resource != ACL_TOPIC;
}

static void offsets_of_a_forbidden_topic_are_neither_shown_nor_changed(void **state)
{
    assert_int_equal(alter(0, 4), KAFKA_ERROR_NONE);
    handler.host.broker->hooks.authorize = deny_topics;
    assert_string_equal(describe(), "none");
    assert_int_equal(alter(0, 1), KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(delete_offsets(), KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
    handler.host.broker->hooks.authorize = NULL;
    assert_string_equal(describe(), "4/6");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(altered_offsets_take_effect_for_the_next_member, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(every_alteration_to_no_offset_takes_effect, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(deleted_offsets_are_chosen_again, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(a_former_members_open_session_does_not_hide_altered_offsets, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(a_session_that_fetches_a_partition_again_sees_altered_offsets, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(a_former_members_locks_do_not_hide_deleted_or_altered_offsets, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(an_added_partition_is_read_from_its_beginning, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(a_group_continues_with_state_of_a_higher_epoch, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(a_group_beyond_the_end_of_the_log_causes_a_warning, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(new_records_at_acknowledged_offsets_are_delivered, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(records_that_an_unclean_election_has_kept_stay_acknowledged, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(new_records_below_the_offset_of_a_reset_are_delivered, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(new_records_are_delivered_after_a_leader_that_named_no_epoch, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(state_of_another_release_gets_the_leader_epoch_of_its_load, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(a_reset_beyond_the_end_stays_once_a_leader_has_seen_it, open_broker,
                                        close_broker),
        cmocka_unit_test_setup_teardown(a_clean_election_does_not_undo_a_reset, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(a_clean_election_delivers_nothing_again, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(a_start_without_earlier_records_has_a_leader_epoch, open_broker, close_broker),
        cmocka_unit_test_setup_teardown(offsets_of_a_forbidden_topic_are_neither_shown_nor_changed, open_broker,
                                        close_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
