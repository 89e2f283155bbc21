/* replication/raft/internal.h -- declarations that the files of replication/raft share. */
#ifndef RINGMAIN_REPLICATION_RAFT_INTERNAL_H
#define RINGMAIN_REPLICATION_RAFT_INTERNAL_H

#include "core/wire/error.h"
#include "replication/raft/raft.h"

/* states.c: only these functions write raft->state and raft->election. */
void raft_become_unattached(struct raft *raft, int32_t epoch, int32_t leader);
void raft_become_prospective(struct raft *raft);
void raft_become_candidate(struct raft *raft);
void raft_become_leader(struct raft *raft);
void raft_become_follower(struct raft *raft, int32_t epoch, int32_t leader);
void raft_become_resigned(struct raft *raft);
void raft_give_vote(struct raft *raft, struct raft_key candidate);
void raft_store_election(struct raft *raft); /* although epoch, leader and vote are the same */
void raft_set_initial_voter(struct raft *raft, bool is_initial_voter);
int64_t raft_fetch_deadline(struct raft *raft); /* the fetch timeout's deadline, counted from now */
/* Handles an epoch, and possibly its leader, from any request or response. */
void raft_maybe_transition(struct raft *raft, int32_t epoch, int32_t leader, bool is_reachable);

/* votes.c */
void raft_queue_response(struct raft *raft, struct raft_call *call, int16_t error);
void raft_count_votes(struct raft *raft);
void raft_handle_vote_response(struct raft *raft, struct raft_peer *peer, const struct raft_reply *reply);

/* empty_voter.c */
void raft_note_log_end(struct raft *raft, const struct raft_vote *vote);
bool raft_may_endorse(const struct raft *raft, struct raft_point end); /* may it vote for a log that ends here? */
void raft_note_grant(struct raft *raft, struct raft_peer *peer);
void raft_note_own_log(struct raft *raft);
void raft_note_caught_up(struct raft *raft);
bool raft_is_forming(const struct raft *raft); /* it started empty, and knows of no election */
bool raft_may_elect_itself(const struct raft *raft);

/* leader.c */
void raft_advance(struct raft *raft); /* raises the high watermark to the offset that a majority has */
bool raft_quorum_is_watched(const struct raft *raft);
void raft_watch_quorum(struct raft *raft);

/* follower.c */
void raft_follow_watermark(struct raft *raft, int64_t high_watermark);
bool raft_wants_fetch(const struct raft *raft); /* once the backoff has passed */
bool raft_next_fetch(struct raft *raft, struct raft_message *message);
enum raft_verdict raft_handle_fetch_response(struct raft *raft, const struct raft_reply *reply);

/* leader_health.c */
int32_t raft_fetch_wait_ms(const struct raft *raft);
void raft_note_leader_refusal(struct raft *raft);
void raft_forget_leader_refusal(struct raft *raft); /* the leader has responded, or the state changes */
void raft_watch_leader(struct raft *raft);
bool raft_support_candidate(struct raft *raft, struct raft_key candidate);
void raft_end_pre_vote(struct raft *raft);
int64_t raft_health_deadline(const struct raft *raft);

/* messages.c */
void raft_reset_peers(struct raft *raft); /* responses to requests in flight will be ignored */
uint64_t raft_new_ticket(struct raft *raft);

static inline bool raft_key_matches(struct raft_key a, struct raft_key b)
{
    return a.id == b.id &&
           (uuid_is_zero(a.directory) || uuid_is_zero(b.directory) || uuid_equal(a.directory, b.directory));
}

static inline int32_t raft_majority(const struct raft *raft)
{
    return raft->voters.count / 2 + 1;
}

static inline struct raft_point raft_log_end(const struct raft *raft)
{
    return raft->log->end(raft->log);
}

/* Only a durable log end may be sent to others, because a vote for it must remain valid after a crash. */
static inline bool raft_log_is_flushed(const struct raft *raft)
{
    return raft->log->flushed(raft->log) >= raft_log_end(raft).offset;
}

#endif
