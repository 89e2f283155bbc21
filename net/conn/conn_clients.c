#include "net/conn/conn_clients.h"

#include "core/clients/client_table.h"
#include "net/conn/authentication.h"
#include "net/conn/conn.h"
#include "net/conn/unacknowledged.h"

/* NULL: no memory. */
static struct client_table *conn_clients_table(struct conn_server *server)
{
    struct mem *mem = io_mem(server->io);
    if (RINGMAIN_CLIENTS && server->_clients == NULL && (server->_clients = MEM_NEW(mem, struct client_table)) != NULL)
        client_table_init(server->_clients, mem, (uint64_t)io_now_ns(server->io));
    return server->_clients;
}

void conn_clients_fini(struct conn_server *server)
{
    if (server->_clients == NULL)
        return;
    client_table_fini(server->_clients);
    MEM_DELETE(io_mem(server->io), server->_clients);
    server->_clients = NULL;
}

/* ---- a connection's entry ---------------------------------------------------------------------------------------- */

/* request: NULL if none has arrived. False: the connection has no entry, for lack of memory. */
static bool conn_clients_identify(struct conn *conn, const struct request *request)
{
    struct conn_server *server = conn->server;
    struct conn_client *client = &conn->client;
    struct client_table *table = conn_clients_table(server);
    struct client_entry *previous = client->entry;
    struct slice id = request != NULL ? request->header.client_id : SLICE_NULL;
    struct client_key key = {0};
    if (table == NULL)
        return false;
    io_address_format(&conn->session.peer, key.address);
    client_text_set(key.client_id, sizeof key.client_id, id);
    if (!conn->awaits_login) {
        client_text_set(key.user, sizeof key.user, conn->session.principal.name);
        key.is_node = request != NULL && server->is_from_node != NULL &&
                      server->is_from_node(request, slice_from_string(client->software.name));
    }
    client->entry = client_table_hold(table, &key, io_now_ns(server->io));
    client->id_length = (uint32_t)id.length;
    if (client->software.name[0] != '\0' && !client->entry->key.is_merged)
        client->entry->software = client->software;
    if (previous != NULL)
        client_table_release(table, previous, io_now_ns(server->io));
    return true;
}

/* Also for a connection that is in its handshake, or whose first request is still running. NULL: no memory. */
static struct client_entry *conn_clients_entry(struct conn *conn)
{
    const struct request *first =
        list_empty(&conn->requests) ? NULL : CONTAINER_OF(conn->requests.next, struct request, _link);
    if (conn->client.entry == NULL || (!conn->client.is_counted && first != NULL))
        conn_clients_identify(conn, first);
    if (conn->client.entry != NULL)
        client_entry_advance(conn->client.entry, io_now_ns(conn->server->io));
    return conn->client.entry;
}

static bool conn_clients_has_id(const struct conn_client *client, struct slice id)
{
    return id.length == client->id_length &&
           (id.length == 0 || memcmp(id.data, client->entry->key.client_id, MIN(id.length, CLIENT_ID_SIZE - 1)) == 0);
}

/* ---- counting ---------------------------------------------------------------------------------------------------- */

static void conn_clients_count_traffic(struct conn *conn, const struct request *request)
{
    struct traffic_pair_key key = {.client = &conn->client.entry->traffic,
                                   .api = request->header.api_key == API_PRODUCE ? TRAFFIC_PRODUCE : TRAFFIC_FETCH};
    for (const struct request_traffic *traffic = &request->traffic; traffic != NULL; traffic = traffic->earlier) {
        key.topic_id = traffic->topic_id;
        traffic_table_count(&conn->server->_clients->traffic, &key, &traffic->counts, request->_answered_ns);
    }
}

void conn_clients_count_request(struct conn *conn, struct request *request)
{
    enum { FIRST_WITH_LEADER_HINT = 10 };
    struct conn_client *client = &conn->client;
    client->lacks_leader_hint |=
        request->header.api_key == API_PRODUCE && request->header.version < FIRST_WITH_LEADER_HINT;
    if (!RINGMAIN_CLIENTS)
        return;
    bool is_known = client->is_counted && conn_clients_has_id(client, request->header.client_id);
    if (UNLIKELY(!is_known) && (!conn_clients_identify(conn, request) || conn->awaits_login))
        return;
    struct client_entry *entry = client->entry;
    client_entry_advance(entry, request->_answered_ns);
    client_entry_count(entry, CLIENT_NEW_CONNECTIONS, !client->is_counted);
    client_entry_count(entry, CLIENT_REQUESTS, 1);
    client_entry_count(entry, CLIENT_BYTES_IN, REQUEST_SIZE_BYTES + request->_frame_size);
    if (request->_outcome == OUTCOME_RESPOND)
        client_entry_count(entry, CLIENT_BYTES_OUT,
                           (uint32_t)get_i32(request_response(request)->data) + (uint64_t)REQUEST_SIZE_BYTES);
    client_entry_count(entry, CLIENT_ERRORS, request->_told || request->_error > 0);
    client_entry_count(entry, CLIENT_CREATED, request->created_count);
    client->is_counted = true;
    if (request->traffic.is_used)
        conn_clients_count_traffic(conn, request);
    if (UNLIKELY(request->header.api_key == API_INIT_PRODUCER_ID)) {
        client_entry_count(entry, CLIENT_PRODUCER_IDS, 1);
        client->unused_id_count++;
    }
}

/* A client can make up producer ids without InitProducerId. The first one of a connection is not counted, because a
 * producer requests its id from one broker and sends batches to all. */
void conn_clients_note_first_batch(const struct request *request, int64_t producer_id)
{
    struct conn *conn = request->_conn;
    if (conn == NULL || (conn->client.has_produced && conn->client.producer_id == producer_id))
        return;
    struct conn_client *client = &conn->client;
    if (client->unused_id_count > 0)
        client->unused_id_count--;
    else if (client->has_produced && conn_clients_entry(conn) != NULL)
        client_entry_count(client->entry, CLIENT_PRODUCER_IDS, 1);
    client->has_produced = true;
    client->producer_id = producer_id;
}

void conn_clients_note_software(const struct request *request, struct slice name, struct slice version)
{
    if (request->_conn == NULL || name.length == 0)
        return;
    struct client_software *software = &request->_conn->client.software;
    client_text_set(software->name, sizeof software->name, name);
    client_text_set(software->version, sizeof software->version, version);
    request->_conn->client.may_overtake = unacknowledged_may_overtake(name, version);
}

void conn_clients_count_refusal(struct conn_server *server, const struct io_address *peer)
{
    struct client_table *table = conn_clients_table(server);
    int64_t now_ns = io_now_ns(server->io);
    struct client_key key = {0};
    if (table == NULL)
        return;
    io_address_format(peer, key.address);
    struct client_entry *entry = client_table_hold(table, &key, now_ns);
    client_entry_advance(entry, now_ns);
    client_entry_count(entry, CLIENT_NEW_CONNECTIONS, 1);
    client_entry_count(entry, CLIENT_ERRORS, 1);
    client_table_release(table, entry, now_ns);
}

void conn_clients_close(struct conn *conn)
{
    struct client_entry *entry = conn_clients_entry(conn);
    if (entry == NULL)
        return;
    client_entry_count(entry, CLIENT_NEW_CONNECTIONS, !conn->client.is_counted);
    client_entry_count(entry, CLIENT_ERRORS,
                       conn->awaits_login && conn->authentication->state == AUTHENTICATION_FAILED);
    client_table_release(conn->server->_clients, entry, io_now_ns(conn->server->io));
}

/* ---- for the operator -------------------------------------------------------------------------------------------- */

/* A running request is not inspected, because another shard may be using it. */
static void conn_clients_measure(struct conn *conn, struct client_entry *entry)
{
    entry->memory_bytes += sizeof *conn + conn->held_bytes + conn->stash_size;
    if (conn->block != NULL)
        entry->memory_bytes += conn->block->capacity - conn->frame_begin;
    LIST_EACH_ENTRY (struct request, request, &conn->requests, _link) {
        entry->memory_bytes += sizeof *request;
        if (request->_state != REQUEST_ANSWERED && request->_state != REQUEST_SENDING)
            continue;
        entry->memory_bytes += request->_response_bytes;
        entry->unsent_bytes += wire_writer_total(request_response(request));
    }
}

void conn_clients_collect(struct conn_server *server, struct client_summary *summary)
{
    LIST_EACH_ENTRY (struct conn, conn, &server->_conns, link)
        if (conn_clients_entry(conn) != NULL)
            conn_clients_measure(conn, conn->client.entry);
    if (server->_clients != NULL)
        client_table_collect(server->_clients, io_now_ns(server->io), summary);
}

void conn_clients_collect_traffic(struct conn_server *server, const struct traffic_query *query,
                                  struct traffic_summary *summary)
{
    if (server->_clients != NULL)
        traffic_table_collect(&server->_clients->traffic, query, summary);
}

bool conn_clients_are_connected(struct conn_server *server)
{
    LIST_EACH_ENTRY (struct conn, conn, &server->_conns, link) {
        if (conn->closing || server->config->listeners_parsed[conn->session.listener].is_controller)
            continue;
        const struct client_entry *entry = conn_clients_entry(conn);
        if (entry == NULL || !entry->key.is_node)
            return true;
    }
    return false;
}

void conn_clients_close_old_producers(struct conn_server *server)
{
    LIST_EACH_ENTRY (struct conn, conn, &server->_conns, link)
        if (conn->client.lacks_leader_hint && conn->request_count == 0 && !conn->closing)
            conn_close(conn);
}

static bool conn_clients_is_selected(struct conn *conn, const struct conn_selection *selection)
{
    static const struct client_key unknown;
    const struct client_selection *clients = &selection->clients;
    const struct io_address *peer = &conn->session.peer;
    const struct client_key *key = conn_clients_entry(conn) != NULL ? &conn->client.entry->key : &unknown;
    char address[IO_ADDRESS_TEXT_SIZE];
    bool is_spared =
        peer->port == selection->spared->port && memcmp(peer->bytes, selection->spared->bytes, sizeof peer->bytes) == 0;
    if (conn->closing || key->is_node || is_spared)
        return false;
    io_address_format(peer, address);
    if (clients->address.length > 0 && !slice_equal_string(clients->address, address))
        return false;
    if (clients->user.length > 0 && (conn->awaits_login || !slice_equal(clients->user, conn->session.principal.name)))
        return false;
    return client_selection_has_id(clients, key);
}

int32_t conn_clients_disconnect(struct conn_server *server, const struct conn_selection *selection)
{
    int32_t count = 0;
    LIST_EACH_ENTRY (struct conn, conn, &server->_conns, link) {
        if (conn_clients_is_selected(conn, selection)) {
            conn_close(conn);
            count++;
        }
    }
    return count;
}
