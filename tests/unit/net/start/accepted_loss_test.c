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

static int64_t repair_offset_as_replica(void)
{
    struct log *log;
    struct topic_config config = handler.host.config->topic_defaults;
    const struct log_options options = {
        .directory = in(own, "orders-0"), .topic_id = orders.id, .has_replicas = true, .config = &config};
    sim_node_start(handler.host.node, 0);
    struct io *io = sim_node_io(handler.host.node, 0);
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    int64_t offset = log_repair_offset(log);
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
        int64_t repair_offset = repair_offset_as_replica();
        assert_in_range(repair_offset, 0, RECORDS - 1);
        start();
        assert_null(strstr(warnings, "offline"));
        assert_int_equal(log_dirs_previous_epoch(handler.host.broker->dirs), -1);
        assert_int_equal(handler_produce(&orders, 0, handler_text("next"), -1)->base_offset, repair_offset);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_accepted_loss_keeps_the_file_and_marks_the_replicas_for_repair),
        RUNNING_TEST(a_crash_after_an_accepted_loss_keeps_the_records_behind_a_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
