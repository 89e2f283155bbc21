/* core/wire/schema/cluster/describe_log_dirs.h -- DescribeLogDirs (api key 35). How a table reads: core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_DESCRIBE_LOG_DIRS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_CLUSTER_DESCRIBE_LOG_DIRS_H

#include "core/wire/wire.h"

/* The tags from 1000 on are Ringmain's own. On request, a broker adds the bytes that clients have produced to and
 * fetched from each replica since it was opened, for the balancer; or the topics that can be undeleted. */
#define DESCRIBE_LOG_DIRS_REQUEST_DESCRIBABLE_LOG_DIR_TOPIC(ONE, LIST, MANY, PART, M) \
    ONE(M, str, topic, 0, LAST, NEVER, UNTAGGED, 0)                                   \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_log_dirs_request_describable_log_dir_topic, DESCRIBE_LOG_DIRS_REQUEST_DESCRIBABLE_LOG_DIR_TOPIC)

#define DESCRIBE_LOG_DIRS_REQUEST(ONE, LIST, MANY, PART, M)                                    \
    MANY(M, describe_log_dirs_request_describable_log_dir_topic, topics, 0, LAST, 0, UNTAGGED) \
    ONE(M, bool, ringmain_with_traffic, 2, LAST, NEVER, 1000, 0)                               \
    ONE(M, bool, ringmain_with_deleted, 2, LAST, NEVER, 1001, 0)
WIRE_STRUCT(describe_log_dirs_request, DESCRIBE_LOG_DIRS_REQUEST)

WIRE_SCHEMA(describe_log_dirs_request, DescribeLogDirsRequest, 35, 1, 5, 2)

#define DESCRIBE_LOG_DIRS_RESPONSE_DESCRIBE_LOG_DIRS_PARTITION(ONE, LIST, MANY, PART, M) \
    ONE(M, i32, partition_index, 0, LAST, NEVER, UNTAGGED, 0)                            \
    ONE(M, i64, partition_size, 0, LAST, NEVER, UNTAGGED, 0)                             \
    ONE(M, i64, offset_lag, 0, LAST, NEVER, UNTAGGED, 0)                                 \
    ONE(M, bool, is_future_key, 0, LAST, NEVER, UNTAGGED, 0)                             \
    ONE(M, i64, ringmain_bytes_in, 2, LAST, NEVER, 1000, 0)                              \
    ONE(M, i64, ringmain_bytes_out, 2, LAST, NEVER, 1001, 0)                             \
    ONE(M, i64, ringmain_bytes_in_rate, 2, LAST, NEVER, 1002, 0)                         \
    ONE(M, i32, ringmain_segment_count, 2, LAST, NEVER, 1003, 0)
WIRE_STRUCT(describe_log_dirs_response_describe_log_dirs_partition, DESCRIBE_LOG_DIRS_RESPONSE_DESCRIBE_LOG_DIRS_PARTITION)

#define DESCRIBE_LOG_DIRS_RESPONSE_DESCRIBE_LOG_DIRS_TOPIC(ONE, LIST, MANY, PART, M)                      \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                        \
    MANY(M, describe_log_dirs_response_describe_log_dirs_partition, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_log_dirs_response_describe_log_dirs_topic, DESCRIBE_LOG_DIRS_RESPONSE_DESCRIBE_LOG_DIRS_TOPIC)

#define DESCRIBE_LOG_DIRS_RESPONSE_DESCRIBE_LOG_DIRS_RESULT(ONE, LIST, MANY, PART, M)             \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                          \
    ONE(M, str, log_dir, 0, LAST, NEVER, UNTAGGED, 0)                                             \
    MANY(M, describe_log_dirs_response_describe_log_dirs_topic, topics, 0, LAST, NEVER, UNTAGGED) \
    ONE(M, i64, total_bytes, 4, LAST, NEVER, UNTAGGED, -1)                                        \
    ONE(M, i64, usable_bytes, 4, LAST, NEVER, UNTAGGED, -1)                                       \
    ONE(M, bool, is_cordoned, 5, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(describe_log_dirs_response_describe_log_dirs_result, DESCRIBE_LOG_DIRS_RESPONSE_DESCRIBE_LOG_DIRS_RESULT)

/* `partitions` are those of which this broker has the files, and was in sync at the deletion. */
#define DESCRIBE_LOG_DIRS_RESPONSE_DELETED_TOPIC(ONE, LIST, MANY, PART, M) \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                         \
    ONE(M, uuid, topic_id, 0, LAST, NEVER, UNTAGGED, 0)                    \
    ONE(M, i64, deleted_ms, 0, LAST, NEVER, UNTAGGED, 0)                   \
    ONE(M, i64, until_ms, 0, LAST, NEVER, UNTAGGED, 0)                     \
    ONE(M, i32, partition_count, 0, LAST, NEVER, UNTAGGED, 0)              \
    LIST(M, i32, partitions, 0, LAST, NEVER, UNTAGGED)
WIRE_STRUCT(describe_log_dirs_response_deleted_topic, DESCRIBE_LOG_DIRS_RESPONSE_DELETED_TOPIC)

#define DESCRIBE_LOG_DIRS_RESPONSE(ONE, LIST, MANY, PART, M)                                        \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                      \
    ONE(M, i16, error_code, 3, LAST, NEVER, UNTAGGED, 0)                                            \
    MANY(M, describe_log_dirs_response_describe_log_dirs_result, results, 0, LAST, NEVER, UNTAGGED) \
    ONE(M, bool, ringmain_has_traffic, 2, LAST, NEVER, 1000, 0)                                     \
    ONE(M, bool, ringmain_has_deleted, 2, LAST, NEVER, 1001, 0)                                     \
    MANY(M, describe_log_dirs_response_deleted_topic, ringmain_deleted, 2, LAST, NEVER, 1002)
WIRE_STRUCT(describe_log_dirs_response, DESCRIBE_LOG_DIRS_RESPONSE)

WIRE_SCHEMA(describe_log_dirs_response, DescribeLogDirsResponse, 35, 1, 5, 2)

#endif
