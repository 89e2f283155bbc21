/* ringmain config describe|alter topic|broker|group NAME */
#include "core/wire/error.h"
#include "net/tools/cli/config_change.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/key_hints.h"
#include "net/tools/cli/table.h"
#include "net/client/configs.h"

#include <stdio.h>
#include <stdlib.h>

enum { OPERATION_SET = 0, OPERATION_DELETE = 1 };

/* A broker's settings are its own affair: the others refuse to speak for it. */
static bool find_node(struct cli *cli, int8_t type, const char *name, int32_t *node)
{
    struct metadata_response metadata;
    char *end;
    long id = strtol(name, &end, 10);
    *node = CLIENT_ANY_BROKER;
    if (type != CONFIG_RESOURCE_BROKER || *name == '\0' || *end != '\0')
        return true;
    if (!cli_metadata(cli, NULL, 0, &metadata))
        return false;
    for (int32_t i = 0; i < metadata.brokers.count; i++)
        if (metadata.brokers.items[i].node_id == id)
            *node = (int32_t)id;
    return true;
}

static const char *source_name(int8_t source)
{
    static const char *const names[] = {"?",       "topic",  "broker", "cluster", "file",
                                        "default", "logger", "client", "group"};
    return source > 0 && source < (int)COUNT_OF(names) ? names[source] : names[0];
}

typedef struct describe_configs_response_describe_configs_resource_result shown_config;

static bool is_shown(const shown_config *config, bool all)
{
    enum { SOURCE_DEFAULT = 5 };
    return all || config->config_source != SOURCE_DEFAULT;
}

static int describe(struct cli *cli, int8_t type, const char *name, bool all)
{
    const cli_configs *result;
    int32_t node;
    if (!find_node(cli, type, name, &node) || !cli_describe_configs(cli, node, type, slice_from_string(name),
                                                                    "Cannot describe the configuration of", &result))
        return CLI_FAILED;
    struct json *list = cli_json_array();
    size_t name_width = 0, value_width = 0;
    enum { VALUE_WIDTH_MAX = 40 };
    CLI_SORT_BY_FIRST(result->configs.items, result->configs.count, name);
    for (int32_t i = 0; i < result->configs.count; i++)
        if (is_shown(&result->configs.items[i], all)) {
            name_width = MAX(name_width, result->configs.items[i].name.length);
            value_width = MAX(value_width, MIN(result->configs.items[i].value.length, VALUE_WIDTH_MAX));
        }
    const struct cli_table table = {.gap = 2, .widths = {-(int)name_width, -(int)value_width}};
    for (int32_t i = 0; i < result->configs.count; i++) {
        const shown_config *c = &result->configs.items[i];
        if (!is_shown(c, all))
            continue;
        if (!cli->json)
            CLI_ROW(&table, cli_table_text(&cli->arena, c->name), cli_table_text(&cli->arena, c->value),
                    CLI_CELL("%s%s", source_name(c->config_source), c->read_only ? ", read-only" : ""));
        json_push(list, CLI_JSON_OBJECT({"name", cli_json_text(c->name)}, {"value", cli_json_text(c->value)},
                                        {"source", cli_json_word(source_name(c->config_source))}));
    }
    cli_print_json_if(cli->json, list);
    return CLI_OK;
}

typedef struct incremental_alter_configs_request_alterable_config alterable;

static bool config_send(struct cli *cli, int32_t node, const struct incremental_alter_configs_request *request)
{
    struct incremental_alter_configs_response response;
    if (!cli_call(cli, node, API_INCREMENTAL_ALTER_CONFIGS, request, &response))
        return false;
    if (response.responses.count != 1)
        return cli_unfit("IncrementalAlterConfigs");
    const struct alter_configs_result *result = response.responses.items;
    return cli_accepted("Cannot alter the configuration of", request->resources.items->resource_name,
                        result->error_code, result->error_message);
}

/* Validates first, so that nobody waits for a change that would be refused. */
static bool config_review(struct cli *cli, const struct config_change *change, int32_t node,
                          struct incremental_alter_configs_request request, struct retention_loss *loss)
{
    if (retention_loss_is_possible(change))
        *loss = retention_loss_count(cli, change, 1);
    bool may_delete = loss->deleted_count > 0 || loss->compacted_count > 0 || loss->unknown != NULL;
    request.validate_only = true;
    if ((may_delete || change->is_dry_run) && !config_send(cli, node, &request))
        return false;
    if (may_delete || (loss->is_lowered && change->is_dry_run))
        retention_loss_print(loss);
    return !may_delete || change->is_dry_run || change->is_confirmed || confirm_after_delay(cli);
}

static void config_print_change(struct cli *cli, const struct config_change *change, const struct retention_loss *loss)
{
    int count = change->set_count + change->delete_count;
    if (!cli->json) {
        printf("%s %d setting%s of %s\n", change->is_dry_run ? "would change" : "changed", count, count == 1 ? "" : "s",
               change->name[0] == '\0' ? "all brokers" : cli_table_text(&cli->arena, slice_from_string(change->name)));
        return;
    }
    struct json *document = CLI_JSON_OBJECT({"name", cli_json_word(change->name)}, {"changed", cli_json_int(count)});
    if (change->is_dry_run) {
        json_set(document, "deleted_records", cli_json_known(loss->unknown ? -1 : loss->deleted_count));
        json_set(document, "compacted_records", cli_json_known(loss->unknown ? -1 : loss->compacted_count));
    }
    cli_print_json_if(!change->omits_json, document);
}

static bool config_changes_sasl(const alterable *changes, int count)
{
    for (int i = 0; i < count; i++)
        if (memmem(changes[i].name.data, changes[i].name.length, ".sasl.", strlen(".sasl.")) != NULL)
            return true;
    return false;
}

/* A broker accepts the deletion of any key, so the setting that a typo has missed would stay unnoticed. A key that this
 * build does not know may still be stored, or be one of a later release. */
static bool config_check_deleted(struct cli *cli, const struct config_change *change, int32_t node, const char *key)
{
    struct slice name = slice_from_string(key);
    const cli_configs *result;
    if ((change->type == CONFIG_RESOURCE_TOPIC && config_topic_key(name) != NULL) ||
        (change->type == CONFIG_RESOURCE_BROKER && config_broker_key(name) != NULL))
        return true;
    if (!cli_describe_configs(cli, node, change->type, slice_from_string(change->name),
                              "Warning: Cannot check the deleted keys of", &result))
        return true;
    for (int32_t i = 0; i < result->configs.count; i++)
        if (slice_equal(result->configs.items[i].name, name))
            return true;
    if (change->type == CONFIG_RESOURCE_BROKER || strpbrk(key, "=, ") != NULL || config_broker_key(name) != NULL)
        return cli_error("There is no key '%s' to delete. Give one key without a value for each option. Nothing was "
                         "changed.",
                         key);
    /* A topic from Apache Kafka 3 may have a key that has since been removed, and that no broker lists. */
    cli_error("Warning: The broker does not know the key '%s'. It has no effect, and is deleted if it is stored.", key);
    return true;
}

int config_alter(struct cli *cli, const struct config_change *change)
{
    alterable changes[2 * CLI_REPEAT_MAX];
    if (change->type == CONFIG_RESOURCE_TOPIC)
        key_hints_for_topic(change->sets, change->set_count);
    else if (change->type == CONFIG_RESOURCE_BROKER)
        key_hints_for_broker(change->sets, change->set_count);
    int count = 0;
    for (int i = 0; i < change->set_count; i++) {
        const char *pair = change->sets[i], *equals = strchr(pair, '=');
        if (equals == NULL)
            return cli_exit_with(CLI_USAGE, "'%s' is not of the form key=value.", pair);
        changes[count++] = (alterable){.name = slice_of(pair, (size_t)(equals - pair)),
                                       .config_operation = OPERATION_SET,
                                       .value = slice_from_string(equals + 1)};
    }
    for (int i = 0; i < change->delete_count; i++)
        changes[count++] =
            (alterable){.name = slice_from_string(change->deletes[i]), .config_operation = OPERATION_DELETE};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = change->type, .resource_name = slice_from_string(change->name), .configs = {changes, count}};
    const struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct retention_loss loss = {0};
    int32_t node;
    bool ok = find_node(cli, change->type, change->name, &node);
    for (int i = 0; ok && i < change->delete_count; i++)
        ok = config_check_deleted(cli, change, node, change->deletes[i]);
    if (!ok || !config_review(cli, change, node, request, &loss) ||
        (!change->is_dry_run && !config_send(cli, node, &request)))
        return CLI_FAILED;
    config_print_change(cli, change, &loss);
    if (change->type == CONFIG_RESOURCE_BROKER && config_changes_sasl(changes, count))
        cli_error("Warning: A broker keeps its current SASL users and mechanisms until it is restarted.");
    return CLI_OK;
}

static const struct {
    struct cli_subcommand row;
} config_subcommands[] = {
    {{"describe", "topic|broker|group NAME", "Show the settings, and where each comes from.", "--all",
      .ignored = "--dry-run --yes", .description = "The broker '' stands for the defaults of the whole cluster."}},
    {{"alter", "topic|broker|group NAME", "Set keys, or reset them to their defaults.",
      "--set --delete --dry-run --yes", .ignored = "--all", .rules = {{RULE_AT_LEAST_ONE, "--set --delete", NULL}},
      .description = "The broker '' stands for the defaults of the whole cluster.", .changes = true}},
};

int config_command(int argc, char **argv)
{
    struct config_change change = {0};
    bool all = false;
    const struct cli_option options[] = {
        {"--all", NULL, "Also describe the keys that have their default value.", .flag = &all},
        {"--set", "KEY=VALUE", "Set a key. May be repeated.", .texts = change.sets, .count = &change.set_count},
        {"--delete", "KEY", "Reset a key to its default. May be repeated.", .texts = change.deletes,
         .count = &change.delete_count},
        {"--dry-run", NULL, "Validate the change and count the records that it would delete, without applying it.",
         .flag = &change.is_dry_run},
        CONFIRM_OPTION(&change.is_confirmed),
    };
    struct cli cli = {.usage = "ringmain config SUBCOMMAND topic|broker|group NAME [OPTION]...",
                      .examples = "  ringmain config describe topic orders --all\n"
                                  "  ringmain config alter topic orders --set max.message.bytes=4MiB\n"
                                  "  ringmain config alter broker 1 --delete log.cleaner.backoff.ms\n"
                                  "  ringmain config alter group workers --set share.auto.offset.reset=earliest\n",
                      CLI_OPTIONS(options),
                      CLI_SUBCOMMANDS(config_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    change.name = cli.words[2];
    change.type = strcmp(cli.words[1], "topic") == 0   ? CONFIG_RESOURCE_TOPIC
                  : strcmp(cli.words[1], "group") == 0 ? CONFIG_RESOURCE_GROUP
                                                       : CONFIG_RESOURCE_BROKER;
    return cli_finish_with(&cli,
                           cli.changes ? config_alter(&cli, &change) : describe(&cli, change.type, change.name, all));
}
