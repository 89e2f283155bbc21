/* io/real/loop/loop.h -- inside of the real machine: one shard's event loop, on io_uring or on epoll. It implements
 * io/reactor/backend.h.
 *
 *     loop_file.c, loop_socket.c, loop_send.c --- loop_submit, loop_cancel ---> uring.h or epoll_loop.h
 *                                             <-- loop_*_done -----------------
 *
 * A backend only performs operations, reports their results and sleeps. The rest is shared: loop.c (the turn, waking,
 * signals), loop_splice.c, loop_workers.c, write_lane.h and machine.c (threads, memory).
 *
 * An operation is an io_op: _kind says what it is, and _private holds its arguments, so that it can be submitted again
 * after a short transfer. Its result is that of the system call, or a negative errno. LOOP_ACCEPT and LOOP_RECEIVE
 * complete many times, with `more` set in all completions but the last.
 *
 * Invariants: only the shard's thread waits and takes completions (`running`); no operation completes inside
 * loop_submit or loop_cancel; sleeping is set only between the last check of mailbox and slow lane and the wake-up.
 */
#ifndef RINGMAIN_IO_REAL_LOOP_LOOP_H
#define RINGMAIN_IO_REAL_LOOP_LOOP_H

#include "io/base/why.h"
#include "io/reactor/backend.h"
#include "io/reactor/diag.h"
#include "io/real/loop/cutoff_thread.h"
#include "io/real/machine.h"
#include "io/real/loop/mailbox.h"
#include "io/real/loop/slow_lane.h"
#include "io/real/loop/stall_watch.h"
#include "io/real/loop/uring.h"
#include "io/real/loop/write_lane.h"

#include <stdatomic.h>
#include <time.h>

enum {
    LOOP_BUFFERS = 128,              /* of the small receive mode, shared by all sockets of the shard; a power of two */
    LOOP_BUFFER_BYTES = 4096,        /* most requests fit into one */
    LOOP_SCRATCH_BYTES = 256 * 1024, /* small file pieces of one send, joined */
    LOOP_COLD_BYTES = 256 * 1024,    /* one read from the disk for a send */
    LOOP_COLD_COUNT = 8,             /* of those at once in a shard, unless all are blocked */
    LOOP_SENDFILE_MIN = 32 * 1024,   /* below, reading and sending is cheaper */
    LOOP_SENDFILE_MAX = 1024 * 1024, /* per call, so that a wrong guess about residency costs little */
    LOOP_SEND_TURN = 2 * 1024 * 1024, /* bytes per socket and turn, then the others get theirs */
    LOOP_OPERATION_BYTES = 1 << 30,   /* a result has 31 bits */
    LOOP_WORKERS = 8,                 /* threads of a shard for files, unless all are blocked */
};

enum loop_kind {
    LOOP_READ = 1,
    LOOP_WRITE,
    LOOP_WRITE_DURABLE,
    LOOP_SYNC,
    LOOP_WRITEBACK,
    LOOP_ACCEPT,
    LOOP_CONNECT,
    LOOP_RECEIVE,      /* multishot, small mode */
    LOOP_RECEIVE_INTO, /* single shot, large mode */
    LOOP_SEND_POLL,
    LOOP_SEND_READ, /* cold file piece */
    LOOP_WATCH,     /* poll of somebody else's descriptor */
    /* Only in the ring: */
    LOOP_SEND_ZERO_COPY, /* from a buffer of its own; ends twice */
    LOOP_WAKE,           /* multishot poll of the eventfd */
    LOOP_SIGNAL,         /* multishot poll of the signalfd */
};

struct loop {
    struct io io;             /* first */
    struct epoll_loop *epoll; /* NULL: the backend is io_uring */
    struct uring uring;
    bool running;                   /* on its thread */
    uint32_t without;               /* enum machine_feature: what not to use */
    struct cpus cpu;                /* planned for its thread; none if it is not pinned */
    const struct cpus *helper_cpus; /* likewise, those of its NUMA node */
    int spin_us;
    int64_t rest_ns; /* when it was last checked whether the shard is idle */
    uint64_t rest_busy_ns, rest_allocs;
    bool is_busy; /* for more than 1 % of the last second */
    struct machine *machine;
    struct loop *const *peers; /* all shards of the machine */
    struct mailbox *mailbox;
    struct slow_lane *slow_lane;
    struct write_lane write_lane;
    struct write_lane read_lane, writeback_lane; /* loop_background.h */
    struct call_thread *call_thread;             /* NULL until it is needed */
    struct http_lanes *http_lanes;               /* NULL until the first HTTP request */

    struct {                      /* loop_workers.c */
        unsigned limit, file_ops; /* of threads; in flight */
        bool has_progress;        /* one has ended since the timer was started */
        bool has_cold_progress;   /* a cold buffer was released since the last check */
        bool is_reaping_lanes;    /* the operations that end now are those of loop_background.h */
        atomic_bool has_new_cpus; /* set by affinity_watch.h: the ring must be told again where they may run */
        struct io_timer timer;
    } workers;

    _Atomic(uint32_t) sleeping;
    int wake_fd;
    int64_t last_descriptors; /* from this one on they are for jobs: flushing a directory takes one, too */

    int signal_fd; /* IO_NONE but on the control shard */
    int signal_count;
    void (*on_signal)(struct io *control, int count, void *context);
    bool (*on_hangup)(void *context);
    void *signal_context;

    uint8_t *buffers;
    uint8_t *scratch;
    uint32_t cold_count;
    struct list cold_waiters; /* io_op of sends */
    enum machine_transport transport;
    int pipe[2], null_fd; /* of MACHINE_SPLICE; else negative */

    uint64_t random[32];
    uint32_t random_left;

    struct stall_watch stall_watch;
    struct cutoff_table cutoff_table;
    struct cutoff_thread cutoff_thread; /* used on the control shard only */
};

static inline struct loop *loop_of(struct io *io)
{
    return CONTAINER_OF(io, struct loop, io);
}

static inline bool loop_uses(const struct loop *loop, enum machine_feature feature)
{
    return (loop->without & feature) == 0;
}

extern const struct io_backend loop_backend;

static inline int64_t loop_clock_ns(clockid_t id)
{
    struct timespec now;
    clock_gettime(id, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

/* loop.c. For loop_open, io_init has been called and machine.c has filled in its fields. No features: epoll. */
enum err loop_open(struct loop *loop, const struct uring_features *features, char why[WHY_SIZE]) MUST_CHECK;
void loop_close(struct loop *loop);  /* also after loop_open has failed */
void loop_enable(struct loop *loop); /* on the thread that will call loop_turn */
void loop_turn(struct loop *loop, bool wait);
void loop_drain(struct loop *loop);                                         /* ends what is in flight; no callbacks */
void loop_wake(struct io *io);                                              /* from any thread */
void loop_submit(struct loop *loop, struct io_op *op, enum loop_kind kind); /* starts op with its _private */
void loop_cancel(struct loop *loop, struct io_op *op); /* it ends with -ECANCELED, unless it has a result already */
/* A log line in the shard's name, for a thread that watches it. The caller limits their rate. */
void loop_log_from_thread(struct loop *loop, const struct diag_site *site, uint32_t left_out, const char *format, ...)
    PRINTF_LIKE(4, 5);

/* loop_file.c: what the next system call of a file operation or of LOOP_SEND_READ covers. */
struct loop_range {
    io_file file;
    void *buffer;
    size_t length;
    int64_t pos;
};
struct loop_range loop_range_of(const struct io_op *op);

/* loop_workers.c */
void loop_workers_open(struct loop *loop);
void loop_workers_begin(struct loop *loop); /* around each file operation that is submitted */
void loop_workers_end(struct loop *loop);

/* Completions, by kind. `data` has the bytes of LOOP_RECEIVE. */
void loop_file_done(struct loop *loop, struct io_op *op, int result);
void loop_socket_done(struct loop *loop, struct io_op *op, int result, bool more, const uint8_t *data);
void loop_send_done(struct loop *loop, struct io_op *op, int result);
void loop_watch_done(struct io_op *op, int result);
void loop_take_signals(struct loop *loop);

/* loop_splice.c */
enum err loop_open_pipe(struct loop *loop, char why[WHY_SIZE]) MUST_CHECK;
void loop_close_splice(struct loop *loop);

/* loop_socket.c, loop_file.c, loop_send.c: the table's entries */
enum err loop_write_in_job(struct io *io, io_file file, const struct slice *pieces, int count, int64_t pos,
                           int64_t *written);
enum err loop_write_now(struct io *io, io_file file, const struct slice *pieces, int count, int64_t pos,
                        int64_t *written);
enum err loop_read_now(struct io *io, io_file file, void *buffer, size_t length, int64_t pos, size_t *got);
enum err loop_allocate_now(struct io *io, io_file file, int64_t pos, int64_t length);
enum err loop_open_now(struct io *io, const char *path, int flags, io_file *file);
void loop_close_now(struct io *io, io_file file);
void loop_read(struct io *io, struct io_op *op, io_file file, void *buffer, size_t length, int64_t pos);
void loop_write(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos);
void loop_write_durable(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos);
void loop_sync(struct io *io, struct io_op *op, io_file file);
void loop_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length);
void loop_background_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length);
void loop_address_from(const struct sockaddr_storage *from, struct io_address *address);
enum err loop_resolve(struct io *io, const char *host, uint16_t port, struct io_address *address);
enum err loop_reserve_port(struct io *io, struct io_port *port, const struct io_address *address);
enum err loop_listen(struct io *io, struct io_listener *listener, const struct io_address *address,
                     const struct io_listen_options *options);
void loop_listen_resume(struct io *io, struct io_listener *listener);
void loop_listen_stop(struct io *io, struct io_listener *listener);
void loop_connect(struct io *io, struct io_op *op, const struct io_address *address);
void loop_connect_stop(struct io *io, struct io_op *op);
void loop_no_linger(struct io *io, io_socket socket);
enum err loop_socket_buffers(struct io *io, io_socket socket, int send_bytes, int receive_bytes);
void loop_receive_start(struct io *io, struct io_receiver *receiver);
void loop_receive_stop(struct io *io, struct io_receiver *receiver);
void loop_receive_into(struct io *io, struct io_op *op, io_socket socket, void *buffer, size_t length);
void loop_send(struct io *io, struct io_send *send);
void loop_shutdown(struct io *io, io_socket socket);
void loop_release_socket(struct io *io, io_socket socket);
void loop_close_socket(struct io *io, io_socket socket);

#endif
