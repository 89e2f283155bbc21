/* The completion hook and what follows from it (KIP-219): the response is sent at once with throttle_time_ms set, and
 * the connection is muted for that time. Handlers know nothing of it: the field is set in the encoded response. */
#include "net/conn/conn.h"
#include "io/base/duration.h"

/* NULL: this version of the response has none. */
static const struct wire_field *throttle_field(const struct request *request)
{
    const struct wire_struct *root = request->api->response->root;
    int16_t version = request->header.version;
    if (version < request->api->lowest || version > request->api->highest)
        return NULL;
    for (int i = 0; i < root->field_count; i++)
        if (strcmp(root->fields[i].name, "throttle_time_ms") == 0)
            return version >= root->fields[i].since ? &root->fields[i] : NULL;
    return NULL;
}

/* The field's position in the body, or -1 when something of variable size precedes it. */
static int throttle_fixed_pos(const struct request *request, const struct wire_field *field)
{
    int pos = 0;
    for (const struct wire_field *before = request->api->response->root->fields; before < field; before++) {
        if (before->shape != WIRE_SHAPE_ONE || before->type != WIRE_TYPE_i16 || before->since > 0)
            return -1;
        pos += (int)sizeof(int16_t);
    }
    return pos;
}

/* For Produce and ApiVersions, which have the field behind an array. Without memory the field stays 0; the connection
 * is muted all the same. */
static void throttle_encode_again(struct request *request, const struct wire_field *field, int32_t throttle_ms)
{
    const struct wire_schema *schema = request->api->response;
    struct wire_writer *out = request_response(request), again;
    size_t header = request_response_header_bytes(request), consumed;
    struct slice body = slice_of(out->data + header, out->length - header);
    char *response = arena_alloc(&request->arena, schema->root->size);
    if (response == NULL ||
        wire_decode(schema, request->header.version, body, &request->arena, response, &consumed) != ERR_OK)
        return;
    memcpy(response + field->offset, &throttle_ms, sizeof throttle_ms);
    wire_writer_init(&again, io_mem(request->io));
    if (wire_encode(schema, request->header.version, response, &again) == ERR_OK && !again.failed &&
        again.length == body.length)
        memcpy(out->data + header, again.data, again.length);
    wire_writer_fini(&again);
}

int32_t request_throttle(struct request *request)
{
    struct wire_writer *out = request_response(request);
    bool has_response = request->_outcome == OUTCOME_RESPOND;
    struct request_usage usage = {.request_bytes = request->body.length,
                                  .response_bytes = has_response ? wire_writer_total(out) : 0};
    int32_t (*hook)(const struct request *, const struct request_usage *) = request->hooks->throttle;
    int32_t throttle_ms = hook == NULL ? 0 : hook(request, &usage); /* it may have been removed just now */
    const struct wire_field *field = has_response ? throttle_field(request) : NULL;
    if (field == NULL)
        return throttle_ms;
    int pos = throttle_fixed_pos(request, field);
    if (pos < 0) {
        if (throttle_ms > 0)
            throttle_encode_again(request, field, throttle_ms);
        return throttle_ms;
    }
    size_t at = request_response_header_bytes(request) + (size_t)pos;
    if (at + sizeof(int32_t) > out->length) /* a malformed response that was forwarded from the controller */
        return throttle_ms;
    int32_t of_controller_ms = get_i32(out->data + at); /* for a forwarded request the larger time counts */
    throttle_ms = MAX(of_controller_ms, throttle_ms);
    put_i32(out->data + at, throttle_ms);
    return throttle_ms;
}

/* ---- muting ------------------------------------------------------------------------------------------------------ */

/* Other shards do not announce that they lack memory, so a connection that may hold some checks for that. */
static enum err throttle_start_timer(struct conn *conn, int64_t until_ns)
{
    enum { CHECK_MS = 250 };
    if (conn->reading != CONN_PAUSED || conn->block != NULL || conn->request_count > 0 || conn->stash_size > 0)
        until_ns = MIN(until_ns, io_now_ns(conn->server->io) + CHECK_MS * NS_PER_MS);
    return io_timer_start(conn->server->io, &conn->mute_timer, until_ns);
}

static void throttle_expired(struct io_timer *timer)
{
    struct conn *conn = CONTAINER_OF(timer, struct conn, mute_timer);
    if (io_now_ns(conn->server->io) >= conn->muted_until_ns ||
        throttle_start_timer(conn, conn->muted_until_ns) != ERR_OK)
        conn_unmute(conn);
    else if (conn_must_free_frames(conn))
        conn_run_requests(conn);
}

bool conn_mute(struct conn *conn, int32_t throttle_ms)
{
    int64_t until_ns = io_now_ns(conn->server->io) + throttle_ms * NS_PER_MS;
    if (conn->server->_stopping || until_ns <= conn->muted_until_ns)
        return true;
    conn->mute_timer.fire = throttle_expired;
    if (throttle_start_timer(conn, until_ns) != ERR_OK)
        return false;
    conn->muted_until_ns = until_ns;
    return true;
}

void request_mute(struct request *request, int32_t throttle_ms)
{
    bool is_muted = request->_conn != NULL && conn_mute(request->_conn, throttle_ms);
    MAYBE(is_muted); /* without memory, the request's completion tries again */
}

void conn_unmute(struct conn *conn)
{
    io_timer_stop(conn->server->io, &conn->mute_timer);
    conn->muted_until_ns = 0;
    conn->active_ns = io_now_ns(conn->server->io);
    conn_run_requests(conn);
}
