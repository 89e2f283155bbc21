/* The submission queue entry of each kind of operation. The loop_*.c files describe their _private. */
#include "io/real/loop/loop_send.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>

static void uring_file_prepare(struct io_uring_sqe *sqe, struct io_op *op)
{
    int file = (int)(uint32_t)op->_private[0];
    void *buffer = (void *)(uintptr_t)op->_private[1];
    unsigned length = (unsigned)MIN(op->_private[2], LOOP_OPERATION_BYTES);
    uint64_t pos = op->_private[3];
    switch (op->_kind) {
    case LOOP_READ:
        /* Who comes here knows that the bytes are not in memory: without ASYNC the submit itself would start the disk's
         * read-ahead, up to a millisecond of it. */
        io_uring_prep_read(sqe, file, buffer, length, pos);
        sqe->flags |= IOSQE_ASYNC;
        break;
    case LOOP_WRITE:
        io_uring_prep_write(sqe, file, buffer, length, pos);
        break;
    case LOOP_WRITE_DURABLE:
        io_uring_prep_write(sqe, file, buffer, length, pos);
        sqe->rw_flags = RWF_DSYNC;
        break;
    case LOOP_SYNC:
        io_uring_prep_fsync(sqe, file, IORING_FSYNC_DATASYNC);
        break;
    case LOOP_WRITEBACK:
        io_uring_prep_sync_file_range(sqe, file, length, pos, SYNC_FILE_RANGE_WRITE);
        break;
    default:
        UNREACHABLE();
    }
}

void uring_prepare_receive(struct io_uring_sqe *sqe, int socket)
{
    io_uring_prep_recv_multishot(sqe, socket, NULL, 0, 0);
    sqe->flags |= IOSQE_BUFFER_SELECT;
    sqe->buf_group = URING_BUFFER_GROUP;
}

static void uring_socket_prepare(struct io_uring_sqe *sqe, struct io_op *op)
{
    int fd = (int)op->_private[0];
    switch (op->_kind) {
    case LOOP_ACCEPT:
        if (CONTAINER_OF(op, struct io_listener, _op)->is_full != NULL) /* multishot would empty the backlog */
            io_uring_prep_accept(sqe, fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        else
            io_uring_prep_multishot_accept(sqe, fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        break;
    case LOOP_CONNECT:
        io_uring_prep_connect(sqe, fd, (const struct sockaddr *)&op->_private[1], (socklen_t)op->_private[5]);
        break;
    case LOOP_RECEIVE:
        uring_prepare_receive(sqe, fd);
        break;
    case LOOP_RECEIVE_INTO:
        io_uring_prep_recv(sqe, fd, (void *)(uintptr_t)op->_private[1], MIN(op->_private[2], 1 << 30), 0);
        break;
    default:
        UNREACHABLE();
    }
}

static void uring_send_prepare(struct io_uring_sqe *sqe, struct io_op *op)
{
    struct io_send *send = CONTAINER_OF(op, struct io_send, _op);
    if (op->_kind == LOOP_SEND_POLL) {
        io_uring_prep_poll_add(sqe, send->_socket, POLLOUT);
        return;
    }
    const struct io_piece *piece = &send->pieces[send->_piece];
    io_uring_prep_read(sqe, piece->file, send->_scratch, (unsigned)MIN(loop_send_left(send), LOOP_COLD_BYTES),
                       (uint64_t)piece->pos + send->_sent);
    sqe->flags |= IOSQE_ASYNC;
}

void uring_prepare(struct io_uring_sqe *sqe, struct io_op *op, const struct loop *loop)
{
    switch ((enum loop_kind)op->_kind) {
    case LOOP_READ:
    case LOOP_WRITE:
    case LOOP_WRITE_DURABLE:
    case LOOP_SYNC:
    case LOOP_WRITEBACK:
        uring_file_prepare(sqe, op);
        break;
    case LOOP_ACCEPT:
    case LOOP_CONNECT:
    case LOOP_RECEIVE:
    case LOOP_RECEIVE_INTO:
        uring_socket_prepare(sqe, op);
        break;
    case LOOP_SEND_POLL:
    case LOOP_SEND_READ:
        uring_send_prepare(sqe, op);
        break;
    case LOOP_SEND_ZERO_COPY:
        uring_zero_copy_prepare(sqe, op);
        break;
    case LOOP_WAKE:
        io_uring_prep_poll_multishot(sqe, loop->wake_fd, POLLIN);
        break;
    case LOOP_SIGNAL:
        io_uring_prep_poll_multishot(sqe, loop->signal_fd, POLLIN);
        break;
    case LOOP_WATCH:
        io_uring_prep_poll_add(sqe, (int)op->_private[0], POLLIN);
        break;
    }
    io_uring_sqe_set_data(sqe, op);
}
