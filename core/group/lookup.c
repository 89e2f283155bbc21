#include "core/group/lookup.h"

#include "core/group/internal.h"

bool group_exists(const struct group_machine *machine, struct slice group_id)
{
    return group_find(machine, group_id) != NULL;
}
