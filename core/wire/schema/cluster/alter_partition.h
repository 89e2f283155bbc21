/* core/wire/schema/cluster/alter_partition.h -- AlterPartition (api key 56). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_ALTER_PARTITION_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_ALTER_PARTITION_H

#include "core/wire/wire.h"

#define ALTER_PARTITION_REQUEST_BROKER_STATE(ONE, LIST, MANY, PART, M)                                                 \
    ONE(M, i32, broker_id, 3, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i64, broker_epoch, 3, LAST, NEVER, UNTAGGED, -1)
WIRE_STRUCT(alter_partition_request_broker_state, ALTER_PARTITION_REQUEST_BROKER_STATE)

#define ALTER_PARTITION_REQUEST_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                               \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    LIST(M, i32, new_isr, 0, 2, NEVER, UNTAGGED)                                                                       \
    MANY(M, alter_partition_request_broker_state, new_isr_with_epochs, 3, LAST, NEVER, UNTAGGED)                       \
    ONE(M, i8, leader_recovery_state, 1, LAST, NEVER, UNTAGGED, 0)                                                     \
    ONE(M, i32, partition_epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_partition_request_partition_data, ALTER_PARTITION_REQUEST_PARTITION_DATA)

#define ALTER_PARTITION_REQUEST_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, uuid, topic_id, 2, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, alter_partition_request_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_partition_request_topic_data, ALTER_PARTITION_REQUEST_TOPIC_DATA)

#define ALTER_PARTITION_REQUEST(ONE, LIST, MANY, PART, M)                                                              \
    ONE(M, i32, broker_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i64, broker_epoch, 0, LAST, NEVER, UNTAGGED, -1)                                                            \
    MANY(M, alter_partition_request_topic_data, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_partition_request, ALTER_PARTITION_REQUEST)

WIRE_SCHEMA(alter_partition_request, AlterPartitionRequest, 56, 2, 3, 0)

#define ALTER_PARTITION_RESPONSE_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                              \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    LIST(M, i32, isr, 0, LAST, NEVER, UNTAGGED)                                                                        \
    ONE(M, i8, leader_recovery_state, 1, LAST, NEVER, UNTAGGED, 0)                                                     \
    ONE(M, i32, partition_epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(alter_partition_response_partition_data, ALTER_PARTITION_RESPONSE_PARTITION_DATA)

#define ALTER_PARTITION_RESPONSE_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, uuid, topic_id, 2, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, alter_partition_response_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_partition_response_topic_data, ALTER_PARTITION_RESPONSE_TOPIC_DATA)

#define ALTER_PARTITION_RESPONSE(ONE, LIST, MANY, PART, M)                                                             \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, alter_partition_response_topic_data, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(alter_partition_response, ALTER_PARTITION_RESPONSE)

WIRE_SCHEMA(alter_partition_response, AlterPartitionResponse, 56, 2, 3, 0)

#endif
