/* UpdateFeatures (KIP-584, KIP-778): the feature levels of the cluster, within what this node can do. */
#include "core/controller/internal.h"

enum { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };

typedef struct update_features_request_feature_update_key asked_update;

static bool is_kraft(struct slice name)
{
    return slice_equal_string(name, "kraft.version");
}

static bool is_metadata(struct slice name)
{
    return slice_equal_string(name, METADATA_VERSION_FEATURE);
}

static int16_t current_level(const struct controller *controller, struct slice name)
{
    const struct image *image = controller->image;
    for (int32_t i = 0; i < image->feature_count; i++)
        if (slice_equal_string(name, image->features[i].name))
            return image->features[i].level;
    return is_kraft(name) ? controller->kraft_version : 0;
}

/* Why this level is beyond a node, in Kafka's words; NULL: it is not. */
static const char *beyond(struct arena *arena, const char *who, const struct image_broker *node,
                          const asked_update *asked)
{
    struct image_supported_feature range = {0};
    for (int32_t i = 0; i < node->feature_count; i++)
        if (slice_equal_string(asked->feature, node->features[i].name))
            range = node->features[i];
    if (asked->max_version_level >= range.min && asked->max_version_level <= range.max)
        return NULL;
    if (range.max == 0)
        return arena_printf(arena, "%s %d does not support this feature.", who, node->id);
    return arena_printf(arena, "%s %d only supports versions %d-%d", who, node->id, range.min, range.max);
}

/* This node, every broker that is registered, fenced ones too, and every other controller. */
static const char *beyond_any(const struct controller *controller, const asked_update *asked)
{
    const struct image *image = controller->image;
    /* A node without a controller listener does not renew a controller registration from an earlier start. */
    const struct image_broker *self = image_controller_by_id(image, image->node_id);
    if (self == NULL || image->config->controller_listener < 0)
        self = image_broker_by_id(image, image->node_id);
    const char *why = self == NULL ? NULL : beyond(controller->arena, "Local controller", self, asked);
    for (int32_t i = 0; i < image->broker_count && why == NULL; i++)
        why = beyond(controller->arena, "Broker", &image->brokers[i], asked);
    for (int32_t i = 0; i < image->controller_count && why == NULL; i++)
        if (image->controllers[i].id != image->node_id)
            why = beyond(controller->arena, "Controller", &image->controllers[i], asked);
    return why;
}

/* The levels of a static voter are unknown until it has registered. NULL: all have. */
static const char *features_unregistered_voter(const struct controller *controller)
{
    const struct image *image = controller->image;
    if (controller->kraft_version > 0 || !image_supports(image, METADATA_VERSION_REGISTER_CONTROLLER))
        return NULL;
    for (int i = 0; i < image->config->voter_count; i++) {
        int32_t id = image->config->voters[i].id;
        if (id != image->node_id && image_controller_by_id(image, id) == NULL)
            return arena_printf(controller->arena, "The levels of controller %d are unknown: it is not registered.",
                                id);
    }
    return NULL;
}

/* Whether a metadata.version above `low`, up to `high`, changed the records (MetadataVersion.didMetadataChange). */
static bool features_records_changed(int16_t low, int16_t high)
{
    static const int16_t changes[] = {8, 11, 13, 14, 15, 17, 23, 30, 32, 33};
    for (size_t i = 0; i < COUNT_OF(changes); i++)
        if (changes[i] > low && changes[i] <= high)
            return true;
    return false;
}

/* Why the update is refused; NULL: it is valid. `metadata_version` is the level after the whole request. */
static const char *problem(struct controller *controller, const asked_update *asked, int16_t metadata_version)
{
    int16_t level = asked->max_version_level, current = current_level(controller, asked->feature);
    if (asked->upgrade_type < UPGRADE || asked->upgrade_type > UNSAFE_DOWNGRADE)
        return "The controller does not support the given upgrade type.";
    if (level < 0)
        return "A feature version cannot be less than 0.";
    const char *why = beyond_any(controller, asked);
    if (why == NULL && !is_kraft(asked->feature)) /* for that one, the quorum checks its voters */
        why = features_unregistered_voter(controller);
    if (why != NULL)
        return why;
    if (level < current && asked->upgrade_type == UPGRADE)
        return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe "
               "downgrade.";
    if (level > current && asked->upgrade_type != UPGRADE)
        return "Can't downgrade to a newer version.";
    if (is_metadata(asked->feature) && features_records_changed(level, current))
        return asked->upgrade_type == UNSAFE_DOWNGRADE
                   ? "Unsafe metadata downgrade is not supported in this version."
                   : "Refusing to perform the requested downgrade because it might delete metadata information.";
    if (is_kraft(asked->feature) && level < current)
        return "kraft.version cannot be downgraded: a dynamic quorum cannot become static again.";
    if (level > 0 && slice_equal_string(asked->feature, CONTROLLER_ELR_FEATURE) &&
        metadata_version < METADATA_VERSION_ELR)
        return arena_printf(controller->arena,
                            CONTROLLER_ELR_FEATURE
                            " could not be set to %d because it depends on metadata.version level %d",
                            level, METADATA_VERSION_ELR);
    return NULL;
}

static enum err add_level(struct controller *controller, const asked_update *asked)
{
    if (is_kraft(asked->feature)) { /* a record of the quorum, not of the cluster */
        controller->kraft_version = asked->max_version_level;
        /* As in Kafka, the response waits for this record, and so for the commit of the quorum's records before it. */
        return meta_records_add(&controller->records, controller->arena, META_NO_OP) == NULL ? ERR_NO_MEMORY : ERR_OK;
    }
    struct meta_record *record = meta_records_add(&controller->records, controller->arena, META_FEATURE_LEVEL);
    if (record == NULL)
        return ERR_NO_MEMORY;
    record->feature_level.name = asked->feature;
    record->feature_level.feature_level = asked->max_version_level;
    bool begins = slice_equal_string(asked->feature, CONTROLLER_ELR_FEATURE) && asked->max_version_level > 0 &&
                  current_level(controller, asked->feature) == 0;
    return begins ? settle_least_in_sync(controller) : ERR_OK;
}

enum err controller_refuse_feature(struct controller *controller, struct slice feature, int16_t level, const char *why,
                                   struct update_features_response *response)
{
    const char *text = arena_printf(controller->arena,
                                    "The update failed for all features since the following feature had an error: "
                                    "Invalid update version %d for feature %.*s. %s",
                                    level, SLICE_ARG(feature), why);
    controller->records.count = 0;
    response->error_code = KAFKA_ERROR_INVALID_UPDATE_VERSION;
    response->error_message = slice_from_string(text);
    response->results.count = 0;
    return text == NULL ? ERR_NO_MEMORY : ERR_OK;
}

static enum err fill_results(struct controller *controller, const struct update_features_request *request,
                             struct update_features_response *response)
{
    int32_t count = request->feature_updates.count;
    response->results.items =
        ARENA_ARRAY(controller->arena, struct update_features_response_updatable_feature_result, (size_t)count + 1);
    if (response->results.items == NULL)
        return ERR_NO_MEMORY;
    response->results.count = count;
    for (int32_t i = 0; i < count; i++) {
        response->results.items[i].feature = request->feature_updates.items[i].feature;
        response->results.items[i].error_message = SLICE_LITERAL("NONE"); /* Kafka's word */
    }
    return ERR_OK;
}

enum err controller_update_features(struct controller *controller, const struct update_features_request *request,
                                    struct update_features_response *response)
{
    const asked_update *metadata = NULL;
    int16_t metadata_version = controller->image->metadata_version;
    response->error_message = SLICE_NULL;
    for (int32_t i = 0; i < request->feature_updates.count; i++)
        if (is_metadata(request->feature_updates.items[i].feature)) {
            metadata = &request->feature_updates.items[i];
            metadata_version = metadata->max_version_level;
        }
    /* Its record comes first, because the others may depend on it. A refusal discards all records. */
    if (metadata != NULL && !request->validate_only && add_level(controller, metadata) != ERR_OK)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < request->feature_updates.count; i++) {
        const asked_update *asked = &request->feature_updates.items[i];
        const char *why = problem(controller, asked, metadata_version);
        if (why != NULL)
            return controller_refuse_feature(controller, asked->feature, asked->max_version_level, why, response);
        if (!request->validate_only && !is_metadata(asked->feature) && add_level(controller, asked) != ERR_OK)
            return ERR_NO_MEMORY;
    }
    return fill_results(controller, request, response);
}
