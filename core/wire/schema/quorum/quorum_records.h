/* core/wire/schema/quorum/quorum_records.h -- control records of the metadata log (KIP-595, 630, 853).
 * How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_QUORUM_RECORDS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_QUORUM_QUORUM_RECORDS_H

#include "core/wire/wire.h"

#define LEADER_CHANGE_MESSAGE_VOTER(ONE, LIST, MANY, PART, M)                                                          \
    ONE(M, i32, voter_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, uuid, voter_directory_id, 1, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(leader_change_message_voter, LEADER_CHANGE_MESSAGE_VOTER)

#define LEADER_CHANGE_MESSAGE(ONE, LIST, MANY, PART, M)                                                                \
    ONE(M, i16, version, 0, LAST, NEVER, UNTAGGED, 0)                                                                  \
    ONE(M, i32, leader_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    MANY(M, leader_change_message_voter, voters, 0, LAST, NEVER, UNTAGGED)                                             \
    MANY(M, leader_change_message_voter, granting_voters, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(leader_change_message, LEADER_CHANGE_MESSAGE)

WIRE_SCHEMA(leader_change_message, LeaderChangeMessage, -1, 0, 1, 0)

#define SNAPSHOT_HEADER_RECORD(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, i16, version, 0, LAST, NEVER, UNTAGGED, 0)                                                                  \
    ONE(M, i64, last_contained_log_timestamp, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(snapshot_header_record, SNAPSHOT_HEADER_RECORD)

WIRE_SCHEMA(snapshot_header_record, SnapshotHeaderRecord, -1, 0, 0, 0)

#define SNAPSHOT_FOOTER_RECORD(ONE, LIST, MANY, PART, M) ONE(M, i16, version, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(snapshot_footer_record, SNAPSHOT_FOOTER_RECORD)

WIRE_SCHEMA(snapshot_footer_record, SnapshotFooterRecord, -1, 0, 0, 0)

#define KRAFT_VERSION_RECORD(ONE, LIST, MANY, PART, M)                                                                 \
    ONE(M, i16, version, 0, LAST, NEVER, UNTAGGED, 0)                                                                  \
    ONE(M, i16, kraft_version, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(kraft_version_record, KRAFT_VERSION_RECORD)

WIRE_SCHEMA(kraft_version_record, KRaftVersionRecord, -1, 0, 0, 0)

#define VOTERS_RECORD_ENDPOINT(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, str, host, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, u16, port, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(voters_record_endpoint, VOTERS_RECORD_ENDPOINT)

#define VOTERS_RECORD_KRAFT_VERSION_FEATURE(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, i16, min_supported_version, 0, LAST, NEVER, UNTAGGED, 0)                                                    \
    ONE(M, i16, max_supported_version, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(voters_record_kraft_version_feature, VOTERS_RECORD_KRAFT_VERSION_FEATURE)

#define VOTERS_RECORD_VOTER(ONE, LIST, MANY, PART, M)                                                                  \
    ONE(M, i32, voter_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, uuid, voter_directory_id, 0, LAST, NEVER, UNTAGGED, 0)                                                      \
    MANY(M, voters_record_endpoint, endpoints, 0, LAST, NEVER, UNTAGGED)                                               \
    PART(M, voters_record_kraft_version_feature, kraft_version_feature, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(voters_record_voter, VOTERS_RECORD_VOTER)

#define VOTERS_RECORD(ONE, LIST, MANY, PART, M)                                                                        \
    ONE(M, i16, version, 0, LAST, NEVER, UNTAGGED, 0)                                                                  \
    MANY(M, voters_record_voter, voters, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(voters_record, VOTERS_RECORD)

WIRE_SCHEMA(voters_record, VotersRecord, -1, 0, 0, 0)

#endif
