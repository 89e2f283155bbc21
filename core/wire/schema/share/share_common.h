/* core/wire/schema/share/share_common.h -- structs that several messages of share groups have in common (KIP-932). */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_COMMON_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_COMMON_H

#include "core/wire/wire.h"

#define SHARE_ACKNOWLEDGEMENT_BATCH(ONE, LIST, MANY, PART, M)                                                          \
    ONE(M, i64, first_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i64, last_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    LIST(M, i8, acknowledge_types, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_acknowledgement_batch, SHARE_ACKNOWLEDGEMENT_BATCH)

#define SHARE_REQUEST_PARTITION(ONE, LIST, MANY, PART, M)                                                              \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    MANY(M, share_acknowledgement_batch, acknowledgement_batches, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_request_partition, SHARE_REQUEST_PARTITION)

#define SHARE_REQUEST_TOPIC(ONE, LIST, MANY, PART, M)                                                                  \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, share_request_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_request_topic, SHARE_REQUEST_TOPIC)

#define SHARE_FORGOTTEN_TOPIC(ONE, LIST, MANY, PART, M)                                                                \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_forgotten_topic, SHARE_FORGOTTEN_TOPIC)

#define SHARE_LEADER(ONE, LIST, MANY, PART, M)                                                                         \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_leader, SHARE_LEADER)

#define SHARE_ACQUIRED_RECORDS(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, i64, first_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i64, last_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i16, delivery_count, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_acquired_records, SHARE_ACQUIRED_RECORDS)

#define SHARE_NODE_ENDPOINT(ONE, LIST, MANY, PART, M)                                                                  \
    ONE(M, i32, node_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                  \
    ONE(M, str, host, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i32, port, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, str, rack, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(share_node_endpoint, SHARE_NODE_ENDPOINT)

#define SHARE_STATE_RESULT_PARTITION(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(share_state_result_partition, SHARE_STATE_RESULT_PARTITION)

#define SHARE_STATE_RESULT_TOPIC(ONE, LIST, MANY, PART, M)                                                             \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, share_state_result_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_state_result_topic, SHARE_STATE_RESULT_TOPIC)

#define SHARE_STATE_BATCH(ONE, LIST, MANY, PART, M)                                                                    \
    ONE(M, i64, first_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, i64, last_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i8, delivery_state, 0, LAST, NEVER, UNTAGGED, 0)                                                            \
    ONE(M, i16, delivery_count, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_state_batch, SHARE_STATE_BATCH)

#endif
