/* A leader that falls silent (replication/raft/leader_health.c): when he is missed, by whom, and when he is not. One
 * core, driven by hand; tests/raft lets whole quorums hang. */
#include "core/wire/error.h"
#include "replication/raft/raft.h"
#include "tests/support/test.h"

enum { SELF = 1, LEADER = 2, OTHER = 3, EPOCH = 4 };

static const struct raft_reply lost = {.error = RAFT_LOST, .leader = RAFT_NONE};
static const struct raft_reply refused = {.error = RAFT_LOST, .is_gone = true, .leader = RAFT_NONE};
static const struct raft_reply there = {.epoch = -1, .leader = RAFT_NONE};
static struct prng chance;
static struct raft raft;

/* An empty log. */
static struct raft_point no_end(struct raft_log *log)
{
    return (struct raft_point){0, 0};
}
static int64_t no_offset(struct raft_log *log)
{
    return 0;
}
static struct raft_point no_epoch(struct raft_log *log, int32_t epoch)
{
    return (struct raft_point){0, epoch};
}
static bool no_snapshot(struct raft_log *log, struct raft_point *id)
{
    return false;
}
static struct raft_log empty = {no_end, no_offset, no_offset, no_epoch, no_snapshot, no_snapshot};

static struct raft_key key(int32_t id)
{
    return (struct raft_key){id, {{(uint8_t)id, 7}}};
}

static void follow_as(int32_t self, int32_t voters)
{
    static const struct raft_election stored = {EPOCH, LEADER, {.id = RAFT_NONE}};
    struct raft_voters_record record = {.offset = -1};
    for (int32_t i = 1; i <= voters; i++)
        record.voters.keys[record.voters.count++] = key(i);
    struct raft_options options = {.self = key(self),
                                   .is_controller = self <= voters,
                                   .settings = {1000, 2000, 1000, 2000, 20},
                                   .log = &empty,
                                   .random = &chance,
                                   .voters = &record,
                                   .stored = &stored,
                                   .now_ms = 1000};
    prng_seed(&chance, 5);
    raft_init(&raft, &options);
}

static void pass(int64_t ms)
{
    raft_now(&raft, raft.now_ms + ms);
    raft_tick(&raft);
}

static struct raft_reply heard(void)
{
    return (struct raft_reply){.epoch = raft.election.epoch,
                               .leader = raft.election.leader,
                               .leader_is_reachable = true,
                               .high_watermark = -1};
}

static void answer_fetch(uint64_t ticket)
{
    struct raft_reply reply = heard();
    assert_int_equal(raft_handle_response(&raft, ticket, &reply), RAFT_APPEND);
    raft_log_appended(&raft);
}

static bool is_quiet(void)
{
    struct raft_message message;
    return !raft_next_message(&raft, &message);
}

/* What it asks next. */
static struct raft_message next(void)
{
    struct raft_message message;
    assert_true(raft_next_message(&raft, &message));
    return message;
}

static void fetch_and_hear(int64_t ms)
{
    for (int64_t until = raft.now_ms + ms; raft.now_ms < until;) {
        struct raft_message message = next();
        assert_int_equal(message.api, RAFT_FETCH);
        assert_int_equal(message.to, raft.election.leader);
        assert_int_equal(message.wait_ms, 100);
        pass(message.wait_ms);
        answer_fetch(message.ticket);
    }
}

/* Its fetch is on its way, and its leader hangs. Gives the question whether anybody is there. */
static struct raft_message fall_silent(void)
{
    assert_int_equal(next().api, RAFT_FETCH);
    pass(299);
    assert_true(is_quiet());
    pass(1);
    struct raft_message ping = next();
    assert_int_equal(ping.api, RAFT_PING);
    assert_int_equal(ping.to, raft.election.leader);
    return ping;
}

/* Milliseconds until it asks for a pre-vote; `limit`: it does not. */
static int64_t until_pre_vote(int64_t limit, struct raft_message *message)
{
    for (int64_t ms = 0; ms < limit; ms++) {
        if (raft_next_message(&raft, message) && message->api == RAFT_VOTE)
            return ms;
        pass(1);
    }
    return limit;
}

static bool grants(int32_t candidate)
{
    struct raft_key self = raft.self;
    struct raft_vote vote = {key(candidate), &self, EPOCH, true, {0, 0}};
    struct raft_call call = {0}, *answer;
    raft_handle_vote(&raft, &vote, &call);
    assert_true(raft_next_response(&raft, &answer));
    return call.granted;
}

/* ---- */

static void a_silent_leader_is_replaced_long_before_the_fetch_timer_ends(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    assert_false(grants(OTHER));
    fall_silent();
    assert_in_range(until_pre_vote(400, &vote), 200, 300);
    assert_true(vote.pre_vote);
    assert_int_equal(vote.to, OTHER); /* not who is missed */
    assert_int_equal(vote.epoch, EPOCH);
    assert_int_equal(raft.state, RAFT_FOLLOWER);
    assert_false(raft.todo.store_election); /* nothing has changed for anybody */
    raft_handle_response(&raft, vote.ticket, &(struct raft_reply){.epoch = EPOCH, .leader = LEADER, .granted = true});
    assert_int_equal(raft.state, RAFT_CANDIDATE);
    assert_int_equal(raft.election.epoch, EPOCH + 1);
}

/* So that its node is not asked for long whether it lives. */
static void the_new_leader_knows_whom_it_replaces_until_he_is_back(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    fall_silent();
    for (int round = 0; round < 2; round++) {
        assert_true(until_pre_vote(400, &vote) < 400);
        raft_handle_response(&raft, vote.ticket,
                             &(struct raft_reply){.epoch = raft.election.epoch, .leader = RAFT_NONE, .granted = true});
        raft_election_stored(&raft, raft_election_change(&raft));
    }
    assert_int_equal(raft.state, RAFT_LEADER);
    assert_int_equal(raft.failed_leader, LEADER);
    struct raft_fetch fetch = {.replica = key(OTHER), .epoch = EPOCH + 1};
    raft_handle_fetch(&raft, &fetch);
    assert_int_equal(raft.failed_leader, LEADER);
    fetch = (struct raft_fetch){.replica = key(LEADER), .epoch = EPOCH + 1};
    raft_handle_fetch(&raft, &fetch);
    assert_int_equal(raft.failed_leader, RAFT_NONE);
}

/* As one that is alone behind a cut link: the others hear the leader. */
static void a_follower_that_is_refused_stays_and_asks_again(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    fall_silent();
    int count = 0;
    for (; until_pre_vote(500, &vote) < 500; count++) {
        assert_int_equal(vote.epoch, EPOCH);
        raft_handle_response(&raft, vote.ticket, &(struct raft_reply){.epoch = EPOCH, .leader = LEADER});
        if (raft.state != RAFT_FOLLOWER)
            break;
        pass(1);
        assert_true(is_quiet()); /* not at once */
    }
    assert_in_range(count, 6, 40); /* then the fetch timer has ended */
    assert_int_equal(raft.election.epoch, EPOCH);
}

static void a_leader_that_answers_again_is_followed_on(void **state)
{
    struct raft_message vote, fetch;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    fetch = next();
    pass(300);
    assert_int_equal(next().api, RAFT_PING);
    assert_true(until_pre_vote(400, &vote) < 400);
    answer_fetch(fetch.ticket);
    raft_handle_response(&raft, vote.ticket, &(struct raft_reply){.epoch = EPOCH, .leader = LEADER, .granted = true});
    assert_int_equal(raft.state, RAFT_FOLLOWER);
    assert_false(grants(OTHER));
}

/* Another thread of the process answers than the one that is busy. */
static void a_leader_with_much_to_do_keeps_his_office(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    struct raft_message ping = fall_silent();
    pass(100);
    raft_handle_response(&raft, ping.ticket, &there);
    assert_int_equal(until_pre_vote(1599, &vote), 1599);
    assert_false(grants(OTHER));
    assert_in_range(until_pre_vote(1000, &vote), 1, 501); /* but not for ever */
    assert_int_equal(raft.state, RAFT_PROSPECTIVE);
}

static void nobody_at_the_leaders_port_is_believed_at_once(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(300); /* however short he has led */
    struct raft_message fetch = next();
    raft_handle_response(&raft, fetch.ticket, &lost); /* the connection broke: has the process ended? */
    struct raft_message ping = next();
    assert_int_equal(ping.api, RAFT_PING);
    raft_handle_response(&raft, ping.ticket, &refused);
    assert_true(grants(OTHER));
    follow_as(SELF, 3);
    fetch_and_hear(300);
    fetch = next();
    raft_handle_response(&raft, fetch.ticket, &refused);
    assert_in_range(until_pre_vote(400, &vote), 0, 101);
}

/* Two at once would share the votes. */
static void who_helps_one_candidate_helps_no_other_and_does_not_stand(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 5);
    fetch_and_hear(2000);
    fall_silent();
    assert_false(grants(OTHER)); /* not missed yet */
    pass(200);
    assert_true(grants(OTHER));
    assert_false(grants(OTHER + 1));
    assert_true(grants(OTHER));
    assert_in_range(until_pre_vote(400, &vote), 200, 301); /* the other one had his chance */
    assert_false(grants(OTHER));                           /* now it asks for itself */
}

static void a_leader_that_is_new_or_unsteady_is_not_missed_early(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(900);
    fall_silent();
    assert_int_equal(until_pre_vote(1600, &vote), 1600);
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    struct raft_message fetch = next();
    pass(350); /* late */
    answer_fetch(fetch.ticket);
    fetch_and_hear(900);
    fall_silent();
    assert_int_equal(until_pre_vote(1600, &vote), 1600);
}

static void hear_of_another_leader(void)
{
    struct raft_begin_epoch begin = {raft.election.leader == LEADER ? OTHER : LEADER, raft.election.epoch + 1, NULL,
                                     true};
    struct raft_call call = {0}, *answer;
    raft_handle_begin_epoch(&raft, &begin, &call);
    raft_election_stored(&raft, raft_election_change(&raft));
    assert_true(raft_next_response(&raft, &answer));
    assert_int_equal(raft.state, RAFT_FOLLOWER);
}

/* The old one answers after the election: he was there all the time. */
static void after_a_mistake_leaders_are_trusted_for_longer(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    for (int64_t trust_ms = 4000; trust_ms <= 64000; trust_ms *= 4) {
        struct raft_message ping = fall_silent();
        assert_true(until_pre_vote(400, &vote) < 400);
        hear_of_another_leader();
        raft_handle_response(&raft, ping.ticket, &there);
        fetch_and_hear(trust_ms - 100);
        fall_silent();
        assert_int_equal(until_pre_vote(1600, &vote), 1600);
        answer_fetch(raft._fetch_ticket);
        fetch_and_hear(trust_ms + 100);
    }
    struct raft_message ping = fall_silent();
    assert_true(until_pre_vote(400, &vote) < 400);
    hear_of_another_leader();
    pass(1500);
    answer_fetch(next().ticket);
    raft_handle_response(&raft, ping.ticket, &there); /* this one had hung for two seconds: that was none */
    fetch_and_hear(64100);
    fall_silent();
    assert_true(until_pre_vote(400, &vote) < 400);
}

/* It finds the leader's answer when it looks. */
static void a_follower_that_has_hung_itself_misses_nobody(void **state)
{
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    fall_silent();
    pass(1000);
    assert_false(grants(OTHER));
    pass(100);
    assert_true(grants(OTHER));
}

static void an_observer_looks_for_a_new_leader_while_it_waits_for_the_old_one(void **state)
{
    follow_as(9, 3);
    struct raft_message fetch = next();
    assert_int_equal(fetch.to, LEADER);
    assert_int_equal(fetch.wait_ms, 250);
    pass(449);
    assert_true(is_quiet());
    for (int i = 0; i < 3; i++) {
        pass(i == 0 ? 1 : 100);
        struct raft_message question = next();
        assert_int_equal(question.api, RAFT_FETCH);
        assert_int_equal(question.to, RAFT_SOME_SERVER);
        assert_true(is_quiet());
        struct raft_reply reply = heard();
        reply.error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
        raft_handle_response(&raft, question.ticket, &reply); /* nobody knows a newer one */
        assert_int_equal(raft.election.leader, LEADER);
    }
    pass(100);
    struct raft_reply reply = {
        .error = KAFKA_ERROR_FENCED_LEADER_EPOCH, .epoch = EPOCH + 1, .leader = OTHER, .leader_is_reachable = true};
    raft_handle_response(&raft, next().ticket, &reply);
    assert_int_equal(raft.election.leader, OTHER);
    assert_int_equal(raft.state, RAFT_FOLLOWER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_leader_is_replaced_long_before_the_fetch_timer_ends),
        cmocka_unit_test(the_new_leader_knows_whom_it_replaces_until_he_is_back),
        cmocka_unit_test(a_follower_that_is_refused_stays_and_asks_again),
        cmocka_unit_test(a_leader_that_answers_again_is_followed_on),
        cmocka_unit_test(a_leader_with_much_to_do_keeps_his_office),
        cmocka_unit_test(nobody_at_the_leaders_port_is_believed_at_once),
        cmocka_unit_test(who_helps_one_candidate_helps_no_other_and_does_not_stand),
        cmocka_unit_test(a_leader_that_is_new_or_unsteady_is_not_missed_early),
        cmocka_unit_test(after_a_mistake_leaders_are_trusted_for_longer),
        cmocka_unit_test(a_follower_that_has_hung_itself_misses_nobody),
        cmocka_unit_test(an_observer_looks_for_a_new_leader_while_it_waits_for_the_old_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
