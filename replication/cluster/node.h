/* replication/cluster/node.h -- the parts of this node that the modules of replication/cluster work with.
 *
 * Core: control shard; `id`, `dirs` and `shards` may be read on any shard. Memory: all of it outlives these modules.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_NODE_H
#define RINGMAIN_REPLICATION_CLUSTER_NODE_H

#include "replication/quorum/metadata.h"

struct log_dirs;
struct metrics;
struct shard_data;

struct cluster_node {
    struct io *io; /* of the control shard */
    int32_t id;
    char client_id[12]; /* in requests to other nodes: the node id, as Kafka's brokers send it */
    struct metadata *metadata;
    struct log_dirs *dirs;
    struct metrics *metrics;          /* of the control shard */
    struct shard_data *const *shards; /* each may be used on its own shard only */
    int shard_count;
    const struct peer_security *to_brokers, *to_controllers;
};

/* Another node is the active controller, or there is none at the moment. */
static inline bool cluster_controller_is_remote(const struct cluster_node *node)
{
    return !metadata_is_active(node->metadata) && !quorum_failed(metadata_quorum(node->metadata));
}

#endif
