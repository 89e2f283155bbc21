/* net/http/status/drives.h -- samples the block device of each log directory (core/metrics/drive_load.h).
 *
 * The counters are in sysfs, so a drive that hangs does not block the read. A file system without a block device of its
 * own, such as btrfs, ZFS or tmpfs, gets no samples.
 *
 * Threads: control shard. Errors: a sample that cannot be read is left out.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_DRIVES_H
#define RINGMAIN_NET_HTTP_STATUS_DRIVES_H

#include "core/dirs/log_dirs.h"
#include "core/metrics/drive_load.h"

/* Both arrays are by log directory. Directories on one device get the same samples. */
void drives_sample(struct io *io, const struct log_dirs *dirs, const int64_t *appended_bytes, struct drive_load *loads);

#endif
