/* core/wire/schema/security/renew_delegation_token.h -- RenewDelegationToken (api key 39).
 * The table format is described in core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_RENEW_DELEGATION_TOKEN_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_RENEW_DELEGATION_TOKEN_H

#include "core/wire/wire.h"

#define RENEW_DELEGATION_TOKEN_REQUEST(ONE, LIST, MANY, PART, M)                                                       \
    ONE(M, bytes, hmac, 1, LAST, NEVER, UNTAGGED, 0)                                                                   \
    ONE(M, i64, renew_period_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(renew_delegation_token_request, RENEW_DELEGATION_TOKEN_REQUEST)

WIRE_SCHEMA(renew_delegation_token_request, RenewDelegationTokenRequest, 39, 1, 2, 2)

#define RENEW_DELEGATION_TOKEN_RESPONSE(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, i16, error_code, 1, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i64, expiry_timestamp_ms, 1, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, i32, throttle_time_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(renew_delegation_token_response, RENEW_DELEGATION_TOKEN_RESPONSE)

WIRE_SCHEMA(renew_delegation_token_response, RenewDelegationTokenResponse, 39, 1, 2, 2)

#endif
