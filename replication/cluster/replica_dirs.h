/* replication/cluster/replica_dirs.h -- reports to the controller which log directory holds each replica
 * (AssignReplicasToDirs, KIP-858), so that a failed directory takes only its own partitions offline.
 *
 *   an image is applied, or a replica has moved to another directory
 *      -> each data shard lists the replicas whose directory differs from the image's -> one request -> the next image
 *
 * A single node without a controller listener sends no heartbeats. It reports only its offline replicas, and then
 * records their failed directory itself.
 *
 * Core: control shard; the lists are built on the data shards, in their memory. Errors: after a refusal, and
 * without memory, the check is repeated a second later. Rules: Kafka's AssignmentsManager.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_REPLICA_DIRS_H
#define RINGMAIN_REPLICATION_CLUSTER_REPLICA_DIRS_H

#include "core/wire/messages.h"
#include "io/reactor/scatter.h"
#include "replication/cluster/controller_channel.h"

struct replica_list;
struct lifecycle;

struct replica_dirs {
    struct controller_channel *channel;
    const struct lifecycle *lifecycle;
    struct replica_list *_lists; /* by data shard; NULL: no check is running */
    struct io_scatter _scatter;
    struct arena _arena;
    struct assign_replicas_to_dirs_request _request;
    struct channel_call _call;
    uint64_t _failed_dirs; /* of a single node, when the check began */
    struct metadata_change _change;
    struct io_timer _retry;
    bool _is_wanted; /* another image was applied during the check */
};

/* Every shard has applied another image. */
void replica_dirs_check(struct replica_dirs *dirs);
void replica_dirs_stop(struct replica_dirs *dirs); /* together with the channel */
bool replica_dirs_is_idle(const struct replica_dirs *dirs);

/* A data shard's message to the control shard; set `dirs` and zero the rest. */
struct replica_dirs_notice {
    struct replica_dirs *dirs;
    struct io_msg _msg;
    int _shard;
    bool _is_posted, _is_repeated;
};
/* On that data shard: one of its replicas has moved to another directory. */
void replica_dirs_moved(struct replica_dirs_notice *notice, struct io *io);

#endif
