/* io/base/cpu_roles.h -- what each CPU of a machine is for: the layouts of all its brokers (layout.h), and the CPUs
 * that these leave to the interrupts of its NICs. Pure. */
#ifndef RINGMAIN_IO_BASE_CPU_ROLES_H
#define RINGMAIN_IO_BASE_CPU_ROLES_H

#include "io/base/layout.h"

/* For one broker, in ascending order of importance. */
enum cpu_role {
    CPU_ROLE_NONE, /* it is outside the broker's affinity mask */
    CPU_ROLE_IDLE, /* such as the SMT sibling of a shard */
    CPU_ROLE_UNPINNED,
    CPU_ROLE_HELPER,
    CPU_ROLE_CONTROL_AND_HELPER,
    CPU_ROLE_CONTROL,
    CPU_ROLE_SHARD,
};

enum cpu_role cpu_role_in(const struct layout *layout, const struct cpus *allowed, int cpu);

/* All zeros: no broker has pinned threads. */
struct cpu_roles {
    struct cpus shards, control, helpers;
    struct cpus control_cores; /* the dedicated ones, with their SMT siblings */
};

void cpu_roles_add(struct cpu_roles *roles, const struct layout *layout);
void cpu_roles_unite(struct cpu_roles *roles, const struct cpu_roles *other);

/* For a NIC on this node, which may be NUMA_NODE_NONE. It is never empty, and has no isolated CPU and no dedicated
 * control core while there is another CPU. Of the rest it has, each near the NIC if possible, the cores without a
 * shard, or else the SMT siblings without one, or else all CPUs. It may have CPUs that no broker is allowed to use. */
struct cpus cpu_roles_for_interrupts(const struct cpu_roles *roles, const struct topology *topology, int node);

#endif
