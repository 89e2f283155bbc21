/* net/conn/unacknowledged.h -- the idempotent batches of a connection that have not been acknowledged.
 *
 * A batch must not be appended before an earlier one that its producer still has to retry. A partition cannot see that
 * if it does not know the producer (KAFKA-15591). So a connection remembers where the last batch of each producer and
 * partition ends, from its arrival until it has a final result, and the next batch carries that sequence number to the
 * partition. If the earlier batch went to another broker, no connection has seen it, so a new leader defers the first
 * batch that it gets. The connection remembers that too. docs/decisions/producer-ids.md gives the reasons.
 *
 * Threads: the connection's shard. A request without a connection remembers nothing.
 * Memory:  a slot of 16 bytes for each producer and partition, until the connection ends.
 */
#ifndef RINGMAIN_NET_CONN_UNACKNOWLEDGED_H
#define RINGMAIN_NET_CONN_UNACKNOWLEDGED_H

#include "core/wire/batch.h"
#include "net/conn/request.h"

/* A connection with more ends after its next refusal, and so does one with a tenth of that while half of the memory is
 * in use. Its client then sends all batches again, in their order. */
enum { UNACKNOWLEDGED_MAX = 16384 };

struct unacknowledged_batch {
    int32_t previous_sequence; /* the end of the unacknowledged batch before it; -1: none, or this is a retry */
    int32_t deferred_epoch;    /* the leader epoch in which a batch of this producer was deferred; 0: none */
    bool may_be_deferred;      /* its client may overtake, and the connection has room to remember it */
    int32_t _last_sequence;
    uint64_t _key; /* 0: it is not remembered */
};

/* Whether a client can send a batch to a new leader before it retries an earlier one: Java's and librdkafka. Only they
 * are deferred, because some others lose or repeat records at any retry. */
bool unacknowledged_may_overtake(struct slice software_name, struct slice software_version);
/* Whether a client sends the records again after this error. The Java client splits a batch that is too large. */
bool unacknowledged_is_retried(int16_t error);
/* A batch has arrived, and `batch` is zeroed. partition_hash names its partition as the request does. False: no
 * memory. */
bool unacknowledged_add(struct request *request, struct unacknowledged_batch *batch, uint64_t partition_hash,
                        const struct batch_header *header) MUST_CHECK;
/* The batch gets this result. It stays remembered if it will be retried. */
void unacknowledged_finish(struct request *request, const struct unacknowledged_batch *batch, int16_t error);
/* In place of that, if the partition has deferred the batch. The connection stays open, because the retry needs it. */
void unacknowledged_defer(struct request *request, const struct unacknowledged_batch *batch, int32_t leader_epoch);

#endif
