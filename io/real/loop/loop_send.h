/* io/real/loop/loop_send.h -- inside of the real machine: what the send machine (loop_send.c) and its ways for large
 * file pieces (loop_splice.c, uring_zero_copy.c) know of each other. Each way sends at most `length` bytes of the
 * present piece, passes the count to loop_send_advance, and returns the next step. */
#ifndef RINGMAIN_IO_REAL_LOOP_LOOP_SEND_H
#define RINGMAIN_IO_REAL_LOOP_LOOP_SEND_H

#include "io/real/loop/loop.h"

/* io_send._stage of io_socket_tls_send. Such a socket refuses SEND_ZC. */
enum { LOOP_SEND_KTLS = 1 };

enum loop_step {
    STEP_ON,      /* sent something; look again */
    STEP_BLOCKED, /* the socket takes nothing now */
    STEP_COLD,    /* the next bytes are not in memory */
    STEP_WAITING, /* somebody will call loop_send_run */
    STEP_FAILED,  /* send->err says why */
};

size_t loop_send_left(const struct io_send *send);              /* of the present piece */
bool loop_send_ends(const struct io_send *send, size_t length); /* with so much of the present piece */
void loop_send_advance(struct io_send *send, size_t bytes);
enum loop_step loop_send_failed(struct io_send *send, enum err err);
enum loop_step loop_send_error(struct io_send *send, int error);                    /* what a socket's errno means */
void loop_send_run(struct loop *loop, struct io_send *send);                        /* goes on */
void loop_send_go_on(struct loop *loop, struct io_send *send, enum loop_step step); /* the same after a step */
/* Starts the reads of sends that wait for a buffer, as far as the limit allows. */
void loop_send_resume_cold(struct loop *loop);

enum loop_step loop_send_spliced(struct loop *loop, struct io_send *send, size_t length);
/* False: there is no buffer for it. */
bool uring_send_zero_copy(struct loop *loop, struct io_send *send, size_t length, enum loop_step *step);

#endif
