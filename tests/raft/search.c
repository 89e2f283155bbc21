#include "tests/raft/search.h"

#include "tests/raft/node.h"

#include <stdio.h>
#include <stdlib.h>

enum { VOTERS_MAX = 3, LOG_MAX = 16, EPOCHS_MAX = 16, PACKETS_MAX = 40, CHOICES_MAX = 80, DEPTH_MAX = 6000 };

enum choice_kind { DELIVER, TIME_OUT, MISS, FLUSHED, STORED, WRITE, GIVE_UP, CRASH, DELAY };

struct choice {
    uint8_t kind, node;
    uint8_t packet, kept; /* DELIVER; CRASH: of what was not flushed */
    uint8_t delayed;      /* DELAY: DELIVER, FLUSHED or STORED */
    bool is_stored;       /* CRASH: the election that was being written */
    uint64_t ticket;      /* GIVE_UP */
};

struct packet {
    bool is_answer, is_late;
    uint8_t from, to;
    union {
        struct {
            struct asker from;
            _Alignas(8) uint8_t message[offsetof(struct raft_message, preferred) + 2 * sizeof(struct raft_key)];
        } question;
        struct answer answer;
    };
};

struct budget {
    int8_t timeouts, crashes, losses, writes, delays;
    uint8_t late_flushes, late_stores; /* by node */
};

/* What one event may change; kept to go back. */
struct shared {
    struct budget left;
    int packet_count;
    struct packet packets[PACKETS_MAX];
};

struct saved {
    struct shared shared;
    struct node node;
    struct entry entries[LOG_MAX];
    struct committed committed[LOG_MAX];
    uint8_t promises[offsetof(struct promises, epochs[EPOCHS_MAX])];
};

struct search {
    struct nodes nodes;
    struct node all[VOTERS_MAX];
    struct entry entries[VOTERS_MAX][LOG_MAX];
    struct committed committed[LOG_MAX];
    struct shared shared;
    struct search_limits limits;
    struct search_result result;
    uint64_t *seen; /* fingerprints; 0: free */
    uint64_t seen_mask;
    int depth;
    struct saved *saved[DEPTH_MAX];
    struct choice path[DEPTH_MAX];
};

static struct search *search_of(struct nodes *nodes)
{
    return CONTAINER_OF(nodes, struct search, nodes);
}

/* ---- the host of the nodes -------------------------------------------------------------------------------------- */

static struct packet *add_packet(struct search *search, int from, int to)
{
    ASSERT(search->shared.packet_count < PACKETS_MAX);
    struct packet *packet = &search->shared.packets[search->shared.packet_count++];
    packet->from = (uint8_t)from;
    packet->to = (uint8_t)to;
    packet->is_late = false;
    return packet;
}

static void put_question(struct nodes *nodes, const struct question *question)
{
    const struct node *node = &nodes->all[question->from.node];
    int to = question->to == RAFT_SOME_SERVER ? node->raft.election.leader : question->to;
    if (to == RAFT_NONE || (question->to == RAFT_SOME_SERVER && node->raft.state != RAFT_FOLLOWER))
        return; /* who leads it can learn from the leader as well */
    struct packet *packet = add_packet(search_of(nodes), node->id, to);
    packet->is_answer = false;
    packet->question.from = question->from;
    memcpy(packet->question.message, &question->message, sizeof packet->question.message);
}

static void put_answer(struct nodes *nodes, int from, const struct answer *answer)
{
    struct packet *packet = add_packet(search_of(nodes), from, answer->to.node);
    packet->is_answer = true;
    packet->answer = *answer;
}

static void wait_for_choice(struct node *node)
{
    (void)node;
}

static const struct nodes_host host = {put_question, put_answer, wait_for_choice, wait_for_choice, wait_for_choice};

/* ---- is a state new? -------------------------------------------------------------------------------------------- */

static void fold(uint64_t *hash, uint64_t value)
{
    unsigned __int128 product = (unsigned __int128)(*hash ^ value) * 0x9e3779b97f4a7c15u;
    *hash = (uint64_t)(product >> 64) ^ (uint64_t)product ^ 0x2545f4914f6cdd1du;
}

/* Who asked still waits for this very answer. */
static bool is_awaited(const struct search *search, const struct asker *asker)
{
    const struct node *node = &search->all[asker->node];
    if (node->life != asker->life)
        return false;
    bool is = node->raft._fetch_ticket == asker->ticket;
    for (int32_t i = 0; i < node->raft._peer_count; i++)
        is |= node->raft._peers[i].ticket == asker->ticket;
    return is;
}

static bool is_stale(const struct search *search, const struct packet *packet)
{
    return !is_awaited(search, packet->is_answer ? &packet->answer.to : &packet->question.from);
}

static void fold_asker(uint64_t *hash, const struct search *search, const struct asker *asker)
{
    fold(hash, (uint64_t)asker->node << 1 | is_awaited(search, asker));
}

static void fold_point(uint64_t *hash, struct raft_point point)
{
    fold(hash, (uint64_t)point.offset << 32 | (uint32_t)point.epoch);
}

static void fold_election(uint64_t *hash, const struct raft_election *election)
{
    fold(hash, (uint64_t)election->epoch << 32 | (uint64_t)(election->leader + 1) << 8 | (uint8_t)election->vote.id);
}

static uint64_t fingerprint_of_packet(const struct search *search, const struct packet *packet)
{
    uint64_t hash = (uint64_t)packet->is_answer << 8 | packet->is_late << 9 | packet->from << 4 | packet->to;
    if (packet->is_answer) {
        const struct raft_reply *reply = &packet->answer.reply;
        fold(&hash, (uint64_t)(uint16_t)reply->error << 32 | (uint32_t)reply->epoch);
        fold(&hash, (uint64_t)(reply->leader + 1) << 4 | reply->granted | reply->is_diverging << 1);
        fold_point(&hash, reply->point);
        fold(&hash, (uint64_t)reply->high_watermark);
        fold(&hash, (uint64_t)packet->answer.first << 8 | (uint64_t)packet->answer.count);
        for (int32_t i = 0; i < packet->answer.count; i++)
            fold(&hash, packet->answer.entries[i].value);
        return hash;
    }
    const struct raft_message *message = (const void *)packet->question.message;
    fold_asker(&hash, search, &packet->question.from);
    fold(&hash, (uint64_t)message->api << 40 | (uint64_t)message->pre_vote << 32 | (uint32_t)message->epoch);
    fold_point(&hash, message->end);
    fold(&hash, (uint64_t)message->high_watermark);
    for (int32_t i = 0; i < message->candidates; i++)
        fold(&hash, (uint64_t)message->preferred[i].id + 1);
    return hash;
}

static void fold_disk(uint64_t *hash, const struct node *node)
{
    const struct disk *disk = &node->disk;
    fold(hash, (uint64_t)disk->end << 32 | (uint64_t)disk->flushed << 8 | (uint64_t)node->is_storing << 1 |
                   node->is_flushing);
    for (int64_t at = 0; at < disk->end; at++)
        fold(hash, disk->entries[at].value);
    if (node->is_flushing)
        fold(hash, (uint64_t)node->flushing_to);
    if (disk->has_election)
        fold_election(hash, &disk->election);
    if (node->is_storing)
        fold_election(hash, &disk->storing);
}

static void fold_core(uint64_t *hash, const struct raft *raft)
{
    fold(hash, (uint64_t)raft->state);
    fold_election(hash, &raft->election);
    fold(hash, (uint64_t)raft->high_watermark);
    fold(hash, raft->_changed - raft->_stored);
    fold(hash, (uint64_t)raft->todo.store_election | raft->_has_begun << 1 | raft->_has_fetched << 2 |
                   raft->_leader_is_reachable << 3 | raft->_tries_others << 4 | raft->_appending << 5 |
                   (raft->_fetch_ticket != 0) << 6 | raft->_is_pre_voting << 7 | raft->_leader_is_gone << 8 |
                   raft->_leader_has_resigned << 9);
    fold(hash, raft->_supported_until_ms > raft->now_ms ? (uint64_t)raft->_supported.id + 1 : 0);
    fold(hash, (uint64_t)raft->_leader_watermark);
    fold(hash, raft->state == RAFT_LEADER ? (uint64_t)raft->_epoch_start : 0);
    for (int32_t i = 0; i < raft->_peer_count; i++) {
        const struct raft_peer *peer = &raft->_peers[i];
        fold(hash, (uint64_t)(peer->ticket != 0) | peer->has_responded << 1 | peer->has_granted << 2);
        if (raft->state == RAFT_LEADER)
            fold(hash, (uint64_t)peer->end_offset << 2 | peer->counts << 1 | (peer->begin_ms <= raft->now_ms));
    }
}

static void fold_waiting(uint64_t *hash, const struct search *search, const struct node *node)
{
    for (const struct list *link = node->raft._responses.next; link != &node->raft._responses; link = link->next) {
        const struct node_call *waiting = CONTAINER_OF(link, const struct node_call, call.link);
        const struct raft_call *call = &waiting->call;
        fold_asker(hash, search, &waiting->from);
        fold(hash, (uint64_t)(uint16_t)call->error << 40 | (uint64_t)call->granted << 36 | (uint32_t)call->epoch);
        fold(hash, (uint64_t)(call->leader + 1) << 32 | (uint32_t)waiting->vote_epoch);
        fold(hash, call->_stored > node->raft._stored ? call->_stored - node->raft._stored : 0);
    }
    for (int i = 0; i < node->parked_count; i++) {
        const struct parked_fetch *fetch = &node->parked[i];
        fold_asker(hash, search, &fetch->from);
        fold(hash, (uint64_t)fetch->epoch << 32 | (uint32_t)fetch->last_epoch);
        fold(hash, (uint64_t)fetch->offset << 32 | (uint32_t)fetch->high_watermark);
    }
}

static uint64_t fingerprint(const struct search *search)
{
    const struct promises *promises = &search->nodes.promises;
    uint64_t hash = 1, packets = 0;
    uint64_t budget = 0;
    memcpy(&budget, &search->shared.left, sizeof search->shared.left);
    fold(&hash, budget);
    for (int i = 0; i < search->nodes.count; i++) {
        const struct node *node = &search->all[i];
        fold_core(&hash, &node->raft);
        fold_disk(&hash, node);
        fold_waiting(&hash, search, node);
        fold(&hash, (uint64_t)promises->told_epoch[i]);
        fold(&hash, node->is_storing ? node->storing_change - node->raft._stored : 0);
    }
    for (int i = 0; i < search->shared.packet_count; i++) /* in whatever order */
        packets += fingerprint_of_packet(search, &search->shared.packets[i]);
    fold(&hash, packets);
    for (int64_t at = 0; at < promises->committed_end; at++)
        fold(&hash, (uint64_t)promises->committed[at].in_epoch << 32 | promises->committed[at].entry.value);
    for (int epoch = 0; epoch < EPOCHS_MAX; epoch++) {
        const int8_t *vote = promises->epochs[epoch].vote;
        fold(&hash, (uint64_t)(promises->epochs[epoch].leader | vote[0] << 4 | vote[1] << 8 | vote[2] << 12));
    }
    return hash == 0 ? 1 : hash;
}

static bool enter(struct search *search)
{
    uint64_t hash = fingerprint(search), at = hash & search->seen_mask;
    while (search->seen[at] != 0 && search->seen[at] != hash)
        at = (at + 1) & search->seen_mask;
    if (search->seen[at] == hash)
        return false;
    search->seen[at] = hash;
    search->result.states++;
    return true;
}

/* ---- what can happen -------------------------------------------------------------------------------------------- */

static void add(struct choice *choices, int *count, struct choice choice)
{
    ASSERT(*count < CHOICES_MAX);
    choices[(*count)++] = choice;
}

static void add_crashes(const struct node *node, struct choice *choices, int *count)
{
    for (int64_t kept = 0; kept <= node->disk.end - node->disk.flushed; kept++)
        for (int stored = 0; stored <= node->is_storing; stored++)
            add(choices, count,
                (struct choice){.kind = CRASH, .node = (uint8_t)node->id, .kept = (uint8_t)kept, .is_stored = stored});
}

static void add_losses(const struct node *node, struct choice *choices, int *count)
{
    struct choice choice = {.kind = GIVE_UP, .node = (uint8_t)node->id, .ticket = node->raft._fetch_ticket};
    if (choice.ticket != 0 && node->raft.state == RAFT_FOLLOWER)
        add(choices, count, choice);
    for (int32_t i = 0; i < node->raft._peer_count; i++) {
        choice.ticket = node->raft._peers[i].ticket;
        if (choice.ticket != 0)
            add(choices, count, choice);
    }
}

/* Answers arrive and disks finish before anything else happens, or the delay is one of those that may be: of the orders
 * in which everything is possible at any time these are the ones that tell most. */
static void add_urgent(const struct search *search, struct choice *choices, int *count)
{
    const struct budget *left = &search->shared.left;
    struct choice choice = {.kind = DELIVER};
    for (int i = 0; i < search->shared.packet_count; i++)
        if (search->shared.packets[i].is_answer && !search->shared.packets[i].is_late) {
            choice.packet = (uint8_t)i;
            choice.node = search->shared.packets[i].to;
            goto found;
        }
    for (int i = 0; i < search->nodes.count; i++) {
        const struct node *node = &search->all[i];
        bool flushes = node->is_flushing && !(left->late_flushes & 1 << i);
        if (!flushes && (!node->is_storing || (left->late_stores & 1 << i)))
            continue;
        choice.kind = flushes ? FLUSHED : STORED;
        choice.node = (uint8_t)i;
        if (left->crashes > 0)
            add_crashes(node, choices, count);
        goto found;
    }
    return;
found:
    add(choices, count, choice);
    choice.delayed = choice.kind;
    choice.kind = DELAY;
    if (left->delays > 0)
        add(choices, count, choice);
}

static int list_choices(const struct search *search, struct choice *choices)
{
    const struct budget *left = &search->shared.left;
    int count = 0;
    add_urgent(search, choices, &count);
    if (count > 0)
        return count;
    for (int i = 0; i < search->shared.packet_count; i++)
        add(choices, &count,
            (struct choice){.kind = DELIVER, .node = search->shared.packets[i].to, .packet = (uint8_t)i});
    for (int i = 0; i < search->nodes.count; i++) {
        const struct node *node = &search->all[i];
        uint8_t id = (uint8_t)i;
        if (node->is_flushing)
            add(choices, &count, (struct choice){.kind = FLUSHED, .node = id});
        if (node->is_storing)
            add(choices, &count, (struct choice){.kind = STORED, .node = id});
        if (left->writes > 0 && node_may_write(node))
            add(choices, &count, (struct choice){.kind = WRITE, .node = id});
        if (left->timeouts > 0 && (search->depth > 0 || i == 0)) /* the first one is as good as any */
            add(choices, &count, (struct choice){.kind = TIME_OUT, .node = id});
        if (left->timeouts > 0 && node->raft.state == RAFT_FOLLOWER && node->raft._fetch_ticket != 0)
            add(choices, &count, (struct choice){.kind = MISS, .node = id});
        if (left->losses > 0)
            add_losses(node, choices, &count);
        if (left->crashes > 0 && search->depth > 0)
            add_crashes(node, choices, &count);
    }
    return count;
}

/* ---- and does --------------------------------------------------------------------------------------------------- */

static void deliver(struct search *search, int index)
{
    struct shared *shared = &search->shared;
    struct packet packet = shared->packets[index];
    shared->left.delays -= is_stale(search, &packet);
    struct node *node = &search->all[packet.to];
    shared->packets[index] = shared->packets[--shared->packet_count];
    if (packet.is_answer) {
        node_answered(node, &packet.answer);
        return;
    }
    struct question question = {.from = packet.question.from, .to = packet.to};
    memcpy(&question.message, packet.question.message, sizeof packet.question.message);
    node_asked(node, &question);
}

static void time_out(struct node *node)
{
    struct raft *raft = &node->raft;
    int64_t *timers[] = {&raft->_election_ms, &raft->_quorum_ms, &raft->_fetch_ms};
    for (size_t i = 0; i < COUNT_OF(timers); i++)
        if (*timers[i] >= 0)
            *timers[i] = raft->now_ms;
    node_tick(node);
}

/* Long before its fetch timer ends. */
static void miss_leader(struct node *node)
{
    node->raft._leader_is_gone = true;
    node->raft._is_pre_voting = false;
    node->raft._round_ms = node->raft.now_ms;
    node->raft._supported_until_ms = 0;
    node_tick(node);
}

static void give_up(struct node *node, uint64_t ticket)
{
    struct answer lost = {.to = {node->id, node->life, ticket}, .reply = {.error = RAFT_LOST, .leader = RAFT_NONE}};
    if (ticket == node->raft._fetch_ticket)
        node->raft._tries_others = true; /* so that the next one goes to the leader again */
    node_answered(node, &lost);
}

static void finish_flush(struct search *search, struct node *node)
{
    search->shared.left.late_flushes &= (uint8_t) ~(1 << node->id);
    node_flushed(node);
}

static void finish_store(struct search *search, struct node *node)
{
    search->shared.left.late_stores &= (uint8_t) ~(1 << node->id);
    node_stored(node);
}

static void crash(struct search *search, struct node *node, const struct choice *choice)
{
    search->shared.left.late_flushes &= (uint8_t) ~(1 << node->id);
    search->shared.left.late_stores &= (uint8_t) ~(1 << node->id);
    node_crash(node, choice->kept, choice->is_stored);
    if (search->limits.forgets_votes)
        node->disk.has_election = false;
    node_start(node);
}

static void delay(struct search *search, const struct choice *choice)
{
    struct budget *left = &search->shared.left;
    if (choice->delayed == DELIVER)
        search->shared.packets[choice->packet].is_late = true;
    else if (choice->delayed == FLUSHED)
        left->late_flushes |= (uint8_t)(1 << choice->node);
    else
        left->late_stores |= (uint8_t)(1 << choice->node);
}

/* An answer that nobody waits for changes nothing. A question of which this is true may, and is one of the delays. */
static void drop_stale(struct search *search)
{
    struct shared *shared = &search->shared;
    for (int i = shared->packet_count - 1; i >= 0; i--)
        if ((shared->packets[i].is_answer || shared->left.delays == 0) && is_stale(search, &shared->packets[i]))
            shared->packets[i] = shared->packets[--shared->packet_count];
}

static void carry_out(struct search *search, const struct choice *choice)
{
    struct node *node = &search->all[choice->node];
    struct budget *left = &search->shared.left;
    prng_seed(&search->nodes.random, 1);
    search->result.events++;
    if (choice->kind == DELAY && left->delays-- > 0)
        delay(search, choice);
    else if (choice->kind == DELIVER)
        deliver(search, choice->packet);
    else if (choice->kind == FLUSHED)
        finish_flush(search, node);
    else if (choice->kind == STORED)
        finish_store(search, node);
    else if (choice->kind == WRITE && left->writes-- > 0)
        node_write(node, 0);
    else if (choice->kind == TIME_OUT && left->timeouts-- > 0)
        time_out(node);
    else if (choice->kind == MISS && left->timeouts-- > 0)
        miss_leader(node);
    else if (choice->kind == GIVE_UP && left->losses-- > 0)
        give_up(node, choice->ticket);
    else if (choice->kind == CRASH && left->crashes-- > 0)
        crash(search, node, choice);
    /* What a disk has not finished matters only if a crash can still come; else it is like a slow network. */
    while (left->crashes == 0 && (node->is_flushing || node->is_storing))
        node->is_flushing ? finish_flush(search, node) : finish_store(search, node);
    if (node->raft.conflicts != 0)
        promises_break(&search->nodes.promises, "a node saw two leaders or a log that cannot be");
    drop_stale(search);
}

/* ---- all of it -------------------------------------------------------------------------------------------------- */

static void save(const struct search *search, struct saved *saved)
{
    size_t packets = (size_t)search->shared.packet_count * sizeof(struct packet);
    memcpy(&saved->shared, &search->shared, offsetof(struct shared, packets) + packets);
    memcpy(saved->promises, &search->nodes.promises, sizeof saved->promises);
    memcpy(saved->committed, search->committed, sizeof saved->committed);
}

static void restore(struct search *search, const struct saved *saved)
{
    size_t packets = (size_t)saved->shared.packet_count * sizeof(struct packet);
    memcpy(&search->shared, &saved->shared, offsetof(struct shared, packets) + packets);
    memcpy(&search->nodes.promises, saved->promises, sizeof saved->promises);
    memcpy(search->committed, saved->committed, sizeof saved->committed);
}

static void print_path(const struct search *search)
{
    static const char *const names[] = {
        "gets a message", "times out",           "misses its leader",  "has flushed", "has stored its election",
        "writes",         "gives up a question", "crashes and starts", "is slow"};
    for (int i = 0; i < search->depth; i++)
        printf("  %d %s\n", search->path[i].node, names[search->path[i].kind]);
}

static void explore(struct search *search)
{
    struct choice choices[CHOICES_MAX];
    if (!enter(search))
        return;
    if (search->depth == DEPTH_MAX || search->result.states >= search->limits.states) {
        search->result.is_whole = false;
        return;
    }
    int count = list_choices(search, choices);
    struct saved **saved = &search->saved[search->depth];
    if (*saved == NULL)
        *saved = malloc(sizeof **saved);
    save(search, *saved);
    for (int i = 0; i < count; i++) {
        int id = choices[i].node;
        (*saved)->node = search->all[id];
        memcpy((*saved)->entries, search->entries[id], sizeof search->entries[id]);
        search->path[search->depth++] = choices[i];
        carry_out(search, &choices[i]);
        search->result.broken = search->nodes.promises.broken;
        if (search->result.broken == NULL)
            explore(search);
        if (search->result.broken != NULL)
            return;
        search->depth--;
        search->all[id] = (*saved)->node;
        memcpy(search->entries[id], (*saved)->entries, sizeof search->entries[id]);
        restore(search, *saved);
    }
}

struct search_result search_run(const struct search_limits *limits)
{
    struct search *search = calloc(1, sizeof *search);
    uint64_t slots = 1024;
    while (slots < limits->states * 3 / 2)
        slots *= 2;
    search->seen = calloc(slots, sizeof *search->seen);
    search->seen_mask = slots - 1;
    search->limits = *limits;
    search->result.is_whole = true;
    search->shared.left = (struct budget){(int8_t)limits->timeouts,
                                          (int8_t)limits->crashes,
                                          (int8_t)limits->losses,
                                          (int8_t)limits->writes,
                                          (int8_t)limits->delays,
                                          0,
                                          0};
    search->nodes = (struct nodes){
        .host = &host,
        .settings = {1000, 2000, 1000, 2000, 0},
        .all = search->all,
        .count = limits->voters,
        .voters = limits->voters,
        .log_max = LOG_MAX,
        .now_ms = 1,
        .promises.committed = search->committed,
    };
    prng_seed(&search->nodes.random, 1);
    for (int i = 0; i < limits->voters; i++)
        node_init(&search->nodes, i, search->entries[i]);
    for (int i = 0; i < limits->voters; i++)
        node_start(&search->all[i]);
    explore(search);
    struct search_result result = search->result;
    if (result.broken != NULL)
        print_path(search);
    for (int i = 0; i < DEPTH_MAX; i++)
        free(search->saved[i]);
    free(search->seen);
    free(search);
    return result;
}
