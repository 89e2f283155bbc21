#include "core/controller/initial_users.h"

#include "core/config/listener_keys.h"
#include "core/auth/credential/scram_keys.h"
#include "core/meta/credentials.h"

#define INITIAL_USERS_RESOURCE "-1"
#define INITIAL_USERS_CREATED  "created"
#define INITIAL_USERS_SKIPPED  "skipped"

/* NULL: the name has none. */
static const char *initial_users_marker(const struct image *image, struct slice name)
{
    const struct image_resource *markers =
        image_resource_of(image, CONFIG_RESOURCE_BROKER, SLICE_LITERAL(INITIAL_USERS_RESOURCE));
    for (int i = 0; markers != NULL && i < markers->settings.count; i++)
        if (slice_equal_string(name, markers->settings.items[i].name))
            return markers->settings.items[i].value;
    return NULL;
}

static bool initial_users_exists(const struct image *image, struct slice name)
{
    struct user_scram_credential_record credential;
    return image_scram_credential(image, name, SCRAM_SHA_256, &credential) ||
           image_scram_credential(image, name, SCRAM_SHA_512, &credential);
}

enum err initial_users_apply(struct controller *controller, const struct meta_records *users,
                             enum initial_users_action action)
{
    for (int i = 0; i < users->count; i++) {
        struct slice name = users->items[i].scram_credential.name;
        if (initial_users_marker(controller->image, name) != NULL)
            continue;
        bool exists = initial_users_exists(controller->image, name);
        bool creates = action == INITIAL_USERS_CREATE && !exists;
        struct meta_record marker = {
            .type = META_CONFIG,
            .config = {.resource_type = CONFIG_RESOURCE_BROKER,
                       .resource_name = SLICE_LITERAL(INITIAL_USERS_RESOURCE),
                       .name = name,
                       .value = slice_from_string(exists || creates ? INITIAL_USERS_CREATED : INITIAL_USERS_SKIPPED)}};
        struct meta_record both[] = {marker, users->items[i]};
        enum err err = meta_records_append(&controller->records, controller->arena,
                                           &(struct meta_records){.items = both, .count = creates ? 2 : 1});
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

/* Earlier releases stored no markers, so a cluster that has had logins may have deleted any of the users. */
static bool initial_users_has_had_no_logins(const struct image *image)
{
    for (int32_t b = 0; b < image->broker_count; b++)
        for (int32_t i = 0; i < image->brokers[b].endpoint_count; i++)
            if (config_security_uses_sasl((enum config_security)image->brokers[b].endpoints[i].security))
                return false;
    return image->broker_count > 0;
}

enum err initial_users_after_registration(struct controller *controller, const struct meta_records *users)
{
    const struct register_broker_record *broker = NULL;
    for (int i = 0; i < controller->records.count; i++)
        if (controller->records.items[i].type == META_REGISTER_BROKER)
            broker = &controller->records.items[i].register_broker;
    if (broker == NULL || controller->image->feature_count == 0 ||
        !image_supports(controller->image, METADATA_VERSION_SCRAM))
        return ERR_OK;
    bool has_sasl = false;
    for (int32_t i = 0; i < broker->end_points.count; i++)
        has_sasl |= config_security_uses_sasl((enum config_security)broker->end_points.items[i].security_protocol);
    bool is_first = has_sasl && initial_users_has_had_no_logins(controller->image);
    return initial_users_apply(controller, users, is_first ? INITIAL_USERS_CREATE : INITIAL_USERS_SKIP);
}

bool initial_users_was_skipped(const struct image *image, struct slice name)
{
    const char *marker = initial_users_marker(image, name);
    return !initial_users_exists(image, name) && (marker == NULL || strcmp(marker, INITIAL_USERS_CREATED) != 0);
}

bool initial_users_is_backed_up(const struct image *image, const struct config_record *record)
{
    return record->resource_type == CONFIG_RESOURCE_BROKER &&
           slice_equal_string(record->resource_name, INITIAL_USERS_RESOURCE) &&
           (image->config->ringmain_tier_backup_credentials || !initial_users_exists(image, record->name));
}
