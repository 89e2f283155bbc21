/* net/conn/authentication.h -- the state of a connection on a SASL listener: which requests it may send, when its
 * session ends, and how it is closed after a failure. net/handlers/sasl.c handles the two SASL APIs with it.
 *
 *   NEW --ApiVersions--> VERSIONS_SENT --SaslHandshake--> EXCHANGE --SaslAuthenticate ...--> DONE
 *    '------------------------SaslHandshake----------------^   ^----------SaslHandshake-------'
 *
 * Anything else leads to FAILED, and so does a failed exchange: the response, if there is one, and the close come after
 * connection.failed.authentication.delay.ms. After SaslHandshake version 0 the messages of the exchange are bare
 * frames; they become requests of SaslAuthenticate version 0, whose body has the same bytes.
 *
 * Until its first login a connection reads one frame at a time, of bounded size, and has AUTHENTICATION_TIMEOUT_MS. Its
 * requests pass neither the authorizer nor the quotas.
 *
 * Threads: the connection's shard. Kafka: SaslServerAuthenticator, KafkaChannel (KIP-43, KIP-152, KIP-306, KIP-368).
 */
#ifndef RINGMAIN_NET_CONN_AUTHENTICATION_H
#define RINGMAIN_NET_CONN_AUTHENTICATION_H

#include "net/conn/request.h"
#include "net/auth/exchange.h"

enum { AUTHENTICATION_TIMEOUT_MS = 30000 };

enum authentication_state {
    AUTHENTICATION_NEW,
    AUTHENTICATION_VERSIONS_SENT,
    AUTHENTICATION_EXCHANGE,
    AUTHENTICATION_DONE,
    AUTHENTICATION_FAILED,
};

struct authentication {
    enum authentication_state state;
    const struct sasl_listener *listener;
    struct sasl_exchange *exchange; /* from the handshake until the login */
    enum sasl_mechanism mechanism;  /* of the session */
    bool has_session;               /* it has logged in, so an exchange is a re-authentication */
    bool is_bare;                   /* the messages of the exchange have no request header */
    struct verifier_caller caller;
    struct conn *_conn;
    char *_user;
    int64_t _expires_ns; /* of the session; 0: never */
    int64_t _reauthenticated_ns;
    struct io_timer _timer;  /* the timeout of an exchange, or the delay of a failure */
    struct request *_failed; /* the connection's last request */
    int16_t _error;          /* of its response; KAFKA_ERROR_NONE: it gets none */
};

/* ---- for the handlers ---- */

struct authentication *authentication_of(const struct request *request); /* NULL: its listener does not use SASL */
/* Kafka allows it only for a session that expires, and once a second. */
bool authentication_may_renew(const struct authentication *authentication);
/* The handshake has been accepted. False: out of memory. */
bool authentication_begin(struct authentication *authentication, enum sasl_mechanism mechanism) MUST_CHECK;
/* The exchange is done: sets the principal and frees the exchange. *lifetime_ms 0: unlimited. False: the request
 * must be closed, for lack of memory or because its user has too many connections. */
bool authentication_succeed(struct authentication *authentication, struct request *request,
                            int64_t *lifetime_ms) MUST_CHECK;
/* Logs and counts the failure, and finishes the request after the delay. error: that of the response in request->out,
 * or KAFKA_ERROR_NONE to close without one. */
void authentication_fail(struct authentication *authentication, struct request *request, int16_t error,
                         const char *reason);

/* ---- for the connection ---- */

bool authentication_open(struct conn *conn) MUST_CHECK; /* false: out of memory */
/* Takes over the session of a connection that moves, if it has one. False: out of memory. */
bool authentication_copy(struct conn *conn, const struct conn *old) MUST_CHECK;
void authentication_close(struct conn *conn);
/* Before the first login: whether a frame of that size may be read. If not, that has been logged. */
bool authentication_accepts_size(struct conn *conn, int32_t size, const char *hint);
/* A request is about to start. False: it is finished here instead, now or later. */
bool authentication_admits(struct authentication *authentication, struct request *request);
/* A response has been sent. True: the connection must be closed. */
bool authentication_sent(struct authentication *authentication, const struct request *request);

#endif
