#include "net/http1/http1_connection.h"

enum {
    HTTP1_HEAD_SECONDS = 10,
    HTTP1_BODY_SECONDS = 30, /* and one more for every HTTP1_BODY_BYTES_PER_SECOND that have arrived */
    HTTP1_BODY_BYTES_PER_SECOND = 65536,
    HTTP1_DISCARD_SECONDS = 5,
    HTTP1_PIPELINE_BYTES = 16 * 1024, /* no request begins while more than this is unsent */
    HTTP1_ESSENTIAL_BODY_BYTES = 128 * 1024,
    HTTP1_REFUSED_CONNECTIONS = 256, /* so many beyond the limit still get an error response */
    HTTP1_RECENT_CONNECTIONS = 256,  /* are not replaced, because their requests may be about to arrive */
    HTTP1_ARENA_BYTES = 1 << 30,
    HTTP1_BACKLOG = 4096,
};

/* ---- the input buffer ---- */

static size_t http1_input_capacity(const struct http1_connection *connection)
{
    return connection->input == connection->small_input ? HTTP1_SMALL_INPUT_BYTES : HTTP1_HEAD_MAX_BYTES;
}

static void http1_free_large_input(struct http1_server *server, uint8_t *input)
{
    mem_free(io_mem(server->_io), input, HTTP1_HEAD_MAX_BYTES);
    server->_large_input_bytes -= HTTP1_HEAD_MAX_BYTES;
    if (!list_empty(&server->_long_heads))
        http1_schedule(CONTAINER_OF(list_pop_front(&server->_long_heads), struct http1_connection, long_head_link));
}

/* Moves the unread input to the start of `buffer`, which may be the present one. */
static void http1_move_input(struct http1_connection *connection, uint8_t *buffer)
{
    memmove(buffer, connection->input + connection->start, connection->end - connection->start);
    connection->end -= connection->start;
    connection->start = 0;
    if (connection->input != buffer && connection->input != connection->small_input)
        http1_free_large_input(connection->server, connection->input);
    connection->input = buffer;
}

static bool http1_reads_body(const struct http1_connection *connection)
{
    return connection->is_discarding || (connection->exchange != NULL && connection->exchange->_on_body != NULL);
}

/* The buffer for the next receive. */
static uint8_t *http1_choose_input(struct http1_connection *connection)
{
    struct http1_server *server = connection->server;
    bool reads_body = http1_reads_body(connection);
    if (!reads_body && connection->end - connection->start < HTTP1_SMALL_INPUT_BYTES)
        return connection->small_input;
    size_t allowed_bytes = server->limits.large_input_bytes / (reads_body ? 2 : 1);
    if (connection->input != connection->small_input || server->_large_input_bytes >= allowed_bytes)
        return connection->input;
    uint8_t *large = mem_alloc(io_mem(server->_io), HTTP1_HEAD_MAX_BYTES);
    if (large == NULL)
        return connection->input;
    server->_large_input_bytes += HTTP1_HEAD_MAX_BYTES;
    return large;
}

/* ---- closing ---- */

/* Lost exchanges count, or clients that send a request and leave could start any amount of work. */
static bool http1_is_full(struct io_listener *listener)
{
    struct http1_server *server = CONTAINER_OF(listener, struct http1_server, listener);
    return server->_connection_count + server->_lost_count >= server->limits.connections;
}

static bool http1_is_busy(const struct http1_server *server)
{
    return server->limits.exchanges > 0 && server->_exchange_count >= server->limits.exchanges;
}

static void http1_resume_accepting(struct http1_server *server)
{
    if (!http1_is_full(&server->listener))
        io_listen_resume(server->_io, &server->listener);
}

/* The exchange is notified, and the memory is freed, at the end of an iteration. */
void http1_close(struct http1_connection *connection)
{
    if (!connection->is_closing)
        stream_shutdown(&connection->stream);
    connection->is_closing = true;
    io_at_turn_end(connection->server->_io, &connection->hook);
}

static void http1_fail_body(struct http1_exchange *exchange, int status, const char *message)
{
    void (*on_body)(struct http1_exchange *) = exchange->_on_body;
    exchange->problem = (struct http1_problem){status, message};
    exchange->_on_body = NULL;
    on_body(exchange);
}

static void http1_server_check_stopped(struct http1_server *server)
{
    if (server->_connection_count > 0)
        return;
    ASSERT(server->_large_input_bytes == 0 && list_empty(&server->_deferred));
    io_timer_stop(server->_io, &server->_sweep);
    if (server->_is_listening)
        return;
    io_hook_stop(&server->_batch_end);
    server->on_stopped(server);
}

/* For a connection that has no memory to continue. Closing it at once would answer the client's next pipelined request
 * with a reset, which destroys earlier responses that it has not read yet, although they count as delivered. */
void http1_close_after_discarding(struct http1_connection *connection)
{
    connection->is_last = connection->is_discarding = true;
    connection->receive_deadline_ns = http1_deadline_ns(connection, HTTP1_DISCARD_SECONDS);
    io_at_turn_end(connection->server->_io, &connection->hook);
}

static void http1_lose_exchange(struct http1_connection *connection)
{
    struct http1_exchange *exchange = connection->exchange;
    connection->exchange = NULL;
    exchange->_connection = NULL;
    exchange->is_lost = true;
    connection->server->_lost_count++;
    if (exchange->_on_body != NULL)
        http1_fail_body(exchange, 400, "The connection has ended inside the body.");
    else if (exchange->_on_interrupt != NULL)
        exchange->_on_interrupt(exchange);
}

static void http1_finish_closing(struct http1_connection *connection)
{
    struct http1_server *server = connection->server;
    if (connection->exchange != NULL)
        http1_lose_exchange(connection);
    if (connection->is_receiving || connection->is_sending)
        return;
    stream_close(&connection->stream);
    io_hook_stop(&connection->hook);
    list_remove(&connection->link);
    list_remove(&connection->deferred_link);
    list_remove(&connection->long_head_link);
    connection->start = connection->end;
    http1_move_input(connection, connection->small_input);
    buffer_fini(&connection->sending);
    buffer_fini(&connection->queued);
    MEM_DELETE(io_mem(server->_io), connection);
    server->_connection_count--;
    http1_resume_accepting(server);
    http1_server_check_stopped(server);
}

enum stream_peer http1_peer_name(const struct http1_exchange *exchange, struct slice *name)
{
    return stream_peer_name(&exchange->_connection->stream, name);
}

bool http1_has_hung_up(const struct http1_exchange *exchange)
{
    return exchange->_connection == NULL || exchange->_connection->is_finished;
}

void http1_on_interrupt(struct http1_exchange *exchange, void (*on_interrupt)(struct http1_exchange *exchange))
{
    exchange->_on_interrupt = on_interrupt;
    if (exchange->_connection != NULL && exchange->_connection->owes_interrupt)
        http1_schedule(exchange->_connection);
}

static void http1_interrupt_connection(struct http1_connection *connection)
{
    connection->is_last = connection->owes_interrupt = true;
    http1_schedule(connection);
}

void http1_interrupt(struct http1_exchange *exchange)
{
    if (exchange->_connection != NULL)
        http1_interrupt_connection(exchange->_connection);
}

void http1_end(struct http1_exchange *exchange)
{
    struct http1_connection *connection = exchange->_connection;
    struct mem *mem = io_mem(exchange->server->_io);
    exchange->server->_exchange_count--;
    if (!list_empty(&exchange->server->_deferred))
        io_at_turn_end(exchange->server->_io, &exchange->server->_batch_end);
    if (connection != NULL) {
        if (exchange->_is_chunked_response)
            http1_put(connection, "0\r\n\r\n");
        connection->exchange = NULL;
        connection->is_discarding = !exchange->is_body_complete;
        connection->is_last |= connection->is_discarding;
        connection->receive_deadline_ns = http1_deadline_ns(
            connection, connection->is_discarding ? HTTP1_DISCARD_SECONDS : exchange->server->limits.idle_seconds);
        http1_flush(connection);
        if (connection->is_last || connection->is_finished || connection->start < connection->end)
            http1_schedule(connection);
    } else {
        exchange->server->_lost_count--;
        http1_resume_accepting(exchange->server);
    }
    mem_free(mem, exchange->_buffer, exchange->_capacity);
    arena_fini(&exchange->arena);
    MEM_DELETE(mem, exchange);
}

/* ---- bodies ---- */

static void http1_want_body(struct http1_exchange *exchange, size_t max_bytes, void (*on_body)(struct http1_exchange *))
{
    struct http1_connection *connection = exchange->_connection;
    exchange->_on_body = on_body;
    exchange->_body_max_bytes = max_bytes;
    if (connection == NULL) {
        http1_fail_body(exchange, 400, "The connection has ended inside the body.");
    } else if (!exchange->_streams_body && (uint64_t)exchange->head.content_length > max_bytes) {
        http1_fail_body(exchange, 413, "The body is too large.");
    } else {
        if (exchange->head.expects_continue && !exchange->is_body_complete) {
            http1_put(connection, "HTTP/1.1 100 Continue\r\n\r\n");
            http1_flush(connection);
        }
        connection->receive_deadline_ns = http1_deadline_ns(
            connection, exchange->_streams_body ? exchange->server->limits.stream_idle_seconds : HTTP1_BODY_SECONDS);
        http1_schedule(connection);
    }
}

void http1_read_body(struct http1_exchange *exchange, size_t max_bytes,
                     void (*on_body)(struct http1_exchange *exchange))
{
    http1_want_body(exchange, max_bytes, on_body);
}

void http1_stream_body(struct http1_exchange *exchange, size_t max_bytes,
                       void (*on_body)(struct http1_exchange *exchange))
{
    exchange->_streams_body = true;
    http1_want_body(exchange, max_bytes, on_body);
}

void http1_consume(struct http1_exchange *exchange, size_t bytes)
{
    ASSERT(bytes <= exchange->body.length);
    exchange->body = slice_of(exchange->body.data + bytes, exchange->body.length - bytes);
    http1_schedule(exchange->_connection);
}

/* The buffer grows with the bytes that have arrived, not with those that are announced. */
static bool http1_append_body(struct http1_exchange *exchange, struct slice data)
{
    struct mem *mem = io_mem(exchange->server->_io);
    size_t kept = exchange->body.length, needed = kept + data.length;
    size_t skipped = exchange->_buffer == NULL ? 0 : (size_t)(exchange->body.data - exchange->_buffer);
    if (skipped + needed > exchange->_capacity) {
        size_t most = exchange->head.is_chunked ? SIZE_MAX : (size_t)exchange->head.content_length;
        size_t capacity = MIN(2 * needed, most);
        bool is_allowed = mem->used + capacity <= exchange->server->limits.memory_bytes ||
                          (exchange->is_essential && needed <= HTTP1_ESSENTIAL_BODY_BYTES);
        uint8_t *buffer = is_allowed ? mem_alloc(mem, capacity) : NULL;
        if (buffer == NULL)
            return false;
        memcpy(buffer, exchange->body.data, kept);
        mem_free(mem, exchange->_buffer, exchange->_capacity);
        exchange->_buffer = buffer;
        exchange->_capacity = capacity;
        skipped = 0;
    }
    memcpy(exchange->_buffer + skipped + kept, data.data, data.length);
    exchange->body = slice_of(exchange->_buffer + skipped, needed);
    exchange->_received_bytes += (int64_t)data.length;
    return true;
}

/* Moves input into the body. One byte beyond the limit shows that a chunked body is too large. */
static struct http1_problem http1_take_body(struct http1_connection *connection, struct http1_exchange *exchange)
{
    size_t limit = exchange->_body_max_bytes + !exchange->_streams_body;
    while (!exchange->is_body_complete) {
        struct slice input = slice_of(connection->input + connection->start, connection->end - connection->start), data;
        size_t available_bytes = limit - exchange->body.length;
        if (!exchange->head.is_chunked) {
            size_t left = (size_t)(exchange->head.content_length - exchange->_received_bytes);
            data = slice_of(input.data, MIN(MIN(input.length, available_bytes), left));
            input.length -= data.length;
        } else if (!http1_next_chunk(&exchange->_chunks, &input, available_bytes, &data)) {
            return (struct http1_problem){400, "The chunked encoding of the body is not valid."};
        }
        connection->start = connection->end - input.length;
        if (data.length > 0 && !http1_append_body(exchange, data))
            return (struct http1_problem){503, exchange->server->limits.no_memory};
        if (exchange->body.length > exchange->_body_max_bytes)
            return (struct http1_problem){413, "The body is too large."};
        exchange->is_body_complete = exchange->head.is_chunked
                                         ? exchange->_chunks.state == HTTP1_CHUNKS_DONE
                                         : exchange->_received_bytes == exchange->head.content_length;
        if (data.length == 0 && available_bytes > 0 && !exchange->is_body_complete && connection->is_finished)
            return (struct http1_problem){400, "The connection has ended inside the body."};
        if (data.length == 0)
            break;
    }
    return (struct http1_problem){0};
}

/* True: the handler was called. */
static bool http1_feed_body(struct http1_connection *connection, struct http1_exchange *exchange)
{
    void (*on_body)(struct http1_exchange *) = exchange->_on_body;
    int64_t before = exchange->_received_bytes;
    struct http1_problem problem = http1_take_body(connection, exchange);
    int64_t added = exchange->_received_bytes - before;
    if (problem.status != 0 || exchange->is_body_complete) {
        connection->receive_deadline_ns = 0;
        exchange->problem = problem;
        exchange->_on_body = NULL;
    } else if (!exchange->_streams_body) {
        connection->receive_deadline_ns += added * NS_PER_SECOND / HTTP1_BODY_BYTES_PER_SECOND;
        return false;
    } else if (added > 0) {
        connection->receive_deadline_ns = http1_deadline_ns(connection, exchange->server->limits.stream_idle_seconds);
    } else {
        return false;
    }
    on_body(exchange);
    return true;
}

/* ---- heads ---- */

static bool http1_review_login(struct http1_connection *connection)
{
    struct http1_server *server = connection->server;
    return server->tls == NULL || !server->admits_any_certificate ||
           stream_review_peer(&connection->stream, server->tls);
}

/* Clients that keep their connections must not leave a health check waiting in the backlog. */
static bool http1_is_crowded(const struct http1_server *server)
{
    int kept_max = server->limits.connections - server->limits.connections / 8;
    return server->limits.too_many_connections == NULL &&
           (server->_connection_count > kept_max || http1_is_busy(server));
}

static void http1_begin_exchange(struct http1_connection *connection, struct slice head, struct http1_problem problem)
{
    struct http1_server *server = connection->server;
    struct http1_exchange *exchange = MEM_NEW(io_mem(server->_io), struct http1_exchange);
    if (exchange == NULL) {
        http1_close_after_discarding(connection);
        return;
    }
    server->_exchange_count++;
    exchange->server = server;
    exchange->_connection = connection;
    exchange->body = SLICE_LITERAL("");
    arena_init(&exchange->arena, io_mem(server->_io), HTTP1_ARENA_BYTES);
    if (arena_reserve(&exchange->arena, head.length + server->handler_bytes) != NULL)
        arena_reset(&exchange->arena); /* which keeps the block */
    head.data = arena_copy(&exchange->arena, head.data, head.length);
    if (problem.status == 0 && head.data == NULL)
        problem = (struct http1_problem){503, server->limits.no_memory};
    if (problem.status == 0)
        problem = http1_parse_head(head, server->syntax, &exchange->head);
    exchange->is_body_complete =
        problem.status == 0 && !exchange->head.is_chunked && exchange->head.content_length == 0;
    if (problem.status == 0 && connection->is_refused)
        problem = (struct http1_problem){503, server->limits.too_many_connections};
    exchange->problem = problem;
    connection->exchange = exchange;
    exchange->peer = connection->peer;
    bool is_login_current = http1_review_login(connection);
    connection->is_last |=
        problem.status != 0 || !exchange->head.keeps_alive || !is_login_current || http1_is_crowded(server);
    connection->start += head.length;
    connection->searched = 0;
    connection->receive_deadline_ns = 0;
    server->on_request(exchange);
}

/* The length of the head, with its empty line; 0: it is incomplete. That line does not end before `from`. */
static size_t http1_find_head(const uint8_t *input, size_t length, size_t from)
{
    for (const uint8_t *at = input + from; (at = memchr(at, '\n', length - (size_t)(at - input))) != NULL; at++) {
        size_t pos = (size_t)(at - input);
        if (pos >= 2 && (at[-1] == '\n' || (at[-1] == '\r' && at[-2] == '\n')))
            return pos + 1;
    }
    return 0;
}

/* What is wrong before the head is parsed. */
static struct http1_problem http1_check_input(const uint8_t *input, size_t length, size_t head_bytes)
{
    if (length > 0 && (input[0] < 'A' || input[0] > 'z'))
        return (struct http1_problem){400, "This is not an HTTP request."}; /* a TLS handshake, for example */
    if (head_bytes > 0 || length < HTTP1_HEAD_MAX_BYTES)
        return (struct http1_problem){0};
    return (struct http1_problem){memchr(input, '\n', length) == NULL ? 414 : 431,
                                  "The request line and the headers are larger than 32 KiB."};
}

/* False: the batch is full or the server is busy, and http1_batch_end comes back to this connection. */
static bool http1_join_batch(struct http1_connection *connection)
{
    struct http1_server *server = connection->server;
    io_at_turn_end(server->_io, &server->_batch_end);
    if (server->_batch_count < HTTP1_BATCH_MAX && !http1_is_busy(server)) {
        server->_batch_count++;
        return true;
    }
    connection->receive_deadline_ns = 0;
    if (list_empty(&connection->deferred_link))
        list_push_back(&server->_deferred, &connection->deferred_link);
    return false;
}

/* True: a request has begun. */
static bool http1_take_head(struct http1_connection *connection)
{
    const uint8_t *input = connection->input + connection->start;
    size_t length = connection->end - connection->start;
    for (; length > 0 && (input[0] == '\r' || input[0] == '\n'); input++, length--)
        connection->start++; /* some clients send an empty line after a body */
    size_t head_bytes = http1_find_head(input, length, connection->searched);
    struct http1_problem problem = http1_check_input(input, length, head_bytes);
    if (head_bytes > 0 || problem.status != 0) {
        if (!http1_join_batch(connection))
            return false;
        http1_begin_exchange(connection, slice_of(input, head_bytes), problem);
        return true;
    }
    if (connection->searched == 0 && length > 0)
        connection->receive_deadline_ns = http1_deadline_ns(connection, HTTP1_HEAD_SECONDS);
    connection->searched = length;
    connection->is_last |= connection->is_finished;
    return false;
}

/* ---- receiving ---- */

/* A receive is outstanding whenever the small buffer has space, so that a disconnect is noticed at once. A large buffer
 * receives only bytes that are due, since it cannot be freed before they have come. */
static void http1_receive(struct http1_connection *connection)
{
    size_t unread_bytes = connection->end - connection->start;
    bool reads_head = connection->exchange == NULL && connection->searched == unread_bytes;
    list_remove(&connection->long_head_link);
    if (connection->is_receiving || connection->is_finished)
        return;
    if (unread_bytes >= HTTP1_SMALL_INPUT_BYTES && !reads_head && !http1_reads_body(connection))
        return;
    http1_move_input(connection, http1_choose_input(connection));
    if (connection->end == http1_input_capacity(connection)) {
        if (reads_head)
            list_push_back(&connection->server->_long_heads, &connection->long_head_link);
        return;
    }
    connection->is_receiving = true;
    stream_receive_into(&connection->stream, &connection->receive, connection->input + connection->end,
                        http1_input_capacity(connection) - connection->end);
}

static bool http1_step(struct http1_connection *connection)
{
    struct http1_exchange *exchange = connection->exchange;
    if (exchange == NULL)
        return !connection->is_last && http1_connection_unsent(connection) <= HTTP1_PIPELINE_BYTES &&
               http1_take_head(connection);
    if (exchange->_on_body != NULL && http1_feed_body(connection, exchange))
        return true;
    if (!connection->owes_interrupt || exchange->_on_interrupt == NULL)
        return false;
    connection->owes_interrupt = false;
    exchange->_on_interrupt(exchange);
    return true;
}

static void http1_advance(struct http1_connection *connection)
{
    if (connection->queued.failed && connection->exchange != NULL) {
        http1_lose_exchange(connection);
        http1_close_after_discarding(connection);
    }
    connection->is_advancing = true;
    while (!connection->is_closing && http1_step(connection))
        ;
    connection->is_advancing = false;
    if (connection->is_discarding)
        connection->start = connection->end;
    bool awaits_input = connection->is_discarding && !connection->is_finished;
    if (connection->exchange == NULL && connection->is_last && !connection->is_sending && !awaits_input)
        http1_close(connection);
    if (!connection->is_closing)
        http1_receive(connection);
}

/* The deferred requests are the first of the next batch. */
static void http1_batch_end(struct io_hook *hook)
{
    struct http1_server *server = CONTAINER_OF(hook, struct http1_server, _batch_end);
    server->_batch_count = 0;
    while (server->_batch_count < HTTP1_BATCH_MAX && !http1_is_busy(server) && !list_empty(&server->_deferred))
        http1_advance(CONTAINER_OF(list_pop_front(&server->_deferred), struct http1_connection, deferred_link));
}

static void http1_iteration_end(struct io_hook *hook)
{
    struct http1_connection *connection = CONTAINER_OF(hook, struct http1_connection, hook);
    if (connection->is_closing)
        http1_finish_closing(connection);
    else
        http1_advance(connection);
}

static void http1_receive_done(struct io_op *op)
{
    struct http1_connection *connection = CONTAINER_OF(op, struct http1_connection, receive);
    connection->is_receiving = false;
    if (op->err != ERR_OK || connection->is_closing) {
        http1_close(connection);
        return;
    }
    connection->end += (size_t)op->result;
    connection->is_finished = op->result == 0;
    connection->owes_interrupt |= connection->is_finished;
    http1_advance(connection);
}

static void http1_handshake_done(struct io_op *op)
{
    struct http1_connection *connection = CONTAINER_OF(op, struct http1_connection, receive);
    connection->is_receiving = false;
    op->done = http1_receive_done;
    if (op->err == ERR_TLS && connection->server->on_tls_failure != NULL)
        connection->server->on_tls_failure(connection->server, &connection->peer, stream_failure(&connection->stream));
    if (op->err != ERR_OK || connection->is_closing)
        http1_close(connection);
    else
        http1_advance(connection);
}

/* ---- the listener ---- */

static void http1_check_deadlines(struct http1_connection *connection, int64_t now_ns)
{
    struct http1_exchange *exchange = connection->exchange;
    if (connection->send_deadline_ns != 0 && now_ns >= connection->send_deadline_ns) {
        http1_close(connection);
        return;
    }
    if (!list_empty(&connection->long_head_link))
        http1_schedule(connection); /* the shard may have had no memory */
    if (connection->is_closing || connection->receive_deadline_ns == 0 || now_ns < connection->receive_deadline_ns)
        return;
    if (exchange != NULL && exchange->_on_body != NULL) {
        connection->receive_deadline_ns = 0;
        http1_fail_body(exchange, 408, "The body has not arrived in time.");
    } else if (exchange == NULL && connection->searched > 0 && !connection->is_last) {
        http1_begin_exchange(connection, SLICE_LITERAL(""),
                             (struct http1_problem){408, "The headers have not arrived in time."});
    } else if (exchange == NULL && !connection->is_sending) {
        http1_close(connection);
    }
}

static void http1_shorten_deadlines(struct http1_connection *connection, int seconds)
{
    int64_t latest_ns = http1_deadline_ns(connection, seconds);
    connection->receive_deadline_ns = MIN(connection->receive_deadline_ns, latest_ns);
    connection->send_deadline_ns = MIN(connection->send_deadline_ns, latest_ns);
}

static void http1_sweep(struct io_timer *timer)
{
    struct http1_server *server = CONTAINER_OF(timer, struct http1_server, _sweep);
    int64_t now_ns = io_now_ns(server->_io);
    if (io_timer_start(server->_io, timer, now_ns + NS_PER_SECOND) != ERR_OK)
        UNREACHABLE(); /* it has just left its place in the heap */
    LIST_EACH_ENTRY (struct http1_connection, connection, &server->_connections, link) {
        if (server->limits.full_wait_seconds > 0 && (http1_is_full(&server->listener) || http1_is_busy(server)))
            http1_shorten_deadlines(connection, server->limits.full_wait_seconds);
        http1_check_deadlines(connection, now_ns);
    }
}

static struct http1_connection *http1_connection_new(struct http1_server *server)
{
    struct io *io = server->_io;
    if (server->is_stopping || server->_connection_count - HTTP1_REFUSED_CONNECTIONS >= server->limits.connections)
        return NULL;
    if (!io_timer_running(&server->_sweep) &&
        io_timer_start(io, &server->_sweep, io_now_ns(io) + NS_PER_SECOND) != ERR_OK)
        return NULL;
    return MEM_NEW(io_mem(io), struct http1_connection);
}

static void http1_close_oldest_idle(struct http1_server *server)
{
    int old_count = server->_connection_count - HTTP1_RECENT_CONNECTIONS;
    LIST_EACH_ENTRY (struct http1_connection, connection, &server->_connections, link) {
        if (old_count-- <= 0)
            return;
        if (connection->exchange == NULL && !connection->is_sending && !connection->is_closing &&
            list_empty(&connection->deferred_link)) {
            http1_close(connection);
            return;
        }
    }
}

static void http1_accepted(struct io_listener *listener, io_socket socket, const struct io_address *peer)
{
    struct http1_server *server = CONTAINER_OF(listener, struct http1_server, listener);
    struct mem *mem = io_mem(server->_io);
    struct http1_connection *connection = http1_connection_new(server);
    if (connection == NULL) {
        io_close_socket(server->_io, socket);
        return;
    }
    connection->input = connection->small_input;
    connection->server = server;
    connection->peer = *peer;
    connection->is_refused = server->_connection_count++ >= server->limits.connections;
    connection->hook.run = http1_iteration_end;
    connection->send.done = http1_send_done;
    connection->receive.done = server->tls == NULL ? http1_receive_done : http1_handshake_done;
    connection->receive_deadline_ns = http1_deadline_ns(connection, connection->is_refused ? 1 : HTTP1_BODY_SECONDS);
    buffer_init(&connection->sending, mem, SIZE_MAX / 2);
    buffer_init(&connection->queued, mem, SIZE_MAX / 2);
    list_init(&connection->deferred_link);
    list_init(&connection->long_head_link);
    list_push_back(&server->_connections, &connection->link);
    if (server->limits.full_wait_seconds > 0 && http1_is_full(listener))
        http1_close_oldest_idle(server);
    stream_open(&connection->stream, server->_io, socket);
    struct stream_tls_options tls = {.context = server->tls,
                                     .queue = &server->_handshakes,
                                     .peer_class = fair_queue_client_class(peer->bytes),
                                     .admits_any_certificate = server->admits_any_certificate,
                                     .has_idle_receives = true};
    if (server->tls == NULL)
        http1_receive(connection);
    else if (stream_start_tls(&connection->stream, &connection->receive, &tls) == ERR_OK)
        connection->is_receiving = true;
    else
        http1_close(connection);
}

static void http1_listener_stopped(struct io_listener *listener)
{
    struct http1_server *server = CONTAINER_OF(listener, struct http1_server, listener);
    server->_is_listening = false;
    http1_server_check_stopped(server);
}

enum err http1_server_start(struct http1_server *server, struct io *io, const struct io_address *address,
                            struct io_listen_options options)
{
    server->_io = io;
    server->_sweep.fire = http1_sweep;
    server->_batch_end.run = http1_batch_end;
    server->listener.accepted = http1_accepted;
    server->listener.stopped = http1_listener_stopped;
    server->listener.is_full = server->limits.too_many_connections == NULL ? http1_is_full : NULL;
    list_init(&server->_connections);
    list_init(&server->_deferred);
    list_init(&server->_long_heads);
    stream_tls_queue_init(&server->_handshakes);
    options.backlog = HTTP1_BACKLOG;
    enum err err = io_listen(io, &server->listener, address, &options);
    server->_is_listening = err == ERR_OK;
    return err;
}

void http1_server_stop(struct http1_server *server)
{
    server->is_stopping = true;
    if (server->_is_listening)
        io_listen_stop(server->_io, &server->listener);
    LIST_EACH (it, &server->_connections)
        http1_interrupt_connection(CONTAINER_OF(it, struct http1_connection, link));
}

void http1_server_abort(struct http1_server *server)
{
    http1_server_stop(server);
    LIST_EACH (it, &server->_connections)
        http1_close(CONTAINER_OF(it, struct http1_connection, link));
}
