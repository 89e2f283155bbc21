/* Goal: a refused batch of an unknown producer holds back its successors, within limits of time and memory. */
#include "core/producers/producer_state.h"
#include "core/wire/error.h"
#include "tests/support/test.h"

#define BATCH(id, epoch, sequence)                                                                                     \
    (&(struct batch_header){.producer_id = (id), .producer_epoch = (epoch), .base_sequence = (sequence)})

static struct producer_state producers;

static int open_state(void **state)
{
    producer_state_init(&producers, test_mem());
    return 0;
}

static int close_state(void **state)
{
    producer_state_fini(&producers);
    return 0;
}

static bool accepts(const struct batch_header *header)
{
    const struct producer_batch *duplicate;
    return producer_state_check(&producers, header, &duplicate) == KAFKA_ERROR_NONE;
}

static void a_new_epoch_replaces_the_refused_batch(void **state)
{
    producer_await_retry(&producers, BATCH(7, 0, 41));
    assert_true(accepts(BATCH(7, 1, 0)));
    producer_await_retry(&producers, BATCH(7, 1, 0));
    producer_await_retry(&producers, BATCH(7, 0, 41));
    assert_false(accepts(BATCH(7, 1, 1)));
}

static void a_refusal_lasts_until_the_second_expiry(void **state)
{
    producer_await_retry(&producers, BATCH(7, 0, 41));
    producer_state_expire(&producers, 0, 1);
    assert_false(accepts(BATCH(7, 0, 42)));
    producer_state_expire(&producers, 0, 1);
    assert_true(accepts(BATCH(7, 0, 42)));
}

static void a_retry_that_another_leader_has_appended_ends_the_refusal(void **state)
{
    producer_await_retry(&producers, BATCH(7, 0, 41));
    assert_int_equal(producer_state_replay(&producers, BATCH(7, 0, 41), 0), ERR_OK);
    producer_await_retry(&producers, BATCH(7, 0, 41));
    assert_int_equal(producer_state_expire(&producers, 1000, 1), 1);
    assert_true(accepts(BATCH(7, 0, 42)));
}

static void beyond_the_limit_only_new_producers_are_held_back(void **state)
{
    for (int64_t id = 0; id <= PRODUCER_RETRIES_MAX; id++)
        producer_await_retry(&producers, BATCH(id, 0, 41));
    assert_false(accepts(BATCH(PRODUCER_RETRIES_MAX - 1, 0, 42)));
    assert_true(accepts(BATCH(PRODUCER_RETRIES_MAX, 0, 42)));
    producer_await_retry(&producers, BATCH(1000, 0, 0));
    assert_false(accepts(BATCH(1000, 0, 1)));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_state, close_state)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_epoch_replaces_the_refused_batch),
        TEST(a_refusal_lasts_until_the_second_expiry),
        TEST(a_retry_that_another_leader_has_appended_ends_the_refusal),
        TEST(beyond_the_limit_only_new_producers_are_held_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
