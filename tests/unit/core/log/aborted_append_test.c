/* Goal:   a save of .txnindex writes only the new entries, and no power cut or failed write makes the file corrupt.
 * Method: a log on a simulated disk in which every batch ends an aborted transaction. Before each disk operation of a
 *         save, images of a power cut are recovered and compared with the entries below the recovery point. */
#include "core/log/log_internal.h"
#include "tests/unit/core/log/room.h"

#define INDEX_PATH "/log/00000000000000000000.txnindex"

enum { IMAGES_PER_OPERATION = 12 };

static struct log *the_log;
static struct sim_disk *disk;
static int64_t recovery_point;
static int torn_count;
static size_t idle_memory_bytes;

static struct log_aborted entry_at(int64_t offset)
{
    return (struct log_aborted){
        .producer_id = 7, .first_offset = offset, .last_offset = offset, .last_stable_offset = offset + 1};
}

static void abort_transactions(int count)
{
    for (int i = 0; i < count; i++) {
        uint8_t bytes[512];
        struct batch_header header;
        int appended;
        struct slice batch = room_batch(bytes, log_end_offset(the_log), 0, 1);
        assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
        struct log_piece piece = {
            .data = bytes, .header = &header, .ends_aborted = true, .aborted = entry_at(log_end_offset(the_log))};
        assert_int_equal(log_append(the_log, &piece, 1, 0, &appended), ERR_OK);
    }
    flush(node, the_log);
    recovery_point = log_recovery_point(the_log);
}

/* Returns the bytes that it has written. */
static int64_t save(void)
{
    int64_t before = sim_disk_written_bytes(disk);
    log_save_aborted(the_log);
    settle_log(node, the_log);
    return sim_disk_written_bytes(disk) - before;
}

/* The file has every entry below the offset, and a replay from there removes all others. Returns how many it has. */
static int64_t expect_entries_below(struct fs *fs, int64_t offset)
{
    void *bytes;
    size_t length;
    struct mem *mem = test_mem();
    assert_int_equal(fs_read_file(fs, mem, INDEX_PATH, 1 << 20, &bytes, &length), ERR_OK);
    int64_t count = (int64_t)length / LOG_ABORTED_BYTES;
    assert_true(length % LOG_ABORTED_BYTES == 0 && count >= offset);
    for (int64_t i = 0; i < count; i++) {
        struct log_aborted found, expected = entry_at(i);
        assert_true(log_get_aborted((uint8_t *)bytes + i * LOG_ABORTED_BYTES, 0, i < offset ? -1 : offset - 1, &found));
        if (i < offset)
            assert_memory_equal(&found, &expected, sizeof found);
    }
    mem_free(mem, bytes, length + 1);
    return count;
}

static void expect_all_saved(void)
{
    struct sim_disk *image = sim_disk_after_cut(disk, sim_prng(sim));
    assert_int_equal(log_recovery_point(the_log), log_end_offset(the_log));
    assert_int_equal(expect_entries_below(sim_disk_fs(image), log_end_offset(the_log)), log_end_offset(the_log));
    sim_disk_free(image);
}

static void recover_images(struct sim_disk_watch *watch, struct sim_disk *watched)
{
    for (int i = 0; i < IMAGES_PER_OPERATION; i++) {
        struct sim_disk *image = sim_disk_after_cut(watched, sim_prng(sim));
        struct fs *fs = sim_disk_fs(image);
        torn_count += log_check_aborted(fs, test_mem(), "/log") == ERR_CORRUPT;
        assert_int_equal(log_recover_aborted(fs, test_mem(), "/log", recovery_point), ERR_OK);
        expect_entries_below(fs, recovery_point);
        sim_disk_free(image);
    }
}

static void save_with_power_cuts(void)
{
    struct sim_disk_watch watch = {.before = recover_images};
    sim_disk_set_watch(disk, &watch);
    save();
    sim_disk_set_watch(disk, NULL);
}

static int set_up(void **state)
{
    room_open(1);
    config.segment_bytes = 1 << 20;
    disk = sim_node_disk(node);
    idle_memory_bytes = sim_node_memory_used(node);
    the_log = open_on(node, 0, NULL);
    abort_transactions(10);
    save();
    return 0;
}

static int tear_down(void **state)
{
    log_close(the_log);
    assert_int_equal(sim_node_memory_used(node), idle_memory_bytes);
    sim_node_crash(node, SIM_KILL);
    sim_node_crash(other, SIM_KILL);
    sim_close(sim);
    return 0;
}

static void a_save_and_a_stop_write_only_the_new_entries(void **state)
{
    abort_transactions(1000);
    assert_int_equal(save(), 1000 * LOG_ABORTED_BYTES);
    abort_transactions(2);
    assert_int_equal(save(), 2 * LOG_ABORTED_BYTES);
    assert_int_equal(save(), 0);
    abort_transactions(1);
    int64_t before = sim_disk_written_bytes(disk);
    assert_int_equal(log_store_aborted(the_log, io_fs(io), log_active(the_log)), ERR_OK);
    assert_int_equal(sim_disk_written_bytes(disk) - before, LOG_ABORTED_BYTES);
    expect_all_saved();
}

/* Odd counts move the start of an append through the positions in a sector. */
static void a_power_cut_during_an_append_keeps_the_entries_below_the_recovery_point(void **state)
{
    for (int round = 0; round < 96; round++) {
        abort_transactions(round < 32 ? 17 : 1);
        save_with_power_cuts();
        expect_all_saved();
    }
    assert_true(torn_count > 50);
}

static void a_failed_append_is_repaired_by_the_next_save(void **state)
{
    int failure_count = 0;
    for (uint64_t operation = 1; operation <= 8; operation++) {
        abort_transactions(40);
        sim_disk_fail(disk, operation, operation % 2 == 0 ? ERR_IO : ERR_NO_SPACE, false);
        save_with_power_cuts();
        sim_disk_fail(disk, 0, ERR_OK, false);
        failure_count += log_recovery_point(the_log) == recovery_point;
        save_with_power_cuts();
        expect_all_saved();
    }
    assert_true(failure_count >= 4); /* two writes and two fsyncs */
}

static void appends_continue_after_a_truncation(void **state)
{
    assert_int_equal(cut(node, the_log, 4, false), ERR_OK);
    abort_transactions(3);
    save_with_power_cuts();
    abort_transactions(1);
    assert_int_equal(save(), LOG_ABORTED_BYTES);
    assert_int_equal(expect_entries_below(sim_disk_fs(disk), 8), 8);
}

static void a_stop_replaces_a_file_that_was_removed(void **state)
{
    abort_transactions(1);
    assert_int_equal(fs_unlink(sim_disk_fs(disk), INDEX_PATH), ERR_OK);
    assert_int_equal(log_stop(the_log, io_fs(io)), ERR_OK);
    expect_all_saved();
}

static void corruption_below_the_recovery_point_is_not_taken_for_a_torn_append(void **state)
{
    struct fs *fs = sim_disk_fs(disk);
    const int64_t last_version_pos = 9 * LOG_ABORTED_BYTES, middle_offset_pos = 5 * LOG_ABORTED_BYTES + 20;
    const int64_t positions[] = {0, middle_offset_pos, last_version_pos};
    for (size_t i = 0; i < COUNT_OF(positions); i++) {
        assert_true(sim_disk_rot(disk, INDEX_PATH, positions[i], 1));
        assert_int_equal(log_recover_aborted(fs, test_mem(), "/log", 10), ERR_CORRUPT);
        assert_true(sim_disk_rot(disk, INDEX_PATH, positions[i], 1));
    }
    io_file file;
    assert_int_equal(fs_open(fs, INDEX_PATH, FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_truncate(fs, file, last_version_pos + 5), ERR_OK);
    fs_close(fs, file);
    assert_int_equal(fs_write_file(fs, "/log/00000000000000000010.log", "", 0), ERR_OK);
    assert_int_equal(log_recover_aborted(fs, test_mem(), "/log", 10), ERR_CORRUPT); /* its segment is not replayed */
    assert_int_equal(log_recover_aborted(fs, test_mem(), "/log", 9), ERR_OK);
    assert_int_equal(expect_entries_below(fs, 9), 9);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_save_and_a_stop_write_only_the_new_entries),
        TEST(a_power_cut_during_an_append_keeps_the_entries_below_the_recovery_point),
        TEST(a_failed_append_is_repaired_by_the_next_save),
        TEST(appends_continue_after_a_truncation),
        TEST(a_stop_replaces_a_file_that_was_removed),
        TEST(corruption_below_the_recovery_point_is_not_taken_for_a_torn_append),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
