/* The voter set, and the conditions for adding or removing one voter at a time (KIP-853). */
#include "replication/raft/internal.h"

static struct raft_peer *find_peer(struct raft_peer *peers, int32_t count, struct raft_key key)
{
    for (int32_t i = 0; i < count; i++)
        if (raft_key_matches(peers[i].key, key))
            return &peers[i];
    return NULL;
}

const struct raft_peer *raft_peer_of(const struct raft *raft, struct raft_key key)
{
    return find_peer(((struct raft *)(uintptr_t)raft)->_peers, raft->_peer_count, key);
}

void raft_set_voters(struct raft *raft, const struct raft_voters_record *record)
{
    const struct raft_voters *voters = &record->voters;
    struct raft_peer before[RAFT_VOTERS_MAX];
    int32_t before_count = raft->_peer_count;
    bool could_be_candidate = raft_may_be_candidate(raft);
    ASSERT(voters->count >= 0 && voters->count <= RAFT_VOTERS_MAX);
    memcpy(before, raft->_peers, sizeof before);
    raft->voters = *voters;
    raft->_voters_offset = record->offset;
    raft->_was_voter = record->was_before;
    raft->_peer_count = 0;
    raft->_is_voter = false;
    for (int32_t i = 0; i < voters->count; i++) {
        if (raft_key_matches(voters->keys[i], raft->self)) {
            raft->_is_voter = true;
            continue;
        }
        struct raft_peer *known = find_peer(before, before_count, voters->keys[i]);
        struct raft_peer *peer = &raft->_peers[raft->_peer_count++];
        *peer = known != NULL ? *known
                              : (struct raft_peer){.end_offset = -1,
                                                   .fetched_ms = -1,
                                                   .caught_up_ms = -1,
                                                   .end_at_fetch = -1,
                                                   .ready_ms = raft->now_ms,
                                                   .begin_ms = raft->now_ms};
        peer->key = voters->keys[i];
    }
    if (raft->state == RAFT_LEADER && raft_quorum_is_watched(raft) != (raft->_quorum_ms >= 0))
        raft_watch_quorum(raft);
    raft_advance(raft);
    if (could_be_candidate != raft_may_be_candidate(raft) && raft->state == RAFT_UNATTACHED)
        raft_become_unattached(raft, raft->election.epoch, raft->election.leader); /* starts or stops the timer */
}

/* ---- changes ---------------------------------------------------------------------------------------------------- */

static int16_t refuse_change(const struct raft *raft)
{
    int16_t error = raft_refuse_unless_leading(raft, RAFT_NONE);
    if (error != KAFKA_ERROR_NONE)
        return error;
    if (raft_reported_watermark(raft) < 0 || raft->_voters_offset >= raft->high_watermark)
        return KAFKA_ERROR_REQUEST_TIMED_OUT; /* the previous change is not committed */
    return KAFKA_ERROR_NONE;
}

int16_t raft_may_add(const struct raft *raft, struct raft_key key, int64_t caught_up_ms)
{
    enum { AN_HOUR_MS = 3600000 };
    if (key.id < 0 || uuid_is_zero(key.directory))
        return KAFKA_ERROR_INVALID_REQUEST;
    int16_t error = refuse_change(raft);
    if (error != KAFKA_ERROR_NONE)
        return error;
    for (int32_t i = 0; i < raft->voters.count; i++)
        if (raft->voters.keys[i].id == key.id)
            return KAFKA_ERROR_DUPLICATE_VOTER;
    bool has_caught_up = caught_up_ms >= 0 && raft->now_ms - caught_up_ms <= AN_HOUR_MS;
    return has_caught_up && raft->voters.count < RAFT_VOTERS_MAX ? KAFKA_ERROR_NONE : KAFKA_ERROR_REQUEST_TIMED_OUT;
}

int16_t raft_may_remove(const struct raft *raft, struct raft_key key)
{
    if (key.id < 0 || uuid_is_zero(key.directory))
        return KAFKA_ERROR_INVALID_REQUEST;
    int16_t error = refuse_change(raft);
    if (error != KAFKA_ERROR_NONE)
        return error;
    for (int32_t i = 0; i < raft->voters.count; i++)
        if (raft_key_matches(raft->voters.keys[i], key))
            return raft->voters.count > 1 ? KAFKA_ERROR_NONE : KAFKA_ERROR_VOTER_NOT_FOUND;
    return KAFKA_ERROR_VOTER_NOT_FOUND;
}
