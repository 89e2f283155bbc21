/* core/log/recovery/log_incomplete.h -- a log that may lack records at its end, because its journal was lost.
 *
 * Its mark is named like a mark for repair (log_repair.c) at the highest possible offset, because its end is known only
 * after recovery. While the mark exists, recovery keeps what follows a gap or an invalid batch above the recovery
 * point. So the mark stays until a durable checkpoint has a recovery point above all that was kept.
 *
 * Core: any one thread, or the shard of the open log; blocks. Memory: none. Errors: those of the file system. */
#ifndef RINGMAIN_CORE_LOG_RECOVERY_LOG_INCOMPLETE_H
#define RINGMAIN_CORE_LOG_RECOVERY_LOG_INCOMPLETE_H

#include "core/log/log.h"

enum err log_mark_incomplete(struct fs *fs, const char *directory) MUST_CHECK; /* durably; the log is not open */
bool log_is_incomplete_mark(int64_t mark_offset);
/* For log_open, before recovery. The log may also lack records in the middle, above its recovery point. */
bool log_is_incomplete(const struct log *log);
/* For log_open: marks the log end offset for repair if there is another replica, so that this one does not pass for
 * intact. Removes the mark if the checkpointed recovery point is high enough already. */
enum err log_resolve_incomplete(struct log *log, struct fs *fs) MUST_CHECK;
/* A checkpoint with this recovery point is about to be written; -1: it is left out (log_lacks_recovery_point). */
void log_incomplete_begin_checkpoint(struct log *log, int64_t recovery_point);
void log_incomplete_end_checkpoint(struct log *log); /* that checkpoint is durable */

#endif
