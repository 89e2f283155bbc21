#include "tests/raft/node.h"

#include "core/wire/error.h"

static void carry_out(struct node *node);

/* ---- the toy log ------------------------------------------------------------------------------------------------ */

static struct disk *disk_of(struct raft_log *log)
{
    return &CONTAINER_OF(log, struct node, log)->disk;
}

static struct raft_point log_end(struct raft_log *log)
{
    const struct disk *disk = disk_of(log);
    int32_t epoch = disk->end > disk->start ? disk->entries[disk->end - 1].epoch : disk->snapshot.epoch;
    return (struct raft_point){disk->end, epoch};
}

static int64_t log_flushed(struct raft_log *log)
{
    return disk_of(log)->flushed;
}

static int64_t log_start(struct raft_log *log)
{
    return disk_of(log)->start;
}

static struct raft_point log_end_of_epoch(struct raft_log *log, int32_t epoch)
{
    const struct disk *disk = disk_of(log);
    struct raft_point last = log_end(log);
    if (epoch >= last.epoch)
        return last;
    for (int64_t end = disk->end; end > disk->start; end--)
        if (disk->entries[end - 1].epoch <= epoch)
            return (struct raft_point){end, disk->entries[end - 1].epoch};
    if (disk->snapshot.offset > 0 && disk->snapshot.epoch <= epoch)
        return disk->snapshot;
    return (struct raft_point){disk->start, epoch};
}

static bool log_snapshot(struct raft_log *log, struct raft_point *id)
{
    *id = disk_of(log)->snapshot;
    return id->offset > 0;
}

/* ---- voters ----------------------------------------------------------------------------------------------------- */

static struct raft_key key_of(int node)
{
    return (struct raft_key){node, {{(uint8_t)(node + 1), 1}}};
}

static uint32_t voters_before(const struct node *node, int64_t *at)
{
    while (*at >= 0 && node->disk.entries[*at].voters == 0)
        --*at;
    return *at >= 0 ? node->disk.entries[*at].voters : (1u << node->nodes->voters) - 1;
}

/* The last record about voters counts, committed or not. */
static struct raft_voters_record last_voters(const struct node *node)
{
    int64_t at = node->disk.end - 1, before;
    uint32_t bits = voters_before(node, &at);
    struct raft_voters_record record = {.offset = at};
    for (int i = 0; i < node->nodes->count; i++)
        if (bits & (1u << i))
            record.voters.keys[record.voters.count++] = key_of(i);
    before = at - 1;
    record.was_before = at >= 0 && (voters_before(node, &before) & (1u << node->id)) != 0;
    return record;
}

static void apply_voters(struct node *node)
{
    struct raft_voters_record record = last_voters(node);
    raft_set_voters(&node->raft, &record);
}

/* ---- life ------------------------------------------------------------------------------------------------------- */

void node_init(struct nodes *nodes, int id, struct entry *entries)
{
    nodes->all[id] = (struct node){
        .nodes = nodes,
        .id = id,
        .log = {log_end, log_flushed, log_start, log_end_of_epoch, log_snapshot, log_snapshot},
        .disk.entries = entries,
    };
}

void node_start(struct node *node)
{
    struct nodes *nodes = node->nodes;
    struct raft_voters_record voters = last_voters(node);
    node->is_up = true;
    node->life++;
    node->is_flushing = node->is_storing = false;
    node->watermark = -1;
    struct raft_options options = {
        .self = key_of(node->id),
        .is_controller = true,
        .settings = nodes->settings,
        .log = &node->log,
        .random = &nodes->random,
        .voters = &voters,
        .stored = node->disk.has_election ? &node->disk.election : NULL,
        .now_ms = nodes->now_ms,
    };
    raft_init(&node->raft, &options);
    carry_out(node);
}

/* It takes the log's place. */
static void take_snapshot(struct node *node)
{
    struct promises *promises = &node->nodes->promises;
    struct disk *disk = &node->disk;
    if (disk->loading.offset > promises->committed_end) {
        promises_break(promises, "a snapshot holds what was never committed");
        return;
    }
    node->nodes->counts.snapshots++;
    for (int64_t at = 0; at < disk->loading.offset; at++)
        disk->entries[at] = promises->committed[at].entry;
    disk->snapshot = disk->loading;
    disk->start = disk->end = disk->flushed = disk->snapshot.offset;
    disk->loading = (struct raft_point){0};
}

void node_crash(struct node *node, int64_t kept, bool is_stored)
{
    node->nodes->counts.crashes++;
    node->is_up = false;
    node->parked_count = 0;
    memset(node->calls, 0, sizeof node->calls);
    node->disk.end = node->disk.flushed = node->disk.flushed + kept;
    if (is_stored && node->disk.loading.offset > 0)
        take_snapshot(node);
    node->disk.loading = (struct raft_point){0};
    if (node->is_storing && is_stored) {
        node->disk.election = node->disk.storing;
        node->disk.has_election = true;
    }
}

/* ---- the log grows and shrinks ---------------------------------------------------------------------------------- */

static void start_flush(struct node *node)
{
    if (node->is_flushing || node->disk.flushed == node->disk.end)
        return;
    node->is_flushing = true;
    node->flushing_to = node->disk.end;
    node->nodes->host->flush(node);
}

static void append(struct node *node, const struct entry *entry)
{
    if (node->disk.end == node->nodes->log_max)
        return;
    promise_place(&node->nodes->promises, node->disk.entries, node->disk.end, entry);
    node->disk.entries[node->disk.end++] = *entry;
    if (entry->voters != 0)
        apply_voters(node);
    start_flush(node);
}

/* As the leader. */
static void append_own(struct node *node, uint16_t voters)
{
    const struct disk *disk = &node->disk;
    int32_t epoch = node->raft.election.epoch;
    uint32_t value = (uint32_t)epoch << 22 | (uint32_t)(disk->end & 0x7ff) << 11 | (node->life & 0x7f) << 4;
    struct entry entry = {.epoch = epoch,
                          .value = value | (uint32_t)(node->id + 1),
                          .before = disk->end > 0 ? disk->entries[disk->end - 1].value : 0,
                          .voters = voters};
    append(node, &entry);
    raft_log_appended(&node->raft);
}

static void truncate_to(struct node *node, int64_t to)
{
    node->nodes->counts.truncations++;
    node->disk.end = to;
    if (node->disk.flushed > to)
        node->disk.flushed = to;
    if (node->flushing_to > to)
        node->flushing_to = to; /* what takes the place of these records comes too late for this flush */
    apply_voters(node);
}

static bool has_on_device(const struct node *node, int64_t at, const struct entry *entry)
{
    return node->disk.flushed > at && node->disk.entries[at].value == entry->value;
}

static void check_commits(struct node *node)
{
    struct nodes *nodes = node->nodes;
    struct promises *promises = &nodes->promises;
    int64_t watermark = node->raft.high_watermark;
    bool is_first = false;
    if (watermark < node->watermark)
        promises_break(promises, "a high watermark fell");
    for (int64_t at = node->watermark < 0 ? 0 : node->watermark; at < watermark; at++) {
        is_first = promise_committed(promises, at, &node->disk.entries[at], node->raft.election.epoch);
        nodes->counts.commits += is_first;
    }
    node->watermark = watermark;
    if (!is_first)
        return;
    int holders = 0;
    const struct raft_voters *voters = &node->raft.voters;
    for (int i = 0; i < voters->count; i++)
        holders += has_on_device(&nodes->all[voters->keys[i].id], watermark - 1, &node->disk.entries[watermark - 1]);
    if (holders <= voters->count / 2)
        promises_break(promises, "a record was committed that no majority has on its devices");
}

/* ---- fetches ---------------------------------------------------------------------------------------------------- */

static struct raft_reply reply_of(const struct node *node, int16_t error)
{
    const struct raft_election *election = &node->raft.election;
    return (struct raft_reply){
        .error = error, .epoch = election->epoch, .leader = election->leader, .leader_is_reachable = true};
}

/* True: answered; false: it has to wait. */
static bool serve_fetch(struct node *node, const struct parked_fetch *parked)
{
    struct nodes *nodes = node->nodes;
    struct raft_fetch fetch = {.replica = key_of(parked->from.node),
                               .epoch = parked->epoch,
                               .last_epoch = parked->last_epoch,
                               .offset = parked->offset,
                               .high_watermark = parked->high_watermark};
    if (!raft_is_election_stored(&node->raft))
        return false;
    raft_handle_fetch(&node->raft, &fetch);
    if (fetch.may_wait && nodes->now_ms < parked->until_ms)
        return false;
    struct answer answer;
    answer.to = parked->from;
    answer.reply = reply_of(node, fetch.error);
    answer.reply.is_diverging = fetch.kind == RAFT_FETCH_DIVERGES;
    answer.reply.has_snapshot = fetch.kind == RAFT_FETCH_LOADS;
    answer.reply.point = fetch.point;
    answer.reply.high_watermark = raft_reported_watermark(&node->raft);
    answer.first = fetch.offset;
    answer.count = 0;
    if (fetch.kind == RAFT_FETCH_RECORDS)
        for (int64_t at = fetch.offset; at < node->disk.end && answer.count < NODE_BATCH; at++)
            answer.entries[answer.count++] = node->disk.entries[at];
    nodes->host->answer(nodes, node->id, &answer);
    return true;
}

static void serve_parked(struct node *node)
{
    int kept = 0, count = node->parked_count;
    for (int i = 0; i < count; i++)
        if (!serve_fetch(node, &node->parked[i]))
            node->parked[kept++] = node->parked[i];
    node->parked_count = kept;
}

static void take_fetch(struct node *node, const struct question *question)
{
    const struct raft_message *message = &question->message;
    struct parked_fetch fetch = {.from = question->from,
                                 .epoch = message->epoch,
                                 .last_epoch = message->end.epoch,
                                 .offset = message->end.offset,
                                 .high_watermark = message->high_watermark,
                                 .until_ms = node->nodes->now_ms + message->wait_ms};
    if (!serve_fetch(node, &fetch) && node->parked_count < NODES_MAX)
        node->parked[node->parked_count++] = fetch;
}

static void serve_snapshot(struct node *node, const struct question *question)
{
    const struct raft_message *message = &question->message;
    const struct raft_point *own = &node->disk.snapshot;
    bool is_there = own->offset == message->snapshot.offset && own->epoch == message->snapshot.epoch;
    int16_t error = raft_refuse_unless_leading(&node->raft, message->epoch);
    struct answer answer = {.to = question->from};
    answer.reply = reply_of(node, error != 0 || is_there ? error : KAFKA_ERROR_SNAPSHOT_NOT_FOUND);
    answer.reply.snapshot_bytes = NODE_PIECES;
    answer.reply.snapshot_position = message->position + 1;
    if (raft_is_election_stored(&node->raft))
        node->nodes->host->answer(node->nodes, node->id, &answer);
}

/* ---- what a node does after each event -------------------------------------------------------------------------- */

static void send_answers(struct node *node)
{
    struct promises *promises = &node->nodes->promises;
    struct raft_call *call;
    while (raft_next_response(&node->raft, &call)) {
        struct node_call *waiting = CONTAINER_OF(call, struct node_call, call);
        struct answer answer = {.to = waiting->from, .reply = reply_of(node, call->error)};
        answer.reply.epoch = call->epoch;
        answer.reply.leader = call->leader;
        answer.reply.granted = call->granted;
        promise_epoch(promises, node->id, call->epoch, true);
        if (call->granted && waiting->vote_epoch > 0)
            promise_vote(promises, node->id, waiting->vote_epoch, waiting->from.node);
        waiting->from.ticket = 0;
        node->nodes->host->answer(node->nodes, node->id, &answer);
    }
}

static void send_questions(struct node *node)
{
    struct promises *promises = &node->nodes->promises;
    struct question question;
    while (raft_next_message(&node->raft, &question.message)) {
        const struct raft_message *message = &question.message;
        question.from = (struct asker){node->id, node->life, message->ticket};
        question.to = message->to;
        promise_epoch(promises, node->id, message->epoch, true);
        if (message->api == RAFT_VOTE && !message->pre_vote)
            promise_vote(promises, node->id, message->epoch, node->id);
        node->nodes->host->ask(node->nodes, &question);
    }
}

/* When time alone will bring something about; -1: never. */
static int64_t next_due(const struct node *node)
{
    int64_t at = raft_next_deadline(&node->raft);
    for (int i = 0; i < node->parked_count; i++)
        if (at < 0 || node->parked[i].until_ms < at)
            at = node->parked[i].until_ms;
    return at;
}

static void carry_out(struct node *node)
{
    struct raft *raft = &node->raft;
    struct raft_todo *todo = &raft->todo;
    struct nodes *nodes = node->nodes;
    raft_check(raft);
    promise_epoch(&nodes->promises, node->id, raft->election.epoch, false);
    if (raft->state == RAFT_LEADER)
        nodes->counts.elections +=
            promise_leader(&nodes->promises, node->id, raft->election.epoch, node->disk.entries, node->disk.end);
    if (todo->truncate) {
        todo->truncate = false;
        truncate_to(node, todo->truncate_to);
        raft_log_truncated(raft);
    }
    if (todo->begin_epoch) {
        todo->begin_epoch = false;
        append_own(node, 0);
    }
    if (todo->store_election && !node->is_storing) {
        todo->store_election = false;
        node->is_storing = true;
        node->disk.storing = raft->election;
        node->storing_change = raft_election_change(raft);
        nodes->host->store(node);
    }
    check_commits(node);
    for (int i = 0; i < 3 && todo->wake_fetches; i++) {
        todo->wake_fetches = false;
        serve_parked(node);
    }
    check_commits(node);
    send_answers(node);
    send_questions(node);
    node->due_ms = next_due(node);
}

/* ---- events ----------------------------------------------------------------------------------------------------- */

static void take_call(struct node *node, const struct question *question)
{
    const struct raft_message *message = &question->message;
    struct node_call *call = node->calls;
    while (call < node->calls + NODE_CALLS && call->from.ticket != 0)
        call++;
    if (call == node->calls + NODE_CALLS)
        return; /* as if it had been lost */
    *call = (struct node_call){.from = question->from};
    if (message->api == RAFT_VOTE) {
        struct raft_vote vote = {key_of(question->from.node), &message->receiver, message->epoch, message->pre_vote,
                                 message->end};
        call->vote_epoch = message->pre_vote ? 0 : message->epoch;
        raft_handle_vote(&node->raft, &vote, &call->call);
    } else if (message->api == RAFT_BEGIN_EPOCH) {
        struct raft_begin_epoch begin = {question->from.node, message->epoch, &message->receiver, true};
        raft_handle_begin_epoch(&node->raft, &begin, &call->call);
    } else {
        struct raft_end_epoch end = {question->from.node, message->epoch, message->preferred, message->candidates,
                                     true};
        raft_handle_end_epoch(&node->raft, &end, &call->call);
    }
}

void node_asked(struct node *node, const struct question *question)
{
    raft_now(&node->raft, node->nodes->now_ms);
    if (question->message.api == RAFT_FETCH)
        take_fetch(node, question);
    else if (question->message.api == RAFT_FETCH_SNAPSHOT)
        serve_snapshot(node, question);
    else
        take_call(node, question);
    carry_out(node);
}

void node_loaded(struct node *node)
{
    raft_now(&node->raft, node->nodes->now_ms);
    take_snapshot(node);
    apply_voters(node);
    raft_log_truncated(&node->raft);
    carry_out(node);
}

void node_answered(struct node *node, const struct answer *answer)
{
    struct raft *raft = &node->raft;
    struct raft_point snapshot = raft->_snapshot;
    raft_now(raft, node->nodes->now_ms);
    enum raft_verdict verdict = raft_handle_response(raft, answer->to.ticket, &answer->reply);
    if (verdict == RAFT_KEEP_CHUNK && answer->reply.snapshot_position == answer->reply.snapshot_bytes) {
        node->disk.loading = snapshot;
        node->nodes->host->load(node);
    }
    if (verdict == RAFT_APPEND) {
        if (answer->first != node->disk.end)
            promises_break(&node->nodes->promises, "an answer does not begin at the end of the log");
        for (int32_t i = 0; i < answer->count; i++)
            append(node, &answer->entries[i]);
        raft_log_appended(raft);
        raft_log_flushed(raft); /* if it is already */
    }
    carry_out(node);
}

void node_flushed(struct node *node)
{
    raft_now(&node->raft, node->nodes->now_ms);
    node->is_flushing = false;
    if (node->flushing_to > node->disk.flushed)
        node->disk.flushed = node->flushing_to;
    start_flush(node);
    raft_log_flushed(&node->raft);
    carry_out(node);
}

void node_stored(struct node *node)
{
    raft_now(&node->raft, node->nodes->now_ms);
    node->is_storing = false;
    node->disk.election = node->disk.storing;
    node->disk.has_election = true;
    raft_election_stored(&node->raft, node->storing_change);
    carry_out(node);
}

void node_tick(struct node *node)
{
    raft_now(&node->raft, node->nodes->now_ms);
    raft_tick(&node->raft);
    for (int i = 0; i < node->parked_count; i++)
        if (node->parked[i].until_ms <= node->nodes->now_ms) {
            serve_parked(node);
            break;
        }
    carry_out(node);
}

bool node_may_write(const struct node *node)
{
    return node->is_up && node->raft.state == RAFT_LEADER && node->raft._has_begun;
}

void node_write(struct node *node, uint16_t voters)
{
    raft_now(&node->raft, node->nodes->now_ms);
    node->nodes->counts.voter_changes += voters != 0;
    append_own(node, voters);
    carry_out(node);
}

void node_snapshot(struct node *node)
{
    struct disk *disk = &node->disk;
    int64_t to = node->raft.high_watermark;
    if (!node->is_up || to <= disk->start || to > disk->flushed)
        return;
    disk->snapshot = (struct raft_point){to, disk->entries[to - 1].epoch};
    disk->start = to;
}
