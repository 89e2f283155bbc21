/* core/tier/read/segment_format.h -- interprets the bytes of a remote segment and of its indexes.
 *
 * Pure; any thread. The bytes come from the store, so nothing here trusts them or reads beyond their length.
 */
#ifndef RINGMAIN_CORE_TIER_READ_SEGMENT_FORMAT_H
#define RINGMAIN_CORE_TIER_READ_SEGMENT_FORMAT_H

#include "io/base/bytes.h"

/* A position in a segment where a batch begins. All batches before it end below its offset. */
struct remote_mark {
    uint32_t relative_offset;
    uint32_t pos : 31;
    uint32_t is_verified : 1; /* by the batches; otherwise only the offset index says so */
};

struct remote_extent {
    int64_t start_offset, end_offset; /* the end is exclusive */
    int64_t size_bytes;
};

/* Thins an offset index out to a few thousand marks in ascending order, and returns their number. It stops at the first
 * entry that is not plausible. `marks` has room for index.length bytes, and may begin at or before index.data. */
int32_t remote_marks_from_index(struct slice index, const struct remote_extent *segment, struct remote_mark *marks);
/* By a time index: an offset below which all records are older than the timestamp. */
int64_t remote_time_floor(struct slice index, const struct remote_extent *segment, int64_t timestamp);

/* The whole, valid batches at the beginning of a range. */
struct remote_scan {
    size_t valid_bytes;
    int64_t first_offset, next_offset; /* no other batch of the segment has an offset between them */
    size_t partial_batch_bytes;        /* the size of the incomplete batch that follows them; 0: none, or damaged */
    bool has_transactions;
};
struct remote_scan remote_scan_batches(struct slice bytes, const struct remote_extent *segment,
                                       struct remote_mark start);

#endif
