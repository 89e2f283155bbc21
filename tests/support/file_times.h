/* tests/support/file_times.h -- for tests that depend on the modification times of real files. */
#ifndef RINGMAIN_TESTS_SUPPORT_FILE_TIMES_H
#define RINGMAIN_TESTS_SUPPORT_FILE_TIMES_H

#include "tests/support/test.h"

#include <time.h>
#include <unistd.h>

static inline int64_t file_times_clock_ms(clockid_t clock)
{
    struct timespec now;
    assert_int_equal(clock_gettime(clock, &now), 0);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Linux takes modification times from the coarse clock, which advances only once per timer tick (1 to 10 ms). After
 * this call, a change gets a later millisecond than every change before it. */
static inline void file_times_await_next(void)
{
    int64_t now_ms = file_times_clock_ms(CLOCK_REALTIME);
    while (file_times_clock_ms(CLOCK_REALTIME_COARSE) <= now_ms)
        usleep(1000);
}

#endif
