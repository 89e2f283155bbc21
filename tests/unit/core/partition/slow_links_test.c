/* Goal: producers are paced only for a link that was full, and at half of all that it carried. */
#include "core/partition/leader/slow_links.h"
#include "io/base/duration.h"
#include "tests/support/test.h"

enum { FOLLOWER = 3, BYTES = 1000000 };

static struct slow_links links;
static int64_t now_ns;

static void deliver_for_a_second(void)
{
    now_ns += NS_PER_SECOND;
    slow_links_note(&links, FOLLOWER, now_ns);
    slow_links_note_delivery(&links, FOLLOWER, BYTES, now_ns - NS_PER_SECOND, now_ns);
}

static int set_up(void **state)
{
    memset(&links, 0, sizeof links);
    now_ns = NS_PER_SECOND;
    deliver_for_a_second();
    return 0;
}

static void producers_share_half_of_the_slow_and_the_quick_responses(void **state)
{
    slow_links_note_quick(&links, FOLLOWER, 2 * BYTES, now_ns);
    deliver_for_a_second();
    assert_true(slow_links_was_full(&links, FOLLOWER, now_ns));
    assert_false(slow_links_was_full(&links, FOLLOWER + 1, now_ns));
    for (int i = 1; i <= 20; i++)
        assert_int_equal(slow_links_pace(&links, FOLLOWER, BYTES, now_ns), now_ns + MIN(i, 15) * NS_PER_SECOND);
}

static void a_link_with_pauses_is_not_full(void **state)
{
    now_ns += NS_PER_SECOND;
    deliver_for_a_second();
    assert_false(slow_links_was_full(&links, FOLLOWER, now_ns));
}

static void a_link_that_has_become_quick_is_measured_again(void **state)
{
    deliver_for_a_second();
    now_ns += 2 * NS_PER_SECOND;
    slow_links_note_quick(&links, FOLLOWER, BYTES, now_ns);
    slow_links_note(&links, FOLLOWER, now_ns);
    assert_false(slow_links_was_full(&links, FOLLOWER, now_ns));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(producers_share_half_of_the_slow_and_the_quick_responses, set_up),
        cmocka_unit_test_setup(a_link_with_pauses_is_not_full, set_up),
        cmocka_unit_test_setup(a_link_that_has_become_quick_is_measured_again, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
