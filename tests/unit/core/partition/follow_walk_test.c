/* Goal: a follower that gives up records is whole whenever the power goes, an operation of the disk fails or memory is
 * refused: the next start finds a part of the old log with all that stays, and producers that are those of its batches.
 * Method: a shard on a simulated machine; every step of a truncation, in turn. */
#include "core/dirs/log_dirs.h"
#include "core/meta/image.h"
#include "core/partition/follower/follow.h"
#include "core/shard/internal.h"
#include "core/wire/error.h"
#include "core/wire/marker.h"
#include "io/base/duration.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"
#include "tests/support/replay_journals.h"

enum { BATCHES = 60, CUT_AT = 33, PRODUCERS = 4, IMAGES_MAX = 2000 };

static struct sim *sim;
static struct broker_config broker;
static int32_t ids[] = {1, 2};
static struct image_partition part;
static struct image_topic topic, *topics[] = {&topic};
static struct image image;

/* A node with its one shard. */
struct host {
    struct sim_node *node;
    struct io *io;
    struct log_dirs *dirs;
    struct shard_data *data;
    bool is_done;
};
static struct host one, two;

static void step(struct host *host)
{
    sim_node_wake(host->node);
    sim_step(sim);
    sim_step(sim);
}

static void settings(void)
{
    broker = (struct broker_config){.log_retention_check_interval_ms = 300000000,
                                    .log_flush_offset_checkpoint_interval_ms = 60000,
                                    .log_flush_start_offset_checkpoint_interval_ms = 60000,
                                    .replica_high_watermark_checkpoint_interval_ms = 5000,
                                    .replica_lag_time_max_ms = 30000,
                                    .producer_id_expiration_ms = 864000000,
                                    .producer_id_expiration_check_interval_ms = 6000000,
                                    .log_cleaner_backoff_ms = 1000000,
                                    .ringmain_dirty_bytes = 64 << 20,
                                    .ringmain_journal_bytes = 1 << 20,
                                    .ringmain_flush_interval_bytes = 64 << 20,
                                    .ringmain_flush_interval_ms = 60000};
    part = (struct image_partition){
        .leader = 2, .leader_epoch = 5, .replica_count = 2, .isr_count = 2, .replicas = ids, .isr = ids};
    topic = (struct image_topic){.name = "orders",
                                 .name_length = 6,
                                 .id = {{7, 7}},
                                 .partition_count = 1,
                                 .partitions = &part,
                                 .config = {.segment_bytes = 900,
                                            .segment_ms = 604800000,
                                            .segment_index_bytes = 10485760,
                                            .index_interval_bytes = 200,
                                            .retention_ms = -1,
                                            .retention_bytes = -1,
                                            .cleanup_policy = CONFIG_CLEANUP_DELETE,
                                            .max_message_bytes = 1048588,
                                            .flush_messages = INT64_MAX,
                                            .flush_ms = INT64_MAX,
                                            .durability = CONFIG_DURABILITY_FLUSHED}};
    image = (struct image){.topics = topics, .topic_count = 1};
}

static void applied(struct shard_data_apply *apply)
{
    one.is_done = two.is_done = true;
}

static struct partition *open_host(struct host *host)
{
    char why[WHY_SIZE];
    const char *paths[] = {"/data"};
    sim_node_start(host->node, 0);
    host->io = sim_node_io(host->node, 0);
    struct log_dirs_options dir_options = {.paths = paths, .count = 1, .node_id = 1};
    assert_int_equal(log_dirs_open(host->io, io_fs(host->io), &dir_options, &host->dirs, why), ERR_OK);
    replay_journals(host->io, host->dirs);
    struct shard_data_options options = {.dirs = host->dirs, .config = &broker, .broker_id = 1, .data_shards = 1};
    assert_int_equal(shard_data_open(host->io, &options, &host->data), ERR_OK);
    for (int i = 0; i < 50; i++) /* the journal */
        step(host);
    struct shard_data_apply change = {.done = applied, .image = &image};
    host->is_done = false;
    shard_data_apply(host->data, &change);
    while (!host->is_done)
        step(host);
    struct partition *partition = shard_data_find(host->data, topic.id, 0);
    assert_non_null(partition);
    return partition;
}

/* ---- what a leader sends ----------------------------------------------------------------------------------------- */

static struct slice make(uint8_t *to, int64_t offset, int32_t epoch)
{
    struct batch_builder builder;
    struct batch_header header = {.producer_id = 10 + offset % PRODUCERS,
                                  .base_sequence = (int32_t)(offset / PRODUCERS),
                                  .attributes = offset % PRODUCERS == 0 ? BATCH_TRANSACTIONAL : 0};
    struct marker marker = {.commit = offset % 8 == 0, .coordinator_epoch = 1};
    if (offset % PRODUCERS == 0 && offset % 12 == 8) { /* ends the transaction that the ones before have opened */
        struct slice control = marker_build(to, &marker, 10, 0, 1000);
        batch_set_offset(to, offset, epoch);
        return control;
    }
    batch_builder_init(&builder, to, 512);
    assert_true(batch_builder_add(&builder, 1000, SLICE_NULL, SLICE_LITERAL("value"), SLICE_NULL, 0));
    struct slice batch = batch_builder_finish(&builder, &header);
    batch_set_offset(to, offset, epoch);
    return batch;
}

static bool followed;
static void follow_done(struct partition_follow *follow)
{
    followed = true;
}

static int16_t await(struct host *host, const struct partition_follow *follow)
{
    for (int i = 0; !followed; i++) {
        assert_true(i < 1000000);
        step(host);
    }
    return follow->error;
}

static int16_t take_over(struct host *host, struct partition *partition, int32_t epoch, int count)
{
    static uint8_t bytes[BATCHES * 512];
    size_t length = 0;
    int64_t from = partition_log_end(partition);
    for (int i = 0; i < count; i++)
        length += make(bytes + length, from + i, epoch).length;
    struct partition_follow follow = {.done = follow_done,
                                      .leader_epoch = part.leader_epoch,
                                      .offset = from,
                                      .records = slice_of(bytes, length),
                                      .high_watermark = from};
    followed = false;
    partition_follow_append(partition, &follow);
    return await(host, &follow);
}

static int16_t cut(struct host *host, struct partition *partition, int64_t offset)
{
    struct partition_follow follow = {.done = follow_done, .leader_epoch = part.leader_epoch, .offset = offset};
    followed = false;
    partition_follow_truncate(partition, &follow);
    return await(host, &follow);
}

/* ---- what has to hold -------------------------------------------------------------------------------------------- */

/* The producers of a partition are those of its batches, read from the first on. */
static void check_producers(const struct partition *partition, struct mem *mem)
{
    struct producer_state expected;
    uint8_t bytes[512];
    producer_state_init(&expected, mem);
    for (int64_t offset = 0; offset < partition_log_end(partition); offset++) {
        struct batch_header header;
        bool is_aborted;
        struct log_aborted aborted;
        struct slice batch = make(bytes, offset, 5);
        assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
        assert_int_equal(producer_txn_replay(&expected, &header, batch, 2000, &is_aborted, &aborted), ERR_OK);
    }
    assert_int_equal(partition->producers.entries.count, expected.entries.count);
    for (int64_t id = 10; id < 10 + PRODUCERS; id++) {
        const struct producer_entry *entry = producer_find(&partition->producers, id);
        const struct producer_entry *right = producer_find(&expected, id);
        assert_true((entry == NULL) == (right == NULL));
        if (entry == NULL)
            continue;
        assert_int_equal(producer_last_sequence(entry), producer_last_sequence(right));
        assert_int_equal(entry->transaction_offset, right->transaction_offset);
        assert_int_equal(entry->epoch, right->epoch);
    }
    producer_state_fini(&expected);
}

static void check_start(struct sim_disk *disk, int64_t least, int64_t most)
{
    if (sim_node_is_on(two.node))
        sim_node_crash(two.node, SIM_KILL);
    sim_node_set_disk(two.node, disk);
    struct partition *partition = open_host(&two);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(log_damage_count(partition->log), 0);
    assert_in_range(partition_log_end(partition), least, most);
    assert_true(partition->high_watermark <= partition_log_end(partition));
    check_producers(partition, io_mem(two.io));
}

static struct partition *open_room(uint64_t seed)
{
    settings();
    sim = sim_open(&(struct sim_options){.seed = seed});
    one.node = sim_node_open(sim, &(struct sim_node_options){0});
    two.node = sim_node_open(sim, &(struct sim_node_options){0});
    struct partition *partition = open_host(&one);
    assert_int_equal(take_over(&one, partition, 5, BATCHES / 2), KAFKA_ERROR_NONE);
    shard_data_checkpoint(one.data);
    snapshot_checkpoint(partition);
    for (int i = 0; i < 200; i++)
        step(&one);
    assert_int_equal(take_over(&one, partition, 5, BATCHES / 2), KAFKA_ERROR_NONE);
    log_flush(partition->log); /* so that the checkpoints know more than what stays */
    while (log_is_busy(partition->log))
        step(&one);
    snapshot_checkpoint(partition);
    shard_data_checkpoint(one.data);
    for (int i = 0; i < 200; i++)
        step(&one);
    return partition;
}

static struct sim_disk *images[IMAGES_MAX];
static int image_count;

static void before_operation(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    assert_true(image_count < IMAGES_MAX);
    images[image_count++] = sim_disk_after_cut(disk, sim_prng(sim));
}

static void the_power_may_go_at_any_step(void **state)
{
    static struct sim_disk_watch watch = {.before = before_operation};
    int looked = 0;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct partition *partition = open_room(seed);
        image_count = 0;
        sim_disk_set_watch(sim_node_disk(one.node), &watch);
        assert_int_equal(cut(&one, partition, CUT_AT), KAFKA_ERROR_NONE);
        assert_int_equal(partition_log_end(partition), CUT_AT);
        check_producers(partition, io_mem(one.io));
        int before = image_count;
        assert_int_equal(take_over(&one, partition, 5, 20), KAFKA_ERROR_NONE);
        before_operation(&watch, sim_node_disk(one.node));
        sim_disk_set_watch(sim_node_disk(one.node), NULL);
        for (int i = 0; i < image_count; i++)
            check_start(images[i], i == image_count - 1 ? CUT_AT + 20 : CUT_AT, i < before ? BATCHES : CUT_AT + 20);
        looked += image_count;
        sim_close(sim);
    }
    assert_true(looked > 60);
}

/* False: it was over before the n-th. */
static bool fail_at(uint64_t n, enum err failure)
{
    struct partition *partition = open_room(n);
    uint64_t before = sim_disk_operations(sim_node_disk(one.node));
    if (failure == ERR_NO_MEMORY)
        sim_node_fail_allocation(one.node, n, false);
    else
        sim_disk_fail(sim_node_disk(one.node), n, failure, false);
    int16_t error = cut(&one, partition, CUT_AT);
    bool in_time = failure == ERR_NO_MEMORY ? sim_node_allocations(one.node) >= n
                                            : sim_disk_operations(sim_node_disk(one.node)) - before >= n;
    sim_node_fail_allocation(one.node, 0, false);
    sim_disk_fail(sim_node_disk(one.node), 0, ERR_OK, false);
    assert_true(failure != ERR_NO_MEMORY || partition->state == PARTITION_ONLINE);
    if (partition->state == PARTITION_ONLINE) {
        check_producers(partition, io_mem(one.io));
        error = cut(&one, partition, CUT_AT); /* its directory may have failed, and it has not heard of that yet */
    }
    if (partition->state == PARTITION_ONLINE) {
        assert_int_equal(error, KAFKA_ERROR_NONE);
        assert_int_equal(partition_log_end(partition), CUT_AT);
        assert_int_equal(take_over(&one, partition, 5, 5), KAFKA_ERROR_NONE);
        check_producers(partition, io_mem(one.io));
    } else {
        assert_int_equal(error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    }
    bool is_online = partition->state == PARTITION_ONLINE;
    check_start(sim_disk_after_cut(sim_node_disk(one.node), sim_prng(sim)), is_online ? CUT_AT + 5 : CUT_AT, BATCHES);
    sim_close(sim);
    return in_time;
}

static void anything_may_fail(void **state)
{
    const enum err failures[] = {ERR_IO, ERR_NO_SPACE, ERR_NO_MEMORY};
    for (size_t i = 0; i < COUNT_OF(failures); i++) {
        uint64_t n = 1;
        while (fail_at(n, failures[i]))
            n++;
        assert_true(n > (failures[i] == ERR_NO_MEMORY ? 2 : 10));
    }
}

/* False: the truncation was over before that step. */
static bool delete_at(int step_count, int64_t offset)
{
    static const struct image without_topic;
    struct partition *partition = open_room((uint64_t)step_count + 1);
    struct partition_follow follow = {.done = follow_done, .leader_epoch = part.leader_epoch, .offset = offset};
    followed = false;
    partition_follow_truncate(partition, &follow);
    for (int i = 0; i < step_count && !followed; i++)
        step(&one);
    bool is_in_time = !followed;
    log_spare_descriptors(partition->log);
    struct shard_data_apply change = {.done = applied, .image = &without_topic};
    one.is_done = false;
    shard_data_apply(one.data, &change);
    sim_node_wake(one.node);
    sim_run_for(sim, 5 * NS_PER_SECOND);
    assert_true(followed);
    assert_true(one.is_done);
    assert_true(list_empty(&one.data->deleting));
    assert_false(log_dirs_is_offline(one.dirs, 0));
    sim_close(sim);
    return is_in_time;
}

static void the_topic_may_be_deleted_at_any_step(void **state)
{
    const int64_t offsets[] = {CUT_AT, BATCHES / 2 - 1, BATCHES - 1};
    for (size_t i = 0; i < COUNT_OF(offsets); i++) {
        int step_count = 0;
        while (delete_at(step_count, offsets[i]))
            step_count++;
        assert_true(step_count > 3);
    }
}

/* For that time, the producer snapshot that stays cannot be opened. */
static int16_t cut_without_descriptors(struct partition *partition, int64_t shortage_s)
{
    struct partition_follow follow = {.done = follow_done, .leader_epoch = part.leader_epoch, .offset = CUT_AT};
    char snapshot[FS_PATH_MAX];
    assert_true(snapshot_path(log_directory(partition->log), partition->_snapshots.previous, snapshot));
    sim_disk_faults(sim_node_disk(one.node))->starved_path = snapshot;
    followed = false;
    partition_follow_truncate(partition, &follow);
    sim_node_wake(one.node);
    sim_run_for(sim, shortage_s * NS_PER_SECOND);
    sim_disk_faults(sim_node_disk(one.node))->starved_path = NULL;
    return await(&one, &follow);
}

static void a_truncation_outlasts_a_shortage_of_file_descriptors(void **state)
{
    struct partition *partition = open_room(1);
    assert_int_equal(cut_without_descriptors(partition, 10), KAFKA_ERROR_NONE);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end(partition), CUT_AT);
    check_producers(partition, io_mem(one.io));
    sim_close(sim);
}

static void a_replica_goes_offline_if_the_shortage_does_not_end(void **state)
{
    struct partition *partition = open_room(1);
    assert_int_equal(cut_without_descriptors(partition, 100), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition->state, PARTITION_OFFLINE);
    sim_close(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_power_may_go_at_any_step),
        cmocka_unit_test(anything_may_fail),
        cmocka_unit_test(the_topic_may_be_deleted_at_any_step),
        cmocka_unit_test(a_truncation_outlasts_a_shortage_of_file_descriptors),
        cmocka_unit_test(a_replica_goes_offline_if_the_shortage_does_not_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
