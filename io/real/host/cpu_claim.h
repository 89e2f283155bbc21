/* io/real/host/cpu_claim.h -- lets the brokers of one machine see which CPUs already have a pinned shard.
 *
 * A claim of CPU n is a read lock on byte n of /proc/self/ns/user and of /proc/self/ns/time. All processes in a
 * namespace get the same inode there, whatever their user, mounts and network, and a read lock needs no permission to
 * write. The kernel releases it when the process ends. A broker locks before it looks for the locks of others, so of
 * two that start together at least one sees the other.
 *
 * Core: any thread. Memory: none. Source: namespaces(7), and "Open file description locks" in fcntl(2). */
#ifndef RINGMAIN_IO_REAL_HOST_CPU_CLAIM_H
#define RINGMAIN_IO_REAL_HOST_CPU_CLAIM_H

#include "io/base/cpus.h"

enum cpu_sharing {
    CPU_SHARING_NONE,
    CPU_SHARING_FOUND,   /* another claim has one of the CPUs */
    CPU_SHARING_UNKNOWN, /* none was found, but the claims in the machine's initial namespaces cannot be seen */
};

struct cpu_claim { /* all zeros: nothing is claimed */
    int _fds[2];
    int _fd_count;
};

/* The claim is held whatever the result. */
enum cpu_sharing cpu_claim_take(struct cpu_claim *claim, const struct cpus *cpus);
void cpu_claim_release(struct cpu_claim *claim);

#endif
