/* net/conn/wakeup.h -- closes the connection of a librdkafka producer that does not send the offsets it has announced.
 *
 * send_offsets_to_transaction sends AddOffsetsToTxn, and then TxnOffsetCommit to the group coordinator that it has
 * cached. Since 2.10, librdkafka ends the thread of a broker that Metadata no longer lists, and 2.16 those of all
 * brokers when it bootstraps again, but the cache keeps them. The call then waits, beyond its timeout, until any
 * connection of the client opens or closes (its issues 5456 and 5511).
 *
 *   AddOffsetsToTxn -> WAKEUP_WAIT_MS -> control shard: has the group coordinator verified a TxnOffsetCommit? -> close
 *
 * The client reconnects, looks up the group coordinator, and continues the same transaction.
 *
 * Threads: the connection's shard, except for server->find_wakeup_need. Memory: allocated by the first AddOffsetsToTxn,
 * with a copy of the transactional id. Without memory the client waits for connections.max.idle.ms.
 */
#ifndef RINGMAIN_NET_CONN_WAKEUP_H
#define RINGMAIN_NET_CONN_WAKEUP_H

#include "net/conn/request.h"

enum { WAKEUP_WAIT_MS = 2000 };

enum wakeup_need {
    WAKEUP_NONE,
    WAKEUP_LATER, /* the group has no coordinator now, and the client would look for one only briefly */
    WAKEUP_NOW,
};

struct wakeup;

void wakeup_start(struct conn *conn, const struct request *request); /* an AddOffsetsToTxn whose response was sent */
bool wakeup_is_querying(const struct conn *conn);                    /* the connection must not be freed yet */
void wakeup_free(struct conn *conn);

#endif
