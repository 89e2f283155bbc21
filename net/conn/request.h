/* net/conn/request.h -- one request, from its bytes to its response, as a handler sees it.
 *
 * A request comes from a connection (requests.c) or from this process (local_request.h); a handler cannot tell which.
 * net/handlers/pipeline.h shows the stages that it passes.
 *
 * A handler decodes request->body into request->arena, does its work (now or later) and finishes the request exactly
 * once, on the shard where it ran: with request_answer or a variant, request_drop, or request_close. The size and the
 * header of the response are in request->out before the handler starts.
 *
 * A request that another shard handles is represented there by a copy (request_move.c), which uses that shard's memory
 * and borrows the body, the header and the session of the original. So memory never changes its shard.
 *
 * Invariants: the body, the session and everything decoded stay valid until the response has been sent.
 * Threads: one shard at a time. Memory: the request, its arena and `out` belong to the shard of `io`.
 */
#ifndef RINGMAIN_NET_CONN_REQUEST_H
#define RINGMAIN_NET_CONN_REQUEST_H

#include "core/wire/api.h"
#include "core/wire/wire.h"
#include "io/reactor/io.h"
#include "net/conn/request_hooks.h"
#include "net/conn/request_traffic.h"
#include "net/conn/session.h"

struct conn;
struct conn_block;
struct handler;
struct refusal_streaks;
struct shard;

/* Rewrites a response before it leaves its handler's shard; embedded by its user. */
struct response_filter {
    /* response: the API's response struct, decoded into the request's arena. False: out of memory. */
    bool (*apply)(struct response_filter *filter, void *response);
};

struct request {
    struct io *io;       /* of the shard where it is handled */
    struct shard *shard; /* likewise */
    const struct request_session *session;
    const struct request_hooks *hooks;
    const struct wire_api *api;
    const struct handler *handler; /* its row of net/handlers/table.c, from dispatch on */
    struct refusal_streaks *streaks; /* of its shard, while a handler has it */
    struct wire_request_header header;
    struct slice body; /* within the frame; a produce handler may write into its records */
    struct arena arena;
    struct wire_writer out;
    int64_t received_ns, begun_ns;
    int64_t waits_ns;               /* since when a handler waits for something; 0: it does not. For metrics */
    const char *waited_for;         /* what that was, in the arena; set after a slow wait only, and may be NULL */
    struct response_filter *filter; /* set by authorization; NULL: the response stays as the handler wrote it */
    /* Set by a handler whose response refers to files: runs on this shard when it has been sent or discarded. */
    void (*released)(struct request *request);
    /* Set by a handler that waits: the client has closed, perhaps only its sending side. Must not finish the request
     * inside the call, but soon. NULL: the handler continues as if nothing had happened. */
    void (*abandoned)(struct request *request);
    bool is_abandoned;         /* the client has closed, perhaps before the handler began */
    bool gives_way;            /* `abandoned` is also called when the connection's next request has to wait */
    bool is_in_the_way;        /* that has happened */
    bool is_last;              /* set by a handler: no later request starts, and the response ends the connection */
    void *handler_state;       /* the handler's own, in the arena; typed at its one use */
    const int32_t *speaks_for; /* set by a handler: the connection carries this broker's heartbeats */
    uint32_t created_count;    /* set by a handler: how many topics, partitions or groups it asks to create */
    struct request_traffic traffic;

    struct conn *_conn; /* NULL: a local request, or a copy on another shard */
    /* Without a connection: takes the finished request. */
    void (*_completed)(struct request *request);
    /* Sees the response struct of request_answer; may be NULL. */
    void (*_answers)(struct request *request, const void *message);
    struct request *_copy; /* of a moved request, once it is back: holds the response */
    struct list _link;     /* in the connection, in order of arrival */
    struct conn_block *_block; /* holds the frame */
    size_t _frame_size;
    size_t _working_bytes;  /* its charge while it runs (working_memory.h) */
    size_t _response_bytes; /* the memory that its unsent response holds */
    int64_t _answered_ns;
    int16_t _error;   /* of the whole response, for metrics */
    uint8_t _state;   /* enum request_state */
    uint8_t _outcome; /* enum request_outcome */
    bool _is_copy;
    bool _finished; /* the handler is done with it */
    bool _told;     /* its errors have been logged */
    bool _holds;    /* the requests behind it wait */
};

/* Decodes the body into `message`, the API's request struct. On false the request has been closed. */
bool request_decode(struct request *request, void *message) MUST_CHECK;
/* Allocates a handler's state in the arena, and decodes the body into its `member`. NULL: as false above. */
#define REQUEST_DECODE_NEW(request, type, member)                                                                      \
    ((type *)request_decode_new(request, sizeof(type), offsetof(type, member)))
void *request_decode_new(struct request *request, size_t size, size_t message_at) MUST_CHECK;
/* Replaces the body with `message`, the API's request struct. False: no memory. */
bool request_rewrite_body(struct request *request, const void *message) MUST_CHECK;
/* Encodes `message`, the API's response struct, and finishes the request. */
void request_answer(struct request *request, const void *message);
/* The same with a body that was encoded before, for the same API and version. */
void request_answer_encoded(struct request *request, struct slice body, int16_t error);
/* The same with a body that is in request->out already. */
void request_answer_written(struct request *request, int16_t error);
void request_done(struct request *request);  /* the response is in request->out */
void request_drop(struct request *request);  /* no response: produce with acks=0 */
void request_close(struct request *request); /* out of memory: the connection is closed */
/* Closes it instead of responding if there was no memory to complete the response. */
void request_respond_or_close(struct request *request, const void *response, bool is_complete);
/* For a request that would change the cluster long after its client has given up: logs that, and closes it. */
void request_discard(struct request *request);
/* Beyond is_abandoned it asks the kernel, with a system call, whether the client has closed behind the request. */
bool request_client_has_gone(const struct request *request);
/* It is an authorized fetch of a follower, so its connection is exempt from the budget of clients' responses. */
void request_note_follower(const struct request *request);
/* The request has no valid response: the connection is closed, and the log says why. error: the closest code. */
void request_refuse(struct request *request, int16_t error, const char *reason);
/* For a produce request that is not ready to append: the requests behind it on its connection do not start before
 * request_go_on, which calls `go` (it may finish the request) and then starts them. Inside the handler's own call. */
void request_hold_back(struct request *request);
void request_go_on(struct request *request, void (*go)(struct request *request));
/* Continues on another shard: `handle` runs there with a copy of the request. */
void request_move(struct request *request, struct shard *shard, int shard_index, void (*handle)(struct request *));

#endif
