/* core/log/log_tiered.h -- a log whose oldest records are in remote storage only (KIP-405).
 *
 *   log start             local start                  end
 *       v                      v                        v
 *       [ remote storage only  | segments on this disk  ]
 *
 * Invariants: start <= local start <= end. Both starts are equal unless the topic is or was tiered. Leader epochs are
 * kept back to the log start. The local start follows from the files, and the log start from its checkpoint, so a
 * crash can lower the log start but never raises it.
 *
 * Core: the log's shard. Rules: Kafka's UnifiedLog.localLogStartOffset and TierStateMachine.
 */
#ifndef RINGMAIN_CORE_LOG_LOG_TIERED_H
#define RINGMAIN_CORE_LOG_LOG_TIERED_H

#include "core/log/log.h"

struct log_epoch {
    int32_t epoch;
    int64_t start_offset;
};

/* The leader epochs in ascending order; valid until the log changes. The first may begin below the log start. */
const struct log_epoch *log_epochs(const struct log *log, int32_t *count);
int32_t log_epoch_of(const struct log *log, int64_t offset); /* -1: not known */

/* The segments that end at or below `offset` are in remote storage and may be deleted. This only records that: the
 * producer state must not depend on them any more, which shard_data_drop_local() arranges. */
void log_mark_expendable(struct log *log, int64_t offset);
/* The local start that deleting the marked segments would give. */
int64_t log_expendable_end(const struct log *log);
/* Deletes the marked segments that end at or below `offset`. The log start stays. */
void log_drop_expendable(struct log *log, int64_t offset);

/* Keeps the log, and so its partition, from being closed until log_ref_release(). */
struct log_ref *log_pin(struct log *log);

/* What a replica needs to know of the records below `end_offset` when it does not copy them. */
struct log_history {
    int64_t end_offset;
    const struct log_epoch *epochs; /* ascending */
    int32_t epoch_count;
    struct slice producers; /* the contents of the producer snapshot at end_offset */
};

#endif
