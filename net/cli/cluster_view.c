#include "net/cli/cluster_view.h"

#include "core/wire/error.h"

#include <stdlib.h>

bool cluster_has(struct cluster_ids ids, int32_t id)
{
    for (int32_t i = 0; i < ids.count; i++)
        if (ids.items[i] == id)
            return true;
    return false;
}

json_t *cluster_json_ids(struct cluster_ids ids)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < ids.count; i++)
        json_array_append_new(list, json_integer(ids.items[i]));
    return list;
}

struct cluster_broker *cluster_find_broker(const struct cluster_view *view, int32_t id)
{
    for (int32_t i = 0; i < view->broker_count; i++)
        if (view->brokers[i].id == id)
            return &view->brokers[i];
    return NULL;
}

static int by_place(const void *a, const void *b)
{
    const struct cluster_partition *left = a, *right = b;
    int order = cli_order(left->topic, right->topic);
    return order != 0 ? order : (left->index > right->index) - (left->index < right->index);
}

struct cluster_partition *cluster_find_partition(const struct cluster_view *view, struct slice topic, int32_t index)
{
    const struct cluster_partition wanted = {.topic = topic, .index = index};
    return view->partition_count == 0 || topic.length == 0
               ? NULL
               : bsearch(&wanted, view->partitions, (size_t)view->partition_count, sizeof wanted, by_place);
}

/* ---- brokers ----------------------------------------------------------------------------------------------------- */

static int by_id(const void *a, const void *b)
{
    const struct cluster_broker *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

static bool ask_brokers(struct cluster_view *view)
{
    enum { FIRST_WITH_FENCED = 2 };
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    WIRE_DEFAULTS(describe_cluster_request_schema, &request);
    request.include_fenced_brokers =
        client_version(&view->cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER) >= FIRST_WITH_FENCED;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE)
        return cli_refused("cannot describe", SLICE_LITERAL("cluster"), response.error_code, response.error_message);
    view->id = response.cluster_id;
    view->controller = response.controller_id;
    view->broker_count = response.brokers.count;
    view->brokers = ARENA_ARRAY(&view->cli->arena, struct cluster_broker, (size_t)response.brokers.count + 1);
    if (view->brokers == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < response.brokers.count; i++) {
        const struct describe_cluster_response_describe_cluster_broker *from = &response.brokers.items[i];
        view->brokers[i] = (struct cluster_broker){.id = from->broker_id,
                                                   .port = from->port,
                                                   .host = from->host,
                                                   .rack = from->rack,
                                                   .state = from->is_fenced ? CLUSTER_FENCED : CLUSTER_UP,
                                                   .bytes = -1,
                                                   .disk_bytes = -1,
                                                   .free_bytes = -1};
    }
    if (view->broker_count > 1)
        qsort(view->brokers, (size_t)view->broker_count, sizeof *view->brokers, by_id);
    return true;
}

/* A replica of a broker that nobody knows: it was unregistered, or is fenced and the answer left it out. */
static bool add_unknown(struct cluster_view *view, int32_t id)
{
    struct cluster_broker *list = ARENA_ARRAY(&view->cli->arena, struct cluster_broker, (size_t)view->broker_count + 2);
    if (list == NULL)
        return cli_out_of_memory();
    memcpy(list, view->brokers, (size_t)view->broker_count * sizeof *list);
    list[view->broker_count++] = (struct cluster_broker){
        .id = id, .host = SLICE_LITERAL("?"), .state = CLUSTER_GONE, .bytes = -1, .disk_bytes = -1, .free_bytes = -1};
    view->brokers = list;
    return true;
}

/* ---- partitions -------------------------------------------------------------------------------------------------- */

static bool count_replicas(struct cluster_view *view)
{
    for (int32_t i = 0; i < view->partition_count; i++) {
        const struct cluster_partition *partition = &view->partitions[i];
        for (int32_t k = 0; k < partition->replicas.count; k++) {
            int32_t id = partition->replicas.items[k];
            if (cluster_find_broker(view, id) == NULL && !add_unknown(view, id))
                return false;
            cluster_find_broker(view, id)->replicas++;
        }
        struct cluster_broker *leader = cluster_find_broker(view, partition->leader);
        if (leader != NULL)
            leader->leads++;
    }
    return true;
}

static bool ask_partitions(struct cluster_view *view)
{
    struct metadata_response response;
    struct cli *cli = view->cli;
    if (client_metadata(&cli->client, NULL, -1, false, &response, &cli->arena) != ERR_OK) {
        fprintf(stderr, "ringmain: %s\n", cli->client.why);
        return false;
    }
    size_t count = 0;
    for (int32_t i = 0; i < response.topics.count; i++)
        count += (size_t)response.topics.items[i].partitions.count;
    view->partitions = ARENA_ARRAY(&cli->arena, struct cluster_partition, count + 1);
    if (view->partitions == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < response.topics.count; i++)
        for (int32_t k = 0; k < response.topics.items[i].partitions.count; k++) {
            const struct metadata_response_metadata_response_partition *from =
                &response.topics.items[i].partitions.items[k];
            view->partitions[view->partition_count++] =
                (struct cluster_partition){.topic = response.topics.items[i].name,
                                           .index = from->partition_index,
                                           .leader = from->leader_id,
                                           .replicas = {from->replica_nodes.items, from->replica_nodes.count},
                                           .isr = {from->isr_nodes.items, from->isr_nodes.count}};
        }
    if (view->partition_count > 1)
        qsort(view->partitions, (size_t)view->partition_count, sizeof *view->partitions, by_place);
    return count_replicas(view);
}

bool cluster_look_at_moves(struct cluster_view *view)
{
    struct list_partition_reassignments_request request;
    struct list_partition_reassignments_response response;
    WIRE_DEFAULTS(list_partition_reassignments_request_schema, &request);
    request.timeout_ms = view->cli->client.timeout_ms;
    request.topics.count = -1; /* all */
    if (client_version(&view->cli->client, CLIENT_ANY_BROKER, API_LIST_PARTITION_REASSIGNMENTS) == -1)
        return true;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_LIST_PARTITION_REASSIGNMENTS, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE)
        return cli_refused("cannot list the moves of", SLICE_LITERAL("cluster"), response.error_code,
                           response.error_message);
    for (int32_t i = 0; i < view->partition_count; i++)
        view->partitions[i].adding.count = view->partitions[i].removing.count = 0;
    for (int32_t i = 0; i < response.topics.count; i++)
        for (int32_t k = 0; k < response.topics.items[i].partitions.count; k++) {
            const struct list_partition_reassignments_response_ongoing_partition_reassignment *from =
                &response.topics.items[i].partitions.items[k];
            struct cluster_partition *to =
                cluster_find_partition(view, response.topics.items[i].name, from->partition_index);
            if (to == NULL)
                continue; /* it has been made since */
            to->replicas = (struct cluster_ids){from->replicas.items, from->replicas.count};
            to->adding = (struct cluster_ids){from->adding_replicas.items, from->adding_replicas.count};
            to->removing = (struct cluster_ids){from->removing_replicas.items, from->removing_replicas.count};
        }
    return true;
}

/* ---- sizes ------------------------------------------------------------------------------------------------------- */

static void add_sizes(struct cluster_view *view, struct cluster_broker *broker,
                      const struct describe_log_dirs_response_describe_log_dirs_result *directory)
{
    if (directory->total_bytes >= 0 && directory->usable_bytes >= 0) {
        broker->disk_bytes = (broker->disk_bytes < 0 ? 0 : broker->disk_bytes) + directory->total_bytes;
        broker->free_bytes = (broker->free_bytes < 0 ? 0 : broker->free_bytes) + directory->usable_bytes;
    }
    for (int32_t i = 0; i < directory->topics.count; i++)
        for (int32_t k = 0; k < directory->topics.items[i].partitions.count; k++) {
            const struct describe_log_dirs_response_describe_log_dirs_partition *log =
                &directory->topics.items[i].partitions.items[k];
            struct cluster_partition *partition =
                cluster_find_partition(view, directory->topics.items[i].name, log->partition_index);
            broker->bytes += log->partition_size;
            if (partition != NULL && log->partition_size > partition->bytes)
                partition->bytes = log->partition_size;
        }
}

static bool ask_sizes(struct cluster_view *view, struct cluster_broker *broker)
{
    struct describe_log_dirs_request request;
    struct describe_log_dirs_response response;
    WIRE_DEFAULTS(describe_log_dirs_request_schema, &request);
    request.topics.count = -1; /* all */
    if (!cli_call(view->cli, broker->id, API_DESCRIBE_LOG_DIRS, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE)
        return cli_refused("cannot ask for the sizes of", broker->host, response.error_code, SLICE_NULL);
    broker->bytes = 0;
    for (int32_t i = 0; i < response.results.count; i++)
        if (response.results.items[i].error_code == KAFKA_ERROR_NONE) /* else it is offline */
            add_sizes(view, broker, &response.results.items[i]);
    return true;
}

/* ---- the quorum -------------------------------------------------------------------------------------------------- */

static bool ask_quorum(struct cluster_view *view)
{
    struct describe_quorum_request_partition_data partition = {0};
    struct describe_quorum_request_topic_data topic = {.topic_name = SLICE_LITERAL("__cluster_metadata")};
    struct describe_quorum_request request;
    struct describe_quorum_response response;
    WIRE_DEFAULTS(describe_quorum_request_schema, &request);
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    view->quorum_leader = view->quorum_epoch = -1;
    if (client_version(&view->cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_QUORUM) == -1)
        return true;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_DESCRIBE_QUORUM, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE || response.topics.count != 1 ||
        response.topics.items[0].partitions.count != 1 ||
        response.topics.items[0].partitions.items[0].error_code != KAFKA_ERROR_NONE)
        return true; /* there is no leader */
    const struct describe_quorum_response_partition_data *from = &response.topics.items[0].partitions.items[0];
    int32_t *voters = ARENA_ARRAY(&view->cli->arena, int32_t, (size_t)from->current_voters.count + 1);
    if (voters == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < from->current_voters.count; i++)
        voters[i] = from->current_voters.items[i].replica_id;
    view->quorum = response;
    view->quorum_leader = from->leader_id;
    view->quorum_epoch = from->leader_epoch;
    view->voters = (struct cluster_ids){voters, from->current_voters.count};
    return true;
}

bool cluster_look_at_quorum(struct cluster_view *view, struct cli *cli)
{
    *view = (struct cluster_view){.cli = cli};
    return ask_brokers(view) && ask_quorum(view);
}

bool cluster_look(struct cluster_view *view, struct cli *cli)
{
    *view = (struct cluster_view){.cli = cli, .is_whole = true};
    if (!ask_brokers(view) || !ask_partitions(view) || !cluster_look_at_moves(view) || !ask_quorum(view))
        return false;
    for (int32_t i = 0; i < view->broker_count; i++)
        if (view->brokers[i].state == CLUSTER_UP && !ask_sizes(view, &view->brokers[i]))
            view->is_whole = false;
    return cli->client.interrupts == 0;
}
