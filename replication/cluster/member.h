/* replication/cluster/member.h -- this node as a member of the cluster; the entry point of replication/cluster.
 *
 *   as a broker      lifecycle.h                registration, heartbeats, controlled shutdown
 *                    liveness.h                 whether the other brokers still list this one while heartbeats fail
 *                    replica_dirs.h             which log directory holds each replica
 *                    strays.h                   deletes stray replicas whose records other brokers have
 *                    alter_partition.h          ISR changes; one for each data shard, so it is not in this struct
 *                    handover.h, watchdog.h     giving up leadership when a disk is full, slow or hung
 *                    disk_report.h              tells the leaders when such a disk holds up replication
 *                    controller_channel.h       carries the requests of all of these to the active controller
 *   as a controller  controller_registration.h  its own endpoints and features
 *                    active_controller.h        broker sessions, fencing and periodic elections while it is active
 *                    acl_loader.h               whether it has caught up, so that ACLs decide on its listeners
 *                    token_expiry.h             removes expired delegation tokens while it is active
 *                    deleted_watch.h            ends the time in which a topic can be undeleted
 *                    balancer/balancer.h        replaces lost replicas and evens out the load while it is active
 *                    controller_call.h          executes one request
 *
 * Core: control shard. Memory: io_mem of that shard.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_MEMBER_H
#define RINGMAIN_REPLICATION_CLUSTER_MEMBER_H

#include "replication/cluster/acl_loader.h"
#include "replication/cluster/active_controller.h"
#include "replication/cluster/balancer/balancer.h"
#include "replication/cluster/controller_registration.h"
#include "replication/cluster/deleted_watch.h"
#include "replication/cluster/lifecycle.h"
#include "replication/cluster/replica_dirs.h"
#include "replication/cluster/controller_channel.h"
#include "replication/cluster/liveness.h"
#include "replication/cluster/strays.h"
#include "replication/cluster/token_expiry.h"

struct cluster_member {
    struct cluster_node node;
    struct controller_channel channel;
    struct lifecycle lifecycle;
    struct liveness liveness;
    struct replica_dirs replica_dirs;
    struct strays strays;
    struct controller_registrar registrar;
    struct active_controller active;
    struct acl_loader acl_loader;
    struct token_expiry token_expiry;
    struct deleted_watch deleted_watch;
    struct balancer balancer;
};

/* The node's metadata is open. `node` is copied, and its client_id is filled in. */
void cluster_member_init(struct cluster_member *member, const struct cluster_node *node);
/* Every shard has applied this image. */
void cluster_member_apply(struct cluster_member *member, const struct image *image);
/* No further request is sent, and the controller makes no further decision on its own. */
void cluster_member_stop(struct cluster_member *member);
bool cluster_member_is_stopped(const struct cluster_member *member);
/* When it is stopped, or its event loop will not run again. */
void cluster_member_fini(struct cluster_member *member);

#endif
