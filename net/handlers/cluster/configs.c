/* DescribeConfigs, AlterConfigs, IncrementalAlterConfigs (KIP-133, KIP-226, KIP-339, KIP-569). What is changed reaches
 * every shard with the next image. The rules are core/controller's. */
#include "core/config/cordons.h"
#include "core/controller/broker_settings.h"
#include "net/broker/control.h"
#include "net/handlers/api.h"
#include "net/handlers/cluster/config_results.h"
#include "net/handlers/cluster/loggers.h"
#include "net/handlers/cluster/security_change.h"
#include "net/broker/shard.h"

#include <stdio.h>

enum { OPERATION_SET = 0, OPERATION_APPEND = 2 };

void handle_describe_configs(struct request *request)
{
    struct describe_configs_request asked;
    struct describe_configs_response response;
    if (!request_decode(request, &asked))
        return;
    enum err err = controller_describe_configs(request->shard->image, &request->arena, &asked, &response);
    request_respond_or_close(request, &response, err == ERR_OK && loggers_describe(request, &asked, &response));
}

/* A broker's own settings are changed at that broker. */
static bool is_of_another_broker(const struct image *image, int8_t type, struct slice name)
{
    char own[16];
    snprintf(own, sizeof own, "%d", image->node_id);
    return type == CONFIG_RESOURCE_BROKER && name.length > 0 && !slice_equal_string(name, own);
}

/* The controller cannot check cordoned.log.dirs against this broker's directories. */
static bool configs_check_cordons(const struct image *image, struct slice value, char why[WHY_SIZE])
{
    enum { VALUE_MAX = 8192 };
    char text[VALUE_MAX];
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(value));
    const char *problem = value.length == 0 ? NULL : cordons_problem(text, image->config);
    return problem == NULL || why_set(why, "%s", problem);
}

/* A broker checks a new setting before it forwards it, because the controller may be Apache Kafka's. */
static bool configs_check_setting(const struct request *request, int8_t type, struct slice resource, struct slice name,
                                  struct slice value, char why[WHY_SIZE])
{
    const struct image *image = request->shard->image;
    bool will_forward = control_is_elsewhere(request->shard->control);
    if (request_is_for_controller(request) || is_of_another_broker(image, type, resource))
        return true;
    if (slice_is_null(value)) /* that controller would delete the setting */
        return !will_forward || why_set(why, "Null value not supported for : %.*s", SLICE_ARG(name));
    if (type != CONFIG_RESOURCE_BROKER)
        return true;
    struct config_layers layers = image->layers;
    const struct config_settings *stored = resource.length == 0 ? layers.cluster : layers.broker;
    for (int i = 0; stored != NULL && i < stored->count; i++)
        if (slice_equal_string(name, stored->items[i].name) && slice_equal_string(value, stored->items[i].value))
            return true;
    if (will_forward && !broker_settings_check(resource, name, value, why))
        return false;
    if (resource.length > 0 && slice_equal_string(name, "cordoned.log.dirs"))
        return configs_check_cordons(image, value, why);
    if (resource.length == 0)
        layers.broker = NULL;
    return broker_settings_check_threads(&layers, name, value, why);
}

static bool configs_check_resource(const struct config_resource_check *check, int8_t type, struct message_node resource,
                                   char why[WHY_SIZE])
{
    const struct wire_field *list = message_field(resource, "configs");
    int32_t count = ((const struct wire_array *)message_value(resource, list))->count;
    for (int32_t i = 0; i < MIN(count, CONTROLLER_SETTINGS_MAX); i++) {
        struct message_node config = message_element(resource, list, i);
        const struct wire_field *field = message_field(config, "config_operation");
        int8_t operation = field == NULL ? OPERATION_SET : *(const int8_t *)message_value(config, field);
        const struct slice *name = message_value(config, message_field(config, "name"));
        const struct slice *value = message_value(config, message_field(config, "value"));
        if ((operation == OPERATION_SET || operation == OPERATION_APPEND) &&
            !configs_check_setting(check->request, type, message_name(resource), *name, *value, why))
            return false;
    }
    return true;
}

static void configs_alter(struct request *request, const struct controller_api *api)
{
    if (config_results_check(&(struct config_resource_check){configs_check_resource, request, api}))
        security_change_handle(request, api);
}

static bool alter_configs_is_misplaced(const struct image *image, const void *asked)
{
    const struct alter_configs_request *request = asked;
    for (int32_t i = 0; i < request->resources.count; i++)
        if (is_of_another_broker(image, request->resources.items[i].resource_type,
                                 request->resources.items[i].resource_name))
            return true;
    return false;
}

static enum err alter_configs_decide(struct controller_call *call, struct controller *controller, const void *asked,
                                     void *answer)
{
    return controller_alter_configs(controller, asked, answer);
}

void handle_alter_configs(struct request *request)
{
    static const struct controller_api api = {.decide = alter_configs_decide,
                                             .refuse = wire_fail_items,
                                             .is_misplaced = alter_configs_is_misplaced};
    configs_alter(request, &api);
}

/* cordoned.log.dirs=* is valid for every broker, so another one may accept it for a broker that is down. */
static bool only_cordons_a_broker(const struct incremental_alter_configs_request *request)
{
    if (request->resources.count != 1 || request->resources.items[0].configs.count != 1)
        return false;
    const struct incremental_alter_configs_request_alterable_config *change = request->resources.items[0].configs.items;
    return change->config_operation == OPERATION_SET && slice_equal_string(change->name, "cordoned.log.dirs") &&
           slice_equal_string(change->value, "*");
}

static bool incremental_alter_is_misplaced(const struct image *image, const void *asked)
{
    const struct incremental_alter_configs_request *request = asked;
    if (only_cordons_a_broker(request))
        return false;
    for (int32_t i = 0; i < request->resources.count; i++)
        if (is_of_another_broker(image, request->resources.items[i].resource_type,
                                 request->resources.items[i].resource_name))
            return true;
    return false;
}

static enum err incremental_alter_decide(struct controller_call *call, struct controller *controller, const void *asked,
                                         void *answer)
{
    controller->any_broker |= only_cordons_a_broker(asked);
    return controller_incremental_alter_configs(controller, asked, answer);
}

void handle_incremental_alter_configs(struct request *request)
{
    static const struct controller_api api = {.decide = incremental_alter_decide,
                                             .refuse = wire_fail_items,
                                             .is_misplaced = incremental_alter_is_misplaced};
    if (loggers_alter(request))
        configs_alter(request, &api);
}
