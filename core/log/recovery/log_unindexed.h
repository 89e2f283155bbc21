/* core/log/recovery/log_unindexed.h -- finds a transaction index that was emptied, or deleted with the other indexes.
 *
 * Operators delete all index files to repair one. Apache Kafka then rebuilds the .txnindex of each segment that has no
 * .index (LogLoader.loadSegmentFiles). Here a crash can also leave a segment without .index, so its batch headers are
 * read first, and only an abort marker shows a loss.
 *
 * Threads: any, before the log is opened; it blocks.
 */
#ifndef RINGMAIN_CORE_LOG_RECOVERY_LOG_UNINDEXED_H
#define RINGMAIN_CORE_LOG_RECOVERY_LOG_UNINDEXED_H

#include "io/reactor/fs.h"

/* ERR_CORRUPT: a segment with an empty .txnindex, or without it and .index, has an abort marker below that offset. */
enum err log_check_unindexed(struct fs *fs, struct mem *mem, const char *directory, int64_t below_offset) MUST_CHECK;
/* True: a .txnindex is missing or shorter than in the description of a clean shutdown, and its segment has the same
 * size. It is then marked as corrupt, so that log_check_aborted has it rebuilt, also after a crash. */
bool log_mark_short_txn_index(struct fs *fs, const char *directory, struct slice description);

#endif
