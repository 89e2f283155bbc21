/* What the counters of a block device say about its load. */
#include "core/metrics/drive_load.h"
#include "io/base/duration.h"
#include "tests/support/test.h"

enum { INTERVAL_MS = 5000, MIB = 1 << 20 };

static void add_interval(struct drive_load *load, struct drive_sample *sample, int log_mib, int written_mib,
                         uint32_t busy_ms, uint32_t depth)
{
    sample->time_ns += INTERVAL_MS * NS_PER_MS;
    sample->log_bytes += (int64_t)log_mib * MIB;
    sample->written_bytes += (int64_t)written_mib * MIB;
    sample->busy_ms += busy_ms;
    sample->queue_ms += depth * INTERVAL_MS;
    drive_load_add(load, sample);
}

static void the_kernels_line_is_read_and_a_short_one_is_not(void **state)
{
    struct drive_sample sample = {0};
    assert_true(drive_sample_parse(&sample, "   7314     12   914618     2051    40112   9876  3000000    88123 "
                                            "       3    15040    91234      0    0    0    0    512   1060\n"));
    assert_int_equal(sample.written_bytes, 1536000000);
    assert_int_equal(sample.busy_ms, 15040);
    assert_int_equal(sample.queue_ms, 91234);
    assert_false(drive_sample_parse(&sample, "1 2 3 4 5 6 7 8 9 10\n"));
    assert_false(drive_sample_parse(&sample, ""));
}

static void nothing_is_known_without_samples_or_appends(void **state)
{
    struct drive_load load = {0};
    struct drive_sample sample = {0};
    assert_int_equal(drive_load_figures(&load).written_bytes, -1);
    add_interval(&load, &sample, 0, 3, 10, 0);
    assert_int_equal(drive_load_figures(&load).is_saturated, -1);
    add_interval(&load, &sample, 0, 3, 10, 0);
    assert_int_equal(drive_load_figures(&load).is_saturated, 0);
    assert_int_equal(drive_load_figures(&load).amplification_ppm, -1);
}

static void the_ratio_covers_the_last_samples(void **state)
{
    struct drive_load load = {0};
    struct drive_sample sample = {0};
    for (int i = 0; i < 20; i++)
        add_interval(&load, &sample, 100, 200, 1000, 1);
    assert_int_equal(drive_load_figures(&load).amplification_ppm, 2000000);
    for (int i = 0; i < DRIVE_LOAD_SAMPLES - 1; i++)
        add_interval(&load, &sample, 100, i % 2 * 250, 1000, 1);
    assert_int_equal(drive_load_figures(&load).amplification_ppm, 1250000);
}

static void a_drive_is_saturated_only_if_it_is_busy_and_has_a_queue(void **state)
{
    static const struct {
        uint32_t busy_ms, depth;
        int is_saturated;
    } cases[] = {{5004, 30, 1}, {5000, 3, 0}, {2500, 30, 0}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct drive_load load = {0};
        struct drive_sample sample = {.busy_ms = UINT32_MAX - 100, .queue_ms = UINT32_MAX - 100}; /* both wrap around */
        drive_load_add(&load, &sample);
        add_interval(&load, &sample, 1, 1, cases[i].busy_ms, cases[i].depth);
        assert_int_equal(drive_load_figures(&load).is_saturated, cases[i].is_saturated);
        assert_int_equal(drive_load_figures(&load).busy_ppm, cases[i].busy_ms >= 5000 ? 1000000 : 500000);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_kernels_line_is_read_and_a_short_one_is_not),
        cmocka_unit_test(nothing_is_known_without_samples_or_appends),
        cmocka_unit_test(the_ratio_covers_the_last_samples),
        cmocka_unit_test(a_drive_is_saturated_only_if_it_is_busy_and_has_a_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
