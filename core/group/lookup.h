/* core/group/lookup.h -- whether a machine has a group, of any type. Pure; on the machine's shard. */
#ifndef RINGMAIN_CORE_GROUP_LOOKUP_H
#define RINGMAIN_CORE_GROUP_LOOKUP_H

#include "core/group/group.h"

bool group_exists(const struct group_machine *machine, struct slice group_id);

#endif
