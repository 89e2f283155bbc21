/* Goal:   the catalog reads and writes Apache Kafka's records, follows its state machine, and shows a log only the
 *         segments of its own lineage.
 * Method: records whose sizes and partition were observed on Kafka 4.3.1, and small histories of epochs. */
#include "core/tier/catalog/catalog.h"
#include "tests/support/test.h"

static struct mem *mem;
static struct catalog catalog;
static const struct uuid TOPIC_ID = {{1, 1}};

static int catalog_open(void **state)
{
    mem = test_mem();
    catalog_init(&catalog, mem);
    return 0;
}

static int catalog_close(void **state)
{
    catalog_fini(&catalog);
    assert_int_equal(mem->used, 0);
    return 0;
}

static struct catalog_record record_of(uint8_t id, int64_t start, int64_t end, const struct manifest_epoch *epochs,
                                       int epoch_count)
{
    struct object_name name = {
        .topic = SLICE_LITERAL("t"), .topic_id = TOPIC_ID, .start_offset = start, .segment_id = {{id}}};
    return (struct catalog_record){
        .size_bytes = 100, .segment = {.name = name, .end_offset = end, .epochs = epochs, .epoch_count = epoch_count}};
}

static void update(uint8_t id, enum catalog_state state)
{
    struct catalog_record record = record_of(id, 0, 0, NULL, 0);
    record.is_update = true;
    record.state = state;
    assert_int_equal(catalog_apply(&catalog, &record, 0), ERR_OK);
}

static void start(uint8_t id, int64_t first, int64_t last, const struct manifest_epoch *epochs, int epoch_count)
{
    struct catalog_record record = record_of(id, first, last, epochs, epoch_count);
    assert_int_equal(catalog_apply(&catalog, &record, 0), ERR_OK);
}

static void upload(uint8_t id, int64_t first, int64_t last, int32_t epoch)
{
    start(id, first, last, &(struct manifest_epoch){epoch, first}, 1);
    update(id, CATALOG_COPY_FINISHED);
}

struct history {
    struct catalog_lineage lineage;
    int64_t ends[3]; /* by epoch */
};

static int64_t history_epoch_end(const struct catalog_lineage *lineage, int32_t epoch)
{
    return CONTAINER_OF(lineage, const struct history, lineage)->ends[epoch];
}

static const struct catalog_log *listed(void)
{
    return catalog_find(&catalog, TOPIC_ID, 0);
}

static void records_have_kafkas_sizes_and_partition(void **state)
{
    struct arena arena;
    struct wire_writer writer;
    struct catalog_record read, record = record_of(7, 10, 19, &(struct manifest_epoch){3, 10}, 1);
    arena_init(&arena, mem, 1 << 20);
    wire_writer_init(&writer, mem);
    record.segment.is_txn_index_empty = true;
    assert_int_equal(catalog_record_encode(&record, &arena, &writer), ERR_OK);
    assert_int_equal(writer.length, 103);
    for (size_t length = 0; length < writer.length; length++)
        assert_int_equal(catalog_record_decode(slice_of(writer.data, length), &arena, &read), ERR_CORRUPT);
    assert_int_equal(catalog_record_decode(slice_of(writer.data, writer.length), &arena, &read), ERR_OK);
    assert_true(!read.is_update && read.segment.is_txn_index_empty && read.segment.epochs[0].epoch == 3);
    assert_true(read.segment.name.start_offset == 10 && read.segment.end_offset == 19 && read.size_bytes == 100);
    writer.data[1] = 2;
    assert_int_equal(catalog_record_decode(slice_of(writer.data, writer.length), &arena, &read), ERR_UNSUPPORTED);
    wire_writer_clear(&writer);
    record.is_update = true;
    assert_int_equal(catalog_record_encode(&record, &arena, &writer), ERR_OK);
    assert_int_equal(writer.length, 58);
    wire_writer_fini(&writer);
    arena_fini(&arena);

    struct uuid id;
    assert_true(uuid_parse("PGSRaVjdRFG2Xnl7AYX1nQ", &id));
    assert_int_equal(catalog_partition_of(id, 0, 50), 38);
}

static void only_kafkas_transitions_count(void **state)
{
    const struct history history = {{history_epoch_end}, {100, -1, -1}};
    update(1, CATALOG_COPY_FINISHED);
    assert_null(listed());
    start(1, 0, 9, &(struct manifest_epoch){0, 0}, 1);
    assert_int_equal(catalog_covered_end(listed(), &history.lineage, 0), 0);
    upload(1, 0, 9, 0);
    upload(1, 0, 9, 0);
    update(1, CATALOG_DELETE_FINISHED);
    assert_true(listed()->count == 1 && listed()->finished_bytes == 100);
    assert_int_equal(catalog_covered_end(listed(), &history.lineage, 0), 10);
    update(1, CATALOG_DELETE_STARTED);
    update(1, CATALOG_COPY_FINISHED);
    assert_int_equal(catalog_covered_end(listed(), &history.lineage, 0), 0);
    assert_int_equal(listed()->deleted_end_offset, 10);
    update(1, CATALOG_DELETE_FINISHED);
    assert_true(listed()->count == 0 && listed()->finished_bytes == 0);
}

static void overlapping_segments_cover_each_offset_in_any_order_of_arrival(void **state)
{
    const struct history history = {{history_epoch_end}, {100, -1, -1}};
    upload(1, 25, 39, 0);
    upload(2, 0, 29, 0);
    upload(3, 5, 9, 0);
    upload(4, 50, 59, 0);
    assert_int_equal(catalog_span_from(listed(), &history.lineage, 7).end_offset, 30);
    assert_int_equal(catalog_span_from(listed(), &history.lineage, 27).end_offset, 40);
    assert_int_equal(catalog_covered_end(listed(), &history.lineage, 7), 40);
    assert_int_equal(catalog_span_from(listed(), &history.lineage, 40).segment->start_offset, 50);
    assert_null(catalog_span_from(listed(), &history.lineage, 60).segment);
}

static void a_branch_that_an_unclean_election_has_lost_is_invisible(void **state)
{
    const struct manifest_epoch epochs[] = {{0, 0}, {1, 10}};
    start(1, 0, 19, epochs, 2);
    update(1, CATALOG_COPY_FINISHED);
    upload(2, 20, 29, 1);
    const struct history diverged_in_1 = {{history_epoch_end}, {10, 15, 100}};
    const struct history never_saw_1 = {{history_epoch_end}, {12, -1, 100}};
    assert_int_equal(catalog_covered_end(listed(), &diverged_in_1.lineage, 0), 15);
    assert_int_equal(catalog_covered_end(listed(), &never_saw_1.lineage, 0), 10);
    assert_null(catalog_span_from(listed(), &diverged_in_1.lineage, 15).segment);
    upload(3, 15, 24, 2);
    assert_int_equal(catalog_covered_end(listed(), &diverged_in_1.lineage, 0), 25);
    assert_int_equal(catalog_segment_by_epoch(listed(), 22, 1)->id.bytes[0], 2);
    assert_int_equal(catalog_segment_by_epoch(listed(), 22, 2)->id.bytes[0], 3);
}

static void segments_before_a_purge_marker_are_readable_but_not_retained(void **state)
{
    const struct history whole = {{history_epoch_end}, {100}};
    upload(1, 0, 9, 0);
    upload(2, 10, 19, 0);
    struct catalog_record record = {.is_update = true, .state = CATALOG_DELETE_FINISHED};
    record.segment.name = catalog_purge_marker_name(listed());
    assert_int_equal(catalog_apply(&catalog, &record, 4), ERR_OK);
    assert_int_equal(catalog_covered_end(listed(), &whole.lineage, 0), 20);
    assert_int_equal(catalog_retained_end(listed(), &whole.lineage, 0), 0);
    record = record_of(3, 10, 19, &(struct manifest_epoch){0, 10}, 1);
    assert_int_equal(catalog_apply(&catalog, &record, 5), ERR_OK);
    update(3, CATALOG_COPY_FINISHED);
    assert_int_equal(catalog_retained_end(listed(), &whole.lineage, 0), 0);
    assert_int_equal(catalog_retained_end(listed(), &whole.lineage, 10), 20);
    assert_int_equal(listed()->resumed_offset, 10);
}

static void a_record_that_fails_for_memory_can_be_applied_again(void **state)
{
    const struct manifest_epoch epoch = {0, 0};
    for (uint8_t id = 1; id < 50; id++) {
        struct catalog_record record = record_of(id, id, id, &epoch, 1);
        record.segment.name.custom_metadata = SLICE_LITERAL("custom");
        long failing = 1;
        do
            test_mem_fail_at(mem, failing++);
        while (catalog_apply(&catalog, &record, id) != ERR_OK);
        test_mem_fail_at(mem, 0);
        assert_int_equal(listed()->count, id);
    }
}

int main(void)
{
#define CATALOG_TEST(test) cmocka_unit_test_setup_teardown(test, catalog_open, catalog_close)
    const struct CMUnitTest tests[] = {
        CATALOG_TEST(records_have_kafkas_sizes_and_partition),
        CATALOG_TEST(only_kafkas_transitions_count),
        CATALOG_TEST(overlapping_segments_cover_each_offset_in_any_order_of_arrival),
        CATALOG_TEST(a_branch_that_an_unclean_election_has_lost_is_invisible),
        CATALOG_TEST(segments_before_a_purge_marker_are_readable_but_not_retained),
        CATALOG_TEST(a_record_that_fails_for_memory_can_be_applied_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
