#include "net/conn/conn_move.h"

#include "io/base/duration.h"
#include "io/stream/stream_move.h"
#include "net/conn/authentication.h"
#include "net/conn/conn.h"

/* ---- on the new shard, which only reads the old connection ---- */

static void conn_move_copy(struct conn *conn, const struct conn *old)
{
    conn->session = old->session;
    conn->peer_class = old->peer_class;
    conn->unsent.is_exempt = old->unsent.is_exempt;
    conn->move.not_before_ns = old->move.not_before_ns;
    /* No client id has this length, so the next request finds its entry in this shard's table. */
    conn->client = (struct conn_client){.id_length = UINT32_MAX, .is_counted = true, .software = old->client.software};
    conn->client.may_overtake = old->client.may_overtake;
}

static bool conn_move_adopt(struct conn_server *server, const struct conn *old)
{
    struct conn *conn = server->_stopping ? NULL : conn_new(server);
    if (conn == NULL)
        return false;
    conn_move_copy(conn, old);
    conn->visitor = conn_visitor_copy(server, old->visitor);
    bool has_memory = conn->visitor != NULL && authentication_copy(conn, old);
    enum err err = has_memory ? stream_adopt(&conn->stream, server->io, &old->stream) : ERR_NO_MEMORY;
    if (err == ERR_NO_MEMORY) {
        if (conn->visitor != NULL)
            conn_visitor_free(conn->visitor);
        authentication_close(conn);
        MEM_DELETE(io_mem(server->io), conn);
        return false;
    }
    conn_server_add(server, conn);
    if (err == ERR_OK)
        conn_read_on(conn);
    else
        conn_close(conn);
    return true;
}

static void conn_move_arrive(struct io_call *call)
{
    struct conn *old = CONTAINER_OF(call, struct conn, move.call);
    struct conn_server *server = old->move.to;
    conn_balance_arrived(&server->_gate->balance, server->io);
    old->move.is_adopted = conn_move_adopt(server, old);
    if (!old->move.is_adopted)
        conn_balance_release(&server->_gate->balance, server->io);
    io_call_release(call);
}

/* ---- on the old shard ---- */

static void conn_move_done(struct io_call *call)
{
    struct conn *conn = CONTAINER_OF(call, struct conn, move.call);
    conn->reading = CONN_PAUSED;
    conn_server_add(conn->server, conn);
    if (conn->move.is_adopted) {
        stream_forget(&conn->stream);
        conn->session.principal = PRINCIPAL_ANONYMOUS; /* a certificate's name has moved with the stream */
        conn->closing = true;                          /* without a shutdown of the socket */
    }
    conn_close(conn);
}

bool conn_move_start(struct conn *conn)
{
    struct conn_server *server = conn->server;
    ASSERT(conn->reading == CONN_PAUSED && conn->request_count == 0);
    conn->move.is_due = false;
    if (conn->head_length > 0 || conn->stash_size > 0 || conn_is_muted(conn) || !stream_release(&conn->stream))
        return false;
    conn->move.to = conn_balance_assign_to(&server->_gate->balance, server->io, conn->move.shard);
    if (conn->move.to == NULL)
        return false;
    /* Nothing can close it while it is not listed. Its visitor keeps the server from stopping. */
    conn->reading = CONN_MOVING;
    list_remove(&conn->link);
    conn_server_remove(server, conn);
    io_hook_stop(&conn->answer_hook);
    conn->move.call = (struct io_call){.run = conn_move_arrive, .back = conn_move_done};
    io_call_start(server->io, conn->move.shard, &conn->move.call);
    return true;
}

bool conn_move_after(const struct request *request, int shard)
{
    struct conn *conn = request->_conn;
    int64_t now_ns = io_now_ns(request->io);
    ASSERT(shard != io_shard(request->io));
    if (shard == CONN_MOVE_TO_EMPTIEST)
        shard = conn_balance_emptiest_other(&conn->server->_gate->balance, request->io);
    if (shard < 0 || now_ns < conn->move.not_before_ns || !conn_visitor_may_move(conn->visitor))
        return false;
    /* A large receive cannot be stopped, and the record of a producer's refused batches would stay behind. */
    if (conn->reading != CONN_SMALL || conn->request_count > 1 || conn->has_produced)
        return false;
    conn->move.is_due = true;
    conn->move.shard = shard;
    conn->move.not_before_ns = now_ns + CONN_MOVE_INTERVAL_MS * NS_PER_MS;
    conn_stop_reading(conn);
    return true;
}
