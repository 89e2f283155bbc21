/* core/partition/local_start.h -- deletes the local segments of a tiered log that remote storage has.
 *
 *   load the transaction indexes --> write <new local start>.snapshot --> delete the segments below it
 *
 * The producer state is rebuilt from the local start after a corrupt transaction index or snapshot, and after a
 * truncation below the newest snapshots. The deleted batches cannot be replayed then, so a snapshot at the local start
 * stays until the next deletion. Kafka has one from the roll. This one is derived without reading a segment, and has
 * only what the local batches cannot tell: the producers that have been idle since, and the transactions that began
 * below the local start and are open or were aborted above it.
 *
 * Core: the partition's shard. Errors: the segments stay, and the caller tries again.
 */
#ifndef RINGMAIN_CORE_PARTITION_LOCAL_START_H
#define RINGMAIN_CORE_PARTITION_LOCAL_START_H

#include "core/partition/partition.h"

/* Deletes the expendable segments (log_tiered.h) that end at or below `offset`, at once or after some jobs. Does
 * nothing while the partition is busy. */
void local_start_advance(struct partition *partition, int64_t offset);
/* Blocking. Reads the snapshot at the local start into an empty state. ERR_NOT_FOUND, ERR_CORRUPT; ERR_AGAIN while
 * the log directory is stalled. */
enum err local_start_read_producers(const struct partition *partition, struct producer_state *state) MUST_CHECK;

#endif
