/* io/real/host/container.h -- what this process may have of the machine: the least of the machine's own and the limits
 * of its control group and of all groups around it.
 *
 * Version 2 (memory.max, memory.high, cpu.max) and version 1 (memory.limit_in_bytes, cpu.cfs_quota_us), also side by
 * side. A container may see its own group as the root, or see the host's name of it that leads nowhere: a group that is
 * not there counts as one without limits, and the root of the hierarchy is always looked at. Rules: cgroups(7), the
 * kernel's admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst, scheduler/sched-bwc.rst.
 *
 * Blocking: reads /proc and /sys/fs/cgroup. Any thread; before the shards run.
 */
#ifndef RINGMAIN_IO_REAL_HOST_CONTAINER_H
#define RINGMAIN_IO_REAL_HOST_CONTAINER_H

#include <stdint.h>

struct container_limits {
    int64_t memory_bytes; /* INT64_MAX: none */
    int64_t cpu_percent;  /* of one core, 250 for two and a half; INT64_MAX: none */
};

struct container_limits container_limits(void);
/* The same of other files, for tests: one like /proc/self/cgroup, and a tree like /sys/fs/cgroup. */
struct container_limits container_limits_in(const char *groups_path, const char *root);
int64_t container_memory(void); /* bytes: the machine's, or less */

#endif
