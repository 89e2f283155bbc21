/* core/wire/schema/security/describe_delegation_token.h -- DescribeDelegationToken (api key 41).
 * The table format is described in core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DESCRIBE_DELEGATION_TOKEN_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DESCRIBE_DELEGATION_TOKEN_H

#include "core/wire/wire.h"

#define DESCRIBE_DELEGATION_TOKEN_REQUEST_OWNER(ONE, LIST, MANY, PART, M)                                              \
    ONE(M, str, principal_type, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, principal_name, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_delegation_token_request_owner, DESCRIBE_DELEGATION_TOKEN_REQUEST_OWNER)

#define DESCRIBE_DELEGATION_TOKEN_REQUEST(ONE, LIST, MANY, PART, M)                                                    \
    MANY(M, describe_delegation_token_request_owner, owners, 1, LAST, 1, UNTAGGED)
WIRE_STRUCT(describe_delegation_token_request, DESCRIBE_DELEGATION_TOKEN_REQUEST)

WIRE_SCHEMA(describe_delegation_token_request, DescribeDelegationTokenRequest, 41, 1, 3, 2)

#define DESCRIBE_DELEGATION_TOKEN_RESPONSE_RENEWER(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, str, principal_type, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, principal_name, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_delegation_token_response_renewer, DESCRIBE_DELEGATION_TOKEN_RESPONSE_RENEWER)

#define DESCRIBE_DELEGATION_TOKEN_RESPONSE_TOKEN(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, str, principal_type, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, principal_name, 1, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, token_requester_principal_type, 3, LAST, NEVER, UNTAGGED, 0)                                           \
    ONE(M, str, token_requester_principal_name, 3, LAST, NEVER, UNTAGGED, 0)                                           \
    ONE(M, i64, issue_timestamp, 1, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i64, expiry_timestamp, 1, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i64, max_timestamp, 1, LAST, NEVER, UNTAGGED, 0)                                                            \
    ONE(M, str, token_id, 1, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, bytes, hmac, 1, LAST, NEVER, UNTAGGED, 0)                                                                   \
    MANY(M, describe_delegation_token_response_renewer, renewers, 1, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_delegation_token_response_token, DESCRIBE_DELEGATION_TOKEN_RESPONSE_TOKEN)

#define DESCRIBE_DELEGATION_TOKEN_RESPONSE(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, i16, error_code, 1, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, describe_delegation_token_response_token, tokens, 1, LAST, NEVER, UNTAGGED)                                \
    ONE(M, i32, throttle_time_ms, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_delegation_token_response, DESCRIBE_DELEGATION_TOKEN_RESPONSE)

WIRE_SCHEMA(describe_delegation_token_response, DescribeDelegationTokenResponse, 41, 1, 3, 2)

#endif
