#include "net/tools/cli/group/group_view.h"

#include "core/wire/error.h"

enum { AT_END = -1, AT_BEGINNING = -2, PAUSE_MS = 200, FIRST_WITH_MANY_GROUPS = 8 };

bool group_open(struct group_view *view, struct cli *cli, const char *id)
{
    *view = (struct group_view){.cli = cli, .id = slice_from_string(id)};
    if (!cli_find_coordinator(cli, CLIENT_COORDINATOR_GROUP, view->id, &view->coordinator))
        return false;
    return cli_metadata(cli, NULL, -1, &view->metadata);
}

bool group_open_another(struct group_views *groups, struct cli *cli, struct slice id)
{
    struct group_view view = {.cli = cli, .id = id};
    if (!cli_find_coordinator(cli, CLIENT_COORDINATOR_GROUP, id, &view.coordinator))
        return false;
    if (groups->count > 0)
        view.metadata = groups->items[0].metadata;
    else if (!cli_metadata(cli, NULL, -1, &view.metadata))
        return false;
    ARRAY_APPEND(&cli->arena, groups->items, groups->count, &view);
    return !cli->arena.failed || cli_out_of_memory();
}

bool group_open_named(struct group_views *groups, struct cli *cli)
{
    for (int i = 1; i < cli->word_count; i++) {
        bool is_repeated = false;
        for (int k = 1; k < i; k++)
            is_repeated |= strcmp(cli->words[k], cli->words[i]) == 0;
        if (!is_repeated && !group_open_another(groups, cli, slice_from_string(cli->words[i])))
            return false;
    }
    return true;
}

bool group_list_at(struct cli *cli, int32_t node, const struct list_groups_request *request,
                   struct list_groups_response *response)
{
    int64_t until_ns = 0;
    do {
        if (!cli_call(cli, node, API_LIST_GROUPS, request, response))
            return false;
    } while (cli_await_coordinator(cli, response->error_code, &until_ns));
    return cli_accepted("Cannot list the groups of a broker", SLICE_NULL, response->error_code, SLICE_NULL);
}

void group_warn_of_missing(const struct metadata_response *metadata)
{
    int count = 0;
    for (int32_t t = 0; t < metadata->topics.count; t++) {
        const struct metadata_response_metadata_response_topic *topic = &metadata->topics.items[t];
        for (int32_t p = 0; slice_equal_string(topic->name, "__consumer_offsets") && p < topic->partitions.count; p++)
            count += topic->partitions.items[p].leader_id < 0;
    }
    if (count > 0)
        fprintf(stderr, "ringmain: Groups may be missing, because __consumer_offsets has %d offline partition%s.\n",
                count, count == 1 ? "" : "s");
}

static bool describe_classic(struct group_view *view, group_described *described)
{
    struct describe_groups_response response;
    struct describe_groups_request request = {.groups = {&view->id, 1}};
    for (int waited_ms = 0;; waited_ms += PAUSE_MS) {
        if (!cli_call(view->cli, view->coordinator, API_DESCRIBE_GROUPS, &request, &response))
            return false;
        if (response.groups.count != 1)
            return cli_unfit("DescribeGroups");
        *described = response.groups.items[0];
        if (!kafka_error_retriable(described->error_code) || waited_ms > view->cli->client.timeout_ms)
            break;
        client_pause(&view->cli->client, PAUSE_MS); /* it is being loaded */
    }
    if (described->error_code == KAFKA_ERROR_NONE && slice_equal_string(described->group_state, "Dead"))
        described->error_code = KAFKA_ERROR_GROUP_ID_NOT_FOUND; /* as older brokers say it */
    return true;
}

bool group_look_up(struct group_view *view, struct group_overview *overview)
{
    const group_described *described = &overview->described;
    *overview = (struct group_overview){.type = GROUP_TYPE_CLASSIC};
    if (!describe_classic(view, &overview->described))
        return false;
    for (enum group_type type = GROUP_TYPE_CONSUMER;
         type < GROUP_TYPE_COUNT && described->error_code == KAFKA_ERROR_GROUP_ID_NOT_FOUND; type++) {
        struct group_overview other;
        if (!group_describe_as(view, type, &other))
            return false;
        if (other.described.error_code != KAFKA_ERROR_GROUP_ID_NOT_FOUND)
            *overview = other;
    }
    return true;
}

bool group_describe_one(struct group_view *view, struct group_overview *overview)
{
    const group_described *described = &overview->described;
    return group_look_up(view, overview) &&
           cli_accepted("Cannot describe group", view->id, described->error_code, described->error_message);
}

/* ---- partitions ---------------------------------------------------------------------------------------------------
 */

const struct metadata_response_metadata_response_topic *group_find_topic(const struct group_view *view,
                                                                         struct slice name, struct uuid id)
{
    for (int32_t i = 0; i < view->metadata.topics.count; i++) {
        const struct metadata_response_metadata_response_topic *topic = &view->metadata.topics.items[i];
        if (name.length > 0 ? slice_equal(topic->name, name) : uuid_equal(topic->topic_id, id))
            return topic;
    }
    return NULL;
}

struct group_position *group_find_position(struct group_view *view, struct slice topic, int32_t partition)
{
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].partition == partition && slice_equal(view->items[i].topic, topic))
            return &view->items[i];
    return NULL;
}

struct group_position *group_add_position(struct group_view *view, struct slice name, struct uuid id, int32_t partition)
{
    const struct metadata_response_metadata_response_topic *topic = group_find_topic(view, name, id);
    struct group_position *has = group_find_position(view, topic == NULL ? name : topic->name, partition);
    if (has != NULL)
        return has;
    ARRAY_APPEND(&view->cli->arena, view->items, view->count, &(struct group_position){0});
    if (view->cli->arena.failed)
        return NULL;
    struct group_position *position = &view->items[view->count - 1];
    *position = (struct group_position){.topic = topic == NULL ? name : topic->name,
                                        .topic_id = topic == NULL ? id : topic->topic_id,
                                        .partition = partition,
                                        .leader = -1,
                                        .leader_epoch = -1,
                                        .committed = -1,
                                        .share_lag = -1,
                                        .end = -1,
                                        .chosen = GROUP_NOT_TOLD};
    for (int32_t i = 0; topic != NULL && i < topic->partitions.count; i++)
        if (topic->partitions.items[i].partition_index == partition)
            position->leader = topic->partitions.items[i].leader_id;
    return position;
}

void group_note_refused(struct group_view *view, struct slice name, struct uuid id, int32_t partition)
{
    const struct metadata_response_metadata_response_topic *topic = group_find_topic(view, name, id);
    struct group_position *position = group_find_position(view, topic == NULL ? name : topic->name, partition);
    if (position != NULL)
        position->chosen = GROUP_NOT_TOLD;
}

int64_t group_position_lag(const struct group_position *position)
{
    if (position->share_lag >= 0)
        return position->share_lag;
    return position->committed >= 0 && position->end >= 0 ? position->end - position->committed : -1;
}

int64_t group_position_records_without_offset(const struct group_position *position)
{
    if (position->committed >= 0 || position->chosen < 0 || position->end < 0)
        return -1;
    return MAX(position->end - position->chosen, 0);
}

bool group_add_topic(struct group_view *view, const char *name, int32_t partition)
{
    const struct metadata_response_metadata_response_topic *topic =
        group_find_topic(view, slice_from_string(name), UUID_ZERO);
    bool found = false;
    if (topic == NULL)
        return cli_refused("There is no topic", slice_from_string(name), KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                           SLICE_NULL);
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        int32_t index = topic->partitions.items[i].partition_index;
        if (partition >= 0 && index != partition)
            continue;
        found = true;
        if (group_add_position(view, topic->name, topic->topic_id, index) == NULL)
            return cli_out_of_memory();
    }
    return found || cli_error("Topic %s has no partition %d.", name, partition);
}

static int by_place(const void *a, const void *b)
{
    const struct group_position *x = a, *y = b;
    int order = slice_compare(x->topic, y->topic);
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

void group_sort(struct group_view *view)
{
    ARRAY_SORT(view->items, view->count, by_place);
}

/* ---- committed offsets --------------------------------------------------------------------------------------------
 */

static bool take_committed(struct group_view *view, struct slice name, struct uuid id, int32_t partition,
                           int64_t offset, struct slice metadata, int16_t error)
{
    if (error != KAFKA_ERROR_NONE)
        return cli_refused("Cannot fetch the committed offsets of group", view->id, error, SLICE_NULL);
    struct group_position *position = group_add_position(view, name, id, partition);
    if (position == NULL)
        return cli_out_of_memory();
    position->committed = offset;
    position->committed_metadata = metadata;
    return true;
}

static bool take_group(struct group_view *view, const struct offset_fetch_response_offset_fetch_response_group *group)
{
    if (group->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot fetch the committed offsets of group", view->id, group->error_code, SLICE_NULL);
    for (int32_t t = 0; t < group->topics.count; t++)
        for (int32_t p = 0; p < group->topics.items[t].partitions.count; p++) {
            const struct offset_fetch_response_offset_fetch_response_partitions *from =
                &group->topics.items[t].partitions.items[p];
            if (!take_committed(view, group->topics.items[t].name, group->topics.items[t].topic_id,
                                from->partition_index, from->committed_offset, from->metadata, from->error_code))
                return false;
        }
    return true;
}

static bool take_topics(struct group_view *view, const struct offset_fetch_response *response)
{
    if (response->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot fetch the committed offsets of group", view->id, response->error_code, SLICE_NULL);
    for (int32_t t = 0; t < response->topics.count; t++)
        for (int32_t p = 0; p < response->topics.items[t].partitions.count; p++) {
            const struct offset_fetch_response_offset_fetch_response_partition *from =
                &response->topics.items[t].partitions.items[p];
            if (!take_committed(view, response->topics.items[t].name, UUID_ZERO, from->partition_index,
                                from->committed_offset, from->metadata, from->error_code))
                return false;
        }
    return true;
}

bool group_read_offsets(struct group_view *view)
{
    struct offset_fetch_request_offset_fetch_request_group group;
    struct offset_fetch_response response;
    if (view->type == GROUP_TYPE_SHARE)
        return group_read_share_offsets(view);
    wire_set_defaults(&offset_fetch_request_offset_fetch_request_group_struct, &group);
    group.group_id = view->id;
    group.topics.count = -1; /* all */
    struct offset_fetch_request request = {.group_id = view->id, .topics.count = -1, .groups = {&group, 1}};
    int version = client_version(&view->cli->client, view->coordinator, API_OFFSET_FETCH);
    if (version < 0)
        return cli_error("%s", view->cli->client.why);
    for (int waited_ms = 0;; waited_ms += PAUSE_MS) {
        if (!cli_call(view->cli, view->coordinator, API_OFFSET_FETCH, &request, &response))
            return false;
        int16_t error = response.groups.count == 1 ? response.groups.items[0].error_code : response.error_code;
        if (!kafka_error_retriable(error) || waited_ms > view->cli->client.timeout_ms)
            break;
        client_pause(&view->cli->client, PAUSE_MS); /* the coordinator is new, or has moved */
        if (!cli_find_coordinator(view->cli, CLIENT_COORDINATOR_GROUP, view->id, &view->coordinator))
            return false;
    }
    if (version < FIRST_WITH_MANY_GROUPS)
        return take_topics(view, &response);
    return response.groups.count == 1 ? take_group(view, &response.groups.items[0]) : cli_unfit("OffsetFetch");
}

/* ---- assignments --------------------------------------------------------------------------------------------------
 */

/* A stream task may have a number that one of its topics does not have. */
static bool is_partition(const struct group_view *view, const struct group_assigned *assigned)
{
    const struct metadata_response_metadata_response_topic *topic =
        group_find_topic(view, assigned->topic, assigned->topic_id);
    return topic != NULL && assigned->partition < topic->partitions.count;
}

bool group_read_assignments(struct group_view *view, const struct group_overview *overview)
{
    struct group_assigned_list list;
    if (!group_overview_assigned(overview, &view->cli->arena, &list))
        return cli_out_of_memory();
    for (int i = 0; i < list.count; i++) {
        const struct group_assigned *assigned = &list.items[i];
        if (overview->members != NULL && !is_partition(view, assigned))
            continue;
        struct group_position *position =
            group_add_position(view, assigned->topic, assigned->topic_id, assigned->partition);
        if (position == NULL)
            return cli_out_of_memory();
        if (view->type != GROUP_TYPE_SHARE)
            position->member = &overview->described.members.items[assigned->member];
    }
    return true;
}

/* ---- ends of partitions -------------------------------------------------------------------------------------------
 */

static void take_offsets(struct group_view *view, const struct list_offsets_response *response, bool chosen)
{
    for (int32_t t = 0; t < response->topics.count; t++)
        for (int32_t p = 0; p < response->topics.items[t].partitions.count; p++) {
            const struct list_offsets_response_list_offsets_partition_response *from =
                &response->topics.items[t].partitions.items[p];
            struct group_position *position =
                group_find_position(view, response->topics.items[t].name, from->partition_index);
            if (position == NULL || from->error_code != KAFKA_ERROR_NONE)
                continue;
            *(chosen ? &position->chosen : &position->end) = from->offset;
        }
}

/* Items are sorted: those of one topic and leader make one topic of the request. */
static bool ask_leader(struct group_view *view, int32_t leader, int64_t timestamp, bool chosen)
{
    typedef struct list_offsets_request_list_offsets_topic asked_topic;
    typedef struct list_offsets_request_list_offsets_partition asked_partition;
    struct list_offsets_response response;
    asked_topic *topics = ARENA_ARRAY(&view->cli->arena, asked_topic, (size_t)view->count);
    asked_partition *partitions = ARENA_ARRAY(&view->cli->arena, asked_partition, (size_t)view->count);
    int32_t topic_count = 0, filled = 0;
    if (topics == NULL || partitions == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->count; i++) {
        const struct group_position *position = &view->items[i];
        if (position->leader != leader)
            continue;
        if (topic_count == 0 || !slice_equal(topics[topic_count - 1].name, position->topic))
            topics[topic_count++] = (asked_topic){.name = position->topic, .partitions = {&partitions[filled], 0}};
        wire_set_defaults(&list_offsets_request_list_offsets_partition_struct, &partitions[filled]);
        partitions[filled].partition_index = position->partition;
        partitions[filled++].timestamp = timestamp;
        topics[topic_count - 1].partitions.count++;
    }
    enum { CONSUMER_ID = -1, DEBUGGING_ID = -2 };
    struct list_offsets_request request = {
        .replica_id = view->_end == GROUP_LOG_END_OFFSET ? DEBUGGING_ID : CONSUMER_ID,
        .isolation_level = (int8_t)(view->_end == GROUP_LAST_STABLE_OFFSET),
        .timeout_ms = view->cli->client.timeout_ms, .topics = {topics, topic_count}};
    if (!cli_call(view->cli, leader, API_LIST_OFFSETS, &request, &response))
        return false;
    take_offsets(view, &response, chosen);
    return true;
}

bool group_ask_offsets(struct group_view *view, int64_t timestamp, bool chosen)
{
    group_sort(view);
    for (int32_t i = 0; i < view->count; i++) {
        bool asked = view->items[i].leader < 0;
        for (int32_t k = 0; k < i && !asked; k++)
            asked = view->items[k].leader == view->items[i].leader;
        if (!asked && !ask_leader(view, view->items[i].leader, timestamp, chosen))
            return false;
    }
    return true;
}

const struct group_position *group_ask_ends(const struct group_view *view, enum group_end end)
{
    struct group_view copy = *view;
    copy._end = end;
    copy.items = ARENA_ARRAY(&view->cli->arena, struct group_position, (size_t)view->count + 1);
    if (copy.items == NULL) {
        cli_out_of_memory();
        return NULL;
    }
    for (int32_t i = 0; i < view->count; i++) {
        copy.items[i] = view->items[i];
        copy.items[i].end = -1;
    }
    return group_ask_offsets(&copy, AT_END, false) ? copy.items : NULL;
}

bool group_read_lag(struct group_view *view, struct group_overview *overview)
{
    if (!group_describe_one(view, overview) || !group_read_offsets(view) || !group_read_assignments(view, overview))
        return false;
    bool lacks_offset = false;
    for (int32_t i = 0; i < view->count; i++)
        lacks_offset |= view->items[i].committed < 0;
    if (lacks_offset && !group_ask_offsets(view, AT_BEGINNING, true))
        return false;
    return group_ask_offsets(view, AT_END, false);
}
