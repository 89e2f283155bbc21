#include "net/conn/wakeup.h"

#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "net/conn/conn.h"

void wakeup_note_brokers(struct wakeup_brokers *brokers, const struct image *image, int64_t now_ns)
{
    uint64_t hash = 0;
    for (int32_t i = 0; i < image->broker_count; i++)
        if (!image->brokers[i].fenced)
            hash = hash_bytes(&image->brokers[i].epoch, sizeof image->brokers[i].epoch, hash);
    if (hash != brokers->_live_hash && image->broker_count > 1)
        brokers->_opened_before_ns = now_ns + WAKEUP_RECONNECT_MS * NS_PER_MS;
    brokers->_live_hash = hash;
}

static void wakeup_schedule(struct conn *conn)
{
    struct io *io = conn->server->io;
    enum err err = io_timer_start(io, &conn->wakeup._timer, io_now_ns(io) + WAKEUP_IDLE_MS * NS_PER_MS);
    MAYBE(err != ERR_OK); /* the client then waits for connections.max.idle.ms */
}

static void wakeup_expired(struct io_timer *timer)
{
    struct conn *conn = CONTAINER_OF(timer, struct conn, wakeup._timer);
    if (!conn->wakeup.has_added_offsets || conn->request_count > 0 || conn->closing)
        return;
    if (conn->session.connected_ns >= conn->server->wakeup._opened_before_ns) {
        wakeup_schedule(conn); /* a failed broker may not be fenced yet */
        return;
    }
    char peer[IO_ADDRESS_TEXT_SIZE];
    io_address_format(&conn->session.peer, peer);
    DIAG(conn->server->io, DIAG_INFO,
         "closing the idle connection of a transactional producer, so that it looks up its group coordinator again",
         "peer=%s port=%u", peer, (unsigned)conn->session.peer.port);
    conn_close(conn);
}

/* Each of librdkafka's bindings has its own name, but all send version 0. Other clients that do, such as aiokafka, do
 * not name their software. */
static bool wakeup_is_from_librdkafka(const struct conn *conn, const struct request *request)
{
    return request->header.version == 0 && conn->client.software.name[0] != '\0';
}

void wakeup_start(struct conn *conn, const struct request *request)
{
    if (!wakeup_is_from_librdkafka(conn, request))
        return;
    conn->wakeup._timer.fire = wakeup_expired;
    wakeup_schedule(conn);
}

void wakeup_stop(struct conn *conn)
{
    io_timer_stop(conn->server->io, &conn->wakeup._timer);
}
