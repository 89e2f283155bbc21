#include "net/broker/share/end_offsets.h"

#include "core/wire/error.h"
#include "core/wire/schema/data/list_offsets.h"

#define QUERY_OF(link) CONTAINER_OF(link, struct share_end_offset, _link)

enum { AT_LATEST = -1, QUERIES_AT_ONCE = 256, TIMEOUT_MS = 30000 };

static void end_offset_read(struct io_call *call)
{
    struct share_end_offset *query = CONTAINER_OF(call, struct share_end_offset, _call);
    struct shard *shard = broker_shard(query->_service->broker, call->io);
    const struct partition *partition = shard_data_find(shard->data, query->_topic_id, query->partition);
    query->error = partition_check_access(partition, -1);
    if (query->error == KAFKA_ERROR_NONE)
        query->offset = partition_reported_end(partition);
    io_call_release(call);
}

static void end_offset_read_done(struct io_call *call)
{
    struct share_end_offset *query = CONTAINER_OF(call, struct share_end_offset, _call);
    query->done(query);
}

void share_end_offset_start(struct share_service *service, struct share_end_offset *query)
{
    struct broker *broker = service->broker;
    const struct shard *control = broker_control(broker);
    const struct image_topic *topic = image_topic_by_name(control->image, query->topic);
    const struct image_partition *partition = topic == NULL ? NULL : image_partition_at(topic, query->partition);
    query->_service = service;
    query->offset = -1;
    if (partition != NULL && partition->leader == broker->node_id) {
        query->_topic_id = topic->id;
        query->_call = (struct io_call){.run = end_offset_read, .back = end_offset_read_done};
        io_call_start(control->io, shard_map_find(broker->shard_map, topic->id, query->partition), &query->_call);
    } else if (partition == NULL ||
               !broker_sender_add(&service->end_offsets, control->image, partition->leader, &query->_link)) {
        query->error = partition == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERROR_LEADER_NOT_AVAILABLE;
        query->done(query);
    }
}

/* A request has one topic, and may name a partition only once. */
static bool end_offsets_may_join(struct list *sent, const struct share_end_offset *query)
{
    LIST_EACH (link, sent)
        if (!slice_equal(QUERY_OF(link)->topic, query->topic) || QUERY_OF(link)->partition == query->partition)
            return false;
    return true;
}

static const void *end_offsets_build(struct broker_queue *queue)
{
    struct {
        struct list_offsets_request request;
        struct list_offsets_request_list_offsets_topic topic;
        struct list_offsets_request_list_offsets_partition partitions[QUERIES_AT_ONCE];
    } *message = arena_alloc(&queue->arena, sizeof *message);
    if (message == NULL) {
        list_splice(&queue->sent, &queue->waiting);
        return NULL;
    }
    message->request =
        (struct list_offsets_request){.replica_id = -1, .topics = {&message->topic, 1}, .timeout_ms = TIMEOUT_MS};
    message->topic.partitions.items = message->partitions;
    LIST_EACH (link, &queue->waiting) {
        if (message->topic.partitions.count == QUERIES_AT_ONCE || !end_offsets_may_join(&queue->sent, QUERY_OF(link)))
            continue;
        list_remove(link);
        list_push_back(&queue->sent, link);
        message->topic.name = QUERY_OF(link)->topic;
        message->partitions[message->topic.partitions.count++] = (struct list_offsets_request_list_offsets_partition){
            .partition_index = QUERY_OF(link)->partition, .current_leader_epoch = -1, .timestamp = AT_LATEST};
    }
    return &message->request;
}

static void end_offsets_responded(struct broker_queue *queue, enum err err)
{
    struct list_offsets_response response;
    bool has_response =
        err == ERR_OK && peer_decode(&queue->call.got, &response) == ERR_OK && response.topics.count > 0;
    LIST_POP_EACH (struct share_end_offset, query, &queue->sent, _link) {
        query->error = KAFKA_ERROR_NETWORK_EXCEPTION;
        for (int32_t i = 0; has_response && i < response.topics.items[0].partitions.count; i++) {
            const struct list_offsets_response_list_offsets_partition_response *result =
                &response.topics.items[0].partitions.items[i];
            if (result->partition_index != query->partition)
                continue;
            query->error = result->error_code;
            query->offset = result->offset;
        }
        query->done(query);
    }
}

void share_end_offsets_init(struct share_service *service)
{
    struct broker *broker = service->broker;
    service->end_offsets = (struct broker_sender){
        .api_key = API_LIST_OFFSETS, .version_min = 1, .build = end_offsets_build, .responded = end_offsets_responded};
    broker_sender_init(&service->end_offsets, broker_control(broker)->io, broker->node_id, &broker->to_brokers);
}
