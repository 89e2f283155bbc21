/* tests/unit/core/controller/cluster.h -- a cluster of several brokers that is folded from the controller's records. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_CONTROLLER_CLUSTER_H
#define RINGMAIN_TESTS_UNIT_CORE_CONTROLLER_CLUSTER_H

#include "core/controller/sessions.h"
#include "core/meta/builder.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

struct cluster {
    struct mem *mem;
    struct arena arena;
    struct image *image;
    struct sessions sessions;
    struct controller_ids ids;
    struct prng prng;
    struct config_settings settings;
    struct config_problems problems;
    int64_t now_ms;
    int64_t memory_bytes; /* in every heartbeat; Apache Kafka sends none */
};

static inline struct uuid cluster_next_id(struct controller_ids *ids)
{
    struct cluster *cluster = CONTAINER_OF(ids, struct cluster, ids);
    uint64_t high = prng_next(&cluster->prng);
    return uuid_from_random(high, prng_next(&cluster->prng));
}

static inline struct controller cluster_controller(struct cluster *cluster)
{
    return (struct controller){.image = cluster->image, .arena = &cluster->arena, .ids = &cluster->ids};
}

static inline void cluster_commit(struct cluster *cluster, const struct meta_records *records)
{
    struct image_builder builder;
    struct image *next;
    image_builder_init(&builder, cluster->mem, cluster->image);
    for (int i = 0; i < records->count; i++)
        assert_int_equal(image_builder_apply(&builder, &records->items[i]), ERR_OK);
    assert_int_equal(image_builder_finish(&builder, cluster->image->offset + records->count, 1, &next), ERR_OK);
    image_builder_fini(&builder);
    image_release(cluster->mem, cluster->image);
    cluster->image = next;
}

/* life: counts the starts of the process. previous: the epoch that it stopped with, cleanly; -1: it did not. */
static inline int16_t cluster_register(struct cluster *cluster, int32_t id, uint8_t life, int64_t previous)
{
    struct controller controller = cluster_controller(cluster);
    char rack[] = {'r', (char)('0' + id % 3), '\0'};
    struct register_broker_record_broker_endpoint listener = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("localhost"), .port = (uint16_t)(9000 + id)};
    struct register_broker_record_broker_feature features[] = {
        {.name = SLICE_LITERAL("metadata.version"), .min_supported_version = 7, .max_supported_version = 30},
        {.name = SLICE_LITERAL(CONTROLLER_ELR_FEATURE), .max_supported_version = 1}};
    struct uuid directory = {{200, (uint8_t)id}};
    struct broker_registration_response response;
    struct broker_registration_request request = {.broker_id = id,
                                                  .cluster_id = slice_from_string(cluster->image->cluster_id),
                                                  .incarnation_id = {{life, (uint8_t)id}},
                                                  .listeners = {&listener, 1},
                                                  .features = {features, 2},
                                                  .rack = slice_from_string(rack),
                                                  .log_dirs = {&directory, 1},
                                                  .previous_broker_epoch = previous};
    assert_int_equal(controller_register(&controller, &cluster->sessions, &request, cluster->now_ms, &response),
                     ERR_OK);
    cluster_commit(cluster, &controller.records);
    return response.error_code;
}

static inline struct broker_heartbeat_response cluster_heartbeat(struct cluster *cluster, int32_t id, bool fence,
                                                                 bool stop)
{
    struct controller controller = cluster_controller(cluster);
    struct broker_heartbeat_response response;
    struct broker_heartbeat_request request = {.broker_id = id,
                                               .broker_epoch = image_broker_by_id(cluster->image, id)->epoch,
                                               .current_metadata_offset = cluster->image->offset,
                                               .want_fence = fence,
                                               .want_shut_down = stop,
                                               .ringmain_memory_bytes = cluster->memory_bytes};
    assert_int_equal(controller_heartbeat(&controller, &cluster->sessions, &request, cluster->now_ms, &response),
                     ERR_OK);
    cluster_commit(cluster, &controller.records);
    return response;
}

static inline int cluster_set_up(void **state)
{
    static const char *const settings[] = {"num.partitions=3", "min.insync.replicas=2"};
    struct cluster *cluster = calloc(1, sizeof *cluster);
    cluster->mem = test_mem();
    cluster->ids.next = cluster_next_id;
    cluster->now_ms = 1000;
    prng_seed(&cluster->prng, 1);
    arena_init(&cluster->arena, cluster->mem, 1 << 26);
    sessions_init(&cluster->sessions, cluster->mem, 9000, 2000);
    for (size_t i = 0; i < COUNT_OF(settings); i++)
        assert_int_equal(config_add_override(settings[i], &cluster->arena, &cluster->settings, &cluster->problems),
                         ERR_OK);
    struct image_node node = {.node_id = 1, .settings = &cluster->settings, .cluster_id = "my cluster"};
    assert_int_equal(image_first(cluster->mem, &node, &cluster->image), ERR_OK);
    struct meta_record levels[2];
    struct meta_records records = {levels, 2, 2};
    for (int i = 0; i < 2; i++)
        meta_record_init(&levels[i], META_FEATURE_LEVEL);
    levels[0].feature_level.name = SLICE_LITERAL("metadata.version");
    levels[0].feature_level.feature_level = 30;
    levels[1].feature_level.name = SLICE_LITERAL(CONTROLLER_ELR_FEATURE);
    levels[1].feature_level.feature_level = 1;
    cluster_commit(cluster, &records);
    for (int32_t id = 1; id <= 4; id++) {
        assert_int_equal(cluster_register(cluster, id, 1, -1), 0);
        assert_false(cluster_heartbeat(cluster, id, false, false).is_fenced);
    }
    *state = cluster;
    return 0;
}

static inline int cluster_tear_down(void **state)
{
    struct cluster *cluster = *state;
    sessions_fini(&cluster->sessions);
    image_release(cluster->mem, cluster->image);
    arena_fini(&cluster->arena);
    assert_int_equal(cluster->mem->used, 0);
    free(cluster);
    return 0;
}

#endif
