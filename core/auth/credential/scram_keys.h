/* core/auth/credential/scram_keys.h -- the key derivation of SCRAM (RFC 5802 section 3, RFC 7677), with libcrypto.
 *
 *   password, salt, iterations --PBKDF2--> salted password --HMAC, hash--> StoredKey and ServerKey
 *
 * A client sends the salted password in AlterUserScramCredentials, and the metadata log holds only the two keys.
 * Passwords are their UTF-8 bytes without SASLprep, as in Kafka's ScramFormatter.
 *
 * Pure; any thread. Every output is scram_digest_bytes long. Errors: false when libcrypto has no memory.
 */
#ifndef RINGMAIN_CORE_AUTH_CREDENTIAL_SCRAM_KEYS_H
#define RINGMAIN_CORE_AUTH_CREDENTIAL_SCRAM_KEYS_H

#include "io/base/bytes.h"
#include "io/base/check.h"

/* Kafka's wire codes. */
enum scram_mechanism { SCRAM_UNKNOWN = 0, SCRAM_SHA_256 = 1, SCRAM_SHA_512 = 2 };

enum { SCRAM_DIGEST_MAX = 64, SCRAM_ITERATIONS_MIN = 4096, SCRAM_ITERATIONS_MAX = 16384 };

struct scram_keys {
    uint8_t stored_key[SCRAM_DIGEST_MAX];
    uint8_t server_key[SCRAM_DIGEST_MAX];
};

const char *scram_mechanism_name(enum scram_mechanism mechanism); /* "SCRAM-SHA-256"; NULL: it is neither of the two */
enum scram_mechanism scram_mechanism_parse(struct slice name);
size_t scram_digest_bytes(enum scram_mechanism mechanism);

bool scram_hash(enum scram_mechanism mechanism, struct slice data, uint8_t out[SCRAM_DIGEST_MAX]) MUST_CHECK;
bool scram_hmac(enum scram_mechanism mechanism, struct slice key, struct slice data,
                uint8_t out[SCRAM_DIGEST_MAX]) MUST_CHECK;
/* Takes milliseconds, so a broker calls it in a job. */
bool scram_salt_password(enum scram_mechanism mechanism, struct slice password, struct slice salt, int32_t iterations,
                         uint8_t out[SCRAM_DIGEST_MAX]) MUST_CHECK;
bool scram_derive_keys(enum scram_mechanism mechanism, struct slice salted_password,
                       struct scram_keys *keys) MUST_CHECK;

#endif
