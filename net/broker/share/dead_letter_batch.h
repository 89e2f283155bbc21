/* net/broker/share/dead_letter_batch.h -- builds one uncompressed batch of dead letters (KIP-1191).
 *
 * Each offset gets one record with the six `__dlq.errors.*` headers, and on request with the key and value of the
 * original. The batch ends where it is full or where `source` ends, but has at least one record. An original that is
 * missing, unreadable or too large leaves its dead letter without key and value.
 *
 * Pure, but it decompresses, so it belongs in a job. Memory: the buffers are the caller's; what it takes from `mem` is
 * freed before it returns. Kafka: ShareGroupDLQStateManager, ShareGroupDLQRecordFetcher.
 */
#ifndef RINGMAIN_NET_BROKER_SHARE_DEAD_LETTER_BATCH_H
#define RINGMAIN_NET_BROKER_SHARE_DEAD_LETTER_BATCH_H

#include "core/share/window.h"

struct dead_letter_batch {
    struct slice group_id, topic;
    int32_t partition;
    const struct share_dead_range *ranges; /* ascending; at least one */
    int32_t range_count;
    int64_t timestamp_ms;
    bool has_copies;
    struct slice source;   /* the log from the first offset on; the last batch may be cut off */
    int64_t missing_below; /* with an empty source: the log has no record for the offsets below this one */
    size_t max_bytes;      /* what the queue accepts */
    uint8_t *buffer;
    size_t capacity;

    /* Out: */
    size_t length;
    int64_t last_offset; /* the batch covers the ranges up to here */
    int64_t count, uncopied_count;
};

/* ERR_LIMIT: the first record needs a buffer of `length` bytes. ERR_NO_MEMORY. */
enum err dead_letter_batch_build(struct dead_letter_batch *batch, struct mem *mem) MUST_CHECK;

#endif
