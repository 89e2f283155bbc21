/* net/auth/exchange.h -- the server side of one SASL exchange, for any mechanism: messages in, challenges out.
 *
 * It connects the mechanisms of core/auth/sasl with the users in the image and with the verifier's jobs. It knows
 * nothing of Kafka's requests; net/handlers/sasl.c does.
 *
 * Threads: one shard. Memory: that shard's, about 10 KiB.
 */
#ifndef RINGMAIN_NET_AUTH_EXCHANGE_H
#define RINGMAIN_NET_AUTH_EXCHANGE_H

#include "core/auth/credential/token_hmac.h"
#include "net/auth/scram_user.h"
#include "net/auth/token_check.h"

enum { SASL_CHALLENGE_SIZE = SCRAM_TRANSCRIPT_SIZE };

struct sasl_exchange;

/* One message of the client. The struct and its memory stay until done(). */
struct sasl_step {
    void (*done)(struct sasl_step *step); /* may run inside sasl_exchange_step, and may free the exchange */
    const struct image *image;            /* used inside that call only */
    const struct verifier_caller *caller;
    struct slice message;
    struct page challenge;   /* SASL_CHALLENGE_SIZE bytes; takes the server's message */
    enum sasl_status status; /* in done(): not SASL_WORK. After SASL_DONE and SASL_FAILED see the result */
};

struct sasl_exchange {
    enum sasl_mechanism mechanism;
    struct sasl_result result;
    struct io *_io;
    struct authenticator *_authenticator;
    const struct sasl_listener *_listener;
    struct sasl_step *_step;
    int _step_count;
    struct verifier_task _task;
    union {
        struct {
            struct scram_server server;
            struct scram_user user;
            char token_password[TOKEN_PASSWORD_SIZE];
        } _scram;
        struct {
            struct token_check check;
            char authzid[SASL_NAME_SIZE];
        } _bearer;
        struct kerberos _kerberos;
    };
};

/* The listener must enable the mechanism. NULL: out of memory. */
struct sasl_exchange *sasl_exchange_new(struct io *io, struct authenticator *authenticator, int listener,
                                        enum sasl_mechanism mechanism) MUST_CHECK;
void sasl_exchange_step(struct sasl_exchange *exchange, struct sasl_step *step);
void sasl_exchange_free(struct sasl_exchange *exchange); /* not during a step; may be NULL */

/* A job may be writing the result meanwhile. */
static inline bool sasl_exchange_is_in_step(const struct sasl_exchange *exchange)
{
    return exchange->_step != NULL;
}

#endif
