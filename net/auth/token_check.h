/* net/auth/token_check.h -- verifies one bearer token for a listener. If its key is unknown, the key set is refreshed
 * and the token is verified once more, so that the identity provider can rotate its keys without a failed login.
 *
 * Threads: any shard; done() runs there, never inside the call. Memory: embedded by its user, who keeps the token.
 */
#ifndef RINGMAIN_NET_AUTH_TOKEN_CHECK_H
#define RINGMAIN_NET_AUTH_TOKEN_CHECK_H

#include "net/auth/authenticator.h"

struct token_check {
    void (*done)(struct token_check *check);
    struct io *io;
    const struct verifier_caller *caller; /* may be NULL */
    const struct sasl_listener *listener;
    struct slice token;
    struct sasl_result *result;
    enum jwt_verdict verdict; /* in done() */
    int64_t _now_ms;
    bool _has_refreshed;
    struct verifier_task _task;
    struct key_source_wait _wait;
};

void token_check_start(struct token_check *check, struct verifier *verifier);

#endif
