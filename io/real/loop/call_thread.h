/* io/real/loop/call_thread.h -- the thread that makes a shard's timed file calls (io/reactor/timed_fs.h).
 *
 * The first call starts it. It runs on the shard's CPU, which is free while the shard waits, so the bytes of a write
 * are in its cache. A thread whose call is overdue ends with that call, and the next call starts another.
 */
#ifndef RINGMAIN_IO_REAL_LOOP_CALL_THREAD_H
#define RINGMAIN_IO_REAL_LOOP_CALL_THREAD_H

#include "io/reactor/backend.h"

struct call_thread;

bool call_thread_run(struct io *io, struct io_job *job); /* job_run of struct io_backend */
void call_thread_close(struct call_thread *thread);      /* may be NULL */

#endif
