/* core/wire/schema/quorum/begin_quorum_epoch.h -- BeginQuorumEpoch (api key 53). How a table reads: core/wire/wire.h.
 * */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_BEGIN_QUORUM_EPOCH_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_BEGIN_QUORUM_EPOCH_H

#include "core/wire/schema/quorum/quorum_common.h"

#define BEGIN_QUORUM_EPOCH_REQUEST_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                            \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, uuid, voter_directory_id, 1, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(begin_quorum_epoch_request_partition_data, BEGIN_QUORUM_EPOCH_REQUEST_PARTITION_DATA)

#define BEGIN_QUORUM_EPOCH_REQUEST_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, begin_quorum_epoch_request_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(begin_quorum_epoch_request_topic_data, BEGIN_QUORUM_EPOCH_REQUEST_TOPIC_DATA)

#define BEGIN_QUORUM_EPOCH_REQUEST(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, str, cluster_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                        \
    ONE(M, i32, voter_id, 1, LAST, NEVER, UNTAGGED, -1)                                                                \
    MANY(M, begin_quorum_epoch_request_topic_data, topics, 0, LAST, NEVER, UNTAGGED)                                   \
    MANY(M, quorum_leader_endpoint, leader_endpoints, 1, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(begin_quorum_epoch_request, BEGIN_QUORUM_EPOCH_REQUEST)

WIRE_SCHEMA(begin_quorum_epoch_request, BeginQuorumEpochRequest, 53, 0, 1, 1)

#define BEGIN_QUORUM_EPOCH_RESPONSE(ONE, LIST, MANY, PART, M)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, quorum_epoch_topic, topics, 0, LAST, NEVER, UNTAGGED)                                                      \
    MANY(M, quorum_node_endpoint, node_endpoints, 1, LAST, NEVER, 0)
WIRE_STRUCT(begin_quorum_epoch_response, BEGIN_QUORUM_EPOCH_RESPONSE)

WIRE_SCHEMA(begin_quorum_epoch_response, BeginQuorumEpochResponse, 53, 0, 1, 1)

#endif
