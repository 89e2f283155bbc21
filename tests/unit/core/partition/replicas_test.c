/* Goal: a leader's rules of Kafka 4.3.1 for high watermark and ISR, each by hand. Replicas are 1 (the leader), 2 and 3;
 * times are in milliseconds, replica.lag.time.max.ms is 30000. */
#include "core/partition/leader/replicas.h"
#include "tests/support/test.h"

static const int32_t ids[] = {1, 2, 3, 4};
static struct {
    struct replicas replicas;
    struct replica room[4];
} memory;
static struct replicas *const replicas = &memory.replicas;
static struct replicas_leader leader;

static int set_up(void **state)
{
    memset(&memory, 0, sizeof memory);
    replicas->capacity = 4;
    leader = (struct replicas_leader){.end_offset = 100, .counted_offset = 100, .lag_ns = 30000, .min_in_sync = 1};
    replicas_lead(replicas, 1, ids, 3, ids, 2, 50, 40, 0); /* 1 and 2 are in sync */
    for (int i = 0; i < 3; i++)
        replicas->items[i].may_join = true;
    return 0;
}

static int64_t fetched(int32_t id, int64_t offset, int64_t now)
{
    leader.now_ns = now;
    replicas_fetched(replicas, replicas_find(replicas, id), offset, 0, 7, &leader);
    return replicas_high_watermark(replicas, &leader);
}

static void written(int64_t end_offset)
{
    leader.end_offset = leader.counted_offset = end_offset;
}

static void the_high_watermark_is_the_lowest_end_of_the_isr(void **state)
{
    assert_int_equal(replicas_high_watermark(replicas, &leader), 40); /* 2 has not said where it is */
    assert_int_equal(fetched(2, 60, 1), 60);
    assert_int_equal(fetched(2, 100, 2), 100);
    written(130);
    assert_int_equal(replicas_high_watermark(replicas, &leader), 100);
    assert_int_equal(fetched(2, 130, 3), 130);
}

static void it_never_falls(void **state)
{
    assert_int_equal(fetched(2, 90, 1), 90);
    assert_int_equal(fetched(2, 70, 2), 90); /* it had to begin anew */
}

static void what_the_leader_has_not_flushed_does_not_count(void **state)
{
    leader.counted_offset = 80;
    assert_int_equal(fetched(2, 100, 1), 80);
}

static void who_is_about_to_join_is_waited_for(void **state)
{
    assert_int_equal(fetched(3, 100, 1), 40);
    written(120);
    assert_int_equal(fetched(2, 120, 2), 100);    /* 3 is caught up by time */
    replicas_find(replicas, 3)->may_join = false; /* fenced */
    assert_int_equal(replicas_high_watermark(replicas, &leader), 120);
}

static void who_was_caught_up_long_ago_is_not(void **state)
{
    assert_int_equal(fetched(3, 100, 1), 40);
    written(120);
    assert_int_equal(fetched(2, 120, 40000), 120);
}

static void below_the_minimum_it_stays(void **state)
{
    leader.min_in_sync = 3;
    assert_int_equal(fetched(2, 100, 1), 40);
    leader.min_in_sync = 2;
    assert_int_equal(fetched(2, 100, 1), 100);
}

static void more_than_there_are_replicas_is_not_asked_for(void **state)
{
    leader.min_in_sync = 9;
    replicas_take_isr(replicas, ids, 3);
    fetched(3, 100, 1);
    assert_int_equal(fetched(2, 100, 1), 100);
    assert_true(replicas_may_append(replicas, 9));
}

static void caught_up_is_now_or_at_the_fetch_before(void **state)
{
    const struct replica *two = replicas_find(replicas, 2);
    fetched(2, 60, 10);
    assert_int_equal(two->caught_up_ns, 0); /* when the epoch began */
    written(110);
    fetched(2, 100, 20); /* the end at 10 */
    assert_int_equal(two->caught_up_ns, 10);
    fetched(2, 109, 30);
    assert_int_equal(two->caught_up_ns, 10);
    fetched(2, 110, 40);
    assert_int_equal(two->caught_up_ns, 40);
}

static void who_lags_too_long_leaves(void **state)
{
    leader.now_ns = 30000;
    assert_false(replicas_open_change(replicas, &leader, true));
    leader.now_ns = 30001;
    assert_true(replicas_open_change(replicas, &leader, true));
    const struct replica *wanted[4];
    assert_int_equal(replicas_proposed_isr(replicas, wanted, 4), 1);
    assert_int_equal(wanted[0]->id, 1);
    /* Until the controller has said so it counts as a member. */
    assert_int_equal(replicas_maximal_count(replicas), 2);
    assert_int_equal(replicas_high_watermark(replicas, &leader), 40);
    assert_false(replicas_open_change(replicas, &leader, true)); /* one at a time */
    replicas_take_isr(replicas, ids, 1);
    replicas_find(replicas, 2)->may_join = false;
    assert_int_equal(replicas_high_watermark(replicas, &leader), 100);
}

static void who_has_all_of_a_quiet_log_stays(void **state)
{
    fetched(2, 100, 1);
    leader.now_ns = 90000;
    assert_false(replicas_open_change(replicas, &leader, true));
}

static void who_caught_up_joins(void **state)
{
    fetched(2, 45, 1);
    fetched(3, 49, 1);
    assert_false(replicas_open_change(replicas, &leader, false)); /* >= the high watermark, below this epoch's start */
    fetched(2, 60, 2);
    fetched(3, 59, 2);
    assert_false(replicas_open_change(replicas, &leader, false));
    fetched(3, 60, 3);
    replicas_find(replicas, 3)->may_join = false;
    assert_false(replicas_open_change(replicas, &leader, false));
    replicas_find(replicas, 3)->may_join = true;
    assert_true(replicas_open_change(replicas, &leader, false));
    assert_int_equal(replicas_maximal_count(replicas), 3);
    assert_int_equal(replicas_committed_count(replicas), 2);
    /* It is a member already for who waits, and not for who begins. */
    assert_true(replicas_may_confirm(replicas, 3));
    assert_false(replicas_may_append(replicas, 3));
    leader.now_ns = 90000;
    assert_int_equal(fetched(2, 100, 90000), 60);
    replicas_drop_change(replicas); /* refused */
    assert_int_equal(replicas_high_watermark(replicas, &leader), 100);
}

/* A reassignment completes when its new replica joins, and the old leader then deletes its log. */
static void below_the_minimum_a_follower_joins_only_with_the_records_above_the_high_watermark(void **state)
{
    leader.min_in_sync = 3;
    written(5000); /* with acks=1 */
    fetched(2, 5000, 1);
    assert_int_equal(fetched(3, 100, 1), 40);
    assert_false(replicas_open_change(replicas, &leader, false));
    fetched(3, 4999, 2);
    assert_false(replicas_open_change(replicas, &leader, false));
    written(5010);
    fetched(3, 5000, 3); /* the end at its previous fetch */
    assert_true(replicas_open_change(replicas, &leader, false));
    replicas_drop_change(replicas);
    fetched(3, 5001, 30003);
    assert_false(replicas_open_change(replicas, &leader, false));
}

static void a_new_epoch_forgets_positions(void **state)
{
    fetched(2, 100, 1);
    fetched(3, 100, 1);
    replicas_lead(replicas, 1, ids, 3, ids, 2, 100, 100, 5);
    written(110);
    assert_int_equal(replicas_high_watermark(replicas, &leader), 100);
    assert_int_equal(replicas_find(replicas, 2)->caught_up_ns, 5);
    assert_int_equal(replicas_find(replicas, 3)->caught_up_ns, INT64_MIN);
}

static void other_replicas_leave_positions_as_they_are(void **state)
{
    const int32_t moved[] = {4, 2, 1};
    fetched(2, 100, 1);
    assert_true(replicas_assign(replicas, moved, 3));
    replicas_take_isr(replicas, ids, 2);
    assert_null(replicas_find(replicas, 3));
    assert_int_equal(replicas_find(replicas, 2)->end_offset, 100);
    assert_int_equal(replicas_find(replicas, 4)->end_offset, -1);
    const int32_t many[] = {1, 2, 3, 4, 5};
    assert_false(replicas_assign(replicas, many, 5));
}

static void deleted_records_are_gone_when_all_have_moved_their_start(void **state)
{
    leader.now_ns = 1;
    replicas_fetched(replicas, replicas_find(replicas, 2), 100, 30, 7, &leader);
    assert_int_equal(replicas_lowest_start(replicas, 30), -1);
    replicas_fetched(replicas, replicas_find(replicas, 3), 100, 20, 7, &leader);
    assert_int_equal(replicas_lowest_start(replicas, 30), 20);
    replicas_find(replicas, 3)->may_join = false;
    assert_int_equal(replicas_lowest_start(replicas, 30), 30);
    replicas_fetched(replicas, replicas_find(replicas, 2), 100, 10, 7, &leader);
    replicas_find(replicas, 2)->may_join = false; /* it is in sync all the same */
    assert_int_equal(replicas_lowest_start(replicas, 30), 10);
}

#define RULE(test) cmocka_unit_test_setup(test, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RULE(the_high_watermark_is_the_lowest_end_of_the_isr),
        RULE(it_never_falls),
        RULE(what_the_leader_has_not_flushed_does_not_count),
        RULE(who_is_about_to_join_is_waited_for),
        RULE(who_was_caught_up_long_ago_is_not),
        RULE(below_the_minimum_it_stays),
        RULE(more_than_there_are_replicas_is_not_asked_for),
        RULE(caught_up_is_now_or_at_the_fetch_before),
        RULE(who_lags_too_long_leaves),
        RULE(who_has_all_of_a_quiet_log_stays),
        RULE(who_caught_up_joins),
        RULE(below_the_minimum_a_follower_joins_only_with_the_records_above_the_high_watermark),
        RULE(a_new_epoch_forgets_positions),
        RULE(other_replicas_leave_positions_as_they_are),
        RULE(deleted_records_are_gone_when_all_have_moved_their_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
