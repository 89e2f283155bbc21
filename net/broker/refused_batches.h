/* net/broker/refused_batches.h -- idempotent batches that a shard has refused before they reached their partition.
 *
 * That happens while the topic is unknown, the broker is not the leader yet, or a transaction cannot be verified. The
 * next batch in flight may reach the partition, where an unknown producer can begin at any sequence number
 * (KAFKA-15591). core/producers/producer_retries.h does the same for the partition's own refusals.
 *
 * A refusal is kept until the batch comes again, or for REFUSED_BATCH_SECONDS, since the retry may go elsewhere.
 * Core: one data shard. Memory: 64 KiB of that shard, from a refusal until the first batch after all have expired.
 * Errors: without memory nothing is kept, and among thousands of refusals the newer ones replace older ones.
 */
#ifndef RINGMAIN_NET_BROKER_REFUSED_BATCHES_H
#define RINGMAIN_NET_BROKER_REFUSED_BATCHES_H

#include "io/reactor/io.h"

enum { REFUSED_BATCH_SECONDS = 10 };

struct refused_batch;

struct refused_batches { /* all zero: empty */
    struct refused_batch *_slots;
    int64_t _until_ns;
};

static inline bool refused_batches_are_empty(const struct refused_batches *batches)
{
    return batches->_slots == NULL;
}

/* key: a hash of the partition, the producer id and its epoch. */
void refused_batches_add(struct refused_batches *batches, struct io *io, uint64_t key, int32_t sequence);
/* A batch goes on to its partition. True: an earlier one was refused and has not come again. */
bool refused_batches_pass(struct refused_batches *batches, struct io *io, uint64_t key, int32_t sequence);
void refused_batches_fini(struct refused_batches *batches, struct io *io);

#endif
