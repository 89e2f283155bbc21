#include "io/real/drive/small_folios.h"

#include "io/base/duration.h"
#include "io/real/loop/loop.h"

enum { SMALL_FOLIO_BYTES = 64 << 10, SMALL_FOLIOS_SLOTS = 4096 };

static _Atomic(int64_t) requested_until_ns[SMALL_FOLIOS_SLOTS];

void small_folios_request(int file)
{
    requested_until_ns[(unsigned)file % SMALL_FOLIOS_SLOTS] = loop_clock_ns(CLOCK_MONOTONIC_COARSE) + NS_PER_SECOND;
}

size_t small_folios_write_bytes(int file, int64_t pos)
{
    int64_t until_ns = requested_until_ns[(unsigned)file % SMALL_FOLIOS_SLOTS];
    if (until_ns == 0 || loop_clock_ns(CLOCK_MONOTONIC_COARSE) >= until_ns)
        return SIZE_MAX;
    return SMALL_FOLIO_BYTES - (size_t)pos % SMALL_FOLIO_BYTES;
}
