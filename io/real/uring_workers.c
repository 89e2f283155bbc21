/* The kernel's io-wq threads, which fsync and read for a shard. There are few, and they run away from the data shards.
 * A hung drive can occupy them all, so their limit is doubled whenever operations have waited and none has ended. */
#include "io/real/affinity.h"
#include "io/real/uring.h"

enum { WORKERS_MAX = 512, WORKERS_CHECK_NS = 500000000 };

/* A failure leaves the previous limit, or the kernel's default. */
static void workers_set_limit(struct uring *uring, unsigned limit)
{
    unsigned limits[2] = {limit, URING_WORKERS_UNBOUNDED};
    uring->workers.limit = limit;
    int result = io_uring_register_iowq_max_workers(&uring->ring, limits);
    MAYBE(result < 0);
}

/* Without memory for the timer, the next operation tries again. */
static void workers_watch(struct uring *uring)
{
    if (uring->workers.file_ops < uring->workers.limit || io_timer_running(&uring->workers.timer))
        return;
    uring->workers.has_progress = false;
    (void)!io_timer_start(&uring->io, &uring->workers.timer, io_now_ns(&uring->io) + WORKERS_CHECK_NS);
}

static void workers_check(struct io_timer *timer)
{
    struct uring *uring = CONTAINER_OF(timer, struct uring, workers.timer);
    if (!uring->workers.has_progress && uring->workers.limit < WORKERS_MAX) {
        workers_set_limit(uring, uring->workers.limit * 2);
        struct io_uring_sqe *sqe = uring_sqe(uring); /* the kernel starts a worker only when work is queued */
        io_uring_prep_nop(sqe);
        io_uring_sqe_set_flags(sqe, IOSQE_ASYNC);
        io_uring_sqe_set_data64(sqe, URING_TAG_IGNORE);
    }
    workers_watch(uring);
}

void uring_workers_open(struct uring *uring)
{
    uring->workers.timer.fire = workers_check;
    workers_set_limit(uring, URING_WORKERS_BOUNDED);
    if (cpus_count(uring->helper_cpus) > 0) {
        cpu_set_t cpus = affinity_mask(uring->helper_cpus);
        int result = io_uring_register_iowq_aff(&uring->ring, sizeof(cpus), &cpus);
        MAYBE(result < 0); /* that costs only their placement */
    }
}

void uring_workers_begin(struct uring *uring)
{
    uring->workers.file_ops++;
    if (uring->workers.limit > 0)
        workers_watch(uring);
}

void uring_workers_end(struct uring *uring)
{
    uring->workers.has_progress = true;
    if (--uring->workers.file_ops == 0 && uring->workers.limit > URING_WORKERS_BOUNDED)
        workers_set_limit(uring, URING_WORKERS_BOUNDED);
}
