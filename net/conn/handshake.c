/* The TLS handshake with which a connection on an SSL or SASL_SSL listener begins. */
#include "net/conn/conn.h"

#include "io/base/hash.h"
#include "io/reactor/diag.h"
#include "io/stream/tls_stores.h"

static void conn_handshake_done(struct io_op *op);

enum err conn_start_handshake(struct conn *conn)
{
    struct conn_server *server = conn->server;
    struct stream_tls_options options = {
        .context = server->tls[conn->session.listener], .queue = &server->_handshakes, .peer_class = conn->peer_class};
    conn->reading = CONN_HANDSHAKE;
    conn->bulk.done = conn_handshake_done;
    return stream_start_tls(&conn->stream, &conn->bulk, &options);
}

void conn_report_handshake(const struct conn *conn, const char *reason, struct slice subject)
{
    static const struct diag_site site = {.message = "a TLS handshake failed", .level = DIAG_WARN};
    const struct io_address *address = &conn->session.peer;
    struct diag_subject about = {.thing = (uint32_t)hash_bytes(address->bytes, 16, address->port)};
    char peer[IO_ADDRESS_TEXT_SIZE], text[STREAM_FAILURE_SIZE];
    metrics_add(conn->server->metrics, METRIC_TLS_FAILURES, 1);
    io_address_format(address, peer);
    tls_explain(text, sizeof text, "%s%.*s", reason, SLICE_ARG(subject));
    if (conn->server->hooks->login_failed != NULL)
        conn->server->hooks->login_failed(conn->server->shard,
                                          &(struct login_failure){&conn->session, "TLS", SLICE_NULL, text});
    diag_say_of(conn->server->io, &site, about, "peer=%s port=%u listener=%s reason=\"%s\"", peer,
                (unsigned)address->port, conn->server->config->listeners_parsed[conn->session.listener].name, text);
}

/* On SASL_SSL the principal comes from SASL alone. False: the certificate's subject has no principal. */
static bool conn_take_principal(struct conn *conn)
{
    struct slice name;
    enum stream_peer peer = stream_peer_name(&conn->stream, &name);
    if (conn->server->config->listeners_parsed[conn->session.listener].security != CONFIG_SSL)
        return true;
    if (peer == STREAM_PEER_NAMED)
        conn->session.principal.name = name;
    if (peer == STREAM_PEER_UNMAPPED)
        conn_report_handshake(conn, "no rule of ssl.principal.mapping.rules applies to ", name);
    return peer != STREAM_PEER_UNMAPPED;
}

static void conn_handshake_done(struct io_op *op)
{
    struct conn *conn = CONTAINER_OF(op, struct conn, bulk);
    conn->reading = CONN_PAUSED;
    conn->active_ns = io_now_ns(conn->server->io);
    if (op->err == ERR_TLS)
        conn_report_handshake(conn, stream_failure(&conn->stream), SLICE_LITERAL(""));
    else if (op->err == ERR_NO_MEMORY)
        conn_complain(conn, CONN_NO_MEMORY, "out of memory for the TLS handshake");
    if (op->err != ERR_OK || conn->closing || !conn_take_principal(conn) || !conn_server_admit_user(conn)) {
        conn_close(conn);
        return;
    }
    if (!conn->awaits_login)
        pending_remove(conn);
    metrics_add(conn->server->metrics, METRIC_TLS_HANDSHAKES, 1);
    metrics_add(conn->server->metrics, METRIC_TLS_RESUMPTIONS, stream_is_resumed(&conn->stream));
    metrics_add(conn->server->metrics, METRIC_TLS_KERNEL_SEND, stream_sends_by_kernel_tls(&conn->stream));
    conn_read_on(conn);
}
