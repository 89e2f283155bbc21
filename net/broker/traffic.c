#include "net/broker/traffic.h"

#include "net/conn/conn_clients.h"

void traffic_count_error(struct request *request, struct uuid id, struct slice name)
{
    const struct image *image = request->shard->image;
    const struct image_topic *topic = NULL;
    if (!uuid_is_zero(id))
        topic = image_topic_by_id(image, id);
    else if (name.length > 0)
        topic = image_topic_by_name(image, name);
    request_traffic_add(&request->traffic, &request->arena, topic != NULL ? topic->id : UUID_ZERO,
                        (struct traffic_counts){.errors = 1});
}

struct traffic_shard_query {
    struct traffic_query query;
    const struct image *image;
};

static struct slice traffic_name_topic(const struct traffic_query *query, struct uuid id)
{
    const struct image *image = CONTAINER_OF(query, const struct traffic_shard_query, query)->image;
    const struct image_topic *topic = image_topic_by_id(image, id);
    return topic != NULL ? slice_of(topic->name, topic->name_length) : SLICE_NULL;
}

void traffic_collect(struct shard *shard, const struct traffic_query *query, struct traffic_summary *summary)
{
    struct traffic_shard_query of_shard = {*query, shard->image};
    of_shard.query.name_topic = traffic_name_topic;
    of_shard.query.now_ns = io_now_ns(shard->io);
    of_shard.query.wall_ms = io_wall_ms(shard->io);
    conn_clients_collect_traffic(&shard->server, &of_shard.query, summary);
}
