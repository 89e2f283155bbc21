/* replication/tier/segments/health.h -- the failures of remote reads and deletions that `ringmain tier status` shows.
 *
 * A failure is shown until the same request succeeds, or for a minute after its last retry. Memory: none.
 */
#ifndef RINGMAIN_REPLICATION_TIER_SEGMENTS_HEALTH_H
#define RINGMAIN_REPLICATION_TIER_SEGMENTS_HEALTH_H

#include "replication/tier/segments/tiering.h"

/* On the control shard. Whether the last DELETE of any shard has failed. `tiering` may be NULL. */
bool health_deletions_fail(const struct tiering *tiering);

struct tier_worker;
/* On the worker's shard. Why consumers cannot read some remote records, as constant text; NULL: nothing is known. */
const char *health_read_problem(const struct tier_worker *worker, const struct partition *partition);

#endif
