/* core/wire/schema/groups/streams_topology_description.h -- StreamsGroupTopologyDescriptionUpdate (api key 93).
 * core/wire/wire.h explains the tables. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_TOPOLOGY_DESCRIPTION_H
#define RINGMAIN_CORE_WIRE_SCHEMA_GROUPS_STREAMS_TOPOLOGY_DESCRIPTION_H

#include "core/wire/wire.h"

#define STREAMS_DESCRIPTION_NODE(ONE, LIST, MANY, PART, M)                                                             \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i8, node_type, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    LIST(M, str, source_topics, 0, LAST, NEVER, UNTAGGED)                                                              \
    ONE(M, str, sink_topic, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                        \
    LIST(M, str, stores, 0, LAST, NEVER, UNTAGGED)                                                                     \
    LIST(M, str, successors, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_description_node, STREAMS_DESCRIPTION_NODE)

#define STREAMS_DESCRIPTION_SUBTOPOLOGY(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, str, subtopology_id, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    MANY(M, streams_description_node, nodes, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_description_subtopology, STREAMS_DESCRIPTION_SUBTOPOLOGY)

#define STREAMS_DESCRIPTION_GLOBAL_STORE(ONE, LIST, MANY, PART, M)                                                     \
    PART(M, streams_description_node, source, 0, LAST, NEVER, UNTAGGED)                                                \
    PART(M, streams_description_node, processor, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_description_global_store, STREAMS_DESCRIPTION_GLOBAL_STORE)

#define STREAMS_DESCRIPTION(ONE, LIST, MANY, PART, M)                                                                  \
    MANY(M, streams_description_subtopology, subtopologies, 0, LAST, NEVER, UNTAGGED)                                  \
    MANY(M, streams_description_global_store, global_stores, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_description, STREAMS_DESCRIPTION)

#define STREAMS_DESCRIPTION_UPDATE_REQUEST(ONE, LIST, MANY, PART, M)                                                   \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i32, topology_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                           \
    PART(M, streams_description, topology_description, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(streams_description_update_request, STREAMS_DESCRIPTION_UPDATE_REQUEST)

WIRE_SCHEMA(streams_description_update_request, StreamsGroupTopologyDescriptionUpdateRequest, 93, 0, 0, 0)

#define STREAMS_DESCRIPTION_UPDATE_RESPONSE(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)
WIRE_STRUCT(streams_description_update_response, STREAMS_DESCRIPTION_UPDATE_RESPONSE)

WIRE_SCHEMA(streams_description_update_response, StreamsGroupTopologyDescriptionUpdateResponse, 93, 0, 0, 0)

#endif
