/* net/conn/balance.h -- gives each new connection to the shard that has the fewest.
 *
 * The kernel picks a listener by a hash of the client's address and port. With the few, long-lived connections of Kafka
 * clients, that leaves some shards with several and others with none. So the shard that accepts a connection passes it
 * on if another one has fewer. Connections of controller listeners stay where the kernel has put them, because a node
 * must be able to reach a shard that is not blocked by reconnecting (io/reactor/cutoff.h).
 *
 * Invariants:
 *   1. A connection is counted for exactly one shard, from conn_balance_assign until conn_balance_release.
 *   2. A shard gets connections only while it listens, and none while one has waited for it longer than
 *      CONN_BALANCE_STALL_NS: its loop may be blocked.
 *
 * Core: any data shard; the counters are atomics that only accepting and closing touch. Memory: the control shard's. */
#ifndef RINGMAIN_NET_CONN_BALANCE_H
#define RINGMAIN_NET_CONN_BALANCE_H

#include "io/reactor/io.h"

#include <stdatomic.h>

enum { CONN_BALANCE_STALL_NS = 100000000 };

struct conn_server;

struct conn_balance_shard {
    _Atomic(struct conn_server *) server; /* NULL: it does not listen */
    _Atomic(int) count;
    _Atomic(int) arriving_count; /* of those, the ones that it has not seen yet */
    _Atomic(int64_t) waiting_ns; /* since when it has not taken any of them */
};

struct conn_balance {
    struct conn_balance_shard *_shards;
    int _shard_count;
};

enum err conn_balance_init(struct conn_balance *balance, struct io *control) MUST_CHECK;
void conn_balance_fini(struct conn_balance *balance, struct io *control);
/* This shard's server from now on; NULL when it stops. */
void conn_balance_offer(struct conn_balance *balance, struct io *io, struct conn_server *server);
/* Counts a connection that this shard has accepted. Returns the server of another shard that shall have it, or NULL. */
struct conn_server *conn_balance_assign(struct conn_balance *balance, struct io *io);
void conn_balance_arrived(struct conn_balance *balance, struct io *io); /* on the shard that it was assigned to */
void conn_balance_release(struct conn_balance *balance, struct io *io); /* likewise */

#endif
