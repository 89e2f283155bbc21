#include "core/config/mirror_setting.h"
#include "core/controller/guards.h"
#include "core/tier/catalog/record.h"

static bool mirrored_topics_is_supported_by(const struct image_broker *broker)
{
    for (int32_t i = 0; i < broker->feature_count; i++)
        if (strcmp(broker->features[i].name, MIRROR_FEATURE) == 0)
            return true;
    return false;
}

struct verdict mirrored_topics_check(const struct controller *controller, struct slice name, uint64_t before,
                                     const struct config_settings *after)
{
    static const char *const internal[] = {CONTROLLER_GROUP_TOPIC, CONTROLLER_TRANSACTION_TOPIC, CONTROLLER_SHARE_TOPIC,
                                           CATALOG_TOPIC};
    const struct image *image = controller->image;
    struct topic_config config;
    config_resolve_topic(image->config, after->items, after->count, &config);
    if (config.mirror == 0 || config.mirror == before)
        return GOOD;
    for (size_t i = 0; i < COUNT_OF(internal); i++)
        if (slice_equal_string(name, internal[i]))
            return refuse(controller->arena, KAFKA_ERROR_INVALID_CONFIG,
                          "%s cannot have " MIRROR_SETTING
                          ", because the brokers write it. Exclude it from the mirror.",
                          internal[i]);
    /* A single node registers itself without the feature. */
    for (int32_t i = 0; i < image->broker_count; i++)
        if (image->brokers[i].id != image->node_id && !mirrored_topics_is_supported_by(&image->brokers[i]))
            return refuse(controller->arena, KAFKA_ERROR_INVALID_CONFIG,
                          "Broker %d does not support " MIRROR_SETTING ", and would let producers write the topic. "
                          "Upgrade that broker, or remove it from the cluster.",
                          image->brokers[i].id);
    return GOOD;
}
