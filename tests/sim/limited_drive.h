/* tests/sim/limited_drive.h -- seeds whose drives have a bandwidth and an IOPS limit while the faults last.
 *
 * Simulated clients write too little to keep a drive saturated for long. So in these seeds each journal is also told of
 * the writes of a load that comes and goes, which takes it through all states of core/journal/saturation.h, and each
 * shard may have only one fsync in flight meanwhile. */
#ifndef RINGMAIN_TESTS_SIM_LIMITED_DRIVE_H
#define RINGMAIN_TESTS_SIM_LIMITED_DRIVE_H

#include "tests/sim/host.h"

void limited_drive_use_in_all_seeds(void); /* otherwise in two of nine */
bool limited_drive_is_in_all_seeds(void);
bool limited_drive_is_used(uint64_t seed);
void limited_drive_draw(struct host *host, uint64_t seed); /* adds the limits to the faults of its disk */
/* Called every tick_ms while the faults last. Returns whether a journal of the host is bypassed. */
bool limited_drive_tick(struct host *host, uint64_t seed, int tick_ms);

#endif
