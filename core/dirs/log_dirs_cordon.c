#include "core/dirs/log_dirs_cordon.h"

#include "core/config/cordons.h"
#include "core/dirs/log_dirs_internal.h"

void log_dirs_set_cordons(struct log_dirs *dirs, const char *setting)
{
    for (int i = 0; i < dirs->count; i++)
        atomic_store_explicit(&dirs->dirs[i].cordoned, cordons_include(setting, slice_from_string(dirs->dirs[i].path)),
                              memory_order_relaxed);
}

bool log_dirs_is_cordoned(const struct log_dirs *dirs, int dir)
{
    return atomic_load_explicit(&dirs->dirs[dir].cordoned, memory_order_relaxed);
}
