/* core/partition/follower/last_batch.h -- after a crash, a follower compares its last batch with its leader's.
 *
 * No CRC covers a batch's base offset. In a compacted log, a last batch whose offset has gained a bit looks like one
 * after a gap, and the follower would skip the records in between. So its first fetch begins at that gap. Unless the
 * response shows that nothing is skipped, the log is marked for repair (repair.h).
 *
 * Invariants:
 *   1. Until then, the follower acknowledges only the records before the gap.
 *   2. Nothing is truncated here, and no read is refused while the leader cannot be asked.
 *
 * Core: the partition's shard. Memory: none. Errors: none. See docs/decisions/corruption.md. */
#ifndef RINGMAIN_CORE_PARTITION_FOLLOWER_LAST_BATCH_H
#define RINGMAIN_CORE_PARTITION_FOLLOWER_LAST_BATCH_H

#include "core/partition/repair.h"

/* Where the gap before a last batch that has yet to be compared begins; INT64_MAX: there is no such batch. */
int64_t last_batch_gap_offset(const struct partition *partition);
/* The response to a fetch at that offset, which must not be applied to the log. False: it has to be repeated. */
bool last_batch_compare(struct partition *partition, const struct repair_response *response) MUST_CHECK;

#endif
