/* Goal: a consumer's idle partitions cost no message between shards, and it still sees every change at once.
 * Method: a whole simulated broker with 16 shards. One connection fetches 16 partitions, another produces. */
#include "io/base/duration.h"
#include "net/broker/shard.h"
#include "tests/support/marks.h"
#include "tests/support/share_test.h"

enum { SHARDS = 16, PARTITIONS = 16, PRODUCER = 1, ADMIN = 2, LONG_WAIT_MS = 5000 };

static struct topic topic;

static struct consumer {
    bool has_session, is_throttled;
    int32_t session_id, session_epoch, min_bytes, max_bytes;
    int32_t count; /* it fetches the first so many partitions */
    int64_t offsets[PARTITIONS], named[PARTITIONS], watermarks[PARTITIONS], starts[PARTITIONS];
    int16_t errors[PARTITIONS];
} consumer;

static int64_t now_ms(void)
{
    return sim_now_ns(handler.host.sim) / NS_PER_MS;
}

static void pass(int ms)
{
    sim_node_wake(handler.host.other);
    sim_run_for(handler.host.sim, ms * NS_PER_MS);
}

static uint64_t message_count(void)
{
    uint64_t count = 0;
    for (int i = 0; i < SHARDS; i++)
        count += io_stats(handler.host.broker->shards[i].io)->messages_out;
    return count;
}

static void send_fetch(int32_t wait_ms)
{
    struct fetch_request request;
    handler_fetch_request(&topic, 0, 0, wait_ms, &request);
    struct fetch_request_fetch_topic *of = request.topics.items;
    const struct fetch_request_fetch_partition first = of->partitions.items[0];
    of->partitions.items = ARENA_ARRAY(&handler.arena, struct fetch_request_fetch_partition, PARTITIONS);
    of->partitions.count = 0;
    for (int32_t i = 0; i < consumer.count; i++) {
        if (consumer.session_epoch > 0 && consumer.named[i] == consumer.offsets[i])
            continue;
        struct fetch_request_fetch_partition *part = &of->partitions.items[of->partitions.count++];
        *part = first;
        part->partition = i;
        part->fetch_offset = consumer.named[i] = consumer.offsets[i];
    }
    request.min_bytes = consumer.min_bytes;
    request.max_bytes = consumer.max_bytes;
    request.session_id = consumer.session_id;
    request.session_epoch = consumer.has_session ? consumer.session_epoch++ : FETCH_SESSION_EPOCH_FINAL;
    assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_FETCH, &request), ERR_OK);
}

/* Each record is a batch. Returns their number. */
static int64_t receive_fetch(void)
{
    struct fetch_response response;
    int64_t total = 0;
    assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
    consumer.session_id = response.session_id;
    consumer.is_throttled = response.throttle_time_ms > 0 && response.responses.count == 0;
    for (int32_t t = 0; t < response.responses.count; t++)
        for (int32_t i = 0; i < response.responses.items[t].partitions.count; i++) {
            const fetched *part = &response.responses.items[t].partitions.items[i];
            int64_t count = (int64_t)(part->records.data.length / handler_text("v").length);
            consumer.offsets[part->partition_index] += count;
            consumer.watermarks[part->partition_index] = part->high_watermark;
            consumer.starts[part->partition_index] = part->log_start_offset;
            consumer.errors[part->partition_index] = part->error_code;
            total += count;
        }
    return total;
}

static int64_t fetch(int32_t wait_ms)
{
    send_fetch(wait_ms);
    return receive_fetch();
}

static void send_record(int32_t index)
{
    struct produce_request_partition_produce_data part = {.index = index, .records.data = handler_text("v")};
    struct produce_request_topic_produce_data of = {
        .name = topic.name, .topic_id = topic.id, .partition_data = {&part, 1}};
    struct produce_request request = {
        .transactional_id = SLICE_NULL, .acks = -1, .timeout_ms = 1000, .topic_data = {&of, 1}};
    assert_int_equal(client_send(&handler.client, PRODUCER, API_PRODUCE, &request), ERR_OK);
}

static void await_record(void)
{
    struct produce_response response;
    assert_int_equal(client_receive(&handler.client, PRODUCER, &response, &handler.arena), ERR_OK);
    assert_int_equal(response.responses.items[0].partition_responses.items[0].error_code, KAFKA_ERROR_NONE);
}

static void produce(int32_t index)
{
    send_record(index);
    await_record();
}

static void send_delete_records(int32_t node, int32_t index, int64_t offset)
{
    struct delete_records_request_delete_records_partition partition = {.partition_index = index, .offset = offset};
    struct delete_records_request_delete_records_topic of = {.name = topic.name, .partitions = {&partition, 1}};
    struct delete_records_request request = {.topics = {&of, 1}, .timeout_ms = 1000};
    assert_int_equal(client_send(&handler.client, node, API_DELETE_RECORDS, &request), ERR_OK);
}

static void await_delete_records(int32_t node)
{
    struct delete_records_response response;
    assert_int_equal(client_receive(&handler.client, node, &response, &handler.arena), ERR_OK);
}

/* The state is not NULL for a consumer with a fetch session. */
static int open_all(void **state)
{
    sim_broker_machine.data_shards = SHARDS;
    handler_open(state);
    topic = handler_topic("t", PARTITIONS, "ringmain.durability=os");
    assert_int_equal(client_know(&handler.client, PRODUCER, SLICE_LITERAL("10.0.0.1"), 9092), ERR_OK);
    consumer =
        (struct consumer){.has_session = *state != NULL, .count = PARTITIONS, .min_bytes = 1, .max_bytes = INT32_MAX};
    for (int32_t i = 0; i < PARTITIONS; i++)
        produce(i);
    assert_int_equal(fetch(0), PARTITIONS);
    assert_int_equal(fetch(0), 0);
    return 0;
}

static void a_fetch_without_a_wait_gets_an_acknowledged_record_that_was_not_durable_yet(void **state)
{
    topic = handler_topic("flushed", PARTITIONS, NULL);
    consumer = (struct consumer){.has_session = *state != NULL, .count = PARTITIONS, .max_bytes = INT32_MAX};
    for (int i = 0; i < 4 * PARTITIONS; i++) {
        int32_t index = i % PARTITIONS;
        fetch(0);
        pass(100);
        int64_t end = handler_produce(&topic, index, handler_text("v"), 1)->base_offset + 1;
        fetch(0);
        assert_int_equal(consumer.watermarks[index], end);
        assert_int_equal(consumer.offsets[index], end);
    }
}

/* Partition 0 gets a record with acks=1, which cannot be read for that long. */
static void produce_on_hung_drive(void **state, int hang_ms)
{
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(handler.host.node));
    topic = handler_topic("flushed", 2, NULL);
    consumer = (struct consumer){.has_session = *state != NULL, .count = 2, .max_bytes = INT32_MAX};
    produce(0);
    assert_int_equal(fetch(0), 1);
    produce(1);
    faults->spares_buffered_writes = true;
    faults->hangs_until_ns = (now_ms() + hang_ms) * NS_PER_MS;
    assert_int_equal(handler_produce(&topic, 0, handler_text("v"), 1)->base_offset, 1);
}

static void a_record_that_is_not_durable_is_reported_and_does_not_delay_other_partitions(void **state)
{
    produce_on_hung_drive(state, 2000);
    int64_t start_ms = now_ms();
    assert_int_equal(fetch(0), 1);
    assert_in_range(now_ms() - start_ms, 0, 10);
    assert_int_equal(consumer.offsets[0], 1);
    assert_int_equal(consumer.watermarks[0], 2);
    assert_int_equal(fetch(0), 1);
    assert_int_equal(consumer.offsets[0], 2);
}

/* In the last response. */
static void expect_no_apparent_gap(void)
{
    assert_int_equal(consumer.is_throttled, consumer.has_session);
    assert_int_equal(consumer.errors[0], consumer.has_session ? KAFKA_ERROR_NONE : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_hung_drive_gives_a_retriable_error_instead_of_an_empty_response(void **state)
{
    produce_on_hung_drive(state, 12000);
    assert_int_equal(fetch(0), 1);
    send_fetch(100);
    pass(9000);
    assert_int_equal(receive_fetch(), 0);
    expect_no_apparent_gap();
    assert_int_equal(consumer.errors[1], KAFKA_ERROR_NONE);
    assert_int_equal(fetch(0), 1);
}

static void the_error_of_another_partition_waits_only_briefly_for_a_hung_drive(void **state)
{
    produce_on_hung_drive(state, 2000);
    consumer.offsets[1] = 100;
    int64_t start_ms = now_ms();
    uint64_t messages = message_count();
    assert_int_equal(fetch(LONG_WAIT_MS), 0);
    assert_in_range(now_ms() - start_ms, 100, 110);
    assert_in_range(message_count() - messages, 0, 100);
    assert_int_equal(consumer.errors[0], KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(consumer.errors[1], KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    pass(2000);
}

static void send_api_versions(void)
{
    struct api_versions_request request = {.client_software_name = SLICE_LITERAL("test"),
                                           .client_software_version = SLICE_LITERAL("1")};
    assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_VERSIONS, &request), ERR_OK);
}

static void await_api_versions(void)
{
    struct api_versions_response response;
    assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
}

static void the_wait_for_a_hung_drive_does_not_hold_up_the_next_request(void **state)
{
    enum { WAIT_MS = 500 };
    produce_on_hung_drive(state, 8000);
    assert_int_equal(fetch(0), 1);
    for (int after_ms = 0; after_ms <= 4 * WAIT_MS; after_ms += 4 * WAIT_MS) { /* within its own wait, and later */
        int64_t start_ms = now_ms();
        marks_reset();
        send_fetch(WAIT_MS);
        pass(after_ms);
        send_api_versions();
        assert_int_equal(receive_fetch(), 0);
        await_api_versions();
        assert_in_range(now_ms() - start_ms, after_ms, MAX(after_ms, WAIT_MS + 100) + 10);
        expect_no_apparent_gap();
        assert_mark_reached(pending_fetch_gives_way);
    }
    pass(8000);
}

static void the_next_request_does_not_turn_an_ordinary_fsync_into_an_error(void **state)
{
    produce_on_hung_drive(state, 30);
    assert_int_equal(fetch(0), 1);
    send_fetch(0);
    send_api_versions();
    assert_int_equal(receive_fetch(), 1);
    await_api_versions();
}

static void a_record_that_a_consumer_waits_for_takes_at_most_five_messages(void **state)
{
    enum { RECORDS = 64 };
    uint64_t before = message_count();
    for (int i = 0; i < RECORDS; i++) {
        int64_t begin_ms = now_ms();
        send_fetch(LONG_WAIT_MS);
        pass(2);
        produce(i % PARTITIONS);
        assert_int_equal(receive_fetch(), 1);
        assert_in_range(now_ms() - begin_ms, 0, 100);
    }
    assert_in_range(message_count() - before, RECORDS, 5 * RECORDS);
}

static void fetches_of_idle_partitions_take_no_message(void **state)
{
    pass(500); /* every shard is told when the journal is ready */
    uint64_t before = message_count();
    for (int i = 0; i < 20; i++)
        assert_int_equal(fetch(5), 0);
    assert_int_equal(message_count(), before);
}

static void a_fetch_that_does_not_wait_sees_every_acknowledged_record(void **state)
{
    for (int i = 0; i < 100; i++) {
        produce(i * 7 % PARTITIONS);
        assert_int_equal(fetch(0), 1);
        assert_int_equal(consumer.watermarks[i * 7 % PARTITIONS], consumer.offsets[i * 7 % PARTITIONS]);
    }
}

static void a_consumer_that_seeks_back_gets_the_records_again(void **state)
{
    consumer.offsets[9] = 0;
    assert_int_equal(fetch(0), 1);
    consumer.offsets[9] = 2;
    assert_int_equal(fetch(0), 0);
    assert_int_equal(consumer.errors[9], KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
}

static void a_wait_for_min_bytes_ends_with_the_record_that_completes_them(void **state)
{
    static const int32_t partitions[] = {3, 3, 12, 3, 7};
    consumer.min_bytes = (int32_t)(COUNT_OF(partitions) * handler_text("v").length);
    produce(partitions[0]);
    int64_t begin_ms = now_ms();
    send_fetch(LONG_WAIT_MS);
    for (size_t i = 1; i < COUNT_OF(partitions); i++) {
        pass(100);
        produce(partitions[i]);
    }
    assert_int_equal(receive_fetch(), COUNT_OF(partitions));
    assert_in_range(now_ms() - begin_ms, 400, 500);
}

/* A new log start offset ends the wait early, and a record arrives while that partition's result is on its way. */
static void a_partition_that_changes_between_two_waits_is_still_watched(void **state)
{
    enum { RECORDS = 12, ATTEMPTS = 100, STEP_NS = 20000 };
    assert_int_equal(client_know(&handler.client, ADMIN, SLICE_LITERAL("10.0.0.1"), 9092), ERR_OK);
    consumer.min_bytes = (int32_t)(RECORDS * handler_text("v").length);
    for (int i = 0; i < ATTEMPTS; i++) {
        int32_t index = i % PARTITIONS;
        int64_t begin_ms = now_ms();
        send_fetch(LONG_WAIT_MS);
        pass(2);
        produce(index);
        send_delete_records(ADMIN, index, consumer.offsets[index]);
        for (int k = 2; k < RECORDS; k++) {
            send_record(index);
            sim_node_wake(handler.host.other);
            sim_run_for(handler.host.sim, i % 7 * STEP_NS);
        }
        for (int k = 2; k < RECORDS; k++)
            await_record();
        await_delete_records(ADMIN);
        produce(index);
        assert_int_equal(receive_fetch(), RECORDS);
        assert_in_range(now_ms() - begin_ms, 0, LONG_WAIT_MS / 2);
    }
}

static void a_fetch_does_not_wait_at_the_end_of_an_older_segment(void **state)
{
    handler_configure(&topic, "segment.ms", "100");
    pass(200);
    produce(3);
    consumer.offsets[3] = 0;
    consumer.min_bytes = 1 << 20;
    int64_t begin_ms = now_ms();
    assert_int_equal(fetch(LONG_WAIT_MS), 1);
    assert_in_range(now_ms() - begin_ms, 0, 100);
    assert_int_equal(fetch(300), 1);
    assert_in_range(now_ms() - begin_ms, 300, 500);
}

static void records_that_do_not_fit_into_the_response_count_for_min_bytes(void **state)
{
    consumer.min_bytes = consumer.max_bytes = (int32_t)handler_text("v").length + 1;
    produce(3);
    produce(8);
    int64_t begin_ms = now_ms();
    assert_int_equal(fetch(LONG_WAIT_MS), 1);
    assert_in_range(now_ms() - begin_ms, 0, 100);
}

static void an_idle_partition_keeps_its_turn_ahead_of_those_with_a_backlog(void **state)
{
    enum { QUIET = 9, BACKLOG = 4 };
    consumer.max_bytes = (int32_t)handler_text("v").length;
    for (int32_t i = 0; i < BACKLOG * PARTITIONS; i++)
        if (i % PARTITIONS != QUIET)
            produce(i % PARTITIONS);
    for (int i = 1; i < PARTITIONS; i++)
        assert_int_equal(fetch(0), 1);
    produce(QUIET);
    assert_int_equal(fetch(0), 1);
    assert_int_equal(consumer.offsets[QUIET], 2);

    /* It does not get a second turn before the others, even if it has been idle again. */
    assert_int_equal(fetch(0), 1);
    produce(QUIET);
    for (int i = 2; i < PARTITIONS; i++)
        assert_int_equal(fetch(0), 1);
    assert_int_equal(consumer.offsets[QUIET], 2);
    assert_int_equal(fetch(0), 1);
    assert_int_equal(consumer.offsets[QUIET], 3);
}

static void too_few_bytes_are_returned_when_the_time_is_over(void **state)
{
    consumer.min_bytes = 1 << 20;
    send_fetch(300);
    pass(100);
    produce(5);
    assert_int_equal(receive_fetch(), 1);
}

static void a_new_log_start_offset_of_an_idle_partition_is_reported(void **state)
{
    send_delete_records(CLIENT_ANY_BROKER, 11, 1);
    await_delete_records(CLIENT_ANY_BROKER);
    fetch(0);
    assert_int_equal(consumer.starts[11], 1);
}

static void deleting_the_topic_ends_the_wait_with_an_error(void **state)
{
    int64_t begin_ms = now_ms();
    send_fetch(LONG_WAIT_MS);
    pass(10);
    handler_commit(&(struct meta_record){.type = META_REMOVE_TOPIC, .remove_topic.topic_id = topic.id});
    receive_fetch();
    assert_in_range(now_ms() - begin_ms, 0, 500);
    fetch(0);
    for (int i = 0; i < PARTITIONS; i++)
        assert_int_equal(consumer.errors[i], KAFKA_ERROR_UNKNOWN_TOPIC_ID);
}

static void another_fetch_on_the_connection_hides_no_change_from_a_session(void **state)
{
    produce(4);
    assert_int_equal(handler_fetch(&topic, 6, 1, 0)->high_watermark, 1);
    assert_int_equal(fetch(0), 1);
}

static void a_partition_that_is_no_longer_fetched_stops_costing_messages(void **state)
{
    consumer.count = 1;
    send_fetch(1000);
    for (int i = 0; i < 3; i++)
        produce(PARTITIONS - 1);
    uint64_t before = message_count();
    for (int i = 0; i < 20; i++)
        produce(PARTITIONS - 1);
    assert_in_range(message_count() - before, 0, 2 * 20); /* those of the produce requests */
    assert_int_equal(receive_fetch(), 0);
    consumer.count = PARTITIONS;
    assert_int_equal(fetch(0), 23);
}

static int64_t kept_watch_bytes(void)
{
    int64_t bytes = 0;
    for (int i = 0; i < SHARDS; i++)
        bytes += handler.host.broker->shards[i].kept_watch_bytes.used;
    return bytes;
}

static int64_t used_memory_bytes(void)
{
    int64_t bytes = 0;
    pass(10);
    for (int i = 0; i < SHARDS; i++)
        bytes += (int64_t)io_mem(handler.host.broker->shards[i].io)->used;
    return bytes;
}

/* Returns the memory that the broker has freed. */
static int64_t reconnect(void)
{
    int64_t before = used_memory_bytes();
    client_close(&handler.client);
    int64_t after = used_memory_bytes();
    handler_connect();
    assert_int_equal(client_know(&handler.client, PRODUCER, SLICE_LITERAL("10.0.0.1"), 9092), ERR_OK);
    return before - after;
}

static void a_consumer_beyond_the_budget_for_watches_keeps_none_and_misses_nothing(void **state)
{
    enum { MANY = 400 };
    struct fetch_request request;
    struct fetch_response response;
    const struct topic wide = handler_topic("wide", MANY, NULL);
    handler_fetch_request(&wide, 0, 0, 0, &request);
    struct fetch_request_fetch_partition *parts =
        ARENA_ARRAY(&handler.arena, struct fetch_request_fetch_partition, MANY);
    for (int32_t i = 0; i < MANY; i++) {
        parts[i] = request.topics.items[0].partitions.items[0];
        parts[i].partition = i;
    }
    request.topics.items[0].partitions.items = parts;
    request.topics.items[0].partitions.count = MANY;
    handler_ask(API_FETCH, &request, &response);
    int64_t kept_bytes = kept_watch_bytes();
    assert_in_range(kept_bytes, MANY * 100, MANY * 300);
    assert_true(reconnect() >= kept_bytes);
    assert_int_equal(kept_watch_bytes(), 0);

    for (int i = 0; i < SHARDS; i++) {
        struct budget_account *account = &handler.host.broker->shards[i].kept_watch_bytes;
        assert_true(budget_take(account, budget_available(account)));
    }
    handler_ask(API_FETCH, &request, &response);
    assert_true(reconnect() < kept_bytes / 2);

    consumer.session_id = consumer.session_epoch = 0;
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(fetch(0), 0);
        send_fetch(LONG_WAIT_MS);
        pass(2);
        produce(i);
        assert_int_equal(receive_fetch(), 1);
    }
}

static void a_share_consumer_visits_only_the_shard_with_records(void **state)
{
    enum { SHARED = 8 };
    struct share_test_member member;
    share_test_configure("share.auto.offset.reset", "latest");
    for (int32_t i = 0; i < SHARED; i++)
        share_test_initialize(&topic, i, 1, 1);
    share_test_join(&member, "m", &topic, SHARED);
    assert_string_equal(share_test_fetch(&member), "");
    member.request.max_wait_ms = 5;
    assert_string_equal(share_test_fetch(&member), "");
    uint64_t before = message_count();
    assert_string_equal(share_test_fetch(&member), "");
    uint64_t idle_count = message_count() - before; /* the request goes to its session's shard */
    assert_in_range(idle_count, 0, 4);
    member.request.max_wait_ms = LONG_WAIT_MS;
    share_test_send(&member);
    pass(2);
    produce(5);
    assert_string_equal(share_test_receive(&member), "5:1-1/1");
    assert_in_range(message_count() - before - 2 * idle_count, 1, 8);
}

int main(void)
{
    static int with_session;
#define WITH(test)    cmocka_unit_test_prestate_setup_teardown(test, open_all, handler_close, &with_session)
#define WITHOUT(test) cmocka_unit_test_setup_teardown(test, open_all, handler_close)
#define BOTH(test)    WITH(test), WITHOUT(test)
    const struct CMUnitTest tests[] = {
        BOTH(a_record_that_a_consumer_waits_for_takes_at_most_five_messages),
        BOTH(fetches_of_idle_partitions_take_no_message),
        BOTH(a_fetch_without_a_wait_gets_an_acknowledged_record_that_was_not_durable_yet),
        BOTH(a_record_that_is_not_durable_is_reported_and_does_not_delay_other_partitions),
        BOTH(a_hung_drive_gives_a_retriable_error_instead_of_an_empty_response),
        BOTH(the_error_of_another_partition_waits_only_briefly_for_a_hung_drive),
        BOTH(the_wait_for_a_hung_drive_does_not_hold_up_the_next_request),
        BOTH(the_next_request_does_not_turn_an_ordinary_fsync_into_an_error),
        BOTH(a_fetch_that_does_not_wait_sees_every_acknowledged_record),
        BOTH(a_consumer_that_seeks_back_gets_the_records_again),
        BOTH(a_wait_for_min_bytes_ends_with_the_record_that_completes_them),
        BOTH(a_partition_that_changes_between_two_waits_is_still_watched),
        BOTH(a_fetch_does_not_wait_at_the_end_of_an_older_segment),
        BOTH(records_that_do_not_fit_into_the_response_count_for_min_bytes),
        WITH(an_idle_partition_keeps_its_turn_ahead_of_those_with_a_backlog),
        BOTH(too_few_bytes_are_returned_when_the_time_is_over),
        BOTH(a_new_log_start_offset_of_an_idle_partition_is_reported),
        BOTH(deleting_the_topic_ends_the_wait_with_an_error),
        WITH(another_fetch_on_the_connection_hides_no_change_from_a_session),
        WITHOUT(a_partition_that_is_no_longer_fetched_stops_costing_messages),
        WITH(a_consumer_beyond_the_budget_for_watches_keeps_none_and_misses_nothing),
        WITHOUT(a_share_consumer_visits_only_the_shard_with_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
