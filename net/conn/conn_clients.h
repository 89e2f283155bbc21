/* net/conn/conn_clients.h -- counts what the connections of a shard do in its table of clients.
 *
 * A request is counted when its handler has finished, because the client's software and user are known only then. A
 * connection that ends before that, or before its SASL login, is counted when it ends. Each request costs a comparison
 * of its client id and a few additions; the table is searched only when a connection's client id changes.
 *
 * Threads: the connection's shard. Memory: that of core/clients/client_table.h. `make CLIENTS=off` counts nothing.
 */
#ifndef RINGMAIN_NET_CONN_CONN_CLIENTS_H
#define RINGMAIN_NET_CONN_CONN_CLIENTS_H

#include "core/clients/traffic_table.h"
#include "net/conn/server.h"

/* A connection's part. */
struct conn_client {
    struct client_entry *entry; /* NULL: none yet */
    uint32_t id_length;         /* of the client id that it was found for, before the truncation */
    bool is_counted;            /* as a new connection */
    bool has_produced;
    bool lacks_leader_hint;   /* it has used a version of Produce whose response cannot name the new leader */
    bool may_overtake;        /* by its software (unacknowledged_may_overtake) */
    int64_t producer_id;      /* of the last batch that began a sequence */
    uint64_t unused_id_count; /* InitProducerId requests that no such batch has followed */
    struct client_software software;
};

void conn_clients_count_request(struct conn *conn, struct request *request); /* its handler has finished */
void conn_clients_count_refusal(struct conn_server *server, const struct io_address *peer);
void conn_clients_close(struct conn *conn); /* before its session's principal is freed */
void conn_clients_fini(struct conn_server *server);

/* For handlers on the connection's shard. They ignore a request without a connection. */
void conn_clients_note_software(const struct request *request, struct slice name, struct slice version);
void conn_clients_note_first_batch(const struct request *request, int64_t producer_id); /* its sequence is 0 */

void conn_clients_collect(struct conn_server *server, struct client_summary *summary);
void conn_clients_collect_traffic(struct conn_server *server, const struct traffic_query *query,
                                  struct traffic_summary *summary);
/* Whether a broker listener has a connection that is not another node's. */
bool conn_clients_are_connected(struct conn_server *server);
/* After a handover: closes the idle connections of producers that get no leader hint (KIP-951). librdkafka then asks
 * for metadata at once, but only 250 ms after an error. */
void conn_clients_close_old_producers(struct conn_server *server);

struct conn_selection {
    struct client_selection clients;
    const struct io_address *spared; /* the peer of a connection that stays open, with its port */
};
/* Closes the selected connections, but none of a node. Returns their number. */
int32_t conn_clients_disconnect(struct conn_server *server, const struct conn_selection *selection);

#endif
