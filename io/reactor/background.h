/* io/reactor/background.h -- file I/O that yields to the writes for which producers wait.
 *
 * Each drive limits the background bytes in its queue (docs/decisions/background-io.md). The calls below, io_read and
 * the cold reads of io_send count as background. io_write_durable counts as foreground.
 *
 * The limit changes only when a call completes, never its result. The simulated machine has no limit. */
#ifndef RINGMAIN_IO_REACTOR_BACKGROUND_H
#define RINGMAIN_IO_REACTOR_BACKGROUND_H

#include "io/reactor/fs.h"

/* Only in a job. It is short only at the end of the file. */
enum err fs_background_read(struct fs *fs, io_file file, void *buffer, size_t length, int64_t pos,
                            size_t *got) MUST_CHECK;

/* A hint before each write whose pages will get background writeback. It does not block. */
void fs_background_will_write(struct fs *fs, io_file file);

/* Both send the dirty pages of the range to the drive, so that the next fsync adds little to its queue. They make
 * nothing durable. An error must be treated like a failed fsync, because the next fsync no longer reports it. */
enum err fs_background_writeback(struct fs *fs, io_file file, int64_t pos, int64_t length) MUST_CHECK;
void io_background_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length);

/* A producer has waited for an fsync of so many bytes of this file. With two zeros: one may soon wait for its drive. */
void io_note_foreground(struct io *io, io_file file, int64_t bytes, int64_t taken_ns);
/* Only in a job: whether the directory's drive limits background I/O now. */
bool fs_has_foreground(struct fs *fs, const char *directory);

#endif
