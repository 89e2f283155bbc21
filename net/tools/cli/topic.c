/* ringmain topic create|list|describe|alter|delete|undelete|delete-records */
#include "core/wire/error.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/cluster/cluster.h"
#include "net/tools/cli/config_change.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/key_hints.h"
#include "net/tools/cli/topic_describe.h"
#include "net/tools/cli/topic_list.h"
#include "net/tools/cli/topic_undelete.h"
#include "net/client/configs.h"

#include <stdio.h>
#include <stdlib.h>

struct topic_options {
    const char *partitions, *replication, *replicas, *throttle, *id;
    struct config_change configs;
    bool validate, force, lists_deleted, if_exists, if_not_exists;
    struct delete_records_options records;
    struct topic_list_options list;
};

static bool split_pair(const char *text, struct slice *name, struct slice *value)
{
    const char *equals = strchr(text, '=');
    if (equals == NULL || equals == text)
        return cli_error("'%s' is not of the form key=value.", text);
    *name = slice_of(text, (size_t)(equals - text));
    *value = slice_from_string(equals + 1);
    return true;
}

typedef struct create_topics_request_creatable_replica_assignment assignment;

/* "1:2,2:3": partition 0 on brokers 1 and 2, partition 1 on 2 and 3; as kafka-topics.sh takes it. */
static bool read_assignments(struct cli *cli, const char *text, assignment **items, int32_t *count)
{
    size_t places = 1;
    for (const char *c = text; *c != '\0'; c++)
        places += *c == ',' || *c == ':';
    int32_t *ids = ARENA_ARRAY(&cli->arena, int32_t, places);
    *items = ARENA_ARRAY(&cli->arena, assignment, places);
    if (ids == NULL || *items == NULL)
        return cli_out_of_memory();
    for (const char *at = text; at != NULL;) {
        char *end;
        long id = strtol(at, &end, 10);
        if (*at < '0' || *at > '9' || id > INT32_MAX || (*end != '\0' && *end != ',' && *end != ':'))
            return cli_error("--replica-assignment '%s' is not of the form 1:2,2:3.", text);
        assignment *partition = &(*items)[*count];
        partition->partition_index = *count;
        partition->broker_ids.items = partition->broker_ids.count == 0 ? ids : partition->broker_ids.items;
        partition->broker_ids.count++;
        *ids++ = (int32_t)id;
        *count += *end != ':';
        at = *end == '\0' ? NULL : end + 1;
    }
    return true;
}

/* The broker's message is Kafka's, which also suggests cordoned log directories and names no way out. */
static struct slice topic_explain_factor(struct cli *cli, int64_t factor, struct slice message)
{
    struct metadata_response metadata;
    if (!cli_metadata(cli, NULL, 0, &metadata) || metadata.brokers.count == 0)
        return message;
    int32_t count = metadata.brokers.count;
    if (factor == -1)
        return slice_from_string(arena_printf(
            &cli->arena, "%.*s The factor is default.replication.factor; choose another with --replication-factor.",
            SLICE_ARG(message)));
    if (factor <= count)
        return message;
    return slice_from_string(arena_printf(
        &cli->arena,
        "%d replicas need %d brokers, but only %d %s running. Use --replication-factor %d, or add brokers.",
        (int)factor, (int)factor, count, count == 1 ? "is" : "are", count));
}

/* The factor is hidden from a caller without DescribeConfigs on the topic. `requested` is -1 for the default. */
static void topic_warn_of_one_replica(struct cli *cli, const struct create_topics_response *response, int64_t requested)
{
    struct metadata_response metadata;
    int32_t broker_count = -1;
    for (int32_t i = 0; i < response->topics.count; i++) {
        const struct create_topics_response_creatable_topic_result *topic = &response->topics.items[i];
        if (topic->error_code != KAFKA_ERROR_NONE ||
            (topic->replication_factor > 0 ? topic->replication_factor : requested) != 1)
            continue;
        if (broker_count < 0 && client_metadata(&cli->client, NULL, 0, false, &metadata, &cli->arena) != ERR_OK)
            return;
        broker_count = metadata.brokers.count;
        if (broker_count > 1)
            cli_error("Warning: %.*s has only 1 replica in a cluster of %d brokers, so the loss of one disk loses its "
                      "records.%s `ringmain topic alter %.*s --replication-factor %d` adds replicas.",
                      SLICE_ARG(topic->name), broker_count,
                      requested == -1 ? " That is the cluster's default.replication.factor." : "",
                      SLICE_ARG(topic->name), MIN(broker_count, 3));
    }
}

static int create(struct cli *cli, const struct topic_options *options)
{
    int64_t partitions = -1, replication = -1;
    if (!cli_number_in("--partitions", options->partitions, -1, INT32_MAX, &partitions) ||
        !cli_number_in("--replication-factor", options->replication, -1, INT16_MAX, &replication))
        return CLI_USAGE;
    int count = cli->word_count - 1;
    assignment *assignments = NULL;
    int32_t assignment_count = 0;
    if (options->replicas != NULL && !read_assignments(cli, options->replicas, &assignments, &assignment_count))
        return CLI_USAGE;
    struct create_topics_response response;
    struct create_topics_request request = {
        .timeout_ms = cli->client.timeout_ms,
        .validate_only = options->validate,
        .topics = {ARENA_ARRAY(&cli->arena, struct create_topics_request_creatable_topic, (size_t)count), count}};
    struct create_topics_request_creatable_topic_config *configs = ARENA_ARRAY(
        &cli->arena, struct create_topics_request_creatable_topic_config, (size_t)options->configs.set_count + 1);
    if (request.topics.items == NULL || configs == NULL)
        return cli_out_of_memory() ? CLI_OK : CLI_FAILED;
    for (int i = 0; i < options->configs.set_count; i++)
        if (!split_pair(options->configs.sets[i], &configs[i].name, &configs[i].value))
            return CLI_USAGE;
    key_hints_for_topic(options->configs.sets, options->configs.set_count);
    for (int i = 0; i < count; i++)
        request.topics.items[i] =
            (struct create_topics_request_creatable_topic){.name = slice_from_string(cli->words[i + 1]),
                                                           .num_partitions = (int32_t)partitions,
                                                           .replication_factor = (int16_t)replication,
                                                           .assignments = {assignments, assignment_count},
                                                           .configs = {configs, options->configs.set_count}};
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response))
        return CLI_FAILED;
    bool ok = response.topics.count > 0 || cli_unfit("CreateTopics");
    struct json *list = cli_json_array();
    for (int32_t i = 0; i < response.topics.count; i++) {
        const struct create_topics_response_creatable_topic_result *topic = &response.topics.items[i];
        if (topic->error_code == KAFKA_ERROR_TOPIC_ALREADY_EXISTS && options->if_not_exists)
            continue;
        if (topic->error_code != KAFKA_ERROR_NONE) {
            struct slice message = topic->error_message;
            if (topic->error_code == KAFKA_ERROR_INVALID_REPLICATION_FACTOR)
                message = topic_explain_factor(cli, replication, message);
            ok = cli_refused("Cannot create topic", topic->name, topic->error_code, message);
            continue;
        }
        if (!cli->json) {
            printf("%s %.*s", options->validate ? "would create" : "created", SLICE_ARG(topic->name));
            if (topic->num_partitions >= 0) /* it is hidden from a caller without DescribeConfigs on the topic */
                printf(", %d partitions", topic->num_partitions);
            putchar('\n');
        }
        json_push(list, CLI_JSON_OBJECT({"name", cli_json_text(topic->name)},
                                        {"partitions", cli_json_int(topic->num_partitions)}));
    }
    cli_print_json_if(cli->json, list);
    topic_warn_of_one_replica(cli, &response, assignment_count > 0 ? assignments[0].broker_ids.count : replication);
    return ok ? CLI_OK : CLI_FAILED;
}

static int list(struct cli *cli, const struct topic_options *options)
{
    return options->lists_deleted ? topic_list_deleted(cli) : topic_list(cli, &options->list);
}

static int describe(struct cli *cli, const struct topic_options *options)
{
    return topic_describe(cli);
}

static int alter_replication_factor(struct cli *cli, const struct topic_options *options)
{
    int64_t factor;
    if (!cli_number_in("--replication-factor", options->replication, 1, INT16_MAX, &factor))
        return CLI_USAGE;
    const struct cluster_options plan = {.node = -1,
                                         .topic = cli->words[1],
                                         .factor = (int32_t)factor,
                                         .throttle = options->throttle,
                                         .execute = !options->validate,
                                         .force = options->force,
                                         .omits_json = options->partitions != NULL};
    return cluster_replicate(cli, &plan);
}

static int alter_settings(struct cli *cli, const struct topic_options *options)
{
    struct config_change change = options->configs;
    change.type = CONFIG_RESOURCE_TOPIC;
    change.name = cli->words[1];
    change.is_dry_run = options->validate;
    change.omits_json = options->partitions != NULL || options->replication != NULL;
    return config_alter(cli, &change);
}

typedef struct create_partitions_request_create_partitions_topic grown_topic;

/* As in kafka-topics.sh, the list has all partitions, and the entries of the existing ones are ignored. */
static int topic_assign_added(struct cli *cli, const char *text, grown_topic *topic)
{
    assignment *all = NULL;
    int32_t count = 0;
    struct metadata_response metadata;
    if (!read_assignments(cli, text, &all, &count))
        return CLI_USAGE;
    if (count != topic->count)
        return cli_exit_with(CLI_USAGE, "--replica-assignment must list all %d partitions.", topic->count);
    if (!cli_metadata(cli, &topic->name, 1, &metadata) || (metadata.topics.count != 1 && !cli_unfit("Metadata")))
        return CLI_FAILED;
    topic->assignments.items =
        ARENA_ARRAY(&cli->arena, struct create_partitions_request_create_partitions_assignment, (size_t)count);
    if (topic->assignments.items == NULL)
        return cli_out_of_memory() ? CLI_OK : CLI_FAILED;
    topic->assignments.count = 0;
    for (int32_t i = metadata.topics.items[0].partitions.count; i < count; i++)
        topic->assignments.items[topic->assignments.count++] =
            (struct create_partitions_request_create_partitions_assignment){
                .broker_ids = {all[i].broker_ids.items, all[i].broker_ids.count}};
    return CLI_OK;
}

static bool topic_send_growth(struct cli *cli, struct create_partitions_request request)
{
    struct create_partitions_response response;
    request.timeout_ms = cli->client.timeout_ms;
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_CREATE_PARTITIONS, &request, &response) ||
        (response.results.count != 1 && !cli_unfit("CreatePartitions")))
        return false;
    const struct create_partitions_response_create_partitions_topic_result *result = &response.results.items[0];
    return cli_accepted("Cannot alter topic", result->name, result->error_code, result->error_message);
}

/* With --if-exists, these are mistakes only if a named topic exists, as in release 0.7. */
static bool topic_check_alteration(const struct cli *cli, const struct topic_options *options, bool has_other_steps)
{
    if (cli->word_count > 2)
        return cli_error("topic alter takes at most 1 argument.");
    if (options->partitions == NULL && options->replicas != NULL)
        return cli_error("--replica-assignment needs --partitions.");
    return options->partitions != NULL || has_other_steps ||
           cli_error("topic alter needs --partitions, --replication-factor, --config or --delete-config.");
}

/* The replication factor comes first, because new partitions inherit it. The partitions are validated first and added
 * last, so that a command that has failed can be repeated. */
static int alter(struct cli *cli, const struct topic_options *options)
{
    int64_t partitions = 0;
    bool has_settings = options->configs.set_count + options->configs.delete_count > 0;
    bool has_other_steps = has_settings || options->replication != NULL;
    if (!topic_check_alteration(cli, options, has_other_steps))
        return cli_misused(cli);
    if (!cli_number_in("--partitions", options->partitions, 1, INT32_MAX, &partitions))
        return CLI_USAGE;
    grown_topic topic = {
        .name = slice_from_string(cli->words[1]), .count = (int32_t)partitions, .assignments.count = -1};
    struct create_partitions_request request = {.topics = {&topic, 1}, .validate_only = true};
    /* An assignment for another replication factor can be validated only after that has changed. */
    bool validates_first = partitions > 0 && has_other_steps;
    if (validates_first && options->replication != NULL && !topic_send_growth(cli, request))
        return CLI_FAILED;
    int code = options->replicas == NULL ? CLI_OK : topic_assign_added(cli, options->replicas, &topic);
    if (code == CLI_OK && validates_first && options->replication == NULL && !topic_send_growth(cli, request))
        return CLI_FAILED;
    if (code == CLI_OK && options->replication != NULL)
        code = alter_replication_factor(cli, options);
    if (code == CLI_OK && has_settings)
        code = alter_settings(cli, options);
    if (code != CLI_OK || partitions == 0)
        return code;
    request.validate_only = options->validate;
    if (!topic_send_growth(cli, request))
        return CLI_FAILED;
    cli_report(cli,
               CLI_JSON_OBJECT({"name", cli_json_word(cli->words[1])}, {"partitions", cli_json_int((int)partitions)}),
               "%s %s %d partitions\n", cli->words[1], options->validate ? "would have" : "now has", (int)partitions);
    return CLI_OK;
}

static int delete (struct cli *cli, const struct topic_options *options)
{
    int count = cli->word_count - 1;
    struct delete_topics_response response;
    struct delete_topics_request request = {
        .timeout_ms = cli->client.timeout_ms,
        .topics.items = ARENA_ARRAY(&cli->arena, struct delete_topics_request_delete_topic_state, (size_t)count),
        .topic_names.items = ARENA_ARRAY(&cli->arena, struct slice, (size_t)count)};
    if (request.topics.items == NULL || request.topic_names.items == NULL)
        return cli_out_of_memory() ? CLI_OK : CLI_FAILED;
    for (int i = 0; i < count; i++)
        request.topics.items[i].name = request.topic_names.items[i] = slice_from_string(cli->words[i + 1]);
    request.topics.count = request.topic_names.count = count;
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DELETE_TOPICS, &request, &response))
        return CLI_FAILED;
    bool ok = response.responses.count > 0 || cli_unfit("DeleteTopics");
    struct json *deleted = cli_json_array();
    for (int32_t i = 0; i < response.responses.count; i++) {
        const struct delete_topics_response_deletable_topic_result *result = &response.responses.items[i];
        if (result->error_code != KAFKA_ERROR_NONE) {
            ok = cli_refused("Cannot delete topic", result->name, result->error_code, result->error_message);
            continue;
        }
        if (!cli->json)
            printf("deleted %.*s\n", SLICE_ARG(result->name));
        json_push(deleted, cli_json_text(result->name));
    }
    cli_print_json_if(cli->json, deleted);
    return ok ? CLI_OK : CLI_FAILED;
}

static int undelete(struct cli *cli, const struct topic_options *options)
{
    return topic_undelete(cli, &(struct undelete_options){.id = options->id,
                                                          .configs = options->configs.sets,
                                                          .config_count = options->configs.set_count,
                                                          .is_dry_run = options->validate});
}

static int delete_records(struct cli *cli, const struct topic_options *options)
{
    return topic_delete_records(cli, &options->records, options->validate);
}

/* Removes the names of unknown topics from the words. -1: some are left; otherwise the exit code. */
static int topic_keep_existing(struct cli *cli)
{
    struct metadata_response response;
    if (!topic_fetch_metadata(cli, &response))
        return CLI_FAILED;
    int kept_count = 1;
    for (int i = 1; i < cli->word_count; i++) {
        bool is_unknown = false;
        for (int32_t k = 0; k < response.topics.count; k++)
            is_unknown |= response.topics.items[k].error_code == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
                          slice_equal_string(response.topics.items[k].name, cli->words[i]);
        if (!is_unknown)
            cli->words[kept_count++] = cli->words[i];
    }
    cli->word_count = kept_count;
    cli_print_json_if(cli->json && kept_count == 1, cli_json_array());
    return kept_count == 1 ? CLI_OK : -1;
}

/* A deletion must not ignore an option that seems to limit it, such as --partitions 1, nor --dry-run. */
static const struct {
    struct cli_subcommand row;
    int (*run)(struct cli *cli, const struct topic_options *options);
} topic_subcommands[] = {
    {{"create", "NAME...", "Create topics.",
      "--partitions --replication-factor --replica-assignment --config --if-not-exists --dry-run --validate",
      .ignored = "--throttle --force --yes", .changes = true},
     create},
    {{"list", "[NAME]...", "List the topics with their numbers of partitions, sizes and growth.",
      "--sort --deleted --if-exists", .ignored = "--throttle --force --yes --dry-run --validate",
      .rules = {{RULE_EXCLUDES, "--deleted", "NAME"},
                {RULE_EXCLUDES, "--sort", "--deleted"},
                {RULE_NEEDS, "--if-exists", "NAME"}},
      .synonyms = "ls",
      .description = "Size and growth count all replicas on the brokers' disks, and need Describe on the cluster.\n"
                     "They begin with >= if a replica could not be measured. The growth is what was written in the\n"
                     "last minute, without what was deleted. On Apache Kafka only --sort growth measures it, for two\n"
                     "seconds. --json prints only the names, unless --sort is given.",
      .examples = "  ringmain topic list --sort size\n"},
     list},
    {{"describe", "[NAME]...", "Show the settings, and each partition's replicas and offsets.", "--if-exists",
      .ignored = "--partitions --replication-factor --replica-assignment --config --throttle --force --yes --dry-run "
                 "--validate",
      .rules = {{RULE_NEEDS, "--if-exists", "NAME"}}, .synonyms = "info"},
     describe},
    {{"alter", "NAME", "Add partitions, or change the replication factor or the settings.",
      "--partitions --replica-assignment --replication-factor --throttle --force --config --delete-config --yes "
      "--if-exists --dry-run --validate",
      .rules = {{RULE_NEEDS, "--replica-assignment", "--partitions"},
                {RULE_AT_LEAST_ONE, "--partitions --replication-factor --config --delete-config", NULL}},
      .defers_checks = "--if-exists", .synonyms = "alter-config", .changes = true},
     alter},
    {{"delete", "NAME...", "Delete topics with all their records.", "--if-exists",
      .ignored = "--throttle --force --yes", .changes = true},
     delete},
    {{"undelete", "NAME", "Restore a deleted topic that the brokers still keep.", "--id --config --dry-run --validate",
      .ignored = "--partitions --replication-factor --replica-assignment --throttle --force --yes", .changes = true},
     undelete},
    {{"delete-records", "NAME", "Delete the oldest records of a topic.",
      "--before-offset --before-timestamp --all --partition --dry-run --validate",
      .ignored = "--delete-config --throttle --force --yes --if-exists --if-not-exists",
      .rules = {{RULE_EXACTLY_ONE, "--before-offset --before-timestamp --all", NULL}}, .changes = true},
     delete_records},
};

static int topic_run(struct cli *cli, const struct topic_options *options)
{
    int code = -1;
    if (!topic_list_check(&options->list))
        return cli_misused(cli);
    if ((cli->changes && !cli_check_topic_names(cli, 1)) || !cli_connect(cli))
        return CLI_FAILED;
    if (options->if_exists && topic_subcommands[cli->subcommand].run != delete_records)
        code = topic_keep_existing(cli);
    return cli_finish_with(cli, code >= 0 ? code : topic_subcommands[cli->subcommand].run(cli, options));
}

int topic_command(int argc, char **argv)
{
    struct topic_options options = {0};
    const struct cli_option list_of_options[] = {
        {"--partitions", "N", "create: give the topic N partitions.\nalter: increase the number of partitions to N.",
         .texts = &options.partitions},
        {"--replication-factor", "N", "create: give each partition N replicas.\n"
         "alter: change the number of replicas to N.",
         .texts = &options.replication},
        {"--throttle", "MB", "Copy new replicas at no more than MB megabytes per second and broker.",
         .texts = &options.throttle},
        {"--force", NULL, "Place new replicas also on disks that then exceed the disk limit.", .flag = &options.force},
        {"--replica-assignment", "LIST",
         "Place the replicas explicitly: 1:2,2:3 puts partition 0 on brokers 1 and 2,\nand partition 1 on brokers 2 "
         "and 3.",
         .texts = &options.replicas},
        {"--config", "KEY=VALUE", "Set this key of the topic's configuration. May be repeated.",
         .texts = options.configs.sets, .count = &options.configs.set_count},
        {"--delete-config", "KEY", "Reset a key of the topic to its default. May be repeated.",
         .texts = options.configs.deletes, .count = &options.configs.delete_count},
        CONFIRM_OPTION(&options.configs.is_confirmed),
        {"--dry-run", NULL, "Validate the change without making it.", .flag = &options.validate},
        {"--validate", NULL, "The same as --dry-run.", .flag = &options.validate},
        {"--if-not-exists", NULL, "Do not fail to create a topic that exists.", .flag = &options.if_not_exists},
        {"--if-exists", NULL, "Leave out the named topics that do not exist, instead of failing.",
         .flag = &options.if_exists},
        {"--deleted", NULL, "List the deleted topics that can be undeleted.", .flag = &options.lists_deleted},
        {"--sort", "COLUMN", "Sort by name, or by size or growth with the largest first.", .texts = &options.list.sort},
        {"--id", "ID", "Undelete the topic with this id, if several had the name.", .texts = &options.id},
        {"--before-offset", "N", "Delete the records before offset N.", .texts = &options.records.offset},
        {"--before-timestamp", "TIME", "Delete up to the first record at or after this time.",
         .texts = &options.records.timestamp},
        {"--all", NULL, "Delete all records.", .flag = &options.records.is_all},
        {"--partition", "N", "Delete records of partition N only.", .texts = &options.records.partition},
    };
    struct cli cli = {.usage = "ringmain topic SUBCOMMAND [NAME]... [OPTION]...",
                      .examples = "  ringmain topic create orders --partitions 12 --config max.message.bytes=4MiB\n"
                                  "  ringmain topic describe orders --json\n"
                                  "  ringmain topic alter orders --partitions 24\n"
                                  "  ringmain topic alter orders --replication-factor 1 --validate\n"
                                  "  ringmain topic undelete orders\n"
                                  "  ringmain topic delete-records orders --partition 0 --all --dry-run\n",
                      CLI_OPTIONS(list_of_options),
                      CLI_SUBCOMMANDS(topic_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    for (int i = 1; i < argc; i++)
        options.list.has_kafka_form |= strcmp(argv[i], "--list") == 0;
    return topic_run(&cli, &options);
}
