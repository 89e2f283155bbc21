/* core/log/log_untimed.h -- inside of core/log: segments that hold untimed batches (core/wire/batch_time.h).
 *
 * The time index and a segment's largest timestamp come from batch headers, so they ignore the records of such batches.
 * Appends and recovery notice them. In the rest of a segment jobs look for them, as far as a decision needs it:
 *
 *   retention, min.compaction.lag.ms   every header, if the segment is old by its timestamps but not by its file's time
 *   a search by timestamp              the batches at both ends; every batch, if one of those is untimed
 *
 * A batch that is newer than its segment's time index, which was then shortened, counts like an untimed one.
 * For retention and compaction, so does a batch whose records have no timestamp.
 *
 * Invariants: nothing is written, and what was found is kept in memory only. Segments that this process has written
 * without untimed batches are never read. Core: the log's shard. Memory: the log's. Errors: the disk's, and shortages.
 * docs/decisions/compressed-batches.md has the reasons.
 */
#ifndef RINGMAIN_CORE_LOG_LOG_UNTIMED_H
#define RINGMAIN_CORE_LOG_LOG_UNTIMED_H

#include "core/log/segment.h"
#include "core/wire/batch_time.h"

/* The old formats do not count: their logs are compacted again from the start, which renews the file's time. */
static inline bool untimed_lacks_timestamp(const struct batch_header *header)
{
    return UNLIKELY(header->max_timestamp < 0) && header->magic == BATCH_MAGIC && header->record_count > 0;
}

/* When the segment was last appended to, as its file tells it. Bytes in the write buffer have not changed the file's
 * time yet, so they count as written now. INT64_MAX: not known. */
int64_t untimed_written_ms(struct log *log, const struct segment *segment);

/* Whether an untimed batch may have been written to the segment at or after since_ms. While that is not known the
 * result is true, and untimed.scan is the job that finds out. */
bool untimed_may_be_recent(struct log *log, struct segment *segment, int64_t since_ms);

/* Whether a search for that timestamp has to wait for untimed_scan_start. */
bool untimed_needs_scan(const struct segment *segment, int64_t timestamp);
/* Calls the waiter after one job, which may not be the last that is needed. After an error nothing follows. */
enum err untimed_scan_start(struct log *log, struct segment *segment, int64_t timestamp,
                            struct log_index_waiter *waiter) MUST_CHECK;
void untimed_reset(struct segment *segment); /* it is being truncated */

/* The segment's largest timestamp, including that of the untimed batches that were read. */
static inline int64_t untimed_max_timestamp(const struct segment *segment)
{
    bool is_larger = segment->untimed.is_present && segment->untimed.max_timestamp > segment->max_timestamp;
    return is_larger ? segment->untimed.max_timestamp : segment->max_timestamp;
}

/* batch_compute_timestamp for the batch at pos of a file. It blocks, and is for jobs. */
enum err untimed_read_timestamp(struct fs *fs, struct mem *mem, io_file file, int64_t pos,
                                const struct batch_header *header, int64_t *max_timestamp) MUST_CHECK;

#endif
