/* The vote of a controller that started with an empty log (ringmain.quorum.wait.for.all.voters).
 *
 * An empty log means either a new cluster or a replaced disk, and the node cannot tell which. After a disk replacement
 * it has forgotten records that it acknowledged, so its vote no longer proves that a candidate has every committed
 * record. Two such voters out of three could even elect each other and start a second, empty history.
 *
 * The node therefore votes, also for itself, only after it has seen the log end of every other voter, and only for a
 * log that is at least as complete as all of them. Every voter without a leader sends its log end in its Vote requests,
 * so no additional request is needed and Apache Kafka's controllers take part. The restriction ends when the node has
 * caught up with a leader or has been elected. */
#include "replication/raft/internal.h"

static bool empty_voter_is_behind(struct raft_point end, struct raft_point other)
{
    return end.epoch < other.epoch || (end.epoch == other.epoch && end.offset < other.offset);
}

void raft_note_log_end(struct raft *raft, const struct raft_vote *vote)
{
    for (int32_t i = 0; i < raft->_peer_count && raft->started_empty; i++) {
        struct raft_peer *peer = &raft->_peers[i];
        if (raft_key_matches(peer->key, vote->candidate)) {
            peer->has_reported = true;
            peer->reported_end = vote->end;
        }
    }
}

bool raft_may_endorse(const struct raft *raft, struct raft_point end)
{
    for (int32_t i = 0; i < raft->_peer_count && raft->started_empty; i++)
        if (!raft->_peers[i].has_reported || empty_voter_is_behind(end, raft->_peers[i].reported_end))
            return false;
    return true;
}
