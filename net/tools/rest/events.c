/* GET .../events: the records of a topic or partition as server-sent events (WHATWG HTML, section 9.2).
 *
 * An event's id lists the next offset of every partition, as "0:17,1:4". A client that sends it back as Last-Event-ID
 * continues there, on any gateway. The next records are read only when the previous ones have been sent.
 *
 *   Metadata -> ListOffsets for the partitions without an offset -> an event with only an id -> records
 */
#include "core/wire/error.h"
#include "net/tools/rest/read.h"
#include "net/tools/rest/schemas.h"

enum {
    REST_EVENTS_PARTITIONS_MAX = 512, /* the id must fit into a request's head */
    REST_EVENTS_CHUNK_BYTES = 128 * 1024,
    REST_EVENTS_TICK_MS = 10000, /* a comment keeps proxies from closing the stream; new partitions are looked for */
};

struct rest_events {
    struct rest_request *request;
    struct rest_start start;
    int32_t first, count; /* the partitions */
    int64_t offsets[REST_EVENTS_PARTITIONS_MAX];
    struct reader_range *ranges[REST_EVENTS_PARTITIONS_MAX];
    struct offsets_query query;
    struct rest_reader *reader;
    struct io_timer tick;
};

/* ---- the stream ---- */

static void rest_events_end(struct rest_events *events)
{
    io_timer_stop(events->request->gateway->io, &events->tick);
    rest_user_return_reader(events->request->user, events->reader);
    rest_end(events->request);
}

static void rest_events_fail(struct rest_events *events, enum rest_error error, const char *message)
{
    struct json_writer *json = rest_json(events->request);
    json_write_bytes(json, SLICE_LITERAL("event: error\ndata: "));
    rest_write_error(events->request, json, error, message);
    json_write_close(json, '}');
    json_write_bytes(json, SLICE_LITERAL("\n\n"));
    if (!json->buffer.failed)
        http1_write(events->request->exchange, json_writer_text(json));
    rest_events_end(events);
}

static void rest_events_write_id(const struct rest_events *events, struct json_writer *json)
{
    const char *separator = "id: ";
    for (int32_t i = 0; i < events->count; i++) {
        char text[2 * JSON_NUMBER_SIZE + 8], *at = stpcpy(text, separator);
        if (events->ranges[i]->next_offset < 0)
            continue; /* a new partition, which a resumed stream reads from its beginning */
        at += json_format_int(at, events->first + i);
        *at++ = ':';
        at += json_format_int(at, events->ranges[i]->next_offset);
        json_write_bytes(json, slice_of(text, (size_t)(at - text)));
        separator = ",";
    }
    json_write_bytes(json, SLICE_LITERAL("\n"));
}

static void rest_events_pump(struct rest_events *events)
{
    struct http1_exchange *exchange = events->request->exchange;
    struct reader *reader = &events->reader->reader;
    struct reader_record record;
    enum reader_result result = READER_WAIT;
    enum registry_result written = REGISTRY_DONE;
    char why[WHY_SIZE];
    if (http1_unsent_bytes(exchange) > 0)
        return;
    struct json_writer *json = rest_json(events->request);
    while (json->buffer.length < REST_EVENTS_CHUNK_BYTES && (result = reader_next(reader, &record)) == READER_RECORD &&
           !json->buffer.failed) {
        size_t length = json->buffer.length;
        rest_events_write_id(events, json);
        json_write_bytes(json, SLICE_LITERAL("data: "));
        written = rest_write_any_record(events->request, json, events->start.format, &record, why);
        if (written != REGISTRY_DONE) {
            json->buffer.length = length;
            reader_unread(reader);
            break;
        }
        json_write_bytes(json, SLICE_LITERAL("\n\n"));
    }
    if (!json->buffer.failed)
        http1_write(exchange, json_writer_text(json));
    if (json->buffer.failed)
        rest_events_fail(events, REST_OVERLOADED, REST_MEMORY_LIMIT);
    else if (written != REGISTRY_DONE && written != REGISTRY_WAITING)
        rest_events_fail(events, rest_error_of_registry(written), why);
    else if (result == READER_FAILED)
        rest_events_fail(events, rest_error_of_reader(&reader->failure), reader->failure.why);
}

static void rest_events_ready(struct reader *reader)
{
    rest_events_pump(rest_request_of_reader(reader)->state);
}

static void rest_events_registry_ready(struct registry_waiter *waiter)
{
    rest_events_pump(CONTAINER_OF(waiter, struct rest_request, waiter)->state);
}

static void rest_events_drained(struct http1_exchange *exchange)
{
    rest_events_pump(((struct rest_request *)exchange->context)->state);
}

static void rest_events_interrupted(struct http1_exchange *exchange)
{
    struct rest_request *request = exchange->context;
    if (request->denial != NULL)
        rest_events_fail(request->state, request->denial->error, request->denial->message);
    else
        rest_events_end(request->state);
}

/* False: the stream has ended. */
static bool rest_events_add_range(struct rest_events *events, int32_t index, int64_t offset)
{
    events->ranges[index] =
        reader_add(&events->reader->reader, events->request->topic, events->first + index, offset, READER_NO_END);
    if (events->ranges[index] != NULL)
        return true;
    rest_events_fail(events, REST_OVERLOADED, REST_MEMORY_LIMIT);
    return false;
}

static void rest_events_metadata_done(struct network_call *call)
{
    struct rest_events *events = CONTAINER_OF(call, struct rest_request, call)->state;
    const struct metadata_response *response = call->response;
    int32_t count = response != NULL && response->topics.count == 1 ? response->topics.items[0].partitions.count : 0;
    if (count > REST_EVENTS_PARTITIONS_MAX) {
        rest_events_fail(events, REST_BAD_PAYLOAD, "The topic now has too many partitions for one stream.");
        return;
    }
    for (; events->count < count; events->count++)
        if (!rest_events_add_range(events, events->count, OFFSETS_EARLIEST))
            return;
    rest_events_pump(events);
}

static void rest_events_tick(struct io_timer *timer)
{
    struct rest_events *events = CONTAINER_OF(timer, struct rest_events, tick);
    struct rest_request *request = events->request;
    if (io_timer_start(request->gateway->io, timer, rest_after_ms(request->gateway, REST_EVENTS_TICK_MS)) != ERR_OK)
        UNREACHABLE(); /* it has just left its place in the heap */
    if (http1_unsent_bytes(request->exchange) == 0)
        http1_write(request->exchange, SLICE_LITERAL(":\n\n"));
    if (request->partition >= 0 || network_is_in_flight(&request->call))
        return;
    request->call.done = rest_events_metadata_done;
    enum err err = network_send_metadata(&request->user->network, &request->call, &request->topic, 1, false);
    MAYBE(err != ERR_OK); /* the next tick asks again */
}

/* The first id lets a client resume at the right place even if it has received no record. */
static void rest_events_begin(struct rest_events *events)
{
    struct rest_request *request = events->request;
    if (request->exchange->is_lost) {
        rest_end(request);
        return;
    }
    struct rest_reader *reader = rest_open_reader(request, &events->start, rest_events_ready);
    if (reader == NULL)
        return;
    reader->reader.options.rewinds_on_truncation = true; /* after a failure the client would resume too far on */
    events->reader = reader;
    request->waiter.ready = rest_events_registry_ready;
    events->tick.fire = rest_events_tick;
    request->exchange->extra_headers = "X-Accel-Buffering: no\r\n";
    http1_begin_stream(request->exchange, "text/event-stream");
    for (int32_t i = 0; i < events->count; i++)
        if (!rest_events_add_range(events, i, events->offsets[i]))
            return;
    struct json_writer *json = rest_json(request);
    rest_events_write_id(events, json);
    json_write_bytes(json, SLICE_LITERAL("\n"));
    if (json->buffer.failed || io_timer_start(request->gateway->io, &events->tick,
                                              rest_after_ms(request->gateway, REST_EVENTS_TICK_MS)) != ERR_OK) {
        rest_events_fail(events, REST_OVERLOADED, REST_MEMORY_LIMIT);
        return;
    }
    request->exchange->on_drain = rest_events_drained;
    http1_on_interrupt(request->exchange, rest_events_interrupted);
    http1_write(request->exchange, json_writer_text(json));
}

/* ---- where it starts ---- */

static void rest_events_lookup_done(struct offsets_query *query)
{
    struct rest_events *events = CONTAINER_OF(query, struct rest_events, query);
    if (!rest_finish_time_lookup(events->request, query))
        return;
    for (size_t i = 0; i < query->count; i++)
        events->offsets[query->items[i].partition - events->first] = query->items[i].offset;
    rest_events_begin(events);
}

static bool rest_events_parse_id(struct rest_events *events, struct slice id)
{
    while (!slice_is_null(id)) {
        struct slice pair = http1_split(&id, ',');
        int64_t partition, offset;
        if (!http1_parse_number(http1_split(&pair, ':'), &partition) || !http1_parse_number(pair, &offset) ||
            offset == INT64_MAX || partition < events->first || partition - events->first >= events->count)
            return false;
        events->offsets[partition - events->first] = offset;
    }
    return true;
}

static void rest_events_look_up(struct rest_events *events, int64_t timestamp)
{
    struct rest_request *request = events->request;
    struct offsets_item *items = ARENA_ARRAY(request->arena, struct offsets_item, (size_t)events->count);
    size_t count = 0;
    for (int32_t i = 0; items != NULL && i < events->count; i++)
        if (events->offsets[i] < 0)
            items[count++] =
                (struct offsets_item){.topic = request->topic, .partition = events->first + i, .timestamp = timestamp};
    events->query = (struct offsets_query){.done = rest_events_lookup_done,
                                           .items = items,
                                           .count = count,
                                           .reads_committed = events->start.reads_committed,
                                           .retry_ms = REST_LOOKUP_MS,
                                           .silence_ms = request->user->network.timeout_ms};
    if (items != NULL && count == 0)
        rest_events_begin(events);
    else if (items == NULL || offsets_start(&events->query, &request->user->network) != ERR_OK)
        rest_fail_memory(request);
}

static void rest_events_described(struct rest_request *request)
{
    struct rest_events *events = request->state;
    const struct rest_start *start = &events->start;
    struct slice id = request->exchange->head.last_event_id;
    struct slice parameter = http1_parameter(request->exchange->head.query, "last_event_id");
    if (id.length == 0 && parameter.length > 0) {
        id = http1_unescape(parameter, request->arena);
        id = slice_is_null(id) ? parameter : id; /* which is refused below */
    }
    events->first = MAX(request->partition, 0);
    events->count = request->partition < 0 ? rest_described_topic(request)->partitions.count : 1;
    if (events->count > REST_EVENTS_PARTITIONS_MAX) {
        rest_fail(request, REST_BAD_PAYLOAD, "A topic with more than %d partitions needs a stream for each partition.",
                  REST_EVENTS_PARTITIONS_MAX);
        return;
    }
    for (int32_t i = 0; i < events->count; i++)
        events->offsets[i] = id.length > 0 ? OFFSETS_EARLIEST : start->offset;
    if (id.length > 0 && !rest_events_parse_id(events, id))
        rest_fail(request, REST_MALFORMED, "Last-Event-ID is not the id of an event of this stream.");
    else if (id.length > 0)
        rest_events_look_up(events, OFFSETS_EARLIEST);
    else
        rest_events_look_up(events, start->timestamp_ms >= 0 ? start->timestamp_ms : start->offset);
}

void rest_stream_events(struct rest_request *request)
{
    struct rest_events *events = ARENA_NEW(request->arena, struct rest_events);
    if (events == NULL) {
        rest_fail_memory(request);
        return;
    }
    events->request = request;
    events->start.offset = OFFSETS_LATEST;
    request->state = events;
    if (rest_read_start(request, &events->start))
        rest_describe_topic(request, rest_events_described);
}
