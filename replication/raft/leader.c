/* The leader tracks each voter's offset, advances the high watermark, and checks that a majority still fetches. */
#include "replication/raft/internal.h"

/* ---- the high watermark ----------------------------------------------------------------------------------------- */

static void sort_falling(int64_t *ends, int32_t count)
{
    for (int32_t i = 1; i < count; i++) {
        int64_t end = ends[i];
        int32_t place = i;
        for (; place > 0 && ends[place - 1] < end; place--)
            ends[place] = ends[place - 1];
        ends[place] = end;
    }
}

void raft_advance(struct raft *raft)
{
    int64_t ends[RAFT_VOTERS_MAX];
    int32_t count = 0;
    if (raft->state != RAFT_LEADER || raft->voters.count == 0)
        return;
    if (raft_is_voter(raft))
        ends[count++] = raft->log->flushed(raft->log);
    for (int32_t i = 0; i < raft->_peer_count; i++)
        ends[count++] = raft->_peers[i].end_offset;
    sort_falling(ends, count);
    int64_t common = ends[count / 2];
    if (common <= raft->_epoch_start || common <= raft->high_watermark)
        return; /* records of earlier epochs commit together with the first record of this one */
    raft->high_watermark = common;
    raft->todo.wake_fetches = true;
    if (!raft_is_voter(raft) && common > raft->_voters_offset)
        raft_become_resigned(raft); /* its removal from the voters is committed */
}

int64_t raft_reported_watermark(const struct raft *raft)
{
    bool is_known = raft->state != RAFT_LEADER || raft->high_watermark > raft->_epoch_start;
    return is_known ? raft->high_watermark : -1;
}

void raft_log_appended(struct raft *raft)
{
    raft->_appending = false;
    if (raft->state == RAFT_LEADER) {
        raft->_has_begun = true;
        raft->todo.wake_fetches = true;
    }
}

void raft_log_flushed(struct raft *raft)
{
    raft_note_own_log(raft);
    if (raft->state == RAFT_LEADER)
        raft_advance(raft);
    else
        raft_follow_watermark(raft, -1);
}

/* ---- fetches ---------------------------------------------------------------------------------------------------- */

int16_t raft_refuse_unless_leading(const struct raft *raft, int32_t epoch)
{
    if (epoch != RAFT_NONE && epoch < raft->election.epoch)
        return KAFKA_ERROR_FENCED_LEADER_EPOCH;
    if (epoch != RAFT_NONE && epoch > raft->election.epoch)
        return KAFKA_ERROR_UNKNOWN_LEADER_EPOCH;
    if (raft->state != RAFT_LEADER)
        return KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    return raft->is_stopping ? KAFKA_ERROR_BROKER_NOT_AVAILABLE : KAFKA_ERROR_NONE;
}

/* Decides whether the replica gets records, must truncate, or must load a snapshot. */
static enum raft_fetch_kind compare_logs(struct raft *raft, struct raft_fetch *fetch)
{
    struct raft_log *log = raft->log;
    struct raft_point newest, oldest;
    int64_t start = log->start(log);
    bool has_snapshot = log->newest_snapshot(log, &newest) && log->oldest_snapshot(log, &oldest);
    if (has_snapshot && (fetch->offset == 0 || fetch->offset < start || fetch->last_epoch < oldest.epoch ||
                         (fetch->offset == start && fetch->last_epoch != oldest.epoch))) {
        fetch->point = newest;
        return RAFT_FETCH_LOADS;
    }
    if (fetch->offset == 0)
        return RAFT_FETCH_RECORDS;
    struct raft_point common = log->end_of_epoch(log, fetch->last_epoch);
    if (common.epoch == fetch->last_epoch && common.offset >= fetch->offset)
        return RAFT_FETCH_RECORDS;
    fetch->point = common;
    if (has_snapshot && common.offset == oldest.offset && common.epoch == oldest.epoch) {
        fetch->point = newest;
        return RAFT_FETCH_LOADS;
    }
    return RAFT_FETCH_DIVERGES;
}

/* A valid fetch acknowledges that everything below its offset is durable on the replica. */
static void note_fetch(struct raft *raft, const struct raft_fetch *fetch)
{
    struct raft_peer *peer = (struct raft_peer *)raft_peer_of(raft, fetch->replica);
    int64_t end = raft_log_end(raft).offset;
    if (peer == NULL)
        return; /* an observer */
    if (fetch->offset >= end)
        peer->caught_up_ms = raft->now_ms;
    else if (peer->end_at_fetch >= 0 && fetch->offset >= peer->end_at_fetch)
        peer->caught_up_ms = peer->fetched_ms;
    peer->end_at_fetch = end;
    peer->fetched_ms = raft->now_ms;
    peer->begin_ms = raft->now_ms + raft->settings.fetch_timeout_ms / 2;
    peer->end_offset = fetch->offset;
    peer->counts = true;
    raft_advance(raft);
    if (raft_quorum_is_watched(raft)) {
        int32_t fetched_count = raft_is_voter(raft);
        for (int32_t i = 0; i < raft->_peer_count; i++)
            fetched_count += raft->_peers[i].counts;
        if (fetched_count >= raft_majority(raft))
            raft_watch_quorum(raft);
    }
}

void raft_handle_fetch(struct raft *raft, struct raft_fetch *fetch)
{
    fetch->kind = RAFT_FETCH_REFUSED;
    fetch->may_wait = false;
    if (fetch->offset < 0 || fetch->last_epoch < 0 || fetch->last_epoch > fetch->epoch) {
        fetch->error = KAFKA_ERROR_INVALID_REQUEST;
        return;
    }
    fetch->error = raft_refuse_unless_leading(raft, fetch->epoch);
    if (fetch->error != KAFKA_ERROR_NONE)
        return;
    ASSERT(raft_is_election_stored(raft)); /* else it could lead this epoch once more after a crash, with another log */
    fetch->kind = compare_logs(raft, fetch);
    if (fetch->kind != RAFT_FETCH_RECORDS)
        return;
    note_fetch(raft, fetch);
    fetch->may_wait =
        fetch->offset >= raft_log_end(raft).offset && fetch->high_watermark >= raft_reported_watermark(raft);
}

/* ---- check quorum ------------------------------------------------------------------------------------------------ */

bool raft_quorum_is_watched(const struct raft *raft)
{
    return raft->state == RAFT_LEADER && (raft->voters.count > 1 || !raft_is_voter(raft));
}

static int64_t check_quorum_timeout_ms(const struct raft *raft)
{
    return raft->settings.fetch_timeout_ms * 3 / 2;
}

int64_t raft_majority_fetched_ms(const struct raft *raft)
{
    return raft_quorum_is_watched(raft) ? raft->_quorum_ms - check_quorum_timeout_ms(raft) : -1;
}

void raft_watch_quorum(struct raft *raft)
{
    raft->_quorum_ms = raft_quorum_is_watched(raft) ? raft->now_ms + check_quorum_timeout_ms(raft) : -1;
    for (int32_t i = 0; i < raft->_peer_count; i++)
        raft->_peers[i].counts = false;
}
