/* core/wire/schema/cluster/unregister_broker.h -- UnregisterBroker (api key 64). How a table reads: core/wire/wire.h.
 * */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_UNREGISTER_BROKER_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_UNREGISTER_BROKER_H

#include "core/wire/wire.h"

#define UNREGISTER_BROKER_REQUEST(ONE, LIST, MANY, PART, M) ONE(M, i32, broker_id, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(unregister_broker_request, UNREGISTER_BROKER_REQUEST)

WIRE_SCHEMA(unregister_broker_request, UnregisterBrokerRequest, 64, 0, 0, 0)

#define UNREGISTER_BROKER_RESPONSE(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(unregister_broker_response, UNREGISTER_BROKER_RESPONSE)

WIRE_SCHEMA(unregister_broker_response, UnregisterBrokerResponse, 64, 0, 0, 0)

#endif
