/* core/wire/schema/security/describe_client_quotas.h -- DescribeClientQuotas (api key 48).
 * How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DESCRIBE_CLIENT_QUOTAS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DESCRIBE_CLIENT_QUOTAS_H

#include "core/wire/schema/cluster/metadata_records.h"

#define DESCRIBE_CLIENT_QUOTAS_REQUEST_COMPONENT(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, str, entity_type, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i8, match_type, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, match, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(describe_client_quotas_request_component, DESCRIBE_CLIENT_QUOTAS_REQUEST_COMPONENT)

#define DESCRIBE_CLIENT_QUOTAS_REQUEST(ONE, LIST, MANY, PART, M)                                                       \
    MANY(M, describe_client_quotas_request_component, components, 0, LAST, NEVER, UNTAGGED)                            \
    ONE(M, bool, strict, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_client_quotas_request, DESCRIBE_CLIENT_QUOTAS_REQUEST)

WIRE_SCHEMA(describe_client_quotas_request, DescribeClientQuotasRequest, 48, 0, 1, 1)

#define DESCRIBE_CLIENT_QUOTAS_RESPONSE_VALUE(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, str, key, 0, LAST, NEVER, UNTAGGED, 0)                                                                      \
    ONE(M, f64, value, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_client_quotas_response_value, DESCRIBE_CLIENT_QUOTAS_RESPONSE_VALUE)

#define DESCRIBE_CLIENT_QUOTAS_RESPONSE_ENTRY(ONE, LIST, MANY, PART, M)                                                \
    MANY(M, client_quota_record_entity, entity, 0, LAST, NEVER, UNTAGGED)                                              \
    MANY(M, describe_client_quotas_response_value, values, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_client_quotas_response_entry, DESCRIBE_CLIENT_QUOTAS_RESPONSE_ENTRY)

#define DESCRIBE_CLIENT_QUOTAS_RESPONSE(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)                                                                \
    MANY(M, describe_client_quotas_response_entry, entries, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(describe_client_quotas_response, DESCRIBE_CLIENT_QUOTAS_RESPONSE)

WIRE_SCHEMA(describe_client_quotas_response, DescribeClientQuotasResponse, 48, 0, 1, 1)

#endif
