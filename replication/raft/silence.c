/* A leader that has fallen silent. The fetch timer ends a follower's patience in any case. Long before, while it still
 * follows and nothing is given up, a silence that means something is noticed:
 *
 *   HEARD --a fetch is late, or its connection broke--> LATE --"is anybody there?"--> ASKED --an answer--> BUSY
 *     ^                                                                                 |              only the timer
 *     |                                                   no answer, or nobody listens  v              counts
 *     +---------------------- the leader answers a fetch --------------------------- MISSED
 *
 * Who misses the leader grants pre-votes and asks for them (KIP-996): they change nothing for anybody. Only a majority
 * of voters that all miss him leads to an election. The question goes past the leader's controller: another thread of
 * his process answers it, so that a leader with much to do keeps his office.
 *
 * An answer that comes when he has been replaced shows that it was a mistake. From then on leaders must have answered
 * in time for four times as long before a silence tells early; so a slow quorum does not elect leaders in a row.
 *
 * An observer has no vote. As soon as the leader is late it asks the other servers whether they know a new one. */
#include "replication/raft/internal.h"

/* Of controller.quorum.fetch.timeout.ms: */
enum {
    PART_OF_WAIT = 20, /* a voter's fetch waits so long at the leader; and some random pauses */
    PART_OF_LOOK = 8,  /* an observer's */
    PART_OF_LATE = 10, /* so much later its answer is late; as much time has the answer to "is anybody there?" */
    PART_OF_TRUST = 2, /* steady for so long, and a silence tells */
    TRUST_GROWTH = 4,
    TRUST_MAX = 128, /* times the whole */
};

static int64_t part(const struct raft *raft, int32_t of)
{
    return raft->settings.fetch_timeout_ms / of;
}

static int64_t some_of(struct raft *raft, int32_t of)
{
    return (int64_t)prng_below(raft->random, (uint64_t)part(raft, of) + 1);
}

int32_t raft_fetch_wait_ms(const struct raft *raft)
{
    enum { LEAST_MS = 20, MOST_MS = 500 /* Kafka's */ };
    int32_t ms = (int32_t)part(raft, raft_may_stand(raft) ? PART_OF_WAIT : PART_OF_LOOK);
    return ms < LEAST_MS ? LEAST_MS : ms > MOST_MS ? MOST_MS : ms;
}

static int64_t late_ms(const struct raft *raft)
{
    return raft->_asked_ms + raft_fetch_wait_ms(raft) + part(raft, PART_OF_LATE);
}

/* ---- what is known of him --------------------------------------------------------------------------------------- */

void raft_asks_leader(struct raft *raft)
{
    if (raft->_asked_ms < 0)
        raft->_asked_ms = raft->now_ms;
}

void raft_leader_is_heard(struct raft *raft)
{
    if (raft->_silence != RAFT_HEARD || (raft->_asked_ms >= 0 && raft->now_ms > late_ms(raft)))
        raft->_steady_ms = raft->now_ms;
    if (raft->_asks_early)
        raft_reset_peers(raft); /* the answers to its pre-votes do not matter any more */
    raft->_asks_early = false;
    raft->_silence = RAFT_HEARD;
    raft->_asked_ms = -1;
    raft->_ping_ticket = 0;
}

static void miss_leader(struct raft *raft)
{
    raft->_silence = RAFT_MISSED;
    raft->_round_ms = raft->now_ms + some_of(raft, PART_OF_WAIT); /* two who ask at once would share the votes */
}

/* Nobody listens at his port, and all followers know within a moment. They ask in the order of their ids, so that his
 * partitions are led again before clients look for them: those that find no news wait a second or two. */
static void miss_gone_leader(struct raft *raft)
{
    enum { MOMENT_MS = 3 };
    raft->_silence = RAFT_MISSED;
    raft->_round_ms = raft->now_ms + MOMENT_MS;
    for (int32_t i = 0; i < raft->_peer_count; i++)
        if (raft->_peers[i].key.id < raft->self.id && raft->_peers[i].key.id != raft->election.leader)
            raft->_round_ms += raft->settings.retry_ms;
}

/* A fetch to him has ended without an answer. */
void raft_leader_is_lost(struct raft *raft, bool is_gone)
{
    if (is_gone && raft_may_stand(raft) && raft->_silence != RAFT_MISSED) {
        miss_gone_leader(raft);
    } else if (raft->_silence == RAFT_HEARD) {
        raft->_silence = RAFT_LATE;
        raft->_ping_ready_ms = raft->now_ms;
    }
}

/* The state ends; with an election, if he was missed. */
void raft_forget_leader(struct raft *raft, bool is_election)
{
    if (raft->_silence == RAFT_MISSED && is_election && raft->_ping_ticket != 0) {
        raft->_mistake_ticket = raft->_ping_ticket;
        raft->_mistake_until_ms = raft->_asked_ms + raft->settings.fetch_timeout_ms;
    }
    raft->_silence = RAFT_HEARD;
    raft->_asks_early = false;
    raft->_asked_ms = -1;
    raft->_ping_ticket = 0;
    raft->_steady_ms = raft->now_ms;
}

/* ---- is anybody there? ------------------------------------------------------------------------------------------ */

bool raft_next_ping(struct raft *raft, struct raft_message *message)
{
    bool is_due = raft->_silence == RAFT_LATE || (raft->_silence == RAFT_ASKED && raft->_ping_ticket == 0);
    if (!is_due || raft->now_ms < raft->_ping_ready_ms)
        return false;
    raft->_ping_ticket = raft_new_ticket(raft);
    if (!raft_may_stand(raft)) { /* it stays LATE, and asks the next one */
        raft->_ping_ready_ms = raft->now_ms + part(raft, PART_OF_WAIT);
        raft_make_fetch(raft, message, RAFT_SOME_SERVER, raft->_ping_ticket);
        return true;
    }
    if (raft->_silence == RAFT_LATE) {
        bool is_telling = raft->_asked_ms - raft->_steady_ms >= raft->_trust_ms;
        raft->_silence = RAFT_ASKED;
        raft->_miss_ms = is_telling ? raft->now_ms + part(raft, PART_OF_LATE) : -1;
    }
    *message = (struct raft_message){
        .api = RAFT_PING, .to = raft->election.leader, .ticket = raft->_ping_ticket, .epoch = raft->election.epoch};
    return true;
}

void raft_ping_answered(struct raft *raft, uint64_t ticket, const struct raft_reply *reply)
{
    bool is_there = reply->error != RAFT_LOST;
    if (ticket == raft->_mistake_ticket) {
        int64_t most_ms = (int64_t)raft->settings.fetch_timeout_ms * TRUST_MAX;
        int64_t longer_ms = raft->_trust_ms * TRUST_GROWTH;
        raft->_mistake_ticket = 0;
        if (is_there && raft->now_ms < raft->_mistake_until_ms)
            raft->_trust_ms = longer_ms < most_ms ? longer_ms : most_ms;
        return;
    }
    raft->_ping_ticket = 0;
    if (!raft_may_stand(raft))
        return;
    if (is_there) {
        raft_reset_peers(raft);
        raft->_asks_early = false;
        raft->_silence = RAFT_BUSY;
    } else if (reply->is_gone && raft->_silence == RAFT_ASKED) {
        miss_gone_leader(raft);
    } else {
        raft->_ping_ready_ms = raft->now_ms + raft->settings.retry_ms;
    }
}

/* ---- pre-votes -------------------------------------------------------------------------------------------------- */

/* One asker at a time: who helps another one does not stand beside him. */
bool raft_lets_stand(struct raft *raft, struct raft_key candidate)
{
    if (raft->_silence != RAFT_MISSED || raft->_asks_early)
        return false;
    if (raft->now_ms < raft->_helps_until_ms && !raft_key_matches(raft->_helps, candidate))
        return false;
    raft->_helps = candidate;
    raft->_helps_until_ms = raft->now_ms + part(raft, PART_OF_LATE);
    raft->_round_ms = raft->_helps_until_ms + some_of(raft, PART_OF_WAIT);
    return true;
}

static void begin_round(struct raft *raft)
{
    raft_reset_peers(raft);
    for (int32_t i = 0; i < raft->_peer_count; i++) /* one refusal is certain */
        raft->_peers[i].has_answered = raft->_peers[i].key.id == raft->election.leader;
    raft->_asks_early = true;
    raft->_round_ms = raft->now_ms + part(raft, PART_OF_LATE);
}

/* The others hear him, or have asked at the same moment: once more, at another one. */
void raft_end_round(struct raft *raft)
{
    raft_reset_peers(raft);
    raft->_asks_early = false;
    raft->_round_ms = raft->now_ms + raft->settings.retry_ms + some_of(raft, PART_OF_LATE);
}

void raft_watch_leader(struct raft *raft)
{
    if (raft->state != RAFT_FOLLOWER || raft->_asked_ms < 0)
        return;
    if (raft->_silence == RAFT_HEARD && raft->now_ms >= late_ms(raft)) {
        raft->_silence = RAFT_LATE;
        raft->_ping_ready_ms = raft->now_ms;
    }
    if (raft->_silence == RAFT_ASKED && raft->_miss_ms >= 0 && raft->now_ms >= raft->_miss_ms) {
        if (raft->now_ms - raft->_miss_ms > part(raft, PART_OF_WAIT))
            raft->_miss_ms =
                raft->now_ms + part(raft, PART_OF_WAIT); /* this node has hung: what has come is read first */
        else
            miss_leader(raft);
    }
    if (raft->_silence != RAFT_MISSED || raft->now_ms < raft->_round_ms)
        return;
    if (raft->_asks_early)
        raft_end_round(raft);
    else
        begin_round(raft);
}

int64_t raft_silence_deadline(const struct raft *raft)
{
    if (raft->state != RAFT_FOLLOWER || raft->_asked_ms < 0 || raft->is_stopping)
        return -1;
    switch (raft->_silence) {
    case RAFT_HEARD:
        return late_ms(raft);
    case RAFT_LATE:
        return raft->_ping_ready_ms;
    case RAFT_ASKED:
        return raft->_ping_ticket != 0 || (raft->_miss_ms >= 0 && raft->_miss_ms < raft->_ping_ready_ms)
                   ? raft->_miss_ms
                   : raft->_ping_ready_ms;
    case RAFT_MISSED:
        return raft->_round_ms;
    default:
        return -1;
    }
}
