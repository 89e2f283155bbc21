/* net/conn/wakeup.h -- closes the idle connection of a librdkafka producer that may be waiting for a stopped broker.
 *
 * send_offsets_to_transaction sends AddOffsetsToTxn, and then TxnOffsetCommit to the group coordinator that it has
 * cached. Since 2.10, librdkafka ends the thread of a broker that Metadata no longer lists, but keeps it in that cache.
 * The call then waits, beyond its timeout, until any connection of the client opens or closes (its issues 5456 and
 * 5511). So the transaction coordinator closes a connection that stays idle after AddOffsetsToTxn. The client
 * reconnects, finds the new group coordinator, and continues the same transaction.
 *
 * An application that merely commits late looks the same. It is disconnected only if its connection was opened before
 * a change of the live brokers, or soon after one, so it is left alone in a stable cluster.
 *
 * Threads: one data shard. Memory: embedded in the server and its connections.
 */
#ifndef RINGMAIN_NET_CONN_WAKEUP_H
#define RINGMAIN_NET_CONN_WAKEUP_H

#include "core/meta/image.h"
#include "net/conn/request.h"

enum {
    WAKEUP_IDLE_MS = 2000,
    WAKEUP_RECONNECT_MS = 30000, /* in which a producer finds its new transaction coordinator */
};

struct wakeup_brokers {
    uint64_t _live_hash;
    int64_t _opened_before_ns; /* later connections stay open */
};

struct wakeup_conn {
    bool has_added_offsets; /* its latest response is that of AddOffsetsToTxn */
    struct io_timer _timer;
};

void wakeup_note_brokers(struct wakeup_brokers *brokers, const struct image *image, int64_t now_ns);
void wakeup_start(struct conn *conn, const struct request *request); /* an AddOffsetsToTxn whose response was sent */
void wakeup_stop(struct conn *conn);

#endif
