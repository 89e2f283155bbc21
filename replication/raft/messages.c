/* Schedules outbound requests, one at a time for each peer, and dispatches their responses. */
#include "replication/raft/internal.h"

uint64_t raft_new_ticket(struct raft *raft)
{
    return raft->_next_ticket++;
}

void raft_reset_peers(struct raft *raft)
{
    for (int32_t i = 0; i < raft->_peer_count; i++) {
        struct raft_peer *peer = &raft->_peers[i];
        peer->ticket = 0;
        peer->ready_ms = raft->now_ms;
        peer->has_responded = peer->has_granted = false;
    }
}

bool raft_next_response(struct raft *raft, struct raft_call **call)
{
    if (list_empty(&raft->_responses))
        return false;
    *call = CONTAINER_OF(raft->_responses.next, struct raft_call, link);
    if ((*call)->_stored > raft->_stored)
        return false;
    list_remove(&(*call)->link);
    return true;
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static void list_successors(const struct raft *raft, struct raft_message *message)
{
    const struct raft_peer *order[RAFT_VOTERS_MAX];
    bool is_known = false;
    for (int32_t i = 0; i < raft->_peer_count; i++) {
        int32_t place = i;
        for (; place > 0 && raft->_peers[i].end_offset > order[place - 1]->end_offset; place--)
            order[place] = order[place - 1];
        order[place] = &raft->_peers[i];
        is_known |= raft->_peers[i].end_offset >= 0;
    }
    message->candidates = is_known ? raft->_peer_count : 0; /* no offsets are known after a restart */
    for (int32_t i = 0; i < message->candidates; i++)
        message->preferred[i] = order[i]->key;
}

/* When the next request to this voter is due; -1: not before another event. */
static int64_t message_due_ms(const struct raft *raft, const struct raft_peer *peer, enum raft_api *api)
{
    if (peer->ticket != 0)
        return -1;
    switch (raft->state) {
    case RAFT_PROSPECTIVE:
    case RAFT_CANDIDATE:
        *api = RAFT_VOTE;
        return !peer->has_responded && raft_log_is_flushed(raft) ? peer->ready_ms : -1;
    case RAFT_FOLLOWER:
        *api = RAFT_VOTE;
        return raft->_is_pre_voting && !peer->has_responded && raft_log_is_flushed(raft) ? peer->ready_ms : -1;
    case RAFT_LEADER:
        *api = RAFT_BEGIN_EPOCH;
        return MAX(peer->begin_ms, peer->ready_ms);
    case RAFT_RESIGNED:
        *api = RAFT_END_EPOCH;
        return peer->has_responded ? -1 : peer->ready_ms;
    default:
        return -1;
    }
}

static void raft_build_message(struct raft *raft, struct raft_peer *peer, enum raft_api api,
                               struct raft_message *message)
{
    *message = (struct raft_message){
        .api = api,
        .to = peer->key.id,
        .receiver = peer->key,
        .ticket = peer->ticket = raft_new_ticket(raft),
        .epoch = raft->election.epoch,
        .pre_vote = raft->state != RAFT_CANDIDATE,
        .end = raft_log_end(raft),
    };
    peer->sent_ms = raft->now_ms;
    peer->begin_ms = raft->now_ms + raft->settings.fetch_timeout_ms / 2;
    if (api == RAFT_END_EPOCH)
        list_successors(raft, message);
}

static void raft_expire_requests(struct raft *raft)
{
    int64_t before = raft->now_ms - raft->settings.request_timeout_ms;
    for (int32_t i = 0; i < raft->_peer_count; i++)
        if (raft->_peers[i].ticket != 0 && raft->_peers[i].sent_ms <= before)
            raft->_peers[i].ticket = 0;
    if (raft->_fetch_ticket != 0 && raft->_fetch_sent_ms <= before) {
        static const struct raft_reply lost = {.error = RAFT_LOST, .leader = RAFT_NONE};
        raft_handle_fetch_response(raft, &lost);
    }
}

bool raft_next_message(struct raft *raft, struct raft_message *message)
{
    if (!raft_is_election_stored(raft))
        return false;
    raft_expire_requests(raft);
    for (int32_t i = 0; i < raft->_peer_count; i++) {
        enum raft_api api;
        int64_t due_ms = message_due_ms(raft, &raft->_peers[i], &api);
        if (due_ms >= 0 && due_ms <= raft->now_ms) {
            raft_build_message(raft, &raft->_peers[i], api, message);
            return true;
        }
    }
    return raft_next_fetch(raft, message);
}

/* ---- responses --------------------------------------------------------------------------------------------------- */

static void raft_handle_peer_response(struct raft *raft, struct raft_peer *peer, const struct raft_reply *reply)
{
    peer->ticket = 0;
    if (reply->error != KAFKA_ERROR_NONE)
        peer->ready_ms = raft->now_ms + raft->settings.retry_ms;
    if (raft->state == RAFT_PROSPECTIVE || raft->state == RAFT_CANDIDATE || raft->state == RAFT_FOLLOWER)
        raft_handle_vote_response(raft, peer, reply);
    else if (raft->state == RAFT_RESIGNED)
        peer->has_responded = reply->error == KAFKA_ERROR_NONE;
}

enum raft_verdict raft_handle_response(struct raft *raft, uint64_t ticket, const struct raft_reply *reply)
{
    struct raft_peer *peer = NULL;
    bool is_fetch = ticket != 0 && ticket == raft->_fetch_ticket;
    for (int32_t i = 0; i < raft->_peer_count && ticket != 0; i++)
        if (raft->_peers[i].ticket == ticket)
            peer = &raft->_peers[i];
    if (peer == NULL && !is_fetch)
        return RAFT_IGNORE; /* the request belongs to an earlier state */
    if (reply->error != RAFT_LOST) {
        enum raft_state state = raft->state;
        int32_t epoch = raft->election.epoch;
        raft_maybe_transition(raft, reply->epoch, reply->leader, reply->leader_is_reachable);
        if (raft->state != state || raft->election.epoch != epoch)
            return RAFT_IGNORE; /* the transition has canceled all requests */
    }
    if (is_fetch)
        return raft_handle_fetch_response(raft, reply);
    raft_handle_peer_response(raft, peer, reply);
    return RAFT_IGNORE;
}

/* ---- deadlines --------------------------------------------------------------------------------------------------- */

static int64_t sooner(int64_t at_ms, int64_t other_ms)
{
    return other_ms >= 0 && (at_ms < 0 || other_ms < at_ms) ? other_ms : at_ms;
}

int64_t raft_next_deadline(const struct raft *raft)
{
    int64_t at = raft->_quorum_ms;
    if (!raft->_replaces_log)
        at = sooner(at, raft->_election_ms);
    if (!raft->_replaces_log && raft_may_be_candidate(raft))
        at = sooner(at, raft->_fetch_ms);
    if (!raft_is_election_stored(raft))
        return at; /* nothing is sent until the election is durable */
    at = sooner(at, raft_health_deadline(raft));
    if (raft->_fetch_ticket != 0)
        at = sooner(at, raft->_fetch_sent_ms + raft->settings.request_timeout_ms);
    else if (raft_wants_fetch(raft))
        at = sooner(at, raft->_fetch_ready_ms);
    for (int32_t i = 0; i < raft->_peer_count; i++) {
        const struct raft_peer *peer = &raft->_peers[i];
        enum raft_api api;
        at = sooner(at, peer->ticket != 0 ? peer->sent_ms + raft->settings.request_timeout_ms
                                          : message_due_ms(raft, peer, &api));
    }
    return at;
}
