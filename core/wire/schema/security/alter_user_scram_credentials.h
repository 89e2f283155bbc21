/* core/wire/schema/security/alter_user_scram_credentials.h -- AlterUserScramCredentials (api key 51).
 * The table format is described in core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_ALTER_USER_SCRAM_CREDENTIALS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_ALTER_USER_SCRAM_CREDENTIALS_H

#include "core/wire/wire.h"

#define ALTER_USER_SCRAM_CREDENTIALS_REQUEST_DELETION(ONE, LIST, MANY, PART, M)                                        \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i8, mechanism, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_user_scram_credentials_request_deletion, ALTER_USER_SCRAM_CREDENTIALS_REQUEST_DELETION)

#define ALTER_USER_SCRAM_CREDENTIALS_REQUEST_UPSERTION(ONE, LIST, MANY, PART, M)                                       \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i8, mechanism, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, i32, iterations, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, bytes, salt, 0, LAST, NEVER, UNTAGGED, 0)                                                                   \
    ONE(M, bytes, salted_password, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_user_scram_credentials_request_upsertion, ALTER_USER_SCRAM_CREDENTIALS_REQUEST_UPSERTION)

#define ALTER_USER_SCRAM_CREDENTIALS_REQUEST(ONE, LIST, MANY, PART, M)                                                 \
    MANY(M, alter_user_scram_credentials_request_deletion, deletions, 0, LAST, NEVER, UNTAGGED)                        \
    MANY(M, alter_user_scram_credentials_request_upsertion, upsertions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_user_scram_credentials_request, ALTER_USER_SCRAM_CREDENTIALS_REQUEST)

WIRE_SCHEMA(alter_user_scram_credentials_request, AlterUserScramCredentialsRequest, 51, 0, 0, 0)

#define ALTER_USER_SCRAM_CREDENTIALS_RESPONSE_RESULT(ONE, LIST, MANY, PART, M)                                         \
    ONE(M, str, user, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(alter_user_scram_credentials_response_result, ALTER_USER_SCRAM_CREDENTIALS_RESPONSE_RESULT)

#define ALTER_USER_SCRAM_CREDENTIALS_RESPONSE(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    MANY(M, alter_user_scram_credentials_response_result, results, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_user_scram_credentials_response, ALTER_USER_SCRAM_CREDENTIALS_RESPONSE)

WIRE_SCHEMA(alter_user_scram_credentials_response, AlterUserScramCredentialsResponse, 51, 0, 0, 0)

#endif
