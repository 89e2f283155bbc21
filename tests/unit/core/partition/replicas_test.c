/* Goal: a leader's rules of Kafka 4.3.1 for high watermark and ISR, each by hand. Replicas are 1 (the leader), 2 and 3;
 * times are in milliseconds, replica.lag.time.max.ms is 30000. */
#include "core/partition/leader/replicas.h"
#include "tests/support/marks.h"
#include "tests/support/page_table.h"
#include "tests/support/test.h"

#include <stdio.h>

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
        replica_set_eligible(&replicas->items[i], true);
    return 0;
}

static int64_t fetched(int32_t id, int64_t offset, int64_t now)
{
    leader.now_ns = now;
    replicas_fetched(replicas, replicas_find(replicas, id), offset, 0, 7, &leader);
    replicas_check(replicas);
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
    assert_int_equal(fetched(2, 120, 2), 100);               /* 3 is caught up by time */
    replica_set_eligible(replicas_find(replicas, 3), false); /* fenced */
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
    replica_set_eligible(replicas_find(replicas, 2), false);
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
    replica_set_eligible(replicas_find(replicas, 3), false);
    assert_false(replicas_open_change(replicas, &leader, false));
    replica_set_eligible(replicas_find(replicas, 3), true);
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
    replica_set_eligible(replicas_find(replicas, 3), false);
    assert_int_equal(replicas_lowest_start(replicas, 30), 30);
    replicas_fetched(replicas, replicas_find(replicas, 2), 100, 10, 7, &leader);
    replica_set_eligible(replicas_find(replicas, 2), false); /* it is in sync all the same */
    assert_int_equal(replicas_lowest_start(replicas, 30), 10);
}

static void a_returning_follower_holds_the_watermark_only_after_it_has_caught_up_once(void **state)
{
    replicas_take_isr(replicas, ids, 3);
    fetched(3, 100, 1);
    replicas_take_isr(replicas, ids, 2);
    written(5000);
    assert_int_equal(fetched(2, 5000, 1000), 5000);
    fetched(3, 100, 2000); /* the end at its previous fetch, which was before it left */
    written(5100);
    fetched(3, 4000, 2300);
    assert_int_equal(fetched(2, 5100, 2300), 5100);
    written(5200);
    fetched(2, 5200, 2500);
    fetched(3, 5100, 2600);
    written(5300);
    assert_int_equal(fetched(2, 5300, 2700), 5200); /* however long its round trip is */
    fetched(3, 5200, 9000);
    assert_true(replicas_open_change(replicas, &leader, false));
}

static void a_follower_that_restarts_outside_the_isr_has_to_catch_up_again(void **state)
{
    fetched(3, 100, 1);
    written(5000);
    replicas_fetched(replicas, replicas_find(replicas, 3), 100, 0, 8, &leader);
    assert_int_equal(fetched(2, 5000, 2), 5000);
}

static void a_proposal_names_the_process_that_has_caught_up(void **state)
{
    struct replica *follower = replicas_find(replicas, 3);
    marks_reset();
    fetched(2, 100, 1);
    fetched(3, 100, 1);
    assert_true(replicas_open_change(replicas, &leader, false));
    replicas_fetched(replicas, follower, 10, 0, 8, &leader);
    assert_int_equal(replica_proposed_epoch(follower), 7);
    assert_mark_reached(follower_restarts_while_it_joins);
    replicas_drop_change(replicas);
    replicas_fetched(replicas, follower, 100, 0, 8, &leader);
    assert_true(replicas_open_change(replicas, &leader, false));
    assert_int_equal(replica_proposed_epoch(follower), 8);
}

static void a_follower_that_stays_a_few_fetches_behind_does_not_lag_and_one_that_falls_back_does(void **state)
{
    int64_t now = 0;
    written(1000);
    for (; now < 3 * leader.lag_ns; now += 250) {
        written(leader.end_offset + 100);
        fetched(2, leader.end_offset - 1000, now);
        assert_false(replicas_open_change(replicas, &leader, true));
    }
    for (; now < 4 * leader.lag_ns; now += 250)
        fetched(2, replicas_find(replicas, 2)->end_offset + 1, now);
    assert_true(replicas_open_change(replicas, &leader, true));
}

static void a_silent_follower_of_a_quiet_log_leaves_if_a_leadership_check_waits_for_it(void **state)
{
    fetched(2, 100, 1);
    replicas->last_check++;
    leader.now_ns = 30001;
    assert_false(replicas_open_change(replicas, &leader, true));
    leader.now_ns = 30002;
    assert_true(replicas_open_change(replicas, &leader, true));
}

static void print_states(FILE *out)
{
    static const char *const names[] = {
#define STATE(name, what) #name,
#define EVENT(name, what)
#define MOVE(from, event, to)
#include "core/partition/leader/replica_states.def"
#undef STATE
    };
    static const char *const meanings[] = {
#define STATE(name, what) what,
#include "core/partition/leader/replica_states.def"
#undef STATE
#undef EVENT
    };
    static const char *const events[] = {
#define STATE(name, what)
#define EVENT(name, what) what,
#include "core/partition/leader/replica_states.def"
    };
    fputs("| state | meaning | next state |\n|---|---|---|\n", out);
    for (enum replica_state state = 0; state < REPLICA_STATE_COUNT; state++) {
        const char *separator = "";
        fprintf(out, "| %s | %s | ", names[state], meanings[state]);
        for (enum replica_event event = 0; event < REPLICA_EVENT_COUNT; event++) {
            struct replica replica = {.state = state};
            if (!replica_move(&replica, event))
                continue;
            fprintf(out, "%s%s if %s.", separator, names[replica.state], events[event]);
            separator = "<br>";
        }
        fputs(" |\n", out);
    }
}

static void the_table_in_the_manual_is_that_of_the_code(void **state)
{
    assert_table_in_page("docs/decisions/followers.md", "| state |", print_states);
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
        RULE(a_returning_follower_holds_the_watermark_only_after_it_has_caught_up_once),
        RULE(a_follower_that_restarts_outside_the_isr_has_to_catch_up_again),
        RULE(a_proposal_names_the_process_that_has_caught_up),
        RULE(a_follower_that_stays_a_few_fetches_behind_does_not_lag_and_one_that_falls_back_does),
        RULE(a_silent_follower_of_a_quiet_log_leaves_if_a_leadership_check_waits_for_it),
        RULE(the_table_in_the_manual_is_that_of_the_code),
        RULE(a_new_epoch_forgets_positions),
        RULE(other_replicas_leave_positions_as_they_are),
        RULE(deleted_records_are_gone_when_all_have_moved_their_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
