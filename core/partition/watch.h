/* core/partition/watch.h -- tells a request which of its partitions have changed, whichever shards own them.
 *
 * It works like epoll(7). A watch set belongs to a client's connection or session, and outlives its requests. Each
 * watch sits in the wait queue of one partition, and moves to the set's list of changed watches when that queue
 * signals.
 *
 *   the set's shard                                      a partition's shard
 *
 *   watch_set_get, then a call to the partition -------> watch_start, then the read
 *   watch_set_wait                                       wait_queue_add or wait_queue_move
 *                                                          the watch is stale, and enters the list (no message)
 *   done() <--------------- one message, if it waits ----- triggered()
 *   watch_set_collect, watch_set_next_changed
 *
 * So a partition that does not change costs a request no message, and a change costs one at most.
 * docs/decisions/watches.md explains why no change is missed on any processor.
 *
 * Invariants:
 *   1. A watch that is not stale is in a queue, which has not signaled since watch_start.
 *   2. A watch that becomes stale by a signal is listed before a waiting request can be woken for it.
 *   3. A wait ends once: through done(), or through a watch_set_cancel_wait that returns true.
 *   4. A signal removes the watch from its queue, unless a request goes on waiting for more bytes. A touch does not.
 *
 * Threads: the functions of sets on the set's shard, those of queues and watch_start on the queue's. One request at a
 * time uses a set. Memory: the set's shard's. A queue must get a wait_queue_move before it is freed.
 */
#ifndef RINGMAIN_CORE_PARTITION_WATCH_H
#define RINGMAIN_CORE_PARTITION_WATCH_H

#include "io/base/topic_partition.h"
#include "io/reactor/io.h"

#include <stdatomic.h>

struct wait_queue {
    struct list watches;
    struct io *io;
};

/* The first member of a struct of the set's `watch_bytes`, whose other members are zero at first. */
struct watch {
    struct watch_set *set;
    struct watch_key {
        struct topic_partition partition;
        int32_t queue; /* for a user that watches several queues of a partition */
    } key;
    int shard;          /* of its queue */
    bool ignores_bytes; /* only wait_queue_move signals it; set on the queue's shard */
    _Atomic bool _is_stale, _is_listed;
    struct list _link; /* in the queue */
    struct io *_queue_io;
    struct watch *_next_changed, *_next_in_set;
};
#define WATCH_OF(link) CONTAINER_OF(link, struct watch, _link)

/* Zero-initialize. It belongs to the set from watch_set_wait until it has ended. */
struct watch_wait {
    /* On the shard of the watch that ends the wait, at the end of its iteration. It may read there, which saves a
     * round trip, and must lead to watch_wait_return. NULL: the wait returns at once. */
    void (*triggered)(struct watch_wait *wait, struct watch *watch, struct io *io);
    void (*done)(struct watch_wait *wait); /* on the set's shard, never inside watch_set_wait */
    struct watch *_watch;
    struct io *_io;
    int _home;
    struct io_hook _hook;
    struct io_msg _msg;
};

/* The sets of one shard, with those that are being closed. */
struct watch_sets {
    struct io *io;
    struct list _open, _closing;
};

struct watch_set {
    _Atomic int64_t used_ns; /* the user's: when its last request began; in the future during an idle fetch */
    /* The user's, or NULL: asserts on the queue's shard what a watch that is not stale promises. */
    void (*check)(const struct watch *watch);
    /* The user's, or NULL: called on the queue's shard for each watch that is not stale when the set closes. */
    void (*closing)(struct watch *watch);
    _Atomic(struct watch *) _changed;
    _Atomic int64_t _missing_bytes; /* above 0 while a request waits; whoever makes it 0 ends the wait */
    struct watch_wait *_wait;
    struct watch *_collected, *_all;
    struct watch_sets *_sets;
    struct map _by_key;
    size_t _watch_bytes;
    int _home;
    struct list _link;
    struct io_msg _close;
};

/* ---- the queue's shard ------------------------------------------------------------------------------------------- */

void wait_queue_init(struct wait_queue *queue, struct io *io);
void wait_queue_add(struct wait_queue *queue, uint64_t bytes); /* so many became readable, perhaps none */
void wait_queue_move(struct wait_queue *queue);                /* something else has changed, which ends every wait */
void wait_queue_touch(struct wait_queue *queue);               /* something has changed that can wait for a response */
void wait_queue_check(const struct wait_queue *queue);
static inline bool wait_queue_is_watched(const struct wait_queue *queue)
{
    return !list_empty(&queue->watches);
}

/* Before the state is read that the watch shall vouch for. It may be in a queue already. */
void watch_start(struct watch *watch, struct wait_queue *queue);
void watch_stop(struct watch *watch);   /* it is stale, but nobody is told */
void watch_signal(struct watch *watch); /* wait_queue_move for this watch alone */
/* Lists it without making it stale or ending a wait: its user has published a value that can wait for a response. */
void watch_publish(struct watch *watch);
void watch_wait_return(struct watch_wait *wait);

/* ---- the set's shard --------------------------------------------------------------------------------------------- */

void watch_sets_init(struct watch_sets *sets, struct io *io);
/* After all event loops have ended, and before any queue is freed. Open sets are still closed by their users. */
void watch_sets_end(struct watch_sets *sets);

struct watch_set *watch_set_open(struct watch_sets *sets, size_t watch_bytes); /* NULL: no memory */
/* No request may be using it. It is freed when every shard has removed its watches. NULL is allowed. */
void watch_set_close(struct watch_set *set);
/* Watches are only freed with their set. True: it has so many more than are needed that a new one should replace it. */
bool watch_set_is_oversized(const struct watch_set *set, size_t needed_count);
size_t watch_set_bytes(const struct watch_set *set); /* its memory, which never shrinks */
/* Finds the watch, or adds a stale one. `shard` owns the partition. NULL: no memory. */
struct watch *watch_set_get(struct watch_set *set, struct watch_key key, int shard);

/* Takes the list of changed watches, which watch_set_next_changed then returns until it returns NULL. A request does
 * this before it looks at any watch. */
void watch_set_collect(struct watch_set *set);
struct watch *watch_set_next_changed(struct watch_set *set);

/* Until the watches' queues have got `missing_bytes` together, or one of them moves. It also ends if a watch has been
 * listed since watch_set_collect. */
void watch_set_wait(struct watch_set *set, struct watch_wait *wait, int64_t missing_bytes);
bool watch_set_cancel_wait(struct watch_set *set) MUST_CHECK; /* false: done() will be called */

static inline bool watch_is_stale(const struct watch *watch) /* on any shard */
{
    return atomic_load(&watch->_is_stale);
}

#endif
