/* io/sim/sim_limit.h -- inside of the simulated disk: its limits of bandwidth and IOPS (struct sim_disk_faults).
 *
 * The device serves its requests in order, each for as long as its bytes or one operation take. Durable writes,
 * writeback and fsyncs are requests, and reads are free. All drives of a node share the limits.
 *
 * Each function submits one call's requests, and returns when the device will have served them; 0 without limits. */
#ifndef RINGMAIN_IO_SIM_SIM_LIMIT_H
#define RINGMAIN_IO_SIM_SIM_LIMIT_H

#include "io/sim/sim.h"

int64_t sim_limit_write(struct sim_disk *disk, io_file file, int64_t bytes);
/* The bytes that no writeback has covered, and one page for the partial last one or the file system's log. */
int64_t sim_limit_sync(struct sim_disk *disk, io_file file);

#endif
