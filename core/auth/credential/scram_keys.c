#include "core/auth/credential/scram_keys.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

const char *scram_mechanism_name(enum scram_mechanism mechanism)
{
    if (mechanism == SCRAM_SHA_256)
        return "SCRAM-SHA-256";
    return mechanism == SCRAM_SHA_512 ? "SCRAM-SHA-512" : NULL;
}

enum scram_mechanism scram_mechanism_parse(struct slice name)
{
    if (slice_equal_string(name, scram_mechanism_name(SCRAM_SHA_256)))
        return SCRAM_SHA_256;
    return slice_equal_string(name, scram_mechanism_name(SCRAM_SHA_512)) ? SCRAM_SHA_512 : SCRAM_UNKNOWN;
}

static const EVP_MD *scram_digest(enum scram_mechanism mechanism)
{
    ASSERT(mechanism == SCRAM_SHA_256 || mechanism == SCRAM_SHA_512);
    return mechanism == SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
}

size_t scram_digest_bytes(enum scram_mechanism mechanism)
{
    return (size_t)EVP_MD_get_size(scram_digest(mechanism));
}

bool scram_hash(enum scram_mechanism mechanism, struct slice data, uint8_t out[SCRAM_DIGEST_MAX])
{
    return EVP_Digest(data.data, data.length, out, NULL, scram_digest(mechanism), NULL) == 1;
}

bool scram_hmac(enum scram_mechanism mechanism, struct slice key, struct slice data, uint8_t out[SCRAM_DIGEST_MAX])
{
    const void *key_bytes = key.length == 0 ? "" : (const void *)key.data; /* NULL would mean "the previous key" */
    return key.length <= INT32_MAX &&
           HMAC(scram_digest(mechanism), key_bytes, (int)key.length, data.data, data.length, out, NULL) != NULL;
}

bool scram_salt_password(enum scram_mechanism mechanism, struct slice password, struct slice salt, int32_t iterations,
                         uint8_t out[SCRAM_DIGEST_MAX])
{
    return password.length <= INT32_MAX && salt.length <= INT32_MAX &&
           PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.length, salt.data, (int)salt.length, iterations,
                             scram_digest(mechanism), (int)scram_digest_bytes(mechanism), out) == 1;
}

bool scram_derive_keys(enum scram_mechanism mechanism, struct slice salted_password, struct scram_keys *keys)
{
    uint8_t client_key[SCRAM_DIGEST_MAX];
    bool is_derived = scram_hmac(mechanism, salted_password, SLICE_LITERAL("Client Key"), client_key) &&
                      scram_hash(mechanism, slice_of(client_key, scram_digest_bytes(mechanism)), keys->stored_key) &&
                      scram_hmac(mechanism, salted_password, SLICE_LITERAL("Server Key"), keys->server_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
    return is_derived;
}
