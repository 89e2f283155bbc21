/* core/wire/schema/cluster/assign_replicas_to_dirs.h -- AssignReplicasToDirs (api key 73). How a table reads:
 * core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_ASSIGN_REPLICAS_TO_DIRS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_ASSIGN_REPLICAS_TO_DIRS_H

#include "core/wire/wire.h"

#define ASSIGN_REPLICAS_TO_DIRS_REQUEST_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                       \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(assign_replicas_to_dirs_request_partition_data, ASSIGN_REPLICAS_TO_DIRS_REQUEST_PARTITION_DATA)

#define ASSIGN_REPLICAS_TO_DIRS_REQUEST_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, assign_replicas_to_dirs_request_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(assign_replicas_to_dirs_request_topic_data, ASSIGN_REPLICAS_TO_DIRS_REQUEST_TOPIC_DATA)

#define ASSIGN_REPLICAS_TO_DIRS_REQUEST_DIRECTORY_DATA(ONE, LIST, MANY, PART, M)                                       \
    ONE(M, uuid, id, 0, LAST, NEVER, UNTAGGED, 0)                                                                      \
    MANY(M, assign_replicas_to_dirs_request_topic_data, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(assign_replicas_to_dirs_request_directory_data, ASSIGN_REPLICAS_TO_DIRS_REQUEST_DIRECTORY_DATA)

#define ASSIGN_REPLICAS_TO_DIRS_REQUEST(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, i32, broker_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i64, broker_epoch, 0, LAST, NEVER, UNTAGGED, -1)                                                            \
    MANY(M, assign_replicas_to_dirs_request_directory_data, directories, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(assign_replicas_to_dirs_request, ASSIGN_REPLICAS_TO_DIRS_REQUEST)

WIRE_SCHEMA(assign_replicas_to_dirs_request, AssignReplicasToDirsRequest, 73, 0, 0, 0)

#define ASSIGN_REPLICAS_TO_DIRS_RESPONSE_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                      \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(assign_replicas_to_dirs_response_partition_data, ASSIGN_REPLICAS_TO_DIRS_RESPONSE_PARTITION_DATA)

#define ASSIGN_REPLICAS_TO_DIRS_RESPONSE_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, assign_replicas_to_dirs_response_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(assign_replicas_to_dirs_response_topic_data, ASSIGN_REPLICAS_TO_DIRS_RESPONSE_TOPIC_DATA)

#define ASSIGN_REPLICAS_TO_DIRS_RESPONSE_DIRECTORY_DATA(ONE, LIST, MANY, PART, M)                                      \
    ONE(M, uuid, id, 0, LAST, NEVER, UNTAGGED, 0)                                                                      \
    MANY(M, assign_replicas_to_dirs_response_topic_data, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(assign_replicas_to_dirs_response_directory_data, ASSIGN_REPLICAS_TO_DIRS_RESPONSE_DIRECTORY_DATA)

#define ASSIGN_REPLICAS_TO_DIRS_RESPONSE(ONE, LIST, MANY, PART, M)                                                     \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, assign_replicas_to_dirs_response_directory_data, directories, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(assign_replicas_to_dirs_response, ASSIGN_REPLICAS_TO_DIRS_RESPONSE)

WIRE_SCHEMA(assign_replicas_to_dirs_response, AssignReplicasToDirsResponse, 73, 0, 0, 0)

#endif
