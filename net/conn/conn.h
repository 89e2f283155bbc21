/* net/conn/conn.h -- one connection; inside of net/conn. See server.h for the rules.
 *
 * READING (conn->reading) says where the next bytes go:
 *
 *               too much is unanswered, no memory, or a large frame
 *   open --> SMALL ----------------------------------> STOPPING --stopped()--> PAUSED --> freed, when closing
 *              ^                                                                 |  ^
 *              +---------- small frames ------------- conn_read_on --------------+  |
 *                                                          |                        |
 *                                     large frames         v                        |
 *                                                 BULK_HEAD or BULK ---bulk.done----+
 *
 *   HANDSHAKE  on a TLS listener, before anything else (handshake.c); it ends like a large receive
 *   SMALL      the receiver is started: on_bytes takes what comes, and nothing is in the way of it
 *   STOPPING   the receiver is being stopped; on_bytes may still come, and what there is no memory for is stashed
 *   PAUSED     nothing is being received. Something will go on with it: an answer that leaves, or memory (starved)
 *   BULK       the socket's bytes go straight into `block`, behind block_filled
 *   BULK_HEAD  the same into `head`: the four bytes of the next frame's size
 *   MOVING     after PAUSED: another shard is taking it over (conn_move.h)
 *
 * REQUESTS stand in the order of arrival, which is the order of answers. From the head on:
 *
 *   SENDING (sending_count, in one io_send)   ANSWERED and RUNNING, mixed   WAITING: one before runs, or delayed
 *
 * CLOSING begins with a shutdown of the socket. The struct is freed when nothing refers to it any more: PAUSED, no send
 * in flight, no request RUNNING. conn_check() says all of this in code.
 */
#ifndef RINGMAIN_NET_CONN_CONN_H
#define RINGMAIN_NET_CONN_CONN_H

#include "net/conn/request_internal.h"
#include "io/base/hash.h"
#include "io/reactor/scatter.h"
#include "io/stream/stream.h"
#include "net/conn/conn_clients.h"
#include "net/conn/produce_window.h"
#include "net/conn/server.h"

struct authentication; /* authentication.h */
struct conn_visitor;   /* server.c */

/* Whether it may run beside other such requests of its connection. Produce requests append in the order of arrival,
 * and the share coordinator handles those for one share partition in that order. */
static inline bool conn_may_overlap(const struct request *request)
{
    int16_t key = request->header.api_key;
    return key == API_PRODUCE || (key >= API_INITIALIZE_SHARE_GROUP_STATE && key <= API_READ_SHARE_GROUP_STATE_SUMMARY);
}

enum {
    CONN_PIPELINE_MAX = 64,        /* unanswered requests until reading stops */
    CONN_BULK_BYTES = 8 * 1024,    /* a rest from here on is received straight into its block */
    CONN_BULK_LEAVE = 16,          /* so many smaller frames in a row end that */
    CONN_BLOCK_BYTES = 128 * 1024, /* what one receive of several frames may bring, about; */
    CONN_BLOCK_SCALE_MAX = 3,      /* eight times as much from who has more every time, */
    CONN_BLOCK_MISSES = 32,        /* until so many in a row bring less */
    CONN_FRAME_STEP = 1 << 20,     /* frames above it grow as they arrive */
    CONN_LOGIN_STEP = 1024,        /* before a SASL login, frames above it do; */
    CONN_LOGIN_BYTES = 4096,       /* beyond this, only while half of the frame budget is free */
    CONN_SEND_PIECES = 64,         /* of one io_send */
    CONN_RETRY_MS = 10,            /* other shards do not announce that they have freed memory */
    CONN_STALL_MS = 30000,
    CONN_LEAST_RATE = 8 * 1024, /* bytes a second of a frame that takes longer, while others wait for its memory */
};

/* Memory for frames, shared by those that one receive brought: the connection holds it while a frame in it is not
 * complete, each of its requests until the request has ended. */
struct conn_block {
    uint32_t refs;
    bool is_overdraft, is_reserve; /* see frame_budget.h */
    size_t capacity;
    struct conn_block *next; /* among the spare ones */
    uint8_t data[];
};

enum conn_reading { CONN_SMALL, CONN_STOPPING, CONN_PAUSED, CONN_BULK, CONN_BULK_HEAD, CONN_HANDSHAKE, CONN_MOVING };

/* request->_state */
enum request_state { REQUEST_WAITING, REQUEST_RUNNING, REQUEST_ANSWERED, REQUEST_SENDING };

struct conn_move {
    struct io_call call;
    struct conn_server *to;
    int64_t not_before_ns;
    int shard;
    bool is_due;     /* it leaves when its one request has been completed */
    bool is_adopted; /* the new shard has its stream and its pass */
};

struct conn {
    struct conn_server *server;
    struct stream stream;
    struct request_session session;
    struct conn_client client;
    struct io_receiver receiver;
    struct io_op bulk;
    struct io_send send;
    struct io_hook answer_hook; /* answers that came in this turn leave together at its end */
    struct io_piece pieces[CONN_SEND_PIECES];
    struct list link;    /* in server->_conns */
    struct list starved; /* in server->_starved: it waits for memory; or alone */
    struct list pending; /* in server->pending, or alone */
    int64_t pending_ns;  /* when it got its place there */
    uint8_t peer_class;  /* of io/base/fair_queue.h */
    struct unsent_conn unsent;
    struct map unacknowledged; /* unacknowledged.h */
    struct list requests;
    int request_count;
    size_t held_bytes;                        /* frames of requests */
    int running_count, running_overlap_count; /* handed to dispatch, not yet answered */
    struct produce_window window;             /* their bytes */
    bool held_back;                           /* the newest running one holds those behind it */
    int64_t sending_ns;                       /* when it began */
    int sending_count;                        /* requests that the send in flight carries; 0: there is none */
    struct conn_visitor *visitor;
    struct conn_watcher *watchers; /* a list; conn_watch.h */
    struct authentication *authentication; /* NULL: the listener does not use SASL */

    uint8_t head[4]; /* the size of the frame */
    uint8_t head_length;
    uint8_t reading;                   /* enum conn_reading */
    uint8_t bulk_left;                 /* frames until small mode is tried again; 0: large ones are not expected */
    uint8_t block_scale, block_misses; /* a power of two; grows while receives fill their blocks */
    bool closing;
    bool is_draining;  /* the client has closed; the connection follows when its requests are complete */
    bool has_produced; /* it has sent a Produce request */
    bool awaits_login; /* SASL: frames are read one at a time, in the large modes, and never beyond their end */
    bool in_run; /* conn_run_requests is at work: what handlers conclude meanwhile waits for its end */
    /* The frame that is being received is block->data[frame_begin ..]; it has come up to block_filled. */
    struct conn_block *block;
    size_t block_wanted; /* so far bytes are received into it */
    size_t frame_size;   /* without its head; 0: the head is not complete */
    size_t frame_begin, block_filled;
    int64_t frame_ns; /* when its size was known */
    uint8_t *stash; /* bytes that arrived while there was no memory for their frame */
    size_t stash_size;
    int64_t active_ns; /* last byte in or out */
    int64_t muted_until_ns; /* throttled: no request starts and reading pauses; 0: it is not */
    struct io_timer mute_timer;
    struct conn_move move;
};

/* What one connection's requests and responses may hold: two of the largest requests, unless it is configured. */
static inline int64_t conn_limit_bytes(const struct conn *conn)
{
    int64_t bytes = conn->server->config->ringmain_connection_memory_bytes;
    return bytes > 0 ? bytes : 2 * (int64_t)conn->server->config->socket_request_max_bytes;
}

static inline bool conn_is_over_limit(const struct conn *conn)
{
    return (int64_t)(conn->held_bytes + conn->unsent.bytes) >= conn_limit_bytes(conn);
}

struct conn *conn_new(struct conn_server *server); /* PAUSED, without a stream and not listed; NULL: no memory */
bool conn_open(struct conn_server *server, io_socket socket, const struct conn_pass *pass,
               struct conn_visitor *visitor) MUST_CHECK; /* false: no memory */
void conn_close(struct conn *conn);                      /* starts closing; the struct may be gone when it returns */
void conn_retry_memory(struct conn *conn);               /* frame budget may be free again */
/* Logs why the connection is being closed; each kind has its own rate limit. */
enum conn_complaint { CONN_NO_MEMORY, CONN_NO_HEADER, CONN_WRONG_SIZE, CONN_GIVEN_UP, CONN_BROKEN_TLS };
void conn_complain(const struct conn *conn, enum conn_complaint complaint, const char *format, ...) PRINTF_LIKE(3, 4);
void conn_read_on(struct conn *conn); /* when it is PAUSED; the struct may be gone when it returns */
void conn_stop_reading(struct conn *conn);
bool conn_must_pause(const struct conn *conn); /* too much is unanswered, or there is no memory */
void conn_check(const struct conn *conn);      /* conn_check.c; at the end of a turn */

/* requests.c: the queue of one connection. */
bool conn_add_request(struct conn *conn); /* the frame is complete, it is not the connection's any more; false: it makes
                                             no request */
void conn_run_requests(struct conn *conn);
void conn_send_answers(struct conn *conn);
void conn_answer_hook(struct io_hook *hook);
void conn_free_requests(struct conn *conn); /* those that are not with a handler */

/* handshake.c */
enum err conn_start_handshake(struct conn *conn) MUST_CHECK;
void conn_report_handshake(const struct conn *conn, const char *reason, struct slice subject); /* it has failed */

/* conn_move.c */
bool conn_move_start(struct conn *conn); /* false: it stays */

/* balance.c, for a connection that moves. It is counted for both shards until one of them releases it. */
int conn_balance_emptiest_other(const struct conn_balance *balance, struct io *io); /* -1: no other shard takes any */
struct conn_server *conn_balance_assign_to(struct conn_balance *balance, struct io *io, int shard); /* or NULL */

/* throttle.c */
bool conn_mute(struct conn *conn, int32_t throttle_ms) MUST_CHECK; /* false: out of memory */
void conn_unmute(struct conn *conn);                               /* the struct may be gone when it returns */
static inline bool conn_is_muted(const struct conn *conn)
{
    return UNLIKELY(conn->muted_until_ns != 0);
}

/* While others wait for memory, a muted connection completes the requests that it has begun to receive. They count
 * against its quota. Kafka does not read ahead, so its muted connections hold none. */
static inline bool conn_must_free_frames(const struct conn *conn)
{
    return atomic_load(&conn->server->_gate->frames.starved_count) > 0;
}

/* server.c */
void conn_server_add(struct conn_server *server, struct conn *conn);
bool conn_visitor_may_move(const struct conn_visitor *visitor);
/* One of the two returns the pass, and the other is only freed. NULL: no memory. */
struct conn_visitor *conn_visitor_copy(struct conn_server *server, const struct conn_visitor *from);
void conn_visitor_free(struct conn_visitor *visitor);
/* The connection has its principal. False: that user has its share of the connections, which has been logged. */
bool conn_server_admit_user(struct conn *conn) MUST_CHECK;
void conn_server_leave(struct conn_visitor *visitor); /* its connection has ended; it is freed when the gate knows */
/* The broker has just sent a heartbeat over this connection. */
void conn_server_note_broker(struct conn_visitor *visitor, int32_t broker_id, int64_t now_ns);
void conn_server_retry_in(struct conn_server *server, int64_t after_ms); /* the starved connections, at the latest */
void conn_server_remove(struct conn_server *server, struct conn *conn); /* from the counts, once it is unlisted */
void conn_server_forget(struct conn_server *server, struct conn *conn); /* before the struct is freed */

/* spares.c */
struct conn_block *conn_block_take(struct conn_server *server, size_t capacity); /* at least; NULL: not now */
bool conn_block_is_too_large(const struct conn_server *server, size_t capacity); /* ever to be taken like that */
struct conn_block *conn_block_overdraw(struct conn_server *server, size_t capacity); /* see frame_budget.h */
struct conn_block *conn_block_take_reserve(struct conn_server *server, size_t capacity, size_t limit_bytes);
void conn_block_release(struct conn_server *server, struct conn_block *block);   /* one holder less; may be NULL */
struct request *conn_request_take(struct conn_server *server); /* arena and out are set up, the rest is 0; or NULL */
void conn_request_give(struct conn_server *server, struct request *request);
void conn_spares_free(struct conn_server *server);

#endif
