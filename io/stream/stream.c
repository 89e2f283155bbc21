#include "io/stream/stream.h"

#include "io/reactor/socket_health.h"
#include "io/stream/tls_stream.h"
#include "io/base/duration.h"

enum { STREAM_STALL_MS = 1000 };

void stream_open(struct stream *stream, struct io *io, io_socket socket)
{
    ASSERT(!stream_is_open(stream) && socket >= 0);
    *stream = (struct stream){._io = io, ._socket = socket};
}

void stream_close(struct stream *stream)
{
    if (stream->_tls != NULL)
        tls_stream_free(stream->_tls);
    if (stream_is_open(stream))
        io_close_socket(stream->_io, stream->_socket);
    *stream = (struct stream){._io = NULL};
}

void stream_shutdown(struct stream *stream)
{
    if (stream->_tls != NULL)
        tls_stream_shutdown(stream->_tls);
    else
        io_shutdown(stream->_io, stream->_socket);
}

void stream_discard_on_close(struct stream *stream)
{
    io_no_linger(stream->_io, stream->_socket);
}

bool stream_peer_has_closed(const struct stream *stream)
{
    return io_socket_peer_has_closed(stream->_io, stream->_socket);
}

void stream_watch(struct stream *stream)
{
    io_socket_keep_alive(stream->_io, stream->_socket);
}

/* TCP_USER_TIMEOUT is not used for this: it also ends a connection whose peer keeps its window closed. */
bool stream_is_stalled(struct stream *stream)
{
    struct io_socket_health health = io_socket_health(stream->_io, stream->_socket);
    int64_t now_ns = io_now_ns(stream->_io);
    if (!health.is_unacknowledged) {
        stream->_unacknowledged_ns = 0;
        return false;
    }
    if (stream->_unacknowledged_ns == 0 || now_ns - health.last_ack_ms * NS_PER_MS > stream->_unacknowledged_ns)
        stream->_unacknowledged_ns = now_ns;
    return now_ns - stream->_unacknowledged_ns >= (STREAM_STALL_MS + 2 * health.round_trip_ms) * NS_PER_MS;
}
