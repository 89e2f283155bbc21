/* Goal: a replica confirms a log start offset only when its checkpoint file has it, and keeps no copy of the records.
 * Method: one shard with two log directories on the real machine; the test is the other replicas. */
#include "core/log/log_internal.h"
#include "core/shard/internal.h"
#include "core/shard/log_dir_move.h"
#include "core/shard/log_dir_move_internal.h"
#include "tests/support/marks.h"
#include "tests/unit/core/partition/replicated.h"

#include <glob.h>

enum { RECORDS = 12, BATCH_BYTES = 69, EPOCH = 5, PATIENCE_S = 30 }; /* four batches in each of three segments */

#define RUN_UNTIL(condition)                                                                                           \
    for (int64_t until_ns = io_now_ns(io) + PATIENCE_S * INT64_C(1000000000); !(condition);) {                         \
        assert_true(io_now_ns(io) < until_ns);                                                                         \
        machine_turn(machine, true);                                                                                   \
    }

static struct partition_deletion deletion;
static bool is_deleted;

static int set_up_log(void **state)
{
    struct sent_batches sent = {.length = 0};
    directory_count = 2;
    set_up(state);
    broker.replica_high_watermark_checkpoint_interval_ms = 600000;
    topic.config.segment_bytes = 4 * BATCH_BYTES;
    led_by(2, EPOCH, 3, 3);
    for (int64_t offset = 0; offset < RECORDS; offset++)
        add_batch(&sent, offset, EPOCH, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), EPOCH, 2, 0), KAFKA_ERROR_NONE);
    assert_int_equal(first()->_dir, 0);
    RUN_UNTIL(!data->report.is_running && !log_is_busy(first()->log));
    io_timer_stop(io, &data->watermark_timer); /* so that no checkpoint is written for another reason */
    marks_reset();
    return 0;
}

/* What a start after a crash would find in that log directory. */
static int64_t saved_start(int dir)
{
    char path[400], text[200] = "";
    snprintf(path, sizeof path, "%s/log-start-offset-checkpoint", dir == 0 ? directory : other_directory);
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return 0;
    assert_true(fread(text, 1, sizeof text - 1, file) > 0);
    fclose(file);
    const char *entry = strstr(text, "orders 0 ");
    return entry == NULL ? 0 : strtoll(entry + strlen("orders 0 "), NULL, 10);
}

static size_t count_files(const char *pattern)
{
    char path[400];
    glob_t found = {0};
    snprintf(path, sizeof path, "%s/orders-0/%s", directory, pattern);
    size_t count = glob(path, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    globfree(&found);
    return count;
}

static int64_t reported_start(void)
{
    struct partition_position position;
    assert_true(partition_follow_position(first(), &position));
    assert_true(position.log_start_offset <= saved_start(first()->_dir));
    return position.log_start_offset;
}

static void deletion_done(struct partition_deletion *done)
{
    is_deleted = true;
}

static void lead_alone(void)
{
    assert_int_equal(take_over(SLICE_NULL, EPOCH, RECORDS, 0), KAFKA_ERROR_NONE);
    led_by(1, EPOCH + 1, 1, 1);
}

static void begin_deletion(int64_t offset, int32_t timeout_ms)
{
    is_deleted = false;
    deletion = (struct partition_deletion){.done = deletion_done, .offset = offset};
    partition_delete(first(), &deletion, timeout_ms);
}

static void expect_durable_deletion(int64_t offset, int dir)
{
    RUN_UNTIL(is_deleted);
    assert_int_equal(deletion.error, KAFKA_ERROR_NONE);
    assert_int_equal(deletion.low_watermark, offset);
    assert_int_equal(saved_start(dir), offset);
}

static void fill_disk(void)
{
    assert_int_equal(log_dirs_watch(dirs, 10, INT64_MAX / 4), ERR_OK);
    RUN_UNTIL(log_dirs_is_full(dirs, 0));
}

static void fail_dir(int dir)
{
    log_dirs_fail(dirs, dir);
    expected_stop_err = ERR_SEALED;
}

static void unwatched(struct log_dirs_unwatch *unwatch)
{
    unwatch->done = NULL;
}

static void stop_watching(void)
{
    struct log_dirs_unwatch unwatch = {.done = unwatched};
    log_dirs_unwatch(dirs, &unwatch);
    RUN_UNTIL(unwatch.done == NULL);
}

/* ---- followers and leaders --------------------------------------------------------------------------------------- */

static void a_follower_reports_its_log_start_once_that_is_saved(void **state)
{
    assert_int_equal(take_over(SLICE_NULL, EPOCH, RECORDS, 2), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_start(first()), 2);
    assert_true(data->report.is_running); /* the append has not waited for it */
    assert_int_equal(reported_start(), 0);
    RUN_UNTIL(reported_start() == 2);
    assert_int_equal(take_over(SLICE_NULL, EPOCH, RECORDS, 2), KAFKA_ERROR_NONE);
    assert_false(data->report.is_running);
}

static void a_log_start_that_moves_during_a_checkpoint_gets_the_next_one_at_once(void **state)
{
    shard_data_checkpoint(data);
    assert_int_equal(log_advance_start(first()->log, 2), ERR_OK);
    RUN_UNTIL(!data->report.is_running);
    assert_int_equal(reported_start(), 2);
}

static void a_full_follower_of_a_compacted_topic_deletes_records(void **state)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT | CONFIG_CLEANUP_DELETE;
    led_by(2, EPOCH, 3, 3);
    fill_disk();
    assert_int_equal(take_over(SLICE_NULL, EPOCH, RECORDS + 10, 5), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_log_start(first()), 5);
    assert_int_equal(first()->lag, 0); /* or the check for missed tombstones would take this catch-up for an old one */
    RUN_UNTIL(reported_start() == 5);
    stop_watching();
}

static void a_full_leader_confirms_a_deletion_once_that_is_saved(void **state)
{
    lead_alone();
    fill_disk();
    begin_deletion(2, 60000);
    assert_false(is_deleted);
    expect_durable_deletion(2, 0);
    stop_watching();
}

static void a_deletion_without_a_timeout_waits_for_the_leaders_checkpoint(void **state)
{
    lead_alone();
    begin_deletion(2, 0);
    assert_false(is_deleted);
    expect_durable_deletion(2, 0);
}

static void a_shutdown_does_not_wait_for_the_checkpoint_of_a_deletion(void **state)
{
    lead_alone();
    begin_deletion(2, 60000);
    shard_data_resign(data);
    assert_true(is_deleted);
    assert_int_equal(deletion.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

/* ---- moves and offline log directories --------------------------------------------------------------------------- */

static void a_deletion_at_the_end_of_a_move_is_saved_in_the_new_directory(void **state)
{
    lead_alone();
    assert_int_equal(partition_move(first(), 1), KAFKA_ERROR_NONE);
    const struct partition_move *move = first()->_shard.move;
    RUN_UNTIL(move->state == MOVE_STATE_RENAMING);
    begin_deletion(2, 60000);
    expect_durable_deletion(2, 1);
    RUN_UNTIL(first()->_dir == 1);
    assert_int_equal(partition_durable_start(first()), 2);
}

static void a_deletion_is_not_confirmed_while_a_move_may_switch_to_an_older_checkpoint(void **state)
{
    lead_alone();
    assert_int_equal(partition_move(first(), 1), KAFKA_ERROR_NONE);
    struct partition_move *move = first()->_shard.move;
    RUN_UNTIL(move->entry == MOVE_ENTRY_WRITING);
    move_enter(move, MOVE_STATE_COPYING); /* as during a slow read */
    RUN_UNTIL(move->entry == MOVE_ENTRY_WRITTEN);
    fail_dir(1);
    begin_deletion(2, 60000);
    RUN_UNTIL(!data->report.is_running);
    move_enter(move, MOVE_STATE_READY);
    move_step_later(move, 0);
    assert_false(is_deleted);
    assert_mark_reached(log_start_offset_was_not_saved);
    expect_durable_deletion(2, 0);
}

static void a_deletion_is_not_confirmed_if_its_log_directory_goes_offline(void **state)
{
    lead_alone();
    begin_deletion(2, 60000);
    fail_dir(0);
    RUN_UNTIL(!data->report.is_running);
    partition_offline(first()); /* as the shard's next tick does */
    assert_true(is_deleted);
    assert_int_equal(saved_start(0), 0);
    assert_int_equal(deletion.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_mark_reached(log_start_offset_was_not_saved);
}

/* After the next start the log would begin at 0 again, and lack the records that were never uploaded. */
static void a_tiered_log_keeps_its_segments_if_its_log_directory_goes_offline(void **state)
{
    broker.remote_log_storage_system_enable = topic.config.remote_storage_enable = true;
    lead_alone();
    begin_deletion(8, 60000);
    fail_dir(0);
    RUN_UNTIL(!data->report.is_running);
    partition_offline(first()); /* as the shard's next tick does */
    assert_true(is_deleted);
    assert_int_equal(saved_start(0), 0);
    assert_int_equal(count_files("*.log"), 3);
}

/* ---- *.discarded files ------------------------------------------------------------------------------------------- */

static void advance_start(int64_t offset)
{
    assert_int_equal(take_over(SLICE_NULL, EPOCH, offset, offset), KAFKA_ERROR_NONE);
    RUN_UNTIL(!log_is_busy(first()->log));
}

/* One file has the offsets 6 and 7, and is named after offset 4. The other has the offsets from 8 on. */
static void discard_from_6(void)
{
    assert_int_equal(cut_to(6, EPOCH, false), KAFKA_ERROR_NONE);
    assert_int_equal(count_files("*.discarded"), 2);
}

static void a_discarded_file_goes_when_the_log_start_passes_its_first_record(void **state)
{
    struct sent_batches sent = {.length = 0};
    discard_from_6();
    add_batch(&sent, 6, EPOCH, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), EPOCH, 2, 0), KAFKA_ERROR_NONE);
    advance_start(6);
    assert_int_equal(count_files("*.discarded"), 2);
    advance_start(7);
    assert_int_equal(count_files("*.discarded"), 1);
    assert_int_equal(count_files("*8-*.discarded"), 1);
    assert_mark_reached(discarded_file_is_below_log_start);
}

static void a_replica_that_missed_a_deletion_removes_its_discarded_files(void **state)
{
    discard_from_6();
    assert_int_equal(cut_to(100, EPOCH, true), KAFKA_ERROR_NONE);
    log_tick(first()->log, io_wall_ms(io));
    RUN_UNTIL(!log_is_busy(first()->log));
    assert_int_equal(count_files("*.discarded"), 0);
}

#define WITH_LOG(test) cmocka_unit_test_setup_teardown(test, set_up_log, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_LOG(a_follower_reports_its_log_start_once_that_is_saved),
        WITH_LOG(a_log_start_that_moves_during_a_checkpoint_gets_the_next_one_at_once),
        WITH_LOG(a_full_follower_of_a_compacted_topic_deletes_records),
        WITH_LOG(a_full_leader_confirms_a_deletion_once_that_is_saved),
        WITH_LOG(a_deletion_without_a_timeout_waits_for_the_leaders_checkpoint),
        WITH_LOG(a_shutdown_does_not_wait_for_the_checkpoint_of_a_deletion),
        WITH_LOG(a_deletion_at_the_end_of_a_move_is_saved_in_the_new_directory),
        WITH_LOG(a_deletion_is_not_confirmed_while_a_move_may_switch_to_an_older_checkpoint),
        WITH_LOG(a_deletion_is_not_confirmed_if_its_log_directory_goes_offline),
        WITH_LOG(a_tiered_log_keeps_its_segments_if_its_log_directory_goes_offline),
        WITH_LOG(a_discarded_file_goes_when_the_log_start_passes_its_first_record),
        WITH_LOG(a_replica_that_missed_a_deletion_removes_its_discarded_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
