/* Goal: a job that runs late changes no file whose name belongs to another segment or another topic by then.
 * Method: one job on the simulated disk takes a minute, and the log goes on meanwhile. */
#include "core/log/log_internal.h"
#include "io/base/duration.h"
#include "tests/unit/core/log/room.h"

static struct log *tested;
static bool may_be_renamed;

static void late_delay_new_jobs(bool delays)
{
    *sim_disk_faults(sim_node_disk(node)) =
        (struct sim_disk_faults){.slow_ppm = delays ? 1000000 : 0, .slow_ns = 60 * NS_PER_SECOND};
}

static bool late_first_segment_has(const char *suffix)
{
    char path[SEGMENT_PATH_MAX];
    assert_true(segment_path("/log", 0, suffix, path));
    return fs_info(io_fs(io), path, &(struct fs_info){0}) == ERR_OK;
}

static void late_write_file(const char *suffix)
{
    char path[SEGMENT_PATH_MAX];
    assert_true(segment_path("/log", 0, suffix, path));
    assert_int_equal(fs_write_unsynced(io_fs(io), path, "x", 1), ERR_OK);
}

static int late_set_up(void **state)
{
    room_open(1);
    may_be_renamed = false;
    tested = open_on(node, 0, NULL);
    for (int i = 0; i < 12; i++)
        append(tested, 0, 1);
    flush(node, tested);
    assert_int_equal(log_segment_count(tested), 2);
    return 0;
}

static int late_tear_down(void **state)
{
    sim_close(sim);
    return 0;
}

static void late_begin_deletion(void)
{
    assert_int_equal(log_advance_start(tested, 11), ERR_OK);
    late_delay_new_jobs(true);
    log_tick(tested, io_wall_ms(io) + 1000);
    late_delay_new_jobs(false);
    assert_int_equal(tested->deletion.jobs, 1);
}

static void a_deletion_spares_a_new_topic_of_the_same_name(void **state)
{
    late_begin_deletion();
    log_retire(tested);
    assert_false(log_writes_by_name(tested));
    assert_int_equal(fs_rename(io_fs(io), "/log", "/log-delete"), ERR_OK);
    append(open_on(node, 0, NULL), 0, 1);
    late_write_file(".txnindex");
    settle_log(node, tested);
    assert_true(late_first_segment_has(".log"));
    assert_true(late_first_segment_has(".txnindex"));
}

static void late_write_done(struct log_write *write)
{
    assert_true(write->appended < write->count);
}

/* The batches fill more than a segment, so the write rolls after its first part. */
static void a_write_adds_no_segment_to_a_new_topic_of_the_same_name(void **state)
{
    enum { COUNT = 24 };
    static uint8_t bytes[COUNT][512];
    struct batch_header headers[COUNT];
    struct log_piece pieces[COUNT];
    for (int i = 0; i < COUNT; i++) {
        struct slice batch = room_batch(bytes[i], log_end_offset(tested) + i, 0, 1);
        assert_int_equal(batch_read_header(batch.data, batch.length, &headers[i]), ERR_OK);
        pieces[i] = (struct log_piece){.data = bytes[i], .header = &headers[i]};
    }
    struct log_write write = {.done = late_write_done, .pieces = pieces, .count = COUNT};
    log_write(tested, &write);
    log_retire(tested);
    assert_int_equal(fs_rename(io_fs(io), "/log", "/log-delete"), ERR_OK);
    open_on(node, 0, NULL);
    while (log_is_writing(tested))
        step(node);
    char path[SEGMENT_PATH_MAX];
    assert_true(segment_path("/log", log_active(tested)->base_offset, ".log", path));
    assert_int_equal(fs_info(io_fs(io), path, &(struct fs_info){0}), ERR_NOT_FOUND);
}

static void a_write_saves_no_index_in_a_new_topic_of_the_same_name(void **state)
{
    uint8_t bytes[512];
    struct batch_header header;
    for (int i = 0; i < 6; i++)
        append(tested, 0, 1);
    settle_log(node, tested);
    log_unload_index(tested, log_active(tested));
    log_retire(tested);
    assert_int_equal(fs_rename(io_fs(io), "/log", "/log-delete"), ERR_OK);
    open_on(node, 0, NULL);
    struct slice batch = room_batch(bytes, log_end_offset(tested), 0, 1);
    assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
    struct log_piece piece = {.data = bytes, .header = &header};
    struct log_write write = {.done = late_write_done, .pieces = &piece, .count = 1};
    log_write(tested, &write);
    while (log_is_writing(tested))
        step(node);
    char path[SEGMENT_PATH_MAX];
    assert_true(segment_path("/log", log_active(tested)->base_offset, ".timeindex", path));
    assert_int_equal(fs_info(io_fs(io), path, &(struct fs_info){0}), ERR_NOT_FOUND);
}

static void a_deletion_spares_a_new_segment_of_the_same_offset(void **state)
{
    struct log_truncation restart = {.done = cut_done};
    late_begin_deletion();
    log_restart_at(tested, &restart);
    sim_node_wake(node);
    sim_run_for(sim, NS_PER_SECOND);
    assert_true(is_cut && restart.err == ERR_OK);
    late_write_file(".txnindex");
    assert_int_equal(tested->deletion.jobs, 1);
    settle_log(node, tested);
    assert_true(late_first_segment_has(".txnindex"));
}

static void a_deletion_includes_files_that_were_written_after_the_rename(void **state)
{
    late_begin_deletion();
    late_write_file(".index");
    late_write_file(".txnindex");
    settle_log(node, tested);
    assert_false(late_first_segment_has(".index") || late_first_segment_has(".txnindex"));
}

static void late_log_moved(struct log_listener *listener)
{
    may_be_renamed = !log_writes_by_name(tested);
}

static void late_expect_rename_after_job(void)
{
    static struct log_listener listener = {.moved = late_log_moved};
    log_listen(tested, &listener);
    assert_true(log_writes_by_name(tested));
    settle_log(node, tested);
    assert_true(may_be_renamed);
}

static void a_deleted_log_is_renamed_after_its_transaction_index_is_saved(void **state)
{
    log_active(tested)->aborted_dirty = tested->aborted.is_dirty = true;
    log_save_aborted(tested);
    log_retire(tested);
    late_expect_rename_after_job();
    log_active(tested)->aborted_dirty = tested->aborted.is_dirty = true;
    log_save_aborted(tested);
    assert_false(log_writes_by_name(tested));
}

static void a_failed_log_is_renamed_after_its_index_is_saved(void **state)
{
    log_save_active_index(tested);
    tested->sealed = true;
    late_expect_rename_after_job();
}

static void corruption_is_not_recorded_for_a_deleted_segment(void **state)
{
    static const uint8_t zeros[BATCH_HEADER_BYTES];
    struct log_read read = {.done = read_done, .below = 12, .max_bytes = 1000};
    struct segment *first = log_segment_of(tested, 0);
    assert_int_equal(log_segment_file(tested, first), ERR_OK);
    assert_int_equal(fs_write(io_fs(io), first->file, zeros, sizeof(zeros), 0), ERR_OK);
    is_read = log_read(tested, &read);
    assert_int_equal(tested->surveys, 1);
    assert_int_equal(log_advance_start(tested, 11), ERR_OK);
    settle_log(node, tested);
    assert_true(is_read && read.err == ERR_OK && read.ref == NULL);
    assert_int_equal(log_damage_count(tested), 0);
}

int main(void)
{
#define LATE_TEST(name) cmocka_unit_test_setup_teardown(name, late_set_up, late_tear_down)
    const struct CMUnitTest tests[] = {
        LATE_TEST(a_deletion_spares_a_new_topic_of_the_same_name),
        LATE_TEST(a_write_adds_no_segment_to_a_new_topic_of_the_same_name),
        LATE_TEST(a_write_saves_no_index_in_a_new_topic_of_the_same_name),
        LATE_TEST(a_deletion_spares_a_new_segment_of_the_same_offset),
        LATE_TEST(a_deletion_includes_files_that_were_written_after_the_rename),
        LATE_TEST(a_deleted_log_is_renamed_after_its_transaction_index_is_saved),
        LATE_TEST(a_failed_log_is_renamed_after_its_index_is_saved),
        LATE_TEST(corruption_is_not_recorded_for_a_deleted_segment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
