/* core/clients/periods.h -- the last minute as twelve periods of five seconds, which need no timer.
 *
 * The owner has an array of CLIENT_PERIOD_COUNT sets of counters, with the current one first, and the end of that
 * period. All owners have the same periods, so that their counters can be added up.
 *
 * Threads: any. Memory: the owner's.
 */
#ifndef RINGMAIN_CORE_CLIENTS_PERIODS_H
#define RINGMAIN_CORE_CLIENTS_PERIODS_H

#include "io/base/bytes.h"
#include "io/base/duration.h"

enum { CLIENT_PERIOD_COUNT = 12 };
#define CLIENT_PERIOD_NS (5 * NS_PER_SECOND)

/* For now_ns >= *end_ns. `size` is that of the whole array. */
static inline void periods_shift(void *periods, size_t size, int64_t *end_ns, int64_t now_ns)
{
    int64_t new_end_ns = (now_ns / CLIENT_PERIOD_NS + 1) * CLIENT_PERIOD_NS;
    size_t passed_count = MIN((size_t)((new_end_ns - *end_ns) / CLIENT_PERIOD_NS), CLIENT_PERIOD_COUNT);
    size_t passed_bytes = passed_count * (size / CLIENT_PERIOD_COUNT);
    memmove((uint8_t *)periods + passed_bytes, periods, size - passed_bytes);
    memset(periods, 0, passed_bytes);
    *end_ns = new_end_ns;
}

/* The time that the newest `count` periods have covered so far. */
static inline double periods_seconds(int count, int64_t end_ns, int64_t now_ns)
{
    return (double)(count * CLIENT_PERIOD_NS - (end_ns - now_ns)) / 1e9;
}

#endif
