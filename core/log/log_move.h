/* core/log/log_move.h -- lets a log that was copied batch by batch replace its original.
 *
 *   log_begin_rename -> a job renames its directory -> log_end_rename
 *
 * Between the two calls, work that uses paths is deferred. Core: the log's shard. Memory: the log takes ownership of
 * the new name, which is from its mem. Errors: log_skip_to as log_append. */
#ifndef RINGMAIN_CORE_LOG_LOG_MOVE_H
#define RINGMAIN_CORE_LOG_LOG_MOVE_H

#include "core/log/log.h"

void log_begin_rename(struct log *log);                /* !log_is_busy */
void log_end_rename(struct log *log, char *directory); /* NULL: it has kept its name */
/* Only the original knows the leader epochs that have no batch. Both logs must have the same end offset. */
void log_exchange_epochs(struct log *log, struct log *other);
/* Advances the log end offset over a gap that compaction has left at the end of the original. */
enum err log_skip_to(struct log *log, int64_t offset) MUST_CHECK;
/* The checkpoints of both log directories have had the original's log start offset (moves_describe). */
void log_take_saved_start(struct log *log, const struct log *original);

#endif
