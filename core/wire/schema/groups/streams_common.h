/* core/wire/schema/groups/streams_common.h -- structs that the messages and records of streams groups have in common.
 * */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_COMMON_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_COMMON_H

#include "core/wire/wire.h"

#define STREAMS_KEY_VALUE(ONE, LIST, MANY, PART, M)                                                                    \
    ONE(M, str, key, 0, LAST, NEVER, UNTAGGED, 0)                                                                      \
    ONE(M, str, value, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_key_value, STREAMS_KEY_VALUE)

#define STREAMS_TOPIC_INFO(ONE, LIST, MANY, PART, M)                                                                   \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i32, partitions, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i16, replication_factor, 0, LAST, NEVER, UNTAGGED, 0)                                                       \
    MANY(M, streams_key_value, topic_configs, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_topic_info, STREAMS_TOPIC_INFO)

#define STREAMS_COPARTITION_GROUP(ONE, LIST, MANY, PART, M)                                                            \
    LIST(M, i16, source_topics, 0, LAST, NEVER, UNTAGGED)                                                              \
    LIST(M, i16, source_topic_regex, 0, LAST, NEVER, UNTAGGED)                                                         \
    LIST(M, i16, repartition_source_topics, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_copartition_group, STREAMS_COPARTITION_GROUP)

#define STREAMS_SUBTOPOLOGY(ONE, LIST, MANY, PART, M)                                                                  \
    ONE(M, str, subtopology_id, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    LIST(M, str, source_topics, 0, LAST, NEVER, UNTAGGED)                                                              \
    LIST(M, str, source_topic_regex, 0, LAST, NEVER, UNTAGGED)                                                         \
    MANY(M, streams_topic_info, state_changelog_topics, 0, LAST, NEVER, UNTAGGED)                                      \
    LIST(M, str, repartition_sink_topics, 0, LAST, NEVER, UNTAGGED)                                                    \
    MANY(M, streams_topic_info, repartition_source_topics, 0, LAST, NEVER, UNTAGGED)                                   \
    MANY(M, streams_copartition_group, copartition_groups, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_subtopology, STREAMS_SUBTOPOLOGY)

#define STREAMS_TASK_IDS(ONE, LIST, MANY, PART, M)                                                                     \
    ONE(M, str, subtopology_id, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_task_ids, STREAMS_TASK_IDS)

#define STREAMS_ENDPOINT(ONE, LIST, MANY, PART, M)                                                                     \
    ONE(M, str, host, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, u16, port, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_endpoint, STREAMS_ENDPOINT)

#define STREAMS_TASK_OFFSET(ONE, LIST, MANY, PART, M)                                                                  \
    ONE(M, str, subtopology_id, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    ONE(M, i32, partition, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i64, offset, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(streams_task_offset, STREAMS_TASK_OFFSET)

/* Not one of Kafka's messages: the form in which a coordinator keeps a member's offsets in memory. */
#define STREAMS_TASK_OFFSETS(ONE, LIST, MANY, PART, M) MANY(M, streams_task_offset, tasks, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_task_offsets, STREAMS_TASK_OFFSETS)

WIRE_SCHEMA(streams_task_offsets, StreamsTaskOffsets, -1, 0, 0, 0)

#endif
