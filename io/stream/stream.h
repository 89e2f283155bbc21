/* io/stream/stream.h -- the byte stream of one connection: what client connections (net/conn) and connections to other
 * nodes (core/peer) read from and write to. Neither of them touches a socket.
 *
 * A stream is a connected socket, with TLS on it after stream_start_tls. Each call has the rules of the call in
 * io/reactor/io.h with the same name, and without TLS it is that call: sends carry file ranges without a copy, and
 * receives go straight into the caller's frame. TLS adds two rules: a receiver must be stopped even after it has been
 * shown the end, and a receive may overwrite all of its buffer, not only the bytes that it reports.
 *
 * Core: the shard that owns the io. Memory: operations are embedded by the caller. TLS takes buffers from the shard
 * only while bytes are on their way: at most 20 KiB to receive and 256 KiB to send, 16 KiB in all during the handshake.
 * Errors: ERR_TLS if the peer was rejected, has rejected us, or has violated the protocol; see stream_failure.
 */
#ifndef RINGMAIN_IO_STREAM_STREAM_H
#define RINGMAIN_IO_STREAM_STREAM_H

#include "io/base/fair_queue.h"
#include "io/reactor/io.h"

/* The ids of Kafka's SecurityProtocol, as in broker registrations. */
enum stream_security { STREAM_PLAINTEXT, STREAM_SSL, STREAM_SASL_PLAINTEXT, STREAM_SASL_SSL };

enum { STREAM_FAILURE_SIZE = 256 };

struct tls_context; /* io/stream/tls_context.h */
struct tls_stream;

struct stream {
    struct io *_io; /* NULL: not open. Zero-initialise */
    io_socket _socket;
    struct tls_stream *_tls;    /* NULL: plaintext */
    int64_t _unacknowledged_ns; /* since when stream_is_stalled has seen no acknowledgment; 0: it has seen one */
};

static inline bool stream_uses_tls(enum stream_security security)
{
    return security == STREAM_SSL || security == STREAM_SASL_SSL;
}

/* Takes over a connected socket. */
void stream_open(struct stream *stream, struct io *io, io_socket socket);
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

/* ---- TLS ---- */

/* Lets the handshakes of a shard take turns, so that thousands of them cannot crowd out the other jobs. One whose
 * peer has closed while it waited ends with ERR_CLOSED before anything is signed. */
struct stream_tls_queue {
    struct fair_queue _waiting;
    bool _is_busy;
};
void stream_tls_queue_init(struct stream_tls_queue *queue);

struct stream_tls_options {
    struct tls_context *context;    /* its role decides which side this is */
    const char *host;               /* for a client: the name or address that it has connected to */
    struct stream_tls_queue *queue; /* may be NULL */
    uint8_t peer_class;             /* in that queue */
    bool admits_any_certificate;    /* for a server, which must then heed STREAM_PEER_REJECTED */
    bool has_idle_receives;         /* a stream_receive_into of up to 2 KiB takes only that much for ciphertext */
};
/* Runs the handshake; no other operation may start before op->done. It has no timeout; stream_shutdown ends it. */
enum err stream_start_tls(struct stream *stream, struct io_op *op, const struct stream_tls_options *options) MUST_CHECK;
const char *stream_failure(const struct stream *stream); /* the cause of ERR_TLS, fit for a log line; else empty */
int64_t stream_handshake_step_ns(const struct stream *stream); /* when its last step began; 0: none has */
bool stream_is_resumed(const struct stream *stream);
bool stream_sends_by_kernel_tls(const struct stream *stream); /* decided at the end of the handshake */

/* Whether the following sends over TLS encrypt one record at a time, which takes less memory and more system calls. */
void stream_limit_send_buffer(struct stream *stream, bool is_limited);

/* Who the client of a server is. The name stays valid until the stream is reviewed or closed. */
enum stream_peer {
    STREAM_PEER_ANONYMOUS, /* it has presented no certificate */
    STREAM_PEER_NAMED,     /* the name is the result of ssl.principal.mapping.rules */
    STREAM_PEER_UNMAPPED,  /* no rule applies; the name is the subject */
    STREAM_PEER_REJECTED,  /* only with admits_any_certificate; the name is the reason */
};
enum stream_peer stream_peer_name(const struct stream *stream, struct slice *name);
/* With admits_any_certificate. Judges the peer again if `context` has changed since the handshake, or if a certificate
 * has expired. False: that was necessary, or the peer is rejected; the client should connect again. */
bool stream_review_peer(struct stream *stream, struct tls_context *context);

/* For the functions below. */
void tls_receive_start(struct tls_stream *tls, struct io_receiver *receiver);
void tls_receive_stop(struct tls_stream *tls);
void tls_receive_into(struct tls_stream *tls, struct io_op *op, void *buffer, size_t length);
void tls_send(struct tls_stream *tls, struct io_send *user);
size_t tls_send_left_bytes(const struct tls_stream *tls);
size_t tls_send_buffer_bytes(const struct tls_stream *tls, size_t send_bytes);

/* ---- bytes ---- */

static inline bool stream_is_open(const struct stream *stream)
{
    return stream->_io != NULL;
}

static inline void stream_receive_start(struct stream *stream, struct io_receiver *receiver)
{
    if (stream->_tls != NULL)
        tls_receive_start(stream->_tls, receiver);
    else
        io_receive_start(stream->_io, receiver, stream->_socket);
}

static inline void stream_receive_stop(struct stream *stream, struct io_receiver *receiver)
{
    if (stream->_tls != NULL)
        tls_receive_stop(stream->_tls);
    else
        io_receive_stop(stream->_io, receiver);
}

static inline void stream_receive_into(struct stream *stream, struct io_op *op, void *buffer, size_t length)
{
    if (stream->_tls != NULL)
        tls_receive_into(stream->_tls, op, buffer, length);
    else
        io_receive_into(stream->_io, op, stream->_socket, buffer, length);
}

static inline void stream_send(struct stream *stream, struct io_send *send)
{
    if (stream->_tls != NULL)
        tls_send(stream->_tls, send);
    else
        io_send(stream->_io, send, stream->_socket);
}

/* For the send in flight: a number that stays the same only while the socket takes nothing. */
static inline size_t stream_send_left_bytes(const struct stream *stream, const struct io_send *send)
{
    return stream->_tls != NULL ? tls_send_left_bytes(stream->_tls) : io_send_left_bytes(send);
}

/* The memory that a send of this size holds until the peer has read it. */
static inline size_t stream_send_buffer_bytes(const struct stream *stream, size_t send_bytes)
{
    return stream->_tls != NULL ? tls_send_buffer_bytes(stream->_tls, send_bytes) : 0;
}

#endif
