/* Handles OFFSET_OUT_OF_RANGE on a follower, like Kafka's AbstractFetcherThread.fetchOffsetAndTruncate.
 *
 * ListOffsets returns the leader's log end offset. If that is below the fetch offset, the replica is truncated to it.
 * Otherwise a second request returns the leader's log start offset, and the replica restarts there. */
#include "replication/partitions/internal.h"

#include "core/wire/error.h"
#include "io/reactor/diag.h"

#include <stdio.h>

enum { LATEST = -1, EARLIEST_LOCAL = -4, RESPONSE_BYTES = 1 << 20, TOPIC_NAME_SIZE = 250 };

struct seek {
    struct node_call call;
    struct following *following; /* NULL: it has another leader by now */
    struct leader *leader;
    struct arena arena;
    int32_t leader_epoch;
    char name[TOPIC_NAME_SIZE]; /* the partition may be deleted before the request is sent */
    struct list_offsets_request request;
    struct list_offsets_request_list_offsets_topic topic;
    struct list_offsets_request_list_offsets_partition part;
};

static void offset_reset_send(struct seek *seek, int64_t timestamp);

static void offset_reset_truncate_done(struct partition_follow *follow)
{
    following_done(CONTAINER_OF(follow, struct following, follow), follow->error != KAFKA_ERROR_NONE);
}

static void offset_reset_abandon(struct seek *seek)
{
    struct following *following = seek->following;
    struct leader *leader = seek->leader;
    leader->seek = NULL;
    arena_fini(&seek->arena);
    MEM_DELETE(leader->fetchers->mem, seek);
    if (following != NULL)
        following_done(following, true);
    else
        leader_look(leader);
}

/* following_done is called when the truncation has completed. */
static void offset_reset_truncate(struct seek *seek, int64_t offset, bool restarts)
{
    struct following *following = seek->following;
    struct leader *leader = seek->leader;
    DIAG(leader->fetchers->io, DIAG_INFO, "truncating a replica whose fetch offset is out of range",
         "topic=%s partition=%d offset=%lld begins_anew=%s leader=%d", following->partition->topic, following->index,
         (long long)offset, restarts ? "true" : "false", leader->id);
    following->follow = (struct partition_follow){
        .done = offset_reset_truncate_done, .leader_epoch = seek->leader_epoch, .offset = offset};
    leader->seek = NULL;
    arena_fini(&seek->arena);
    MEM_DELETE(leader->fetchers->mem, seek);
    if (restarts)
        partition_follow_restart(following->partition, &following->follow);
    else
        partition_follow_truncate(following->partition, &following->follow);
}

static void offset_reset_send_done(struct node_call *call)
{
    struct seek *seek = CONTAINER_OF(call, struct seek, call);
    struct following *following = seek->following;
    struct list_offsets_response response;
    struct partition_position position;
    bool is_good = call->err == ERR_OK && peer_decode(&call->got, &response) == ERR_OK && response.topics.count == 1 &&
                   response.topics.items[0].partitions.count == 1 &&
                   response.topics.items[0].partitions.items[0].error_code == KAFKA_ERROR_NONE;
    if (!is_good || following == NULL || following->partition == NULL ||
        !partition_follow_position(following->partition, &position) || position.leader_epoch != seek->leader_epoch) {
        offset_reset_abandon(seek);
        return;
    }
    int64_t offset = response.topics.items[0].partitions.items[0].offset;
    if (seek->part.timestamp == LATEST && offset >= position.fetch_offset)
        offset_reset_send(seek, EARLIEST_LOCAL);
    else if (seek->part.timestamp == LATEST)
        offset_reset_truncate(seek, offset, false);
    else if (offset > position.fetch_offset)
        offset_reset_truncate(seek, offset, true);
    else /* the offset is in range by now, or the leader has lost its epoch (KAFKA-20961) */
        offset_reset_abandon(seek);
}

static void offset_reset_send(struct seek *seek, int64_t timestamp)
{
    struct leader *leader = seek->leader;
    arena_reset(&seek->arena);
    seek->part.timestamp = timestamp;
    seek->call =
        (struct node_call){.done = offset_reset_send_done,
                           .api_key = API_LIST_OFFSETS,
                           .version_min = timestamp == EARLIEST_LOCAL ? 8 : 4,
                           .timeout_ms = (int32_t)fetchers_image(leader->fetchers)->config->replica_socket_timeout_ms,
                           .request = &seek->request,
                           .arena = &seek->arena};
    node_link_ask(&leader->node, &seek->call);
}

void seek_start(struct following *following)
{
    struct leader *leader = following->leader;
    struct seek *seek = leader->seek != NULL ? NULL : MEM_NEW(leader->fetchers->mem, struct seek);
    if (seek == NULL) { /* one at a time: the others retry after their backoff */
        following_done(following, true);
        return;
    }
    leader->seek = seek;
    seek->following = following;
    seek->leader = leader;
    seek->leader_epoch = following->sent.leader_epoch;
    arena_init(&seek->arena, leader->fetchers->mem, RESPONSE_BYTES);
    WIRE_DEFAULTS(list_offsets_request_schema, &seek->request);
    wire_set_defaults(&list_offsets_request_list_offsets_topic_struct, &seek->topic);
    wire_set_defaults(&list_offsets_request_list_offsets_partition_struct, &seek->part);
    seek->part.partition_index = following->index;
    seek->part.current_leader_epoch = seek->leader_epoch;
    snprintf(seek->name, sizeof seek->name, "%s", following->partition->topic);
    seek->topic.name = slice_from_string(seek->name);
    seek->topic.partitions.items = &seek->part;
    seek->topic.partitions.count = 1;
    seek->request.replica_id = leader->fetchers->options.node_id;
    seek->request.topics.items = &seek->topic;
    seek->request.topics.count = 1;
    offset_reset_send(seek, LATEST);
}

void seek_give_up(struct following *following)
{
    struct seek *seek = following->leader->seek;
    if (seek == NULL || seek->following != following)
        return;
    seek->following = NULL;
    following_done(following, false);
}

bool seek_is_open(const struct leader *leader)
{
    return leader->seek != NULL;
}
