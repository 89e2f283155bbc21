#include "tests/sim/clients/connection.h"

#include "tests/sim/link.h"

#include <stdlib.h>

struct connection {
    struct peer peer;
    struct connections *owner;
    struct connection **slot; /* NULL: the client has given up */
    struct list link, exchanges;
    int64_t close_ns; /* once the client has given up */
    bool loses_responses, has_named_software;
};

static int64_t connection_now_ns(const struct connection *connection)
{
    return sim_now_ns(connection->owner->cluster->sim);
}

static void exchange_free(struct exchange *exchange)
{
    list_remove(&exchange->_link);
    arena_fini(&exchange->_arena);
    free(exchange);
}

void exchange_decode(const struct exchange *exchange, void *response)
{
    if (peer_decode(&exchange->_call, response) != ERR_OK)
        cluster_broke(exchange->_connection->owner->cluster, "K7: a response of API %d is malformed",
                      exchange->api_key);
}

void connection_abandon(struct connection *connection)
{
    enum { LINGER_MS = 20 };
    if (connection == NULL || connection->slot == NULL)
        return;
    *connection->slot = NULL;
    connection->slot = NULL;
    bool is_up = connection->peer.state == PEER_UP;
    LIST_EACH_ENTRY (struct exchange, exchange, &connection->exchanges, _link) {
        bool is_delayed = is_up && exchange->_state == EXCHANGE_QUEUED;
        if (is_delayed)
            connection->close_ns = MAX(connection->close_ns, exchange->_send_ns + LINGER_MS * MS);
        exchange->done(exchange, is_delayed || exchange->_state == EXCHANGE_SENT ? EXCHANGE_UNDER_WAY : EXCHANGE_OVER);
    }
    if (!is_up)
        peer_close(&connection->peer);
}

static void exchange_done(struct peer_call *call)
{
    struct exchange *exchange = CONTAINER_OF(call, struct exchange, _call);
    struct connection *connection = exchange->_connection;
    if (call->err != ERR_OK) {
        connection_abandon(connection);
    } else if (connection->slot == NULL || connection->loses_responses) {
        exchange->_state = EXCHANGE_LOST;
    } else {
        list_remove(&exchange->_link);
        exchange->done(exchange, EXCHANGE_RESPONSE);
        exchange_free(exchange);
    }
}

static void connection_name_software(struct connection *connection, const char *software)
{
    if (software == NULL || connection->has_named_software)
        return;
    const struct api_versions_request request = {.client_software_name = slice_from_string(software),
                                                 .client_software_version = SLICE_LITERAL("1")};
    link_call(&connection->peer, NULL, 0, API_VERSIONS, 3, &request);
    connection->has_named_software = true;
}

static void connection_flush(struct peer *peer)
{
    struct connection *connection = CONTAINER_OF(peer, struct connection, peer);
    LIST_EACH_ENTRY (struct exchange, exchange, &connection->exchanges, _link) {
        if (exchange->_state != EXCHANGE_QUEUED)
            continue;
        bool is_late = connection->slot == NULL;
        if (peer->state != PEER_UP || connection_now_ns(connection) < exchange->_send_ns ||
            (is_late && exchange->may_arrive_late != NULL && !exchange->may_arrive_late(exchange)))
            return;
        if (is_late)
            cluster_say(connection->owner->cluster, "a request of API %d arrives late", exchange->api_key);
        connection->owner->late_count += is_late;
        connection_name_software(connection, exchange->software);
        exchange->_state = EXCHANGE_SENT;
        exchange->_call = (struct peer_call){.done = exchange_done, .arena = &exchange->_arena};
        enum err err = peer_send(peer, &exchange->_call, exchange->api_key, exchange->version, exchange->request);
        ASSERT(err == ERR_OK);
        if (is_late && exchange->is_repeated)
            link_call(peer, NULL, 0, exchange->api_key, exchange->version, exchange->request);
        sim_node_wake(connection->owner->cluster->client_node);
    }
}

static void connection_down(struct peer *peer, enum err why)
{
    connection_abandon(CONTAINER_OF(peer, struct connection, peer));
}

static void connection_open(struct connections *connections, struct connection **slot, int32_t node)
{
    struct cluster *cluster = connections->cluster;
    struct connection *connection = calloc(1, sizeof *connection);
    ASSERT(node >= 1 && node <= cluster->count);
    *slot = connection;
    connection->owner = connections;
    connection->slot = slot;
    list_init(&connection->exchanges);
    list_push_back(&connections->all, &connection->link);
    peer_init(&connection->peer, sim_node_io(cluster->client_node, 0));
    connection->peer.up = connection_flush;
    connection->peer.down = connection_down;
    connection->peer.client_id = SLICE_LITERAL("producer");
    sim_node_address(cluster->hosts[node - 1].node, HOST_PORT, &connection->peer.address);
    enum err err = peer_open(&connection->peer);
    ASSERT(err == ERR_OK);
    sim_node_wake(cluster->client_node);
}

static void connection_draw_fault(struct connection *connection, struct exchange *exchange)
{
    struct prng *prng = connection->owner->prng;
    if (!prng_chance(prng, connection->owner->fault_ppm))
        return;
    int64_t timeout_ns = REQUEST_TIMEOUT_MS * MS;
    uint64_t kind = prng_below(prng, 4);
    if (kind == 0)
        connection->loses_responses = true;
    else
        exchange->_send_ns +=
            kind == 1 ? prng_between(prng, timeout_ns, 3 * timeout_ns) : prng_between(prng, 0, timeout_ns);
}

void connection_send(struct connections *connections, struct connection **slot, int32_t node, struct exchange *exchange)
{
    if (*slot == NULL)
        connection_open(connections, slot, node);
    struct connection *connection = *slot;
    exchange->_connection = connection;
    exchange->_send_ns = connection_now_ns(connection);
    exchange->_deadline_ns = exchange->_send_ns + REQUEST_TIMEOUT_MS * MS;
    arena_init(&exchange->_arena, io_mem(sim_node_io(connections->cluster->client_node, 0)), PEER_RESPONSE_MAX);
    list_push_back(&connection->exchanges, &exchange->_link);
    connection_draw_fault(connection, exchange);
    connection_flush(&connection->peer);
}

static void connection_fini(struct connection *connection)
{
    connection->slot = NULL;
    peer_fini(&connection->peer);
    LIST_EACH_ENTRY (struct exchange, exchange, &connection->exchanges, _link)
        exchange_free(exchange);
}

void connections_turn(struct connections *connections)
{
    int64_t now_ns = sim_now_ns(connections->cluster->sim);
    LIST_EACH_ENTRY (struct connection, connection, &connections->all, link) {
        connection_flush(&connection->peer);
        if (!list_empty(&connection->exchanges) &&
            now_ns >= CONTAINER_OF(connection->exchanges.next, struct exchange, _link)->_deadline_ns)
            connection_abandon(connection);
        if (connection->slot != NULL || now_ns < connection->close_ns)
            continue;
        if (connection->peer.state != PEER_OFF) {
            peer_close(&connection->peer);
            sim_node_wake(connections->cluster->client_node);
            continue;
        }
        connection_fini(connection);
        list_remove(&connection->link);
        free(connection);
    }
}

void connections_close(struct connections *connections)
{
    LIST_EACH_ENTRY (struct connection, connection, &connections->all, link)
        connection_fini(connection);
}

void connections_free(struct connections *connections)
{
    LIST_EACH_ENTRY (struct connection, connection, &connections->all, link)
        free(connection);
}
