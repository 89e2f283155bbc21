#include "net/client/registry.h"

#include "core/wire/text.h"
#include "io/base/duration.h"
#include "io/base/hash.h"
#include "io/base/prefix.h"
#include "io/real/http/http_direct.h"
#include "net/client/client.h"
#include "net/client/schema_load.h"

#include <stdarg.h>
#include <stdio.h>

enum { REGISTRY_ENTRIES_MIN = 4, REGISTRY_KEPT_JSON_BYTES = 64 << 10, REGISTRY_YIELD_STEPS = 2000000 };
/* For a client that does not block. It asks again for what it knows, because its user may have lost the right. */
enum { REGISTRY_KEEP_ID_MS = 30000, REGISTRY_KEEP_MS = 1000, REGISTRY_RETRY_MS = 5000 };

struct registry_pending {
    struct registry_exchange exchange;
    struct registry_client *registry;
    struct registry_cached *entry;
};

struct registry_cached {
    struct list link;
    struct registry_selector selector;
    uint64_t hash;
    struct schema_load load;
    struct registry_pending *pending; /* while it is requested */
    int64_t expires_ns;
    size_t counted_bytes;
};

struct registry_client {
    struct mem *mem;
    struct io *io; /* NULL with options.get */
    struct registry_options options;
    struct registry_link link;
    uint64_t seed;
    struct map by_selector;
    struct list entries; /* the least recently used one first */
    size_t entry_bytes;
    struct list waiters;
    struct io_timer yield;
    size_t steps; /* since the last yield */
    struct registry_exchange call;
    bool is_calling;
    struct json_writer json;
    struct arena scratch;
    char why[WHY_SIZE];
};

static void registry_cache_drop(struct registry_client *registry, struct registry_cached *entry);

static PRINTF_LIKE(2, 3) const char *registry_say(struct registry_client *registry, const char *format, ...)
{
    char text[sizeof registry->why];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return text_quotable(slice_of(text, strlen(text) - string_ends_with(text, ".")), registry->why,
                         sizeof registry->why);
}

struct registry_client *registry_client_open(struct mem *mem, const struct registry_options *options, const char **why)
{
    char detail[WHY_SIZE];
    const char *url = options->url;
    *why = "the URL of the schema registry must start with http:// or https://";
    if (url != NULL && !string_starts_with(url, "http://") && !string_starts_with(url, "https://"))
        return NULL;
    *why = "a schema registry needs libcurl, which is not installed (Debian: libcurl4, RHEL: libcurl)";
    if (url != NULL && !http_direct_load(detail))
        return NULL;
    *why = "out of memory";
    struct network *network = options->client != NULL ? client_network(options->client) : options->network;
    struct registry_client *registry =
        network == NULL && options->get == NULL ? NULL : MEM_NEW(mem, struct registry_client);
    if (registry == NULL)
        return NULL;
    *registry = (struct registry_client){
        .mem = mem,
        .options = *options,
        .link = {.url = url, .trusted_pem = options->trusted_pem, .context = options->schema_context}};
    if (network != NULL) {
        registry->io = network->io;
        registry->seed = io_random(network->io);
        registry->link.retry_ms = options->client != NULL ? network->timeout_ms : REGISTRY_RETRY_MS;
        network_channel_init(&registry->link.channel, network);
    }
    map_init(&registry->by_selector, mem);
    list_init(&registry->entries);
    list_init(&registry->waiters);
    json_writer_init(&registry->json, mem, REGISTRY_JSON_BYTES);
    arena_init(&registry->scratch, mem, (size_t)4 * REGISTRY_JSON_BYTES);
    return registry;
}

void registry_client_close(struct registry_client *registry)
{
    if (registry == NULL)
        return;
    ASSERT(list_empty(&registry->waiters));
    LIST_EACH (it, &registry->entries)
        registry_cache_drop(registry, CONTAINER_OF(it, struct registry_cached, link));
    if (registry->io != NULL) {
        io_timer_stop(registry->io, &registry->yield);
        registry_exchange_release(&registry->call);
        network_channel_close(&registry->link.channel);
    }
    json_writer_fini(&registry->json);
    arena_fini(&registry->scratch);
    map_fini(&registry->by_selector);
    MEM_DELETE(registry->mem, registry);
}

/* ---- waiting ---- */

static int64_t registry_now_ns(const struct registry_client *registry)
{
    struct io *io = registry->options.client != NULL ? registry->options.client->io : registry->io;
    return io == NULL ? 0 : io_now_ns(io);
}

static void registry_waiter_add(struct registry_client *registry, struct registry_waiter *waiter)
{
    if (waiter->_has_waited)
        list_remove(&waiter->_link);
    else
        waiter->_since_ns = registry_now_ns(registry);
    waiter->_has_waited = true;
    list_push_back(&registry->waiters, &waiter->_link);
}

void registry_waiter_reset(struct registry_waiter *waiter)
{
    if (waiter->_has_waited)
        list_remove(&waiter->_link);
    waiter->_has_waited = false;
}

static void registry_waiters_wake(struct registry_client *registry)
{
    struct list due;
    list_take(&due, &registry->waiters);
    LIST_POP_EACH (struct registry_waiter, waiter, &due, _link)
        waiter->ready(waiter);
}

static void registry_client_yield_done(struct io_timer *timer)
{
    struct registry_client *registry = CONTAINER_OF(timer, struct registry_client, yield);
    registry->steps = 0;
    registry_waiters_wake(registry);
}

bool registry_client_yields(struct registry_client *registry, struct registry_waiter *waiter)
{
    registry->yield.fire = registry_client_yield_done;
    if (registry->steps < REGISTRY_YIELD_STEPS ||
        (!io_timer_running(&registry->yield) &&
         io_timer_start(registry->io, &registry->yield, registry_now_ns(registry) + 1) != ERR_OK))
        return false;
    registry_waiter_add(registry, waiter);
    return true;
}

static void registry_client_call_done(struct registry_exchange *exchange)
{
    CONTAINER_OF(exchange, struct registry_client, call)->is_calling = false;
}

const struct registry_reply *registry_client_call(struct registry_client *registry, const struct registry_query *query,
                                                  int retry_ms)
{
    struct client *client = registry->options.client;
    registry->call.done = registry_client_call_done;
    registry->link.retry_ms = retry_ms;
    registry->is_calling = true;
    bool is_started =
        !client_is_interrupted(client) && registry_exchange_start(&registry->call, &registry->link, *query);
    while (is_started && registry->is_calling && client->interrupts == 0)
        client->turn(client);
    if (registry->is_calling) {
        registry_exchange_release(&registry->call);
        registry->call.reply = client->interrupts > 0 ? (struct registry_reply){.why = "It was interrupted."}
                                                      : (struct registry_reply){.why = "Out of memory."};
    }
    return &registry->call.reply;
}

/* ---- the cache ---- */

static bool registry_cache_matches(const void *entry, const void *selector)
{
    const struct registry_selector *a = &((const struct registry_cached *)entry)->selector, *b = selector;
    return a->has_id == b->has_id && a->id == b->id && a->version == b->version && a->type == b->type &&
           a->appends_record_name == b->appends_record_name && slice_equal(a->subject, b->subject) &&
           slice_equal(a->guid, b->guid) && slice_equal(a->text, b->text) && slice_equal(a->topic, b->topic) &&
           a->part == b->part && a->is_optional == b->is_optional;
}

static uint64_t registry_cache_hash(const struct registry_client *registry, const struct registry_selector *selector)
{
    const struct slice texts[] = {selector->subject, selector->guid, selector->text, selector->topic};
    uint64_t hash =
        hash_u64((uint64_t)selector->id << 32 ^ (uint64_t)selector->version, registry->seed + selector->part);
    for (size_t i = 0; i < COUNT_OF(texts); i++)
        hash = texts[i].length == 0 ? hash : hash_bytes(texts[i].data, texts[i].length, hash);
    return hash;
}

static void registry_cache_end_requests(struct registry_client *registry, struct registry_cached *entry)
{
    if (entry->pending != NULL)
        registry_exchange_release(&entry->pending->exchange);
    MEM_DELETE(registry->mem, entry->pending);
    entry->pending = NULL;
    arena_fini(&entry->load.scratch);
}

static void registry_cache_drop(struct registry_client *registry, struct registry_cached *entry)
{
    map_remove(&registry->by_selector, entry->hash, registry_cache_matches, &entry->selector);
    list_remove(&entry->link);
    registry->entry_bytes -= entry->counted_bytes;
    registry_cache_end_requests(registry, entry);
    arena_fini(&entry->load.kept);
    MEM_DELETE(registry->mem, entry);
}

static void registry_cache_touch(struct registry_client *registry, struct registry_cached *entry)
{
    list_remove(&entry->link);
    list_push_back(&registry->entries, &entry->link);
}

static void registry_cache_evict(struct registry_client *registry)
{
    size_t limit = MIN(REGISTRY_CACHE_BYTES, registry->mem->limit / 8), left = registry->by_selector.count;
    LIST_EACH_ENTRY (struct registry_cached, entry, &registry->entries, link) {
        if (registry->entry_bytes <= limit || left-- <= REGISTRY_ENTRIES_MIN)
            return;
        if (entry->pending == NULL)
            registry_cache_drop(registry, entry);
    }
}

void registry_client_trim(struct registry_client *registry)
{
    int64_t since_ns = registry_now_ns(registry);
    LIST_EACH_ENTRY (const struct registry_waiter, waiter, &registry->waiters, _link)
        since_ns = MIN(waiter->_since_ns, since_ns);
    LIST_EACH (it, &registry->entries)
        if (CONTAINER_OF(it, struct registry_cached, link)->expires_ns < since_ns)
            registry_cache_drop(registry, CONTAINER_OF(it, struct registry_cached, link));
    if (registry->json.buffer.capacity > REGISTRY_KEPT_JSON_BYTES)
        json_writer_fini(&registry->json);
}

static void registry_cache_finish_load(struct registry_client *registry, struct registry_cached *entry)
{
    bool is_by_id = entry->selector.has_id || entry->selector.guid.length > 0;
    bool is_done = entry->load.result == REGISTRY_DONE;
    bool is_absent = entry->selector.is_optional && entry->load.result != REGISTRY_FAILED;
    int64_t keep_ms = is_by_id || is_done || is_absent ? REGISTRY_KEEP_MS : 0;
    if (is_by_id && is_done)
        keep_ms = REGISTRY_KEEP_ID_MS;
    if (registry->options.network != NULL)
        entry->expires_ns = registry_now_ns(registry) + keep_ms * NS_PER_MS;
    else if (!is_by_id || entry->load.result == REGISTRY_FAILED)
        entry->expires_ns = INT64_MIN;
    else if (!is_done) /* a continuous query must notice when the id is imported, or its user may read it */
        entry->expires_ns = registry_now_ns(registry) + REGISTRY_KEEP_ID_MS * NS_PER_MS;
    entry->counted_bytes = sizeof *entry + entry->load.kept.total;
    registry->entry_bytes += entry->counted_bytes;
    registry->steps += entry->counted_bytes;
    registry_cache_end_requests(registry, entry);
    registry_cache_touch(registry, entry);
}

static void registry_cache_request(struct registry_client *registry, struct registry_cached *entry)
{
    const struct registry_options *options = &registry->options;
    struct schema_load *load = &entry->load;
    while (load->result == REGISTRY_WAITING) {
        struct registry_reply reply = {.why = "out of memory"};
        struct slice body = SLICE_NULL;
        if (options->client != NULL) {
            reply = *registry_client_call(registry, &load->query, options->client->timeout_ms);
        } else if (options->get != NULL) {
            int status = options->get(options->context, load->query.target, &body);
            registry_reply_read(&reply, status, body);
        } else if (entry->pending != NULL &&
                   registry_exchange_start(&entry->pending->exchange, &registry->link, load->query)) {
            return;
        }
        schema_load_take(load, &reply);
    }
    registry_cache_finish_load(registry, entry);
}

static void registry_cache_request_done(struct registry_exchange *exchange)
{
    struct registry_client *registry = CONTAINER_OF(exchange, struct registry_pending, exchange)->registry;
    struct registry_cached *entry = CONTAINER_OF(exchange, struct registry_pending, exchange)->entry;
    schema_load_take(&entry->load, &exchange->reply);
    if (entry->selector.is_optional && exchange->reply.status == REGISTRY_STATUS_OFF)
        entry->load.result = REGISTRY_UNKNOWN_SCHEMA;
    registry_cache_request(registry, entry);
    if (entry->pending == NULL)
        registry_waiters_wake(registry);
}

/* NULL: out of memory. */
static struct registry_cached *registry_cache_add(struct registry_client *registry,
                                                  const struct registry_selector *selector, uint64_t hash)
{
    registry_cache_evict(registry);
    struct registry_cached *entry = MEM_NEW(registry->mem, struct registry_cached);
    if (entry == NULL)
        return NULL;
    *entry = (struct registry_cached){.selector = *selector, .hash = hash, .expires_ns = INT64_MAX};
    arena_init(&entry->load.kept, registry->mem, REGISTRY_CACHE_BYTES);
    arena_init(&entry->load.scratch, registry->mem, REGISTRY_CACHE_BYTES);
    struct slice *texts[] = {&entry->selector.subject, &entry->selector.guid, &entry->selector.text,
                             &entry->selector.topic};
    for (size_t i = 0; i < COUNT_OF(texts); i++)
        if (texts[i]->length > 0)
            texts[i]->data = arena_copy(&entry->load.kept, texts[i]->data, texts[i]->length);
    if (entry->load.kept.failed || !map_put(&registry->by_selector, hash, entry)) {
        arena_fini(&entry->load.kept);
        MEM_DELETE(registry->mem, entry);
        return NULL;
    }
    list_push_back(&registry->entries, &entry->link);
    entry->pending = registry->options.network == NULL ? NULL : MEM_NEW(registry->mem, struct registry_pending);
    if (entry->pending != NULL)
        *entry->pending = (struct registry_pending){{.done = registry_cache_request_done}, registry, entry};
    schema_load_begin(&entry->load, selector);
    registry_cache_request(registry, entry);
    return entry;
}

enum registry_result registry_client_find(struct registry_client *registry, struct registry_waiter *waiter,
                                          const struct registry_selector *selector, struct registry_value *value)
{
    ASSERT((waiter != NULL) == (registry->options.network != NULL));
    uint64_t hash = registry_cache_hash(registry, selector);
    struct registry_cached *entry = map_find(&registry->by_selector, hash, registry_cache_matches, selector);
    int64_t since_ns = waiter != NULL && waiter->_has_waited ? waiter->_since_ns : registry_now_ns(registry);
    if (entry != NULL && entry->expires_ns < since_ns) {
        registry_cache_drop(registry, entry);
        entry = NULL;
    }
    *value =
        (struct registry_value){.schema_id = selector->has_id ? selector->id : -1, .why = "out of memory for a schema"};
    entry = entry != NULL ? entry : registry_cache_add(registry, selector, hash);
    if (entry == NULL)
        return REGISTRY_FAILED;
    registry_cache_touch(registry, entry);
    value->schema = &entry->load.schema;
    value->why = entry->load.why == NULL ? NULL : registry_say(registry, "%s", entry->load.why);
    if (waiter != NULL && entry->load.result == REGISTRY_WAITING)
        registry_waiter_add(registry, waiter);
    return entry->load.result;
}

/* ---- records ---- */

/* NULL, or why it cannot be decoded. */
static const char *registry_decode_payload(struct registry_client *registry, const struct frame *frame,
                                           struct registry_value *value)
{
    const struct schema_format *format = schema_format_of(value->schema->type);
    struct json_span root;
    struct json_fault fault;
    bool skips_check = registry->options.skips_json_check && FRAME_ID_BYTES + frame->payload.length != sizeof(int64_t);
    value->json = frame->payload;
    if (value->schema->type == SCHEMA_JSON)
        return skips_check || json_scan(frame->payload, &root, &fault) ? NULL : fault.reason;
    json_writer_reset(&registry->json);
    const char *why = (registry->options.uses_standard_json ? format->decode_standard : format->decode)(
        value->schema->parsed, frame->indexes, frame->payload, &registry->json);
    value->json = json_writer_text(&registry->json);
    value->written_bytes = registry->json.buffer.length;
    registry->steps += registry->json.buffer.length;
    return registry->json.buffer.failed ? "as JSON it needs more than 64 MiB, or more than the memory limit leaves"
                                        : why;
}

static enum registry_result registry_decode_frame(struct registry_client *registry, struct registry_waiter *waiter,
                                                  struct slice topic, enum frame_part part, struct frame frame,
                                                  struct registry_value *value)
{
    static const char *const types[] = {[SCHEMA_AVRO] = "Avro", [SCHEMA_PROTOBUF] = "Protobuf", [SCHEMA_JSON] = "JSON"};
    char name[FRAME_NAME_SIZE];
    struct registry_selector selector = {.id = frame_id(frame.schema), .has_id = frame_id(frame.schema) >= 0};
    if (!selector.has_id)
        selector.guid = slice_from_string(frame_name(frame.schema, name));
    /* A URL may be any registry's, so it gets the topic only after a response that has named the default context. */
    bool needs_topic = selector.has_id && registry->options.url == NULL;
    enum registry_result result =
        needs_topic ? REGISTRY_DONE : registry_client_find(registry, waiter, &selector, value);
    if (needs_topic ||
        (selector.has_id && result == REGISTRY_DONE && slice_equal_string(value->schema->context, ":.:"))) {
        selector.topic = topic;
        selector.part = part;
        result = registry_client_find(registry, waiter, &selector, value);
    }
    if (result == REGISTRY_UNUSABLE && value->schema->type == SCHEMA_JSON)
        result = REGISTRY_DONE; /* reading JSON needs no schema */
    if (result == REGISTRY_UNKNOWN_SCHEMA || result == REGISTRY_UNUSABLE) {
        value->why = registry_say(registry, "schema %s cannot be used: %s", frame_name(frame.schema, name), value->why);
        return REGISTRY_BAD_RECORD;
    }
    const char *why = result == REGISTRY_DONE ? registry_decode_payload(registry, &frame, value) : NULL;
    if (why == NULL)
        return result;
    value->why = registry_say(registry, "not valid %s of schema %s: %s", types[value->schema->type],
                              frame_name(frame.schema, name), why);
    return REGISTRY_BAD_RECORD;
}

enum registry_result registry_decode(struct registry_client *registry, struct registry_waiter *waiter,
                                     struct slice topic, enum frame_part part, struct slice bytes, struct slice headers,
                                     struct registry_value *value)
{
    struct frame frame;
    *value = (struct registry_value){.schema_id = -1};
    if (!frame_read(part, bytes, headers, &frame))
        return REGISTRY_UNFRAMED;
    bool may_be_number = bytes.length == sizeof(int64_t) && frame.schema.data == bytes.data;
    if (may_be_number && registry_is_small_number(bytes))
        return REGISTRY_UNFRAMED;
    enum registry_result result = registry_decode_frame(registry, waiter, topic, part, frame, value);
    bool is_refused = result == REGISTRY_BAD_RECORD || result == REGISTRY_NO_ACCESS;
    return is_refused && may_be_number && part == FRAME_KEY ? REGISTRY_MAY_BE_NUMBER : result;
}

static bool registry_is_copy(const struct registry_value *value)
{
    return (value->origin.types.length > 0 || value->origin.own_types.length > 0) &&
           schema_format_of(value->schema->type)->encode_copy != NULL;
}

bool registry_encode(struct registry_client *registry, struct slice message, struct slice json, struct arena *arena,
                     struct registry_value *value)
{
    const struct registry_found *schema = value->schema;
    struct schema_names names = {.arena = &registry->scratch};
    struct json_span root;
    struct json_fault fault;
    value->why = "the registry has not returned the id of the schema";
    if (schema->id < 0 || schema->id > INT32_MAX)
        return false;
    if (!json_scan(json, &root, &fault)) {
        value->why = registry_say(registry, "it is not JSON: %s at byte %zu", fault.reason, fault.at);
        return false;
    }
    const struct schema_format *format = schema_format_of(schema->type);
    bool is_standard = registry->options.uses_standard_json && format->encode_standard != NULL;
    struct slice payload =
        registry_is_copy(value)
            ? format->encode_copy(&names, schema->parsed, message, schema_origin_mark(&names, root, value->origin))
            : (is_standard ? format->encode_standard : format->encode)(&names, schema->parsed, message, root);
    uint8_t *framed = names.why != NULL ? NULL : arena_alloc(arena, FRAME_ID_BYTES + payload.length);
    value->why = names.why == NULL
                     ? "out of memory"
                     : registry_say(registry, "it does not fit schema %lld: %s", (long long)schema->id, names.why);
    value->framed = slice_of(framed, FRAME_ID_BYTES + payload.length);
    if (framed != NULL)
        put_u32(framed + 1, (uint32_t)schema->id);
    if (framed != NULL && payload.length > 0)
        memcpy(framed + FRAME_ID_BYTES, payload.data, payload.length);
    registry->steps += names.steps + payload.length;
    arena_reset(&registry->scratch);
    return framed != NULL;
}

/* An object is never taken for a string with JSON Schema, where it would pass every rule about objects. */
bool registry_encode_text(struct registry_client *registry, struct slice message, struct slice text,
                          struct arena *arena, struct registry_value *value)
{
    struct json_span root;
    struct json_fault fault;
    struct slice source = value->origin.json;
    bool is_unchanged =
        source.length > 0 && (source.data[0] == '"' ? json_scan(source, &root, &fault) && json_span_equals(root, text)
                                                    : slice_equal(source, text));
    if (is_unchanged && registry_encode(registry, message, source, arena, value))
        return true;
    bool is_json = json_scan(text, &root, &fault), is_container = is_json && root.kind >= JSON_KIND_ARRAY;
    if (is_container && registry_encode(registry, message, text, arena, value))
        return true;
    if (is_container && value->schema->type == SCHEMA_JSON)
        return false;
    json_writer_reset(&registry->json);
    json_write_string(&registry->json, text);
    value->why = registry->json.buffer.failed ? "out of memory" : "it is not UTF-8";
    if (registry->json.buffer.failed || !text_is_utf8(text))
        return false;
    return registry_encode(registry, message, json_writer_text(&registry->json), arena, value) ||
           (is_json && registry_encode(registry, message, text, arena, value));
}
