/* net/client/consume/share_consumer.h -- a member of a share group that reads topics as a queue (KIP-932).
 *
 *   share_consumer_poll -> share_consumer_next ... (set each record's `type`) -> share_consumer_commit -> again
 *
 * A poll sends a heartbeat if one is due, and then fetches from one of the leaders of the assigned partitions, which
 * take turns. So a consumer holds only the records that it is working on. Records that were acquired and not returned
 * by share_consumer_next are released by the commit.
 *
 * Blocks, on the one thread of its client. Memory: a record is valid until the next call.
 * Errors: Kafka's codes; NETWORK_EXCEPTION: see client->why. After a retriable one, poll again.
 * Kafka: ShareConsumerImpl.
 */
#ifndef RINGMAIN_NET_CLIENT_CONSUME_SHARE_CONSUMER_H
#define RINGMAIN_NET_CLIENT_CONSUME_SHARE_CONSUMER_H

#include "core/share/window.h"
#include "net/client/client.h"
#include "net/client/consume/fetched.h"

struct share_record {
    struct fetched_record data;
    struct slice topic;
    int32_t partition;
    int16_t delivery_count;
    int8_t
        *type; /* how it will be acknowledged: SHARE_RELEASE, until the caller sets another. Valid until the commit */
};

struct share_assigned;
struct share_acquired;

struct share_consumer {
    /* Set by the caller before share_consumer_open: */
    struct client *client;
    struct slice group_id;
    const struct slice *topics; /* each once; they stay until share_consumer_close */
    int32_t topic_count;
    int32_t max_wait_ms; /* of a round of fetches from all leaders */

    int32_t leader_count;   /* 0: no partition is assigned yet, or none has a leader */
    int32_t assigned_count; /* of partitions */
    int32_t offline_count;  /* of those, without a leader */
    bool awaits_topics;     /* it has just joined, and the group may still be initializing the topics that it lacks */

    char _member_id[UUID_TEXT_SIZE];
    int32_t _coordinator, _member_epoch;
    int64_t _heartbeat_due_ns, _joined_ns;
    int32_t _assigned_topic_count;
    struct arena _assignment, _arena;
    struct share_assigned *_assigned; /* those of a topic are adjacent */
    bool _knows_leaders;
    struct share_consumer_session {
        int32_t node, epoch;
        bool is_leader;
    } _sessions[CLIENT_LINKS_MAX], *_session;
    int _session_count;
    struct share_acquired *_acquired; /* the partitions of the last poll */
    int32_t _acquired_count;
    int32_t _partition_at, _range_at;
    int64_t _next_offset; /* in that range; -1: the partition has not been begun */
    struct fetched _fetched;
};

void share_consumer_open(struct share_consumer *consumer);
/* Acquires at most max_records records, or any number of whole batches with -1. Records may come with an error. */
int16_t share_consumer_poll(struct share_consumer *consumer, int64_t max_records);
/* ERR_NOT_FOUND: the poll has no more. Other errors: a batch of record->partition cannot be read. */
enum err share_consumer_next(struct share_consumer *consumer, struct share_record *record) MUST_CHECK;
/* Acknowledges all records of the poll, and returns the first error. A failed partition's records may come again. */
int16_t share_consumer_commit(struct share_consumer *consumer);
/* Closes the sessions, which releases what was not committed, and leaves the group. */
void share_consumer_leave(struct share_consumer *consumer);
void share_consumer_close(struct share_consumer *consumer); /* frees its memory */

#endif
