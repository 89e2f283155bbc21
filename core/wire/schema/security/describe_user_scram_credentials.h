/* core/wire/schema/security/describe_user_scram_credentials.h -- DescribeUserScramCredentials (api key 50).
 * How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DESCRIBE_USER_SCRAM_CREDENTIALS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DESCRIBE_USER_SCRAM_CREDENTIALS_H

#include "core/wire/wire.h"

#define DESCRIBE_USER_SCRAM_CREDENTIALS_REQUEST_USER(ONE, LIST, MANY, PART, M)                                         \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_user_scram_credentials_request_user, DESCRIBE_USER_SCRAM_CREDENTIALS_REQUEST_USER)

#define DESCRIBE_USER_SCRAM_CREDENTIALS_REQUEST(ONE, LIST, MANY, PART, M)                                              \
    MANY(M, describe_user_scram_credentials_request_user, users, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(describe_user_scram_credentials_request, DESCRIBE_USER_SCRAM_CREDENTIALS_REQUEST)

WIRE_SCHEMA(describe_user_scram_credentials_request, DescribeUserScramCredentialsRequest, 50, 0, 0, 0)

#define DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE_INFO(ONE, LIST, MANY, PART, M)                                        \
    ONE(M, i8, mechanism, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, i32, iterations, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_user_scram_credentials_response_info, DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE_INFO)

#define DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE_RESULT(ONE, LIST, MANY, PART, M)                                      \
    ONE(M, str, user, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)                                                                \
    MANY(M, describe_user_scram_credentials_response_info, credential_infos, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_user_scram_credentials_response_result, DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE_RESULT)

#define DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)                                                                \
    MANY(M, describe_user_scram_credentials_response_result, results, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_user_scram_credentials_response, DESCRIBE_USER_SCRAM_CREDENTIALS_RESPONSE)

WIRE_SCHEMA(describe_user_scram_credentials_response, DescribeUserScramCredentialsResponse, 50, 0, 0, 0)

#endif
