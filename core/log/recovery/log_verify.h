/* core/log/recovery/log_verify.h -- verifies stored batches that a reader could not use.
 *
 * A read looks only at headers, so the log does not notice a wrong CRC by itself. These functions start a job and
 * return. If a batch is corrupt, the log records that like any other corruption and calls its listener.
 *
 * Core: the log's shard. Memory: the log's; without it nothing is verified. Errors: none are reported. */
#ifndef RINGMAIN_CORE_LOG_RECOVERY_LOG_VERIFY_H
#define RINGMAIN_CORE_LOG_RECOVERY_LOG_VERIFY_H

#include "core/log/log.h"
#include "core/log/walk.h"

/* The segment from its start to the batch at pos. False: the job was not started. */
bool log_verify(struct log *log, struct segment *segment, int64_t pos);
bool log_verify_read(const struct log_read *read); /* the first batch of a read that has just completed with records */

/* Whether the offset is in a known range of corrupt bytes, as opposed to missing ones. */
bool log_is_corrupt_at(const struct log *log, int64_t offset);
/* The epochs that the segment's batches can have. False: no memory. */
bool log_copy_epochs(const struct log *log, const struct segment *segment, struct log_verification verification,
                     struct walk_epochs *epochs) MUST_CHECK;
void log_free_epochs(const struct log *log, struct walk_epochs *epochs);
/* Blocks. Moves a walk from a corrupt batch to the next valid one, or to the end of its segment with these offsets. */
enum err log_measure_corruption(struct walk *walk, int64_t base_offset, int64_t end_offset,
                                struct log_damage *find) MUST_CHECK;
/* Records it, and calls the listener unless it was known. False: there is no room to record it. */
bool log_report_corruption(struct log *log, struct segment *segment, const struct log_damage *find) MUST_CHECK;

#endif
