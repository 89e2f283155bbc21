/* core/log/log_retain.h -- what one pass of retention over a log has done, for the broker's log.
 *
 * Core: the log's shard. Memory: the caller's.
 */
#ifndef RINGMAIN_CORE_LOG_LOG_RETAIN_H
#define RINGMAIN_CORE_LOG_LOG_RETAIN_H

#include "core/log/log.h"

struct log_retention {
    int64_t start_offset, end_offset; /* the log start offset before and afterwards */
    int32_t segment_count;
    int64_t bytes;
    bool is_by_time, is_by_size;
    int64_t kept_offset,
        kept_timestamp_ms; /* of the oldest segment that stays; the latter is 0 if it was not checked */
};

/* Only segments that end at or below these offsets are deleted by retention.ms and by retention.bytes. */
struct log_retention_bounds {
    int64_t time_offset, size_offset;
};

/* log_retain with its result. */
void log_apply_retention(struct log *log, int64_t now_ms, struct log_retention_bounds bounds,
                         struct log_retention *result);
/* True only the first time for a segment since the log was opened. */
bool log_note_future_timestamp(struct log *log, int64_t segment_offset);

#endif
