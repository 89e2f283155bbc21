/* core/machine/failover.h -- the memory of coordinators on a broker that has taken over those of another.
 *
 * It may have loaded more than it would have accepted (machine.h). Existing groups and transactions must continue
 * there, so their limit is higher until the preferred leaders are back. It stays below that for loading a partition.
 *
 * New groups and transactional ids are admitted so that the failure of one other broker refuses none that would have
 * been accepted before it. A partition is assumed to hold as much as any other.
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

/* Counts of the coordinators' partitions. All zero: this node takes over nothing. */
struct failover_load {
    int32_t led_count;
    int32_t preferred_count; /* this node is their first replica */
    int32_t standby_count;   /* the most of any one broker for which this node is the second replica */
};

struct failover_load failover_load_of(const struct image *image);
/* Above it, new groups and transactional ids are refused. */
size_t failover_id_limit_bytes(const struct mem *mem, struct failover_load load);
/* Beyond that limit, for users that have added little. Existing groups can still take members when it is used up. */
size_t failover_id_reserve_bytes(const struct mem *mem);
/* A client that has recently added much is refused earlier, so that others can go on: first its new ids, and then the
 * growth of its groups. */
size_t failover_flood_id_bytes(const struct mem *mem, struct failover_load load);
size_t failover_flood_growth_bytes(const struct mem *mem, struct failover_load load);

#endif
