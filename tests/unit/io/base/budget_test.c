/* Goal: accounts never use more than their budget, and the number of accounts does not lower what one of them gets. */
#include "io/base/budget.h"

#include "io/base/prng.h"
#include "tests/support/test.h"

#include <pthread.h>

enum { ACCOUNTS = 129, TOTAL = 100 << 20, THREADS = 4 };

static struct budget budget;
static struct budget_account accounts[ACCOUNTS];

static void open_accounts(int count)
{
    budget_init(&budget, TOTAL, count);
    for (int i = 0; i < count; i++)
        budget_account_open(&accounts[i], &budget, 0);
}

static void take_or_give(struct budget_account *account, struct prng *prng, uint64_t most)
{
    if (prng_below(prng, 2) == 0) {
        budget_give(account, (int64_t)prng_below(prng, (uint64_t)account->used + 1));
        return;
    }
    bool is_taken = budget_take(account, (int64_t)prng_below(prng, most));
    MAYBE(is_taken);
}

static int64_t check_sums(int count)
{
    int64_t drawn = 0, used = 0;
    for (int i = 0; i < count; i++) {
        assert_true(accounts[i].used <= accounts[i].drawn);
        drawn += accounts[i].drawn;
        used += accounts[i].used;
    }
    assert_true(budget_free(&budget) >= 0);
    assert_int_equal(drawn + budget_free(&budget), TOTAL);
    return used;
}

static void one_account_gets_all_but_an_eighth_of_what_the_others_do_not_use(void **state)
{
    for (int count = 1; count <= ACCOUNTS; count += 16) {
        struct prng prng;
        prng_seed(&prng, (uint64_t)count);
        open_accounts(count);
        for (int step = 0; step < 5000; step++) {
            take_or_give(&accounts[prng_below(&prng, (uint64_t)count)], &prng, 4 * (uint64_t)TOTAL / (uint64_t)count);
            assert_true(budget_available(&accounts[0]) >= TOTAL - TOTAL / 8 - check_sums(count));
        }
        assert_false(budget_take(&accounts[0], budget_available(&accounts[0]) + 1));
        assert_true(budget_take(&accounts[0], budget_available(&accounts[0])));
    }
}

static void steady_use_does_not_touch_the_shared_counter(void **state)
{
    open_accounts(52);
    assert_true(budget_take(&accounts[0], 1000));
    int64_t free = budget_free(&budget);
    for (int64_t amount = 1; amount < 100000; amount += 997) {
        assert_true(budget_take(&accounts[0], amount));
        assert_int_equal(budget_free(&budget), free);
        budget_give(&accounts[0], amount);
        assert_int_equal(budget_free(&budget), free);
    }
}

static void a_reserve_is_out_of_reach_of_other_accounts(void **state)
{
    open_accounts(2);
    budget_account_open(&accounts[1], &budget, TOTAL / 4);
    assert_true(budget_take(&accounts[1], TOTAL / 2));
    budget_give(&accounts[1], TOTAL / 2);
    assert_int_equal(budget_available(&accounts[0]), TOTAL - TOTAL / 4);
    assert_true(budget_take(&accounts[0], TOTAL - TOTAL / 4));
    assert_true(budget_take(&accounts[1], TOTAL / 4));
}

static void an_overdraft_or_a_lower_total_is_paid_back_before_others_get_more(void **state)
{
    open_accounts(2);
    assert_false(budget_overdraw(&accounts[0], TOTAL + 11, 10));
    assert_true(budget_overdraw(&accounts[0], TOTAL + 10, 10));
    assert_false(budget_take(&accounts[1], 1));
    budget_resize(&budget, TOTAL / 2);
    budget_give(&accounts[0], TOTAL / 2);
    assert_false(budget_take(&accounts[1], 1));
    budget_give(&accounts[0], TOTAL / 4);
    assert_true(budget_take(&accounts[1], TOTAL / 8));
}

static void *use_account(void *account)
{
    struct prng prng;
    prng_seed(&prng, (uint64_t)((struct budget_account *)account - accounts));
    for (int step = 0; step < 100000; step++)
        take_or_give(account, &prng, TOTAL / 2);
    return NULL;
}

static void threads_that_draw_at_the_same_time_lose_nothing(void **state)
{
    pthread_t threads[THREADS];
    open_accounts(THREADS);
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, use_account, &accounts[i]), 0);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    assert_true(check_sums(THREADS) <= TOTAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_account_gets_all_but_an_eighth_of_what_the_others_do_not_use),
        cmocka_unit_test(steady_use_does_not_touch_the_shared_counter),
        cmocka_unit_test(a_reserve_is_out_of_reach_of_other_accounts),
        cmocka_unit_test(an_overdraft_or_a_lower_total_is_paid_back_before_others_get_more),
        cmocka_unit_test(threads_that_draw_at_the_same_time_lose_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
