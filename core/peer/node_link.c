#include "core/peer/node_link.h"

static void node_link_advance(struct node_link *link);

/* ---- telling ---------------------------------------------------------------------------------------------------- */

static void node_link_fail_waiting(struct node_link *link, enum err err)
{
    LIST_EACH(it, &link->_waiting)
    CONTAINER_OF(it, struct node_call, _link)->err = err;
    list_splice(&link->_failed, &link->_waiting);
    io_at_turn_end(link->_io, &link->_hook);
}

static void node_link_turn_end(struct io_hook *hook)
{
    struct node_link *link = CONTAINER_OF(hook, struct node_link, _hook);
    struct list failed;
    list_init(&failed);
    list_splice(&failed, &link->_failed); /* a done() that asks again is not caught in this loop */
    for (struct list *it; (it = list_pop_front(&failed)) != NULL;) {
        struct node_call *call = CONTAINER_OF(it, struct node_call, _link);
        call->done(call);
    }
    node_link_advance(link);
}

/* ---- sending ---------------------------------------------------------------------------------------------------- */

static void node_link_answered(struct peer_call *got)
{
    struct node_call *call = CONTAINER_OF(got, struct node_call, got);
    call->err = got->err;
    call->done(call);
}

static void node_link_send(struct node_link *link, struct node_call *call)
{
    int version = peer_version(&link->_peer, call->api_key);
    if (call->version_max > 0 && version > call->version_max)
        version = call->version_max;
    call->got = (struct peer_call){.done = node_link_answered, .arena = call->arena, .timeout_ms = call->timeout_ms};
    bool fits = version >= 0 && version >= call->version_min;
    call->err =
        fits ? peer_send(&link->_peer, &call->got, call->api_key, (int16_t)version, call->request) : ERR_UNSUPPORTED;
    if (call->err == ERR_OK)
        return;
    list_push_back(&link->_failed, &call->_link);
    io_at_turn_end(link->_io, &link->_hook);
}

static void node_link_connect(struct node_link *link)
{
    link->_peer.address = link->_address;
    link->_peer.client_id = link->client_id;
    link->_peer.drops_unsent = link->drops_unsent;
    link->_peer.connect_timeout_ms = link->connect_timeout_ms;
    enum err err = peer_open(&link->_peer);
    if (err != ERR_OK)
        node_link_fail_waiting(link, err);
}

static void node_link_look_up(struct io_job *job, struct fs *fs)
{
    struct node_link *link = CONTAINER_OF(job, struct node_link, _lookup);
    link->_lookup_err = io_resolve(link->_io, link->_lookup_host, link->_lookup_port, &link->_address);
}

static void node_link_looked_up(struct io_job *job)
{
    struct node_link *link = CONTAINER_OF(job, struct node_link, _lookup);
    link->_is_looking_up = false;
    bool is_old = link->_lookup_port != link->_port || strcmp(link->_lookup_host, link->_host) != 0;
    if (link->_lookup_err != ERR_OK && !is_old)
        node_link_fail_waiting(link, link->_lookup_err);
    else if (!is_old && !link->_is_closing && !list_empty(&link->_waiting))
        node_link_connect(link);
    node_link_advance(link);
}

/* What comes next, whatever has just ended. */
static void node_link_advance(struct node_link *link)
{
    if (link->_peer.state == PEER_UP && !link->_is_closing)
        for (struct list *it; (it = list_pop_front(&link->_waiting)) != NULL;)
            node_link_send(link, CONTAINER_OF(it, struct node_call, _link));
    if (link->_peer.state != PEER_OFF || link->_is_looking_up)
        return;
    if (link->_is_closing) {
        void (*closed)(struct node_link *) = link->_closed;
        if (!list_empty(&link->_failed) || closed == NULL)
            return;
        link->_closed = NULL;
        io_hook_stop(&link->_hook);
        closed(link);
        return;
    }
    if (list_empty(&link->_waiting))
        return;
    if (link->_host[0] == '\0') {
        node_link_fail_waiting(link, ERR_NOT_FOUND);
    } else if (io_address_parse(link->_host, link->_port, &link->_address)) {
        node_link_connect(link);
    } else {
        memcpy(link->_lookup_host, link->_host, sizeof link->_host);
        link->_lookup_port = link->_port;
        link->_lookup = (struct io_job){.work = node_link_look_up, .done = node_link_looked_up};
        link->_is_looking_up = true;
        io_job_start(link->_io, &link->_lookup);
    }
}

static void node_link_is_connected(struct peer *peer)
{
    node_link_advance(CONTAINER_OF(peer, struct node_link, _peer));
}

static void node_link_is_down(struct peer *peer, enum err why)
{
    struct node_link *link = CONTAINER_OF(peer, struct node_link, _peer);
    if (!link->_was_moved || link->_is_closing)
        node_link_fail_waiting(link, why); /* whoever asked does it again, after a pause of its own */
    link->_was_moved = false;
    io_at_turn_end(link->_io, &link->_hook);
}

/* ---- life ------------------------------------------------------------------------------------------------------- */

void node_link_ask(struct node_link *link, struct node_call *call)
{
    ASSERT(call->done != NULL && call->arena != NULL && !link->_is_closing);
    list_push_back(&link->_waiting, &call->_link);
    io_at_turn_end(link->_io, &link->_hook);
}

bool node_link_is_up(const struct node_link *link)
{
    return link->_peer.state == PEER_UP;
}

void node_link_range(const struct node_link *link, int16_t api_key, int16_t *lowest, int16_t *highest)
{
    ASSERT(api_key >= 0 && api_key < PEER_APIS);
    *lowest = link->_peer._lowest[api_key];
    *highest = link->_peer._highest[api_key];
}

static void node_link_move(struct node_link *link)
{
    if (link->_peer.state != PEER_OFF) {
        link->_was_moved = true;
        peer_close(&link->_peer);
    }
}

void node_link_mean(struct node_link *link, int64_t life)
{
    if (life != link->_life)
        node_link_move(link);
    link->_life = life;
}

void node_link_aim(struct node_link *link, struct slice host, uint16_t port)
{
    size_t length = host.length < NODE_LINK_HOST_SIZE ? host.length : 0; /* no name is longer */
    if (link->_port == port && slice_equal_string(host, link->_host))
        return;
    memcpy(link->_host, host.data == NULL ? (const uint8_t *)"" : host.data, length);
    link->_host[length] = '\0';
    link->_port = port;
    node_link_move(link);
}

void node_link_init(struct node_link *link, struct io *io)
{
    *link = (struct node_link){._io = io, .connect_timeout_ms = 5000, ._hook.run = node_link_turn_end};
    peer_init(&link->_peer, io);
    link->_peer.up = node_link_is_connected;
    link->_peer.down = node_link_is_down;
    list_init(&link->_waiting);
    list_init(&link->_failed);
}

void node_link_close(struct node_link *link, void (*closed)(struct node_link *link))
{
    ASSERT(!link->_is_closing);
    link->_is_closing = true;
    link->_closed = closed;
    node_link_fail_waiting(link, ERR_CANCELED);
    peer_close(&link->_peer);
}

void node_link_fini(struct node_link *link)
{
    io_hook_stop(&link->_hook);
    peer_fini(&link->_peer);
}
