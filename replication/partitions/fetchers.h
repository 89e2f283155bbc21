/* replication/partitions/fetchers.h -- copies the partitions that other brokers lead, of one shard.
 *
 *   fetchers_role (an image) -> who follows whom -> one Fetch at a time to each leader -> core/partition/follow.h
 *                                                        ^                                         |
 *                                                        +------ all of its partitions are done <--+
 *
 * Partitions that are busy, or pause after an error, are left out. Sessions (KIP-227): after the first answer a request
 * names only what has changed, so that an idle partition costs nothing.
 *
 * What a leader answers, and what follows from it (Kafka's AbstractFetcherThread):
 *   records, or none              appended; the high watermark follows
 *   DivergingEpoch                cut back to where both logs may be the same
 *   OFFSET_OUT_OF_RANGE           the leader's end is asked for: cut back to it, or begin anew at its start
 *   any other error               again after replica.fetch.backoff.ms
 *
 * Core: the data shard. Memory: io_mem of the shard; an answer stays until its partitions are done with it. Errors: an
 * answer that cannot be read closes the connection.
 */
#ifndef RINGMAIN_REPLICATION_PARTITIONS_FETCHERS_H
#define RINGMAIN_REPLICATION_PARTITIONS_FETCHERS_H

#include "core/shard/shard_data.h"

struct fetchers;

struct fetchers_options {
    struct shard_data *data;
    int32_t node_id;
    const int64_t *broker_epoch; /* of this process, once it has logs; the image may know of one that has replaced it */
    const char *cluster_id;
};

enum err fetchers_open(struct io *io, const struct fetchers_options *options, struct fetchers **fetchers) MUST_CHECK;
/* shard_data_events.role */
void fetchers_role(struct fetchers *fetchers, struct partition *partition);
/* Nothing is asked or written any more after stopped(), which is never called inside. */
void fetchers_stop(struct fetchers *fetchers, void (*stopped)(void *context), void *context);
void fetchers_close(struct fetchers *fetchers); /* stopped, or its loop will not turn any more */

#endif
