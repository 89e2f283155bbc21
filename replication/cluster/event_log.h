/* replication/cluster/event_log.h -- the active controller's log lines for committed changes of the cluster: brokers
 * that register, are fenced, unfenced or unregistered, leader changes, and reassignments that start or end.
 *
 * They are derived from the difference between two images, so every cause of a change is covered. A change of many
 * partitions gives one summary line. Nothing here is a warning: who detects a fault logs it.
 *
 * Core: control shard. Memory: none.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_EVENT_LOG_H
#define RINGMAIN_REPLICATION_CLUSTER_EVENT_LOG_H

#include "core/meta/image.h"
#include "io/reactor/io.h"

void event_log_write(struct io *io, const struct image *before, const struct image *after);

#endif
