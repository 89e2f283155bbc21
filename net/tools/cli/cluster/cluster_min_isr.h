/* net/tools/cli/cluster/cluster_min_isr.h -- compares the partitions of a view with their min.insync.replicas.
 *
 * Each function sends at most one DescribeConfigs request.
 * Memory: cli->arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_MIN_ISR_H
#define RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_MIN_ISR_H

#include "net/tools/cli/cluster/cluster_view.h"

struct cluster_under_min_isr {
    int32_t count;
    const struct cluster_partition *first;
};

/* Sets min_isr of the partitions that are wanted, and whose settings can be read. */
void cluster_read_min_isr(const struct cluster_view *view, bool (*is_wanted)(const struct cluster_partition *));
/* The partitions that have a leader but refuse acks=all. */
struct cluster_under_min_isr cluster_find_under_min_isr(const struct cluster_view *view);

#endif
