/* `ringmain export`: the cluster's inventory as a JSON tree, which is printed as JSON or as YAML. */
#include "core/config/mirror_setting.h"
#include "core/wire/api.h"
#include "io/base/utf8.h"
#include "io/base/words.h"
#include "net/tools/cli/apply/command.h"
#include "net/tools/cli/apply/doubts.h"
#include "net/tools/cli/apply/inventory.h"
#include "net/tools/cli/apply/json_as_yaml.h"
#include "net/tools/cli/security/acl_selection.h"
#include "net/tools/cli/security/quota.h"

#include <ctype.h>

/* ---- the tree ---------------------------------------------------------------------------------------------------- */

static struct json *export_topics(const struct inventory *inventory)
{
    struct json *list = cli_json_array();
    for (int i = 0; i < inventory->topic_count; i++) {
        const struct inventory_topic *topic = &inventory->topics[i];
        if (topic->is_internal)
            continue;
        struct json *settings = cli_json_object();
        for (int k = 0; k < topic->setting_count; k++)
            if (!inventory_is_throttle(topic->settings[k].key) && !mirror_is_topic_setting(topic->settings[k].key))
                json_add(settings, topic->settings[k].key, cli_json_word(topic->settings[k].value));
        struct json *entry =
            CLI_JSON_OBJECT({"name", cli_json_text(topic->name)}, {"partitions", cli_json_int(topic->partitions)},
                            {"replicationFactor", cli_json_int(topic->factor)});
        if (json_member_count(settings) > 0)
            json_set(entry, "config", settings);
        json_push(list, entry);
    }
    return list;
}

/* Only numbers other than the default are written. */
static void export_add_iterations(struct json *entry, const struct inventory_user *user)
{
    struct json *numbers = cli_json_object();
    for (enum scram_mechanism mechanism = SCRAM_SHA_256; mechanism <= SCRAM_SHA_512; mechanism++)
        if (user->iterations[mechanism] > SCRAM_ITERATIONS_MIN && user->iterations[mechanism] <= SCRAM_ITERATIONS_MAX)
            json_set(numbers, scram_mechanism_name(mechanism), cli_json_int(user->iterations[mechanism]));
    if (json_member_count(numbers) > 0)
        json_set(entry, "iterations", numbers);
}

static struct json *export_users(const struct inventory *inventory)
{
    struct json *list = cli_json_array();
    for (int i = 0; i < inventory->user_count; i++) {
        struct json *mechanisms = cli_json_array();
        for (enum scram_mechanism mechanism = SCRAM_SHA_256; mechanism <= SCRAM_SHA_512; mechanism++)
            if ((inventory->users[i].mechanisms >> mechanism & 1) != 0)
                json_push(mechanisms, cli_json_word(scram_mechanism_name(mechanism)));
        struct json *entry =
            CLI_JSON_OBJECT({"name", cli_json_text(inventory->users[i].name)}, {"mechanisms", mechanisms});
        export_add_iterations(entry, &inventory->users[i]);
        json_push(list, entry);
    }
    return list;
}

/* DESCRIBE_CONFIGS becomes DescribeConfigs. */
static struct json *export_operation(int operation)
{
    char word[32];
    const char *name = acl_operation_name(operation);
    size_t length = 0;
    for (const char *at = name; *at != '\0'; at++)
        if (*at != '_')
            word[length++] = (char)(at == name || at[-1] == '_' ? *at : tolower(*at));
    return cli_json_text(slice_of(word, length));
}

static struct json *export_acl(const struct acl_binding *acl, struct json *operations)
{
    struct json *entry = CLI_JSON_OBJECT({"principal", cli_json_text(acl->principal)});
    json_set(entry, inventory_resource_keys[acl->resource],
             acl->resource == ACL_CLUSTER ? json_new_bool(true) : cli_json_text(acl->name));
    if (acl->pattern == ACL_PREFIXED)
        json_set(entry, "patternType", cli_json_word("prefixed"));
    json_set(entry, "operations", operations);
    if (!slice_equal_string(acl->host, "*"))
        json_set(entry, "host", cli_json_text(acl->host));
    if (acl->permission == ACL_DENY)
        json_set(entry, "permission", cli_json_word("deny"));
    return entry;
}

/* By principal, and without regard to the operation. */
static int export_compare_entries(const struct acl_binding *a, const struct acl_binding *b)
{
    struct acl_binding other = *b;
    other.operation = a->operation;
    int order = slice_compare(a->principal, b->principal);
    return order != 0 ? order : acl_binding_compare(a, &other);
}

static int export_compare_acls(const void *a, const void *b)
{
    int order = export_compare_entries(a, b);
    return order != 0 ? order : acl_binding_compare(a, b);
}

/* Whether `apply` would refuse it, or add it with another spelling of the host. */
static bool export_needs_verbatim(const struct acl_binding *acl)
{
    char why[WHY_SIZE];
    if (doubts_of_acl(acl, why) == DOUBT_REFUSAL)
        return true;
    const char *host = arena_string(cli_json_arena(), acl->host.data, acl->host.length);
    return host != NULL && !slice_equal(acl_selection_host(cli_json_arena(), host), acl->host);
}

static struct json *export_acls(const struct inventory *inventory)
{
    struct json *list = cli_json_array(), *entry = NULL, *operations = NULL;
    ARRAY_SORT(inventory->acls, inventory->acl_count, export_compare_acls);
    for (int i = 0; i < inventory->acl_count; i++) {
        const struct acl_binding *acl = &inventory->acls[i].binding;
        if (i == 0 || export_compare_entries(&inventory->acls[i - 1].binding, acl) != 0) {
            operations = cli_json_array();
            entry = export_acl(acl, operations);
            json_push(list, entry);
        }
        if (export_needs_verbatim(acl))
            json_set(entry, "verbatim", json_new_bool(true));
        json_push(operations, export_operation(acl->operation));
    }
    return list;
}

static struct json *export_quotas(const struct inventory *inventory)
{
    struct json *list = cli_json_array();
    for (int i = 0; i < inventory->quota_count; i++) {
        const struct quota_rule *rule = &inventory->quotas[i].rule;
        struct json *entry = cli_json_object();
        for (int part = 0; part < QUOTA_PART_COUNT; part++)
            if (!slice_is_null(rule->entity.names[part]))
                json_set(entry, inventory_entity_keys[part], cli_json_text(rule->entity.names[part]));
            else if (rule->entity.has[part])
                json_set(entry, inventory_default_keys[part], json_new_bool(true));
        for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
            if (rule->is_set[kind])
                json_set(entry, inventory_quota_keys[kind], quota_json_number(rule->limits[kind]));
        json_push(list, entry);
    }
    return list;
}

/* ---- YAML -------------------------------------------------------------------------------------------------------- */

/* Whether every reader of YAML 1.1 or 1.2 takes it as text without quotes. For some of them, e5 is a number. */
static bool export_is_plain(struct slice text)
{
    static const char *const reserved[] = {"y", "n", "yes", "no", "on", "off", "true", "false", "null"};
    if (text.length == 0 || !isalpha(text.data[0]) || text.data[text.length - 1] == ':' ||
        (tolower(text.data[0]) == 'e' && text.length > 1 && !isalpha(text.data[1])))
        return false;
    for (size_t i = 0; i < COUNT_OF(reserved); i++)
        if (words_equal(text, reserved[i]))
            return false;
    for (size_t i = 0; i < text.length; i++)
        if (!isalnum(text.data[i]) && memchr("._-:", text.data[i], 4) == NULL)
            return false;
    return true;
}

/* The text is UTF-8. */
static void export_print_text(struct slice text)
{
    if (export_is_plain(text)) {
        printf("%.*s", SLICE_ARG(text));
        return;
    }
    putchar('"');
    for (const uint8_t *at = text.data, *end = at + text.length; at < end;) {
        uint32_t code;
        size_t length = utf8_decode(at, end, &code);
        if (json_as_yaml_needs_escape(code))
            printf("\\u%04x", code);
        else
            printf("%s%.*s", code == '"' || code == '\\' ? "\\" : "", (int)length, (const char *)at);
        at += MAX(length, 1);
    }
    putchar('"');
}

static void export_print_value(const struct json *value)
{
    if (json_is(value, JSON_KIND_STRING)) {
        export_print_text(json_as_slice(value));
    } else if (json_is(value, JSON_KIND_ARRAY)) {
        for (size_t i = 0; i < json_length(value); i++) {
            fputs(i == 0 ? "[" : ", ", stdout);
            export_print_value(json_at(value, i));
        }
        fputs(json_length(value) == 0 ? "[]" : "]", stdout);
    } else {
        const char *text = json_print(cli_json_arena(), value, 0);
        fputs(text != NULL ? text : "", stdout); /* export_print notices */
    }
}

static void export_print_map(const struct json *map, const char *first_indent, const char *indent)
{
    for (size_t i = 0; i < json_member_count(map); i++) {
        struct json_item member = json_member_at(map, i);
        fputs(i == 0 ? first_indent : indent, stdout);
        export_print_text(slice_from_string(member.name));
        if (json_is(member.value, JSON_KIND_OBJECT)) {
            puts(":");
            export_print_map(member.value, "      ", "      ");
            continue;
        }
        fputs(": ", stdout);
        export_print_value(member.value);
        putchar('\n');
    }
}

static bool export_print(const struct json *document)
{
    for (size_t i = 0; i < json_member_count(document) && !console_was_refused_memory(); i++) {
        struct json_item section = json_member_at(document, i);
        printf("%s:%s\n", section.name, json_length(section.value) == 0 ? " []" : "");
        for (size_t k = 0; k < json_length(section.value); k++)
            export_print_map(json_at(section.value, k), "  - ", "    ");
    }
    return !console_was_refused_memory() || cli_out_of_memory();
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static const struct {
    int16_t api_key;
    struct json *(*build)(const struct inventory *inventory);
} export_sections[] = {[INVENTORY_TOPICS] = {API_METADATA, export_topics},
                       [INVENTORY_USERS] = {API_DESCRIBE_USER_SCRAM_CREDENTIALS, export_users},
                       [INVENTORY_ACLS] = {API_DESCRIBE_ACLS, export_acls},
                       [INVENTORY_QUOTAS] = {API_DESCRIBE_CLIENT_QUOTAS, export_quotas}};

static bool export_run(struct cli *cli, struct inventory_query *query)
{
    struct inventory inventory;
    for (size_t kind = 0; kind < COUNT_OF(export_sections); kind++) {
        int version = client_version(&cli->client, CLIENT_ANY_BROKER, export_sections[kind].api_key);
        if (version == CLIENT_NOT_THERE)
            return cli_error("%s", cli->client.why);
        if (version < 0 && query->kinds[kind])
            cli_error("Warning: The %s are left out, because the broker does not support %s.",
                      inventory_kind_names[kind], wire_api_find(export_sections[kind].api_key)->name);
        query->kinds[kind] &= version >= 0;
    }
    if (!inventory_read(query, &inventory))
        return false;
    if (inventory.topic_count > 0)
        inventory_discount_reassignments(cli, &cli->arena, &inventory);
    struct json *document = cli_json_object();
    for (size_t kind = 0; kind < COUNT_OF(export_sections); kind++)
        if (query->kinds[kind])
            json_set(document, inventory_kind_names[kind], export_sections[kind].build(&inventory));
    cli_print_json_if(cli->json, document);
    return cli->json || export_print(document);
}

int export_command(int argc, char **argv)
{
    struct cli cli = {.usage = "ringmain export [topics|users|acls|quotas]... [OPTION]...\n\n"
                               "Prints these parts of a cluster, or all of them, as a file for `ringmain apply`.\n"
                               "Passwords and internal topics are left out.",
                      .examples = "  ringmain export > cluster.yaml\n"
                                  "  ringmain export topics --bootstrap kafka1:9092\n"};
    struct inventory_query query = {
        .cli = &cli, .node = CLIENT_ANY_BROKER, .arena = &cli.arena, .reads_all_settings = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    memset(query.kinds, cli.word_count == 0, sizeof query.kinds);
    for (int i = 0; i < cli.word_count; i++)
        query.kinds[inventory_kind_named(slice_from_string(cli.words[i]))] = true;
    return cli_connect(&cli) ? cli_finish(&cli, export_run(&cli, &query)) : CLI_FAILED;
}
