/* Cuts each connection's bytes into frames, and pairs the responses with their requests. */
#include "tests/sim/responses/responses.h"

#include "core/wire/api.h"
#include "io/base/buffer.h"
#include "io/base/duration.h"
#include "io/real/mem_real.h"
#include "io/sim/sim_tap.h"
#include "tests/sim/responses/exchange.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { SIZE_BYTES = 4, MEMORY_BYTES = 1 << 30 };

struct frames {
    struct buffer bytes;
    size_t taken_bytes;
};

struct tapped_connection {
    struct frames requests, responses;
    struct fetch_places places;
    bool is_follower;
};

struct responses {
    struct sim_tap tap;
    const struct host *hosts;
    int host_count;
    struct mem *mem;
    struct arena arena;
    struct tapped_connection *connections;
    int connection_count;
};

void exchange_fail(const struct exchange *exchange, const char *rule, const char *condition)
{
    fflush(stdout);
    fprintf(stderr, "at %" PRId64 " ms: K48: a response of node %d in version %d breaks %s: %s\n",
            sim_now_ns(exchange->host->sim) / NS_PER_MS, exchange->host->config->node_id, exchange->version, rule,
            condition);
    exit(1);
}

/* ---- frames ------------------------------------------------------------------------------------------------------ */

static void frames_add(struct frames *frames, struct slice bytes)
{
    struct buffer *buffer = &frames->bytes;
    if (frames->taken_bytes > buffer->length / 2) {
        buffer->length -= frames->taken_bytes;
        memmove(buffer->data, buffer->data + frames->taken_bytes, buffer->length);
        frames->taken_bytes = 0;
    }
    uint8_t *end = buffer_extend(buffer, bytes.length);
    ASSERT(end != NULL);
    memcpy(end, bytes.data, bytes.length);
}

/* The frame is valid until the next frames_add. False: none is complete. */
static bool frames_take(struct frames *frames, struct slice *frame)
{
    size_t left_bytes = frames->bytes.length - frames->taken_bytes;
    if (left_bytes < SIZE_BYTES)
        return false;
    const uint8_t *start = frames->bytes.data + frames->taken_bytes;
    if (left_bytes - SIZE_BYTES < get_u32(start))
        return false;
    *frame = slice_of(start + SIZE_BYTES, get_u32(start));
    frames->taken_bytes += SIZE_BYTES + frame->length;
    return true;
}

/* ---- exchanges --------------------------------------------------------------------------------------------------- */

/* Returns its body. Requests with acks=0 have no response, and are skipped. */
static struct slice responses_take_request(const struct exchange *exchange, struct tapped_connection *connection,
                                           int32_t correlation_id, struct wire_request_header *header)
{
    for (struct slice frame; frames_take(&connection->requests, &frame);) {
        size_t header_bytes;
        if (wire_decode_header(frame, header, &header_bytes) == ERR_OK && header->correlation_id == correlation_id)
            return slice_of(frame.data + header_bytes, frame.length - header_bytes);
    }
    exchange_fail(exchange, "the protocol", "a request has its correlation id");
}

static const void *responses_decode(struct responses *responses, const struct exchange *exchange,
                                    const struct wire_schema *schema, struct slice body)
{
    size_t consumed;
    void *message = arena_reserve(&responses->arena, schema->root->size);
    ASSERT(message != NULL);
    enum err err = wire_decode(schema, exchange->version, body, &responses->arena, message, &consumed);
    RULE(exchange, "the protocol", err == ERR_OK && consumed == body.length);
    return message;
}

static void responses_check(struct responses *responses, const struct host *host, struct tapped_connection *connection,
                            struct slice frame)
{
    static void (*const checks[])(const struct exchange *) = {[API_PRODUCE] = produce_rules_check,
                                                              [API_FETCH] = fetch_rules_check,
                                                              [API_LIST_OFFSETS] = list_offsets_rules_check,
                                                              [API_METADATA] = metadata_rules_check};
    struct exchange exchange = {.host = host, .places = &connection->places};
    struct wire_request_header header;
    struct slice body = responses_take_request(&exchange, connection, get_i32(frame.data), &header);
    if ((size_t)header.api_key >= COUNT_OF(checks))
        return;
    const struct wire_api *api = wire_api_find(header.api_key);
    size_t header_bytes = sizeof header.correlation_id + (header.version >= api->response->flexible_from);
    arena_reset(&responses->arena);
    exchange.version = header.version;
    exchange.request = responses_decode(responses, &exchange, api->request, body);
    exchange.response = responses_decode(responses, &exchange, api->response,
                                         slice_of(frame.data + header_bytes, frame.length - header_bytes));
    const struct fetch_request *fetch = header.api_key == API_FETCH ? exchange.request : NULL;
    connection->is_follower = fetch != NULL && MAX(fetch->replica_id, fetch->replica_state.replica_id) >= 0;
    if (!connection->is_follower)
        checks[header.api_key](&exchange);
}

/* ---- the tap ----------------------------------------------------------------------------------------------------- */

static struct tapped_connection *responses_connection(struct responses *responses, int number)
{
    if (number < responses->connection_count)
        return &responses->connections[number];
    int count = 2 * number + 1;
    struct tapped_connection *grown = realloc(responses->connections, (size_t)count * sizeof *grown);
    ASSERT(grown != NULL);
    for (int i = responses->connection_count; i < count; i++) {
        grown[i] = (struct tapped_connection){0};
        buffer_init(&grown[i].requests.bytes, responses->mem, MEMORY_BYTES);
        buffer_init(&grown[i].responses.bytes, responses->mem, MEMORY_BYTES);
    }
    responses->connections = grown;
    responses->connection_count = count;
    return &grown[number];
}

static const struct host *responses_host_of(const struct responses *responses, const struct sim_node *node)
{
    for (int i = 0; i < responses->host_count; i++)
        if (responses->hosts[i].node == node)
            return &responses->hosts[i];
    UNREACHABLE();
}

static void responses_sent(struct sim_tap *tap, const struct sim_tapped *tapped)
{
    struct responses *responses = CONTAINER_OF(tap, struct responses, tap);
    if (tapped->port != HOST_PORT)
        return;
    struct tapped_connection *connection = responses_connection(responses, tapped->connection);
    if (connection->is_follower)
        return;
    frames_add(tapped->is_from_client ? &connection->requests : &connection->responses, tapped->bytes);
    for (struct slice frame; !connection->is_follower && frames_take(&connection->responses, &frame);)
        responses_check(responses, responses_host_of(responses, tapped->sender), connection, frame);
}

static void responses_closed(struct sim_tap *tap)
{
    struct responses *responses = CONTAINER_OF(tap, struct responses, tap);
    for (int i = 0; i < responses->connection_count; i++) {
        buffer_fini(&responses->connections[i].requests.bytes);
        buffer_fini(&responses->connections[i].responses.bytes);
        free(responses->connections[i].places.items);
    }
    arena_fini(&responses->arena);
    mem_real_close(responses->mem);
    free(responses->connections);
    free(responses);
}

void responses_watch(struct sim *sim, const struct host *hosts, int host_count)
{
    struct responses *responses = malloc(sizeof *responses);
    ASSERT(responses != NULL);
    *responses = (struct responses){.tap = {.sent = responses_sent, .closed = responses_closed},
                                    .hosts = hosts,
                                    .host_count = host_count,
                                    .mem = mem_real_open(MEMORY_BYTES)};
    ASSERT(responses->mem != NULL);
    arena_init(&responses->arena, responses->mem, MEMORY_BYTES);
    sim_set_tap(sim, &responses->tap);
}
