/* The ring of one shard: set-up, submission and completion. */
#include "io/real/host/affinity.h"
#include "io/real/host/threads.h"
#include "io/real/fs_posix.h"
#include "io/real/loop/loop.h"

#include <errno.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { DRAIN_MS = 5000, RING_TRIES = 25, RING_RETRY_MS = 20 };

static const unsigned ring_flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_SUBMIT_ALL |
                                   IORING_SETUP_TASKRUN_FLAG | IORING_SETUP_CQSIZE;

/* ---- set-up ------------------------------------------------------------------------------------------------------ */

/* 0 or a positive errno. */
static int open_ring(struct io_uring *ring, unsigned entries, unsigned completions, unsigned more_flags)
{
    struct io_uring_params params = {.flags = ring_flags | more_flags, .cq_entries = completions};
    return -io_uring_queue_init_params(entries, ring, &params);
}

/* Rings of a process that has just ended are given back a moment later; until then they count as locked memory of its
 * user. A script that calls the command line again and again would meet that. */
static bool try_again(int error, int *tries)
{
    static const struct timespec pause = {.tv_nsec = RING_RETRY_MS * 1000000};
    if (error != ENOMEM || ++*tries >= RING_TRIES)
        return false;
    nanosleep(&pause, NULL);
    return true;
}

int uring_setup_patiently(struct io_uring *ring, unsigned entries, unsigned completions, unsigned more_flags)
{
    int error, tries = 0;
    do
        error = open_ring(ring, entries, completions, more_flags);
    while (try_again(error, &tries));
    return error;
}

int uring_register_buffers(struct io_uring *ring, struct io_uring_buf_ring *buffers, unsigned count)
{
    struct io_uring_buf_reg registration = {
        .ring_addr = (uintptr_t)buffers, .ring_entries = count, .bgid = URING_BUFFER_GROUP};
    int result, tries = 0;
    io_uring_buf_ring_init(buffers);
    do
        result = io_uring_register_buf_ring(ring, &registration, 0);
    while (try_again(-result, &tries));
    return -result;
}

/* Debian's liburing declares io_uring_enable_rings but does not export it. */
int uring_enable_ring(struct io_uring *ring)
{
    return io_uring_register((unsigned)ring->ring_fd, IORING_REGISTER_ENABLE_RINGS, NULL, 0);
}

static size_t buffer_ring_size(void)
{
    return LOOP_BUFFERS * sizeof(struct io_uring_buf);
}

struct ring_size {
    unsigned submissions, completions;
    size_t locked_bytes; /* what the kernel accounts for it with pages of 4 KiB, about; 0: it is always tried */
};

static const struct ring_size ring_sizes[] = {
    {URING_SUBMISSIONS, URING_COMPLETIONS, 112 << 10}, {128, 512, 28 << 10}, {32, 128, 0}};

/* The queues, the submission entries and the buffer ring are each rounded up to whole pages. */
static size_t ring_locked_bytes(const struct ring_size *size)
{
    return size->locked_bytes == 0 ? 0 : size->locked_bytes + 3 * ((size_t)getpagesize() - 4096);
}

size_t machine_ring_locked_bytes(void)
{
    return ring_locked_bytes(&ring_sizes[0]);
}

/* CAP_IPC_LOCK in the first user namespace, which is what the kernel asks for. Root in a container mostly has it not.
 * */
static bool may_lock_memory(void)
{
    unsigned first = 1, outside = 1, count = 0;
    unsigned long long effective = 0;
    char line[128];
    FILE *file = fopen("/proc/self/uid_map", "re");
    bool is_first_namespace = file != NULL && fscanf(file, "%u %u %u", &first, &outside, &count) == 3 && first == 0 &&
                              outside == 0 && count == UINT32_MAX;
    if (file != NULL)
        fclose(file);
    file = fopen("/proc/self/status", "re");
    while (file != NULL && fgets(line, sizeof(line), file) != NULL)
        if (sscanf(line, "CapEff: %llx", &effective) == 1)
            break;
    if (file != NULL)
        fclose(file);
    return is_first_namespace && (effective >> CAP_IPC_LOCK & 1) != 0;
}

/* Newer kernels count rings as locked memory (RLIMIT_MEMLOCK) of a process without CAP_IPC_LOCK. Where the first size
 * is too much for all shards a smaller ring does, with more system calls under load. */
static int open_fitting_ring(struct loop *loop)
{
    struct rlimit limit;
    bool limited = !may_lock_memory() && getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
    size_t share = limited ? (size_t)limit.rlim_cur / 4 * 3 / (size_t)loop->io.shard_count : SIZE_MAX;
    int error = ENOMEM;
    if (!loop_uses(loop, FEATURE_LARGE_RING))
        share = 0;
    for (size_t i = 0; i < COUNT_OF(ring_sizes) && error == ENOMEM; i++) {
        const struct ring_size *size = &ring_sizes[i];
        if (ring_locked_bytes(size) > share)
            continue;
        bool last = i + 1 == COUNT_OF(ring_sizes);
        error = (last ? uring_setup_patiently : open_ring)(&loop->uring.ring, size->submissions, size->completions,
                                                           IORING_SETUP_R_DISABLED);
        loop->uring.submissions = size->submissions;
    }
    return error;
}

static struct io_uring_sqe *uring_sqe(struct loop *loop)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&loop->uring.ring);
    while (sqe == NULL && loop->running) {
        uring_enter(loop);
        sqe = io_uring_get_sqe(&loop->uring.ring);
    }
    loop->io.stats.submissions += sqe != NULL;
    return sqe;
}

/* Lets the kernel receive into this buffer. Without a buffer ring, that takes an entry of the submission queue. */
static void uring_give_buffer(struct loop *loop, unsigned id)
{
    uint8_t *buffer = loop->buffers + (size_t)id * LOOP_BUFFER_BYTES;
    if (LIKELY(loop->uring.features->has_buffer_ring)) {
        io_uring_buf_ring_add(loop->uring.buffer_ring, buffer, LOOP_BUFFER_BYTES, (unsigned short)id,
                              io_uring_buf_ring_mask(LOOP_BUFFERS), 0);
        io_uring_buf_ring_advance(loop->uring.buffer_ring, 1);
        return;
    }
    struct io_uring_sqe *sqe = uring_sqe(loop);
    io_uring_prep_provide_buffers(sqe, buffer, LOOP_BUFFER_BYTES, 1, URING_BUFFER_GROUP, (int)id);
    sqe->flags |= IOSQE_CQE_SKIP_SUCCESS;
    io_uring_sqe_set_data64(sqe, URING_TAG_BUFFER | (uint64_t)id << URING_TAG_INDEX_SHIFT);
}

enum err uring_open(struct loop *loop, const struct uring_features *features, char why[WHY_SIZE])
{
    loop->uring.features = features;
    loop->uring.idle_fd = IO_NONE;
    list_init(&loop->uring.backlog);
    list_init(&loop->uring.zero_copies);
    loop->uring.buffer_ring = mem_alloc_pages(loop->io.mem, buffer_ring_size());
    if (loop->uring.buffer_ring == NULL) {
        why_set(why, "the memory limit is too small for a shard's buffers");
        return ERR_NO_MEMORY;
    }
    memset(loop->uring.buffer_ring, 0, buffer_ring_size());
    int error = open_fitting_ring(loop);
    if (error != 0)
        return uring_explain(URING_SETUP_CALL, error, why);
    loop->uring.ring_open = true;
    if (features->has_buffer_ring)
        error = uring_register_buffers(&loop->uring.ring, loop->uring.buffer_ring, LOOP_BUFFERS);
    if (error != 0)
        return uring_explain(URING_BUFFER_RING_CALL, error, why);
    uring_wait_open(loop);
    return ERR_OK;
}

void uring_close(struct loop *loop)
{
    if (loop->uring.features == NULL)
        return;
    if (loop->uring.ring_open)
        io_uring_queue_exit(&loop->uring.ring);
    if (loop->uring.idle_fd >= 0)
        close(loop->uring.idle_fd);
    uring_zero_copy_close(loop);
    mem_free(loop->io.mem, loop->uring.buffer_ring, buffer_ring_size());
}

void uring_enable(struct loop *loop)
{
    int result = uring_enable_ring(&loop->uring.ring);
    ASSERT(result == 0);
    for (unsigned id = 0; id < LOOP_BUFFERS; id++)
        uring_give_buffer(loop, id);
    if (loop_uses(loop, FEATURE_REGISTERED_RING))
        loop->uring.is_ring_registered = io_uring_register_ring_fd(&loop->uring.ring) == 1;
    loop_submit(loop, &loop->uring.wake_op, LOOP_WAKE);
    if (loop->signal_fd >= 0)
        loop_submit(loop, &loop->uring.signal_op, LOOP_SIGNAL);
    if (!loop->uring.is_ring_registered) /* either gives this thread the kernel's state for its workers */
        uring_enter(loop);
    if (loop_uses(loop, FEATURE_WORKER_LIMITS))
        uring_place_workers(loop);
}

/* Workers do not inherit an affinity, so without this they would also ignore the mask of an unpinned broker. */
void uring_place_workers(struct loop *loop)
{
    struct cpus allowed = threads_allowed_cpus(), cpus = threads_fit(loop->helper_cpus, &allowed);
    cpu_set_t mask = affinity_mask(&cpus);
    int result = cpus_count(&cpus) == 0 ? 0 : io_uring_register_iowq_aff(&loop->uring.ring, sizeof mask, &mask);
    MAYBE(result < 0); /* the probe has reported a refusal, and a changed cpuset leads to another call */
}

/* ---- operations ----------------------------------------------------------------------------------------------------
 */

/* What is short passes. The process ends on EBADR: the kernel had no memory for a completion and dropped it, and
 * whoever waits for that one would wait for ever (io_uring_enter(2) advises the same). */
static bool ring_goes_on(int result)
{
    return result >= 0 || result == -EAGAIN || result == -EBUSY || result == -EINTR || result == -ETIME ||
           result == -ENOMEM;
}

/* A request passes through several iterations, and most of them have nothing for the kernel. The flags are only a hint,
 * so the ring is entered regularly whatever they say. */
void uring_poll(struct loop *loop)
{
    enum { ENTER_EVERY = 8 };
    unsigned flags = __atomic_load_n(loop->uring.ring.sq.kflags, __ATOMIC_RELAXED);
    if (io_uring_sq_ready(&loop->uring.ring) > 0 || (flags & (IORING_SQ_TASKRUN | IORING_SQ_CQ_OVERFLOW)) != 0 ||
        loop->io.stats.turns % ENTER_EVERY == 0)
        uring_enter(loop);
}

void uring_enter(struct loop *loop)
{
    int result = io_uring_submit_and_get_events(&loop->uring.ring);
    ASSERT(ring_goes_on(result));
}

void uring_sleep(struct loop *loop, int64_t deadline_ns)
{
    int64_t left_ns = deadline_ns == INT64_MAX ? INT64_MAX : deadline_ns - loop_clock_ns(CLOCK_MONOTONIC);
    int result = uring_wait(loop, MAX(left_ns, 0));
    ASSERT(ring_goes_on(result));
}

void uring_submit(struct loop *loop, struct io_op *op)
{
    struct io_uring_sqe *sqe = uring_sqe(loop);
    loop->uring.in_flight++;
    if (sqe == NULL)
        list_push_back(&loop->uring.backlog, &op->_link); /* before the thread runs, nobody may enter the ring */
    else
        uring_prepare(sqe, op, loop);
}

void uring_submit_backlog(struct loop *loop)
{
    for (struct list *link; (link = list_pop_front(&loop->uring.backlog)) != NULL;)
        uring_prepare(uring_sqe(loop), CONTAINER_OF(link, struct io_op, _link), loop);
}

void uring_cancel(struct loop *loop, struct io_op *op)
{
    struct io_uring_sqe *sqe = uring_sqe(loop);
    ASSERT(sqe != NULL);
    io_uring_prep_cancel64(sqe, (uintptr_t)op, 0);
    io_uring_sqe_set_data64(sqe, URING_TAG_IGNORE);
}

/* A failure leaves the previous limit, or the kernel's default. */
void uring_limit_workers(struct loop *loop, unsigned limit, bool is_raised)
{
    unsigned limits[2] = {limit, URING_WORKERS_UNBOUNDED};
    int result = io_uring_register_iowq_max_workers(&loop->uring.ring, limits);
    MAYBE(result < 0);
    if (!is_raised)
        return;
    struct io_uring_sqe *sqe = uring_sqe(loop); /* the kernel starts a worker only when work is queued */
    io_uring_prep_nop(sqe);
    io_uring_sqe_set_flags(sqe, IOSQE_ASYNC);
    io_uring_sqe_set_data64(sqe, URING_TAG_IGNORE);
}

/* ---- waking --------------------------------------------------------------------------------------------------------
 */

void uring_wake_peer(struct loop *loop, const struct loop *peer)
{
    struct io_uring_sqe *sqe = uring_sqe(loop);
    io_uring_prep_msg_ring(sqe, peer->uring.ring.ring_fd, 0, URING_TAG_WAKEUP, 0);
    sqe->flags |= IOSQE_CQE_SKIP_SUCCESS;
    io_uring_sqe_set_data64(sqe, URING_TAG_RANG | ((uint64_t)peer->io.shard << URING_TAG_INDEX_SHIFT));
}

/* A multishot poll completes at every write to the eventfd. Only ppoll needs its counter to be reset. */
static void drain_eventfd(struct loop *loop, bool more)
{
    eventfd_t ignored;
    if (loop->uring.idle_fd >= 0 || !more)
        eventfd_read(loop->wake_fd, &ignored);
    if (!more)
        loop_submit(loop, &loop->uring.wake_op, LOOP_WAKE);
}

/* ---- completions ---------------------------------------------------------------------------------------------------
 */

static void complete_tag(struct loop *loop, uint64_t tag, int result)
{
    if ((tag & 0xff) == URING_TAG_RANG && result < 0) /* for instance: no memory for the peer's completion */
        eventfd_write(loop->peers[tag >> URING_TAG_INDEX_SHIFT]->wake_fd, 1);
    if ((tag & 0xff) == URING_TAG_BUFFER && result < 0) /* the kernel had no memory to take it */
        uring_give_buffer(loop, (unsigned)(tag >> URING_TAG_INDEX_SHIFT));
}

static void complete_receive(struct loop *loop, struct io_op *op, const struct io_uring_cqe *cqe)
{
    bool more = (cqe->flags & IORING_CQE_F_MORE) != 0;
    if (cqe->res <= 0) {
        loop_socket_done(loop, op, cqe->res, more, NULL);
        return;
    }
    unsigned id = cqe->flags >> IORING_CQE_BUFFER_SHIFT;
    ASSERT((cqe->flags & IORING_CQE_F_BUFFER) != 0 && id < LOOP_BUFFERS);
    loop_socket_done(loop, op, cqe->res, more, loop->buffers + (size_t)id * LOOP_BUFFER_BYTES);
    uring_give_buffer(loop, id);
}

static void complete(struct loop *loop, const struct io_uring_cqe *cqe)
{
    if (cqe->user_data < URING_TAG_MAX) {
        complete_tag(loop, cqe->user_data, cqe->res);
        return;
    }
    struct io_op *op = (struct io_op *)(uintptr_t)cqe->user_data;
    bool more = (cqe->flags & IORING_CQE_F_MORE) != 0;
    loop->io.stats.completions++;
    if (!more)
        loop->uring.in_flight--;
    switch ((enum loop_kind)op->_kind) {
    case LOOP_READ:
    case LOOP_WRITE:
    case LOOP_WRITE_DURABLE:
    case LOOP_SYNC:
    case LOOP_WRITEBACK:
        loop_file_done(loop, op, cqe->res);
        break;
    case LOOP_ACCEPT:
    case LOOP_CONNECT:
    case LOOP_RECEIVE_INTO:
        loop_socket_done(loop, op, cqe->res, more, NULL);
        break;
    case LOOP_RECEIVE:
        complete_receive(loop, op, cqe);
        break;
    case LOOP_SEND_POLL:
    case LOOP_SEND_READ:
        loop_send_done(loop, op, cqe->res);
        break;
    case LOOP_SEND_ZERO_COPY:
        uring_zero_copy_done(loop, op, cqe->res, cqe->flags);
        break;
    case LOOP_WAKE:
        drain_eventfd(loop, more);
        break;
    case LOOP_SIGNAL:
        loop_take_signals(loop);
        if (!more)
            loop_submit(loop, op, LOOP_SIGNAL);
        break;
    case LOOP_WATCH:
        loop_watch_done(op, cqe->res);
        break;
    }
}

/* Those that are there now: what they start completes in a later turn. */
void uring_reap(struct loop *loop)
{
    unsigned left = io_uring_cq_ready(&loop->uring.ring);
    struct io_uring_cqe *cqe;
    while (left-- > 0 && io_uring_peek_cqe(&loop->uring.ring, &cqe) == 0 && cqe != NULL) {
        struct io_uring_cqe copy = *cqe;
        io_uring_cqe_seen(&loop->uring.ring, cqe);
        complete(loop, &copy);
    }
}

/* The kernel must not write into memory that is about to be freed. */
void uring_drain(struct loop *loop)
{
    uring_submit_backlog(loop);
    int64_t give_up_ns = loop_clock_ns(CLOCK_MONOTONIC) + DRAIN_MS * (int64_t)1000000;
    struct io_uring_sqe *sqe = uring_sqe(loop);
    io_uring_prep_cancel64(sqe, 0, IORING_ASYNC_CANCEL_ANY | IORING_ASYNC_CANCEL_ALL);
    io_uring_sqe_set_data64(sqe, URING_TAG_IGNORE);
    while (loop->uring.in_flight > 0 && loop_clock_ns(CLOCK_MONOTONIC) < give_up_ns) {
        struct __kernel_timespec limit = {.tv_nsec = 50000000};
        struct io_uring_cqe *cqe;
        int result = io_uring_submit_and_wait_timeout(&loop->uring.ring, &cqe, 1, &limit, NULL);
        MAYBE(result < 0);
        while (io_uring_peek_cqe(&loop->uring.ring, &cqe) == 0 && cqe != NULL) {
            if (cqe->user_data >= URING_TAG_MAX && (cqe->flags & IORING_CQE_F_MORE) == 0)
                loop->uring.in_flight--;
            io_uring_cqe_seen(&loop->uring.ring, cqe);
        }
    }
}
