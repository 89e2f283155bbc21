#include "replication/follower/seek.h"

#include "core/wire/error.h"

#include <stdio.h>

enum { RESPONSE_BYTES = 1 << 20, SEEKS_MAX = 32 };

struct seek *seek_open(struct following *following)
{
    struct leader *leader = following->leader;
    struct seek *seek = leader->seek_count >= SEEKS_MAX ? NULL : MEM_NEW(leader->fetchers->mem, struct seek);
    if (seek == NULL) {
        following_done(following, true);
        return NULL;
    }
    list_push_back(&leader->seeks, &seek->link);
    leader->seek_count++;
    seek->following = following;
    seek->leader = leader;
    seek->leader_epoch = following->sent.leader_epoch;
    arena_init(&seek->arena, leader->fetchers->mem, RESPONSE_BYTES);
    snprintf(seek->name, sizeof seek->name, "%s", following->partition->topic);
    return seek;
}

struct following *seek_close(struct seek *seek)
{
    struct following *following = seek->following;
    struct leader *leader = seek->leader;
    list_remove(&seek->link);
    leader->seek_count--;
    arena_fini(&seek->arena);
    MEM_DELETE(leader->fetchers->mem, seek);
    leader_look(leader);
    return following;
}

static void seek_deliver(struct seek *seek, bool is_good, int64_t offset, int32_t epoch)
{
    struct following *following = seek->following;
    struct partition_position position;
    if (is_good && following != NULL && following->partition != NULL &&
        partition_follow_position(following->partition, &position) && position.leader_epoch == seek->leader_epoch) {
        seek->answer(seek, offset, epoch);
        return;
    }
    if (seek_close(seek) != NULL)
        following_done(following, true);
}

static void seek_send(struct seek *seek, seek_answer *answer)
{
    arena_reset(&seek->arena);
    seek->answer = answer;
    seek->call.timeout_ms = (int32_t)fetchers_image(seek->leader->fetchers)->config->replica_socket_timeout_ms;
    seek->call.arena = &seek->arena;
    node_link_request(&seek->leader->node, &seek->call);
}

static void seek_ask_offset_done(struct node_call *call)
{
    struct seek *seek = CONTAINER_OF(call, struct seek, call);
    struct list_offsets_response response;
    if (call->err != ERR_OK || peer_decode(&call->got, &response) != ERR_OK || response.topics.count != 1 ||
        response.topics.items[0].partitions.count != 1) {
        seek_deliver(seek, false, -1, -1);
        return;
    }
    const struct list_offsets_response_list_offsets_partition_response *part =
        response.topics.items[0].partitions.items;
    seek_deliver(seek, part->error_code == KAFKA_ERROR_NONE, part->offset, part->leader_epoch);
}

void seek_ask_offset(struct seek *seek, int64_t timestamp, seek_answer *answer)
{
    WIRE_DEFAULTS(list_offsets_request_schema, &seek->offsets.request);
    wire_set_defaults(&list_offsets_request_list_offsets_topic_struct, &seek->offsets.topic);
    wire_set_defaults(&list_offsets_request_list_offsets_partition_struct, &seek->offsets.part);
    seek->offsets.part.partition_index = seek->following->index;
    seek->offsets.part.current_leader_epoch = seek->leader_epoch;
    seek->offsets.part.timestamp = timestamp;
    seek->offsets.topic.name = slice_from_string(seek->name);
    seek->offsets.topic.partitions.items = &seek->offsets.part;
    seek->offsets.topic.partitions.count = 1;
    seek->offsets.request.replica_id = seek->leader->fetchers->options.node_id;
    seek->offsets.request.topics.items = &seek->offsets.topic;
    seek->offsets.request.topics.count = 1;
    seek->call = (struct node_call){.done = seek_ask_offset_done,
                                    .api_key = API_LIST_OFFSETS,
                                    .version_min = timestamp == SEEK_LATEST_TIERED    ? 9
                                                   : timestamp == SEEK_EARLIEST_LOCAL ? 8
                                                                                      : 4,
                                    .request = &seek->offsets.request};
    seek_send(seek, answer);
}

static void seek_ask_epoch_end_done(struct node_call *call)
{
    struct seek *seek = CONTAINER_OF(call, struct seek, call);
    struct offset_for_leader_epoch_response response;
    if (call->err != ERR_OK || peer_decode(&call->got, &response) != ERR_OK || response.topics.count != 1 ||
        response.topics.items[0].partitions.count != 1) {
        seek_deliver(seek, false, -1, -1);
        return;
    }
    const struct offset_for_leader_epoch_response_epoch_end_offset *part = response.topics.items[0].partitions.items;
    seek_deliver(seek, part->error_code == KAFKA_ERROR_NONE, part->end_offset, part->leader_epoch);
}

void seek_ask_epoch_end(struct seek *seek, int32_t epoch, seek_answer *answer)
{
    seek->epochs.part = (struct offset_for_leader_epoch_request_offset_for_leader_partition){
        .partition = seek->following->index, .current_leader_epoch = seek->leader_epoch, .leader_epoch = epoch};
    seek->epochs.topic = (struct offset_for_leader_epoch_request_offset_for_leader_topic){
        .topic = slice_from_string(seek->name), .partitions = {.items = &seek->epochs.part, .count = 1}};
    seek->epochs.request = (struct offset_for_leader_epoch_request){
        .replica_id = seek->leader->fetchers->options.node_id, .topics = {.items = &seek->epochs.topic, .count = 1}};
    seek->call = (struct node_call){.done = seek_ask_epoch_end_done,
                                    .api_key = API_OFFSET_FOR_LEADER_EPOCH,
                                    .version_min = 3,
                                    .request = &seek->epochs.request};
    seek_send(seek, answer);
}

void seek_give_up(struct following *following)
{
    LIST_EACH(link, &following->leader->seeks)
    {
        struct seek *seek = CONTAINER_OF(link, struct seek, link);
        if (seek->following != following)
            continue;
        seek->following = NULL;
        following_done(following, false);
    }
}
