#include "io/real/loop/write_lane.h"

#include "io/real/drive/drive_queue.h"
#include "io/real/drive/small_folios.h"
#include "io/real/host/threads.h"
#include "io/real/fs_posix.h"
#include "io/real/loop/loop.h"

#include <errno.h>
#include <sys/uio.h>
#include <unistd.h>

void write_lane_open(struct write_lane *lane, struct io *io, void (*finished)(struct io *io))
{
    lane->io = io;
    lane->finished = finished;
    lane->cpus = (struct cpus){0};
    lane->perform = write_lane_write;
    lane->name = "write-lane";
    lane->limit = WRITE_LANE_THREADS;
    lane->started = lane->busy = 0;
    lane->idle = NULL;
    atomic_init(&lane->done, NULL);
    atomic_init(&lane->closing, false);
    list_init(&lane->queue);
}

/* Kernels before 4.7, gVisor and qemu-user lack RWF_DSYNC. glibc reports a missing pwritev2 in the same way. */
static ssize_t write_some(int file, const struct iovec *piece, off_t pos, int flags)
{
    ssize_t result = pwritev2(file, piece, 1, pos, flags);
    if (result >= 0 || errno != EOPNOTSUPP || flags != RWF_DSYNC)
        return result;
    result = pwritev(file, piece, 1, pos);
    return result > 0 && fdatasync(file) != 0 ? -1 : result;
}

static enum err write_whole(struct io_op *op)
{
    uint64_t *left = &op->_private[2], *pos = &op->_private[3], *written = &op->_private[4];
    while (*left > 0) {
        int file = (int)(uint32_t)op->_private[0];
        size_t most = op->_private[5] == RWF_DSYNC ? SIZE_MAX : small_folios_write_bytes(file, (int64_t)*pos);
        struct iovec piece = {(uint8_t *)(uintptr_t)op->_private[1] + *written, MIN(*left, most)};
        ssize_t result = write_some(file, &piece, (off_t)*pos, (int)op->_private[5]);
        if (result < 0 && errno == EINTR)
            continue;
        if (result <= 0)
            return result < 0 ? err_from_errno(errno) : ERR_IO;
        *left -= (uint64_t)result;
        *pos += (uint64_t)result;
        *written += (uint64_t)result;
    }
    return ERR_OK;
}

void write_lane_write(struct io_op *op)
{
    int64_t began_ns = loop_clock_ns(CLOCK_MONOTONIC);
    op->err = write_whole(op);
    op->write_ns = loop_clock_ns(CLOCK_MONOTONIC) - began_ns;
    op->result = (int64_t)op->_private[4];
    if (op->err != ERR_OK || op->_private[5] != RWF_DSYNC)
        return;
    op->met_background =
        drive_queue_note_write((int)(uint32_t)op->_private[0], DRIVE_JOURNAL_WRITE, op->result, op->write_ns);
    op->is_durable = true;
}

static void *write_lane_run(void *argument)
{
    struct write_lane_thread *thread = argument;
    struct write_lane *lane = thread->lane;
    pthread_setname_np(pthread_self(), lane->name);
    for (;;) {
        if (sem_wait(&thread->wake) != 0)
            continue;
        if (atomic_load(&lane->closing))
            return NULL;
        lane->perform(thread->op);
        struct write_lane_thread *first = atomic_load(&lane->done);
        do
            thread->next = first;
        while (!atomic_compare_exchange_weak(&lane->done, &first, thread));
        lane->finished(lane->io);
    }
}

static void start_thread(struct write_lane *lane)
{
    struct write_lane_thread *thread = &lane->threads[lane->started];
    const struct thread_options options = {.cpus = &lane->cpus, .stack_bytes = 128 << 10};
    thread->lane = lane;
    thread->next = NULL;
    sem_init(&thread->wake, 0, 0);
    if (thread_start(&thread->thread, &options, write_lane_run, thread)) {
        lane->started++;
        lane->idle = thread;
    }
}

static void write_lane_dispatch(struct write_lane *lane)
{
    while (lane->busy < lane->limit && !list_empty(&lane->queue)) {
        if (lane->idle == NULL)
            start_thread(lane);
        struct write_lane_thread *thread = lane->idle;
        if (thread == NULL)
            return;
        lane->busy++;
        lane->idle = thread->next;
        thread->op = CONTAINER_OF(list_pop_front(&lane->queue), struct io_op, _link);
        sem_post(&thread->wake);
    }
}

bool write_lane_submit(struct write_lane *lane, struct io_op *op)
{
    if (lane->started == 0)
        start_thread(lane);
    if (lane->started == 0)
        return false;
    list_push_back(&lane->queue, &op->_link);
    write_lane_dispatch(lane);
    return true;
}

void write_lane_set_limit(struct write_lane *lane, int limit)
{
    lane->limit = MIN(limit, WRITE_LANE_THREADS);
    write_lane_dispatch(lane);
}

bool write_lane_is_stuck(struct write_lane *lane)
{
    bool is_stuck = !lane->has_progress && lane->busy >= lane->limit;
    lane->has_progress = false;
    return is_stuck;
}

int write_lane_count(const struct write_lane *lane)
{
    int count = lane->busy;
    LIST_EACH (link, &lane->queue)
        count++;
    return count;
}

bool write_lane_waiting(const struct write_lane *lane)
{
    return atomic_load(&lane->done) != NULL;
}

void write_lane_take(struct write_lane *lane, struct list *ops)
{
    if (!write_lane_waiting(lane))
        return;
    struct list *last = ops->prev;
    for (struct write_lane_thread *thread = atomic_exchange(&lane->done, NULL), *next; thread != NULL; thread = next) {
        next = thread->next;
        list_insert(last, &thread->op->_link);
        lane->busy--;
        lane->has_progress = true;
        thread->next = lane->idle;
        lane->idle = thread;
    }
    write_lane_dispatch(lane);
}

void write_lane_close(struct write_lane *lane)
{
    atomic_store(&lane->closing, true);
    for (int i = 0; i < lane->started; i++)
        sem_post(&lane->threads[i].wake);
    for (; lane->started > 0; lane->started--)
        pthread_join(lane->threads[lane->started - 1].thread, NULL);
    lane->idle = NULL;
}
