/* net/http/port.h -- an HTTP or HTTPS port on the control shard, served by libmicrohttpd. Its owner has the routes.
 *
 *   http_port_open ---------------------> http_port_attach -----------------> http_port_close
 *     a thread of libmicrohttpd responds,   the control shard's loop takes
 *     while the start blocks in recovery    over the listening socket
 *
 * On the loop, libmicrohttpd owns its sockets and no thread: the ring watches its epoll descriptor (io_watch), and an
 * iteration lets it do what does not wait. A request that waits for its response is suspended. An iteration starts or
 * resumes at most HTTP_BATCH_MAX requests (docs/decisions/metrics.md). Not for the simulated machine.
 *
 * Threads: http_port_open before the loops run, http_port_close after they have ended; the rest on the control shard.
 * Memory: io_mem of the control shard, and HTTP_CONNECTION_BYTES of libmicrohttpd's own for each connection.
 */
#ifndef RINGMAIN_NET_HTTP_PORT_H
#define RINGMAIN_NET_HTTP_PORT_H

#include "net/http/http_login.h"

enum { HTTP_CONNECTION_BYTES = 32 * 1024, HTTP_IDLE_SECONDS = 30, HTTP_BATCH_MAX = 64 };

struct http_port;

/* One request, from its first line to its response. The owner of the port embeds it in a zeroed struct of its own. */
struct http_exchange {
    struct http_port *port;
    struct MHD_Connection *connection;
    const char *method, *path; /* the path is decoded, and has no query */
    struct viewer viewer;      /* after http_exchange_log_in */
    struct http_login *login;  /* NULL: the port has none */
    struct list _link;         /* in a list of the port while it is suspended */
    bool _is_started, _has_head;
};

/* `head` and `respond` may suspend the request, and are then called again after it has been resumed. */
struct http_handler {
    /* On the early thread, which may read only the configuration and must not use the shard's memory. */
    enum MHD_Result (*respond_early)(const struct http_port *port, struct MHD_Connection *connection, const char *path);
    /* target: as it was sent; valid during the call. NULL: no memory, and the connection is closed. */
    struct http_exchange *(*open)(struct http_port *port, const char *target);
    enum MHD_Result (*head)(struct http_exchange *exchange);                     /* may be NULL */
    enum MHD_Result (*body)(struct http_exchange *exchange, struct slice piece); /* NULL: a body is ignored */
    enum MHD_Result (*respond)(struct http_exchange *exchange);
    void (*abandon)(struct http_exchange *exchange); /* before `close`, if it was suspended when the loops ended */
    void (*close)(struct http_exchange *exchange);
};

struct http_port {
    /* Set by the owner: */
    struct io *io;
    const struct broker_config *config;
    const struct http_handler *handler;
    struct io_address address; /* a port of 0 is replaced when it is bound */
    int listener;              /* whose TLS and logins apply; -1: none */
    unsigned connections_max;

    struct shard *shard; /* from http_port_attach */
    struct MHD_Daemon *_early_daemon, *_daemon;
    struct tls_context *_early_tls; /* the node has not loaded its own yet */
    struct io_op _watch;
    struct io_timer _timer;
    bool _is_watching;
    int _batch_count, _request_count;
    struct list _waiting, _ready; /* suspended requests: for their response, and for the next batch */
};

/* ERR_BUSY: the address cannot be bound. http_port_attach tries again, and may itself be repeated. */
enum err http_port_open(struct http_port *port, const struct config_settings *settings) MUST_CHECK;
enum err http_port_attach(struct http_port *port, struct shard *control) MUST_CHECK;
bool http_port_is_on_all_addresses(const struct http_port *port);
bool http_port_uses_tls(const struct http_port *port);
void http_port_close(struct http_port *port);

const char *http_exchange_header(const struct http_exchange *exchange, const char *name); /* NULL: it is missing */
/* HTTP_LOGIN_PENDING: the request has been suspended, and is resumed when the next call has the result. */
enum http_login_state http_exchange_log_in(struct http_exchange *exchange);
void http_exchange_suspend(struct http_exchange *exchange);
void http_exchange_resume(struct http_exchange *exchange); /* the handler is called later, never inside this call */

#endif
