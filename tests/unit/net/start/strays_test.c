/* Goal: a start renames the directory of a replica that was removed while the broker was down, as Kafka does.
 * Method: a whole simulated broker, whose directory is put back after the reassignment. */
#include "core/shard/shard_data.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_tree.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {HANDLER_TEST(a_replica_that_was_reassigned_meanwhile_becomes_a_stray)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
