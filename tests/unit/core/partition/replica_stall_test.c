/* Goal: a follower that holds up acks=all leaves the ISR in time, and nothing else does. Replicas are 1 (the leader), 2
 * and 3; times are in milliseconds; ringmain.replica.stall.time.max.ms is 2000. */
#include "core/partition/leader/replica_stall.h"
#include "tests/support/marks.h"
#include "tests/support/test.h"

enum { STALL_MS = 2000, CHECK_MS = STALL_MS / REPLICA_STALL_CHECKS, NEVER = -1, LONG_MS = 20000 };

static const int32_t ids[] = {1, 2, 3};
static struct {
    struct replicas replicas;
    struct replica items[3];
} memory;
static struct replicas *const replicas = &memory.replicas;
static struct replicas_leader leader;
static struct replica_target waiting;

static int64_t fetch(int32_t id, int64_t offset)
{
    replicas_fetched(replicas, replicas_find(replicas, id), offset, 0, 7, &leader);
    return replicas_high_watermark(replicas, &leader);
}

static void append(int64_t end_offset)
{
    leader.end_offset = leader.counted_offset = end_offset;
    waiting = (struct replica_target){.offset = end_offset, .since_ns = leader.now_ns};
}

static int set_up(void **state)
{
    memset(&memory, 0, sizeof memory);
    replicas->capacity = 3;
    leader = (struct replicas_leader){.lag_ns = 30000, .stall_ns = STALL_MS, .fetch_wait_ns = 500, .min_in_sync = 2};
    replicas_lead(replicas, 1, ids, 3, ids, 3, 0, 0, 0);
    for (int i = 0; i < 3; i++)
        replicas->items[i].may_join = true;
    fetch(2, 0);
    fetch(3, 0);
    append(1000);
    return 0;
}

/* The time until the ISR must shrink. `crawler` fetches one more record at each check; 0: no follower does. */
static int64_t ms_until_shrink(int32_t crawler)
{
    for (int64_t ms = CHECK_MS; ms <= LONG_MS; ms += CHECK_MS) {
        leader.now_ns += CHECK_MS;
        if (crawler != 0)
            fetch(crawler, replicas_find(replicas, crawler)->end_offset + 1);
        if (replica_stall_check(replicas, &leader, waiting) == REPLICA_STALL_SHRINK)
            return ms;
    }
    return NEVER;
}

static void shrink_to_two(void)
{
    const struct replica *members[3];
    assert_true(replicas_open_change(replicas, &leader, false));
    assert_int_equal(replicas_proposed_isr(replicas, members, 3), 2);
    assert_int_equal(members[1]->id, 2);
    replicas_take_isr(replicas, ids, 2);
}

static void a_slow_follower_leaves_and_the_watermark_stops_waiting_for_it(void **state)
{
    fetch(2, 1000);
    assert_int_equal(ms_until_shrink(0), STALL_MS);
    assert_true(replicas_high_watermark(replicas, &leader) < 1000);
    shrink_to_two();
    assert_int_equal(replicas_high_watermark(replicas, &leader), 1000);
}

static void a_follower_that_has_long_been_silent_leaves_at_the_second_check(void **state)
{
    leader.now_ns = 5000;
    append(1001);
    fetch(2, 1001);
    assert_int_equal(ms_until_shrink(0), 2 * CHECK_MS);
}

static void the_isr_never_shrinks_below_min_insync_replicas(void **state)
{
    assert_int_equal(ms_until_shrink(0), NEVER);
    fetch(2, 1000);
    leader.min_in_sync = 3;
    assert_int_equal(ms_until_shrink(0), NEVER);
}

static void followers_are_not_blamed_for_the_leaders_disk(void **state)
{
    leader.counted_offset = 0;
    fetch(2, 1000);
    assert_int_equal(ms_until_shrink(0), NEVER);
}

static void followers_that_recover_from_a_common_stall_together_stay(void **state)
{
    assert_int_equal(ms_until_shrink(0), NEVER);
    fetch(2, 1000);
    assert_int_equal(replica_stall_check(replicas, &leader, waiting), REPLICA_STALL_WAITING);
    fetch(3, 1000);
    assert_int_equal(replica_stall_check(replicas, &leader, (struct replica_target){0}), REPLICA_STALL_IDLE);
}

static void the_only_follower_stays_while_it_makes_progress(void **state)
{
    leader.min_in_sync = 1;
    assert_true(replicas_assign(replicas, ids, 2));
    assert_int_equal(ms_until_shrink(2), NEVER);
    assert_int_equal(ms_until_shrink(0), STALL_MS + 500);
}

static void a_request_that_has_timed_out_still_counts(void **state)
{
    fetch(2, 1000);
    assert_int_equal(replica_stall_check(replicas, &leader, waiting), REPLICA_STALL_WAITING);
    waiting = (struct replica_target){0};
    assert_int_equal(ms_until_shrink(0), STALL_MS);
}

static void a_silent_follower_does_not_hold_up_a_leadership_check(void **state)
{
    fetch(2, 1000);
    fetch(3, 1000);
    waiting = (struct replica_target){.check = ++replicas->last_check};
    replicas_note_check(replicas, replicas_find(replicas, 2), true);
    replicas_note_check(replicas, replicas_find(replicas, 2), true);
    assert_int_equal(ms_until_shrink(0), STALL_MS);
    shrink_to_two();
    assert_true(replicas_all_confirmed(replicas, waiting.check));
}

static void a_follower_that_catches_up_outside_the_isr_delays_acks_for_a_limited_time(void **state)
{
    replicas_take_isr(replicas, ids, 2);
    assert_int_equal(fetch(2, 1000), 0); /* 3 was caught up a moment ago */
    assert_int_equal(ms_until_shrink(3), NEVER);
    assert_int_equal(replicas_high_watermark(replicas, &leader), 1000);
}

static void a_repaired_follower_joins_again(void **state)
{
    fetch(2, 1000);
    assert_int_equal(ms_until_shrink(0), STALL_MS);
    shrink_to_two();
    fetch(3, 1000);
    assert_true(replicas_open_change(replicas, &leader, false));
    replicas_take_isr(replicas, ids, 3);
    assert_false(replicas_open_change(replicas, &leader, true));
}

static void a_follower_that_works_through_a_backlog_stays_until_it_stops(void **state)
{
    fetch(2, 1000);
    assert_int_equal(ms_until_shrink(3), NEVER);
    assert_int_equal(ms_until_shrink(0), STALL_MS);
}

static void a_follower_that_is_slow_without_a_backlog_leaves(void **state)
{
    fetch(3, 0);
    append(1001);
    fetch(2, 1001);
    leader.now_ns += STALL_MS / 2;
    fetch(3, 1000);
    assert_int_equal(ms_until_shrink(0), STALL_MS / 2);
}

static void a_follower_stays_while_its_link_delivers(void **state)
{
    fetch(2, 1000);
    for (; leader.now_ns < LONG_MS; leader.now_ns += CHECK_MS) {
        replica_stall_observe(replicas_find(replicas, 3), leader.now_ns, &leader);
        assert_int_equal(replica_stall_check(replicas, &leader, waiting), REPLICA_STALL_WAITING);
    }
    assert_int_equal(ms_until_shrink(0), STALL_MS - CHECK_MS);
}

static void a_busy_link_alone_does_not_make_the_watermark_wait_for_a_removed_follower(void **state)
{
    fetch(2, 1000);
    assert_int_equal(ms_until_shrink(0), STALL_MS);
    shrink_to_two();
    replica_stall_observe(replicas_find(replicas, 3), 0, &leader);
    assert_int_equal(fetch(2, 1000), 1000);
    replica_stall_observe(replicas_find(replicas, 3), leader.now_ns, &leader);
    append(2000);
    assert_int_equal(fetch(2, 2000), 2000);
}

static void a_follower_that_stays_a_few_fetches_behind_does_not_lag_and_one_that_falls_back_does(void **state)
{
    const struct replica *follower = replicas_find(replicas, 3);
    for (; leader.now_ns < 3 * leader.lag_ns; leader.now_ns += CHECK_MS) {
        append(leader.end_offset + 100);
        fetch(3, leader.end_offset - 1000);
        assert_false(replicas_lags(replicas, follower, &leader));
    }
    for (; leader.now_ns < 4 * leader.lag_ns; leader.now_ns += CHECK_MS)
        fetch(3, follower->end_offset + 1);
    assert_true(replicas_lags(replicas, follower, &leader));
}

static void a_follower_that_cannot_store_its_records_is_not_excused_by_full_responses(void **state)
{
    struct replica *follower = replicas_find(replicas, 3);
    fetch(2, 1000);
    for (int i = 1; i <= 40; i++) {
        leader.now_ns += CHECK_MS;
        follower->delivery = i % 20 == 0 ? REPLICA_RECORDS_SENT : REPLICA_NO_ROOM_IN_RESPONSE;
        replica_stall_note_fetch(follower, leader.now_ns);
        fetch(3, 0);
        assert_int_equal(replica_stall_check(replicas, &leader, waiting),
                         i < 40 ? REPLICA_STALL_WAITING : REPLICA_STALL_SHRINK);
    }
}

static void after_a_stall_elsewhere_full_responses_excuse_no_repeated_fetch(void **state)
{
    struct replica *follower = replicas_find(replicas, 3);
    fetch(2, 1000);
    follower->has_recent_stall = true;
    marks_reset();
    for (int i = 1; i <= 20; i++) {
        leader.now_ns += CHECK_MS;
        follower->delivery = i == 20 ? REPLICA_RECORDS_SENT : REPLICA_NO_ROOM_IN_RESPONSE;
        replica_stall_note_fetch(follower, leader.now_ns);
        fetch(3, 0);
        assert_int_equal(replica_stall_check(replicas, &leader, waiting),
                         i < 20 ? REPLICA_STALL_WAITING : REPLICA_STALL_SHRINK);
    }
    assert_mark_reached(repeated_fetch_does_not_restart_stall_time);
}

static void after_a_stall_elsewhere_a_lost_response_may_be_sent_again_over_a_slow_link(void **state)
{
    struct replica *follower = replicas_find(replicas, 3);
    fetch(2, 1000);
    follower->has_recent_stall = true;
    follower->delivery = REPLICA_RECORDS_SENT;
    replica_stall_note_fetch(follower, leader.now_ns);
    fetch(3, 0);
    for (; leader.now_ns < LONG_MS; leader.now_ns += CHECK_MS) {
        replica_stall_observe(follower, leader.now_ns, &leader);
        assert_int_equal(replica_stall_check(replicas, &leader, waiting), REPLICA_STALL_WAITING);
    }
}

static void the_watermark_waits_for_a_removed_follower_only_if_it_falls_further_behind(void **state)
{
    struct replica *follower = replicas_find(replicas, 3);
    fetch(2, 1000);
    assert_int_equal(ms_until_shrink(0), STALL_MS);
    shrink_to_two();
    for (int appended = 9; appended <= 11; appended += 2) {
        for (int i = 0; i < 2 * REPLICA_STALL_CHECKS; i++) {
            leader.now_ns += CHECK_MS;
            append(leader.end_offset + appended);
            fetch(3, follower->end_offset + 10);
            replica_stall_observe(follower, INT64_MIN, &leader);
        }
        assert_int_equal(replicas_holds_watermark(follower, &leader), appended > 10);
    }
}

static void after_a_stall_elsewhere_only_a_silent_follower_leaves_at_the_first_check(void **state)
{
    replicas_find(replicas, 3)->has_recent_stall = true;
    fetch(2, 1000);
    assert_int_equal(replica_stall_check(replicas, &leader, waiting), REPLICA_STALL_WAITING);
    fetch(3, 1000);
    leader.now_ns = 5000;
    append(1001);
    fetch(2, 1001);
    assert_int_equal(ms_until_shrink(0), CHECK_MS);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup(test, set_up)
    const struct CMUnitTest tests[] = {
        TEST(a_slow_follower_leaves_and_the_watermark_stops_waiting_for_it),
        TEST(a_follower_that_has_long_been_silent_leaves_at_the_second_check),
        TEST(the_isr_never_shrinks_below_min_insync_replicas),
        TEST(followers_are_not_blamed_for_the_leaders_disk),
        TEST(followers_that_recover_from_a_common_stall_together_stay),
        TEST(the_only_follower_stays_while_it_makes_progress),
        TEST(a_request_that_has_timed_out_still_counts),
        TEST(a_silent_follower_does_not_hold_up_a_leadership_check),
        TEST(a_follower_that_catches_up_outside_the_isr_delays_acks_for_a_limited_time),
        TEST(a_repaired_follower_joins_again),
        TEST(a_follower_that_works_through_a_backlog_stays_until_it_stops),
        TEST(a_follower_that_is_slow_without_a_backlog_leaves),
        TEST(a_follower_stays_while_its_link_delivers),
        TEST(a_busy_link_alone_does_not_make_the_watermark_wait_for_a_removed_follower),
        TEST(a_follower_that_stays_a_few_fetches_behind_does_not_lag_and_one_that_falls_back_does),
        TEST(a_follower_that_cannot_store_its_records_is_not_excused_by_full_responses),
        TEST(after_a_stall_elsewhere_full_responses_excuse_no_repeated_fetch),
        TEST(after_a_stall_elsewhere_a_lost_response_may_be_sent_again_over_a_slow_link),
        TEST(the_watermark_waits_for_a_removed_follower_only_if_it_falls_further_behind),
        TEST(after_a_stall_elsewhere_only_a_silent_follower_leaves_at_the_first_check),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
