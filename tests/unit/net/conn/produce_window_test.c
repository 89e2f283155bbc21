/* Goal: a connection's requests overlap as far as the replicas keep up with them. */
#include "io/base/duration.h"
#include "net/conn/produce_window.h"
#include "tests/support/test.h"

enum { REQUEST_BYTES = 1000000 };

static struct produce_window window;
static int64_t now_ns;

/* Starts as many requests as it may, completes them after that time, and returns their number. */
static int round_trip(size_t bytes, int ms)
{
    int count = 0;
    int64_t begun_ns = now_ns;
    while (produce_window_take(&window, bytes, now_ns))
        count++;
    assert_true(window.is_full);
    now_ns += ms * NS_PER_MS;
    for (int i = 0; i < count; i++)
        produce_window_complete(&window, bytes, begun_ns, now_ns);
    assert_false(window.is_full);
    return count;
}

static int set_up(void **state)
{
    window = (struct produce_window){0};
    return 0;
}

static void the_window_doubles_until_responses_become_slow(void **state)
{
    for (int count = 1; count < 64; count *= 2)
        assert_int_equal(round_trip(REQUEST_BYTES, 1), count);
    assert_int_equal(round_trip(REQUEST_BYTES, PRODUCE_WINDOW_MS + 1), 64);
    assert_int_equal(round_trip(REQUEST_BYTES, PRODUCE_WINDOW_MS + 1), 1);
    assert_int_equal(round_trip(REQUEST_BYTES, PRODUCE_WINDOW_MS + 1), 1);
}

static void an_idle_connection_starts_again_with_the_first_window(void **state)
{
    for (int i = 0; i < 4; i++)
        round_trip(REQUEST_BYTES, 1);
    now_ns += PRODUCE_WINDOW_MS * NS_PER_MS;
    assert_int_equal(round_trip(PRODUCE_WINDOW_FIRST_BYTES / 64, 1), 64);
}

static void a_request_that_exceeds_the_window_runs_alone(void **state)
{
    assert_int_equal(round_trip(100 * REQUEST_BYTES, 1), 1);
}

static void very_slow_requests_run_one_at_a_time_until_they_are_quick_again(void **state)
{
    enum { BYTES = PRODUCE_WINDOW_FIRST_BYTES / 64 };
    assert_int_equal(round_trip(BYTES, PRODUCE_WINDOW_SLOW_MS + 1), 64);
    assert_int_equal(round_trip(BYTES, PRODUCE_WINDOW_MS + 1), 1);
    for (int i = 0; i < 5; i++)
        assert_true(round_trip(BYTES, 1) < 64);
    assert_true(round_trip(BYTES, 1) >= 64);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_window_doubles_until_responses_become_slow, set_up),
        cmocka_unit_test_setup(an_idle_connection_starts_again_with_the_first_window, set_up),
        cmocka_unit_test_setup(a_request_that_exceeds_the_window_runs_alone, set_up),
        cmocka_unit_test_setup(very_slow_requests_run_one_at_a_time_until_they_are_quick_again, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
