/* core/producers/producer_retries.h -- the refused batches of producers that a partition does not know.
 *
 * Such a producer is new or has expired, and may begin at any sequence number. If its batch gets a retriable error, the
 * batches in flight behind it must not be appended first: the retry would be out of order, and librdkafka would report
 * it as delivered. Apache Kafka remembers no refusals.
 *
 * Invariant: a producer is listed at most once. Pure; the partition's shard. Memory: none until a batch is refused.
 */
#ifndef RINGMAIN_CORE_PRODUCERS_PRODUCER_RETRIES_H
#define RINGMAIN_CORE_PRODUCERS_PRODUCER_RETRIES_H

#include "core/wire/batch.h"
#include "io/base/mem.h"

enum { PRODUCER_RETRIES_MAX = 256 };

struct producer_retry;

struct producer_retries { /* all zero: empty */
    struct producer_retry *_items;
    int32_t _count, _capacity;
};

/* False: the list is full, or memory is short. */
bool producer_retries_add(struct producer_retries *retries, struct mem *mem,
                          const struct batch_header *header) MUST_CHECK;
/* Whether the producer has to send an earlier batch again before this one. */
bool producer_retries_precede(const struct producer_retries *retries, const struct batch_header *header);
void producer_retries_remove(struct producer_retries *retries, int64_t producer_id);
/* Removes the producers that have not been refused since the previous call. */
void producer_retries_expire(struct producer_retries *retries, struct mem *mem);
void producer_retries_fini(struct producer_retries *retries, struct mem *mem);

#endif
