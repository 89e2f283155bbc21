/* io/real/loop/write_lane.h -- the writes of one shard that may block, by threads of its own.
 *
 * A durable O_DIRECT write through the ring ends in a worker of the kernel's, on the core where the device's interrupt
 * came, behind whatever computes there: 8 ms at the 90th percentile beside one busy loop, where the device takes 0.4.
 * pwritev2 wakes the thread that waits, at once, with the priority of this process. Buffered writes come here too,
 * because the kernel's workers serialize them by a hash of the inode: one that hangs would hold up other drives.
 *
 *   write_lane_submit -> an idle thread: pwritev2 -> done -> finished(io) -> write_lane_take
 *
 * The epoll backend has a second lane with another `perform`, for fsyncs, writeback and reads.
 *
 * Core:    submit, take and close: the shard's thread. Threads are started with the writes that need them.
 * Errors:  write_lane_submit says false when no thread could be had: then the backend has to do it.
 */
#ifndef RINGMAIN_IO_REAL_LOOP_WRITE_LANE_H
#define RINGMAIN_IO_REAL_LOOP_WRITE_LANE_H

#include "io/base/cpus.h"
#include "io/reactor/io.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

/* Each write in flight has a thread, so none waits behind a hung drive. A shard has at most eight writes of a
 * journal and one append in flight in each log directory, so this suffices for 28 hung drives. */
enum { WRITE_LANE_THREADS = 4 * 64 };

struct write_lane_thread {
    struct write_lane *lane;
    struct write_lane_thread *next; /* in `idle` or `done` */
    struct io_op *op;
    sem_t wake;
    pthread_t thread;
};

struct write_lane {
    struct io *io;
    void (*finished)(struct io *io);   /* on a thread of the lane */
    struct cpus cpus;                  /* of its threads; none: anywhere */
    void (*perform)(struct io_op *op); /* on a thread of the lane; write_lane_write unless it is replaced */
    const char *name;                  /* of its threads */
    /* Private. Only `done` and `closing` are shared with the threads, so there is no lock. */
    struct list queue;              /* io_op that found all threads busy */
    struct write_lane_thread *idle; /* the most recently used first, whose stack is still cached */
    _Atomic(struct write_lane_thread *) done;
    _Atomic(bool) closing;
    int started, busy, limit;
    bool has_progress; /* an operation has ended since write_lane_is_stuck */
    struct write_lane_thread threads[WRITE_LANE_THREADS];
};

void write_lane_open(struct write_lane *lane, struct io *io, void (*finished)(struct io *io));
/* What has begun is written to its end, what waits is forgotten. Harmless when done twice. */
void write_lane_close(struct write_lane *lane);
/* _private of op: file, buffer, bytes left, position, bytes done, flags of pwritev2. */
bool write_lane_submit(struct write_lane *lane, struct io_op *op);
void write_lane_write(struct io_op *op);                       /* what a thread does with it; blocks */
void write_lane_set_limit(struct write_lane *lane, int limit); /* of operations that run at once */
/* All its threads are busy, and no operation has ended since the last call. */
bool write_lane_is_stuck(struct write_lane *lane);
int write_lane_count(const struct write_lane *lane); /* of operations that run or wait */
bool write_lane_waiting(const struct write_lane *lane);
void write_lane_take(struct write_lane *lane, struct list *ops); /* those that have ended, with err */

#endif
