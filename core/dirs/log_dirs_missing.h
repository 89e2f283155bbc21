/* core/dirs/log_dirs_missing.h -- withdraws the finding of log_dirs_admit that a directory is missing.
 *
 * Core: control shard, before any shard has opened a log. Memory: none. Errors: none.
 */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_MISSING_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_MISSING_H

#include "core/dirs/log_dirs.h"

void log_dirs_clear_missing(struct log_dirs *dirs);

#endif
