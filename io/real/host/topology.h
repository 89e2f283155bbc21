/* io/real/host/topology.h -- reads a machine's CPUs, NUMA nodes and drives from sysfs, for io/base/layout.h.
 *
 * Core: any thread; blocks. Memory: the arena of the sysfs. Errors: what cannot be read counts as absent, so the
 * smallest result is one node without SMT. Source: the kernel's Documentation/ABI/stable/sysfs-devices-node,
 * sysfs-devices-system-cpu and sysfs-block. */
#ifndef RINGMAIN_IO_REAL_HOST_TOPOLOGY_H
#define RINGMAIN_IO_REAL_HOST_TOPOLOGY_H

#include "io/base/layout.h"
#include "io/real/host/container.h"
#include "io/real/host/sysfs.h"

void topology_read(struct sysfs *sysfs, struct topology *topology);
/* The limits of another process, whose /proc/PID/cgroup this is, and its quota_cpus. */
struct container_limits topology_read_limits(struct sysfs *sysfs, const char *cgroup_file);
int topology_quota_cpus(const struct container_limits *limits);

/* What a directory is stored on. */
struct storage {
    const char *path;                    /* resolved */
    const char *device, *type, *options; /* of its mount; "" if there is none */
    const char *mount_point;             /* likewise */
    const char *name;                    /* the kernel's name for the device: nvme0n1p1, dm-2 */
    const char *volume;                  /* its whole block device: nvme0n1, dm-2; NULL if it has none */
    struct names drives;                 /* the disks at the bottom of md, LVM and LUKS */
    int node;                            /* of all those drives; otherwise NUMA_NODE_NONE */
    uint64_t nodes;                      /* a bit for each node that has one of them; all bits if that is unknown */
};

void topology_find_storage(struct sysfs *sysfs, const char *path, struct storage *storage);
/* The NUMA node of a device such as /sys/block/nvme0n1 or /sys/class/net/eth0, or NUMA_NODE_NONE. */
int topology_device_node(struct sysfs *sysfs, const char *device);

#endif
