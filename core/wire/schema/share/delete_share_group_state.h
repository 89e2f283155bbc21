/* core/wire/schema/share/delete_share_group_state.h -- DeleteShareGroupState (api key 86). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_DELETE_SHARE_GROUP_STATE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_DELETE_SHARE_GROUP_STATE_H

#include "core/wire/schema/share/share_common.h"

#define DELETE_SHARE_GROUP_STATE_REQUEST_PARTITION(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(delete_share_group_state_request_partition, DELETE_SHARE_GROUP_STATE_REQUEST_PARTITION)

#define DELETE_SHARE_GROUP_STATE_REQUEST_TOPIC(ONE, LIST, MANY, PART, M)                                               \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, delete_share_group_state_request_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(delete_share_group_state_request_topic, DELETE_SHARE_GROUP_STATE_REQUEST_TOPIC)

#define DELETE_SHARE_GROUP_STATE_REQUEST(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    MANY(M, delete_share_group_state_request_topic, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(delete_share_group_state_request, DELETE_SHARE_GROUP_STATE_REQUEST)

WIRE_SCHEMA(delete_share_group_state_request, DeleteShareGroupStateRequest, 86, 0, 0, 0)

#define DELETE_SHARE_GROUP_STATE_RESPONSE(ONE, LIST, MANY, PART, M)                                                    \
    MANY(M, share_state_result_topic, results, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(delete_share_group_state_response, DELETE_SHARE_GROUP_STATE_RESPONSE)

WIRE_SCHEMA(delete_share_group_state_response, DeleteShareGroupStateResponse, 86, 0, 0, 0)

#endif
