/* The threads that fsync and read for a shard: the kernel's io-wq, or the file lane of the epoll backend. A hung
 * drive can occupy them all, so their limit is doubled whenever operations have waited and none has ended.
 * The lanes of loop_background.h share that limit, but their progress counts separately. */
#include "io/real/loop/epoll_loop.h"
#include "io/real/loop/loop_background.h"
#include "io/real/loop/loop_send.h"

enum { WORKERS_MAX = 512, WORKERS_CHECK_NS = 500000000 };

static void workers_set_limit(struct loop *loop, unsigned limit)
{
    loop->workers.limit = limit;
    loop_background_set_limit(loop, limit);
    if (loop->epoll == NULL)
        uring_limit_workers(loop, limit, limit > LOOP_WORKERS);
    else
        epoll_loop_limit_workers(loop, limit);
}

/* Without memory for the timer, the next operation tries again. */
static void workers_watch(struct loop *loop)
{
    if (loop->workers.file_ops < loop->workers.limit || io_timer_running(&loop->workers.timer))
        return;
    loop->workers.has_progress = false;
    (void)!io_timer_start(&loop->io, &loop->workers.timer, io_now_ns(&loop->io) + WORKERS_CHECK_NS);
}

static void workers_check(struct io_timer *timer)
{
    struct loop *loop = CONTAINER_OF(timer, struct loop, workers.timer);
    int in_lanes = write_lane_count(&loop->read_lane) + write_lane_count(&loop->writeback_lane);
    bool is_stuck = !loop->workers.has_progress && loop->workers.file_ops > (unsigned)in_lanes;
    is_stuck |= write_lane_is_stuck(&loop->read_lane);
    is_stuck |= write_lane_is_stuck(&loop->writeback_lane);
    is_stuck |= !loop->workers.has_cold_progress && !list_empty(&loop->cold_waiters);
    loop->workers.has_cold_progress = false;
    if (is_stuck && loop->workers.limit < WORKERS_MAX)
        workers_set_limit(loop, loop->workers.limit * 2);
    loop_send_resume_cold(loop);
    workers_watch(loop);
}

void loop_workers_open(struct loop *loop)
{
    loop->workers.timer.fire = workers_check;
    workers_set_limit(loop, LOOP_WORKERS);
}

void loop_workers_begin(struct loop *loop)
{
    loop->workers.file_ops++;
    if (loop->workers.limit == 0)
        return;
    if (UNLIKELY(atomic_load_explicit(&loop->workers.has_new_cpus, memory_order_relaxed)) &&
        atomic_exchange(&loop->workers.has_new_cpus, false) && loop->epoll == NULL)
        uring_place_workers(loop);
    workers_watch(loop);
}

void loop_workers_end(struct loop *loop)
{
    loop->workers.has_progress |= !loop->workers.is_reaping_lanes;
    if (--loop->workers.file_ops == 0 && loop->workers.limit > LOOP_WORKERS)
        workers_set_limit(loop, LOOP_WORKERS);
}
