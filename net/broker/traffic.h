/* net/broker/traffic.h -- where the traffic of clients meets the image, which has the topics' names.
 *
 * Threads: any shard. Memory: none.
 */
#ifndef RINGMAIN_NET_BROKER_TRAFFIC_H
#define RINGMAIN_NET_BROKER_TRAFFIC_H

#include "core/clients/traffic_table.h"
#include "net/broker/shard.h"

/* Counts a partition that gets an error in the response. The request has named its topic by `id`, or else by `name`. */
void traffic_count_error(struct request *request, struct uuid id, struct slice name);
/* Adds the shard's rows. This sets the query's times and name_topic. */
void traffic_collect(struct shard *shard, const struct traffic_query *query, struct traffic_summary *summary);

#endif
