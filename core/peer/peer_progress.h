/* core/peer/peer_progress.h -- shows a Ringmain leader that its Fetch response is still arriving.
 *
 * The leader takes any traffic on the connection for progress (net/handlers/data/fetch_transfer.h). Behind a TCP proxy
 * it would see none, because the proxy acknowledges the response at once. So the follower sends an ApiVersions request
 * eight times a second for as long as more of the response arrives.
 *
 * Core: the peer's shard. Memory: each request has its own until it completes; without memory none is sent. */
#ifndef RINGMAIN_CORE_PEER_PEER_PROGRESS_H
#define RINGMAIN_CORE_PEER_PEER_PROGRESS_H

#include "core/peer/peer.h"

void peer_progress_report(struct peer *peer); /* a part of a response has arrived, and more is missing */

#endif
