/* core/wire/schema/security/create_delegation_token.h -- CreateDelegationToken (api key 38).
 * The table format is described in core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_CREATE_DELEGATION_TOKEN_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_CREATE_DELEGATION_TOKEN_H

#include "core/wire/wire.h"

#define CREATE_DELEGATION_TOKEN_REQUEST_RENEWER(ONE, LIST, MANY, PART, M)                                              \
    ONE(M, str, principal_type, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, principal_name, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(create_delegation_token_request_renewer, CREATE_DELEGATION_TOKEN_REQUEST_RENEWER)

#define CREATE_DELEGATION_TOKEN_REQUEST(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, str, owner_principal_type, 3, LAST, 3, UNTAGGED, 0)                                                         \
    ONE(M, str, owner_principal_name, 3, LAST, 3, UNTAGGED, 0)                                                         \
    MANY(M, create_delegation_token_request_renewer, renewers, 1, LAST, NEVER, UNTAGGED)                               \
    ONE(M, i64, max_lifetime_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(create_delegation_token_request, CREATE_DELEGATION_TOKEN_REQUEST)

WIRE_SCHEMA(create_delegation_token_request, CreateDelegationTokenRequest, 38, 1, 3, 2)

#define CREATE_DELEGATION_TOKEN_RESPONSE(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, i16, error_code, 1, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, principal_type, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, principal_name, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, token_requester_principal_type, 3, LAST, NEVER, UNTAGGED, 0)                                           \
    ONE(M, str, token_requester_principal_name, 3, LAST, NEVER, UNTAGGED, 0)                                           \
    ONE(M, i64, issue_timestamp_ms, 1, LAST, NEVER, UNTAGGED, 0)                                                       \
    ONE(M, i64, expiry_timestamp_ms, 1, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, i64, max_timestamp_ms, 1, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, str, token_id, 1, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, bytes, hmac, 1, LAST, NEVER, UNTAGGED, 0)                                                                   \
    ONE(M, i32, throttle_time_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(create_delegation_token_response, CREATE_DELEGATION_TOKEN_RESPONSE)

WIRE_SCHEMA(create_delegation_token_response, CreateDelegationTokenResponse, 38, 1, 3, 2)

#endif
