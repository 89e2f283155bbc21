#include "net/handlers/cluster/tls_change.h"

#include "net/broker/node_tls.h"
#include "net/broker/shard.h"

#include <stdio.h>

enum { OPERATION_SET = 0, OPERATION_DELETE = 1 };

struct tls_change {
    struct node_tls_trial trial;
    struct request *request;
    const struct controller_api *api;
    struct config_settings settings; /* this node's dynamic TLS settings, as the request would leave them */
    bool is_affected;
};

static bool tls_change_is_own(const struct tls_change *change, int8_t type, struct slice name)
{
    char own[16];
    snprintf(own, sizeof own, "%d", change->request->shard->broker->node_id);
    return type == CONFIG_RESOURCE_BROKER && slice_equal_string(name, own);
}

/* A null value removes the setting. A value that is not valid is left for the controller to refuse. */
static void tls_change_put(struct tls_change *change, struct slice name, struct slice value)
{
    struct config_settings *settings = &change->settings;
    struct arena *arena = &change->request->arena;
    const struct config_key *key = config_broker_key(name);
    char why[CONFIG_WHY_SIZE];
    if (key == NULL || strncmp(key->name, "ssl.", 4) != 0 ||
        (!slice_is_null(value) && !config_check_value(key, value, why)))
        return;
    change->is_affected = true;
    for (int i = 0; i < settings->count; i++)
        if (slice_equal_string(name, settings->items[i].name))
            settings->items[i] = settings->items[--settings->count];
    if (slice_is_null(value))
        return;
    struct config_setting setting = {.name = arena_string(arena, name.data, name.length),
                                     .value = arena_string(arena, value.data, value.length)};
    ASSERT(settings->count < settings->capacity);
    if (!arena->failed)
        settings->items[settings->count++] = setting;
}

/* False: there is nothing to try, because the controller refuses so many changes or memory is short. */
static bool tls_change_begin(struct tls_change *change, int32_t change_count, const struct config_settings *kept)
{
    if (change_count > CONTROLLER_SETTINGS_MAX)
        return false;
    int count = kept == NULL ? 0 : kept->count, capacity = count + CONTROLLER_SETTINGS_MAX;
    struct config_setting *items = ARENA_ARRAY(&change->request->arena, struct config_setting, (size_t)capacity);
    for (int i = 0; items != NULL && i < count; i++)
        items[i] = kept->items[i];
    change->settings = (struct config_settings){items, count, capacity};
    return items != NULL;
}

/* AlterConfigs replaces all settings. A request that names the node twice is refused, so the first one is enough. */
static void tls_change_replace(struct tls_change *change, const struct alter_configs_request *asked)
{
    for (int32_t i = 0; i < asked->resources.count; i++) {
        const struct alter_configs_request_alter_configs_resource *resource = &asked->resources.items[i];
        if (!tls_change_is_own(change, resource->resource_type, resource->resource_name))
            continue;
        change->is_affected = tls_change_begin(change, resource->configs.count, NULL);
        for (int32_t k = 0; change->is_affected && k < resource->configs.count; k++)
            tls_change_put(change, resource->configs.items[k].name, resource->configs.items[k].value);
        return;
    }
}

static void tls_change_edit(struct tls_change *change, const struct incremental_alter_configs_request *asked)
{
    for (int32_t i = 0; i < asked->resources.count; i++) {
        const struct incremental_alter_configs_request_alter_configs_resource *resource = &asked->resources.items[i];
        if (!tls_change_is_own(change, resource->resource_type, resource->resource_name))
            continue;
        bool has_begun =
            tls_change_begin(change, resource->configs.count, change->request->shard->image->layers.broker);
        for (int32_t k = 0; has_begun && k < resource->configs.count; k++) {
            const struct incremental_alter_configs_request_alterable_config *config = &resource->configs.items[k];
            if (config->config_operation == OPERATION_SET || config->config_operation == OPERATION_DELETE)
                tls_change_put(change, config->name,
                               config->config_operation == OPERATION_SET ? config->value : SLICE_NULL);
        }
        return;
    }
}

static void tls_change_tried(struct node_tls_trial *trial)
{
    struct tls_change *change = CONTAINER_OF(trial, struct tls_change, trial);
    if (trial->why[0] == '\0')
        control_change_handle(change->request, change->api);
    else
        control_change_reject(change->request, change->api, slice_from_string(trial->why));
}

/* False: the request has been finished. */
static bool tls_change_read(struct tls_change *change)
{
    struct alter_configs_request whole;
    struct incremental_alter_configs_request incremental;
    bool is_whole = change->request->header.api_key == API_ALTER_CONFIGS;
    if (!request_decode(change->request, is_whole ? (void *)&whole : (void *)&incremental))
        return false;
    if (is_whole)
        tls_change_replace(change, &whole);
    else
        tls_change_edit(change, &incremental);
    return true;
}

void tls_change_handle(struct request *request, const struct controller_api *api)
{
    struct node_tls *tls = request->shard->broker->tls;
    if (tls == NULL) {
        control_change_handle(request, api);
        return;
    }
    struct tls_change *change = ARENA_NEW(&request->arena, struct tls_change);
    if (change == NULL) {
        request_close(request);
        return;
    }
    *change = (struct tls_change){.trial.done = tls_change_tried, .request = request, .api = api};
    if (!tls_change_read(change))
        return;
    struct config_layers layers = {.node = request->shard->image->layers.node, .broker = &change->settings};
    if (!request->arena.failed && !change->is_affected)
        control_change_handle(request, api);
    else if (request->arena.failed || node_tls_try(tls, &layers, &change->trial) != ERR_OK)
        request_close(request);
}
