/* replication/cluster/broker_probe.h -- lets the active controller fence a broker at once if there is evidence that it
 * has failed. A broker that is only silent keeps its session.
 *
 * A probe connects to the broker's inter-broker listener and sends ApiVersions. In KRaft only brokers connect to
 * controllers, so a firewall may block the other direction. A refusal therefore counts only if this controller has
 * reached the same broker epoch before. Every controller, standby or active, learns that in advance: it probes each
 * broker when it is unfenced, and every ten seconds after that.
 *
 * A broker is suspect when the connection of its heartbeats closes, when its heartbeat is late or another broker has
 * failed, when a successor registers, and when this node becomes the active controller. It is then probed until it
 * sends a heartbeat, because a process that is being killed closes its sockets one after the other. A refusal counts at
 * once after a disconnect, and for the broker on the node of the previous active controller. Otherwise the broker first
 * gets the time for a heartbeat: a firewall may be newer than the last probe.
 *
 * The same probes tell elections which brokers have not been reached since they were unfenced (controller_reach).
 *
 * Core: control shard. Memory: one entry per unfenced broker; without it the session decides.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_BROKER_PROBE_H
#define RINGMAIN_REPLICATION_CLUSTER_BROKER_PROBE_H

#include "core/controller/controller.h"
#include "io/reactor/io.h"

struct active_controller;
struct broker_registration_request;

struct broker_probes {
    struct controller_reach reach;
    struct active_controller *_active;
    struct list _list;
    int32_t _previous_leader; /* the last other node that led the quorum; -1: none */
    bool _is_stopped;
};

void broker_probes_init(struct broker_probes *probes, struct active_controller *active);
void broker_probes_update(struct broker_probes *probes); /* the image or the quorum's leader has changed */
/* On the active controller: checks one broker now, or all of them after an election. */
void broker_probes_suspect(struct broker_probes *probes, int32_t broker_id);
void broker_probes_note_disconnect(struct broker_probes *probes, int32_t broker_id); /* of its heartbeats */
void broker_probes_take_over(struct broker_probes *probes);
/* If a new process registers with a broker's endpoint or one of its log directories, any failure of a probe counts. */
void broker_probes_note_registration(struct broker_probes *probes, const struct broker_registration_request *request);
void broker_probes_stop(struct broker_probes *probes);
bool broker_probes_is_idle(const struct broker_probes *probes); /* after broker_probes_stop */
void broker_probes_fini(struct broker_probes *probes);

#endif
