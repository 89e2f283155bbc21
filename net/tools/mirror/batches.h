/* net/tools/mirror/batches.h -- iterates over one partition's batches in a read_committed Fetch response.
 *
 * Invariants: the current batch is whole, has the right CRC, and begins after the previous one. No CRC covers the base
 * offset, so a batch that follows a gap must also end before the next batch and the high watermark.
 * Pure. Memory: views of the response, whose list of aborted transactions is reordered.
 */
#ifndef RINGMAIN_NET_TOOLS_MIRROR_BATCHES_H
#define RINGMAIN_NET_TOOLS_MIRROR_BATCHES_H

#include "net/client/consume/fetched.h"

enum { MIRROR_DECOMPRESSED_MAX_BYTES = 128 << 20 };

struct mirror_batches {
    enum err err; /* ERR_OK: there is a current batch. ERR_NOT_FOUND: the end. ERR_CORRUPT: the one at end_offset is. */
    struct batch_header header;
    struct slice bytes;
    int64_t end_offset;   /* after the current or the last batch; the fetch offset if there was none */
    int32_t leader_epoch; /* of that batch, or -1 */
    bool is_hidden;       /* it is a control batch, or was aborted */
    bool was_compacted;   /* some offset up to here has no record */
    struct slice _rest;
    int64_t _high_watermark;
    struct aborted_filter _aborted;
};

/* The first batch becomes the current one. It may begin below fetch_offset. */
void mirror_batches_begin(struct mirror_batches *batches, struct fetch_response_partition_data *data,
                          int64_t fetch_offset);
void mirror_batches_next(struct mirror_batches *batches);
/* Lets fetched_next return the current batch's records from offset to before end_offset. fetched_fini must follow. */
void mirror_batches_open(const struct mirror_batches *batches, struct mem *mem, int64_t offset, int64_t end_offset,
                         struct fetched *records);

static inline bool mirror_batches_has_records(const struct mirror_batches *batches)
{
    return !batches->is_hidden && batches->header.record_count > 0;
}

#endif
