#include "net/tools/cli/topic_undelete.h"

#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/duration.h"
#include "io/base/utc.h"
#include "net/tools/cli/table.h"

enum { UNDELETE_POLL_MS = 100, UNDELETE_PARTITIONS_MAX = 1 << 20 };

typedef struct describe_log_dirs_response_deleted_topic deleted_result;
typedef struct metadata_response_metadata_response_topic topic_metadata;

/* A deleted topic, as all brokers together report it. */
struct survey_topic {
    deleted_result about;
    bool *has_files; /* by partition: on a broker that is running and was in sync */
    int32_t lacking_count;
};

struct survey {
    struct metadata_response cluster;
    struct survey_topic *topics;
    int topic_count;
    int32_t foreign_id; /* a broker that cannot undelete; -1: none */
};

/* ---- what the brokers have --------------------------------------------------------------------------------------- */

static bool survey_add(struct cli *cli, struct survey *survey, const deleted_result *result)
{
    int at = 0;
    while (at < survey->topic_count && !uuid_equal(survey->topics[at].about.topic_id, result->topic_id))
        at++;
    if (at == survey->topic_count) {
        if (result->partition_count <= 0 || result->partition_count > UNDELETE_PARTITIONS_MAX)
            return cli_unfit("DescribeLogDirs");
        struct survey_topic added = {*result, ARENA_ARRAY(&cli->arena, bool, (size_t)result->partition_count),
                                     result->partition_count};
        survey->topics = array_append(&cli->arena, survey->topics, &survey->topic_count, &added, sizeof added);
        if (added.has_files == NULL || survey->topics == NULL || at == survey->topic_count)
            return cli_out_of_memory();
    }
    struct survey_topic *topic = &survey->topics[at];
    for (int32_t i = 0; i < result->partitions.count; i++) {
        int32_t index = result->partitions.items[i];
        if (index < 0 || index >= topic->about.partition_count || topic->has_files[index])
            continue;
        topic->has_files[index] = true;
        topic->lacking_count--;
    }
    return true;
}

static int survey_compare(const void *a, const void *b)
{
    const deleted_result *x = &((const struct survey_topic *)a)->about, *y = &((const struct survey_topic *)b)->about;
    int order = slice_compare(x->name, y->name);
    return order != 0 ? order : (x->deleted_ms > y->deleted_ms) - (x->deleted_ms < y->deleted_ms);
}

/* A broker that does not respond counts as one without files. */
static bool survey_run(struct cli *cli, struct survey *survey)
{
    int32_t responded_count = 0;
    *survey = (struct survey){.foreign_id = -1};
    struct describe_log_dirs_request request = {.topics.count = 0, .ringmain_with_deleted = true};
    if (!cli_metadata(cli, NULL, 0, &survey->cluster))
        return false;
    for (int32_t b = 0; b < survey->cluster.brokers.count; b++) {
        int32_t id = survey->cluster.brokers.items[b].node_id;
        struct describe_log_dirs_response response;
        if (!cli_call(cli, id, API_DESCRIBE_LOG_DIRS, &request, &response))
            continue;
        if (response.error_code != KAFKA_ERROR_NONE)
            return cli_refused("Cannot list the deleted topics", SLICE_NULL, response.error_code, SLICE_NULL);
        responded_count++;
        survey->foreign_id = response.ringmain_has_deleted ? survey->foreign_id : id;
        for (int32_t i = 0; i < response.ringmain_deleted.count; i++)
            if (!survey_add(cli, survey, &response.ringmain_deleted.items[i]))
                return false;
    }
    ARRAY_SORT(survey->topics, survey->topic_count, survey_compare);
    return responded_count > 0 || cli_error("No broker has responded.");
}

/* ---- list -------------------------------------------------------------------------------------------------------- */

int topic_list_deleted(struct cli *cli)
{
    struct survey survey;
    if (!survey_run(cli, &survey))
        return CLI_FAILED;
    size_t width = strlen("topic");
    for (int i = 0; i < survey.topic_count; i++)
        width = MAX(width, survey.topics[i].about.name.length);
    const struct cli_table table = {.gap = 2, .widths = {-(int)width, -22, 10, -20, -20}};
    struct json *list = cli_json_array();
    if (!cli->json && survey.topic_count > 0)
        CLI_ROW(&table, "topic", "id", "partitions", "deleted", "kept until", "can be undeleted");
    for (int i = 0; i < survey.topic_count; i++) {
        const struct survey_topic *topic = &survey.topics[i];
        char id[UUID_TEXT_SIZE];
        struct utc deleted = utc_format(topic->about.deleted_ms / 1000, 0, 0, "Z");
        struct utc until = utc_format(topic->about.until_ms / 1000, 0, 0, "Z");
        uuid_format(topic->about.topic_id, id);
        if (!cli->json)
            CLI_ROW(&table, cli_table_text(&cli->arena, topic->about.name), id,
                    CLI_INTEGER(topic->about.partition_count), deleted.text, until.text,
                    topic->lacking_count == 0 ? "yes" : CLI_CELL("no: %d without files", topic->lacking_count));
        json_push(list, CLI_JSON_OBJECT({"name", cli_json_text(topic->about.name)}, {"id", cli_json_word(id)},
                                        {"partitions", cli_json_int(topic->about.partition_count)},
                                        {"deleted_ms", cli_json_int(topic->about.deleted_ms)},
                                        {"until_ms", cli_json_int(topic->about.until_ms)},
                                        {"partitions_without_files", cli_json_int(topic->lacking_count)}));
    }
    if (!cli->json && survey.topic_count == 0)
        puts("No deleted topic is kept. ringmain.topic.undelete.ms sets how long one is.");
    cli_print_json_if(cli->json, list);
    return CLI_OK;
}

/* ---- undelete ---------------------------------------------------------------------------------------------------- */

/* NULL: said why. */
static const struct survey_topic *undelete_choose(const struct survey *survey, const char *name, struct uuid id)
{
    const struct survey_topic *chosen = NULL;
    int count = 0;
    for (int i = 0; i < survey->topic_count; i++) {
        const struct survey_topic *topic = &survey->topics[i];
        if (slice_equal_string(topic->about.name, name) &&
            (uuid_is_zero(id) || uuid_equal(id, topic->about.topic_id))) {
            chosen = topic;
            count++;
        }
    }
    if (survey->foreign_id >= 0)
        cli_error("Cannot undelete %s: broker %d runs Apache Kafka or an earlier release.", name, survey->foreign_id);
    else if (count == 0)
        cli_error("Cannot undelete %s: no such deleted topic is kept. See `ringmain topic list --deleted`.", name);
    else if (count > 1)
        cli_error("%d deleted topics have the name %s. Choose one with --id; see `ringmain topic list --deleted`.",
                  count, name);
    else if (chosen->lacking_count > 0)
        cli_error("Cannot undelete %s: for %d of its %d partitions, no running broker that was in sync has the files.\n"
                  "If a broker is down, start it. A broker's log says if it has removed the files for lack of space.",
                  name, chosen->lacking_count, chosen->about.partition_count);
    else
        return chosen;
    return NULL;
}

/* A controller that ignores the tag refuses a topic with 0 partitions. */
static bool undelete_send(struct cli *cli, const deleted_result *deleted, const struct undelete_options *options)
{
    struct create_topics_request_creatable_topic_config configs[CLI_REPEAT_MAX];
    struct create_topics_request_creatable_topic topic = {
        .name = deleted->name, .replication_factor = -1, .configs = {configs, options->config_count}};
    struct create_topics_request request = {.topics = {&topic, 1},
                                            .timeout_ms = cli->client.timeout_ms,
                                            .validate_only = options->is_dry_run,
                                            .ringmain_undelete_id = deleted->topic_id};
    struct create_topics_response response;
    for (int i = 0; i < options->config_count; i++) {
        const char *text = options->configs[i], *equals = strchr(text, '=');
        configs[i] = (struct create_topics_request_creatable_topic_config){
            .name = slice_of(text, (size_t)(equals - text)), .value = slice_from_string(equals + 1)};
    }
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response))
        return false;
    if (response.topics.count != 1)
        return cli_unfit("CreateTopics");
    const struct create_topics_response_creatable_topic_result *result = &response.topics.items[0];
    if (result->error_code == KAFKA_ERROR_INVALID_PARTITIONS)
        return cli_error("Cannot undelete %.*s: the controller runs Apache Kafka or an earlier release.",
                         SLICE_ARG(deleted->name));
    if (result->error_code == KAFKA_ERROR_TOPIC_ALREADY_EXISTS)
        return cli_error("Cannot undelete %.*s: another topic has that name now. Stop the clients that create it, and "
                         "delete it first.",
                         SLICE_ARG(deleted->name));
    return cli_accepted("Cannot undelete topic", deleted->name, result->error_code, result->error_message);
}

/* The topic, if this broker knows a leader for each of its partitions. */
static const topic_metadata *undelete_find_led(struct cli *cli, int32_t broker_id, const deleted_result *deleted)
{
    struct metadata_request_metadata_request_topic wanted = {.name = deleted->name};
    struct metadata_request request = {.topics = {&wanted, 1}};
    struct metadata_response response;
    if (client_call(&cli->client, broker_id, API_METADATA, &request, &response, &cli->arena) != ERR_OK ||
        response.topics.count != 1 || response.topics.items[0].partitions.count < deleted->partition_count)
        return NULL;
    for (int32_t i = 0; i < response.topics.items[0].partitions.count; i++)
        if (response.topics.items[0].partitions.items[i].leader_id < 0)
            return NULL;
    return &response.topics.items[0];
}

/* The partitions that this broker leads and that have an open transaction. -1: one of its logs is not open yet. */
static int32_t undelete_count_open(struct cli *cli, int32_t broker_id, const topic_metadata *led)
{
    struct describe_producers_request_topic_request topic = {
        .name = led->name, .partition_indexes.items = ARENA_ARRAY(&cli->arena, int32_t, (size_t)led->partitions.count)};
    struct describe_producers_request request = {.topics = {&topic, 1}};
    struct describe_producers_response response;
    int32_t open_count = 0;
    for (int32_t i = 0; topic.partition_indexes.items != NULL && i < led->partitions.count; i++)
        if (led->partitions.items[i].leader_id == broker_id)
            topic.partition_indexes.items[topic.partition_indexes.count++] = led->partitions.items[i].partition_index;
    if (client_call(&cli->client, broker_id, API_DESCRIBE_PRODUCERS, &request, &response, &cli->arena) != ERR_OK)
        return -1;
    for (int32_t i = 0; response.topics.count == 1 && i < response.topics.items[0].partitions.count; i++) {
        const struct describe_producers_response_partition_response *partition =
            &response.topics.items[0].partitions.items[i];
        bool is_open = false;
        if (partition->error_code != KAFKA_ERROR_NONE &&
            partition->error_code != KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED)
            return -1;
        for (int32_t k = 0; k < partition->active_producers.count; k++)
            is_open |= partition->active_producers.items[k].current_txn_start_offset >= 0;
        open_count += is_open;
    }
    return open_count;
}

/* Every broker is waited for, because a group's coordinator reports its offsets only once it knows the topic. */
static bool undelete_await(struct cli *cli, const deleted_result *deleted, int32_t *open_count)
{
    int64_t until_ns = io_now_ns(cli->client.io) + (int64_t)cli->client.timeout_ms * NS_PER_MS;
    for (; !client_gives_up(&cli->client, until_ns); client_pause(&cli->client, UNDELETE_POLL_MS)) {
        struct metadata_response cluster;
        if (client_metadata(&cli->client, NULL, 0, false, &cluster, &cli->arena) != ERR_OK)
            continue;
        *open_count = 0;
        for (int32_t b = 0; b < cluster.brokers.count && *open_count >= 0; b++) {
            const topic_metadata *led = undelete_find_led(cli, cluster.brokers.items[b].node_id, deleted);
            int32_t count = led == NULL ? -1 : undelete_count_open(cli, cluster.brokers.items[b].node_id, led);
            *open_count = count < 0 ? -1 : *open_count + count;
        }
        if (*open_count >= 0)
            return true;
    }
    return cli_error(
        "%.*s was undeleted, but not all of its partitions are online yet. They wait for the replicas that "
        "were in sync; see `ringmain cluster describe`.",
        SLICE_ARG(deleted->name));
}

int topic_undelete(struct cli *cli, const struct undelete_options *options)
{
    struct uuid id = UUID_ZERO;
    struct survey survey;
    int32_t open_count = 0;
    char id_text[UUID_TEXT_SIZE];
    if (options->id != NULL && !uuid_parse(options->id, &id))
        return cli_exit_with(CLI_USAGE, "--id '%s' is not a topic id.", options->id);
    for (int i = 0; i < options->config_count; i++)
        if (strchr(options->configs[i], '=') == NULL)
            return cli_exit_with(CLI_USAGE, "'%s' is not of the form key=value.", options->configs[i]);
    const struct survey_topic *topic = survey_run(cli, &survey) ? undelete_choose(&survey, cli->words[1], id) : NULL;
    if (topic == NULL || !undelete_send(cli, &topic->about, options) ||
        (!options->is_dry_run && !undelete_await(cli, &topic->about, &open_count)))
        return CLI_FAILED;
    uuid_format(topic->about.topic_id, id_text);
    cli_report(cli,
               CLI_JSON_OBJECT({"name", cli_json_word(cli->words[1])}, {"id", cli_json_word(id_text)},
                               {"partitions", cli_json_int(topic->about.partition_count)},
                               {"partitions_with_open_transactions", cli_json_int(open_count)}),
               "%s %s, %d partitions\n", options->is_dry_run ? "would undelete" : "undeleted", cli->words[1],
               topic->about.partition_count);
    return CLI_OK;
}
