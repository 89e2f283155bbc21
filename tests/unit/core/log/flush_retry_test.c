/* Goal: a flush that has lacked a descriptor is repeated once, whatever restarts it. */
#include "io/base/duration.h"
#include "tests/unit/core/log/room.h"

static void truncation_done(struct log_truncation *truncation)
{
    assert_int_equal(truncation->err, ERR_OK);
}

static void a_truncation_restarts_a_slow_flush_before_its_retry_is_due(void **state)
{
    room_open(1);
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(node));
    struct log *log = open_on(node, 0, NULL);
    append(log, 1, 1);
    faults->no_descriptors = true;
    log_flush(log);
    sim_node_wake(node);
    sim_run_for(sim, 10 * NS_PER_MS);
    assert_int_equal(log_durable_offset(log), 0);

    *faults = (struct sim_disk_faults){.slow_ppm = 1000000, .slow_ns = 500 * NS_PER_MS};
    struct log_truncation truncation = {.done = truncation_done, .offset = log_end_offset(log)};
    log_truncate(log, &truncation);
    settle_log(node, log);
    assert_int_equal(log_durable_offset(log), 1);
    log_close(log);
    sim_close(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_truncation_restarts_a_slow_flush_before_its_retry_is_due)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
