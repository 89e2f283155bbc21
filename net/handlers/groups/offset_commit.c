/* OffsetCommit: what does not exist is answered here, the rest by the group (KIP-211, 320, 848: topic ids). */
#include "core/config/mirror_setting.h"
#include "core/group/admin.h"
#include "net/conn/refusals.h"
#include "net/handlers/api.h"
#include "net/handlers/groups/group_call.h"
#include "net/handlers/groups/group_log.h"

enum { FIRST_WITH_TOPIC_IDS = 10 };

typedef struct offset_commit_request_offset_commit_request_topic asked_topic;
typedef struct offset_commit_response_offset_commit_response_topic topic_answer;
typedef struct offset_commit_response_offset_commit_response_partition partition_answer;

struct offset_commit {
    struct group_request base;
    struct offset_commit_request asked;
    struct offset_commit_response response;
    struct group_commit commit;
    partition_answer **places; /* by item of the commit */
    int64_t *old_offsets;      /* likewise; NULL for a member's commit */
    bool is_from_outside;      /* it probably comes from an administrator */
    bool is_of_mirror;         /* it copies the progress of a group, which is no reset */
};

static void finish(struct offset_commit *state, int16_t error)
{
    for (int32_t i = 0; i < state->commit.count; i++)
        state->places[i]->error_code = error != KAFKA_ERROR_NONE ? error : state->commit.items[i].error;
    request_answer(state->base.request, &state->response);
}

/* A consumer that assigns its own partitions sends the same request as an administrator, and its progress must not fill
 * the log. These are the default client ids of Java's admin client and of our command line. */
static bool offset_commit_is_from_tool(struct slice client_id)
{
    const struct slice admin = SLICE_LITERAL("adminclient-");
    return slice_equal_string(client_id, "ringmain") ||
           slice_equal(slice_of(client_id.data, MIN(client_id.length, admin.length)), admin);
}

static void offset_commit_keep_old(struct offset_commit *state, const struct group_machine *machine)
{
    const struct group_commit *commit = &state->commit;
    state->is_from_outside = offset_commit_is_from_tool(state->base.request->header.client_id) ||
                             group_has_had_members(machine, commit->group_id);
    for (int32_t i = 0; i < commit->count; i++)
        state->old_offsets[i] =
            group_committed_offset(machine, commit->group_id, commit->items[i].topic, commit->items[i].partition);
}

static void offset_commit_log_resets(struct offset_commit *state)
{
    struct request *request = state->base.request;
    for (int32_t i = 0; i < state->commit.count; i++) {
        struct group_offset item = state->commit.items[i];
        if (item.error != KAFKA_ERROR_NONE || item.offset == state->old_offsets[i] ||
            (item.offset > state->old_offsets[i] && (!state->is_from_outside || state->is_of_mirror)))
            continue;
        item.topic = refusal_topic(request, request->shard->image, item.topic_id, SLICE_NULL);
        group_log_offset_reset(request, state->commit.group_id, &item, state->old_offsets[i]);
    }
}

static void answered(struct group_call *call)
{
    struct offset_commit *state = CONTAINER_OF(call, struct offset_commit, base.call);
    if (call->error == KAFKA_ERROR_NONE && state->old_offsets != NULL)
        offset_commit_log_resets(state);
    finish(state, call->error);
}

struct found_topic {
    const struct image_topic *topic;
    topic_answer *answer; /* NULL: none yet */
};

static int16_t refusal(const struct offset_commit *state, const struct image_topic *topic, const asked_topic *asked,
                       int32_t partition)
{
    if (topic == NULL)
        return state->base.call.version >= FIRST_WITH_TOPIC_IDS ? KAFKA_ERROR_UNKNOWN_TOPIC_ID
                                                                : KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (!slice_is_null(asked->ringmain_mirror) && mirror_setting_hash(asked->ringmain_mirror) != topic->config.mirror)
        return KAFKA_ERROR_POLICY_VIOLATION; /* a mirror must not rewind a group after a failover */
    return image_partition_at(topic, partition) == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERROR_NONE;
}

static bool add_topic_answer(struct offset_commit *state, struct found_topic *found, const asked_topic *asked)
{
    found->answer = &state->response.topics.items[state->response.topics.count++];
    found->answer->name = asked->name;
    found->answer->topic_id = asked->topic_id;
    found->answer->partitions.items =
        ARENA_ARRAY(state->base.call.arena, partition_answer, (size_t)asked->partitions.count + 1);
    return found->answer->partitions.items != NULL;
}

static partition_answer *add_answer(struct offset_commit *state, struct found_topic *found, const asked_topic *asked,
                                    int32_t partition)
{
    if (found->answer == NULL && !add_topic_answer(state, found, asked))
        return NULL;
    partition_answer *out = &found->answer->partitions.items[found->answer->partitions.count++];
    out->partition_index = partition;
    return out;
}

/* Kafka's order: topics with refused partitions first, in each the refused ones first. One that is not there is
 * answered also when nothing of it was asked for. */
static bool sort_out(struct offset_commit *state, struct found_topic *found, const asked_topic *asked, bool refused)
{
    if (refused && found->topic == NULL && asked->partitions.count == 0)
        return add_topic_answer(state, found, asked);
    for (int32_t i = 0; i < asked->partitions.count; i++) {
        const struct offset_commit_request_offset_commit_request_partition *from = &asked->partitions.items[i];
        int16_t error = refusal(state, found->topic, asked, from->partition_index);
        if ((error != KAFKA_ERROR_NONE) != refused)
            continue;
        partition_answer *out = add_answer(state, found, asked, from->partition_index);
        if (out == NULL)
            return false;
        out->error_code = error;
        if (refused)
            continue;
        state->places[state->commit.count] = out;
        state->commit.items[state->commit.count++] =
            (struct group_offset){.topic = slice_of(found->topic->name, found->topic->name_length),
                                  .topic_id = found->topic->id,
                                  .partition = from->partition_index,
                                  .leader_epoch = from->committed_leader_epoch,
                                  .offset = from->committed_offset,
                                  .metadata = from->committed_metadata};
    }
    return true;
}

static bool prepare(struct offset_commit *state)
{
    const struct image *image = state->base.request->shard->image;
    struct arena *arena = state->base.call.arena;
    size_t topics = (size_t)state->asked.topics.count, partitions = 0;
    state->is_of_mirror = true;
    for (size_t i = 0; i < topics; i++) {
        partitions += (size_t)state->asked.topics.items[i].partitions.count;
        state->is_of_mirror &= !slice_is_null(state->asked.topics.items[i].ringmain_mirror);
    }
    struct found_topic *found = ARENA_ARRAY(arena, struct found_topic, topics + 1);
    state->response.topics.items = ARENA_ARRAY(arena, topic_answer, topics + 1);
    state->commit.items = ARENA_ARRAY(arena, struct group_offset, partitions + 1);
    state->places = ARENA_ARRAY(arena, partition_answer *, partitions + 1);
    if (state->asked.generation_id_or_member_epoch < 0)
        state->old_offsets = ARENA_ARRAY(arena, int64_t, partitions + 1);
    if (arena->failed)
        return false;
    bool made = true;
    for (size_t i = 0; i < topics; i++) {
        const asked_topic *asked = &state->asked.topics.items[i];
        found[i].topic = state->base.call.version >= FIRST_WITH_TOPIC_IDS ? image_topic_by_id(image, asked->topic_id)
                                                                          : image_topic_by_name(image, asked->name);
        made = made && sort_out(state, &found[i], asked, true);
    }
    for (size_t i = 0; i < topics; i++)
        made = made && sort_out(state, &found[i], &state->asked.topics.items[i], false);
    return made;
}

void handle_offset_commit(struct request *request)
{
    struct offset_commit *state = REQUEST_DECODE_NEW(request, struct offset_commit, asked);
    struct group_machine *machine;
    if (state == NULL)
        return;
    group_request_init(&state->base, request, answered);
    WIRE_DEFAULTS(offset_commit_response_schema, &state->response);
    if (!prepare(state)) {
        request_close(request);
        return;
    }
    state->commit.group_id = state->asked.group_id;
    state->commit.member_id = state->asked.member_id;
    state->commit.instance_id = state->asked.group_instance_id;
    state->commit.generation = state->asked.generation_id_or_member_epoch;
    state->commit.retention_ms = state->asked.retention_time_ms;
    if (state->commit.count == 0) {
        finish(state, KAFKA_ERROR_NONE);
        return;
    }
    int16_t error = group_request_enter(&state->base, state->asked.group_id, &machine);
    if (error != KAFKA_ERROR_NONE) {
        finish(state, error);
        return;
    }
    if (state->old_offsets != NULL)
        offset_commit_keep_old(state, machine);
    group_commit(machine, &state->commit, &state->base.call);
    group_request_leave(&state->base, machine, state->asked.group_id);
}
