/* net/tune/unit.h -- what the systemd unit of a broker says about its CPUs, for a broker that is not running.
 *
 * The unit files are read instead of asking systemd, because the machine may be a described one. Only the unit and its
 * slice count, and ExecStart= is assumed to be the packaged one.
 *
 * Core, memory and errors are those of io/real/host/sysfs.h. Rules: systemd.unit(5), systemd.exec(5) and
 * systemd.resource-control(5). */
#ifndef RINGMAIN_NET_TUNE_UNIT_H
#define RINGMAIN_NET_TUNE_UNIT_H

#include "io/base/cpu_topology.h"
#include "io/real/host/sysfs.h"

/* An empty set means that there is no such setting. */
struct tune_unit {
    const char *name; /* ringmain.service, ringmain@0.service */
    bool is_enabled;
    struct cpus instance_nodes; /* the N of ringmain@N, which numactl also takes as a list */
    struct cpus affinity;       /* CPUAffinity= */
    struct cpus affinity_nodes; /* NUMAMask=, with CPUAffinity=numa */
    struct cpus cpuset;         /* AllowedCPUs= */
    int quota_cpus;             /* CPUQuota=, rounded up; 0: none */
    struct names overrides;     /* KEY=VALUE of each --override in RINGMAIN_OPTIONS and RINGMAIN_EXTRA_OPTIONS */
};

/* `instance` is NULL for ringmain.service. NULL: no memory. */
const struct tune_unit *tune_unit_read(struct sysfs *sysfs, const char *instance);
/* Replaces the allowed CPUs and the quota with those that the service gets, as far as the unit sets them. */
void tune_unit_confine(const struct tune_unit *unit, struct topology *topology);
bool tune_unit_has_process(struct sysfs *sysfs, const struct tune_unit *unit, int pid);
/* For a running instance, whose mask can grow with its cpuset. Its layout and a restart keep to its nodes. */
void tune_unit_keep_to_nodes(const struct tune_unit *unit, struct topology *topology);

#endif
