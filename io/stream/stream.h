/* io/stream/stream.h -- the byte stream of one connection: what client connections (net/conn) and connections to other
 * nodes (core/peer) read from and write to. Neither of them touches a socket.
 *
 * A stream is a connected socket and the security protocol of its listener. This build has PLAINTEXT only, for which
 * each call is the call of io/reactor/io.h with the same name and rules: sends carry file ranges without a copy, and
 * receives go straight into the caller's frame. Encryption belongs behind these calls and into stream_supports.
 *
 * Core: the shard that owns the io. Memory: none of its own; operations are embedded by the caller.
 */
#ifndef RINGMAIN_IO_STREAM_STREAM_H
#define RINGMAIN_IO_STREAM_STREAM_H

#include "io/reactor/io.h"

/* The ids of Kafka's SecurityProtocol, as in broker registrations. */
enum stream_security { STREAM_PLAINTEXT, STREAM_SSL, STREAM_SASL_PLAINTEXT, STREAM_SASL_SSL };

struct stream {
    struct io *_io; /* NULL: not open. Zero-initialise */
    io_socket _socket;
    int64_t _unacknowledged_ns; /* since when stream_is_stalled has seen no acknowledgment; 0: it has seen one */
};

bool stream_supports(enum stream_security security);
/* Takes over a connected socket. The security protocol must be supported. */
void stream_open(struct stream *stream, struct io *io, io_socket socket, enum stream_security security);
/* Only when no operation is in flight. Harmless when it is not open. */
void stream_close(struct stream *stream);
/* Both directions end now; operations in flight complete with an error. */
void stream_shutdown(struct stream *stream);
/* When the stream is closed or the process ends, bytes that the peer has not received are discarded. */
void stream_discard_on_close(struct stream *stream);
/* The peer has closed or reset the connection, even if bytes before that have not been read yet. A system call. */
bool stream_peer_has_closed(const struct stream *stream);

/* A stream is stalled when the network has delivered nothing of what it sent for a second and two round trips. TCP
 * would go on retransmitting with exponential backoff, so after an outage of n seconds the connection could stay silent
 * for n more; a new one works at once. A peer that is slow, paused or not reading does not stall a stream.
 * Call stream_watch once, then stream_is_stalled a few times a second while a response is overdue. */
void stream_watch(struct stream *stream);
bool stream_is_stalled(struct stream *stream);
int64_t stream_round_trip_ms(const struct stream *stream); /* the kernel's estimate, on the high side */

static inline bool stream_is_open(const struct stream *stream)
{
    return stream->_io != NULL;
}

static inline void stream_receive_start(struct stream *stream, struct io_receiver *receiver)
{
    io_receive_start(stream->_io, receiver, stream->_socket);
}

static inline void stream_receive_stop(struct stream *stream, struct io_receiver *receiver)
{
    io_receive_stop(stream->_io, receiver);
}

static inline void stream_receive_into(struct stream *stream, struct io_op *op, void *buffer, size_t length)
{
    io_receive_into(stream->_io, op, stream->_socket, buffer, length);
}

static inline void stream_send(struct stream *stream, struct io_send *send)
{
    io_send(stream->_io, send, stream->_socket);
}

#endif
