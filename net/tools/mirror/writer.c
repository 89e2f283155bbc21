/* A writer is the connection to one leader of the destination, with a queue of runs. Each has its own part of the
 * memory, so a leader that hangs holds up only its own partitions. */
#include "net/tools/mirror/internal.h"

#include "io/base/coverage_mark.h"

enum {
    MIRROR_REQUESTS_IN_FLIGHT = 5,
    MIRROR_REQUEST_BYTES = 4 << 20,
    MIRROR_PRODUCE_BY_NAME_VERSION = 12,
    MIRROR_WRITER_ARENA_BYTES = 256 << 20,
};

typedef struct produce_request_topic_produce_data mirror_produce_topic;
typedef struct produce_request_partition_produce_data mirror_produce_partition;

struct mirror_append {
    struct list link;
    struct mirror_reference reference;
    struct mirror_rewrite run;
    int64_t source_end;
};

struct mirror_request {
    struct mirror_writer *writer;
    struct network_call call;
    struct arena arena;
    struct produce_request message;
    struct list appends;
};

struct mirror_writer {
    struct list link;
    struct mirror_copier *copier;
    int32_t node;
    struct network_channel channel;
    bool must_reconnect;
    struct list queue;
    size_t bytes; /* of the appends that are queued or in flight */
    struct mirror_request requests[MIRROR_REQUESTS_IN_FLIGHT];
};

static size_t mirror_append_size(const struct mirror_append *append)
{
    return sizeof *append + append->run.bytes.capacity;
}

static void mirror_append_free(struct mirror_writer *writer, struct mirror_append *append)
{
    ASSERT(writer->bytes >= mirror_append_size(append));
    writer->bytes -= mirror_append_size(append);
    list_remove(&append->link);
    compress_buffer_fini(&append->run.bytes);
    mirror_partition_release(append->reference.partition);
    MEM_DELETE(writer->copier->mem, append);
}

static void mirror_writer_fail(struct mirror_writer *writer, struct list *appends, const char *why)
{
    LIST_POP_EACH (struct mirror_append, append, appends, link) {
        if (mirror_reference_get(append->reference) != NULL)
            mirror_partition_lost(append->reference.partition, MIRROR_DESTINATION, why);
        mirror_append_free(writer, append);
    }
}

static void mirror_request_finish(struct mirror_request *request, const char *why)
{
    mirror_writer_fail(request->writer, &request->appends, why);
    network_release(&request->call);
    arena_reset(&request->arena);
}

static void mirror_request_take(struct mirror_request *request, struct slice topic,
                                const struct produce_response_partition_produce_response *response)
{
    LIST_EACH_ENTRY (struct mirror_append, append, &request->appends, link) {
        struct mirror_partition *partition = append->reference.partition;
        if (partition->assigned.index != response->index || !slice_equal(partition->assigned.topic, topic))
            continue;
        if (mirror_reference_get(append->reference) != NULL) {
            request->writer->must_reconnect |= mirror_partition_doubts_connection(partition, response->error_code);
            mirror_partition_appended(partition, &append->run, response);
        }
        mirror_append_free(request->writer, append);
        return;
    }
}

static void mirror_request_done(struct network_call *call)
{
    struct mirror_request *request = CONTAINER_OF(call, struct mirror_request, call);
    const struct produce_response *response = call->response;
    for (int32_t t = 0; response != NULL && t < response->responses.count; t++) {
        const struct produce_response_topic_produce_response *topic = &response->responses.items[t];
        for (int32_t p = 0; p < topic->partition_responses.count; p++)
            mirror_request_take(request, topic->name, &topic->partition_responses.items[p]);
    }
    if (response == NULL)
        mirror_writer_fail(request->writer, &request->writer->queue, call->why);
    mirror_request_finish(request, response == NULL ? call->why : "The Produce response lacks the partition.");
    if (request->writer->must_reconnect)
        network_channel_close(&request->writer->channel);
    request->writer->must_reconnect = false;
    mirror_copier_wake(request->writer->copier);
}

/* Takes the first queued run of each partition, and returns their number. */
static size_t mirror_request_fill(struct mirror_request *request)
{
    int64_t number = ++request->writer->copier->_request_count;
    size_t count = 0, bytes = 0;
    LIST_EACH_ENTRY (struct mirror_append, append, &request->writer->queue, link) {
        if (append->reference.partition->_request_number == number)
            continue;
        bytes += append->run.bytes.length;
        if (count > 0 && bytes > MIRROR_REQUEST_BYTES)
            break;
        append->reference.partition->_request_number = number;
        list_remove(&append->link);
        list_push_back(&request->appends, &append->link);
        count++;
    }
    return count;
}

static enum err mirror_request_send(struct mirror_request *request)
{
    struct mirror_writer *writer = request->writer;
    size_t count = mirror_request_fill(request);
    mirror_produce_topic *topics = ARENA_ARRAY(&request->arena, mirror_produce_topic, count), *topic = NULL;
    mirror_produce_partition *item = ARENA_ARRAY(&request->arena, mirror_produce_partition, count);
    if (request->arena.failed)
        return ERR_NO_MEMORY;
    request->message = (struct produce_request){
        .acks = -1, .timeout_ms = writer->channel.network->timeout_ms / 2, .topic_data.items = topics};
    LIST_EACH_ENTRY (const struct mirror_append, append, &request->appends, link) {
        const struct mirror_assignment *assigned = &append->reference.partition->assigned;
        if (topic == NULL || !slice_equal(topic->name, assigned->topic) ||
            !slice_equal(topic->ringmain_mirror, assigned->setting)) {
            topic = &topics[request->message.topic_data.count++];
            *topic = (mirror_produce_topic){
                .name = assigned->topic, .partition_data.items = item, .ringmain_mirror = assigned->setting};
        }
        topic->partition_data.count++;
        *item++ = (mirror_produce_partition){.index = assigned->index,
                                             .records.data = SLICE_LITERAL(""),
                                             .ringmain_batches = {append->run.bytes.data, append->run.bytes.length},
                                             .ringmain_source_end = append->source_end};
    }
    return network_send(&writer->channel, &request->call, writer->node, API_PRODUCE, &request->message);
}

/* A partition that was removed may have been assigned again, and a request must not name it twice. */
static void mirror_writer_drop_ended(struct mirror_writer *writer)
{
    LIST_EACH_ENTRY (struct mirror_append, append, &writer->queue, link)
        if (append->reference.partition->phase == MIRROR_ENDED) {
            COVERAGE_MARK(mirror_drops_run_of_removed_partition);
            mirror_append_free(writer, append);
        }
}

void mirror_writers_send(struct mirror_copier *copier)
{
    LIST_EACH_ENTRY (struct mirror_writer, writer, &copier->_writers, link)
        for (int i = 0; i < MIRROR_REQUESTS_IN_FLIGHT; i++) {
            struct mirror_request *request = &writer->requests[i];
            if (network_is_in_flight(&request->call))
                continue;
            mirror_writer_drop_ended(writer);
            if (!list_empty(&writer->queue) && mirror_request_send(request) != ERR_OK)
                mirror_request_finish(request, "Out of memory.");
        }
}

enum err mirror_writer_add(struct mirror_partition *partition, struct mirror_rewrite *run, int64_t source_end)
{
    struct mirror_writer *writer = partition->_writer;
    ASSERT(partition->phase == MIRROR_COPYING ? writer->copier->options.purpose == MIRROR_COPY
                                              : partition->phase == MIRROR_PROBING && run->bytes.length == 0);
    struct mirror_append *append = MEM_NEW(writer->copier->mem, struct mirror_append);
    if (append == NULL) {
        compress_buffer_fini(&run->bytes);
        return ERR_NO_MEMORY;
    }
    *append =
        (struct mirror_append){.reference = mirror_reference_take(partition), .run = *run, .source_end = source_end};
    list_push_back(&writer->queue, &append->link);
    writer->bytes += mirror_append_size(append);
    return ERR_OK;
}

bool mirror_writer_is_full(const struct mirror_writer *writer)
{
    return writer->bytes * (size_t)writer->copier->_writer_count >= MIRROR_APPENDS_BYTES;
}

struct mirror_writer *mirror_writer_of(struct mirror_copier *copier, int32_t node)
{
    LIST_EACH_ENTRY (struct mirror_writer, known, &copier->_writers, link)
        if (known->node == node)
            return known;
    struct mirror_writer *writer = MEM_NEW(copier->mem, struct mirror_writer);
    if (writer == NULL)
        return NULL;
    writer->copier = copier;
    writer->node = node;
    network_channel_init(&writer->channel, copier->options.networks[MIRROR_DESTINATION]);
    list_init(&writer->queue);
    for (int i = 0; i < MIRROR_REQUESTS_IN_FLIGHT; i++) {
        struct mirror_request *request = &writer->requests[i];
        request->writer = writer;
        request->call =
            (struct network_call){.done = mirror_request_done, .version_max = MIRROR_PRODUCE_BY_NAME_VERSION};
        arena_init(&request->arena, copier->mem, MIRROR_WRITER_ARENA_BYTES);
        list_init(&request->appends);
    }
    list_push_back(&copier->_writers, &writer->link);
    copier->_writer_count++;
    return writer;
}

/* Returns the memory of the appends. */
static size_t mirror_writer_check_appends(const struct mirror_writer *writer, const struct list *appends,
                                          int64_t *reference_count)
{
    size_t bytes = 0;
    LIST_EACH_ENTRY (const struct mirror_append, append, appends, link) {
        const struct mirror_partition *partition = mirror_reference_get(append->reference);
        ASSERT(partition == NULL || partition->_writer == writer);
        *reference_count += mirror_reference_check(append->reference);
        bytes += mirror_append_size(append);
    }
    return bytes;
}

int64_t mirror_writers_check(const struct mirror_copier *copier)
{
    int64_t reference_count = 0;
    int32_t writer_count = 0;
    LIST_EACH_ENTRY (const struct mirror_writer, writer, &copier->_writers, link) {
        size_t bytes = mirror_writer_check_appends(writer, &writer->queue, &reference_count);
        for (int i = 0; i < MIRROR_REQUESTS_IN_FLIGHT; i++) {
            const struct mirror_request *request = &writer->requests[i];
            ASSERT(list_empty(&request->appends) == !network_is_in_flight(&request->call));
            bytes += mirror_writer_check_appends(writer, &request->appends, &reference_count);
        }
        ASSERT(bytes == writer->bytes);
        writer_count++;
    }
    ASSERT(writer_count == copier->_writer_count);
    return reference_count;
}

void mirror_writers_close(struct mirror_copier *copier)
{
    LIST_POP_EACH (struct mirror_writer, writer, &copier->_writers, link) {
        for (int i = 0; i < MIRROR_REQUESTS_IN_FLIGHT; i++) {
            network_release(&writer->requests[i].call);
            arena_fini(&writer->requests[i].arena);
            list_splice(&writer->queue, &writer->requests[i].appends);
        }
        LIST_POP_EACH (struct mirror_append, append, &writer->queue, link)
            mirror_append_free(writer, append);
        ASSERT(writer->bytes == 0);
        network_channel_close(&writer->channel);
        MEM_DELETE(copier->mem, writer);
    }
}
