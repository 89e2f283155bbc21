/* core/wire/schema/groups/consumer_group_records.h -- the records of consumer groups in __consumer_offsets. A key
 * starts with the record's type and a value with its version, each an int16. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_CONSUMER_GROUP_RECORDS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_CONSUMER_GROUP_RECORDS_H

#include "core/wire/schema/groups/group_common.h"

/* Record type 3. */
#define CONSUMER_GROUP_METADATA_KEY(ONE, LIST, MANY, PART, M) ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_metadata_key, CONSUMER_GROUP_METADATA_KEY)

WIRE_SCHEMA(consumer_group_metadata_key, ConsumerGroupMetadataKey, -1, 0, 0, NEVER)

#define CONSUMER_GROUP_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                                        \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, i64, metadata_hash, 0, LAST, NEVER, 0, 0)
WIRE_STRUCT(consumer_group_metadata_value, CONSUMER_GROUP_METADATA_VALUE)

WIRE_SCHEMA(consumer_group_metadata_value, ConsumerGroupMetadataValue, -1, 0, 0, 0)

/* Record type 4. */
#define CONSUMER_GROUP_PARTITION_METADATA_KEY(ONE, LIST, MANY, PART, M) ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_partition_metadata_key, CONSUMER_GROUP_PARTITION_METADATA_KEY)

WIRE_SCHEMA(consumer_group_partition_metadata_key, ConsumerGroupPartitionMetadataKey, -1, 0, 0, NEVER)

#define CONSUMER_GROUP_PARTITION_METADATA_VALUE_PARTITION_METADATA(ONE, LIST, MANY, PART, M)                           \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    LIST(M, str, racks, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(consumer_group_partition_metadata_value_partition_metadata,
            CONSUMER_GROUP_PARTITION_METADATA_VALUE_PARTITION_METADATA)

#define CONSUMER_GROUP_PARTITION_METADATA_VALUE_TOPIC_METADATA(ONE, LIST, MANY, PART, M)                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i32, num_partitions, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    MANY(M, consumer_group_partition_metadata_value_partition_metadata, partition_metadata, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(consumer_group_partition_metadata_value_topic_metadata,
            CONSUMER_GROUP_PARTITION_METADATA_VALUE_TOPIC_METADATA)

#define CONSUMER_GROUP_PARTITION_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                              \
    MANY(M, consumer_group_partition_metadata_value_topic_metadata, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(consumer_group_partition_metadata_value, CONSUMER_GROUP_PARTITION_METADATA_VALUE)

WIRE_SCHEMA(consumer_group_partition_metadata_value, ConsumerGroupPartitionMetadataValue, -1, 0, 0, 0)

/* Record type 5. */
#define CONSUMER_GROUP_MEMBER_METADATA_KEY(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_member_metadata_key, CONSUMER_GROUP_MEMBER_METADATA_KEY)

WIRE_SCHEMA(consumer_group_member_metadata_key, ConsumerGroupMemberMetadataKey, -1, 0, 0, NEVER)

#define CONSUMER_GROUP_MEMBER_METADATA_VALUE_CLASSIC_PROTOCOL(ONE, LIST, MANY, PART, M)                                \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, bytes, metadata, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_member_metadata_value_classic_protocol,
            CONSUMER_GROUP_MEMBER_METADATA_VALUE_CLASSIC_PROTOCOL)

#define CONSUMER_GROUP_MEMBER_METADATA_VALUE_CLASSIC_MEMBER(ONE, LIST, MANY, PART, M)                                  \
    ONE(M, i32, session_timeout_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                       \
    MANY(M, consumer_group_member_metadata_value_classic_protocol, supported_protocols, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(consumer_group_member_metadata_value_classic_member, CONSUMER_GROUP_MEMBER_METADATA_VALUE_CLASSIC_MEMBER)

#define CONSUMER_GROUP_MEMBER_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                                 \
    ONE(M, str, instance_id, 0, LAST, 0, UNTAGGED, 0)                                                                  \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, 0)                                                                      \
    ONE(M, str, client_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, client_host, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    LIST(M, str, subscribed_topic_names, 0, LAST, NEVER, UNTAGGED)                                                     \
    ONE(M, str, subscribed_topic_regex, 0, LAST, 0, UNTAGGED, 0)                                                       \
    ONE(M, i32, rebalance_timeout_ms, 0, LAST, NEVER, UNTAGGED, -1)                                                    \
    ONE(M, str, server_assignor, 0, LAST, 0, UNTAGGED, 0)                                                              \
    PART(M, consumer_group_member_metadata_value_classic_member, classic_member_metadata, 0, LAST, 0, 0)
WIRE_STRUCT(consumer_group_member_metadata_value, CONSUMER_GROUP_MEMBER_METADATA_VALUE)

WIRE_SCHEMA(consumer_group_member_metadata_value, ConsumerGroupMemberMetadataValue, -1, 0, 0, 0)

/* Record type 6. */
#define CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_KEY(ONE, LIST, MANY, PART, M)                                        \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_target_assignment_metadata_key, CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_KEY)

WIRE_SCHEMA(consumer_group_target_assignment_metadata_key, ConsumerGroupTargetAssignmentMetadataKey, -1, 0, 0, NEVER)

#define CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE(ONE, LIST, MANY, PART, M)                                      \
    ONE(M, i32, assignment_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i64, assignment_timestamp, 0, LAST, NEVER, 0, 0)
WIRE_STRUCT(consumer_group_target_assignment_metadata_value, CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE)

WIRE_SCHEMA(consumer_group_target_assignment_metadata_value, ConsumerGroupTargetAssignmentMetadataValue, -1, 0, 0, 0)

/* Record type 7. */
#define CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_target_assignment_member_key, CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY)

WIRE_SCHEMA(consumer_group_target_assignment_member_key, ConsumerGroupTargetAssignmentMemberKey, -1, 0, 0, NEVER)

#define CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE(ONE, LIST, MANY, PART, M)                                        \
    MANY(M, group_topic_partitions, topic_partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(consumer_group_target_assignment_member_value, CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE)

WIRE_SCHEMA(consumer_group_target_assignment_member_value, ConsumerGroupTargetAssignmentMemberValue, -1, 0, 0, 0)

/* Record type 8. */
#define CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY(ONE, LIST, MANY, PART, M)                                         \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, member_id, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_current_member_assignment_key, CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY)

WIRE_SCHEMA(consumer_group_current_member_assignment_key, ConsumerGroupCurrentMemberAssignmentKey, -1, 0, 0, NEVER)

#define CONSUMER_ASSIGNED_PARTITIONS(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)                                                                 \
    LIST(M, i32, assignment_epochs, 0, LAST, 0, 0)
WIRE_STRUCT(consumer_assigned_partitions, CONSUMER_ASSIGNED_PARTITIONS)

#define CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE(ONE, LIST, MANY, PART, M)                                       \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, previous_member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    ONE(M, i8, state, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    MANY(M, consumer_assigned_partitions, assigned_partitions, 0, LAST, NEVER, UNTAGGED)                               \
    MANY(M, consumer_assigned_partitions, partitions_pending_revocation, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(consumer_group_current_member_assignment_value, CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE)

WIRE_SCHEMA(consumer_group_current_member_assignment_value, ConsumerGroupCurrentMemberAssignmentValue, -1, 0, 0, 0)

/* Record type 16. */
#define CONSUMER_GROUP_REGULAR_EXPRESSION_KEY(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, str, group_id, 0, 0, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, str, regular_expression, 0, 0, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_regular_expression_key, CONSUMER_GROUP_REGULAR_EXPRESSION_KEY)

WIRE_SCHEMA(consumer_group_regular_expression_key, ConsumerGroupRegularExpressionKey, -1, 0, 0, NEVER)

#define CONSUMER_GROUP_REGULAR_EXPRESSION_VALUE(ONE, LIST, MANY, PART, M)                                              \
    LIST(M, str, topics, 0, LAST, NEVER, UNTAGGED)                                                                     \
    ONE(M, i64, version, 0, LAST, NEVER, UNTAGGED, 0)                                                                  \
    ONE(M, i64, timestamp, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(consumer_group_regular_expression_value, CONSUMER_GROUP_REGULAR_EXPRESSION_VALUE)

WIRE_SCHEMA(consumer_group_regular_expression_value, ConsumerGroupRegularExpressionValue, -1, 0, 0, 0)

#endif
