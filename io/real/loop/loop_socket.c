/* Sockets: listening, connecting, both receive modes. */
#include "io/real/loop/epoll_loop.h"
#include "io/real/fs_posix.h"
#include "io/real/loop/loop.h"
#include "io/base/duration.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { ACCEPT_RETRY_MS = 100, ACCEPT_FREED_MS = 10, BIND_RETRY_US = 5000, BIND_RETRIES = 100 };

/* io_receiver._state */
enum {
    RECEIVER_ARMED = 1,    /* submitted */
    RECEIVER_STOPPING = 2, /* stopped() is due */
    RECEIVER_ENDED = 4,    /* the ending on_bytes has been called */
};

/* ---- addresses ------------------------------------------------------------------------------------------------------
 */

static socklen_t to_sockaddr(const struct io_address *address, struct sockaddr_in6 *out)
{
    memset(out, 0, sizeof(*out));
    if (address->is_ipv6) {
        out->sin6_family = AF_INET6;
        out->sin6_port = htons(address->port);
        out->sin6_scope_id = address->scope;
        memcpy(&out->sin6_addr, address->bytes, 16);
        return sizeof(*out);
    }
    struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_port = htons(address->port)};
    memcpy(&ipv4.sin_addr, address->bytes, 4);
    memcpy(out, &ipv4, sizeof(ipv4));
    return sizeof(ipv4);
}

void loop_address_from(const struct sockaddr_storage *from, struct io_address *address)
{
    *address = (struct io_address){.is_ipv6 = from->ss_family == AF_INET6};
    if (address->is_ipv6) {
        const struct sockaddr_in6 *ipv6 = (const struct sockaddr_in6 *)from;
        address->port = ntohs(ipv6->sin6_port);
        address->is_ipv6 = !IN6_IS_ADDR_V4MAPPED(&ipv6->sin6_addr); /* ::ffff:1.2.3.4 is a peer that came by IPv4 */
        address->scope = ipv6->sin6_scope_id;
        size_t from_byte = address->is_ipv6 ? 0 : 12;
        memcpy(address->bytes, ipv6->sin6_addr.s6_addr + from_byte, 16 - from_byte);
    } else {
        const struct sockaddr_in *ipv4 = (const struct sockaddr_in *)from;
        address->port = ntohs(ipv4->sin_port);
        memcpy(address->bytes, &ipv4->sin_addr, 4);
    }
}

enum err loop_resolve(struct io *io, const char *host, uint16_t port, struct io_address *address)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    struct addrinfo *found = NULL;
    int result = getaddrinfo(host, NULL, &hints, &found);
    if (result == EAI_MEMORY)
        return ERR_NO_MEMORY;
    if (result == EAI_AGAIN)
        return ERR_AGAIN;
    if (result != 0 || found == NULL)
        return ERR_NOT_FOUND;
    /* "localhost" often lists ::1 first while servers listen on 127.0.0.1 only: IPv4 where there is one. */
    const struct addrinfo *best = found;
    for (const struct addrinfo *it = found; it != NULL; it = it->ai_next)
        if (it->ai_family == AF_INET && best->ai_family != AF_INET)
            best = it;
    struct sockaddr_storage storage = {0};
    memcpy(&storage, best->ai_addr, best->ai_addrlen);
    freeaddrinfo(found);
    loop_address_from(&storage, address);
    address->port = port;
    return ERR_OK;
}

static void set_option(int fd, int level, int name, int value)
{
    int result = setsockopt(fd, level, name, &value, sizeof(value));
    MAYBE(result < 0);
}

/* ---- listening ------------------------------------------------------------------------------------------------------
 */

/* SO_REUSEPORT, of socket(7). Set before bind() it overlooks whoever has set it and has the port; set after it (and
 * before listen(), which forms the group) it only lets others in. */
static bool let_others_join(int fd)
{
    int one = 1;
    return setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof(one)) == 0;
}

static enum err loop_bind_socket(int fd, const struct io_address *address, const struct io_listen_options *options,
                                 uint16_t *port)
{
    struct sockaddr_in6 name;
    socklen_t length = to_sockaddr(address, &name);
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (address->is_ipv6)
        set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1); /* accepted sockets have it from here: peers that vanished end */
    if (options->receive_bytes > 0)
        set_option(fd, SOL_SOCKET, SO_RCVBUF, options->receive_bytes);
    if ((options->port_use == IO_PORT_JOIN && !let_others_join(fd)) || bind(fd, (struct sockaddr *)&name, length) != 0)
        return err_from_errno(errno);
    struct sockaddr_storage bound;
    length = sizeof(bound);
    if (getsockname(fd, (struct sockaddr *)&bound, &length) != 0)
        return err_from_errno(errno);
    struct io_address found;
    loop_address_from(&bound, &found);
    *port = found.port;
    return ERR_OK;
}

static void loop_close_descriptor(struct io *io, io_socket socket)
{
    cutoff_forget(io, socket);
    loop_release_socket(io, socket);
    close(socket);
}

static void accept_again(struct io_timer *timer)
{
    struct io_listener *listener = CONTAINER_OF(timer, struct io_listener, _retry);
    loop_submit(loop_of(listener->_io), &listener->_op, LOOP_ACCEPT);
}

static enum err loop_bind_once(const struct io_address *address, const struct io_listen_options *options,
                               io_socket *bound, uint16_t *port)
{
    int fd = socket(address->is_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return err_from_errno(errno);
    enum err err = loop_bind_socket(fd, address, options, port);
    if (err == ERR_OK)
        *bound = fd;
    else
        close(fd);
    return err;
}

static enum err loop_bind(const struct io_address *address, const struct io_listen_options *options, io_socket *bound,
                          uint16_t *port)
{
    static const uint8_t any_ipv4[4];
    const struct io_address any = {.is_ipv6 = true, .port = address->port};
    bool wants_all = !address->is_ipv6 && memcmp(address->bytes, any_ipv4, sizeof(any_ipv4)) == 0;
    enum err err = loop_bind_once(wants_all ? &any : address, options, bound, port);
    for (int i = 0; err == ERR_BUSY && options->port_use == IO_PORT_FIRST && i < BIND_RETRIES; i++) {
        usleep(BIND_RETRY_US);
        err = loop_bind_once(wants_all ? &any : address, options, bound, port);
    }
    if (wants_all && err != ERR_OK && err != ERR_BUSY) /* a machine without IPv6 */
        err = loop_bind_once(address, options, bound, port);
    return err;
}

/* The listener can bind beside this socket, because both have SO_REUSEADDR and this one never listens: socket(7). */
enum err loop_reserve_port(struct io *io, struct io_port *port, const struct io_address *address)
{
    const struct io_listen_options options = {.port_use = IO_PORT_FIRST};
    enum err err = loop_bind(address, &options, &port->_socket, &port->number);
    port->_is_bound = err == ERR_OK;
    if (port->_is_bound) /* it is closed like a connection */
        stall_watch_count_connection(loop_of(io), 1);
    return err;
}

static enum err loop_share_socket(const struct io_listener *shared, io_socket *socket, uint16_t *port)
{
    *port = shared->port;
    *socket = fcntl(shared->socket, F_DUPFD_CLOEXEC, 0);
    return *socket < 0 ? err_from_errno(errno) : ERR_OK;
}

enum err loop_listen(struct io *io, struct io_listener *listener, const struct io_address *address,
                     const struct io_listen_options *options)
{
    io_socket fd;
    enum err err = options->shared != NULL ? loop_share_socket(options->shared, &fd, &listener->port)
                                           : loop_bind(address, options, &fd, &listener->port);
    if (err != ERR_OK)
        return err;
    if ((options->port_use == IO_PORT_FIRST && !let_others_join(fd)) || listen(fd, options->backlog) != 0) {
        err = err_from_errno(errno);
        close(fd);
        return err;
    }
    loop_of(io)->cutoff_table.listen_backlog = options->backlog;
    listener->socket = fd;
    listener->_retry = (struct io_timer){.fire = accept_again};
    listener->_op._private[0] = (uint64_t)fd;
    loop_submit(loop_of(io), &listener->_op, LOOP_ACCEPT);
    return ERR_OK;
}

void loop_listen_resume(struct io *io, struct io_listener *listener)
{
    loop_submit(loop_of(io), &listener->_op, LOOP_ACCEPT);
}

static void listener_over(struct io_listener *listener)
{
    loop_close_descriptor(listener->_io, listener->socket);
    listener->socket = IO_NONE;
    listener->stopped(listener);
}

static void listener_over_deferred(struct io_op *op)
{
    listener_over(CONTAINER_OF(op, struct io_listener, _op));
}

void loop_listen_stop(struct io *io, struct io_listener *listener)
{
    if (!io_timer_running(&listener->_retry) && !listener->_is_paused) {
        loop_cancel(loop_of(io), &listener->_op);
        return;
    }
    io_timer_stop(io, &listener->_retry);
    listener->_op.done = listener_over_deferred;
    io_defer(io, &listener->_op, ERR_OK, 0);
}

static void hand_over(struct io_listener *listener, int fd)
{
    struct sockaddr_storage name = {0};
    socklen_t length = sizeof(name);
    if (listener->_stopping || getpeername(fd, (struct sockaddr *)&name, &length) != 0) {
        close(fd); /* ENOTCONN: the peer has gone already */
        return;
    }
    if (fd >= loop_of(listener->_io)->last_descriptors) {
        DIAG(listener->_io, DIAG_WARN, "a connection was refused",
             "port=%u reason=\"the remaining file descriptors are reserved for log files\" "
             "raise=\"ulimit -n, LimitNOFILE=\"",
             (unsigned)listener->port);
        close(fd);
        return;
    }
    if (!cutoff_admit(listener->_io, listener->socket, fd)) {
        close(fd);
        return;
    }
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    struct io_address peer;
    loop_address_from(&name, &peer);
    stall_watch_count_connection(loop_of(listener->_io), 1);
    listener->accepted(listener, fd, &peer);
}

/* A resource is short: the connections wait in the backlog, and asking again at once would spin. */
static bool accept_later(struct io_listener *listener, int error)
{
    struct io *io = listener->_io;
    DIAG(io, DIAG_WARN, "cannot accept connections; retrying", "port=%u reason=\"%s\"%s", (unsigned)listener->port,
         strerror(error), error == EMFILE ? " raise=\"ulimit -n, LimitNOFILE=\"" : "");
    /* accept(2) fails with EMFILE even if the backlog is empty. */
    bool frees_one = error == EMFILE && listener->lacks_descriptor != NULL &&
                     poll(&(struct pollfd){.fd = listener->socket, .events = POLLIN}, 1, 0) == 1;
    if (frees_one)
        listener->lacks_descriptor(listener);
    int64_t delay_ms = frees_one ? ACCEPT_FREED_MS : ACCEPT_RETRY_MS; /* before another listener takes it */
    return io_timer_start(io, &listener->_retry, io->now_ns + delay_ms * NS_PER_MS) == ERR_OK;
}

/* After a cutoff. Linux has released the port if it had chosen it; otherwise bind() fails, because it is still bound.
 * */
static bool listen_again(const struct io_listener *listener)
{
    struct sockaddr_in6 name; /* the port has the same place for IPv4 */
    socklen_t length = sizeof name;
    if (getsockname(listener->socket, (struct sockaddr *)&name, &length) != 0)
        return false;
    name.sin6_port = htons(listener->port);
    return (bind(listener->socket, (struct sockaddr *)&name, length) == 0 || errno == EINVAL) &&
           listen(listener->socket, loop_of(listener->_io)->cutoff_table.listen_backlog) == 0;
}

static bool accept_goes_on(struct io_listener *listener, int result)
{
    int error = result < 0 ? -result : 0;
    switch (error) {
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOBUFS:
    case EPERM: /* a firewall's verdict on one connection */
        if (accept_later(listener, error))
            return true;
        break; /* no memory for a timer: at once, then */
    case EINVAL:
        if (cutoff_is_active(listener->_io) &&
            io_timer_start(listener->_io, &listener->_retry, listener->_io->now_ns + ACCEPT_RETRY_MS * NS_PER_MS) ==
                ERR_OK)
            return true;
        if (listen_again(listener))
            break;
        __attribute__((fallthrough));
    case EBADF:
    case ENOTSOCK:
        DIAG(listener->_io, DIAG_ERROR, "a listener has failed and accepts no more connections",
             "port=%u reason=\"%s\"", (unsigned)listener->port, strerror(error));
        return false;
    default: /* ECONNABORTED and errors of the network that belong to one connection (accept(2)) */
        break;
    }
    listener->_is_paused = listener->is_full != NULL && listener->is_full(listener);
    if (!listener->_is_paused)
        loop_submit(loop_of(listener->_io), &listener->_op, LOOP_ACCEPT);
    return true;
}

/* A listener that can be full gets one connection from each operation, and so only one in an iteration, however long
 * that is. An error is left to the next operation. */
static void accept_batch(struct io_listener *listener)
{
    enum { ACCEPT_BATCH_MAX = 64 };
    for (int i = 1; i < ACCEPT_BATCH_MAX && !listener->_stopping && !listener->is_full(listener); i++) {
        int fd = accept4(listener->socket, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0)
            return;
        hand_over(listener, fd);
    }
}

static void accept_done(struct io_listener *listener, int result, bool more)
{
    if (result >= 0)
        hand_over(listener, result);
    if (result >= 0 && listener->is_full != NULL)
        accept_batch(listener);
    if (more) /* accepted() may have stopped the listener, but it is not over before its last completion */
        return;
    if (listener->_stopping || !accept_goes_on(listener, result))
        listener_over(listener);
}

/* ---- connecting: _private[0] is the socket, [1..4] the address, [5] its length --------------------------------------
 */

static_assert(sizeof(struct sockaddr_in6) <= 4 * sizeof(uint64_t), "an address fits into the operation");

void loop_connect(struct io *io, struct io_op *op, const struct io_address *address)
{
    int fd = socket(address->is_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        io_defer(io, op, err_from_errno(errno), IO_NONE);
        return;
    }
    stall_watch_count_connection(loop_of(io), 1);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    struct sockaddr_in6 name;
    op->_private[0] = (uint64_t)fd;
    op->_private[5] = to_sockaddr(address, &name);
    memcpy(&op->_private[1], &name, sizeof(name));
    loop_submit(loop_of(io), op, LOOP_CONNECT);
}

void loop_connect_stop(struct io *io, struct io_op *op)
{
    loop_cancel(loop_of(io), op); /* one that was never submitted completes by itself */
}

static void connect_done(struct loop *loop, struct io_op *op, int result)
{
    int fd = (int)op->_private[0];
    op->err = err_from_errno(result < 0 ? -result : 0);
    op->result = fd;
    if (result < 0) {
        loop_close_socket(&loop->io, fd);
        op->result = IO_NONE;
    }
    op->done(op);
}

/* ---- receiving, small mode
 * ------------------------------------------------------------------------------------------- */

void loop_receive_start(struct io *io, struct io_receiver *receiver)
{
    receiver->_state = RECEIVER_ARMED;
    receiver->_op._private[0] = (uint64_t)receiver->_socket;
    loop_submit(loop_of(io), &receiver->_op, LOOP_RECEIVE);
}

static void receiver_stopped(struct io_op *op)
{
    struct io_receiver *receiver = CONTAINER_OF(op, struct io_receiver, _op);
    receiver->stopped(receiver);
}

void loop_receive_stop(struct io *io, struct io_receiver *receiver)
{
    ASSERT((receiver->_state & RECEIVER_STOPPING) == 0);
    receiver->_state |= RECEIVER_STOPPING;
    if ((receiver->_state & RECEIVER_ARMED) != 0) {
        loop_cancel(loop_of(io), &receiver->_op);
        return;
    }
    receiver->_op.done = receiver_stopped;
    io_defer(io, &receiver->_op, ERR_OK, 0);
}

/* Hands bytes or the end to the user. False: the mode has ended and the receiver may be gone. */
static bool show(struct io_receiver *receiver, int result, const uint8_t *data)
{
    if (result > 0) {
        receiver->on_bytes(receiver, data, (size_t)result, ERR_OK);
        return true;
    }
    if (result == -ENOBUFS || result == -EAGAIN || result == -EINTR)
        return true; /* all buffers were in use: those of this turn are back by now */
    if (result == -ECANCELED && (receiver->_state & RECEIVER_STOPPING) != 0)
        return true;
    receiver->_state |= RECEIVER_ENDED;
    bool stopping = (receiver->_state & RECEIVER_STOPPING) != 0;
    receiver->on_bytes(receiver, NULL, 0, err_from_errno(-result));
    return stopping;
}

static void receive_done(struct loop *loop, struct io_receiver *receiver, int result, bool more, const uint8_t *data)
{
    bool stopping = (receiver->_state & RECEIVER_STOPPING) != 0;
    if (!more)
        receiver->_state &= (uint8_t)~RECEIVER_ARMED;
    if (!show(receiver, result, data) || more)
        return;
    if (stopping)
        receiver->stopped(receiver);
    else if ((receiver->_state & RECEIVER_STOPPING) == 0) { /* stopped by on_bytes just now: stopped() is deferred */
        receiver->_state |= RECEIVER_ARMED;
        loop_submit(loop, &receiver->_op, LOOP_RECEIVE);
    }
}

/* ---- receiving, large mode: _private is socket, buffer, length
 * -------------------------------------------------------- */

void loop_receive_into(struct io *io, struct io_op *op, io_socket socket, void *buffer, size_t length)
{
    op->_private[0] = (uint64_t)socket;
    op->_private[1] = (uintptr_t)buffer;
    op->_private[2] = length;
    loop_submit(loop_of(io), op, LOOP_RECEIVE_INTO);
}

static void receive_into_done(struct loop *loop, struct io_op *op, int result)
{
    if (result == -EINTR || result == -EAGAIN) {
        loop_submit(loop, op, LOOP_RECEIVE_INTO);
        return;
    }
    op->err = err_from_errno(result < 0 ? -result : 0);
    op->result = MAX(result, 0);
    op->done(op);
}

/* ---- the rest
 * ---------------------------------------------------------------------------------------------------------- */

void loop_socket_done(struct loop *loop, struct io_op *op, int result, bool more, const uint8_t *data)
{
    switch (op->_kind) {
    case LOOP_ACCEPT:
        accept_done(CONTAINER_OF(op, struct io_listener, _op), result, more);
        break;
    case LOOP_CONNECT:
        connect_done(loop, op, result);
        break;
    case LOOP_RECEIVE:
        receive_done(loop, CONTAINER_OF(op, struct io_receiver, _op), result, more, data);
        break;
    case LOOP_RECEIVE_INTO:
        receive_into_done(loop, op, result);
        break;
    default:
        UNREACHABLE();
    }
}

enum err loop_socket_buffers(struct io *io, io_socket socket, int send_bytes, int receive_bytes)
{
    if (send_bytes >= 0 && setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &send_bytes, sizeof(send_bytes)) != 0)
        return err_from_errno(errno);
    if (receive_bytes >= 0 && setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &receive_bytes, sizeof(receive_bytes)) != 0)
        return err_from_errno(errno);
    return ERR_OK;
}

void loop_no_linger(struct io *io, io_socket socket)
{
    const struct linger none = {.l_onoff = 1, .l_linger = 0}; /* tcp_close then disconnects, which empties the queues */
    int result = setsockopt(socket, SOL_SOCKET, SO_LINGER, &none, sizeof(none));
    MAYBE(result < 0);
}

void loop_shutdown(struct io *io, io_socket socket)
{
    int result = shutdown(socket, SHUT_RDWR);
    MAYBE(result < 0); /* ENOTCONN: it is over already */
}

void loop_release_socket(struct io *io, io_socket socket)
{
    if (loop_of(io)->epoll != NULL)
        epoll_loop_forget(loop_of(io), socket);
}

void loop_close_socket(struct io *io, io_socket socket)
{
    stall_watch_count_connection(loop_of(io), -1);
    loop_close_descriptor(io, socket);
}
