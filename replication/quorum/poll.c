/* Drives the Raft state machine once per event-loop iteration (Kafka's KafkaRaftClient.poll). This is the only place
 * that acts on raft->todo:
 *
 *   event -> state machine -> truncate, begin an epoch, append, store quorum-state -> apply committed records
 *                          -> send responses and requests, once the state that they depend on is on disk
 */
#include "io/base/duration.h"
#include "io/base/mem_overdraft.h"
#include "replication/quorum/internal.h"

#include "core/wire/schema/quorum/quorum_records.h"
#include "io/reactor/diag.h"

void quorum_event(struct quorum *quorum)
{
    io_at_turn_end(quorum->io, &quorum->at_turn_end);
}

/* ---- what is committed ------------------------------------------------------------------------------------------ */

static void poll_apply_entry(struct quorum *quorum, const struct quorum_entry *entry)
{
    struct arena arena;
    char why[WHY_SIZE] = "";
    struct replay_place place = {.from = entry->header.base_offset, .last = entry->header.base_offset};
    struct mem_overdraft overdraft = mem_overdraft_begin(quorum->mem);
    arena_init(&arena, quorum->mem, (size_t)64 << 20);
    enum err err = quorum_tell_batch(quorum, &entry->header, entry->data, &arena, &place, why);
    arena_fini(&arena);
    mem_overdraft_end(&overdraft);
    if (err != ERR_OK && quorum->refusal == QUORUM_NOT_REFUSED) /* continuing would make this node's metadata diverge */
        DIAG(quorum->io, DIAG_ERROR,
             "a committed metadata record cannot be applied; restart the node to replay the metadata log",
             "reason=\"%s\" error=\"%s\"", why, err_text(err));
    quorum->failed |= err != ERR_OK;
}

static void poll_settle(struct quorum *quorum)
{
    struct mem_overdraft overdraft = mem_overdraft_begin(quorum->mem);
    quorum->replay->settled(quorum->replay, quorum->committed, quorum->committed_epoch);
    mem_overdraft_end(&overdraft);
}

void quorum_commit(struct quorum *quorum, int64_t end_offset)
{
    bool has_applied = false;
    while (!list_empty(&quorum->entries) && !quorum->failed) {
        struct quorum_entry *entry = CONTAINER_OF(quorum->entries.next, struct quorum_entry, link);
        if (batch_last_offset(&entry->header) >= end_offset)
            break;
        struct quorum_proposal *proposal = entry->proposal;
        if (proposal != NULL && has_applied) { /* its image builds on the applied records */
            poll_settle(quorum);
            has_applied = false;
        }
        list_remove(&entry->link);
        quorum->committed = batch_last_offset(&entry->header);
        quorum->committed_epoch = entry->header.leader_epoch;
        quorum->committed_ms = entry->header.max_timestamp;
        quorum_history_commit(quorum, &entry->header);
        if (proposal == NULL) {
            poll_apply_entry(quorum, entry);
            has_applied = true;
        }
        quorum_free_entry(quorum, entry);
        if (proposal != NULL) {
            ASSERT(proposal->offset == quorum->committed); /* its image was built with this offset */
            ASSERT(!quorum->is_alone || quorum->committed < log_durable_offset(quorum->log));
            proposal->_entry = NULL;
            proposal->err = ERR_OK;
            proposal->done(proposal);
        }
    }
    if (has_applied)
        poll_settle(quorum);
    quorum_note_later(quorum);
}

/* ---- this node leads -------------------------------------------------------------------------------------------- */

enum err quorum_append_controls(struct quorum *quorum, const struct quorum_control *records, int count)
{
    quorum_append_queued(quorum); /* their offsets are already assigned */
    uint8_t *scratch = mem_alloc(quorum->mem, CONTROL_BATCH_MAX);
    if (scratch == NULL)
        return ERR_NO_MEMORY;
    struct slice batch = quorum_make_control(scratch, io_wall_ms(quorum->io), records, count);
    ASSERT(quorum_batch_is_sound(batch.data, batch.length));
    struct quorum_entry *entry = quorum_copy_entry(quorum, batch);
    mem_free(quorum->mem, scratch, CONTROL_BATCH_MAX);
    if (entry == NULL)
        return ERR_NO_MEMORY;
    struct list one;
    list_init(&one);
    list_push_back(&one, &entry->link);
    enum err err = quorum_append(quorum, &one, quorum->raft.election.epoch);
    if (err != ERR_OK)
        quorum_free_entry(quorum, entry);
    else
        err = quorum_note_control(quorum, &entry->header, entry->data);
    quorum->failed |= err != ERR_OK && log_is_sealed(quorum->log);
    quorum->next_offset = log_end_offset(quorum->log);
    return err;
}

/* An epoch starts with a LeaderChange record (KIP-595). The voters follow if only the bootstrap snapshot names them
 * so far. After a lack of resources it is retried. */
static enum err begin_epoch(struct quorum *quorum)
{
    struct leader_change_message message;
    struct leader_change_message_voter items[RAFT_VOTERS_MAX];
    const struct raft_voters *keys = &quorum->raft.voters;
    uint8_t version[5] = {0}; /* schema version, level, no tags */
    struct wire_writer change, voters;
    wire_set_defaults(&leader_change_message_struct, &message);
    message.leader_id = quorum->node_id;
    for (int32_t i = 0; i < keys->count; i++)
        items[i] = (struct leader_change_message_voter){.voter_id = keys->keys[i].id};
    message.voters.items = items;
    message.voters.count = keys->count;
    message.granting_voters.items = &(struct leader_change_message_voter){.voter_id = quorum->node_id};
    message.granting_voters.count = 1;
    wire_writer_init(&change, quorum->mem);
    wire_writer_init(&voters, quorum->mem);
    bool is_first = quorum->kraft_version > 0 && quorum_voters(quorum)->offset < 0;
    enum err err = wire_encode(&leader_change_message_schema, 0, &message, &change);
    if (err == ERR_OK && is_first)
        err = quorum_write_voters(quorum, quorum_voters(quorum), &voters);
    if (err == ERR_OK && change.failed)
        err = ERR_NO_MEMORY;
    put_i16(version + 2, quorum->kraft_version);
    struct quorum_control records[] = {{CONTROL_LEADER_CHANGE, slice_of(change.data, change.length)},
                                       {CONTROL_KRAFT_VERSION, slice_of(version, sizeof version)},
                                       {CONTROL_VOTERS, slice_of(voters.data, voters.length)}};
    if (err == ERR_OK)
        err = quorum_append_controls(quorum, records, is_first ? 3 : 1);
    wire_writer_fini(&change);
    wire_writer_fini(&voters);
    return err;
}

static void lead(struct quorum *quorum)
{
    struct raft *raft = &quorum->raft;
    if (raft->state != RAFT_LEADER)
        return;
    if (raft->todo.begin_epoch && begin_epoch(quorum) == ERR_OK) {
        raft->todo.begin_epoch = false;
        raft_log_appended(raft);
    }
    if (raft->todo.begin_epoch || list_empty(&quorum->queued))
        return;
    quorum_append_queued(quorum);
    raft_log_appended(raft);
}

/* Fails the open proposals when this node stops leading, and reports changes of leader or epoch. */
static void note_role(struct quorum *quorum)
{
    bool is_active = quorum_is_active(quorum);
    bool has_changed = quorum->raft.todo.notify_leader || is_active != quorum->was_active;
    if (quorum->was_active && !is_active)
        quorum_give_up_proposals(quorum, ERR_NOT_LEADER);
    quorum->was_active = is_active;
    quorum->raft.todo.notify_leader = false;
    if (!has_changed)
        return;
    quorum->next_offset = is_active ? quorum->next_offset : log_end_offset(quorum->log);
    quorum->replay->changed(quorum->replay);
}

/* ---- the poll ---------------------------------------------------------------------------------------------------- */

static void poll_send_responses(struct quorum *quorum)
{
    struct raft_call *response;
    while (raft_next_response(&quorum->raft, &response)) {
        struct quorum_call *call = CONTAINER_OF(response, struct quorum_call, raft);
        call->done(call);
    }
}

static void set_timer(struct quorum *quorum)
{
    int64_t at_ms = raft_next_deadline(&quorum->raft), now_ns = io_now_ns(quorum->io);
    int64_t at_ns = at_ms < 0 ? INT64_MAX : at_ms * NS_PER_MS;
    int64_t fetch_deadline_ns = quorum_next_patience_ns(quorum);
    if (fetch_deadline_ns >= 0 && fetch_deadline_ns < at_ns)
        at_ns = fetch_deadline_ns;
    if (quorum->join.due_ms >= 0 && quorum->join.due_ms * NS_PER_MS < at_ns)
        at_ns = quorum->join.due_ms * NS_PER_MS;
    if (quorum->changes.open != NULL && quorum->changes.open->_until_ms * NS_PER_MS < at_ns)
        at_ns = quorum->changes.open->_until_ms * NS_PER_MS;
    if (quorum->is_stopping && quorum->network.leave_until_ms >= 0 &&
        quorum->network.leave_until_ms * NS_PER_MS < at_ns)
        at_ns = quorum->network.leave_until_ms * NS_PER_MS;
    bool is_short = quorum->raft.todo.begin_epoch || quorum->raft.todo.store_election;
    if (is_short && at_ns > now_ns + QUORUM_PAUSE_MS * NS_PER_MS)
        at_ns = now_ns + QUORUM_PAUSE_MS * NS_PER_MS;
    if (at_ns == INT64_MAX) {
        io_timer_stop(quorum->io, &quorum->timer);
        return;
    }
    if (io_timer_start(quorum->io, &quorum->timer, at_ns > now_ns ? at_ns : now_ns + NS_PER_MS) != ERR_OK)
        MAYBE(false); /* without memory for the timer, the next event polls again */
}

static void poll_run_effects(struct quorum *quorum)
{
    struct raft *raft = &quorum->raft;
    if (raft->todo.truncate && !quorum->follower.is_truncating)
        quorum_truncate(quorum);
    note_role(quorum);
    if (!quorum->follower.is_truncating)
        lead(quorum);
    quorum_step_down_if_full(quorum);
    if (log_end_offset(quorum->log) > log_durable_offset(quorum->log) && !quorum->follower.is_truncating)
        log_flush(quorum->log);
    if (raft->todo.store_election && !quorum->store.is_writing)
        quorum_store_election(quorum);
    quorum_commit(quorum, raft->high_watermark);
    quorum_look_at_change(quorum);
    quorum_update_own_address(quorum);
    quorum_look_at_mending(quorum);
    quorum_join(quorum);
    note_role(quorum); /* the commit may have made this node the active controller */
    poll_send_responses(quorum);
    quorum_ask_others(quorum);
    quorum_leave(quorum);
}

/* A failed quorum takes no further part. Its owner is notified once. */
static void note_failure(struct quorum *quorum)
{
    if (!quorum->failed || quorum->has_told_failure)
        return;
    quorum->has_told_failure = true;
    quorum_give_up_proposals(quorum, ERR_SEALED);
    quorum->replay->changed(quorum->replay);
}

void quorum_turn_end(struct io_hook *hook)
{
    enum { ROUNDS = 8 }; /* each round may enable more work; needing more would be a bug */
    struct quorum *quorum = CONTAINER_OF(hook, struct quorum, at_turn_end);
    note_failure(quorum);
    if (!quorum_is_polled(quorum) || quorum->failed)
        return;
    struct raft *raft = &quorum->raft;
    raft_now(raft, quorum_now_ms(quorum));
    raft_tick(raft);
    int64_t fetch_deadline_ns = quorum_next_patience_ns(quorum);
    raft->todo.wake_fetches |= fetch_deadline_ns >= 0 && fetch_deadline_ns <= io_now_ns(quorum->io);
    poll_run_effects(quorum);
    for (int i = 0; i < ROUNDS && raft->todo.wake_fetches; i++) {
        raft->todo.wake_fetches = false;
        quorum_serve_parked(quorum, false);
        poll_run_effects(quorum);
    }
    raft_check(raft);
    quorum_report(quorum);
    set_timer(quorum);
    if (!quorum->failed && quorum->replay->unsupported[0] != '\0' && quorum_current_ns(quorum, quorum->committed) >= 0)
        quorum_refuse_unsupported(quorum, "");
    note_failure(quorum);
}
