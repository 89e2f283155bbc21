/* core/wire/schema/quorum/update_raft_voter.h -- UpdateRaftVoter (api key 82). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_UPDATE_RAFT_VOTER_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_UPDATE_RAFT_VOTER_H

#include "core/wire/schema/quorum/quorum_records.h"

#define UPDATE_RAFT_VOTER_REQUEST(ONE, LIST, MANY, PART, M)                                                            \
    ONE(M, str, cluster_id, 0, LAST, 0, UNTAGGED, 0)                                                                   \
    ONE(M, i32, current_leader_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                     \
    ONE(M, i32, voter_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, uuid, voter_directory_id, 0, LAST, NEVER, UNTAGGED, 0)                                                      \
    MANY(M, voters_record_endpoint, listeners, 0, LAST, NEVER, UNTAGGED)                                               \
    PART(M, voters_record_kraft_version_feature, kraft_version_feature, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(update_raft_voter_request, UPDATE_RAFT_VOTER_REQUEST)

WIRE_SCHEMA(update_raft_voter_request, UpdateRaftVoterRequest, 82, 0, 0, 0)

#define UPDATE_RAFT_VOTER_RESPONSE_CURRENT_LEADER(ONE, LIST, MANY, PART, M)                                            \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, -1)                                                               \
    ONE(M, i32, leader_epoch, 0, LAST, NEVER, UNTAGGED, -1)                                                            \
    ONE(M, str, host, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, i32, port, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(update_raft_voter_response_current_leader, UPDATE_RAFT_VOTER_RESPONSE_CURRENT_LEADER)

#define UPDATE_RAFT_VOTER_RESPONSE(ONE, LIST, MANY, PART, M)                                                           \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    PART(M, update_raft_voter_response_current_leader, current_leader, 0, LAST, NEVER, 0)
WIRE_STRUCT(update_raft_voter_response, UPDATE_RAFT_VOTER_RESPONSE)

WIRE_SCHEMA(update_raft_voter_response, UpdateRaftVoterResponse, 82, 0, 0, 0)

#endif
