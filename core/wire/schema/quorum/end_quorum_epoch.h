/* core/wire/schema/quorum/end_quorum_epoch.h -- EndQuorumEpoch (api key 54). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_END_QUORUM_EPOCH_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_END_QUORUM_EPOCH_H

#include "core/wire/schema/quorum/quorum_common.h"

#define END_QUORUM_EPOCH_REQUEST_REPLICA_INFO(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, i32, candidate_id, 1, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, uuid, candidate_directory_id, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(end_quorum_epoch_request_replica_info, END_QUORUM_EPOCH_REQUEST_REPLICA_INFO)

#define END_QUORUM_EPOCH_REQUEST_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                              \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    LIST(M, i32, preferred_successors, 0, 0, NEVER, UNTAGGED)                                                          \
    MANY(M, end_quorum_epoch_request_replica_info, preferred_candidates, 1, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(end_quorum_epoch_request_partition_data, END_QUORUM_EPOCH_REQUEST_PARTITION_DATA)

#define END_QUORUM_EPOCH_REQUEST_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, end_quorum_epoch_request_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(end_quorum_epoch_request_topic_data, END_QUORUM_EPOCH_REQUEST_TOPIC_DATA)

#define END_QUORUM_EPOCH_REQUEST(ONE, LIST, MANY, PART, M)                                                             \
    ONE(M, str, cluster_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                        \
    MANY(M, end_quorum_epoch_request_topic_data, topics, 0, LAST, NEVER, UNTAGGED)                                     \
    MANY(M, quorum_leader_endpoint, leader_endpoints, 1, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(end_quorum_epoch_request, END_QUORUM_EPOCH_REQUEST)

WIRE_SCHEMA(end_quorum_epoch_request, EndQuorumEpochRequest, 54, 0, 1, 1)

#define END_QUORUM_EPOCH_RESPONSE(ONE, LIST, MANY, PART, M)                                                            \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, quorum_epoch_topic, topics, 0, LAST, NEVER, UNTAGGED)                                                      \
    MANY(M, quorum_node_endpoint, node_endpoints, 1, LAST, NEVER, 0)
WIRE_STRUCT(end_quorum_epoch_response, END_QUORUM_EPOCH_RESPONSE)

WIRE_SCHEMA(end_quorum_epoch_response, EndQuorumEpochResponse, 54, 0, 1, 1)

#endif
