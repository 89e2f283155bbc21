/* core/tier/read/remote_read.h -- serves the records that are only in remote storage (KIP-405).
 *
 * A read never waits. It returns bytes from the shard's cache, or it starts the downloads that it lacks and returns
 * nothing; the fetches that wait on the partition are woken when one of those ends. A download outlives the fetch that
 * began it, and readers of the same range share it. Sequential readers get read-ahead, also across segments.
 *
 *   partition_read --> fetch.c --> ranges.c --> cache.c --> download.c --> core/tier/s3
 *   remote_find    --> find.c  ------^            ^
 *   partition_load_history --> history.c ---------'
 *
 * Core:    one reader for each data shard, which partitions reach through partition_context.reader.
 * Memory:  ringmain.remote.read.cache.bytes, in equal shares for the shards that have something cached. Only a single
 *          batch or index that is larger than its part of that share exceeds it.
 * Errors:  while the store or the catalog is unavailable a fetch gets no records and no error. A missing object is
 *          KAFKA_STORAGE_ERROR and a damaged one CORRUPT_MESSAGE. A consumer is never told to reset its offset.
 */
#ifndef RINGMAIN_CORE_TIER_READ_REMOTE_READ_H
#define RINGMAIN_CORE_TIER_READ_REMOTE_READ_H

#include "core/shard/shard_data.h"

#include <stdatomic.h>

/* remote.log.manager.fetch.max.bytes.per.second, shared by the shards of a broker. Zero-initialize. */
struct remote_fetch_quota {
    _Atomic(int64_t) _next_ns, _rate;
};

/* After partition_context.remote is set. The quota outlives the reader. */
enum err remote_reader_open(struct shard_data *data, struct remote_fetch_quota *quota) MUST_CHECK;
/* After the shard has stopped, and before its store client is closed. Harmless if there is no reader. */
void remote_reader_close(struct shard_data *data);

#endif
