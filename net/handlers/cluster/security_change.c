#include "net/handlers/cluster/security_change.h"

#include "core/config/listener_keys.h"
#include "core/wire/text.h"
#include "io/reactor/diag.h"
#include "net/broker/node_tls.h"
#include "net/broker/shard.h"
#include "net/auth/authenticator.h"
#include "io/base/prefix.h"
#include "net/handlers/cluster/config_results.h"

#include <stdio.h>

enum { OPERATION_SET, OPERATION_DELETE, OPERATION_APPEND, OPERATION_SUBTRACT };

struct security_change {
    struct node_tls_trial trial;
    struct verifier_task task;
    struct request *request;
    const struct controller_api *api;
    struct config_settings settings; /* this node's dynamic settings, as the request would leave those of security */
    struct config_settings changed;  /* only the names */
    struct config_layers layers;
    bool affects_tls, affects_sasl, sasl_works;
    const char *problem; /* of a key, found without a job */
    char sasl_why[WHY_SIZE];
};

static bool security_change_is_own(const struct security_change *change, int8_t type, struct slice name)
{
    char own[16];
    snprintf(own, sizeof own, "%d", change->request->shard->broker->node_id);
    return type == CONFIG_RESOURCE_BROKER && slice_equal_string(name, own);
}

/* A null value removes the setting. A value that is not valid is left for the controller to refuse. */
static void security_change_put(struct security_change *change, struct slice name, struct slice value)
{
    struct config_settings *settings = &change->settings;
    struct arena *arena = &change->request->arena;
    const struct config_key *key = config_broker_key(name);
    char why[WHY_SIZE];
    struct config_setting setting = {.name = arena_string(arena, name.data, name.length),
                                     .value =
                                         slice_is_null(value) ? NULL : arena_string(arena, value.data, value.length)};
    if (arena->failed || (key != NULL && setting.value != NULL && !config_check_value(key, value, why)))
        return;
    if (setting.value != NULL && change->problem == NULL)
        change->problem = config_security_setting_problem(change->request->shard->image->config, &setting, arena);
    bool is_provider = string_starts_with(setting.name, "config.providers");
    bool is_tls = config_key_begins(setting.name, "ssl."), is_sasl = config_key_begins(setting.name, "sasl.");
    if (!is_provider && !is_tls && !is_sasl)
        return;
    change->affects_tls |= is_provider || is_tls;
    change->affects_sasl |= is_provider || is_sasl;
    change->changed.items[change->changed.count++] = setting;
    for (int i = 0; i < settings->count; i++)
        if (slice_equal_string(name, settings->items[i].name))
            settings->items[i] = settings->items[--settings->count];
    ASSERT(settings->count < settings->capacity);
    if (setting.value != NULL)
        settings->items[settings->count++] = setting;
}

static bool security_change_lists(struct slice list, struct slice item)
{
    while (list.length > 0)
        if (slice_equal(slice_trim(sasl_take_field(&list, ',')), item))
            return true;
    return false;
}

/* The list that an APPEND or a SUBTRACT leaves. Null: the key is no list, which the controller refuses. */
static struct slice security_change_list(struct security_change *change, struct slice name, int8_t operation,
                                         struct slice given)
{
    struct arena *arena = &change->request->arena;
    const struct config_key *key = config_broker_key(name);
    const char *name_text = arena_string(arena, name.data, name.length);
    enum config_source source;
    if (key == NULL || key->type != CONFIG_LIST || name_text == NULL)
        return SLICE_NULL;
    const char *text = config_setting(&change->settings, name_text);
    struct slice before =
        slice_from_string(text != NULL ? text : config_effective(&change->request->shard->image->layers, key, &source));
    size_t size = before.length + given.length + 3;
    struct page after = {arena_alloc(arena, size), 0, size};
    if (after.text == NULL)
        return SLICE_NULL;
    while (before.length > 0) {
        struct slice item = slice_trim(sasl_take_field(&before, ','));
        if (!security_change_lists(given, item))
            page_add(&after, "%s%.*s", after.text[0] != '\0' ? "," : "", SLICE_ARG(item));
    }
    if (operation == OPERATION_APPEND && given.length > 0)
        page_add(&after, "%s%.*s", after.text[0] != '\0' ? "," : "", SLICE_ARG(given));
    return slice_from_string(after.text);
}

/* False: there is nothing to try, because the controller refuses so many changes or memory is short. */
static bool security_change_begin(struct security_change *change, int32_t change_count,
                                  const struct config_settings *kept)
{
    struct arena *arena = &change->request->arena;
    struct config_settings copy;
    if (change_count > CONTROLLER_SETTINGS_MAX || config_settings_copy(kept, arena, &copy) != ERR_OK)
        return false;
    int capacity = copy.count + change_count + 1;
    struct config_setting *items = ARENA_ARRAY(arena, struct config_setting, (size_t)capacity);
    for (int i = 0; items != NULL && i < copy.count; i++)
        items[i] = copy.items[i];
    change->settings = (struct config_settings){items, copy.count, capacity};
    change->changed.items = ARENA_ARRAY(arena, struct config_setting, (size_t)capacity);
    return !arena->failed;
}

/* AlterConfigs replaces all settings. A request that names the node twice is refused, so the first one is enough. */
static void security_change_replace(struct security_change *change, const struct alter_configs_request *decoded)
{
    for (int32_t i = 0; i < decoded->resources.count; i++) {
        const struct alter_configs_request_alter_configs_resource *resource = &decoded->resources.items[i];
        if (!security_change_is_own(change, resource->resource_type, resource->resource_name))
            continue;
        if (!security_change_begin(change, resource->configs.count, NULL))
            return;
        change->affects_tls = change->affects_sasl = true;
        change->changed.items[change->changed.count++].name = ""; /* concerns every listener */
        for (int32_t k = 0; k < resource->configs.count; k++)
            security_change_put(change, resource->configs.items[k].name, resource->configs.items[k].value);
        return;
    }
}

static void security_change_edit(struct security_change *change,
                                 const struct incremental_alter_configs_request *decoded)
{
    for (int32_t i = 0; i < decoded->resources.count; i++) {
        const struct incremental_alter_configs_request_alter_configs_resource *resource = &decoded->resources.items[i];
        if (!security_change_is_own(change, resource->resource_type, resource->resource_name))
            continue;
        bool has_begun =
            security_change_begin(change, resource->configs.count, change->request->shard->image->layers.broker);
        for (int32_t k = 0; has_begun && k < resource->configs.count; k++) {
            const struct incremental_alter_configs_request_alterable_config *config = &resource->configs.items[k];
            int8_t operation = config->config_operation;
            struct slice value = operation == OPERATION_SET ? config->value : SLICE_NULL;
            if (operation == OPERATION_APPEND || operation == OPERATION_SUBTRACT)
                value = security_change_list(change, config->name, operation, config->value);
            if (!slice_is_null(value) || operation == OPERATION_DELETE)
                security_change_put(change, config->name, value);
        }
        return;
    }
}

struct security_failure {
    struct config_resource_check check;
    const struct security_change *change;
    const char *why;
};

static bool security_change_spares(const struct config_resource_check *check, int8_t type, struct message_node resource,
                                   char why[WHY_SIZE])
{
    const struct security_failure *failure = CONTAINER_OF(check, const struct security_failure, check);
    return !security_change_is_own(failure->change, type, message_name(resource)) || why_set(why, "%s", failure->why);
}

/* The request's other resources go on. */
static void security_change_fail(const struct security_change *change, const char *why)
{
    struct security_failure failure = {{security_change_spares, change->request, change->api}, change, why};
    if (config_results_check(&failure.check))
        control_change_handle(change->request, change->api);
}

/* A client that chooses what a config provider reads could make the reason quote any file, so that is only logged. */
static void security_change_reject(struct security_change *change, const char *why)
{
    char shown[WHY_SIZE];
    bool has_variables = false;
    for (int i = 0; i < change->settings.count; i++)
        has_variables |= strstr(change->settings.items[i].value, "${") != NULL;
    if (has_variables) {
        DIAG(change->request->io, DIAG_WARN, "dynamic settings with variables were refused", "reason=\"%s\"",
             text_quotable(slice_from_string(why), shown, sizeof shown));
        why = "A ${...} variable has no value, or the settings do not work with it. The broker's log has the reason.";
    }
    security_change_fail(change, why);
}

static void security_change_sasl_work(struct verifier_task *task, struct fs *fs, struct mem *mem)
{
    struct security_change *change = CONTAINER_OF(task, struct security_change, task);
    const struct authenticator *authenticator = CONTAINER_OF(task->verifier, struct authenticator, verifier);
    change->sasl_works = authenticator_try(authenticator, &change->layers, &change->changed, fs, mem, change->sasl_why);
}

static void security_change_sasl_done(struct verifier_task *task)
{
    struct security_change *change = CONTAINER_OF(task, struct security_change, task);
    if (task->is_canceled)
        request_close(change->request);
    else if (change->sasl_works)
        control_change_handle(change->request, change->api);
    else
        security_change_reject(change, change->sasl_why);
}

static void security_change_tls_done(struct node_tls_trial *trial)
{
    struct security_change *change = CONTAINER_OF(trial, struct security_change, trial);
    struct authenticator *authenticator = change->request->shard->broker->authenticator;
    change->task = (struct verifier_task){
        .work = security_change_sasl_work, .done = security_change_sasl_done, .reads_files = true};
    if (trial->why[0] != '\0')
        security_change_reject(change, trial->why);
    else if (change->affects_sasl && authenticator != NULL)
        verifier_run(&authenticator->verifier, change->request->io, &change->task);
    else
        control_change_handle(change->request, change->api);
}

/* False: the request has been finished. */
static bool security_change_read(struct security_change *change)
{
    struct alter_configs_request whole;
    struct incremental_alter_configs_request incremental;
    bool is_whole = change->request->header.api_key == API_ALTER_CONFIGS;
    if (!request_decode(change->request, is_whole ? (void *)&whole : (void *)&incremental))
        return false;
    if (is_whole)
        security_change_replace(change, &whole);
    else
        security_change_edit(change, &incremental);
    return true;
}

void security_change_handle(struct request *request, const struct controller_api *api)
{
    struct node_tls *tls = request->shard->broker->tls;
    if (tls == NULL && request->shard->broker->authenticator == NULL) {
        control_change_handle(request, api);
        return;
    }
    struct security_change *change = ARENA_NEW(&request->arena, struct security_change);
    if (change == NULL) {
        request_close(request);
        return;
    }
    *change = (struct security_change){
        .trial = {.done = security_change_tls_done, .changed = &change->changed}, .request = request, .api = api};
    if (!security_change_read(change))
        return;
    change->layers = (struct config_layers){.node = request->shard->image->layers.node, .broker = &change->settings};
    if (!request->arena.failed && change->problem != NULL)
        security_change_fail(change, change->problem);
    else if (!request->arena.failed && (tls == NULL || !change->affects_tls))
        security_change_tls_done(&change->trial);
    else if (request->arena.failed || node_tls_try(tls, &change->layers, &change->trial) != ERR_OK)
        request_close(request);
}
