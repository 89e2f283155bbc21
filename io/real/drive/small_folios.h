/* io/real/drive/small_folios.h -- splits the buffered writes to files that get background writeback.
 *
 * The page cache chooses the size of a folio by that of the write, up to 2 MiB, and writes back only whole folios. One
 * of them can be larger than the drive's whole window.
 *
 * Core: any thread. A request is a hint for one second, and may also affect another descriptor. */
#ifndef RINGMAIN_IO_REAL_DRIVE_SMALL_FOLIOS_H
#define RINGMAIN_IO_REAL_DRIVE_SMALL_FOLIOS_H

#include <stddef.h>
#include <stdint.h>

void small_folios_request(int file);
/* The most that one write at this position should take; SIZE_MAX without a request. */
size_t small_folios_write_bytes(int file, int64_t pos);

#endif
