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
int64_t log_expendable_below(const struct log *log, int64_t offset); /* the same for those up to `offset` */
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

/* From the contents of a leader epoch checkpoint and a producer snapshot, which are copied. ERR_CORRUPT: the checkpoint
 * cannot be parsed, or has no epoch below end_offset. */
enum err log_history_new(struct mem *mem, int64_t end_offset, struct slice epochs, struct slice producers,
                         struct log_history **history) MUST_CHECK;
void log_history_free(struct mem *mem, struct log_history *history); /* may be NULL */

/* Parses an entry of a transaction index. False: it is malformed, or its marker is below base_offset or `above`. */
bool log_get_aborted(const uint8_t *from, int64_t base_offset, int64_t above, struct log_aborted *line) MUST_CHECK;
/* Fills in a read with which log_prepare_aborted() and log_read_aborted() find the transactions that began below
 * `below` and were aborted at or above `offset` in a local segment. `below` is at most the local start, or it is the
 * base offset of a segment and at most `offset`. Release the read's `ref`. */
void log_read_for_remote(struct log *log, int64_t offset, int64_t below, struct log_read *read);
/* What log_find() does with a segment, for whole batches in memory; only in the work of find->_job. Records below
 * start_offset and batches older than `timestamp` are ignored. True: the result is in `find`; otherwise see its err. */
bool log_find_in_batches(struct log_find *find, struct slice batches, int64_t start_offset, int64_t timestamp);

/* Extends the leader epochs, of which there must be one, back to that offset. ERR_AGAIN: not now, or the epoch is later
 * than the first. */
enum err log_prepend_epoch(struct log *log, int32_t epoch, int64_t start_offset) MUST_CHECK;

#endif
