/* core/peer/peer_security.h -- how this process secures its connections to one listener of other nodes.
 *
 * A node has one for the inter-broker listener and one for the controller listener; a command has one from its client
 * properties. As in Kafka, these settings choose the protocol, and not the registration of the other node. So a link is
 * never less protected than its own node has configured.
 *
 * Threads: immutable, and shared by all shards. Memory: it outlives the peers that point to it.
 */
#ifndef RINGMAIN_CORE_PEER_PEER_SECURITY_H
#define RINGMAIN_CORE_PEER_PEER_SECURITY_H

#include "io/stream/stream.h"

struct login_options;
struct tls_context;

/* All zero: PLAINTEXT. */
struct peer_security {
    enum stream_security protocol;
    struct tls_context *tls;           /* for SSL and SASL_SSL */
    const struct login_options *login; /* for SASL_PLAINTEXT and SASL_SSL */
    const char *problem;               /* why one of the two is missing, so that connections fail; NULL: none is */
};

static inline bool peer_protocol_uses_sasl(enum stream_security protocol)
{
    return protocol == STREAM_SASL_PLAINTEXT || protocol == STREAM_SASL_SSL;
}

#endif
