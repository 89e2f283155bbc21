/* core/auth/sasl/oauthbearer.h -- the messages of the mechanism OAUTHBEARER (RFC 7628). core/auth/sasl/jwt.h verifies
 * the token.
 *
 *   client: n,,^Aauth=Bearer TOKEN^A^A    server: an empty message; the client is authenticated
 *                                     or  server: OAUTHBEARER_INVALID_TOKEN    client: ^A    server: the failure
 *
 * Extensions (KIP-342) are checked for their syntax and then ignored. Pure; any thread.
 * Kafka: OAuthBearerSaslServer, OAuthBearerClientInitialResponse.
 */
#ifndef RINGMAIN_CORE_AUTH_SASL_OAUTHBEARER_H
#define RINGMAIN_CORE_AUTH_SASL_OAUTHBEARER_H

#include "core/auth/sasl/jaas.h"
#include "core/auth/sasl/sasl.h"

#define OAUTHBEARER_INVALID_TOKEN "{\"status\":\"invalid_token\"}"

/* *token points into the message. False: it is malformed. */
bool oauthbearer_read(struct slice message, char authzid[SASL_NAME_SIZE], struct slice *token) MUST_CHECK;
bool oauthbearer_is_token(struct slice text); /* RFC 6750's b64token */
/* The extensions are the module's options extension_NAME and unsecuredLoginExtension_NAME. */
void oauthbearer_client_message(struct slice token, const struct jaas_module *module, struct page *out);

#endif
