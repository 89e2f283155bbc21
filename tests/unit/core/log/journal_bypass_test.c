/* Goal: a log writes its bytes to the journal only while an fsync of them would be small, and they become durable
 * either way. */
#include "core/journal/bypass.h"
#include "core/journal/internal.h"
#include "tests/unit/core/log/room.h"

enum { SMALL = 4 << 10, LARGE = 120 << 10, MS = 1000000 };

static struct journal *journal;
static struct log *tested;

static int bypass_set_up(void **state)
{
    room_open(1);
    config.segment_bytes = 1 << 30;
    const struct journal_options options = {.directory = "/data", .bytes = 128 << 20};
    assert_int_equal(fs_make_directory(io_fs(io), options.directory), ERR_OK);
    assert_int_equal(journal_open(io, &options, &journal), ERR_OK);
    while (journal_is_opening(journal))
        step(node);
    assert_true(journal_is_ready(journal));
    tested = open_on(node, 0, journal);
    return 0;
}

static int bypass_tear_down(void **state)
{
    flush(node, tested);
    while (journal_is_busy(journal))
        step(node);
    log_close(tested);
    journal_close(journal);
    sim_close(sim);
    return 0;
}

static void bypass_append(size_t size)
{
    static uint8_t bytes[LARGE + 256], value[LARGE];
    struct batch_builder builder;
    struct batch_header header;
    int appended;
    batch_builder_init(&builder, bytes, sizeof bytes);
    assert_true(batch_builder_add(&builder, 1000, SLICE_NULL, slice_of(value, size), SLICE_NULL, 0));
    struct slice batch = batch_builder_finish(&builder, NULL);
    assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
    struct log_piece piece = {.data = bytes, .header = &header};
    assert_int_equal(log_append(tested, &piece, 1, 0, &appended), ERR_OK);
}

static void bypass_commit(void)
{
    log_commit(tested);
    for (int i = 0; log_durable_offset(tested) < log_end_offset(tested); i++) {
        assert_true(i < 100000);
        step(node);
    }
}

/* Appends `count` batches as acks=all does, and returns whether the last one went to the journal. */
static bool bypass_produce(int count, size_t size)
{
    log_await(tested);
    for (int i = 0; i < count; i++)
        bypass_append(size);
    bool is_journaled = log_is_journaled(tested);
    bypass_commit();
    return is_journaled;
}

static uint64_t bypass_journal_bytes(void)
{
    struct journal_stats stats;
    journal_read_stats(journal, &stats);
    return stats.bytes;
}

static void small_appends_stay_in_the_journal_however_many_there_are(void **state)
{
    for (int i = 0; i < 500; i++)
        assert_true(bypass_produce(1, SMALL));
}

static void large_appends_are_written_once(void **state)
{
    for (int i = 0; i < 20; i++)
        assert_false(bypass_produce(1, LARGE));
    assert_int_equal(bypass_journal_bytes(), 0);
}

static void small_appends_that_queue_up_leave_the_journal_and_stay_out(void **state)
{
    assert_false(bypass_produce(40, SMALL));
    uint64_t before = bypass_journal_bytes();
    for (int i = 0; i < 10; i++)
        assert_false(bypass_produce(20, SMALL));
    assert_true(bypass_journal_bytes() - before < (uint64_t)10 * SMALL);
}

static void a_log_returns_to_the_journal_after_one_small_fsync(void **state)
{
    assert_false(bypass_produce(1, LARGE));
    assert_false(bypass_produce(1, SMALL));
    assert_true(bypass_produce(1, SMALL));
}

/* Appends for three seconds without waiting, and commits once a second, as durability `os` does. */
static void bypass_produce_unawaited(int per_second)
{
    sim_run_for(sim, (int64_t)2000 * MS);
    for (int i = 1; i <= 3 * per_second; i++) {
        bypass_append(SMALL);
        sim_node_wake(node);
        sim_run_for(sim, (int64_t)1000 * MS / per_second);
        if (i % per_second == 0)
            bypass_commit();
    }
}

static void a_busy_log_that_nobody_waits_for_is_written_once(void **state)
{
    bypass_produce_unawaited(250);
    assert_true(bypass_journal_bytes() < (uint64_t)log_size_bytes(tested) / 10);
}

static void a_quiet_log_that_nobody_waits_for_needs_no_fsync(void **state)
{
    bypass_produce_unawaited(10);
    assert_true(bypass_journal_bytes() >= (uint64_t)log_size_bytes(tested));
}

/* Reports a queue of writes, whose bytes wait less once the journal is bypassed. */
static void bypass_saturate_until(enum journal_bypass wanted)
{
    struct journal_ring *ring = journal->ring;
    for (int i = 0; journal_read_bypass(journal) != wanted; i++) {
        assert_true(i < 1000);
        sim_node_wake(node);
        sim_run_for(sim, (int64_t)10 * MS);
        journal_saturation_add_block(&ring->saturation, 1 << 20, (int64_t)80 * MS, ring->is_drive_bound ? 0 : MS);
        ring_update_saturation(ring, io_now_ns(io));
    }
}

static void the_journal_is_used_again_when_a_saturated_drive_becomes_idle(void **state)
{
    assert_true(bypass_produce(1, 16 << 10));
    bypass_saturate_until(JOURNAL_BYPASS_TRIAL);
    bypass_saturate_until(JOURNAL_BYPASS_ON);
    assert_false(bypass_produce(1, 16 << 10));
    sim_run_for(sim, (int64_t)4000 * MS);
    assert_int_equal(journal_read_bypass(journal), JOURNAL_BYPASS_OFF);
}

int main(void)
{
#define BYPASS_TEST(name) cmocka_unit_test_setup_teardown(name, bypass_set_up, bypass_tear_down)
    const struct CMUnitTest tests[] = {
        BYPASS_TEST(small_appends_stay_in_the_journal_however_many_there_are),
        BYPASS_TEST(large_appends_are_written_once),
        BYPASS_TEST(small_appends_that_queue_up_leave_the_journal_and_stay_out),
        BYPASS_TEST(a_log_returns_to_the_journal_after_one_small_fsync),
        BYPASS_TEST(a_busy_log_that_nobody_waits_for_is_written_once),
        BYPASS_TEST(a_quiet_log_that_nobody_waits_for_needs_no_fsync),
        BYPASS_TEST(the_journal_is_used_again_when_a_saturated_drive_becomes_idle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
