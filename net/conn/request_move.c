/* A request that is handled on another shard.
 *
 *   the original's shard                            the handler's shard
 *
 *   request_move          ---- move_arrived ---->   a copy is created; handle(copy)
 *   the client has gone   ---- move_cancel ----->   request_abandon(copy)
 *   request_complete      <--- move_returned ----   the handler has finished the copy, which holds the response
 *   the response is sent  ---- move_free_copy -->   the copy is freed
 *
 * Messages between two shards keep their order, so a cancellation always finds the copy alive. The original owns the
 * cancellation message, and therefore does not complete while that is in flight.
 *
 * A shard that is short of memory sends a client's request back untouched, and the original's shard sends it again a
 * little later. So a burst waits for the responses before it, and leaves memory for the node's own heartbeats. */
#include "net/conn/request_internal.h"

#include "io/base/duration.h"
#include "net/conn/conn.h"
#include "net/conn/request_client.h"

enum { MOVE_DELAY_MAX_MS = 1000 }; /* from its arrival, and far below the session timeout of a group */

struct request_copy {
    struct request request;
    struct move *move;
    struct io_msg free;
};

/* In the original's arena. */
struct move {
    struct io_msg msg, cancel;
    struct request *original;
    struct shard *shard;
    int home, target; /* the indexes of the two shards */
    void (*handle)(struct request *request);
    struct request_copy *copy; /* written on the handler's shard; NULL: it had no memory for one */
    bool was_abandoned;        /* before it moved */
    bool has_returned, is_cancel_in_flight;
    bool may_be_delayed;
    struct io_timer retry;
};

static void move_arrived(struct io_msg *msg, struct io *io);
static void move_returned(struct io_msg *msg, struct io *io);
static void move_abandoned(struct request *original);

static bool move_may_be_delayed(const struct request *request)
{
    const struct conn *conn = request->_conn;
    /* Requests that overlap must arrive in their order. */
    return conn != NULL && !conn->unsent.is_exempt && conn->peer_class != FAIR_CLASS_NODES &&
           !conn_may_overlap(request) && !request->is_abandoned &&
           io_recent_ns(request->io) - request->received_ns < MOVE_DELAY_MAX_MS * NS_PER_MS;
}

void request_move(struct request *request, struct shard *shard, int shard_index, void (*handle)(struct request *))
{
    struct move *move = ARENA_NEW(&request->arena, struct move);
    ASSERT(request->filter == NULL); /* it could not rewrite a response in another shard's memory */
    if (move == NULL) {
        request_close(request);
        return;
    }
    *move = (struct move){.msg.run = move_arrived,
                          .original = request,
                          .shard = shard,
                          .home = io_shard(request->io),
                          .target = shard_index,
                          .handle = handle,
                          .was_abandoned = request->is_abandoned,
                          .may_be_delayed = move_may_be_delayed(request)};
    request->handler_state = move;
    request->abandoned = move_abandoned;
    io_post(request->io, shard_index, &move->msg);
}

/* ---- on the handler's shard -------------------------------------------------------------------------------------- */

static void move_send_home(struct move *move, struct io *io)
{
    move->msg.run = move_returned;
    io_post(io, move->home, &move->msg);
}

static void move_copy_completed(struct request *request)
{
    move_send_home(CONTAINER_OF(request, struct request_copy, request)->move, request->io);
}

static void move_delayed(struct io_msg *msg, struct io *io);

static void move_arrived(struct io_msg *msg, struct io *io)
{
    struct move *move = CONTAINER_OF(msg, struct move, msg);
    const struct request *original = move->original;
    if (move->may_be_delayed && mem_available(io_mem(io)) < mem_node_bytes(io_mem(io)) / 64) {
        msg->run = move_delayed;
        io_post(io, move->home, msg);
        return;
    }
    move->copy = MEM_NEW(io_mem(io), struct request_copy);
    if (move->copy == NULL) {
        move_send_home(move, io);
        return;
    }
    struct request *copy = &move->copy->request;
    move->copy->move = move;
    *copy = (struct request){.io = io,
                             .shard = move->shard,
                             .session = original->session,
                             .hooks = original->hooks,
                             .api = original->api,
                             .handler = original->handler,
                             .header = original->header,
                             .body = original->body,
                             .received_ns = original->received_ns,
                             .is_abandoned = move->was_abandoned,
                             ._completed = move_copy_completed,
                             ._is_copy = true};
    arena_init(&copy->arena, io_mem(io), REQUEST_ARENA_LIMIT);
    wire_writer_init(&copy->out, io_mem(io));
    request_begin_response(copy);
    move->handle(copy);
    if (!copy->_finished)
        copy->waits_ns = io_now_ns(io);
}

static void move_cancel_returned(struct io_msg *msg, struct io *io);

static void move_cancel(struct io_msg *msg, struct io *io)
{
    struct move *move = CONTAINER_OF(msg, struct move, cancel);
    if (move->copy != NULL)
        request_abandon(&move->copy->request);
    msg->run = move_cancel_returned;
    io_post(io, move->home, msg);
}

static void move_free_copy(struct io_msg *msg, struct io *io)
{
    struct request_copy *copy = CONTAINER_OF(msg, struct request_copy, free);
    request_release(&copy->request);
    wire_writer_fini(&copy->request.out);
    arena_fini(&copy->request.arena);
    MEM_DELETE(io_mem(io), copy);
}

/* ---- on the original's shard ------------------------------------------------------------------------------------- */

static void move_again(struct io_timer *timer)
{
    struct move *move = CONTAINER_OF(timer, struct move, retry);
    move->was_abandoned = move->original->is_abandoned; /* a cancellation has found no copy */
    move->may_be_delayed = move_may_be_delayed(move->original);
    move->msg.run = move_arrived;
    io_post(move->original->io, move->target, &move->msg);
}

static void move_delayed(struct io_msg *msg, struct io *io)
{
    struct move *move = CONTAINER_OF(msg, struct move, msg);
    const struct client_limit limit = {"memory of the control shard", "ringmain.memory.bytes",
                                       (int64_t)mem_node_bytes(io_mem(io)), "delayed its requests"};
    client_limit_log(io, &limit, request_client_name(move->original));
    move->retry.fire = move_again;
    if (io_timer_start(io, &move->retry, io_now_ns(io) + CONN_RETRY_MS * NS_PER_MS) != ERR_OK)
        move_again(&move->retry);
}

static void move_complete(struct move *move)
{
    struct request *original = move->original;
    if (!move->has_returned || move->is_cancel_in_flight)
        return;
    if (move->copy == NULL) {
        request_close(original);
        return;
    }
    struct request *copy = &move->copy->request;
    original->_copy = copy;
    original->waits_ns = copy->waits_ns;
    original->_error = copy->_error;
    original->_told |= copy->_told;
    original->speaks_for = copy->speaks_for;
    original->created_count += copy->created_count;
    original->traffic = copy->traffic;
    request_complete(original, copy->_outcome);
}

static void move_returned(struct io_msg *msg, struct io *io)
{
    struct move *move = CONTAINER_OF(msg, struct move, msg);
    move->has_returned = true;
    move_complete(move);
}

static void move_abandoned(struct request *original)
{
    struct move *move = original->handler_state;
    move->is_cancel_in_flight = true;
    move->cancel.run = move_cancel;
    io_post(original->io, move->target, &move->cancel);
}

static void move_cancel_returned(struct io_msg *msg, struct io *io)
{
    struct move *move = CONTAINER_OF(msg, struct move, cancel);
    move->is_cancel_in_flight = false;
    move_complete(move);
}

void request_free_copy(struct request *request)
{
    struct request_copy *copy = CONTAINER_OF(request->_copy, struct request_copy, request);
    copy->free.run = move_free_copy;
    io_post(request->io, io_shard(copy->request.io), &copy->free);
}
