/* io/base/layout.h -- which CPUs and NUMA nodes a broker's threads get: a pure function of the machine's topology.
 *
 *            core 0      core 1      core 2      core 3      core 4
 *   node 0   [shard 0|-] [shard 1|-] [shard 2|-] [helpers  ] [control|-]      - is an idle SMT sibling
 *   node 1   [shard 3|-] [shard 4|-] [shard 5|-] [helpers  ] [helpers  ]
 *
 * Each data shard has a CPU of its own. Its io_uring workers, journal writers and job threads run on the helper CPUs of
 * its node. By default there is a data shard for four fifths of each node's CPUs, and at most 32. Where at least half
 * of the allowed CPUs are isolated, there is one for each isolated CPU instead.
 *
 * Invariants of a pinned layout:
 *   1. No CPU has two shards, and a data shard's CPU has no helper threads unless LAYOUT_CONTROL_DEDICATED leaves no
 *      other.
 *   2. The data shards of a node have consecutive indexes.
 *   3. From eight allowed cores up, no other thread is on the control shard's core, unless the data shards need it.
 *      Otherwise the control shard is on a helper CPU.
 *   4. Data shards take isolated CPUs first, and helper threads take none while another CPU is left.
 *   5. Within that, data shards take whole cores before SMT siblings, and the nodes of the drives before other nodes.
 *      They move on to the next node while a fifth of a node's cores is still free.
 *   6. Helper threads use no core of a data shard while their node has another.
 *
 * Nothing is pinned if there are more shards than CPUs, or if a CPU quota or the memory allows fewer shards than the
 * CPUs do: containers that share a machine would all choose the same CPUs. */
#ifndef RINGMAIN_IO_BASE_LAYOUT_H
#define RINGMAIN_IO_BASE_LAYOUT_H

#include "io/base/cpu_topology.h"

enum { LAYOUT_SHARDS_MAX = 254, LAYOUT_DEFAULT_SHARDS = -1, LAYOUT_CONTROL_CORES_MIN = 8 };

/* Whether the control shard has a core to itself: the values of ringmain.control.core. */
enum layout_control { LAYOUT_CONTROL_AUTO, LAYOUT_CONTROL_DEDICATED, LAYOUT_CONTROL_SHARED };

struct layout_request {
    int data_shards; /* up to LAYOUT_SHARDS_MAX, or LAYOUT_DEFAULT_SHARDS */
    int job_threads; /* of all nodes together; 0: one for every four shards of a node, and at least two */
    bool may_pin;
    enum layout_control control;
    uint64_t drive_nodes; /* a bit for each node that has a drive of a log directory; 0: any node may have one */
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
    struct cpus control_core; /* with its SMT siblings; empty: the control shard has no core to itself */
    bool lacks_control_core;  /* it is pinned and should have one, but the data shards need those CPUs */
    int group_count;
    struct layout_group groups[LAYOUT_NODES_MAX];
    /* By shard. The control shard follows the data shards. */
    int16_t cpu_of[LAYOUT_SHARDS_MAX + 1]; /* -1: not pinned */
    uint8_t group_of[LAYOUT_SHARDS_MAX + 1];
};

void layout_plan(const struct topology *topology, const struct layout_request *request, struct layout *layout);
enum layout_control layout_control_named(const char *value);

static inline const struct layout_group *layout_group_of(const struct layout *layout, int shard)
{
    return &layout->groups[layout->group_of[shard]];
}

/* These are empty if the layout is not pinned. */
struct cpus layout_cpu_of(const struct layout *layout, int shard);
struct cpus layout_shard_cpus(const struct layout *layout); /* of all data shards */
struct cpus layout_helper_cpus(const struct layout *layout);

#endif
