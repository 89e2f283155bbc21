/* Which producer ids a partition forgets when it knows nothing but its log, as on a follower and during recovery. */
#include "core/producers/producer_trim.h"
#include "core/wire/error.h"
#include "tests/support/test.h"

enum { LIMIT = 4000, FLOOD_FIRST_ID = 1000000 };

static struct producer_state producers;
static int64_t next_offset, next_id;
static size_t limit;

static int set_up(void **state)
{
    producer_state_init(&producers, test_mem());
    next_offset = 0;
    next_id = FLOOD_FIRST_ID;
    limit = LIMIT;
    return 0;
}

static int tear_down(void **state)
{
    producer_state_fini(&producers);
    return 0;
}

static void replay(int64_t id, int32_t sequence, int16_t attributes, int64_t timestamp)
{
    struct batch_header header = {.base_offset = next_offset++,
                                  .producer_id = id,
                                  .base_sequence = sequence,
                                  .attributes = attributes,
                                  .max_timestamp = timestamp,
                                  .record_count = 1};
    struct log_aborted aborted;
    bool is_aborted;
    producer_state_keep_at_most(&producers, &limit);
    assert_int_equal(producer_txn_replay(&producers, &header, SLICE_NULL, 0, &is_aborted, &aborted), ERR_OK);
}

static void flood(int ids, int batches)
{
    for (int i = 0; i < ids; i++, next_id++)
        for (int sequence = 0; sequence < batches; sequence++)
            replay(next_id, sequence, 0, 0);
}

static bool is_known(int64_t id)
{
    return producer_find(&producers, id) != NULL;
}

static void a_producer_stays_for_its_retries_whatever_the_wall_clock_says(void **state)
{
    flood(100, 1);
    producer_find(&producers, FLOOD_FIRST_ID)->is_replayed = false;
    producers.minute += PRODUCER_RETRY_MINUTES;
    producer_state_trim_idle(&producers, INT64_MAX, INT64_MAX);
    assert_true(is_known(FLOOD_FIRST_ID));
    replay(FLOOD_FIRST_ID + 99, 1, 0, 0);
    producers.minute++;
    producer_state_trim_idle(&producers, 0, INT64_MAX);
    assert_int_equal(producers.entries.count, 1);
    assert_true(is_known(FLOOD_FIRST_ID + 99));
}

static void the_latest_producers_stay_for_their_retries(void **state)
{
    flood(LIMIT, 1);
    for (int i = 0; i < 5 * LIMIT; i++) {
        flood(1, 1);
        assert_true(is_known(next_id - LIMIT / 6));
    }
}

static void open_transactions_stay(void **state)
{
    for (int i = 0; i < 3 * LIMIT; i++)
        replay(next_id++, 0, BATCH_TRANSACTIONAL, 0);
    producers.minute += 2 * PRODUCER_RETRY_MINUTES;
    producer_state_trim_idle(&producers, INT64_MAX, INT64_MAX);
    assert_int_equal(producers.entries.count, 3 * LIMIT);
    assert_int_equal(producer_first_unstable(&producers), 0);
}

static void producers_whose_write_may_be_undone_stay(void **state)
{
    flood(1000, 1);
    assert_non_null(producer_state_prepare(&producers, 1));
    producer_state_trim_oldest(&producers, 1000, 100);
    assert_int_equal(producers.entries.count, 901);
    assert_true(is_known(1) && is_known(FLOOD_FIRST_ID + 100));
}

static void after_a_snapshot_old_timestamps_count_except_for_the_latest_ids(void **state)
{
    enum { NOW_MS = 3600000 };
    replay(1, 0, 0, NOW_MS - 300000);
    flood(399, 1);
    size_t size = producer_snapshot_size(&producers);
    uint8_t *bytes = mem_alloc(producers.mem, size);
    producer_snapshot_write(&producers, bytes);
    producer_state_fini(&producers);
    assert_int_equal(producer_snapshot_read(&producers, slice_of(bytes, size)), ERR_OK);
    mem_free(producers.mem, bytes, size);
    producer_state_trim_idle(&producers, NOW_MS, INT64_MAX);
    assert_int_equal(producers.entries.count, 101);
    assert_true(is_known(1) && is_known(next_id - 100));
}

static void the_table_shrinks_after_a_flood(void **state)
{
    flood(LIMIT, 1);
    assert_int_equal(producer_state_expire(&producers, 1000, 1), LIMIT);
    assert_int_equal(producers.entries.capacity, 0);
}

static void a_batch_whose_verification_was_forgotten_is_retried(void **state)
{
    struct batch_header header = {.attributes = BATCH_TRANSACTIONAL, .record_count = 1};
    struct producer_terms terms[100];
    const struct producer_batch *duplicate;
    for (header.producer_id = 0; header.producer_id < 100; header.producer_id++) {
        terms[header.producer_id] = (struct producer_terms){.by_client = true, .needs_guard = true};
        assert_int_equal(producer_txn_guard(&producers, &header, true, 0, &terms[header.producer_id].guard), 0);
    }
    producer_state_trim_idle(&producers, 0, INT64_MAX);
    for (header.producer_id = 0; header.producer_id < 100; header.producer_id++)
        assert_int_equal(producer_txn_check(&producers, &header, &terms[header.producer_id], &duplicate),
                         header.producer_id < 50 ? KAFKA_ERROR_NOT_ENOUGH_REPLICAS : KAFKA_ERROR_NONE);
}

#define TRIM_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRIM_TEST(a_producer_stays_for_its_retries_whatever_the_wall_clock_says),
        TRIM_TEST(the_latest_producers_stay_for_their_retries),
        TRIM_TEST(open_transactions_stay),
        TRIM_TEST(producers_whose_write_may_be_undone_stay),
        TRIM_TEST(after_a_snapshot_old_timestamps_count_except_for_the_latest_ids),
        TRIM_TEST(the_table_shrinks_after_a_flood),
        TRIM_TEST(a_batch_whose_verification_was_forgotten_is_retried),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
