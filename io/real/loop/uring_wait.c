/* How a shard sleeps without being accounted as iowait.
 *
 * Linux accounts a thread that waits in io_uring_enter as iowait whenever it has a request pending, and a broker always
 * has one (accept, receive). There are three ways to wait:
 *
 *   URING_WAIT_NO_IOWAIT  Linux 6.15 and later: io_uring_enter with IORING_ENTER_NO_IOWAIT.
 *   URING_WAIT_EVENTFD    Older kernels: an idle shard sleeps in ppoll on an eventfd that the ring signals. That takes
 *                         three more system calls, so a busy shard waits in the ring with the eventfd disabled.
 *   URING_WAIT_PLAIN      The eventfd could not be set up or failed its probe: always in the ring, as iowait.
 */
#include "io/real/loop/loop.h"
#include "io/base/duration.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* Kernel ABI that is newer than the oldest supported headers. */
#ifndef IORING_FEAT_NO_IOWAIT
#define IORING_FEAT_NO_IOWAIT (1U << 17)
#endif
#ifndef IORING_ENTER_NO_IOWAIT
#define IORING_ENTER_NO_IOWAIT (1U << 7)
#endif

enum { PROBE_LIMIT_MS = 100, NO_IOWAIT_FLAGS = IORING_ENTER_GETEVENTS | IORING_ENTER_EXT_ARG | IORING_ENTER_NO_IOWAIT };

/* ---- set-up ------------------------------------------------------------------------------------------------------ */

/* The completion of a timeout is deferred task work, like that of a receive: it must signal the eventfd although
 * nobody is inside the ring. */
static bool wait_probe_eventfd(struct io_uring *ring)
{
    struct __kernel_timespec soon = {.tv_nsec = 1000};
    struct pollfd signaled = {.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), .events = POLLIN};
    if (signaled.fd < 0)
        return false;
    bool works = io_uring_register_eventfd(ring, signaled.fd) == 0;
    if (works) {
        io_uring_prep_timeout(io_uring_get_sqe(ring), &soon, 0, 0);
        works = io_uring_submit(ring) == 1 && poll(&signaled, 1, PROBE_LIMIT_MS) == 1;
    }
    close(signaled.fd);
    return works;
}

static bool wait_probe_no_iowait(struct io_uring *ring)
{
    struct io_uring_getevents_arg argument = {0};
    return (ring->features & IORING_FEAT_NO_IOWAIT) != 0 &&
           io_uring_enter2((unsigned)ring->ring_fd, 0, 0, NO_IOWAIT_FLAGS, (sigset_t *)&argument, sizeof argument) >= 0;
}

enum uring_wait uring_wait_probe(struct io_uring *ring, uint32_t without)
{
    if ((without & FEATURE_NO_IOWAIT) == 0 && wait_probe_no_iowait(ring))
        return URING_WAIT_NO_IOWAIT;
    return wait_probe_eventfd(ring) ? URING_WAIT_EVENTFD : URING_WAIT_PLAIN;
}

void uring_wait_open(struct loop *loop)
{
    if (loop->uring.features->wait != URING_WAIT_EVENTFD)
        return;
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0)
        return;
    if (io_uring_register_eventfd(&loop->uring.ring, fd) == 0 &&
        io_uring_cq_eventfd_toggle(&loop->uring.ring, false) == 0)
        loop->uring.idle_fd = fd;
    else
        close(fd);
}

/* ---- waiting ----------------------------------------------------------------------------------------------------- */

static struct __kernel_timespec wait_timespec(int64_t ns)
{
    return (struct __kernel_timespec){.tv_sec = ns / NS_PER_SECOND, .tv_nsec = ns % NS_PER_SECOND};
}

/* liburing passes this flag only from release 2.10 on, so the submission queue is published here. */
static int wait_without_iowait(struct loop *loop, int64_t timeout_ns)
{
    struct io_uring *ring = &loop->uring.ring;
    struct __kernel_timespec limit = wait_timespec(timeout_ns);
    struct io_uring_getevents_arg argument = {.ts = timeout_ns == INT64_MAX ? 0 : (uintptr_t)&limit};
    unsigned flags = NO_IOWAIT_FLAGS;
    if (loop->uring.is_ring_registered)
        flags |= IORING_ENTER_REGISTERED_RING;
    ring->sq.sqe_head = ring->sq.sqe_tail;
    __atomic_store_n(ring->sq.ktail, ring->sq.sqe_tail, __ATOMIC_RELEASE);
    return io_uring_enter2((unsigned)ring->enter_ring_fd, io_uring_sq_ready(ring), 1, flags, (sigset_t *)&argument,
                           sizeof argument);
}

static int wait_in_ring(struct io_uring *ring, int64_t timeout_ns)
{
    struct __kernel_timespec limit = wait_timespec(timeout_ns);
    struct io_uring_cqe *cqe;
    return io_uring_submit_and_wait_timeout(ring, &cqe, 1, timeout_ns == INT64_MAX ? NULL : &limit, NULL);
}

static bool wait_has_work(const struct io_uring *ring)
{
    unsigned flags = __atomic_load_n(ring->sq.kflags, __ATOMIC_RELAXED);
    return (flags & (IORING_SQ_TASKRUN | IORING_SQ_CQ_OVERFLOW)) != 0 || io_uring_cq_ready(ring) > 0 ||
           io_uring_sq_ready(ring) > 0;
}

/* Orders the store that enables the eventfd before the kernel's plain loads of pending work. On arm64 an atomic
 * read-modify-write does not do that, but ThreadSanitizer does not support fences. */
static void wait_fence(struct io_uring *ring)
{
#ifdef __SANITIZE_THREAD__
    __atomic_fetch_or(ring->cq.kflags, 0, __ATOMIC_SEQ_CST);
#else
    atomic_thread_fence(memory_order_seq_cst);
#endif
}

/* Work that arrived while the eventfd was disabled is found by the first call into the ring; later work signals it.
 * wake_fd is polled directly, although the ring polls it too: the kernel does not signal one eventfd from within the
 * wake-up of another, but only after an RCU grace period of several milliseconds. */
static int wait_on_eventfd(struct loop *loop, int64_t timeout_ns)
{
    struct io_uring *ring = &loop->uring.ring;
    struct timespec limit = {.tv_sec = timeout_ns / NS_PER_SECOND, .tv_nsec = timeout_ns % NS_PER_SECOND};
    struct pollfd fds[] = {{.fd = loop->uring.idle_fd, .events = POLLIN}, {.fd = loop->wake_fd, .events = POLLIN}};
    eventfd_t count;
    io_uring_cq_eventfd_toggle(ring, true);
    wait_fence(ring);
    int result = io_uring_submit_and_get_events(ring);
    bool sleeps = result >= 0 && !wait_has_work(ring);
    bool is_woken = sleeps && ppoll(fds, COUNT_OF(fds), timeout_ns == INT64_MAX ? NULL : &limit, NULL) > 0;
    io_uring_cq_eventfd_toggle(ring, false);
    if (is_woken && fds[0].revents != 0)
        eventfd_read(loop->uring.idle_fd, &count);
    return sleeps ? io_uring_submit_and_get_events(ring) : result;
}

int uring_wait(struct loop *loop, int64_t timeout_ns)
{
    if (loop->uring.features->wait == URING_WAIT_NO_IOWAIT)
        return wait_without_iowait(loop, timeout_ns);
    if (loop->uring.idle_fd < 0)
        return wait_in_ring(&loop->uring.ring, timeout_ns);
    if (!loop->is_busy)
        return wait_on_eventfd(loop, timeout_ns);
    /* The shard has to wake up to notice that it has become idle. */
    return wait_in_ring(&loop->uring.ring, MIN(timeout_ns, NS_PER_SECOND));
}
