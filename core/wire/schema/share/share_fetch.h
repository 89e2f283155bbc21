/* core/wire/schema/share/share_fetch.h -- ShareFetch (api key 78). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_FETCH_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_FETCH_H

#include "core/wire/schema/share/share_common.h"

#define SHARE_FETCH_REQUEST(ONE, LIST, MANY, PART, M)                                                                  \
    ONE(M, str, group_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                          \
    ONE(M, str, member_id, 0, LAST, 0, UNTAGGED, 0)                                                                    \
    ONE(M, i32, share_session_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, i32, max_wait_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, min_bytes, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, max_bytes, 0, LAST, NEVER, UNTAGGED, 2147483647)                                                       \
    ONE(M, i32, max_records, 1, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, batch_size, 1, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i8, share_acquire_mode, 2, LAST, NEVER, UNTAGGED, 0)                                                        \
    ONE(M, bool, is_renew_ack, 2, LAST, NEVER, UNTAGGED, 0)                                                            \
    MANY(M, share_request_topic, topics, 0, LAST, NEVER, UNTAGGED)                                                     \
    MANY(M, share_forgotten_topic, forgotten_topics_data, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_fetch_request, SHARE_FETCH_REQUEST)

WIRE_SCHEMA(share_fetch_request, ShareFetchRequest, 78, 1, 2, 0)

#define SHARE_FETCH_RESPONSE_PARTITION(ONE, LIST, MANY, PART, M)                                                       \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, i16, acknowledge_error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                   \
    ONE(M, str, acknowledge_error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                         \
    PART(M, share_leader, current_leader, 0, LAST, NEVER, UNTAGGED)                                                    \
    ONE(M, records, records, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    MANY(M, share_acquired_records, acquired_records, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_fetch_response_partition, SHARE_FETCH_RESPONSE_PARTITION)

#define SHARE_FETCH_RESPONSE_TOPIC(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, share_fetch_response_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_fetch_response_topic, SHARE_FETCH_RESPONSE_TOPIC)

#define SHARE_FETCH_RESPONSE(ONE, LIST, MANY, PART, M)                                                                 \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, i32, acquisition_lock_timeout_ms, 1, LAST, NEVER, UNTAGGED, 0)                                              \
    MANY(M, share_fetch_response_topic, responses, 0, LAST, NEVER, UNTAGGED)                                           \
    MANY(M, share_node_endpoint, node_endpoints, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_fetch_response, SHARE_FETCH_RESPONSE)

WIRE_SCHEMA(share_fetch_response, ShareFetchResponse, 78, 1, 2, 0)

#endif
