/* core/wire/schema/quorum/add_raft_voter.h -- AddRaftVoter (api key 80). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_ADD_RAFT_VOTER_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_ADD_RAFT_VOTER_H

#include "core/wire/wire.h"

#define ADD_RAFT_VOTER_REQUEST_LISTENER(ONE, LIST, MANY, PART, M)                                                      \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, str, host, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, u16, port, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(add_raft_voter_request_listener, ADD_RAFT_VOTER_REQUEST_LISTENER)

#define ADD_RAFT_VOTER_REQUEST(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, str, cluster_id, 0, LAST, 0, UNTAGGED, 0)                                                                   \
    ONE(M, i32, timeout_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i32, voter_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, uuid, voter_directory_id, 0, LAST, NEVER, UNTAGGED, 0)                                                      \
    MANY(M, add_raft_voter_request_listener, listeners, 0, LAST, NEVER, UNTAGGED)                                      \
    ONE(M, bool, ack_when_committed, 1, LAST, NEVER, UNTAGGED, 1)
WIRE_STRUCT(add_raft_voter_request, ADD_RAFT_VOTER_REQUEST)

WIRE_SCHEMA(add_raft_voter_request, AddRaftVoterRequest, 80, 0, 1, 0)

#define ADD_RAFT_VOTER_RESPONSE(ONE, LIST, MANY, PART, M)                                                              \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, 0)
WIRE_STRUCT(add_raft_voter_response, ADD_RAFT_VOTER_RESPONSE)

WIRE_SCHEMA(add_raft_voter_response, AddRaftVoterResponse, 80, 0, 1, 0)

#endif
