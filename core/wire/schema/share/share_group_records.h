/* core/wire/schema/share/share_group_records.h -- the records of share groups in __consumer_offsets. A key starts with
 * the record's type and a value with its version, each an int16. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_GROUP_RECORDS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_GROUP_RECORDS_H

#include "core/wire/schema/groups/group_common.h"

/* Record type 10. */
#define SHARE_GROUP_MEMBER_METADATA_KEY(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_member_metadata_key, SHARE_GROUP_MEMBER_METADATA_KEY)

WIRE_SCHEMA(share_group_member_metadata_key, ShareGroupMemberMetadataKey, -1, 0, 0, NEVER)

#define SHARE_GROUP_MEMBER_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                                    \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, 0)                                                                      \
    ONE(M, str, client_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, client_host, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    LIST(M, str, subscribed_topic_names, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_group_member_metadata_value, SHARE_GROUP_MEMBER_METADATA_VALUE)

WIRE_SCHEMA(share_group_member_metadata_value, ShareGroupMemberMetadataValue, -1, 0, 0, 0)

/* Record type 11. */
#define SHARE_GROUP_METADATA_KEY(ONE, LIST, MANY, PART, M) ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_metadata_key, SHARE_GROUP_METADATA_KEY)

WIRE_SCHEMA(share_group_metadata_key, ShareGroupMetadataKey, -1, 0, 0, NEVER)

#define SHARE_GROUP_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, i64, metadata_hash, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_metadata_value, SHARE_GROUP_METADATA_VALUE)

WIRE_SCHEMA(share_group_metadata_value, ShareGroupMetadataValue, -1, 0, 0, 0)

/* Record type 12. */
#define SHARE_GROUP_TARGET_ASSIGNMENT_METADATA_KEY(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_target_assignment_metadata_key, SHARE_GROUP_TARGET_ASSIGNMENT_METADATA_KEY)

WIRE_SCHEMA(share_group_target_assignment_metadata_key, ShareGroupTargetAssignmentMetadataKey, -1, 0, 0, NEVER)

#define SHARE_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                         \
    ONE(M, i32, assignment_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i64, assignment_timestamp, 0, LAST, NEVER, 0, 0)
WIRE_STRUCT(share_group_target_assignment_metadata_value, SHARE_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE)

WIRE_SCHEMA(share_group_target_assignment_metadata_value, ShareGroupTargetAssignmentMetadataValue, -1, 0, 0, 0)

/* Record type 13. */
#define SHARE_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_target_assignment_member_key, SHARE_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY)

WIRE_SCHEMA(share_group_target_assignment_member_key, ShareGroupTargetAssignmentMemberKey, -1, 0, 0, NEVER)

#define SHARE_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE(ONE, LIST, MANY, PART, M)                                           \
    MANY(M, group_topic_partitions, topic_partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_group_target_assignment_member_value, SHARE_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE)

WIRE_SCHEMA(share_group_target_assignment_member_value, ShareGroupTargetAssignmentMemberValue, -1, 0, 0, 0)

/* Record type 14. */
#define SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY(ONE, LIST, MANY, PART, M)                                            \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_current_member_assignment_key, SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY)

WIRE_SCHEMA(share_group_current_member_assignment_key, ShareGroupCurrentMemberAssignmentKey, -1, 0, 0, NEVER)

#define SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, previous_member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    ONE(M, i8, state, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    MANY(M, group_topic_partitions, assigned_partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_group_current_member_assignment_value, SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE)

WIRE_SCHEMA(share_group_current_member_assignment_value, ShareGroupCurrentMemberAssignmentValue, -1, 0, 0, 0)

/* Record type 15. */
#define SHARE_GROUP_STATE_PARTITION_METADATA_KEY(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_state_partition_metadata_key, SHARE_GROUP_STATE_PARTITION_METADATA_KEY)

WIRE_SCHEMA(share_group_state_partition_metadata_key, ShareGroupStatePartitionMetadataKey, -1, 0, 0, NEVER)

#define SHARE_GROUP_STATE_PARTITION_METADATA_VALUE_TOPIC_INFO(ONE, LIST, MANY, PART, M)                                \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_state_partition_metadata_value_topic_info,
            SHARE_GROUP_STATE_PARTITION_METADATA_VALUE_TOPIC_INFO)

#define SHARE_GROUP_STATE_PARTITION_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                           \
    MANY(M, group_named_partitions, initializing_topics, 0, LAST, NEVER, UNTAGGED)                                     \
    MANY(M, group_named_partitions, initialized_topics, 0, LAST, NEVER, UNTAGGED)                                      \
    MANY(M, share_group_state_partition_metadata_value_topic_info, deleting_topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_group_state_partition_metadata_value, SHARE_GROUP_STATE_PARTITION_METADATA_VALUE)

WIRE_SCHEMA(share_group_state_partition_metadata_value, ShareGroupStatePartitionMetadataValue, -1, 0, 0, 0)

#endif
