/* net/conn/pending.h -- the connections of a shard that have not completed their TLS handshake or first SASL login.
 *
 * Each holds memory, mostly OpenSSL's, for a peer that has not proved anything. A shard has an equal share of
 * ringmain.max.pending.handshakes for clients, and as much again for nodes. A connection beyond that does not wait,
 * because silent peers would then keep everybody out. It closes one of the class (io/base/fair_queue.h) that has the
 * most, and of those the one that has gone longest without progress.
 *
 * Threads: one data shard. Memory: embedded in the server and its connections.
 */
#ifndef RINGMAIN_NET_CONN_PENDING_H
#define RINGMAIN_NET_CONN_PENDING_H

#include "core/config/config.h"
#include "io/base/fair_queue.h"
#include "io/reactor/io.h"

struct conn;

struct pending_conns {
    int count;
    int _node_limit, _shard_limit;
    int _counts[FAIR_CLASSES];
    struct list _classes[FAIR_CLASSES]; /* oldest first */
};

void pending_init(struct pending_conns *pending, struct io *io, size_t node_bytes, const struct broker_config *config);
void pending_add(struct conn *conn);    /* may close another connection */
void pending_remove(struct conn *conn); /* harmless if it is not pending */

#endif
