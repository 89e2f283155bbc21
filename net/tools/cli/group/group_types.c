/* The requests of the `group` command that only consumer, share and streams groups have. */
#include "core/wire/error.h"
#include "net/tools/cli/group/group_view.h"

enum { GROUP_TYPES_PAUSE_MS = 200 };

/* ---- describe ---------------------------------------------------------------------------------------------------- */

static bool group_types_describe_consumer(struct group_view *view, struct group_overview *overview)
{
    struct consumer_group_describe_request request = {.group_ids = {&view->id, 1}};
    struct consumer_group_describe_response response;
    return cli_call(view->cli, view->coordinator, API_CONSUMER_GROUP_DESCRIBE, &request, &response) &&
           (response.groups.count == 1 || cli_unfit("ConsumerGroupDescribe")) &&
           (group_overview_of_consumer(response.groups.items, &view->cli->arena, overview) || cli_out_of_memory());
}

static bool group_types_describe_share(struct group_view *view, struct group_overview *overview)
{
    struct share_group_describe_request request = {.group_ids = {&view->id, 1}};
    struct share_group_describe_response response;
    return cli_call(view->cli, view->coordinator, API_SHARE_GROUP_DESCRIBE, &request, &response) &&
           (response.groups.count == 1 || cli_unfit("ShareGroupDescribe")) &&
           (group_overview_of_share(response.groups.items, &view->cli->arena, overview) || cli_out_of_memory());
}

static bool group_types_describe_streams(struct group_view *view, struct group_overview *overview)
{
    struct streams_group_describe_request request = {.group_ids = {&view->id, 1}};
    struct streams_group_describe_response response;
    return cli_call(view->cli, view->coordinator, API_STREAMS_GROUP_DESCRIBE, &request, &response) &&
           (response.groups.count == 1 || cli_unfit("StreamsGroupDescribe")) &&
           (group_overview_of_streams(response.groups.items, &view->cli->arena, overview) || cli_out_of_memory());
}

bool group_describe_as(struct group_view *view, enum group_type type, struct group_overview *overview)
{
    static const struct {
        int16_t api_key;
        bool (*describe)(struct group_view *view, struct group_overview *overview);
    } types[] = {[GROUP_TYPE_CONSUMER] = {API_CONSUMER_GROUP_DESCRIBE, group_types_describe_consumer},
                 [GROUP_TYPE_SHARE] = {API_SHARE_GROUP_DESCRIBE, group_types_describe_share},
                 [GROUP_TYPE_STREAMS] = {API_STREAMS_GROUP_DESCRIBE, group_types_describe_streams}};
    struct client *client = &view->cli->client;
    int16_t *error = &overview->described.error_code;
    *overview = (struct group_overview){.described.error_code = KAFKA_ERROR_GROUP_ID_NOT_FOUND};
    if (client_version(client, view->coordinator, types[type].api_key) == -1)
        return true;
    for (int waited_ms = 0;; waited_ms += GROUP_TYPES_PAUSE_MS) {
        if (!types[type].describe(view, overview))
            return false;
        if (!kafka_error_retriable(*error) || waited_ms > client->timeout_ms)
            break;
        client_pause(client, GROUP_TYPES_PAUSE_MS);
        if (!cli_find_coordinator(view->cli, CLIENT_COORDINATOR_GROUP, view->id, &view->coordinator))
            return false;
    }
    if (*error == KAFKA_ERROR_UNSUPPORTED_VERSION) /* the type is switched off */
        *error = KAFKA_ERROR_GROUP_ID_NOT_FOUND;
    if (*error == KAFKA_ERROR_NONE || *error == KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED)
        view->type = type;
    return true;
}

/* ---- the offsets of a share group -------------------------------------------------------------------------------- */

static bool group_types_take_start(struct group_view *view,
                                   const struct describe_share_group_offsets_response_topic *topic,
                                   const struct describe_share_group_offsets_response_partition *from)
{
    if (from->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot fetch the start offsets of topic", topic->topic_name, from->error_code,
                           from->error_message);
    struct group_position *position =
        group_add_position(view, topic->topic_name, topic->topic_id, from->partition_index);
    if (position == NULL)
        return cli_out_of_memory();
    position->committed = from->start_offset;
    position->share_lag = from->lag;
    return true;
}

bool group_read_share_offsets(struct group_view *view)
{
    struct describe_share_group_offsets_request_group group = {.group_id = view->id, .topics.count = -1};
    struct describe_share_group_offsets_request request = {.groups = {&group, 1}};
    struct describe_share_group_offsets_response response;
    if (!cli_call(view->cli, view->coordinator, API_DESCRIBE_SHARE_GROUP_OFFSETS, &request, &response))
        return false;
    if (response.groups.count != 1)
        return cli_unfit("DescribeShareGroupOffsets");
    const struct describe_share_group_offsets_response_group *result = response.groups.items;
    if (result->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot fetch the start offsets of group", view->id, result->error_code,
                           result->error_message);
    for (int32_t t = 0; t < result->topics.count; t++)
        for (int32_t p = 0; p < result->topics.items[t].partitions.count; p++)
            if (!group_types_take_start(view, &result->topics.items[t], &result->topics.items[t].partitions.items[p]))
                return false;
    return true;
}

bool group_alter_share_offsets(struct group_view *view)
{
    struct arena *arena = &view->cli->arena;
    struct alter_share_group_offsets_request request = {.group_id = view->id};
    struct alter_share_group_offsets_response response;
    for (int32_t i = 0; i < view->count && !arena->failed; i++) {
        const struct group_position *position = &view->items[i];
        struct alter_share_group_offsets_request_topic first = {.topic_name = position->topic};
        struct alter_share_group_offsets_request_partition partition = {.partition_index = position->partition,
                                                                        .start_offset = position->chosen};
        if (i == 0 || !slice_equal(position[-1].topic, position->topic))
            ARRAY_APPEND(arena, request.topics.items, request.topics.count, &first);
        if (arena->failed)
            break;
        struct alter_share_group_offsets_request_topic *topic = &request.topics.items[request.topics.count - 1];
        ARRAY_APPEND(arena, topic->partitions.items, topic->partitions.count, &partition);
    }
    if (arena->failed)
        return cli_out_of_memory();
    if (!cli_call(view->cli, view->coordinator, API_ALTER_SHARE_GROUP_OFFSETS, &request, &response))
        return false;
    int16_t error = response.error_code;
    for (int32_t t = 0; response.error_code == KAFKA_ERROR_NONE && t < response.responses.count; t++) {
        const struct alter_share_group_offsets_response_topic *topic = &response.responses.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++)
            if (topic->partitions.items[p].error_code != KAFKA_ERROR_NONE) {
                error = topic->partitions.items[p].error_code;
                group_note_refused(view, topic->topic_name, topic->topic_id,
                                   topic->partitions.items[p].partition_index);
            }
    }
    return cli_accepted(error == KAFKA_ERROR_NON_EMPTY_GROUP
                            ? "Stop the consumers first. Cannot reset the offsets of the active group"
                            : "Cannot reset the offsets of group",
                        view->id, error, SLICE_NULL);
}

bool group_delete_share_offsets(struct group_view *view)
{
    struct delete_share_group_offsets_request request = {.group_id = view->id};
    struct delete_share_group_offsets_response response;
    for (int32_t i = 0; i < view->count; i++) {
        struct delete_share_group_offsets_request_topic topic = {.topic_name = view->items[i].topic};
        if (i == 0 || !slice_equal(view->items[i - 1].topic, topic.topic_name))
            ARRAY_APPEND(&view->cli->arena, request.topics.items, request.topics.count, &topic);
    }
    if (view->cli->arena.failed)
        return cli_out_of_memory();
    if (!cli_call(view->cli, view->coordinator, API_DELETE_SHARE_GROUP_OFFSETS, &request, &response) ||
        !cli_accepted("Cannot delete the offsets of group", view->id, response.error_code, response.error_message))
        return false;
    for (int32_t t = 0; t < response.responses.count; t++) {
        const struct delete_share_group_offsets_response_topic *topic = &response.responses.items[t];
        if (topic->error_code != KAFKA_ERROR_NONE)
            return cli_refused("Cannot delete the offsets of topic", topic->topic_name, topic->error_code,
                               topic->error_message);
    }
    return true;
}
