/* net/tools/cli/cluster/cluster_offline.h -- for which brokers the offline partitions of a cluster wait, and how to go
 * on without.
 *
 * A partition without a leader waits for those of its replicas whose brokers are down (core/controller/recovery.h has
 * the rules). Memory: cli->arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_OFFLINE_H
#define RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_OFFLINE_H

#include "net/tools/cli/cluster/cluster_view.h"

/* The replicas of the partition whose brokers are fenced, unreachable or unregistered. False: no memory. */
bool cluster_offline_waits_for(const struct cluster_view *view, const struct cluster_partition *partition,
                               struct cluster_ids *brokers) MUST_CHECK;
/* Complete sentences about all offline partitions of the view. NULL: no memory. */
const char *cluster_offline_advice(const struct cluster_view *view);

#endif
