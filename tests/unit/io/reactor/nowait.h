/* tmpfs and overlayfs, on which a container has its files, lack RWF_NOWAIT. io_read_now never succeeds there. */
#ifndef RINGMAIN_TESTS_UNIT_IO_REACTOR_NOWAIT_H
#define RINGMAIN_TESTS_UNIT_IO_REACTOR_NOWAIT_H

#include "io/reactor/io.h"

#include <errno.h>
#include <sys/uio.h>

static inline bool nowait_is_supported(io_file file)
{
    uint8_t byte;
    return preadv2(file, &(struct iovec){&byte, 1}, 1, 0, RWF_NOWAIT) >= 0 || errno != EOPNOTSUPP;
}

#endif
