#include "core/peer/peer.h"

#include "core/peer/peer_login.h"
#include "core/wire/error.h"
#include "core/wire/fetch_codec.h"
#include "core/wire/messages.h"
#include "io/base/duration.h"

#include <stdarg.h>
#include <stdio.h>

enum { HELLO_VERSION = 3, HELLO_VERIFYING_VERSION = 5, HELLO_BYTES = 1 << 20, KEPT_BYTES = 512 << 10 };

/* The first check comes later than the response to an idle fetch (500 ms), so a healthy link makes no system call. */
enum { STALL_FIRST_CHECK_NS = 600000000, STALL_CHECK_NS = 250000000 };

/* How long one of several addresses may take for the handshake. It doubles until one succeeds, so a slow node is
 * reached too. */
enum { ADDRESS_PATIENCE_MS = 300, ADDRESS_DOUBLINGS_MAX = 10 };

/* ---- the end of a connection ------------------------------------------------------------------------------------ */

static void peer_try_again(struct peer *peer);

static bool peer_expects_node(const struct peer *peer)
{
    return peer->node_id >= 0 && peer->cluster_id != NULL;
}

/* A large buffer is freed at once, because the next request may never come. */
static void peer_clear_buffer(struct peer *peer, struct wire_writer *buffer)
{
    wire_writer_clear(buffer);
    if (buffer->capacity > KEPT_BYTES) {
        wire_writer_fini(buffer);
        wire_writer_init(buffer, io_mem(peer->_io));
    }
}

static void peer_end(struct peer *peer, enum err why)
{
    ASSERT(why != ERR_OK);
    if (peer->state == PEER_OFF || peer->state == PEER_CLOSING)
        return;
    peer->_was_agreeing = peer->state == PEER_AGREEING && peer->_login == NULL;
    if (peer->state == PEER_AGREEING) /* the address has accepted and not responded */
        dialer_skip_address(&peer->dialer);
    peer->_why = why;
    peer->state = PEER_CLOSING;
    dialer_stop(&peer->dialer);
    if (!stream_is_open(&peer->_stream))
        return;
    stream_shutdown(&peer->_stream);
}

void peer_fail_because(struct peer *peer, enum err why, const char *format, ...)
{
    if (peer->state == PEER_OFF || peer->state == PEER_CLOSING)
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(peer->_failure, sizeof peer->_failure, format, arguments);
    va_end(arguments);
    for (char *c = peer->_failure; *c != '\0'; c++) /* parts of it come from the other side */
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            *c = *c == '"' ? '\'' : '?';
    peer_end(peer, why);
}

static void peer_end_after_stream_error(struct peer *peer, enum err why)
{
    if (why == ERR_TLS)
        peer_fail_because(peer, why, "TLS failed: %s", stream_failure(&peer->_stream));
    else
        peer_end(peer, why);
}

const char *peer_failure_text(const struct peer *peer, enum err why)
{
    if (why == peer->_why && peer->_failure[0] != '\0')
        return peer->_failure;
    return why == ERR_CLOSED ? "the connection was closed" : err_text(why);
}

static void peer_complete_calls(struct list *calls, enum err err)
{
    LIST_POP_EACH (struct peer_call, call, calls, _link) {
        call->err = err;
        call->body = SLICE_NULL;
        call->done(call);
    }
}

static void peer_complete_all(struct peer *peer, enum err err)
{
    struct list calls;
    list_take(&calls, &peer->_silent_out);
    list_splice(&calls, &peer->_silent_next);
    list_splice(&calls, &peer->_calls);
    list_splice(&calls, &peer->_held_silent);
    list_splice(&calls, &peer->_held_calls);
    peer_complete_calls(&calls, err);
}

/* Called by each operation that comes back; the last one finds nothing left in the ring. */
void peer_finish_closing(struct peer *peer)
{
    ASSERT(peer->state == PEER_CLOSING);
    if (dialer_is_busy(&peer->dialer) || peer->_receiving || peer->_sending || peer_login_is_working(peer))
        return;
    bool was_connected = stream_is_open(&peer->_stream);
    stream_close(&peer->_stream);
    peer->_frame = NULL;
    peer->_head_length = 0;
    peer_clear_buffer(peer, &peer->_out);
    peer_clear_buffer(peer, &peer->_next);
    peer_clear_buffer(peer, &peer->_held);
    /* Some servers close the connection at an ApiVersions that they do not know. No node of a KRaft cluster does, and
     * the oldest version would skip the check of its id. */
    bool is_lost = peer->_why == ERR_CLOSED || peer->_why == ERR_RESET;
    if (peer->_was_agreeing && is_lost && peer->_hello_version > 0 && !peer_expects_node(peer)) {
        peer->_hello_version = 0;
        peer_try_again(peer);
        return;
    }
    if (was_connected && peer->_why != ERR_CANCELED)
        dialer_skip_address(&peer->dialer);
    if (peer->_is_address_silent || (peer->_was_agreeing && peer->_why == ERR_WRONG_NODE &&
                                     ++peer->_wrong_node_count < peer->dialer.addresses.count)) {
        peer_try_again(peer);
        return;
    }
    io_timer_stop(peer->_io, &peer->_timer);
    peer_complete_all(peer, peer->_why);
    peer_login_free(peer);
    arena_fini(&peer->_arena);
    peer->state = PEER_OFF;
    peer->down(peer, peer->_why);
}

void peer_close(struct peer *peer)
{
    peer->_was_agreeing = peer->_is_address_silent = false; /* if it is closing already: no other try */
    peer_end(peer, ERR_CANCELED);
}

void peer_fail(struct peer *peer, enum err why)
{
    peer_end(peer, why);
}

/* ---- time ------------------------------------------------------------------------------------------------------- */

/* The timeout is that of the oldest request, and any received byte restarts it. */
static int64_t peer_patience_ends_ns(const struct peer *peer, const struct list *calls)
{
    if (list_empty(calls))
        return INT64_MAX;
    const struct peer_call *oldest = CONTAINER_OF(calls->next, struct peer_call, _link);
    int64_t since_ns = MAX(oldest->_sent_ns, peer->_heard_ns);
    return oldest->timeout_ms == 0 ? INT64_MAX : since_ns + oldest->timeout_ms * NS_PER_MS;
}

static int64_t peer_deadline_ns(const struct peer *peer)
{
    if (peer->state == PEER_CONNECTING || peer->state == PEER_AGREEING)
        return peer->_open_until_ns;
    const struct list *const lists[] = {&peer->_calls, &peer->_silent_out, &peer->_silent_next, &peer->_held_calls,
                                        &peer->_held_silent};
    int64_t first_ns = INT64_MAX;
    for (size_t i = 0; i < COUNT_OF(lists); i++) {
        int64_t one_ns = peer_patience_ends_ns(peer, lists[i]);
        first_ns = MIN(one_ns, first_ns);
    }
    return first_ns;
}

bool peer_awaits_response(const struct peer *peer)
{
    return !list_empty(&peer->_calls) || !list_empty(&peer->_held_calls);
}

static int64_t peer_stall_check_ns(const struct peer *peer)
{
    if (!peer->detects_stalls || list_empty(&peer->_calls))
        return INT64_MAX;
    int64_t sent_ns = CONTAINER_OF(peer->_calls.next, struct peer_call, _link)->_sent_ns;
    /* Of the newest request, because one that follows an idle fetch ends its wait. */
    int64_t extra_ns = CONTAINER_OF(peer->_calls.prev, struct peer_call, _link)->extra_wait_ms * NS_PER_MS;
    int64_t first_ns = (MAX(sent_ns, peer->_heard_ns)) + STALL_FIRST_CHECK_NS + extra_ns;
    int64_t next_ns = peer->_stall_checked_ns + STALL_CHECK_NS;
    return MAX(first_ns, next_ns);
}

static void peer_check_stall(struct peer *peer)
{
    if (io_now_ns(peer->_io) < peer_stall_check_ns(peer))
        return;
    peer->_stall_checked_ns = io_now_ns(peer->_io);
    if (stream_is_stalled(&peer->_stream))
        peer_end(peer, ERR_STALLED);
}

/* Another try may follow the connection that is closing, and needs the timer. */
static void peer_await_end_of_opening(struct peer *peer)
{
    if (io_timer_start(peer->_io, &peer->_timer, peer->_open_until_ns) != ERR_OK)
        UNREACHABLE(); /* it has just fired */
}

/* The kernel of a paused node accepts connections, and that node need not be the one that is meant. */
static int64_t peer_address_check_ns(const struct peer *peer)
{
    int64_t patience_ns = ADDRESS_PATIENCE_MS * NS_PER_MS << peer->_silent_address_count;
    if (!peer->detects_stalls || peer->state == PEER_UP || peer->_login != NULL)
        return INT64_MAX;
    if (!stream_is_open(&peer->_stream))
        return io_now_ns(peer->_io) + patience_ns;
    return peer->dialer.addresses.count < 2 ? INT64_MAX : peer->dialer.connected_ns + patience_ns;
}

static void peer_check_address(struct peer *peer)
{
    if (io_now_ns(peer->_io) < peer_address_check_ns(peer))
        return;
    peer_end(peer, ERR_TIMEOUT);
    peer->_is_address_silent = true;
    peer->_silent_address_count += peer->_silent_address_count < ADDRESS_DOUBLINGS_MAX;
    peer->_wrong_node_count = 0; /* the silent one may be the right one */
    peer_await_end_of_opening(peer);
}

/* A timer that is too early is moved only when it is about to fire. So a busy connection rarely moves it, and an idle
 * one is not woken by it. */
static void peer_watch(struct peer *peer)
{
    int64_t deadline_ns = peer_deadline_ns(peer), check_ns = peer_stall_check_ns(peer);
    int64_t address_ns = peer_address_check_ns(peer);
    check_ns = MIN(address_ns, check_ns);
    deadline_ns = MIN(check_ns, deadline_ns);
    bool fires_soon = peer->state == PEER_UP && peer->_timer.deadline_ns - io_now_ns(peer->_io) < STALL_CHECK_NS;
    if (io_timer_running(&peer->_timer) && peer->_timer.deadline_ns <= deadline_ns && !fires_soon)
        return;
    if (io_timer_start(peer->_io, &peer->_timer, deadline_ns) != ERR_OK)
        UNREACHABLE(); /* it runs, or has just fired: its place in the heap is there */
}

bool peer_is_securing(const struct peer *peer)
{
    return (peer->state == PEER_CONNECTING || peer->state == PEER_AGREEING) && stream_is_open(&peer->_stream) &&
           peer->endpoint.security != STREAM_PLAINTEXT;
}

/* A handshake is slow when a node lacks CPU time. Starting it again would cost both nodes more, and be no faster. */
static void peer_extend_opening(struct peer *peer)
{
    int64_t now_ns = io_now_ns(peer->_io);
    if (!peer_is_securing(peer) || now_ns < peer->_open_until_ns)
        return;
    int64_t step_ns = MAX(peer->dialer.connected_ns, stream_handshake_step_ns(&peer->_stream));
    stream_watch(&peer->_stream);
    if (!stream_is_stalled(&peer->_stream))
        peer->_open_until_ns = MIN(now_ns + STALL_CHECK_NS, step_ns + peer->secure_timeout_ms * NS_PER_MS);
}

static void peer_timer_done(struct io_timer *timer)
{
    struct peer *peer = CONTAINER_OF(timer, struct peer, _timer);
    if (peer->state == PEER_CLOSING && io_now_ns(peer->_io) < peer->_open_until_ns) {
        peer_await_end_of_opening(peer);
        return;
    }
    peer_extend_opening(peer);
    /* If it is closing, there is no time left for another try. */
    peer->_was_agreeing = peer->_is_address_silent = false;
    if (peer->state != PEER_CLOSING && io_now_ns(peer->_io) >= peer_deadline_ns(peer))
        peer_end(peer, dialer_awaits_name(&peer->dialer) ? ERR_DNS_FAILED : ERR_TIMEOUT);
    if (peer->state != PEER_CLOSING)
        peer_check_stall(peer);
    if (peer->state != PEER_CLOSING)
        peer_check_address(peer);
    if (peer->state != PEER_CLOSING)
        peer_watch(peer);
}

/* ---- requests --------------------------------------------------------------------------------------------------- */

/* The buffers change places, so that calls may be added while the ring reads the other one. */
static void peer_send_next(struct peer *peer)
{
    if (peer->_sending || peer->_next.length == 0 || peer->state == PEER_CLOSING)
        return;
    struct wire_writer empty = peer->_out;
    peer->_out = peer->_next;
    peer->_next = empty;
    list_splice(&peer->_silent_out, &peer->_silent_next);
    peer->_piece = (struct io_piece){.data = peer->_out.data, .length = peer->_out.length};
    peer->_send.pieces = &peer->_piece;
    peer->_send.count = 1;
    peer->_sending = true;
    stream_send(&peer->_stream, &peer->_send);
}

static void peer_sent(struct io_send *send)
{
    struct peer *peer = CONTAINER_OF(send, struct peer, _send);
    struct list silent;
    list_init(&silent);
    peer->_sending = false;
    if (send->err != ERR_OK)
        peer_end_after_stream_error(peer, send->err);
    if (peer->state == PEER_CLOSING) {
        peer_finish_closing(peer);
        return;
    }
    peer_clear_buffer(peer, &peer->_out);
    list_splice(&silent, &peer->_silent_out);
    peer_send_next(peer);
    peer_complete_calls(&silent, ERR_OK);
}

/* A buffer that doubles during the encoding copies every record again. Too low an estimate only costs that time. */
static void peer_make_room_for_records(struct wire_writer *out, const struct produce_request *request)
{
    enum { REQUEST_FIELDS_BYTES = 512, ENTRY_FIELDS_BYTES = 32 };
    size_t start = out->length, bytes = REQUEST_FIELDS_BYTES;
    for (int32_t i = 0; i < request->topic_data.count; i++) {
        const struct produce_request_topic_produce_data *topic = &request->topic_data.items[i];
        bytes += ENTRY_FIELDS_BYTES + topic->name.length + topic->ringmain_mirror.length;
        for (int32_t j = 0; j < topic->partition_data.count; j++) {
            const struct produce_request_partition_produce_data *partition = &topic->partition_data.items[j];
            bytes += ENTRY_FIELDS_BYTES + partition->records.data.length + partition->ringmain_batches.length;
        }
    }
    wire_reserve(out, bytes);
    out->length = start;
}

static enum err peer_encode(struct peer *peer, struct wire_writer *out, struct peer_call *call, const void *request)
{
    size_t start = out->length;
    call->_correlation_id = peer->_next_id;
    call->_sent_ns = io_now_ns(peer->_io);
    struct wire_request_header header = {.api_key = call->api_key,
                                         .version = call->version,
                                         .correlation_id = call->_correlation_id,
                                         .client_id = peer->client_id};
    if (call->api_key == API_PRODUCE)
        peer_make_room_for_records(out, request);
    wire_put_i32(out, 0);
    wire_put_request_header(out, &header);
    enum err err = wire_encode(wire_api_find(call->api_key)->request, call->version, request, out);
    if (err == ERR_OK && out->failed)
        err = ERR_NO_MEMORY;
    if (err != ERR_OK) { /* what stands before it still goes out */
        out->length = start;
        out->failed = false;
        if (start == 0)
            peer_clear_buffer(peer, out);
        return err;
    }
    ASSERT(out->splice_count == 0); /* requests are memory only */
    put_i32(out->data + start, (int32_t)(out->length - start - 4));
    peer->_next_id = peer->_next_id == INT32_MAX ? 0 : peer->_next_id + 1;
    return ERR_OK;
}

static bool peer_expects_response(int16_t api_key, const void *request)
{
    return api_key != API_PRODUCE || ((const struct produce_request *)request)->acks != 0;
}

/* In any state that has a socket. */
static enum err peer_put(struct peer *peer, struct peer_call *call, int16_t api_key, int16_t version,
                         const void *request)
{
    call->api_key = api_key;
    call->version = version;
    enum err err = peer_encode(peer, &peer->_next, call, request);
    if (err != ERR_OK)
        return err;
    list_push_back(peer_expects_response(api_key, request) ? &peer->_calls : &peer->_silent_next, &call->_link);
    peer_send_next(peer);
    peer_watch(peer);
    return ERR_OK;
}

/* A broker closes the connection if another request arrives in the middle of a re-authentication. */
static enum err peer_hold(struct peer *peer, struct peer_call *call, int16_t api_key, int16_t version,
                          const void *request)
{
    call->api_key = api_key;
    call->version = version;
    enum err err = peer->_login == NULL ? peer_login_start(peer) : ERR_OK;
    if (err == ERR_OK)
        err = peer_encode(peer, &peer->_held, call, request);
    if (err != ERR_OK)
        return err;
    list_push_back(peer_expects_response(api_key, request) ? &peer->_held_calls : &peer->_held_silent, &call->_link);
    peer_watch(peer);
    return ERR_OK;
}

static void peer_release_held(struct peer *peer)
{
    if (peer->_held.length > 0)
        wire_put(&peer->_next, peer->_held.data, peer->_held.length);
    wire_writer_fini(&peer->_held);
    wire_writer_init(&peer->_held, io_mem(peer->_io));
    list_splice(&peer->_calls, &peer->_held_calls);
    list_splice(&peer->_silent_next, &peer->_held_silent);
    if (peer->_next.failed)
        peer_end(peer, ERR_NO_MEMORY);
    peer_send_next(peer);
}

enum err peer_send(struct peer *peer, struct peer_call *call, int16_t api_key, int16_t version, const void *request)
{
    ASSERT(call->done != NULL && call->arena != NULL);
    if (peer->state != PEER_UP)
        return ERR_CLOSED;
    if (peer->_reauthenticate_ns != 0 && io_now_ns(peer->_io) >= peer->_reauthenticate_ns)
        return peer_hold(peer, call, api_key, version, request);
    return peer_put(peer, call, api_key, version, request);
}

/* ---- responses -------------------------------------------------------------------------------------------------- */

static void peer_deliver_response(struct peer *peer)
{
    struct peer_call *call = CONTAINER_OF(peer->_calls.next, struct peer_call, _link);
    struct slice frame = slice_of(peer->_frame, peer->_frame_length);
    bool is_tagged =
        call->api_key != API_VERSIONS && call->version >= wire_api_find(call->api_key)->response->flexible_from;
    size_t header = is_tagged ? 5 : 4;
    peer->_frame = NULL;
    if (frame.length < header || (is_tagged && frame.data[4] != 0)) {
        peer_end(peer, ERR_CORRUPT);
        return;
    }
    list_remove(&call->_link);
    call->err = ERR_OK;
    call->body = slice_of(frame.data + header, frame.length - header);
    peer_watch(peer); /* the next one is waited for now */
    call->done(call);
}

/* Length and correlation id are there. Gives how many bytes behind the length were taken; 0: the connection ends. */
static size_t peer_begin_response(struct peer *peer, struct slice head)
{
    size_t length = get_u32(head.data);
    const struct peer_call *call = CONTAINER_OF(peer->_calls.next, struct peer_call, _link);
    if (list_empty(&peer->_calls) || get_i32(head.data + 4) != call->_correlation_id) {
        peer_end(peer, ERR_CORRUPT);
        return 0;
    }
    peer->_frame = arena_reserve(call->arena, length);
    if (peer->_frame == NULL) {
        peer_end(peer, ERR_NO_MEMORY);
        return 0;
    }
    peer->_frame_length = length;
    peer->_frame_got = MIN(length, head.length - 4);
    memcpy(peer->_frame, head.data + 4, peer->_frame_got);
    return peer->_frame_got;
}

/* The first bytes of another protocol are read as a length. */
static const char *peer_explain_length(const struct peer *peer, struct slice head)
{
    if (peer->state == PEER_UP)
        return "the length of a response is invalid or too large";
    if (memcmp(head.data, "HTTP", 4) == 0)
        return "this port serves HTTP; use the port of a Kafka listener, usually 9092";
    bool is_tls_alert = head.data[0] == 21 && head.data[1] == 3;
    return is_tls_alert ? "the listener uses TLS, so security.protocol must be SSL or SASL_SSL"
                        : "this port does not serve the Kafka protocol";
}

/* False: the received bytes allow no progress. */
static bool peer_check_length(struct peer *peer, struct slice head)
{
    if (head.length < 4)
        return false;
    uint32_t length = get_u32(head.data);
    if (length < 4 || length > peer->response_max_bytes)
        peer_fail_because(peer, length < 4 || length > INT32_MAX ? ERR_CORRUPT : ERR_LIMIT, "%s",
                          peer_explain_length(peer, head));
    return peer->state != PEER_CLOSING && head.length >= 8;
}

static void peer_parse_responses(struct peer *peer)
{
    size_t at = 0;
    while (peer->state != PEER_CLOSING) {
        if (peer->_frame != NULL) {
            if (peer->_frame_got < peer->_frame_length)
                break;
            peer_deliver_response(peer);
            continue;
        }
        struct slice head = slice_of(peer->_head + at, peer->_head_length - at);
        if (!peer_check_length(peer, head))
            break;
        at += 4 + peer_begin_response(peer, head);
    }
    if (at > 0)
        memmove(peer->_head, peer->_head + at, peer->_head_length - at);
    peer->_head_length -= at;
}

/* A large response is received in place. The head buffer takes its beginning, or several small responses. */
static void peer_receive(struct peer *peer)
{
    uint8_t *to = peer->_head + peer->_head_length;
    size_t capacity = sizeof peer->_head - peer->_head_length;
    if (peer->_frame != NULL) {
        to = peer->_frame + peer->_frame_got;
        capacity = peer->_frame_length - peer->_frame_got;
    }
    ASSERT(capacity > 0);
    peer->_receiving = true;
    stream_receive_into(&peer->_stream, &peer->_receive, to, capacity);
}

static void peer_received(struct io_op *op)
{
    struct peer *peer = CONTAINER_OF(op, struct peer, _receive);
    peer->_receiving = false;
    if (op->err != ERR_OK || op->result == 0) {
        peer_end_after_stream_error(peer, op->err == ERR_OK ? ERR_CLOSED : op->err);
    } else if (peer->state != PEER_CLOSING) {
        *(peer->_frame != NULL ? &peer->_frame_got : &peer->_head_length) += (size_t)op->result;
        peer->_heard_ns = io_now_ns(peer->_io);
        peer_parse_responses(peer);
    }
    if (peer->state == PEER_CLOSING)
        peer_finish_closing(peer);
    else
        peer_receive(peer);
}

enum err peer_decode(const struct peer_call *call, void *response)
{
    if (call->api_key == API_FETCH && fetch_codec_decode_response(call->version, call->body, call->arena, response))
        return ERR_OK;
    size_t consumed = 0;
    const struct wire_schema *schema = wire_api_find(call->api_key)->response;
    enum err err = wire_decode(schema, call->version, call->body, call->arena, response, &consumed);
    MAYBE(consumed < call->body.length); /* Kafka's clients read over what follows, too */
    return err;
}

/* ---- versions --------------------------------------------------------------------------------------------------- */

static void peer_send_api_versions(struct peer *peer)
{
    struct api_versions_request request;
    WIRE_DEFAULTS(api_versions_request_schema, &request);
    request.client_software_name = SLICE_LITERAL("ringmain");
    request.client_software_version = SLICE_LITERAL(RINGMAIN_VERSION);
    if (peer->_hello_version >= HELLO_VERIFYING_VERSION) {
        request.cluster_id = slice_from_string(peer->cluster_id);
        request.node_id = peer->node_id;
    }
    arena_reset(&peer->_arena);
    enum err err = peer_put(peer, &peer->_hello, API_VERSIONS, peer->_hello_version, &request);
    if (err != ERR_OK)
        peer_end(peer, err);
}

static void peer_keep_versions(struct peer *peer, const struct api_versions_response *response)
{
    memset(peer->_highest, 0xff, sizeof peer->_highest);
    for (int32_t i = 0; i < response->api_keys.count; i++) {
        const struct api_versions_response_api_version *range = &response->api_keys.items[i];
        if (range->api_key >= 0 && range->api_key < PEER_APIS) {
            peer->_lowest[range->api_key] = range->min_version;
            peer->_highest[range->api_key] = range->max_version;
        }
    }
}

/* For a response of version 5. Releases up to 0.3 do not send the tag, but they lack the APIs that Apache Kafka
 * added together with that version, one for brokers and one for controllers. */
static bool peer_is_ringmain(const struct peer *peer, const struct api_versions_response *response)
{
    return response->ringmain_node || (peer->_highest[API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE] < 0 &&
                                       peer->_highest[API_UNREGISTER_CONTROLLER] < 0);
}

static void peer_agreed(struct peer_call *hello)
{
    struct peer *peer = CONTAINER_OF(hello, struct peer, _hello);
    struct api_versions_response response;
    if (hello->err != ERR_OK)
        return; /* down() reports the failure */
    int16_t error = hello->body.length >= 2 ? get_i16(hello->body.data) : KAFKA_ERROR_NONE;
    bool is_refused = error == KAFKA_ERROR_UNSUPPORTED_VERSION;
    bool has_named_node = peer->_hello_version >= HELLO_VERIFYING_VERSION;
    if (has_named_node && error == KAFKA_ERROR_REBOOTSTRAP_REQUIRED) {
        peer_end(peer, ERR_WRONG_NODE);
        return;
    }
    if (is_refused && peer->_hello_version > 0) {
        peer->_hello_version = peer->_hello_version > HELLO_VERSION ? HELLO_VERSION : 0;
        peer_send_api_versions(peer);
        return;
    }
    enum err err = is_refused ? ERR_UNSUPPORTED : peer_decode(hello, &response);
    if (err != ERR_OK) {
        peer_end(peer, err);
        return;
    }
    peer_keep_versions(peer, &response);
    /* Apache Kafka 4.4's controllers accept any node id (ControllerApis), so only Ringmain's response is a proof. */
    peer->is_verified = has_named_node && peer_is_ringmain(peer, &response);
    peer->serves_idle_fetches = response.ringmain_idle_fetches;
    arena_fini(&peer->_arena);
    if (!peer_protocol_uses_sasl(peer->endpoint.security) || peer->skips_login)
        peer_logged_in(peer, 0);
    else if ((err = peer_login_start(peer)) != ERR_OK)
        peer_end(peer, err);
}

void peer_logged_in(struct peer *peer, int64_t reauthenticate_ns)
{
    peer->_reauthenticate_ns = reauthenticate_ns;
    if (peer->state == PEER_UP) {
        peer_release_held(peer);
        return;
    }
    peer->state = PEER_UP;
    peer->_silent_address_count = 0;
    peer->up(peer);
}

static int peer_common_version(const struct peer *peer, int16_t api_key)
{
    const struct wire_api *api = wire_api_find(api_key);
    ASSERT(api != NULL && api_key < PEER_APIS);
    int theirs = peer->_highest[api_key], highest = MIN(theirs, api->highest);
    return highest >= api->lowest && highest >= peer->_lowest[api_key] ? highest : -1;
}

int peer_version(const struct peer *peer, int16_t api_key)
{
    return peer->state == PEER_UP ? peer_common_version(peer, api_key) : -1;
}

enum err peer_send_login(struct peer *peer, struct peer_call *call, int16_t api_key, const void *request)
{
    if (peer_common_version(peer, API_SASL_AUTHENTICATE) < 0) /* Kafka before 1.0 */
        return ERR_UNSUPPORTED;
    int version = peer_common_version(peer, api_key);
    return version < 0 ? ERR_UNSUPPORTED : peer_put(peer, call, api_key, (int16_t)version, request);
}

/* ---- opening ---------------------------------------------------------------------------------------------------- */

/* NULL: the peer has what the protocol of its endpoint needs. */
static const char *peer_missing_credentials(const struct peer *peer)
{
    const struct peer_security *security = peer->security;
    bool needs_login = peer_protocol_uses_sasl(peer->endpoint.security) && !peer->skips_login;
    if ((!stream_uses_tls(peer->endpoint.security) || peer->endpoint.tls != NULL) &&
        (!needs_login || (security != NULL && security->login != NULL)))
        return NULL;
    return security != NULL && security->problem != NULL
               ? security->problem
               : "its listener uses TLS or SASL, but listener.security.protocol.map of this node does not say so";
}

static void peer_connect(struct peer *peer)
{
    const char *missing = peer_missing_credentials(peer);
    peer->state = PEER_CONNECTING;
    peer->_failure[0] = '\0';
    dialer_start(&peer->dialer, &peer->endpoint, &peer->_stream);
    peer_watch(peer);
    if (missing != NULL)
        peer_fail_because(peer, ERR_UNSUPPORTED, "%s", missing);
}

static void peer_connected(struct dialer *dialer, enum err err)
{
    struct peer *peer = CONTAINER_OF(dialer, struct peer, dialer);
    if (err == ERR_TLS)
        peer_fail_because(peer, err, "the TLS handshake failed: %s", dialer->tls_failure);
    else if (err != ERR_OK)
        peer_end(peer, err);
    if (peer->state == PEER_CLOSING) {
        peer_finish_closing(peer);
        return;
    }
    if (peer->drops_unsent)
        stream_discard_on_close(&peer->_stream);
    if (peer->detects_stalls)
        stream_watch(&peer->_stream);
    peer->state = PEER_AGREEING;
    peer_receive(peer);
    peer_send_api_versions(peer);
}

/* Only the ApiVersions request was in flight. */
static void peer_try_again(struct peer *peer)
{
    list_init(&peer->_calls);
    peer->_was_agreeing = peer->_is_address_silent = false;
    peer_connect(peer);
}

enum err peer_open(struct peer *peer)
{
    ASSERT(peer->state == PEER_OFF && peer->up != NULL && peer->down != NULL);
    int64_t until_ns = io_now_ns(peer->_io) + peer->connect_timeout_ms * NS_PER_MS;
    enum err err = io_timer_start(peer->_io, &peer->_timer, until_ns);
    if (err != ERR_OK)
        return err;
    peer->_open_until_ns = until_ns;
    peer->_hello_version = peer_expects_node(peer) ? HELLO_VERIFYING_VERSION : HELLO_VERSION;
    peer->_was_agreeing = false;
    peer->_wrong_node_count = 0;
    if (peer->security != NULL && peer->security->protocol != STREAM_PLAINTEXT) {
        peer->endpoint.security = peer->security->protocol;
        peer->endpoint.tls = peer->security->tls;
    }
    if (peer->address.port != 0) {
        io_address_format(&peer->address, peer->endpoint.host);
        peer->endpoint.port = peer->address.port;
    }
    peer_connect(peer);
    return ERR_OK;
}

void peer_init(struct peer *peer, struct io *io)
{
    *peer =
        (struct peer){._io = io, .node_id = -1, .response_max_bytes = PEER_RESPONSE_MAX, .connect_timeout_ms = 30000};
    dialer_init(&peer->dialer, io, peer_connected);
    peer->_receive.done = peer_received;
    peer->_send.done = peer_sent;
    peer->_timer.fire = peer_timer_done;
    peer->_hello.done = peer_agreed;
    peer->_hello.arena = &peer->_arena;
    arena_init(&peer->_arena, io_mem(io), HELLO_BYTES);
    wire_writer_init(&peer->_out, io_mem(io));
    wire_writer_init(&peer->_next, io_mem(io));
    wire_writer_init(&peer->_held, io_mem(io));
    list_init(&peer->_held_calls);
    list_init(&peer->_held_silent);
    list_init(&peer->_calls);
    list_init(&peer->_silent_out);
    list_init(&peer->_silent_next);
}

void peer_fini(struct peer *peer)
{
    if (peer->state != PEER_OFF) {
        peer->state = PEER_CLOSING;
        io_timer_stop(peer->_io, &peer->_timer);
        dialer_fini(&peer->dialer);
        peer_complete_all(peer, ERR_CLOSED);
        if (!peer_login_is_working(peer)) /* a job's thread may still use it */
            peer_login_free(peer);
    }
    arena_fini(&peer->_arena);
    wire_writer_fini(&peer->_out);
    wire_writer_fini(&peer->_next);
    wire_writer_fini(&peer->_held);
    peer->state = PEER_OFF;
}
