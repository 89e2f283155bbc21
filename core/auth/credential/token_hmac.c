#include "core/auth/credential/token_hmac.h"

#include "core/auth/credential/scram_keys.h"
#include "io/base/base64.h"

#include <openssl/crypto.h>

bool token_hmac(const char *secret_key, struct slice token_id, uint8_t out[TOKEN_HMAC_BYTES])
{
    return scram_hmac(SCRAM_SHA_512, slice_from_string(secret_key), token_id, out);
}

bool token_password(const char *secret_key, struct slice token_id, char out[TOKEN_PASSWORD_SIZE])
{
    uint8_t hmac[TOKEN_HMAC_BYTES];
    if (!token_hmac(secret_key, token_id, hmac))
        return false;
    base64_encode_padded(BASE64_STANDARD, slice_of(hmac, sizeof hmac), out);
    out[base64_padded_length(sizeof hmac)] = '\0';
    OPENSSL_cleanse(hmac, sizeof hmac);
    return true;
}
