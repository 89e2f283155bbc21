/* Goal: a log never calls records durable after an fsync of them has failed. Linux reports such a failure once, so the
 * next fsync succeeds without writing them. Method: each disk operation of each procedure that fsyncs a segment fails
 * in turn, a flush follows, and then the power is cut. */
#include "core/log/log_stall.h"
#include "io/base/duration.h"
#include "io/reactor/backend.h"
#include "io/sim/sim_drive.h"
#include "tests/unit/core/log/room.h"

enum { BATCHES = 12, SEEDS = 16 };

static void run_flush(struct log *log)
{
    log_flush(log);
    settle_log(node, log);
}

static void run_stop(struct log *log)
{
    enum err ignored = log_stop(log, io_fs(io));
    MAYBE(ignored != ERR_OK);
}

static void run_truncation(struct log *log)
{
    cut(node, log, log_end_offset(log) - 1, false);
}

/* The file is truncated only when the reader has released it. */
static void run_truncation_beside_reader(struct log *log)
{
    int64_t end_offset = log_end_offset(log);
    struct log_read read = {.done = read_done, .offset = end_offset - 1, .below = end_offset, .max_bytes = 512};
    is_read = log_read(log, &read);
    while (!is_read)
        step(node);
    run_truncation(log);
    if (read.ref != NULL)
        log_ref_release(read.ref);
    log_tick(log, io_wall_ms(io));
    run_flush(log);
    log_tick(log, io_wall_ms(io));
    settle_log(node, log);
}

/* A follower gets a batch whose offset does not fit into the active segment. */
static enum err append_after_gap(struct log *log)
{
    uint8_t bytes[512];
    struct batch_header header;
    int appended;
    batch_make_empty(bytes, INT64_C(1) << 32, (INT64_C(1) << 32) + 1, 1, &header);
    struct log_piece piece = {.data = bytes, .header = &header, .is_taken = true};
    return log_append(log, &piece, 1, -1, &appended);
}

static void run_append_after_gap(struct log *log)
{
    enum err ignored = append_after_gap(log);
    MAYBE(ignored != ERR_OK);
}

static void run_append_after_gap_during_flush(struct log *log)
{
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(node));
    *faults = (struct sim_disk_faults){.slow_ppm = 1000000, .slow_ns = NS_PER_SECOND};
    log_flush(log);
    sim_node_wake(node);
    sim_run_for(sim, NS_PER_MS);
    *faults = (struct sim_disk_faults){0};
    run_append_after_gap(log);
    settle_log(node, log);
}

static void drive_overdue_changed(struct log_drive *drive, bool is_overdue)
{
}

static void drive_called_inline(struct sim_hang *hang, const char *call, const char *path)
{
    fail_msg("%s of %s blocks the event loop", call, path);
}

static const _Atomic(bool) is_stalled;

/* The append's fsync is overdue, and ends together with that of a flush. */
static void run_append_after_gap_on_hung_drive(struct log *log)
{
    struct log_drive drive = {.is_stalled = &is_stalled, .overdue_changed = drive_overdue_changed};
    struct sim_hang hang = {"/log", drive_called_inline};
    assert_int_equal(log_drive_init(&drive, io), ERR_OK);
    log_set_drive(log, &drive);
    sim_drive_hang(sim_node_disk(node), &hang);
    assert_int_equal(append_after_gap(log), ERR_AGAIN);
    log_flush(log);
    sim_node_wake(node);
    sim_run_for(sim, NS_PER_SECOND);
    sim_drive_hang(sim_node_disk(node), NULL);
    settle_log(node, log);
    log_set_drive(log, NULL);
    log_drive_fini(&drive);
}

/* False: the procedure has fewer operations. */
static bool check_failure(void (*procedure)(struct log *log), uint64_t operation, enum err failure, uint64_t seed)
{
    room_open(seed);
    struct sim_disk *disk = sim_node_disk(node);
    struct log *log = open_on(node, 0, NULL);
    for (int i = 0; i < BATCHES; i++)
        append(log, 1, 2);
    uint64_t before = sim_disk_operations(disk);
    sim_disk_fail(disk, operation, failure, false);
    procedure(log);
    bool has_failed = sim_disk_operations(disk) - before >= operation;
    sim_disk_fail(disk, 0, ERR_OK, false);
    run_flush(log);
    int64_t durable_offset = log_durable_offset(log);
    assert_true(log_is_sealed(log) || durable_offset == log_end_offset(log));

    sim_node_crash(node, SIM_POWER_CUT);
    sim_node_start(node, 0);
    log = open_on(node, 0, NULL);
    assert_int_equal(log_damage_count(log), 0);
    assert_in_range(log_end_offset(log), durable_offset, INT64_MAX);
    settle_log(node, log);
    log_close(log);
    sim_close(sim);
    return has_failed;
}

static void check_every_failure(void (*procedure)(struct log *log))
{
    static const enum err failures[] = {ERR_IO, ERR_NO_SPACE};
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        for (size_t i = 0; i < COUNT_OF(failures); i++) {
            uint64_t operation = 1;
            while (check_failure(procedure, operation, failures[i], seed))
                operation++;
            assert_true(operation > 2);
        }
}

static void a_flush_may_fail_at_any_step(void **state)
{
    check_every_failure(run_flush);
}

static void a_shutdown_may_fail_at_any_step(void **state)
{
    check_every_failure(run_stop);
}

static void a_truncation_may_fail_at_any_step(void **state)
{
    check_every_failure(run_truncation);
    check_every_failure(run_truncation_beside_reader);
}

static void a_roll_before_a_large_gap_may_fail_at_any_step(void **state)
{
    check_every_failure(run_append_after_gap);
    check_every_failure(run_append_after_gap_during_flush);
    check_every_failure(run_append_after_gap_on_hung_drive);
}

static bool start_overdue_job(struct io *caller, struct io_job *job)
{
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(node));
    *faults = (struct sim_disk_faults){.slow_ppm = 1000000, .slow_ns = 10 * NS_PER_SECOND};
    io_job_start(caller, job);
    *faults = (struct sim_disk_faults){0};
    return false;
}

/* Either fsync can get the error, and their completions can arrive in either order. */
static void a_flush_awaits_the_result_of_an_overdue_fsync(void **state)
{
    struct log_drive drive = {.is_stalled = &is_stalled, .overdue_changed = drive_overdue_changed};
    room_open(1);
    struct log *log = open_on(node, 0, NULL);
    append(log, 1, 2);
    assert_int_equal(log_drive_init(&drive, io), ERR_OK);
    log_set_drive(log, &drive);
    const struct io_backend *usual = io->backend;
    struct io_backend backend = *usual;
    backend.job_run = start_overdue_job;
    io->backend = &backend;
    assert_int_equal(append_after_gap(log), ERR_AGAIN);
    io->backend = usual;

    log_flush(log);
    sim_node_wake(node);
    sim_run_for(sim, NS_PER_SECOND);
    assert_int_equal(log_durable_offset(log), 0);
    settle_log(node, log);
    assert_int_equal(log_durable_offset(log), 2);
    assert_int_equal(append_after_gap(log), ERR_OK);
    settle_log(node, log);
    log_close(log);
    log_drive_fini(&drive);
    sim_close(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flush_may_fail_at_any_step),
        cmocka_unit_test(a_shutdown_may_fail_at_any_step),
        cmocka_unit_test(a_truncation_may_fail_at_any_step),
        cmocka_unit_test(a_roll_before_a_large_gap_may_fail_at_any_step),
        cmocka_unit_test(a_flush_awaits_the_result_of_an_overdue_fsync),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
