/* The follower fetches from the leader, and truncates its log where it diverges from the leader's. */
#include "replication/raft/internal.h"

/* ---- BeginQuorumEpoch and EndQuorumEpoch ------------------------------------------------------------------------- */

void raft_handle_begin_epoch(struct raft *raft, const struct raft_begin_epoch *begin, struct raft_call *call)
{
    int16_t error = KAFKA_ERROR_NONE;
    if (begin->epoch < raft->election.epoch)
        error = KAFKA_ERROR_FENCED_LEADER_EPOCH;
    else if (begin->leader < 0)
        error = KAFKA_ERROR_INVALID_REQUEST;
    else
        raft_maybe_transition(raft, begin->epoch, begin->leader, begin->leader_is_reachable);
    if (error == KAFKA_ERROR_NONE && raft->election.leader != begin->leader)
        error = KAFKA_ERROR_INVALID_REQUEST; /* the epoch has another leader */
    if (error == KAFKA_ERROR_NONE && begin->receiver != NULL && !raft_key_matches(*begin->receiver, raft->self))
        error = KAFKA_ERROR_INVALID_VOTER_KEY;
    raft_queue_response(raft, call, error);
}

/* The first preferred successor starts at once. The others back off exponentially, to avoid a split vote. */
static int64_t succession_delay(const struct raft *raft, const struct raft_end_epoch *end)
{
    int64_t most = raft->settings.backoff_max_ms;
    int32_t place = 0;
    while (place < end->count && !raft_key_matches(end->preferred[place], raft->self))
        place++;
    if (place == 0)
        return 0;
    if (place == end->count)
        return most;
    int64_t delay = (most >> (end->count - 1)) << (place - 1);
    return MIN(delay, most);
}

void raft_handle_end_epoch(struct raft *raft, const struct raft_end_epoch *end, struct raft_call *call)
{
    int16_t error = KAFKA_ERROR_NONE;
    if (end->epoch < raft->election.epoch)
        error = KAFKA_ERROR_FENCED_LEADER_EPOCH;
    else if (end->leader < 0 || end->count < 0 || end->count > RAFT_VOTERS_MAX)
        error = KAFKA_ERROR_INVALID_REQUEST;
    else
        raft_maybe_transition(raft, end->epoch, end->leader, end->leader_is_reachable);
    if (error == KAFKA_ERROR_NONE && raft->state == RAFT_FOLLOWER && raft->election.leader == end->leader) {
        raft->_fetch_ms = raft->now_ms + succession_delay(raft, end);
        raft->_has_fetched = false; /* the leader has resigned, so a successor may get a pre-vote */
        raft->_leader_has_resigned = true;
    }
    raft_queue_response(raft, call, error);
}

/* ---- fetching --------------------------------------------------------------------------------------------------- */

void raft_follow_watermark(struct raft *raft, int64_t high_watermark)
{
    if (high_watermark > raft->_leader_watermark)
        raft->_leader_watermark = high_watermark;
    int64_t end = raft->is_controller ? raft->log->flushed(raft->log) : raft_log_end(raft).offset;
    int64_t known = MIN(raft->_leader_watermark, end);
    if (known > raft->high_watermark)
        raft->high_watermark = known;
    if (raft->state == RAFT_FOLLOWER && known > 0 && known == raft->_leader_watermark) {
        raft->is_repairing = false;
        raft_note_caught_up(raft);
    }
}

int64_t raft_leader_watermark(const struct raft *raft)
{
    return raft->state == RAFT_LEADER ? raft_reported_watermark(raft) : raft->_leader_watermark;
}

bool raft_wants_fetch(const struct raft *raft)
{
    if ((raft->state != RAFT_FOLLOWER && raft->state != RAFT_UNATTACHED) || raft->_fetch_ticket != 0 ||
        raft->_appending || raft->_replaces_log || raft->todo.truncate)
        return false;
    /* The fetch offset acknowledges durable records. The leader may count this node as a voter before this node has
     * read that it is one. */
    return (!raft->is_controller && !raft_is_voter(raft)) || raft_log_is_flushed(raft);
}

bool raft_next_fetch(struct raft *raft, struct raft_message *message)
{
    bool is_to_leader = raft->state == RAFT_FOLLOWER && !raft->_tries_others;
    if (!raft_wants_fetch(raft) || raft->now_ms < raft->_fetch_ready_ms)
        return false;
    raft->_fetch_ticket = raft_new_ticket(raft);
    raft->_fetch_sent_ms = raft->now_ms;
    *message = (struct raft_message){
        .api = raft->_loads_snapshot ? RAFT_FETCH_SNAPSHOT : RAFT_FETCH,
        .to = is_to_leader ? raft->election.leader : RAFT_SOME_SERVER,
        .ticket = raft->_fetch_ticket,
        .epoch = raft->election.epoch,
        .end = raft_log_end(raft),
        .high_watermark = raft->high_watermark,
        .wait_ms = raft_fetch_wait_ms(raft),
        .snapshot = raft->_snapshot,
        .position = raft->_snapshot_position,
    };
    return true;
}

/* The offset up to which this log certainly matches the leader's. */
static int64_t common_end(const struct raft *raft, struct raft_point leaders)
{
    struct raft_log *log = raft->log;
    if (leaders.epoch == 0)
        return leaders.offset < raft_log_end(raft).offset ? leaders.offset : raft_log_end(raft).offset;
    struct raft_point own = log->end_of_epoch(log, leaders.epoch);
    return own.epoch == leaders.epoch && leaders.offset < own.offset ? leaders.offset : own.offset;
}

static enum raft_verdict diverged(struct raft *raft, const struct raft_reply *reply)
{
    int64_t to = common_end(raft, reply->point);
    if (to < raft->high_watermark || to < 0) {
        raft->conflicts++; /* committed records are never truncated */
        raft->_fetch_ready_ms = raft->now_ms + raft->settings.fetch_timeout_ms;
        return RAFT_IGNORE;
    }
    raft->todo.truncate = true;
    raft->todo.truncate_to = to;
    return RAFT_IGNORE;
}

static enum raft_verdict follower_handle_chunk(struct raft *raft, const struct raft_reply *reply)
{
    if (reply->error != KAFKA_ERROR_NONE || reply->snapshot_position <= raft->_snapshot_position ||
        reply->snapshot_position > reply->snapshot_bytes) {
        raft->_loads_snapshot = false; /* the snapshot is gone or has changed; a Fetch finds the current one */
        raft->_fetch_ready_ms = raft->now_ms + raft->settings.retry_ms;
        return RAFT_DROP_CHUNKS;
    }
    raft->_snapshot_position = reply->snapshot_position;
    raft->_replaces_log = reply->snapshot_position == reply->snapshot_bytes;
    return RAFT_KEEP_CHUNK;
}

/* Handles a successful response from the leader of the current epoch. */
static enum raft_verdict follower_handle_response(struct raft *raft, const struct raft_reply *reply)
{
    if (!raft->_leader_has_resigned) { /* else the response predates the resignation */
        raft->_fetch_ms = raft_fetch_deadline(raft);
        raft->_has_fetched = true;
    }
    if (raft->_loads_snapshot)
        return follower_handle_chunk(raft, reply);
    if (reply->is_diverging)
        return diverged(raft, reply);
    if (reply->has_snapshot) {
        if (reply->point.offset < raft->high_watermark || reply->point.offset < 0) {
            raft->conflicts++;
            raft->_fetch_ready_ms = raft->now_ms + raft->settings.fetch_timeout_ms;
            return RAFT_IGNORE;
        }
        raft->_loads_snapshot = true;
        raft->_snapshot = reply->point;
        raft->_snapshot_position = 0;
        return RAFT_IGNORE;
    }
    raft->_appending = true;
    raft_follow_watermark(raft, reply->high_watermark);
    return RAFT_APPEND;
}

enum raft_verdict raft_handle_fetch_response(struct raft *raft, const struct raft_reply *reply)
{
    bool was_to_leader = raft->state == RAFT_FOLLOWER && !raft->_tries_others;
    bool is_followed = raft->state == RAFT_FOLLOWER && reply->error == KAFKA_ERROR_NONE &&
                       reply->epoch == raft->election.epoch && reply->leader == raft->election.leader;
    raft->_fetch_ticket = 0;
    if (was_to_leader && reply->is_gone)
        raft_note_leader_refusal(raft);
    else if ((was_to_leader && reply->error != RAFT_LOST) || is_followed)
        raft_forget_leader_refusal(raft);
    if (is_followed) {
        raft->_tries_others = false;
        return follower_handle_response(raft, reply);
    }
    if (was_to_leader && raft->_loads_snapshot && reply->error != RAFT_LOST && reply->epoch == raft->election.epoch)
        return follower_handle_chunk(raft, reply);
    raft->_fetch_ready_ms = raft->now_ms + raft->settings.retry_ms;
    raft->_tries_others = raft->state == RAFT_FOLLOWER && !raft->_tries_others; /* alternate */
    return RAFT_IGNORE;
}

void raft_log_truncated(struct raft *raft)
{
    int64_t end = raft_log_end(raft).offset;
    if (raft->_replaces_log) {
        raft->_loads_snapshot = raft->_replaces_log = false;
        if (end > raft->high_watermark)
            raft->high_watermark = end; /* a snapshot holds only committed records */
    }
    raft_note_own_log(raft);
    ASSERT(raft->high_watermark <= end);
}
