/* Transactions on a partition: where readers of committed records stop, what they are told to leave out, and that
 * restarts of every kind keep both. */
#include "core/log/log_internal.h"
#include "core/shard/internal.h"
#include "core/wire/crc32c.h"
#include "core/wire/marker.h"
#include "tests/unit/core/partition/fixture.h"

static struct partition *first(void)
{
    return shard_data_find(data, topic.id, 0);
}

static int16_t send_prepared(struct sent *sent, struct slice batch)
{
    partition_prepare(&sent->append, sent->bytes, batch.length);
    sent->append.done = sent_done;
    sent->append.acks = -1;
    sent->append.by_coordinator = true;
    partition_append(first(), &sent->append);
    await(sent);
    return sent->append.error;
}

/* producer < 0: none, and no transaction. */
static int64_t write_batch(int64_t producer, int16_t epoch, struct slice key, int records)
{
    struct sent sent = {0};
    struct batch_builder builder;
    struct batch_header header = {
        .producer_id = producer, .producer_epoch = epoch, .base_sequence = -1, .attributes = BATCH_TRANSACTIONAL};
    batch_builder_init(&builder, sent.bytes, sizeof(sent.bytes));
    for (int i = 0; i < records; i++)
        assert_true(batch_builder_add(&builder, 1000, key, SLICE_LITERAL("v"), SLICE_NULL, 0));
    struct slice batch = batch_builder_finish(&builder, producer < 0 ? NULL : &header);
    assert_int_equal(send_prepared(&sent, batch), KAFKA_ERROR_NONE);
    return sent.append.base_offset;
}

static int64_t write_in_transaction(int64_t producer, int records)
{
    return write_batch(producer, 0, SLICE_NULL, records);
}

static int16_t end_with_epoch(int64_t producer, int16_t epoch, bool commit, int32_t coordinator_epoch)
{
    struct sent sent = {0};
    struct marker marker = {.commit = commit, .coordinator_epoch = coordinator_epoch};
    return send_prepared(&sent, marker_build(sent.bytes, &marker, producer, epoch, 1000));
}

static int16_t end_transaction(int64_t producer, bool commit, int32_t coordinator_epoch)
{
    return end_with_epoch(producer, 0, commit, coordinator_epoch);
}

static bool read_is_done;
static void read_done(struct partition_read *read)
{
    read_is_done = true;
}

static int aborted_from(int64_t offset, struct log_aborted *to, int capacity)
{
    struct partition_read read = {.done = read_done,
                                  .fetch_offset = offset,
                                  .max_bytes = 1 << 20,
                                  .current_leader_epoch = -1,
                                  .last_fetched_epoch = -1,
                                  .replica_id = -1,
                                  .isolation = PARTITION_READ_COMMITTED,
                                  .aborted = to,
                                  .aborted_capacity = capacity};
    read_is_done = false;
    if (!partition_read(first(), &read))
        while (!read_is_done)
            machine_turn(machine, true);
    assert_int_equal(read.error, KAFKA_ERROR_NONE);
    assert_int_equal(read.last_stable_offset, partition_last_stable(first()));
    partition_release_read(&read);
    return read.aborted_count;
}

static void remove_files(const char *pattern)
{
    char command[600];
    snprintf(command, sizeof(command), "find '%s' -name '%s' -delete", directory, pattern);
    assert_int_equal(system(command), 0);
}

/* What is gone when the process comes back. */
static const char *const losses[][4] = {
    {NULL},                /* a clean stop */
    {"ringmain-manifest"}, /* one of Kafka's */
    {"ringmain-manifest", "*.snapshot"},
    {"ringmain-manifest", ".kafka_cleanshutdown"}, /* a crash */
    {"ringmain-manifest", ".kafka_cleanshutdown", "*.snapshot", "*.txnindex"},
};

static void restart(int loss)
{
    close_all();
    for (int i = 0; i < 4 && losses[loss][i] != NULL; i++)
        remove_files(losses[loss][i]);
    open_all();
    apply(&image);
}

static void every_restart_keeps_what_is_stable_and_what_was_aborted(void **state)
{
    struct log_aborted lines[16];
    int64_t base = 0;
    topic.config.segment_bytes = 300; /* so that lines lie in several */
    for (size_t loss = 0; loss < COUNT_OF(losses); loss++) {
        write_in_transaction(100, 3);
        int64_t open = write_in_transaction(200, 2);
        assert_int_equal(end_transaction(100, false, 5), KAFKA_ERROR_NONE);
        write_in_transaction(300, 1);
        assert_int_equal(end_transaction(300, true, 5), KAFKA_ERROR_NONE);
        assert_int_equal(partition_last_stable(first()), open);
        int before = aborted_from(base, lines, 16);
        assert_int_equal(before, 1);
        restart((int)loss);
        assert_int_equal(partition_last_stable(first()), open);
        assert_int_equal(aborted_from(base, lines, 16), 1);
        assert_int_equal(lines[0].producer_id, 100);
        assert_int_equal(lines[0].first_offset, base);
        assert_int_equal(end_transaction(200, false, 4),
                         loss == 0 ? KAFKA_ERROR_NONE : KAFKA_ERROR_TRANSACTION_COORDINATOR_FENCED);
        assert_int_equal(end_transaction(200, false, 5), KAFKA_ERROR_NONE);
        assert_int_equal(partition_last_stable(first()), partition_log_end(first()));
        assert_int_equal(aborted_from(open, lines, 16) >= 1, true);
        base = partition_log_end(first());
    }
    for (size_t loss = 0; loss < COUNT_OF(losses); loss++) { /* all of them, from one batch to the next */
        restart((int)loss);
        int64_t seen = 0;
        for (int64_t offset = 0; offset < partition_last_stable(first()); offset++) {
            int count = aborted_from(offset, lines, 16);
            for (int i = 0; i < count && i < 16; i++)
                if (lines[i].first_offset == offset)
                    seen++;
        }
        assert_int_equal(seen, 2 * COUNT_OF(losses));
    }
}

static void deleted_records_do_not_hold_readers_back(void **state)
{
    int64_t low;
    write_in_transaction(100, 3);
    write_in_transaction(200, 3);
    assert_int_equal(partition_last_stable(first()), 0);
    assert_int_equal(partition_delete_records(first(), 2, &low), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), 2);
    assert_int_equal(end_transaction(100, true, 1), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), 3);
    assert_int_equal(end_transaction(200, true, 1), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), partition_log_end(first()));
}

static void compacted(void)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.segment_bytes = 1000;
    topic.config.max_compaction_lag_ms = INT64_MAX;
    topic.config.delete_retention_ms = 0; /* what is not needed goes with the second compaction */
    broker.log_cleaner_backoff_ms = 10;
    broker.log_cleaner_dedupe_buffer_size = 1 << 20;
    broker.log_cleaner_io_buffer_load_factor = 0.9;
    broker.log_cleaner_io_max_bytes_per_second = 1e300;
}

static void fill(void)
{
    broker.log_cleaner_enable = false;
    for (int i = 0; i < 60; i++)
        write_batch(-1, 0, SLICE_LITERAL("key"), 1);
}

static void compact(void)
{
    int64_t before = first()->_cleaner.offset;
    broker.log_cleaner_enable = true;
    shard_data_configure(data, &broker);
    while (first()->_cleaner.offset == before)
        machine_turn(machine, true);
}

/* A compaction that began before the last records would end compact() too. No sealed segment has an open transaction. */
static void compact_all_sealed_segments(void)
{
    compact();
    while (first()->_cleaner.offset < log_active(first()->log)->base_offset)
        machine_turn(machine, true);
}

/* The process dies, and of the snapshots only that one is there. */
static void crash_with_snapshot(int64_t offset)
{
    char command[700];
    close_all();
    remove_files("ringmain-manifest");
    remove_files(".kafka_cleanshutdown");
    snprintf(command, sizeof(command), "find '%s' -name '*.snapshot' ! -name '%020lld.snapshot' -delete", directory,
             (long long)offset);
    assert_int_equal(system(command), 0);
    open_all();
    apply(&image);
    assert_int_equal(first()->_snapshots.newest, offset);
}

static void take_snapshot(void)
{
    while (permit_is_held(&first()->permits, PERMIT_SNAPSHOT)) /* on a slow machine, that of a periodic checkpoint */
        machine_turn(machine, true);
    snapshot_checkpoint(first());
    while (permit_is_held(&first()->permits, PERMIT_SNAPSHOT))
        machine_turn(machine, true);
    assert_int_equal(first()->_snapshots.newest, partition_log_end(first()));
}

static void a_corrupt_snapshot_is_replaced_by_the_one_before_it(void **state)
{
    char path[FS_PATH_MAX];
    write_in_transaction(100, 1);
    take_snapshot();
    write_in_transaction(200, 1);
    take_snapshot();
    assert_true(snapshot_path(log_directory(first()->log), 2, path));
    close_all();
    remove_files("ringmain-manifest");
    remove_files(".kafka_cleanshutdown");
    assert_int_equal(truncate(path, 5), 0);
    open_all();
    apply(&image);
    assert_int_equal(first()->_snapshots.newest, 1);
    assert_int_equal(first()->producers.entries.count, 2);
    assert_int_equal(partition_last_stable(first()), 0);
}

/* Kafka ignores what follows a snapshot's entries, so padding stands in for 1.5 million producers. */
static void a_snapshot_of_any_size_is_loaded(void **state)
{
    enum { BYTES = 70 << 20, HEADER_AND_ENTRY_BYTES = 10 + 46 };
    char path[FS_PATH_MAX];
    uint8_t *bytes = calloc(1, BYTES);
    write_in_transaction(100, 1);
    producer_snapshot_write(&first()->producers, bytes);
    memset(bytes + HEADER_AND_ENTRY_BYTES, 0, 100);
    put_u32(bytes + 2, crc32c(0, bytes + 6, BYTES - 6));
    assert_true(snapshot_path(log_directory(first()->log), 1, path));
    close_all();
    FILE *file = fopen(path, "w");
    assert_true(file != NULL && fwrite(bytes, 1, BYTES, file) == BYTES && fclose(file) == 0);
    free(bytes);
    remove_files("ringmain-manifest");
    open_all();
    apply(&image);
    assert_int_equal(first()->_snapshots.newest, 1);
    assert_int_equal(partition_last_stable(first()), 0);
}

/* The marker that ends the snapshot's open transaction is deleted with its segment. */
static void a_snapshot_below_the_first_segment_is_not_loaded(void **state)
{
    topic.config.segment_bytes = 300;
    write_in_transaction(100, 1);
    take_snapshot();
    assert_int_equal(end_transaction(100, true, 5), KAFKA_ERROR_NONE);
    fill();
    close_all();
    remove_files("00000000000000000000.*");
    remove_files("00000000000000000062.snapshot");
    remove_files("ringmain-manifest");
    remove_files(".kafka_cleanshutdown");
    open_all();
    apply(&image);
    assert_true(partition_log_start(first()) > 1);
    assert_int_equal(partition_last_stable(first()), partition_log_end(first()));
}

/* What began below a snapshot and ended behind it ends after a restart, too, however often it was compacted meanwhile.
 */
static void compaction_leaves_what_ends_a_transaction_of_a_snapshot(void **state)
{
    enum { SAME_EPOCH, BUMPED /* by the marker, as transaction.version 2 has it */, GOES_ON, OLDER_OF_TWO, VARIANTS };
    for (int variant = 0; variant < VARIANTS; variant++) {
        int16_t epoch = variant == SAME_EPOCH ? 0 : 1;
        int64_t producer = 100 + variant, stable = -1;
        compacted();
        write_batch(producer, 0, SLICE_LITERAL("key"), 1);
        take_snapshot();
        int64_t within = first()->_snapshots.newest;
        assert_int_equal(end_with_epoch(producer, epoch, true, 5), KAFKA_ERROR_NONE);
        if (variant == OLDER_OF_TWO)
            take_snapshot();
        data->context.jobs += 10; /* a busy shard takes no newer ones by itself */
        for (int i = 0; i < 3; i++) {
            fill();
            if (variant >= GOES_ON && i == 2) /* nobody needs the marker for its epoch then */
                stable = write_batch(producer, epoch, SLICE_LITERAL("key"), 1);
            compact_all_sealed_segments();
        }
        data->context.jobs -= 10;
        if (stable < 0)
            stable = partition_log_end(first());
        assert_int_equal(partition_last_stable(first()), stable);
        crash_with_snapshot(within);
        assert_int_equal(partition_last_stable(first()), stable);
        if (variant >= GOES_ON)
            assert_int_equal(end_with_epoch(producer, epoch + 1, true, 5), KAFKA_ERROR_NONE);
    }
}

static int64_t compacted_bytes(void)
{
    for (int i = 0; i < 4; i++) {
        fill();
        take_snapshot();
        log_save_aborted(first()->log); /* or the cleaner waits a minute for the next checkpoint */
        compact();
    }
    return log_size_bytes(first()->log);
}

static void markers_stay_while_a_replica_is_out_of_sync(void **state)
{
    enum { MARKERS = 100, MARKER_BYTES_MIN = BATCH_HEADER_BYTES + 10 };
    compacted();
    first()->isr_count = 0; /* fewer than its replicas */
    topic.config.min_insync_replicas = 0;
    for (int i = 0; i < MARKERS; i++) {
        write_batch(7, 0, SLICE_LITERAL("key"), 1);
        assert_int_equal(end_transaction(7, i % 2 == 0, 5), KAFKA_ERROR_NONE);
    }
    assert_true(compacted_bytes() > MARKERS * MARKER_BYTES_MIN);
    first()->isr_count = 1;
    assert_true(compacted_bytes() < MARKERS * MARKER_BYTES_MIN);
}

/* Otherwise a batch that arrives after a failover would open a transaction that no coordinator ends. */
static void a_marker_that_a_mirrored_topic_skips_still_ends_the_verification(void **state)
{
    struct sent late = {.append = {.done = sent_done, .acks = -1}};
    struct batch_header header = {.producer_id = 7, .attributes = BATCH_TRANSACTIONAL};
    struct batch_builder builder;
    broker.transaction_partition_verification_enable = true;
    topic.config.mirror = 1;
    assert_int_equal(partition_begin_verification(first(), &header, false, &late.append.guard), KAFKA_ERROR_NONE);
    assert_int_equal(end_transaction(7, false, 0), KAFKA_ERROR_NONE);
    topic.config.mirror = 0;
    batch_builder_init(&builder, late.bytes, sizeof(late.bytes));
    assert_true(batch_builder_add(&builder, 1000, SLICE_NULL, SLICE_LITERAL("v"), SLICE_NULL, 0));
    partition_prepare(&late.append, late.bytes, batch_builder_finish(&builder, &header).length);
    partition_append(first(), &late.append);
    await(&late);
    assert_int_equal(late.append.error, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(partition_log_end(first()), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(every_restart_keeps_what_is_stable_and_what_was_aborted),
        ON_DISK(a_corrupt_snapshot_is_replaced_by_the_one_before_it),
        ON_DISK(a_snapshot_of_any_size_is_loaded),
        ON_DISK(a_snapshot_below_the_first_segment_is_not_loaded),
        ON_DISK(compaction_leaves_what_ends_a_transaction_of_a_snapshot),
        ON_DISK(deleted_records_do_not_hold_readers_back),
        ON_DISK(markers_stay_while_a_replica_is_out_of_sync),
        ON_DISK(a_marker_that_a_mirrored_topic_skips_still_ends_the_verification),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
