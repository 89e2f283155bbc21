/* Goal:   a former leader does not finish a segment inside one that its successor has finished. Apache Kafka looks an
 *         offset up in the last finished segment that starts at or below it, and would miss the rest of the longer one.
 *         Nor does it delete what its successor has written, or serve a segment that an election has lost.
 * Method: a simulated broker that does not learn of its successor, whose records the test writes; see fixture.h. */
#include "core/log/follower/log_follow.h"
#include "core/log/log_internal.h"
#include "tests/unit/replication/tier/segments/fixture.h"

enum { SUCCESSOR = 2, PAUSE_MS = 2000 };

/* The records of a segment from offset 0 to `last_offset`, as one batch. */
static struct slice successors_records(int64_t last_offset, int32_t leader_epoch)
{
    static uint8_t bytes[1000];
    struct manifest_epoch epoch = {leader_epoch, 0};
    struct catalog_record record = {
        .size_bytes = 1000,
        .segment = {.name = {.topic = topic.name, .topic_id = topic.id, .segment_id = {{7}}},
                    .end_offset = last_offset,
                    .max_timestamp_ms = io_wall_ms(handler.client.io),
                    .broker_id = SUCCESSOR,
                    .epochs = &epoch,
                    .epoch_count = 1}};
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof bytes);
    for (int i = 0; i < 2; i++) {
        struct wire_writer writer;
        record.is_update = i == 1;
        record.state = record.is_update ? CATALOG_COPY_FINISHED : CATALOG_COPY_STARTED;
        wire_writer_init(&writer, handler.arena.mem);
        assert_int_equal(catalog_record_encode(&record, &handler.arena, &writer), ERR_OK);
        assert_true(batch_builder_add(&builder, record.segment.max_timestamp_ms, SLICE_NULL,
                                      slice_of(writer.data, writer.length), SLICE_NULL, 0));
        wire_writer_fini(&writer);
    }
    return batch_builder_finish(&builder, NULL);
}

static void finish_successors_segment(int64_t last_offset, int32_t leader_epoch)
{
    struct topic catalog = catalog_topic();
    assert_int_equal(handler_produce(&catalog, 0, successors_records(last_offset, leader_epoch), -1)->error_code,
                     KAFKA_ERROR_NONE);
}

/* The successor's segment has the offsets 0 to 2. Uploads continue behind it, although the test has stored no objects
 * for it. */
static void expect_no_segment_inside_the_successors(void)
{
    pass(80000);
    assert_int_equal(remote_log_of(replica_of(topic.id))->finished_count, 1);
    produce(2);
    pass(SETTLE_MS);
    assert_int_equal(status().pending_upload_offset, 4);
    assert_int_equal(remote_log_of(replica_of(topic.id))->finished_count, 2);
    assert_string_equal(status().copy_state, "a remote segment is missing or corrupt");
}

static void a_slow_upload_is_not_finished_inside_the_successors_segment(void **state)
{
    create(SETTINGS(TIERED, SMALL));
    pass(SETTLE_MS);
    sim_store_faults(handler.host.sim)->is_stalled = true;
    produce(3);
    pass(3000);
    assert_int_equal(remote_log_of(replica_of(topic.id))->count, 2);
    finish_successors_segment(2, 0);
    sim_store_faults(handler.host.sim)->is_stalled = false;
    expect_no_segment_inside_the_successors();
}

static void a_leader_that_is_paused_after_its_last_put_reads_the_catalog_before_it_finishes(void **state)
{
    create(SETTINGS(SMALL));
    produce(3);
    alter(SETTINGS(TIERED, "remote.log.copy.disable=true"));
    pass(SETTLE_MS);
    alter(SETTINGS("remote.log.copy.disable=false"));
    for (bool has_manifest = false; !has_manifest;) {
        sim_broker_turn(&handler.host);
        for (int i = 0; i < sim_store_count(handler.host.sim); i++)
            has_manifest |= strstr(sim_store_key(handler.host.sim, i), ".rsm-manifest") != NULL;
    }
    sim_node_stall(handler.host.node, PAUSE_MS * INT64_C(1000000));
    finish_successors_segment(2, 0);
    expect_no_segment_inside_the_successors();
}

static void a_segment_that_follows_an_unclean_election_is_not_deleted_by_the_former_log_start(void **state)
{
    create(SETTINGS(TIERED, SMALL));
    produce(6);
    pass(SETTLE_MS);
    delete_records(&topic, 4);
    pass(SETTLE_MS);
    assert_int_equal(remote_log_of(replica_of(topic.id))->finished_count, 1);
    finish_successors_segment(2, replica_of(topic.id)->leader_epoch + 1);
    pass(SETTLE_MS);
    assert_int_equal(remote_log_of(replica_of(topic.id))->finished_count, 2);
}

/* The segment of the lost branch ends last, and has no objects. The log's epoch 3 began at offset 1. */
static void a_log_whose_epochs_were_rebuilt_does_not_read_a_lost_branch(void **state)
{
    create(SETTINGS(TIERED, SMALL, "local.retention.ms=1", "retention.ms=-1"));
    struct log *log = replica_of(topic.id)->log;
    produce(1);
    assert_int_equal(log_begin_epoch(log, 3), ERR_OK);
    produce(3);
    pass(SETTLE_MS);
    finish_successors_segment(5, 0);
    pass(SETTLE_MS);
    log_cut_epochs(log, 0);
    assert_int_equal(log_begin_epoch(log, 5), ERR_OK);
    expect_readable(1, 4);
    assert_true(log_epoch_of(log, 0) == 0 && log_epoch_of(log, 1) == 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TIERING_TEST(a_slow_upload_is_not_finished_inside_the_successors_segment),
        TIERING_TEST(a_leader_that_is_paused_after_its_last_put_reads_the_catalog_before_it_finishes),
        TIERING_TEST(a_segment_that_follows_an_unclean_election_is_not_deleted_by_the_former_log_start),
        TIERING_TEST(a_log_whose_epochs_were_rebuilt_does_not_read_a_lost_branch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
