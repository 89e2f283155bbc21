/* core/wire/schema/quorum/fetch_snapshot.h -- FetchSnapshot (api key 59). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_FETCH_SNAPSHOT_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_FETCH_SNAPSHOT_H

#include "core/wire/schema/quorum/quorum_common.h"

#define FETCH_SNAPSHOT_ID(ONE, LIST, MANY, PART, M)                                                                    \
    ONE(M, i64, end_offset, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i32, epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(fetch_snapshot_id, FETCH_SNAPSHOT_ID)

#define FETCH_SNAPSHOT_REQUEST_PARTITION_SNAPSHOT(ONE, LIST, MANY, PART, M)                                            \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, current_leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                     \
    PART(M, fetch_snapshot_id, snapshot_id, 0, LAST, NEVER, UNTAGGED)                                                  \
    ONE(M, i64, position, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, uuid, replica_directory_id, 1, LAST, NEVER, 0, 0)
WIRE_STRUCT(fetch_snapshot_request_partition_snapshot, FETCH_SNAPSHOT_REQUEST_PARTITION_SNAPSHOT)

#define FETCH_SNAPSHOT_REQUEST_TOPIC_SNAPSHOT(ONE, LIST, MANY, PART, M)                                                \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    MANY(M, fetch_snapshot_request_partition_snapshot, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(fetch_snapshot_request_topic_snapshot, FETCH_SNAPSHOT_REQUEST_TOPIC_SNAPSHOT)

#define FETCH_SNAPSHOT_REQUEST(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, str, cluster_id, 0, LAST, 0, 0, DEFAULT_NULL)                                                               \
    ONE(M, i32, replica_id, 0, LAST, NEVER, UNTAGGED, -1)                                                              \
    ONE(M, i32, max_bytes, 0, LAST, NEVER, UNTAGGED, 0x7fffffff)                                                       \
    MANY(M, fetch_snapshot_request_topic_snapshot, topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(fetch_snapshot_request, FETCH_SNAPSHOT_REQUEST)

WIRE_SCHEMA(fetch_snapshot_request, FetchSnapshotRequest, 59, 0, 1, 0)

#define FETCH_SNAPSHOT_RESPONSE_LEADER_ID_AND_EPOCH(ONE, LIST, MANY, PART, M)                                          \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(fetch_snapshot_response_leader_id_and_epoch, FETCH_SNAPSHOT_RESPONSE_LEADER_ID_AND_EPOCH)

#define FETCH_SNAPSHOT_RESPONSE_PARTITION_SNAPSHOT(ONE, LIST, MANY, PART, M)                                           \
    ONE(M, i32, index, 0, LAST, NEVER, UNTAGGED, 0)                                                                    \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    PART(M, fetch_snapshot_id, snapshot_id, 0, LAST, NEVER, UNTAGGED)                                                  \
    PART(M, fetch_snapshot_response_leader_id_and_epoch, current_leader, 0, LAST, NEVER, 0)                            \
    ONE(M, i64, size, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i64, position, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, records, unaligned_records, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(fetch_snapshot_response_partition_snapshot, FETCH_SNAPSHOT_RESPONSE_PARTITION_SNAPSHOT)

#define FETCH_SNAPSHOT_RESPONSE_TOPIC_SNAPSHOT(ONE, LIST, MANY, PART, M)                                               \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    MANY(M, fetch_snapshot_response_partition_snapshot, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(fetch_snapshot_response_topic_snapshot, FETCH_SNAPSHOT_RESPONSE_TOPIC_SNAPSHOT)

#define FETCH_SNAPSHOT_RESPONSE(ONE, LIST, MANY, PART, M)                                                              \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, fetch_snapshot_response_topic_snapshot, topics, 0, LAST, NEVER, UNTAGGED)                                  \
    MANY(M, quorum_node_endpoint, node_endpoints, 1, LAST, NEVER, 0)
WIRE_STRUCT(fetch_snapshot_response, FETCH_SNAPSHOT_RESPONSE)

WIRE_SCHEMA(fetch_snapshot_response, FetchSnapshotResponse, 59, 0, 1, 0)

#endif
