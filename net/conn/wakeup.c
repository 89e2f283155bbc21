#include "net/conn/wakeup.h"

#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "net/conn/conn.h"

struct wakeup {
    struct conn *conn;
    struct io_timer timer;
    struct io_call call;
    bool is_querying;
    enum wakeup_need need; /* the control shard's response */
    size_t id_length;
    uint8_t id[]; /* librdkafka has one transactional id for each connection */
};

static void wakeup_schedule(struct wakeup *wakeup)
{
    struct io *io = wakeup->conn->server->io;
    enum err err = io_timer_start(io, &wakeup->timer, io_now_ns(io) + WAKEUP_WAIT_MS * NS_PER_MS);
    MAYBE(err != ERR_OK); /* see wakeup.h */
}

static void wakeup_query(struct io_call *call)
{
    struct wakeup *wakeup = CONTAINER_OF(call, struct wakeup, call);
    const struct conn_server *server = wakeup->conn->server;
    wakeup->need = server->find_wakeup_need(server->shard, slice_of(wakeup->id, wakeup->id_length));
    io_call_release(call);
}

static void wakeup_close(struct conn *conn)
{
    char peer[IO_ADDRESS_TEXT_SIZE];
    io_address_format(&conn->session.peer, peer);
    DIAG(conn->server->io, DIAG_INFO,
         "closing the connection of a transactional producer, so that it looks up its group coordinator again",
         "peer=%s port=%u", peer, (unsigned)conn->session.peer.port);
    conn_close(conn);
}

static void wakeup_query_done(struct io_call *call)
{
    struct wakeup *wakeup = CONTAINER_OF(call, struct wakeup, call);
    struct conn *conn = wakeup->conn;
    wakeup->is_querying = false;
    if (conn->closing) {
        conn_close(conn);
        return;
    }
    if (wakeup->need == WAKEUP_NONE || io_timer_running(&wakeup->timer) || conn->reading == CONN_MOVING)
        return;
    if (wakeup->need == WAKEUP_LATER || conn->request_count > 0) /* that may be the next AddOffsetsToTxn */
        wakeup_schedule(wakeup);
    else
        wakeup_close(conn);
}

static void wakeup_expired(struct io_timer *timer)
{
    struct wakeup *wakeup = CONTAINER_OF(timer, struct wakeup, timer);
    struct io *io = wakeup->conn->server->io;
    if (wakeup->is_querying) {
        wakeup_schedule(wakeup);
        return;
    }
    wakeup->is_querying = true;
    wakeup->call = (struct io_call){.run = wakeup_query, .back = wakeup_query_done};
    io_call_start(io, io_control_shard(io), &wakeup->call);
}

/* Version 0 begins with the transactional id, and the handler has decoded it. */
static struct wakeup *wakeup_new(struct conn *conn, struct slice body)
{
    size_t id_length = (size_t)get_i16(body.data);
    struct wakeup *wakeup = mem_alloc(io_mem(conn->server->io), sizeof *wakeup + id_length);
    if (wakeup == NULL)
        return NULL;
    *wakeup = (struct wakeup){.conn = conn, .timer.fire = wakeup_expired, .id_length = id_length};
    memcpy(wakeup->id, body.data + sizeof(int16_t), id_length);
    return wakeup;
}

/* Each of librdkafka's bindings has its own name, but all send version 0. Other clients that do, such as aiokafka, do
 * not name their software. */
static bool wakeup_is_from_librdkafka(const struct conn *conn, const struct request *request)
{
    return request->header.version == 0 && conn->client.software.name[0] != '\0';
}

void wakeup_start(struct conn *conn, const struct request *request)
{
    if (request->_error != KAFKA_ERROR_NONE || !wakeup_is_from_librdkafka(conn, request))
        return;
    if (conn->wakeup == NULL)
        conn->wakeup = wakeup_new(conn, request->body);
    if (conn->wakeup != NULL)
        wakeup_schedule(conn->wakeup);
}

bool wakeup_is_querying(const struct conn *conn)
{
    return conn->wakeup != NULL && conn->wakeup->is_querying;
}

void wakeup_free(struct conn *conn)
{
    struct wakeup *wakeup = conn->wakeup;
    if (wakeup == NULL)
        return;
    io_timer_stop(conn->server->io, &wakeup->timer);
    mem_free(io_mem(conn->server->io), wakeup, sizeof *wakeup + wakeup->id_length);
}
