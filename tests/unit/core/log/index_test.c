/* The index files are appended to and searched, and memory holds only their last entries. */
#include "core/log/follower/log_follow.h"
#include "core/log/log_internal.h"
#include "tests/unit/core/log/fixture.h"

enum { BATCHES = 3000, PER_BATCH = 2, END = BATCHES * PER_BATCH, INDEX_MEMORY_MAX = 10 << 10 };

static void wait_for_jobs(struct log *log)
{
    while (log_is_busy(log))
        machine_turn(machine, true);
}

static int64_t time_of(int batch)
{
    return 1000 + 10 * (int64_t)batch;
}

/* Every batch gets an entry. The first third has many offsets per byte, so that interpolation misses. */
static void append_batches(struct log *log, int from, int to, size_t value_bytes)
{
    for (int i = from; i < to; i++) {
        append(log, PER_BATCH, i < BATCHES / 3 ? 1 : value_bytes, time_of(i));
        wait_for_jobs(log);
    }
}

static struct log *open_filled(void)
{
    config.index_interval_bytes = 0;
    config.segment_bytes = 1 << 30;
    struct log *log = open_log(true, 0, NULL);
    append_batches(log, 0, BATCHES, 200);
    return log;
}

static const char *path_of(const char *suffix)
{
    static char path[SEGMENT_PATH_MAX];
    assert_true(segment_path(directory, 0, suffix, path));
    return path;
}

static void overwrite(const char *suffix, int64_t pos, const void *bytes, size_t length)
{
    io_file file;
    assert_int_equal(fs_open(io_fs(io), path_of(suffix), FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_write(io_fs(io), file, bytes, length, pos), ERR_OK);
    fs_close(io_fs(io), file);
}

static bool is_done;
static void find_done(struct log_find *find)
{
    is_done = true;
}

static int64_t offset_at(struct log *log, int64_t timestamp)
{
    struct log_find find = {.done = find_done, .at = timestamp, .below = log_end_offset(log)};
    is_done = false;
    log_find(log, &find);
    while (!is_done)
        machine_turn(machine, true);
    assert_int_equal(find.err, ERR_OK);
    return find.offset;
}

static void assert_all_is_found(struct log *log, int batches)
{
    struct log_read read;
    for (int i = 0; i < batches; i++) {
        int batch = i % 2 == 0 ? i : (int)((int64_t)i * 7919 % batches);
        assert_int_equal(read_at(log, batch * PER_BATCH + i % 3 / 2, 1, &read).base_offset, batch * PER_BATCH);
        if (i % 97 == 0)
            assert_int_equal(offset_at(log, time_of(batch) + 1), batch * PER_BATCH + 1);
    }
    assert_int_equal(offset_at(log, LOG_AT_MAX), batches * PER_BATCH - 1);
}

/* Stops the log. Both files then have exactly one entry for each batch but the first. */
static void assert_files_are_complete(struct log *log, int batches)
{
    static const char *const suffixes[] = {".log", ".index", ".timeindex"};
    uint8_t *bytes[3];
    size_t lengths[3];
    wait_for_jobs(log);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    close_log(log);
    for (int i = 0; i < 3; i++)
        assert_int_equal(
            fs_read_file(io_fs(io), io_mem(io), path_of(suffixes[i]), 1 << 24, (void **)&bytes[i], &lengths[i]),
            ERR_OK);
    assert_int_equal(lengths[1], (batches - 1) * INDEX_ENTRY_BYTES);
    assert_int_equal(lengths[2], (batches - 1) * TIME_ENTRY_BYTES);
    for (int i = 1; i < batches; i++) {
        const uint8_t *entry = bytes[1] + (i - 1) * INDEX_ENTRY_BYTES, *time = bytes[2] + (i - 1) * TIME_ENTRY_BYTES;
        assert_int_equal(get_u32(entry), i * PER_BATCH + 1);
        assert_in_range(get_u32(entry + 4), 1, lengths[0] - BATCH_HEADER_BYTES);
        assert_int_equal(get_i64(bytes[0] + get_u32(entry + 4)), i * PER_BATCH);
        assert_int_equal(get_i64(time), time_of(i) + 1);
        assert_int_equal(get_u32(time + 8), i * PER_BATCH + 1);
    }
    for (int i = 0; i < 3; i++)
        mem_free(io_mem(io), bytes[i], lengths[i] + 1);
}

static void memory_does_not_follow_the_size_of_an_index(void **state)
{
    size_t before = io_mem(io)->used;
    struct log *log = open_filled();
    assert_all_is_found(log, BATCHES);
    assert_in_range(io_mem(io)->used - before, 0, INDEX_MEMORY_MAX);
    flush(log);
    close_log(log);
    for (int recovery_point = END; recovery_point >= 0; recovery_point -= END / 2) { /* after a crash */
        log = open_log(false, recovery_point, NULL);
        assert_in_range(io_mem(io)->used - before, 0, INDEX_MEMORY_MAX);
        assert_all_is_found(log, BATCHES);
        assert_files_are_complete(log, BATCHES);
    }
    log = open_log(true, END, NULL);
    assert_int_equal(log_roll(log), ERR_OK);
    assert_files_are_complete(log, BATCHES);
    log = open_log(true, END, NULL); /* sealed, and loaded by the first read */
    assert_all_is_found(log, BATCHES);
    assert_in_range(io_mem(io)->used - before, 0, INDEX_MEMORY_MAX);
    close_log(log);
}

static void a_checkpoint_writes_only_the_new_entries(void **state)
{
    struct log *log = open_filled();
    static const char *const suffixes[] = {".index", ".timeindex"};
    log_checkpoint_index(log);
    wait_for_jobs(log);
    for (int i = 0; i < 2; i++)
        overwrite(suffixes[i], 0, "mark", 4);
    append_batches(log, BATCHES, BATCHES + 1, 200);
    log_checkpoint_index(log);
    wait_for_jobs(log);
    for (int i = 0; i < 2; i++) {
        void *bytes;
        size_t length;
        assert_int_equal(fs_read_file(io_fs(io), io_mem(io), path_of(suffixes[i]), 1 << 24, &bytes, &length), ERR_OK);
        assert_int_equal(length, BATCHES * (i == 0 ? INDEX_ENTRY_BYTES : TIME_ENTRY_BYTES));
        assert_memory_equal(bytes, "mark", 4);
        mem_free(io_mem(io), bytes, length + 1);
    }
    close_log(log);
}

static void cut_done(struct log_truncation *cut)
{
    is_done = true;
}

static void a_truncation_removes_entries_from_the_files(void **state)
{
    struct log *log = open_filled();
    struct log_truncation cut = {.done = cut_done, .offset = END / 2};
    struct fs_info info;
    assert_all_is_found(log, BATCHES);
    is_done = false;
    log_truncate(log, &cut);
    while (!is_done)
        machine_turn(machine, true);
    assert_int_equal(cut.err, ERR_OK);
    assert_int_equal(fs_info(io_fs(io), path_of(".index"), &info), ERR_OK);
    assert_int_equal(info.size, (BATCHES / 2 - 1) * INDEX_ENTRY_BYTES);
    assert_all_is_found(log, BATCHES / 2);
    append_batches(log, BATCHES / 2, BATCHES, 77);
    assert_all_is_found(log, BATCHES);
    assert_files_are_complete(log, BATCHES);
}

/* Whole entries are missing, the last one is torn, or a page was never written. */
static void files_that_a_power_cut_has_left_incomplete_are_repaired(void **state)
{
    static const uint8_t zeros[4096];
    assert_files_are_complete(open_filled(), BATCHES);
    for (int round = 0; round < 12; round++) {
        const char *suffix = round % 2 == 0 ? ".index" : ".timeindex";
        if (round % 3 == 2)
            overwrite(suffix, 8192, zeros, sizeof(zeros));
        else
            assert_int_equal(truncate(path_of(suffix), 2400 + round % 3), 0);
        struct log *log = open_log(round >= 6, END, NULL);
        assert_all_is_found(log, BATCHES);
        if (round == 5) /* the other rounds have a sealed segment */
            assert_int_equal(log_roll(log), ERR_OK);
        assert_files_are_complete(log, BATCHES);
    }
}

static void files_that_are_removed_from_an_open_log_are_rebuilt(void **state)
{
    struct log *log = open_filled();
    assert_int_equal(unlink(path_of(".index")), 0);
    assert_all_is_found(log, BATCHES); /* a read notices it */
    assert_int_equal(unlink(path_of(".timeindex")), 0);
    append_batches(log, BATCHES, BATCHES + 200, 200); /* an append to the files does */
    assert_all_is_found(log, BATCHES + 200);
    assert_files_are_complete(log, BATCHES + 200);
}

static void unsaved_entries_are_bounded_while_no_job_completes(void **state)
{
    config.index_interval_bytes = 0;
    config.segment_bytes = 1 << 30;
    struct log *log = open_log(true, 0, NULL);
    for (int i = 0; i < 3 * BATCHES; i++)
        append(log, PER_BATCH, 1, time_of(i));
    assert_in_range(log_active(log)->index_count, 4096, 4100);
    wait_for_jobs(log);
    assert_in_range(log_active(log)->index_count, 1, INDEX_KEPT_ENTRIES);
    struct log_read read;
    assert_int_equal(read_at(log, 2 * END, 1, &read).base_offset, 2 * END);
    close_log(log);
}

/* Entry 100 gets the position of entry 101, and so on, which leaves the file in order. */
static void an_entry_that_points_too_far_hides_no_records(void **state)
{
    void *bytes;
    size_t length;
    struct log_read read;
    struct log *log = open_filled();
    assert_int_equal(fs_read_file(io_fs(io), io_mem(io), path_of(".index"), 1 << 24, &bytes, &length), ERR_OK);
    for (int i = 100; i < 1000; i++)
        overwrite(".index", i * INDEX_ENTRY_BYTES + 4, (uint8_t *)bytes + (i + 2) * INDEX_ENTRY_BYTES + 4, 4);
    mem_free(io_mem(io), bytes, length + 1);
    assert_int_equal(read_at(log, 300 * PER_BATCH + 1, 1, &read).base_offset, 300 * PER_BATCH);
    assert_files_are_complete(log, BATCHES);
}

static int moved_count;
static void count_moved(struct log_listener *listener)
{
    moved_count++;
}

/* Otherwise a rebuild could overwrite the index of a new topic that has the same name. */
static void a_retired_log_keeps_its_name_until_its_index_is_loaded(void **state)
{
    struct log_listener listener = {.moved = count_moved};
    struct log *log = open_log(true, 0, NULL);
    struct segment *first = log_active(log);
    append(log, PER_BATCH, 1, time_of(0));
    assert_int_equal(log_roll(log), ERR_OK);
    flush(log);
    wait_for_jobs(log);
    log_listen(log, &listener);
    log_discard_index(log, first);
    assert_int_equal(log_want_index(log, first, NULL), ERR_OK);
    log_retire(log);
    assert_true(log_writes_by_name(log));
    wait_for_jobs(log);
    assert_false(log_writes_by_name(log));
    assert_int_equal(moved_count, 1);
    log_unload_index(log, first);
    assert_int_equal(log_want_index(log, first, NULL), ERR_NOT_FOUND);
    close_log(log);
}

/* A response can hold a deleted topic's log until after the undelete. */
static void closing_a_retired_log_keeps_what_its_successor_has_appended(void **state)
{
    struct log_read read;
    struct log *deleted = open_log(true, 0, NULL);
    append(deleted, 1, 1, time_of(0));
    flush(deleted);
    wait_for_jobs(deleted);
    log_active(deleted)->allocated_pos = 1 << 20;
    log_retire(deleted);
    struct log *undeleted = open_log(false, 1, NULL);
    append(undeleted, 1, 1, time_of(1));
    flush(undeleted);
    close_log(deleted);
    assert_int_equal(read_at(undeleted, 1, 1, &read).base_offset, 1);
    close_log(undeleted);
}

static bool append_needs_flush(struct log *log, int64_t timestamp)
{
    struct segment_image image;
    append(log, 1, 1, timestamp);
    assert_int_equal(segment_make_image(io_mem(io), log_active(log), &image), ERR_OK);
    mem_free(io_mem(io), image.bytes, image.size);
    log_checkpoint_index(log);
    wait_for_jobs(log);
    return image.flushed_timestamp != 0;
}

static void the_time_index_is_flushed_before_a_much_older_batch_is_indexed(void **state)
{
    enum { HOUR_MS = 3600000 };
    config.index_interval_bytes = 0;
    struct log *log = open_log(true, 0, NULL);
    assert_false(append_needs_flush(log, HOUR_MS));
    assert_false(append_needs_flush(log, 2 * HOUR_MS));
    assert_false(append_needs_flush(log, 2 * HOUR_MS - 1000));
    assert_true(append_needs_flush(log, HOUR_MS));
    assert_false(append_needs_flush(log, HOUR_MS)); /* it has not grown */
    assert_false(append_needs_flush(log, 3 * HOUR_MS));
    assert_true(append_needs_flush(log, HOUR_MS));
    close_log(log);
}

static void a_leader_epoch_file_of_any_size_is_read(void **state)
{
    enum { EPOCHS = 320000 };
    char path[FS_PATH_MAX];
    struct log *log = open_log(true, 0, NULL);
    assert_true(log_epochs_path(log, "", path));
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "0\n%d\n", EPOCHS);
    for (int i = 0; i < EPOCHS; i++)
        fprintf(file, "%d %d\n", i, 1000000 + i);
    assert_true(ftell(file) > 4 << 20);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(log_read_epochs(log, io_fs(io), 0), ERR_OK);
    assert_int_equal(log->epochs.count, EPOCHS);
    close_log(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(memory_does_not_follow_the_size_of_an_index),
        ON_DISK(a_checkpoint_writes_only_the_new_entries),
        ON_DISK(a_truncation_removes_entries_from_the_files),
        ON_DISK(files_that_a_power_cut_has_left_incomplete_are_repaired),
        ON_DISK(files_that_are_removed_from_an_open_log_are_rebuilt),
        ON_DISK(unsaved_entries_are_bounded_while_no_job_completes),
        ON_DISK(an_entry_that_points_too_far_hides_no_records),
        ON_DISK(a_retired_log_keeps_its_name_until_its_index_is_loaded),
        ON_DISK(closing_a_retired_log_keeps_what_its_successor_has_appended),
        ON_DISK(the_time_index_is_flushed_before_a_much_older_batch_is_indexed),
        ON_DISK(a_leader_epoch_file_of_any_size_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
