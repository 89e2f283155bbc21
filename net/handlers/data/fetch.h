/* net/handlers/data/fetch.h -- inside of the Fetch handler: what its files share.
 *
 *   fetch.c         request -> parts; phases; what may be sent (KIP-74)
 *   fetch_shards.c  parts by owning shard: read, wait, give back
 *   fetch_idle.c    partitions of a follower's session that become parts only when they have news
 *   fetch_answer.c  parts -> response, session bookkeeping
 *
 *     READ (all shards) -> enough, an error, or no time left? -> answer -> (sent) release
 *       ^                        | no
 *       +--- woken or time over -+- WAIT (all shards)
 *
 * Each phase is one io_scatter: a call to every shard that owns some of the partitions. All slices are at home between
 * two phases, so the state of a fetch is never looked at by two shards at once.
 */
#ifndef RINGMAIN_NET_HANDLERS_DATA_FETCH_H
#define RINGMAIN_NET_HANDLERS_DATA_FETCH_H

#include "core/partition/leader/idle_followers.h"
#include "core/wire/messages.h"
#include "io/reactor/scatter.h"
#include "net/conn/request.h"
#include "net/broker/fetch_session.h"
#include "net/broker/shard.h"

struct fetch;

struct fetch_part {
    struct fetch_position position;
    struct uuid topic_id; /* resolved; zero: error is set */
    struct partition_read read;
    struct fetch_slice *slice;
    struct fetch_part *next; /* in the slice */
    struct fetch_session_partition *cached;
    struct wire_file_range range;
    size_t take;            /* bytes that go into the answer */
    int32_t preferred; /* the replica that the consumer shall ask instead; -1: none */
    bool may_rest, rests;
};

/* Gives the segments of a remote slice back; outlives the request, so it has memory of its own. */
struct fetch_release {
    struct io_call call;
    int32_t count, capacity;
    int32_t replica_id;
    struct fetch_held {
        struct log_ref *ref;
        struct partition *partition; /* there as long as somebody holds its log */
        uint64_t bytes;
        bool is_remote;
    } held[];
};

struct fetch_slice {
    struct io_call call, stop; /* stop: ends a wait while the call is away */
    struct fetch *fetch;
    int shard;
    struct fetch_part *parts;
    int32_t count;
    struct wait_group group;
    struct wait_waiter *waiters;
    struct fetch_release *release; /* NULL for the own shard */
    uint64_t missing_bytes;
    bool waiting; /* on the owner's shard: in the waiters' lists */
    bool away;    /* at home: the call is not back */
    bool has_rest, has_lost_rest;
    struct topic_partition *stirred;
    int32_t stirred_room, stirred_count, taken_count; /* so many were stirred; so many of them are in `stirred` */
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
    struct fetch_slice *slices;  /* by shard */
    struct wait_waiter *waiters; /* of all slices */
    int32_t waiter_capacity;
    struct idle_owner rest_owner;
    struct io_scatter scatter;
    void (*all_home)(struct fetch *fetch);
    struct io_timer timer;
    int64_t deadline_ns;
    int64_t wait_ns; /* when the last wait began */
    bool stopping, timed_out, has_read;
    uint64_t total_bytes;
};

/* fetch.c. False: no memory. Parts may lie elsewhere afterwards: fetch_share_parts. */
bool fetch_add_part(struct fetch *fetch, struct fetch_session_partition *cached) MUST_CHECK;
void fetch_schedule_session_expiry(struct shard *shard);

/* fetch_shards.c: all_home runs when every slice is back; it may run inside the call. */
bool fetch_make_slices(struct fetch *fetch) MUST_CHECK;
bool fetch_share_parts(struct fetch *fetch) MUST_CHECK; /* among the slices, anew */
void fetch_read_all(struct fetch *fetch, void (*all_home)(struct fetch *fetch));
void fetch_wait_all(struct fetch *fetch, uint64_t missing_bytes, void (*all_home)(struct fetch *fetch));
void fetch_stop_waiting(struct fetch *fetch);
void fetch_release_all(struct fetch *fetch); /* now or by message; the fetch may go afterwards */

/* fetch_idle.c */
void fetch_rest_begin(struct fetch *fetch); /* of an incremental request, when its slices are made */
bool fetch_rest_make_room(struct fetch *fetch) MUST_CHECK;
struct idle_set *fetch_rest_find(struct fetch_slice *slice, struct shard *shard); /* on the owner's shard; NULL: none */
void fetch_rest_take(struct fetch_slice *slice, struct idle_set *rest);           /* likewise */
/* Behind each phase. LOST: the session cannot go on. */
enum fetch_news { FETCH_NEWS_NONE, FETCH_NEWS_PARTS, FETCH_NEWS_LOST };
enum fetch_news fetch_rest_collect(struct fetch *fetch);

/* fetch_answer.c */
void fetch_answer(struct fetch *fetch);

#endif
