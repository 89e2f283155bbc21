#include "net/tools/cli/topic_describe.h"

#include "core/meta/acl.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/configs.h"
#include "net/client/leaders.h"
#include "net/tools/cli/cluster/cluster_health.h"
#include "net/tools/cli/table.h"
#include "net/tools/cli/top/traffic.h"
#include "net/tools/cli/topic_offsets.h"

typedef struct metadata_response_metadata_response_topic describe_topic;
typedef struct metadata_response_metadata_response_partition describe_partition;

bool topic_fetch_metadata(struct cli *cli, struct metadata_response *response)
{
    int count = cli->word_count - 1;
    struct slice *names;
    return cli_names(cli, &names) && cli_metadata(cli, names, count == 0 ? -1 : count, response);
}

/* What was set for the topic itself: one line, or nothing. NULL: said why it is not known. */
static struct json *describe_settings(struct cli *cli, struct slice name)
{
    enum { SOURCE_TOPIC = 1 };
    const cli_configs *result;
    if (!cli_describe_configs(cli, CLIENT_ANY_BROKER, CONFIG_RESOURCE_TOPIC, name,
                              "Cannot describe the configuration of topic", &result))
        return NULL;
    struct json *settings = cli_json_object();
    if (settings == NULL)
        cli_out_of_memory();
    int shown = 0;
    for (int32_t i = 0; i < result->configs.count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *c = &result->configs.items[i];
        if (c->config_source != SOURCE_TOPIC)
            continue;
        if (!cli->json)
            printf("%s%s=%s", shown++ == 0 ? "  configs    " : " ", cli_table_text(&cli->arena, c->name),
                   cli_table_text(&cli->arena, c->value));
        const char *key = arena_string(&cli->arena, c->name.data, c->name.length);
        if (key != NULL)
            json_set(settings, key, cli_json_text(c->value));
    }
    if (shown > 0)
        printf("\n");
    return settings;
}

/* Such as "1,2,3". Returns "?" if the arena is full. */
static const char *describe_ids(struct arena *arena, struct cluster_ids ids)
{
    struct page text = {.capacity = (size_t)ids.count * sizeof "-2147483648,"};
    if (ids.count == 0)
        return "-";
    if ((text.text = arena_alloc(arena, text.capacity)) == NULL)
        return "?";
    for (int32_t i = 0; i < ids.count; i++)
        page_add(&text, "%s%d", i == 0 ? "" : ",", ids.items[i]);
    return text.text;
}

static const char *describe_replicas(struct arena *arena, const describe_partition *partition)
{
    return describe_ids(arena, (struct cluster_ids){partition->replica_nodes.items, partition->replica_nodes.count});
}

static const char *describe_isr(struct arena *arena, const describe_partition *partition)
{
    return describe_ids(arena, (struct cluster_ids){partition->isr_nodes.items, partition->isr_nodes.count});
}

static void describe_print_partitions(struct arena *arena, const describe_topic *topic,
                                      const struct topic_bounds *bounds)
{
    size_t replicas_width = strlen("replicas"), isr_width = strlen("ISR");
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        size_t replicas_length = strlen(describe_replicas(arena, &topic->partitions.items[i]));
        size_t isr_length = strlen(describe_isr(arena, &topic->partitions.items[i]));
        replicas_width = MAX(replicas_width, replicas_length);
        isr_width = MAX(isr_width, isr_length);
    }
    const struct cli_table table = {
        .indent = 2, .gap = 2, .widths = {9, 6, 5, -(int)replicas_width, -(int)isr_width, 16, 14}};
    CLI_ROW(&table, "partition", "leader", "epoch", "replicas", "ISR", "log-start-offset", "high-watermark");
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        const describe_partition *p = &topic->partitions.items[i];
        CLI_ROW(&table, CLI_INTEGER(p->partition_index), CLI_INTEGER(p->leader_id), CLI_INTEGER(p->leader_epoch),
                describe_replicas(arena, p), describe_isr(arena, p),
                bounds[i].start_offset < 0 ? "-" : CLI_INTEGER(bounds[i].start_offset),
                bounds[i].end_offset < 0 ? "-" : CLI_INTEGER(bounds[i].end_offset));
    }
}

static struct json *describe_partitions_json(const describe_topic *topic, const struct topic_bounds *bounds)
{
    struct json *partitions = cli_json_array();
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        const describe_partition *p = &topic->partitions.items[i];
        struct cluster_ids replicas = {p->replica_nodes.items, p->replica_nodes.count};
        struct cluster_ids isr = {p->isr_nodes.items, p->isr_nodes.count};
        json_push(partitions, CLI_JSON_OBJECT({"partition", cli_json_int(p->partition_index)},
                                              {"leader", cli_json_int(p->leader_id)},
                                              {"leader_epoch", cli_json_int(p->leader_epoch)},
                                              {"replicas", cluster_json_ids(replicas)}, {"isr", cluster_json_ids(isr)},
                                              {"start_offset", cli_json_known(bounds[i].start_offset)},
                                              {"end_offset", cli_json_known(bounds[i].end_offset)}));
    }
    return partitions;
}

/* *ok becomes false when something could not be told. */
static struct json *describe_one(struct cli *cli, const describe_topic *topic, const struct topic_bounds *bounds,
                                 bool *ok)
{
    char id[UUID_TEXT_SIZE];
    uuid_format(topic->topic_id, id);
    if (!cli->json)
        printf("%s  id %s, %d partition%s%s\n", cli_table_text(&cli->arena, topic->name), id, topic->partitions.count,
               topic->partitions.count == 1 ? "" : "s", topic->is_internal ? ", internal" : "");
    struct json *settings = describe_settings(cli, topic->name);
    *ok &= settings != NULL;
    if (!cli->json)
        describe_print_partitions(&cli->arena, topic, bounds);
    return CLI_JSON_OBJECT({"name", cli_json_text(topic->name)}, {"id", cli_json_word(id)},
                           {"internal", json_new_bool(topic->is_internal)},
                           {"settings", settings == NULL ? json_new_null() : settings},
                           {"partitions", describe_partitions_json(topic, bounds)});
}

/* The brokers would log each refused request as a denied access. */
static bool describe_may_list_clients(struct cli *cli)
{
    struct describe_cluster_request request = cli_cluster_request(NULL);
    struct describe_cluster_response response;
    request.include_cluster_authorized_operations = true;
    return client_call(&cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER, &request, &response, &cli->arena) ==
               ERR_OK &&
           (response.cluster_authorized_operations & 1 << ACL_DESCRIBE) != 0;
}

/* Prints the topic's heaviest clients, or adds them to its JSON. False: the error has been printed. */
static bool describe_clients(struct traffic *traffic, const describe_topic *topic, struct json *description)
{
    enum { ROW_COUNT = 10 };
    const struct traffic_choice choice = {.topic =
                                              arena_string(&traffic->cli->arena, topic->name.data, topic->name.length),
                                          .replicas_of = topic,
                                          .most = ROW_COUNT};
    if (!traffic_read(traffic, &choice))
        return false;
    if (!traffic->cli->json)
        traffic_print_for_topic(traffic);
    else if (traffic_has_report(traffic))
        json_set(description, "clients",
                 CLI_JSON_OBJECT({"traffic", traffic_rows_json(traffic)},
                                 {"not_reporting", traffic_problems_json(traffic)}));
    return true;
}

int topic_describe(struct cli *cli)
{
    struct metadata_response response;
    struct topic_offsets offsets;
    struct traffic traffic;
    int64_t began_ns = io_now_ns(cli->client.io);
    if (!topic_fetch_metadata(cli, &response))
        return CLI_FAILED;
    leaders_sort_topics(&response);
    int64_t metadata_ms = (io_now_ns(cli->client.io) - began_ns) / NS_PER_MS;
    if (!topic_offsets_read(&offsets, cli, &response, metadata_ms))
        return CLI_FAILED;
    /* Each topic costs a request to each of its brokers, so the description of all topics has no clients. */
    bool has_clients = cli->word_count > 1 && describe_may_list_clients(cli);
    if (has_clients && !traffic_open(&traffic, cli, &response, topic_offsets_wait_ms(cli, metadata_ms)))
        return CLI_FAILED;
    bool ok = true;
    struct json *topics = cli_json_array();
    const struct topic_bounds *bounds = offsets.bounds;
    for (int32_t i = 0; i < response.topics.count; i++) {
        const describe_topic *topic = &response.topics.items[i];
        if (topic->error_code != KAFKA_ERROR_NONE) {
            ok = cli_refused("Cannot describe topic", topic->name, topic->error_code, SLICE_NULL);
            continue;
        }
        struct json *description = describe_one(cli, topic, bounds, &ok);
        ok &= !has_clients || describe_clients(&traffic, topic, description);
        json_push(topics, description);
        bounds += topic->partitions.count;
    }
    if (ok && cli->arena.failed)
        ok = cli_out_of_memory();
    cli_print_json_if(cli->json, topics);
    topic_offsets_warn(&offsets);
    cluster_warn_without_quorum(cli);
    return ok ? CLI_OK : CLI_FAILED;
}
