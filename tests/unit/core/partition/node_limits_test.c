/* Goal: a shard that works alone gets a whole limit, several share it, and none waits forever. */
#include "core/partition/node_limits.h"
#include "tests/support/test.h"

#define SECOND INT64_C(1000000000)

enum { SHARDS = 52, TOTAL = 100 };

static struct node_limits limits;

static struct cleaner_queue *open_queue(void)
{
    node_limits_init(&limits, SHARDS, 0, 0);
    return &limits.cleaners;
}

static void cleaners_whose_maps_fit_run_together(void **state)
{
    struct cleaner_queue *queue = open_queue();
    for (int shard = 0; shard < SHARDS; shard++)
        assert_int_equal(cleaner_queue_enter(queue, shard, 2, TOTAL, SECOND), shard < TOTAL / 2);
    assert_int_equal(cleaner_queue_running_count(queue, SECOND), TOTAL / 2);
}

static void small_maps_do_not_overtake_a_large_one(void **state)
{
    struct cleaner_queue *queue = open_queue();
    assert_true(cleaner_queue_enter(queue, 0, 1, TOTAL, 1 * SECOND));
    assert_false(cleaner_queue_enter(queue, 51, TOTAL, TOTAL, 2 * SECOND));
    assert_false(cleaner_queue_enter(queue, 1, 1, TOTAL, 3 * SECOND));
    cleaner_queue_leave(queue, 0);
    assert_false(cleaner_queue_enter(queue, 0, 1, TOTAL, 4 * SECOND));
    assert_true(cleaner_queue_must_wait(queue, 1, TOTAL, 5 * SECOND));
    assert_false(cleaner_queue_must_wait(queue, 51, TOTAL / 2, 5 * SECOND)); /* even if the setting is lowered */
    assert_true(cleaner_queue_enter(queue, 51, TOTAL, TOTAL, 5 * SECOND));
    cleaner_queue_leave(queue, 51);
    assert_true(cleaner_queue_enter(queue, 0, 1, TOTAL, 6 * SECOND));
    assert_true(cleaner_queue_enter(queue, 1, 1, TOTAL, 6 * SECOND));
}

static void a_cleaner_on_a_hung_drive_delays_the_others_for_a_minute(void **state)
{
    struct cleaner_queue *queue = open_queue();
    assert_true(cleaner_queue_enter(queue, 0, TOTAL, TOTAL, SECOND));
    cleaner_queue_renew(queue, 0, 100 * SECOND);
    assert_false(cleaner_queue_enter(queue, 1, TOTAL, TOTAL, 159 * SECOND));
    assert_true(cleaner_queue_enter(queue, 1, TOTAL, TOTAL, 161 * SECOND));
    assert_int_equal(cleaner_queue_running_count(queue, 161 * SECOND), 1);
}

static void a_fair_limit_is_divided_among_those_that_use_it(void **state)
{
    struct fair_limit limit = {0};
    struct fair_account first = {.limit = &limit}, second = {.limit = &limit};
    assert_int_equal(fair_account_limit(&first, TOTAL), TOTAL);
    fair_account_add(&first, 90);
    assert_int_equal(fair_account_limit(&second, TOTAL), 10);
    fair_account_add(&second, 10);
    assert_int_equal(fair_account_limit(&first, TOTAL), 50);
    fair_account_add(&first, -40);
    assert_int_equal(fair_account_limit(&second, TOTAL), 50);
    fair_account_add(&first, -50);
    assert_int_equal(fair_account_share(&second, TOTAL), 50);
    assert_int_equal(fair_account_limit(&second, TOTAL), TOTAL);
}

static void an_idle_account_has_no_share_and_leaves_half_to_the_active_ones(void **state)
{
    struct fair_limit limit = {0};
    struct fair_account idle = {.limit = &limit}, active = {.limit = &limit};
    fair_account_add(&idle, 90);
    fair_account_set_idle(&idle, true);
    assert_int_equal(fair_account_limit(&idle, TOTAL), TOTAL);
    fair_account_add(&active, 10);
    assert_int_equal(fair_account_limit(&idle, TOTAL), 40);
    fair_account_add(&idle, -60);
    assert_int_equal(fair_account_limit(&active, TOTAL), 70);
    fair_account_set_idle(&idle, false);
    assert_int_equal(fair_account_limit(&active, TOTAL), 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cleaners_whose_maps_fit_run_together),
        cmocka_unit_test(small_maps_do_not_overtake_a_large_one),
        cmocka_unit_test(a_cleaner_on_a_hung_drive_delays_the_others_for_a_minute),
        cmocka_unit_test(a_fair_limit_is_divided_among_those_that_use_it),
        cmocka_unit_test(an_idle_account_has_no_share_and_leaves_half_to_the_active_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
