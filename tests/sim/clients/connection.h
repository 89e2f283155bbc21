/* tests/sim/clients/connection.h -- a producer's connections, with the faults of a network or a proxy on them.
 *
 * A request can be delayed, together with those behind it, and a connection can lose its responses. A client gives up
 * after REQUEST_TIMEOUT_MS and opens a new connection. The old one still delivers its requests.
 */
#ifndef RINGMAIN_TESTS_SIM_CLIENTS_CONNECTION_H
#define RINGMAIN_TESTS_SIM_CLIENTS_CONNECTION_H

#include "tests/sim/cluster/cluster_world.h"

enum { REQUEST_TIMEOUT_MS = 400 };

struct connection;

struct connections {
    struct cluster *cluster;
    struct prng *prng;
    uint32_t fault_ppm; /* for each request */
    int late_count;     /* requests that were sent after their client had given up */
    struct list all;
};

enum exchange_result {
    EXCHANGE_RESPONSE,
    EXCHANGE_OVER,      /* no response, and the request will have no further effect */
    EXCHANGE_UNDER_WAY, /* no response, and the broker may yet handle the request */
};

/* The first member of a zeroed block from malloc, which also holds the request. The connection frees it. */
struct exchange {
    void (*done)(struct exchange *exchange, enum exchange_result result); /* once, and never inside connection_send */
    bool (*may_arrive_late)(const struct exchange *exchange);             /* NULL: always */
    const void *request;
    const char *software; /* the connection names it before this request; NULL: none */
    int16_t api_key, version;
    bool is_repeated; /* if it arrives late, it does so twice */
    struct connection *_connection;
    struct peer_call _call;
    struct arena _arena;
    struct list _link;
    int64_t _deadline_ns, _send_ns;
    enum { EXCHANGE_QUEUED, EXCHANGE_SENT, EXCHANGE_LOST } _state;
};

/* *slot is the client's current connection to that node, or NULL. */
void connection_send(struct connections *connections, struct connection **slot, int32_t node,
                     struct exchange *exchange);
void exchange_decode(const struct exchange *exchange, void *response); /* in done() */
/* Fails its requests, and clears its slot. NULL is allowed. */
void connection_abandon(struct connection *connection);
void connections_turn(struct connections *connections);
void connections_close(struct connections *connections); /* their event loop will not run again */
void connections_free(struct connections *connections);

#endif
