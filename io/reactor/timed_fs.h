/* io/reactor/timed_fs.h -- file calls of an event loop that give up after a second, for a drive that may hang.
 *
 * A thread on the shard's own CPU makes the call while the shard waits, which costs two context switches. A call that
 * takes too long returns ERR_AGAIN and is *overdue*: it continues on its thread and may still take effect, except that
 * a file which it opens is closed again, and one which it creates is removed. Until it ends, all further calls return
 * ERR_AGAIN at once and have no effect.
 *
 * Core:    the shard that opened it.
 * Memory:  one allocation when it is opened; calls need none.
 */
#ifndef RINGMAIN_IO_REACTOR_TIMED_FS_H
#define RINGMAIN_IO_REACTOR_TIMED_FS_H

#include "io/reactor/fs.h"

enum { TIMED_FS_PIECES_MAX = 65 };

struct timed_fs;

struct timed_fs_listener {
    /* Called inside the call. Until ended(), its file (or IO_NONE) may be closed only through timed_fs_calls(). */
    void (*overdue)(struct timed_fs_listener *listener, io_file file);
    /* end_pos: how far a write has come, or -1. ERR_IO also means that a created file could not be removed. */
    void (*ended)(struct timed_fs_listener *listener, enum err err, int64_t end_pos);
};

struct timed_fs *timed_fs_new(struct io *io, struct timed_fs_listener *listener); /* NULL: no memory */
void timed_fs_free(struct timed_fs *timed);                                       /* no call is overdue */
bool timed_fs_is_overdue(const struct timed_fs *timed);
bool timed_fs_is_in_fsync(const struct timed_fs *timed); /* the overdue call is fs_sync; its failure will be ERR_IO */

/* For fs_open, fs_close, fs_read, fs_sync, fs_truncate, fs_allocate, fs_file_info, fs_info, fs_unlink, fs_rename and
 * fs_sync_directory only. fs_open and fs_allocate behave like their inline forms. FS_CREATE needs FS_TRUNCATE. */
struct fs *timed_fs_calls(struct timed_fs *timed);
/* Like io_write_now. If it becomes overdue, the bytes must stay unchanged until ended(). */
enum err timed_fs_write(struct timed_fs *timed, io_file file, const struct slice *pieces, int count, int64_t pos,
                        int64_t *written) MUST_CHECK;
/* Unlike fs_close, this has the time limit: XFS frees the blocks after the end of a written file when it is closed
 * (xfs_free_eofblocks). No call may be overdue. */
void timed_fs_close_written(struct timed_fs *timed, io_file file);

#endif
