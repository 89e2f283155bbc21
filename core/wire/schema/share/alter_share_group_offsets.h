/* core/wire/schema/share/alter_share_group_offsets.h -- AlterShareGroupOffsets (api key 91). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_ALTER_SHARE_GROUP_OFFSETS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_ALTER_SHARE_GROUP_OFFSETS_H

#include "core/wire/wire.h"

#define ALTER_SHARE_GROUP_OFFSETS_REQUEST_PARTITION(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i64, start_offset, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_share_group_offsets_request_partition, ALTER_SHARE_GROUP_OFFSETS_REQUEST_PARTITION)

#define ALTER_SHARE_GROUP_OFFSETS_REQUEST_TOPIC(ONE, LIST, MANY, PART, M)                                              \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, alter_share_group_offsets_request_partition, partitions, 0, LAST, NEVER, UNTAGGED)                         \
    ONE(M, str, ringmain_mirror, 0, LAST, 0, 1000, DEFAULT_NULL) /* not Kafka's; as in Produce */
WIRE_STRUCT(alter_share_group_offsets_request_topic, ALTER_SHARE_GROUP_OFFSETS_REQUEST_TOPIC)

#define ALTER_SHARE_GROUP_OFFSETS_REQUEST(ONE, LIST, MANY, PART, M)                                                    \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, alter_share_group_offsets_request_topic, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_share_group_offsets_request, ALTER_SHARE_GROUP_OFFSETS_REQUEST)

WIRE_SCHEMA(alter_share_group_offsets_request, AlterShareGroupOffsetsRequest, 91, 0, 0, 0)

#define ALTER_SHARE_GROUP_OFFSETS_RESPONSE_PARTITION(ONE, LIST, MANY, PART, M)                                         \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(alter_share_group_offsets_response_partition, ALTER_SHARE_GROUP_OFFSETS_RESPONSE_PARTITION)

#define ALTER_SHARE_GROUP_OFFSETS_RESPONSE_TOPIC(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, alter_share_group_offsets_response_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_share_group_offsets_response_topic, ALTER_SHARE_GROUP_OFFSETS_RESPONSE_TOPIC)

#define ALTER_SHARE_GROUP_OFFSETS_RESPONSE(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    MANY(M, alter_share_group_offsets_response_topic, responses, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_share_group_offsets_response, ALTER_SHARE_GROUP_OFFSETS_RESPONSE)

WIRE_SCHEMA(alter_share_group_offsets_response, AlterShareGroupOffsetsResponse, 91, 0, 0, 0)

#endif
