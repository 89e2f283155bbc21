/* io/real/host/thread_call.h -- the system call in which another thread of this process sleeps, according to /proc.
 *
 * Core: any thread. Memory: none. Errors: a field that cannot be read is "unknown". */
#ifndef RINGMAIN_IO_REAL_HOST_THREAD_CALL_H
#define RINGMAIN_IO_REAL_HOST_THREAD_CALL_H

#include <stdbool.h>

struct thread_call {
    char name[24];  /* the number of an unusual one, or page_fault */
    char file[512]; /* cut off if it is longer */
    char wchan[64]; /* the kernel's function that waits */
};

/* False: the thread is running or waits for a CPU, and *call is unchanged. */
bool thread_call_read(int thread_id, struct thread_call *call);

#endif
