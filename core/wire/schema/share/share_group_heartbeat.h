/* core/wire/schema/share/share_group_heartbeat.h -- ShareGroupHeartbeat (api key 76).
 * core/wire/wire.h explains the tables. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_GROUP_HEARTBEAT_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_GROUP_HEARTBEAT_H

#include "core/wire/schema/groups/group_common.h"

#define SHARE_GROUP_HEARTBEAT_REQUEST(ONE, LIST, MANY, PART, M)                                                        \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                           \
    LIST(M, str, subscribed_topic_names, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(share_group_heartbeat_request, SHARE_GROUP_HEARTBEAT_REQUEST)

WIRE_SCHEMA(share_group_heartbeat_request, ShareGroupHeartbeatRequest, 76, 1, 1, 0)

#define SHARE_GROUP_HEARTBEAT_RESPONSE(ONE, LIST, MANY, PART, M)                                                       \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, str, member_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                         \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, heartbeat_interval_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    PART(M, group_assignment, assignment, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(share_group_heartbeat_response, SHARE_GROUP_HEARTBEAT_RESPONSE)

WIRE_SCHEMA(share_group_heartbeat_response, ShareGroupHeartbeatResponse, 76, 1, 1, 0)

#endif
