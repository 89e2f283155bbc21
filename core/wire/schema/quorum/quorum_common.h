/* core/wire/schema/quorum/quorum_common.h -- structs that several messages of the quorum have in common. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_QUORUM_COMMON_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_QUORUM_COMMON_H

#include "core/wire/wire.h"

#define QUORUM_LEADER_ENDPOINT(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, str, name, 1, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, str, host, 1, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, u16, port, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(quorum_leader_endpoint, QUORUM_LEADER_ENDPOINT)

#define QUORUM_NODE_ENDPOINT(ONE, LIST, MANY, PART, M)                                                                 \
    ONE(M, i32, node_id, 1, LAST, NEVER, UNTAGGED, 0)                                                                  \
    ONE(M, str, host, 1, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, u16, port, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(quorum_node_endpoint, QUORUM_NODE_ENDPOINT)

#define QUORUM_EPOCH_PARTITION(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                                                          \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(quorum_epoch_partition, QUORUM_EPOCH_PARTITION)

#define QUORUM_EPOCH_TOPIC(ONE, LIST, MANY, PART, M)                                                                   \
    ONE(M, str, topic_name, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    MANY(M, quorum_epoch_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(quorum_epoch_topic, QUORUM_EPOCH_TOPIC)

#endif
