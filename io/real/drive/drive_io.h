/* io/real/drive/drive_io.h -- background reads and writeback, in pieces that the drive's queue admits.
 *
 * Core: any thread that may block. Errors: a negative errno. */
#ifndef RINGMAIN_IO_REAL_DRIVE_DRIVE_IO_H
#define RINGMAIN_IO_REAL_DRIVE_DRIVE_IO_H

#include <stdint.h>
#include <sys/types.h>

/* It is short only at the end of the file. It bypasses the queue for cached bytes, and on an idle drive. */
ssize_t drive_io_read(int file, void *buffer, size_t length, int64_t pos);
/* The same for a reader that will need so many bytes from pos on, and may have thousands of files. */
ssize_t drive_io_read_part(int file, void *buffer, size_t length, int64_t pos, size_t needed_bytes);
/* A limited read turns off the kernel's readahead for the descriptor. This turns it on again, and does not block. */
void drive_io_resume_readahead(int file);
int drive_io_writeback(int file, int64_t pos, int64_t length);
int drive_io_start_writeback(int file, int64_t pos, int64_t length); /* without the queue */

#endif
