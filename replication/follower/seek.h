/* replication/follower/seek.h -- a follower's questions to its leader about where to continue one partition.
 *
 * A seek is a chain of requests. Each answer goes to a function that asks the next question or ends the seek. After an
 * error, or when the partition has another leader, the seek ends by itself and the fetch is retried after the backoff.
 * The leader's other partitions are not fetched meanwhile, so a seek never waits for anything but the leader.
 */
#ifndef RINGMAIN_REPLICATION_FOLLOWER_SEEK_H
#define RINGMAIN_REPLICATION_FOLLOWER_SEEK_H

#include "replication/follower/internal.h"

/* Timestamps of ListOffsets. */
enum { SEEK_LATEST = -1, SEEK_EARLIEST = -2, SEEK_EARLIEST_LOCAL = -4, SEEK_LATEST_TIERED = -5 };
enum { SEEK_TOPIC_NAME_SIZE = 250 };

struct seek;
typedef void seek_answer(struct seek *seek, int64_t offset, int32_t epoch);

struct seek {
    struct list link;
    struct node_call call;
    seek_answer *answer;
    struct following *following; /* NULL: it has another leader by now */
    struct leader *leader;
    struct arena arena;
    int32_t leader_epoch;
    char name[SEEK_TOPIC_NAME_SIZE]; /* the partition may be deleted before the request is sent */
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
struct seek *seek_open(struct following *following);
void seek_ask_offset(struct seek *seek, int64_t timestamp, seek_answer *answer);
void seek_ask_epoch_end(struct seek *seek, int32_t epoch, seek_answer *answer);
/* Frees the seek. The caller sees to it that following_done() is called for the result. */
struct following *seek_close(struct seek *seek);

#endif
