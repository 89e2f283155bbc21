/* core/wire/schema/cluster/broker_registration.h -- BrokerRegistration (api key 62). How a table reads:
 * core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_BROKER_REGISTRATION_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_BROKER_REGISTRATION_H

#include "core/wire/schema/cluster/metadata_records.h"

#define BROKER_REGISTRATION_REQUEST(ONE, LIST, MANY, PART, M)                                                          \
    ONE(M, i32, broker_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, cluster_id, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, uuid, incarnation_id, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    MANY(M, register_broker_record_broker_endpoint, listeners, 0, LAST, NEVER, UNTAGGED)                               \
    MANY(M, register_broker_record_broker_feature, features, 0, LAST, NEVER, UNTAGGED)                                 \
    ONE(M, str, rack, 0, LAST, 0, UNTAGGED, 0)                                                                         \
    ONE(M, bool, is_migrating_zk_broker, 1, LAST, NEVER, UNTAGGED, 0)                                                  \
    LIST(M, uuid, log_dirs, 2, LAST, NEVER, UNTAGGED)                                                                  \
    ONE(M, i64, previous_broker_epoch, 3, LAST, NEVER, UNTAGGED, -1)
WIRE_STRUCT(broker_registration_request, BROKER_REGISTRATION_REQUEST)

WIRE_SCHEMA(broker_registration_request, BrokerRegistrationRequest, 62, 0, 4, 0)

#define BROKER_REGISTRATION_RESPONSE(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i64, broker_epoch, 0, LAST, NEVER, UNTAGGED, -1)
WIRE_STRUCT(broker_registration_response, BROKER_REGISTRATION_RESPONSE)

WIRE_SCHEMA(broker_registration_response, BrokerRegistrationResponse, 62, 0, 4, 0)

#endif
