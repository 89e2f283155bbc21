/* Goal: checkpoint files are replaced only where and when they change, however many shards the broker has. */
#include "io/reactor/backend.h"
#include "tests/support/handler_test.h"

enum { PARTITIONS = 96, DIRS = 12, INTERVALS = 2, INTERVAL_MS = 5000 };

static const struct fs_backend *original;
static struct fs_backend counting;
static int replaced_count;

static enum err count_rename(struct fs *fs, const char *from, const char *to)
{
    replaced_count += strstr(to, "-offset-checkpoint") != NULL && strncmp(to, "/d", 2) == 0;
    return original->rename(fs, from, to);
}

/* One record for each of the first partition_count partitions in each interval, evenly spaced. */
static int count_replaced(const struct topic *topic, int partition_count)
{
    client_pause(&handler.client, 2 * INTERVAL_MS);
    replaced_count = 0;
    for (int i = 0; i < INTERVALS * partition_count; i++) {
        assert_int_equal(handler_produce(topic, i % partition_count, handler_text("v"), -1)->error_code, 0);
        client_pause(&handler.client, INTERVAL_MS / partition_count);
    }
    client_pause(&handler.client, INTERVAL_MS);
    return replaced_count;
}

static void only_changed_files_are_replaced_and_once_for_all_shards(void **state)
{
    const char *settings[] = {"log.dirs=/d1,/d2,/d3,/d4,/d5,/d6,/d7,/d8,/d9,/d10,/d11,/d12", "metadata.log.dir=/m",
                              "log.flush.offset.checkpoint.interval.ms=5000", "ringmain.journal.bytes=0"};
    sim_broker_machine = (struct sim_node_options){.data_shards = 52};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    struct fs *fs = io_fs(sim_node_io(handler.host.node, sim_node_shards(handler.host.node) - 1));
    original = fs->backend;
    counting = *original;
    counting.rename = count_rename;
    fs->backend = &counting;
    struct topic topic = handler_topic("t", PARTITIONS, NULL);

    /* The recovery points and the high watermarks change. The records of two intervals fall into three. */
    assert_int_equal(count_replaced(&topic, 0), 0);
    assert_in_range(count_replaced(&topic, 1), 2, 2 * (INTERVALS + 1));
    assert_in_range(count_replaced(&topic, PARTITIONS), 2 * DIRS, 2 * DIRS * (INTERVALS + 1));
    fs->backend = original;
    handler_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_changed_files_are_replaced_and_once_for_all_shards)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
