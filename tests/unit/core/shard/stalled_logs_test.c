/* Goal: the event loop neither renames nor opens a file in a directory that is known to be stalled, and the work that
 * needs such a call is done afterwards.
 * Method: the test marks the directory as stalled. Its drive works, so a call that is made shows in the files. */
#include "core/dirs/log_dirs_internal.h"
#include "core/log/log_internal.h"
#include "core/log/log_sealed.h"
#include "core/partition/local_start.h"
#include "core/shard/internal.h"
#include "tests/unit/core/partition/replicated.h"

static void set_stalled(bool is_stalled)
{
    dirs->dirs[first()->_dir].stall.is_blocked = is_stalled;
}

/* Three segments with one batch each, all of them closed. */
static struct log *fill(void)
{
    struct log *log = first()->log;
    topic.config.segment_bytes = 100;
    for (int i = 0; i < 3; i++) {
        struct sent sent;
        send_batch(&sent, -1, -1, -1, 1);
        await(&sent);
    }
    log_flush(log);
    while (log_is_busy(log) || data->context.jobs > 0)
        machine_turn(machine, true);
    log_spare_descriptors(log);
    assert_int_equal(log->segment_count, 3);
    return log;
}

static void retention_waits(void **state)
{
    struct log *log = fill();
    topic.config.retention_bytes = log_active(log)->size;
    set_stalled(true);
    assert_int_equal(log_retain(log, io_wall_ms(io), 3), 0);
    assert_true(log_retain_waits(log));
    set_stalled(false);
    assert_int_equal(log_retain(log, io_wall_ms(io), 3), 2);
}

static void the_log_start_offset_advances_and_its_segments_are_deleted_later(void **state)
{
    struct log *log = fill();
    set_stalled(true);
    assert_int_equal(log_advance_start(log, 2), ERR_OK);
    log_tick(log, 0);
    assert_int_equal(log_start_offset(log), 2);
    assert_int_equal(log->segment_count, 3);
    set_stalled(false);
    log_tick(log, 0);
    assert_int_equal(log->segment_count, 1);
}

static void a_fetch_from_a_closed_segment_gets_a_retriable_error(void **state)
{
    const struct partition_read request = {
        .max_bytes = 1000, .current_leader_epoch = -1, .last_fetched_epoch = -1, .replica_id = -1};
    struct partition_read read = request;
    struct log *log = fill();
    set_stalled(true);
    read_partition(first(), &read);
    assert_int_equal(read.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(SEGMENT_OF(log->segments.next)->file, IO_NONE);
    set_stalled(false);
    read = request;
    read_partition(first(), &read);
    assert_int_equal(read.error, KAFKA_ERROR_NONE);
    assert_true(read.length > 0);
    partition_release_read(&read);
}

static void an_index_is_not_read(void **state)
{
    struct log *log = fill();
    struct segment *segment = SEGMENT_OF(log->segments.next);
    assert_int_equal(log_segment_file(log, segment), ERR_OK);
    log_unload_index(log, segment);
    set_stalled(true);
    assert_int_equal(log_load_index(log, segment), ERR_AGAIN);
    set_stalled(false);
    assert_int_equal(log_load_index(log, segment), ERR_OK);
}

static void the_producer_snapshot_for_an_upload_is_not_read(void **state)
{
    struct producer_state producers;
    producer_state_init(&producers, io_mem(io));
    set_stalled(true);
    assert_int_equal(local_start_read_producers(first(), &producers), ERR_AGAIN);
    set_stalled(false);
    assert_int_equal(local_start_read_producers(first(), &producers), ERR_NOT_FOUND);
    producer_state_fini(&producers);
}

static void local_retention_by_the_time_of_the_file_waits(void **state)
{
    struct log *log = fill();
    int64_t later_ms = io_wall_ms(io) + 60000;
    SEGMENT_OF(log->segments.next)->max_timestamp = later_ms + 1;
    topic.config.local_retention_ms = 1000;
    topic.config.local_retention_bytes = -1;
    set_stalled(true);
    assert_int_equal(log_local_retention_end(log, later_ms, 1), 0);
    set_stalled(false);
    assert_int_equal(log_local_retention_end(log, later_ms, 1), 1);
}

/* The time of the newest segment's file decides whether the log has to be fetched again. */
static void a_compacted_follower_does_not_catch_up_and_keeps_its_log(void **state)
{
    struct sent_batches sent = {.length = 0};
    fill();
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.delete_retention_ms = INT64_MAX;
    topic.config.segment_bytes = 1 << 20;
    assert_int_equal(log_segment_file(first()->log, log_active(first()->log)), ERR_OK);
    led_by(2, 5, 3, 3);
    add_batch(&sent, 20, 5, -1, -1, 0);
    set_stalled(true);
    assert_int_equal(take_over(SLICE_NULL, 5, 3, 0), KAFKA_ERROR_NONE);
    assert_int_equal(take_over(sent_slice(&sent), 5, 100, 0), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_log_end(first()), 3);
    set_stalled(false);
    assert_int_equal(take_over(sent_slice(&sent), 5, 100, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_end(first()), 21);
}

static void run_for_a_moment(void)
{
    for (int64_t until_ns = io_now_ns(io) + 150000000; io_now_ns(io) < until_ns; usleep(1000))
        machine_turn(machine, false);
}

/* The directory stalls once more before the producer state is rebuilt, which must not take the replica offline. */
static void a_truncation_waits(void **state)
{
    struct partition_follow follow = {.done = follow_done, .leader_epoch = 5, .offset = 2};
    struct log *log = fill();
    led_by(2, 5, 3, 3);
    first()->high_watermark = 2;
    set_stalled(true);
    follow_answers = 0;
    partition_follow_truncate(first(), &follow);
    run_for_a_moment();
    assert_int_equal(log_end_offset(log), 3);
    assert_int_equal(follow_answers, 0);
    set_stalled(false);
    while (log_end_offset(log) == 3)
        machine_turn(machine, true);
    set_stalled(true);
    run_for_a_moment();
    set_stalled(false);
    assert_int_equal(await_follow(&follow), KAFKA_ERROR_NONE);
    assert_int_equal(log_end_offset(log), 2);
    assert_int_equal(first()->state, PARTITION_ONLINE);
}

/* After a failed test the shutdown would otherwise wait forever. */
static int tear_down_responsive(void **state)
{
    set_stalled(false);
    return tear_down(state);
}

#define MAY_STALL(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down_responsive)

int main(void)
{
    directory_count = 2; /* a broker's only directory is never stalled */
    const struct CMUnitTest tests[] = {
        MAY_STALL(retention_waits),
        MAY_STALL(the_log_start_offset_advances_and_its_segments_are_deleted_later),
        MAY_STALL(a_fetch_from_a_closed_segment_gets_a_retriable_error),
        MAY_STALL(an_index_is_not_read),
        MAY_STALL(the_producer_snapshot_for_an_upload_is_not_read),
        MAY_STALL(local_retention_by_the_time_of_the_file_waits),
        MAY_STALL(a_compacted_follower_does_not_catch_up_and_keeps_its_log),
        MAY_STALL(a_truncation_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
