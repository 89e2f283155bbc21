/* core/wire/schema/groups/streams_group_heartbeat.h -- StreamsGroupHeartbeat (api key 88).
 * core/wire/wire.h explains the tables. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_GROUP_HEARTBEAT_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_GROUP_HEARTBEAT_H

#include "core/wire/schema/groups/streams_common.h"

#define STREAMS_GROUP_HEARTBEAT_REQUEST_TOPOLOGY(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    MANY(M, streams_subtopology, subtopologies, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_heartbeat_request_topology, STREAMS_GROUP_HEARTBEAT_REQUEST_TOPOLOGY)

#define STREAMS_GROUP_HEARTBEAT_REQUEST(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, endpoint_information_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                               \
    ONE(M, str, instance_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                       \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                           \
    ONE(M, i32, rebalance_timeout_ms, 0, LAST, NEVER, UNTAGGED, -1)                                                    \
    PART(M, streams_group_heartbeat_request_topology, topology, 0, LAST, 0, UNTAGGED)                                  \
    MANY(M, streams_task_ids, active_tasks, 0, LAST, 0, UNTAGGED)                                                      \
    MANY(M, streams_task_ids, standby_tasks, 0, LAST, 0, UNTAGGED)                                                     \
    MANY(M, streams_task_ids, warmup_tasks, 0, LAST, 0, UNTAGGED)                                                      \
    ONE(M, str, process_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                        \
    PART(M, streams_endpoint, user_endpoint, 0, LAST, 0, UNTAGGED)                                                     \
    MANY(M, streams_key_value, client_tags, 0, LAST, 0, UNTAGGED)                                                      \
    MANY(M, streams_task_offset, task_offsets, 0, LAST, 0, UNTAGGED)                                                   \
    MANY(M, streams_task_offset, task_end_offsets, 0, LAST, 0, UNTAGGED)                                               \
    ONE(M, bool, shutdown_application, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_heartbeat_request, STREAMS_GROUP_HEARTBEAT_REQUEST)

WIRE_SCHEMA(streams_group_heartbeat_request, StreamsGroupHeartbeatRequest, 88, 0, 1, 0)

#define STREAMS_GROUP_HEARTBEAT_RESPONSE_STATUS(ONE, LIST, MANY, PART, M)                                              \
    ONE(M, i8, status_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, status_detail, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_heartbeat_response_status, STREAMS_GROUP_HEARTBEAT_RESPONSE_STATUS)

#define STREAMS_TOPIC_PARTITIONS(ONE, LIST, MANY, PART, M)                                                             \
    ONE(M, str, topic, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_topic_partitions, STREAMS_TOPIC_PARTITIONS)

#define STREAMS_GROUP_HEARTBEAT_RESPONSE_ENDPOINT_TO_PARTITIONS(ONE, LIST, MANY, PART, M)                              \
    PART(M, streams_endpoint, user_endpoint, 0, LAST, NEVER, UNTAGGED)                                                 \
    MANY(M, streams_topic_partitions, active_partitions, 0, LAST, NEVER, UNTAGGED)                                     \
    MANY(M, streams_topic_partitions, standby_partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_heartbeat_response_endpoint_to_partitions,
            STREAMS_GROUP_HEARTBEAT_RESPONSE_ENDPOINT_TO_PARTITIONS)

#define STREAMS_GROUP_HEARTBEAT_RESPONSE(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, heartbeat_interval_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    ONE(M, i32, acceptable_recovery_lag_legacy, 0, 0, NEVER, UNTAGGED, 0)                                              \
    ONE(M, i32, task_offset_interval_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                  \
    ONE(M, i64, acceptable_recovery_lag, 1, LAST, NEVER, UNTAGGED, -1)                                                 \
    MANY(M, streams_group_heartbeat_response_status, status, 0, LAST, 0, UNTAGGED)                                     \
    MANY(M, streams_task_ids, active_tasks, 0, LAST, 0, UNTAGGED)                                                      \
    MANY(M, streams_task_ids, standby_tasks, 0, LAST, 0, UNTAGGED)                                                     \
    MANY(M, streams_task_ids, warmup_tasks, 0, LAST, 0, UNTAGGED)                                                      \
    ONE(M, bool, topology_description_required, 1, LAST, NEVER, UNTAGGED, 0)                                           \
    ONE(M, i32, endpoint_information_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                               \
    MANY(M, streams_group_heartbeat_response_endpoint_to_partitions, partitions_by_user_endpoint, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(streams_group_heartbeat_response, STREAMS_GROUP_HEARTBEAT_RESPONSE)

WIRE_SCHEMA(streams_group_heartbeat_response, StreamsGroupHeartbeatResponse, 88, 0, 1, 0)

#endif
