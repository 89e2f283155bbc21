/* core/auth/credential/token_hmac.h -- the secret of a delegation token (KIP-48): HMAC-SHA512 of its id under
 * delegation.token.secret.key. The metadata log does not hold it, so every node needs the same key.
 *
 * Pure; any thread. Errors: false when libcrypto has no memory.
 */
#ifndef RINGMAIN_CORE_AUTH_CREDENTIAL_TOKEN_HMAC_H
#define RINGMAIN_CORE_AUTH_CREDENTIAL_TOKEN_HMAC_H

#include "io/base/bytes.h"
#include "io/base/check.h"

enum { TOKEN_HMAC_BYTES = 64, TOKEN_PASSWORD_SIZE = 89 };

bool token_hmac(const char *secret_key, struct slice token_id, uint8_t out[TOKEN_HMAC_BYTES]) MUST_CHECK;
/* The HMAC in base64, with a NUL: the SCRAM password of a client that logs in with the token. */
bool token_password(const char *secret_key, struct slice token_id, char out[TOKEN_PASSWORD_SIZE]) MUST_CHECK;

#endif
