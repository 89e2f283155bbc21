/* The clean stop of many partitions at once: how often it flushes, what is there afterwards, and when a flush fails. */
#include "core/dirs/log_dirs_internal.h"
#include "core/log/log_internal.h"
#include "io/reactor/backend.h"
#include "tests/unit/core/partition/fixture.h"
#include "tests/support/replay_journals.h"

enum { MANY = 100, ATTEMPTS_MAX = 5 };

static struct fs_backend counting;
static const struct fs_backend *real_fs;
static int file_flushes, file_checks, check_fails_at, directory_flushes, whole_flushes, whole_fails_at;
static struct image_partition many_partitions[MANY];
static struct image_topic many;
static struct image_topic *both[] = {&many, &topic};
static struct image wide;
static bool is_full;
static io_file failing_file = IO_NONE; /* its next write fails */

static enum err counting_sync(struct fs *fs, io_file file)
{
    file_flushes++;
    return real_fs->sync(fs, file);
}

static enum err counting_check_written(struct fs *fs, io_file file)
{
    return ++file_checks == check_fails_at ? ERR_IO : real_fs->check_written(fs, file);
}

static enum err counting_sync_directory(struct fs *fs, const char *path)
{
    directory_flushes += strstr(path, "/many-") != NULL;
    return real_fs->sync_directory(fs, path);
}

static enum err counting_sync_all(struct fs *fs, const char *path)
{
    return ++whole_flushes == whole_fails_at ? ERR_IO : real_fs->sync_all(fs, path);
}

static enum err counting_space(struct fs *fs, const char *path, int64_t *total_bytes, int64_t *free_bytes)
{
    enum err err = real_fs->space(fs, path, total_bytes, free_bytes);
    *free_bytes = is_full ? 0 : *free_bytes;
    return err;
}

static enum err counting_write(struct fs *fs, io_file file, const void *buffer, size_t length, int64_t pos)
{
    if (file != failing_file)
        return real_fs->write(fs, file, buffer, length, pos);
    failing_file = IO_NONE;
    return ERR_IO;
}

static struct partition *nth(int index)
{
    return shard_data_find(data, many.id, index);
}

/* Two segments each for some, and nothing flushed. */
static void write_to_many(void)
{
    static struct sent sent;
    many = topic;
    many.name = "many";
    many.name_length = 4;
    many.id = (struct uuid){{9, 9}};
    many.partitions = many_partitions;
    many.partition_count = MANY;
    many.config.segment_bytes = 150;
    for (int i = 0; i < MANY; i++)
        many_partitions[i] = partitions[0];
    wide = (struct image){.topics = both, .topic_count = 2};
    apply(&wide);
    for (int i = 0; i < MANY; i++)
        for (int k = 0; k <= i % 3; k++) {
            send_batch_to(nth(i), &sent, 1, -1, 0, 3);
            await(&sent);
            assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
        }
}

static enum err stop_counted(void)
{
    struct shard_data_stop stop = {.done = stop_done};
    file_flushes = file_checks = directory_flushes = whole_flushes = 0;
    real_fs = io_fs(io)->backend;
    counting = *real_fs;
    counting.sync = counting_sync;
    counting.check_written = counting_check_written;
    counting.sync_directory = counting_sync_directory;
    counting.sync_all = counting_sync_all;
    counting.space = counting_space;
    counting.write = counting_write;
    io_fs(io)->backend = &counting;
    stopped = false;
    shard_data_stop(data, &stop);
    while (!stopped)
        machine_turn(machine, true);
    io_fs(io)->backend = real_fs;
    return stop.err;
}

static void start_again(bool clean)
{
    shard_data_close(data);
    log_dirs_close(dirs, io_fs(io), clean);
    machine_close(machine);
    open_all();
    if (broker.ringmain_journal_bytes > 0)
        replay_journals(io, dirs);
    apply(&wide);
}

static void many_partitions_stop_with_two_flushes_of_the_file_system(void **state)
{
    whole_fails_at = 0;
    write_to_many();
    assert_int_equal(stop_counted(), ERR_OK);
    assert_int_equal(whole_flushes, 2);
    assert_int_equal(directory_flushes, 0);
    assert_in_range(file_flushes, 0, 4); /* checkpoints, however many partitions there are */
    assert_in_range(file_checks, MANY, 3 * MANY); /* of each segment */
    start_again(true);
    for (int i = 0; i < MANY; i++) {
        assert_int_equal(log_end_offset(nth(i)->log), 3 * (i % 3 + 1));
        assert_int_equal(log_last_epoch(nth(i)->log), 3);
    }
}

static void few_partitions_leave_the_rest_of_the_file_system_alone(void **state)
{
    static struct sent sent;
    whole_fails_at = 0;
    send_batch(&sent, 1, -1, 0, 3);
    await(&sent);
    wide = image;
    assert_int_equal(stop_counted(), ERR_OK);
    assert_int_equal(whole_flushes, 0);
    assert_true(file_flushes > 0);
    start_again(true);
}

static void a_flush_that_fails_makes_the_stop_unclean_and_takes_the_directory_offline(void **state)
{
    for (whole_fails_at = 1; whole_fails_at <= 2; whole_fails_at++) {
        write_to_many();
        assert_int_equal(stop_counted(), ERR_IO);
        assert_true(log_dirs_is_offline(dirs, 0));
        start_again(false);
        assert_false(log_dirs_is_offline(dirs, 0)); /* after a restart somebody has looked after it */
        for (int i = 0; i < MANY; i++)
            assert_true(log_end_offset(nth(i)->log) >= 3);
    }
}

/* syncfs tells whoever asks first that something failed, which may have been another process. */
static void bytes_of_one_file_that_did_not_reach_the_device_make_the_stop_unclean(void **state)
{
    whole_fails_at = 0;
    write_to_many();
    check_fails_at = MANY / 2;
    assert_int_equal(stop_counted(), ERR_IO);
    check_fails_at = 0;
    start_again(false);
    for (int i = 0; i < MANY; i++)
        assert_true(log_end_offset(nth(i)->log) >= 3);
}

static void a_shutdown_is_clean_as_soon_as_a_full_file_system_has_space_again(void **state)
{
    whole_fails_at = 0;
    wide = image;
    for (int round = 0; round < 2; round++) {
        log_dirs_tend_room(io_fs(io), &dirs->dirs[0], 0);
        log_dirs_note_no_space(dirs, 0);
        assert_true(log_dirs_is_exhausted(dirs, 0));
        is_full = round == 0;
        assert_int_equal(stop_counted(), is_full ? ERR_NO_SPACE : ERR_OK);
        start_again(!is_full);
    }
}

static void use_write_buffers(void)
{
    close_all();
    broker.ringmain_journal_bytes = 16 << 20;
    broker.ringmain_write_buffer_bytes = 4096;
    open_all();
    apply(&image);
}

/* False: a job that was already running has written the records, so no write was left to fail. */
static bool fail_buffered_write_at_shutdown(void)
{
    static struct sent sent;
    struct partition *partition = shard_data_find(data, wide.topics[0]->id, 0);
    for (int i = 0; !log_has_buffered_bytes(partition->log); i++) {
        assert_true(i < 10000);
        send_batch_to(partition, &sent, -1, -1, 0, 3);
        await(&sent);
        assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
    }
    int64_t acknowledged = log_end_offset(partition->log);
    whole_fails_at = 1; /* the drive fails the flush of many partitions too */
    failing_file = log_active(partition->log)->file;
    enum err err = stop_counted();
    bool went_offline = partition->state == PARTITION_OFFLINE && log_dirs_is_offline(dirs, 0);
    bool has_failed = failing_file == IO_NONE;
    failing_file = IO_NONE;
    start_again(false);
    assert_true(!has_failed || ((err == ERR_IO || err == ERR_SEALED) && went_offline)); /* sealed: by a job */
    assert_int_equal(log_end_offset(shard_data_find(data, wide.topics[0]->id, 0)->log), acknowledged);
    return has_failed;
}

static void a_failed_write_of_buffered_records_takes_the_partition_offline(void **state)
{
    use_write_buffers();
    wide = image;
    for (int attempts = 1; !fail_buffered_write_at_shutdown(); attempts++)
        assert_true(attempts < ATTEMPTS_MAX);
}

static void a_failed_write_of_buffered_records_takes_one_of_many_partitions_offline(void **state)
{
    use_write_buffers();
    int attempts = 0;
    do {
        assert_true(attempts++ < ATTEMPTS_MAX);
        write_to_many();
        many.config.segment_bytes = topic.config.segment_bytes;
    } while (!fail_buffered_write_at_shutdown());
}

/* A reference to a segment stands for any operation in progress, such as a write on a slow drive. */
static void a_shutdown_waits_for_the_log_of_a_deleted_partition(void **state)
{
    enum { WAIT_NS = 50000000 };
    struct sent sent;
    struct shard_data_stop stop = {.done = stop_done};
    struct partition_read read = {
        .replica_id = -1, .current_leader_epoch = -1, .last_fetched_epoch = -1, .max_bytes = 1000};
    send_batch(&sent, -1, -1, -1, 1);
    await(&sent);
    read_partition(shard_data_find(data, topic.id, 0), &read);
    assert_non_null(read.ref);
    apply(&empty);
    stopped = false;
    shard_data_stop(data, &stop);
    for (int64_t until_ns = io_now_ns(io) + WAIT_NS; !stopped && io_now_ns(io) < until_ns;)
        machine_turn(machine, true);
    bool has_waited = !stopped;
    partition_release_read(&read);
    while (!stopped)
        machine_turn(machine, true);
    wide = empty;
    start_again(true);
    assert_true(has_waited);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(many_partitions_stop_with_two_flushes_of_the_file_system),
        ON_DISK(few_partitions_leave_the_rest_of_the_file_system_alone),
        ON_DISK(bytes_of_one_file_that_did_not_reach_the_device_make_the_stop_unclean),
        ON_DISK(a_flush_that_fails_makes_the_stop_unclean_and_takes_the_directory_offline),
        ON_DISK(a_shutdown_is_clean_as_soon_as_a_full_file_system_has_space_again),
        ON_DISK(a_failed_write_of_buffered_records_takes_the_partition_offline),
        ON_DISK(a_failed_write_of_buffered_records_takes_one_of_many_partitions_offline),
        ON_DISK(a_shutdown_waits_for_the_log_of_a_deleted_partition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
