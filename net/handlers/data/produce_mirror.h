/* net/handlers/data/produce_mirror.h -- the parts of a Produce request that concern mirrored topics. The partition
 * decides about each append (core/partition/leader/mirror_append.h).
 *
 * Threads: the connection's shard. Memory: the request's arena. Errors: in the append.
 */
#ifndef RINGMAIN_NET_HANDLERS_DATA_PRODUCE_MIRROR_H
#define RINGMAIN_NET_HANDLERS_DATA_PRODUCE_MIRROR_H

#include "core/wire/schema/data/produce.h"
#include "net/broker/shard.h"

/* For a topic with the tag ringmain_mirror, whose value is `setting`. False: the append is refused. */
bool produce_mirror_admit(struct request *request, struct slice setting,
                          const struct produce_request_partition_produce_data *data,
                          struct partition_append *append) MUST_CHECK;
/* Names the mirror in the message of a producer's append that got POLICY_VIOLATION. */
void produce_mirror_explain(struct request *request, struct uuid topic_id, struct partition_append *append);

#endif
