/* core/wire/schema/cluster/unregister_controller.h -- UnregisterController (api key 94). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_UNREGISTER_CONTROLLER_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_UNREGISTER_CONTROLLER_H

#include "core/wire/wire.h"

#define UNREGISTER_CONTROLLER_REQUEST(ONE, LIST, MANY, PART, M) ONE(M, i32, controller_id, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(unregister_controller_request, UNREGISTER_CONTROLLER_REQUEST)

WIRE_SCHEMA(unregister_controller_request, UnregisterControllerRequest, 94, 0, 0, 0)

#define UNREGISTER_CONTROLLER_RESPONSE(ONE, LIST, MANY, PART, M)                                                       \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(unregister_controller_response, UNREGISTER_CONTROLLER_RESPONSE)

WIRE_SCHEMA(unregister_controller_response, UnregisterControllerResponse, 94, 0, 0, 0)

#endif
