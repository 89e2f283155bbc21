/* core/auth/sasl/scram.h -- the mechanisms SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677), for both sides.
 *
 *   client                                             server
 *   scram_client_first  -- n,,n=USER,r=NONCE ------->  scram_server_read_first; the caller looks up the user
 *   scram_client_read   <- r=NONCES,s=SALT,i=COUNT --  scram_server_challenge
 *   scram_client_final  -- c=biws,r=NONCES,p=PROOF ->  scram_server_finish
 *   scram_client_verify <- v=SIGNATURE --------------
 *
 * The extension tokenauth=true makes USER the id of a delegation token (KIP-48). There is no channel binding.
 * Pure; any thread. Only scram_client_final is slow. Kafka: ScramSaslServer, ScramSaslClient, ScramMessages.
 */
#ifndef RINGMAIN_CORE_AUTH_SASL_SCRAM_H
#define RINGMAIN_CORE_AUTH_SASL_SCRAM_H

#include "core/auth/credential/scram_keys.h"
#include "core/auth/sasl/sasl.h"

enum {
    SCRAM_TRANSCRIPT_SIZE = 6 * 1024, /* of the first three messages together */
    SCRAM_SALT_MAX = 1024,
    SCRAM_NONCE_SIZE = SASL_RANDOM_BYTES / 3 * 4 + 1,
    SCRAM_DERIVED_SALT_SIZE = 27,
};

/* The messages so far, joined by commas. Without the GS2 header this is the AuthMessage that both sides sign. */
struct scram_transcript {
    enum scram_mechanism mechanism;
    size_t length, header_length;
    size_t client_nonce_pos, client_nonce_length;
    size_t nonce_pos, nonce_length; /* the client's followed by the server's */
    char text[SCRAM_TRANSCRIPT_SIZE];
};

struct scram_server {
    struct scram_transcript _transcript;
};

/* The newest salted form of one password, which RFC 5802 lets a client keep. It may be shared by threads: whoever finds
 * it in use does without it. Zero-initialise. */
struct scram_cache {
    _Atomic(bool) _is_in_use;
    int32_t _iterations;
    size_t _salt_length;
    uint8_t _salt[SCRAM_SALT_MAX];
    uint8_t _salted[SCRAM_DIGEST_MAX];
};

struct scram_client {
    struct scram_cache *cache; /* may be set after scram_client_first; always for the same mechanism and password */
    struct scram_transcript _transcript;
    int32_t _iterations;
    size_t _salt_length;
    uint8_t _salt[SCRAM_SALT_MAX];
    uint8_t _server_signature[SCRAM_DIGEST_MAX];
};

void scram_make_nonce(const uint8_t random[SASL_RANDOM_BYTES], char nonce[SCRAM_NONCE_SIZE]);
/* A salt that looks like those of Kafka's tools and is always the same for a secret and a name. It is given to
 * unknown users, so that the exchange does not reveal who exists, and to delegation tokens, which store none. */
bool scram_derive_salt(enum scram_mechanism mechanism, struct slice secret, const char *name,
                       char salt[SCRAM_DERIVED_SALT_SIZE]) MUST_CHECK;

/* SASL_CONTINUE: result->user and result->is_token say whom to look up. */
enum sasl_status scram_server_read_first(struct scram_server *server, enum scram_mechanism mechanism,
                                         struct slice message, struct sasl_result *result) MUST_CHECK;
enum sasl_status scram_server_challenge(struct scram_server *server, struct slice salt, int32_t iterations,
                                        const char *nonce, struct page *out, struct sasl_result *result) MUST_CHECK;
enum sasl_status scram_server_finish(struct scram_server *server, const struct scram_keys *keys, struct slice message,
                                     struct page *out, struct sasl_result *result) MUST_CHECK;

/* These return NULL, or a static text that says what has failed. extensions: "" or, for example, ",tokenauth=true". */
const char *scram_client_first(struct scram_client *client, enum scram_mechanism mechanism, const char *user,
                               const char *nonce, const char *extensions, struct page *out) MUST_CHECK;
const char *scram_client_read(struct scram_client *client, struct slice challenge) MUST_CHECK;
const char *scram_client_final(struct scram_client *client, const char *password, struct page *out) MUST_CHECK;
const char *scram_client_verify(const struct scram_client *client, struct slice message) MUST_CHECK;

#endif
