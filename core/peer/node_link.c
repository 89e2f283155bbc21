#include "core/peer/node_link.h"

static const int64_t name_check_interval_ns = 2000000000, recheck_min_ns = 2000000000;

static void node_link_advance(struct node_link *link);
static void node_link_move(struct node_link *link);

/* ---- telling ---------------------------------------------------------------------------------------------------- */

static void node_link_fail_waiting(struct node_link *link, enum err err)
{
    LIST_EACH (it, &link->_waiting)
        CONTAINER_OF(it, struct node_call, _link)->err = err;
    list_splice(&link->_failed, &link->_waiting);
    io_at_turn_end(link->_io, &link->_hook);
}

static void node_link_turn_end(struct io_hook *hook)
{
    struct node_link *link = CONTAINER_OF(hook, struct node_link, _hook);
    struct list failed;
    list_take(&failed, &link->_failed); /* a request that done() sends is not failed by this loop */
    LIST_POP_EACH (struct node_call, call, &failed, _link)
        call->done(call);
    node_link_advance(link);
}

/* ---- sending ---------------------------------------------------------------------------------------------------- */

static void node_link_call_done(struct peer_call *got)
{
    struct node_call *call = CONTAINER_OF(got, struct node_call, got);
    struct node_link *link = call->_owner;
    call->err = got->err;
    link->_has_lost_call |= got->err != ERR_OK;
    call->done(call);
    if (link->_peer.state == PEER_UP) /* the call has a response, and done() has not rejected it */
        link_log_success(&link->_log, &link->_peer, link->purpose);
}

static void node_link_send(struct node_link *link, struct node_call *call)
{
    int version = peer_version(&link->_peer, call->api_key);
    if (call->version_max > 0 && version > call->version_max)
        version = call->version_max;
    call->got = (struct peer_call){.done = node_link_call_done,
                                   .arena = call->arena,
                                   .timeout_ms = call->timeout_ms,
                                   .extra_wait_ms = call->extra_wait_ms};
    call->_owner = link;
    if (!peer_awaits_response(&link->_peer))
        link->_log.attempt_ns = io_now_ns(link->_io);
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
    link->_log.attempt_ns = link->_name_checked_ns = io_now_ns(link->_io);
    link->_peer.endpoint = link->_endpoint;
    link->_peer.security = link->security;
    link->_peer.node_id = link->_node_id;
    link->_peer.cluster_id = link->_cluster_id;
    link->_peer.detects_stalls = link->detects_stalls;
    link->_peer.client_id = link->client_id;
    link->_peer.drops_unsent = link->drops_unsent;
    link->_peer.connect_timeout_ms = link->connect_timeout_ms;
    link->_peer.secure_timeout_ms = link->secure_timeout_ms;
    enum err err = peer_open(&link->_peer);
    if (err != ERR_OK)
        node_link_fail_waiting(link, err);
}

/* A node that cannot confirm its id may be the wrong one, reached by an outdated address. So between requests its name
 * is resolved again now and then, and the connection is closed once the name no longer has that address. */
static void node_link_check_name(struct node_link *link)
{
    struct peer *peer = &link->_peer;
    struct io_lookup lookup;
    if (peer->is_verified || link->_node_id < 0 || peer_awaits_response(peer) ||
        io_now_ns(link->_io) - link->_name_checked_ns < name_check_interval_ns)
        return;
    link->_name_checked_ns = io_now_ns(link->_io);
    io_lookup_refresh(link->_io, peer->endpoint.host, &lookup);
    if (lookup.addresses.count > 0 && io_addresses_find(&lookup.addresses, &peer->dialer.address) < 0)
        node_link_move(link);
}

/* What comes next, whatever has just ended. */
static void node_link_advance(struct node_link *link)
{
    if (link->_peer.state == PEER_UP && !list_empty(&link->_waiting))
        node_link_check_name(link);
    if (link->_peer.state == PEER_UP && !link->_is_closing)
        for (struct list *it; (it = list_pop_front(&link->_waiting)) != NULL;)
            node_link_send(link, CONTAINER_OF(it, struct node_call, _link));
    if (link->_peer.state != PEER_OFF)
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
    if (link->_endpoint.host[0] == '\0')
        node_link_fail_waiting(link, ERR_NOT_FOUND);
    else
        node_link_connect(link);
}

/* The user of a failing link may stop using it, as a follower does whose leader was replaced. The warning still gets
 * its closing line. The pause grows with the outage, since the node may have been removed for good. */
static void node_link_recheck_later(struct node_link *link)
{
    if (link->_log.warned_ns == 0 || link->_is_closing)
        return;
    int64_t now_ns = io_now_ns(link->_io), pause_ns = recheck_min_ns + (now_ns - link->_log.first_failure_ns) / 10;
    enum err err = io_timer_start(link->_io, &link->_recheck, now_ns + pause_ns);
    MAYBE(err != ERR_OK); /* the next request logs it */
}

static void node_link_recheck(struct io_timer *timer)
{
    struct node_link *link = CONTAINER_OF(timer, struct node_link, _recheck);
    if (link->_log.warned_ns != 0 && link->_peer.state == PEER_OFF && link->_endpoint.host[0] != '\0')
        node_link_connect(link);
}

static void node_link_is_connected(struct peer *peer)
{
    struct node_link *link = CONTAINER_OF(peer, struct node_link, _peer);
    if (list_empty(&link->_waiting))
        link_log_success(&link->_log, peer, link->purpose);
    node_link_advance(link);
}

static void node_link_is_down(struct peer *peer, enum err why)
{
    struct node_link *link = CONTAINER_OF(peer, struct node_link, _peer);
    bool has_failed = link->_has_lost_call || !list_empty(&link->_waiting) || why == ERR_WRONG_NODE;
    if (has_failed && why != ERR_CANCELED && !link->_was_moved && !link->_is_closing && !link->is_searching)
        link_log_failure(&link->_log, peer, link->purpose, why);
    link->_has_lost_call = false;
    node_link_recheck_later(link);
    if (!link->_was_moved || link->_is_closing)
        node_link_fail_waiting(link, why); /* the caller retries after its own backoff */
    link->_was_moved = false;
    io_at_turn_end(link->_io, &link->_hook);
}

/* ---- life ------------------------------------------------------------------------------------------------------- */

void node_link_request(struct node_link *link, struct node_call *call)
{
    ASSERT(call->done != NULL && call->arena != NULL && !link->_is_closing);
    list_push_back(&link->_waiting, &call->_link);
    io_at_turn_end(link->_io, &link->_hook);
}

bool node_link_is_up(const struct node_link *link)
{
    return link->_peer.state == PEER_UP;
}

bool node_link_is_verified(const struct node_link *link)
{
    return node_link_is_up(link) && link->_peer.is_verified;
}

bool node_link_serves_idle_fetches(const struct node_link *link)
{
    return node_link_is_up(link) && link->_peer.serves_idle_fetches;
}

bool node_link_is_off(const struct node_link *link)
{
    return link->_peer.state == PEER_OFF;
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

void node_link_set_epoch(struct node_link *link, int64_t epoch)
{
    if (epoch != link->_epoch)
        node_link_move(link);
    link->_epoch = epoch;
}

void node_link_set_target(struct node_link *link, const struct node_target *target)
{
    bool is_unchecked = link->_peer.state != PEER_OFF && link->_peer.cluster_id == NULL && link->_peer.node_id >= 0;
    if (is_unchecked && target->cluster_id != NULL)
        node_link_move(link);
    link->_cluster_id = target->cluster_id;
    bool is_same_node = link->_node_id == target->node_id || target->host.length == 0;
    if (is_same_node && link->_endpoint.port == target->port && link->_endpoint.security == target->security &&
        slice_equal_string(target->host, link->_endpoint.host))
        return;
    if (target->host.length > 0) { /* a link that pauses without a target keeps its node's series of failures */
        if (link->_node_id != target->node_id || target->node_id < 0)
            link->_log = (struct link_log){.is_reported = false};
        link->_node_id = target->node_id;
    }
    link->_endpoint.security = target->security;
    bool fits = stream_endpoint_set(&link->_endpoint, target->host, target->port);
    MAYBE(fits); /* no name is longer: requests fail as without a target */
    node_link_move(link);
}

void node_link_aim(struct node_link *link, struct slice host, uint16_t port)
{
    node_link_set_target(link, &(struct node_target){.node_id = -1, .host = host, .port = port});
}

bool node_link_is_securing(const struct node_link *link)
{
    return peer_is_securing(&link->_peer);
}

void node_link_cancel(struct node_link *link)
{
    if (node_link_is_securing(link))
        node_link_fail_waiting(link, ERR_CANCELED);
    else
        node_link_aim(link, SLICE_LITERAL(""), 0);
}

void node_link_reject(struct node_link *link)
{
    if (link->_peer.state == PEER_UP)
        peer_fail(&link->_peer, ERR_WRONG_NODE);
}

void node_link_rotate(struct node_link *link)
{
    if (link->_peer.state != PEER_UP || link->_peer.dialer.addresses.count < 2)
        return;
    dialer_skip_address(&link->_peer.dialer);
    node_link_move(link);
}

void node_link_init(struct node_link *link, struct io *io)
{
    *link = (struct node_link){.connect_timeout_ms = 5000,
                               .secure_timeout_ms = 30000, /* Kafka's socket.connection.setup.timeout.max.ms */
                               .purpose = "inter-broker",
                               .drops_unsent = true,
                               .detects_stalls = true,
                               ._io = io,
                               ._node_id = -1,
                               ._recheck.fire = node_link_recheck,
                               ._hook.run = node_link_turn_end};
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
    io_timer_stop(link->_io, &link->_recheck);
    node_link_fail_waiting(link, ERR_CANCELED);
    peer_close(&link->_peer);
}

void node_link_fini(struct node_link *link)
{
    io_hook_stop(&link->_hook);
    io_timer_stop(link->_io, &link->_recheck);
    peer_fini(&link->_peer);
}
