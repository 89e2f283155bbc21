/* core/wire/schema/share/read_share_group_state_summary.h -- ReadShareGroupStateSummary (api key 87). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_READ_SHARE_GROUP_STATE_SUMMARY_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_READ_SHARE_GROUP_STATE_SUMMARY_H

#include "core/wire/schema/share/read_share_group_state.h"
#include "core/wire/schema/share/share_common.h"

#define READ_SHARE_GROUP_STATE_SUMMARY_REQUEST(ONE, LIST, MANY, PART, M)                                               \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, read_share_group_state_request_topic, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(read_share_group_state_summary_request, READ_SHARE_GROUP_STATE_SUMMARY_REQUEST)

WIRE_SCHEMA(read_share_group_state_summary_request, ReadShareGroupStateSummaryRequest, 87, 0, 1, 0)

#define READ_SHARE_GROUP_STATE_SUMMARY_RESPONSE_PARTITION(ONE, LIST, MANY, PART, M)                                    \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, i32, state_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i64, start_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i32, delivery_complete_count, 1, LAST, NEVER, UNTAGGED, -1)
WIRE_STRUCT(read_share_group_state_summary_response_partition, READ_SHARE_GROUP_STATE_SUMMARY_RESPONSE_PARTITION)

#define READ_SHARE_GROUP_STATE_SUMMARY_RESPONSE_TOPIC(ONE, LIST, MANY, PART, M)                                        \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, read_share_group_state_summary_response_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(read_share_group_state_summary_response_topic, READ_SHARE_GROUP_STATE_SUMMARY_RESPONSE_TOPIC)

#define READ_SHARE_GROUP_STATE_SUMMARY_RESPONSE(ONE, LIST, MANY, PART, M)                                              \
    MANY(M, read_share_group_state_summary_response_topic, results, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(read_share_group_state_summary_response, READ_SHARE_GROUP_STATE_SUMMARY_RESPONSE)

WIRE_SCHEMA(read_share_group_state_summary_response, ReadShareGroupStateSummaryResponse, 87, 0, 1, 0)

#endif
