/* Goal: a roll, and the first use of an idle log, leave the waiting for the drive to jobs, and those jobs harm nothing.
 * Method: the drive hangs, which stops the jobs and shows each call that the event loop makes meanwhile. */
#include "core/log/clean/log_clean.h"
#include "core/log/log_internal.h"
#include "io/base/duration.h"
#include "io/sim/sim_drive.h"
#include "tests/unit/core/log/room.h"

static struct log *tested;
static int inline_count;
static bool is_done;

static void warm_called_inline(struct sim_hang *hang, const char *call, const char *path)
{
    inline_count++;
}

static void warm_run_for(int64_t seconds)
{
    sim_node_wake(node);
    sim_run_for(sim, seconds * NS_PER_SECOND);
    step(node);
    log_check(tested);
}

static void warm_hang(void)
{
    static struct sim_hang hang = {"/log", warm_called_inline};
    sim_drive_hang(sim_node_disk(node), &hang);
}

static void warm_end_hang(void)
{
    warm_run_for(1);
    assert_false(is_done || is_read || is_cut);
    assert_int_equal(inline_count, 0);
    sim_drive_hang(sim_node_disk(node), NULL);
    warm_run_for(2);
}

static void warm_let_files_close(void)
{
    warm_run_for(61);
    log_tick(tested, io_wall_ms(io));
    assert_int_equal(sim_node_open_files(node), 0);
}

static int warm_set_up(void **state)
{
    room_open(1);
    inline_count = 0;
    is_done = is_read = is_cut = false;
    tested = open_on(node, 0, NULL);
    for (int i = 0; i < 12; i++)
        append(tested, 0, 1);
    flush(node, tested);
    assert_int_equal(log_segment_count(tested), 2);
    return 0;
}

static int warm_tear_down(void **state)
{
    sim_close(sim);
    return 0;
}

/* The roll's only call is the open of the new segment. */
static io_file warm_roll_with_spare_blocks(void)
{
    struct segment *segment = log_active(tested);
    log_preallocate(tested, 1 << 20, false);
    settle_log(node, tested);
    warm_hang();
    tested->indexes.jobs++; /* no index is saved, whose job would also hold up a truncation or a rename */
    assert_int_equal(log_roll(tested), ERR_OK);
    assert_int_equal(--tested->indexes.jobs, 0);
    assert_int_equal(inline_count--, 1);
    return segment->file;
}

static void a_job_returns_the_spare_blocks_of_a_rolled_segment(void **state)
{
    struct fs_info info;
    io_file file = warm_roll_with_spare_blocks();
    warm_end_hang();
    assert_int_equal(fs_file_info(io_fs(io), file, &info), ERR_OK);
    assert_in_range(info.allocated_bytes, 1, 64 << 10);
}

static void a_truncation_waits_for_that_job(void **state)
{
    struct log_truncation truncation = {.done = cut_done, .offset = 11};
    warm_roll_with_spare_blocks();
    log_truncate(tested, &truncation);
    warm_run_for(1);
    assert_false(log_is_held(tested));
    warm_end_hang();
    assert_true(is_cut && log_end_offset(tested) == 11);
}

static void warm_log_moved(struct log_listener *listener)
{
    is_done = !log_writes_by_name(tested);
}

static void a_deleted_log_is_not_renamed_before_that_job_has_ended(void **state)
{
    struct log_listener listener = {.moved = warm_log_moved};
    warm_roll_with_spare_blocks();
    log_listen(tested, &listener);
    log_retire(tested);
    assert_true(log_writes_by_name(tested));
    warm_end_hang();
    assert_true(is_done);
}

static void a_read_does_not_open_an_idle_segment_before_a_job_has(void **state)
{
    for (int64_t offset = 0; offset < 12; offset += 11) {
        struct log_read read = {.done = read_done, .offset = offset, .below = 12, .max_bytes = 1000};
        warm_let_files_close();
        warm_hang();
        is_read = log_read(tested, &read);
        warm_end_hang();
        assert_true(is_read && read.err == ERR_OK && read.length > 0);
        log_ref_release(read.ref);
    }
}

static void a_read_is_empty_if_its_segment_is_deleted_during_that_job(void **state)
{
    struct log_read read = {.done = read_done, .below = 12, .max_bytes = 1000};
    warm_let_files_close();
    assert_false(log_read(tested, &read));
    assert_int_equal(log_advance_start(tested, 11), ERR_OK);
    warm_run_for(1);
    assert_true(is_read && read.err == ERR_OK && read.ref == NULL);
}

static void warm_ready(struct log_index_waiter *waiter, enum err err)
{
    is_done = err == ERR_OK;
}

static void warm_expect_job_before_append(void)
{
    struct log_index_waiter waiter = {.ready = warm_ready};
    warm_hang();
    assert_false(log_can_append(tested));
    assert_int_equal(log_prepare_append(tested, &waiter), ERR_OK);
    warm_end_hang();
    assert_true(is_done && log_can_append(tested));
}

static void an_append_to_a_closed_segment_waits_for_a_job(void **state)
{
    warm_let_files_close();
    warm_expect_job_before_append();
}

static void an_append_waits_for_a_job_only_if_its_page_was_evicted(void **state)
{
    warm_run_for(10);
    assert_true(log_can_append(tested));
    sim_disk_faults(sim_node_disk(node))->cold_ppm = 1000000;
    warm_expect_job_before_append();
}

static void the_end_of_a_quiet_log_is_not_assumed_to_be_cached(void **state)
{
    for (int seconds = 0; seconds <= 3; seconds += 3) {
        struct log_read read = {.offset = 11, .below = 12, .max_bytes = 1000};
        warm_run_for(seconds);
        assert_true(log_read(tested, &read));
        assert_int_equal(read.hot, seconds == 0);
        log_ref_release(read.ref);
    }
}

static void warm_cleaned(struct log_clean *clean)
{
    is_done = true;
}

static struct log_clean *warm_begin_compaction(void)
{
    static struct log_clean clean;
    clean = (struct log_clean){.done = warm_cleaned,
                               .below_offset = log_active(tested)->base_offset,
                               .map_bytes = 1 << 20,
                               .map_load = 0.9,
                               .step_bytes = 4096};
    assert_int_equal(log_clean(tested, &clean), ERR_OK);
    return &clean;
}

static void compaction_does_not_open_an_idle_segment_before_a_job_has(void **state)
{
    warm_let_files_close();
    warm_hang();
    const struct log_clean *clean = warm_begin_compaction();
    warm_end_hang();
    assert_true(is_done && clean->err == ERR_OK && clean->read_bytes > 0);
}

static void compaction_ends_if_its_range_is_deleted_during_that_job(void **state)
{
    warm_let_files_close();
    const struct log_clean *clean = warm_begin_compaction();
    assert_int_equal(log_advance_start(tested, 11), ERR_OK);
    warm_run_for(1);
    assert_true(is_done && clean->err == ERR_CLOSED);
}

int main(void)
{
#define WARM_TEST(name) cmocka_unit_test_setup_teardown(name, warm_set_up, warm_tear_down)
    const struct CMUnitTest tests[] = {
        WARM_TEST(a_job_returns_the_spare_blocks_of_a_rolled_segment),
        WARM_TEST(a_truncation_waits_for_that_job),
        WARM_TEST(a_deleted_log_is_not_renamed_before_that_job_has_ended),
        WARM_TEST(a_read_does_not_open_an_idle_segment_before_a_job_has),
        WARM_TEST(a_read_is_empty_if_its_segment_is_deleted_during_that_job),
        WARM_TEST(an_append_to_a_closed_segment_waits_for_a_job),
        WARM_TEST(an_append_waits_for_a_job_only_if_its_page_was_evicted),
        WARM_TEST(the_end_of_a_quiet_log_is_not_assumed_to_be_cached),
        WARM_TEST(compaction_does_not_open_an_idle_segment_before_a_job_has),
        WARM_TEST(compaction_ends_if_its_range_is_deleted_during_that_job),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
