/* net/handlers/data/fetch.h -- inside of the Fetch handler: what its files share.
 *
 *   fetch.c          the request and its session -> parts
 *   fetch_rounds.c   whether to respond or to wait, and what may be sent (KIP-74)
 *   fetch_watches.c  the connection's watches: which partitions have changed
 *   fetch_read.c     reads on the shards that own the partitions
 *   fetch_answer.c   parts -> response, session bookkeeping
 *   fetch_affinity.c the shard of a follower's connection
 *
 *     collect the changes -> read what has changed -> enough, an error, or no time left? -> respond -> release
 *              ^                                                  | no
 *              +--------- a change, or the time is over ------- wait
 *
 * A part whose watch (core/partition/read_watch.h) knows its result is not read, and in a session it is not even a
 * part. The others are read with one call to each of their shards. The shard whose change ends a wait reads that
 * partition at once, so that new records reach a waiting fetch with one message.
 *
 * Threads: the connection's shard. Another shard has only the parts of its slice, or the triggered part.
 */
#ifndef RINGMAIN_NET_HANDLERS_DATA_FETCH_H
#define RINGMAIN_NET_HANDLERS_DATA_FETCH_H

#include "core/partition/read_watch.h"
#include "core/wire/messages.h"
#include "io/reactor/scatter.h"
#include "net/conn/request.h"
#include "net/broker/fetch_session.h"
#include "net/broker/shard.h"

struct fetch_part {
    struct fetch_position position;
    struct uuid topic_id; /* resolved; zero: error is set */
    int shard;            /* that owns the partition */
    struct read_watch *watch; /* NULL: it has an error, or the fetch has no watches */
    struct partition_read read;
    struct fetch_hold *hold; /* of records from another shard */
    struct fetch *fetch;
    struct fetch_slice *slice; /* while it is read; NULL: it is the triggered part */
    struct fetch_part *next;   /* in the slice */
    struct fetch_session_partition *cached;
    uint64_t turn; /* a copy of cached->turn, because another connection may change the session; otherwise 0 */
    struct wire_file_range range;
    size_t take;       /* bytes that go into the answer */
    int32_t preferred; /* the replica that the consumer shall ask instead; -1: none */
    bool has_result;   /* of this round */
};

/* The parts that one shard is to read. */
struct fetch_slice {
    struct io_call call;
    int shard;
    struct fetch_part *parts;
    struct fetch_part **last_part; /* NULL: no round is being planned */
    struct fetch_hold *holds; /* of earlier responses, which go back with this call */
    struct fetch_slice *next;
};

/* The responses with records that a follower's connection has had since its shard was last chosen. */
struct fetch_affinity {
    uint64_t bytes;
    int32_t response_count, part_count;
    int shard;       /* if one shard had most of the parts, it is this one */
    int32_t surplus; /* its parts that no part of another shard has canceled */
    struct topic_partition last;
    bool has_several_partitions;
};

struct fetch {
    struct request *request;
    struct fetch_request message;
    struct fetch_session *session;
    bool creates_session, incremental;
    int16_t error;         /* of the whole request */
    int32_t session_epoch; /* the session's, when this request was accepted */
    int32_t replica_id;
    const struct image_topic *allowed_topic; /* the last one that was authorized; only compared */
    int64_t allowed_image_offset;            /* of the image that it was in */
    struct fetch_part *parts; /* in the order in which they are served */
    int32_t count, capacity;
    uint64_t total_bytes;

    struct watch_set *watches; /* NULL: it has no connection and does not wait */
    uint64_t number;           /* no other fetch of this shard has had it */
    struct fetch_connection *connection; /* that keeps them; NULL: they end with the fetch */

    struct fetch_slice **slices; /* by shard; NULL: none is needed so far */
    struct io_scatter scatter;
    struct watch_wait wait;
    struct fetch_part *triggered; /* what the shard that ended the wait has read; its `watch` is NULL if nothing */
    struct io_timer timer;
    int64_t begun_ns, deadline_ns; /* of the wait that the client has asked for */
    int64_t wait_ns; /* when the last wait began */
    int64_t waiting_bytes; /* what the present wait counts against the broker's waiting_fetch_bytes */
    bool timed_out;
    bool is_throttled;   /* the response has no partitions, whatever the quotas say */
    bool awaits_pending; /* that wait is over, and the fetch waits for records below the end that it would report */
    int64_t pending_since_ns, pending_until_ns;
};

/* fetch.c */
/* False: no memory. The parts may lie elsewhere afterwards. */
bool fetch_add_part(struct fetch *fetch, struct fetch_session_partition *cached) MUST_CHECK;
void fetch_schedule_session_expiry(struct shard *shard);
bool fetch_is_of_old_consumer(const struct fetch *fetch);
void fetch_give_up(struct fetch *fetch); /* for lack of memory; the connection is closed */

/* fetch_rounds.c */
void fetch_round_begin(struct fetch *fetch);
void fetch_round_read_done(struct fetch *fetch);

/* fetch_watches.c. False: no memory. */
/* Before the parts are made. It wakes the session's idle partitions if the watches cannot vouch for them. */
bool fetch_watches_open(struct fetch *fetch, size_t partition_count) MUST_CHECK;
bool fetch_watches_attach(struct fetch *fetch, struct fetch_part *part) MUST_CHECK;
bool fetch_watches_collect(struct fetch *fetch) MUST_CHECK; /* idle partitions that have changed become parts */
bool fetch_part_is_idle(const struct fetch *fetch, const struct fetch_part *part); /* its session may skip it */
void fetch_watches_note_wait(struct fetch *fetch); /* before each wait; it may move the deadline forward */
void fetch_watches_close(struct fetch *fetch);
struct fetch_affinity *fetch_connection_affinity(struct fetch_connection *connection);

/* fetch_affinity.c. Counts the response. True: the connection will try to move to another shard after it. */
bool fetch_affinity_moves(struct fetch *fetch);

/* fetch_read.c */
void fetch_read_parts(struct fetch *fetch); /* those without a result; fetch_round_read_done follows, perhaps inside */
void fetch_read_triggered(struct watch_wait *wait, struct watch *watch, struct io *io);
void fetch_take_triggered(struct fetch *fetch);   /* after fetch_watches_collect */
void fetch_release_part(struct fetch_part *part); /* fetch_holds_return or fetch_read_parts has to follow */
void fetch_release_all(struct fetch *fetch);      /* the fetch may go afterwards */

/* fetch_answer.c */
void fetch_answer(struct fetch *fetch);

#endif
