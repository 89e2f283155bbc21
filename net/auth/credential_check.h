/* net/auth/credential_check.h -- checks a password or a bearer token that arrived outside SASL, as in an HTTP request,
 * against the mechanisms that a listener has enabled.
 *
 * A password is that of a PLAIN user of the listener or of a SCRAM user. A bearer token is verified as for OAUTHBEARER.
 *
 * Threads: any shard; hashing and signatures run in a job. done() runs on the calling shard, never inside the call.
 * Memory: the caller's. The struct and the slices must stay until done(), which always comes, also during a shutdown.
 */
#ifndef RINGMAIN_NET_AUTH_CREDENTIAL_CHECK_H
#define RINGMAIN_NET_AUTH_CREDENTIAL_CHECK_H

#include "core/auth/sasl/sasl.h"
#include "io/reactor/io.h"

struct authenticator; /* broker->authenticator; NULL on a node without a SASL listener, where every check fails */
struct image;

enum { CREDENTIAL_CHECK_STATE_SIZE = 1536 };

struct credential_check {
    /* Set by the caller: */
    void (*done)(struct credential_check *check);
    struct io *io;
    struct authenticator *authenticator;
    int listener; /* an index into broker_config.listeners_parsed */
    /* In done(): */
    bool is_valid;
    struct sasl_result result; /* the principal is User:result.user; result.reason explains a failure */
    _Alignas(16) uint8_t _state[CREDENTIAL_CHECK_STATE_SIZE];
};

/* image: the calling shard's; it is used inside the call only. */
void credential_check_password(struct credential_check *check, const struct image *image, struct slice user,
                               struct slice password);
void credential_check_bearer(struct credential_check *check, struct slice token);

#endif
