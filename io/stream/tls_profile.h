/* io/stream/tls_profile.h -- the content of a tls_context: an SSL_CTX and what belongs to it. Inside of io/stream.
 *
 * Core: reference-counted and immutable but for its atomic flags, so any thread may use it. Memory: OpenSSL's.
 */
#ifndef RINGMAIN_IO_STREAM_TLS_PROFILE_H
#define RINGMAIN_IO_STREAM_TLS_PROFILE_H

#include "io/base/why.h"
#include "io/certs/key_store.h"
#include "io/certs/principal_rules.h"
#include "io/stream/tls_context.h"

#include <openssl/ssl.h>
#include <stdatomic.h>

#define TLS_CLOSED_REASON "the listener admits nobody, because its dynamic TLS settings do not work"

enum { TLS_HANDSHAKE_MESSAGE_MAX = 32768 }; /* as Java's jdk.tls.maxHandshakeMessageSize */

/* The moment at which the first of some certificates expires, or the last becomes valid. */
struct tls_date {
    int64_t unix_ms; /* 0: there is no such certificate */
    char subject[TLS_SUBJECT_SIZE];
};

struct tls_profile {
    atomic_int references;
    atomic_bool is_closed; /* a server that admits nobody */
    atomic_bool has_kernel_warning;
    bool tries_kernel; /* for sending */
    bool has_trust_store;
    enum tls_role role;
    SSL_CTX *ssl_ctx;
    struct principal_rules *rules;          /* of a server */
    bool checks_host;                       /* of a client */
    X509 *certificates[KEY_STORE_KEYS_MAX]; /* its own, one for each type of key */
    int certificate_count;
    struct tls_date start, end;           /* of its own certificates and the issuers that peers take from it */
    struct tls_date authority_end;        /* of the issuers above those */
    struct tls_date trusted_end;          /* of the authorities that it checks peers against */
    char key_store[WHY_SIZE];             /* the start of a message about it */
    uint8_t digest[SHA256_DIGEST_LENGTH]; /* of the settings and all certificates */
};

enum err tls_profile_open(enum tls_role role, const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                          struct tls_profile **profile, char why[WHY_SIZE]) MUST_CHECK;
struct tls_profile *tls_context_acquire(struct tls_context *context);          /* a new reference */
void tls_profile_release(struct tls_profile *profile);                         /* may be NULL */
SSL *tls_profile_new_ssl(const struct tls_profile *profile, const char *host); /* host NULL: it is not checked */

/* tls_dates.c. chain: its own certificate and its issuers in the key store, of which peers use needed_count. */
void tls_dates_note_chain(struct tls_profile *profile, STACK_OF(X509) * chain, int needed_count,
                          const struct key_store *trusted);
void tls_dates_note_trusted(struct tls_profile *profile, const struct key_store *trusted);
int64_t tls_dates_next_end_ms(STACK_OF(X509) * chain); /* 0: all have expired, as those of a trust store may */

/* tls_kernel.c: ringmain.ssl.kernel.send.enable, for a server. */
void tls_kernel_enable(struct tls_profile *profile);

/* tls_algorithms.c: ssl.enabled.protocols and ssl.cipher.suites. */
enum err tls_algorithms_set(SSL_CTX *ssl_ctx, const struct tls_settings *settings, char why[WHY_SIZE]) MUST_CHECK;

/* tls_trust.c: which peers are accepted. An empty store stands for the authorities of the operating system. */
enum err tls_trust_set(SSL_CTX *ssl_ctx, enum tls_role role, const struct tls_settings *settings,
                       const struct key_store *store, char why[WHY_SIZE]) MUST_CHECK;
int tls_trust_verify_path(X509_STORE_CTX *check, void *unused); /* in place of X509_verify_cert */
/* How many certificates of its own chain a peer with that trust store uses: those below a root, or else all. */
int tls_trust_count_needed(const struct key_store *store, STACK_OF(X509) * chain);
bool tls_trust_is_weak(X509 *certificate); /* its key or its signature */
/* Why the last OpenSSL call of this thread has failed. Empties OpenSSL's error queue. */
void tls_take_error(char *text, size_t size);

#endif
