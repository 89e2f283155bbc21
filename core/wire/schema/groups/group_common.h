/* core/wire/schema/groups/group_common.h -- structs that the messages and records of consumer and share groups have in
 * common. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_GROUP_COMMON_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_GROUP_COMMON_H

#include "core/wire/wire.h"

#define GROUP_TOPIC_PARTITIONS(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(group_topic_partitions, GROUP_TOPIC_PARTITIONS)

#define GROUP_ASSIGNMENT(ONE, LIST, MANY, PART, M)                                                                     \
    MANY(M, group_topic_partitions, topic_partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(group_assignment, GROUP_ASSIGNMENT)

#define GROUP_NAMED_PARTITIONS(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(group_named_partitions, GROUP_NAMED_PARTITIONS)

#define GROUP_NAMED_ASSIGNMENT(ONE, LIST, MANY, PART, M)                                                               \
    MANY(M, group_named_partitions, topic_partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(group_named_assignment, GROUP_NAMED_ASSIGNMENT)

#endif
