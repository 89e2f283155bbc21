#include "net/http/api.h"

#include "core/wire/error.h"
#include "net/http/api_error.h"
#include "net/http/health.h"
#include "net/http/status/cluster_view.h"
#include "net/http1/http1.h"

#include <errno.h>
#include <stdlib.h>

enum { ARENA_BYTES = 128 << 20, DESCRIBE_CONFIGS_VERSION = 4 };

/* The functions that end a query return true, for api_start. */
static bool api_succeed(struct api_query *query)
{
    query->status = 200;
    query->body = slice_of(query->_json.buffer.data, query->_json.buffer.length);
    if (query->_json.buffer.failed) {
        query->status = 503;
        query->body = SLICE_LITERAL("{\"error\":\"The node is out of memory.\"}");
    }
    return true;
}

static bool api_fail(struct api_query *query, unsigned status, const char *sentence)
{
    json_write_open(&query->_json, '{');
    json_put_text(&query->_json, "error", sentence);
    json_write_close(&query->_json, '}');
    api_succeed(query);
    query->status = status;
    return true;
}

static bool api_fail_with_code(struct api_query *query, int16_t error)
{
    struct api_error described = api_error_of(error);
    return api_fail(query, described.status, described.sentence);
}

static bool api_parse_number(struct slice value, int64_t least, int64_t most, int64_t *number)
{
    char text[JSON_NUMBER_SIZE] = "", *end;
    memcpy(text, value.data, MIN(value.length, sizeof text - 1));
    errno = 0;
    *number = strtoll(text, &end, 10);
    return errno == 0 && end != text && (size_t)(end - text) == value.length && *number >= least && *number <= most;
}

/* A missing argument leaves *number as it is. */
static bool api_number(const struct api_query *query, const char *name, int64_t least, int64_t most, int64_t *number)
{
    struct slice value = query->argument(query, name);
    return slice_is_null(value) || api_parse_number(value, least, most, number);
}

static bool api_flag(const struct api_query *query, const char *name, bool *flag)
{
    int64_t number = 0;
    bool is_valid = api_number(query, name, 0, 1, &number);
    *flag = number == 1;
    return is_valid;
}

/* Numbers from 0 to `most`, separated by commas. Returns their count; -1: one is invalid, or there are too many. */
static int api_numbers(const struct api_query *query, const char *name, int64_t most,
                       int64_t numbers[RECORDS_PARTITIONS_MAX])
{
    int count = 0;
    for (struct slice rest = query->argument(query, name); !slice_is_null(rest); count++)
        if (count == RECORDS_PARTITIONS_MAX || !api_parse_number(http1_split(&rest, ','), 0, most, &numbers[count]))
            return -1;
    return count;
}

/* ---- from the image ---------------------------------------------------------------------------------------------- */

static bool api_cluster(struct api_query *query, const char *view)
{
    viewer_audit_overview(query->monitor->control->shard, query->viewer, "cluster overview");
    cluster_view_write(query->monitor->control, query->viewer, &query->_json);
    return api_succeed(query);
}

/* As in Kafka, whoever is denied does not learn whether the topic exists. */
static int16_t api_find_topic(struct api_query *query, enum acl_operation operation, const struct image_topic **topic)
{
    struct control *control = query->monitor->control;
    if (slice_is_null(query->_name))
        return KAFKA_ERROR_INVALID_REQUEST;
    if (!viewer_authorize(control->shard, query->viewer, ACL_TOPIC, operation, query->_name))
        return KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    *topic = image_topic_by_name(metadata_current(control->metadata), query->_name);
    return *topic == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERROR_NONE;
}

static bool api_topic(struct api_query *query, const char *view)
{
    const struct image_topic *topic = NULL;
    int16_t error = api_find_topic(query, ACL_DESCRIBE, &topic);
    if (error != KAFKA_ERROR_NONE)
        return api_fail_with_code(query, error);
    cluster_view_write_topic(query->monitor->control, query->viewer, topic, &query->_json);
    return api_succeed(query);
}

static bool api_problems(struct api_query *query, const char *view)
{
    viewer_audit_overview(query->monitor->control->shard, query->viewer, "problems overview");
    cluster_view_write_problems(query->monitor->control, query->viewer, &query->_json);
    return api_succeed(query);
}

static bool api_acls(struct api_query *query, const char *view)
{
    struct control *control = query->monitor->control;
    if (!viewer_authorize(control->shard, query->viewer, ACL_CLUSTER, ACL_DESCRIBE, SLICE_LITERAL(ACL_CLUSTER_NAME)))
        return api_fail_with_code(query, KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED);
    cluster_view_write_acls(metadata_current(control->metadata), &query->_json);
    return api_succeed(query);
}

/* ---- from a broker ----------------------------------------------------------------------------------------------- */

/* These requests have the node's own rights, so only its metadata restricts the viewer. A node that has lost the
 * controller does not learn of a deleted user or ACL, but may still reach the brokers. */
bool api_may_query(const struct monitor *monitor, const struct viewer *viewer, int32_t node_id)
{
    const struct control *control = monitor->control;
    bool is_restricted = viewer->has_logged_in || control->shard->image->config->has_authorizer;
    return !is_restricted || node_id == control->shard->broker->node_id || health_is_running(control);
}

static bool api_fail_as_fenced(struct api_query *query)
{
    return api_fail(query, 503, API_FENCED_SENTENCE);
}

static void api_configs_done(struct node_query *call)
{
    struct api_query *query = CONTAINER_OF(call, struct api_query, _call);
    const struct describe_configs_response *response = call->response;
    if (call->err != ERR_OK || response->results.count != 1) {
        api_fail_with_code(query, KAFKA_ERROR_NETWORK_EXCEPTION);
    } else if (response->results.items[0].error_code != KAFKA_ERROR_NONE) {
        api_fail_with_code(query, response->results.items[0].error_code);
    } else {
        cluster_view_write_configs(&response->results.items[0], &query->_json);
        api_succeed(query);
    }
    node_query_close(call);
    query->done(query);
}

static bool api_describe_configs(struct api_query *query, int32_t node_id, int8_t type, struct slice name)
{
    if (!api_may_query(query->monitor, query->viewer, node_id))
        return api_fail_as_fenced(query);
    query->_resource = (struct describe_configs_request_describe_configs_resource){
        .resource_type = type, .resource_name = name, .configuration_keys.count = -1};
    query->_configs = (struct describe_configs_request){
        .resources = {&query->_resource, 1}, .include_synonyms = true, .include_documentation = true};
    query->_call = (struct node_query){.done = api_configs_done,
                                       .node_id = node_id,
                                       .api_key = API_DESCRIBE_CONFIGS,
                                       .version = DESCRIBE_CONFIGS_VERSION,
                                       .request = &query->_configs,
                                       .arena = &query->_arena};
    return node_query_start(&query->monitor->client, &query->_call) != ERR_OK &&
           api_fail_with_code(query, KAFKA_ERROR_NETWORK_EXCEPTION);
}

/* A topic's defaults come from each broker's own file, so this node's image is not enough. */
static bool api_configs(struct api_query *query, const char *view)
{
    const struct image_topic *topic = NULL;
    int64_t node_id = query->monitor->control->shard->broker->node_id;
    if (!api_number(query, "node", 0, INT32_MAX, &node_id))
        return api_fail_with_code(query, KAFKA_ERROR_INVALID_REQUEST);
    int16_t error = api_find_topic(query, ACL_DESCRIBE_CONFIGS, &topic);
    if (error != KAFKA_ERROR_NONE)
        return api_fail_with_code(query, error);
    return api_describe_configs(query, (int32_t)node_id, CONFIG_RESOURCE_TOPIC, query->_name);
}

/* DescribeConfigs omits the values of passwords, but the other keys still name files, buckets and users. */
static bool api_node_configs(struct api_query *query, const char *view)
{
    struct shard *shard = query->monitor->control->shard;
    int64_t node_id = shard->broker->node_id;
    if (!query->viewer->is_local && !query->viewer->has_logged_in)
        return api_fail(query, 403, "A node's settings are shown only after a login, or at localhost on the node.");
    if (!api_number(query, "node", 0, INT32_MAX, &node_id))
        return api_fail_with_code(query, KAFKA_ERROR_INVALID_REQUEST);
    if (!viewer_authorize(shard, query->viewer, ACL_CLUSTER, ACL_DESCRIBE_CONFIGS, SLICE_LITERAL(ACL_CLUSTER_NAME)))
        return api_fail(query, 403, "This needs the DescribeConfigs permission on the cluster.");
    const char *name = arena_printf(&query->_arena, "%d", (int)node_id);
    if (name == NULL)
        return api_fail(query, 503, "The node is out of memory.");
    return api_describe_configs(query, (int32_t)node_id, CONFIG_RESOURCE_BROKER, slice_from_string(name));
}

static bool api_finish_registry(struct api_query *query)
{
    query->status = (unsigned)query->_registry.status;
    query->body = query->_registry.response;
    return true;
}

static void api_registry_done(struct registry_call *call)
{
    struct api_query *query = CONTAINER_OF(call, struct api_query, _registry);
    api_finish_registry(query);
    query->done(query);
}

static bool api_registry(struct api_query *query, const char *view)
{
    if (query->_name.length == 0)
        return api_fail_with_code(query, KAFKA_ERROR_INVALID_REQUEST);
    query->_registry = (struct registry_call){.done = api_registry_done,
                                              .session = &query->viewer->session,
                                              .method = SLICE_LITERAL("GET"),
                                              .target = query->_name};
    return registry_call_start(query->monitor->control->registry, &query->_registry) && api_finish_registry(query);
}

/* ---- reports ----------------------------------------------------------------------------------------------------- */

static bool api_finish_report(struct api_query *query)
{
    query->status = 200;
    query->body = query->_report.body;
    if (query->_report.error != KAFKA_ERROR_NONE)
        return api_fail_with_code(query, query->_report.error);
    if (slice_is_null(query->body))
        return api_fail(query, 501,
                        "The node does not report details. It is starting, has its metrics turned off, or is Apache "
                        "Kafka or an older Ringmain.");
    return true;
}

static void api_report_done(struct report *report)
{
    struct api_query *query = CONTAINER_OF(report, struct api_query, _report);
    api_finish_report(query);
    query->done(query);
}

static bool api_report(struct api_query *query, const char *view)
{
    int64_t node_id = query->monitor->control->shard->broker->node_id;
    if (!api_number(query, "node", 0, INT32_MAX, &node_id))
        return api_fail_with_code(query, KAFKA_ERROR_INVALID_REQUEST);
    query->_report = (struct report){.done = api_report_done,
                                     .monitor = query->monitor,
                                     .viewer = query->viewer,
                                     .view = slice_from_string(view),
                                     .subject = query->_name,
                                     .node_id = (int32_t)node_id};
    return report_start(&query->_report) && api_finish_report(query);
}

/* ---- records ----------------------------------------------------------------------------------------------------- */

static bool api_lists_partitions(const struct api_query *query)
{
    return !slice_is_null(query->argument(query, "partitions"));
}

static bool api_finish_records(struct api_query *query)
{
    const struct records_read *read = &query->_records;
    bool is_list = api_lists_partitions(query);
    query->monitor->search_count--;
    if (read->error != KAFKA_ERROR_NONE)
        return api_fail_with_code(query, read->error);
    if (!is_list && read->steps[0].error != KAFKA_ERROR_NONE)
        return api_fail_with_code(query, read->steps[0].error);
    query->status = 200;
    query->body = is_list ? read->body : read->last_step;
    return true;
}

static void api_records_done(struct records_read *read)
{
    struct api_query *query = CONTAINER_OF(read, struct api_query, _records);
    api_finish_records(query);
    query->done(query);
}

static bool api_select_extent(const struct api_query *query, enum records_extent *extent)
{
    bool is_whole, is_export;
    if (!api_flag(query, "whole", &is_whole) || !api_flag(query, "export", &is_export))
        return false;
    *extent = is_whole ? RECORDS_FOR_VIEW : RECORDS_FOR_LIST;
    if (is_export)
        *extent = RECORDS_FOR_EXPORT;
    return true;
}

static bool api_select_records(struct api_query *query, struct records_selection *selection)
{
    struct search_filter_options options = {.key = query->argument(query, "key"),
                                            .text = query->argument(query, "text"),
                                            .where = query->argument(query, "where")};
    struct slice columns = query->argument(query, "columns");
    *selection = (struct records_selection){.topic = query->_name, .count = RECORDS_MAX};
    if (!api_flag(query, "case", &options.has_case) ||
        !search_filter_parse(&selection->filter, &options, &query->_arena))
        return false;
    if (!slice_is_null(columns) && !search_columns_parse(&selection->columns, columns, &query->_arena))
        return false;
    return api_flag(query, "decode", &selection->decodes) && api_select_extent(query, &selection->extent) &&
           api_number(query, "count", 1, RECORDS_MAX, &selection->count);
}

/* One offset for each of `count` partitions. The argument has as many, or one for all, or is missing. */
static bool api_offsets(const struct api_query *query, const char *name, int64_t missing, int count,
                        int64_t offsets[RECORDS_PARTITIONS_MAX])
{
    offsets[0] = missing;
    int given_count = api_numbers(query, name, INT64_MAX, offsets);
    if (given_count != 0 && given_count != 1)
        return given_count == count;
    for (int i = 1; i < count; i++)
        offsets[i] = offsets[0];
    return true;
}

static bool api_select_steps(struct api_query *query, struct records_read *read)
{
    int64_t partitions[RECORDS_PARTITIONS_MAX], from[RECORDS_PARTITIONS_MAX], before[RECORDS_PARTITIONS_MAX];
    bool is_list = api_lists_partitions(query);
    int count = api_numbers(query, is_list ? "partitions" : "partition", INT32_MAX, partitions);
    if (count < 1 || (count > 1 && !is_list))
        return false;
    if (!api_offsets(query, "from", -1, count, from) || !api_offsets(query, "before", INT64_MAX, count, before))
        return false;
    if (!api_number(query, "time", 0, INT64_MAX, &read->time_ms) || (from[0] >= 0 && read->time_ms >= 0))
        return false;
    read->steps = ARENA_ARRAY(&query->_arena, struct records_step, (size_t)count);
    if (read->steps == NULL)
        return false;
    for (int i = 0; i < count; i++)
        read->steps[i] = (struct records_step){
            .partition = (int32_t)partitions[i], .from_offset = from[i], .before_offset = before[i]};
    read->step_count = count;
    return true;
}

static void api_find_leader(const struct image_topic *topic, struct records_step *step)
{
    const struct image_partition *partition = image_partition_at(topic, step->partition);
    if (partition == NULL)
        step->error = KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (partition->leader < 0)
        step->error = KAFKA_ERROR_LEADER_NOT_AVAILABLE;
    else
        step->leader = partition->leader;
}

static bool api_records(struct api_query *query, const char *view)
{
    struct records_read *read = &query->_records;
    const struct image_topic *topic = NULL;
    if (!query->viewer->is_local && !query->viewer->has_logged_in)
        return api_fail(query, 403,
                        "Records are shown only after a login, or at localhost on the node itself, for example "
                        "through an SSH tunnel. For a container, publish this port on 127.0.0.1 only, and set "
                        "KAFKA_RINGMAIN_METRICS_CONSOLE_LOCAL=true.");
    *read = (struct records_read){.done = api_records_done,
                                  .client = &query->monitor->client,
                                  .viewer = query->viewer,
                                  .is_stopping = &query->monitor->is_stopping,
                                  .arena = &query->_arena,
                                  .time_ms = -1};
    if (!api_select_steps(query, read) || !api_select_records(query, &read->selection))
        return api_fail_with_code(query,
                                  query->_arena.failed ? KAFKA_ERROR_MESSAGE_TOO_LARGE : KAFKA_ERROR_INVALID_REQUEST);
    int16_t error = api_find_topic(query, ACL_READ, &topic);
    if (error != KAFKA_ERROR_NONE)
        return api_fail_with_code(query, error);
    if (query->monitor->search_count == API_SEARCHES_MAX)
        return api_fail(query, 429, "Too many searches are running on this node.");
    for (int i = 0; i < read->step_count; i++) {
        api_find_leader(topic, &read->steps[i]);
        if (read->steps[i].error == KAFKA_ERROR_NONE &&
            !api_may_query(query->monitor, query->viewer, read->steps[i].leader))
            return api_fail_as_fenced(query);
    }
    query->monitor->search_count++;
    read->topic_id = topic->id;
    return records_start(read) && api_finish_records(query);
}

/* ---- routes ------------------------------------------------------------------------------------------------------ */

static const struct api_route {
    const char *path;
    bool (*start)(struct api_query *query, const char *view);
    const char *view; /* of report.h */
} routes[] = {
    {"/api/cluster", api_cluster, NULL},
    {"/api/topic", api_topic, NULL},
    {"/api/records", api_records, NULL},
    {"/api/node", api_report, "node"},
    {"/api/partitions", api_report, "topic"},
    {"/api/group", api_report, "group"},
    {"/slow", api_report, "slow"},
    {"/api/clients", api_report, "clients"},
    {"/api/traffic", api_report, "traffic"},
    {"/api/problems", api_problems, NULL},
    {"/api/acls", api_acls, NULL},
    {"/api/configs", api_configs, NULL},
    {"/api/node-configs", api_node_configs, NULL},
    {"/api/registry", api_registry, NULL},
    {"/api/balancer", api_report, "balancer"},
    {"/api/balancer/dry-run", api_report, "balancer-dry-run"},
};

static const struct api_route *api_find_route(const char *path)
{
    for (size_t i = 0; i < COUNT_OF(routes); i++)
        if (strcmp(routes[i].path, path) == 0)
            return &routes[i];
    return NULL;
}

bool api_has_route(const char *path)
{
    return api_find_route(path) != NULL;
}

bool api_start(struct api_query *query)
{
    struct mem *mem = &query->monitor->memory.mem;
    const struct api_route *route = api_find_route(query->path);
    ASSERT(route != NULL);
    query->_name = query->argument(query, "name");
    arena_init(&query->_arena, mem, ARENA_BYTES);
    json_writer_init(&query->_json, mem, SIZE_MAX);
    query->_json.is_for_browser = true;
    return route->start(query, route->view);
}

void api_fini(struct api_query *query)
{
    if (query->_report.done != NULL)
        report_fini(&query->_report);
    if (query->_registry.done != NULL)
        registry_call_close(&query->_registry);
    json_writer_fini(&query->_json);
    arena_fini(&query->_arena);
}
