#include "core/metrics/space_trend.h"

#include "io/base/array.h"

#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

void space_trend_add(struct space_trend *trend, int64_t free_bytes)
{
    if (trend->count == SPACE_TREND_CAPACITY)
        memmove(trend->free_bytes, trend->free_bytes + 1, (size_t)--trend->count * sizeof *trend->free_bytes);
    trend->free_bytes[trend->count++] = free_bytes;
}

/* Where retention keeps up, the free space rises and falls but reaches no new low. */
static bool space_trend_has_new_low(const struct space_trend *trend)
{
    int lowest = 0;
    for (int i = 1; i < trend->count; i++)
        if (trend->free_bytes[i] < trend->free_bytes[lowest])
            lowest = i;
    return lowest >= trend->count * 3 / 4;
}

int64_t space_trend_full_seconds(const struct space_trend *trend, int64_t usable_bytes)
{
    if (usable_bytes <= 0)
        return 0;
    if (trend->count < SPACE_TREND_LEAST || !space_trend_has_new_low(trend))
        return -1;
    /* A step is inside at most `span` of the differences, which must be fewer than half of them. */
    int span = (trend->count - 1) / 3, count = trend->count - span;
    int64_t used[SPACE_TREND_CAPACITY];
    for (int i = 0; i < count; i++)
        used[i] = trend->free_bytes[i] - trend->free_bytes[i + span];
    qsort(used, (size_t)count, sizeof *used, array_compare_int64);
    int64_t median = used[(count - 1) / 2];
    if (median <= 0)
        return -1;
    double seconds = (double)usable_bytes / (double)median * span * SPACE_TREND_INTERVAL_S;
    return seconds < (double)INT32_MAX ? llround(seconds) : INT32_MAX;
}
