#include "core/partition/throttle.h"
#include "tests/support/test.h"

#define SECOND ((int64_t)1000000000)

static void bytes_pass_at_the_rate(void **state)
{
    struct throttle_rate shared = {0};
    struct throttle throttle = {.shared = &shared};
    int64_t now_ns = 5 * SECOND, passed = 0;
    while (now_ns < 25 * SECOND) {
        int64_t wait_ns = throttle_wait_ns(&throttle, 1000, now_ns);
        if (wait_ns == 0) {
            throttle_count(&throttle, 1000, now_ns, 700, true);
            passed += 700;
        }
        now_ns += wait_ns;
    }
    assert_in_range(passed, 20000, 22000);
}

static void one_that_was_idle_has_no_more_than_a_second(void **state)
{
    struct throttle_rate shared = {0};
    struct throttle throttle = {.shared = &shared};
    assert_int_equal(throttle_wait_ns(&throttle, 1000, SECOND), 0);
    assert_int_equal(throttle_wait_ns(&throttle, 1000, 1000 * SECOND), 0);
    throttle_count(&throttle, 1000, 1000 * SECOND, 1500, true);
    assert_in_range(throttle_wait_ns(&throttle, 1000, 1000 * SECOND), SECOND / 2, SECOND / 2 + 10);
    assert_int_equal(throttle_wait_ns(&throttle, 1000000, 1000 * SECOND), 0); /* another rate */
}

/* An hour above the rate, all in sync; then one falls behind. */
static void what_replicas_in_sync_take_is_not_owed_by_others(void **state)
{
    struct throttle_rate shared = {0};
    struct throttle throttle = {.shared = &shared};
    int64_t now_ns = SECOND;
    for (int i = 0; i < 3600; i++, now_ns += SECOND) {
        assert_in_range(throttle_wait_ns(&throttle, 1000, now_ns), 0, SECOND);
        throttle_count(&throttle, 1000, now_ns, 50000, false);
    }
    assert_int_equal(throttle_wait_ns(&throttle, 1000, now_ns + 2 * SECOND), 0);
    throttle_count(&throttle, 1000, now_ns + 2 * SECOND, 50000, true);
    throttle_count(&throttle, 1000, now_ns + 2 * SECOND, 50000, false); /* nor is what others owe forgotten */
    assert_int_equal(throttle_wait_ns(&throttle, 1000, now_ns + 42 * SECOND), SECOND);
}

static bool is_named(const char *list, int32_t partition, int32_t broker)
{
    const struct config_setting setting = {.name = "leader.replication.throttled.replicas", .value = list};
    const struct image_topic topic = {.overrides = &setting, .override_count = 1};
    assert_false(throttle_lists_replica(&topic, "follower.replication.throttled.replicas", partition, broker));
    return throttle_lists_replica(&topic, setting.name, partition, broker);
}

static void a_topic_names_replicas_by_partition_and_broker(void **state)
{
    assert_true(is_named("*", 3, 1));
    assert_true(is_named("0:1, 3:1,3:2", 3, 2));
    assert_true(is_named("0:1, 3:1,3:2", 3, 1));
    assert_false(is_named("0:1, 3:1,3:2", 0, 2));
    assert_false(is_named("13:1", 3, 1));
    assert_false(is_named("3:11", 3, 1));
    assert_false(is_named("", 0, 0));
}

enum { SHARDS = 52, RATE = 1000000, PIECE_BYTES = 100000, SECONDS = 100 };

/* The first busy_count shards copy as fast as they may, and the last one serves in-sync replicas at in_sync_rate. */
static int64_t copy_on_shards(int busy_count, int64_t in_sync_rate, int64_t passed[SHARDS])
{
    struct throttle_rate shared = {0};
    struct throttle throttles[SHARDS];
    int64_t sum = 0;
    for (int i = 0; i < SHARDS; i++)
        throttles[i] = (struct throttle){.shared = &shared};
    for (int64_t now_ns = SECOND; now_ns < (1 + SECONDS) * SECOND; now_ns += SECOND / 100) {
        throttle_count(&throttles[SHARDS - 1], RATE, now_ns, (uint64_t)in_sync_rate / 100, false);
        for (int i = 0; i < busy_count; i++) {
            if (throttle_wait_ns(&throttles[i], RATE, now_ns) > 0)
                continue;
            throttle_count(&throttles[i], RATE, now_ns, PIECE_BYTES, true);
            passed[i] += PIECE_BYTES;
            sum += PIECE_BYTES;
        }
    }
    return sum / SECONDS;
}

static void one_shard_gets_the_whole_rate_and_many_get_equal_parts(void **state)
{
    int64_t alone[SHARDS] = {0}, together[SHARDS] = {0};
    assert_in_range(copy_on_shards(1, 0, alone), RATE, RATE * 102 / 100);
    assert_in_range(copy_on_shards(SHARDS, 0, together), RATE, RATE * 107 / 100);
    for (int i = 1; i < SHARDS; i++)
        assert_in_range(together[i], together[0] - 2 * PIECE_BYTES, together[0] + 2 * PIECE_BYTES);
}

static void in_sync_replicas_on_another_shard_count_against_the_rate(void **state)
{
    int64_t passed[SHARDS] = {0};
    assert_in_range(copy_on_shards(20, RATE / 2, passed), RATE * 48 / 100, RATE * 55 / 100);
    assert_in_range(copy_on_shards(20, RATE * 2, passed), 0, RATE / 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_pass_at_the_rate),
        cmocka_unit_test(one_that_was_idle_has_no_more_than_a_second),
        cmocka_unit_test(what_replicas_in_sync_take_is_not_owed_by_others),
        cmocka_unit_test(one_shard_gets_the_whole_rate_and_many_get_equal_parts),
        cmocka_unit_test(in_sync_replicas_on_another_shard_count_against_the_rate),
        cmocka_unit_test(a_topic_names_replicas_by_partition_and_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
