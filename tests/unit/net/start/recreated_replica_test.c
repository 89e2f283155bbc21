/* Goal: an only replica that was created again after the loss of its drive is served after any second crash, although
 * the broker's copy of the metadata still has it on the lost drive.
 * Method: a simulated broker crashes before its first checkpoint, and loses power at each step of its next start. */
#include "tests/support/handler_test.h"
#include "tests/support/marks.h"

enum { CUTS_MAX = 400, SECOND = 1000000000 };

static struct sim_disk *cuts[CUTS_MAX];
static int cut_count;

static void cut_before(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    assert_true(cut_count < CUTS_MAX);
    cuts[cut_count++] = sim_disk_after_cut(disk, sim_prng(handler.host.sim));
}

static void assign_to_lost_drive(const struct topic *topic)
{
    struct uuid lost = {{7}}, registered[] = {log_dirs_id(handler.host.broker->dirs, 0), lost};
    struct meta_record record;
    meta_record_init(&record, META_BROKER_REGISTRATION_CHANGE);
    record.broker_change.broker_id = 1;
    record.broker_change.broker_epoch = handler.host.broker->epoch;
    record.broker_change.log_dirs.items = registered;
    record.broker_change.log_dirs.count = COUNT_OF(registered);
    handler_commit(&record);
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic->id;
    record.partition_change.partition_id = 0;
    record.partition_change.directories.items = &lost;
    record.partition_change.directories.count = 1;
    handler_commit(&record);
}

static void start_and_expect_record(const struct topic *topic)
{
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        assert_true(sim_step(handler.host.sim));
    struct broker *broker = handler.host.broker;
    const struct partition *partition =
        shard_data_find(broker->shards[shard_map_find(broker->shard_map, topic->id, 0)].data, topic->id, 0);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(log_end_offset(partition->log), 1);
}

static struct topic crash_with_new_replica(void)
{
    static const char *const settings[] = {"log.dirs=/a", "metadata.log.dir=/m", "ringmain.journal.bytes=1048576"};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 1 << 20);
    sim_run_for(handler.host.sim, SECOND); /* for the journal */
    struct topic topic = handler_topic("orders", 1, NULL);
    assert_int_equal(handler_produce(&topic, 0, handler_text("x"), -1)->error_code, KAFKA_ERROR_NONE);
    assign_to_lost_drive(&topic);
    sim_node_crash(handler.host.node, SIM_KILL);
    return topic;
}

static void cut_power_during_start(const struct topic *topic)
{
    struct sim_disk_watch watch = {.before = cut_before};
    cut_count = 0;
    marks_reset();
    sim_disk_set_watch(sim_node_disk(handler.host.node), &watch);
    start_and_expect_record(topic);
    sim_disk_set_watch(sim_node_disk(handler.host.node), NULL);
    assert_true(cut_count > 0);
    for (int i = 0; i < cut_count; i++) {
        sim_node_crash(handler.host.node, SIM_KILL);
        sim_node_set_disk(handler.host.node, cuts[i]);
        start_and_expect_record(topic);
    }
    assert_mark_reached(new_log_beside_missing_directory);
}

static void no_power_cut_during_the_next_start_takes_it_offline(void **state)
{
    struct topic topic = crash_with_new_replica();
    cut_power_during_start(&topic);
}

/* The first crash came between the renaming of another log and the checkpoint that drops it. */
static void an_interrupted_deletion_of_another_log_does_not_take_it_offline(void **state)
{
    static const char deleted[] = "/a/events-0.00112233445566778899aabbccddeeff-delete";
    static const char checkpoint[] = "0\n1\nevents 0 10\n";
    struct topic topic = crash_with_new_replica();
    struct fs *fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(log_prepare(fs, deleted, (struct uuid){{9}}, true), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/a/recovery-point-offset-checkpoint", checkpoint, strlen(checkpoint)), ERR_OK);
    cut_power_during_start(&topic);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(no_power_cut_during_the_next_start_takes_it_offline, handler_close),
        cmocka_unit_test_teardown(an_interrupted_deletion_of_another_log_does_not_take_it_offline, handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
