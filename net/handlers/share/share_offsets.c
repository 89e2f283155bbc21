/* AlterShareGroupOffsets and DeleteShareGroupOffsets. The handlers resolve the names; core/coordinator/share_groups.h
 * makes the change. */
#include "core/config/mirror_setting.h"
#include "core/coordinator/share_groups.h"
#include "core/wire/error.h"
#include "core/wire/schema/share/alter_share_group_offsets.h"
#include "core/wire/schema/share/delete_share_group_offsets.h"
#include "net/broker/share/service.h"
#include "net/handlers/api.h"
#include "net/handlers/groups/group_log.h"

struct offsets_call {
    struct share_group_change change;
    struct request *request;
    union {
        struct alter_share_group_offsets_response altered;
        struct delete_share_group_offsets_response deleted;
    };
};

static struct slice offsets_text(int16_t error)
{
    return error == KAFKA_ERROR_NONE ? SLICE_NULL : slice_from_string(kafka_error_text(error));
}

/* NULL: no memory. */
static struct offsets_call *offsets_new(struct request *request, struct slice group_id, size_t item_count)
{
    struct control *control = request->shard->control;
    struct offsets_call *call = ARENA_NEW(&request->arena, struct offsets_call);
    struct share_group_partition *items = ARENA_ARRAY(&request->arena, struct share_group_partition, item_count + 1);
    if (call == NULL || items == NULL)
        return NULL;
    call->request = request;
    call->change = (struct share_group_change){.groups = control->groups,
                                               .shares = control->shares,
                                               .arena = &request->arena,
                                               .group_id = group_id,
                                               .items = items};
    return call;
}

static void offsets_run(struct offsets_call *call, void (*run)(struct share_group_change *change))
{
    struct share_group_change *change = &call->change;
    if (!share_groups_are_enabled(call->request->shard->image))
        change->error = KAFKA_ERROR_UNSUPPORTED_VERSION;
    else if (change->group_id.length == 0)
        change->error = KAFKA_ERROR_INVALID_GROUP_ID;
    if (change->error == KAFKA_ERROR_NONE)
        run(change);
    else
        change->done(change);
}

/* ---- alter ------------------------------------------------------------------------------------------------------- */

/* The items are the partitions of the response that have no error yet, in the same order. */
static void alter_done(struct share_group_change *change)
{
    struct offsets_call *call = CONTAINER_OF(change, struct offsets_call, change);
    struct alter_share_group_offsets_response *response = &call->altered;
    const struct share_group_partition *item = change->items;
    response->error_code = change->error;
    response->error_message = offsets_text(change->error);
    if (change->error != KAFKA_ERROR_NONE)
        response->responses.count = 0;
    for (int32_t t = 0; t < response->responses.count; t++) {
        for (int32_t p = 0; p < response->responses.items[t].partitions.count; p++) {
            struct alter_share_group_offsets_response_partition *out =
                &response->responses.items[t].partitions.items[p];
            if (out->error_code == KAFKA_ERROR_NONE)
                out->error_code = item++->error;
            if (out->error_code == KAFKA_ERROR_NONE)
                group_log_offset_reset(call->request, change->group_id,
                                       &(struct group_offset){.topic = item[-1].topic_name,
                                                              .partition = item[-1].partition,
                                                              .offset = item[-1].start_offset},
                                       -1);
            out->error_message = offsets_text(out->error_code);
        }
    }
    request_answer(call->request, response);
}

/* False: no memory. */
static bool alter_add_topic(struct offsets_call *call, const struct alter_share_group_offsets_request_topic *decoded)
{
    const struct image_topic *topic = image_topic_by_name(call->request->shard->image, decoded->topic_name);
    struct alter_share_group_offsets_response_partition *out =
        ARENA_ARRAY(&call->request->arena, struct alter_share_group_offsets_response_partition,
                    (size_t)decoded->partitions.count + 1);
    if (out == NULL)
        return false;
    call->altered.responses.items[call->altered.responses.count++] =
        (struct alter_share_group_offsets_response_topic){.topic_name = decoded->topic_name,
                                                          .topic_id = topic == NULL ? UUID_ZERO : topic->id,
                                                          .partitions = {out, decoded->partitions.count}};
    for (int32_t p = 0; p < decoded->partitions.count; p++) {
        const struct alter_share_group_offsets_request_partition *partition = &decoded->partitions.items[p];
        out[p].partition_index = partition->partition_index;
        if (topic == NULL || image_partition_at(topic, partition->partition_index) == NULL)
            out[p].error_code = KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        else if (!slice_is_null(decoded->ringmain_mirror) &&
                 mirror_setting_hash(decoded->ringmain_mirror) != topic->config.mirror)
            out[p].error_code = KAFKA_ERROR_POLICY_VIOLATION; /* as for OffsetCommit */
        else
            call->change.items[call->change.count++] =
                (struct share_group_partition){.topic_id = topic->id,
                                               .topic_name = decoded->topic_name,
                                               .partition = partition->partition_index,
                                               .start_offset = partition->start_offset};
    }
    return true;
}

void handle_alter_share_group_offsets(struct request *request)
{
    struct alter_share_group_offsets_request decoded;
    size_t count = 0;
    if (!request_decode(request, &decoded))
        return;
    for (int32_t t = 0; t < decoded.topics.count; t++)
        count += (size_t)decoded.topics.items[t].partitions.count;
    struct offsets_call *call = offsets_new(request, decoded.group_id, count);
    struct alter_share_group_offsets_response_topic *topics =
        ARENA_ARRAY(&request->arena, struct alter_share_group_offsets_response_topic, (size_t)decoded.topics.count + 1);
    bool has_memory = call != NULL && topics != NULL;
    if (has_memory)
        call->altered.responses.items = topics;
    for (int32_t t = 0; has_memory && t < decoded.topics.count; t++)
        has_memory = alter_add_topic(call, &decoded.topics.items[t]);
    if (!has_memory) {
        request_close(request);
        return;
    }
    call->change.done = alter_done;
    offsets_run(call, share_groups_alter_offsets);
}

/* ---- delete ------------------------------------------------------------------------------------------------------ */

static void delete_done(struct share_group_change *change)
{
    struct offsets_call *call = CONTAINER_OF(change, struct offsets_call, change);
    struct delete_share_group_offsets_response *response = &call->deleted;
    const struct share_group_partition *item = change->items;
    response->error_code = change->error;
    response->error_message = offsets_text(change->error);
    if (change->error != KAFKA_ERROR_NONE)
        response->responses.count = 0;
    for (int32_t t = 0; t < response->responses.count; t++) {
        struct delete_share_group_offsets_response_topic *out = &response->responses.items[t];
        bool exists = out->error_code == KAFKA_ERROR_NONE;
        if (exists)
            out->error_code = item++->error;
        if (out->error_code == KAFKA_ERROR_NONE)
            group_log_offset_deleted(call->request, change->group_id, out->topic_name, -1);
        out->error_message = exists && out->error_code == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION
                                 ? SLICE_LITERAL("There is no offset information to delete.")
                                 : offsets_text(out->error_code);
    }
    request_answer(call->request, response);
}

void handle_delete_share_group_offsets(struct request *request)
{
    struct delete_share_group_offsets_request decoded;
    if (!request_decode(request, &decoded))
        return;
    struct offsets_call *call = offsets_new(request, decoded.group_id, (size_t)decoded.topics.count);
    struct delete_share_group_offsets_response_topic *out = ARENA_ARRAY(
        &request->arena, struct delete_share_group_offsets_response_topic, (size_t)decoded.topics.count + 1);
    if (call == NULL || out == NULL) {
        request_close(request);
        return;
    }
    call->deleted = (struct delete_share_group_offsets_response){.responses = {out, decoded.topics.count}};
    for (int32_t t = 0; t < decoded.topics.count; t++) {
        out[t].topic_name = decoded.topics.items[t].topic_name;
        const struct image_topic *topic = image_topic_by_name(request->shard->image, out[t].topic_name);
        if (topic == NULL) {
            out[t].error_code = KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
            continue;
        }
        out[t].topic_id = topic->id;
        call->change.items[call->change.count++] =
            (struct share_group_partition){.topic_id = topic->id, .topic_name = out[t].topic_name};
    }
    call->change.done = delete_done;
    offsets_run(call, share_groups_delete_offsets);
}
