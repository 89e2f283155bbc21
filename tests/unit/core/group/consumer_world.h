/* Topics, jobs and members of the consumer protocol for the machine of world.h. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_GROUP_CONSUMER_WORLD_H
#define RINGMAIN_TESTS_UNIT_CORE_GROUP_CONSUMER_WORLD_H

#include "core/group/consumer/consumer_group.h"
#include "core/meta/builder.h"
#include "tests/unit/core/group/world.h"

#include <stdio.h>

/* Topic n has the name "tn" and the id (1, n). A set of partitions has 16 bits for each of the topics 0 to 3. */
enum { TOPIC_COUNT = 4, TOPIC_BITS = 16 };

struct client {
    const char *id, *instance_id, *regex, *assignor;
    const char *topics; /* one digit for each */
    int32_t epoch;
    uint64_t owned; /* what it has been told, and reports with its next heartbeat */
    int32_t interval_ms;
};

static inline struct uuid topic_id_of(int topic)
{
    return (struct uuid){{[7] = 1, [15] = (uint8_t)topic}};
}

static inline void jobs_run(struct world *world)
{
    for (struct list *link; (link = list_pop_front(&world->machine.jobs)) != NULL;) {
        struct group_job *job = CONTAINER_OF(link, struct group_job, link);
        job->work(job, world->mem);
        job->done(job, world->machine.broken ? NULL : &world->machine);
    }
    pump(world);
}

static inline void image_begin(struct world *world, struct image_builder *builder)
{
    jobs_run(world); /* they read the current image */
    image_builder_init(builder, world->mem, world->catalog.image);
}

static inline void image_end(struct world *world, struct image_builder *builder)
{
    const struct image *before = world->catalog.image;
    struct image *next;
    assert_int_equal(image_builder_finish(builder, before->offset + 1, 1, &next), ERR_OK);
    image_builder_fini(builder);
    group_catalog_apply(&world->catalog, next);
    image_release(world->mem, before);
}

/* Creates the topic, or adds partitions to it. */
static inline void topic_grow(struct world *world, struct slice name, struct uuid id, int32_t partition_count)
{
    const struct image_topic *topic = image_topic_by_id(world->catalog.image, id);
    int32_t replicas[] = {1, 2};
    struct image_builder builder;
    struct meta_record record;
    image_begin(world, &builder);
    meta_record_init(&record, META_TOPIC);
    record.topic.name = name;
    record.topic.topic_id = id;
    if (topic == NULL)
        assert_int_equal(image_builder_apply(&builder, &record), ERR_OK);
    for (int32_t i = topic == NULL ? 0 : topic->partition_count; i < partition_count; i++) {
        meta_record_init(&record, META_PARTITION);
        record.partition.topic_id = id;
        record.partition.partition_id = i;
        record.partition.replicas.items = record.partition.isr.items = replicas;
        record.partition.replicas.count = record.partition.isr.count = 2;
        record.partition.leader = 1;
        assert_int_equal(image_builder_apply(&builder, &record), ERR_OK);
    }
    image_end(world, &builder);
}

static inline void topic_set(struct world *world, int topic, int32_t partition_count)
{
    char name[] = {'t', (char)('0' + topic)};
    topic_grow(world, slice_of(name, 2), topic_id_of(topic), partition_count);
}

static inline void config_set(struct world *world, int8_t type, const char *resource, const char *key,
                              const char *value)
{
    struct image_builder builder;
    struct meta_record record;
    image_begin(world, &builder);
    meta_record_init(&record, META_CONFIG);
    record.config.resource_type = type;
    record.config.resource_name = slice_from_string(resource);
    record.config.name = slice_from_string(key);
    record.config.value = slice_from_string(value);
    assert_int_equal(image_builder_apply(&builder, &record), ERR_OK);
    image_end(world, &builder);
}

static inline uint64_t bits_of(const struct group_assignment *assignment)
{
    uint64_t bits = 0;
    for (int32_t t = 0; t < assignment->topic_partitions.count; t++) {
        const struct group_topic_partitions *topic = &assignment->topic_partitions.items[t];
        for (int32_t i = 0; i < topic->partitions.count; i++)
            if (topic->partitions.items[i] < TOPIC_BITS)
                bits |= 1ULL << (topic->topic_id.bytes[15] * TOPIC_BITS + topic->partitions.items[i]);
    }
    return bits;
}

/* A heartbeat with all fields, and the memory that they need. */
struct beat {
    struct consumer_heartbeat exchange;
    struct asked *asked;
    struct slice names[TOPIC_COUNT];
    struct group_topic_partitions topics[TOPIC_COUNT];
    int32_t partitions[TOPIC_COUNT][TOPIC_BITS];
};

static inline void beat_send(struct world *world, const struct client *client, struct beat *beat)
{
    static const char *const names[] = {"t0", "t1", "t2", "t3"};
    struct consumer_group_heartbeat_request *request = &beat->exchange.request;
    *beat = (struct beat){.asked = ask(world, 1)};
    *request = (struct consumer_group_heartbeat_request){.group_id = SLICE_LITERAL("g"),
                                                         .member_id = slice_from_string(client->id),
                                                         .member_epoch = client->epoch,
                                                         .instance_id = slice_from_string(client->instance_id),
                                                         .rebalance_timeout_ms = 20000,
                                                         .subscribed_topic_names.items = beat->names,
                                                         .subscribed_topic_regex = slice_from_string(client->regex),
                                                         .server_assignor = slice_from_string(client->assignor),
                                                         .topic_partitions.items = beat->topics};
    for (const char *digit = client->topics; digit != NULL && *digit != '\0'; digit++)
        beat->names[request->subscribed_topic_names.count++] = slice_from_string(names[*digit - '0']);
    for (int t = 0; t < TOPIC_COUNT && client->epoch != 0; t++) {
        struct group_topic_partitions *topic = &beat->topics[request->topic_partitions.count++];
        *topic = (struct group_topic_partitions){.topic_id = topic_id_of(t), .partitions.items = beat->partitions[t]};
        for (int32_t i = 0; i < TOPIC_BITS; i++)
            if (client->owned >> (t * TOPIC_BITS + i) & 1)
                topic->partitions.items[topic->partitions.count++] = i;
    }
    consumer_group_heartbeat(&world->machine, &beat->exchange, &beat->asked->call);
    pump(world);
}

/* The client does what the response says. */
static inline int16_t beat_receive(struct client *client, struct beat *beat)
{
    const struct consumer_group_heartbeat_response *response = &beat->exchange.response;
    int16_t error = beat->asked->call.error;
    if (error == KAFKA_ERROR_NONE) {
        client->epoch = response->member_epoch;
        client->interval_ms = response->heartbeat_interval_ms;
        client->owned = response->assignment == NULL ? client->owned : bits_of(response->assignment);
    }
    forget(beat->asked);
    beat->asked = NULL;
    return error;
}

static inline int16_t beat_once(struct world *world, struct client *client)
{
    struct beat beat;
    beat_send(world, client, &beat);
    return beat_receive(client, &beat);
}

/* Heartbeats of all, until the group has had the time to become stable. */
static inline void beat_all(struct world *world, struct client *clients, int count)
{
    for (int round = 0; round < 4; round++) {
        pass(world, 1000);
        for (int i = 0; i < count; i++)
            assert_int_equal(beat_once(world, &clients[i]), KAFKA_ERROR_NONE);
        jobs_run(world);
    }
}

/* "type state" of the only group. */
static inline void assert_listed(const struct world *world, const char *expected)
{
    struct group_listing listing;
    char text[64];
    assert_non_null(group_list_next(&world->machine, NULL, &listing));
    snprintf(text, sizeof text, "%s %s", group_type_name(listing.type), listing.state);
    assert_string_equal(text, expected);
}

#endif
