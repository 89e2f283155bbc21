/* core/wire/schema/share/describe_share_group_offsets.h -- DescribeShareGroupOffsets (api key 90). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_DESCRIBE_SHARE_GROUP_OFFSETS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_DESCRIBE_SHARE_GROUP_OFFSETS_H

#include "core/wire/wire.h"

#define DESCRIBE_SHARE_GROUP_OFFSETS_REQUEST_TOPIC(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_share_group_offsets_request_topic, DESCRIBE_SHARE_GROUP_OFFSETS_REQUEST_TOPIC)

#define DESCRIBE_SHARE_GROUP_OFFSETS_REQUEST_GROUP(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, describe_share_group_offsets_request_topic, topics, 0, LAST, 0, UNTAGGED)
WIRE_STRUCT(describe_share_group_offsets_request_group, DESCRIBE_SHARE_GROUP_OFFSETS_REQUEST_GROUP)

#define DESCRIBE_SHARE_GROUP_OFFSETS_REQUEST(ONE, LIST, MANY, PART, M)                                                 \
    MANY(M, describe_share_group_offsets_request_group, groups, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_share_group_offsets_request, DESCRIBE_SHARE_GROUP_OFFSETS_REQUEST)

WIRE_SCHEMA(describe_share_group_offsets_request, DescribeShareGroupOffsetsRequest, 90, 0, 1, 0)

#define DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE_PARTITION(ONE, LIST, MANY, PART, M)                                      \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i64, start_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i64, lag, 1, LAST, NEVER, UNTAGGED, -1)                                                                     \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(describe_share_group_offsets_response_partition, DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE_PARTITION)

#define DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE_TOPIC(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, describe_share_group_offsets_response_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_share_group_offsets_response_topic, DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE_TOPIC)

#define DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE_GROUP(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, describe_share_group_offsets_response_topic, topics, 0, LAST, NEVER, UNTAGGED)                             \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(describe_share_group_offsets_response_group, DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE_GROUP)

#define DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    MANY(M, describe_share_group_offsets_response_group, groups, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_share_group_offsets_response, DESCRIBE_SHARE_GROUP_OFFSETS_RESPONSE)

WIRE_SCHEMA(describe_share_group_offsets_response, DescribeShareGroupOffsetsResponse, 90, 0, 1, 0)

#endif
