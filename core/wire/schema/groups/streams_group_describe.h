/* core/wire/schema/groups/streams_group_describe.h -- StreamsGroupDescribe (api key 89).
 * core/wire/wire.h explains the tables. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_GROUP_DESCRIBE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_GROUP_DESCRIBE_H

#include "core/wire/schema/groups/streams_common.h"
#include "core/wire/schema/groups/streams_topology_description.h"

#define STREAMS_GROUP_DESCRIBE_REQUEST(ONE, LIST, MANY, PART, M)                                                       \
    LIST(M, str, group_ids, 0, LAST, NEVER, UNTAGGED)                                                                  \
    ONE(M, bool, include_authorized_operations, 0, LAST, NEVER, UNTAGGED, 0)                                           \
    ONE(M, bool, include_topology_description, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_describe_request, STREAMS_GROUP_DESCRIBE_REQUEST)

WIRE_SCHEMA(streams_group_describe_request, StreamsGroupDescribeRequest, 89, 0, 1, 0)

#define STREAMS_GROUP_DESCRIBE_RESPONSE_SUBTOPOLOGY(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, str, subtopology_id, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    LIST(M, str, source_topics, 0, LAST, NEVER, UNTAGGED)                                                              \
    LIST(M, str, repartition_sink_topics, 0, LAST, NEVER, UNTAGGED)                                                    \
    MANY(M, streams_topic_info, state_changelog_topics, 0, LAST, NEVER, UNTAGGED)                                      \
    MANY(M, streams_topic_info, repartition_source_topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_describe_response_subtopology, STREAMS_GROUP_DESCRIBE_RESPONSE_SUBTOPOLOGY)

#define STREAMS_GROUP_DESCRIBE_RESPONSE_TOPOLOGY(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    MANY(M, streams_group_describe_response_subtopology, subtopologies, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(streams_group_describe_response_topology, STREAMS_GROUP_DESCRIBE_RESPONSE_TOPOLOGY)

#define STREAMS_GROUP_DESCRIBE_RESPONSE_ASSIGNMENT(ONE, LIST, MANY, PART, M)                                           \
    MANY(M, streams_task_ids, active_tasks, 0, LAST, NEVER, UNTAGGED)                                                  \
    MANY(M, streams_task_ids, standby_tasks, 0, LAST, NEVER, UNTAGGED)                                                 \
    MANY(M, streams_task_ids, warmup_tasks, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_describe_response_assignment, STREAMS_GROUP_DESCRIBE_RESPONSE_ASSIGNMENT)

#define STREAMS_GROUP_DESCRIBE_RESPONSE_MEMBER(ONE, LIST, MANY, PART, M)                                               \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, str, instance_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                       \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                           \
    ONE(M, str, client_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, client_host, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, topology_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, process_id, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    PART(M, streams_endpoint, user_endpoint, 0, LAST, 0, UNTAGGED)                                                     \
    MANY(M, streams_key_value, client_tags, 0, LAST, NEVER, UNTAGGED)                                                  \
    MANY(M, streams_task_offset, task_offsets, 0, LAST, NEVER, UNTAGGED)                                               \
    MANY(M, streams_task_offset, task_end_offsets, 0, LAST, NEVER, UNTAGGED)                                           \
    PART(M, streams_group_describe_response_assignment, assignment, 0, LAST, NEVER, UNTAGGED)                          \
    PART(M, streams_group_describe_response_assignment, target_assignment, 0, LAST, NEVER, UNTAGGED)                   \
    ONE(M, bool, is_classic, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_describe_response_member, STREAMS_GROUP_DESCRIBE_RESPONSE_MEMBER)

#define STREAMS_GROUP_DESCRIBE_RESPONSE_GROUP(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, str, group_state, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, group_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, assignment_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    PART(M, streams_group_describe_response_topology, topology, 0, LAST, 0, UNTAGGED)                                  \
    MANY(M, streams_group_describe_response_member, members, 0, LAST, NEVER, UNTAGGED)                                 \
    ONE(M, i32, authorized_operations, 0, LAST, NEVER, UNTAGGED, INT32_MIN)                                            \
    PART(M, streams_description, topology_description, 1, LAST, 1, UNTAGGED)                                           \
    ONE(M, i8, topology_description_status, 1, LAST, NEVER, UNTAGGED, 0)                                               \
    ONE(M, str, assignor_name, 1, LAST, 1, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(streams_group_describe_response_group, STREAMS_GROUP_DESCRIBE_RESPONSE_GROUP)

#define STREAMS_GROUP_DESCRIBE_RESPONSE(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    MANY(M, streams_group_describe_response_group, groups, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_describe_response, STREAMS_GROUP_DESCRIBE_RESPONSE)

WIRE_SCHEMA(streams_group_describe_response, StreamsGroupDescribeResponse, 89, 0, 1, 0)

#endif
