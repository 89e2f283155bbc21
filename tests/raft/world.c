#include "tests/raft/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum event_kind {
    EVENT_QUESTION,
    EVENT_ANSWER,
    EVENT_FLUSHED,
    EVENT_STORED,
    EVENT_LOADED,
    EVENT_CLIENT,
    EVENT_TROUBLE,
    EVENT_START
};

struct body { /* of EVENT_QUESTION and EVENT_ANSWER */
    union {
        struct question question;
        struct answer answer;
        struct body *next;
    };
};

struct event {
    int64_t at_ms;
    uint64_t order;
    enum event_kind kind;
    int node;
    uint32_t life; /* the node's, for which it is meant; 0: any */
    struct body *body;
};

struct world {
    struct nodes nodes;
    struct world_settings settings;
    uint64_t order;
    struct event *heap;
    int heap_count, heap_capacity;
    struct body *spare; /* bodies of events that have happened */
    bool cut[NODES_MAX][NODES_MAX];
    int64_t hangs_until_ms[NODES_MAX]; /* what is meant for it waits */
    int64_t hung_ms, elections;        /* since when the leader hangs, -1: it does not; and how many there were */
    int64_t committed_in_storm;
    bool is_calm;
    struct node all[NODES_MAX];
    struct committed committed[WORLD_LOG_MAX];
    struct entry entries[NODES_MAX][WORLD_LOG_MAX];
};

struct node_counts world_counts;
int64_t world_events;
int64_t world_waits_ms[WORLD_WAITS_MAX];
int world_wait_count;

static int64_t some(struct world *world, int64_t most)
{
    return (int64_t)prng_below(&world->nodes.random, (uint64_t)most + 1);
}

/* ---- events ----------------------------------------------------------------------------------------------------- */

static bool is_sooner(const struct event *a, const struct event *b)
{
    return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->order < b->order;
}

static void push(struct world *world, int64_t in_ms, struct event event)
{
    if (world->heap_count == world->heap_capacity) {
        world->heap_capacity = world->heap_capacity == 0 ? 256 : world->heap_capacity * 2;
        world->heap = realloc(world->heap, (size_t)world->heap_capacity * sizeof *world->heap);
    }
    event.at_ms = world->nodes.now_ms + in_ms;
    event.order = world->order++;
    int at = world->heap_count++;
    for (; at > 0 && is_sooner(&event, &world->heap[(at - 1) / 2]); at = (at - 1) / 2)
        world->heap[at] = world->heap[(at - 1) / 2];
    world->heap[at] = event;
}

static struct event pop(struct world *world)
{
    struct event first = world->heap[0], last = world->heap[--world->heap_count];
    int at = 0, child;
    while ((child = at * 2 + 1) < world->heap_count) {
        if (child + 1 < world->heap_count && is_sooner(&world->heap[child + 1], &world->heap[child]))
            child++;
        if (!is_sooner(&world->heap[child], &last))
            break;
        world->heap[at] = world->heap[child];
        at = child;
    }
    world->heap[at] = last;
    return first;
}

static struct body *new_body(struct world *world)
{
    struct body *body = world->spare;
    if (body == NULL)
        return malloc(sizeof *body);
    world->spare = body->next;
    return body;
}

static void keep_body(struct world *world, struct body *body)
{
    if (body == NULL)
        return;
    body->next = world->spare;
    world->spare = body;
}

/* ---- network and disks ------------------------------------------------------------------------------------------ */

static struct world *world_of(struct nodes *nodes)
{
    return CONTAINER_OF(nodes, struct world, nodes);
}

static bool is_lost(struct world *world, int from, int to)
{
    return world->cut[from][to] || prng_chance(&world->nodes.random, (uint32_t)world->settings.lost_ppm);
}

static void send_question(struct nodes *nodes, const struct question *question)
{
    struct world *world = world_of(nodes);
    int from = question->from.node, to = question->to;
    if (to == RAFT_SOME_SERVER)
        to = (from + 1 + (int)some(world, nodes->count - 2)) % nodes->count;
    if (is_lost(world, from, to))
        return;
    struct body *body = new_body(world);
    size_t preferred = (size_t)question->message.candidates * sizeof *question->message.preferred;
    memcpy(&body->question, question, offsetof(struct question, message.preferred) + preferred);
    push(world, 1 + some(world, world->settings.delay_ms),
         (struct event){.kind = EVENT_QUESTION, .node = to, .body = body});
}

static void send_answer(struct nodes *nodes, int from, const struct answer *answer)
{
    struct world *world = world_of(nodes);
    if (is_lost(world, from, answer->to.node))
        return;
    struct body *body = new_body(world);
    memcpy(&body->answer, answer, offsetof(struct answer, entries) + (size_t)answer->count * sizeof *answer->entries);
    push(world, 1 + some(world, world->settings.delay_ms),
         (struct event){.kind = EVENT_ANSWER, .node = answer->to.node, .life = answer->to.life, .body = body});
}

/* Nobody listens at the port of a process that has ended. */
static void refuse_question(struct world *world, const struct question *question)
{
    struct answer answer = {.to = question->from, .reply = {.error = RAFT_LOST, .is_gone = true, .leader = RAFT_NONE}};
    if (prng_chance(&world->nodes.random, 500000)) /* else its machine is away, too */
        send_answer(&world->nodes, question->to < 0 ? 0 : question->to, &answer);
}

static void write_soon(struct node *node, enum event_kind kind)
{
    struct world *world = world_of(node->nodes);
    int64_t most_ms = world->settings.flush_ms * (kind == EVENT_LOADED ? 30 : 1);
    push(world, some(world, most_ms), (struct event){.kind = kind, .node = node->id, .life = node->life});
}

static void begin_flush(struct node *node)
{
    write_soon(node, EVENT_FLUSHED);
}

static void begin_store(struct node *node)
{
    write_soon(node, EVENT_STORED);
}

static void begin_load(struct node *node)
{
    write_soon(node, EVENT_LOADED);
}

static const struct nodes_host host = {send_question, send_answer, begin_flush, begin_store, begin_load};

static bool hangs(const struct world *world, int id)
{
    return world->all[id].is_up && world->hangs_until_ms[id] > world->nodes.now_ms;
}

/* ---- clients and trouble ---------------------------------------------------------------------------------------- */

static uint16_t other_voters(struct world *world, const struct node *node)
{
    const struct raft *raft = &node->raft;
    uint16_t bits = 0;
    if (!world->settings.changes_voters || world->is_calm || raft->_voters_offset >= raft->high_watermark ||
        raft_reported_watermark(raft) < 0 || !prng_chance(&world->nodes.random, 50000))
        return 0;
    for (int i = 0; i < raft->voters.count; i++)
        bits |= (uint16_t)(1u << raft->voters.keys[i].id);
    return bits ^ (uint16_t)(1u << some(world, world->nodes.count - 1)); /* one at a time */
}

static void clients_write(struct world *world)
{
    for (int i = 0; i < world->nodes.count; i++)
        if (node_may_write(&world->all[i]) && !hangs(world, i))
            node_write(&world->all[i], other_voters(world, &world->all[i]));
    push(world, 20 + some(world, world->is_calm ? 500 : world->settings.write_every_ms * 2),
         (struct event){.kind = EVENT_CLIENT});
}

static void crash(struct world *world, struct node *node)
{
    if (!node->is_up)
        return;
    int64_t kept = some(world, node->disk.end - node->disk.flushed);
    node_crash(node, kept, prng_chance(&world->nodes.random, 500000));
}

static void hang(struct world *world, int id, int64_t ms)
{
    struct node *node = &world->all[id];
    if (!node->is_up)
        return;
    world->hangs_until_ms[id] = world->nodes.now_ms + ms;
    if (node->raft.state == RAFT_LEADER) {
        world->hung_ms = world->nodes.now_ms;
        world->elections = world->nodes.counts.elections;
    }
}

static void hang_somebody(struct world *world)
{
    int id = (int)some(world, world->nodes.count - 1);
    for (int i = 0; i < world->nodes.count && world->settings.stalls_leaders; i++)
        if (world->all[i].raft.state == RAFT_LEADER && world->hangs_until_ms[i] <= world->nodes.now_ms)
            id = i;
    if (!world->is_calm)
        hang(world, id, world->settings.stall_ms);
    push(world, world->settings.stall_every_ms / 2 + some(world, world->settings.stall_every_ms),
         (struct event){.kind = EVENT_TROUBLE});
}

static void make_trouble(struct world *world)
{
    int count = world->nodes.count;
    int a = (int)some(world, count - 1), b = (int)some(world, count - 1);
    if (world->settings.stall_ms > 0) {
        hang_somebody(world);
        return;
    }
    if (world->is_calm)
        return;
    switch (some(world, 8)) {
    case 0:
    case 1:
        for (int i = 0; i < count && prng_chance(&world->nodes.random, 500000); i++) /* leaders first */
            if (world->all[i].is_up && world->all[i].raft.state == RAFT_LEADER)
                a = i;
        crash(world, &world->all[a]);
        push(world, 100 + some(world, 3000), (struct event){.kind = EVENT_START, .node = a});
        break;
    case 2:
        world->cut[a][b] = true;
        break;
    case 3:
        for (int i = 0; i < count; i++)
            world->cut[a][i] = world->cut[i][a] = i != a;
        break;
    case 4:
    case 5:
    case 6:
        memset(world->cut, 0, sizeof world->cut);
        break;
    case 7:
        if (world->settings.has_snapshots)
            node_snapshot(&world->all[a]);
        break;
    case 8:
        hang(world, a, some(world, 3000));
        break;
    }
    push(world, some(world, world->settings.trouble_every_ms * 2), (struct event){.kind = EVENT_TROUBLE});
}

static void start(struct node *node)
{
    if (!node->is_up)
        node_start(node);
}

static void become_calm(struct world *world)
{
    world->is_calm = true;
    world->committed_in_storm = world->nodes.promises.committed_end;
    world->settings.lost_ppm = 0;
    memset(world->cut, 0, sizeof world->cut);
    memset(world->hangs_until_ms, 0, sizeof world->hangs_until_ms);
    for (int i = 0; i < world->nodes.count; i++)
        start(&world->all[i]);
}

/* NULL: nothing is left to wish for. */
static const char *what_is_missing(const struct world *world)
{
    int leaders = 0;
    int64_t end = world->nodes.promises.committed_end;
    if (end <= world->committed_in_storm && end < WORLD_LOG_MAX)
        return "nothing is committed any more when all is calm";
    for (int i = 0; i < world->nodes.count; i++) {
        const struct node *node = &world->all[i];
        leaders += node->raft.state == RAFT_LEADER;
        if (node->raft.high_watermark < world->committed_in_storm)
            return "a node has not caught up when all is calm";
        if (node->raft.conflicts != 0)
            return "a node saw two leaders or a log that cannot be";
    }
    return leaders == 1 ? NULL : "there is not one leader when all is calm";
}

/* ---- running ---------------------------------------------------------------------------------------------------- */

/* True: it happens when the node goes on. */
static bool is_put_off(struct world *world, const struct event *event)
{
    if (event->kind == EVENT_CLIENT || event->kind == EVENT_TROUBLE || event->kind == EVENT_START ||
        !hangs(world, event->node))
        return false;
    push(world, world->hangs_until_ms[event->node] - world->nodes.now_ms, *event);
    return true;
}

static void run_event(struct world *world, const struct event *event)
{
    struct node *node = &world->all[event->node];
    bool is_meant = node->is_up && (event->life == 0 || event->life == node->life);
    if (is_put_off(world, event))
        return;
    if (event->kind == EVENT_CLIENT)
        clients_write(world);
    else if (event->kind == EVENT_TROUBLE)
        make_trouble(world);
    else if (event->kind == EVENT_START)
        start(node);
    else if (!node->is_up && event->kind == EVENT_QUESTION)
        refuse_question(world, &event->body->question);
    else if (is_meant && event->kind == EVENT_QUESTION)
        node_asked(node, &event->body->question);
    else if (is_meant && event->kind == EVENT_ANSWER)
        node_answered(node, &event->body->answer);
    else if (is_meant && event->kind == EVENT_FLUSHED)
        node_flushed(node);
    else if (is_meant && event->kind == EVENT_STORED)
        node_stored(node);
    else if (is_meant && event->kind == EVENT_LOADED)
        node_loaded(node);
    keep_body(world, event->body);
}

static void tick_nodes(struct world *world)
{
    for (int i = 0; i < world->nodes.count; i++) {
        struct node *node = &world->all[i];
        if (node->is_up && node->due_ms >= 0 && node->due_ms <= world->nodes.now_ms && !hangs(world, i))
            node_tick(node);
    }
    if (world->hung_ms < 0 || world->nodes.counts.elections == world->elections)
        return;
    if (world_wait_count < WORLD_WAITS_MAX)
        world_waits_ms[world_wait_count++] = world->nodes.now_ms - world->hung_ms;
    world->hung_ms = -1;
}

/* The next time at which a node has something to do by itself. */
static int64_t next_tick(const struct world *world, int64_t end_ms)
{
    int64_t next = end_ms;
    for (int i = 0; i < world->nodes.count; i++) {
        const struct node *node = &world->all[i];
        int64_t at_ms = hangs(world, i) && node->due_ms >= 0 ? world->hangs_until_ms[i] : node->due_ms;
        if (node->is_up && at_ms >= 0 && at_ms < next)
            next = at_ms;
    }
    return next > world->nodes.now_ms ? next : world->nodes.now_ms + 1;
}

static void run_until(struct world *world, int64_t end_ms)
{
    struct nodes *nodes = &world->nodes;
    while (nodes->promises.broken == NULL && nodes->now_ms < end_ms) {
        int64_t next = next_tick(world, end_ms);
        if (world->heap_count > 0 && world->heap[0].at_ms <= next) {
            struct event event = pop(world);
            nodes->now_ms = event.at_ms;
            world_events++;
            run_event(world, &event);
            if (world->heap_count > 0 && world->heap[0].at_ms == nodes->now_ms)
                continue;
        } else {
            nodes->now_ms = next;
        }
        tick_nodes(world);
    }
}

static void print_nodes(const struct world *world)
{
    static const char *const names[] = {"unattached", "prospective", "candidate", "leader", "follower", "resigned"};
    for (int i = 0; i < world->nodes.count; i++) {
        const struct raft *raft = &world->all[i].raft;
        const struct disk *disk = &world->all[i].disk;
        printf("  %d %s epoch %d leader %d vote %d, log %" PRId64 " to %" PRId64 " (%" PRId64
               " flushed), committed %" PRId64 ", %d voters%s%s, conflicts %d\n",
               i, names[raft->state], raft->election.epoch, raft->election.leader, raft->election.vote.id, disk->start,
               disk->end, disk->flushed, raft->high_watermark, raft->voters.count,
               raft_is_voter(raft) ? "" : ", observer", raft_is_election_stored(raft) ? "" : ", unsettled",
               raft->conflicts);
    }
}

static struct world *new_world(const struct world_settings *settings)
{
    struct world *world = calloc(1, sizeof *world);
    world->settings = *settings;
    world->nodes = (struct nodes){
        .host = &host,
        .settings = {1000, 2000, 1000, 2000, 20},
        .all = world->all,
        .count = settings->voters + (settings->changes_voters ? 1 : 0),
        .voters = settings->voters,
        .log_max = WORLD_LOG_MAX,
        .promises.committed = world->committed,
    };
    world->hung_ms = -1;
    prng_seed(&world->nodes.random, settings->seed);
    for (int i = 0; i < world->nodes.count; i++)
        node_init(&world->nodes, i, world->entries[i]);
    for (int i = 0; i < world->nodes.count; i++)
        node_start(&world->all[i]);
    return world;
}

static void free_world(struct world *world)
{
    for (int i = 0; i < world->heap_count; i++)
        free(world->heap[i].body);
    for (struct body *body = world->spare, *next; body != NULL; body = next) {
        next = body->next;
        free(body);
    }
    free(world->heap);
    free(world);
}

static void add_counts(const struct node_counts *counts)
{
    world_counts.commits += counts->commits;
    world_counts.elections += counts->elections;
    world_counts.crashes += counts->crashes;
    world_counts.truncations += counts->truncations;
    world_counts.snapshots += counts->snapshots;
    world_counts.voter_changes += counts->voter_changes;
}

const char *world_run(const struct world_settings *settings, bool verbose)
{
    struct world *world = new_world(settings);
    const char **broken = &world->nodes.promises.broken;
    push(world, 50, (struct event){.kind = EVENT_CLIENT});
    push(world, settings->trouble_every_ms, (struct event){.kind = EVENT_TROUBLE});
    run_until(world, settings->storm_ms);
    become_calm(world);
    int64_t end_ms = settings->storm_ms + settings->calm_ms;
    while (*broken == NULL && world->nodes.now_ms < end_ms && (settings->stays_calm || what_is_missing(world) != NULL))
        run_until(world, world->nodes.now_ms + 200);
    const char *why = *broken != NULL ? *broken : what_is_missing(world);
    if (verbose)
        print_nodes(world);
    add_counts(&world->nodes.counts);
    free_world(world);
    return why;
}

void world_settings_of(uint64_t seed, struct world_settings *settings)
{
    struct prng random;
    prng_seed(&random, seed ^ 0x5eed);
    *settings = (struct world_settings){
        .seed = seed,
        .voters = 3 + 2 * (int)prng_below(&random, 3),
        .storm_ms = 20000,
        .calm_ms = 10000,
        .lost_ppm = (int32_t)prng_below(&random, 3) * 100000,
        .delay_ms = 1 + (int32_t)prng_below(&random, 4) * 20,
        .flush_ms = 1 + (int32_t)prng_below(&random, 4) * 30,
        .trouble_every_ms = 100 << prng_below(&random, 5),
        .write_every_ms = 50 << prng_below(&random, 4),
        .has_snapshots = prng_chance(&random, 500000),
        .changes_voters = prng_chance(&random, 300000),
        .stays_calm = prng_chance(&random, 200000),
    };
}
