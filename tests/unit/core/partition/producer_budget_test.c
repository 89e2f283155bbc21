/* The budget of producer ids as one shard applies it: who is refused, and which partition forgets. */
#include "core/partition/internal.h"
#include "tests/unit/core/partition/replicated.h"

enum { LIMIT = 400, FLOOD_FIRST_ID = 1000000 };

static struct io_address address;
static char client_id[32];
static struct sent last;

static struct client_name name_client(const struct partition_append *append)
{
    return (struct client_name){.client_id = slice_from_string(client_id), .address = &address};
}

/* Connection and client id are numbers. The host is that of `address`. */
static int16_t write_as(int connection, int client, int32_t index, struct batch_header header, int64_t timestamp)
{
    struct batch_builder builder;
    address.port = (uint16_t)connection;
    snprintf(client_id, sizeof client_id, "client-%d", client);
    last = (struct sent){0};
    batch_builder_init(&builder, last.bytes, sizeof last.bytes);
    assert_true(batch_builder_add(&builder, timestamp, SLICE_NULL, SLICE_LITERAL("v"), SLICE_NULL, 0));
    partition_prepare(&last.append, last.bytes, batch_builder_finish(&builder, &header).length);
    last.append.done = sent_done;
    last.append.acks = 1;
    last.append.by_coordinator = false;
    last.append.name_client = name_client;
    partition_append(shard_data_find(data, topic.id, index), &last.append);
    await(&last);
    return last.append.error;
}

static struct batch_header new_id(int number, int16_t attributes)
{
    return (struct batch_header){.producer_id = FLOOD_FIRST_ID + number, .attributes = attributes};
}

static void one_connection_with_changing_client_ids_is_throttled(void **state)
{
    int throttled_count = 0;
    broker.ringmain_producer_ids_max = LIMIT;
    for (int i = 0; i < LIMIT; i++) {
        assert_int_equal(write_as(1, i, 0, new_id(i, 0), 1000), KAFKA_ERROR_NONE);
        throttled_count += last.append.is_of_flood;
    }
    assert_in_range(throttled_count, LIMIT / 4, LIMIT / 2);
    assert_int_equal(write_as(2, -1, 0, (struct batch_header){.producer_id = 1}, 1000), KAFKA_ERROR_NONE);
    assert_false(last.append.is_of_flood);
}

static int16_t write_from(int host, int32_t index, struct batch_header header)
{
    memcpy(address.bytes, &host, sizeof host);
    return write_as(host, host, index, header, 1000);
}

static void a_flood_is_refused_before_a_smaller_application(void **state)
{
    enum { LARGE_LIMIT = 4000 };
    int count = 0;
    broker.ringmain_producer_ids_max = LARGE_LIMIT;
    while (write_from(1, 0, new_id(count, 0)) == KAFKA_ERROR_NONE)
        assert_true(++count < LARGE_LIMIT + LARGE_LIMIT / 6);
    assert_true(count >= LARGE_LIMIT);
    for (int id = 0; id < 2 * ID_SOURCE_FLOOD_MIN; id++)
        assert_int_equal(write_from(2, 0, (struct batch_header){.producer_id = id}), KAFKA_ERROR_NONE);
    assert_int_equal(write_from(1, 0, new_id(count, 0)), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
}

static void many_hosts_are_refused_before_a_recent_id_is_forgotten(void **state)
{
    int count = 0;
    broker.ringmain_producer_ids_max = LIMIT;
    while (write_from(count, 0, new_id(count, count % 2 == 0 ? 0 : BATCH_TRANSACTIONAL)) == KAFKA_ERROR_NONE)
        assert_true(++count < LIMIT * 3 / 2 + LIMIT / 16);
    assert_true(count >= LIMIT * 3 / 2);
    for (int i = 0; i < count; i += 2) {
        assert_int_equal(write_from(i, 0, new_id(i, 0)), KAFKA_ERROR_NONE);
        assert_int_equal(last.append.base_offset, i);
    }
    assert_int_equal(write_from(count, 1, new_id(count, 0)), KAFKA_ERROR_NONE);
}

/* The leader's high watermark is 0, so the follower is in sync. The records' timestamps are old. */
static void a_follower_stays_within_twice_the_limit_also_after_a_truncation(void **state)
{
    broker.ringmain_producer_ids_max = LIMIT;
    led_by(2, 5, 3, 3);
    for (int64_t offset = 0; offset < 5 * LIMIT;) {
        struct sent_batches sent = {.length = 0};
        for (int i = 0; i < 50; i++, offset++)
            add_batch(&sent, offset, 5, FLOOD_FIRST_ID + offset, 0, 0);
        assert_int_equal(take_over(sent_slice(&sent), 5, 0, 0), KAFKA_ERROR_NONE);
        assert_in_range(first()->producers.entries.count, MIN(offset, LIMIT * 3 / 2), 2 * LIMIT + LIMIT / 4);
    }
    static struct partition_follow follow = {.done = follow_done, .leader_epoch = 5, .offset = 4 * LIMIT};
    follow_answers = 0;
    partition_follow_truncate(first(), &follow);
    assert_int_equal(await_follow(&follow), KAFKA_ERROR_NONE);
    assert_in_range(first()->producers.entries.count, LIMIT / 4, 2 * LIMIT + LIMIT / 4);
    assert_non_null(producer_find(&first()->producers, FLOOD_FIRST_ID + 4 * LIMIT - 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(one_connection_with_changing_client_ids_is_throttled),
        ON_DISK(a_flood_is_refused_before_a_smaller_application),
        ON_DISK(many_hosts_are_refused_before_a_recent_id_is_forgotten),
        ON_DISK(a_follower_stays_within_twice_the_limit_also_after_a_truncation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
