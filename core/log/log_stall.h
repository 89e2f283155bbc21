/* core/log/log_stall.h -- keeps a log from blocking its shard on a drive that hangs, if the broker has other drives.
 *
 * Such a log makes its file calls on the event loop with a time limit (io/reactor/timed_fs.h). While one of its calls
 * is overdue, the log is busy and nothing is appended to it. While any call of this shard on the drive is overdue, or
 * the directory is known to be stalled:
 *   - Retention, the deletion of segments below the log start offset, truncation and compaction wait.
 *   - No segment or index is opened. What needs one fails with ERR_AGAIN, like with any other shortage.
 *
 * Core:    the log's shard. Any thread may change the flag.
 * Memory:  the drive outlives its logs.
 */
#ifndef RINGMAIN_CORE_LOG_LOG_STALL_H
#define RINGMAIN_CORE_LOG_LOG_STALL_H

#include "core/log/log.h"
#include "io/reactor/timed_fs.h"

/* What the logs of one shard in one log directory share. */
struct log_drive {
    const _Atomic(bool) *is_stalled;
    void (*overdue_changed)(struct log_drive *drive, bool is_overdue);
    struct timed_fs *_timed;
    struct timed_fs_listener _listener;
    struct log *_caller;                /* of the newest call */
    struct log_ref *_segment, *_buffer; /* held for an overdue call; may be NULL */
    struct log_write *_waiting;         /* the caller's, which continues when that call ends */
};

enum err log_drive_init(struct log_drive *drive, struct io *io) MUST_CHECK; /* the public fields are set */
void log_drive_fini(struct log_drive *drive);                               /* also of a zeroed one */

void log_set_drive(struct log *log, struct log_drive *drive); /* NULL: its calls have no time limit */
bool log_is_stalled(const struct log *log);
bool log_has_overdue_fsync(const struct log *log);
struct fs *log_fs(struct log *log); /* for the calls that timed_fs_calls() lists, until another log makes one */

/* If log_append has begun a call that is overdue, the kernel may still read the pieces. The caller must then keep them,
 * and continue with log_resume_write, which is log_write for those after the first `appended`. */
bool log_has_overdue_call(const struct log *log);
void log_resume_write(struct log *log, struct log_write *write, int appended);

#endif
