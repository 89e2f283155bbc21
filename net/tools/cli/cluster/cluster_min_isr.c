#include "net/tools/cli/cluster/cluster_min_isr.h"

#include "core/meta/image.h"
#include "io/base/decimal.h"

static bool min_isr_is_in_doubt(const struct cluster_partition *partition)
{
    return partition->leader >= 0 && cluster_is_under_replicated(partition);
}

/* The resources are in the order of the view's topics. False: there are none, or no memory. */
static bool min_isr_build_request(const struct cluster_view *view, bool (*is_wanted)(const struct cluster_partition *),
                                  struct describe_configs_request *request)
{
    static const struct slice key = SLICE_LITERAL("min.insync.replicas");
    struct describe_configs_request_describe_configs_resource *resources =
        ARENA_ARRAY(&view->cli->arena, struct describe_configs_request_describe_configs_resource,
                    (size_t)view->partition_count + 1);
    int32_t count = 0;
    for (int32_t i = 0; resources != NULL && i < view->partition_count; i++) {
        const struct cluster_partition *partition = &view->partitions[i];
        bool is_listed = count > 0 && slice_equal(resources[count - 1].resource_name, partition->topic);
        if (is_wanted(partition) && !is_listed)
            resources[count++] = (struct describe_configs_request_describe_configs_resource){
                .resource_type = CONFIG_RESOURCE_TOPIC,
                .resource_name = partition->topic,
                .configuration_keys = {(struct slice *)&key, 1}};
    }
    *request = (struct describe_configs_request){.resources = {resources, count}};
    return count > 0;
}

/* -1: unknown. The search continues at *at, because results mostly have the order of the request. */
static int64_t min_isr_of(const struct describe_configs_response *response, struct slice topic, int32_t *at)
{
    for (int32_t i = 0; i < response->results.count; i++, *at = (*at + 1) % response->results.count) {
        const cli_configs *result = &response->results.items[*at];
        if (slice_equal(result->resource_name, topic))
            return result->configs.count == 1 ? decimal_parse(result->configs.items[0].value, INT32_MAX) : -1;
    }
    return -1;
}

void cluster_read_min_isr(const struct cluster_view *view, bool (*is_wanted)(const struct cluster_partition *))
{
    struct describe_configs_request request;
    struct describe_configs_response response;
    if (!min_isr_build_request(view, is_wanted, &request) ||
        client_call(&view->cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_CONFIGS, &request, &response,
                    &view->cli->arena) != ERR_OK)
        return;
    for (int32_t i = 0, at = 0; i < view->partition_count; i++) {
        struct cluster_partition *partition = &view->partitions[i];
        int64_t min_isr = is_wanted(partition) ? min_isr_of(&response, partition->topic, &at) : 0;
        partition->min_isr = (int32_t)MAX(min_isr, 0);
    }
}

struct cluster_under_min_isr cluster_find_under_min_isr(const struct cluster_view *view)
{
    struct cluster_under_min_isr found = {0};
    cluster_read_min_isr(view, min_isr_is_in_doubt);
    for (int32_t i = 0; i < view->partition_count; i++) {
        const struct cluster_partition *partition = &view->partitions[i];
        if (min_isr_is_in_doubt(partition) && partition->isr.count < partition->min_isr && found.count++ == 0)
            found.first = partition;
    }
    return found;
}
