/* replication/cluster/broker_probe.h -- the active controller checks whether a broker's process has ended or hangs.
 *
 * The probe connects to the broker's inter-broker listener and sends ApiVersions. A refused connection or a timeout
 * ends the broker's session. A broker that responds is probed again for about a second, because a process that is
 * being killed closes its sockets one after the other. The broker's next heartbeat ends the probe.
 *
 * Core: control shard. Memory: one allocation for each probe; without it the session expires by time.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_BROKER_PROBE_H
#define RINGMAIN_REPLICATION_CLUSTER_BROKER_PROBE_H

#include "io/reactor/io.h"

struct active_controller;

/* Does nothing for a broker that is fenced or already being probed. */
void probe_begin(struct list *probes, struct active_controller *active, int32_t broker_id);
void probes_stop(struct list *probes); /* they end soon */
void probes_free(struct list *probes, struct io *io);

#endif
