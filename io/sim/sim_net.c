/* The simulated network: connections, segments on their way.
 *
 * A socket holds what has arrived for it (`in`) and what is on its way to it (`coming`, in order). Its peer may send
 * until both together fill the window; taking bytes opens it again, which the peer hears of later. Sockets are never
 * freed before the room closes and handles are never used twice, so that a use after close is caught.
 */
#include "io/sim/sim_net.h"

#include <stdlib.h>

enum {
    SEGMENT_BYTES = 64 << 10,
    DRIBBLE_BYTES = 16,
    SHOW_BYTES = 32 << 10, /* at once, to a receiver in small mode */
    RETRANSMIT_MIN_NS = 200000000,
};
static const int64_t retransmit_max_ns = 120000000000;

/* io_receiver._state */
enum { RECEIVER_ON = 1, RECEIVER_STOPPING = 2 };

enum segment_kind { SEGMENT_BYTES_OF, SEGMENT_END, SEGMENT_BREAK };

struct segment {
    struct list link;
    enum segment_kind kind;
    bool is_transmitted; /* it has had its turn on a limited link */
    int64_t time_ns;
    size_t length;
    uint8_t data[];
};

struct net_event {
    struct sim_event event;
    struct sim_socket *socket;
};

/* ---- sockets
 * ------------------------------------------------------------------------------------------------------------ */

static struct sim_socket *socket_of(struct sim *sim, io_socket handle)
{
    ASSERT(handle >= 0 && handle < sim->socket_count);
    struct sim_socket *socket = sim->sockets[handle];
    ASSERT(socket->shard != NULL); /* used after it was closed */
    return socket;
}

static struct sim_socket *own_socket(struct io *io, io_socket handle)
{
    struct sim_shard *shard = sim_shard_of(io);
    struct sim_socket *socket = socket_of(shard->node->sim, handle);
    ASSERT(socket->shard == shard);
    return socket;
}

struct sim_socket *sim_socket_new(struct sim *sim, struct sim_shard *shard)
{
    struct sim_socket *socket = sim_new(sizeof(*socket));
    socket->sim = sim;
    socket->shard = shard;
    socket->node = shard->node;
    socket->heard_ns = sim->now_ns;
    list_init(&socket->coming);
    list_init(&socket->link);
    if (sim->socket_count == sim->socket_capacity) {
        sim->socket_capacity = sim->socket_capacity == 0 ? 64 : 2 * sim->socket_capacity;
        sim->sockets = sim_grow(sim->sockets, (size_t)sim->socket_capacity * sizeof(struct sim_socket *));
    }
    socket->handle = sim->socket_count;
    sim->sockets[sim->socket_count++] = socket;
    return socket;
}

static size_t in_bytes(const struct sim_socket *socket)
{
    return socket->in_end - socket->in_start;
}

static void make_readable(struct sim_socket *socket)
{
    if (socket->shard == NULL || socket->is_readable)
        return;
    socket->is_readable = true;
    list_push_back(&socket->shard->readable, &socket->link);
    sim_shard_wake(socket->shard, socket->sim->now_ns);
}

static void put_in(struct sim_socket *socket, const uint8_t *data, size_t length)
{
    if (socket->in_start == socket->in_end)
        socket->in_start = socket->in_end = 0;
    if (socket->in_end + length > socket->in_capacity) {
        if (in_bytes(socket) > 0)
            memmove(socket->in, socket->in + socket->in_start, in_bytes(socket));
        socket->in_end -= socket->in_start;
        socket->in_start = 0;
    }
    while (socket->in_end + length > socket->in_capacity) {
        socket->in_capacity = socket->in_capacity == 0 ? 4096 : 2 * socket->in_capacity;
        socket->in = sim_grow(socket->in, socket->in_capacity);
    }
    if (length > 0)
        memcpy(socket->in + socket->in_end, data, length);
    socket->in_end += length;
}

static void throw_away_coming(struct sim_socket *socket)
{
    for (struct list *link; (link = list_pop_front(&socket->coming)) != NULL;)
        free(CONTAINER_OF(link, struct segment, link));
    socket->coming_bytes = 0;
}

static void finish_send(struct sim_socket *socket, enum err err);

/* From here on nothing more arrives or leaves. */
static void break_socket(struct sim_socket *socket)
{
    if (socket->broken)
        return;
    socket->broken = true;
    throw_away_coming(socket);
    if (socket->send != NULL)
        finish_send(socket, ERR_RESET);
    make_readable(socket);
}

void sim_socket_reset(struct sim_socket *socket)
{
    break_socket(socket);
}

/* ---- segments
 * ------------------------------------------------------------------------------------------------------------- */

static void pump_from(struct sim_socket *socket, int64_t from_ns);
static void send_more(struct sim_socket *socket);

static void drop_net(struct sim_event *event)
{
    free(CONTAINER_OF(event, struct net_event, event));
}

static struct net_event *new_net_event(struct sim_socket *socket, void (*run)(struct sim_event *event))
{
    struct net_event *event = sim_new(sizeof(*event));
    event->event = (struct sim_event){.run = run, .drop = drop_net};
    event->socket = socket;
    return event;
}

void sim_set_tap(struct sim *sim, struct sim_tap *tap)
{
    ASSERT(sim->socket_count == 0);
    sim->tap = tap;
}

/* The client's socket is created just before the server's. */
static void show_tap(const struct sim_socket *from, struct slice bytes)
{
    struct sim_tap *tap = from->sim->tap;
    const struct sim_tapped tapped = {.connection = MIN(from->handle, from->peer->handle) / 2,
                                      .port = from->port,
                                      .is_from_client = from->handle < from->peer->handle,
                                      .sender = from->node,
                                      .bytes = bytes};
    if (tap != NULL)
        tap->sent(tap, &tapped);
}

/* On its way to `to`, behind everything that is. */
static void put_on_way(struct sim_socket *to, enum segment_kind kind, const uint8_t *data, size_t length)
{
    struct sim *sim = to->sim;
    struct segment *segment = sim_new(sizeof(*segment) + length);
    segment->kind = kind;
    segment->length = length;
    if (length > 0)
        memcpy(segment->data, data, length);
    segment->time_ns = sim_delay(sim, sim->network.delay_min_ns, sim->network.delay_max_ns);
    if (segment->time_ns < to->coming_ns)
        segment->time_ns = to->coming_ns;
    to->coming_ns = segment->time_ns;
    to->coming_bytes += length;
    if (to->peer != NULL)
        to->peer->sent_ns = sim->now_ns;
    list_push_back(&to->coming, &segment->link);
    sim_note_bytes(sim, 'n', segment->data, length);
    pump_from(to, sim->now_ns);
}

bool sim_is_blocked(const struct sim_node *from, const struct sim_node *to, uint16_t port)
{
    int blocked = from->sim->blocked[from->index][to->index];
    return blocked == SIM_EVERY_PORT || (blocked != SIM_NO_PORT && blocked == port);
}

void sim_block_port(struct sim *sim, struct sim_node *from, struct sim_node *to, int port)
{
    bool may_open = sim->blocked[from->index][to->index] != SIM_NO_PORT;
    sim->blocked[from->index][to->index] = port;
    for (int i = 0; may_open && i < sim->socket_count; i++)
        if (sim->sockets[i]->node == to)
            pump_from(sim->sockets[i], sim_delay(sim, 0, BLOCKED_RETRY_NS));
}

void sim_block(struct sim *sim, struct sim_node *from, struct sim_node *to, bool blocked)
{
    sim_block_port(sim, from, to, blocked ? SIM_EVERY_PORT : SIM_NO_PORT);
}

/* The answer to bytes for a socket that is not there: silence as long as its node has no power. */
static void answer_closed(struct sim_socket *socket)
{
    if (socket->node->silent || socket->peer == NULL)
        return;
    struct sim_socket *peer = socket->peer;
    socket->peer = NULL;
    if (peer->shard != NULL && !peer->broken)
        put_on_way(peer, SEGMENT_BREAK, NULL, 0);
}

static void arrive(struct sim_socket *socket, struct segment *segment)
{
    struct sim *sim = socket->sim;
    socket->coming_bytes -= segment->length;
    socket->backoff_ns = 0;
    socket->heard_ns = sim->now_ns;
    if (segment->kind == SEGMENT_BREAK) {
        break_socket(socket);
        return;
    }
    if (socket->shard == NULL) {
        answer_closed(socket);
        return;
    }
    if (segment->kind == SEGMENT_END) {
        socket->ended = true;
        make_readable(socket);
        return;
    }
    bool breaks = prng_chance(&sim->machine, sim->network.break_ppm);
    size_t length = breaks ? (size_t)prng_below(&sim->machine, segment->length + 1) : segment->length;
    if (!socket->shut) /* else nobody will read it */
        put_in(socket, segment->data, length);
    make_readable(socket);
    if (!breaks)
        return;
    sim_note(sim, 'b', (uint64_t)socket->handle, length);
    if (socket->peer != NULL)
        break_socket(socket->peer);
    break_socket(socket);
}

/* Without backoff, and after its longest wait, sim_block_port starts the pump again. */
static void retransmit_later(struct sim_socket *socket)
{
    if (!socket->sim->routes.has_backoff || socket->backoff_ns >= retransmit_max_ns)
        return;
    socket->backoff_ns = socket->backoff_ns == 0 ? RETRANSMIT_MIN_NS : 2 * socket->backoff_ns;
    pump_from(socket, socket->sim->now_ns + socket->backoff_ns);
}

static void pump_due(struct sim_event *event)
{
    struct sim_socket *socket = CONTAINER_OF(event, struct sim_socket, pump);
    if (list_empty(&socket->coming))
        return;
    if (socket->peer != NULL && sim_is_blocked(socket->peer->node, socket->node, socket->port)) {
        retransmit_later(socket);
        return;
    }
    struct segment *segment = CONTAINER_OF(socket->coming.next, struct segment, link);
    struct sim_link *limited = sim_link_to(socket);
    if (limited != NULL && !segment->is_transmitted) {
        int64_t crossed_ns = sim_link_transmit(limited, segment->length, socket->sim->now_ns);
        segment->time_ns = MAX(segment->time_ns, crossed_ns);
        segment->is_transmitted = true;
    }
    if (segment->time_ns <= socket->sim->now_ns) {
        list_remove(&segment->link);
        arrive(socket, segment);
        free(segment);
    }
    pump_from(socket, socket->sim->now_ns);
}

static void pump_from(struct sim_socket *socket, int64_t from_ns)
{
    if (sim_event_is_planned(&socket->pump) || list_empty(&socket->coming))
        return;
    int64_t time_ns = CONTAINER_OF(socket->coming.next, struct segment, link)->time_ns;
    socket->pump.run = pump_due;
    sim_event_at(socket->sim, &socket->pump, MAX(time_ns, from_ns));
}

/* ---- sending
 * ----------------------------------------------------------------------------------------------------------------- */

static void send_is_over(struct io_op *op)
{
    struct io_send *send = CONTAINER_OF(op, struct io_send, _op);
    send->done(send);
}

static void finish_send(struct sim_socket *socket, enum err err)
{
    struct io_send *send = socket->send;
    socket->send = NULL;
    send->err = err;
    send->_op.done = send_is_over;
    sim_complete(socket->shard, &send->_op, err, 0);
}

static size_t segment_size(struct sim *sim)
{
    bool dribble = prng_chance(&sim->machine, sim->network.dribble_ppm);
    return (size_t)prng_between(&sim->machine, 1, dribble ? DRIBBLE_BYTES : SEGMENT_BYTES);
}

static void send_bytes(struct sim_socket *socket, const uint8_t *data, size_t length)
{
    show_tap(socket, slice_of(data, length));
    put_on_way(socket->peer, SEGMENT_BYTES_OF, data, length);
}

/* The next part of a piece. False: the file does not give it. */
static bool send_part(struct sim_socket *socket, const struct io_piece *piece, size_t length)
{
    struct io_send *send = socket->send;
    if (piece->data != NULL) {
        send_bytes(socket, piece->data + send->_sent, length);
        return true;
    }
    uint8_t *bytes = sim_new(length);
    size_t got = 0;
    enum err err =
        sim_disk_read(socket->node->disk, piece->file, bytes, length, piece->pos + (int64_t)send->_sent, &got);
    bool whole = err == ERR_OK && got == length;
    if (whole)
        send_bytes(socket, bytes, length);
    free(bytes);
    return whole;
}

static void send_more(struct sim_socket *socket)
{
    struct sim *sim = socket->sim;
    while (socket->send != NULL) {
        struct io_send *send = socket->send;
        if (socket->broken || socket->shut || socket->peer == NULL) {
            finish_send(socket, socket->shut ? ERR_CLOSED : ERR_RESET);
            return;
        }
        if (send->_piece == send->count) {
            finish_send(socket, ERR_OK);
            return;
        }
        const struct io_piece *piece = &send->pieces[send->_piece];
        size_t used = in_bytes(socket->peer) + socket->peer->coming_bytes;
        size_t left = piece->length - send->_sent;
        size_t room = used < sim->network.window_bytes ? sim->network.window_bytes - used : 0;
        size_t part = MIN(MIN(left, room), segment_size(sim));
        part = MIN(part, sim_link_segment_bytes(sim_link_to(socket->peer)));
        if (left > 0 && part == 0)
            return; /* until the peer takes something */
        if (part > 0 && !send_part(socket, piece, part)) {
            finish_send(socket, ERR_IO);
            return;
        }
        send->_sent += part;
        if (send->_sent == piece->length) {
            send->_piece++;
            send->_sent = 0;
        }
    }
}

void sim_send(struct io *io, struct io_send *send)
{
    struct sim_socket *socket = own_socket(io, send->_socket);
    ASSERT(socket->send == NULL);
    socket->send = send;
    send_more(socket);
}

static void window_opened(struct sim_event *event)
{
    struct net_event *net = CONTAINER_OF(event, struct net_event, event);
    struct sim_socket *socket = net->socket;
    free(net);
    if (socket->shard != NULL)
        send_more(socket);
}

static void tell_window(struct sim_socket *socket)
{
    struct sim *sim = socket->sim;
    if (socket->peer != NULL && socket->peer->send != NULL)
        sim_event_at(sim, &new_net_event(socket->peer, window_opened)->event,
                     sim_delay(sim, sim->network.delay_min_ns, sim->network.delay_max_ns));
}

/* ---- receiving
 * ----------------------------------------------------------------------------------------------------------------- */

static bool is_over(const struct sim_socket *socket)
{
    return socket->broken || socket->shut || socket->ended;
}

static enum err over_why(const struct sim_socket *socket)
{
    return socket->broken && !socket->shut ? ERR_RESET : ERR_OK;
}

/* Unread bytes of a broken connection are lost, as a reset loses them. */
static size_t readable_bytes(const struct sim_socket *socket)
{
    return socket->broken ? 0 : in_bytes(socket);
}

static size_t received_part(struct sim *sim, size_t length)
{
    bool is_whole = prng_chance(&sim->machine, sim->network.whole_ppm);
    return is_whole ? length : (size_t)prng_between(&sim->machine, 1, (int64_t)length);
}

static void show(struct sim_socket *socket)
{
    struct io_receiver *receiver = socket->receiver;
    size_t length = MIN(readable_bytes(socket), SHOW_BYTES);
    if (length > 0) {
        length = received_part(socket->sim, length);
        uint8_t *bytes = sim_new(length); /* of its own, so that a use after return is caught */
        memcpy(bytes, socket->in + socket->in_start, length);
        socket->in_start += length;
        tell_window(socket);
        if (in_bytes(socket) > 0 || is_over(socket))
            make_readable(socket);
        receiver->on_bytes(receiver, bytes, length, ERR_OK);
        memset(bytes, 0xd5, length);
        free(bytes);
        return;
    }
    if (!is_over(socket))
        return;
    socket->receiver = NULL;
    receiver->_state &= (uint8_t)~RECEIVER_ON;
    receiver->on_bytes(receiver, NULL, 0, over_why(socket));
}

static void fill(struct sim_socket *socket)
{
    size_t length = MIN(readable_bytes(socket), socket->into_length);
    if (length == 0 && !is_over(socket))
        return;
    struct io_op *op = socket->into;
    socket->into = NULL;
    op->err = length > 0 ? ERR_OK : over_why(socket);
    if (length > 0) {
        length = received_part(socket->sim, length);
        memcpy(socket->into_buffer, socket->in + socket->in_start, length);
        socket->in_start += length;
        tell_window(socket);
    }
    op->result = (int64_t)length;
    op->done(op);
}

void sim_receive_start(struct io *io, struct io_receiver *receiver)
{
    struct sim_socket *socket = own_socket(io, receiver->_socket);
    ASSERT(socket->receiver == NULL && socket->into == NULL);
    receiver->_state = RECEIVER_ON;
    socket->receiver = receiver;
    make_readable(socket);
}

static void receiver_stopped(struct io_op *op)
{
    struct io_receiver *receiver = CONTAINER_OF(op, struct io_receiver, _op);
    struct sim *sim = sim_shard_of(receiver->_io)->node->sim;
    if ((receiver->_state & RECEIVER_ON) != 0)
        sim->sockets[receiver->_socket]->receiver = NULL;
    receiver->stopped(receiver);
}

void sim_receive_stop(struct io *io, struct io_receiver *receiver)
{
    ASSERT((receiver->_state & RECEIVER_STOPPING) == 0);
    receiver->_state |= RECEIVER_STOPPING;
    receiver->_op.done = receiver_stopped;
    sim_complete(sim_shard_of(io), &receiver->_op, ERR_OK, 0); /* bytes may be shown until then, as in a ring */
}

void sim_receive_into(struct io *io, struct io_op *op, io_socket handle, void *buffer, size_t length)
{
    struct sim_socket *socket = own_socket(io, handle);
    ASSERT(socket->receiver == NULL && socket->into == NULL);
    socket->into = op;
    socket->into_buffer = buffer;
    socket->into_length = length;
    make_readable(socket);
}

/* ---- the end of a connection
 * ----------------------------------------------------------------------------------------------------- */

void sim_shutdown(struct io *io, io_socket handle)
{
    struct sim_socket *socket = own_socket(io, handle);
    if (socket->shut)
        return;
    socket->shut = true;
    if (socket->peer != NULL && !socket->broken)
        put_on_way(socket->peer, SEGMENT_END, NULL, 0);
    send_more(socket);
    make_readable(socket);
}

/* Off its shard. With bytes that nobody read, or with a way for more of them, the peer hears of a break. */
static void leave(struct sim_socket *socket, bool tell)
{
    bool unread = in_bytes(socket) > 0;
    if (socket->is_readable)
        list_remove(&socket->link);
    socket->is_readable = false;
    socket->shard = NULL;
    socket->receiver = NULL;
    socket->into = NULL;
    socket->send = NULL;
    free(socket->in);
    socket->in = NULL;
    socket->in_start = socket->in_end = socket->in_capacity = 0;
    struct sim_socket *peer = socket->peer;
    if (!tell || socket->broken || peer == NULL || peer->shard == NULL)
        return;
    if (unread)
        answer_closed(socket);
    else if (!socket->shut)
        put_on_way(peer, SEGMENT_END, NULL, 0);
}

void sim_socket_abandon(struct sim_socket *socket)
{
    answer_closed(socket);
    leave(socket, false);
}

void sim_no_linger(struct io *io, io_socket handle)
{
    own_socket(io, handle)->no_linger = true;
}

bool sim_peer_has_closed(struct io *io, io_socket handle)
{
    return is_over(own_socket(io, handle));
}

void sim_keep_alive(struct io *io, io_socket handle)
{
    own_socket(io, handle)->keeps_alive = true;
}

/* Acknowledgments and keepalive probes are not sent as segments: they get through whenever both directions are open. */
struct io_socket_health sim_socket_health(struct io *io, io_socket handle)
{
    struct sim_socket *socket = own_socket(io, handle);
    const struct sim_socket *peer = socket->peer;
    struct sim *sim = socket->sim;
    struct io_socket_health health = {.round_trip_ms = 2 * sim->network.delay_max_ns / 1000000};
    if (peer == NULL || socket->broken)
        return health;
    bool is_cut = peer->node->silent || sim_is_blocked(socket->node, peer->node, socket->port) ||
                  sim_is_blocked(peer->node, socket->node, socket->port);
    bool is_retransmitting = peer->backoff_ns > 0 && !list_empty(&peer->coming);
    if (!is_cut && !is_retransmitting)
        socket->heard_ns = sim->now_ns;
    bool has_probed = socket->keeps_alive && sim->now_ns - socket->heard_ns >= IO_KEEPALIVE_MS * (int64_t)1000000;
    bool has_sent = socket->sent_ns >= socket->heard_ns && sim->now_ns - socket->sent_ns >= RETRANSMIT_MIN_NS;
    health.is_unacknowledged = is_retransmitting || (is_cut && (has_probed || has_sent));
    health.last_ack_ms = (sim->now_ns - socket->heard_ns) / 1000000;
    return health;
}

/* What waits before a blocked way, or for its retransmission, is still with its sender. */
static void drop_unsent(struct sim_socket *socket)
{
    if (!socket->no_linger || socket->peer == NULL)
        return;
    if (!sim_is_blocked(socket->node, socket->peer->node, socket->port) && socket->peer->backoff_ns == 0)
        return;
    throw_away_coming(socket->peer);
    answer_closed(socket);
}

bool sim_adopt_socket(struct io *io, int from_shard, io_socket handle)
{
    struct sim_shard *shard = sim_shard_of(io);
    struct sim_socket *socket = own_socket(sim_node_io(shard->node, from_shard), handle);
    ASSERT(socket->into == NULL && socket->send == NULL && socket->receiver == NULL);
    socket->shard = shard;
    if (socket->is_readable) {
        list_remove(&socket->link);
        socket->is_readable = false;
        make_readable(socket);
    }
    return true;
}

void sim_close_socket(struct io *io, io_socket handle)
{
    struct sim_socket *socket = own_socket(io, handle);
    ASSERT(socket->into == NULL && socket->send == NULL);
    ASSERT(socket->receiver == NULL);
    drop_unsent(socket);
    leave(socket, true);
}

/* ---- turns, nodes, the room
 * ------------------------------------------------------------------------------------------------------------ */

void sim_net_turn(struct sim_shard *shard)
{
    struct list now;
    list_init(&now);
    sim_listeners_turn(shard);
    list_splice(&now, &shard->readable);
    LIST_POP_EACH (struct sim_socket, socket, &now, link) {
        socket->is_readable = false;
        if (socket->receiver != NULL)
            show(socket);
        else if (socket->into != NULL)
            fill(socket);
    }
}

void sim_net_node_gone(struct sim_node *node)
{
    struct sim *sim = node->sim;
    sim_listeners_gone(node);
    for (int i = 0; i < sim->socket_count; i++) {
        struct sim_socket *socket = sim->sockets[i];
        if (socket->shard == NULL || socket->node != node)
            continue;
        drop_unsent(socket);
        sim_socket_abandon(socket);
    }
}

int sim_node_open_sockets(const struct sim_node *node)
{
    int count = 0;
    for (int i = 0; i < node->sim->socket_count; i++)
        count += node->sim->sockets[i]->shard != NULL && node->sim->sockets[i]->node == node;
    return count + sim_listeners_count(node);
}

void sim_net_free(struct sim *sim)
{
    for (int i = 0; i < sim->socket_count; i++) {
        throw_away_coming(sim->sockets[i]);
        free(sim->sockets[i]->in);
        free(sim->sockets[i]);
    }
    free(sim->sockets);
    if (sim->tap != NULL)
        sim->tap->closed(sim->tap);
}
