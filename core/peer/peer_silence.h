/* core/peer/peer_silence.h -- for a user of a peer that decides by itself when a silent connection is given up.
 *
 * Core: the peer's shard. Memory: none. Errors: none. */
#ifndef RINGMAIN_CORE_PEER_PEER_SILENCE_H
#define RINGMAIN_CORE_PEER_PEER_SILENCE_H

#include "core/peer/peer.h"

/* While it is up: since when the oldest request has waited without a byte of a response. INT64_MAX: none waits. */
int64_t peer_silent_since_ns(const struct peer *peer);
bool peer_is_dialing(const struct peer *peer); /* its name has an address, which has not accepted the connection yet */
/* Turns on keepalive probes, and tells whether the other host has stopped acknowledging packets. Call it a few times a
 * second, like stream_is_stalled. */
bool peer_is_stalled(struct peer *peer);
/* peer_fail with the text for peer_failure_text. Unsent bytes are discarded, so that no request arrives later. */
void peer_abandon(struct peer *peer, enum err why, const char *text);

#endif
