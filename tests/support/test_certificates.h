/* tests/support/test_certificates.h -- keys and certificates for tests, as PEM text, and TLS contexts made from them.
 *
 * The keys are Ed25519, whose signatures have a fixed length, so that a simulation sends the same number of bytes each
 * time. All memory comes from the arena.
 */
#ifndef RINGMAIN_TESTS_SUPPORT_TEST_CERTIFICATES_H
#define RINGMAIN_TESTS_SUPPORT_TEST_CERTIFICATES_H

#include "io/base/arena.h"
#include "io/base/why.h"
#include "io/stream/tls_context.h"

struct test_identity {
    const char *key, *certificate;
};

struct test_identity_options {
    const char *name;                   /* the common name */
    const struct test_identity *issuer; /* NULL: self-signed */
    const char *alternative_names;      /* "IP:10.0.0.1,DNS:one"; NULL: it is a certificate authority */
    bool has_expired;
    int seconds;                    /* until it expires; 0: a day */
    bool is_version_1;              /* without extensions */
    const char *usage;              /* its extended key usage; NULL: none */
    const char *key_usage;          /* such as "keyCertSign"; NULL: none */
    const char *policies;           /* its certificatePolicies, as "DER:" and hex digits; NULL: none */
    const char *policy_constraints; /* such as "requireExplicitPolicy:0"; NULL: none */
    const char *key;                /* of another identity; NULL: a new one */
};

struct test_identity test_identity_new(struct arena *arena, struct test_identity_options options);
/* The properties for its key store and for a trust store; either may be NULL. */
const char *test_tls_properties(struct arena *arena, const struct test_identity *own,
                                const struct test_identity *trusted);
struct tls_settings test_tls_settings(struct arena *arena, const char *properties);
/* NULL: see why. Properties that name no file need no fs. */
struct tls_context *test_tls_context(struct arena *arena, enum tls_role role, const char *properties, struct fs *fs,
                                     char why[WHY_SIZE]);

#endif
