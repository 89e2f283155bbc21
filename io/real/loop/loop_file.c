/* Files: inline calls, and submitted operations that go on until they are whole. */
#include "io/real/drive/small_folios.h"
#include "io/real/fs_posix.h"
#include "io/real/loop/loop_background.h"
#include "io/real/loop/loop_send.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    PIECES_PER_CALL = 64,
    ALLOCATE_NOW_MAX = 64 << 20,
};

/* Fills vectors from pieces[*piece] on, of which `skip` bytes are written already. */
static int gather(const struct slice *pieces, int count, int piece, size_t skip, size_t most,
                  struct iovec vectors[PIECES_PER_CALL])
{
    int n = 0;
    for (int i = piece; i < count && n < PIECES_PER_CALL && most > 0; i++, skip = 0) {
        vectors[n] = (struct iovec){(void *)(uintptr_t)(pieces[i].data + skip), MIN(pieces[i].length - skip, most)};
        most -= vectors[n++].iov_len;
    }
    return n;
}

enum err loop_write_in_job(struct io *io, io_file file, const struct slice *pieces, int count, int64_t pos,
                           int64_t *written)
{
    struct iovec vectors[PIECES_PER_CALL];
    int piece = 0;
    size_t skip = 0;
    for (;;) {
        while (piece < count && skip == pieces[piece].length) {
            piece++;
            skip = 0;
        }
        if (piece == count)
            return ERR_OK;
        int n = gather(pieces, count, piece, skip, small_folios_write_bytes(file, pos + *written), vectors);
        ssize_t result = pwritev2(file, vectors, n, pos + *written, 0);
        if (result < 0 && errno == EINTR)
            continue;
        if (result < 0)
            return err_from_errno(errno);
        if (result == 0)
            return ERR_IO;
        *written += result;
        for (size_t left = (size_t)result; left > 0;) {
            size_t part = MIN(left, pieces[piece].length - skip);
            left -= part;
            skip += part;
            if (skip == pieces[piece].length) {
                piece++;
                skip = 0;
            }
        }
    }
}

enum err loop_write_now(struct io *io, io_file file, const struct slice *pieces, int count, int64_t pos,
                        int64_t *written)
{
    cutoff_count_write(&loop_of(io)->cutoff_table);
    enum err err = loop_write_in_job(io, file, pieces, count, pos, written);
    cutoff_count_write(&loop_of(io)->cutoff_table);
    return err;
}

/* In Linux 5.9 and 5.10, a read with RWF_NOWAIT may return 0 before the end of the file (readv(2), BUGS). */
static bool is_before_end(io_file file, int64_t pos)
{
    struct stat status;
    return fstat(file, &status) != 0 || pos < status.st_size;
}

enum err loop_read_now(struct io *io, io_file file, void *buffer, size_t length, int64_t pos, size_t *got)
{
    if (!loop_uses(loop_of(io), FEATURE_NOWAIT_READ))
        return ERR_AGAIN;
    while (*got < length) {
        struct iovec vector = {(uint8_t *)buffer + *got, length - *got};
        ssize_t result = preadv2(file, &vector, 1, pos + (int64_t)*got, RWF_NOWAIT);
        if (result < 0 && errno == EINTR)
            continue;
        /* EOPNOTSUPP: a file system or kernel without RWF_NOWAIT; glibc turns ENOSYS into this too. ENOMEM: some
         * kernels return it when they would have to wait for memory. */
        if (result < 0)
            return errno == EOPNOTSUPP || errno == ENOMEM ? ERR_AGAIN : err_from_errno(errno);
        if (result == 0)
            return loop_of(io)->epoll != NULL && is_before_end(file, pos + (int64_t)*got) ? ERR_AGAIN : ERR_OK;
        *got += (size_t)result;
    }
    return ERR_OK;
}

enum err loop_allocate_now(struct io *io, io_file file, int64_t pos, int64_t length)
{
    ASSERT(length <= ALLOCATE_NOW_MAX);
    int result;
    if (!loop_uses(loop_of(io), FEATURE_PREALLOCATION))
        return ERR_UNSUPPORTED;
    do
        result = fallocate(file, FALLOC_FL_KEEP_SIZE, pos, length);
    while (result != 0 && errno == EINTR);
    return result == 0 ? ERR_OK : err_from_errno(errno);
}

enum err loop_open_now(struct io *io, const char *path, int flags, io_file *file)
{
    enum err err = io->fs->backend->open(io->fs, path, flags, file);
    if (err != ERR_OK || *file < loop_of(io)->last_descriptors)
        return err;
    close(*file);
    *file = IO_NONE;
    return ERR_NO_DESCRIPTOR;
}

void loop_close_now(struct io *io, io_file file)
{
    close(file);
}

/* ---- submitted: _private is file, buffer, bytes left, position, bytes done -------------------------------- */

static void describe(struct io_op *op, io_file file, const void *buffer, int64_t length, int64_t pos)
{
    op->_private[0] = (uint64_t)(uint32_t)file;
    op->_private[1] = (uintptr_t)buffer;
    op->_private[2] = (uint64_t)length;
    op->_private[3] = (uint64_t)pos;
    op->_private[4] = 0;
}

struct loop_range loop_range_of(const struct io_op *op)
{
    if (op->_kind != LOOP_SEND_READ)
        return (struct loop_range){(io_file)(uint32_t)op->_private[0], (void *)(uintptr_t)op->_private[1],
                                   MIN(op->_private[2], LOOP_OPERATION_BYTES), (int64_t)op->_private[3]};
    const struct io_send *send = CONTAINER_OF(op, struct io_send, _op);
    const struct io_piece *piece = &send->pieces[send->_piece];
    return (struct loop_range){piece->file, send->_scratch, MIN(loop_send_left(send), LOOP_COLD_BYTES),
                               piece->pos + (int64_t)send->_sent};
}

static void start(struct io *io, struct io_op *op, enum loop_kind kind, io_file file, const void *buffer,
                  int64_t length, int64_t pos)
{
    describe(op, file, buffer, length, pos);
    loop_workers_begin(loop_of(io));
    loop_submit(loop_of(io), op, kind);
}

static void start_write(struct io *io, struct io_op *op, enum loop_kind kind, io_file file, struct slice bytes,
                        int64_t pos)
{
    describe(op, file, bytes.data, (int64_t)bytes.length, pos);
    op->_private[5] = kind == LOOP_WRITE_DURABLE ? RWF_DSYNC : 0;
    op->write_ns = 0; /* only a thread measures it */
    if (write_lane_submit(&loop_of(io)->write_lane, op))
        return;
    if (loop_of(io)->epoll == NULL) {
        start(io, op, kind, file, bytes.data, (int64_t)bytes.length, pos);
        return;
    }
    write_lane_write(op); /* no thread can be started, and blocking is better than failing the log directory */
    io_defer(io, op, op->err, op->result);
}

void loop_read(struct io *io, struct io_op *op, io_file file, void *buffer, size_t length, int64_t pos)
{
    describe(op, file, buffer, (int64_t)length, pos);
    loop_workers_begin(loop_of(io));
    loop_background_submit(loop_of(io), op, LOOP_READ);
}

void loop_write(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos)
{
    start_write(io, op, LOOP_WRITE, file, slice_of(buffer, length), pos);
}

void loop_write_durable(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos)
{
    start_write(io, op, LOOP_WRITE_DURABLE, file, slice_of(buffer, length), pos);
}

void loop_sync(struct io *io, struct io_op *op, io_file file)
{
    start(io, op, LOOP_SYNC, file, NULL, 0, 0);
}

void loop_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length)
{
    start(io, op, LOOP_WRITEBACK, file, NULL, length, pos);
}

void loop_background_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length)
{
    describe(op, file, NULL, length, pos);
    loop_workers_begin(loop_of(io));
    loop_background_submit(loop_of(io), op, LOOP_WRITEBACK);
}

static void finish(struct loop *loop, struct io_op *op, enum err err)
{
    loop_workers_end(loop);
    op->err = err;
    op->result = (int64_t)op->_private[4];
    op->done(op);
}

void loop_file_done(struct loop *loop, struct io_op *op, int result)
{
    if (result == -EINTR || result == -EAGAIN) {
        loop_submit(loop, op, op->_kind);
        return;
    }
    if (result < 0) {
        finish(loop, op, err_from_errno(-result));
        return;
    }
    if (op->_kind == LOOP_SYNC || op->_kind == LOOP_WRITEBACK) {
        finish(loop, op, ERR_OK);
        return;
    }
    op->_private[1] += (unsigned)result;
    op->_private[2] -= (unsigned)result;
    op->_private[3] += (unsigned)result;
    op->_private[4] += (unsigned)result;
    if (op->_private[2] == 0)
        finish(loop, op, ERR_OK);
    else if (result == 0)
        finish(loop, op, op->_kind == LOOP_READ ? ERR_OK : ERR_IO); /* a read has met the end of the file */
    else
        loop_submit(loop, op, op->_kind);
}
