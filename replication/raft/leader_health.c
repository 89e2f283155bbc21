/* Replaces a leader whose process has ended long before the fetch timeout, while the node remains a follower.
 *
 * A voter whose fetch is refused by the leader's port takes the leader to be gone, until it responds again. Meanwhile
 * the voter grants and requests pre-votes (KIP-996), which change no state. An election starts only if a majority of
 * the voters has been refused. A leader that is only silent has controller.quorum.fetch.timeout.ms, as in Kafka. */
#include "replication/raft/internal.h"

enum {
    PART_OF_WAIT = 20,         /* of the fetch timeout: MaxWaitMs of a voter's fetch */
    PART_OF_OBSERVER_WAIT = 8, /* MaxWaitMs of an observer's fetch */
    PART_OF_ROUND = 10,        /* a round of pre-votes */
};

static int64_t health_round_ms(const struct raft *raft)
{
    return raft->settings.fetch_timeout_ms / PART_OF_ROUND;
}

static int64_t health_jitter_ms(struct raft *raft)
{
    return (int64_t)prng_below(raft->random, (uint64_t)health_round_ms(raft) + 1);
}

int32_t raft_fetch_wait_ms(const struct raft *raft)
{
    enum { LEAST_MS = 20, MOST_MS = 500 /* Kafka's */ };
    int32_t ms = raft->settings.fetch_timeout_ms / (raft_may_be_candidate(raft) ? PART_OF_WAIT : PART_OF_OBSERVER_WAIT);
    return MIN(MAX(ms, LEAST_MS), MOST_MS);
}

/* All followers are refused at about the same time. They start in the order of their ids, which avoids a split vote. */
void raft_note_leader_refusal(struct raft *raft)
{
    enum { MOMENT_MS = 3 };
    if (raft->_leader_is_gone || !raft_may_be_candidate(raft))
        return;
    raft->_leader_is_gone = true;
    raft->_round_ms = raft->now_ms + MOMENT_MS;
    for (int32_t i = 0; i < raft->_peer_count; i++)
        if (raft->_peers[i].key.id < raft->self.id && raft->_peers[i].key.id != raft->election.leader)
            raft->_round_ms += raft->settings.retry_ms;
}

void raft_forget_leader_refusal(struct raft *raft)
{
    if (raft->_is_pre_voting)
        raft_reset_peers(raft); /* ignore the responses to the pre-votes */
    raft->_is_pre_voting = raft->_leader_is_gone = false;
}

/* Supports one candidate at a time, and delays this node's own candidacy meanwhile. */
bool raft_support_candidate(struct raft *raft, struct raft_key candidate)
{
    if (!raft->_leader_is_gone || raft->_is_pre_voting)
        return false;
    if (raft->now_ms < raft->_supported_until_ms && !raft_key_matches(raft->_supported, candidate))
        return false;
    raft->_supported = candidate;
    raft->_supported_until_ms = raft->now_ms + health_round_ms(raft);
    raft->_round_ms = raft->_supported_until_ms + health_jitter_ms(raft);
    return true;
}

static void health_begin_round(struct raft *raft)
{
    raft_reset_peers(raft);
    for (int32_t i = 0; i < raft->_peer_count; i++) /* the leader would reject it */
        raft->_peers[i].has_responded = raft->_peers[i].key.id == raft->election.leader;
    raft->_is_pre_voting = true;
    raft->_round_ms = raft->now_ms + health_round_ms(raft);
}

/* The others still reach the leader, or started a round at the same time. Retries after a random delay. */
void raft_end_pre_vote(struct raft *raft)
{
    raft_reset_peers(raft);
    raft->_is_pre_voting = false;
    raft->_round_ms = raft->now_ms + raft->settings.retry_ms + health_jitter_ms(raft);
}

void raft_watch_leader(struct raft *raft)
{
    if (!raft->_leader_is_gone || raft->now_ms < raft->_round_ms)
        return;
    if (raft->_is_pre_voting)
        raft_end_pre_vote(raft);
    else
        health_begin_round(raft);
}

int64_t raft_health_deadline(const struct raft *raft)
{
    return raft->_leader_is_gone && !raft->is_stopping ? raft->_round_ms : -1;
}
