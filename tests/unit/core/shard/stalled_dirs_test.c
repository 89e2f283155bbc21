/* Goal: a log directory that hangs or is full holds up neither metadata, checkpoints nor a shutdown in the other one.
 * Method: the calls that modify the second directory block or fail; the test takes the watch's samples itself. */
#include "core/controller/controller.h"
#include "core/dirs/log_dirs_internal.h"
#include "core/shard/internal.h"
#include "core/shard/log_dir_move.h"
#include "io/reactor/backend.h"
#include "tests/unit/core/partition/fixture.h"

static const struct fs_backend *original;
static struct fs_backend faulty;
static atomic_bool hangs, is_full, hangs_at_final_rename;
static struct io_timer sampler;
static struct image_topic successor;
static struct image_topic *successors[] = {&successor};
static const struct image recreated = {.topics = successors, .topic_count = 1};

static enum err enter(const char *path)
{
    if (strncmp(path, other_directory, strlen(other_directory)) != 0)
        return ERR_OK;
    while (hangs)
        usleep(1000);
    return is_full ? ERR_NO_SPACE : ERR_OK;
}

static enum err faulty_open(struct fs *fs, const char *path, int flags, io_file *file)
{
    enum err err = (flags & FS_CREATE) != 0 ? enter(path) : ERR_OK;
    return err == ERR_OK ? original->open(fs, path, flags, file) : err;
}

static enum err faulty_rename(struct fs *fs, const char *from, const char *to)
{
    const char *future = strstr(from, LOG_DIRS_FUTURE);
    if (future != NULL && strcmp(future, LOG_DIRS_FUTURE) == 0 && atomic_exchange(&hangs_at_final_rename, false))
        hangs = true;
    (void)enter(from);
    return original->rename(fs, from, to);
}

/* The first directory is never stalled, however busy the machine is. */
static void sample(struct io_timer *timer)
{
    dirs->dirs[0].stall.io_ms = dirs->dirs[0].stall.writer_ms = 0;
    if (!hangs)
        dirs->dirs[1].stall.io_ms = dirs->dirs[1].stall.writer_ms = 0;
    log_dirs_sample_stalls(dirs);
    assert_int_equal(io_timer_start(io, timer, io_now_ns(io) + 2000000), ERR_OK);
}

static int set_up_two(void **state)
{
    directory_count = 2;
    set_up(state);
    assert_int_equal(shard_data_find(data, topic.id, 1)->_dir, 1);
    successor = topic;
    successor.id.bytes[0]++;
    original = io_fs(io)->backend;
    faulty = *original;
    faulty.open = faulty_open;
    faulty.rename = faulty_rename;
    io_fs(io)->backend = &faulty;
    dirs->watch.interval_ms = 1000;
    sampler = (struct io_timer){.fire = sample};
    sample(&sampler);
    return 0;
}

static bool exists(const char *parent, const char *name)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", parent, name);
    return access(path, F_OK) == 0;
}

static bool has_recovery_points(const char *parent, const char *expected)
{
    char path[FS_PATH_MAX], text[256] = "";
    snprintf(path, sizeof(path), "%s/recovery-point-offset-checkpoint", parent);
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return false;
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    fclose(file);
    return strcmp(text, expected) == 0;
}

static void resume(void)
{
    hangs = false;
    while (log_dirs_is_stalled(dirs, 1) || data->context.jobs > 0) {
        shard_data_checkpoint(data);
        machine_turn(machine, true);
    }
}

static void expect_successor_in_first_directory(void)
{
    for (int i = 0; i < 2; i++) {
        struct sent sent;
        assert_int_equal(shard_data_find(data, successor.id, i)->_dir, 0);
        send_batch_to(shard_data_find(data, successor.id, i), &sent, -1, -1, -1, 1);
        await(&sent);
        assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
    }
}

static void a_topic_is_deleted_and_created_again_while_one_of_its_directories_hangs(void **state)
{
    char old[FS_PATH_MAX], new[FS_PATH_MAX];
    hangs = true;
    apply(&recreated);
    assert_true(log_dirs_is_stalled(dirs, 1));
    expect_successor_in_first_directory();
    assert_true(log_dirs_join(dirs, 1, SLICE_LITERAL("orders"), 1, old));
    assert_true(log_dirs_join(dirs, 0, SLICE_LITERAL("orders"), 1, new));
    assert_true(exists(other_directory, "orders-1"));
    assert_true(log_dirs_compare_newest(io_fs(io), new, old) > 0); /* a start would know which one counts */
    resume();
    assert_false(exists(other_directory, "orders-1"));
    assert_true(has_recovery_points(other_directory, "0\n0\n"));
}

static void the_deletion_of_a_large_topic_occupies_few_threads_on_a_hung_drive(void **state)
{
    static struct image_partition many[20];
    apply(&empty);
    for (size_t i = 0; i < COUNT_OF(many); i++)
        many[i] = partitions[0];
    topic.partitions = many;
    topic.partition_count = COUNT_OF(many);
    apply(&image);
    hangs = true;
    apply(&empty);
    assert_int_equal(data->stalled.rename_counts[1], 2);
    resume();
    for (size_t i = 0; i < COUNT_OF(many); i++) {
        char name[32];
        snprintf(name, sizeof(name), "orders-%zu", i);
        assert_false(exists(directory, name) || exists(other_directory, name));
    }
}

static void a_creation_that_hangs_finishes_later(void **state)
{
    apply(&empty);
    hangs = true;
    apply(&image);
    assert_int_equal(shard_data_find(data, topic.id, 0)->state, PARTITION_ONLINE);
    assert_int_equal(shard_data_find(data, topic.id, 1)->state, PARTITION_CREATING);
    resume();
    assert_int_equal(shard_data_find(data, topic.id, 1)->state, PARTITION_ONLINE);
}

static void a_creation_that_hangs_is_undone_if_the_topic_is_deleted(void **state)
{
    apply(&empty);
    hangs = true;
    apply(&image);
    apply(&recreated);
    expect_successor_in_first_directory();
    resume();
    assert_false(exists(other_directory, "orders-1"));
}

/* The broker was fenced before it learned of the topic. The start has seen that no directory has these logs. */
static void expect_leaderless_successor_to_be_created(void)
{
    static struct image_partition leaderless[2];
    static struct uuid unassigned;
    unassigned = CONTROLLER_DIRECTORY_UNASSIGNED;
    for (int i = 0; i < 2; i++) {
        leaderless[i] = partitions[i];
        leaderless[i].leader = -1;
        leaderless[i].directories = &unassigned;
    }
    successor.partitions = leaderless;
    apply(&recreated);
    for (int i = 0; i < 2; i++)
        assert_int_equal(shard_data_find(data, successor.id, i)->state, PARTITION_ONLINE);
}

static void a_new_only_replica_without_a_leader_is_created_beside_a_stalled_directory(void **state)
{
    hangs = true;
    apply(&empty);
    assert_true(log_dirs_is_stalled(dirs, 1));
    expect_leaderless_successor_to_be_created();
    resume();
}

static void a_new_only_replica_without_a_leader_is_created_beside_a_failed_directory(void **state)
{
    apply(&empty);
    log_dirs_fail(dirs, 1);
    expect_leaderless_successor_to_be_created();
}

static void a_full_directory_does_not_keep_replicas_from_being_created_in_the_other(void **state)
{
    is_full = true;
    apply(&empty);
    assert_int_equal(data->report.unwritten_dirs, log_dirs_bit(1));
    apply(&recreated);
    expect_successor_in_first_directory();
    is_full = false;
}

static void a_shutdown_flushes_and_checkpoints_the_other_directory_first(void **state)
{
    struct shard_data_stop stop = {.done = stop_done};
    struct sent sent;
    topic.config.durability = CONFIG_DURABILITY_OS;
    send_batch(&sent, 1, -1, -1, 3);
    await(&sent);
    hangs = true;
    stopped = false;
    shard_data_stop(data, &stop);
    while (!has_recovery_points(directory, "0\n1\norders 0 3\n"))
        machine_turn(machine, true);
    assert_false(stopped);
    hangs = false;
    while (!stopped)
        machine_turn(machine, true);
    assert_int_equal(stop.err, ERR_OK);
    io_timer_stop(io, &sampler);
    shard_data_close(data);
    log_dirs_close(dirs, io_fs(io), true);
    machine_close(machine);
    open_all();
}

static void a_shutdown_does_so_while_it_still_waits_for_requests(void **state)
{
    struct sent sent;
    topic.config.durability = CONFIG_DURABILITY_OS;
    send_batch(&sent, 1, -1, -1, 3);
    await(&sent);
    hangs = true;
    int64_t deadline_ns = io_now_ns(io) + (int64_t)30 * 1000000000; /* before the periodic checkpoint */
    shard_data_resign(data);
    while (!has_recovery_points(directory, "0\n1\norders 0 3\n")) {
        assert_true(io_now_ns(io) < deadline_ns);
        machine_turn(machine, true);
    }
    resume();
}

#define TURN_UNTIL(condition)                                                                                          \
    for (int64_t until_ns = io_now_ns(io) + (int64_t)30 * 1000000000; !(condition); machine_turn(machine, true))       \
    assert_true(io_now_ns(io) < until_ns)

static void the_other_directory_gets_its_marker_but_without_the_broker_epoch(void **state)
{
    struct shard_data_stop stop = {.done = stop_done, .may_close_early = true};
    struct sent sent;
    struct log_dirs *alone;
    struct log_dirs_place place;
    char command[1300], path[FS_PATH_MAX], why[WHY_SIZE];
    send_batch(&sent, -1, 5, 0, 3);
    await(&sent);
    log_dirs_set_epoch(dirs, 77);
    hangs = true;
    stopped = false;
    shard_data_stop(data, &stop);
    TURN_UNTIL(exists(directory, LOG_DIRS_CLEAN_MARKER));
    assert_false(stopped || exists(other_directory, LOG_DIRS_CLEAN_MARKER));
    /* What a start would find if the process were killed now, and the hung drive were removed from log.dirs. */
    snprintf(path, sizeof(path), "%s-copy", directory);
    snprintf(command, sizeof(command), "cp -a '%s' '%s'", directory, path);
    assert_int_equal(system(command), 0);
    const struct log_dirs_options options = {.paths = (const char *[]){path}, .count = 1, .node_id = 1};
    assert_int_equal(log_dirs_open(io, io_fs(io), &options, &alone, why), ERR_OK);
    assert_int_equal(log_dirs_find(alone, SLICE_LITERAL("orders"), 0, topic.id, false, &place), ERR_OK);
    assert_true(place.clean && place.description.length > 0);
    assert_int_equal(place.recovery_point, 3);
    assert_int_equal(log_dirs_previous_epoch(alone), -1);
    log_dirs_close(alone, io_fs(io), false);
    snprintf(command, sizeof(command), "rm -r '%s'", path);
    assert_int_equal(system(command), 0);
    hangs = false;
    TURN_UNTIL(stopped);
    assert_int_equal(stop.err, ERR_OK);
    io_timer_stop(io, &sampler);
    shard_data_close(data);
    log_dirs_close(dirs, io_fs(io), true);
    machine_close(machine);
    open_all();
    assert_int_equal(log_dirs_previous_epoch(dirs), 77);
    apply(&image);
    assert_int_equal(partition_log_end(shard_data_find(data, topic.id, 0)), 3);
}

static void fill_with_one_key(struct partition *partition)
{
    for (int i = 0; i < 12; i++) {
        struct sent sent = {0};
        struct batch_builder builder;
        static const char value[300];
        batch_builder_init(&builder, sent.bytes, sizeof(sent.bytes));
        assert_true(
            batch_builder_add(&builder, 1000, SLICE_LITERAL("k"), slice_of(value, sizeof value), SLICE_NULL, 0));
        sent.append = (struct partition_append){.done = sent_done, .records = sent.bytes, .acks = -1};
        sent.append.length = batch_builder_finish(&builder, NULL).length;
        partition_prepare(&sent.append, sent.bytes, sent.append.length);
        partition_append(partition, &sent.append);
        await(&sent);
        assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
    }
}

/* Only the compaction writes to the hung drive, so the cleaner has to find out by itself that it hangs. */
static void a_compaction_that_hangs_delays_no_other_and_finishes_later(void **state)
{
    struct partition *healthy = shard_data_find(data, topic.id, 0), *hung = shard_data_find(data, topic.id, 1);
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.segment_bytes = 1000;
    topic.config.max_compaction_lag_ms = INT64_MAX;
    broker.log_cleaner_backoff_ms = 10;
    broker.log_cleaner_io_max_bytes_per_second = 1e300;
    fill_with_one_key(hung);
    TURN_UNTIL(data->context.jobs == 0 && !log_is_busy(hung->log) && !data->report.is_running);
    io_timer_stop(io, &data->watermark_timer);
    hangs = true;
    broker.log_cleaner_enable = true;
    shard_data_configure(data, &broker);
    TURN_UNTIL(log_is_cleaning(hung->log));
    struct compaction *compaction = data->cleaner.current;
    TURN_UNTIL((compaction->due_ns = 0, log_dirs_is_stalled(dirs, 1))); /* it is overdue without the wait */
    fill_with_one_key(healthy);
    TURN_UNTIL(healthy->_cleaner.offset > 0);
    assert_true(log_is_cleaning(hung->log));
    broker.log_cleaner_enable = false;
    resume();
    TURN_UNTIL(hung->_cleaner.offset > 0);
}

static void add_leftover(struct buffer *paths, const char *parent, const char *name)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", parent, name);
    assert_int_equal(fs_make_directory(io_fs(io), path), ERR_OK);
    buffer_append(paths, slice_of(path, strlen(path) + 1));
}

static void unwatched(struct log_dirs_unwatch *unwatch)
{
    unwatch->done = NULL;
}

static void leftovers_of_an_earlier_run_are_cleaned_up_in_the_other_directory(void **state)
{
    struct log_dirs_unwatch unwatch = {.done = unwatched};
    add_leftover(&dirs->strays, other_directory, "foreign-1");
    add_leftover(&dirs->strays, directory, "foreign-0");
    add_leftover(&dirs->deleted, directory, "old-0.00-delete");
    add_leftover(&dirs->deleted, directory, "old-2.00-delete");
    add_leftover(&dirs->deleted, other_directory, "old-1.00-delete");
    hangs = true;
    assert_int_equal(log_dirs_watch(dirs, 5, 0), ERR_OK);
    TURN_UNTIL(!exists(directory, "foreign-0") && !exists(directory, "old-0.00-delete") &&
               !exists(directory, "old-2.00-delete"));
    assert_true(exists(other_directory, "foreign-1"));
    hangs = false;
    TURN_UNTIL(!exists(other_directory, "foreign-1") && !exists(other_directory, "old-1.00-delete"));
    log_dirs_unwatch(dirs, &unwatch);
    TURN_UNTIL(unwatch.done == NULL);
}

static void a_topic_is_deleted_and_created_again_while_the_final_rename_of_a_move_hangs(void **state)
{
    struct shard_data_apply change = {.done = apply_done, .image = &recreated};
    hangs_at_final_rename = true;
    assert_int_equal(partition_move(shard_data_find(data, topic.id, 0), 1), KAFKA_ERROR_NONE);
    TURN_UNTIL(hangs);
    applied = false;
    shard_data_apply(data, &change);
    TURN_UNTIL(applied);
    expect_successor_in_first_directory();
    hangs = false;
    TURN_UNTIL(!log_dirs_is_stalled(dirs, 1));
    assert_false(exists(other_directory, "orders-0")); /* or a new replica could collide with the copy */
    assert_true(list_empty(&data->moves.list));
}

static int tear_down_two(void **state)
{
    hangs = false;
    io_timer_stop(io, &sampler);
    return tear_down(state);
}

#define WITH_TWO(test) cmocka_unit_test_setup_teardown(test, set_up_two, tear_down_two)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_TWO(a_topic_is_deleted_and_created_again_while_one_of_its_directories_hangs),
        WITH_TWO(the_deletion_of_a_large_topic_occupies_few_threads_on_a_hung_drive),
        WITH_TWO(a_creation_that_hangs_finishes_later),
        WITH_TWO(a_creation_that_hangs_is_undone_if_the_topic_is_deleted),
        WITH_TWO(a_new_only_replica_without_a_leader_is_created_beside_a_stalled_directory),
        WITH_TWO(a_new_only_replica_without_a_leader_is_created_beside_a_failed_directory),
        WITH_TWO(a_full_directory_does_not_keep_replicas_from_being_created_in_the_other),
        WITH_TWO(a_shutdown_flushes_and_checkpoints_the_other_directory_first),
        WITH_TWO(a_shutdown_does_so_while_it_still_waits_for_requests),
        WITH_TWO(the_other_directory_gets_its_marker_but_without_the_broker_epoch),
        WITH_TWO(a_compaction_that_hangs_delays_no_other_and_finishes_later),
        WITH_TWO(leftovers_of_an_earlier_run_are_cleaned_up_in_the_other_directory),
        WITH_TWO(a_topic_is_deleted_and_created_again_while_the_final_rename_of_a_move_hangs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
