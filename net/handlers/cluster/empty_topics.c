#include "net/handlers/cluster/empty_topics.h"

#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "io/base/duration.h"
#include "net/handlers/node_query.h"

enum { EMPTY_TOPICS_VERSION = 6, EMPTY_TOPICS_LATEST = -1, EMPTY_TOPICS_POLL_MS = 5 };

struct empty_topics {
    struct request *request;
    void (*done)(struct request *request, bool are_empty);
    struct node_client client;
    struct io_timer timer;
    int query_count;
    int64_t doubtful_count; /* of the partitions that are not known to be empty */
};

struct empty_topics_query {
    struct node_query query;
    struct list_offsets_request request;
    struct empty_topics *check;
};

static void empty_topics_query_done(struct node_query *query)
{
    struct empty_topics *check = CONTAINER_OF(query, struct empty_topics_query, query)->check;
    const struct list_offsets_response *response = query->response;
    for (int32_t t = 0; query->err == ERR_OK && t < response->topics.count; t++) {
        const struct list_offsets_response_list_offsets_topic_response *topic = &response->topics.items[t];
        for (int32_t i = 0; i < topic->partitions.count; i++)
            check->doubtful_count -=
                topic->partitions.items[i].error_code == KAFKA_ERROR_NONE && topic->partitions.items[i].offset == 0;
    }
    node_query_close(query);
    check->query_count--;
}

/* False: the broker leads none of its partitions, or there is no memory. */
static bool empty_topics_list_led(struct arena *arena, const struct image_topic *topic, int32_t broker_id,
                                  struct list_offsets_request_list_offsets_topic *listed)
{
    int32_t count = 0;
    for (int32_t i = 0; i < topic->partition_count; i++)
        count += topic->partitions[i].leader == broker_id;
    if (count == 0)
        return false;
    *listed = (struct list_offsets_request_list_offsets_topic){
        .name = slice_from_string(arena_string(arena, topic->name, topic->name_length)),
        .partitions.items = ARENA_ARRAY(arena, struct list_offsets_request_list_offsets_partition, (size_t)count)};
    if (slice_is_null(listed->name) || listed->partitions.items == NULL)
        return false;
    for (int32_t i = 0; i < topic->partition_count; i++)
        if (topic->partitions[i].leader == broker_id)
            listed->partitions.items[listed->partitions.count++] = (struct list_offsets_request_list_offsets_partition){
                .partition_index = i,
                .current_leader_epoch = topic->partitions[i].leader_epoch,
                .timestamp = EMPTY_TOPICS_LATEST};
    return true;
}

static void empty_topics_query_broker(struct empty_topics *check, const struct image_topic *const *topics,
                                      int topic_count, int32_t broker_id)
{
    struct arena *arena = &check->request->arena;
    struct empty_topics_query *sent = ARENA_NEW(arena, struct empty_topics_query);
    struct list_offsets_request_list_offsets_topic *listed =
        ARENA_ARRAY(arena, struct list_offsets_request_list_offsets_topic, (size_t)topic_count);
    if (sent == NULL || listed == NULL)
        return;
    int32_t count = 0;
    for (int i = 0; i < topic_count; i++)
        count += empty_topics_list_led(arena, topics[i], broker_id, &listed[count]);
    *sent = (struct empty_topics_query){.query = {.done = empty_topics_query_done,
                                                  .node_id = broker_id,
                                                  .api_key = API_LIST_OFFSETS,
                                                  .version = EMPTY_TOPICS_VERSION,
                                                  .request = &sent->request,
                                                  .arena = arena},
                                        .request = {.replica_id = -1, .topics = {listed, count}},
                                        .check = check};
    check->query_count += count > 0 && node_query_start(&check->client, &sent->query) == ERR_OK;
}

/* The client does not announce that its connections have closed. */
static void empty_topics_poll(struct io_timer *timer)
{
    struct empty_topics *check = CONTAINER_OF(timer, struct empty_topics, timer);
    struct io *io = check->request->io;
    if (check->query_count == 0)
        node_client_stop(&check->client);
    if (node_client_is_idle(&check->client)) {
        node_client_fini(&check->client);
        check->done(check->request, check->doubtful_count == 0);
    } else if (io_timer_start(io, timer, io_now_ns(io) + EMPTY_TOPICS_POLL_MS * NS_PER_MS) != ERR_OK) {
        UNREACHABLE(); /* it has just left its place in the heap */
    }
}

bool empty_topics_check(struct request *request, const struct image_topic *const *topics, int topic_count,
                        void (*done)(struct request *request, bool are_empty))
{
    const struct image *image = request->shard->image;
    struct empty_topics *check = ARENA_NEW(&request->arena, struct empty_topics);
    if (check == NULL)
        return false;
    *check = (struct empty_topics){.request = request, .done = done, .timer.fire = empty_topics_poll};
    if (io_timer_start(request->io, &check->timer, io_now_ns(request->io)) != ERR_OK)
        return false;
    node_client_init(&check->client, request->shard->control);
    check->client.client_id = SLICE_LITERAL("ringmain-controller");
    check->client.purpose = "deletion";
    for (int i = 0; i < topic_count; i++)
        check->doubtful_count += topics[i]->partition_count;
    for (int32_t i = 0; i < image->broker_count; i++)
        empty_topics_query_broker(check, topics, topic_count, image->brokers[i].id);
    return true;
}
