/* core/wire/schema/quorum/vote.h -- Vote (api key 52). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_VOTE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_VOTE_H

#include "core/wire/schema/quorum/quorum_common.h"

#define VOTE_REQUEST_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                                          \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i32, replica_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                            \
    ONE(M, i32, replica_id, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, uuid, replica_directory_id, 1, LAST, NEVER, UNTAGGED, 0)                                                    \
    ONE(M, uuid, voter_directory_id, 1, LAST, NEVER, UNTAGGED, 0)                                                      \
    ONE(M, i32, last_offset_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                        \
    ONE(M, i64, last_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, bool, pre_vote, 2, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(vote_request_partition_data, VOTE_REQUEST_PARTITION_DATA)

#define VOTE_REQUEST_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                                              \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, vote_request_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(vote_request_topic_data, VOTE_REQUEST_TOPIC_DATA)

#define VOTE_REQUEST(ONE, LIST, MANY, PART, M)                                                                         \
    ONE(M, str, cluster_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                        \
    ONE(M, i32, voter_id, 1, LAST, NEVER, UNTAGGED, -1)                                                                \
    MANY(M, vote_request_topic_data, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(vote_request, VOTE_REQUEST)

WIRE_SCHEMA(vote_request, VoteRequest, 52, 0, 2, 0)

#define VOTE_RESPONSE_PARTITION_DATA(ONE, LIST, MANY, PART, M)                                                         \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, bool, vote_granted, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(vote_response_partition_data, VOTE_RESPONSE_PARTITION_DATA)

#define VOTE_RESPONSE_TOPIC_DATA(ONE, LIST, MANY, PART, M)                                                             \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, vote_response_partition_data, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(vote_response_topic_data, VOTE_RESPONSE_TOPIC_DATA)

#define VOTE_RESPONSE(ONE, LIST, MANY, PART, M)                                                                        \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, vote_response_topic_data, topics, 0, LAST, NEVER, UNTAGGED)                                                \
    MANY(M, quorum_node_endpoint, node_endpoints, 1, LAST, NEVER, 0)
WIRE_STRUCT(vote_response, VOTE_RESPONSE)

WIRE_SCHEMA(vote_response, VoteResponse, 52, 0, 2, 0)

#endif
