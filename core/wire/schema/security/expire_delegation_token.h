/* core/wire/schema/security/expire_delegation_token.h -- ExpireDelegationToken (api key 40).
 * The table format is described in core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_EXPIRE_DELEGATION_TOKEN_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_EXPIRE_DELEGATION_TOKEN_H

#include "core/wire/wire.h"

#define EXPIRE_DELEGATION_TOKEN_REQUEST(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, bytes, hmac, 1, LAST, NEVER, UNTAGGED, 0)                                                                   \
    ONE(M, i64, expiry_time_period_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(expire_delegation_token_request, EXPIRE_DELEGATION_TOKEN_REQUEST)

WIRE_SCHEMA(expire_delegation_token_request, ExpireDelegationTokenRequest, 40, 1, 2, 2)

#define EXPIRE_DELEGATION_TOKEN_RESPONSE(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, i16, error_code, 1, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i64, expiry_timestamp_ms, 1, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, i32, throttle_time_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(expire_delegation_token_response, EXPIRE_DELEGATION_TOKEN_RESPONSE)

WIRE_SCHEMA(expire_delegation_token_response, ExpireDelegationTokenResponse, 40, 1, 2, 2)

#endif
