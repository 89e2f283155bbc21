/* Goal: a checkpoint comes to every partition that has grown, to few at a time, and outlives those that go meanwhile.
 * */
#include "core/log/log_phase.h"
#include "core/shard/internal.h"
#include "tests/unit/core/partition/fixture.h"

#include <errno.h>

enum { COUNT = 40, INTERVAL_MS = 100 };

static void begin_with_grown_partitions(void)
{
    static struct image_partition many[COUNT];
    apply(&empty);
    for (int i = 0; i < COUNT; i++)
        many[i] = partitions[0];
    topic.id.bytes[0]++;
    topic.partitions = many;
    topic.partition_count = COUNT;
    apply(&image);
    for (int i = 0; i < COUNT; i++) {
        struct sent sent;
        send_batch_to(shard_data_find(data, topic.id, i), &sent, 1, -1, -1, 1);
        await(&sent);
    }
    checkpoint_begin_sweep(data, INTERVAL_MS);
}

static int count_visited(void)
{
    int count = 0;
    for (int i = 0; i < COUNT; i++) {
        const struct partition *partition = shard_data_find(data, topic.id, i);
        count += permit_is_held(&partition->permits, PERMIT_SNAPSHOT) || partition->_snapshots.newest == 1;
    }
    return count;
}

static void all_are_visited_but_not_together(void **state)
{
    begin_with_grown_partitions();
    assert_in_range(count_visited(), 1, COUNT / 2);
    while (io_timer_running(&data->sweep.timer) || data->context.jobs > 0)
        machine_turn(machine, true);
    assert_int_equal(count_visited(), COUNT);
    checkpoint_begin_sweep(data, INTERVAL_MS); /* at rest nobody is woken for it */
    assert_false(io_timer_running(&data->sweep.timer));
}

static void partitions_may_go_before_their_turn(void **state)
{
    begin_with_grown_partitions();
    apply(&empty);
    assert_ptr_equal(data->sweep.next, &data->in_order);
}

static void finish_jobs(void)
{
    while (data->context.jobs > 0 || data->report.is_running)
        machine_turn(machine, true);
}

static int64_t snapshot_after_a_record_and_a_round(void)
{
    struct sent sent;
    send_batch(&sent, -1, -1, -1, 1);
    await(&sent);
    checkpoint_begin_sweep(data, INTERVAL_MS);
    finish_jobs();
    return shard_data_find(data, topic.id, 0)->_snapshots.newest;
}

static void no_snapshot_is_taken_until_a_start_could_use_the_one_before(void **state)
{
    assert_int_equal(snapshot_after_a_record_and_a_round(), 1);
    assert_true(io_timer_running(&data->watermark_timer)); /* the recovery point follows it soon */
    io_timer_stop(io, &data->watermark_timer);
    assert_int_equal(snapshot_after_a_record_and_a_round(), 1);
    shard_data_checkpoint(data);
    finish_jobs();
    assert_int_equal(snapshot_after_a_record_and_a_round(), 3);
}

static void a_partition_that_grows_fast_does_not_wait_for_the_round(void **state)
{
    static struct sent sent[2000];
    const struct partition *partition = shard_data_find(data, topic.id, 0);
    topic.config.segment_bytes = 1 << 30;
    while (partition->_snapshots.newest == 0 && log_size_bytes(partition->log) < 80 << 20) {
        for (size_t i = 0; i < COUNT_OF(sent); i++)
            send_batch(&sent[i], -1, -1, -1, 50);
        await(&sent[COUNT_OF(sent) - 1]);
        finish_jobs();
    }
    int64_t limit = log_phase_limit_bytes(partition->log, 64 << 20);
    assert_in_range(limit, 56 << 20, 64 << 20);
    assert_in_range(log_size_bytes(partition->log), limit, limit + (2 << 20));
}

static void restart_with_epoch_file(const char *text, int failure_count)
{
    char path[400];
    close_all();
    snprintf(path, sizeof path, "%s/orders-0/leader-epoch-checkpoint", directory);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
    snprintf(path, sizeof path, "%s/.kafka_cleanshutdown", directory);
    assert_true(unlink(path) == 0 || errno == ENOENT); /* so that the start reads that file */
    open_all();
    expected_failures = failure_count;
    apply(&image);
}

static void deleted_records_stay_deleted_after_a_run_in_which_the_replica_was_offline(void **state)
{
    struct sent sent;
    int64_t low_watermark;
    send_batch(&sent, -1, -1, -1, 3);
    await(&sent);
    assert_int_equal(partition_delete_records(shard_data_find(data, topic.id, 0), 2, &low_watermark), KAFKA_ERROR_NONE);
    restart_with_epoch_file("1\n1\n3 0\n", 1); /* an unknown version */
    assert_int_equal(shard_data_find(data, topic.id, 0)->state, PARTITION_OFFLINE);
    restart_with_epoch_file("0\n1\n3 0\n", 0);
    assert_int_equal(partition_log_start(shard_data_find(data, topic.id, 0)), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(all_are_visited_but_not_together, set_up, tear_down),
        cmocka_unit_test_setup_teardown(partitions_may_go_before_their_turn, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_snapshot_is_taken_until_a_start_could_use_the_one_before, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_partition_that_grows_fast_does_not_wait_for_the_round, set_up, tear_down),
        ON_DISK(deleted_records_stay_deleted_after_a_run_in_which_the_replica_was_offline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
