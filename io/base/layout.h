/* io/base/layout.h -- which CPUs and NUMA nodes a broker's threads get: a pure function of the machine's topology.
 *
 *   node 0   [shard 0] [shard 1] [shard 2] [shard 3] [helper CPU]
 *   node 1   [shard 4] [shard 5] [shard 6] [shard 7] [helper CPU, also the control shard's]
 *
 * Each data shard has a CPU of its own. The other CPUs of its node are helper CPUs, on which its io_uring workers,
 * journal writers and job threads run. By default a fifth of each node's CPUs, and at least one, are helper CPUs, and
 * so are those beyond 32 data shards.
 *
 * Invariants of a pinned layout:
 *   1. No CPU has two data shards, or a data shard and helper threads.
 *   2. The shards of a node have consecutive indexes.
 *   3. Shards fill the nodes of the drives first, and use SMT siblings only when the node has no free core.
 *
 * Nothing is pinned if there are more shards than CPUs, or if a CPU quota or the memory allows fewer shards than the
 * CPUs do: containers that share a machine would all choose the same CPUs. */
#ifndef RINGMAIN_IO_BASE_LAYOUT_H
#define RINGMAIN_IO_BASE_LAYOUT_H

#include "io/base/cpus.h"

enum { LAYOUT_NODES_MAX = 64, LAYOUT_SHARDS_MAX = 254, LAYOUT_DEFAULT_SHARDS = -1, NUMA_NODE_NONE = -1 };

struct topology {
    struct cpus online;
    struct cpus allowed;          /* for this process; never empty */
    int quota_cpus;               /* the cgroup's CPU limit, rounded up; 0: none */
    int node_count;               /* of the machine; nodes without CPUs do not count */
    uint8_t node_of[CPUS_MAX];    /* below LAYOUT_NODES_MAX */
    uint16_t thread_of[CPUS_MAX]; /* the position among its SMT siblings, from 0 */
    uint16_t core_of[CPUS_MAX];   /* the lowest of its SMT siblings; read only where thread_of is not 0 */
};

struct layout_request {
    int data_shards; /* up to LAYOUT_SHARDS_MAX, or LAYOUT_DEFAULT_SHARDS */
    int job_threads; /* of all nodes together; 0: one for every four shards of a node, and at least two */
    bool may_pin;
    uint64_t drive_nodes; /* a bit for each node that has a log directory */
    int64_t memory_bytes; /* of all shards together; 0: it does not limit their default number */
};

/* The shards of one node. An unpinned layout has a single group without CPUs. */
struct layout_group {
    int node; /* NUMA_NODE_NONE: memory is not bound, because nothing is pinned or the machine has one node */
    int first_shard, shard_count; /* data shards */
    int job_threads;
    struct cpus shard_cpus, helper_cpus;
};

struct layout {
    int data_shards;
    const char *why_unpinned; /* NULL: it is pinned */
    int group_count;
    struct layout_group groups[LAYOUT_NODES_MAX];
    /* By shard. The control shard follows the data shards. */
    int16_t cpu_of[LAYOUT_SHARDS_MAX + 1]; /* -1: not pinned */
    uint8_t group_of[LAYOUT_SHARDS_MAX + 1];
};

void layout_plan(const struct topology *topology, const struct layout_request *request, struct layout *layout);

static inline const struct layout_group *layout_group_of(const struct layout *layout, int shard)
{
    return &layout->groups[layout->group_of[shard]];
}

/* The members of `among` that are on this node. */
struct cpus topology_node_cpus(const struct topology *topology, const struct cpus *among, int node);

#endif
