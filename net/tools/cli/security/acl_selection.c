#include "net/tools/cli/security/acl_selection.h"

#include "core/controller/security.h"
#include "core/meta/acl_index.h"
#include "io/base/prefix.h"
#include "net/broker/registry.h"
#include "net/tools/cli/security/access.h"

#include <ctype.h>

static const char *const principal_options[] = {
    [ACL_ANY_PERMISSION] = "--principal", [ACL_DENY] = "--deny-principal", [ACL_ALLOW] = "--allow-principal"};

int acl_selection_code(const char *text, const char *(*name_of)(int code))
{
    for (int code = 1; name_of(code) != NULL; code++) {
        const char *name = name_of(code), *at = text;
        for (; *name != '\0'; name++) {
            bool is_separator = *name == '_';
            if (!is_separator && toupper((unsigned char)*at) != *name)
                break;
            at += !is_separator || *at == '_' || *at == '-';
        }
        if (*name == '\0' && *at == '\0')
            return code;
    }
    return 0;
}

static int acl_selection_pattern(const struct acl_selection *selection)
{
    if (selection->pattern != NULL)
        return acl_selection_code(selection->pattern, acl_pattern_name);
    return selection->subcommand == ACL_SUBCOMMAND_LIST ? ACL_ANY_PATTERN : ACL_LITERAL;
}

static bool acl_selection_has_role(const struct acl_selection *selection)
{
    return selection->is_producer || selection->is_consumer;
}

/* Bit n: operation n. */
static unsigned acl_selection_operations(const struct acl_selection *selection, enum acl_resource resource)
{
    static const unsigned producer[ACL_USER + 1] = {[ACL_TOPIC] = 1 << ACL_WRITE | 1 << ACL_DESCRIBE | 1 << ACL_CREATE,
                                                    [ACL_TRANSACTIONAL_ID] = 1 << ACL_WRITE | 1 << ACL_DESCRIBE,
                                                    [ACL_CLUSTER] = 1 << ACL_IDEMPOTENT_WRITE};
    static const unsigned consumer[ACL_USER + 1] = {
        [ACL_TOPIC] = 1 << ACL_READ | 1 << ACL_DESCRIBE, [ACL_GROUP] = 1 << ACL_READ};
    unsigned operations = 0;
    if (acl_selection_has_role(selection))
        return (selection->is_producer ? producer[resource] : 0) | (selection->is_consumer ? consumer[resource] : 0);
    for (int i = 0; i < selection->operations.count; i++)
        operations |= 1U << acl_selection_code(selection->operations.items[i], acl_operation_name);
    return operations == 0 ? 1U << ACL_ANY_OPERATION : operations;
}

/* A serializer both registers schemas and looks them up. */
static unsigned acl_selection_subject_operations(const struct acl_selection *selection)
{
    if (!acl_selection_has_role(selection))
        return acl_selection_operations(selection, ACL_TOPIC);
    return 1U << ACL_READ | 1U << ACL_DESCRIBE | (selection->is_producer ? 1U << ACL_WRITE : 0);
}

/* As in kafka-acls, white space around a value is ignored, such as the carriage return of a line from a file. */
static struct slice acl_selection_value(const struct acl_values *values, int index)
{
    return slice_trim(slice_from_string(values->items[index]));
}

static int acl_selection_resource_count(const struct acl_selection *selection)
{
    int count = selection->subjects.count + selection->has_registry;
    for (int resource = ACL_TOPIC; resource <= ACL_USER; resource++)
        count += selection->names[resource].count;
    return count;
}

static int acl_selection_principal_count(const struct acl_selection *selection)
{
    return selection->principals[ACL_ANY_PERMISSION].count + selection->principals[ACL_DENY].count +
           selection->principals[ACL_ALLOW].count;
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

static bool acl_selection_check_principals(const struct acl_selection *selection)
{
    struct slice type, name;
    struct acl_network network;
    char why[WHY_SIZE];
    for (int permission = ACL_ANY_PERMISSION; permission <= ACL_ALLOW; permission++) {
        const struct acl_values *principals = &selection->principals[permission],
                                *hosts = &selection->hosts[permission];
        for (int i = 0; i < principals->count; i++)
            if (!access_parse_principal(principal_options[permission], principals->items[i], &type, &name))
                return false;
        if (hosts->count > 0 && principals->count == 0)
            return cli_error("The host %s needs %s.", hosts->items[0], principal_options[permission]);
        for (int i = 0; selection->subcommand == ACL_SUBCOMMAND_ADD && i < hosts->count; i++)
            if (strcmp(hosts->items[i], "*") != 0 &&
                !acl_network_parse(slice_from_string(hosts->items[i]), &network, why))
                return cli_error(
                    "The host %s would match no client. Give an IP address, a range such as 10.0.0.0/8, or *.",
                    hosts->items[i]);
    }
    return true;
}

static bool acl_selection_check_operations(const struct acl_selection *selection)
{
    if (acl_selection_has_role(selection) && selection->operations.count > 0)
        return cli_error("--operation cannot be combined with --producer or --consumer.");
    if (selection->is_idempotent && !selection->is_producer)
        return cli_error("--idempotent needs --producer.");
    if (acl_selection_has_role(selection) && selection->names[ACL_TOPIC].count + selection->subjects.count == 0)
        return cli_error("--producer and --consumer need --topic.");
    if (selection->is_consumer && selection->names[ACL_TOPIC].count > 0 && selection->names[ACL_GROUP].count == 0)
        return cli_error("--consumer needs --group.");
    for (int i = 0; i < selection->operations.count; i++)
        if (acl_selection_code(selection->operations.items[i], acl_operation_name) < ACL_ALL)
            return cli_error("%s is not an operation. `ringmain acl --help` lists them.",
                             selection->operations.items[i]);
    for (int resource = ACL_TOPIC; resource <= ACL_USER; resource++) {
        unsigned operations = acl_selection_operations(selection, resource);
        unsigned unsupported = operations & ~(acl_supported_operations(resource) | 1U << ACL_ALL);
        if (selection->names[resource].count == 0)
            continue;
        if (operations == 0)
            return cli_error("--producer or --consumer does not apply to a resource of type %s.",
                             acl_resource_name(resource));
        if (selection->subcommand == ACL_SUBCOMMAND_ADD && unsupported != 0)
            return cli_error("The operation %s does not apply to a resource of type %s.",
                             acl_operation_name(__builtin_ctz(unsupported)), acl_resource_name(resource));
    }
    return true;
}

static bool acl_selection_check_subjects(const struct acl_selection *selection)
{
    const unsigned global = 1U << ACL_ALL | 1U << ACL_DESCRIBE_CONFIGS | 1U << ACL_ALTER_CONFIGS;
    const unsigned own = global | 1U << ACL_READ | 1U << ACL_WRITE | 1U << ACL_DELETE | 1U << ACL_DESCRIBE;
    unsigned unsupported = acl_selection_subject_operations(selection) & ~(selection->has_registry ? global : own);
    for (int i = 0; i < selection->subjects.count; i++)
        if (acl_selection_value(&selection->subjects, i).length == 0)
            return cli_error("--subject must not be empty.");
    if (selection->subcommand == ACL_SUBCOMMAND_ADD && unsupported != 0 &&
        (selection->has_registry || selection->subjects.count > 0))
        return cli_error("The operation %s does not apply to %s.", acl_operation_name(__builtin_ctz(unsupported)),
                         selection->has_registry ? "--registry" : "--subject");
    return true;
}

static bool acl_selection_check_add(const struct acl_selection *selection)
{
    if (acl_selection_resource_count(selection) == 0)
        return cli_error("add needs a resource, such as --topic NAME or --cluster.");
    if (acl_selection_principal_count(selection) == 0)
        return cli_error("add needs --allow-principal or --deny-principal.");
    if (selection->operations.count == 0 && !acl_selection_has_role(selection))
        return cli_error("add needs --operation, --producer or --consumer.");
    if (acl_selection_pattern(selection) < ACL_LITERAL)
        return cli_error("add needs the pattern type literal or prefixed.");
    return true;
}

/* Kafka accepts these, so they are added. But a DENY with such a mistake denies nothing. */
void acl_selection_warn_of_principal(const char *principal)
{
    const char *name = strchr(principal, ':') + 1, *comma = strstr(name, ", ");
    if (!string_starts_with(principal, "User:"))
        cli_error("Warning: %s matches no client, because the type of every principal is User.", principal);
    else if (name[0] == ' ')
        cli_error("Warning: The user name in '%s' begins with a space.", principal);
    else if (strchr(name, '*') != NULL && !slice_equal_string(slice_trim(slice_from_string(name)), "*"))
        cli_error("Warning: The * in %s is not a wildcard. Only User:* is.", principal);
    else if (strstr(name, "User:") != NULL)
        cli_error("Warning: %s is one principal. Repeat the option for each user.", principal);
    else if (comma != NULL && comma[-1] != '\\' && strchr(comma, '=') != NULL)
        cli_error("Warning: %s matches no certificate, whose principal has no space after a comma.", principal);
}

static bool acl_selection_has(struct slice text, char character)
{
    return memchr(text.data, character, text.length) != NULL;
}

static void acl_selection_warn_of_name(struct slice name, enum acl_resource resource, bool is_prefix)
{
    bool is_list = acl_selection_has(name, ',') || acl_selection_has(name, ' ');
    if (slice_equal_string(name, "*") && is_prefix)
        cli_error("Warning: The prefix * is not a wildcard. Use it without --resource-pattern-type prefixed.");
    else if (acl_selection_has(name, '*') && !slice_equal_string(name, "*"))
        cli_error("Warning: The * in %.*s is not a wildcard. For a prefix, use --resource-pattern-type prefixed.",
                  SLICE_ARG(name));
    else if (resource == ACL_TOPIC && is_list && !slice_starts_with(name, SLICE_LITERAL(REGISTRY_ACL_PREFIX)))
        cli_error("Warning: No topic can have the name '%.*s'. Repeat --topic for each topic.", SLICE_ARG(name));
}

static void acl_selection_warn(const struct acl_selection *selection)
{
    bool is_prefix = acl_selection_pattern(selection) == ACL_PREFIXED;
    for (int permission = ACL_DENY; permission <= ACL_ALLOW; permission++)
        for (int i = 0; i < selection->principals[permission].count; i++)
            acl_selection_warn_of_principal(
                (const char *)acl_selection_value(&selection->principals[permission], i).data);
    for (int resource = ACL_TOPIC; resource <= ACL_USER; resource++)
        for (int i = 0; i < selection->names[resource].count; i++)
            acl_selection_warn_of_name(acl_selection_value(&selection->names[resource], i), resource, is_prefix);
    for (int i = 0; i < selection->subjects.count; i++) /* here * is every subject with either pattern type */
        acl_selection_warn_of_name(acl_selection_value(&selection->subjects, i), ACL_ANY_RESOURCE, false);
}

bool acl_selection_check(struct acl_selection *selection)
{
    if (selection->has_cluster || selection->is_idempotent)
        selection->names[ACL_CLUSTER] = (struct acl_values){{ACL_CLUSTER_NAME}, 1};
    if (acl_selection_pattern(selection) == 0)
        return cli_error("--resource-pattern-type must be literal, prefixed, match or any.");
    if (selection->subcommand == ACL_SUBCOMMAND_ADD && !acl_selection_check_add(selection))
        return false;
    if (selection->subcommand == ACL_SUBCOMMAND_REMOVE &&
        acl_selection_resource_count(selection) + acl_selection_principal_count(selection) == 0)
        return cli_error("remove needs a resource or a principal.");
    if (!acl_selection_check_principals(selection) || !acl_selection_check_operations(selection) ||
        !acl_selection_check_subjects(selection))
        return false;
    if (selection->subcommand == ACL_SUBCOMMAND_ADD)
        acl_selection_warn(selection);
    return true;
}

/* ---- expansion --------------------------------------------------------------------------------------------------- */

struct slice acl_selection_host(struct arena *arena, const char *text)
{
    uint8_t a[ACL_ADDRESS_BYTES];
    if (strchr(text, '%') != NULL || !acl_parse_host(slice_from_string(text), a))
        return slice_from_string(text);
    if (acl_address_is_ipv4(a))
        return slice_from_string(arena_printf(arena, "%d.%d.%d.%d", a[12], a[13], a[14], a[15]));
    return slice_from_string(arena_printf(arena, "%x:%x:%x:%x:%x:%x:%x:%x", get_u16(a), get_u16(a + 2), get_u16(a + 4),
                                          get_u16(a + 6), get_u16(a + 8), get_u16(a + 10), get_u16(a + 12),
                                          get_u16(a + 14)));
}

/* One binding for each operation. Those beyond the limit are only counted. */
static void acl_selection_add_operations(unsigned operations, struct acl_binding acl, struct acl_bindings *bindings)
{
    for (acl.operation = ACL_ANY_OPERATION; acl.operation <= ACL_TWO_PHASE_COMMIT; acl.operation++)
        if ((operations >> acl.operation & 1) != 0 && bindings->count++ < CONTROLLER_ACL_CHANGES_MAX)
            bindings->items[bindings->count - 1] = acl;
}

static void acl_selection_add_hosts(const struct acl_selection *selection, struct acl_binding acl, unsigned operations,
                                    struct arena *arena, struct acl_bindings *bindings)
{
    const struct acl_values *hosts = &selection->hosts[acl.permission];
    bool is_filter = selection->subcommand != ACL_SUBCOMMAND_ADD;
    acl.host = is_filter ? SLICE_NULL : SLICE_LITERAL("*");
    if (hosts->count == 0)
        acl_selection_add_operations(operations, acl, bindings);
    for (int i = 0; i < hosts->count; i++) {
        acl.host = acl_selection_host(arena, hosts->items[i]);
        acl_selection_add_operations(operations, acl, bindings);
        if (is_filter && !slice_equal(acl.host, acl_selection_value(hosts, i))) { /* other tools store it as written */
            acl.host = acl_selection_value(hosts, i);
            acl_selection_add_operations(operations, acl, bindings);
        }
    }
}

static void acl_selection_add_principals(const struct acl_selection *selection, struct acl_binding acl,
                                         unsigned operations, struct arena *arena, struct acl_bindings *bindings)
{
    acl.permission = ACL_ANY_PERMISSION;
    if (acl_selection_principal_count(selection) == 0)
        acl_selection_add_operations(operations, acl, bindings);
    for (; acl.permission <= ACL_ALLOW; acl.permission++) {
        const struct acl_values *principals = &selection->principals[acl.permission];
        for (int i = 0; i < principals->count; i++) {
            acl.principal = acl_selection_value(principals, i);
            acl_selection_add_hosts(selection, acl, operations, arena, bindings);
        }
    }
}

/* The prefix alone stands for the global settings as a literal name, and for everything as a prefixed one. */
static void acl_selection_add_subjects(const struct acl_selection *selection, struct arena *arena,
                                       struct acl_bindings *bindings)
{
    for (int i = 0; i < selection->subjects.count + selection->has_registry; i++) {
        struct slice subject =
            i < selection->subjects.count ? acl_selection_value(&selection->subjects, i) : SLICE_LITERAL("");
        bool is_all = slice_equal_string(subject, "*");
        struct acl_binding acl = {.resource = ACL_TOPIC, .pattern = (int8_t)acl_selection_pattern(selection)};
        acl.name = slice_from_string(
            arena_printf(arena, REGISTRY_ACL_PREFIX "%.*s", is_all ? 0 : (int)subject.length, subject.data));
        if (is_all)
            acl.pattern = ACL_PREFIXED;
        else if (subject.length == 0 && acl.pattern == ACL_PREFIXED)
            acl.pattern = ACL_LITERAL;
        acl_selection_add_principals(selection, acl, acl_selection_subject_operations(selection), arena, bindings);
    }
}

bool acl_selection_expand(const struct acl_selection *selection, struct arena *arena, struct acl_bindings *bindings)
{
    struct acl_binding acl = {.resource = ACL_ANY_RESOURCE, .pattern = ACL_ANY_PATTERN};
    *bindings = (struct acl_bindings){.items = ARENA_ARRAY(arena, struct acl_binding, CONTROLLER_ACL_CHANGES_MAX)};
    if (bindings->items == NULL)
        return cli_out_of_memory();
    if (selection->pattern != NULL)
        acl.pattern = (int8_t)acl_selection_pattern(selection);
    if (acl_selection_resource_count(selection) == 0)
        acl_selection_add_principals(selection, acl, acl_selection_operations(selection, acl.resource), arena,
                                     bindings);
    for (acl.resource = ACL_TOPIC; acl.resource <= ACL_USER; acl.resource++)
        for (int i = 0; i < selection->names[acl.resource].count; i++) {
            acl.name = acl_selection_value(&selection->names[acl.resource], i);
            acl.pattern = (int8_t)acl_selection_pattern(selection);
            if (acl.resource == ACL_CLUSTER && acl.pattern == ACL_PREFIXED)
                acl.pattern = ACL_LITERAL;
            acl_selection_add_principals(selection, acl, acl_selection_operations(selection, acl.resource), arena,
                                         bindings);
        }
    acl_selection_add_subjects(selection, arena, bindings);
    if (arena->failed)
        return cli_out_of_memory();
    if (bindings->count > CONTROLLER_ACL_CHANGES_MAX)
        return cli_error("The options combine to %d ACLs, but one request may have at most %d.", bindings->count,
                         CONTROLLER_ACL_CHANGES_MAX);
    bindings->count = (int32_t)acl_bindings_sort_unique(bindings->items, (size_t)bindings->count);
    return true;
}
