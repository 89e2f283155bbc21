#include "io/real/loop/mailbox.h"

#include <stdatomic.h>

/* The sender's half and the shared half on cache lines of their own. */
struct lane {
    _Alignas(64) struct io_chain out;
    struct io_msg *last; /* of the chain published latest; valid while that one has not been taken */
    int next_filled;     /* the receiver of the sender's next lane with something in `out`; -1: none */
    _Alignas(64) _Atomic(struct io_msg *) first;
};

enum { SENDER_WORDS = 8 };

/* Of one shard. A sender sets its bit after its lane's `first`. */
struct endpoint {
    _Alignas(64) int first_filled;
    _Alignas(64) _Atomic(uint64_t) senders[SENDER_WORDS];
};

struct mailbox {
    struct mem *mem;
    int shards, words;  /* words: of `senders` that are in use */
    struct lane *lanes; /* from * shards + to */
    struct endpoint *endpoints;
};

static struct lane *lane_of(const struct mailbox *mailbox, int from, int to)
{
    return &mailbox->lanes[from * mailbox->shards + to];
}

static size_t lanes_size(int shards)
{
    return (size_t)shards * ((size_t)shards * sizeof(struct lane) + sizeof(struct endpoint));
}

struct mailbox *mailbox_open(struct mem *mem, int shards)
{
    struct mailbox *mailbox = MEM_NEW(mem, struct mailbox);
    if (mailbox == NULL)
        return NULL;
    mailbox->mem = mem;
    mailbox->shards = shards;
    mailbox->lanes = mem_alloc_pages(mem, lanes_size(shards));
    if (mailbox->lanes == NULL) {
        MEM_DELETE(mem, mailbox);
        return NULL;
    }
    for (int i = 0; i < shards * shards; i++) {
        mailbox->lanes[i].out = (struct io_chain){NULL, NULL};
        mailbox->lanes[i].last = NULL;
        atomic_init(&mailbox->lanes[i].first, NULL);
    }
    mailbox->words = (shards + 63) / 64;
    ASSERT(mailbox->words <= SENDER_WORDS);
    mailbox->endpoints = (struct endpoint *)lane_of(mailbox, shards, 0);
    for (int i = 0; i < shards; i++) {
        mailbox->endpoints[i].first_filled = -1;
        for (int word = 0; word < SENDER_WORDS; word++)
            atomic_init(&mailbox->endpoints[i].senders[word], 0);
    }
    return mailbox;
}

void mailbox_close(struct mailbox *mailbox)
{
    struct mem *mem = mailbox->mem;
    mem_free(mem, mailbox->lanes, lanes_size(mailbox->shards));
    MEM_DELETE(mem, mailbox);
}

void mailbox_put(struct mailbox *mailbox, int from, int to, struct io_msg *msg)
{
    struct lane *lane = lane_of(mailbox, from, to);
    if (lane->out.first == NULL) {
        lane->next_filled = mailbox->endpoints[from].first_filled;
        mailbox->endpoints[from].first_filled = to;
    }
    io_chain_push(&lane->out, msg);
}

int mailbox_publish_next(struct mailbox *mailbox, int from)
{
    int to = mailbox->endpoints[from].first_filled;
    if (to < 0)
        return -1;
    struct lane *lane = lane_of(mailbox, from, to);
    mailbox->endpoints[from].first_filled = lane->next_filled;
    struct io_msg *first = lane->out.first;
    ASSERT(first != NULL);
    struct io_msg *untaken = NULL;
    if (atomic_load_explicit(&lane->first, memory_order_relaxed) != NULL)
        untaken = atomic_exchange_explicit(&lane->first, NULL, memory_order_acquire);
    if (untaken != NULL) {
        lane->last->_next = first; /* ours again: the receiver takes a chain whole or not at all */
        first = untaken;
    }
    lane->last = lane->out.last;
    lane->out = (struct io_chain){NULL, NULL};
    atomic_store_explicit(&lane->first, first, memory_order_release);
    atomic_fetch_or(&mailbox->endpoints[to].senders[from / 64], UINT64_C(1) << from % 64);
    return to;
}

bool mailbox_waiting(struct mailbox *mailbox, int to)
{
    for (int word = 0; word < mailbox->words; word++)
        if (atomic_load(&mailbox->endpoints[to].senders[word]) != 0)
            return true;
    return false;
}

/* A sender that has taken its chain back sets its bit again when it has published it. */
static void take_lane(struct lane *lane, struct io_chain *chain)
{
    struct io_msg *first = atomic_exchange_explicit(&lane->first, NULL, memory_order_acquire);
    if (first == NULL)
        return;
    struct io_msg *last = first; /* lane->last is the sender's */
    while (last->_next != NULL)
        last = last->_next;
    struct io_chain taken = {first, last};
    io_chain_join(chain, &taken);
}

void mailbox_take(struct mailbox *mailbox, int to, struct io_chain *chain)
{
    for (int word = 0; word < mailbox->words; word++) {
        _Atomic(uint64_t) *senders = &mailbox->endpoints[to].senders[word];
        if (atomic_load_explicit(senders, memory_order_relaxed) == 0)
            continue;
        for (uint64_t bits = atomic_exchange(senders, 0); bits != 0; bits &= bits - 1)
            take_lane(lane_of(mailbox, word * 64 + __builtin_ctzll(bits), to), chain);
    }
}
