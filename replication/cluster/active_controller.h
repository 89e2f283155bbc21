/* replication/cluster/active_controller.h -- what the active controller does without a request.
 *
 *   a broker's session expires, or its process ends  -> the broker is fenced, and its partitions get new leaders
 *   leader.imbalance.check.interval.seconds          -> preferred leader election
 *   a partition has no leader                        -> the logs of its replicas are compared (leader_recovery.h)
 *   metadata.max.idle.interval.ms                    -> a NoOpRecord, so that every node can measure its lag
 *   the metadata log is empty                        -> the feature levels of a new cluster
 *
 * A broker is probed (broker_probe.h) when its heartbeat is late, when the connection of its heartbeats closes, and
 * when this node becomes the active controller. Fencing a healthy broker by mistake costs only its leaderships: its
 * next heartbeat unfences it.
 *
 * Invariants: one change at a time, decided on the latest image. Nothing but the probes runs while this node is not
 * the active controller, and not even a timer while it is the only broker. Sessions start again in each quorum epoch.
 * Core: control shard. Memory: io_mem of that shard; without it the work is delayed. Rules: Kafka's QuorumController.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_ACTIVE_CONTROLLER_H
#define RINGMAIN_REPLICATION_CLUSTER_ACTIVE_CONTROLLER_H

#include "core/clients/user_shares.h"
#include "core/controller/sessions.h"
#include "replication/cluster/leader_recovery.h"
#include "replication/cluster/broker_probe.h"
#include "replication/cluster/node.h"

struct lifecycle;

struct active_controller {
    const struct cluster_node *node;
    const struct controller_feature *levels; /* for a new cluster; set before the event loop runs */
    int level_count;
    struct meta_records credentials;   /* likewise: its first SCRAM credentials */
    struct meta_records initial_users; /* ringmain.initial.scram.users, for a cluster that exists */
    const struct lifecycle *own_broker;
    struct leader_recovery recovery;
    struct user_shares partition_shares; /* of controller_admit_change */
    struct sessions _sessions;
    bool _has_sessions;
    int32_t _epoch; /* the quorum epoch that they belong to */
    struct metadata_watcher _watcher;
    struct io_timer _timer;
    struct io_hook _hook;
    int64_t _balance_ms, _idle_ms; /* when each is due */
    int64_t _next_ms;              /* of the timer; -1: it does not run */
    struct metadata_change _change;
    struct arena _arena; /* of the change */
    bool _is_changing, _is_stopping;
    struct broker_probes _probes;
};

void active_controller_init(struct active_controller *active, const struct cluster_node *node,
                            const struct lifecycle *own_broker);
/* Checks soon what is due: a broker has registered, or a session has begun or ended. */
void active_controller_check(struct active_controller *active);
/* The sessions of this quorum epoch; NULL: no memory. Only where this node is the active controller. */
struct sessions *active_controller_sessions(struct active_controller *active);
/* A connection has closed over which a broker has sent heartbeats, the last one at heartbeat_ms. */
void active_controller_lost_connection(struct active_controller *active, int32_t broker_id, int64_t heartbeat_ms);
/* After each image, also on a standby controller: it learns which brokers it can reach. */
void active_controller_track_brokers(struct active_controller *active);
/* Before a registration is decided, with the sessions open: it may show that a broker's previous process has ended. */
void active_controller_note_registration(struct active_controller *active,
                                         const struct broker_registration_request *request);
bool active_controller_is_idle(const struct active_controller *active);
void active_controller_stop(struct active_controller *active); /* starts no further work */
void active_controller_fini(
    struct active_controller *active); /* when it is idle, or its event loop will not run again */

#endif
