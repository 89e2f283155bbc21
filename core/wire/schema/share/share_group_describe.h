/* core/wire/schema/share/share_group_describe.h -- ShareGroupDescribe (api key 77).
 * core/wire/wire.h explains the tables. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_GROUP_DESCRIBE_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SHARE_SHARE_GROUP_DESCRIBE_H

#include "core/wire/schema/groups/group_common.h"

#define SHARE_GROUP_DESCRIBE_REQUEST(ONE, LIST, MANY, PART, M)                                                         \
    LIST(M, str, group_ids, 0, LAST, NEVER, UNTAGGED)                                                                  \
    ONE(M, bool, include_authorized_operations, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(share_group_describe_request, SHARE_GROUP_DESCRIBE_REQUEST)

WIRE_SCHEMA(share_group_describe_request, ShareGroupDescribeRequest, 77, 1, 1, 0)

#define SHARE_GROUP_DESCRIBE_RESPONSE_MEMBER(ONE, LIST, MANY, PART, M)                                                 \
    ONE(M, str, member_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, rack_id, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                           \
    ONE(M, i32, member_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                             \
    ONE(M, str, client_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, str, client_host, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    LIST(M, str, subscribed_topic_names, 0, LAST, NEVER, UNTAGGED)                                                     \
    PART(M, group_named_assignment, assignment, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_group_describe_response_member, SHARE_GROUP_DESCRIBE_RESPONSE_MEMBER)

#define SHARE_GROUP_DESCRIBE_RESPONSE_GROUP(ONE, LIST, MANY, PART, M)                                                  \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, str, error_message, 0, LAST, 0, UNTAGGED, DEFAULT_NULL)                                                     \
    ONE(M, str, group_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                 \
    ONE(M, str, group_state, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, group_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                              \
    ONE(M, i32, assignment_epoch, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, str, assignor_name, 0, LAST, NEVER, UNTAGGED, 0)                                                            \
    MANY(M, share_group_describe_response_member, members, 0, LAST, NEVER, UNTAGGED)                                   \
    ONE(M, i32, authorized_operations, 0, LAST, NEVER, UNTAGGED, INT32_MIN)
WIRE_STRUCT(share_group_describe_response_group, SHARE_GROUP_DESCRIBE_RESPONSE_GROUP)

#define SHARE_GROUP_DESCRIBE_RESPONSE(ONE, LIST, MANY, PART, M)                                                        \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    MANY(M, share_group_describe_response_group, groups, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(share_group_describe_response, SHARE_GROUP_DESCRIBE_RESPONSE)

WIRE_SCHEMA(share_group_describe_response, ShareGroupDescribeResponse, 77, 1, 1, 0)

#endif
