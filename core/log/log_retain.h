/* core/log/log_retain.h -- what a pass of retention has done, and how much of the log start offset is durable.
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

/* Call the first before a checkpoint with this log start offset is written, and the second after it has been written.
 * When the start of a tiered log moves, only the second deletes the segments below it. True: the saved one is new. */
void log_saving_start(struct log *log, int64_t start_offset);
bool log_saved_start(struct log *log);
int64_t log_saving_start_offset(const struct log *log); /* as last passed to log_saving_start */
/* No crash lowers the log start offset below this, which is at most the present one. */
int64_t log_durable_start_offset(const struct log *log);

#endif
