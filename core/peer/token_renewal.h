/* core/peer/token_renewal.h -- gets a node's next OAuth token in a job, while its logins use the last one.
 *
 * It begins with the token of the first login, and requests the next when four fifths of that token's lifetime have
 * passed. A failure is logged and retried with a growing delay. For other credentials it does nothing.
 *
 * Core: one shard. Memory: embedded in its owner; zero-initialize. Kafka: ExpiringCredentialRefreshingLogin.
 */
#ifndef RINGMAIN_CORE_PEER_TOKEN_RENEWAL_H
#define RINGMAIN_CORE_PEER_TOKEN_RENEWAL_H

#include "io/base/why.h"
#include "io/reactor/io.h"

struct login_options;

struct token_renewal {
    struct io *_io; /* NULL: it has not started */
    const struct login_options *_login;
    struct io_timer _timer;
    struct io_job _job;
    int64_t _now_ms, _delay_ms;
    bool _is_working, _is_stopped, _has_renewed;
    char _why[WHY_SIZE];
};

/* `login` may be NULL, and otherwise outlives the renewal. */
void token_renewal_start(struct token_renewal *renewal, struct io *io, const struct login_options *login);
/* Also ends the logins' own requests for a token, within a second. Harmless twice, or without a start. */
void token_renewal_stop(struct token_renewal *renewal);
bool token_renewal_is_idle(const struct token_renewal *renewal);

#endif
