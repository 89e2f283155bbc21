/* io/real/host/threads.h -- starts the threads of this process on their planned CPUs, and moves them back there.
 *
 * The affinity mask of the main thread says which CPUs the process may use now. The broker never pins that thread, so
 * the mask follows the cpuset, CPUAffinity= and taskset. A thread gets those of its planned CPUs that are in the mask.
 * If none is, or it has no plan, it gets the whole mask: it is unpinned.
 *
 * Core: any thread. Memory: a record for each running thread, from malloc. Errors: a thread whose affinity the kernel
 * refuses is started without one. Source: sched_setaffinity(2), cpuset(7). */
#ifndef RINGMAIN_IO_REAL_HOST_THREADS_H
#define RINGMAIN_IO_REAL_HOST_THREADS_H

#include "io/base/check.h"
#include "io/base/cpus.h"

#include <pthread.h>

struct thread_options {
    const struct cpus *cpus; /* the plan, which is copied; it may be empty */
    size_t stack_bytes;
    bool is_detached; /* it then takes no signals either, since it may outlive the machine that handles them */
};

/* False: the process can have no more threads. */
bool thread_start(pthread_t *thread, const struct thread_options *options, void *(*run)(void *argument),
                  void *argument) MUST_CHECK;

struct cpus threads_allowed_cpus(void); /* empty: the kernel does not tell */
struct cpus threads_fit(const struct cpus *planned, const struct cpus *allowed);
/* The CPUs of the cgroup's cpuset. The caller must come from thread_start. It is unpinned for a moment. */
struct cpus threads_cpuset(void);

struct threads_repair {
    int moved_count;
    int unpinned_count; /* none of their planned CPUs is allowed */
    int error;          /* the errno with which the kernel has refused to move a thread; 0: none */
};

/* Gives each thread what it would get at its start. One that somebody has confined to other CPUs is left there. */
struct threads_repair threads_repair(const struct cpus *allowed);

#endif
