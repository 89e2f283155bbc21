/* core/partition/write_copy.h -- a copy of the appends that a thread writes.
 *
 * A write to a hung drive cannot be canceled. If it read from the Produce requests, these could get no response, and
 * neither could later requests on their connections, whichever drive they are for. So the thread writes from a copy,
 * whose appends take the place of the requests' when the write times out.
 *
 * Core:   the owning shard.
 * Memory: one allocation for the appends and their batches.
 */
#ifndef RINGMAIN_CORE_PARTITION_WRITE_COPY_H
#define RINGMAIN_CORE_PARTITION_WRITE_COPY_H

#include "core/partition/partition.h"

struct write_copy {
    struct partition_append *appends; /* nobody waits for these */
    size_t size;
    int count; /* 0: there is no copy */
};

/* Points `pieces` to the copy. Without memory it changes nothing, and the requests wait for the write. */
void write_copy_init(struct write_copy *copy, struct mem *mem, struct partition_append *const *appends,
                     struct log_piece *pieces, int count);
void write_copy_fini(struct write_copy *copy, struct mem *mem);

#endif
