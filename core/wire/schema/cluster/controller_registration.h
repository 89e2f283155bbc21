/* core/wire/schema/cluster/controller_registration.h -- ControllerRegistration (api key 70). How a table reads:
 * core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_CONTROLLER_REGISTRATION_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_CONTROLLER_REGISTRATION_H

#include "core/wire/schema/cluster/metadata_records.h"

#define CONTROLLER_REGISTRATION_REQUEST(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, i32, controller_id, 0, LAST, NEVER, UNTAGGED, 0)                                                            \
    ONE(M, uuid, incarnation_id, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, bool, zk_migration_ready, 0, LAST, NEVER, UNTAGGED, 0)                                                      \
    MANY(M, register_broker_record_broker_endpoint, listeners, 0, LAST, NEVER, UNTAGGED)                               \
    MANY(M, register_broker_record_broker_feature, features, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(controller_registration_request, CONTROLLER_REGISTRATION_REQUEST)

WIRE_SCHEMA(controller_registration_request, ControllerRegistrationRequest, 70, 0, 0, 0)

#define CONTROLLER_REGISTRATION_RESPONSE(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(controller_registration_response, CONTROLLER_REGISTRATION_RESPONSE)

WIRE_SCHEMA(controller_registration_response, ControllerRegistrationResponse, 70, 0, 0, 0)

#endif
