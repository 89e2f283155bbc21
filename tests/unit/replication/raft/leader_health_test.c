/* Goal: followers replace a leader whose port refuses at once, and a silent one only after the fetch timeout. This
 * drives one state machine; tests/raft runs whole quorums. */
#include "core/wire/error.h"
#include "replication/raft/raft.h"
#include "tests/support/test.h"

enum { SELF = 1, LEADER = 2, OTHER = 3, EPOCH = 4, RETRY_MS = 20 };

static const struct raft_reply lost = {.error = RAFT_LOST, .leader = RAFT_NONE};
static const struct raft_reply refused = {.error = RAFT_LOST, .is_gone = true, .leader = RAFT_NONE};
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
                                   .settings = {1000, 2000, 1000, 2000, RETRY_MS},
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

/* The process has ended: the fetch loses its connection, and the next one to the leader is refused. */
static void be_refused(void)
{
    raft_handle_response(&raft, next().ticket, &lost);
    pass(RETRY_MS);
    struct raft_message search = next();
    assert_int_equal(search.to, RAFT_SOME_SERVER);
    struct raft_reply reply = heard();
    reply.error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    raft_handle_response(&raft, search.ticket, &reply);
    pass(RETRY_MS);
    struct raft_message fetch = next();
    assert_int_equal(fetch.to, LEADER);
    raft_handle_response(&raft, fetch.ticket, &refused);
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

static void a_silent_leader_has_the_whole_fetch_timeout(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    assert_int_equal(until_pre_vote(1999, &vote), 1999);
    assert_false(grants(OTHER));
    assert_in_range(until_pre_vote(1000, &vote), 1, 501);
    assert_int_equal(raft.state, RAFT_PROSPECTIVE);
}

static void a_leader_whose_port_refuses_is_replaced_at_once(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(300);
    assert_false(grants(OTHER));
    be_refused();
    assert_in_range(until_pre_vote(400, &vote), 0, 5);
    assert_true(vote.pre_vote);
    assert_int_equal(vote.to, OTHER);
    assert_int_equal(vote.epoch, EPOCH);
    assert_int_equal(raft.state, RAFT_FOLLOWER);
    assert_false(raft.todo.store_election); /* nothing has changed for anybody */
    raft_handle_response(&raft, vote.ticket, &(struct raft_reply){.epoch = EPOCH, .leader = LEADER, .granted = true});
    assert_int_equal(raft.state, RAFT_CANDIDATE);
    assert_int_equal(raft.election.epoch, EPOCH + 1);
}

/* As behind a firewall that rejects this node only. */
static void a_follower_that_gets_no_pre_vote_stays_and_asks_again(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    be_refused();
    int count = 0;
    for (; until_pre_vote(500, &vote) < 500; count++) {
        assert_int_equal(vote.epoch, EPOCH);
        raft_handle_response(&raft, vote.ticket, &(struct raft_reply){.epoch = EPOCH, .leader = LEADER});
        if (raft.state != RAFT_FOLLOWER)
            break;
        assert_true(until_pre_vote(RETRY_MS, &vote) == RETRY_MS); /* not at once */
    }
    assert_in_range(count, 6, 40); /* then the fetch timer has ended */
    assert_int_equal(raft.election.epoch, EPOCH);
}

static void a_leader_that_responds_again_is_followed(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 3);
    fetch_and_hear(2000);
    be_refused();
    assert_true(until_pre_vote(400, &vote) < 400);
    pass(RETRY_MS);
    answer_fetch(next().ticket);
    raft_handle_response(&raft, vote.ticket, &(struct raft_reply){.epoch = EPOCH, .leader = LEADER, .granted = true});
    assert_int_equal(raft.state, RAFT_FOLLOWER);
    assert_false(grants(OTHER));
}

/* Two at once would split the votes. */
static void a_follower_that_supports_one_candidate_supports_no_other_and_waits(void **state)
{
    struct raft_message vote;
    follow_as(SELF, 5);
    fetch_and_hear(2000);
    be_refused();
    assert_true(grants(OTHER));
    assert_false(grants(OTHER + 1));
    assert_true(grants(OTHER));
    assert_in_range(until_pre_vote(500, &vote), 200, 401);
    assert_false(grants(OTHER)); /* now it asks for itself */
}

static void an_observer_asks_other_servers_when_its_fetch_times_out(void **state)
{
    follow_as(9, 3);
    struct raft_message fetch = next();
    assert_int_equal(fetch.to, LEADER);
    assert_int_equal(fetch.wait_ms, 250);
    pass(2000);
    assert_true(is_quiet());
    pass(RETRY_MS);
    struct raft_message search = next();
    assert_int_equal(search.to, RAFT_SOME_SERVER);
    struct raft_reply reply = {
        .error = KAFKA_ERROR_FENCED_LEADER_EPOCH, .epoch = EPOCH + 1, .leader = OTHER, .leader_is_reachable = true};
    raft_handle_response(&raft, search.ticket, &reply);
    assert_int_equal(raft.election.leader, OTHER);
    assert_int_equal(raft.state, RAFT_FOLLOWER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_leader_has_the_whole_fetch_timeout),
        cmocka_unit_test(a_leader_whose_port_refuses_is_replaced_at_once),
        cmocka_unit_test(a_follower_that_gets_no_pre_vote_stays_and_asks_again),
        cmocka_unit_test(a_leader_that_responds_again_is_followed),
        cmocka_unit_test(a_follower_that_supports_one_candidate_supports_no_other_and_waits),
        cmocka_unit_test(an_observer_asks_other_servers_when_its_fetch_times_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
