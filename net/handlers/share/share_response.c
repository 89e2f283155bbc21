/* The responses of ShareFetch and ShareAcknowledge. Records are ranges of segment files, which are held until the
 * response has been sent. */
#include "core/clients/out_of_memory.h"
#include "core/wire/error.h"
#include "core/wire/schema/share/share_acknowledge.h"
#include "net/broker/endpoints.h"
#include "net/broker/quotas.h"
#include "net/broker/traffic.h"
#include "net/handlers/share/share_call.h"

static void response_release_there(struct io_call *call)
{
    struct share_holds *holds = CONTAINER_OF(call, struct share_holds, call);
    for (int32_t i = 0; i < holds->count; i++)
        partition_release_ref(holds->items[i].partition, holds->items[i].ref);
    io_call_release(call);
}

static void response_free_holds(struct io_call *call)
{
    struct share_holds *holds = CONTAINER_OF(call, struct share_holds, call);
    mem_free(io_mem(call->io), holds, sizeof *holds + (size_t)holds->capacity * sizeof holds->items[0]);
}

static void response_released(struct request *request)
{
    const struct share_call *call = request->handler_state;
    for (struct share_slice *slice = call->slices; slice != NULL; slice = slice->next) {
        struct share_holds *holds = slice->holds;
        if (holds == NULL)
            continue;
        for (const struct share_part *part = slice->parts; part != NULL; part = part->next)
            if (part->acquired.ref != NULL)
                holds->items[holds->count++] = (struct share_hold){part->acquired.partition, part->acquired.ref};
        holds->call = (struct io_call){.run = response_release_there, .back = response_free_holds, .io = request->io};
        if (holds->count > 0)
            io_call_start(request->io, slice->shard, &holds->call);
        else
            response_free_holds(&holds->call);
    }
}

static struct slice response_text(int16_t error, const char *message)
{
    if (error == KAFKA_ERROR_NONE)
        return SLICE_NULL;
    return slice_from_string(message != NULL ? message : kafka_error_text(error));
}

static bool response_is_shown(const struct share_part *part)
{
    return part->listed != NULL || part->acquired.range_count > 0 || part->acquired.error != KAFKA_ERROR_NONE;
}

/* Names the new leader of a partition that has moved (KIP-951). False: no memory. */
static bool response_leader(struct share_call *call, const struct share_part *part, struct leader_hints *hints,
                            struct share_leader *leader)
{
    if (part->acquired.error != KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER &&
        part->acknowledge.error != KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER)
        return true;
    *leader = (struct share_leader){.leader_id = -1, .leader_epoch = -1};
    return leader_hint(call->request, part->id.topic_id, part->id.partition, hints, &leader->leader_id,
                       &leader->leader_epoch);
}

static struct share_fetch_response_partition response_part(const struct share_part *part)
{
    const struct share_acquired *acquired = &part->acquired;
    struct share_fetch_response_partition out = {
        .partition_index = part->id.partition,
        .error_code = acquired->error,
        .error_message = response_text(acquired->error, acquired->lacks_memory ? OUT_OF_MEMORY_MESSAGE : NULL),
        .acknowledge_error_code = part->acknowledge.error,
        .acknowledge_error_message = response_text(part->acknowledge.error, part->acknowledge.what.message),
        .records.data = SLICE_LITERAL(""),
        .acquired_records = {acquired->ranges, acquired->range_count}};
    if (acquired->range_count > 0)
        out.records = (struct wire_records){.data = SLICE_NULL, .ranges = &acquired->records, .range_count = 1};
    return out;
}

static bool response_topics(struct share_call *call, struct share_fetch_response *response)
{
    struct request *request = call->request;
    size_t most = (size_t)call->count + 1;
    struct share_fetch_response_partition *out =
        ARENA_ARRAY(&request->arena, struct share_fetch_response_partition, most);
    struct share_fetch_response_topic *topic = NULL;
    struct leader_hints hints = {0};
    response->responses.items = ARENA_ARRAY(&request->arena, struct share_fetch_response_topic, most);
    if (out == NULL || response->responses.items == NULL)
        return false;
    for (int32_t i = 0; i < call->count; i++) {
        const struct share_part *part = &call->parts[i];
        if (!response_is_shown(part))
            continue;
        if (topic == NULL || !uuid_equal(topic->topic_id, part->id.topic_id)) {
            topic = &response->responses.items[response->responses.count++];
            *topic = (struct share_fetch_response_topic){.topic_id = part->id.topic_id, .partitions.items = out};
        }
        topic->partitions.count++;
        *out = response_part(part);
        if (!response_leader(call, part, &hints, &out++->current_leader))
            return false;
    }
    if (hints.count > 0)
        LEADER_HINTS_INTO(request, &hints, struct share_node_endpoint, &response->node_endpoints);
    return true;
}

/* The response of ShareAcknowledge is a part of that of ShareFetch. False: no memory. */
static bool response_as_acknowledge(struct arena *arena, const struct share_fetch_response *from,
                                    struct share_acknowledge_response *to)
{
    *to = (struct share_acknowledge_response){
        .error_code = from->error_code,
        .error_message = from->error_message,
        .acquisition_lock_timeout_ms = from->acquisition_lock_timeout_ms,
        .responses = {ARENA_ARRAY(arena, struct share_acknowledge_response_topic, (size_t)from->responses.count + 1),
                      from->responses.count},
        .node_endpoints = {from->node_endpoints.items, from->node_endpoints.count}};
    for (int32_t t = 0; to->responses.items != NULL && t < from->responses.count; t++) {
        const struct share_fetch_response_topic *topic = &from->responses.items[t];
        struct share_acknowledge_response_partition *partitions =
            ARENA_ARRAY(arena, struct share_acknowledge_response_partition, (size_t)topic->partitions.count);
        if (partitions == NULL)
            return false;
        to->responses.items[t] = (struct share_acknowledge_response_topic){
            .topic_id = topic->topic_id, .partitions = {partitions, topic->partitions.count}};
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            const struct share_fetch_response_partition *part = &topic->partitions.items[p];
            partitions[p] =
                (struct share_acknowledge_response_partition){.partition_index = part->partition_index,
                                                              .error_code = part->acknowledge_error_code,
                                                              .error_message = part->acknowledge_error_message,
                                                              .current_leader = part->current_leader};
        }
    }
    return to->responses.items != NULL;
}

static int32_t response_throttle_ms(const struct share_call *call)
{
    uint64_t bytes = 0;
    for (int32_t i = 0; i < call->count; i++)
        bytes += call->parts[i].acquired.records.length;
    return bytes > 0 && quotas_are_set(call->request) ? quotas_count_fetch(call->request, bytes) : call->throttle_ms;
}

static void response_count_traffic(const struct share_call *call)
{
    struct request *request = call->request;
    for (const struct share_part *part = call->parts; part != call->parts + call->count; part++) {
        const struct share_acquired *acquired = &part->acquired;
        struct traffic_counts counts = {.bytes = acquired->range_count > 0 ? acquired->records.length : 0};
        for (int32_t i = 0; i < acquired->range_count; i++)
            counts.records += (uint64_t)(acquired->ranges[i].last_offset - acquired->ranges[i].first_offset + 1);
        if (acquired->error != KAFKA_ERROR_NONE)
            traffic_count_error(request, part->id.topic_id, SLICE_NULL);
        else if (part->is_fetched)
            request_traffic_add(&request->traffic, &request->arena, part->id.topic_id, counts);
    }
}

void share_respond(struct share_call *call, int16_t error, const char *message)
{
    struct request *request = call->request;
    struct share_acknowledge_response acknowledged;
    struct share_fetch_response response = {.throttle_time_ms = response_throttle_ms(call),
                                            .error_code = error,
                                            .error_message = response_text(error, message)};
    if (error == KAFKA_ERROR_NONE)
        response.acquisition_lock_timeout_ms =
            group_config_of(request->shard->image, call->key.group_id).share_record_lock_duration_ms;
    share_rounds_end(call);
    request->handler_state = call;
    request->abandoned = NULL;
    request->released = response_released;
    bool is_fetch = request->header.api_key == API_SHARE_FETCH;
    if (is_fetch) /* request_move counts the writing of acknowledgements as a wait, but that can be slow */
        request->waits_ns = call->wait_ns;
    if (is_fetch)
        response_count_traffic(call);
    if (!response_topics(call, &response) ||
        (!is_fetch && !response_as_acknowledge(&request->arena, &response, &acknowledged)))
        request_close(request);
    else
        request_answer(request, is_fetch ? (const void *)&response : (const void *)&acknowledged);
}
