/* core/machine/failover.h -- the memory of coordinators on a broker that has taken over those of another.
 *
 * It may have loaded more than it would have accepted (machine.h). Existing groups and transactions must continue
 * there, so their limit is higher until the preferred leaders are back. It stays below that for loading a partition.
 *
 * Pure; any shard. Memory: none.
 */
#ifndef RINGMAIN_CORE_MACHINE_FAILOVER_H
#define RINGMAIN_CORE_MACHINE_FAILOVER_H

#include "core/meta/image.h"
#include "io/base/mem.h"

/* Whether this node leads a coordinator's partition of which it is not the preferred leader. */
bool failover_is_active(const struct image *image);
bool failover_has_room(const struct mem *mem);

#endif
