/* Goal: a valid batch stays in its log or in a *.truncated file, whatever was done to the files between two starts.
 * Method: one shard with two log directories on the real machine; shell commands play the operator. */
#include "core/log/log_internal.h"
#include "core/meta/internal.h"
#include "core/shard/internal.h"
#include "core/shard/log_dir_move.h"
#include "tests/unit/core/partition/replicated.h"

enum { RECORDS = 12, BATCH_BYTES = 69, EPOCH = 5 }; /* four batches in each of three segments */
#define SEGMENT(offset) "orders-0/0000000000000000000" #offset ".log"
#define CRASH           "rm -f .kafka_cleanshutdown $OTHER/.kafka_cleanshutdown; "
#define POINT_0         "printf '0\\n1\\norders 0 0\\n' >recovery-point-offset-checkpoint; "
#define GARBAGE         "echo garbage >recovery-point-offset-checkpoint; "
#define GAP             "truncate -s 207 " SEGMENT(0) "; : >orders-0/00000000000000000000.index; "
#define FLIP(file, pos) "printf '\\177' | dd of=" file " bs=1 seek=" #pos " conv=notrunc status=none; "
#define ERASE(file, at) "dd if=/dev/zero of=" file " bs=69 count=1 seek=" #at " conv=notrunc status=none; "

static int32_t replica_count;

static int run_there(const char *command)
{
    char line[1200];
    snprintf(line, sizeof line, "cd '%s' && OTHER='%s' && { %s\n}", directory, other_directory, command);
    return system(line);
}

static void expect_truncated_bytes(const char *parent, int bytes)
{
    char command[200];
    snprintf(command, sizeof command, "test $(cat %s/*.truncated 2>/dev/null | wc -c) = %d", parent, bytes);
    assert_int_equal(run_there(command), 0);
}

static int set_up_log(void **state)
{
    struct sent_batches sent = {.length = 0};
    directory_count = 2;
    replica_count = 1;
    set_up(state);
    topic.config.segment_bytes = 4 * BATCH_BYTES;
    led_by(2, EPOCH, 3, 3);
    for (int64_t offset = 0; offset < RECORDS; offset++)
        add_batch(&sent, offset, EPOCH, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), EPOCH, RECORDS, 0), KAFKA_ERROR_NONE);
    assert_int_equal(first()->_dir, 0);
    return 0;
}

static void restart_after(const char *command)
{
    close_all();
    assert_int_equal(run_there(command), 0);
    open_all();
    led_by(replica_count == 1 ? 1 : 2, EPOCH, replica_count, replica_count);
}

static void expect_whole_log(int damage_count)
{
    assert_int_equal(partition_log_end(first()), RECORDS);
    assert_int_equal(log_segment_count(first()->log), 3);
    assert_int_equal(log_damage_count(first()->log), damage_count);
}

static void a_compacted_log_that_is_moved_by_hand_keeps_its_segments(void **state)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    replica_count = 3;
    restart_after(GAP "mv orders-0 $OTHER");
    expect_whole_log(0);
    assert_int_equal(log_repair_offset(first()->log), -1);
    restart_after(CRASH "mv $OTHER/orders-0 .");
    expect_whole_log(0);
    assert_int_equal(log_repair_offset(first()->log), 3); /* after a crash, the leader may have what is missing */
}

static void a_gap_is_kept_and_reported_without_a_recovery_point(void **state)
{
    restart_after(GAP CRASH GARBAGE);
    expect_whole_log(1);
    restart_after(CRASH "rm recovery-point-offset-checkpoint");
    expect_whole_log(1);
}

/* Without a snapshot the segment is read for its producers, although it is below the recovery point. */
static void an_emptied_first_segment_does_not_advance_the_log_start(void **state)
{
    restart_after(CRASH "rm -f orders-0/*.snapshot; : >" SEGMENT(0));
    assert_int_equal(log_advance_start(first()->log, 0), ERR_OK);
    while (log_is_flushing(first()->log)) /* a deletion waits for that */
        machine_turn(machine, true);
    assert_int_equal(log_segment_count(first()->log), 3);
    assert_int_equal(partition_log_start(first()), 0);
}

static void a_batch_between_two_ranges_of_zeros_is_found(void **state)
{
    restart_after(ERASE(SEGMENT(0), 0) ERASE(SEGMENT(0), 2) CRASH GARBAGE);
    expect_whole_log(2);
}

static void a_gap_above_the_recovery_point_is_kept_after_a_clean_shutdown(void **state)
{
    restart_after(GAP POINT_0);
    assert_int_equal(partition_log_end(first()), RECORDS);
}

static void an_unknown_recovery_point_is_not_checkpointed_as_0(void **state)
{
    restart_after(GAP CRASH GARBAGE);
    log_retire(first()->log); /* so that it is not fsynced */
    for (shard_data_checkpoint(data); data->report.is_running;)
        machine_turn(machine, true);
    assert_int_equal(run_there("grep -q '^orders 0 ' replication-offset-checkpoint"), 0);
    assert_int_not_equal(run_there("grep -q '^orders 0 0' recovery-point-offset-checkpoint"), 0);
    expected_stop_err = ERR_AGAIN; /* a retired log opens no file for its fsync */
}

static void compacted_batches_show_that_a_recovery_point_is_too_low(void **state)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    restart_after(GAP CRASH POINT_0 "tail -c 138 " SEGMENT(0) " >rest; mv rest " SEGMENT(0));
    expect_whole_log(0);
}

static void batches_after_corruption_are_kept_without_a_recovery_point(void **state)
{
    restart_after(CRASH GARBAGE FLIP(SEGMENT(0), 270) FLIP(SEGMENT(8), 65) "printf torn >>" SEGMENT(8));
    expect_whole_log(2);
    assert_int_equal(log_size_bytes(first()->log), RECORDS * BATCH_BYTES);
}

static void segments_after_a_gap_above_the_recovery_point_are_renamed(void **state)
{
    restart_after(GAP CRASH POINT_0);
    assert_int_equal(partition_log_end(first()), 3);
    expect_truncated_bytes("orders-0", 8 * BATCH_BYTES);
}

static void only_an_incomplete_last_batch_and_zeros_are_deleted(void **state)
{
    restart_after(CRASH POINT_0 "truncate -s -3 " SEGMENT(8));
    assert_int_equal(log_cut_bytes(first()->log), BATCH_BYTES - 3);
    restart_after(CRASH POINT_0 "truncate -s +200000 " SEGMENT(8));
    assert_int_equal(partition_log_end(first()), RECORDS - 1);
    expect_truncated_bytes("orders-0", 0);
    restart_after(CRASH POINT_0 FLIP(SEGMENT(8), 203)); /* the CRC of the last batch */
    expect_truncated_bytes("orders-0", BATCH_BYTES);
    restart_after(CRASH POINT_0 FLIP(SEGMENT(8), 10)); /* a length, so that the file seems to end in that batch */
    assert_int_equal(partition_log_end(first()), 8);
    expect_truncated_bytes("orders-0", 3 * BATCH_BYTES);
}

static void the_unused_part_of_a_preallocated_segment_is_no_incomplete_write(void **state)
{
    restart_after(CRASH POINT_0 "truncate -s +200000 " SEGMENT(8));
    assert_int_equal(log_cut_bytes(first()->log), 200000);
    topic.config.preallocate = true;
    restart_after(CRASH POINT_0 "truncate -s +200000 " SEGMENT(8));
    assert_int_equal(log_cut_bytes(first()->log), 0);
    restart_after(CRASH POINT_0 "truncate -s -3 " SEGMENT(8));
    assert_int_equal(log_cut_bytes(first()->log), BATCH_BYTES - 3);
}

static void a_follower_keeps_what_it_truncates_while_its_high_watermark_is_unknown(void **state)
{
    replica_count = 3;
    restart_after("rm replication-offset-checkpoint");
    assert_int_equal(cut_to(7, EPOCH, false), KAFKA_ERROR_NONE);
    expect_truncated_bytes("orders-0", 5 * BATCH_BYTES);
}

static void a_follower_keeps_a_copy_of_what_it_truncates_above_its_high_watermark(void **state)
{
    replica_count = 3;
    restart_after("printf '0\\n1\\norders 0 2\\n' >replication-offset-checkpoint");
    assert_int_equal(cut_to(7, EPOCH, false), KAFKA_ERROR_NONE);
    expect_truncated_bytes("orders-0", 0);
    assert_int_equal(run_there("test $(cat orders-0/*.discarded | wc -c) = $((5 * 69))"), 0);
}

static void lost_leader_epochs_are_read_from_the_segments(void **state)
{
    static const char *const faults[] = {"rm orders-0/leader-epoch-checkpoint",
                                         CRASH "printf '0\\n2\\n3 0\\n' >orders-0/leader-epoch-checkpoint",
                                         CRASH "printf '0\\n1\\n7 0\\n' >orders-0/leader-epoch-checkpoint"};
    for (size_t i = 0; i < COUNT_OF(faults); i++) {
        restart_after(faults[i]);
        assert_int_equal(log_last_epoch(first()->log), EPOCH);
        assert_int_equal(log_epoch_of(first()->log, 0), EPOCH);
    }
}

static void a_log_start_offset_beyond_the_end_deletes_nothing(void **state)
{
    restart_after("printf '0\\n1\\norders 0 91\\n' >log-start-offset-checkpoint");
    assert_int_equal(partition_log_start(first()), 0);
}

static void settle(void)
{
    while (data->context.jobs > 0 || moves_count(data) > 0 || !list_empty(&data->deleting))
        machine_turn(machine, true);
}

static void truncated_files_outlive_a_move_and_a_reassignment_but_not_their_topic(void **state)
{
    static const int32_t other_broker = 2;
    static struct image_partition elsewhere[2];
    static struct image_topic reassigned, *all[] = {&reassigned};
    static struct image next = {.topics = all, .topic_count = 1};
    assert_int_equal(run_there("echo one >orders-0/0-1.truncated; echo other >$OTHER/orders-1/0-1.truncated"), 0);
    assert_int_equal(partition_move(first(), 1), KAFKA_ERROR_NONE);
    settle();
    expect_truncated_bytes("orders-0.*-stray", 4);
    assert_int_equal(run_there("test $(ls orders-0.*-stray | wc -l) = 2 && echo two >$OTHER/orders-0/0-1.truncated"),
                     0);
    elsewhere[0] = (struct image_partition){.leader = 2, .replica_count = 1, .replicas = &other_broker};
    elsewhere[1] = *shard_data_find(data, topic.id, 1)->image;
    reassigned = topic;
    reassigned.partitions = elsewhere;
    map_init(&next._by_id, io_mem(io));
    assert_true(map_put(&next._by_id, topic_id_hash(topic.id), &reassigned));
    apply(&next);
    apply(&empty);
    map_fini(&next._by_id);
    settle();
    expect_truncated_bytes("$OTHER/*", 4);
    assert_int_not_equal(run_there("ls */*.log $OTHER/*/*.log 2>/dev/null"), 0);
}

static void a_future_replica_does_not_keep_what_it_truncates(void **state)
{
    struct partition_copy copy;
    first()->log->surveys++; /* the truncation waits, so that the copy gets all records first */
    struct partition_follow cut = {.done = follow_done, .leader_epoch = EPOCH, .offset = 7};
    assert_int_equal(partition_move(first(), 1), KAFKA_ERROR_NONE);
    partition_follow_truncate(first(), &cut);
    while (!permit_is_awaited(&first()->permits, PERMIT_MOVE_SWITCH))
        machine_turn(machine, true);
    first()->log->surveys--;
    while (partition_copy_of(first(), &copy))
        machine_turn(machine, true);
    settle();
    assert_int_equal(partition_log_end(first()), 7);
    expect_truncated_bytes("$OTHER/orders-0", 0);
    expect_truncated_bytes("orders-0.*-stray", 5 * BATCH_BYTES);
}

#define WITH_LOG(test) cmocka_unit_test_setup_teardown(test, set_up_log, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_LOG(a_compacted_log_that_is_moved_by_hand_keeps_its_segments),
        WITH_LOG(an_emptied_first_segment_does_not_advance_the_log_start),
        WITH_LOG(a_batch_between_two_ranges_of_zeros_is_found),
        WITH_LOG(a_gap_is_kept_and_reported_without_a_recovery_point),
        WITH_LOG(a_gap_above_the_recovery_point_is_kept_after_a_clean_shutdown),
        WITH_LOG(an_unknown_recovery_point_is_not_checkpointed_as_0),
        WITH_LOG(compacted_batches_show_that_a_recovery_point_is_too_low),
        WITH_LOG(batches_after_corruption_are_kept_without_a_recovery_point),
        WITH_LOG(segments_after_a_gap_above_the_recovery_point_are_renamed),
        WITH_LOG(the_unused_part_of_a_preallocated_segment_is_no_incomplete_write),
        WITH_LOG(only_an_incomplete_last_batch_and_zeros_are_deleted),
        WITH_LOG(a_follower_keeps_what_it_truncates_while_its_high_watermark_is_unknown),
        WITH_LOG(a_follower_keeps_a_copy_of_what_it_truncates_above_its_high_watermark),
        WITH_LOG(lost_leader_epochs_are_read_from_the_segments),
        WITH_LOG(a_log_start_offset_beyond_the_end_deletes_nothing),
        WITH_LOG(truncated_files_outlive_a_move_and_a_reassignment_but_not_their_topic),
        WITH_LOG(a_future_replica_does_not_keep_what_it_truncates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
