/* net/http1/http1_server.h -- an HTTP/1.1 server on the event loop that can respond while it still receives.
 *
 *   on_request -> [http1_read_body -> on_body] -> http1_write_response, or http1_begin_* and http1_write -> http1_end
 *
 * The handler owns an exchange from on_request until it calls http1_end, also if the connection is lost before: what it
 * writes is then discarded. A connection has one exchange at a time, so pipelined requests are answered in order.
 * Every wait for the client has a deadline, and bodies and unsent responses are bounded by their handlers.
 * An iteration of the loop begins at most HTTP1_BATCH_MAX requests; the others follow in the order of their arrival.
 *
 * Thread: the one that runs the io. Memory: an exchange and its arena are freed by http1_end.
 */
#ifndef RINGMAIN_NET_HTTP1_HTTP1_SERVER_H
#define RINGMAIN_NET_HTTP1_HTTP1_SERVER_H

#include "io/stream/stream.h"
#include "net/http1/http1.h"

enum { HTTP1_HEAD_MAX_BYTES = 32 * 1024, HTTP1_BATCH_MAX = 64 };

struct http1_connection;

struct http1_exchange {
    struct http1_server *server;
    struct io_address peer;
    struct http1_head head;
    struct http1_problem problem; /* of the head in on_request, of the body in on_body */
    struct arena arena;
    struct slice body; /* what has arrived and is not consumed; it moves between the calls of on_body */
    bool is_body_complete;
    bool is_lost;          /* nothing reaches the client any more */
    bool has_closed_early; /* in on_drain: the client had closed its side before the last bytes were sent */
    /* The handler's. All are optional. */
    void *context;
    bool is_essential;                                 /* a small body is accepted beyond memory_bytes too */
    const char *extra_headers;                         /* whole lines, for the response */
    void (*on_drain)(struct http1_exchange *exchange); /* all that was written has been sent */

    void (*_on_interrupt)(struct http1_exchange *exchange);
    struct http1_connection *_connection;
    void (*_on_body)(struct http1_exchange *exchange);
    bool _streams_body, _is_chunked_response;
    struct http1_chunks _chunks;
    uint8_t *_buffer;
    size_t _capacity, _body_max_bytes;
    int64_t _received_bytes;
};

struct http1_limits {
    int connections;
    const char *too_many_connections; /* requests on further ones have this problem; NULL: they wait in the backlog, */
                                      /* and the last eighth of the connections is not kept alive */
    size_t memory_bytes;              /* a body does not grow while the shard uses more than this, */
    const char *no_memory;            /* but has this problem */
    /* A connection has HTTP1_HEAD_MAX_BYTES for its input only while a small buffer is not enough. Beyond this total,
     * long heads wait. Beyond half of it, bodies arrive in small pieces. */
    size_t large_input_bytes;
    int idle_seconds, stream_idle_seconds; /* between two requests, and between two pieces of a streamed body */
    int exchanges;                         /* further requests wait; 0: one for each connection */
    /* While all connections or exchanges are in use, none waits longer for its client, and a new connection replaces an
     * old one that has no request. 0: neither happens. */
    int full_wait_seconds;
};

struct http1_server {
    /* Set before http1_server_start: */
    void (*on_request)(struct http1_exchange *exchange);
    void (*on_stopped)(struct http1_server *server);
    void (*on_tls_failure)(struct http1_server *server, const struct io_address *peer, const char *why); /* optional */
    struct tls_context *tls;     /* NULL: plain HTTP. It may be set until the loop runs. */
    bool admits_any_certificate; /* the handler refuses what needs a login; see http1_peer_name */
    enum http1_syntax syntax;
    size_t handler_bytes; /* what the handler usually takes from the arena, whose first block then holds that too */
    struct http1_limits limits;

    struct io_listener listener; /* has the port */
    bool is_stopping;
    struct io *_io;
    struct list _connections;
    int _connection_count, _lost_count; /* the second of exchanges that have outlived their connection */
    int _exchange_count;
    bool _is_listening;
    size_t _large_input_bytes;
    struct list _long_heads; /* connections that wait for a large buffer */
    int _batch_count;
    struct list _deferred; /* connections whose request waits for the next batch, or for an exchange to end */
    struct io_hook _batch_end;
    struct io_timer _sweep; /* runs while there are connections */
    struct stream_tls_queue _handshakes;
    int64_t _date_second;
    char _date[48];
};

/* The server chooses the backlog. It may be started again after a failure. */
enum err http1_server_start(struct http1_server *server, struct io *io, const struct io_address *address,
                            struct io_listen_options options) MUST_CHECK;
/* Accepts no more requests, and interrupts the running ones. on_stopped follows when all connections have closed. */
void http1_server_stop(struct http1_server *server);
void http1_server_abort(struct http1_server *server); /* the same, but it waits for no handler and no client */

/* As stream_peer_name, in on_request. The name is valid during that call. With admits_any_certificate, it follows the
 * present trust store and time. */
enum stream_peer http1_peer_name(const struct http1_exchange *exchange, struct slice *name);

/* on_body is called once, with the whole body or a problem. It may run inside this call. */
void http1_read_body(struct http1_exchange *exchange, size_t max_bytes,
                     void (*on_body)(struct http1_exchange *exchange));
/* on_body is called whenever bytes have been added, up to max_bytes, until the body is complete or has a problem. */
void http1_stream_body(struct http1_exchange *exchange, size_t max_bytes,
                       void (*on_body)(struct http1_exchange *exchange));
void http1_consume(struct http1_exchange *exchange, size_t bytes); /* from the front of exchange->body */

/* Called when the connection is lost, the client has closed its side, or the server is stopping; possibly for each of
 * these, and also if the last two have happened before. Never inside this call. */
void http1_on_interrupt(struct http1_exchange *exchange, void (*on_interrupt)(struct http1_exchange *exchange));
/* Makes that call due as if the server were stopping. The connection closes after this exchange. */
void http1_interrupt(struct http1_exchange *exchange);

/* content_type NULL: the response has no body. None of these calls back. */
void http1_write_response(struct http1_exchange *exchange, int status, const char *content_type, struct slice body);
void http1_begin_response(struct http1_exchange *exchange, int status, const char *content_type, size_t body_bytes);
void http1_begin_stream(struct http1_exchange *exchange, const char *content_type); /* with status 200 */
void http1_write(struct http1_exchange *exchange, struct slice bytes);
/* The client has closed its side. It may still read, but usually it has given up. */
bool http1_has_hung_up(const struct http1_exchange *exchange);
size_t http1_unsent_bytes(const struct http1_exchange *exchange);
void http1_end(struct http1_exchange *exchange);

#endif
