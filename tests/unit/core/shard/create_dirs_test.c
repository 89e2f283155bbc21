/* Goal: the partitions of a large topic are durable before they are online, and their creation holds up no producer.
 * Method: the calls of the file system are counted, and it claims that producers wait for the drive. */
#include "io/reactor/backend.h"
#include "tests/unit/core/partition/fixture.h"

enum { MANY = 40 };

static const struct fs_backend *real_fs;
static struct image_topic many;
static bool has_producers, parent_fails;
static atomic_int syncfs_count, file_count, partition_count, durable_count;
static _Thread_local bool has_opened_metadata;
static int most_opens;

static bool counting_has_foreground(struct fs *fs, const char *path)
{
    return has_producers;
}

static enum err counting_open(struct fs *fs, const char *path, int flags, io_file *file)
{
    has_opened_metadata = strstr(path, "/partition.metadata") != NULL;
    return real_fs->open(fs, path, flags, file);
}

static enum err counting_sync(struct fs *fs, io_file file)
{
    file_count += has_opened_metadata;
    return real_fs->sync(fs, file);
}

static enum err counting_sync_directory(struct fs *fs, const char *path)
{
    partition_count += strstr(path, "/many-") != NULL;
    if (strcmp(path, log_dirs_path(dirs, 0)) == 0 && has_opened_metadata) {
        if (parent_fails)
            return ERR_NO_DESCRIPTOR;
        durable_count = MIN(atomic_load(&file_count), atomic_load(&partition_count));
    }
    return real_fs->sync_directory(fs, path);
}

static enum err counting_sync_all(struct fs *fs, const char *path)
{
    syncfs_count++;
    return real_fs->sync_all(fs, path);
}

static bool is_applied;

static void create_applied(struct shard_data_apply *change)
{
    is_applied = true;
}

/* Returns how many have come online. */
static int create_many(void)
{
    static struct image_partition many_partitions[MANY];
    static struct image_topic *both[] = {&many, &topic};
    static const struct image wide = {.topics = both, .topic_count = 2};
    static struct fs_backend counting;
    real_fs = io_fs(io)->backend;
    counting = *real_fs;
    counting.has_foreground = counting_has_foreground;
    counting.open = counting_open;
    counting.sync = counting_sync;
    counting.sync_directory = counting_sync_directory;
    counting.sync_all = counting_sync_all;
    io_fs(io)->backend = &counting;
    syncfs_count = file_count = partition_count = durable_count = most_opens = 0;
    many = topic;
    many.name = "many";
    many.name_length = 4;
    many.id = (struct uuid){{9, 9}};
    many.partitions = many_partitions;
    many.partition_count = MANY;
    for (int i = 0; i < MANY; i++)
        many_partitions[i] = partitions[0];
    struct shard_data_apply change = {.done = create_applied, .image = &wide};
    is_applied = false;
    shard_data_apply(data, &change);
    while (!is_applied) {
        int before = change.opened_count;
        machine_turn(machine, true);
        most_opens = MAX(most_opens, change.opened_count - before);
        assert_true(syncfs_count > 0 || change.opened_count <= durable_count);
    }
    io_fs(io)->backend = real_fs;
    return change.opened_count;
}

static void an_idle_drive_gets_one_syncfs_and_few_logs_are_opened_at_once(void **state)
{
    has_producers = parent_fails = false;
    assert_int_equal(create_many(), MANY);
    assert_true(syncfs_count == 1 && file_count == 0);
    assert_in_range(most_opens, 1, 8);
}

static void beside_producers_each_partition_is_fsynced_instead(void **state)
{
    has_producers = true;
    parent_fails = false;
    assert_int_equal(create_many(), MANY);
    assert_true(syncfs_count == 0 && durable_count == MANY);
}

static void no_partition_comes_online_if_the_fsync_of_their_parent_fails(void **state)
{
    has_producers = parent_fails = true;
    assert_int_equal(create_many(), 0);
}

int main(void)
{
#define CREATE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CREATE_TEST(an_idle_drive_gets_one_syncfs_and_few_logs_are_opened_at_once),
        CREATE_TEST(beside_producers_each_partition_is_fsynced_instead),
        CREATE_TEST(no_partition_comes_online_if_the_fsync_of_their_parent_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
