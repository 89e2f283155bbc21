/* core/log/log_warm.h -- inside of core/log: jobs bring into the kernel's caches what the event loop is about to need.
 *
 * Opening a segment waits for the drive if its inode is not cached, and so does an append to a page that is not.
 * Warming changes no file and reports no error, so it may meet files that have been renamed or removed meanwhile.
 *
 * Core: the log's shard, except where a job is named. Memory: none. */
#ifndef RINGMAIN_CORE_LOG_LOG_WARM_H
#define RINGMAIN_CORE_LOG_LOG_WARM_H

#include "core/log/segment.h"

bool log_segment_is_cold(const struct segment *segment); /* it is closed, and has not been used for a minute */
bool log_end_is_cold(const struct log *log);             /* that, or an append would have to read its first page */

/* In a job: the inode, the extent map and the last page. */
void log_warm_segment(struct fs *fs, const char *path, int64_t size);
/* In a job: the directory, the inodes of its segments, and its transaction indexes. */
void log_warm_directory(struct fs *fs, const char *directory);

#endif
