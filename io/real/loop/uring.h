/* io/real/loop/uring.h -- the io_uring backend of loop.h.
 *
 * Files: uring_probe.c (what the kernel accepts), uring_ring.c (set-up, submission, completion), uring_prepare.c (the
 * entry of each operation), uring_wait.c (sleeping), uring_zero_copy.c (SEND_ZC).
 *
 * A completion's user_data is the io_op, or one of the small numbers of enum uring_tag.
 * Invariant: the ring is entered only by the shard's thread.
 */
#ifndef RINGMAIN_IO_REAL_LOOP_URING_H
#define RINGMAIN_IO_REAL_LOOP_URING_H

#include "io/base/why.h"
#include "io/reactor/io.h"

#include <liburing.h>

struct loop;

enum {
    URING_SUBMISSIONS = 512,
    URING_COMPLETIONS = 4096, /* 5,000 connections may all speak at once; what does not fit waits in the kernel */
    URING_BUFFER_GROUP = 1,
    URING_WORKERS_UNBOUNDED = 4,
};

enum uring_tag {
    URING_TAG_IGNORE = 0,
    URING_TAG_WAKEUP = 1, /* from another shard */
    URING_TAG_RANG = 2,   /* our own ringing failed; the peer's shard is in the bits above */
    URING_TAG_BUFFER = 3, /* a buffer could not be provided; its id is in the bits above */
    URING_TAG_INDEX_SHIFT = 8,
    URING_TAG_MAX = 65536, /* user_data from here on are addresses */
};

enum uring_wait { URING_WAIT_PLAIN, URING_WAIT_EVENTFD, URING_WAIT_NO_IOWAIT }; /* see uring_wait.c */

/* What the kernel has, found once per machine. */
struct uring_features {
    bool has_msg_ring;    /* IORING_OP_MSG_RING reaches a DEFER_TASKRUN ring */
    bool has_buffer_ring; /* otherwise each buffer is given back with IORING_OP_PROVIDE_BUFFERS */
    bool has_send_zc;
    enum uring_wait wait;
    char refused_calls[768]; /* those that have a slower alternative, with their errors and settings; empty: none */
};

struct uring {
    struct io_uring ring;
    const struct uring_features *features;
    bool ring_open, is_ring_registered;
    unsigned submissions; /* entries that the ring got */
    int idle_fd;          /* of URING_WAIT_EVENTFD; else negative */
    struct list backlog;  /* io_op that found the submission queue full before the shard ran */
    uint32_t in_flight;   /* operations whose last completion has not come */
    struct io_op wake_op, signal_op;
    struct io_uring_buf_ring *buffer_ring;
    uint32_t zero_copy_count;
    int64_t zero_copy_from_ns; /* locked memory was short: without zero copy until then */
    struct list zero_copies;   /* io_op of buffers that the kernel may read */
};

/* uring_probe.c */
#define URING_SETUP_CALL       "io_uring_setup"
#define URING_BUFFER_RING_CALL "io_uring_register(IORING_REGISTER_PBUF_RING)"
enum err uring_probe(struct uring_features *features, uint32_t without, char why[WHY_SIZE]) MUST_CHECK;
enum err uring_explain(const char *call, int error, char why[WHY_SIZE]); /* one line, with what to do */

/* uring_ring.c. The first two return 0 or an errno, and wait a moment for locked memory. */
int uring_setup_patiently(struct io_uring *ring, unsigned entries, unsigned completions, unsigned more_flags);
int uring_register_buffers(struct io_uring *ring, struct io_uring_buf_ring *buffers, unsigned count);
int uring_enable_ring(struct io_uring *ring); /* makes this thread its only issuer; 0 or a negative errno */
enum err uring_open(struct loop *loop, const struct uring_features *features, char why[WHY_SIZE]) MUST_CHECK;
void uring_close(struct loop *loop); /* also if it was never opened */
void uring_enable(struct loop *loop);
void uring_drain(struct loop *loop);
void uring_submit(struct loop *loop, struct io_op *op);
void uring_submit_backlog(struct loop *loop);
void uring_cancel(struct loop *loop, struct io_op *op);
void uring_wake_peer(struct loop *loop, const struct loop *peer);
void uring_poll(struct loop *loop);  /* uring_enter, unless there is nothing to submit or to collect */
void uring_enter(struct loop *loop); /* submits, and makes the kernel post what has completed */
void uring_sleep(struct loop *loop, int64_t deadline_ns); /* the same, waiting for a completion; INT64_MAX: no limit */
void uring_reap(struct loop *loop);
void uring_place_workers(struct loop *loop); /* those that start from now on */
void uring_limit_workers(struct loop *loop, unsigned limit, bool is_raised);

/* uring_prepare.c */
void uring_prepare(struct io_uring_sqe *sqe, struct io_op *op, const struct loop *loop);
void uring_prepare_receive(struct io_uring_sqe *sqe, int socket); /* multishot, into URING_BUFFER_GROUP */

/* uring_wait.c */
enum uring_wait uring_wait_probe(struct io_uring *ring, uint32_t without); /* on a ring that is closed afterwards */
void uring_wait_open(struct loop *loop);
/* Submits, then sleeps until a completion or the timeout (INT64_MAX: none). Returns what io_uring_enter does. */
int uring_wait(struct loop *loop, int64_t timeout_ns);

/* uring_zero_copy.c */
void uring_zero_copy_prepare(struct io_uring_sqe *sqe, struct io_op *op);
void uring_zero_copy_done(struct loop *loop, struct io_op *op, int result, uint32_t flags);
void uring_zero_copy_close(struct loop *loop); /* frees the buffers that have not come back */

#endif
