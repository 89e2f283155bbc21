/* core/wire/schema/security/alter_client_quotas.h -- AlterClientQuotas (api key 49).
 * The table format is described in core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_ALTER_CLIENT_QUOTAS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_ALTER_CLIENT_QUOTAS_H

#include "core/wire/schema/cluster/metadata_records.h"

#define ALTER_CLIENT_QUOTAS_REQUEST_ENTITY(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, str, entity_type, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, str, entity_name, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(alter_client_quotas_request_entity, ALTER_CLIENT_QUOTAS_REQUEST_ENTITY)

#define ALTER_CLIENT_QUOTAS_REQUEST_OP(ONE, LIST, MANY, PART, M)                                                       \
    ONE(M, str, key, 0, LAST, NEVER, UNTAGGED, 0)                                                                      \
    ONE(M, f64, value, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, bool, remove, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_client_quotas_request_op, ALTER_CLIENT_QUOTAS_REQUEST_OP)

#define ALTER_CLIENT_QUOTAS_REQUEST_ENTRY(ONE, LIST, MANY, PART, M)                                                    \
    MANY(M, alter_client_quotas_request_entity, entity, 0, LAST, NEVER, UNTAGGED)                                      \
    MANY(M, alter_client_quotas_request_op, ops, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_client_quotas_request_entry, ALTER_CLIENT_QUOTAS_REQUEST_ENTRY)

#define ALTER_CLIENT_QUOTAS_REQUEST(ONE, LIST, MANY, PART, M)                                                          \
    MANY(M, alter_client_quotas_request_entry, entries, 0, LAST, NEVER, UNTAGGED)                                      \
    ONE(M, bool, validate_only, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_client_quotas_request, ALTER_CLIENT_QUOTAS_REQUEST)

WIRE_SCHEMA(alter_client_quotas_request, AlterClientQuotasRequest, 49, 0, 1, 1)

#define ALTER_CLIENT_QUOTAS_RESPONSE_ENTRY(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)                                                                \
    MANY(M, client_quota_record_entity, entity, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_client_quotas_response_entry, ALTER_CLIENT_QUOTAS_RESPONSE_ENTRY)

#define ALTER_CLIENT_QUOTAS_RESPONSE(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    MANY(M, alter_client_quotas_response_entry, entries, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_client_quotas_response, ALTER_CLIENT_QUOTAS_RESPONSE)

WIRE_SCHEMA(alter_client_quotas_response, AlterClientQuotasResponse, 49, 0, 1, 1)

#endif
