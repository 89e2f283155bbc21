/* replication/cluster/alter_partition.h -- sends the ISR changes of one data shard's leaders to the controller.
 *
 *   a follower has caught up, or has fallen behind -> partition_isr_propose
 *      -> one AlterPartition request for all partitions, through the control shard
 *      -> partition_isr_commit, or partition_isr_drop
 *
 * Any other response leaves the change pending: the next image settles it, or the request is retried.
 *
 * Core: the data shard; the control shard reads the request while it is in flight. Memory: the data shard's.
 * Rules: Kafka's AlterPartitionManager.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_ALTER_PARTITION_H
#define RINGMAIN_REPLICATION_CLUSTER_ALTER_PARTITION_H

#include "io/reactor/scatter.h"
#include "replication/cluster/controller_channel.h"
#include "replication/cluster/handover.h"

struct partition;

struct alter_partition_options {
    struct io *io; /* of the data shard */
    struct shard_data *data;
    struct metrics *metrics;
    struct controller_channel *channel; /* used on the control shard only */
    int32_t node_id;
    const int64_t *broker_epoch;
};

struct alter_partition_manager {
    struct alter_partition_options options;
    struct list wanted; /* struct isr_change */
    struct io_timer timer;
    struct io_hook hook;
    struct io_call call;
    struct arena arena; /* of the request in flight */
    struct alter_partition_request request;
    struct isr_result *results;
    int result_count;
    enum err err;
    int16_t error; /* of the whole response */
    bool is_in_flight, is_stopping;
    struct handover handover;
};

void alter_partition_init(struct alter_partition_manager *manager, const struct alter_partition_options *options);
/* A follower has caught up and may join the ISR, or is stalled and must leave it. */
void alter_partition_propose(struct alter_partition_manager *manager, struct partition *partition);
/* Asks the controller to remove this broker from the ISR and elect another leader (handover.h). False: another change
 * of the partition is pending. */
bool alter_partition_resign(struct alter_partition_manager *manager, struct partition *partition) MUST_CHECK;
/* The shard leads a partition with followers: starts the periodic check for lagging ones. */
void alter_partition_watch(struct alter_partition_manager *manager);
void alter_partition_stop(struct alter_partition_manager *manager);
void alter_partition_fini(struct alter_partition_manager *manager);

#endif
