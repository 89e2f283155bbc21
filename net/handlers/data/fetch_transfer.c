#include "net/handlers/data/fetch_transfer.h"

#include "io/base/duration.h"
#include "io/stream/stream.h"
#include "net/broker/shard.h"
#include "net/conn/conn_watch.h"

enum {
    TRANSFER_MIN_BYTES = 8 << 10, /* less fits into TCP's initial congestion window */
    TRANSFER_LARGE_BYTES = 512 << 10,
    TRANSFER_SAMPLES = 32, /* in ringmain.replica.stall.time.max.ms */
};

static void fetch_transfer_schedule(struct fetch_transfer *transfer)
{
    struct shard *shard = transfer->_shard;
    int64_t interval_ns = shard->image->config->ringmain_replica_stall_time_max_ms * NS_PER_MS / TRANSFER_SAMPLES;
    enum err err = io_timer_start(shard->io, &transfer->_timer, io_now_ns(shard->io) + interval_ns);
    MAYBE(err != ERR_OK); /* the next response starts it */
}

static void fetch_transfer_sample(struct io_timer *timer)
{
    struct fetch_transfer *transfer = CONTAINER_OF(timer, struct fetch_transfer, _timer);
    if (transfer->_quick_bytes > 0)
        slow_links_note_quick(&transfer->_shard->broker->limits.slow_links, transfer->_follower_id,
                              transfer->_quick_bytes, io_now_ns(transfer->_shard->io));
    transfer->_quick_bytes = 0;
    if (transfer->_stream == NULL)
        return;
    transfer->_sample_count++;
    uint64_t moved_bytes = stream_moved_bytes(transfer->_stream);
    if (transfer->_sampled_ns > 0 && moved_bytes > transfer->_moved_bytes) {
        transfer->_moved_count++;
        slow_links_note(&transfer->_shard->broker->limits.slow_links, transfer->_follower_id, transfer->_sampled_ns);
    }
    transfer->_moved_bytes = moved_bytes;
    transfer->_sampled_ns = io_now_ns(transfer->_shard->io);
    fetch_transfer_schedule(transfer);
}

/* The timer is not moved for each response. It ends by itself when it finds none under way. */
void fetch_transfer_begin(struct fetch_transfer *transfer, const struct request *request, int32_t follower_id,
                          uint64_t bytes)
{
    if (bytes < TRANSFER_MIN_BYTES || request->shard->image->config->ringmain_replica_stall_time_max_ms == 0)
        return;
    transfer->_timer.fire = fetch_transfer_sample;
    transfer->_shard = request->shard;
    transfer->_stream = request_stream(request);
    transfer->_follower_id = follower_id;
    transfer->_bytes = (int64_t)bytes;
    transfer->_sent_ns = io_recent_ns(request->io);
    transfer->_sampled_ns = 0;
    if (!io_timer_running(&transfer->_timer))
        fetch_transfer_schedule(transfer);
}

void fetch_transfer_end(struct fetch_transfer *transfer)
{
    /* A long round trip, a retransmission or a pause also delays a response, but it then moves in few samples. */
    int least_count = transfer->_bytes >= TRANSFER_LARGE_BYTES ? 1 : 2;
    if (UNLIKELY(transfer->_moved_count >= MAX(least_count, transfer->_sample_count / 6)))
        slow_links_note_delivery(&transfer->_shard->broker->limits.slow_links, transfer->_follower_id, transfer->_bytes,
                                 transfer->_sent_ns, io_now_ns(transfer->_shard->io));
    else if (transfer->_stream != NULL)
        transfer->_quick_bytes += transfer->_bytes;
    transfer->_sample_count = transfer->_moved_count = 0;
    transfer->_stream = NULL;
}

void fetch_transfer_close(struct fetch_transfer *transfer, struct io *io)
{
    io_timer_stop(io, &transfer->_timer);
}
