/* Goal: a start renames the directory of a replica that was removed while the broker was down, as Kafka does, and
 * its records are deleted only if the leader has them.
 * Method: a whole simulated broker, whose directory is put back after the reassignment, or is copied to a stray. */
#include "core/shard/shard_data.h"
#include "io/base/prefix.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_tree.h"

#include <stdio.h>

static struct fs *stop(void)
{
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    return sim_disk_fs(sim_node_disk(handler.host.node));
}

static void start(void)
{
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    client_pause(&handler.client, 1000);
}

/* Partition 0 gets the first `count` of the brokers 2 and 1 as replicas. Only broker 2 is in sync. */
static void reassign(const struct topic *topic, int32_t count)
{
    static struct meta_record record;
    int32_t replicas[] = {2, 1};
    struct uuid directories[COUNT_OF(replicas)] = {0};
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic->id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = 2;
    record.partition_change.replicas.items = record.partition_change.isr.items = replicas;
    record.partition_change.directories.items = directories;
    record.partition_change.replicas.count = record.partition_change.directories.count = count;
    record.partition_change.isr.count = 1;
    handler_commit(&record);
}

static bool has_stray_segment(struct fs *fs)
{
    static struct sim_tree tree;
    tree.count = 0;
    sim_tree_list(fs, "/data", &tree);
    for (int i = 0; i < tree.count; i++)
        if (strstr(tree.items[i], "/data/t-0.") != NULL && strstr(tree.items[i], "-stray/00000000000000000000.log"))
            return true;
    return false;
}

static void a_replica_that_was_reassigned_meanwhile_becomes_a_stray(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL);
    assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    struct fs *fs = stop();
    assert_int_equal(fs_rename(fs, "/data/t-0", "/held"), ERR_OK);
    assert_int_equal(fs_rename(fs, "/data/recovery-point-offset-checkpoint", "/checkpoint"), ERR_OK);
    start();
    reassign(&topic, 1);
    fs = stop();
    assert_int_equal(fs_rename(fs, "/held", "/data/t-0"), ERR_OK);
    assert_int_equal(fs_rename(fs, "/checkpoint", "/data/recovery-point-offset-checkpoint"), ERR_OK);
    start();
    assert_false(sim_tree_is_directory(fs, "/data/t-0"));
    assert_true(has_stray_segment(fs));
    assert_true(sim_tree_is_directory(fs, "/data/t-1"));
    reassign(&topic, 2);
    const struct broker *broker = handler.host.broker;
    const struct partition *returned =
        shard_data_find(broker->shards[shard_map_find(broker->shard_map, topic.id, 0)].data, topic.id, 0);
    assert_int_equal(returned->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end(returned), 0); /* not the recovery point of the stray */
}

static bool has_start_failed;

static void start_failed(struct broker_events *events, const char *why)
{
    has_start_failed = true;
}

/* Allocations count from the end of broker_boot, which opens no partition. False: the start has made fewer. */
static bool start_without_allocation(uint64_t number)
{
    sim_broker_boot(&handler.host);
    has_start_failed = false;
    handler.host.events.failed = start_failed;
    sim_node_fail_allocation(handler.host.node, number, false);
    while (!handler.host.ready && !has_start_failed)
        sim_broker_turn(&handler.host);
    bool was_reached = sim_node_allocations(handler.host.node) >= number;
    sim_node_fail_allocation(handler.host.node, 0, false);
    if (has_start_failed) {
        sim_node_crash(handler.host.node, SIM_KILL);
        sim_broker_boot(&handler.host);
    }
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    return was_reached;
}

/* Each allocation of a start fails once, among them that of the partition, before its shard has looked for its log. */
static void a_replica_does_not_become_a_stray_for_lack_of_memory(void **state)
{
    enum { RETRY_WAIT_MS = 6000 }; /* a shard tries again every five seconds */
    struct topic topic = handler_topic("t", 1, NULL);
    assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    struct fs *fs = stop();
    bool was_reached = true;
    for (uint64_t number = 1; was_reached; number++) {
        was_reached = start_without_allocation(number);
        client_pause(&handler.client, RETRY_WAIT_MS);
        if (has_stray_segment(fs))
            fail_msg("the replica is a stray after allocation %llu has failed", (unsigned long long)number);
        const fetched *read = handler_fetch(&topic, 0, 0, 0);
        assert_int_equal(read->error_code, KAFKA_ERROR_NONE);
        assert_int_equal(read->high_watermark, 1);
        assert_true(read->records.data.length > 0);
        client_drop_responses(&handler.client);
        stop();
    }
    start();
}

/* ---- the comparison with the leader ------------------------------------------------------------------------------ */

#define STRAY "/data/t-0.0123456789abcdef0123456789abcdef-stray"

enum { SEGMENTS = 5, VALUE_BYTES = 600000 }; /* one record in each segment; a fetch gets only a part of them */

static void copy_to_stray(struct fs *fs, const char *name)
{
    char from[200], to[200];
    void *data;
    size_t length;
    snprintf(from, sizeof from, "/data/t-0/%s", name);
    snprintf(to, sizeof to, STRAY "/%s", name);
    assert_int_equal(fs_read_file(fs, handler.host.mem, from, 2 * VALUE_BYTES, &data, &length), ERR_OK);
    assert_int_equal(fs_write_file(fs, to, data, length), ERR_OK);
    mem_free(handler.host.mem, data, length + 1);
}

/* The broker is stopped afterwards. */
static struct fs *make_stray(struct topic *topic)
{
    static uint8_t value[VALUE_BYTES];
    *topic = handler_topic("t", 1, "segment.bytes=1048576");
    struct slice batch = handler_batch(SLICE_NULL, slice_of(value, sizeof value), NULL);
    for (int i = 0; i < SEGMENTS; i++)
        assert_int_equal(handler_produce(topic, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    struct fs *fs = stop();
    assert_int_equal(fs_make_directories(fs, STRAY), ERR_OK);
    copy_to_stray(fs, "partition.metadata");
    for (int i = 0; i < SEGMENTS; i++) {
        char name[40];
        snprintf(name, sizeof name, "%020d.log", i);
        copy_to_stray(fs, name);
    }
    return fs;
}

/* This broker stays the leader, and broker 2 is said to be in sync with it. */
static void let_the_stray_be_compared(const struct topic *topic)
{
    static struct meta_record record;
    int32_t replicas[] = {1, 2};
    struct uuid directories[COUNT_OF(replicas)] = {0};
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic->id;
    record.partition_change.partition_id = 0;
    record.partition_change.replicas.items = record.partition_change.isr.items = replicas;
    record.partition_change.directories.items = directories;
    record.partition_change.replicas.count = record.partition_change.isr.count = COUNT_OF(replicas);
    record.partition_change.directories.count = COUNT_OF(replicas);
    handler_commit(&record);
    client_pause(&handler.client, 8000);
}

static int count_stray_files(struct fs *fs, const char *suffix)
{
    static struct sim_tree tree;
    int count = 0;
    tree.count = 0;
    sim_tree_list(fs, "/data", &tree);
    for (int i = 0; i < tree.count; i++)
        count += strstr(tree.items[i], STRAY "/") != NULL && string_ends_with(tree.items[i], suffix);
    return count;
}

static void a_stray_is_deleted_if_the_leader_has_all_of_its_records(void **state)
{
    struct topic topic;
    struct fs *fs = make_stray(&topic);
    start();
    let_the_stray_be_compared(&topic);
    assert_false(sim_tree_is_directory(fs, STRAY));
}

static void expect_deletion_after_delete_records(int64_t offset)
{
    struct topic topic;
    struct fs *fs = make_stray(&topic);
    start();
    assert_int_equal(handler_produce(&topic, 0, handler_text("later"), -1)->error_code, KAFKA_ERROR_NONE);
    struct delete_records_request_delete_records_partition partition = {.offset = offset};
    struct delete_records_request_delete_records_topic asked = {.name = topic.name, .partitions = {&partition, 1}};
    struct delete_records_response response;
    handler_ask(API_DELETE_RECORDS, &(struct delete_records_request){.topics = {&asked, 1}, .timeout_ms = 1000},
                &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].low_watermark, offset);
    let_the_stray_be_compared(&topic);
    assert_false(sim_tree_is_directory(fs, STRAY));
}

static void a_stray_is_deleted_if_the_leader_has_deleted_its_first_records(void **state)
{
    expect_deletion_after_delete_records(2);
}

static void a_stray_is_deleted_if_the_leader_has_deleted_all_of_its_records(void **state)
{
    expect_deletion_after_delete_records(SEGMENTS + 1);
}

static void a_stray_is_kept_from_the_first_record_that_the_leader_has_lost(void **state)
{
    struct topic topic;
    struct fs *fs = make_stray(&topic);
    assert_int_equal(fs_unlink(fs, "/data/ringmain-manifest"), ERR_OK); /* a simulated directory keeps its time */
    assert_int_equal(fs_unlink(fs, "/data/t-0/00000000000000000002.log"), ERR_OK);
    start();
    assert_int_equal(handler_fetch(&topic, 0, 2, 0)->error_code, KAFKA_ERROR_NONE); /* the gap is skipped */
    let_the_stray_be_compared(&topic);
    assert_int_equal(count_stray_files(fs, ".truncated"), SEGMENTS - 2);
    assert_int_equal(count_stray_files(fs, ".log"), 0);
}

static void a_stray_is_kept_from_the_first_record_that_is_corrupt_on_the_leader(void **state)
{
    struct topic topic;
    struct fs *fs = make_stray(&topic);
    assert_true(sim_disk_rot(sim_node_disk(handler.host.node), "/data/t-0/00000000000000000001.log", 5000, 1));
    start();
    let_the_stray_be_compared(&topic);
    assert_int_equal(count_stray_files(fs, ".truncated"), SEGMENTS - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(a_replica_that_was_reassigned_meanwhile_becomes_a_stray),
        HANDLER_TEST(a_replica_does_not_become_a_stray_for_lack_of_memory),
        HANDLER_TEST(a_stray_is_deleted_if_the_leader_has_all_of_its_records),
        HANDLER_TEST(a_stray_is_deleted_if_the_leader_has_deleted_its_first_records),
        HANDLER_TEST(a_stray_is_deleted_if_the_leader_has_deleted_all_of_its_records),
        HANDLER_TEST(a_stray_is_kept_from_the_first_record_that_the_leader_has_lost),
        HANDLER_TEST(a_stray_is_kept_from_the_first_record_that_is_corrupt_on_the_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
