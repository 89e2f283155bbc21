/* Goal: the event loop neither renames nor opens a file in a directory that is known to be stalled, and the work that
 * needs such a call is done afterwards.
 * Method: the test marks the directory as stalled. Its drive works, so a call that is made shows in the files. */
#include "core/dirs/log_dirs_internal.h"
#include "core/log/log_internal.h"
#include "core/log/log_sealed.h"
#include "core/partition/leader/stalled_disk.h"
#include "core/partition/local_start.h"
#include "core/shard/internal.h"
#include "io/reactor/backend.h"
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

static bool is_handed_over(void)
{
    struct stalled_disk disks[2] = {0};
    stalled_disk_poll(&data->context, disks, (int)COUNT_OF(disks));
    assert_int_equal(disks[1 - first()->_dir].waited_ns, 0);
    return disks[first()->_dir].waited_ns > 0;
}

/* No write of this shard is blocked, because the append is refused before it. */
static void a_leader_hands_over_if_an_append_needs_a_new_segment(void **state)
{
    struct sent sent;
    fill();
    broker.ringmain_replica_stall_time_max_ms = 2000;
    set_stalled(true);
    assert_false(is_handed_over());
    send_batch(&sent, -1, -1, -1, 1);
    await(&sent);
    assert_int_equal(sent.append.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_true(is_handed_over());
    broker.ringmain_replica_stall_time_max_ms = 60000;
    assert_false(is_handed_over());
    broker.ringmain_replica_stall_time_max_ms = 2000;
    set_stalled(false);
    assert_false(is_handed_over());
    set_stalled(true);
    assert_false(is_handed_over()); /* nothing has been refused in this stall */
}

/* A producer with outdated metadata returns while another partition's write hangs in the directory's only thread. */
static void a_former_leader_refuses_an_append_without_waiting_for_the_drive(void **state)
{
    struct write_queue *queue = &data->context.writes.dirs[first()->_dir];
    struct sent sent;
    fill();
    led_by(2, 5, 3, 3);
    queue->running++;
    send_batch(&sent, -1, -1, -1, 1);
    partition_append_queue(first());
    int answers = sent.answers;
    queue->running--;
    partition_append_queue(first());
    assert_int_equal(answers, 1);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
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

static void removed_segments_stay_and_no_file_is_closed(void **state)
{
    struct log *log = fill();
    assert_int_equal(log_segment_file(log, log_active(log)), ERR_OK);
    assert_int_equal(log_advance_start(log, 2), ERR_OK);
    set_stalled(true);
    log_tick(log, INT64_MAX);
    log_spare_descriptors(log);
    assert_true(log->deletion.jobs == 0 && log_active(log)->file != IO_NONE);
    set_stalled(false);
    log_tick(log, INT64_MAX);
    assert_false(log_has_removed(log));
}

static void a_send_checks_that_the_newest_records_are_readable(void **state)
{
    struct log *log = fill();
    assert_int_equal(log_segment_file(log, log_active(log)), ERR_OK);
    for (int is_stalled = 0; is_stalled <= 1; is_stalled++) {
        struct partition_read read = {.fetch_offset = 2,
                                      .max_bytes = 1000,
                                      .current_leader_epoch = -1,
                                      .last_fetched_epoch = -1,
                                      .replica_id = -1};
        set_stalled(is_stalled);
        read_partition(first(), &read);
        bool is_right = read.length > 0 && read.hot == !is_stalled;
        partition_release_read(&read);
        assert_true(is_right);
    }
}

/* ---- overdue calls ---- */

static int punctual_calls;

static bool run_timed_call(struct io *caller, struct io_job *job)
{
    if (punctual_calls-- != 0) {
        job->work(job, io_fs(caller));
        return true;
    }
    io_job_start(caller, job);
    return false;
}

/* Timed calls then do not depend on the machine's speed. -1: none becomes overdue. */
static void make_call_overdue_after(int calls)
{
    static struct io_backend backend;
    backend = *io->backend;
    backend.job_run = run_timed_call;
    io->backend = &backend;
    punctual_calls = calls;
}

static void await_overdue_call(void)
{
    assert_true(punctual_calls < 0);
    while (log_has_overdue_call(first()->log))
        machine_turn(machine, true);
}

static void an_overdue_read_of_the_producer_snapshot_leaves_a_follower_online(void **state)
{
    struct partition_follow follow = {.done = follow_done, .leader_epoch = 5, .offset = 3};
    struct log *log = fill();
    struct sent sent;
    assert_int_equal(snapshot_store(first()), ERR_OK);
    send_batch(&sent, -1, -1, -1, 1);
    await(&sent);
    led_by(2, 5, 3, 3);
    first()->high_watermark = 3;
    follow_answers = 0;
    partition_follow_truncate(first(), &follow);
    while (log_end_offset(log) == 4)
        machine_turn(machine, true);
    make_call_overdue_after(0);
    assert_int_equal(await_follow(&follow), KAFKA_ERROR_NONE);
    await_overdue_call();
    assert_int_equal(first()->state, PARTITION_ONLINE);
}

static void an_overdue_stat_does_not_make_a_compacted_follower_discard_its_log(void **state)
{
    struct sent_batches sent = {.length = 0};
    struct log *log = fill();
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.delete_retention_ms = 86400000;
    topic.config.segment_bytes = 1 << 20;
    log_active(log)->max_timestamp = io_wall_ms(io);
    led_by(2, 5, 3, 3);
    add_batch(&sent, 20, 5, -1, -1, 0);
    assert_int_equal(take_over(SLICE_NULL, 5, 100, 0), KAFKA_ERROR_NONE);
    make_call_overdue_after(0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 100, 0), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    await_overdue_call();
    assert_int_equal(take_over(sent_slice(&sent), 5, 100, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_end(first()), 21);
}

static void a_repair_mark_does_not_wait_for_an_fsync(void **state)
{
    struct log *log = fill();
    make_call_overdue_after(1);
    assert_true(log_mark_for_repair(log, 1));
    assert_true(log_repair_offset(log) == 1 && log_is_flushing(log));
}

static void closing_an_idle_segment_has_a_time_limit(void **state)
{
    struct log *log = fill();
    assert_int_equal(log_segment_file(log, log_active(log)), ERR_OK);
    make_call_overdue_after(0);
    log_spare_descriptors(log);
    assert_true(log_has_overdue_call(log) && log_active(log)->file == IO_NONE);
    await_overdue_call();
    assert_int_equal(log_segment_file(log, log_active(log)), ERR_OK);
}

static int set_up_punctual(void **state)
{
    int result = set_up(state);
    make_call_overdue_after(-1);
    return result;
}

/* After a failed test the shutdown would otherwise wait forever. */
static int tear_down_responsive(void **state)
{
    set_stalled(false);
    return tear_down(state);
}

#define MAY_STALL(test) cmocka_unit_test_setup_teardown(test, set_up_punctual, tear_down_responsive)

int main(void)
{
    directory_count = 2; /* a broker's only directory is never stalled */
    const struct CMUnitTest tests[] = {
        MAY_STALL(retention_waits),
        MAY_STALL(the_log_start_offset_advances_and_its_segments_are_deleted_later),
        MAY_STALL(a_fetch_from_a_closed_segment_gets_a_retriable_error),
        MAY_STALL(a_leader_hands_over_if_an_append_needs_a_new_segment),
        MAY_STALL(a_former_leader_refuses_an_append_without_waiting_for_the_drive),
        MAY_STALL(an_index_is_not_read),
        MAY_STALL(the_producer_snapshot_for_an_upload_is_not_read),
        MAY_STALL(local_retention_by_the_time_of_the_file_waits),
        MAY_STALL(a_compacted_follower_does_not_catch_up_and_keeps_its_log),
        MAY_STALL(a_truncation_waits),
        MAY_STALL(removed_segments_stay_and_no_file_is_closed),
        MAY_STALL(a_send_checks_that_the_newest_records_are_readable),
        MAY_STALL(an_overdue_read_of_the_producer_snapshot_leaves_a_follower_online),
        MAY_STALL(an_overdue_stat_does_not_make_a_compacted_follower_discard_its_log),
        MAY_STALL(a_repair_mark_does_not_wait_for_an_fsync),
        MAY_STALL(closing_an_idle_segment_has_a_time_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
