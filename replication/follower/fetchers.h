/* replication/follower/fetchers.h -- the replica fetchers of one data shard: they copy the partitions that other
 * brokers lead.
 *
 *   fetchers_role (a new image) -> one Fetch in flight to each leader -> follow.h appends the records
 *                                           ^                                         |
 *                                           +---- the partitions of the response <----+
 *                                                 are appended, and fsynced
 *
 * A partition that takes long for that is left out until it is done (slow_partitions.c), and one that has much to copy
 * gets more bytes in each fetch (fetch_size.c). Replicas that are catching up have a fetcher of their own (backlog.c).
 *
 * A partition that is backing off after an error is left out. With a fetch session (KIP-227), a request lists only the
 * partitions that have changed, so an idle partition costs nothing. If all are idle, the fetch waits longer
 * (idle_fetch.c).
 *
 * What follows from the leader's response for a partition (Kafka's AbstractFetcherThread):
 *   records, or none       they are appended, and the high watermark is updated
 *   DivergingEpoch         the log is truncated to the last offset that both logs may have in common (truncate.c)
 *   OFFSET_OUT_OF_RANGE    the log is truncated to the leader's end, or restarts at its start (truncate.c)
 *   any other error        the fetch is retried with a backoff of up to replica.fetch.backoff.ms
 *
 * Core: the data shard. Memory: io_mem of the shard; a response is kept until all its partitions are appended. Errors:
 * a response that cannot be decoded closes the connection.
 */
#ifndef RINGMAIN_REPLICATION_FOLLOWER_FETCHERS_H
#define RINGMAIN_REPLICATION_FOLLOWER_FETCHERS_H

#include "core/peer/peer_security.h"
#include "core/shard/shard_data.h"

struct fetchers;

struct fetchers_options {
    struct shard_data *data;
    int32_t node_id;
    const int64_t *broker_epoch; /* of this process, once it has logs; the image may already have a successor's */
    const char *cluster_id;
    const struct peer_security *security; /* of the connections to leaders */
};

enum err fetchers_open(struct io *io, const struct fetchers_options *options, struct fetchers **fetchers) MUST_CHECK;
/* shard_data_events.role */
void fetchers_role(struct fetchers *fetchers, struct partition *partition);
/* Nothing is fetched or written after stopped(), which is never called inside. */
void fetchers_stop(struct fetchers *fetchers, void (*stopped)(void *context), void *context);
void fetchers_close(struct fetchers *fetchers); /* when stopped, or its event loop will not run again */

#endif
