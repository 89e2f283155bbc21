#include "core/controller/internal.h"

enum err controller_begin_cluster(struct controller *controller, const struct controller_feature *features, int count)
{
    if (controller->image->feature_count > 0)
        return ERR_OK;
    for (int i = 0; i < count; i++) {
        if (features[i].fresh == 0)
            continue;
        struct meta_record *record = meta_records_add(&controller->records, controller->arena, META_FEATURE_LEVEL);
        if (record == NULL)
            return ERR_NO_MEMORY;
        record->feature_level.name = slice_from_string(features[i].name);
        record->feature_level.feature_level = features[i].fresh;
        if (strcmp(features[i].name, CONTROLLER_ELR_FEATURE) == 0) {
            enum err err = settle_least_in_sync(controller);
            if (err != ERR_OK)
                return err;
        }
    }
    return ERR_OK;
}

enum err controller_register_broker(struct controller *controller, const struct controller_registration *registration)
{
    struct arena *arena = controller->arena;
    enum err err = controller_begin_cluster(controller, registration->features, registration->feature_count);
    struct meta_record *record = meta_records_add(&controller->records, arena, META_REGISTER_BROKER);
    struct register_broker_record_broker_endpoint *endpoints =
        ARENA_ARRAY(arena, struct register_broker_record_broker_endpoint, (size_t)registration->endpoint_count + 1);
    struct register_broker_record_broker_feature *features =
        ARENA_ARRAY(arena, struct register_broker_record_broker_feature, (size_t)registration->feature_count + 1);
    if (err != ERR_OK || record == NULL || endpoints == NULL || features == NULL)
        return ERR_NO_MEMORY;
    for (int i = 0; i < registration->endpoint_count; i++) {
        const struct image_endpoint *from = &registration->endpoints[i];
        endpoints[i].name = slice_from_string(from->name);
        endpoints[i].host = slice_from_string(from->host);
        endpoints[i].port = from->port;
        endpoints[i].security_protocol = from->security;
    }
    for (int i = 0; i < registration->feature_count; i++) {
        features[i].name = slice_from_string(registration->features[i].name);
        features[i].min_supported_version = registration->features[i].min;
        features[i].max_supported_version = registration->features[i].max;
    }
    struct register_broker_record *broker = &record->register_broker;
    broker->broker_id = controller->image->node_id;
    broker->incarnation_id = registration->incarnation;
    broker->broker_epoch = registration->epoch;
    broker->rack = slice_from_string(controller->image->config->broker_rack);
    broker->fenced = false; /* a quorum of one has nobody else to lift the fence */
    broker->end_points.items = endpoints;
    broker->end_points.count = registration->endpoint_count;
    broker->features.items = features;
    broker->features.count = registration->feature_count;
    broker->log_dirs.items =
        arena_copy(arena, registration->log_dirs, (size_t)registration->log_dir_count * sizeof(struct uuid));
    broker->log_dirs.count = registration->log_dir_count;
    return broker->log_dirs.items == NULL ? ERR_NO_MEMORY : settle_leaders(controller, registration);
}
