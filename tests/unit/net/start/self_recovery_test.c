/* Goal: a partition gets its leader and its replicas back by itself when its faults have ended.
 * Method: scripted faults in a simulated cluster. Where their instant matters, each of many instants is tried. */
#include "core/log/follower/log_follow.h"
#include "tests/support/marks.h"
#include "tests/unit/net/start/brokers_fixture.h"

enum { RECORDS = 10, PROMPTLY_MS = 2000, ALWAYS_PPM = 1000000 };

static void produce_records(void)
{
    for (int key = 0; key < RECORDS; key++)
        produce(key, 0);
}

static void the_source_of_a_move_leads_again_without_its_receiver(void **state)
{
    for (int32_t receiver_count = 1; receiver_count <= 2; receiver_count++) {
        open_cluster(1);
        start_cluster();
        create_orders(1);
        produce_records();
        crash(3, SIM_KILL);
        crash(4, SIM_KILL);
        reassign((int32_t[]){3, 4}, receiver_count);
        crash(2, SIM_POWER_CUT);
        AWAIT(leader() < 0, PATIENCE_MS);
        marks_reset();
        start(2);
        AWAIT(leader() == 2, PROMPTLY_MS);
        assert_mark_reached(only_replica_elected_without_its_receivers);
        start(3);
        start(4);
        AWAIT(leader() == 3, PATIENCE_MS);
        assert_int_equal(end_offset_on(3), RECORDS);
        close_cluster();
    }
}

/* The receiver may have records that the source has lost from its page cache. */
static void the_source_of_a_move_that_does_not_fsync_waits_for_its_receiver(void **state)
{
    open_cluster(1);
    for (int id = CONTROLLER; id <= LAST_NODE; id++)
        configure(id, "ringmain.durability=os");
    start_cluster();
    create_orders(1);
    crash(3, SIM_KILL);
    reassign((int32_t[]){3}, 1);
    crash(2, SIM_POWER_CUT);
    AWAIT(leader() < 0, PATIENCE_MS);
    start(2);
    wait_ms(PROMPTLY_MS);
    assert_true(leader() < 0);
    AWAIT(leader() == 2, PATIENCE_MS);
    close_cluster();
}

/* Returns false if the broker had already joined the ISR after so many disk operations. */
static bool crash_during_replacement(const char *drive, uint64_t operations)
{
    open_cluster(operations);
    start_cluster();
    create_orders(3);
    produce_records();
    stop(4);
    mount_new_drive(4, "/a");
    mount_new_drive(4, drive);
    boot(4);
    uint64_t due = sim_disk_operations(disk_of(4)) + operations;
    AWAIT(sim_disk_operations(disk_of(4)) >= due || is_in_sync(4), PATIENCE_MS);
    bool is_early = !is_in_sync(4);
    for (int id = 2; id <= LAST_NODE; id++)
        crash(id, SIM_KILL);
    return is_early;
}

static void a_crash_after_a_drive_was_replaced_leaves_no_replica_out_of_elections(void **state)
{
    static const char *const drives[] = {"/a", "/m"};
    marks_reset();
    for (size_t i = 0; i < COUNT_OF(drives); i++) {
        bool is_early = true;
        for (uint64_t operations = 0; is_early; operations += 4) {
            is_early = crash_during_replacement(drives[i], operations);
            AWAIT(leader() < 0, PATIENCE_MS);
            start(4);
            AWAIT(replica_on(4) != NULL, PATIENCE_MS);
            assert_int_equal(log_repair_offset(replica_on(4)->log), -1);
            start(3);
            AWAIT(leader() >= 0 && is_in_sync(3) && is_in_sync(4), PATIENCE_MS);
            assert_int_equal(end_offset_on(4), RECORDS);
            assert_null(strstr(warnings, "may have been moved"));
            close_cluster();
        }
    }
    assert_mark_reached(new_log_beside_missing_directory);
}

/* The leader's log has gaps and old records, which make a follower fetch it again. Returns the failed directory. */
static const char *fail_directory_of_new_compacted_replica(void)
{
    enum { BATCH_COUNT = 60, WEEK_MS = 7 * 86400000 };
    static const char *const settings[] = {"log.cleanup.policy=compact", "log.cleaner.backoff.ms=200",
                                           "log.cleaner.min.cleanable.ratio=0.01", "log.roll.ms=50",
                                           "replica.fetch.max.bytes=300"};
    open_cluster(1);
    for (int id = CONTROLLER; id <= LAST_NODE; id++)
        for (size_t i = 0; i < COUNT_OF(settings); i++)
            configure(id, settings[i]);
    mount_new_drive(4, "/b");
    configure(4, "log.dirs=/a,/b");
    start_cluster();
    create_orders(2);
    for (int i = 0; i < BATCH_COUNT; i++) {
        produce(i % 2 == 0 ? i : 1, WEEK_MS);
        wait_ms(20);
    }
    wait_ms(2000);
    reassign((int32_t[]){2, 3, 4}, 3);
    AWAIT(end_offset_on(4) >= BATCH_COUNT / 3, PATIENCE_MS);
    log_dirs_fail(nodes[4].broker->dirs, replica_on(4)->_dir);
    assert_false(is_in_sync(4));
    return replica_on(4)->_dir == 0 ? "/a" : "/b";
}

static void a_new_compacted_replica_joins_the_isr_after_its_directory_has_failed(void **state)
{
    for (int is_replaced = 0; is_replaced < 2; is_replaced++) {
        const char *drive = fail_directory_of_new_compacted_replica();
        crash(4, SIM_KILL);
        if (is_replaced)
            mount_new_drive(4, drive);
        start(4);
        AWAIT(is_in_sync(4), PROMPTLY_MS);
        assert_int_equal(end_offset_on(4), end_offset_on(2));
        close_cluster();
    }
}

/* Its service manager then restarts it. */
static void a_node_exits_if_its_metadata_log_fails(void **state)
{
    for (int id = LAST_NODE; id >= CONTROLLER; id -= LAST_NODE - CONTROLLER) {
        open_cluster(1);
        start_cluster();
        create_orders(3);
        sim_disk_faults(disk_of(id))->sync_ppm = ALWAYS_PPM;
        crash(3, SIM_KILL); /* which changes the metadata */
        AWAIT(sim_node_ended(nodes[id].sim), PATIENCE_MS);
        assert_false(broker_stopped_cleanly(nodes[id].broker));
        assert_non_null(strstr(warnings, "the metadata log has failed; this node stops"));
        crash(id, SIM_KILL);
        sim_disk_faults(disk_of(id))->sync_ppm = 0;
        start(id);
        start(3);
        AWAIT(is_in_sync(2) && is_in_sync(3) && is_in_sync(4), PATIENCE_MS);
        close_cluster();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_source_of_a_move_leads_again_without_its_receiver),
        cmocka_unit_test(the_source_of_a_move_that_does_not_fsync_waits_for_its_receiver),
        cmocka_unit_test(a_crash_after_a_drive_was_replaced_leaves_no_replica_out_of_elections),
        cmocka_unit_test(a_new_compacted_replica_joins_the_isr_after_its_directory_has_failed),
        cmocka_unit_test(a_node_exits_if_its_metadata_log_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
