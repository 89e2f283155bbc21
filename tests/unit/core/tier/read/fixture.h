/* One simulated shard that follows a tiered partition. The test writes the remote segments and plays the leader. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_TIER_READ_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_CORE_TIER_READ_FIXTURE_H

#include "core/log/log_internal.h"
#include "core/metrics/metrics.h"
#include "core/partition/context.h"
#include "core/partition/follower/follow.h"
#include "core/partition/remote_log.h"
#include "core/tier/read/remote_read.h"
#include "core/wire/error.h"
#include "core/wire/marker.h"
#include "io/base/prng.h"
#include "io/base/why.h"
#include "io/reactor/backend.h"
#include "io/sim/sim_store.h"
#include "tests/support/test.h"

#include <stdio.h>

#define SECOND_NS INT64_C(1000000000)

enum { EPOCH = 3, LOG_BYTES = 40 << 20, INDEX_BYTES = 256 << 10, BATCHES_MAX = 20000, SEGMENTS_MAX = 64 };

static const struct s3_settings settings = {.bucket = SIM_STORE_BUCKET,
                                            .prefix = "",
                                            .endpoint = SIM_STORE_ENDPOINT,
                                            .access_key_id = SIM_STORE_ACCESS_KEY,
                                            .secret_access_key = "secret"};
static struct sim *sim;
static struct sim_node *node;
static struct io *io;
static struct log_dirs *dirs;
static struct shard_data *data;
static struct partition *partition;
static struct remote_shard remote;
static struct catalog_position position;
static struct remote_fetch_quota quota;
static struct metrics metrics;
static struct broker_config config;
static int32_t replicas[] = {2, 1};
static struct image_partition image_partition = {
    .leader = 2, .leader_epoch = EPOCH, .replica_count = 2, .isr_count = 2, .replicas = replicas, .isr = replicas};
static struct image_topic topic, *topics[] = {&topic};
static struct image image = {.topics = topics, .topic_count = 1};
static bool is_done;

/* The whole log as the leader wrote it. */
static uint8_t log_bytes[LOG_BYTES], indexes[MANIFEST_INDEX_COUNT][INDEX_BYTES];
static struct written {
    struct batch_header batches[BATCHES_MAX];
    size_t positions[BATCHES_MAX + 1];
    int count, segment_first, segment_count; /* segment_first: the first batch that is not uploaded */
    int64_t next_offset, segment_offset, max_timestamp;
    size_t index_lengths[MANIFEST_INDEX_COUNT], index_interval, indexed_pos;
    struct producer_state producers;
    struct catalog_record segments[SEGMENTS_MAX];
} written;

static inline void run_for(int64_t ns)
{
    sim_node_wake(node);
    sim_run_for(sim, ns);
}

static inline void run_until_done(void)
{
    for (int i = 0; !is_done; i++) {
        assert_true(i < 100000);
        run_for(SECOND_NS / 1000);
    }
    is_done = false;
}

static inline void applied(struct shard_data_apply *apply)
{
    is_done = true;
}

static inline void stopped(struct shard_data_stop *stop)
{
    is_done = true;
}

static inline void followed(struct partition_follow *follow)
{
    assert_int_equal(follow->error, KAFKA_ERROR_NONE);
    is_done = true;
}

static inline void list_segment(int index)
{
    struct catalog_record record = written.segments[index];
    assert_int_equal(catalog_apply(&remote.catalog, &record, 2 * index), ERR_OK);
    record.is_update = true;
    record.state = CATALOG_COPY_FINISHED;
    assert_int_equal(catalog_apply(&remote.catalog, &record, 2 * index + 1), ERR_OK);
}

static inline void start_shard(void)
{
    static const char *const paths[] = {"/a", "/b"};
    static struct shard_data_apply apply;
    char why[WHY_SIZE];
    sim_node_start(node, 0);
    io = sim_node_io(node, 0);
    struct log_dirs_options dir_options = {.paths = paths, .count = 2, .node_id = 1};
    assert_int_equal(log_dirs_open(io, io_fs(io), &dir_options, &dirs, why), ERR_OK);
    struct shard_data_options options = {
        .dirs = dirs, .config = &config, .broker_id = 1, .data_shards = 1, .metrics = &metrics};
    assert_int_equal(shard_data_open(io, &options, &data), ERR_OK);
    remote = (struct remote_shard){.store = s3_open(io, &settings), .positions = &position, .position_count = 1};
    catalog_init(&remote.catalog, io_mem(io));
    for (int i = 0; i < written.segment_count; i++)
        list_segment(i);
    shard_data_context(data)->remote = &remote;
    assert_int_equal(remote_reader_open(data, &quota), ERR_OK);
    apply = (struct shard_data_apply){.done = applied, .image = &image};
    shard_data_apply(data, &apply);
    run_until_done();
    partition = shard_data_find(data, topic.id, 0);
}

static inline void fixture_open(uint64_t seed)
{
    config = (struct broker_config){.log_retention_check_interval_ms = 300000,
                                    .log_flush_offset_checkpoint_interval_ms = 60000,
                                    .log_flush_start_offset_checkpoint_interval_ms = 60000,
                                    .replica_high_watermark_checkpoint_interval_ms = 5000,
                                    .producer_id_expiration_ms = INT32_MAX,
                                    .producer_id_expiration_check_interval_ms = 600000,
                                    .replica_alter_log_dirs_io_max_bytes_per_second = INT64_MAX,
                                    .ringmain_flush_interval_bytes = 64 << 20,
                                    .ringmain_flush_interval_ms = 60000,
                                    .remote_read_cache_bytes = 64 << 20,
                                    .log_cleaner_backoff_ms = 15000,
                                    .remote_log_storage_system_enable = true,
                                    .remote_list_offsets_request_timeout_ms = 30000,
                                    .remote_log_manager_fetch_max_bytes_per_second = INT64_MAX};
    topic = (struct image_topic){.name = "orders",
                                 .name_length = 6,
                                 .id = {{7}},
                                 .partition_count = 1,
                                 .partitions = &image_partition,
                                 .config = {.segment_bytes = 1 << 20,
                                            .segment_ms = INT64_MAX,
                                            .segment_index_bytes = 10485760,
                                            .index_interval_bytes = 4096,
                                            .retention_ms = -1,
                                            .retention_bytes = -1,
                                            .cleanup_policy = CONFIG_CLEANUP_DELETE,
                                            .flush_messages = INT64_MAX,
                                            .flush_ms = INT64_MAX,
                                            .remote_storage_enable = true,
                                            .durability = CONFIG_DURABILITY_FLUSHED}};
    memset(&written, 0, sizeof written);
    memset(&metrics, 0, sizeof metrics);
    memset(&quota, 0, sizeof quota);
    written.index_interval = 4096;
    position.current_ns = 0;
    producer_state_init(&written.producers, test_mem());
    sim = sim_open(&(struct sim_options){.seed = seed});
    node = sim_node_open(sim, &(struct sim_node_options){0});
    start_shard();
}

/* Of the consumers that wait. */
static struct watch_sets watch_sets;
static struct watch_set *watches;
static int32_t watch_count;

static inline void stop_shard(void)
{
    struct shard_data_stop stop = {.done = stopped};
    watch_set_close(watches);
    watches = NULL;
    shard_data_stop(data, &stop);
    run_until_done();
    remote_reader_close(data);
    assert_int_equal(metrics.values[METRIC_REMOTE_CACHE_BYTES], 0);
    s3_close(remote.store);
    catalog_fini(&remote.catalog);
    shard_data_close(data);
    log_dirs_close(dirs, io_fs(io), true);
}

static inline void fixture_close(void)
{
    stop_shard();
    producer_state_fini(&written.producers);
    sim_close(sim);
}

/* ---- the leader's log -------------------------------------------------------------------------------------------- */

static inline uint8_t *index_entry(enum manifest_index index, size_t bytes)
{
    written.index_lengths[index] += bytes;
    assert_true(written.index_lengths[index] <= INDEX_BYTES);
    return indexes[index] + written.index_lengths[index] - bytes;
}

static inline void note_batch(struct slice batch)
{
    struct batch_header *header = &written.batches[written.count];
    size_t pos = written.positions[written.count];
    struct log_aborted aborted;
    bool is_aborted;
    batch_set_offset(log_bytes + pos, written.next_offset, EPOCH);
    assert_int_equal(batch_read_header(batch.data, batch.length, header), ERR_OK);
    assert_int_equal(producer_txn_replay(&written.producers, header, batch, 1000, &is_aborted, &aborted), ERR_OK);
    if (is_aborted)
        log_put_aborted(index_entry(MANIFEST_TXN_INDEX, LOG_ABORTED_BYTES), &aborted);
    int32_t relative = (int32_t)(batch_last_offset(header) - written.segment_offset);
    if (pos - written.indexed_pos > written.index_interval) {
        uint8_t *entry = index_entry(MANIFEST_OFFSET_INDEX, 8);
        put_i32(entry, relative);
        put_i32(entry + 4, (int32_t)(pos - written.positions[written.segment_first]));
        written.indexed_pos = pos;
    }
    if (header->max_timestamp > written.max_timestamp) {
        uint8_t *entry = index_entry(MANIFEST_TIME_INDEX, 12);
        put_i64(entry, written.max_timestamp = header->max_timestamp);
        put_i32(entry + 8, relative);
    }
    written.next_offset = batch_last_offset(header) + 1;
    written.positions[++written.count] = pos + batch.length;
    assert_true(written.count < BATCHES_MAX);
}

/* Three records, a millisecond apart. A producer that is not negative writes them in a transaction. */
static inline void write_batch(size_t bytes, int64_t timestamp, int64_t producer)
{
    static uint8_t value[4 << 20];
    struct batch_builder builder;
    struct batch_header header = {.producer_id = producer, .attributes = BATCH_TRANSACTIONAL};
    size_t pos = written.positions[written.count];
    batch_builder_init(&builder, log_bytes + pos, LOG_BYTES - pos);
    for (int i = 0; i < 3; i++)
        assert_true(batch_builder_add(&builder, timestamp + i, SLICE_NULL, slice_of(value, bytes / 3), SLICE_NULL, 0));
    note_batch(batch_builder_finish(&builder, producer < 0 ? NULL : &header));
}

static inline void write_marker(int64_t producer, bool commit)
{
    struct marker marker = {.commit = commit, .coordinator_epoch = 1};
    note_batch(marker_build(log_bytes + written.positions[written.count], &marker, producer, 0, 1000));
}

static inline const char *key_of(int segment, enum object_kind kind)
{
    static char key[OBJECT_KEY_SIZE];
    assert_true(object_key_format("", &written.segments[segment].segment.name, kind, key));
    return key;
}

static inline struct slice unsent_batches(void)
{
    size_t pos = written.positions[written.segment_first];
    return slice_of(log_bytes + pos, written.positions[written.count] - pos);
}

/* Puts the batches since the last call into the store and the catalog, as one segment. */
static inline void upload(void)
{
    static struct manifest_epoch epochs[SEGMENTS_MAX];
    int index = written.segment_count++;
    struct catalog_record *record = &written.segments[index];
    struct slice parts[MANIFEST_INDEX_COUNT], bytes = unsent_batches();
    struct arena arena;
    epochs[index] = (struct manifest_epoch){EPOCH, written.segment_offset};
    *record = (struct catalog_record){.size_bytes = (int32_t)bytes.length};
    record->segment = (struct manifest_segment){
        .name = {SLICE_LITERAL("orders"), topic.id, 0, written.segment_offset, {{(uint8_t)(index + 1)}}, SLICE_NULL},
        .end_offset = written.next_offset - 1,
        .max_timestamp_ms = written.max_timestamp,
        .epochs = &epochs[index],
        .epoch_count = 1,
        .is_txn_index_empty = written.index_lengths[MANIFEST_TXN_INDEX] == 0};
    producer_snapshot_write(&written.producers,
                            index_entry(MANIFEST_PRODUCER_SNAPSHOT, producer_snapshot_size(&written.producers)));
    memcpy(index_entry(MANIFEST_LEADER_EPOCHS, 8), "0\n1\n3 0\n", 8);
    for (int i = 0; i < MANIFEST_INDEX_COUNT; i++)
        parts[i] = slice_of(indexes[i], written.index_lengths[i]);
    arena_init(&arena, io_mem(io), 1 << 22);
    sim_store_put(sim, key_of(index, OBJECT_LOG), bytes);
    sim_store_put(sim, key_of(index, OBJECT_INDEXES), manifest_join_indexes(parts, &arena));
    sim_store_put(sim, key_of(index, OBJECT_MANIFEST),
                  manifest_format(&record->segment, record->size_bytes, parts, &arena));
    arena_fini(&arena);
    list_segment(index);
    memset(written.index_lengths, 0, sizeof written.index_lengths);
    written.segment_first = written.count;
    written.segment_offset = written.next_offset;
    written.indexed_pos = written.positions[written.count];
    written.max_timestamp = -1;
}

/* The replica restarts at the end of the last remote segment, and gets the later batches from the leader. */
static inline void follow(void)
{
    struct log_history *history;
    enum err err;
    for (int i = 0; (err = partition_load_history(partition, written.segment_offset - 1, EPOCH, &history)) == ERR_AGAIN;
         i++) {
        assert_true(i < 10000);
        run_for(SECOND_NS / 100);
    }
    assert_int_equal(err, ERR_OK);
    struct partition_follow step = {.done = followed, .leader_epoch = EPOCH, .history = history};
    partition_follow_restart(partition, &step);
    run_until_done();
    log_history_free(io_mem(io), history);
    step = (struct partition_follow){.done = followed,
                                     .leader_epoch = EPOCH,
                                     .offset = written.segment_offset,
                                     .records = unsent_batches(),
                                     .high_watermark = written.next_offset};
    partition_follow_append(partition, &step);
    run_until_done();
    assert_int_equal(partition_log_start(partition), 0);
    assert_int_equal(log_local_start_offset(partition->log), written.segment_offset);
}

/* ---- consumers --------------------------------------------------------------------------------------------------- */

/* Reads again only when it is woken, as a fetch does. */
struct consumer {
    struct partition_read read;
    struct log_aborted aborted[8];
    struct watch *watch; /* NULL: it does not wait */
};

static inline int64_t consumer_clock(struct io *unused)
{
    return 0;
}

static inline void consumer_read_done(struct partition_read *read)
{
    is_done = true;
}

static inline void consumer_watch(struct consumer *consumer)
{
    if (watches == NULL) {
        static const struct io_backend backend = {.clock_ns = consumer_clock};
        static struct io home; /* its memory outlives a crash of the node */
        io_init(&home, &backend, test_mem(), NULL, io_shard(io), io_shard_count(io));
        watch_sets_init(&watch_sets, &home);
        watches = watch_set_open(&watch_sets, sizeof(struct watch));
    }
    consumer->watch = watch_set_get(watches, (struct watch_key){.queue = ++watch_count}, io_shard(io));
    watch_start(consumer->watch, &partition->waits);
}

/* True: the read has its answer. */
static inline bool consumer_poll(struct consumer *consumer, int64_t offset, int32_t max_bytes)
{
    if (consumer->watch != NULL && !watch_is_stale(consumer->watch))
        return false;
    consumer_watch(consumer);
    consumer->read = (struct partition_read){.done = consumer_read_done,
                                             .fetch_offset = offset,
                                             .max_bytes = max_bytes,
                                             .current_leader_epoch = -1,
                                             .last_fetched_epoch = -1,
                                             .replica_id = -1,
                                             .may_follow = true,
                                             .isolation = PARTITION_READ_COMMITTED,
                                             .aborted = consumer->aborted,
                                             .aborted_capacity = COUNT_OF(consumer->aborted)};
    if (!partition_read(partition, &consumer->read))
        run_until_done();
    if (!consumer->read.awaits_remote) {
        watch_stop(consumer->watch);
        consumer->watch = NULL;
        return true;
    }
    assert_int_equal(consumer->read.error, KAFKA_ERROR_NONE);
    return false;
}

/* The first batch that ends at or above the offset. */
static inline int batch_of(int64_t offset)
{
    int low = 0, high = written.count;
    while (low < high) {
        int middle = (low + high) / 2;
        if (batch_last_offset(&written.batches[middle]) < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Compares the answer with the leader's log and releases it. Returns the offset to read next. */
static inline int64_t consumer_check(struct consumer *consumer)
{
    struct partition_read *read = &consumer->read;
    int first = batch_of(read->fetch_offset), last = first;
    assert_int_equal(read->error, KAFKA_ERROR_NONE);
    assert_non_null(read->ref);
    assert_int_equal(read->first_batch_bytes, written.batches[first].size);
    while (last + 1 < written.count && written.positions[last + 2] - written.positions[first] <= read->length)
        last++;
    if (read->file == IO_NONE) {
        assert_int_equal(read->length, written.positions[last + 1] - written.positions[first]);
        assert_true(last == first || read->length <= (size_t)read->max_bytes);
        assert_true(memcmp(read->data, log_bytes + written.positions[first], read->length) == 0);
    }
    partition_release_read(read);
    return batch_last_offset(&written.batches[last]) + 1;
}

static inline struct consumer *fetch(int64_t offset, int32_t max_bytes)
{
    static struct consumer consumer;
    for (int i = 0; !consumer_poll(&consumer, offset, max_bytes); i++) {
        assert_true(i < 60000);
        run_for(SECOND_NS / 1000);
    }
    return &consumer;
}

static inline void fetch_all(int32_t max_bytes)
{
    for (int64_t offset = 0; offset < written.next_offset;)
        offset = consumer_check(fetch(offset, max_bytes));
}

#endif
