#include "io/base/cpu_topology.h"

struct cpus topology_cores(const struct topology *topology, const struct cpus *cpus)
{
    struct cpus cores = {0};
    CPUS_EACH (cpu, cpus)
        cpus_add(&cores, topology_core(topology, cpu));
    return cores;
}

struct cpus topology_with_siblings(const struct topology *topology, const struct cpus *cpus)
{
    struct cpus cores = topology_cores(topology, cpus), all = {0};
    CPUS_EACH (cpu, &topology->online)
        if (cpus_contain(&cores, topology_core(topology, cpu)))
            cpus_add(&all, cpu);
    return all;
}

struct cpus topology_node_cpus(const struct topology *topology, const struct cpus *among, int node)
{
    struct cpus cpus = {0};
    CPUS_EACH (cpu, among)
        if (topology->node_of[cpu] == node)
            cpus_add(&cpus, cpu);
    return cpus;
}
