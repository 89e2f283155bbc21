/* io/real/loop/page_cache.h -- whether the event loop can read a range of a file without waiting for the drive.
 *
 * splice and sendfile have no RWF_NOWAIT, and no single system call tells whether they would wait:
 *
 *     cachestat    finds missing pages and starts no I/O, but counts a page that is still being read. Linux 6.5.
 *     RWF_NOWAIT   fails on such a page, and while XFS's inode lock is taken. It copies, and it starts readahead, which
 *                  can wait for the extent map or for room in the drive's queue.
 *     mincore      is exact, but needs a mapping, which costs five times as much and takes a lock of the whole process.
 *
 * So a range normally gets cachestat, and a read of its last byte. Pages are being read, or marked to trigger
 * readahead, where a reader has just missed the cache. Such places are remembered, and get mincore as well.
 *
 * Those calls would add a tenth to the cost of a short range. When several follow each other quickly, up to 1 MiB is
 * checked at once, and the result is trusted for 10 ms.
 *
 * Any shard may call. The misses are shared by the process, like its descriptors. They are hints: a wrong one only
 * costs the exact check. docs/decisions/event-loop-waits.md has the limits. */
#ifndef RINGMAIN_IO_REAL_LOOP_PAGE_CACHE_H
#define RINGMAIN_IO_REAL_LOOP_PAGE_CACHE_H

#include "io/real/loop/loop.h"

/* For 1 to LOOP_SENDFILE_MAX bytes. False: another thread has to read them. */
bool page_cache_can_splice(struct loop *loop, const struct io_piece *piece, int64_t pos, size_t length);
/* As loop_read_now. Of a reader's consecutive misses, only the first starts a read from the event loop. */
enum err page_cache_read(struct io *io, io_file file, void *buffer, size_t length, int64_t pos, size_t *got);

#endif
