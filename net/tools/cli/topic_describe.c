#include "net/tools/cli/topic_describe.h"

#include "core/wire/error.h"
#include "net/client/configs.h"
#include "net/client/leaders.h"
#include "net/tools/cli/cluster/cluster_health.h"
#include "net/tools/cli/table.h"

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

/* *ok becomes false when something could not be told. */
static struct json *describe_one(struct cli *cli, const struct metadata_response_metadata_response_topic *topic,
                                 bool *ok)
{
    char id[UUID_TEXT_SIZE];
    uuid_format(topic->topic_id, id);
    struct json *partitions = cli_json_array();
    if (!cli->json)
        printf("%.*s  id %s, %d partition%s%s\n", SLICE_ARG(topic->name), id, topic->partitions.count,
               topic->partitions.count == 1 ? "" : "s", topic->is_internal ? ", internal" : "");
    struct json *settings = describe_settings(cli, topic->name);
    *ok &= settings != NULL;
    if (!cli->json)
        printf("  partition  leader  epoch  replicas  ISR\n");
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        const struct metadata_response_metadata_response_partition *p = &topic->partitions.items[i];
        struct cluster_ids replicas = {p->replica_nodes.items, p->replica_nodes.count};
        struct cluster_ids isr = {p->isr_nodes.items, p->isr_nodes.count};
        if (!cli->json) {
            printf("  %9d  %6d  %5d", p->partition_index, p->leader_id, p->leader_epoch);
            cluster_print_ids("  ", replicas);
            cluster_print_ids("         ", isr);
            printf("\n");
        }
        json_push(partitions,
                  CLI_JSON_OBJECT({"partition", cli_json_int(p->partition_index)},
                                  {"leader", cli_json_int(p->leader_id)},
                                  {"leader_epoch", cli_json_int(p->leader_epoch)},
                                  {"replicas", cluster_json_ids(replicas)}, {"isr", cluster_json_ids(isr)}));
    }
    return CLI_JSON_OBJECT({"name", cli_json_text(topic->name)}, {"id", cli_json_word(id)},
                           {"internal", json_new_bool(topic->is_internal)},
                           {"settings", settings == NULL ? json_new_null() : settings}, {"partitions", partitions});
}

int topic_describe(struct cli *cli)
{
    struct metadata_response response;
    if (!topic_fetch_metadata(cli, &response))
        return CLI_FAILED;
    leaders_sort_topics(&response);
    bool ok = true;
    struct json *topics = cli_json_array();
    for (int32_t i = 0; i < response.topics.count; i++) {
        const struct metadata_response_metadata_response_topic *topic = &response.topics.items[i];
        if (topic->error_code != KAFKA_ERROR_NONE)
            ok = cli_refused("Cannot describe topic", topic->name, topic->error_code, SLICE_NULL);
        else
            json_push(topics, describe_one(cli, topic, &ok));
    }
    cli_print_json_if(cli->json, topics);
    cluster_warn_without_quorum(cli);
    return ok ? CLI_OK : CLI_FAILED;
}
