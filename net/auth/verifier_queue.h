/* net/auth/verifier_queue.h -- the logins of one shard's connections that wait for the verifier (verifier.h).
 *
 * A shard gives the verifier one task at a time. So the order is decided where the peers are known, and the task of a
 * connection that has been closed meanwhile is canceled without being run.
 *
 * Threads: that shard. Memory: embedded by the shard's server and its connections.
 */
#ifndef RINGMAIN_NET_AUTH_VERIFIER_QUEUE_H
#define RINGMAIN_NET_AUTH_VERIFIER_QUEUE_H

#include "io/stream/stream.h"

struct verifier_queue {
    struct fair_queue waiting;
    bool is_busy;
};

struct verifier_caller {
    struct verifier_queue *queue;
    const struct stream *stream;
    uint8_t peer_class;
};

#endif
