#include "io/base/cpu_roles.h"

#include "io/base/check.h"

enum cpu_role cpu_role_in(const struct layout *layout, const struct cpus *allowed, int cpu)
{
    struct cpus shards = layout_shard_cpus(layout), helpers = layout_helper_cpus(layout);
    if (!cpus_contain(allowed, cpu))
        return CPU_ROLE_NONE;
    if (layout->why_unpinned != NULL)
        return CPU_ROLE_UNPINNED;
    if (cpus_contain(&shards, cpu))
        return CPU_ROLE_SHARD;
    if (cpu == layout->cpu_of[layout->data_shards])
        return cpus_contain(&helpers, cpu) ? CPU_ROLE_CONTROL_AND_HELPER : CPU_ROLE_CONTROL;
    return cpus_contain(&helpers, cpu) ? CPU_ROLE_HELPER : CPU_ROLE_IDLE;
}

void cpu_roles_unite(struct cpu_roles *roles, const struct cpu_roles *other)
{
    cpus_unite(&roles->shards, &other->shards);
    cpus_unite(&roles->control, &other->control);
    cpus_unite(&roles->helpers, &other->helpers);
    cpus_unite(&roles->control_cores, &other->control_cores);
}

void cpu_roles_add(struct cpu_roles *roles, const struct layout *layout)
{
    cpu_roles_unite(roles, &(struct cpu_roles){.shards = layout_shard_cpus(layout),
                                               .control = layout_cpu_of(layout, layout->data_shards),
                                               .helpers = layout_helper_cpus(layout),
                                               .control_cores = layout->control_core});
}

struct cpus cpu_roles_for_interrupts(const struct cpu_roles *roles, const struct topology *topology, int node)
{
    struct cpus pinned = roles->shards, cpus = topology->online;
    cpus_unite(&pinned, &roles->control);
    struct cpus pinned_cores = topology_with_siblings(topology, &pinned);
    const struct cpus preferences[] = {
        cpus_without(&topology->online, &roles->control_cores),
        cpus_without(&topology->online, &topology->isolated),
        cpus_without(&topology->online, &pinned_cores),
        topology_node_cpus(topology, &topology->online, node),
        cpus_without(&topology->online, &pinned),
    };
    for (size_t i = 0; i < COUNT_OF(preferences); i++)
        cpus = cpus_prefer(&cpus, &preferences[i]);
    return cpus;
}
