/* core/metrics/offset_times.h -- when a partition's offsets were written, estimated from a few samples of its end.
 *
 * This turns a consumer's lag in records into a lag in seconds without reading the log. The estimate is a linear
 * interpolation between the two samples around the offset. Old samples are thinned out, so the error grows with the
 * age. Where the samples say too little, the user reads the record's timestamp and adds it (offset_times_pin).
 *
 * Invariants: the samples ascend in offset and in time. Threads: pure. Memory: all inside the struct; zero-initialise.
 */
#ifndef RINGMAIN_CORE_METRICS_OFFSET_TIMES_H
#define RINGMAIN_CORE_METRICS_OFFSET_TIMES_H

#include <stdbool.h>
#include <stdint.h>

enum { OFFSET_TIMES_CAPACITY = 12 };

struct offset_sample {
    int64_t offset;
    int64_t first_ms, last_ms; /* the partition ended at the offset during this time */
    bool is_pinned;            /* last_ms is the timestamp of the record at the offset */
};

struct offset_times {
    int count;
    struct offset_sample samples[OFFSET_TIMES_CAPACITY + 1]; /* one more until a sample has been dropped */
};

struct offset_age {
    int64_t ms;      /* of the record at the offset; 0 at the end of the partition */
    bool is_certain; /* the error is at most 75 s or a quarter of the age */
};

void offset_times_add(struct offset_times *times, int64_t end_offset, int64_t now_ms);
void offset_times_pin(struct offset_times *times, int64_t offset, int64_t timestamp_ms);
/* For an offset before the first sample, the age is a lower bound. There must be a sample. */
struct offset_age offset_times_age(const struct offset_times *times, int64_t offset, int64_t now_ms);

#endif
