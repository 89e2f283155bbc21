/* Goal: `ringmain recover --accept-loss` gives up only the records that are lost, also if the broker crashes again.
 * Method: a simulated broker is killed, and its journal is removed or damaged. */
#include "core/log/follower/log_follow.h"
#include "tests/support/marks.h"
#include "tests/unit/net/start/journal_fixture.h"

static bool find_stray(void *context, const char *name, bool is_directory)
{
    if (strncmp(name, JOURNAL_NAME, strlen(JOURNAL_NAME)) == 0 && strstr(name, "-stray") != NULL)
        *(struct file *)context = load(in(own, name));
    return true;
}

static int64_t repair_offset_as_replica(int64_t *end_offset)
{
    struct log *log;
    struct topic_config config = handler.host.config->topic_defaults;
    const struct log_options options = {
        .directory = in(own, "orders-0"), .topic_id = orders.id, .has_replicas = true, .config = &config};
    sim_node_start(handler.host.node, 0);
    struct io *io = sim_node_io(handler.host.node, 0);
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    int64_t offset = log_repair_offset(log);
    *end_offset = log_end_offset(log);
    log_close(log);
    crash();
    return offset;
}

static void an_accepted_loss_keeps_the_file_and_marks_the_replicas_for_repair(void **state)
{
    for (enum damage damage = 0; damage < DAMAGES; damage++) {
        open_crashed(state);
        struct file damaged = {0}, kept = {0};
        damage_journal(damage);
        if (damage != MISSING)
            damaged = load(journal_path);
        assert_start_is_offline("a journal cannot be read");
        accept_loss_as_advised();
        assert_int_equal(fs_list(disk(), own, find_stray, &kept), ERR_OK);
        assert_int_equal(kept.length, damaged.length);
        assert_true(kept.length == 0 || memcmp(kept.data, damaged.data, kept.length) == 0);
        int64_t end_offset, repair_offset = repair_offset_as_replica(&end_offset);
        assert_in_range(repair_offset, 0, RECORDS - 1);
        assert_int_equal(end_offset, damage == FLIPPED_BLOCK ? RECORDS : repair_offset); /* later blocks are replayed */
        start();
        assert_null(strstr(warnings, "offline"));
        assert_int_equal(log_dirs_previous_epoch(handler.host.broker->dirs), -1);
        assert_int_equal(handler_produce(&orders, 0, handler_text("next"), -1)->base_offset, end_offset);
        close_broker(state);
    }
}

/* The start must fsync the log, so that the next one does not take the gap for a power cut. The topic is compacted,
 * because a gap in another log counts as corruption, which causes an fsync anyway. */
static void a_crash_after_an_accepted_loss_keeps_the_records_behind_a_gap(void **state)
{
    create_orders("cleanup.policy=compact");
    handler_configure(&orders, "segment.ms", "1000");
    handler_configure(&orders, "min.compaction.lag.ms", "3600000"); /* a compaction would explain the gap */
    produce(&orders, 2);
    wait_seconds(2);
    produce(&orders, 1);
    assert_int_equal(log_segment_count(partition_of(&orders)->log), 2);
    handler_configure(&orders, "segment.ms", "3600000"); /* another roll would fsync the log */
    crash();
    struct file segment = load(in(own, "orders-0/00000000000000000000.log"));
    store(segment.path, segment.data, segment.length / 2); /* offset 1 is lost */
    damage_journal(MISSING);
    assert_int_equal(recover("--accept-loss /a /b"), 0);
    configure("log.cleaner.backoff.ms=3600000"); /* the cleaner would fsync the log too */
    marks_reset();
    start();
    assert_int_equal(log_damage_count(partition_of(&orders)->log), 0);
    produced *acknowledged = handler_produce(&orders, 0, handler_text("acknowledged"), -1);
    assert_int_equal(acknowledged->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(acknowledged->base_offset, 3);
    crash();
    start();
    assert_int_equal(handler_fetch(&orders, 0, 0, 0)->high_watermark, 4);
    struct slice records = handler_fetch(&orders, 0, 3, 0)->records.data;
    assert_non_null(memmem(records.data, records.length, "acknowledged", strlen("acknowledged")));
    assert_mark_reached(accepted_loss_kept_segments_above_recovery_point);
}

/* Offset 0 is checkpointed, because a start writes the first checkpoint of a young log anyway. Offsets 1 and 2 are only
 * in the journal and the page cache. Returns the first segment. */
static struct file crash_above_recovery_point(const char *policy, const char *segment_ms)
{
    create_orders(policy);
    handler_configure(&orders, "min.compaction.lag.ms", "3600000"); /* a compaction would explain a gap */
    produce(&orders, 1);
    sim_broker_stop(&handler.host);
    start();
    produce(&orders, 1);
    wait_seconds(1);
    handler_configure(&orders, "segment.ms", segment_ms);
    produce(&orders, 1);
    handler_configure(&orders, "segment.ms", "3600000");
    crash();
    assert_non_null(strstr(load(in(own, "recovery-point-offset-checkpoint")).data, "orders 0 1\n"));
    return load(in(own, "orders-0/00000000000000000000.log"));
}

#define MARK "orders-0/09223372034707292159.damaged"

enum loss { GAP, COMPACTED_GAP, INVALID_BATCH, LOSSES };

/* Offset 1 is lost, and offset 2 is intact. */
static void accept_loss_above_recovery_point(enum loss loss)
{
    struct file segment =
        crash_above_recovery_point(loss == COMPACTED_GAP ? "cleanup.policy=compact" : "cleanup.policy=delete",
                                   loss == INVALID_BATCH ? "3600000" : "500");
    assert_int_equal(exists(in(own, "orders-0/00000000000000000002.log")), loss != INVALID_BATCH);
    if (loss == INVALID_BATCH)
        ((uint8_t *)segment.data)[segment.length / 3 + BATCH_HEADER_BYTES + 4] ^= 1;
    store(segment.path, segment.data, loss == INVALID_BATCH ? segment.length : segment.length / 2);
    damage_journal(MISSING);
    assert_int_equal(recover("--accept-loss /a /b"), 0);
    configure("log.flush.offset.checkpoint.interval.ms=500");
    marks_reset();
}

static void assert_last_record(int64_t offset, const char *value)
{
    assert_int_equal(handler_fetch(&orders, 0, 0, 0)->high_watermark, offset + 1);
    struct slice records = handler_fetch(&orders, 0, offset, 0)->records.data;
    assert_non_null(memmem(records.data, records.length, value, strlen(value)));
}

/* Right after a start, the record bypasses the journal. */
static void produce_and_crash(void)
{
    produced *acknowledged = handler_produce(&orders, 0, handler_text("acknowledged"), -1);
    assert_int_equal(acknowledged->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(acknowledged->base_offset, 3);
    crash();
}

static void the_first_record_after_an_accepted_loss_survives_a_crash(void **state)
{
    for (enum loss loss = 0; loss < LOSSES; loss++) {
        open_broker(state);
        accept_loss_above_recovery_point(loss);
        start_without_waiting();
        produce_and_crash();
        start();
        assert_last_record(3, "acknowledged");
        assert_mark_reached(incomplete_mark_awaits_checkpoint);
        close_broker(state);
    }
}

static void records_after_an_accepted_loss_survive_a_crash_while_no_checkpoint_can_be_written(void **state)
{
    for (int round = 0; round < 2 * LOSSES; round++) {
        open_broker(state);
        accept_loss_above_recovery_point(round / 2);
        struct file checkpoint = load(in(own, "recovery-point-offset-checkpoint"));
        char starved[FS_PATH_MAX];
        snprintf(starved, sizeof(starved), "%s/recovery-point-offset-checkpoint.tmp", own);
        sim_disk_faults(sim_node_disk(handler.host.node))->starved_path = starved;
        start_without_waiting();
        if (round % 2 == 1) {
            wait_seconds(2); /* several checkpoints fail */
            assert_true(exists(in(own, MARK)));
        }
        produce_and_crash();
        assert_unchanged(&checkpoint);
        sim_disk_faults(sim_node_disk(handler.host.node))->starved_path = NULL;
        start();
        assert_last_record(3, "acknowledged");
        assert_mark_reached(incomplete_mark_awaits_checkpoint);
        close_broker(state);
    }
}

/* Later checkpoints leave an offline log directory out, and do not fail. */
static void kept_records_survive_a_checkpoint_that_takes_the_log_directory_offline(void **state)
{
    for (enum loss loss = 0; loss < LOSSES; loss++) {
        open_broker(state);
        accept_loss_above_recovery_point(loss);
        char denied[FS_PATH_MAX];
        snprintf(denied, sizeof(denied), "%s/recovery-point-offset-checkpoint.tmp", own);
        start_without_waiting();
        sim_disk_faults(sim_node_disk(handler.host.node))->denied_path = denied;
        wait_seconds(4);
        assert_non_null(strstr(warnings, "offline"));
        crash();
        sim_disk_faults(sim_node_disk(handler.host.node))->denied_path = NULL;
        start();
        assert_last_record(2, "value 0");
        assert_mark_reached(incomplete_mark_awaits_checkpoint);
        close_broker(state);
    }
}

/* While the mark exists, the gap that a power cut leaves in new records would be kept too. */
static void the_mark_of_an_accepted_loss_does_not_wait_for_the_periodic_checkpoint(void **state)
{
    for (enum loss loss = 0; loss < LOSSES; loss++) {
        open_broker(state);
        accept_loss_above_recovery_point(loss);
        configure("log.flush.offset.checkpoint.interval.ms=3600000");
        start();
        wait_seconds(3);
        assert_false(exists(in(own, MARK)));
        assert_mark_reached(incomplete_mark_awaits_checkpoint);
        close_broker(state);
    }
}

/* The mark must go in the end, or a later power cut would be reported as corruption. */
static void no_power_cut_after_an_accepted_loss_sets_the_kept_records_aside(void **state)
{
    for (enum loss loss = 0; loss < LOSSES; loss++) {
        open_broker(state);
        accept_loss_above_recovery_point(loss);
        cuts.count = 0;
        cuts.watch.before = cut_before;
        sim_disk_set_watch(sim_node_disk(handler.host.node), &cuts.watch);
        start();
        wait_seconds(1);
        assert_false(exists(in(own, MARK)));
        assert_non_null(strstr(load(in(own, "recovery-point-offset-checkpoint")).data, "orders 0 3\n"));
        assert_int_equal(fs_sync_directory(disk(), in(own, "orders-0")), ERR_OK); /* the removal is durable */
        cut_before(&cuts.watch, sim_node_disk(handler.host.node));
        sim_disk_set_watch(sim_node_disk(handler.host.node), NULL);
        for (int i = 0; i < cuts.count; i++) {
            crash();
            sim_node_set_disk(handler.host.node, cuts.disks[i]);
            start();
            assert_last_record(2, "value 0");
        }
        assert_mark_reached(incomplete_mark_awaits_checkpoint);
        close_broker(state);
    }
}

static void a_replica_keeps_the_records_behind_an_accepted_loss_when_it_is_opened_again(void **state)
{
    for (enum loss loss = 0; loss < LOSSES; loss++) {
        open_broker(state);
        accept_loss_above_recovery_point(loss);
        int64_t end_offset;
        assert_int_equal(repair_offset_as_replica(&end_offset), 1);
        assert_int_equal(end_offset, 3);
        start();
        assert_last_record(2, "value 0");
        assert_mark_reached(incomplete_mark_awaits_checkpoint);
        close_broker(state);
    }
}

static void a_start_after_a_clean_shutdown_removes_the_mark_of_an_accepted_loss(void **state)
{
    accept_loss_above_recovery_point(COMPACTED_GAP);
    start_without_waiting();
    sim_broker_stop(&handler.host);
    assert_true(exists(in(own, MARK)));
    start_without_waiting();
    assert_false(exists(in(own, MARK)));
    assert_last_record(2, "value 0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_accepted_loss_keeps_the_file_and_marks_the_replicas_for_repair),
        RUNNING_TEST(a_crash_after_an_accepted_loss_keeps_the_records_behind_a_gap),
        cmocka_unit_test(the_first_record_after_an_accepted_loss_survives_a_crash),
        cmocka_unit_test(records_after_an_accepted_loss_survive_a_crash_while_no_checkpoint_can_be_written),
        cmocka_unit_test(kept_records_survive_a_checkpoint_that_takes_the_log_directory_offline),
        cmocka_unit_test(the_mark_of_an_accepted_loss_does_not_wait_for_the_periodic_checkpoint),
        cmocka_unit_test(no_power_cut_after_an_accepted_loss_sets_the_kept_records_aside),
        cmocka_unit_test(a_replica_keeps_the_records_behind_an_accepted_loss_when_it_is_opened_again),
        RUNNING_TEST(a_start_after_a_clean_shutdown_removes_the_mark_of_an_accepted_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
