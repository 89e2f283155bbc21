#include "tests/sim/cluster/cluster_undelete.h"

#include "core/meta/image.h"

static int32_t undelete_any_node(struct cluster *cluster)
{
    return cluster_between(cluster, 1, cluster->count);
}

/* The topic that has the name, in the newest image of any node. */
static const struct image_topic *undelete_named(const struct cluster *cluster)
{
    const struct image *newest = NULL;
    for (int i = 0; i < cluster->count; i++) {
        const struct image *image = cluster_image_of(cluster, i);
        newest = image != NULL && (newest == NULL || image->offset > newest->offset) ? image : newest;
    }
    return newest == NULL ? NULL : image_topic_by_name(newest, SLICE_LITERAL(TOPIC));
}

static uint64_t undelete_hash_settings(const struct image_topic *topic)
{
    uint64_t hash = 1;
    for (int32_t i = 0; i < topic->override_count; i++) {
        hash = hash_bytes(topic->overrides[i].name, strlen(topic->overrides[i].name), hash);
        hash = hash_bytes(topic->overrides[i].value, strlen(topic->overrides[i].value), hash);
    }
    return hash;
}

static void undelete_ask_deletion(struct cluster *cluster, struct uuid id)
{
    struct delete_topics_request_delete_topic_state topic = {.topic_id = id};
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = CALL_MS};
    struct delete_topics_response response;
    cluster_say(cluster, "%s is deleted", uuid_equal(id, cluster->topic_id) ? "the topic" : "its successor");
    cluster_ask(cluster, undelete_any_node(cluster), API_DELETE_TOPICS, &request, &response);
}

static void undelete_ask_successor(struct cluster *cluster)
{
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL(TOPIC), .num_partitions = PARTITIONS - 1, .replication_factor = 2};
    cluster_say(cluster, "another topic takes the name");
    cluster_try_create_topic(cluster, &topic);
}

static void undelete_ask(struct cluster *cluster)
{
    struct create_topics_request_creatable_topic topic = {.name = SLICE_LITERAL(TOPIC)};
    struct create_topics_request request = {
        .topics = {&topic, 1}, .timeout_ms = CALL_MS, .ringmain_undelete_id = cluster->topic_id};
    struct create_topics_response response;
    cluster_say(cluster, "the topic is undeleted");
    if (!cluster_ask(cluster, undelete_any_node(cluster), API_CREATE_TOPICS, &request, &response))
        return;
    int16_t error = response.topics.items[0].error_code;
    cluster->undeleted += error == KAFKA_ERROR_NONE;
    if (error == KAFKA_ERROR_UNKNOWN_TOPIC_ID ||
        (error != KAFKA_ERROR_NONE && error != KAFKA_ERROR_TOPIC_ALREADY_EXISTS && !kafka_error_retriable(error)))
        cluster_broke(cluster, "K32: the topic cannot be undeleted: %s", kafka_error_name(error));
}

void cluster_undelete_step(struct cluster *cluster)
{
    if (!cluster->undeletes || !cluster_one_in(cluster, 3))
        return;
    const struct image_topic *topic = undelete_named(cluster);
    bool allows_successor = cluster->tiered == NULL && !cluster->has_members; /* their checks know only the name */
    if (topic != NULL && uuid_equal(topic->id, cluster->topic_id) && cluster->settings_hash == 0)
        cluster->settings_hash = undelete_hash_settings(topic);
    if (topic != NULL)
        undelete_ask_deletion(cluster, topic->id);
    else if (cluster->settings_hash != 0 && allows_successor && cluster_one_in(cluster, 4))
        undelete_ask_successor(cluster);
    else if (cluster->settings_hash != 0)
        undelete_ask(cluster);
}

static bool undelete_try_turn_off(struct cluster *cluster)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = SLICE_LITERAL("ringmain.topic.undelete.ms"), .value = SLICE_LITERAL("0")};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CONFIG_RESOURCE_BROKER, .resource_name = SLICE_LITERAL(""), .configs = {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    return cluster_ask(cluster, undelete_any_node(cluster), API_INCREMENTAL_ALTER_CONFIGS, &request, &response) &&
           response.responses.items[0].error_code == KAFKA_ERROR_NONE;
}

static bool undelete_is_back_everywhere(const struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct image *image = cluster_image_of(cluster, i);
        if (image == NULL || image_topic_by_id(image, cluster->topic_id) == NULL)
            return false;
    }
    return true;
}

/* A deletion whose client gave up may still be committed, so the topic has to stay for some time. */
void cluster_undelete_finish(struct cluster *cluster)
{
    enum { STEP_MS = 100, STAYS_MS = 2 * CALL_MS };
    if (!cluster->undeletes)
        return;
    cluster->right_by_ns = sim_now_ns(cluster->sim) + 2 * CALM_MS * MS;
    for (int stayed_ms = 0; stayed_ms < STAYS_MS || !undelete_try_turn_off(cluster);
         cluster_wait_ms(cluster, STEP_MS)) {
        const struct image_topic *topic = undelete_named(cluster);
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K32: the topic does not come back");
        stayed_ms = undelete_is_back_everywhere(cluster) ? stayed_ms + STEP_MS : 0;
        if (topic == NULL)
            undelete_ask(cluster);
        else if (!uuid_equal(topic->id, cluster->topic_id))
            undelete_ask_deletion(cluster, topic->id);
        else if (cluster->settings_hash != 0 && undelete_hash_settings(topic) != cluster->settings_hash)
            cluster_broke(cluster, "K32: the topic has come back with other settings");
    }
}
