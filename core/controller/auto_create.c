/* Topics that come into being because they are needed (AutoTopicCreationManager). */
#include "core/tier/catalog/record.h"
#include "core/controller/internal.h"
#include "core/controller/registry_topic.h"

typedef struct create_topics_request_creatable_topic asked_topic;
typedef struct create_topics_request_creatable_topic_config asked_setting;

enum { SETTINGS_MAX = 6 };

/* Those of one internal topic. */
struct settings {
    asked_setting items[SETTINGS_MAX];
    int32_t count;
};

static void add(struct settings *settings, const char *name, const char *value)
{
    ASSERT(settings->count < SETTINGS_MAX);
    settings->items[settings->count++] =
        (asked_setting){.name = slice_from_string(name), .value = slice_from_string(value)};
}

static bool has_combined_node(const struct image *image)
{
    for (int32_t i = 0; i < image->controller_count; i++)
        if (image_broker_by_id(image, image->controllers[i].id) != NULL)
            return true;
    return false;
}

/* How many brokers the cluster has, those included that are down or have not come yet: a topic that the first of them
 * makes for itself would stay there alone. Dedicated controllers say nothing about the number of brokers. */
static int32_t count_brokers(const struct image *image)
{
    const struct broker_config *config = image->config;
    int32_t named = MAX(config->voter_count, config->bootstrap_server_count);
    if (config->names_others && !config->is_controller && !has_combined_node(image))
        return INT32_MAX;
    return config->names_others && named > image->broker_count ? named : image->broker_count;
}

/* Kafka's default of three copies cannot be had with fewer brokers: then there are as many as there are brokers, but a
 * number that somebody has set is taken at its word. */
static int16_t replicas_for(const struct image *image, const char *key, int16_t configured)
{
    int32_t count = count_brokers(image);
    bool is_set = config_setting(image->layers.node, key) != NULL;
    return is_set || count == 0 || configured < count ? configured : (int16_t)count;
}

static bool set_group_topic(struct controller *controller, asked_topic *topic, struct settings *settings)
{
    const struct broker_config *config = controller->image->config;
    topic->num_partitions = config->offsets_topic_num_partitions;
    topic->replication_factor =
        replicas_for(controller->image, "offsets.topic.replication.factor", config->offsets_topic_replication_factor);
    const char *segment_bytes = arena_printf(controller->arena, "%d", config->offsets_topic_segment_bytes);
    add(settings, "cleanup.policy", "compact");
    add(settings, "compression.type", "producer");
    add(settings, "segment.bytes", segment_bytes);
    return segment_bytes != NULL;
}

static bool set_transaction_topic(struct controller *controller, asked_topic *topic, struct settings *settings)
{
    const struct broker_config *config = controller->image->config;
    topic->num_partitions = config->transaction_state_log_num_partitions;
    topic->replication_factor = replicas_for(controller->image, "transaction.state.log.replication.factor",
                                             config->transaction_state_log_replication_factor);
    int32_t min_isr = config->transaction_state_log_min_isr;
    bool is_set = config_setting(controller->image->layers.node, "transaction.state.log.min.isr") != NULL;
    if (!is_set && min_isr > topic->replication_factor)
        min_isr = topic->replication_factor;
    const char *segment_bytes = arena_printf(controller->arena, "%d", config->transaction_state_log_segment_bytes);
    const char *min_isr_text = arena_printf(controller->arena, "%d", min_isr);
    add(settings, "cleanup.policy", "compact");
    add(settings, "compression.type", "uncompressed");
    add(settings, "min.insync.replicas", min_isr_text);
    add(settings, "segment.bytes", segment_bytes);
    add(settings, "unclean.leader.election.enable", "false");
    return segment_bytes != NULL && min_isr_text != NULL;
}

/* For the share coordinators of Apache Kafka's brokers, which delete old records themselves. */
static bool set_share_topic(struct controller *controller, asked_topic *topic, struct settings *settings)
{
    const struct broker_config *config = controller->image->config;
    topic->num_partitions = config->share_coordinator_state_topic_num_partitions;
    topic->replication_factor = replicas_for(controller->image, "share.coordinator.state.topic.replication.factor",
                                             config->share_coordinator_state_topic_replication_factor);
    int32_t min_isr = config->share_coordinator_state_topic_min_isr;
    bool is_set = config_setting(controller->image->layers.node, "share.coordinator.state.topic.min.isr") != NULL;
    if (!is_set && min_isr > topic->replication_factor)
        min_isr = topic->replication_factor;
    const char *bytes = arena_printf(controller->arena, "%d", config->share_coordinator_state_topic_segment_bytes);
    const char *min_isr_text = arena_printf(controller->arena, "%d", min_isr);
    add(settings, "cleanup.policy", "delete");
    add(settings, "compression.type", "producer");
    add(settings, "min.insync.replicas", min_isr_text);
    add(settings, "retention.ms", "-1");
    add(settings, "segment.bytes", bytes);
    return bytes != NULL && min_isr_text != NULL;
}

/* Its old records are deleted by replication/tier/segments, never by retention. */
static bool set_catalog_topic(struct controller *controller, asked_topic *topic, struct settings *settings)
{
    const struct broker_config *config = controller->image->config;
    topic->num_partitions = config->rlmm_num_partitions;
    topic->replication_factor = replicas_for(
        controller->image, "rlmm.config.remote.log.metadata.topic.replication.factor", config->rlmm_replication_factor);
    int32_t min_isr = config->rlmm_min_isr;
    if (min_isr >= topic->replication_factor && topic->replication_factor < config->rlmm_replication_factor)
        min_isr = 1; /* so that a cluster of two can restart a broker */
    const char *min_isr_text = arena_printf(controller->arena, "%d", min_isr);
    add(settings, "cleanup.policy", "delete");
    add(settings, "min.insync.replicas", min_isr_text);
    add(settings, "retention.bytes", "-1");
    add(settings, "retention.ms", "-1");
    add(settings, "unclean.leader.election.enable", "false");
    /* Local segments are deleted on the strength of its records, so a power failure must not take one back. */
    if (config->topic_defaults.durability != CONFIG_DURABILITY_FLUSHED)
        add(settings, "ringmain.durability", "flushed");
    return min_isr_text != NULL;
}

enum err registry_topic_request(struct controller *controller, struct create_topics_request *request)
{
    const struct broker_config *config = controller->image->config;
    asked_topic *topic = ARENA_NEW(controller->arena, asked_topic);
    struct settings *settings = ARENA_NEW(controller->arena, struct settings);
    if (topic == NULL || settings == NULL)
        return ERR_NO_MEMORY;
    topic->name = SLICE_LITERAL(REGISTRY_TOPIC);
    topic->num_partitions = 1;
    topic->replication_factor =
        replicas_for(controller->image, "offsets.topic.replication.factor", config->offsets_topic_replication_factor);
    add(settings, "cleanup.policy", "compact");
    add(settings, "max.message.bytes", "4194304"); /* a schema of 1 MiB grows when it is quoted */
    add(settings, "unclean.leader.election.enable", "false");
    topic->configs.items = settings->items;
    topic->configs.count = settings->count;
    *request = (struct create_topics_request){.topics = {topic, 1}, .timeout_ms = INT32_MAX};
    return ERR_OK;
}

/* KIP-1211: this broker's defaults apply if its file sets them, and otherwise those of the active controller. */
static asked_topic auto_default_topic(const struct image *image, struct slice name)
{
    bool sets_count = config_setting(image->layers.node, "num.partitions") != NULL;
    bool sets_factor = config_setting(image->layers.node, "default.replication.factor") != NULL;
    int32_t factor = MIN(image->config->default_replication_factor, INT16_MAX);
    return (asked_topic){.name = name,
                         .num_partitions = sets_count ? image->config->num_partitions : -1,
                         .replication_factor = (int16_t)(sets_factor ? factor : -1)};
}

enum err controller_auto_request(struct controller *controller, struct slice name,
                                 struct create_topics_request *request)
{
    if (slice_equal_string(name, REGISTRY_TOPIC) && registry_topic_is_used(controller->image))
        return registry_topic_request(controller, request);
    asked_topic *topic = ARENA_NEW(controller->arena, asked_topic);
    struct settings *settings = ARENA_NEW(controller->arena, struct settings);
    bool made = topic != NULL && settings != NULL;
    if (made)
        *topic = auto_default_topic(controller->image, name);
    if (made && slice_equal_string(name, CONTROLLER_GROUP_TOPIC))
        made = set_group_topic(controller, topic, settings);
    else if (made && slice_equal_string(name, CONTROLLER_TRANSACTION_TOPIC))
        made = set_transaction_topic(controller, topic, settings);
    else if (made && slice_equal_string(name, CONTROLLER_SHARE_TOPIC))
        made = set_share_topic(controller, topic, settings);
    else if (made && slice_equal_string(name, CATALOG_TOPIC))
        made = set_catalog_topic(controller, topic, settings);
    if (!made)
        return ERR_NO_MEMORY;
    topic->configs.items = settings->items;
    topic->configs.count = settings->count;
    *request = (struct create_topics_request){.topics = {topic, 1}, .timeout_ms = INT32_MAX};
    return ERR_OK;
}
