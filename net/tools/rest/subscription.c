/* The requests that choose a consumer instance's partitions and positions, and that commit them. */
#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/duration.h"
#include "net/tools/rest/instance.h"

enum { REST_LIST_MAX = 10000, REST_PATTERN_MAX_BYTES = 1024, REST_METADATA_MAX_BYTES = 32000 };

/* The partitions that a body names. */
struct rest_positions {
    struct group_position *items; /* sorted */
    int32_t count;
    bool is_absent;
    struct rest_positions *times; /* of a seek: `offset` holds a time for ListOffsets */
};

/* What the entries of a list may have. The first names of `members` are in the order of rest_entry_member. */
struct rest_list_form {
    const char *name, *required, *members;
    bool (*parse_number)(struct json_span span, int64_t *number); /* NULL: only topic and partition are read */
};

enum rest_entry_member { REST_ENTRY_TOPIC, REST_ENTRY_PARTITION, REST_ENTRY_NUMBER, REST_ENTRY_METADATA };

static bool rest_parse_offset(struct json_span span, int64_t *offset)
{
    return rest_integer(span, 0, INT64_MAX - 1, offset);
}

/* A client may send back the records that it has polled. */
#define REST_OFFSET_MEMBERS "topic, partition, offset, metadata, key, raw_key, value, timestamp, headers"

static const struct rest_list_form rest_offset_list = {"offsets", "topic, partition and offset", REST_OFFSET_MEMBERS,
                                                       rest_parse_offset};
static const struct rest_list_form rest_time_list = {"timestamps", "topic, partition and timestamp",
                                                     "topic, partition, timestamp, metadata", rest_time};
static const struct rest_list_form rest_partition_list = {"partitions", "topic and partition", "topic, partition",
                                                          NULL};
static const struct rest_list_form rest_described_list = {"partitions", "topic and partition", REST_OFFSET_MEMBERS,
                                                          NULL};

static bool rest_parse_position(struct json_span object, const struct rest_list_form *form, struct arena *arena,
                                struct group_position *position)
{
    struct json_span members[REST_ENTRY_METADATA + 1];
    int64_t partition;
    if (rest_take_members(object, form->members, members, COUNT_OF(members)).kind != JSON_KIND_MISSING)
        return false;
    position->topic = rest_string(members[REST_ENTRY_TOPIC], arena);
    position->metadata = rest_string(members[REST_ENTRY_METADATA], arena);
    if (!rest_is_name(position->topic) || position->metadata.length > REST_METADATA_MAX_BYTES ||
        (!rest_is_absent(members[REST_ENTRY_METADATA]) && slice_is_null(position->metadata)) ||
        !rest_integer(members[REST_ENTRY_PARTITION], 0, INT32_MAX, &partition))
        return false;
    position->partition = (int32_t)partition;
    return form->parse_number == NULL || form->parse_number(members[REST_ENTRY_NUMBER], &position->offset);
}

/* Keeps the items sorted. The last entry of a partition counts, as in both APIs. False: there are too many. */
static bool rest_put_position(struct rest_positions *positions, const struct group_position *position)
{
    struct group_position *items = positions->items;
    int32_t low = 0;
    for (int32_t high = positions->count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (group_position_compare(&items[middle], position) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == positions->count || group_position_compare(&items[low], position) != 0) {
        if (positions->count == REST_LIST_MAX)
            return false;
        memmove(items + low + 1, items + low, (size_t)(positions->count++ - low) * sizeof *items);
    }
    items[low] = *position;
    return true;
}

/* NULL after the reply. */
static struct rest_positions *rest_parse_positions(struct rest_request *request, struct json_span array,
                                                   const struct rest_list_form *form)
{
    size_t count = array.kind == JSON_KIND_ARRAY ? json_item_count(array) : 0;
    struct rest_positions *positions = ARENA_NEW(request->arena, struct rest_positions);
    struct group_position *items = ARENA_ARRAY(request->arena, struct group_position, MIN(count, REST_LIST_MAX));
    if (positions == NULL || items == NULL) {
        rest_fail_memory(request);
        return NULL;
    }
    *positions = (struct rest_positions){.items = items, .is_absent = rest_is_absent(array)};
    bool is_valid = positions->is_absent || array.kind == JSON_KIND_ARRAY;
    struct json_items elements = json_items_of(array);
    for (struct json_span element; is_valid && json_next_element(&elements, &element);) {
        struct group_position position = {0};
        is_valid =
            rest_parse_position(element, form, request->arena, &position) && rest_put_position(positions, &position);
    }
    if (is_valid)
        return positions;
    rest_fail(request, REST_BAD_PAYLOAD,
              "%s must list at most %d different partitions, each with %s and no unknown member.", form->name,
              REST_LIST_MAX, form->required);
    return NULL;
}

/* For a body that has this list and nothing else. NULL after the reply. */
static struct rest_positions *rest_read_positions(struct rest_request *request, const struct rest_list_form *form)
{
    struct json_span array;
    if (!rest_read_members(request, form->name, &array, 1))
        return NULL;
    if (!rest_is_absent(array))
        return rest_parse_positions(request, array, form);
    rest_fail(request, REST_BAD_PAYLOAD, "The body has no %s.", form->name);
    return NULL;
}

static void rest_open_partition(struct json_writer *json, const struct group_position *position)
{
    json_write_open(json, '{');
    json_put_string(json, "topic", position->topic);
    json_put_int(json, "partition", position->partition);
}

/* Runs request->next once the instance knows its partitions. */
static void rest_when_stable(struct rest_instance *instance)
{
    struct rest_request *request = instance->request;
    int64_t timeout_ms = instance->user->network.timeout_ms, until_ns = instance->began_ns + timeout_ms * NS_PER_MS;
    if (!rest_check_access(request) || rest_instance_report_failure(instance))
        return;
    if (instance->member.state != MEMBER_JOINING) {
        instance->resume = NULL;
        request->next(request);
    } else if (io_now_ns(request->gateway->io) >= until_ns) {
        rest_fail(request, REST_UNAVAILABLE, "The group is still rebalancing.");
    } else {
        rest_instance_wait(instance, rest_when_stable, until_ns);
    }
}

static void rest_then(struct rest_request *request, rest_handler *next)
{
    request->next = next;
    rest_when_stable(request->instance);
}

static struct rest_request *rest_request_of_group_call(struct group_client_call *call)
{
    return CONTAINER_OF(call, struct rest_instance, call)->request;
}

/* ---- the subscription ---- */

static void rest_subscribe_pattern(struct rest_request *request, struct slice text)
{
    struct pattern *pattern;
    char why[WHY_SIZE] = "it must be a string of at most 1024 bytes";
    enum err err = text.length == 0 || text.length > REST_PATTERN_MAX_BYTES
                       ? ERR_INVALID
                       : pattern_compile(request->gateway->mem, text, &pattern, why);
    if (err == ERR_OK)
        err = member_subscribe_pattern(&request->instance->member, pattern);
    if (err == ERR_INVALID)
        rest_fail(request, REST_BAD_PAYLOAD, "topic_pattern is not valid: %s.", why);
    else if (err != ERR_OK)
        rest_fail_memory(request);
    else
        rest_reply(request, 204);
}

static void rest_subscribe_topics(struct rest_request *request, struct json_span array)
{
    size_t count = array.kind == JSON_KIND_ARRAY ? json_item_count(array) : 0, valid = 0;
    struct slice *names = ARENA_ARRAY(request->arena, struct slice, MIN(count, REST_LIST_MAX));
    struct json_items items = json_items_of(array);
    if (names == NULL) {
        rest_fail_memory(request);
        return;
    }
    for (struct json_span name; valid < MIN(count, REST_LIST_MAX) && json_next_element(&items, &name); valid++)
        if (!rest_is_name(names[valid] = rest_string(name, request->arena)))
            break;
    if (count == 0 || valid < count) {
        rest_fail(request, REST_BAD_PAYLOAD, "The body needs topic_pattern, or topics with 1 to %d names.",
                  REST_LIST_MAX);
        return;
    }
    if (member_subscribe(&request->instance->member, names,
                         ARRAY_SORT_UNIQUE(names, (int32_t)count, array_compare_slices)) == ERR_OK)
        rest_reply(request, 204);
    else
        rest_fail_memory(request);
}

void rest_subscribe(struct rest_request *request)
{
    struct json_span members[2];
    if (!rest_read_members(request, "topics, topic_pattern", members, COUNT_OF(members)))
        return;
    struct json_span topics = members[0], pattern = members[1];
    if (!rest_is_absent(topics) && !rest_is_absent(pattern))
        rest_fail(request, REST_WRONG_STATE, "topics and topic_pattern exclude each other.");
    else if (!rest_instance_is_subscribed(request->instance) && request->instance->partition_count > 0)
        rest_fail(request, REST_WRONG_STATE, "The instance has assigned partitions, so it cannot subscribe.");
    else if (rest_is_absent(pattern))
        rest_subscribe_topics(request, topics);
    else
        rest_subscribe_pattern(request, rest_string(pattern, request->arena));
}

/* Strimzi's form: [{"orders": [0, 1]}, ...] */
static void rest_write_partitions_by_topic(struct json_writer *json, const struct rest_instance *instance)
{
    json_write_open(json, '[');
    for (int32_t i = 0; i < instance->partition_count;) {
        struct slice topic = instance->partitions[i].topic;
        json_write_open(json, '{');
        json_write_key(json, topic);
        json_write_open(json, '[');
        for (; i < instance->partition_count && slice_equal(instance->partitions[i].topic, topic); i++)
            json_write_int(json, instance->partitions[i].partition);
        json_write_close(json, ']');
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
}

void rest_get_subscription(struct rest_request *request)
{
    const struct member *member = &request->instance->member;
    struct json_writer *json = rest_open_object(request);
    json_put_open(json, "topics", '[');
    for (int32_t i = 0; i < member->topic_count; i++)
        json_write_string(json, member->topics[i]);
    json_write_close(json, ']');
    if (rest_is_strimzi(request)) {
        json_write_name(json, "partitions");
        rest_write_partitions_by_topic(json, request->instance);
    }
    rest_reply_object(request, 200);
}

static void rest_unsubscribe_resume(struct rest_instance *instance)
{
    if (!rest_instance_is_subscribed(instance))
        rest_reply(instance->request, 204);
}

static void rest_drop_assignment(struct rest_request *request)
{
    rest_instance_clear_partitions(request->instance);
    rest_reply(request, 204);
}

void rest_unsubscribe(struct rest_request *request)
{
    struct rest_instance *instance = request->instance;
    if (rest_instance_is_subscribed(instance)) {
        rest_instance_acknowledge(instance);
        instance->resume = rest_unsubscribe_resume;
        member_leave(&instance->member);
    } else {
        rest_instance_commit_then(request, rest_drop_assignment);
    }
}

/* ---- assigned partitions ---- */

static void rest_assign_done(struct group_client_call *call)
{
    struct rest_request *request = rest_request_of_group_call(call);
    const struct rest_positions *positions = request->state;
    if (call->error != KAFKA_ERROR_NONE) {
        rest_fail_kafka(request, call->error, call->why);
    } else if (!rest_instance_set_partitions(request->instance, positions->items, NULL, positions->count)) {
        rest_fail_memory(request);
    } else {
        rest_instance_resolve(request->instance);
        rest_reply(request, 204);
    }
}

static void rest_fetch_committed(struct rest_request *request, void (*done)(struct group_client_call *call))
{
    struct rest_instance *instance = request->instance;
    struct rest_positions *positions = request->state;
    instance->call.done = done;
    if (group_client_fetch(&instance->offsets, &instance->call, positions->items, positions->count) != ERR_OK)
        rest_fail_memory(request);
}

static void rest_assign_when_committed(struct rest_request *request)
{
    rest_fetch_committed(request, rest_assign_done);
}

/* The reader would retry a partition that does not exist for a long time, and polls would be empty meanwhile. */
static void rest_assign_metadata_done(struct network_call *call)
{
    struct rest_request *request = CONTAINER_OF(call, struct rest_request, call);
    const struct rest_positions *positions = request->state;
    struct leader leader;
    if (call->err != ERR_OK) {
        rest_fail_call(request, call);
        return;
    }
    leaders_sort(call->response);
    for (const struct group_position *it = positions->items; it < positions->items + positions->count; it++) {
        int16_t error = leaders_find(call->response, it->topic, it->partition, &leader);
        if (error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_LEADER_NOT_AVAILABLE)
            continue;
        if (error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION)
            rest_fail(request, REST_NO_PARTITION, "There is no partition %d of topic %.*s.", it->partition,
                      SLICE_ARG(it->topic));
        else
            rest_fail_kafka(request, error, NULL);
        return;
    }
    rest_instance_commit_then(request, rest_assign_when_committed);
}

void rest_assign(struct rest_request *request)
{
    struct rest_positions *positions = rest_read_positions(request, &rest_partition_list);
    if (positions == NULL)
        return;
    request->state = positions;
    if (rest_instance_is_subscribed(request->instance)) {
        rest_fail(request, REST_WRONG_STATE, "The instance has a subscription, so the group assigns its partitions.");
        return;
    }
    struct slice *names = ARENA_ARRAY(request->arena, struct slice, (size_t)positions->count);
    for (int32_t i = 0; names != NULL && i < positions->count; i++)
        names[i] = positions->items[i].topic;
    request->call.done = rest_assign_metadata_done;
    if (names == NULL ||
        leaders_request(&request->user->network, &request->call, names, (size_t)positions->count) != ERR_OK)
        rest_fail_memory(request);
}

static void rest_reply_assignment(struct rest_request *request)
{
    struct json_writer *json = rest_open_object(request);
    json_put_open(json, "partitions", '[');
    for (int32_t i = 0; i < request->instance->partition_count; i++) {
        rest_open_partition(json, &request->instance->partitions[i]);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
    rest_reply_object(request, 200);
}

void rest_get_assignment(struct rest_request *request)
{
    rest_then(request, rest_reply_assignment);
}

/* ---- positions ---- */

static bool rest_check_assigned(struct rest_request *request, const struct rest_positions *positions)
{
    for (const struct group_position *it = positions->items; it < positions->items + positions->count; it++)
        if (rest_instance_index_of(request->instance, it) < 0)
            return rest_fail(request, REST_NOT_ASSIGNED, "Partition %d of topic %.*s is not assigned to the instance.",
                             it->partition, SLICE_ARG(it->topic));
    return true;
}

static void rest_move(struct rest_instance *instance, const struct group_position *position, int64_t offset)
{
    struct reader_range *range = instance->ranges[rest_instance_index_of(instance, position)];
    reader_forget_topic(range);
    reader_seek(&instance->reader, range, offset, READER_NO_END);
    reader_set_paused(&instance->reader, range, false);
}

/* The partitions are checked again, since the group may have rebalanced during the lookup. */
static void rest_seek_finish(struct rest_request *request)
{
    struct rest_instance *instance = request->instance;
    const struct rest_positions *offsets = request->state, *times = offsets->times;
    if (!rest_check_assigned(request, offsets) || !rest_check_assigned(request, times))
        return;
    for (int32_t i = 0; i < offsets->count; i++)
        rest_move(instance, &offsets->items[i], offsets->items[i].offset);
    for (int32_t i = 0; i < times->count; i++)
        rest_move(instance, &times->items[i], instance->query.items[i].offset);
    rest_instance_resolve(instance);
    rest_reply(request, 204);
}

static void rest_seek_lookup_done(struct offsets_query *query)
{
    struct rest_request *request = CONTAINER_OF(query, struct rest_instance, query)->request;
    if (rest_finish_time_lookup(request, query))
        rest_seek_finish(request);
}

static void rest_seek_look_up(struct rest_request *request)
{
    struct rest_instance *instance = request->instance;
    const struct rest_positions *times = ((struct rest_positions *)request->state)->times;
    if (times->count == 0) {
        rest_seek_finish(request);
        return;
    }
    if (!rest_check_assigned(request, times))
        return;
    struct offsets_item *items = ARENA_ARRAY(request->arena, struct offsets_item, (size_t)times->count);
    for (int32_t i = 0; items != NULL && i < times->count; i++)
        items[i] = (struct offsets_item){.topic = times->items[i].topic,
                                         .partition = times->items[i].partition,
                                         .timestamp = times->items[i].offset};
    instance->query = (struct offsets_query){.done = rest_seek_lookup_done,
                                             .items = items,
                                             .count = (size_t)times->count,
                                             .reads_committed = instance->settings.reads_committed,
                                             .retry_ms = REST_LOOKUP_MS,
                                             .silence_ms = request->user->network.timeout_ms};
    if (items == NULL || offsets_start(&instance->query, &request->user->network) != ERR_OK)
        rest_fail_memory(request);
}

void rest_seek(struct rest_request *request)
{
    struct json_span lists[2];
    if (!rest_read_members(request, "offsets, timestamps", lists, COUNT_OF(lists)))
        return;
    struct rest_positions *offsets = rest_parse_positions(request, lists[0], &rest_offset_list);
    struct rest_positions *times = offsets == NULL ? NULL : rest_parse_positions(request, lists[1], &rest_time_list);
    if (times == NULL)
        return;
    offsets->times = times;
    request->state = offsets;
    if (offsets->is_absent && times->is_absent)
        rest_fail(request, REST_BAD_PAYLOAD, "The body has neither offsets nor timestamps.");
    else
        rest_then(request, rest_seek_look_up);
}

static void rest_seek_edge(struct rest_request *request, int64_t edge)
{
    struct rest_positions *times = rest_read_positions(request, &rest_partition_list);
    if (times == NULL)
        return;
    struct rest_positions *offsets = ARENA_NEW(request->arena, struct rest_positions);
    if (offsets == NULL) {
        rest_fail_memory(request);
        return;
    }
    for (int32_t i = 0; i < times->count; i++)
        times->items[i].offset = edge;
    *offsets = (struct rest_positions){.items = times->items, .times = times};
    request->state = offsets;
    if (times->count == 0)
        rest_fail(request, REST_BAD_PAYLOAD, "partitions is empty.");
    else
        rest_then(request, rest_seek_look_up);
}

void rest_seek_beginning(struct rest_request *request)
{
    rest_seek_edge(request, OFFSETS_EARLIEST);
}

void rest_seek_end(struct rest_request *request)
{
    rest_seek_edge(request, OFFSETS_LATEST);
}

/* ---- commits ---- */

static void rest_reply_committed(struct rest_request *request, const struct rest_positions *positions)
{
    struct json_writer *json = rest_json(request);
    json_write_open(json, '[');
    for (int32_t i = 0; i < positions->count; i++) {
        rest_open_partition(json, &positions->items[i]);
        json_put_int(json, "committed", positions->items[i].offset);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
    rest_reply(request, rest_is_strimzi(request) ? 204 : 200);
}

static void rest_commit_done(struct group_client_call *call)
{
    struct rest_request *request = rest_request_of_group_call(call);
    struct rest_instance *instance = request->instance;
    const struct rest_positions *positions = request->state;
    member_hold(&instance->member, 0);
    if (call->error != KAFKA_ERROR_NONE) {
        rest_fail_kafka(request, call->error, call->why);
        return;
    }
    for (const struct group_position *it = positions->items; it < positions->items + positions->count; it++) {
        int32_t index = rest_instance_index_of(instance, it);
        if (index >= 0 && instance->ranges[index]->is_paused) /* it has had no position so far */
            rest_move(instance, it, it->offset);
    }
    rest_reply_committed(request, positions);
}

static bool rest_list_read_positions(struct rest_request *request, struct rest_positions *positions)
{
    const struct rest_instance *instance = request->instance;
    positions->items = ARENA_ARRAY(request->arena, struct group_position, (size_t)instance->partition_count);
    for (int32_t i = 0; positions->items != NULL && i < instance->partition_count; i++)
        if (instance->ranges[i]->next_offset >= 0)
            positions->items[positions->count++] = rest_position_of(instance->ranges[i], request->arena);
    return !request->arena->failed || rest_fail_memory(request);
}

/* The automatic commit is one poll behind, and would undo the client's own commit. The next poll resumes it. */
static void rest_drop_automatic_commit(struct member *member, const struct rest_positions *positions)
{
    for (const struct group_position *it = positions->items; it < positions->items + positions->count; it++) {
        int32_t index = member_find(member, it->topic, it->partition);
        if (index >= 0)
            member->partitions[index].offset = -1;
    }
}

/* An offset that the client names is one in the topic that the instance reads. */
static void rest_add_topic_ids(const struct rest_instance *instance, struct rest_positions *positions)
{
    for (struct group_position *it = positions->items; it < positions->items + positions->count; it++) {
        int32_t index = rest_instance_index_of(instance, it);
        if (index >= 0)
            it->topic_id = reader_topic_id(instance->ranges[index]);
    }
}

static void rest_commit_when_stable(struct rest_request *request)
{
    struct rest_instance *instance = request->instance;
    struct rest_positions *positions = request->state;
    struct group_committer committer = member_committer(&instance->member);
    if (positions->is_absent && !rest_list_read_positions(request, positions))
        return;
    if (positions->count == 0) {
        rest_reply_committed(request, positions);
        return;
    }
    rest_add_topic_ids(instance, positions);
    rest_drop_automatic_commit(&instance->member, positions);
    instance->call.done = rest_commit_done;
    if (group_client_commit(&instance->offsets, &instance->call, &committer, positions->items, positions->count) ==
        ERR_OK)
        member_hold(&instance->member, INT64_MAX); /* a new generation would reject the commit */
    else
        rest_fail_memory(request);
}

/* Confluent's clients name the last record that they have processed, and Strimzi's the next one. Only a body
 * without any member commits all that was polled. */
void rest_commit(struct rest_request *request)
{
    struct json_span body;
    if (!rest_read_object(request, &body))
        return;
    struct rest_positions *positions =
        json_item_count(body) == 0
            ? rest_parse_positions(request, (struct json_span){.kind = JSON_KIND_MISSING}, &rest_offset_list)
            : rest_read_positions(request, &rest_offset_list);
    if (positions == NULL)
        return;
    for (int32_t i = 0; i < positions->count; i++)
        positions->items[i].offset += !rest_is_strimzi(request);
    request->state = positions;
    rest_then(request, rest_commit_when_stable);
}

static void rest_get_committed_done(struct group_client_call *call)
{
    struct rest_request *request = rest_request_of_group_call(call);
    const struct rest_positions *positions = request->state;
    if (call->error != KAFKA_ERROR_NONE) {
        rest_fail_kafka(request, call->error, call->why);
        return;
    }
    struct json_writer *json = rest_open_object(request);
    json_put_open(json, "offsets", '[');
    for (const struct group_position *it = positions->items; it < positions->items + positions->count; it++) {
        if (it->offset < 0)
            continue;
        rest_open_partition(json, it);
        json_put_int(json, "offset", it->offset);
        json_put_string(json, "metadata", slice_is_null(it->metadata) ? SLICE_LITERAL("") : it->metadata);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
    rest_reply_object(request, 200);
}

void rest_get_committed(struct rest_request *request)
{
    struct rest_positions *positions = rest_read_positions(request, &rest_described_list);
    if (positions == NULL)
        return;
    request->state = positions;
    rest_fetch_committed(request, rest_get_committed_done);
}
