/* net/broker/share/end_offsets.h -- the high watermark of a partition, from its leader on this broker or another. A
 * share group's lag is computed from it.
 *
 * Threads: control shard. Memory: the query is the caller's until done(). Errors: Kafka's codes; nothing is retried.
 * Kafka: NetworkPartitionMetadataClient.
 */
#ifndef RINGMAIN_NET_BROKER_SHARE_END_OFFSETS_H
#define RINGMAIN_NET_BROKER_SHARE_END_OFFSETS_H

#include "io/reactor/scatter.h"
#include "net/broker/share/service.h"

struct share_end_offset {
    void (*done)(struct share_end_offset *query); /* may run inside share_end_offset_start */
    struct slice topic;
    int32_t partition;
    int64_t offset; /* in done() */
    int16_t error;

    struct share_service *_service;
    struct uuid _topic_id;
    struct io_call _call;
    struct list _link;
};

void share_end_offsets_init(struct share_service *service);
void share_end_offset_start(struct share_service *service, struct share_end_offset *query);

#endif
