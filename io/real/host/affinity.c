#include "io/real/host/affinity.h"

#include "io/base/check.h"

#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <linux/mempolicy.h>

enum { AFFINITY_MASK_BITS = sizeof(unsigned long) * CHAR_BIT + 1 }; /* the kernel reads one bit less than it is told */
_Static_assert((int)LAYOUT_NODES_MAX < (int)AFFINITY_MASK_BITS, "one word holds every node");

/* The prototypes are those of libnuma's numaif.h. */
static struct {
    pthread_once_t once;
    const char *why_not;
    long (*set_mempolicy)(int mode, const unsigned long *nodes, unsigned long bits);
    long (*mbind)(void *start, unsigned long size, int mode, const unsigned long *nodes, unsigned long bits,
                  unsigned flags);
} affinity_numa = {.once = PTHREAD_ONCE_INIT};

static _Thread_local bool affinity_has_preference;

cpu_set_t affinity_mask(const struct cpus *cpus)
{
    cpu_set_t mask;
    CPU_ZERO(&mask);
    CPUS_EACH (cpu, cpus)
        CPU_SET((size_t)cpu, &mask);
    return mask;
}

struct cpus affinity_get(int thread_id)
{
    cpu_set_t mask;
    struct cpus cpus = {0};
    if (sched_getaffinity(thread_id, sizeof mask, &mask) != 0)
        return cpus;
    for (int cpu = 0, left = CPU_COUNT(&mask); left > 0; cpu++) {
        if (CPU_ISSET((size_t)cpu, &mask)) {
            cpus_add(&cpus, cpu);
            left--;
        }
    }
    return cpus;
}

int affinity_set(int thread_id, const struct cpus *cpus)
{
    cpu_set_t mask = affinity_mask(cpus);
    return sched_setaffinity(thread_id, sizeof mask, &mask) == 0 ? 0 : errno;
}

static void affinity_load(void)
{
    long (*get_mempolicy)(int *mode, unsigned long *nodes, unsigned long bits, void *address, unsigned flags) = NULL;
    void *library = dlopen("libnuma.so.1", RTLD_NOW | RTLD_LOCAL);
    int mode;
    if (library != NULL) {
        get_mempolicy = dlsym(library, "get_mempolicy");
        affinity_numa.set_mempolicy = dlsym(library, "set_mempolicy");
        affinity_numa.mbind = dlsym(library, "mbind");
    }
    if (get_mempolicy == NULL || affinity_numa.set_mempolicy == NULL || affinity_numa.mbind == NULL)
        affinity_numa.why_not = "libnuma.so.1 is not installed";
    else if (get_mempolicy(&mode, NULL, 0, NULL, 0) == 0 && mode != MPOL_DEFAULT)
        affinity_numa.why_not = "the process was started with a memory policy";
    else if (affinity_numa.set_mempolicy(MPOL_DEFAULT, NULL, 0) != 0)
        affinity_numa.why_not = "set_mempolicy is not permitted";
}

const char *affinity_why_no_memory_policy(void)
{
    pthread_once(&affinity_numa.once, affinity_load);
    return affinity_numa.why_not;
}

static bool affinity_can_prefer(int node)
{
    return node != NUMA_NODE_NONE && affinity_why_no_memory_policy() == NULL;
}

/* A node without memory, or outside the cpuset, is refused. The default policy is then the best there is. */
void affinity_prefer_node(int node)
{
    if (affinity_can_prefer(node) &&
        affinity_numa.set_mempolicy(MPOL_PREFERRED, &(unsigned long){1UL << node}, AFFINITY_MASK_BITS) == 0)
        affinity_has_preference = true;
    else
        affinity_prefer_no_node();
}

void affinity_prefer_no_node(void)
{
    if (affinity_has_preference)
        affinity_has_preference = affinity_numa.set_mempolicy(MPOL_DEFAULT, NULL, 0) != 0;
}

const char *affinity_why_not_on_node(int node)
{
    ASSERT(!affinity_has_preference);
    if (affinity_why_no_memory_policy() != NULL)
        return affinity_why_no_memory_policy();
    affinity_prefer_node(node);
    bool is_accepted = affinity_has_preference;
    affinity_prefer_no_node();
    return is_accepted ? NULL : "the node has no memory that this process may use";
}

void affinity_prefer_node_for(void *pages, size_t size, int node)
{
    if (!affinity_can_prefer(node))
        return;
    long result =
        affinity_numa.mbind(pages, size, MPOL_PREFERRED, &(unsigned long){1UL << node}, AFFINITY_MASK_BITS, 0);
    MAYBE(result != 0); /* as above */
}
