#include "io/real/loop/epoll_loop.h"

#include "io/real/fs_posix.h"
#include "io/real/loop/loop_send.h"
#include "io/base/duration.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

/* Limits of one turn. The kernel moves a descriptor that is still ready to the end of its list, so none starves. */
enum {
    EPOLL_LOOP_EVENTS = 256,
    EPOLL_LOOP_ACCEPTS = 64,              /* of each listener */
    EPOLL_LOOP_RECEIVE_BYTES = 64 * 1024, /* of each socket in the small mode */
};

enum { EPOLL_LOOP_SLOTS_MIN = 64 };

enum epoll_side { SIDE_READ, SIDE_WRITE, SIDES };

struct epoll_slot {
    struct io_op *ops[SIDES];
    int next_changed;
    uint8_t registered; /* EPOLLIN and EPOLLOUT, as the kernel has them */
    bool is_changed;
};

struct epoll_loop {
    int fd, timer_fd;
    int64_t timer_ns;         /* when timer_fd expires; INT64_MAX: it is not armed */
    struct epoll_slot *slots; /* by descriptor; any callback may move them */
    size_t slot_count;
    int first_changed; /* descriptor; IO_NONE ends the chain */
    struct list ended; /* io_op whose last completion is due, with its result */
    int event_count;
    struct epoll_event events[EPOLL_LOOP_EVENTS];
    struct write_lane file_lane;
};

static const uint8_t epoll_side_events[SIDES] = {EPOLLIN, EPOLLOUT};

/* ---- file operations --------------------------------------------------------------------------------------------- */

static ssize_t epoll_loop_file_call(const struct io_op *op)
{
    struct loop_range range = loop_range_of(op);
    if (op->_kind == LOOP_READ || op->_kind == LOOP_SEND_READ)
        return pread(range.file, range.buffer, range.length, range.pos);
    if (op->_kind == LOOP_SYNC)
        return fdatasync(range.file);
    ASSERT(op->_kind == LOOP_WRITEBACK);
    int result = sync_file_range(range.file, range.pos, (off_t)range.length, SYNC_FILE_RANGE_WRITE);
    /* It promises nothing, so a sandbox may lack it. */
    return result != 0 && (errno == ENOSYS || errno == EPERM || errno == EINVAL) ? 0 : result;
}

/* On a thread of the file lane. */
static void epoll_loop_perform(struct io_op *op)
{
    ssize_t result = epoll_loop_file_call(op);
    op->result = result < 0 ? -errno : result;
}

void epoll_loop_limit_workers(struct loop *loop, unsigned limit)
{
    write_lane_set_limit(&loop->epoll->file_lane, (int)limit);
}

/* ---- set-up ------------------------------------------------------------------------------------------------------ */

static int epoll_loop_control(const struct epoll_loop *epoll, int operation, int fd, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.fd = fd};
    return epoll_ctl(epoll->fd, operation, fd, &event);
}

/* The eventfd and the timerfd are edge-triggered, so they need not be read. */
static bool epoll_loop_open_descriptors(const struct loop *loop, struct epoll_loop *epoll)
{
    epoll->fd = epoll_create1(EPOLL_CLOEXEC);
    epoll->timer_fd = epoll->fd < 0 ? IO_NONE : timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    return epoll->timer_fd >= 0 && epoll_loop_control(epoll, EPOLL_CTL_ADD, epoll->timer_fd, EPOLLIN | EPOLLET) == 0 &&
           epoll_loop_control(epoll, EPOLL_CTL_ADD, loop->wake_fd, EPOLLIN | EPOLLET) == 0 &&
           (loop->signal_fd < 0 || epoll_loop_control(epoll, EPOLL_CTL_ADD, loop->signal_fd, EPOLLIN) == 0);
}

enum err epoll_loop_open(struct loop *loop, char why[WHY_SIZE])
{
    struct epoll_loop *epoll = MEM_NEW(loop->io.mem, struct epoll_loop);
    if (epoll == NULL) {
        why_set(why, "the memory limit is too small for a shard's event loop");
        return ERR_NO_MEMORY;
    }
    loop->epoll = epoll;
    loop->io.stats.uses_epoll = true;
    epoll->timer_ns = INT64_MAX;
    epoll->first_changed = IO_NONE;
    list_init(&epoll->ended);
    write_lane_open(&epoll->file_lane, &loop->io, loop_wake);
    write_lane_set_limit(&epoll->file_lane, LOOP_WORKERS);
    epoll->file_lane.perform = epoll_loop_perform;
    epoll->file_lane.name = "file-lane";
    epoll->file_lane.cpus = *loop->helper_cpus;
    if (epoll_loop_open_descriptors(loop, epoll))
        return ERR_OK;
    int error = errno;
    why_set(why, "cannot set up epoll: %s%s", strerror(error),
            error == EMFILE || error == ENFILE ? "; raise the limit of open files (ulimit -n)" : "");
    return err_from_errno(error);
}

void epoll_loop_drain(struct loop *loop)
{
    write_lane_close(&loop->epoll->file_lane);
}

void epoll_loop_close(struct loop *loop)
{
    struct epoll_loop *epoll = loop->epoll;
    if (epoll == NULL)
        return;
    epoll_loop_drain(loop); /* of a shard that has never run */
    if (epoll->fd >= 0)
        close(epoll->fd);
    if (epoll->timer_fd >= 0)
        close(epoll->timer_fd);
    mem_free(loop->io.mem, epoll->slots, epoll->slot_count * sizeof(*epoll->slots));
    MEM_DELETE(loop->io.mem, epoll);
    loop->epoll = NULL;
}

/* ---- slots ------------------------------------------------------------------------------------------------------- */

static void epoll_loop_end(struct epoll_loop *epoll, struct io_op *op, int result)
{
    op->result = result;
    list_push_back(&epoll->ended, &op->_link);
}

static void epoll_loop_set(struct epoll_loop *epoll, int fd, enum epoll_side side, struct io_op *op)
{
    struct epoll_slot *slot = &epoll->slots[fd];
    slot->ops[side] = op;
    if (slot->is_changed)
        return;
    slot->is_changed = true;
    slot->next_changed = epoll->first_changed;
    epoll->first_changed = fd;
}

static bool epoll_loop_grow(struct loop *loop, int fd)
{
    struct epoll_loop *epoll = loop->epoll;
    size_t count = EPOLL_LOOP_SLOTS_MIN + (size_t)fd + (size_t)fd / 2;
    struct epoll_slot *slots = mem_alloc_zero(loop->io.mem, count * sizeof(*slots));
    if (slots == NULL)
        return false;
    if (epoll->slot_count > 0)
        memcpy(slots, epoll->slots, epoll->slot_count * sizeof(*slots));
    mem_free(loop->io.mem, epoll->slots, epoll->slot_count * sizeof(*slots));
    epoll->slots = slots;
    epoll->slot_count = count;
    return true;
}

static void epoll_loop_await(struct loop *loop, struct io_op *op, int fd, enum epoll_side side)
{
    struct epoll_loop *epoll = loop->epoll;
    if (fd < 0 || ((size_t)fd >= epoll->slot_count && !epoll_loop_grow(loop, fd))) {
        epoll_loop_end(epoll, op, fd < 0 ? -EBADF : -ENOMEM);
        return;
    }
    ASSERT(epoll->slots[fd].ops[side] == NULL);
    epoll_loop_set(epoll, fd, side, op);
}

/* close(2) alone would leave it registered while a child process has a copy of the descriptor. */
void epoll_loop_forget(struct loop *loop, int fd)
{
    struct epoll_loop *epoll = loop->epoll;
    if ((size_t)fd >= epoll->slot_count)
        return;
    struct epoll_slot *slot = &epoll->slots[fd];
    if (slot->registered != 0)
        epoll_loop_control(epoll, EPOLL_CTL_DEL, fd, 0);
    slot->registered = 0;
    slot->ops[SIDE_READ] = slot->ops[SIDE_WRITE] = NULL;
}

static void epoll_loop_register(struct loop *loop, int fd)
{
    struct epoll_loop *epoll = loop->epoll;
    struct epoll_slot *slot = &epoll->slots[fd];
    uint8_t wanted = (slot->ops[SIDE_READ] != NULL ? EPOLLIN : 0) | (slot->ops[SIDE_WRITE] != NULL ? EPOLLOUT : 0);
    if (wanted == slot->registered)
        return;
    if (wanted != 0 &&
        epoll_loop_control(epoll, slot->registered == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, wanted) == 0) {
        slot->registered = wanted;
        return;
    }
    for (int side = 0; side < SIDES; side++)
        if (slot->ops[side] != NULL) /* ENOSPC is fs.epoll.max_user_watches, not a full disk */
            epoll_loop_end(epoll, slot->ops[side], errno == ENOSPC ? -ENOMEM : -errno);
    epoll_loop_forget(loop, fd);
}

/* ---- submission -------------------------------------------------------------------------------------------------- */

static void epoll_loop_connect(struct loop *loop, struct io_op *op, int fd)
{
    if (connect(fd, (const struct sockaddr *)&op->_private[1], (socklen_t)op->_private[5]) == 0)
        epoll_loop_end(loop->epoll, op, 0);
    else if (errno == EINPROGRESS || errno == EINTR)
        epoll_loop_await(loop, op, fd, SIDE_WRITE);
    else
        epoll_loop_end(loop->epoll, op, -errno);
}

void epoll_loop_submit(struct loop *loop, struct io_op *op)
{
    loop->io.stats.submissions++;
    switch (op->_kind) {
    case LOOP_ACCEPT:
    case LOOP_RECEIVE:
    case LOOP_RECEIVE_INTO:
    case LOOP_WATCH:
        epoll_loop_await(loop, op, (int)op->_private[0], SIDE_READ);
        break;
    case LOOP_CONNECT:
        epoll_loop_connect(loop, op, (int)op->_private[0]);
        break;
    case LOOP_SEND_POLL:
        epoll_loop_await(loop, op, CONTAINER_OF(op, struct io_send, _op)->_socket, SIDE_WRITE);
        break;
    default:
        if (write_lane_submit(&loop->epoll->file_lane, op))
            break;
        epoll_loop_perform(op); /* no thread can be started, and blocking is better than failing the log directory */
        epoll_loop_end(loop->epoll, op, (int)op->result);
    }
}

void epoll_loop_cancel(struct loop *loop, struct io_op *op)
{
    struct epoll_loop *epoll = loop->epoll;
    uint64_t fd = op->_private[0];
    for (int side = 0; side < SIDES && fd < epoll->slot_count; side++) {
        if (epoll->slots[fd].ops[side] == op) {
            epoll_loop_set(epoll, (int)fd, side, NULL);
            epoll_loop_end(epoll, op, -ECANCELED);
        }
    }
}

/* ---- waiting ----------------------------------------------------------------------------------------------------- */

bool epoll_loop_has_completions(const struct loop *loop)
{
    const struct epoll_loop *epoll = loop->epoll;
    return epoll->event_count > 0 || !list_empty(&epoll->ended) || write_lane_waiting(&epoll->file_lane);
}

/* The timeout of epoll_wait counts milliseconds, and epoll_pwait2 needs Linux 5.11. A timer that expires too early is
 * left as it is: one empty turn costs less than a system call for each deadline that moves. */
static void epoll_loop_arm_timer(struct epoll_loop *epoll, int64_t deadline_ns)
{
    if (deadline_ns >= epoll->timer_ns)
        return;
    struct itimerspec when = {.it_value = {deadline_ns / NS_PER_SECOND, deadline_ns % NS_PER_SECOND}};
    int result = timerfd_settime(epoll->timer_fd, TFD_TIMER_ABSTIME, &when, NULL);
    ASSERT(result == 0);
    epoll->timer_ns = deadline_ns;
}

void epoll_loop_wait(struct loop *loop, int64_t deadline_ns)
{
    struct epoll_loop *epoll = loop->epoll;
    if (epoll->event_count > 0)
        return;
    while (epoll->first_changed != IO_NONE) {
        int fd = epoll->first_changed;
        epoll->first_changed = epoll->slots[fd].next_changed;
        epoll->slots[fd].is_changed = false;
        epoll_loop_register(loop, fd);
    }
    bool sleeps = deadline_ns > 0 && list_empty(&epoll->ended);
    if (sleeps)
        epoll_loop_arm_timer(epoll, deadline_ns);
    int count = epoll_wait(epoll->fd, epoll->events, EPOLL_LOOP_EVENTS, sleeps ? -1 : 0);
    ASSERT(count >= 0 || errno == EINTR);
    epoll->event_count = MAX(count, 0);
}

/* ---- completion -------------------------------------------------------------------------------------------------- */

/* The last completion of an operation. */
static void epoll_loop_complete(struct loop *loop, struct io_op *op, int result)
{
    loop->io.stats.completions++;
    switch (op->_kind) {
    case LOOP_WATCH:
        epoll_loop_forget(loop, (int)op->_private[0]); /* its owner closes it without telling the loop */
        loop_watch_done(op, result);
        break;
    case LOOP_CONNECT:
    case LOOP_ACCEPT:
    case LOOP_RECEIVE:
    case LOOP_RECEIVE_INTO:
        loop_socket_done(loop, op, result, false, NULL);
        break;
    case LOOP_SEND_POLL:
    case LOOP_SEND_READ:
        loop_send_done(loop, op, result);
        break;
    default:
        loop_file_done(loop, op, result);
    }
}

/* This and the next function return the operation's last result, or -EAGAIN if it goes on or has been canceled. */
static int epoll_loop_accept(struct loop *loop, struct io_op *op, int fd)
{
    for (int i = 0; i < EPOLL_LOOP_ACCEPTS && loop->epoll->slots[fd].ops[SIDE_READ] == op; i++) {
        int socket = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (socket < 0)
            return -errno;
        if (CONTAINER_OF(op, struct io_listener, _op)->is_full != NULL)
            return socket;
        loop->io.stats.completions++;
        loop_socket_done(loop, op, socket, true, NULL);
    }
    return -EAGAIN;
}

/* The bytes are delivered in parts of the same size as the ring's, also if the receiver is stopped meanwhile. */
static int epoll_loop_receive(struct loop *loop, struct io_op *op, int fd)
{
    ssize_t got = recv(fd, loop->buffers, EPOLL_LOOP_RECEIVE_BYTES, MSG_DONTWAIT);
    if (got <= 0)
        return got < 0 ? -errno : 0;
    for (size_t at = 0; at < (size_t)got; at += LOOP_BUFFER_BYTES) {
        loop->io.stats.completions++;
        loop_socket_done(loop, op, (int)MIN((size_t)got - at, LOOP_BUFFER_BYTES), true, loop->buffers + at);
    }
    return -EAGAIN;
}

static int epoll_loop_attempt(struct loop *loop, struct io_op *op, int fd)
{
    int error = 0;
    socklen_t length = sizeof(error);
    ssize_t got;
    switch (op->_kind) {
    case LOOP_ACCEPT:
        return epoll_loop_accept(loop, op, fd);
    case LOOP_RECEIVE:
        return epoll_loop_receive(loop, op, fd);
    case LOOP_RECEIVE_INTO:
        got = recv(fd, (void *)(uintptr_t)op->_private[1], MIN(op->_private[2], LOOP_OPERATION_BYTES), MSG_DONTWAIT);
        return got < 0 ? -errno : (int)got;
    case LOOP_CONNECT:
        return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0 ? -errno : -error;
    default: /* it waits only for readiness */
        return 0;
    }
}

/* An earlier event of the batch may have closed the descriptor, and the number may belong to a new socket by now. That
 * one is not registered before the next epoll_wait, so the event is ignored. */
static void epoll_loop_ready(struct loop *loop, int fd, uint32_t events)
{
    struct epoll_loop *epoll = loop->epoll;
    if ((events & (EPOLLERR | EPOLLHUP)) != 0)
        events |= EPOLLIN | EPOLLOUT;
    for (int side = 0; side < SIDES; side++) {
        struct io_op *op = epoll->slots[fd].ops[side];
        if (op == NULL || (events & epoll->slots[fd].registered & epoll_side_events[side]) == 0)
            continue;
        int result = epoll_loop_attempt(loop, op, fd);
        if (result == -EAGAIN)
            continue;
        epoll_loop_set(epoll, fd, side, NULL);
        epoll_loop_complete(loop, op, result);
    }
}

void epoll_loop_reap(struct loop *loop)
{
    struct epoll_loop *epoll = loop->epoll;
    struct list ended;
    list_init(&ended);
    write_lane_take(&epoll->file_lane, &ended);
    for (int i = 0; i < epoll->event_count; i++) {
        int fd = epoll->events[i].data.fd;
        if (fd == epoll->timer_fd)
            epoll->timer_ns = INT64_MAX;
        else if (fd == loop->signal_fd)
            loop_take_signals(loop);
        else if (fd != loop->wake_fd)
            epoll_loop_ready(loop, fd, epoll->events[i].events);
    }
    epoll->event_count = 0;
    /* A receiver that was stopped just now ends in this turn, so its socket stays registered for the large mode. */
    list_splice(&ended, &epoll->ended);
    LIST_POP_EACH (struct io_op, op, &ended, _link)
        epoll_loop_complete(loop, op, (int)op->result);
}
