/* io/real/loop/affinity_watch.h -- keeps the threads on their CPUs while the machine changes under the broker.
 *
 * A cpuset may shrink or move, a CPU may go offline, an operator may run taskset, and before Linux 6.2 the kernel
 * resets every affinity when a cpuset is merely enabled. The watch notices each of these within a second, or ten while
 * the node has no connection, places the threads as io/real/host/threads.h describes, and logs one line.
 *
 * The layout itself stays as it is until a restart, because each shard's memory is on the node that it started on.
 *
 * Core: the machine's watch thread. Memory: none. Errors: a refusal of the kernel is logged once. */
#ifndef RINGMAIN_IO_REAL_LOOP_AFFINITY_WATCH_H
#define RINGMAIN_IO_REAL_LOOP_AFFINITY_WATCH_H

#include "io/base/cpus.h"

struct loop;

struct affinity_cpuset {
    struct cpus cpus;
    char cgroup[256]; /* the beginning of its path; empty: unknown */
};

struct affinity_watch {
    struct cpus _allowed;           /* at the last check */
    struct cpus _started;           /* the mask at the start, if it was narrower than the cpuset; otherwise empty */
    struct cpus _chosen;            /* the same, or a narrower mask than the cpuset that somebody has set since */
    struct affinity_cpuset _cpuset; /* when it was last read */
    int64_t _due_ns;
    bool _has_logged_refusal;
};

/* `allowed` is the mask for which the layout was planned. */
void affinity_watch_begin(struct affinity_watch *watch, const struct cpus *allowed);
void affinity_watch_check(struct affinity_watch *watch, struct loop *const *loops, int count); /* if that is due */

#endif
