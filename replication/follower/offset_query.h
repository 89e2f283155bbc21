/* replication/follower/offset_query.h -- finds out from the leader where a follower must continue a partition.
 *
 * A query is a chain of requests. Each response goes to a callback that sends the next request or closes the query.
 * After an error or a change of leader, the query closes itself and the fetch is retried after the backoff. The
 * leader's other partitions are not fetched meanwhile, so a query never waits for anything but the leader. */
#ifndef RINGMAIN_REPLICATION_FOLLOWER_OFFSET_QUERY_H
#define RINGMAIN_REPLICATION_FOLLOWER_OFFSET_QUERY_H

#include "replication/follower/internal.h"

/* Timestamps of ListOffsets. */
enum { QUERY_LATEST = -1, QUERY_EARLIEST = -2, QUERY_EARLIEST_LOCAL = -4, QUERY_LATEST_TIERED = -5 };
enum { QUERY_TOPIC_NAME_SIZE = 250 };

struct offset_query;
typedef void offset_query_callback(struct offset_query *query, int64_t offset, int32_t epoch);

struct offset_query {
    struct list link;
    struct node_call call;
    offset_query_callback *callback;
    struct following *following; /* NULL: it has another leader by now */
    struct leader *leader;
    struct arena arena;
    int32_t leader_epoch;
    char name[QUERY_TOPIC_NAME_SIZE]; /* the partition may be deleted before the request is sent */
    union {
        struct {
            struct list_offsets_request request;
            struct list_offsets_request_list_offsets_topic topic;
            struct list_offsets_request_list_offsets_partition part;
        } offsets;
        struct {
            struct offset_for_leader_epoch_request request;
            struct offset_for_leader_epoch_request_offset_for_leader_topic topic;
            struct offset_for_leader_epoch_request_offset_for_leader_partition part;
        } epochs;
    };
};

/* `following` is busy. NULL: too many are open, and following_done() has been called. */
struct offset_query *offset_query_open(struct following *following);
void offset_query_list(struct offset_query *query, int64_t timestamp, offset_query_callback *callback);
void offset_query_epoch_end(struct offset_query *query, int32_t epoch, offset_query_callback *callback);
/* Frees the query. The caller must arrange for following_done() to be called on the result. */
struct following *offset_query_close(struct offset_query *query);

#endif
