/* core/auth/login/login.h -- the client side of SASL, for links between nodes and for the command line.
 *
 *   login_begin -> login_step(SLICE_NULL) -+-> SASL_CONTINUE  send login->response in SaslAuthenticate, and call
 *                                          |                  login_step with the auth_bytes of the response
 *                                          +-> SASL_WORK      call login_work in a job; it returns one of the others
 *                                          +-> SASL_DONE      authenticated; nothing is left to send
 *                                          +-> SASL_FAILED    see login->why
 *
 * login_work hashes a SCRAM password, requests an OAuth token (which is cached in the options) or asks a Kerberos KDC.
 *
 * Threads: the options may be shared by all threads. A login belongs to one thread at a time.
 * Memory: the options live in the caller's arena and refer to nothing else. A struct login is large, so allocate it
 * for the time of an exchange. Errors: `why` names the key or the cause and never contains a secret.
 * Kafka: SaslClientAuthenticator, JaasContext, OAuthBearerLoginCallbackHandler.
 */
#ifndef RINGMAIN_CORE_AUTH_LOGIN_LOGIN_H
#define RINGMAIN_CORE_AUTH_LOGIN_LOGIN_H

#include "core/config/config.h"
#include "core/auth/sasl/sasl.h"
#include "io/base/why.h"
#include "io/reactor/fs.h"

enum { LOGIN_MESSAGE_SIZE = 32 * 1024, LOGIN_STATE_SIZE = 10 * 1024 };

struct login_options;

/* From a client's properties: sasl.mechanism, sasl.jaas.config or the section KafkaClient of the login file, and the
 * other sasl.* keys. It blocks. ERR_INVALID: see `why`. */
enum err login_options_of_client(const struct config_settings *properties, struct fs *fs, struct arena *arena,
                                 const struct login_options **options, char why[WHY_SIZE]) MUST_CHECK;
/* The same from a node's settings, for its connections to the listener of that name on other nodes. mechanism_key:
 * "sasl.mechanism.inter.broker.protocol" or "sasl.mechanism.controller.protocol". */
enum err login_options_of_node(const struct config_settings *settings, const char *listener, const char *mechanism_key,
                               struct fs *fs, struct arena *arena, const struct login_options **options,
                               char why[WHY_SIZE]) MUST_CHECK;
/* For credentials that somebody else has presented, as to a gateway. They are copied. NULL: out of memory, or the token
 * is too long. mechanism: PLAIN or SCRAM. */
const struct login_options *login_options_of_password(enum sasl_mechanism mechanism, struct slice user,
                                                      struct slice password, struct arena *arena);
const struct login_options *login_options_of_token(struct slice token, struct arena *arena);
const char *login_mechanism_name(const struct login_options *options); /* for SaslHandshake */
/* For HTTP's Basic authentication. False: the mechanism has no password. */
bool login_password(const struct login_options *options, struct slice *user, struct slice *password) MUST_CHECK;

/* For a caller that renews the OAuth token in place of the logins (core/peer/token_renewal.h). */
enum login_renewer {
    LOGIN_RENEWER_NONE,
    LOGIN_RENEWER_RUNNING, /* no login sets must_renew */
    LOGIN_RENEWER_STOPPED, /* nor does one wait for the endpoint, because the process is stopping */
};
bool login_has_token_endpoint(const struct login_options *options); /* the next three need one */
void login_set_renewer(const struct login_options *options, enum login_renewer renewer);
bool login_token_is_due(const struct login_options *options, int64_t now_ms); /* false before the first token */
/* Gets the token for later logins. It blocks. */
bool login_request_token(const struct login_options *options, int64_t now_ms, struct mem *mem,
                         char why[WHY_SIZE]) MUST_CHECK;

struct login {
    struct slice response; /* after SASL_CONTINUE; valid until the next call */
    char why[WHY_SIZE];
    bool may_renew_later; /* the caller may set it after login_begin: an OAuth token is used until it runs out */
    bool must_renew;      /* then set by the first step, if it is time for login_renew */
    const struct login_options *_options;
    int _step;
    int64_t _now_ms;
    char _host[256];
    uint8_t _random[SASL_RANDOM_BYTES];
    _Alignas(16) uint8_t _state[LOGIN_STATE_SIZE]; /* the mechanism's */
    char _message[LOGIN_MESSAGE_SIZE];
};

/* host: the server's name, as it was dialed. random: from io_random. now_ms: the wall clock. */
void login_begin(struct login *login, const struct login_options *options, const char *host,
                 const uint8_t random[SASL_RANDOM_BYTES], int64_t now_ms);
/* The challenge is not used after the call. */
enum sasl_status login_step(struct login *login, struct slice challenge) MUST_CHECK;
/* It blocks, and touches only the login and its options. mem: for the time of the call, such as io_job_mem. */
enum sasl_status login_work(struct login *login, struct fs *fs, struct mem *mem) MUST_CHECK;
/* Gets the token for later logins, unless another thread is doing so. It blocks, and may run beside login_step. */
void login_renew(const struct login *login, struct fs *fs, struct mem *mem);
/* After login_begin, in any state but during login_work or login_renew. Erases the secrets. */
void login_end(struct login *login);

#endif
