/* Goal: a partition that does not advance is found, and a consumer that only commits rarely raises no alarm. */
#include "net/tools/cli/group/lag_trend.h"

#include "io/base/prng.h"
#include "tests/support/test.h"

enum { PARTITION_COUNT = 3 };

struct reader {
    int64_t backlog, produced_rate, consumed_rate; /* rates are in records per second */
    int64_t commit_ms, phase_ms;
    int64_t stops_ms; /* 0: never */
};

struct watch {
    struct reader readers[PARTITION_COUNT];
    struct lag_trend_partition partitions[2][PARTITION_COUNT];
    struct lag_trend trends[2];
    int count;
};

static const struct lag_trend *sample(struct watch *watch, int64_t now_ms)
{
    int at = watch->count++ % 2;
    for (int32_t i = 0; i < PARTITION_COUNT; i++) {
        const struct reader *reader = &watch->readers[i];
        int64_t ms = reader->stops_ms > 0 ? MIN(now_ms, reader->stops_ms) : now_ms;
        int64_t committed_ms = MAX(ms - (ms + reader->phase_ms) % reader->commit_ms, 0);
        int64_t offset = MIN(reader->consumed_rate * committed_ms / 1000,
                             reader->backlog + reader->produced_rate * committed_ms / 1000);
        int64_t end = reader->backlog + reader->produced_rate * now_ms / 1000;
        watch->partitions[at][i] = (struct lag_trend_partition){.index = i, .offset = offset, .lag = end - offset};
    }
    watch->trends[at] =
        (struct lag_trend){.time_ms = now_ms, .partitions = watch->partitions[at], .partition_count = PARTITION_COUNT};
    lag_trend_update(&watch->trends[at], watch->count > 1 ? &watch->trends[1 - at] : NULL);
    return &watch->trends[at];
}

static void a_stalled_partition_is_named_and_no_time_is_estimated(void **state)
{
    struct watch watch = {.readers = {{100000, 5, 50, 5000}, {100, 5, 0, 5000}, {0, 5, 50, 5000}}};
    for (int64_t ms = 0; ms < 300000; ms += 6000) {
        const struct lag_trend *trend = sample(&watch, ms);
        assert_true(trend->catch_up_seconds < 0);
        assert_int_equal(trend->stalled_count, ms >= 18000);
        assert_int_equal(trend->partitions[1].is_stalled, ms >= 18000);
        assert_int_equal(trend->partitions[1].waited_ms, ms);
    }
}

static void a_partition_is_stuck_beside_others_that_keep_up(void **state)
{
    struct watch watch = {.readers = {{0, 1, 50, 5000}, {100, 5, 0, 5000}, {0, 500, 5000, 5000}}};
    for (int64_t ms = 0; ms < 300000; ms += 3000)
        assert_int_equal(sample(&watch, ms)->stuck_count, ms >= 15000);
}

static void another_members_backlog_excuses_no_partition(void **state)
{
    struct watch watch = {.readers = {{100000, 5, 50, 5000}, {100, 5, 0, 5000}, {0, 0, 0, 5000}}};
    for (int64_t ms = 0; ms < 30000; ms += 5000)
        sample(&watch, ms);
    struct lag_trend *trend = &watch.trends[(watch.count - 1) % 2];
    trend->partitions[1].member = 7;
    assert_true(trend->partitions[0].has_backlog);
    lag_trend_excuse(trend, 8);
    assert_int_equal(trend->stuck_count, 1);
    lag_trend_excuse(trend, 7);
    assert_int_equal(trend->stuck_count, 0);
}

/* The Java consumer returns all that it has fetched of one partition before any record of the next. */
static void a_consumer_that_reads_one_backlog_after_the_other_is_not_stuck(void **state)
{
    enum { COMMIT_MS = 5000 };
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct prng prng;
        struct lag_trend_partition partitions[2][PARTITION_COUNT];
        struct lag_trend trends[2];
        int64_t offsets[PARTITION_COUNT] = {0}, committed[PARTITION_COUNT] = {0};
        prng_seed(&prng, seed);
        int64_t rate = prng_between(&prng, 1, 200), fetched = prng_between(&prng, 100, 30000),
                end = 4 * fetched + 100 * rate;
        int64_t interval_ms = 1000 * prng_between(&prng, 1, 10), count = 0;
        for (int64_t ms = 0, read = 0; ms < 600000 && read < 9 * fetched; ms += 1000) {
            for (int64_t i = 0; i < rate; i++, read++)
                offsets[read / fetched % PARTITION_COUNT]++;
            if (ms % COMMIT_MS == 0)
                memcpy(committed, offsets, sizeof offsets);
            if (ms % interval_ms != 0)
                continue;
            int at = (int)(count++ % 2);
            for (int32_t i = 0; i < PARTITION_COUNT; i++)
                partitions[at][i] = (struct lag_trend_partition){i, committed[i], .lag = end - committed[i]};
            trends[at] = (struct lag_trend){ms, partitions[at], .partition_count = PARTITION_COUNT};
            lag_trend_update(&trends[at], count > 1 ? &trends[1 - at] : NULL);
            for (int i = 0; i < PARTITION_COUNT; i++)
                if (partitions[at][i].has_backlog)
                    lag_trend_excuse(&trends[at], partitions[at][i].member);
            assert_int_equal(trends[at].stuck_count, 0);
        }
    }
}

static void the_estimate_ends_when_a_partition_stops_and_returns_with_it(void **state)
{
    struct watch watch = {.readers = {{100000, 5, 50, 5000}, {100000, 5, 50, 5000, 0, 30000}, {0, 0, 0, 5000}}};
    for (int64_t ms = 0; ms <= 60000; ms += 5000)
        assert_int_equal(sample(&watch, ms)->catch_up_seconds > 0, ms > 0 && ms < 40000);
    watch.readers[1].stops_ms = 0;
    const struct lag_trend *trend = sample(&watch, 65000);
    assert_int_equal(trend->stalled_count, 0);
    assert_true(trend->catch_up_seconds > 0);
}

static void a_group_that_commits_nowhere_is_stuck_after_a_longer_time(void **state)
{
    struct watch watch = {.readers = {{2, 0, 0, 5000}, {0, 0, 0, 5000}, {1, 0, 0, 5000}}};
    for (int64_t ms = 0; ms < 300000; ms += 5000)
        assert_int_equal(sample(&watch, ms)->stuck_count, ms >= LAG_TREND_ALONE_MS);
}

static void a_lag_of_one_behind_a_marker_is_not_stuck(void **state)
{
    struct watch watch = {.readers = {{100000, 5, 50, 1000}, {1, 0, 0, 1000}, {0, 0, 0, 1000}}};
    for (int64_t ms = 0; ms < 300000; ms += 1000) {
        const struct lag_trend *trend = sample(&watch, ms);
        assert_int_equal(trend->stalled_count, 0);
        assert_int_equal(trend->catch_up_seconds > 0, ms > 0);
    }
}

static void healthy_consumers_raise_no_alarm_at_any_interval(void **state)
{
    static const int64_t commits_ms[] = {100, 5000, 30000, 60000};
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct prng prng;
        struct watch watch = {0};
        prng_seed(&prng, seed);
        int64_t commit_ms = commits_ms[seed % COUNT_OF(commits_ms)];
        int64_t interval_ms = 50 + (int64_t)prng_below(&prng, seed % 3 == 0 ? 90000 : 5000);
        for (int i = 0; i < PARTITION_COUNT; i++)
            watch.readers[i] = (struct reader){(int64_t)prng_below(&prng, 10000),
                                               (int64_t)prng_below(&prng, 20),
                                               30,
                                               commit_ms,
                                               (int64_t)prng_below(&prng, (uint64_t)commit_ms),
                                               0};
        if (commit_ms == 5000) /* beside a consumer that commits after each poll */
            watch.readers[0].commit_ms = 100;
        for (int64_t ms = 0; ms < 400000; ms += interval_ms)
            assert_int_equal(sample(&watch, ms)->stalled_count, 0);
    }
}

static void the_rates_do_not_follow_the_rhythm_of_the_commits(void **state)
{
    static const int64_t intervals_ms[] = {200, 6000, 47000};
    for (size_t i = 0; i < COUNT_OF(intervals_ms); i++) {
        struct watch watch = {.readers = {{0, 10, 10, 5000}, {0, 10, 10, 5000}, {0, 10, 10, 5000}}};
        for (int64_t ms = 0; ms < 600000; ms += intervals_ms[i]) {
            const struct lag_trend *trend = sample(&watch, ms);
            assert_true(ms < 60000 || (trend->consumed_rate > 27 && trend->consumed_rate < 33));
        }
    }
}

static void the_rates_begin_again_after_a_reset(void **state)
{
    struct watch watch = {.readers = {{100000, 0, 50, 1000}, {0, 0, 0, 1000}, {0, 0, 0, 1000}}};
    assert_false(sample(&watch, 0)->has_rates);
    assert_true(sample(&watch, 10000)->has_rates);
    watch.readers[0].consumed_rate = 10;
    assert_false(sample(&watch, 20000)->has_rates);
    assert_int_equal((int)sample(&watch, 30000)->consumed_rate, 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stalled_partition_is_named_and_no_time_is_estimated),
        cmocka_unit_test(a_partition_is_stuck_beside_others_that_keep_up),
        cmocka_unit_test(another_members_backlog_excuses_no_partition),
        cmocka_unit_test(a_consumer_that_reads_one_backlog_after_the_other_is_not_stuck),
        cmocka_unit_test(the_estimate_ends_when_a_partition_stops_and_returns_with_it),
        cmocka_unit_test(a_group_that_commits_nowhere_is_stuck_after_a_longer_time),
        cmocka_unit_test(a_lag_of_one_behind_a_marker_is_not_stuck),
        cmocka_unit_test(healthy_consumers_raise_no_alarm_at_any_interval),
        cmocka_unit_test(the_rates_do_not_follow_the_rhythm_of_the_commits),
        cmocka_unit_test(the_rates_begin_again_after_a_reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
