/* core/wire/schema/share/share_acknowledge.h -- ShareAcknowledge (api key 79). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_ACKNOWLEDGE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_ACKNOWLEDGE_H

#include "core/wire/schema/share/share_common.h"

#define SHARE_ACKNOWLEDGE_REQUEST(ONE, LIST, MANY, PART, M)                                                            \
    ONE(M, str, group_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                          \
    ONE(M, str, member_id, 0, LAST, 0, UNTAGGED, 0)                                                                    \
    ONE(M, i32, share_session_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, bool, is_renew_ack, 2, LAST, NEVER, UNTAGGED, 0)                                                            \
    MANY(M, share_request_topic, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_acknowledge_request, SHARE_ACKNOWLEDGE_REQUEST)

WIRE_SCHEMA(share_acknowledge_request, ShareAcknowledgeRequest, 79, 1, 2, 0)

#define SHARE_ACKNOWLEDGE_RESPONSE_PARTITION(ONE, LIST, MANY, PART, M)                                                 \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    PART(M, share_leader, current_leader, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_acknowledge_response_partition, SHARE_ACKNOWLEDGE_RESPONSE_PARTITION)

#define SHARE_ACKNOWLEDGE_RESPONSE_TOPIC(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, share_acknowledge_response_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_acknowledge_response_topic, SHARE_ACKNOWLEDGE_RESPONSE_TOPIC)

#define SHARE_ACKNOWLEDGE_RESPONSE(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, i32, acquisition_lock_timeout_ms, 2, LAST, NEVER, UNTAGGED, 0)                                              \
    MANY(M, share_acknowledge_response_topic, responses, 0, LAST, NEVER, UNTAGGED)                                     \
    MANY(M, share_node_endpoint, node_endpoints, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_acknowledge_response, SHARE_ACKNOWLEDGE_RESPONSE)

WIRE_SCHEMA(share_acknowledge_response, ShareAcknowledgeResponse, 79, 1, 2, 0)

#endif
