/* net/tune/host.h -- the hardware that profiles and checks refer to.
 *
 * Core: any thread that may block. Memory: the arena. Errors: what is not visible is absent. */
#ifndef RINGMAIN_NET_TUNE_HOST_H
#define RINGMAIN_NET_TUNE_HOST_H

#include "io/base/cpu_roles.h"
#include "io/real/host/topology.h"
#include "net/tune/tune.h"

enum { TUNE_DEEP_IDLE_US = 100 };

/* A physical or paravirtual network interface that is not down. */
struct tune_nic {
    const char *name;
    int node;
    int receive_queues;
    struct names irqs; /* the numbers of its queues' MSI interrupts */
};

struct tune_irq {
    const char *number;
    const char *name; /* the last column of /proc/interrupts */
};

/* A broker that is in use. */
struct tune_placement {
    const struct tune_broker *broker;
    const char *name; /* for a sentence: its unit, or "the broker" */
    struct cpus allowed;
    struct layout layout;
};

struct tune_host {
    struct sysfs sysfs;
    struct topology topology;
    struct tune_placement *placements; /* at least one */
    int placement_count;
    struct cpu_roles roles; /* of all of them, and of other brokers that are running */
    struct storage *directories;
    int directory_count;
    struct names volumes, drives; /* of all directories */
    struct tune_nic *nics;
    int nic_count;
    struct tune_irq *irqs;
    int irq_count;
    struct names deep_idle_states; /* cpu0/cpuidle/state3 */
    const char *fitting_profile;   /* what "auto" means here */
    bool has_irqbalance;
};

struct tune_thread {
    const char *name;
    /* file-calls runs on its shard's CPU while the shard waits for it. */
    enum { TUNE_THREAD_HELPER, TUNE_THREAD_SHARD, TUNE_THREAD_CONTROL, TUNE_THREAD_FILE_CALLS } kind;
    int shard;
    struct cpus cpus; /* its affinity mask */
};

struct tune_threads {
    struct tune_thread *items;
    int count;
};

struct tune_host *tune_host_read(struct arena *arena, const struct tune_options *options); /* NULL: no memory */
/* Those of a running broker, except its main thread, which only waits. */
struct tune_threads tune_host_read_threads(struct tune_host *host, int pid);
/* The online CPUs of the NIC's node; all of them if that is unknown or the NIC is NULL. */
struct cpus tune_host_local_cpus(const struct tune_host *host, const struct tune_nic *nic);
/* Likewise the brokers' helper CPUs; none if no thread is pinned. */
struct cpus tune_host_helper_cpus(const struct tune_host *host, const struct tune_nic *nic);
/* As io/base/cpu_roles.h chooses them, for one NIC or NULL, and for all NICs together. */
struct cpus tune_host_interrupt_cpus(const struct tune_host *host, const struct tune_nic *nic);
struct cpus tune_host_all_interrupt_cpus(const struct tune_host *host);
bool tune_host_has_few_queues(const struct tune_host *host, const struct tune_nic *nic);
/* A sentence on whether the control shard of a pinned layout has a core to itself. */
const char *tune_placement_describe_control(const struct tune_placement *placement);

#endif
