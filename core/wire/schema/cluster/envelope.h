/* core/wire/schema/cluster/envelope.h -- Envelope (api key 58). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_ENVELOPE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_ENVELOPE_H

#include "core/wire/wire.h"

#define ENVELOPE_REQUEST(ONE, LIST, MANY, PART, M)                                                                     \
    ONE(M, bytes, request_data, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, bytes, request_principal, 0, LAST, 0, UNTAGGED, 0)                                                          \
    ONE(M, bytes, client_host_address, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(envelope_request, ENVELOPE_REQUEST)

WIRE_SCHEMA(envelope_request, EnvelopeRequest, 58, 0, 0, 0)

#define ENVELOPE_RESPONSE(ONE, LIST, MANY, PART, M)                                                                    \
    ONE(M, bytes, response_data, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                   \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(envelope_response, ENVELOPE_RESPONSE)

WIRE_SCHEMA(envelope_response, EnvelopeResponse, 58, 0, 0, 0)

#endif
