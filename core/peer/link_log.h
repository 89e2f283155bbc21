/* core/peer/link_log.h -- the log lines about one link to another node.
 *
 * A node that is starting or restarting refuses connections, or has no name or route yet. Such failures are logged at
 * level info after one second, and as a warning after eight. A link whose packets are lost, whose requests time out,
 * whose TLS handshake or login fails, or that reaches the wrong node is a warning at once. The warning is repeated once
 * a minute, and one line follows when the link works again. Links of one shard to the same node share their lines
 * (io/reactor/diag.h).
 *
 * Core: the shard that owns the io. Memory: none.
 */
#ifndef RINGMAIN_CORE_PEER_LINK_LOG_H
#define RINGMAIN_CORE_PEER_LINK_LOG_H

#include "core/peer/peer.h"

/* Zero-initialise. */
struct link_log {
    int64_t attempt_ns;                        /* when the link last began to wait for the node, or got a response */
    int64_t first_failure_ns, last_failure_ns; /* 0: it works */
    int64_t warned_ns;                         /* 0: not yet */
    bool is_reported;                          /* at any level */
    bool has_worked;
};

/* purpose: the kind of link, such as "replica-fetcher". */
void link_log_failure(struct link_log *log, const struct peer *peer, const char *purpose, enum err why);
void link_log_success(struct link_log *log, const struct peer *peer, const char *purpose);

#endif
