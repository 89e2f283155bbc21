/* core/dirs/log_dirs_watch.h -- measures free space ahead of the interval of log_dirs_watch(). Any shard; blocks. */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_WATCH_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_WATCH_H

#include "core/dirs/log_dirs.h"

/* Brings log_dirs_is_exhausted() up to date for the directories that have run out of space. False: another thread is
 * measuring one of them, so the call has to be repeated. */
bool log_dirs_recheck_space(struct log_dirs *dirs, struct fs *fs) MUST_CHECK;

#endif
