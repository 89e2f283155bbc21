/* core/log/log_stall.h -- keeps a log from blocking its shard in a call on a drive that is known to hang.
 *
 * While the flag is set:
 *   - Retention, the deletion of segments below the log start offset, truncation and compaction wait.
 *   - No segment or index is opened. What needs one fails with ERR_AGAIN, like with any other shortage.
 *
 * Core:    the log's shard. Any thread may change the flag.
 * Memory:  the flag outlives the log.
 */
#ifndef RINGMAIN_CORE_LOG_LOG_STALL_H
#define RINGMAIN_CORE_LOG_LOG_STALL_H

#include "core/log/log.h"

void log_watch_stall(struct log *log, const _Atomic(bool) *is_stalled);
bool log_is_stalled(const struct log *log);

#endif
