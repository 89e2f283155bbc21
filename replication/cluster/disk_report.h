/* replication/cluster/disk_report.h -- tells the other brokers that a disk keeps this one from replicating.
 *
 * A leader gives a silent follower replica.lag.time.max.ms. A follower whose disk is hung or full says so instead, with
 * each heartbeat, in a Fetch request that has no partitions. Its leaders then remove it from the ISR of the partitions
 * that it holds up (core/partition/leader/stalled_followers.h). Apache Kafka and earlier releases ignore the report.
 *
 * Core: control shard; it reads one atomic of each data shard. Memory: that of broker_sender.h, and a list node for
 * each report that waits. Errors: a report that fails is not repeated, because the next one follows soon.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_DISK_REPORT_H
#define RINGMAIN_REPLICATION_CLUSTER_DISK_REPORT_H

#include "core/sender/broker_sender.h"
#include "core/wire/messages.h"
#include "replication/cluster/watchdog.h"

struct disk_report {
    struct broker_sender sender; /* the owner applies images to it, stops it and frees it */
    const struct cluster_node *_node;
    struct fetch_request _request;
};

void disk_report_init(struct disk_report *report, const struct cluster_node *node);
/* After each heartbeat of a broker that serves clients. It sends nothing while the disks work. */
void disk_report_sample(struct disk_report *report, const struct watchdog *watchdog, int64_t broker_epoch);

#endif
