#include "net/conn/server.h"

#include "core/clients/client_name.h"
#include "io/reactor/cutoff.h"
#include "io/reactor/diag.h"
#include "io/reactor/port.h"
#include "io/reactor/scatter.h"
#include "io/reactor/socket_move.h"
#include "net/conn/bind.h"
#include "net/conn/conn.h"

enum { SWEEP_MIN_MS = 1000, ACCEPT_BACKLOG_MIN = 16 };

struct conn_listener {
    struct io_listener listener;
    struct io_address address;
    struct io_port reserved; /* by the first shard, until it listens */
    struct conn_server *server;
    int index; /* in the configuration */
    bool open;
    uint64_t accepted_count, closed_count, open_count;
};

/* A socket from its acceptance to the end of its connection, and its pass through the gate. */
struct conn_visitor {
    struct conn_pass pass;
    struct conn_server *server;
    io_socket socket; /* until it is handed to a connection */
    bool decided;
    bool left; /* its connection has ended */
    bool has_user;
    int user_slot; /* of conn_gate_enter_user */
};

/* A socket on its way to a shard with fewer connections (balance.h). It counts as a visitor of the accepting shard. */
struct conn_transfer {
    struct io_call call;
    struct conn_server *from, *to;
    io_socket socket;
    struct io_address peer;
    int listener;
};

static void on_sweep(struct io_timer *timer);
static void on_retry(struct io_timer *timer);

static void check_conns(const struct io_check *check)
{
    const struct conn_server *server = CONTAINER_OF(check, struct conn_server, _check);
    int count = 0;
    LIST_EACH(link, &server->_conns)
    {
        conn_check(CONTAINER_OF(link, struct conn, link));
        count++;
    }
    ASSERT(server->conn_count == count);
}

void conn_server_init(struct conn_server *server, struct io *io, struct shard *shard,
                      void (*dispatch)(struct request *request), const struct broker_config *config,
                      struct conn_gate *gate)
{
    static const struct request_hooks no_hooks;
    *server = (struct conn_server){
        .io = io, .shard = shard, .dispatch = dispatch, .hooks = &no_hooks, .config = config, ._gate = gate};
    budget_account_open(&server->frames, &gate->frames.bytes, 0);
    list_init(&server->_conns);
    list_init(&server->_starved);
    unsent_init(&server->unsent, &gate->responses);
    pending_init(&server->pending, io, gate->node_bytes, config);
    stream_tls_queue_init(&server->_handshakes);
    fair_queue_init(&server->_logins.waiting);
    list_init(&server->_spares.requests);
    server->_spares.block_max_bytes = gate->frames.spare_bytes;
    server->_sweep.fire = on_sweep;
    server->_retry.fire = on_retry;
    server->_check.run = check_conns;
    io_check_start(io, &server->_check);
}

void conn_server_configure(struct conn_server *server, const struct broker_config *config)
{
    server->config = config;
}

/* ---- memory for frames --------------------------------------------------------------------------------------------
 */

static void count_starved(struct conn_server *server)
{
    bool is_starved = !list_empty(&server->_starved);
    if (is_starved != server->_is_starved)
        atomic_fetch_add(&server->_gate->frames.starved_count, is_starved ? 1 : -1);
    server->_is_starved = is_starved;
}

void conn_server_retry_in(struct conn_server *server, int64_t after_ms)
{
    int64_t at_ns = io_now_ns(server->io) + after_ms * 1000000;
    count_starved(server);
    if (!server->_is_starved || server->_stopping)
        return;
    if (io_timer_running(&server->_retry) && server->_retry.deadline_ns <= at_ns)
        return;
    enum err err = io_timer_start(server->io, &server->_retry, at_ns);
    MAYBE(err == ERR_OK); /* the sweep retries too */
}

static void feed_starved(struct conn_server *server)
{
    struct list hungry;
    list_take(&hungry, &server->_starved);
    while (!list_empty(&hungry)) {
        struct conn *conn = CONTAINER_OF(hungry.next, struct conn, starved);
        list_remove(&conn->starved);
        conn_retry_memory(conn);
    }
    count_starved(server);
}

static void on_retry(struct io_timer *timer)
{
    feed_starved(CONTAINER_OF(timer, struct conn_server, _retry));
}

/* ---- accepting
 * --------------------------------------------------------------------------------------------------------------- */

static int64_t sweep_ns(const struct conn_server *server)
{
    int64_t idle_ms = server->config->connections_max_idle_ms;
    int64_t every_ms = idle_ms < 0 || idle_ms > 20 * CONN_STALL_MS ? CONN_STALL_MS : idle_ms / 20;
    int64_t grace_ms = server->config->ringmain_stop_timeout_ms / 4 + 1;
    if (server->_stopping && grace_ms < SWEEP_MIN_MS)
        return grace_ms * 1000000;
    return (every_ms < SWEEP_MIN_MS || server->_stopping ? SWEEP_MIN_MS : every_ms) * 1000000;
}

static void refuse(struct conn_server *server, io_socket socket, const struct io_address *peer, const char *reason)
{
    char text[IO_ADDRESS_TEXT_SIZE];
    io_address_format(peer, text);
    if (server->_stopping) /* clients retry at another broker */
        DIAG(server->io, DIAG_DEBUG, "a connection was refused", "peer=%s reason=\"%s\"", text, reason);
    else
        DIAG(server->io, DIAG_WARN, "a connection was refused", "peer=%s reason=\"%s\"", text, reason);
    server->refused_count += !server->_stopping;
    if (!server->_stopping)
        conn_clients_count_refusal(server, peer);
    io_close_socket(server->io, socket);
}

static bool server_start_sweep(struct conn_server *server)
{
    return io_timer_running(&server->_sweep) ||
           io_timer_start(server->io, &server->_sweep, io_now_ns(server->io) + sweep_ns(server)) == ERR_OK;
}

static void let_in(struct conn_visitor *visitor)
{
    struct conn_server *server = visitor->server;
    const struct broker_config *config = server->config;
    io_socket socket = visitor->socket;
    visitor->socket = IO_NONE;
    if (!server_start_sweep(server) || !conn_open(server, socket, &visitor->pass, visitor)) {
        refuse(server, socket, &visitor->pass.peer, "out of memory");
        conn_server_leave(visitor);
        return;
    }
    server->accepted_count++;
    server->_listeners[visitor->pass.listener].accepted_count++;
    enum err ignored = io_socket_buffers(server->io, socket, config->socket_send_buffer_bytes, -1);
    MAYBE(ignored == ERR_OK); /* a kernel that will not is no reason to refuse a client */
}

static void stop_when_empty(struct conn_server *server);

/* Other nodes must be let in before this one is ready: it may need them for that. */
static bool is_for_controllers(const struct conn_server *server, int listener)
{
    return server->config->listeners_parsed[listener].is_controller;
}

static void release_count(struct conn_server *server, int listener)
{
    if (!is_for_controllers(server, listener))
        conn_balance_release(&server->_gate->balance, server->io);
}

bool conn_visitor_may_move(const struct conn_visitor *visitor)
{
    return visitor->decided && !is_for_controllers(visitor->server, visitor->pass.listener);
}

struct conn_visitor *conn_visitor_copy(struct conn_server *server, const struct conn_visitor *from)
{
    struct conn_visitor *visitor = server_start_sweep(server) ? MEM_NEW(io_mem(server->io), struct conn_visitor) : NULL;
    if (visitor == NULL)
        return NULL;
    *visitor = *from;
    visitor->server = server;
    server->_visitor_count++;
    return visitor;
}

void conn_visitor_free(struct conn_visitor *visitor)
{
    visitor->server->_visitor_count--;
    MEM_DELETE(io_mem(visitor->server->io), visitor);
}

static void on_gone(struct conn_pass *pass)
{
    struct conn_visitor *visitor = CONTAINER_OF(pass, struct conn_visitor, pass);
    struct conn_server *server = visitor->server;
    release_count(server, visitor->pass.listener);
    if (visitor->has_user)
        conn_gate_leave_user(server->_gate, visitor->user_slot);
    conn_visitor_free(visitor);
    stop_when_empty(server);
}

bool conn_server_admit_user(struct conn *conn)
{
    struct conn_visitor *visitor = conn->visitor;
    struct conn_gate *gate = conn->server->_gate;
    if (visitor->has_user || conn->peer_class == FAIR_CLASS_NODES || session_is_anonymous(&conn->session))
        return true;
    visitor->user_slot = conn_gate_enter_user(gate, conn->session.principal.name);
    visitor->has_user = visitor->user_slot >= 0;
    if (visitor->has_user)
        return true;
    struct client_limit limit = {"file descriptors for the connections of one user", "LimitNOFILE",
                                 gate->descriptor_count, "closed the connection"};
    client_limit_log(conn->server->io, &limit,
                     (struct client_name){.user = conn->session.principal.name, .address = &conn->session.peer});
    return false;
}

void conn_server_note_broker(struct conn_visitor *visitor, int32_t broker_id, int64_t now_ns)
{
    if (!visitor->decided) /* the pass is on its way: the next heartbeat will do */
        return;
    visitor->pass.is_of_broker = true;
    visitor->pass.broker_id = broker_id;
    visitor->pass.heartbeat_ns = now_ns;
}

static void on_decided(struct conn_pass *pass, bool granted)
{
    struct conn_visitor *visitor = CONTAINER_OF(pass, struct conn_visitor, pass);
    visitor->decided = true;
    if (granted && !is_for_controllers(visitor->server, pass->listener))
        visitor->server->_let_in = true;
    if (visitor->socket != IO_NONE && granted && !visitor->server->_stopping) {
        let_in(visitor);
        return;
    }
    if (visitor->socket != IO_NONE) {
        refuse(visitor->server, visitor->socket, &pass->peer,
               visitor->server->_stopping ? "the broker is shutting down" : pass->why);
        visitor->left = true;
    }
    if (!granted)
        on_gone(pass);
    else if (visitor->left)
        conn_pass_return(pass, visitor->server->io);
}

void conn_server_leave(struct conn_visitor *visitor)
{
    visitor->left = true;
    if (visitor->decided)
        conn_pass_return(&visitor->pass, visitor->server->io);
}

/* On a listener that brokers share with clients, only the address is known before the handshake. */
static bool server_is_broker_host(struct conn_server *server, int listener, const struct io_address *peer)
{
    return listener == server->config->inter_broker_listener && !server->config->listeners_parsed[listener].is_spared &&
           server->is_broker_host != NULL && server->is_broker_host(server->shard, peer);
}

static void admit(struct conn_server *server, int listener, io_socket socket, const struct io_address *peer)
{
    struct conn_visitor *visitor = server->_stopping ? NULL : MEM_NEW(io_mem(server->io), struct conn_visitor);
    if (visitor == NULL) {
        refuse(server, socket, peer, server->_stopping ? "the broker is shutting down" : "out of memory");
        release_count(server, listener);
        return;
    }
    bool is_free = conn_gate_is_free(server->_gate, server->config, listener);
    *visitor =
        (struct conn_visitor){.pass = {.decided = on_decided,
                                       .gone = on_gone,
                                       .peer = *peer,
                                       .listener = listener,
                                       .is_from_broker_host = server_is_broker_host(server, listener, peer),
                                       .only_count =
                                           is_for_controllers(server, listener) || (server->_let_in && is_free)},
                              .server = server,
                              .socket = socket};
    server->_visitor_count++;
    conn_pass_ask(&visitor->pass, server->io, server->_gate);
    if (visitor->pass.only_count)
        let_in(visitor);
}

static void transfer_arrive(struct io_call *call)
{
    struct conn_transfer *transfer = CONTAINER_OF(call, struct conn_transfer, call);
    struct conn_server *server = transfer->to;
    conn_balance_arrived(&server->_gate->balance, server->io);
    if (io_socket_adopt(server->io, io_shard(transfer->from->io), transfer->socket)) {
        admit(server, transfer->listener, transfer->socket, &transfer->peer);
    } else {
        io_close_socket(server->io, transfer->socket);
        release_count(server, transfer->listener);
    }
    io_call_release(call);
}

static void transfer_done(struct io_call *call)
{
    struct conn_transfer *transfer = CONTAINER_OF(call, struct conn_transfer, call);
    struct conn_server *server = transfer->from;
    MEM_DELETE(io_mem(server->io), transfer);
    server->_visitor_count--;
    stop_when_empty(server);
}

static void on_accepted(struct io_listener *listener, io_socket socket, const struct io_address *peer)
{
    struct conn_listener *from = CONTAINER_OF(listener, struct conn_listener, listener);
    struct conn_server *server = from->server;
    if (is_for_controllers(server, from->index)) {
        admit(server, from->index, socket, peer);
        return;
    }
    struct conn_transfer *transfer = MEM_NEW(io_mem(server->io), struct conn_transfer);
    if (transfer == NULL) {
        refuse(server, socket, peer, "out of memory");
        return;
    }
    struct conn_server *to = conn_balance_assign(&server->_gate->balance, server->io);
    if (to == NULL) {
        MEM_DELETE(io_mem(server->io), transfer);
        admit(server, from->index, socket, peer);
        return;
    }
    *transfer = (struct conn_transfer){.call = {.run = transfer_arrive, .back = transfer_done},
                                       .from = server,
                                       .to = to,
                                       .socket = socket,
                                       .peer = *peer,
                                       .listener = from->index};
    server->_visitor_count++;
    io_call_start(server->io, io_shard(to->io), &transfer->call);
}

static struct conn *server_idlest_client(struct conn_server *server)
{
    struct conn *idlest = NULL;
    LIST_EACH_ENTRY (struct conn, conn, &server->_conns, link) {
        bool is_client = conn->peer_class != FAIR_CLASS_NODES && !conn->unsent.is_exempt;
        if (is_client && !conn->closing && (idlest == NULL || conn->active_ns < idlest->active_ns))
            idlest = conn;
    }
    return idlest;
}

/* Another node cannot be accepted. All logs close their idle files, and one client gives up its descriptor at once. */
static void server_free_descriptor(struct io_listener *listener)
{
    struct conn_server *server = CONTAINER_OF(listener, struct conn_listener, listener)->server;
    struct conn *idlest = server_idlest_client(server);
    if (server->unsent.descriptor_shortages != NULL)
        atomic_fetch_add(server->unsent.descriptor_shortages, 1);
    if (idlest == NULL)
        return;
    struct client_limit limit = {.what = "file descriptors",
                                 .setting = "LimitNOFILE",
                                 .value = server->_gate->descriptor_count,
                                 .action = "closed the connection to accept another node"};
    client_limit_log(server->io, &limit,
                     (struct client_name){.user = idlest->session.principal.name, .address = &idlest->session.peer});
    conn_close(idlest);
}

static void stop_when_empty(struct conn_server *server)
{
    if (!server->_stopping || server->conn_count > 0 || server->_visitor_count > 0)
        return;
    for (int i = 0; i < server->_listener_count; i++)
        if (server->_listeners[i].open)
            return;
    io_timer_stop(server->io, &server->_sweep);
    io_timer_stop(server->io, &server->_retry);
    unsent_fini(&server->unsent, server->io);
    io_check_stop(&server->_check);
    conn_spares_free(server);
    conn_clients_fini(server);
    mem_free(io_mem(server->io), server->_listeners, (size_t)server->_listener_count * sizeof *server->_listeners);
    server->_listeners = NULL;
    server->_listener_count = 0;
    server->_stopped(server);
}

static void on_listener_stopped(struct io_listener *listener)
{
    struct conn_listener *from = CONTAINER_OF(listener, struct conn_listener, listener);
    from->open = false;
    stop_when_empty(from->server);
}

static enum err server_create_listeners(struct conn_server *server)
{
    const struct broker_config *config = server->config;
    size_t bytes = (size_t)config->listener_count * sizeof *server->_listeners;
    server->_listeners = mem_alloc_zero(io_mem(server->io), bytes);
    if (server->_listeners == NULL)
        return ERR_NO_MEMORY;
    server->_listener_count = config->listener_count;
    enum err err = ERR_OK;
    for (int i = 0; i < config->listener_count && err == ERR_OK; i++) {
        server->_listeners[i] = (struct conn_listener){
            .listener = {.accepted = on_accepted, .stopped = on_listener_stopped}, .server = server, .index = i};
        if (is_for_controllers(server, i) || config->listeners_parsed[i].is_spared)
            server->_listeners[i].listener.lacks_descriptor = server_free_descriptor;
        err = io_resolve(server->io, config->listeners_parsed[i].host, 0, &server->_listeners[i].address);
    }
    return err;
}

static enum err server_open_listener(struct conn_server *server, struct conn_listener *listener, uint16_t *port)
{
    int backlog = server->config->socket_listen_backlog_size;
    struct io_listen_options options = {.backlog = MAX(backlog, ACCEPT_BACKLOG_MIN),
                                        .receive_bytes = server->config->socket_receive_buffer_bytes,
                                        .port_use = io_shard(server->io) == 0 ? IO_PORT_FIRST : IO_PORT_JOIN};
    listener->address.port = *port;
    enum err err = io_listen(server->io, &listener->listener, &listener->address, &options);
    io_port_release(server->io, &listener->reserved);
    if (err != ERR_OK)
        return err;
    listener->open = true;
    *port = listener->listener.port;
    return io_cutoff_add_listener(server->io, &listener->listener, is_for_controllers(server, listener->index));
}

static enum err server_reserve_port(struct conn_server *server, struct conn_listener *listener, uint16_t *port)
{
    listener->address.port = *port;
    enum err err = io_port_reserve(server->io, &listener->reserved, &listener->address);
    if (err == ERR_OK)
        *port = listener->reserved.number;
    return err;
}

enum err conn_server_bind(struct conn_server *server, uint16_t *ports)
{
    enum err err = server_create_listeners(server);
    for (int i = 0; i < server->_listener_count && err == ERR_OK; i++)
        if (is_for_controllers(server, i))
            err = server_open_listener(server, &server->_listeners[i], &ports[i]);
        else if (io_shard(server->io) == 0)
            err = server_reserve_port(server, &server->_listeners[i], &ports[i]);
    return err;
}

enum err conn_server_listen(struct conn_server *server, uint16_t *ports)
{
    enum err err = server->_listeners == NULL ? server_create_listeners(server) : ERR_OK;
    for (int i = 0; i < server->_listener_count && err == ERR_OK; i++)
        if (!server->_listeners[i].open)
            err = server_open_listener(server, &server->_listeners[i], &ports[i]);
    if (err == ERR_OK)
        conn_balance_offer(&server->_gate->balance, server->io, server);
    return err;
}

uint64_t conn_server_count_open(const struct conn_server *server, int listener)
{
    return listener < server->_listener_count ? server->_listeners[listener].open_count : 0;
}

void conn_server_count(const struct conn_server *server, int listener, uint64_t *accepted, uint64_t *closed)
{
    bool open = listener < server->_listener_count; /* all are away when the broker stops */
    *accepted = open ? server->_listeners[listener].accepted_count : 0;
    *closed = open ? server->_listeners[listener].closed_count : 0;
}

/* ---- the sweep: idle connections, stalled frames, hungry ones
 * --------------------------------------------------------------- */

/* A peer that sends a byte now and then is never quiet. What is not being received is not the peer's fault. */
static bool is_dripping(const struct conn *conn, int64_t now)
{
    int64_t took_ms = (now - conn->frame_ns) / 1000000;
    bool is_received = conn->frame_size > 0 && conn->reading != CONN_PAUSED;
    return is_received && took_ms > CONN_STALL_MS &&
           (int64_t)(conn->block_filled - conn->frame_begin) < took_ms * CONN_LEAST_RATE / 1000;
}

/* A connection that waits for the overdraft keeps its part of a frame for as long as that queue advances. */
static bool is_stalled(const struct conn *conn, int64_t now)
{
    int64_t since_ns = conn->active_ns, advanced_ns = atomic_load(&conn->server->_gate->frames.overdraft_received_ns);
    if (!list_empty(&conn->starved) && advanced_ns > since_ns)
        since_ns = advanced_ns;
    return (now - since_ns) / 1000000 > CONN_STALL_MS || is_dripping(conn, now);
}

/* The client decides how long these take: it may have stopped reading, or have chosen a long fetch.max.wait.ms. */
static bool conn_waits_on_client(const struct conn *conn)
{
    if (conn->request_count == 0 || conn->closing)
        return false;
    int16_t api_key = CONTAINER_OF(conn->requests.next, struct request, _link)->header.api_key;
    return conn->sending_count > 0 || api_key == API_FETCH || api_key == API_SHARE_FETCH;
}

static void sweep_conn(struct conn_server *server, struct conn *conn, int64_t now)
{
    int64_t quiet_ms = (now - conn->active_ns) / 1000000;
    int64_t idle_ms = server->config->connections_max_idle_ms;
    bool half_a_frame = conn->block != NULL;
    bool is_idle = idle_ms >= 0 && quiet_ms > idle_ms && conn->running_count == 0; /* a fetch may wait longer */
    if (server->_stopping && conn_waits_on_client(conn)) {
        conn_close(conn);
    } else if (half_a_frame && atomic_load(&server->_gate->frames.starved_count) > 0 && is_stalled(conn, now)) {
        conn_complain(conn, CONN_GIVEN_UP, "the request is arriving too slowly, and other connections need its memory");
        conn_close(conn);
    } else if (conn->reading == CONN_HANDSHAKE && quiet_ms > CONN_STALL_MS && !conn->closing) {
        conn_report_handshake(conn, "the client did not complete it within 30 s", SLICE_LITERAL(""));
        conn_close(conn);
    } else if (is_idle && (!conn_is_muted(conn) || stream_peer_has_closed(&conn->stream))) {
        /* A throttle time may last for days, and a muted connection does not read its client's close. */
        conn_close(conn);
    }
}

static void on_sweep(struct io_timer *timer)
{
    struct conn_server *server = CONTAINER_OF(timer, struct conn_server, _sweep);
    int64_t now = io_now_ns(server->io);
    LIST_EACH(link, &server->_conns)
    sweep_conn(server, CONTAINER_OF(link, struct conn, link), now);
    feed_starved(server);
    if (server->conn_count > 0 && !io_timer_running(timer) &&
        io_timer_start(server->io, timer, now + sweep_ns(server)) != ERR_OK)
        UNREACHABLE(); /* a timer that has just fired has its place in the heap */
}

void conn_server_add(struct conn_server *server, struct conn *conn)
{
    list_push_back(&server->_conns, &conn->link);
    server->conn_count++;
    server->_listeners[conn->session.listener].open_count++;
}

void conn_server_remove(struct conn_server *server, struct conn *conn)
{
    server->conn_count--;
    server->_listeners[conn->session.listener].open_count--;
}

void conn_server_forget(struct conn_server *server, struct conn *conn)
{
    if (conn->move.is_adopted) {
        release_count(server, conn->session.listener);
        conn_visitor_free(conn->visitor);
    } else {
        server->_listeners[conn->session.listener].closed_count++;
        server->closed_count++;
        conn_server_leave(conn->visitor);
    }
    conn_server_remove(server, conn);
    count_starved(server);
    if (server->conn_count == 0)
        io_timer_stop(server->io, &server->_sweep);
    stop_when_empty(server);
}

void conn_server_stop(struct conn_server *server, void (*stopped)(struct conn_server *server))
{
    server->_stopping = true;
    server->_stopped = stopped;
    if (io_timer_running(&server->_sweep)) /* moving it cannot fail */
        (void)!io_timer_start(server->io, &server->_sweep, io_now_ns(server->io) + sweep_ns(server));
    conn_balance_offer(&server->_gate->balance, server->io, NULL);
    for (int i = 0; i < server->_listener_count; i++) {
        io_port_release(server->io, &server->_listeners[i].reserved);
        if (server->_listeners[i].open)
            io_listen_stop(server->io, &server->_listeners[i].listener);
    }
    LIST_EACH_ENTRY (struct conn, conn, &server->_conns, link) {
        if (conn->request_count == 0) {
            conn_close(conn);
            continue;
        }
        conn_stop_reading(conn);
        if (conn_is_muted(conn))
            conn_unmute(conn);
    }
    stop_when_empty(server);
}
