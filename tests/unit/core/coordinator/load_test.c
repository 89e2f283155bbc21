/* Goal:   a coordinator's machine is given all that its partition's log holds, whatever compaction has left of it, and
 *         what it appends is stored as configured.
 * Method: one partition on a simulated node with a data shard and a control shard, batches put into its log by hand,
 * and a machine that only counts what it is given. */
#include "core/coordinator/coordinator.h"
#include "core/dirs/log_dirs.h"
#include "core/meta/internal.h"
#include "core/partition/follower/follow.h"
#include "core/wire/batch_retain.h"
#include "core/wire/error.h"
#include "core/wire/marker.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"

enum { SECOND = 1000000000, LARGE_BYTES = 3 * COORDINATOR_LOAD_BYTES };

static struct sim *sim;
static struct sim_node *node;
static struct io *data_io, *control_io;
static struct log_dirs *dirs;
static struct shard_data *data;
static struct coordinator *coordinator;

static int32_t replica = 1;
static struct image_partition partition = {
    .leader = 1, .replica_count = 1, .isr_count = 1, .replicas = &replica, .isr = &replica};
static struct image_topic topic = {.name = "counted",
                                   .name_length = 7,
                                   .id = {{7, 7}},
                                   .partition_count = 1,
                                   .partitions = &partition,
                                   .config = {.segment_bytes = 64 << 20,
                                              .segment_ms = 604800000,
                                              .segment_index_bytes = 1 << 20,
                                              .index_interval_bytes = 4096,
                                              .retention_ms = -1,
                                              .retention_bytes = -1,
                                              .cleanup_policy = CONFIG_CLEANUP_DELETE,
                                              .max_message_bytes = 1 << 20,
                                              .flush_messages = INT64_MAX,
                                              .flush_ms = INT64_MAX}};
static struct image_topic *topics[] = {&topic};
static struct image image = {.topics = topics, .topic_count = 1};
static const struct broker_config broker = {.log_retention_check_interval_ms = 300000,
                                            .log_flush_offset_checkpoint_interval_ms = 60000,
                                            .log_flush_start_offset_checkpoint_interval_ms = 60000,
                                            .producer_id_expiration_ms = 86400000,
                                            .ringmain_dirty_bytes = 64 << 20,
                                            .ringmain_flush_interval_bytes = 64 << 20,
                                            .ringmain_flush_interval_ms = 60000};

/* ---- a machine that counts --------------------------------------------------------------------------------------- */

static struct counting {
    struct coordinator_machine base;
    int records, markers, loads, appends;
    int64_t last_offset;
    enum err refuses; /* what it says of a record whose key is "?" */
    int most_records; /* it has no memory for more; 0: no limit */
    int16_t expects;  /* of appends */
} counting;

static struct coordinator_machine *count_open(struct coordinator *of, int32_t index)
{
    counting.records = counting.markers = 0;
    counting.last_offset = -1;
    return &counting.base;
}

static enum err count_record(struct coordinator_machine *machine, const struct machine_replay *record)
{
    assert_true(record->offset > counting.last_offset);
    if (slice_equal_string(record->key, "?"))
        return counting.refuses;
    if (counting.most_records > 0 && counting.records == counting.most_records)
        return ERR_NO_MEMORY;
    counting.last_offset = record->offset;
    counting.records++;
    return ERR_OK;
}

static enum err count_marker(struct coordinator_machine *machine, const struct machine_marker *marker)
{
    assert_true(marker->commit);
    counting.last_offset = marker->offset;
    counting.markers++;
    return ERR_OK;
}

static void no_clock(struct coordinator_machine *machine, int64_t now_ms, int64_t wall_ms)
{
}

static void count_load(struct coordinator_machine *machine)
{
    counting.loads++;
}

static void count_append(struct coordinator_machine *machine, struct machine_append *append)
{
    if (append->kind == MACHINE_APPEND_RECORDS)
        assert_int_equal(append->error, counting.expects);
    counting.appends++;
}

static void nothing(struct coordinator_machine *machine)
{
}

static int64_t never(const struct coordinator_machine *machine)
{
    return INT64_MAX;
}

static const struct coordinator_kind kind = {.topic = "counted",
                                             .open = count_open,
                                             .replay = count_record,
                                             .replay_marker = count_marker,
                                             .clock = no_clock,
                                             .loaded = count_load,
                                             .appended = count_append,
                                             .tick = nothing,
                                             .next_deadline = never,
                                             .drain = nothing,
                                             .resign = nothing,
                                             .close = nothing};

/* ---- the node ---------------------------------------------------------------------------------------------------- */

static bool is_done;

static void run_until_done(void)
{
    sim_node_wake(node);
    while (!is_done)
        assert_true(sim_step(sim));
    is_done = false;
}

static void applied(struct shard_data_apply *apply)
{
    assert_int_equal(apply->failed_count, 0);
    is_done = true;
}

static void stopped(struct shard_data_stop *stop)
{
    assert_int_equal(stop->err, ERR_OK);
    is_done = true;
}

static void run_coordinator(enum compress_codec codec)
{
    struct coordinator_options runs = {.kind = &kind, .datas = &data, .data_shards = 1, .node_id = 1, .codec = codec};
    assert_int_equal(coordinator_open(control_io, &runs, &coordinator), ERR_OK);
}

static void stop_coordinator(void)
{
    coordinator_stop(coordinator);
    while (!coordinator_is_idle(coordinator))
        assert_true(sim_step(sim));
    coordinator_close(coordinator);
}

static int warning_count;

static void count_warnings(const struct sim *of, int from, const char *line, size_t length)
{
    warning_count += memmem(line, length, "level=warn", strlen("level=warn")) != NULL;
}

static int set_up(void **state)
{
    struct sim_options options = {.seed = 3, .print = count_warnings};
    struct sim_node_options shards = {.data_shards = 1};
    const char *paths[] = {"/data"};
    struct log_dirs_options found = {.paths = paths, .count = 1, .node_id = 1};
    struct shard_data_apply change = {.done = applied, .image = &image};
    char why[WHY_SIZE];
    map_init(&image._by_name, test_mem());
    assert_true(map_put(&image._by_name, topic_name_hash(SLICE_LITERAL("counted")), &topic));
    counting = (struct counting){.refuses = ERR_CORRUPT};
    sim = sim_open(&options);
    node = sim_node_open(sim, &shards);
    sim_node_start(node, 1);
    data_io = sim_node_io(node, 0);
    control_io = sim_node_io(node, 1);
    assert_int_equal(log_dirs_open(control_io, io_fs(control_io), &found, &dirs, why), ERR_OK);
    struct shard_data_options of = {.dirs = dirs, .config = &broker, .broker_id = 1, .data_shards = 1};
    assert_int_equal(shard_data_open(data_io, &of, &data), ERR_OK);
    run_coordinator(COMPRESS_NONE);
    shard_data_apply(data, &change);
    run_until_done();
    return 0;
}

static int tear_down(void **state)
{
    struct shard_data_stop stop = {.done = stopped};
    stop_coordinator();
    shard_data_stop(data, &stop);
    run_until_done();
    shard_data_close(data);
    log_dirs_close(dirs, io_fs(control_io), true);
    map_fini(&image._by_name);
    assert_int_equal(sim_node_open_files(node), 0);
    sim_node_crash(node, SIM_KILL);
    sim_close(sim);
    return 0;
}

/* ---- its log ----------------------------------------------------------------------------------------------------- */

static uint8_t bytes[LARGE_BYTES + 1000];

static void put(struct slice batch)
{
    struct batch_header header;
    int appended;
    assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
    struct log_piece piece = {.data = (uint8_t *)(uintptr_t)batch.data, .header = &header};
    assert_int_equal(log_append(shard_data_find(data, topic.id, 0)->log, &piece, 1, 0, &appended), ERR_OK);
}

static void put_records(int count, const char *key, size_t value_bytes)
{
    static const uint8_t value[LARGE_BYTES];
    struct batch_builder builder;
    batch_builder_init(&builder, bytes, sizeof(bytes));
    for (int i = 0; i < count; i++)
        assert_true(
            batch_builder_add(&builder, 1000, slice_from_string(key), slice_of(value, value_bytes), SLICE_NULL, 0));
    put(batch_builder_finish(&builder, NULL));
}

static bool keeps_nothing(struct batch_retain *retain, const struct batch_header *header,
                          const struct batch_record *record)
{
    return false;
}

/* emptied: as compaction leaves it, a header without its record. */
static void put_marker(bool emptied)
{
    uint8_t built[MARKER_BATCH_BYTES];
    struct marker marker = {.commit = true};
    struct slice batch = marker_build(built, &marker, 77, 0, 1000), kept = batch;
    struct batch_retain retain = {.keep = keeps_nothing, .keep_empty = true};
    struct batch_header header;
    struct compress_buffer out;
    compress_buffer_init(&out, io_mem(data_io));
    assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
    if (emptied)
        assert_int_equal(batch_retain(&retain, batch, &header, &out, &kept), ERR_OK);
    assert_int_equal(kept.length < batch.length, emptied);
    put(kept);
    compress_buffer_fini(&out);
}

static int16_t load(int64_t for_ns)
{
    struct coordinator_machine *machine;
    shard_data_find(data, topic.id, 0)->high_watermark = partition_log_end(shard_data_find(data, topic.id, 0));
    coordinator_apply(coordinator, &image);
    sim_node_wake(node);
    sim_run_for(sim, for_ns);
    return coordinator_enter_at(coordinator, 0, &machine);
}

/* ---- tests ------------------------------------------------------------------------------------------------------- */

static void an_empty_log_loads(void **state)
{
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 0);
    assert_int_equal(counting.loads, 1);
}

static void what_compaction_has_left_of_a_marker_is_passed_over(void **state)
{
    put_records(3, "a", 10);
    put_marker(true);
    put_records(2, "b", 10);
    put_marker(false);
    put_marker(true); /* the last batch of a group of segments */
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 5);
    assert_int_equal(counting.markers, 1);
}

static void batches_that_are_larger_than_its_buffer_are_read(void **state)
{
    put_records(1, "a", LARGE_BYTES);
    for (int i = 0; i < 1000; i++)
        put_records(2, "b", 900);
    put_records(1, "c", LARGE_BYTES);
    assert_int_equal(load(10 * (int64_t)SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 2002);
}

static void a_record_that_is_not_understood_is_skipped_and_counted(void **state)
{
    put_records(2, "a", 10);
    put_records(1, "?", 10);
    put_records(1, "b", 10);
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 3);
    assert_int_equal(coordinator_skipped_count(coordinator), 1);
}

/* Half of a state is none: it begins anew until there is memory. */
static void without_memory_for_a_record_it_tries_again(void **state)
{
    counting.refuses = ERR_NO_MEMORY;
    put_records(2, "a", 10);
    put_records(1, "?", 10);
    assert_int_equal(load(SECOND / 2), KAFKA_ERROR_NOT_COORDINATOR);
    counting.refuses = ERR_OK;
    assert_int_equal(load(2 * (int64_t)SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 2);
    assert_int_equal(counting.loads, 1);
}

static void put_tombstone(const char *key, int16_t attributes)
{
    struct batch_builder builder;
    struct batch_header header = {.producer_id = attributes == 0 ? BATCH_NO_PRODUCER_ID : 77, .attributes = attributes};
    batch_builder_init(&builder, bytes, sizeof(bytes));
    assert_true(batch_builder_add(&builder, 1000, slice_from_string(key), SLICE_NULL, SLICE_NULL, 0));
    put(batch_builder_finish(&builder, &header));
}

static void deleted_records_need_no_memory(void **state)
{
    put_records(3, "kept", 10);
    for (int i = 0; i < 100; i++)
        put_records(10, "deleted", 900);
    put_tombstone("deleted", 0);
    put_tombstone("kept", BATCH_TRANSACTIONAL);
    put_marker(false);
    put_records(2, "deleted", 10);
    counting.most_records = 100;
    warning_count = 0;
    assert_int_equal(load(3 * (int64_t)SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 3 + 2 + 2);
    assert_int_equal(counting.markers, 1);
    assert_int_equal(warning_count, 0);
}

static void records_that_do_not_fit_in_either_way_are_reported(void **state)
{
    put_records(200, "a", 10);
    counting.most_records = 100;
    warning_count = 0;
    assert_int_equal(load(SECOND + SECOND / 2), KAFKA_ERROR_NOT_COORDINATOR);
    assert_int_equal(warning_count, 1);
}

/* offsets.topic.compression.codec */
static void what_is_written_is_packed_as_configured_and_read_again(void **state)
{
    for (int codec = COMPRESS_NONE; codec <= COMPRESS_ZSTD; codec++) {
        static const uint8_t zeroes[5000];
        struct machine_record record = {.key = SLICE_LITERAL("a"), .value = slice_of(zeroes, sizeof(zeroes))};
        struct machine_append append = {.records = &record, .count = 1, .timestamp_ms = 1000, .base_offset = -1};
        struct coordinator_machine *machine;
        int before = counting.appends;
        stop_coordinator();
        run_coordinator((enum compress_codec)codec);
        assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
        assert_int_equal(coordinator_enter_at(coordinator, 0, &machine), KAFKA_ERROR_NONE);
        int64_t size = log_size_bytes(shard_data_find(data, topic.id, 0)->log);
        coordinator_append(machine, &append);
        coordinator_leave(machine);
        sim_node_wake(node);
        sim_run_for(sim, SECOND);
        assert_int_equal(counting.appends, before + 1);
        size = log_size_bytes(shard_data_find(data, topic.id, 0)->log) - size;
        assert_int_equal(size < 1000, codec != COMPRESS_NONE);
        stop_coordinator();
        run_coordinator(COMPRESS_NONE);
        assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
        assert_int_equal(counting.records, codec + 1);
    }
}

/* Appends records of 8 bytes each, and returns how many bytes the log has gained. */
static int64_t append_small_records(enum compress_codec codec, int32_t count, int16_t expected)
{
    struct machine_record *records = test_calloc((size_t)count, sizeof *records);
    struct machine_append append = {.records = records, .count = count, .timestamp_ms = 1000};
    struct coordinator_machine *machine;
    int before = counting.appends;
    for (int32_t i = 0; i < count; i++)
        records[i] = (struct machine_record){SLICE_LITERAL("a"), SLICE_LITERAL("1234567")};
    stop_coordinator();
    run_coordinator(codec);
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(coordinator_enter_at(coordinator, 0, &machine), KAFKA_ERROR_NONE);
    int64_t size = log_size_bytes(shard_data_find(data, topic.id, 0)->log);
    counting.expects = expected;
    coordinator_append(machine, &append);
    coordinator_leave(machine);
    sim_node_wake(node);
    sim_run_for(sim, SECOND);
    assert_int_equal(counting.appends, before + 1);
    test_free(records);
    return log_size_bytes(shard_data_find(data, topic.id, 0)->log) - size;
}

static void max_message_bytes_limits_the_batch_as_it_is_stored(void **state)
{
    int32_t usual = topic.config.max_message_bytes;
    topic.config.max_message_bytes = (int32_t)append_small_records(COMPRESS_NONE, 500, KAFKA_ERROR_NONE);
    assert_int_equal(append_small_records(COMPRESS_NONE, 500, KAFKA_ERROR_NONE), topic.config.max_message_bytes);
    assert_int_equal(append_small_records(COMPRESS_NONE, 501, KAFKA_ERROR_MESSAGE_TOO_LARGE), 0);
    assert_in_range(append_small_records(COMPRESS_ZSTD, 1000, KAFKA_ERROR_NONE), 1, topic.config.max_message_bytes);
    assert_int_equal(append_small_records(COMPRESS_NONE, 501, KAFKA_ERROR_MESSAGE_TOO_LARGE), 0);
    assert_int_equal(counting.records, 2000);
    topic.config.max_message_bytes = usual;
}

/* ---- leaders come and go ----------------------------------------------------------------------------------------- */

static struct partition *here(void)
{
    return shard_data_find(data, topic.id, 0);
}

static int16_t apply_and_run(int32_t leader, int64_t for_ns)
{
    struct coordinator_machine *machine;
    partition.leader = leader;
    coordinator_apply(coordinator, &image);
    partition.leader = 1;
    sim_node_wake(node);
    sim_run_for(sim, for_ns);
    return coordinator_enter_at(coordinator, 0, &machine);
}

/* What the followers do not have may vanish with this leader. */
static void a_load_waits_until_all_is_committed(void **state)
{
    put_records(2, "a", 10);
    put_records(3, "b", 10);
    here()->replica_count = 2;
    here()->high_watermark = 2;
    assert_int_equal(apply_and_run(1, SECOND), KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(counting.records, 2);
    here()->high_watermark = 5;
    assert_int_equal(apply_and_run(1, SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 5);
    assert_int_equal(counting.loads, 1);
}

static void a_load_ends_when_the_partition_goes(void **state)
{
    put_records(2, "a", 10);
    here()->replica_count = 2;
    here()->high_watermark = 0;
    assert_int_equal(apply_and_run(1, SECOND), KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(apply_and_run(2, SECOND), KAFKA_ERROR_NOT_COORDINATOR);
    assert_true(coordinator_is_idle(coordinator));
    here()->high_watermark = 2;
    assert_int_equal(apply_and_run(1, SECOND), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 2);
}

/* The shard takes it over a moment after the image says so. */
static void a_load_waits_for_the_partition_to_lead(void **state)
{
    put_records(2, "a", 10);
    here()->high_watermark = 2;
    here()->leads = false;
    assert_int_equal(apply_and_run(1, SECOND / 100), KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    here()->leads = true;
    assert_int_equal(apply_and_run(1, SECOND / 20), KAFKA_ERROR_NONE);
}

/* The data shards get the image that moves a partition away before the coordinator does. */
static void a_load_does_not_warn_of_a_partition_that_has_just_been_moved_away(void **state)
{
    warning_count = 0;
    here()->state = PARTITION_DELETING;
    int16_t error = apply_and_run(1, SECOND / 100);
    here()->state = PARTITION_ONLINE;
    assert_int_equal(error, KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(apply_and_run(2, SECOND), KAFKA_ERROR_NOT_COORDINATOR);
    assert_int_equal(warning_count, 0);
}

/* It leads, but what its old leader has sent last is still being written. */
static void a_load_waits_for_what_the_follower_has_begun(void **state)
{
    struct partition_follow last = {0};
    put_records(2, "a", 10);
    here()->high_watermark = 2;
    here()->_follower.operation = &last;
    assert_int_equal(apply_and_run(1, SECOND / 100), KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    put_records(2, "b", 10);
    here()->high_watermark = 4;
    here()->_follower.operation = NULL;
    assert_int_equal(apply_and_run(1, SECOND / 20), KAFKA_ERROR_NONE);
    assert_int_equal(counting.records, 4);
}

static struct machine_record written = {.key = {(const uint8_t *)"a", 1}, .value = {(const uint8_t *)"b", 1}};

static void write_one(struct machine_append *append)
{
    struct coordinator_machine *machine;
    *append = (struct machine_append){.records = &written, .count = 1, .timestamp_ms = 1000, .base_offset = -1};
    assert_int_equal(coordinator_enter_at(coordinator, 0, &machine), KAFKA_ERROR_NONE);
    coordinator_append(machine, append);
    coordinator_leave(machine);
}

/* Refused by a leader that has lost the partition, a batch may be in the log that its successor has, too. */
static void after_an_append_in_doubt_the_log_is_asked(void **state)
{
    struct machine_append append;
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    counting.expects = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    here()->leads = false;
    write_one(&append);
    sim_node_wake(node);
    sim_run_for(sim, SECOND / 100);
    assert_int_equal(counting.appends, 1);
    put_records(1, "a", 10);
    here()->high_watermark = 1;
    here()->leads = true;
    sim_run_for(sim, SECOND);
    assert_int_equal(apply_and_run(1, SECOND / 10), KAFKA_ERROR_NONE);
    assert_int_equal(counting.loads, 2);
    assert_int_equal(counting.records, 1);
}

static void what_comes_after_the_partition_has_gone_is_not_written(void **state)
{
    struct machine_append append;
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    counting.expects = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    write_one(&append);
    assert_int_equal(apply_and_run(2, SECOND), KAFKA_ERROR_NOT_COORDINATOR); /* in the same turn */
    assert_int_equal(counting.appends, 1);
    assert_int_equal(partition_log_end(here()), 0);
}

/* A fence stands for another client's request, to which a producer's error would be fatal. */
static void a_fence_does_not_get_the_error_of_a_refused_marker(void **state)
{
    struct machine_append newer = {.kind = MACHINE_APPEND_COMMIT, .producer_id = 77, .coordinator_epoch = 2};
    struct machine_append stale = {.kind = MACHINE_APPEND_COMMIT, .producer_id = 77, .coordinator_epoch = 1};
    struct machine_append before = {.asks_replicas = true}, after = {.asks_replicas = true};
    struct machine_append *const appends[] = {&newer, &before, &stale, &after};
    struct coordinator_machine *machine;
    assert_int_equal(load(SECOND), KAFKA_ERROR_NONE);
    for (size_t i = 0; i < COUNT_OF(appends); i++) {
        assert_int_equal(coordinator_enter_at(coordinator, 0, &machine), KAFKA_ERROR_NONE);
        coordinator_append(machine, appends[i]);
        coordinator_leave(machine);
    }
    sim_node_wake(node);
    sim_run_for(sim, SECOND);
    assert_int_equal(counting.appends, COUNT_OF(appends));
    assert_int_equal(newer.error, KAFKA_ERROR_NONE);
    assert_int_equal(stale.error, KAFKA_ERROR_TRANSACTION_COORDINATOR_FENCED);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_empty_log_loads),
        CASE(what_compaction_has_left_of_a_marker_is_passed_over),
        CASE(batches_that_are_larger_than_its_buffer_are_read),
        CASE(a_record_that_is_not_understood_is_skipped_and_counted),
        CASE(without_memory_for_a_record_it_tries_again),
        CASE(deleted_records_need_no_memory),
        CASE(records_that_do_not_fit_in_either_way_are_reported),
        CASE(what_is_written_is_packed_as_configured_and_read_again),
        CASE(max_message_bytes_limits_the_batch_as_it_is_stored),
        CASE(a_load_waits_until_all_is_committed),
        CASE(a_load_ends_when_the_partition_goes),
        CASE(a_load_waits_for_the_partition_to_lead),
        CASE(a_load_does_not_warn_of_a_partition_that_has_just_been_moved_away),
        CASE(a_load_waits_for_what_the_follower_has_begun),
        CASE(after_an_append_in_doubt_the_log_is_asked),
        CASE(what_comes_after_the_partition_has_gone_is_not_written),
        CASE(a_fence_does_not_get_the_error_of_a_refused_marker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
