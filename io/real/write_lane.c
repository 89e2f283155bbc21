#include "io/real/write_lane.h"

#include "io/real/affinity.h"
#include "io/real/fs_posix.h"

#include <errno.h>
#include <sys/uio.h>

void write_lane_open(struct write_lane *lane, struct io *io, void (*finished)(struct io *io))
{
    lane->io = io;
    lane->finished = finished;
    lane->cpus = (struct cpus){0};
    lane->started = 0;
    lane->idle = NULL;
    atomic_init(&lane->done, NULL);
    atomic_init(&lane->closing, false);
    list_init(&lane->queue);
}

static enum err write_whole(struct io_op *op)
{
    uint64_t *left = &op->_private[2], *pos = &op->_private[3], *written = &op->_private[4];
    while (*left > 0) {
        struct iovec piece = {.iov_base = (uint8_t *)(uintptr_t)op->_private[1] + *written, .iov_len = *left};
        ssize_t result = pwritev2((int)(uint32_t)op->_private[0], &piece, 1, (off_t)*pos, (int)op->_private[5]);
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

static void *write_lane_run(void *argument)
{
    struct write_lane_thread *thread = argument;
    struct write_lane *lane = thread->lane;
    pthread_setname_np(pthread_self(), "write-lane");
    for (;;) {
        if (sem_wait(&thread->wake) != 0)
            continue;
        if (atomic_load(&lane->closing))
            return NULL;
        struct io_op *op = thread->op;
        op->err = write_whole(op);
        op->result = (int64_t)op->_private[4];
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
    pthread_attr_t attributes;
    thread->lane = lane;
    thread->next = NULL;
    sem_init(&thread->wake, 0, 0);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 128 * 1024);
    affinity_set(&attributes, &lane->cpus);
    if (pthread_create(&thread->thread, &attributes, write_lane_run, thread) == 0) {
        lane->started++;
        lane->idle = thread;
    }
    pthread_attr_destroy(&attributes);
}

static void write_lane_dispatch(struct write_lane *lane)
{
    while (lane->idle != NULL && !list_empty(&lane->queue)) {
        struct write_lane_thread *thread = lane->idle;
        lane->idle = thread->next;
        thread->op = CONTAINER_OF(list_pop_front(&lane->queue), struct io_op, _link);
        sem_post(&thread->wake);
    }
}

bool write_lane_submit(struct write_lane *lane, struct io_op *op)
{
    if (lane->idle == NULL && lane->started < WRITE_LANE_THREADS)
        start_thread(lane);
    if (lane->started == 0)
        return false;
    list_push_back(&lane->queue, &op->_link);
    write_lane_dispatch(lane);
    return true;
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
