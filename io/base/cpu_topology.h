/* io/base/cpu_topology.h -- a machine's CPUs, cores and NUMA nodes. io/real/host/topology.h reads them from sysfs.
 *
 * A CPU is a hardware thread, as in the kernel. A core is a physical core: one CPU, or several SMT siblings. Pure. */
#ifndef RINGMAIN_IO_BASE_CPU_TOPOLOGY_H
#define RINGMAIN_IO_BASE_CPU_TOPOLOGY_H

#include "io/base/cpus.h"

enum { LAYOUT_NODES_MAX = 64, NUMA_NODE_NONE = -1 };

struct topology {
    struct cpus online;
    struct cpus allowed;          /* for this process; never empty, and all online */
    struct cpus isolated;         /* by isolcpus: the scheduler moves no thread to these CPUs, or away from them */
    int quota_cpus;               /* the cgroup's CPU limit, rounded up; 0: none */
    int node_count;               /* of the machine; nodes without CPUs do not count */
    uint8_t node_of[CPUS_MAX];    /* below LAYOUT_NODES_MAX */
    uint16_t thread_of[CPUS_MAX]; /* the position among its online SMT siblings, from 0 */
    uint16_t core_of[CPUS_MAX];   /* the lowest of its SMT siblings; read only where thread_of is not 0 */
};

/* A core is named by its lowest CPU. */
static inline int topology_core(const struct topology *topology, int cpu)
{
    return topology->thread_of[cpu] == 0 ? cpu : topology->core_of[cpu];
}

/* The cores on which these CPUs are. */
struct cpus topology_cores(const struct topology *topology, const struct cpus *cpus);
/* These CPUs and their online SMT siblings. */
struct cpus topology_with_siblings(const struct topology *topology, const struct cpus *cpus);
/* The members of `among` that are on this node. */
struct cpus topology_node_cpus(const struct topology *topology, const struct cpus *among, int node);

#endif
