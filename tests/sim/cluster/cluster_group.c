/* A consumer group in the simulated cluster. Its members commit rising numbers for the partitions that they own; an
 * onlooker reads them back, and keeps to a coordinator for as long as that one answers.
 *
 *   JOIN -> SYNC -> OFFSETS -> COMMIT <-> HEARTBEAT      FindCoordinator before any of them, when none is known
 */
#include "tests/sim/cluster/cluster_world.h"

#include <inttypes.h>
#include <stdlib.h>

#define GROUP SLICE_LITERAL("g")

enum { ID_BYTES = 80, JOINED_MAX = 64, RETRY_MS = 200 };

struct member {
    struct asker asker;
    int number;
    int16_t next_api;
    int32_t coordinator; /* 0: not known */
    int32_t generation;
    uint8_t id_bytes[ID_BYTES];
    struct slice id, key;
    uint8_t owned; /* a bit for each partition */
    int32_t indexes[PARTITIONS];
    int64_t acked_before[PARTITIONS]; /* the OffsetFetch that is on its way */
    int joined_count;
    uint8_t joined[JOINED_MAX][ID_BYTES], shares[JOINED_MAX];
    struct sync_group_request_sync_group_request_assignment assignments[JOINED_MAX];
    union {
        struct find_coordinator_request find;
        struct {
            struct join_group_request_join_group_request_protocol protocol;
            struct join_group_request request;
        } join;
        struct sync_group_request sync;
        struct heartbeat_request beat;
        struct {
            struct offset_fetch_request_offset_fetch_request_topics topic;
            struct offset_fetch_request_offset_fetch_request_group group;
            struct offset_fetch_request request;
        } fetch;
        struct {
            struct offset_commit_request_offset_commit_request_partition parts[PARTITIONS];
            struct offset_commit_request_offset_commit_request_topic topic;
            struct offset_commit_request request;
        } commit;
    };
};

/* ---- questions --------------------------------------------------------------------------------------------------- */

static const void *make_join(struct member *member)
{
    member->join.protocol = (struct join_group_request_join_group_request_protocol){.name = SLICE_LITERAL("round"),
                                                                                    .metadata = SLICE_LITERAL("m")};
    member->join.request = (struct join_group_request){.group_id = GROUP,
                                                       .session_timeout_ms = SESSION_MS,
                                                       .rebalance_timeout_ms = SESSION_MS,
                                                       .member_id = member->id,
                                                       .protocol_type = SLICE_LITERAL("consumer"),
                                                       .protocols = {&member->join.protocol, 1}};
    return &member->join.request;
}

static const void *make_sync(struct member *member)
{
    member->sync = (struct sync_group_request){.group_id = GROUP,
                                               .generation_id = member->generation,
                                               .member_id = member->id,
                                               .protocol_type = SLICE_LITERAL("consumer"),
                                               .protocol_name = SLICE_LITERAL("round"),
                                               .assignments = {member->assignments, member->joined_count}};
    return &member->sync;
}

static const void *make_beat(struct member *member)
{
    member->beat =
        (struct heartbeat_request){.group_id = GROUP, .generation_id = member->generation, .member_id = member->id};
    return &member->beat;
}

static const void *make_fetch(struct member *member)
{
    const struct cluster *cluster = member->asker.cluster;
    memcpy(member->acked_before, cluster->group.acked, sizeof member->acked_before);
    for (int32_t i = 0; i < PARTITIONS; i++)
        member->indexes[i] = i;
    member->fetch.topic =
        (struct offset_fetch_request_offset_fetch_request_topics){.name = SLICE_LITERAL(TOPIC),
                                                                  .topic_id = cluster->topic_id,
                                                                  .partition_indexes = {member->indexes, PARTITIONS}};
    member->fetch.group = (struct offset_fetch_request_offset_fetch_request_group){
        .group_id = GROUP, .member_epoch = -1, .topics = {&member->fetch.topic, 1}};
    WIRE_DEFAULTS(offset_fetch_request_schema, &member->fetch.request);
    member->fetch.request.groups.items = &member->fetch.group;
    member->fetch.request.groups.count = 1;
    member->fetch.request.require_stable = true;
    return &member->fetch.request;
}

static const void *make_commit(struct member *member)
{
    struct cluster *cluster = member->asker.cluster;
    int32_t count = 0;
    for (int32_t i = 0; i < PARTITIONS; i++)
        if (member->owned >> i & 1)
            member->commit.parts[count++] = (struct offset_commit_request_offset_commit_request_partition){
                .partition_index = i, .committed_offset = ++cluster->group.asked[i], .committed_leader_epoch = -1};
    member->commit.topic = (struct offset_commit_request_offset_commit_request_topic){
        .name = SLICE_LITERAL(TOPIC), .topic_id = cluster->topic_id, .partitions = {member->commit.parts, count}};
    member->commit.request = (struct offset_commit_request){.group_id = GROUP,
                                                            .generation_id_or_member_epoch = member->generation,
                                                            .member_id = member->id,
                                                            .retention_time_ms = -1,
                                                            .topics = {&member->commit.topic, 1}};
    return &member->commit.request;
}

static void member_step(struct asker *asker)
{
    static const void *(*const makers[])(struct member *) = {
        [API_JOIN_GROUP] = make_join,    [API_SYNC_GROUP] = make_sync,      [API_HEARTBEAT] = make_beat,
        [API_OFFSET_FETCH] = make_fetch, [API_OFFSET_COMMIT] = make_commit,
    };
    struct member *member = CONTAINER_OF(asker, struct member, asker);
    bool waits_for_others = member->next_api == API_JOIN_GROUP || member->next_api == API_SYNC_GROUP;
    asker->patience_ms = CALL_MS + (waits_for_others && member->coordinator != 0 ? SESSION_MS : 0);
    if (member->coordinator != 0) {
        asker_ask(asker, member->coordinator, member->next_api, makers[member->next_api](member));
        return;
    }
    member->key = GROUP;
    member->find = (struct find_coordinator_request){.key = GROUP, .coordinator_keys = {&member->key, 1}};
    asker_ask(asker, cluster_between(asker->cluster, 1, asker->cluster->count), API_FIND_COORDINATOR, &member->find);
}

/* ---- answers: each gives its error ------------------------------------------------------------------------------- */

static struct slice keep_id(uint8_t to[ID_BYTES], struct slice id)
{
    ASSERT(id.length <= ID_BYTES);
    memcpy(to, id.data, id.length);
    return slice_of(to, id.length);
}

static int16_t take_coordinator(struct member *member, const struct find_coordinator_response *response)
{
    int16_t error = response->coordinators.items[0].error_code;
    member->coordinator = error == KAFKA_ERROR_NONE ? response->coordinators.items[0].node_id : 0;
    return error;
}

static int16_t take_join(struct member *member, const struct join_group_response *response)
{
    if (response->error_code != KAFKA_ERROR_NONE && response->error_code != KAFKA_ERROR_MEMBER_ID_REQUIRED)
        return response->error_code;
    member->id = keep_id(member->id_bytes, response->member_id);
    member->generation = response->generation_id;
    member->joined_count = response->members.count;
    ASSERT(member->joined_count <= JOINED_MAX && member->generation < HISTORY);
    for (int i = 0; i < member->joined_count; i++) {
        member->shares[i] = 0;
        for (int partition = i; partition < PARTITIONS; partition += member->joined_count)
            member->shares[i] |= (uint8_t)(1 << partition);
        member->assignments[i].member_id = keep_id(member->joined[i], response->members.items[i].member_id);
        member->assignments[i].assignment = slice_of(&member->shares[i], 1);
    }
    member->next_api = response->error_code == KAFKA_ERROR_NONE ? API_SYNC_GROUP : API_JOIN_GROUP;
    return KAFKA_ERROR_NONE;
}

static int16_t take_sync(struct member *member, const struct sync_group_response *response)
{
    struct cluster *cluster = member->asker.cluster;
    int8_t *owners = cluster->group.owners[member->generation];
    if (response->error_code != KAFKA_ERROR_NONE)
        return response->error_code;
    member->owned = response->assignment.length == 1 ? response->assignment.data[0] : 0;
    for (int i = 0; i < PARTITIONS; i++) {
        if ((member->owned >> i & 1) == 0)
            continue;
        if (owners[i] != 0 && owners[i] != member->number + 1)
            cluster_broke(cluster, "K5: partition %d has two owners in generation %d", i, member->generation);
        owners[i] = (int8_t)(member->number + 1);
    }
    if (member->generation > cluster->group.generation)
        cluster->group.generation = member->generation;
    member->next_api = API_OFFSET_FETCH;
    return KAFKA_ERROR_NONE;
}

static int16_t take_offsets(struct member *member, const struct offset_fetch_response *response)
{
    const struct cluster *cluster = member->asker.cluster;
    if (response->groups.items[0].error_code != KAFKA_ERROR_NONE)
        return response->groups.items[0].error_code;
    for (int i = 0; i < PARTITIONS; i++) {
        const struct offset_fetch_response_offset_fetch_response_partitions *told =
            &response->groups.items[0].topics.items[0].partitions.items[i];
        int64_t offset = told->committed_offset < 0 ? 0 : told->committed_offset;
        if (told->error_code != KAFKA_ERROR_NONE)
            return told->error_code;
        if (offset < member->acked_before[i] || offset > cluster->group.asked[i])
            cluster_broke(cluster, "K5: node %d tells offset %" PRId64 " of partition %d, %" PRId64 " was committed",
                          member->coordinator, offset, i, member->acked_before[i]);
    }
    member->next_api = member->number < cluster->group.count ? API_HEARTBEAT : API_OFFSET_FETCH;
    return KAFKA_ERROR_NONE;
}

static int16_t take_commit(struct member *member, const struct offset_commit_response *response)
{
    struct cluster_group *group = &member->asker.cluster->group;
    int16_t error = response->topics.items[0].partitions.items[0].error_code;
    for (int32_t i = 0; error == KAFKA_ERROR_NONE && i < member->commit.topic.partitions.count; i++) {
        int32_t index = member->commit.parts[i].partition_index;
        if (member->commit.parts[i].committed_offset > group->acked[index])
            group->acked[index] = member->commit.parts[i].committed_offset;
        group->has_moved[index] = true;
    }
    group->commits += error == KAFKA_ERROR_NONE;
    member->next_api = API_HEARTBEAT;
    return error;
}

static int16_t take_answer(struct member *member)
{
    union {
        struct find_coordinator_response find;
        struct join_group_response join;
        struct sync_group_response sync;
        struct offset_fetch_response fetch;
        struct offset_commit_response commit;
        struct heartbeat_response beat;
    } response;
    if (!asker_read(&member->asker, &response))
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    switch (member->asker.call.api_key) {
    case API_FIND_COORDINATOR:
        return take_coordinator(member, &response.find);
    case API_JOIN_GROUP:
        return take_join(member, &response.join);
    case API_SYNC_GROUP:
        return take_sync(member, &response.sync);
    case API_OFFSET_FETCH:
        return take_offsets(member, &response.fetch);
    case API_OFFSET_COMMIT:
        return take_commit(member, &response.commit);
    default:
        member->next_api = member->owned != 0 ? API_OFFSET_COMMIT : API_HEARTBEAT;
        return response.beat.error_code;
    }
}

static void member_answered(struct asker *asker)
{
    struct member *member = CONTAINER_OF(asker, struct member, asker);
    int16_t api_key = asker->call.api_key, error = take_answer(member);
    /* A commit without an answer may arrive behind later ones; under an id that is given up it is refused then. */
    bool is_out = error == KAFKA_ERROR_UNKNOWN_MEMBER_ID ||
                  (error == KAFKA_ERROR_NETWORK_EXCEPTION && api_key == API_OFFSET_COMMIT);
    bool rejoins = is_out || error == KAFKA_ERROR_ILLEGAL_GENERATION || error == KAFKA_ERROR_REBALANCE_IN_PROGRESS;
    if (error == KAFKA_ERROR_NONE) {
        if (api_key == API_HEARTBEAT || api_key == API_OFFSET_COMMIT || api_key == API_OFFSET_FETCH)
            asker_pause(asker, 50 + asker->cluster->think_ms);
        return;
    }
    cluster_say(asker->cluster, "member %d, API %d at node %d: %s", member->number, api_key, member->coordinator,
                kafka_error_name(error));
    if (!rejoins && !kafka_error_retriable(error))
        cluster_broke(asker->cluster, "K9: member %d, API %d: %s", member->number, api_key, kafka_error_name(error));
    if (is_out)
        member->id.length = 0;
    if (rejoins || api_key == API_SYNC_GROUP)
        member->next_api = API_JOIN_GROUP;
    if (kafka_error_retriable(error)) {
        member->coordinator = 0;
        asker->next_ns = sim_now_ns(asker->cluster->sim) + RETRY_MS * MS;
    }
}

/* ---- all of them ------------------------------------------------------------------------------------------------- */

void cluster_open_group(struct cluster *cluster)
{
    struct cluster_group *group = &cluster->group;
    if (cluster_one_in(cluster, 2))
        return;
    group->count = cluster_between(cluster, 1, MEMBERS_MAX);
    group->members = calloc((size_t)group->count + 1, sizeof *group->members);
    for (int i = 0; i <= group->count; i++) {
        struct member *member = &group->members[i];
        member->number = i;
        member->id = slice_of(member->id_bytes, 0);
        member->next_api = i < group->count ? API_JOIN_GROUP : API_OFFSET_FETCH;
        asker_open(&member->asker, cluster, member_step, member_answered);
    }
}

void cluster_turn_group(struct cluster *cluster)
{
    for (int i = 0; cluster->group.members != NULL && i <= cluster->group.count; i++)
        asker_turn(&cluster->group.members[i].asker);
}

bool cluster_group_is_stable(struct cluster *cluster)
{
    for (int i = 0; i < cluster->group.count; i++)
        if (cluster->group.members[i].owned == 0 || cluster->group.members[i].generation != cluster->group.generation)
            return false;
    return true;
}

bool cluster_group_has_moved(struct cluster *cluster)
{
    for (int i = 0; i < PARTITIONS && cluster->group.count > 0; i++)
        if (!cluster->group.has_moved[i])
            return false;
    return true;
}

void cluster_close_group(struct cluster *cluster)
{
    for (int i = 0; cluster->group.members != NULL && i <= cluster->group.count; i++)
        asker_close(&cluster->group.members[i].asker);
    free(cluster->group.members);
}
