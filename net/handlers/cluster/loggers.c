#include "net/handlers/cluster/loggers.h"

#include "core/wire/error.h"
#include "io/reactor/diag_change.h"
#include "net/broker/control.h"
#include "net/conn/request_client.h"
#include "net/handlers/cluster/config_results.h"

#include <stdio.h>

#define LOGGERS_ROOT "root"

enum { OPERATION_SET, OPERATION_DELETE, OPERATION_APPEND, OPERATION_SUBTRACT };
enum { LOGGERS_CONFIG_SOURCE = 6, LOGGERS_SHOWN_BYTES = 256 }; /* DYNAMIC_BROKER_LOGGER_CONFIG */

#define LOGGERS_SHOWN(text) (int)MIN((text).length, LOGGERS_SHOWN_BYTES), (const char *)(text).data

typedef struct incremental_alter_configs_request_alter_configs_resource loggers_resource;
typedef struct incremental_alter_configs_request_alterable_config loggers_change;

/* The first ones are in the order of enum diag_level. */
static const struct {
    const char *name;
    enum diag_level level;
} loggers_levels[] = {{"DEBUG", DIAG_DEBUG}, {"INFO", DIAG_INFO},   {"WARN", DIAG_WARN},
                      {"ERROR", DIAG_ERROR}, {"TRACE", DIAG_DEBUG}, {"FATAL", DIAG_ERROR}};

static bool loggers_are_own(const struct request *request, struct slice name)
{
    char own[16];
    snprintf(own, sizeof own, "%d", (int)request->shard->broker->node_id);
    return slice_equal_string(name, own);
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

static void loggers_describe_one(struct request *request,
                                 const struct describe_configs_request_describe_configs_resource *resource,
                                 struct describe_configs_response_describe_configs_result *result)
{
    struct slice name = resource->resource_name;
    if (!loggers_are_own(request, name)) {
        result->error_code = KAFKA_ERROR_INVALID_REQUEST;
        result->error_message = slice_from_string(
            name.length == 0 ? "Broker id must not be empty"
                             : arena_printf(&request->arena, "Unexpected broker id, expected %d but received %.*s",
                                            (int)request->shard->broker->node_id, LOGGERS_SHOWN(name)));
        return;
    }
    result->error_code = KAFKA_ERROR_NONE;
    result->error_message = SLICE_LITERAL("");
    bool is_wanted = resource->configuration_keys.count <= 0;
    for (int32_t i = 0; i < resource->configuration_keys.count; i++)
        is_wanted |= slice_equal_string(resource->configuration_keys.items[i], LOGGERS_ROOT);
    struct describe_configs_response_describe_configs_resource_result root = {
        .name = SLICE_LITERAL(LOGGERS_ROOT),
        .value = slice_from_string(loggers_levels[diag_level(request->io)].name),
        .config_source = LOGGERS_CONFIG_SOURCE};
    result->configs.items = arena_copy(&request->arena, &root, sizeof root);
    result->configs.count = is_wanted;
}

bool loggers_describe(struct request *request, const struct describe_configs_request *decoded,
                      struct describe_configs_response *response)
{
    for (int32_t i = 0; i < decoded->resources.count; i++)
        if (decoded->resources.items[i].resource_type == CONFIG_RESOURCE_BROKER_LOGGER)
            loggers_describe_one(request, &decoded->resources.items[i], &response->results.items[i]);
    return !request->arena.failed;
}

/* ---- alter ------------------------------------------------------------------------------------------------------- */

static struct alter_configs_result loggers_error(int16_t error, const char *message)
{
    return (struct alter_configs_result){.error_code = error, .error_message = slice_from_string(message)};
}

static struct alter_configs_result loggers_parse(struct arena *arena, const loggers_change *change,
                                                 enum diag_level *level)
{
    int8_t operation = change->config_operation;
    if (operation != OPERATION_DELETE && slice_is_null(change->value))
        return loggers_error(KAFKA_ERROR_INVALID_REQUEST,
                             arena_printf(arena, "Null value not supported for : %.*s", LOGGERS_SHOWN(change->name)));
    if (operation == OPERATION_APPEND || operation == OPERATION_SUBTRACT)
        return loggers_error(KAFKA_ERROR_INVALID_REQUEST,
                             arena_printf(arena, "%s operation is not allowed for the BROKER_LOGGER resource",
                                          operation == OPERATION_APPEND ? "APPEND" : "SUBTRACT"));
    if (operation != OPERATION_SET && operation != OPERATION_DELETE)
        return loggers_error(
            KAFKA_ERROR_INVALID_REQUEST,
            arena_printf(arena, "Unknown operation type %d is not allowed for the BROKER_LOGGER resource", operation));
    if (!slice_equal_string(change->name, LOGGERS_ROOT))
        return loggers_error(KAFKA_ERROR_INVALID_CONFIG,
                             arena_printf(arena, "Logger %.*s does not exist!", LOGGERS_SHOWN(change->name)));
    if (operation == OPERATION_DELETE)
        return loggers_error(KAFKA_ERROR_INVALID_REQUEST, "Removing the log level of the root logger is not allowed");
    for (size_t i = 0; i < COUNT_OF(loggers_levels); i++)
        if (slice_equal_string(change->value, loggers_levels[i].name)) {
            *level = loggers_levels[i].level;
            return loggers_error(KAFKA_ERROR_NONE, NULL);
        }
    return loggers_error(KAFKA_ERROR_INVALID_CONFIG,
                         arena_printf(arena,
                                      "Cannot set the log level of root to %.*s as it is not a supported log level. "
                                      "Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN",
                                      LOGGERS_SHOWN(change->value)));
}

static struct alter_configs_result loggers_alter_one(struct request *request, const loggers_resource *resource,
                                                     bool validate_only)
{
    struct alter_configs_result result = {.error_code = KAFKA_ERROR_NONE};
    enum diag_level level = diag_level(request->io);
    char client[CLIENT_NAME_SIZE];
    if (!loggers_are_own(request, resource->resource_name))
        return loggers_error(KAFKA_ERROR_INVALID_REQUEST,
                             arena_printf(&request->arena, "Unexpected node id. Expected %d, but received %.*s",
                                          (int)request->shard->broker->node_id,
                                          LOGGERS_SHOWN(resource->resource_name)));
    for (int32_t i = 0; i < resource->configs.count && result.error_code == KAFKA_ERROR_NONE; i++)
        result = loggers_parse(&request->arena, &resource->configs.items[i], &level);
    if (result.error_code == KAFKA_ERROR_NONE && resource->configs.count > 1)
        return loggers_error(KAFKA_ERROR_INVALID_REQUEST, "Error due to duplicate config keys");
    if (result.error_code == KAFKA_ERROR_NONE && !validate_only)
        log_level_set_root_logger(&request->shard->control->log_level, level,
                                  client_name_format(request_client_name(request), client));
    return result;
}

/* Leaves the other resources in `decoded`. */
static void loggers_alter_all(struct request *request, struct incremental_alter_configs_request *decoded,
                              struct alter_configs_result *results)
{
    int32_t own_count = 0, kept = 0;
    for (int32_t i = 0; i < decoded->resources.count; i++)
        own_count += decoded->resources.items[i].resource_type == CONFIG_RESOURCE_BROKER_LOGGER &&
                     loggers_are_own(request, decoded->resources.items[i].resource_name);
    for (int32_t i = 0; i < decoded->resources.count; i++) {
        loggers_resource resource = decoded->resources.items[i];
        if (resource.resource_type != CONFIG_RESOURCE_BROKER_LOGGER) {
            decoded->resources.items[kept++] = resource;
            continue;
        }
        struct alter_configs_result *result = &results[i - kept];
        *result = own_count > 1 ? loggers_error(KAFKA_ERROR_INVALID_REQUEST, "Each resource must appear at most once.")
                                : loggers_alter_one(request, &resource, decoded->validate_only);
        result->resource_type = resource.resource_type;
        result->resource_name = resource.resource_name;
    }
    decoded->resources.count = kept;
}

bool loggers_alter(struct request *request)
{
    struct incremental_alter_configs_request decoded;
    size_t count = 0;
    if (!request_decode(request, &decoded))
        return false;
    for (int32_t i = 0; i < decoded.resources.count; i++)
        count += decoded.resources.items[i].resource_type == CONFIG_RESOURCE_BROKER_LOGGER;
    if (count == 0)
        return true;
    struct alter_configs_result *items = ARENA_ARRAY(&request->arena, struct alter_configs_result, count);
    if (items == NULL) {
        request_close(request);
        return false;
    }
    loggers_alter_all(request, &decoded, items);
    if (decoded.resources.count > 0)
        return config_results_add(request, &decoded, items, (int32_t)count);
    struct incremental_alter_configs_response response = {.responses = {items, (int32_t)count}};
    request_respond_or_close(request, &response, !request->arena.failed);
    return false;
}
