/* net/conn/request_traffic.h -- what a request has produced to each topic or fetched from it.
 *
 * A handler adds each partition before it finishes the request. The connection's shard then counts the sums for the
 * request's client (conn_clients.h).
 *
 * Threads: the handler's shard. Memory: the request's arena, from the second topic on. Errors: without memory, the
 * sums of several topics are counted without a topic.
 */
#ifndef RINGMAIN_NET_CONN_REQUEST_TRAFFIC_H
#define RINGMAIN_NET_CONN_REQUEST_TRAFFIC_H

#include "core/clients/traffic_counts.h"
#include "io/base/arena.h"
#include "io/base/bytes.h"

#ifndef RINGMAIN_CLIENTS
#define RINGMAIN_CLIENTS 1
#endif

struct request_traffic {
    struct uuid topic_id; /* zero: the topic does not exist */
    struct traffic_counts counts;
    struct request_traffic *earlier;
    bool is_used;
};

static inline void request_traffic_change_topic(struct request_traffic *traffic, struct arena *arena,
                                                struct uuid topic_id)
{
    struct request_traffic *earlier = traffic->is_used ? ARENA_NEW(arena, struct request_traffic) : NULL;
    if (earlier != NULL)
        *earlier = *traffic;
    if (earlier != NULL || !traffic->is_used)
        *traffic = (struct request_traffic){.topic_id = topic_id, .earlier = earlier, .is_used = true};
    else
        traffic->topic_id = UUID_ZERO;
}

static inline void request_traffic_add(struct request_traffic *traffic, struct arena *arena, struct uuid topic_id,
                                       struct traffic_counts counts)
{
    if (!RINGMAIN_CLIENTS)
        return;
    if (!traffic->is_used || !uuid_equal(traffic->topic_id, topic_id))
        request_traffic_change_topic(traffic, arena, topic_id);
    traffic_counts_add(&traffic->counts, &counts);
}

#endif
