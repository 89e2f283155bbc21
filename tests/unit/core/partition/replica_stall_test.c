/* Goal: a follower that holds up acks=all leaves the ISR after the checks that count, and nothing else does. Replicas
 * are 1 (the leader), 2 and 3. */
#include "core/partition/leader/replica_stall.h"
#include "tests/support/test.h"

enum { LIMIT = 10, NEVER = -1, CHECKS_MAX = 200 };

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
    waiting = (struct replica_target){.offset = end_offset};
}

static int set_up(void **state)
{
    memset(&memory, 0, sizeof memory);
    replicas->capacity = 3;
    leader = (struct replicas_leader){.lag_ns = 30000, .min_in_sync = 2};
    replicas_lead(replicas, 1, ids, 3, ids, 3, 0, 0, 0);
    for (int i = 0; i < 3; i++)
        replica_set_eligible(&replicas->items[i], true);
    fetch(2, 0);
    fetch(3, 0);
    append(1000);
    return 0;
}

/* True: a member of the ISR is stalled. */
static bool check(int32_t limit)
{
    bool has_stalled = false;
    if (!replica_stall_begin_check(replicas, waiting))
        return false;
    for (int32_t i = 1; i < replicas->count; i++) {
        replica_stall_check(replicas, &replicas->items[i], &leader, limit);
        has_stalled |= replicas->items[i].state == REPLICA_STALLED;
    }
    replicas_check(replicas);
    return has_stalled;
}

static int checks_until_stall(int32_t limit)
{
    for (int count = 1; count <= CHECKS_MAX; count++)
        if (check(limit))
            return count;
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

static void a_stalled_follower_leaves_and_the_watermark_stops_waiting_for_it(void **state)
{
    fetch(2, 1000);
    assert_int_equal(checks_until_stall(LIMIT), LIMIT);
    assert_true(replicas_high_watermark(replicas, &leader) < 1000);
    shrink_to_two();
    assert_int_equal(replicas_high_watermark(replicas, &leader), 1000);
}

static void a_silent_follower_stays_until_it_reports_its_disk(void **state)
{
    fetch(2, 1000);
    assert_int_equal(checks_until_stall(0), NEVER);
    assert_int_equal(checks_until_stall(LIMIT), 1);
}

static void the_isr_never_shrinks_below_min_insync_replicas(void **state)
{
    assert_int_equal(checks_until_stall(LIMIT), NEVER);
    fetch(2, 1000);
    leader.min_in_sync = 3;
    assert_int_equal(checks_until_stall(LIMIT), NEVER);
}

static void a_stalled_follower_stays_if_min_insync_replicas_is_raised_before_the_proposal(void **state)
{
    fetch(2, 1000);
    assert_int_equal(checks_until_stall(LIMIT), LIMIT);
    leader.min_in_sync = 3;
    assert_false(replicas_open_change(replicas, &leader, false));
}

static void a_stalled_follower_that_recovers_before_the_proposal_stays(void **state)
{
    fetch(2, 1000);
    assert_int_equal(checks_until_stall(LIMIT), LIMIT);
    fetch(3, 1000);
    assert_false(check(LIMIT));
    assert_false(replicas_open_change(replicas, &leader, false));
}

static void followers_are_not_blamed_for_the_leaders_disk(void **state)
{
    leader.counted_offset = 0;
    fetch(2, 1000);
    assert_int_equal(checks_until_stall(LIMIT), NEVER);
}

static void followers_that_recover_from_a_common_stall_together_stay(void **state)
{
    assert_int_equal(checks_until_stall(2), NEVER);
    fetch(2, 1000);
    assert_false(check(2));
    fetch(3, 1000);
    assert_false(replica_stall_begin_check(replicas, (struct replica_target){0}));
}

static void a_request_that_has_timed_out_still_counts(void **state)
{
    fetch(2, 1000);
    assert_false(check(LIMIT));
    waiting = (struct replica_target){0};
    assert_int_equal(checks_until_stall(LIMIT), LIMIT - 1);
}

static void a_stalled_follower_does_not_hold_up_a_leadership_check(void **state)
{
    fetch(2, 1000);
    fetch(3, 1000);
    waiting = (struct replica_target){.check = ++replicas->last_check};
    replicas_note_check(replicas, replicas_find(replicas, 2), true);
    replicas_note_check(replicas, replicas_find(replicas, 2), true);
    assert_int_equal(checks_until_stall(LIMIT), LIMIT);
    shrink_to_two();
    assert_true(replicas_all_confirmed(replicas, waiting.check));
}

static void a_stalled_follower_outside_the_isr_stops_holding_the_watermark(void **state)
{
    replicas_take_isr(replicas, ids, 2);
    fetch(3, 1000);
    append(1100);
    assert_int_equal(fetch(2, 1100), 1000);
    assert_int_equal(checks_until_stall(LIMIT), NEVER);
    assert_int_equal(replicas_high_watermark(replicas, &leader), 1100);
}

static void a_repaired_follower_joins_again(void **state)
{
    fetch(2, 1000);
    assert_int_equal(checks_until_stall(LIMIT), LIMIT);
    shrink_to_two();
    fetch(3, 1000);
    assert_true(replicas_open_change(replicas, &leader, false));
    replicas_take_isr(replicas, ids, 3);
    assert_false(replicas_open_change(replicas, &leader, true));
}

static void a_follower_that_works_through_a_backlog_stays_until_it_stops(void **state)
{
    fetch(2, 1000);
    for (int i = 1; i <= CHECKS_MAX; i++) {
        fetch(3, i / (LIMIT / 2));
        assert_false(check(LIMIT));
    }
    assert_in_range(checks_until_stall(LIMIT), 1, LIMIT);
}

static void a_follower_whose_two_appends_take_longer_than_the_limit_leaves(void **state)
{
    fetch(2, 1000);
    for (int i = 1; i < LIMIT; i++)
        assert_false(check(LIMIT));
    fetch(3, 1);
    assert_true(check(LIMIT));
}

#define RULE(test) cmocka_unit_test_setup(test, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RULE(a_stalled_follower_leaves_and_the_watermark_stops_waiting_for_it),
        RULE(a_silent_follower_stays_until_it_reports_its_disk),
        RULE(the_isr_never_shrinks_below_min_insync_replicas),
        RULE(a_stalled_follower_stays_if_min_insync_replicas_is_raised_before_the_proposal),
        RULE(a_stalled_follower_that_recovers_before_the_proposal_stays),
        RULE(followers_are_not_blamed_for_the_leaders_disk),
        RULE(followers_that_recover_from_a_common_stall_together_stay),
        RULE(a_request_that_has_timed_out_still_counts),
        RULE(a_stalled_follower_does_not_hold_up_a_leadership_check),
        RULE(a_stalled_follower_outside_the_isr_stops_holding_the_watermark),
        RULE(a_repaired_follower_joins_again),
        RULE(a_follower_that_works_through_a_backlog_stays_until_it_stops),
        RULE(a_follower_whose_two_appends_take_longer_than_the_limit_leaves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
