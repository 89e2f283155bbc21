/* The slow log, the age of offsets, and the time until a file system is full. */
#include "core/metrics/offset_times.h"
#include "core/metrics/slow_log.h"
#include "core/metrics/space_trend.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

#include <stdlib.h>

enum { PRODUCE = 0, FETCH = 1, JOIN_GROUP = 11, MS = 1000000, MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS };

static struct slow_request measured(int16_t api_key, int64_t wait_ms, int64_t send_ms)
{
    struct slow_request request = {.api_key = api_key};
    struct metrics_road road = {.received_ns = MS, .begun_ns = MS, .waits_ns = 2 * (int64_t)MS};
    road.answered_ns = road.sending_ns = road.waits_ns + wait_ms * MS;
    road.sent_ns = road.sending_ns + send_ms * MS;
    slow_request_measure(&request, &road);
    return request;
}

static void a_wait_that_the_client_asked_for_is_not_slowness(void **state)
{
    assert_int_equal(measured(PRODUCE, 500, 3).counted_ns, 504 * (int64_t)MS);
    assert_int_equal(measured(PRODUCE, 500, 3).longest, METRIC_STAGE_REMOTE);
    assert_int_equal(measured(FETCH, 500, 3).counted_ns, 4 * MS);
    assert_int_equal(measured(FETCH, 500, 3).longest, METRIC_STAGE_SEND);
    assert_int_equal(measured(JOIN_GROUP, 3000, 0).counted_ns, MS);
    struct slow_request rebalance = measured(JOIN_GROUP, 45000, 0);
    assert_int_equal(rebalance.counted_ns, 45001 * (int64_t)MS);
    assert_string_equal(rebalance.waited_for, "the other members of its group");
}

static void the_log_keeps_the_slowest_requests_until_they_expire(void **state)
{
    static struct slow_log log, merged;
    for (int64_t i = 0; i < 1000; i++)
        slow_log_add(&log, &(struct slow_request){.counted_ns = i * 617 % 1000}, 0);
    assert_int_equal(log.count, SLOW_LOG_CAPACITY);
    for (int i = 0; i < log.count; i++)
        assert_true(log.requests[i].counted_ns >= 1000 - SLOW_LOG_CAPACITY);
    int64_t later_ms = SLOW_LOG_WINDOW_MS + 1;
    slow_log_add(&log, &(struct slow_request){.wall_ms = later_ms, .counted_ns = 1}, later_ms);
    slow_log_merge(&merged, &log, later_ms);
    assert_int_equal(merged.count, 1);
    assert_int_equal(merged.requests[0].counted_ns, 1);
}

static void at_a_steady_rate_every_age_is_exact(void **state)
{
    struct offset_times times = {0};
    int64_t now_ms = 0;
    for (int64_t i = 0; i <= 10000; i++)
        offset_times_add(&times, i * 15, now_ms = i * 15000); /* one record per second */
    for (int64_t offset = 0; offset <= 150000; offset += 750)
        assert_true(llabs(offset_times_age(&times, offset, now_ms).ms - (150000 - offset) * 1000) <= 1);
}

static void a_record_after_a_quiet_day_is_not_a_day_old(void **state)
{
    struct offset_times times = {0};
    int64_t now_ms = 0;
    for (; now_ms < 24 * HOUR_MS; now_ms += 15000)
        offset_times_add(&times, 7, now_ms);
    offset_times_add(&times, 8, now_ms);
    assert_int_equal(offset_times_age(&times, 7, now_ms).ms, 15000);
    assert_int_equal(offset_times_age(&times, 8, now_ms).ms, 0);
}

static void an_offset_before_the_first_sample_needs_its_timestamp(void **state)
{
    struct offset_times times = {0};
    offset_times_add(&times, 100, 5 * HOUR_MS);
    assert_false(offset_times_age(&times, 10, 5 * HOUR_MS).is_certain);
    offset_times_pin(&times, 10, 2 * HOUR_MS);
    assert_true(offset_times_age(&times, 10, 5 * HOUR_MS).is_certain);
    assert_int_equal(offset_times_age(&times, 10, 5 * HOUR_MS).ms, 3 * HOUR_MS);
    offset_times_pin(&times, 50, INT64_MAX); /* a producer's clock may say anything */
    assert_int_equal(offset_times_age(&times, 50, 6 * HOUR_MS).ms, HOUR_MS);
}

static void an_age_that_is_called_certain_is_close_to_the_truth(void **state)
{
    enum { RECORDS = 20000 };
    static int64_t written_ms[RECORDS];
    struct offset_times times = {0};
    struct prng prng;
    int64_t end = 0, now_ms = 0, certain_count = 0;
    prng_seed(&prng, 5);
    while (end < RECORDS - 100) {
        for (uint64_t count = prng_below(&prng, 3) == 0 ? prng_below(&prng, 100) : 0; count > 0; count--)
            written_ms[end++] = now_ms += 1 + (int64_t)prng_below(&prng, 100);
        offset_times_add(&times, end, now_ms += (int64_t)prng_below(&prng, MINUTE_MS));
        int64_t offset = end - 1 - (int64_t)prng_below(&prng, 300);
        if (offset < 0)
            continue;
        struct offset_age age = offset_times_age(&times, offset, now_ms);
        int64_t true_ms = now_ms - written_ms[offset], error_ms = llabs(age.ms - true_ms);
        if (age.is_certain)
            assert_true(error_ms <= 75000 || error_ms <= true_ms / 4);
        else
            offset_times_pin(&times, offset, written_ms[offset]);
        certain_count += age.is_certain;
    }
    assert_true(certain_count > 100);
}

static void a_truncated_log_loses_its_later_samples(void **state)
{
    struct offset_times times = {0};
    offset_times_add(&times, 10, 1000);
    offset_times_add(&times, 90, 2000);
    offset_times_add(&times, 20, 3000);
    assert_int_equal(offset_times_age(&times, 50, 3000).ms, 0);
    assert_int_equal(offset_times_age(&times, 15, 3000).ms, 1000);
}

static void steady_growth_predicts_when_the_space_ends(void **state)
{
    struct space_trend trend = {0};
    for (int64_t minute = 0; minute < 200; minute++) {
        space_trend_add(&trend, 1000000 - minute * 600);
        assert_int_equal(space_trend_full_seconds(&trend, 36000), minute + 1 < SPACE_TREND_LEAST ? -1 : 3600);
    }
    assert_int_equal(space_trend_full_seconds(&trend, 0), 0);
}

static void one_large_allocation_predicts_nothing(void **state)
{
    for (int step = 1; step < 70; step++) {
        struct space_trend trend = {0};
        for (int minute = 0; minute < 140; minute++) {
            space_trend_add(&trend, minute < step ? 900000 : 100000);
            assert_int_equal(space_trend_full_seconds(&trend, 100000), -1);
        }
    }
}

static void space_that_retention_frees_again_is_not_running_out(void **state)
{
    for (int period = 2; period <= 45; period++) {
        struct space_trend trend = {0};
        for (int minute = 0; minute < 200; minute++) {
            space_trend_add(&trend, 1000000 - minute % period * 1000);
            if (minute >= SPACE_TREND_CAPACITY)
                assert_int_equal(space_trend_full_seconds(&trend, 900000), -1);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wait_that_the_client_asked_for_is_not_slowness),
        cmocka_unit_test(the_log_keeps_the_slowest_requests_until_they_expire),
        cmocka_unit_test(at_a_steady_rate_every_age_is_exact),
        cmocka_unit_test(a_record_after_a_quiet_day_is_not_a_day_old),
        cmocka_unit_test(an_offset_before_the_first_sample_needs_its_timestamp),
        cmocka_unit_test(an_age_that_is_called_certain_is_close_to_the_truth),
        cmocka_unit_test(a_truncated_log_loses_its_later_samples),
        cmocka_unit_test(steady_growth_predicts_when_the_space_ends),
        cmocka_unit_test(one_large_allocation_predicts_nothing),
        cmocka_unit_test(space_that_retention_frees_again_is_not_running_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
