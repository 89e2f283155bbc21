/* net/tools/cli/cluster/cluster_min_isr.h -- finds the partitions that have a leader but refuse acks=all.
 *
 * It sends one DescribeConfigs request, and only if partitions are under-replicated. Topics whose settings cannot be
 * read are not counted. Memory: cli->arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_MIN_ISR_H
#define RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_MIN_ISR_H

#include "net/tools/cli/cluster/cluster_view.h"

struct cluster_under_min_isr {
    int32_t count;
    const struct cluster_partition *first;
};

struct cluster_under_min_isr cluster_find_under_min_isr(const struct cluster_view *view);

#endif
