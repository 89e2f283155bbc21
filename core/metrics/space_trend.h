/* core/metrics/space_trend.h -- when a file system will be full, from its free space in the last hour.
 *
 * The rate is the median of the differences between samples that lie a third of the history apart. So deletions by
 * retention count, and a single step, such as the allocation of a journal, does not.
 *
 * Threads: pure. Memory: all inside the struct; zero-initialise.
 */
#ifndef RINGMAIN_CORE_METRICS_SPACE_TREND_H
#define RINGMAIN_CORE_METRICS_SPACE_TREND_H

#include <stdint.h>

enum { SPACE_TREND_INTERVAL_S = 60, SPACE_TREND_CAPACITY = 60, SPACE_TREND_LEAST = 6 };

struct space_trend {
    int count;
    int64_t free_bytes[SPACE_TREND_CAPACITY]; /* the oldest first */
};

void space_trend_add(struct space_trend *trend, int64_t free_bytes); /* every SPACE_TREND_INTERVAL_S */
/* Seconds until `usable_bytes` are used up. -1: the space is not shrinking, or there are too few samples. */
int64_t space_trend_full_seconds(const struct space_trend *trend, int64_t usable_bytes);

#endif
