/* net/handlers/data/fetch_transfer.h -- tells a slow link to a follower from a failed one.
 *
 * Between a large response and the follower's next fetch, a timer reads the connection's TCP counters. If they advance,
 * the response is still being delivered, which is recorded in core/partition/leader/slow_links.h. They stand still if
 * the link is cut, and also while the follower waits for its disk.
 *
 * Threads: the connection's shard. Memory: embedded in the connection's state, and zero-initialized. */
#ifndef RINGMAIN_NET_HANDLERS_DATA_FETCH_TRANSFER_H
#define RINGMAIN_NET_HANDLERS_DATA_FETCH_TRANSFER_H

#include "net/conn/request.h"

struct fetch_transfer {
    struct io_timer _timer;
    struct shard *_shard;
    const struct stream *_stream; /* NULL: no response is under way */
    int32_t _follower_id;
    int _sample_count, _moved_count; /* of this response; the second counts those that saw progress */
    int64_t _quick_bytes;            /* of other responses since the last sample */
    int64_t _bytes, _sent_ns;
    int64_t _sampled_ns; /* 0: not yet during this response */
    uint64_t _moved_bytes;
};

void fetch_transfer_begin(struct fetch_transfer *transfer, const struct request *request, int32_t follower_id,
                          uint64_t bytes);
void fetch_transfer_end(struct fetch_transfer *transfer); /* the next fetch has arrived */
void fetch_transfer_close(struct fetch_transfer *transfer, struct io *io);

#endif
