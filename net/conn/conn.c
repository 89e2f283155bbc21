#include "net/conn/conn.h"

#include "core/config/listener_keys.h"
#include "io/base/hash.h"
#include "io/reactor/diag.h"
#include "net/conn/authentication.h"
#include "net/conn/conn_watch.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

static_assert((int)CONFIG_PLAINTEXT == STREAM_PLAINTEXT && (int)CONFIG_SSL == STREAM_SSL &&
                  (int)CONFIG_SASL_PLAINTEXT == STREAM_SASL_PLAINTEXT && (int)CONFIG_SASL_SSL == STREAM_SASL_SSL,
              "both use the ids of Kafka's security protocols");

static void on_bytes(struct io_receiver *receiver, const uint8_t *data, size_t length, enum err err);
static void on_stopped(struct io_receiver *receiver);
static void on_bulk(struct io_op *op);
static void on_bulk_head(struct io_op *op);

struct conn *conn_new(struct conn_server *server)
{
    struct conn *conn = MEM_NEW(io_mem(server->io), struct conn);
    if (conn == NULL)
        return NULL;
    conn->server = server;
    conn->reading = CONN_PAUSED;
    conn->active_ns = io_now_ns(server->io);
    map_init(&conn->unacknowledged, io_mem(server->io));
    conn->receiver.on_bytes = on_bytes;
    conn->receiver.stopped = on_stopped;
    conn->answer_hook.run = conn_answer_hook;
    list_init(&conn->requests);
    list_init(&conn->starved);
    list_init(&conn->link);
    list_init(&conn->pending);
    list_init(&conn->unsent.waiting);
    return conn;
}

bool conn_open(struct conn_server *server, io_socket socket, const struct conn_pass *pass, struct conn_visitor *visitor)
{
    const struct config_listener *listener = &server->config->listeners_parsed[pass->listener];
    struct conn *conn = conn_new(server);
    if (conn == NULL)
        return false;
    stream_open(&conn->stream, server->io, socket);
    conn->session = (struct request_session){
        .principal = PRINCIPAL_ANONYMOUS, .peer = pass->peer, .listener = pass->listener, .origin = SESSION_SOCKET};
    conn->visitor = visitor;
    conn->session.connected_ns = conn->active_ns;
    conn->unsent.is_exempt = listener->is_controller;
    conn->peer_class = listener->is_controller || listener->is_spared || pass->is_from_broker_host
                           ? FAIR_CLASS_NODES
                           : fair_queue_client_class(pass->peer.bytes);
    enum config_security security = listener->security;
    bool uses_tls = config_security_uses_tls(security);
    if ((config_security_uses_sasl(security) && !authentication_open(conn)) ||
        (uses_tls && conn_start_handshake(conn) != ERR_OK)) {
        authentication_close(conn);
        MEM_DELETE(io_mem(server->io), conn);
        return false;
    }
    conn_server_add(server, conn);
    if (security != CONFIG_PLAINTEXT)
        pending_add(conn);
    if (!uses_tls)
        conn_read_on(conn);
    return true;
}

void conn_complain(const struct conn *conn, enum conn_complaint complaint, const char *format, ...)
{
    static const struct diag_site site = {.message = "closing a connection", .level = DIAG_WARN};
    const struct io_address *address = &conn->session.peer;
    char peer[IO_ADDRESS_TEXT_SIZE], what[256];
    struct diag_subject subject = {.kind = complaint,
                                   .thing = (uint32_t)hash_bytes(address->bytes, 16, address->port)};
    if (!diag_hears(conn->server->io, &site, subject))
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    io_address_format(address, peer);
    diag_say_of(conn->server->io, &site, subject, "peer=%s port=%u what=\"%s\"", peer, (unsigned)address->port, what);
}

/* ---- closing -------------------------------------------------------------------------------------------------------
 */

static void drop_block(struct conn *conn)
{
    conn_block_release(conn->server, conn->block);
    conn->block = NULL;
    conn->frame_begin = conn->block_filled = conn->block_wanted = 0;
}

static void free_if_idle(struct conn *conn)
{
    struct conn_server *server = conn->server;
    if (conn->reading != CONN_PAUSED || conn->sending_count > 0 || conn->running_count > 0 || conn->in_run)
        return;
    conn_clients_close(conn);
    conn_free_requests(conn);
    ASSERT(conn->request_count == 0);
    map_fini(&conn->unacknowledged);
    drop_block(conn);
    mem_free(io_mem(server->io), conn->stash, conn->stash_size);
    list_remove(&conn->starved);
    list_remove(&conn->link);
    io_hook_stop(&conn->answer_hook);
    io_timer_stop(server->io, &conn->mute_timer);
    while (conn->watchers != NULL) {
        struct conn_watcher *watcher = conn->watchers;
        conn->watchers = watcher->_next;
        watcher->closed(watcher);
    }
    authentication_close(conn);
    stream_close(&conn->stream);
    conn_server_forget(server, conn);
    MEM_DELETE(io_mem(server->io), conn);
}

bool request_has_conn(const struct request *request)
{
    return request->_conn != NULL;
}

struct conn_watcher *request_find_conn_watcher(const struct request *request,
                                               void (*closed)(struct conn_watcher *watcher))
{
    struct conn_watcher *watcher = request->_conn->watchers;
    while (watcher != NULL && watcher->closed != closed)
        watcher = watcher->_next;
    return watcher;
}

void request_add_conn_watcher(const struct request *request, struct conn_watcher *watcher)
{
    watcher->_next = request->_conn->watchers;
    request->_conn->watchers = watcher;
}

static void conn_abandon_requests(struct conn *conn)
{
    LIST_EACH_ENTRY (struct request, request, &conn->requests, _link)
        request_abandon(request);
    conn_stop_reading(conn);
}

void conn_close(struct conn *conn)
{
    if (!conn->closing) {
        conn->closing = true;
        pending_remove(conn);
        list_remove(&conn->unsent.waiting);
        stream_shutdown(&conn->stream);
        conn_abandon_requests(conn);
    }
    free_if_idle(conn);
}

/* ---- memory for frames
 * ----------------------------------------------------------------------------------------------- */

/* Bytes of the frame that have come. */
static size_t frame_length(const struct conn *conn)
{
    return conn->block_filled - conn->frame_begin;
}

/* How large a block for the frame should be. A large frame's neighbours come with it as far as they fit, at the least
 * the size of the next one, so that one receive does for each frame or for several. */
static size_t block_size(const struct conn *conn)
{
    size_t frame = conn->frame_size;
    if (UNLIKELY(conn->awaits_login))
        return MIN(frame, MAX(CONN_LOGIN_STEP, 2 * frame_length(conn)));
    if (frame > CONN_FRAME_STEP) { /* it grows with what has arrived, and its last step at least doubles it */
        size_t step = MAX(CONN_FRAME_STEP, 2 * frame_length(conn));
        return frame_length(conn) > frame / 4 ? frame + sizeof(conn->head) : step;
    }
    if (frame < CONN_BULK_BYTES)
        return frame;
    size_t bytes = (size_t)CONN_BLOCK_BYTES << conn->block_scale;
    return MAX(1, bytes / (frame + sizeof(conn->head))) * (frame + sizeof(conn->head));
}

/* How much of the reserve the frame may use (frame_budget.h). Before its API key has arrived, the connection's earlier
 * requests decide. */
static size_t conn_reserve_limit(const struct conn *conn, struct slice arrived)
{
    size_t reserve_bytes = conn->server->_gate->frames.reserve_bytes;
    if (UNLIKELY(conn->awaits_login))
        return conn->frame_size <= CONN_LOGIN_BYTES ? reserve_bytes / 2 : 0;
    if (frame_length(conn) > 0)
        arrived = slice_of(conn->block->data + conn->frame_begin, frame_length(conn));
    bool has_key = arrived.length >= sizeof(int16_t);
    if (has_key ? get_i16(arrived.data) == API_PRODUCE : conn->has_produced)
        return 0;
    if (conn->unsent.is_exempt)
        return reserve_bytes;
    bool is_fetch = has_key && get_i16(arrived.data) == API_FETCH; /* a follower's first one lists all partitions */
    return conn->frame_size <= (is_fetch ? CONN_FRAME_STEP : (size_t)FRAME_SMALL_BYTES) ? reserve_bytes / 2 : 0;
}

/* Makes room for at least `need` bytes of the frame; `arrived` are about to be added to it. False: not now. */
static bool make_room(struct conn *conn, size_t need, struct slice arrived)
{
    struct conn_server *server = conn->server;
    if (conn->block != NULL && need <= conn->block_wanted - conn->frame_begin)
        return true;
    size_t wanted = MAX(need, block_size(conn));
    if (UNLIKELY(conn->awaits_login) && wanted > CONN_LOGIN_BYTES &&
        budget_available(&server->frames) < budget_total(server->frames.budget) / 2)
        return false;
    struct conn_block *block = conn_block_take(server, wanted);
    if (block == NULL && !conn->awaits_login && conn->frame_size < wanted) { /* without its neighbours */
        wanted = conn->frame_size;
        block = conn_block_take(server, wanted);
    }
    if (block == NULL)
        block = conn_block_take_reserve(server, wanted, conn_reserve_limit(conn, arrived));
    if (block == NULL && !conn->awaits_login && (frame_length(conn) > 0 || conn_block_is_too_large(server, wanted))) {
        wanted = conn->frame_size;
        block = conn_block_overdraw(server, wanted);
    }
    if (block == NULL)
        return false;
    size_t length = frame_length(conn);
    if (length > 0)
        memcpy(block->data, conn->block->data + conn->frame_begin, length);
    drop_block(conn);
    conn->block = block;
    conn->block_wanted = wanted;
    conn->block_filled = length;
    return true;
}

/* Keeps what arrived for later and stops reading until there is memory. */
static bool conn_starve(struct conn *conn, const uint8_t *data, size_t length)
{
    struct conn_server *server = conn->server;
    if (length > 0) {
        uint8_t *stash = mem_resize(io_mem(server->io), conn->stash, conn->stash_size, conn->stash_size + length);
        if (stash == NULL) {
            conn_complain(conn, CONN_NO_MEMORY, "out of memory for receiving a request");
            return false;
        }
        memcpy(stash + conn->stash_size, data, length);
        conn->stash = stash;
        conn->stash_size += length;
    }
    if (list_empty(&conn->starved))
        list_push_back(&server->_starved, &conn->starved);
    conn_server_retry_in(server, CONN_RETRY_MS);
    return true;
}

/* ---- frames
 * ------------------------------------------------------------------------------------------------------------ */

/* What speaks another protocol begins with four bytes that are a size to us. */
static const char *conn_guess_protocol(const uint8_t head[4])
{
    static const char *const words[] = {"GET ", "POST", "HEAD", "PUT ", "OPTI"};
    for (size_t i = 0; i < COUNT_OF(words); i++)
        if (memcmp(head, words[i], 4) == 0)
            return "; the client seems to be using HTTP";
    return head[0] == 0x16 && head[1] == 0x03 ? "; the client seems to be using TLS on a plaintext listener" : "";
}

/* A SASL message without a request header. With its size in front it is the body of SaslAuthenticate version 0. */
static bool conn_begin_bare_frame(struct conn *conn, size_t size)
{
    conn->frame_size = sizeof(conn->head) + size;
    conn->frame_ns = io_recent_ns(conn->server->io);
    if (!make_room(conn, sizeof(conn->head), SLICE_NULL)) {
        conn_complain(conn, CONN_NO_MEMORY, "out of memory for receiving a request");
        return false;
    }
    memcpy(conn->block->data, conn->head, sizeof(conn->head));
    conn->block_filled = sizeof(conn->head);
    return true;
}

static bool conn_begin_frame(struct conn *conn)
{
    int32_t size = get_i32(conn->head), most = conn->server->config->socket_request_max_bytes;
    if (UNLIKELY(conn->awaits_login)) {
        if (!authentication_accepts_size(conn, size, conn_guess_protocol(conn->head)))
            return false;
        if (conn->authentication->is_bare)
            return conn_begin_bare_frame(conn, (size_t)size);
    }
    if (size < 8 || size > most) {
        const char *guess = conn_guess_protocol(conn->head);
        if (size < 8)
            conn_complain(conn, CONN_WRONG_SIZE, "the request size of %d bytes is invalid%s", size, guess);
        else
            conn_complain(conn, CONN_WRONG_SIZE,
                          "the request size of %d bytes exceeds socket.request.max.bytes=%d%s",
                          size, most, guess);
        return false;
    }
    if (UNLIKELY((size_t)size > conn->server->_gate->frames.largest_frame_bytes)) {
        conn_complain(conn, CONN_WRONG_SIZE, "the request size of %d bytes exceeds a third of ringmain.memory.bytes",
                      size);
        return false;
    }
    conn->frame_size = (size_t)size;
    conn->frame_ns = io_recent_ns(conn->server->io);
    if (conn->frame_size >= CONN_BULK_BYTES)
        conn->bulk_left = CONN_BULK_LEAVE;
    else if (conn->bulk_left > 0)
        conn->bulk_left--;
    return true;
}

/* The frame is complete. False: the connection must be closed. */
static bool conn_end_frame(struct conn *conn)
{
    if (!conn_add_request(conn))
        return false;
    if (UNLIKELY(conn->block->is_overdraft))
        atomic_store(&conn->server->_gate->frames.overdraft_received_ns, io_now_ns(conn->server->io));
    conn->frame_begin += conn->frame_size;
    conn->frame_size = 0;
    conn->head_length = 0;
    return true;
}

/* Takes bytes of the head. False: the connection must be closed. */
static bool conn_take_head(struct conn *conn, const uint8_t *data, size_t length)
{
    memcpy(conn->head + conn->head_length, data, length);
    conn->head_length += (uint8_t)length;
    return conn->head_length < sizeof(conn->head) || conn_begin_frame(conn);
}

/* Small mode: puts bytes where they belong. False: the connection must be closed. */
static bool conn_consume(struct conn *conn, const uint8_t *data, size_t length)
{
    while (length > 0) {
        size_t take = MIN(length, conn->frame_size == 0 ? sizeof(conn->head) - conn->head_length
                                                             : conn->frame_size - frame_length(conn));
        if (conn->frame_size == 0) {
            if (!conn_take_head(conn, data, take))
                return false;
        } else {
            if (!make_room(conn, frame_length(conn) + take, slice_of(data, take)))
                return conn_starve(conn, data, length);
            memcpy(conn->block->data + conn->block_filled, data, take);
            conn->block_filled += take;
            if (frame_length(conn) == conn->frame_size) {
                if (!conn_end_frame(conn))
                    return false;
                drop_block(conn);
            }
        }
        data += take;
        length -= take;
    }
    return true;
}

/* Large mode: what has come into the block becomes requests. False: the connection must be closed. */
static bool conn_cut(struct conn *conn)
{
    while (frame_length(conn) > 0) {
        if (conn->frame_size == 0) {
            size_t take = MIN(frame_length(conn), sizeof(conn->head) - conn->head_length);
            if (!conn_take_head(conn, conn->block->data + conn->frame_begin, take))
                return false;
            conn->frame_begin += take;
        } else if (frame_length(conn) < conn->frame_size) {
            break;
        } else if (!conn_end_frame(conn)) {
            return false;
        }
    }
    if (frame_length(conn) == 0) /* an idle connection holds nothing */
        drop_block(conn);
    return true;
}

/* ---- reading
 * ----------------------------------------------------------------------------------------------------------- */

static bool conn_wants_bulk(const struct conn *conn)
{
    return conn->frame_size > 0 && conn->stash_size == 0 &&
           (conn->bulk_left > 0 || conn->awaits_login || conn_is_muted(conn) ||
            conn->frame_size - frame_length(conn) >= CONN_BULK_BYTES);
}

static bool conn_is_full(const struct conn *conn)
{
    return conn->request_count >= CONN_PIPELINE_MAX || conn_is_over_limit(conn) || conn->window.is_full;
}

bool conn_must_pause(const struct conn *conn)
{
    return !list_empty(&conn->starved) || conn_is_full(conn) || conn->server->_stopping || conn->is_draining ||
           (conn_is_muted(conn) && (conn->block == NULL || !conn_must_free_frames(conn))) ||
           (UNLIKELY(conn->awaits_login || conn->move.is_due) && conn->request_count > 0);
}

/* Chooses how to go on reading when nothing is being received. */
void conn_read_on(struct conn *conn)
{
    ASSERT(conn->reading == CONN_PAUSED);
    if (conn->closing) {
        free_if_idle(conn);
        return;
    }
    if (conn_must_pause(conn) || (UNLIKELY(conn->move.is_due) && conn_move_start(conn)))
        return;
    if (conn_wants_bulk(conn)) {
        size_t step = conn->awaits_login ? CONN_LOGIN_STEP : CONN_FRAME_STEP;
        if (!make_room(conn, MIN(conn->frame_size, MAX(frame_length(conn) + 1, step)), SLICE_NULL)) {
            if (!conn_starve(conn, NULL, 0))
                conn_close(conn);
            return;
        }
        conn->reading = CONN_BULK;
        conn->bulk.done = on_bulk;
        size_t length = conn->block_wanted - conn->block_filled;
        if (conn_is_muted(conn)) /* it must not begin the next frame */
            length = MIN(length, conn->frame_size - frame_length(conn));
        stream_receive_into(&conn->stream, &conn->bulk, conn->block->data + conn->block_filled, length);
        return;
    }
    if (conn->frame_size == 0 && (conn->bulk_left > 0 || conn->awaits_login) && conn->stash_size == 0) {
        conn->reading = CONN_BULK_HEAD;
        conn->bulk.done = on_bulk_head;
        stream_receive_into(&conn->stream, &conn->bulk, conn->head + conn->head_length,
                            sizeof(conn->head) - conn->head_length);
        return;
    }
    conn->reading = CONN_SMALL;
    stream_receive_start(&conn->stream, &conn->receiver);
}

/* The peer has finished, or the connection is broken. As in Kafka, what has arrived is still handled: the client may
 * have closed only its sending side, and with acks=0 it counts records as delivered once it has sent them. Only a
 * failed send shows that nobody reads, so handlers are told not to wait. */
static void conn_end(struct conn *conn, enum err err)
{
    if (err == ERR_TLS && !conn->closing)
        conn_complain(conn, CONN_BROKEN_TLS, "TLS failed: %s", stream_failure(&conn->stream));
    conn->is_draining = !conn->closing && (conn->request_count > 0 || conn->stash_size > 0);
    if (conn->is_draining)
        conn_abandon_requests(conn);
    else
        conn_close(conn);
}

static void on_bytes(struct io_receiver *receiver, const uint8_t *data, size_t length, enum err err)
{
    struct conn *conn = CONTAINER_OF(receiver, struct conn, receiver);
    conn->active_ns = io_now_ns(conn->server->io);
    if (conn->closing)
        return;
    if (err != ERR_OK || length == 0) { /* an ending: stopped() is asked for, so that there is one way out */
        conn_end(conn, err);
        return;
    }
    bool ok = conn->stash_size > 0 ? conn_starve(conn, data, length) : conn_consume(conn, data, length);
    if (!ok) {
        conn_close(conn);
        return;
    }
    if (conn_must_pause(conn) || conn_wants_bulk(conn))
        conn_stop_reading(conn);
    conn_run_requests(conn); /* last: a handler may close the connection */
}

static void on_stopped(struct io_receiver *receiver)
{
    struct conn *conn = CONTAINER_OF(receiver, struct conn, receiver);
    conn->reading = CONN_PAUSED;
    conn_read_on(conn);
}

/* The connection whose large receive ended; NULL when nothing came and it is closed for that. */
static struct conn *bulk_came(struct io_op *op)
{
    struct conn *conn = CONTAINER_OF(op, struct conn, bulk);
    conn->reading = CONN_PAUSED;
    conn->active_ns = io_now_ns(conn->server->io);
    if (!conn->closing && op->err == ERR_OK && op->result > 0)
        return conn;
    conn_end(conn, op->err);
    return NULL;
}

/* Fills the block: there was more. Not, many times in a row: no longer. */
static void scale_blocks(struct conn *conn)
{
    if (conn->block_filled == conn->block_wanted) {
        conn->block_scale += conn->block_scale < CONN_BLOCK_SCALE_MAX;
        conn->block_misses = 0;
    } else if (++conn->block_misses == CONN_BLOCK_MISSES) {
        conn->block_scale -= conn->block_scale > 0;
        conn->block_misses = 0;
    }
}

static void on_bulk(struct io_op *op)
{
    struct conn *conn = bulk_came(op);
    if (conn == NULL)
        return;
    conn->block_filled += (size_t)op->result;
    if (!conn->awaits_login)
        scale_blocks(conn);
    if (!conn_cut(conn)) {
        conn_close(conn);
        return;
    }
    conn_read_on(conn);
    conn_run_requests(conn);
}

static void on_bulk_head(struct io_op *op)
{
    struct conn *conn = bulk_came(op);
    if (conn == NULL)
        return;
    conn->head_length += (uint8_t)op->result;
    if (conn->head_length == sizeof(conn->head) && (!conn_begin_frame(conn) || !conn_cut(conn))) {
        conn_close(conn);
        return;
    }
    bool is_whole = UNLIKELY(conn->awaits_login) && conn->request_count > 0; /* a bare frame may be empty */
    conn_read_on(conn);
    if (is_whole)
        conn_run_requests(conn);
}

void conn_retry_memory(struct conn *conn)
{
    list_remove(&conn->starved);
    uint8_t *stash = conn->stash;
    size_t size = conn->stash_size;
    conn->stash = NULL;
    conn->stash_size = 0;
    bool ok = size == 0 || conn_consume(conn, stash, size);
    mem_free(io_mem(conn->server->io), stash, size);
    if (!ok) {
        conn_close(conn);
        return;
    }
    if (conn->reading == CONN_PAUSED)
        conn_read_on(conn);
    conn_run_requests(conn);
}

void conn_stop_reading(struct conn *conn)
{
    if (conn->reading == CONN_SMALL) {
        conn->reading = CONN_STOPPING;
        stream_receive_stop(&conn->stream, &conn->receiver);
    }
}
