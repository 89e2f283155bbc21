#include "net/handlers/cluster/config_results.h"

#include "core/wire/error.h"

struct config_results {
    struct response_filter filter, *next;
    struct request *request;
    const struct alter_configs_result *items;
    int32_t count;
};

static bool config_results_apply(struct response_filter *filter, void *message)
{
    struct config_results *results = CONTAINER_OF(filter, struct config_results, filter);
    struct request *request = results->request;
    struct message_node root = message_root(request->api->response, request->header.version, message);
    struct wire_array *list = message_value(root, message_field(root, "responses"));
    const struct alter_configs_result *decided = list->items;
    int32_t count = MAX(list->count, 0);
    struct alter_configs_result *all =
        ARENA_ARRAY(&request->arena, struct alter_configs_result, (size_t)count + (size_t)results->count);
    if (all == NULL)
        return false;
    for (int32_t i = 0; i < count + results->count; i++)
        all[i] = i < count ? decided[i] : results->items[i - count];
    *list = (struct wire_array){.items = all, .count = count + results->count};
    return results->next == NULL || results->next->apply(results->next, message);
}

bool config_results_add(struct request *request, const void *rest, const struct alter_configs_result *items,
                        int32_t count)
{
    struct config_results *results = ARENA_NEW(&request->arena, struct config_results);
    if (results == NULL || request->arena.failed || !request_rewrite_body(request, rest)) {
        request_close(request);
        return false;
    }
    *results = (struct config_results){{config_results_apply}, request->filter, request, items, count};
    request->filter = &results->filter;
    return true;
}

bool config_results_check(const struct config_resource_check *check)
{
    struct request *request = check->request;
    void *decoded = request_decode_new(request, request->api->request->root->size, 0);
    if (decoded == NULL)
        return false;
    struct message_node root = message_root(request->api->request, request->header.version, decoded);
    const struct wire_field *field = message_field(root, "resources");
    struct wire_array *list = message_value(root, field);
    struct alter_configs_result *failed = NULL;
    int32_t failed_count = 0, kept = 0;
    char why[WHY_SIZE];
    bool passes = true;
    for (int32_t i = 0; i < list->count; i++) {
        struct message_node resource = message_element(root, field, i);
        int8_t type = *(const int8_t *)message_value(resource, message_field(resource, "resource_type"));
        passes = check->passes(check, type, resource, why);
        if (passes || (kept == 0 && i == list->count - 1)) { /* no request goes on without a resource */
            memmove(message_element(root, field, kept++).at, resource.at, message_element_size(field));
            continue;
        }
        if (failed == NULL)
            failed = ARENA_ARRAY(&request->arena, struct alter_configs_result, (size_t)list->count);
        if (failed == NULL) {
            request_close(request);
            return false;
        }
        failed[failed_count++] =
            (struct alter_configs_result){.error_code = KAFKA_ERROR_INVALID_REQUEST,
                                          .error_message = slice_from_string(arena_printf(&request->arena, "%s", why)),
                                          .resource_type = type,
                                          .resource_name = message_name(resource)};
        passes = true;
    }
    list->count = kept;
    if (failed_count > 0 && !config_results_add(request, decoded, failed, failed_count))
        return false;
    if (!passes)
        control_change_reject(request, check->api, slice_from_string(why));
    return passes;
}
