/* core/peer/peer_login.h -- the SASL exchange of a peer, at the start of a connection and for re-authentication. Only
 * for peer.c and peer_login.c.
 *
 *   peer_login_start -> SaslHandshake -> login_step -> [a job: login_work] -> SaslAuthenticate -> ... -> peer_logged_in
 *
 * The calls of a connection wait during its re-authentication. So an OAuth login uses the last token while that is
 * valid. A node gets the next one ahead (token_renewal.h), and a command in a job beside the exchange (login_renew).
 *
 * A failure ends the connection with ERR_AUTHENTICATION. Core: the peer's shard. Memory: peer->_login exists for the
 * time of an exchange and of its job. Source: KIP-152, KIP-368; Kafka's SaslClientAuthenticator.
 */
#ifndef RINGMAIN_CORE_PEER_PEER_LOGIN_H
#define RINGMAIN_CORE_PEER_PEER_LOGIN_H

#include "core/peer/peer.h"

/* ---- peer_login.c ---- */

/* After an error nothing was started. */
enum err peer_login_start(struct peer *peer) MUST_CHECK;
bool peer_login_is_working(const struct peer *peer); /* a job has it, so the peer cannot finish closing */
void peer_login_free(struct peer *peer);             /* when it has neither a job nor a call; harmless without one */

/* ---- peer.c ---- */

/* Sends a request of the exchange, in the highest common version, ahead of those that wait for its end. */
enum err peer_send_login(struct peer *peer, struct peer_call *call, int16_t api_key, const void *request) MUST_CHECK;
void peer_logged_in(struct peer *peer, int64_t reauthenticate_ns); /* 0: the session does not expire */
/* peer_fail with the text for peer_failure_text. */
void peer_fail_because(struct peer *peer, enum err why, const char *format, ...) PRINTF_LIKE(3, 4);
void peer_finish_closing(struct peer *peer);

#endif
