/* Goal: deleting or skipping the local copy of remote records never moves the log start or loses a leader epoch. */
#include "core/log/log_retain.h"
#include "tests/unit/core/log/room.h"

enum { IMAGES_MAX = 1000 };

static struct log *open_filled(uint64_t seed)
{
    room_open(seed);
    config.remote_storage_enable = true;
    struct log *log = open_on(node, 0, NULL);
    for (int i = 0; i < 40; i++)
        append(log, 1 + i / 10, 2);
    flush(node, log);
    return log;
}

static void close_all(struct log *log)
{
    settle_log(node, log);
    log_close(log);
    sim_close(sim);
}

static int64_t drop_below(struct log *log, int64_t offset)
{
    log_mark_expendable(log, offset);
    log_drop_expendable(log, INT64_MAX);
    settle_log(node, log);
    return log_local_start_offset(log);
}

static void local_deletion_keeps_the_start_and_the_epochs_across_a_restart(void **state)
{
    struct log *log = open_filled(1);
    int64_t size = log_size_bytes(log), local_start = drop_below(log, 50);
    assert_in_range(local_start, 30, 50);
    assert_true(log_size_bytes(log) < size);
    for (int run = 0; run < 2; run++) {
        assert_int_equal(log_start_offset(log), 0);
        assert_int_equal(log_local_start_offset(log), local_start);
        assert_int_equal(log_epoch_of(log, 19), 1);
        assert_int_equal(log_epoch_of(log, 20), 2);
        log_close(log);
        log = open_on(node, 0, NULL);
    }
    assert_int_equal(log_advance_start(log, 25), ERR_OK);
    assert_int_equal(log_epoch_of(log, log_start_offset(log)), 2);
    assert_int_equal(log_local_start_offset(log), local_start);
    close_all(log);
}

static void a_truncation_of_all_local_records_keeps_the_remote_ones(void **state)
{
    struct log *log = open_filled(2);
    int64_t local_start = drop_below(log, 50);
    assert_int_equal(cut(node, log, local_start, false), ERR_OK);
    assert_int_equal(log_end_offset(log), local_start);
    assert_int_equal(log_start_offset(log), 0);
    assert_int_equal(log_epoch_of(log, log_start_offset(log)), 1);
    assert_int_equal(log_last_epoch(log), 1 + (local_start - 1) / 20);
    close_all(log);
}

static int64_t local_start_after_restart(struct log **log)
{
    settle_log(node, *log);
    log_close(*log);
    *log = open_on(node, 0, NULL);
    return log_local_start_offset(*log);
}

/* The log is opened with the start that was saved before, as after a crash. */
static void segments_below_a_new_start_stay_until_it_is_saved(void **state)
{
    struct log *log = open_filled(4);
    int64_t remote_end = drop_below(log, 20);
    assert_int_equal(log_advance_start(log, 70), ERR_OK);
    log_saving_start(log, 70);
    assert_int_equal(local_start_after_restart(&log), remote_end);
    flush(node, log);
    assert_int_equal(log_advance_start(log, 70), ERR_OK);
    log_saving_start(log, 70);
    log_saved_start(log);
    assert_in_range(local_start_after_restart(&log), 50, 70);
    close_all(log);
}

static struct sim_disk *images[IMAGES_MAX];
static int image_count;

static void take_images(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    for (int i = 0; i < 3; i++) {
        assert_true(image_count < IMAGES_MAX);
        images[image_count++] = sim_disk_after_cut(disk, sim_prng(sim));
    }
}

static void a_restart_with_a_history_is_whole_or_absent_after_a_power_cut(void **state)
{
    static const int64_t end = INT64_C(5000000000);
    static const struct log_epoch epochs[] = {{7, 0}, {8, 1000}, {9, INT64_C(5000000000)}};
    static struct sim_disk_watch watch = {.before = take_images};
    const struct log_history history = {end, epochs, 3, SLICE_LITERAL("producers")};
    struct log *log = open_filled(3);
    struct log_truncation change = {.done = cut_done, .offset = 0, .history = &history};
    int whole = 0;
    is_cut = false;
    sim_disk_set_watch(sim_node_disk(node), &watch);
    log_restart_at(log, &change);
    while (!is_cut)
        step(node);
    take_images(&watch, sim_node_disk(node));
    sim_disk_set_watch(sim_node_disk(node), NULL);
    assert_int_equal(change.err, ERR_OK);
    append(log, 9, 1);
    assert_int_equal(log_local_start_offset(log), end);
    assert_int_equal(log_epoch_of(log, end - 1), 8);
    for (int i = 0; i < image_count; i++) {
        struct fs_info info;
        sim_node_crash(other, SIM_KILL);
        sim_node_set_disk(other, images[i]);
        sim_node_start(other, 0);
        struct log *found = open_on(other, 0, NULL);
        assert_int_equal(log_start_offset(found), 0);
        if (log_end_offset(found) == end) {
            whole++;
            assert_int_equal(log_local_start_offset(found), end);
            assert_int_equal(log_epoch_of(found, log_start_offset(found)), 7);
            assert_int_equal(log_last_epoch(found), 8);
            assert_int_equal(fs_info(sim_disk_fs(images[i]), "/log/00000000005000000000.snapshot", &info), ERR_OK);
        } else {
            assert_in_range(log_end_offset(found), 0, 80);
            assert_true(log_last_epoch(found) <= 4);
        }
        log_close(found);
    }
    assert_in_range(whole, 3, image_count - 3);
    close_all(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(local_deletion_keeps_the_start_and_the_epochs_across_a_restart),
        cmocka_unit_test(a_truncation_of_all_local_records_keeps_the_remote_ones),
        cmocka_unit_test(segments_below_a_new_start_stay_until_it_is_saved),
        cmocka_unit_test(a_restart_with_a_history_is_whole_or_absent_after_a_power_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
