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
    lane->started = lane->unfinished = 0;
    lane->closing = false;
    atomic_init(&lane->waiting, 0);
    list_init(&lane->queue);
    list_init(&lane->done);
    pthread_mutex_init(&lane->mutex, NULL);
    pthread_cond_init(&lane->wake, NULL);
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
    struct write_lane *lane = argument;
    pthread_setname_np(pthread_self(), "write-lane");
    pthread_mutex_lock(&lane->mutex);
    while (!lane->closing) {
        struct list *link = list_pop_front(&lane->queue);
        if (link == NULL) {
            pthread_cond_wait(&lane->wake, &lane->mutex);
            continue;
        }
        struct io_op *op = CONTAINER_OF(link, struct io_op, _link);
        pthread_mutex_unlock(&lane->mutex);
        op->err = write_whole(op);
        op->result = (int64_t)op->_private[4];
        pthread_mutex_lock(&lane->mutex);
        lane->unfinished--;
        list_push_back(&lane->done, &op->_link);
        atomic_store(&lane->waiting, 1);
        pthread_mutex_unlock(&lane->mutex);
        lane->finished(lane->io);
        pthread_mutex_lock(&lane->mutex);
    }
    pthread_mutex_unlock(&lane->mutex);
    return NULL;
}

static void start_thread(struct write_lane *lane)
{
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 128 * 1024);
    affinity_set(&attributes, &lane->cpus);
    lane->started += pthread_create(&lane->threads[lane->started], &attributes, write_lane_run, lane) == 0;
    pthread_attr_destroy(&attributes);
}

bool write_lane_submit(struct write_lane *lane, struct io_op *op)
{
    pthread_mutex_lock(&lane->mutex);
    if (lane->unfinished >= lane->started && lane->started < WRITE_LANE_THREADS)
        start_thread(lane);
    bool is_taken = lane->started > 0;
    lane->unfinished += is_taken;
    if (is_taken)
        list_push_back(&lane->queue, &op->_link);
    pthread_mutex_unlock(&lane->mutex);
    pthread_cond_signal(&lane->wake); /* outside of the lock: on a shared core the thread runs at once, and needs it */
    return is_taken;
}

bool write_lane_waiting(const struct write_lane *lane)
{
    return atomic_load(&lane->waiting) != 0;
}

void write_lane_take(struct write_lane *lane, struct list *ops)
{
    if (!write_lane_waiting(lane))
        return;
    pthread_mutex_lock(&lane->mutex);
    atomic_store(&lane->waiting, 0);
    list_splice(ops, &lane->done);
    pthread_mutex_unlock(&lane->mutex);
}

void write_lane_close(struct write_lane *lane)
{
    pthread_mutex_lock(&lane->mutex);
    lane->closing = true;
    pthread_cond_broadcast(&lane->wake);
    pthread_mutex_unlock(&lane->mutex);
    for (; lane->started > 0; lane->started--)
        pthread_join(lane->threads[lane->started - 1], NULL);
}
