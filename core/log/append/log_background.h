/* core/log/append/log_background.h -- appends for which no producer waits, such as a follower's backlog.
 *
 * They bypass the journal, and their flush yields to other logs of the drive (io/reactor/background.h).
 *
 * Core: the log's shard. */
#ifndef RINGMAIN_CORE_LOG_APPEND_LOG_BACKGROUND_H
#define RINGMAIN_CORE_LOG_APPEND_LOG_BACKGROUND_H

#include <stdbool.h>

struct log;

/* No writeback starts while it is on, so a flush must follow the appends. */
void log_set_background(struct log *log, bool is_background);
bool log_is_background(const struct log *log);
/* Producers may soon wait for this log, so its drive begins to limit background I/O. */
void log_expect_foreground(struct log *log);

#endif
