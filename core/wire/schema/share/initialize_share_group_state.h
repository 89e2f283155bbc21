/* core/wire/schema/share/initialize_share_group_state.h -- InitializeShareGroupState (api key 83). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_INITIALIZE_SHARE_GROUP_STATE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_INITIALIZE_SHARE_GROUP_STATE_H

#include "core/wire/schema/share/share_common.h"

#define INITIALIZE_SHARE_GROUP_STATE_REQUEST_PARTITION(ONE, LIST, MANY, PART, M)                                       \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, state_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i64, start_offset, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(initialize_share_group_state_request_partition, INITIALIZE_SHARE_GROUP_STATE_REQUEST_PARTITION)

#define INITIALIZE_SHARE_GROUP_STATE_REQUEST_TOPIC(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, initialize_share_group_state_request_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(initialize_share_group_state_request_topic, INITIALIZE_SHARE_GROUP_STATE_REQUEST_TOPIC)

#define INITIALIZE_SHARE_GROUP_STATE_REQUEST(ONE, LIST, MANY, PART, M)                                                 \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, initialize_share_group_state_request_topic, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(initialize_share_group_state_request, INITIALIZE_SHARE_GROUP_STATE_REQUEST)

WIRE_SCHEMA(initialize_share_group_state_request, InitializeShareGroupStateRequest, 83, 0, 0, 0)

#define INITIALIZE_SHARE_GROUP_STATE_RESPONSE(ONE, LIST, MANY, PART, M)                                                \
    MANY(M, share_state_result_topic, results, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(initialize_share_group_state_response, INITIALIZE_SHARE_GROUP_STATE_RESPONSE)

WIRE_SCHEMA(initialize_share_group_state_response, InitializeShareGroupStateResponse, 83, 0, 0, 0)

#endif
