/* core/group/idle.h -- for how long a group has not been used. The times come from its records, so they outlast a load.
 *
 * Core: as the group machine. Memory: none.
 */
#ifndef RINGMAIN_CORE_GROUP_IDLE_H
#define RINGMAIN_CORE_GROUP_IDLE_H

#include "core/group/group.h"

/* The time since its last member left or its last offset was committed, whichever is later. 0: it has members or an
 * open transaction, or the time is unknown. */
int64_t group_idle_ms(const struct group *group);

#endif
