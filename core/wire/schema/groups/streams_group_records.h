/* core/wire/schema/groups/streams_group_records.h -- the records of streams groups in __consumer_offsets. A key starts
 * with the record's type and a value with its version, each an int16. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_GROUP_RECORDS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_GROUP_RECORDS_H

#include "core/wire/schema/groups/streams_common.h"

/* Record type 17. */
#define STREAMS_GROUP_METADATA_KEY(ONE, LIST, MANY, PART, M) ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_metadata_key, STREAMS_GROUP_METADATA_KEY)

WIRE_SCHEMA(streams_group_metadata_key, StreamsGroupMetadataKey, -1, 0, 0, NEVER)

#define STREAMS_GROUP_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, i64, metadata_hash, 0, LAST, NEVER, UNTAGGED, 0)                                                            \
    ONE(M, i32, validated_topology_epoch, 0, LAST, NEVER, 0, -1)                                                       \
    MANY(M, streams_key_value, last_assignment_configs, 0, LAST, 0, 1)                                                 \
    ONE(M, i32, stored_description_topology_epoch, 0, LAST, NEVER, 2, -1)                                              \
    ONE(M, i32, failed_description_topology_epoch, 0, LAST, NEVER, 3, -1)
WIRE_STRUCT(streams_group_metadata_value, STREAMS_GROUP_METADATA_VALUE)

WIRE_SCHEMA(streams_group_metadata_value, StreamsGroupMetadataValue, -1, 0, 0, 0)

/* Record type 19. */
#define STREAMS_GROUP_MEMBER_METADATA_KEY(ONE, LIST, MANY, PART, M)                                                    \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_member_metadata_key, STREAMS_GROUP_MEMBER_METADATA_KEY)

WIRE_SCHEMA(streams_group_member_metadata_key, StreamsGroupMemberMetadataKey, -1, 0, 0, NEVER)

#define STREAMS_GROUP_MEMBER_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, str, instance_id, 0, LAST, 0, UNTAGGED, 0)                                                                  \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, 0)                                                                      \
    ONE(M, str, client_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, client_host, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, rebalance_timeout_ms, 0, LAST, NEVER, UNTAGGED, -1)                                                    \
    ONE(M, i32, topology_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, str, process_id, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    PART(M, streams_endpoint, user_endpoint, 0, LAST, 0, UNTAGGED)                                                     \
    MANY(M, streams_key_value, client_tags, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_member_metadata_value, STREAMS_GROUP_MEMBER_METADATA_VALUE)

WIRE_SCHEMA(streams_group_member_metadata_value, StreamsGroupMemberMetadataValue, -1, 0, 0, 0)

/* Record type 20. */
#define STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_KEY(ONE, LIST, MANY, PART, M)                                         \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_target_assignment_metadata_key, STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_KEY)

WIRE_SCHEMA(streams_group_target_assignment_metadata_key, StreamsGroupTargetAssignmentMetadataKey, -1, 0, 0, NEVER)

#define STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                       \
    ONE(M, i32, assignment_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i64, assignment_timestamp, 0, LAST, NEVER, 0, 0)
WIRE_STRUCT(streams_group_target_assignment_metadata_value, STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE)

WIRE_SCHEMA(streams_group_target_assignment_metadata_value, StreamsGroupTargetAssignmentMetadataValue, -1, 0, 0, 0)

/* Record type 21. */
#define STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_target_assignment_member_key, STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY)

WIRE_SCHEMA(streams_group_target_assignment_member_key, StreamsGroupTargetAssignmentMemberKey, -1, 0, 0, NEVER)

#define STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE(ONE, LIST, MANY, PART, M)                                         \
    MANY(M, streams_task_ids, active_tasks, 0, LAST, NEVER, UNTAGGED)                                                  \
    MANY(M, streams_task_ids, standby_tasks, 0, LAST, NEVER, UNTAGGED)                                                 \
    MANY(M, streams_task_ids, warmup_tasks, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_target_assignment_member_value, STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE)

WIRE_SCHEMA(streams_group_target_assignment_member_value, StreamsGroupTargetAssignmentMemberValue, -1, 0, 0, 0)

/* Record type 22. */
#define STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_current_member_assignment_key, STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY)

WIRE_SCHEMA(streams_group_current_member_assignment_key, StreamsGroupCurrentMemberAssignmentKey, -1, 0, 0, NEVER)

#define STREAMS_ASSIGNED_TASKS(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, str, subtopology_id, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)                                                                 \
    LIST(M, i32, assignment_epochs, 0, LAST, 0, 0)
WIRE_STRUCT(streams_assigned_tasks, STREAMS_ASSIGNED_TASKS)

#define STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE(ONE, LIST, MANY, PART, M)                                        \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, previous_member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    ONE(M, i8, state, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    MANY(M, streams_assigned_tasks, active_tasks, 0, LAST, NEVER, UNTAGGED)                                            \
    MANY(M, streams_assigned_tasks, standby_tasks, 0, LAST, NEVER, UNTAGGED)                                           \
    MANY(M, streams_assigned_tasks, warmup_tasks, 0, LAST, NEVER, UNTAGGED)                                            \
    MANY(M, streams_assigned_tasks, active_tasks_pending_revocation, 0, LAST, NEVER, UNTAGGED)                         \
    MANY(M, streams_assigned_tasks, standby_tasks_pending_revocation, 0, LAST, NEVER, UNTAGGED)                        \
    MANY(M, streams_assigned_tasks, warmup_tasks_pending_revocation, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_current_member_assignment_value, STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE)

WIRE_SCHEMA(streams_group_current_member_assignment_value, StreamsGroupCurrentMemberAssignmentValue, -1, 0, 0, 0)

/* Record type 23. */
#define STREAMS_GROUP_TOPOLOGY_KEY(ONE, LIST, MANY, PART, M) ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_group_topology_key, STREAMS_GROUP_TOPOLOGY_KEY)

WIRE_SCHEMA(streams_group_topology_key, StreamsGroupTopologyKey, -1, 0, 0, NEVER)

#define STREAMS_GROUP_TOPOLOGY_VALUE(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    MANY(M, streams_subtopology, subtopologies, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_group_topology_value, STREAMS_GROUP_TOPOLOGY_VALUE)

WIRE_SCHEMA(streams_group_topology_value, StreamsGroupTopologyValue, -1, 0, 0, 0)

#endif
