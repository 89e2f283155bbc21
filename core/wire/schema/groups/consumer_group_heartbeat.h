/* core/wire/schema/groups/consumer_group_heartbeat.h -- ConsumerGroupHeartbeat (api key 68).
 * core/wire/wire.h explains the tables. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_CONSUMER_GROUP_HEARTBEAT_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_CONSUMER_GROUP_HEARTBEAT_H

#include "core/wire/schema/groups/group_common.h"

#define CONSUMER_GROUP_HEARTBEAT_REQUEST(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, str, instance_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                       \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                           \
    ONE(M, i32, rebalance_timeout_ms, 0, LAST, NEVER, UNTAGGED, -1)                                                    \
    LIST(M, str, subscribed_topic_names, 0, LAST, 0, UNTAGGED)                                                         \
    ONE(M, str, subscribed_topic_regex, 1, LAST, 1, UNTAGGED, DEFAULT_NULL)                                            \
    ONE(M, str, server_assignor, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                   \
    MANY(M, group_topic_partitions, topic_partitions, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(consumer_group_heartbeat_request, CONSUMER_GROUP_HEARTBEAT_REQUEST)

WIRE_SCHEMA(consumer_group_heartbeat_request, ConsumerGroupHeartbeatRequest, 68, 0, 1, 0)

#define CONSUMER_GROUP_HEARTBEAT_RESPONSE(ONE, LIST, MANY, PART, M)                                                    \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, str, member_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                         \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, heartbeat_interval_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    PART(M, group_assignment, assignment, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(consumer_group_heartbeat_response, CONSUMER_GROUP_HEARTBEAT_RESPONSE)

WIRE_SCHEMA(consumer_group_heartbeat_response, ConsumerGroupHeartbeatResponse, 68, 0, 1, 0)

#endif
