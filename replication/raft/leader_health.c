/* Detects a failed leader long before the fetch timeout, while the node remains a follower.
 *
 *   HEALTHY --a fetch is late or disconnected--> LATE --ping--> PINGED --a response--> BUSY
 *      ^                                                          |                    only the fetch
 *      |                       no response, or connection refused v                    timeout applies
 *      +------------- the leader responds to a fetch ---------- FAILED
 *
 * In FAILED a follower grants and requests pre-votes (KIP-996), which change no state. An election starts only if a
 * majority of the voters is in FAILED. A data shard responds to the ping, so a busy controller keeps its leadership.
 *
 * A ping response from a leader that has been replaced shows a false detection. Leaders must then respond in time
 * for four times as long before early detection applies, so that a slow quorum does not hold elections repeatedly.
 *
 * An observer has no vote. As soon as the leader is late, it fetches from the other servers to find a new one. */
#include "replication/raft/internal.h"

/* Divisors and multiples of controller.quorum.fetch.timeout.ms: */
enum {
    PART_OF_WAIT = 20, /* MaxWaitMs of a voter's fetch, and the range of some jitter */
    PART_OF_LOOK = 8,  /* MaxWaitMs of an observer's fetch */
    PART_OF_LATE = 10, /* the further time until a response is late, and the timeout of a ping */
    PART_OF_TRUST = 2, /* how long a leader must be steady for early detection */
    TRUST_GROWTH = 4,
    TRUST_MAX = 128, /* a multiple */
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

/* ---- the leader's health ----------------------------------------------------------------------------------------- */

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
        raft_reset_peers(raft); /* ignore the responses to the pre-votes */
    raft->_asks_early = false;
    raft->_silence = RAFT_HEARD;
    raft->_asked_ms = -1;
    raft->_ping_ticket = 0;
}

static void miss_leader(struct raft *raft)
{
    raft->_silence = RAFT_MISSED;
    raft->_round_ms = raft->now_ms + some_of(raft, PART_OF_WAIT); /* jitter avoids a split vote */
}

/* All followers see a refused connection at once. They start in the order of their ids, so that the node's
 * partitions have new leaders before clients refresh their metadata; a client that finds no change waits a second or
 * two. */
static void miss_gone_leader(struct raft *raft)
{
    enum { MOMENT_MS = 3 };
    raft->_silence = RAFT_MISSED;
    raft->_round_ms = raft->now_ms + MOMENT_MS;
    for (int32_t i = 0; i < raft->_peer_count; i++)
        if (raft->_peers[i].key.id < raft->self.id && raft->_peers[i].key.id != raft->election.leader)
            raft->_round_ms += raft->settings.retry_ms;
}

/* A fetch from the leader has ended without a response. */
void raft_leader_is_lost(struct raft *raft, bool is_gone)
{
    if (is_gone && raft_may_stand(raft) && raft->_silence != RAFT_MISSED) {
        miss_gone_leader(raft);
    } else if (raft->_silence == RAFT_HEARD) {
        raft->_silence = RAFT_LATE;
        raft->_ping_ready_ms = raft->now_ms;
    }
}

/* Called on every transition. If an election replaces a failed leader, its ping may still show a false detection. */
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

/* ---- pings ------------------------------------------------------------------------------------------------------- */

bool raft_next_ping(struct raft *raft, struct raft_message *message)
{
    bool is_due = raft->_silence == RAFT_LATE || (raft->_silence == RAFT_ASKED && raft->_ping_ticket == 0);
    if (!is_due || raft->now_ms < raft->_ping_ready_ms)
        return false;
    raft->_ping_ticket = raft_new_ticket(raft);
    if (!raft_may_stand(raft)) { /* an observer stays LATE and tries the next server */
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

/* Supports one candidate at a time, and delays this node's own candidacy meanwhile. */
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
    for (int32_t i = 0; i < raft->_peer_count; i++) /* the leader would reject it */
        raft->_peers[i].has_answered = raft->_peers[i].key.id == raft->election.leader;
    raft->_asks_early = true;
    raft->_round_ms = raft->now_ms + part(raft, PART_OF_LATE);
}

/* The others still reach the leader, or started a round at the same time. Retries after a random delay. */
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
                raft->now_ms + part(raft, PART_OF_WAIT); /* this node was stalled; read pending responses first */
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
