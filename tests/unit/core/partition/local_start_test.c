/* Goal:   a tiered replica that rebuilds its producer state still knows what began in segments that it has deleted.
 * Method: one simulated shard follows a leader, which the test plays. Then a file is corrupt or the log truncated. */
#include "core/log/log_tiered.h"
#include "core/partition/internal.h"
#include "tests/unit/core/tier/read/fixture.h"

enum { IDLE = 5, ABORTING = 7, LARGE_BYTES = 600000 };

static size_t sent_pos;

static void replicate(void)
{
    struct partition_follow step = {.done = followed,
                                    .leader_epoch = EPOCH,
                                    .offset = partition_log_end(partition),
                                    .records =
                                        slice_of(log_bytes + sent_pos, written.positions[written.count] - sent_pos),
                                    .high_watermark = written.next_offset};
    sent_pos = written.positions[written.count];
    partition_follow_append(partition, &step);
    run_until_done();
}

static void replicate_and_checkpoint(void)
{
    for (int i = 0; i < 3; i++) {
        write_batch(100, 1000, -1);
        replicate();
        run_for(130 * SECOND_NS);
    }
}

/* The transaction of ABORTING begins at offset 4, in the first segment. */
static void upload_first_segment(uint64_t seed)
{
    fixture_open(seed);
    sent_pos = 0;
    write_batch(100, 1000, IDLE);
    write_marker(IDLE, true);
    write_batch(LARGE_BYTES, 1000, ABORTING);
    replicate();
    upload();
}

static void drop_uploaded_segment(void)
{
    shard_data_drop_local(partition, written.segment_offset);
    run_for(5 * SECOND_NS);
    assert_int_equal(log_local_start_offset(partition->log), written.segment_offset);
}

static void delete_first_segment(bool has_marker)
{
    upload_first_segment(1);
    write_batch(LARGE_BYTES, 1000, -1);
    if (has_marker)
        write_marker(ABORTING, false);
    replicate();
    drop_uploaded_segment();
    if (!has_marker)
        write_marker(ABORTING, false);
    replicate_and_checkpoint();
}

static void overwrite(const char *suffix, int64_t offset)
{
    char path[SEGMENT_PATH_MAX];
    assert_true(segment_path(log_directory(partition->log), offset, suffix, path));
    assert_int_equal(fs_write_file(io_fs(io), path, "garbage", 7), ERR_OK);
}

static void cut_power(void)
{
    sim_node_crash(node, SIM_POWER_CUT);
    memset(&metrics, 0, sizeof metrics);
    start_shard();
    partition->high_watermark = written.next_offset;
}

static void expect_the_old_producers(void)
{
    struct consumer *consumer = fetch(0, 1 << 20);
    assert_int_equal(consumer->read.aborted_count, 1);
    assert_int_equal(consumer->aborted[0].producer_id, ABORTING);
    assert_int_equal(consumer->aborted[0].first_offset, 4);
    consumer_check(consumer);
    assert_int_equal(partition_last_stable(partition), written.next_offset);
    assert_non_null(producer_find(&partition->producers, IDLE));
}

static void a_rebuilt_transaction_index_has_the_transactions_that_began_in_remote_segments(void **state)
{
    for (int has_marker = 0; has_marker < 2; has_marker++) {
        delete_first_segment(has_marker);
        for (int round = 0; round < 2; round++) {
            overwrite(".txnindex", written.segment_offset);
            cut_power();
            expect_the_old_producers();
            replicate_and_checkpoint();
        }
        fixture_close();
    }
}

static void a_corrupt_producer_snapshot_is_replaced_from_the_local_start(void **state)
{
    delete_first_segment(true);
    overwrite(".snapshot", written.next_offset);
    cut_power();
    expect_the_old_producers();
    fixture_close();
}

static void a_truncated_abort_marker_opens_its_transaction_again(void **state)
{
    for (int kept_batches = 3; kept_batches <= 4; kept_batches++) { /* without and with a local batch */
        delete_first_segment(true);
        written.count = kept_batches;
        written.next_offset = written.batches[kept_batches].base_offset;
        sent_pos = written.positions[kept_batches];
        struct partition_follow step = {.done = followed, .leader_epoch = EPOCH, .offset = written.next_offset};
        partition_follow_truncate(partition, &step);
        run_until_done();
        assert_int_equal(partition_last_stable(partition), 4);
        write_marker(ABORTING, false);
        replicate();
        expect_the_old_producers();
        fixture_close();
    }
}

/* The shutdown is at the end of the segment, so its snapshot becomes the one at the local start. A power cut keeps
 * unsynced data by chance, hence the repetitions. */
static void the_snapshot_of_a_clean_shutdown_survives_a_later_power_cut(void **state)
{
    for (uint64_t seed = 1; seed <= 8; seed++) {
        upload_first_segment(seed);
        stop_shard();
        sim_node_crash(node, SIM_KILL); /* the process exits, and the page cache stays */
        start_shard();
        write_batch(LARGE_BYTES, 1000, -1);
        replicate();
        drop_uploaded_segment();
        cut_power();
        write_marker(ABORTING, false);
        replicate();
        expect_the_old_producers();
        fixture_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rebuilt_transaction_index_has_the_transactions_that_began_in_remote_segments),
        cmocka_unit_test(a_corrupt_producer_snapshot_is_replaced_from_the_local_start),
        cmocka_unit_test(a_truncated_abort_marker_opens_its_transaction_again),
        cmocka_unit_test(the_snapshot_of_a_clean_shutdown_survives_a_later_power_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
