/* core/dirs/log_dirs_marker.h -- ties the broker epoch in .kafka_cleanshutdown to the files beside it.
 *
 * With that epoch a broker tells the controller that it has lost no records. The file is hidden, so it stays when a
 * shell's * replaces the directory's contents with a backup. It therefore also has the CRC-32C of the checkpoint of the
 * recovery points, in a field that Apache Kafka ignores (CleanShutdownFileHandler.Content).
 *
 * Threads: any; it blocks. Memory: from `mem`, for the time of a call.
 */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_MARKER_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_MARKER_H

#include "io/reactor/fs.h"

enum { LOG_DIRS_MARKER_SIZE = 128 };

struct slice log_dirs_marker_text(struct fs *fs, struct mem *mem, const char *directory, int64_t epoch,
                                  char text[LOG_DIRS_MARKER_SIZE]);
/* False: it was written beside other files. Without the CRC, the modification times decide. */
bool log_dirs_marker_fits(struct fs *fs, struct mem *mem, const char *directory, struct slice marker);

#endif
