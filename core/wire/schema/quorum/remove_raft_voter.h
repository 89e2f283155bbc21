/* core/wire/schema/quorum/remove_raft_voter.h -- RemoveRaftVoter (api key 81). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_REMOVE_RAFT_VOTER_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_REMOVE_RAFT_VOTER_H

#include "core/wire/wire.h"

#define REMOVE_RAFT_VOTER_REQUEST(ONE, LIST, MANY, PART, M)                                                            \
    ONE(M, str, cluster_id, 0, LAST, 0, UNTAGGED, 0)                                                                   \
    ONE(M, i32, voter_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, uuid, voter_directory_id, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(remove_raft_voter_request, REMOVE_RAFT_VOTER_REQUEST)

WIRE_SCHEMA(remove_raft_voter_request, RemoveRaftVoterRequest, 81, 0, 0, 0)

#define REMOVE_RAFT_VOTER_RESPONSE(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(remove_raft_voter_response, REMOVE_RAFT_VOTER_RESPONSE)

WIRE_SCHEMA(remove_raft_voter_response, RemoveRaftVoterResponse, 81, 0, 0, 0)

#endif
