/* io/base/duration.h -- factors between units of time. They have 64 bits, and so has a product with an int. */
#ifndef RINGMAIN_IO_BASE_DURATION_H
#define RINGMAIN_IO_BASE_DURATION_H

#include <stdint.h>

#define NS_PER_US     INT64_C(1000)
#define NS_PER_MS     INT64_C(1000000)
#define NS_PER_SECOND INT64_C(1000000000)

#endif
