/* core/dirs/log_dirs_cordon.h -- log directories that take no new replicas (cordoned.log.dirs, KIP-1066).
 *
 * A cordoned directory keeps serving the replicas that it has. A new replica goes there only if the broker has no other
 * online directory, which happens when it was assigned to a cordoned broker explicitly.
 *
 * Core: the control shard sets the cordons; any shard may read them. Memory: none.
 */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_CORDON_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_CORDON_H

#include "core/dirs/log_dirs.h"

/* setting: "*", or entries of log.dirs separated by commas; NULL or empty: none. */
void log_dirs_set_cordons(struct log_dirs *dirs, const char *setting);
bool log_dirs_is_cordoned(const struct log_dirs *dirs, int dir);

#endif
