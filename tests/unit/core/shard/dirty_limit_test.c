/* Goal: a busy shard may have far more dirty bytes than an equal share, and all together stay within the limit. */
#include "core/shard/internal.h"
#include "tests/support/test.h"

enum { SHARDS = 52, SHARE = 16 << 20, TOTAL = SHARDS * SHARE };

static struct node_limits limits;
static struct broker_config config;
static struct shard_data shards[SHARDS];

static void open_shards(int64_t setting)
{
    config.ringmain_dirty_bytes = setting;
    node_limits_init(&limits, SHARDS, TOTAL, 0);
    for (int i = 0; i < SHARDS; i++) {
        shards[i] = (struct shard_data){.context = {.config = &config, .limits = &limits, .data_shards = SHARDS}};
        dirty_limit_open(&shards[i]);
    }
}

static int64_t limit_with(int shard, int64_t dirty_bytes)
{
    shards[shard].budget.dirty_bytes = dirty_bytes;
    dirty_limit_adjust(&shards[shard]);
    return shards[shard].budget.limit_bytes;
}

static void a_busy_shard_draws_what_the_others_do_not_need(void **state)
{
    open_shards(-1);
    assert_true(limit_with(0, 10 * SHARE) > 20 * SHARE);
    int64_t sum = limit_with(0, TOTAL);
    assert_true(sum >= TOTAL / 2);
    for (int i = 1; i < SHARDS; i++) {
        assert_int_equal(limit_with(i, SHARE), SHARE / 2);
        sum += shards[i].budget.limit_bytes;
    }
    assert_int_equal(sum, TOTAL);
    assert_int_equal(limit_with(0, 0), SHARE / 2);
    assert_true(limit_with(1, 10 * SHARE) > 20 * SHARE);
    assert_int_equal(dirty_limit_share(&shards[1]), SHARE);
}

static void a_configured_limit_applies_to_each_shard(void **state)
{
    open_shards(1000);
    assert_int_equal(limit_with(0, 0), 1000);
    assert_int_equal(limit_with(1, SHARE), 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_shard_draws_what_the_others_do_not_need),
        cmocka_unit_test(a_configured_limit_applies_to_each_shard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
