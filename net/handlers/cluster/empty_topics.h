/* net/handlers/cluster/empty_topics.h -- learns from their leaders whether topics have ever had a record.
 *
 * It sends one ListOffsets request to each leader, with the rights of this node, over connections of its own. A
 * partition without a leader or without a response counts as one with records.
 *
 * Threads: control shard. Memory: the request's arena.
 */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_EMPTY_TOPICS_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_EMPTY_TOPICS_H

#include "core/meta/image.h"
#include "net/conn/request.h"

/* `topics` are of the shard's image. done() runs later, unless the result is false: there is no memory. */
bool empty_topics_check(struct request *request, const struct image_topic *const *topics, int topic_count,
                        void (*done)(struct request *request, bool are_empty)) MUST_CHECK;

#endif
