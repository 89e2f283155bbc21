/* core/wire/schema/share/delete_share_group_offsets.h -- DeleteShareGroupOffsets (api key 92). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_DELETE_SHARE_GROUP_OFFSETS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_DELETE_SHARE_GROUP_OFFSETS_H

#include "core/wire/wire.h"

#define DELETE_SHARE_GROUP_OFFSETS_REQUEST_TOPIC(ONE, LIST, MANY, PART, M)                                             \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(delete_share_group_offsets_request_topic, DELETE_SHARE_GROUP_OFFSETS_REQUEST_TOPIC)

#define DELETE_SHARE_GROUP_OFFSETS_REQUEST(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, delete_share_group_offsets_request_topic, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(delete_share_group_offsets_request, DELETE_SHARE_GROUP_OFFSETS_REQUEST)

WIRE_SCHEMA(delete_share_group_offsets_request, DeleteShareGroupOffsetsRequest, 92, 0, 0, 0)

#define DELETE_SHARE_GROUP_OFFSETS_RESPONSE_TOPIC(ONE, LIST, MANY, PART, M)                                            \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(delete_share_group_offsets_response_topic, DELETE_SHARE_GROUP_OFFSETS_RESPONSE_TOPIC)

#define DELETE_SHARE_GROUP_OFFSETS_RESPONSE(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    MANY(M, delete_share_group_offsets_response_topic, responses, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(delete_share_group_offsets_response, DELETE_SHARE_GROUP_OFFSETS_RESPONSE)

WIRE_SCHEMA(delete_share_group_offsets_response, DeleteShareGroupOffsetsResponse, 92, 0, 0, 0)

#endif
