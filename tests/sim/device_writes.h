/* tests/sim/device_writes.h -- the part of `sim --costs` that counts the writes to the devices under the load of a Java
 * producer. */
#ifndef RINGMAIN_TESTS_SIM_DEVICE_WRITES_H
#define RINGMAIN_TESTS_SIM_DEVICE_WRITES_H

#include "tests/sim/costs.h"

void device_writes_count(struct costs *costs);         /* on a cluster that is open */
void device_writes_count_limited(struct costs *costs); /* after that, on drives that are the limit */

#endif
