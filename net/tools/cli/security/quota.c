/* `ringmain quota describe|alter|delete`: client quotas (DescribeClientQuotas and AlterClientQuotas, KIP-546). */
#include "net/tools/cli/security/quota.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/prefix.h"
#include "net/tools/cli/admin_commands.h"

#include <math.h>
#include <stdlib.h>

typedef struct describe_client_quotas_response_entry quota_entry;
typedef struct describe_client_quotas_response_value quota_value;
typedef struct alter_client_quotas_request_op quota_op;

enum { QUOTA_MATCH_EXACT = 0, QUOTA_MATCH_DEFAULT = 1, QUOTA_NAME_BYTES = 512 };

struct quota_command {
    struct cli cli;
    const char *names[QUOTA_PART_COUNT];
    bool is_default[QUOTA_PART_COUNT];
    const char *sets[CLI_REPEAT_MAX], *deletes[CLI_REPEAT_MAX];
    int set_count, delete_count;
    bool is_dry_run;
    struct quota_entity entity;
    quota_op ops[2 * CLI_REPEAT_MAX];
    int32_t op_count;
};

void quota_print_entity(const struct quota_entity *entity)
{
    char name[QUOTA_NAME_BYTES];
    const char *separator = "";
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (entity->has[part]) {
            printf("%s%s=%s", separator, quota_entity_types[part],
                   slice_is_null(entity->names[part]) ? "<default>"
                                                      : text_quotable(entity->names[part], name, sizeof name));
            separator = " ";
        }
}

struct json *quota_json_entity(const struct quota_entity *entity)
{
    struct json *object = cli_json_object();
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (entity->has[part])
            json_set(object, quota_entity_types[part], cli_json_text(entity->names[part]));
    return object;
}

struct json *quota_json_number(double value)
{
    return !isfinite(value)                              ? json_new_null()
           : value == floor(value) && fabs(value) < 1e18 ? cli_json_int(value)
                                                         : cli_json_real(value);
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

struct quota_entity quota_entity_of(const struct client_quota_record_entity *parts, int32_t count)
{
    struct quota_entity entity = {0};
    for (int32_t i = 0; i < count; i++) {
        int part = quota_part_named(parts[i].entity_type);
        if (part >= 0) {
            entity.has[part] = true;
            entity.names[part] = parts[i].entity_name;
        }
    }
    return entity;
}

static int quota_compare_entries(const void *a, const void *b)
{
    const quota_entry *left = a, *right = b;
    struct quota_entity x = quota_entity_of(left->entity.items, left->entity.count);
    struct quota_entity y = quota_entity_of(right->entity.items, right->entity.count);
    return quota_entity_compare(&x, &y);
}

static void quota_show_entry(const struct cli *cli, quota_entry *entry, struct json *list)
{
    struct quota_entity entity = quota_entity_of(entry->entity.items, entry->entity.count);
    struct json *values = cli->json ? cli_json_object() : NULL;
    CLI_SORT_BY_FIRST(entry->values.items, entry->values.count, key);
    if (!cli->json) {
        quota_print_entity(&entity);
        printf("\n");
    }
    for (int32_t i = 0; i < entry->values.count; i++) {
        const quota_value *value = &entry->values.items[i];
        char key[QUOTA_NAME_BYTES];
        text_quotable(value->key, key, sizeof key);
        if (cli->json)
            json_set(values, key, quota_json_number(value->value));
        else
            printf("  %s=%.15g\n", key, value->value);
    }
    if (cli->json)
        json_push(list, CLI_JSON_OBJECT({"entity", quota_json_entity(&entity)}, {"quotas", values}));
}

static bool quota_describe(struct quota_command *command)
{
    struct describe_client_quotas_request_component components[QUOTA_PART_COUNT];
    struct describe_client_quotas_request request = {.components = {components, 0}};
    struct describe_client_quotas_response response;
    const struct quota_entity *entity = &command->entity;
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (entity->has[part])
            components[request.components.count++] = (struct describe_client_quotas_request_component){
                .entity_type = slice_from_string(quota_entity_types[part]),
                .match_type = slice_is_null(entity->names[part]) ? QUOTA_MATCH_DEFAULT : QUOTA_MATCH_EXACT,
                .match = entity->names[part]};
    if (!cli_call(&command->cli, CLIENT_ANY_BROKER, API_DESCRIBE_CLIENT_QUOTAS, &request, &response) ||
        !cli_accepted("Cannot describe the quotas", SLICE_NULL, response.error_code, response.error_message))
        return false;
    ARRAY_SORT(response.entries.items, response.entries.count, quota_compare_entries);
    struct json *list = command->cli.json ? cli_json_array() : NULL;
    for (int32_t i = 0; i < response.entries.count; i++)
        quota_show_entry(&command->cli, &response.entries.items[i], list);
    if (command->cli.json)
        cli_print_json(list);
    else if (response.entries.count <= 0)
        printf("There are no %squotas.\n", request.components.count > 0 ? "such " : "");
    return true;
}

/* ---- alter and delete -------------------------------------------------------------------------------------------- */

/* The broker ignores the removal of an unknown key, so a typo would go unnoticed. */
static bool quota_check_key(struct slice key)
{
    if (quota_kind_named(key) >= 0)
        return true;
    char shown[QUOTA_NAME_BYTES];
    fprintf(stderr, "ringmain: There is no quota '%s'. The quotas are", text_printable(key, shown, sizeof shown));
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        fprintf(stderr, " %s%s", quota_keys[kind], kind + 1 < QUOTA_KIND_COUNT ? "," : ".\n");
    return false;
}

static bool quota_read_ops(struct quota_command *command)
{
    for (int i = 0; i < command->set_count; i++) {
        const char *equals = strchr(command->sets[i], '=');
        char *end = NULL;
        double value = equals == NULL ? 0 : strtod(equals + 1, &end);
        if (equals == NULL || end == equals + 1 || *end != '\0' || !isfinite(value))
            return cli_error("--set '%s' is not of the form KEY=NUMBER.", command->sets[i]);
        command->ops[command->op_count++] =
            (quota_op){.key = slice_of(command->sets[i], (size_t)(equals - command->sets[i])), .value = value};
    }
    for (int i = 0; i < command->delete_count; i++)
        command->ops[command->op_count++] = (quota_op){.key = slice_from_string(command->deletes[i]), .remove = true};
    for (int32_t i = 0; i < command->op_count; i++)
        if (!quota_check_key(command->ops[i].key))
            return false;
    return true;
}

static bool quota_alter(struct quota_command *command)
{
    struct alter_client_quotas_request_entity parts[QUOTA_PART_COUNT];
    struct alter_client_quotas_request_entry entry = {.entity = {parts, 0}, .ops = {command->ops, command->op_count}};
    const struct alter_client_quotas_request request = {.entries = {&entry, 1}, .validate_only = command->is_dry_run};
    struct alter_client_quotas_response response;
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (command->entity.has[part])
            parts[entry.entity.count++] = (struct alter_client_quotas_request_entity){
                .entity_type = slice_from_string(quota_entity_types[part]), .entity_name = command->entity.names[part]};
    if (!cli_call(&command->cli, CLIENT_ANY_BROKER, API_ALTER_CLIENT_QUOTAS, &request, &response))
        return false;
    if (response.entries.count != 1)
        return cli_unfit("AlterClientQuotas");
    if (response.entries.items[0].error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot alter the quotas", SLICE_NULL, response.entries.items[0].error_code,
                           response.entries.items[0].error_message);
    if (command->cli.json) {
        cli_print_json(CLI_JSON_OBJECT({"entity", quota_json_entity(&command->entity)},
                                       {"applied", json_new_bool(!command->is_dry_run)}));
        return true;
    }
    printf("%s the quotas of ", command->is_dry_run ? "would update" : "updated");
    quota_print_entity(&command->entity);
    printf("\n");
    return true;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

/* Kafka accepts any name. The command then succeeds, but the clients that were meant keep their quotas. */
static void quota_warn_of_name(int part, const char *name)
{
    const char *type = quota_entity_types[part];
    if (strcmp(name, "<default>") == 0 || strchr(name, '*') != NULL)
        cli_error("Warning: %s is taken as one name. The default is --%s-defaults.", name, type);
    else if (part == QUOTA_USER && string_starts_with(name, "User:"))
        cli_error("Warning: --user takes the name without User:, so this is not the user %s.", name + strlen("User:"));
}

static void quota_read_entity(struct quota_command *command)
{
    for (int part = 0; part < QUOTA_PART_COUNT; part++) {
        command->entity.has[part] = command->names[part] != NULL || command->is_default[part];
        command->entity.names[part] = slice_from_string(command->names[part]);
        if (command->names[part] != NULL)
            quota_warn_of_name(part, command->names[part]);
    }
}

static bool quota_delete(struct quota_command *command)
{
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if ((kind == QUOTA_CONNECTION) == command->entity.has[QUOTA_IP])
            command->ops[command->op_count++] = (quota_op){.key = slice_from_string(quota_keys[kind]), .remove = true};
    return quota_alter(command);
}

#define QUOTA_ENTITIES "--user --client-id --ip --user-defaults --client-id-defaults --ip-defaults"
/* clang-format off */
#define QUOTA_RULES                                                                                                    \
    {RULE_EXCLUDES, "--user", "--user-defaults"}, {RULE_EXCLUDES, "--client-id", "--client-id-defaults"},              \
    {RULE_EXCLUDES, "--ip", "--ip-defaults"}
/* clang-format on */

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct quota_command *command);
} quota_subcommands[] = {
    {{"describe", "", "Show the selected quotas, or all.", QUOTA_ENTITIES, .ignored = "--dry-run",
      .rules = {QUOTA_RULES}},
     quota_describe},
    {{"alter", "", "Set or remove quotas of a user, a client id, both, or an IP address.",
      QUOTA_ENTITIES " --set --delete --dry-run",
      .rules = {QUOTA_RULES, {RULE_AT_LEAST_ONE, QUOTA_ENTITIES, NULL}, {RULE_AT_LEAST_ONE, "--set --delete", NULL}},
      .changes = true},
     quota_alter},
    {{"delete", "", "Remove all quotas of a user, a client id, both, or an IP address.", QUOTA_ENTITIES " --dry-run",
      .rules = {QUOTA_RULES, {RULE_AT_LEAST_ONE, QUOTA_ENTITIES, NULL}}, .changes = true},
     quota_delete},
};

int quota_command(int argc, char **argv)
{
    struct quota_command command = {0};
    const struct cli_option options[] = {
        {"--user", "NAME", "Select this user: the name of the principal, without User:.",
         .texts = &command.names[QUOTA_USER]},
        {"--client-id", "ID", "Select this client id.", .texts = &command.names[QUOTA_CLIENT_ID]},
        {"--ip", "ADDRESS", "Select this IP address.", .texts = &command.names[QUOTA_IP]},
        {"--user-defaults", NULL, "Select the default for all users.", .flag = &command.is_default[QUOTA_USER]},
        {"--client-id-defaults", NULL, "Select the default for all client ids.",
         .flag = &command.is_default[QUOTA_CLIENT_ID]},
        {"--ip-defaults", NULL, "Select the default for all IP addresses.", .flag = &command.is_default[QUOTA_IP]},
        {"--set", "KEY=NUMBER",
         "Set producer_byte_rate, consumer_byte_rate, request_percentage or\ncontroller_mutation_rate, or "
         "connection_creation_rate of an address.\nMay be repeated.",
         .texts = command.sets, .count = &command.set_count},
        {"--delete", "KEY", "Remove one quota. May be repeated.", .texts = command.deletes,
         .count = &command.delete_count},
        {"--dry-run", NULL, "Validate the change without making it.", .flag = &command.is_dry_run},
    };
    command.cli =
        (struct cli){.usage = "ringmain quota SUBCOMMAND [OPTION]...\n\nEach broker enforces the quotas separately.",
                     .examples = "  ringmain quota alter --user alice --set producer_byte_rate=10000000\n"
                                 "  ringmain quota alter --client-id-defaults --set request_percentage=50\n"
                                 "  ringmain quota describe --json\n"
                                 "  ringmain quota delete --user alice\n",
                     CLI_OPTIONS(options),
                     CLI_SUBCOMMANDS(quota_subcommands)};
    int code = cli_parse(&command.cli, argc, argv);
    if (code >= 0)
        return code;
    quota_read_entity(&command);
    if (!quota_read_ops(&command))
        return CLI_USAGE;
    if (!cli_connect(&command.cli))
        return CLI_FAILED;
    return cli_finish(&command.cli, quota_subcommands[command.cli.subcommand].run(&command));
}
