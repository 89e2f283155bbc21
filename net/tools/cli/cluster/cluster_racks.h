/* net/tools/cli/cluster/cluster_racks.h -- the racks of a cluster view: what the loss of each would stop, and which
 * partitions are not spread over them (core/balancer/rack_loss.h).
 *
 * Memory: cli->arena. Errors: a function that returns false has printed why.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_RACKS_H
#define RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_RACKS_H

#include "core/balancer/rack_loss.h"
#include "net/tools/cli/cluster/cluster_view.h"

/* Only the racks and their brokers, for rack_losses_is_spread. */
bool cluster_racks_list(const struct cluster_view *view, bool (*takes_replicas)(const struct cluster_broker *),
                        struct rack_losses *losses) MUST_CHECK;
/* Sends a DescribeConfigs request if there are racks. */
bool cluster_racks_assess(const struct cluster_view *view, struct rack_losses *losses) MUST_CHECK;
/* A broker that has or may get replicas, and whose rack is unknown. NULL: there is none. */
const struct cluster_broker *cluster_racks_find_unknown(const struct cluster_view *view);
void cluster_racks_print(const struct cluster_view *view, const struct rack_losses *losses);
struct json *cluster_racks_json(const struct rack_losses *losses);

#endif
