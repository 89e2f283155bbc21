/* net/handlers/share/share_call.h -- inside of the handlers of ShareFetch and ShareAcknowledge.
 *
 *   share_fetch.c   the checks, the move to the session's shard, the session, the parts
 *   share_rounds.c  the work on the shards that own the partitions
 *   share_response.c  the response
 *
 *   ACKNOWLEDGE (all shards at once) -> ACQUIRE (one shard after the other) -> records, an error, no time? -> respond
 *                                          ^                                      | no
 *                                          +--- WAIT (until a watch changes) <----+
 *
 * ACQUIRE is sequential because max_records counts for the whole request; it begins with another partition each time.
 * It skips the partitions that were empty and have not changed since (core/partition/watch.h).
 * A ShareAcknowledge is handled as a ShareFetch that fetches nothing.
 *
 * Threads: the session's shard, except for what a slice's call runs. Memory: the request's arena.
 */
#ifndef RINGMAIN_NET_HANDLERS_SHARE_SHARE_CALL_H
#define RINGMAIN_NET_HANDLERS_SHARE_SHARE_CALL_H

#include "net/broker/share/acquire.h"
#include "net/broker/share/session.h"

struct share_part {
    struct topic_partition id;
    const struct share_request_partition *listed; /* NULL: it is only in the session */
    bool is_fetched;
    struct share_acknowledge acknowledge;
    struct share_acquired acquired;
    struct share_slice *slice;
    struct share_part *next; /* in the slice */
};

/* Gives back the segments of a response. It outlives the request, so it has memory of its own. */
struct share_holds {
    struct io_call call;
    int32_t count, capacity;
    struct share_hold {
        struct partition *partition;
        struct log_ref *ref;
    } items[];
};

/* The parts that one shard owns. */
struct share_slice {
    struct io_call call;
    struct share_call *owner;
    int shard;
    struct share_part *parts, **last_part;
    int32_t count;
    struct share_slice *next; /* in the order of their first parts */
    struct share_holds *holds;
    bool has_acknowledgements, has_fetches;
};

struct share_call {
    struct request *request;
    struct share_fetch_request message;
    struct share_session_key key;
    uint64_t session_serial;
    uint32_t rotation;
    struct share_part *parts; /* sorted */
    int32_t count;
    int32_t throttle_ms;

    struct share_slice *slices;
    struct share_slice *visited;  /* of the ACQUIRE in progress */
    struct share_part *acquiring; /* likewise */
    struct share_acquire acquire;
    struct io_scatter scatter;
    struct watch_set *watches; /* the session's, for as long as this request acquires or waits */
    struct watch_wait wait;
    struct io_timer timer;
    int64_t deadline_ns;
    int64_t wait_ns; /* when it began to wait for its deadline; 0: it has not */
};

static inline struct share_key share_part_key(const struct share_call *call, const struct share_part *part)
{
    return (struct share_key){call->key.group_id, part->id.topic_id, part->id.partition};
}

static inline bool share_part_acknowledges(const struct share_part *part)
{
    return part->acknowledge.what.count > 0;
}

void share_rounds_begin(struct share_call *call);
void share_rounds_end(struct share_call *call); /* returns the watches to the session */
/* Also gives the segments back, when the response has been sent. error: of the whole request. */
void share_respond(struct share_call *call, int16_t error, const char *message);

#endif
