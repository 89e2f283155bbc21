/* Copies committed offsets, and the start offsets of share groups. Each step sends the requests of all groups at once.
 *
 *   source:       ListGroups -> DescribeGroups (before Kafka 2.6) -> OffsetFetch or DescribeShareGroupOffsets
 *   destination:  FindCoordinator -> OffsetFetch -> ListGroups -> OffsetCommit, or their equivalents
 *
 * A coordinator that has responded to OffsetFetch has loaded the group, so its list is then complete. */
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "net/client/consume/group_client.h"
#include "net/tools/cli/mirror/mirror.h"

/* The last versions that name topics, have one group, and describe a missing group without an error. */
enum { MIRROR_OFFSET_COMMIT_VERSION = 8, MIRROR_OFFSET_FETCH_VERSION = 7, MIRROR_DESCRIBE_GROUPS_VERSION = 5 };

struct mirror_group {
    struct slice id;
    struct mirror_listing {
        int32_t coordinator;
        struct slice state;         /* null: the cluster does not list the group; empty: it does not say */
        struct slice protocol_type; /* empty: it has never had members */
    } sides[MIRROR_SIDES];
    bool has_any_offset, has_selected_offset;
    struct group_position *positions; /* those to copy, sorted */
    int position_count;
    struct group_position *present; /* in the destination, sorted */
    int present_count;
};

struct mirror_groups {
    struct mirror_round *round;
    const struct mirror_copier *copier;
    enum mirror_side side; /* of the current step */
    struct mirror_group *items;
    struct mirror_call *calls;
    int count;
    struct mirror_call *unlisted; /* FindCoordinator for the groups that only the destination lists */
    int unlisted_count;
};

static bool mirror_group_is_share(const struct mirror_group *group)
{
    return slice_equal_string(group->sides[MIRROR_SOURCE].protocol_type, "share");
}

static bool mirror_group_has_members(const struct mirror_group *group, enum mirror_side side)
{
    struct slice state = group->sides[side].state;
    return !slice_is_null(state) && !words_equal(state, "Empty") && !words_equal(state, "Dead");
}

/* A group has moved if it has no members in the source and has had some in the destination. It must not be rewound
 * while they restart. A share group does not show whether it has had any, so it counts as moved. */
static bool mirror_group_has_moved(const struct mirror_group *group)
{
    return !mirror_group_has_members(group, MIRROR_SOURCE) && group->sides[MIRROR_DESTINATION].protocol_type.length > 0;
}

/* True if there is no error. */
static bool mirror_group_accept(struct mirror_groups *groups, const struct mirror_group *group, const char *what,
                                int16_t error)
{
    if (error != KAFKA_ERROR_NONE)
        mirror_refusal(groups->round, groups->side, what, group->id, error, SLICE_NULL);
    return error == KAFKA_ERROR_NONE;
}

/* `build` may leave the call without a request. A group whose request gets no response is not copied in this round. */
static void mirror_groups_step(struct mirror_groups *groups,
                               void (*build)(struct mirror_groups *, struct mirror_group *, struct mirror_call *),
                               void (*take)(struct mirror_groups *, struct mirror_group *, const void *response))
{
    for (int i = 0; i < groups->count; i++) {
        groups->calls[i] = (struct mirror_call){.node = groups->items[i].sides[groups->side].coordinator};
        if (groups->side == MIRROR_SOURCE || groups->items[i].position_count > 0)
            build(groups, &groups->items[i], &groups->calls[i]);
    }
    mirror_call_all(groups->round, groups->side, groups->calls, groups->count);
    for (int i = 0; i < groups->count; i++)
        if (groups->calls[i].response != NULL)
            take(groups, &groups->items[i], groups->calls[i].response);
        else if (groups->calls[i].request != NULL)
            groups->items[i].position_count = 0;
}

static void mirror_groups_request(struct mirror_groups *groups, struct mirror_call *call, int16_t api_key,
                                  int16_t version_max, const void *request)
{
    call->api_key = api_key;
    call->version_max = version_max;
    call->request = arena_copy(&groups->round->arena, request, wire_api_find(api_key)->request->root->size);
}

/* ---- groups and their states ------------------------------------------------------------------------------------- */

static void mirror_group_find(struct mirror_groups *groups, struct mirror_group *group, struct mirror_call *call)
{
    call->node = NETWORK_ANY_BROKER;
    call->api_key = API_FIND_COORDINATOR;
    call->request = network_coordinator_request(&groups->round->arena, CLIENT_COORDINATOR_GROUP, group->id);
}

static void mirror_group_find_done(struct mirror_groups *groups, struct mirror_group *group, const void *message)
{
    struct find_coordinator_response_coordinator found = network_coordinator(message);
    group->sides[MIRROR_DESTINATION].coordinator = found.node_id;
    if (!mirror_group_accept(groups, group, "find the coordinator of group", found.error_code))
        group->position_count = 0;
}

static void mirror_groups_take_listed(struct mirror_groups *groups, int32_t node,
                                      const struct list_groups_response_listed_group *listed)
{
    struct mirror_round *round = groups->round;
    struct mirror_listing listing = {node, listed->group_state.length > 0 ? listed->group_state : SLICE_LITERAL(""),
                                     listed->protocol_type};
    struct mirror_group group = {.id = listed->group_id, .sides[MIRROR_SOURCE] = listing}, *known = NULL;
    if (slice_starts_with(group.id, SLICE_LITERAL(MIRROR_GROUP_PREFIX)) ||
        !mirror_filter_selects(round, &round->mirror->groups, group.id))
        return;
    if (groups->side == MIRROR_SOURCE) {
        ARRAY_APPEND(&round->arena, groups->items, groups->count, &group);
        return;
    }
    if (groups->count > 0)
        known = bsearch(&group, groups->items, (size_t)groups->count, sizeof group, array_compare_slices);
    if (known != NULL && known->sides[MIRROR_DESTINATION].coordinator == node) {
        known->sides[MIRROR_DESTINATION] = listing;
    } else if (known == NULL && round->is_final) {
        struct mirror_call call = {0};
        mirror_group_find(groups, &group, &call);
        ARRAY_APPEND(&round->arena, groups->unlisted, groups->unlisted_count, &call);
    }
}

static void mirror_groups_list(struct mirror_groups *groups)
{
    struct mirror_call *calls;
    int count =
        mirror_call_brokers(groups->round, groups->side, API_LIST_GROUPS, &(struct list_groups_request){0}, &calls);
    for (int i = 0; i < count; i++) {
        const struct list_groups_response *response = calls[i].response;
        if (response != NULL && response->error_code != KAFKA_ERROR_NONE)
            mirror_refusal(groups->round, groups->side, "list the groups", SLICE_NULL, response->error_code,
                           SLICE_NULL);
        for (int32_t k = 0; response != NULL && k < response->groups.count; k++)
            mirror_groups_take_listed(groups, calls[i].node, &response->groups.items[k]);
    }
}

static void mirror_group_describe(struct mirror_groups *groups, struct mirror_group *group, struct mirror_call *call)
{
    struct describe_groups_request request = {.groups = {&group->id, 1},
                                              .include_authorized_operations = groups->side == MIRROR_DESTINATION};
    if (groups->side == MIRROR_DESTINATION || group->sides[MIRROR_SOURCE].state.length == 0)
        mirror_groups_request(groups, call, API_DESCRIBE_GROUPS, MIRROR_DESCRIBE_GROUPS_VERSION, &request);
}

static void mirror_group_describe_done(struct mirror_groups *groups, struct mirror_group *group, const void *message)
{
    const struct describe_groups_response *response = message;
    const struct describe_groups_response_described_group *described = response->groups.items;
    if (response->groups.count != 1 || !mirror_group_accept(groups, group, "describe the group", described->error_code))
        return;
    if (groups->side == MIRROR_SOURCE)
        group->sides[MIRROR_SOURCE].state = described->group_state;
    else if (!mirror_is_authorized(described->authorized_operations, ACL_READ))
        mirror_group_accept(groups, group, "commit the offsets of group", KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED);
}

/* ---- reading offsets --------------------------------------------------------------------------------------------- */

static void mirror_group_take_source_offset(struct mirror_groups *groups, struct mirror_group *group,
                                            struct group_position position, int16_t error)
{
    const struct mirror_topic *topic = mirror_topic_find(groups->round, position.topic);
    const struct mirror_partition *partition = mirror_copier_find(groups->copier, position.topic, position.partition);
    group->has_any_offset = true;
    if (topic == NULL || topic->state == MIRROR_WRITABLE)
        return;
    group->has_selected_offset = true;
    if (!mirror_group_accept(groups, group, "read the offsets of group", error) || position.offset < 0 ||
        partition == NULL || !mirror_partition_matches(partition) || !mirror_topic_follows(groups->round, topic))
        return;
    position.offset = MIN(position.offset, partition->copy_end);
    ARRAY_APPEND(&groups->round->arena, group->positions, group->position_count, &position);
}

static void mirror_group_take_offset(struct mirror_groups *groups, struct mirror_group *group,
                                     struct group_position position, int16_t error)
{
    if (groups->side == MIRROR_SOURCE)
        mirror_group_take_source_offset(groups, group, position, error);
    else
        ARRAY_APPEND(&groups->round->arena, group->present, group->present_count, &position);
}

static void mirror_group_fetch(struct mirror_groups *groups, struct mirror_group *group, struct mirror_call *call)
{
    struct describe_share_group_offsets_request_group share = {.group_id = group->id, .topics.count = -1};
    if (mirror_group_is_share(group))
        mirror_groups_request(groups, call, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0,
                              &(struct describe_share_group_offsets_request){
                                  .groups = {arena_copy(&groups->round->arena, &share, sizeof share), 1}});
    else
        mirror_groups_request(
            groups, call, API_OFFSET_FETCH, MIRROR_OFFSET_FETCH_VERSION,
            &(struct offset_fetch_request){.group_id = group->id,
                                           .topics.count = -1,
                                           .require_stable = groups->round->is_final && groups->side == MIRROR_SOURCE});
}

static int16_t mirror_group_take_share_offsets(struct mirror_groups *groups, struct mirror_group *group,
                                               const struct describe_share_group_offsets_response *response)
{
    if (response->groups.count != 1)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    for (int32_t t = 0; t < response->groups.items[0].topics.count; t++) {
        const struct describe_share_group_offsets_response_topic *topic = &response->groups.items[0].topics.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            const struct describe_share_group_offsets_response_partition *found = &topic->partitions.items[p];
            struct group_position position = {
                .topic = topic->topic_name, .partition = found->partition_index, .offset = found->start_offset};
            mirror_group_take_offset(groups, group, position, found->error_code);
        }
    }
    return response->groups.items[0].error_code;
}

static int16_t mirror_group_take_committed(struct mirror_groups *groups, struct mirror_group *group,
                                           const struct offset_fetch_response *response)
{
    for (int32_t t = 0; t < response->topics.count; t++) {
        const struct offset_fetch_response_offset_fetch_response_topic *topic = &response->topics.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            const struct offset_fetch_response_offset_fetch_response_partition *found = &topic->partitions.items[p];
            struct group_position position = {.topic = topic->name,
                                              .partition = found->partition_index,
                                              .offset = found->committed_offset,
                                              .metadata = found->metadata};
            mirror_group_take_offset(groups, group, position, found->error_code);
        }
    }
    return response->error_code;
}

static void mirror_group_fetch_done(struct mirror_groups *groups, struct mirror_group *group, const void *message)
{
    int16_t error = mirror_group_is_share(group) ? mirror_group_take_share_offsets(groups, group, message)
                                                 : mirror_group_take_committed(groups, group, message);
    if (error != KAFKA_ERROR_GROUP_ID_NOT_FOUND &&
        !mirror_group_accept(groups, group, "read the offsets of group", error))
        group->position_count = 0;
    ARRAY_SORT(group->positions, group->position_count, group_position_compare);
    ARRAY_SORT(group->present, group->present_count, group_position_compare);
}

/* ---- writing offsets --------------------------------------------------------------------------------------------- */

/* Returns whether the positions are to be written, and removes those that would overwrite a consumer's. */
static bool mirror_group_decide(struct mirror_round *round, struct mirror_group *group)
{
    bool is_ahead = false, is_behind = false, is_due = round->renews_offsets && !mirror_group_is_share(group);
    if (group->present_count > 0 && slice_is_null(group->sides[MIRROR_DESTINATION].state)) {
        mirror_problem(round, "The destination has offsets of group '%.*s', but does not list it.",
                       SLICE_ARG(group->id));
        return false;
    }
    int count = 0;
    for (int i = 0; i < group->position_count; i++) {
        const struct group_position *wanted = &group->positions[i], *present = NULL;
        if (group->present_count > 0)
            present =
                bsearch(wanted, group->present, (size_t)group->present_count, sizeof *wanted, group_position_compare);
        int64_t offset = present == NULL ? -1 : present->offset;
        is_behind |= offset < wanted->offset;
        is_ahead |= offset > wanted->offset;
        bool stays =
            round->has_switched ? offset >= wanted->offset : offset > wanted->offset && mirror_group_has_moved(group);
        is_due |= present == NULL ||
                  (!stays && (offset != wanted->offset || slice_compare(present->metadata, wanted->metadata) != 0));
        if (!stays)
            group->positions[count++] = *wanted;
    }
    group->position_count = count;
    if (mirror_group_has_members(group, MIRROR_DESTINATION)) {
        (round->is_final && is_behind ? mirror_problem : mirror_warning)(
            round,
            "The group '%.*s' has members in the destination, so its offsets are not copied. Stop them, or add it to "
            "mirror.groups.exclude.",
            SLICE_ARG(group->id));
        return false;
    }
    if (is_ahead && mirror_group_has_moved(group))
        mirror_warning(round,
                       "The group '%.*s' is idle in the source and ahead in the destination, so it is not rewound. "
                       "If you have reset it in the source, reset it there too.",
                       SLICE_ARG(group->id));
    return is_due;
}

/* With it, the coordinator refuses the offsets once the topic is writable. */
static struct slice mirror_groups_condition(const struct mirror_groups *groups, struct slice topic)
{
    return groups->round->has_switched ? SLICE_NULL
                                       : mirror_topic_find(groups->round, topic)->sides[MIRROR_DESTINATION].setting;
}

static bool mirror_group_ends_topic(const struct mirror_group *group, int index)
{
    return index + 1 == group->position_count ||
           !slice_equal(group->positions[index].topic, group->positions[index + 1].topic);
}

static void mirror_group_alter_share(struct mirror_groups *groups, struct mirror_group *group, struct mirror_call *call)
{
    struct arena *arena = &groups->round->arena;
    struct alter_share_group_offsets_request request = {.group_id = group->id};
    struct alter_share_group_offsets_request_topic topic = {0};
    for (int i = 0; i < group->position_count; i++) {
        struct alter_share_group_offsets_request_partition item = {.partition_index = group->positions[i].partition,
                                                                   .start_offset = group->positions[i].offset};
        ARRAY_APPEND(arena, topic.partitions.items, topic.partitions.count, &item);
        if (!mirror_group_ends_topic(group, i))
            continue;
        topic.topic_name = group->positions[i].topic;
        topic.ringmain_mirror = mirror_groups_condition(groups, topic.topic_name);
        ARRAY_APPEND(arena, request.topics.items, request.topics.count, &topic);
        memset(&topic, 0, sizeof topic);
    }
    mirror_groups_request(groups, call, API_ALTER_SHARE_GROUP_OFFSETS, 0, &request);
}

static void mirror_group_commit(struct mirror_groups *groups, struct mirror_group *group, struct mirror_call *call)
{
    struct arena *arena = &groups->round->arena;
    struct offset_commit_request request = {.group_id = group->id, .generation_id_or_member_epoch = -1};
    struct offset_commit_request_offset_commit_request_topic topic = {0};
    if (mirror_group_is_share(group)) {
        mirror_group_alter_share(groups, group, call);
        return;
    }
    for (int i = 0; i < group->position_count; i++) {
        const struct group_position *position = &group->positions[i];
        struct offset_commit_request_offset_commit_request_partition item = {.partition_index = position->partition,
                                                                             .committed_offset = position->offset,
                                                                             .committed_leader_epoch = -1,
                                                                             .committed_metadata = position->metadata};
        ARRAY_APPEND(arena, topic.partitions.items, topic.partitions.count, &item);
        if (!mirror_group_ends_topic(group, i))
            continue;
        topic.name = position->topic;
        topic.ringmain_mirror = mirror_groups_condition(groups, topic.name);
        ARRAY_APPEND(arena, request.topics.items, request.topics.count, &topic);
        memset(&topic, 0, sizeof topic);
    }
    mirror_groups_request(groups, call, API_OFFSET_COMMIT, MIRROR_OFFSET_COMMIT_VERSION, &request);
}

static void mirror_group_commit_done(struct mirror_groups *groups, struct mirror_group *group, const void *message)
{
    static const char what[] = "commit the offsets of group";
    if (mirror_group_is_share(group)) {
        const struct alter_share_group_offsets_response *response = message;
        mirror_group_accept(groups, group, what, response->error_code);
        for (int32_t t = 0; t < response->responses.count; t++)
            for (int32_t p = 0; p < response->responses.items[t].partitions.count; p++)
                mirror_group_accept(groups, group, what, response->responses.items[t].partitions.items[p].error_code);
    } else {
        const struct offset_commit_response *response = message;
        for (int32_t t = 0; t < response->topics.count; t++)
            for (int32_t p = 0; p < response->topics.items[t].partitions.count; p++)
                mirror_group_accept(groups, group, what, response->topics.items[t].partitions.items[p].error_code);
    }
}

/* ---- the steps --------------------------------------------------------------------------------------------------- */

/* Consumers that have not committed yet may be reading any topic. */
static void mirror_group_report(struct mirror_round *round, const struct mirror_group *group)
{
    struct slice type = group->sides[MIRROR_SOURCE].protocol_type;
    bool consumes = slice_equal_string(type, "consumer") || slice_equal_string(type, "streams");
    if (group->has_selected_offset)
        names_add(&round->groups, &round->arena, arena_string(&round->arena, group->id.data, group->id.length));
    if (round->is_final && mirror_group_has_members(group, MIRROR_SOURCE) &&
        (group->has_selected_offset || (consumes && !group->has_any_offset)))
        mirror_problem(round,
                       "The group '%.*s' has members in the source. Stop them, or add it to mirror.groups.exclude.",
                       SLICE_ARG(group->id));
}

/* ListGroups leaves out, without any error, the groups that the user may not describe. */
static void mirror_groups_check_access(struct mirror_groups *groups)
{
    bool wants_all = strcmp(groups->round->mirror->groups.include.items[0].text, ".*") == 0;
    struct slice unused = SLICE_LITERAL(MIRROR_GROUP_PREFIX);
    const struct describe_groups_response *response =
        mirror_call(groups->round, MIRROR_SOURCE, NETWORK_ANY_BROKER, API_DESCRIBE_GROUPS,
                    &(struct describe_groups_request){.groups = {&unused, 1}});
    if (response != NULL && response->groups.count == 1 &&
        response->groups.items[0].error_code == KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED)
        (groups->count == 0 && wants_all ? mirror_problem : mirror_warning)(
            groups->round, "The source may hide groups, because the mirror's user lacks Describe on them. To copy "
                           "none, leave mirror.groups.include empty.");
}

/* It also leaves out those whose partition of the offsets topic has no leader. That topic may be hidden as well. */
static void mirror_groups_check_coordinators(struct mirror_groups *groups)
{
    struct mirror_round *round = groups->round;
    struct leader leader;
    int16_t error = KAFKA_ERROR_NONE;
    for (int32_t i = 0; error == KAFKA_ERROR_NONE; i++)
        error = leaders_find(round->metadata[MIRROR_SOURCE], SLICE_LITERAL("__consumer_offsets"), i, &leader);
    bool is_offline = error == KAFKA_ERROR_LEADER_NOT_AVAILABLE;
    mirror_call_all(round, MIRROR_SOURCE, groups->unlisted, groups->unlisted_count);
    for (int i = 0; i < groups->unlisted_count; i++)
        is_offline |=
            groups->unlisted[i].response != NULL &&
            network_coordinator(groups->unlisted[i].response).error_code == KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE;
    if (is_offline)
        mirror_problem(round, "Some groups have no coordinator in the source, so their offsets cannot be read.");
}

void mirror_copy_offsets(struct mirror_round *round, const struct mirror_copier *copier)
{
    struct mirror_groups groups = {.round = round, .copier = copier, .side = MIRROR_SOURCE};
    if (round->mirror->groups.include.count == 0 || round->metadata[MIRROR_SOURCE] == NULL)
        return;
    mirror_groups_list(&groups);
    groups.count = ARRAY_SORT_UNIQUE(groups.items, groups.count, array_compare_slices);
    groups.calls = ARENA_ARRAY(&round->arena, struct mirror_call, (size_t)groups.count);
    if (groups.calls == NULL)
        return;
    if (round->is_dry_run || round->is_final)
        mirror_groups_check_access(&groups);
    mirror_groups_step(&groups, mirror_group_describe, mirror_group_describe_done);
    mirror_groups_step(&groups, mirror_group_fetch, mirror_group_fetch_done);
    for (int i = 0; i < groups.count; i++)
        mirror_group_report(round, &groups.items[i]);
    groups.side = MIRROR_DESTINATION;
    mirror_groups_step(&groups, mirror_group_find, mirror_group_find_done);
    mirror_groups_step(&groups, mirror_group_fetch, mirror_group_fetch_done);
    mirror_groups_list(&groups);
    for (int i = 0; i < groups.count; i++)
        if (groups.items[i].position_count > 0 && !mirror_group_decide(round, &groups.items[i]))
            groups.items[i].position_count = 0;
    if (round->is_dry_run)
        mirror_groups_step(&groups, mirror_group_describe, mirror_group_describe_done);
    else
        mirror_groups_step(&groups, mirror_group_commit, mirror_group_commit_done);
    mirror_groups_check_coordinators(&groups);
}
