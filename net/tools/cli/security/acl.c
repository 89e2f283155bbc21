/* `ringmain acl list|add|remove`. Each prints the ACLs that it found, added or removed. */
#include "net/tools/cli/security/acl.h"

#include "core/meta/acl_host.h"
#include "core/wire/error.h"
#include "net/tools/cli/cluster/features.h"
#include "net/tools/cli/security/access.h"

static bool acl_refused(const char *what, int16_t error, struct slice message)
{
    if (error == KAFKA_ERROR_SECURITY_DISABLED)
        message = SLICE_LITERAL("No authorizer is configured. Set authorizer.class.name on all nodes.");
    return cli_refused(what, SLICE_NULL, error, message);
}

static const char *const acl_keys[] = {"resource_type", "pattern_type", "name",     "principal",
                                       "host",          "permission",   "operation"};

struct json *acl_json(const struct acl_binding *acl)
{
    return CLI_JSON_OBJECT({acl_keys[0], cli_json_word(acl_resource_name(acl->resource))},
                           {acl_keys[1], cli_json_word(acl_pattern_name(acl->pattern))},
                           {acl_keys[2], cli_json_text(acl->name)}, {acl_keys[3], cli_json_text(acl->principal)},
                           {acl_keys[4], cli_json_text(acl->host)},
                           {acl_keys[5], cli_json_word(acl_permission_name(acl->permission))},
                           {acl_keys[6], cli_json_word(acl_operation_name(acl->operation))});
}

static void acl_print(struct cli *cli, struct acl_bindings acls, const char *heading)
{
    struct json *rows = cli_json_array();
    size_t count = acl_bindings_sort_unique(acls.items, (size_t)acls.count);
    for (size_t i = 0; i < count; i++)
        json_push(rows, acl_json(&acls.items[i]));
    if (heading != NULL && count > 0 && !cli->json)
        puts(heading);
    access_print(cli, rows, acl_keys, COUNT_OF(acl_keys), "No ACLs were found.");
}

static bool acl_matches_any(struct acl_bindings filters, const struct acl_binding *acl)
{
    for (int32_t i = 0; i < filters.count; i++)
        if (acl_filter_matches(&filters.items[i], acl))
            return true;
    return false;
}

bool acl_bindings_of(const struct describe_acls_response *response, struct arena *arena, struct acl_bindings *found)
{
    size_t most = 0;
    for (int32_t i = 0; i < response->resources.count; i++)
        most += (size_t)response->resources.items[i].acls.count;
    *found = (struct acl_bindings){.items = ARENA_ARRAY(arena, struct acl_binding, most)};
    if (found->items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < response->resources.count; i++) {
        const struct describe_acls_response_describe_acls_resource *resource = &response->resources.items[i];
        for (int32_t k = 0; k < resource->acls.count; k++)
            found->items[found->count++] = (struct acl_binding){.resource = resource->resource_type,
                                                                .name = resource->resource_name,
                                                                .pattern = resource->pattern_type,
                                                                .principal = resource->acls.items[k].principal,
                                                                .host = resource->acls.items[k].host,
                                                                .operation = resource->acls.items[k].operation,
                                                                .permission = resource->acls.items[k].permission_type};
    }
    return true;
}

/* A request has one filter, so several are applied here. */
static bool acl_list(struct cli *cli, struct acl_bindings filters, const char *heading)
{
    static const struct acl_binding any = {.resource = ACL_ANY_RESOURCE,
                                           .pattern = ACL_ANY_PATTERN,
                                           .operation = ACL_ANY_OPERATION,
                                           .permission = ACL_ANY_PERMISSION};
    const struct acl_binding *filter = filters.count == 1 ? filters.items : &any;
    struct describe_acls_request request = {.resource_type_filter = filter->resource,
                                            .resource_name_filter = filter->name,
                                            .pattern_type_filter = filter->pattern,
                                            .principal_filter = filter->principal,
                                            .host_filter = filter->host,
                                            .operation = filter->operation,
                                            .permission_type = filter->permission};
    struct describe_acls_response response;
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_ACLS, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE)
        return acl_refused("Cannot list the ACLs", response.error_code, response.error_message);
    struct acl_bindings all;
    if (!acl_bindings_of(&response, &cli->arena, &all))
        return false;
    struct acl_bindings found = {all.items, 0};
    for (int32_t i = 0; i < all.count; i++)
        if (acl_matches_any(filters, &all.items[i]))
            found.items[found.count++] = all.items[i];
    acl_print(cli, found, heading);
    return true;
}

/* An older controller stores a range that matches no client. A current one below that level refuses it, but adds the
 * other ACLs of the request. Either way, an ALLOW would apply without the DENY that was given with it. */
static bool acl_check_ranges(struct cli *cli, struct acl_bindings acls)
{
    for (int32_t i = 0; i < acls.count; i++)
        if (acl_host_is_range(acls.items[i].host))
            return features_require(cli, "4.4-IV1", "An address range");
    return true;
}

struct create_acls_request_acl_creation acl_creation_of(const struct acl_binding *acl)
{
    return (struct create_acls_request_acl_creation){.resource_type = acl->resource,
                                                     .resource_name = acl->name,
                                                     .resource_pattern_type = acl->pattern,
                                                     .principal = acl->principal,
                                                     .host = acl->host,
                                                     .operation = acl->operation,
                                                     .permission_type = acl->permission};
}

static bool acl_add(struct cli *cli, struct acl_bindings acls)
{
    typedef struct create_acls_request_acl_creation creation;
    struct create_acls_request request = {
        .creations = {ARENA_ARRAY(&cli->arena, creation, (size_t)acls.count), acls.count}};
    struct create_acls_response response;
    if (request.creations.items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < acls.count; i++)
        request.creations.items[i] = acl_creation_of(&acls.items[i]);
    if (!acl_check_ranges(cli, acls) || !cli_call(cli, CLIENT_ANY_BROKER, API_CREATE_ACLS, &request, &response))
        return false;
    if (response.results.count != acls.count)
        return cli_unfit("CreateAcls");
    struct acl_bindings added = {acls.items, 0};
    bool ok = true;
    for (int32_t i = 0; i < acls.count; i++) {
        const struct create_acls_response_acl_creation_result *result = &response.results.items[i];
        if (result->error_code == KAFKA_ERROR_NONE)
            added.items[added.count++] = acls.items[i];
        else if (ok)
            ok = acl_refused("Cannot add an ACL", result->error_code, result->error_message);
    }
    if (added.count > 0)
        acl_print(cli, added, "Added:");
    return ok;
}

static bool acl_report_removed(struct cli *cli, const struct delete_acls_response *response)
{
    size_t most = 0;
    for (int32_t i = 0; i < response->filter_results.count; i++)
        most += (size_t)response->filter_results.items[i].matching_acls.count;
    struct acl_bindings removed = {.items = ARENA_ARRAY(&cli->arena, struct acl_binding, most)};
    if (removed.items == NULL)
        return cli_out_of_memory();
    bool ok = true;
    for (int32_t i = 0; i < response->filter_results.count; i++) {
        const struct delete_acls_response_delete_acls_filter_result *result = &response->filter_results.items[i];
        if (ok && result->error_code != KAFKA_ERROR_NONE)
            ok = acl_refused("Cannot remove ACLs", result->error_code, result->error_message);
        for (int32_t k = 0; k < result->matching_acls.count; k++) {
            const struct delete_acls_response_delete_acls_matching_acl *acl = &result->matching_acls.items[k];
            if (acl->error_code == KAFKA_ERROR_NONE)
                removed.items[removed.count++] = (struct acl_binding){.resource = acl->resource_type,
                                                                      .name = acl->resource_name,
                                                                      .pattern = acl->pattern_type,
                                                                      .principal = acl->principal,
                                                                      .host = acl->host,
                                                                      .operation = acl->operation,
                                                                      .permission = acl->permission_type};
            else if (ok)
                ok = acl_refused("Cannot remove an ACL", acl->error_code, acl->error_message);
        }
    }
    if (ok || removed.count > 0)
        acl_print(cli, removed, "Removed:");
    return ok;
}

struct delete_acls_request_delete_acls_filter acl_deletion_of(const struct acl_binding *filter)
{
    return (struct delete_acls_request_delete_acls_filter){.resource_type_filter = filter->resource,
                                                           .resource_name_filter = filter->name,
                                                           .pattern_type_filter = filter->pattern,
                                                           .principal_filter = filter->principal,
                                                           .host_filter = filter->host,
                                                           .operation = filter->operation,
                                                           .permission_type = filter->permission};
}

static bool acl_remove(struct cli *cli, struct acl_bindings filters)
{
    typedef struct delete_acls_request_delete_acls_filter filter;
    struct delete_acls_request request = {
        .filters = {ARENA_ARRAY(&cli->arena, filter, (size_t)filters.count), filters.count}};
    struct delete_acls_response response;
    if (request.filters.items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < filters.count; i++)
        request.filters.items[i] = acl_deletion_of(&filters.items[i]);
    return cli_call(cli, CLIENT_ANY_BROKER, API_DELETE_ACLS, &request, &response) && acl_report_removed(cli, &response);
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

#define ACL_HELP                                                                                                       \
    "Options that take a name, principal, host or operation may be repeated. The operations are\n"                     \
    "Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs, ClusterAction,\n"                    \
    "IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit and All."
#define ACL_SELECTORS                                                                                                  \
    "--topic --group --transactional-id --cluster --subject --registry --delegation-token --user-principal "           \
    "--resource-pattern-type --allow-principal --deny-principal --allow-host --deny-host --operation --producer "      \
    "--consumer --idempotent"

static const struct {
    struct cli_subcommand row;
} acl_subcommands[] = {
    [ACL_SUBCOMMAND_LIST] = {{"list", "", "List the ACLs that match. An option that is not given matches all.",
                              ACL_SELECTORS " --principal", .synonyms = "ls", .description = ACL_HELP}},
    [ACL_SUBCOMMAND_ADD] = {{"add", "", "Add an ACL for each combination of resource, principal, host and operation.",
                             ACL_SELECTORS " --dry-run", .description = ACL_HELP, .changes = true}},
    [ACL_SUBCOMMAND_REMOVE] = {{"remove", "", "Remove the ACLs that match. An option that is not given matches all.",
                                ACL_SELECTORS " --principal --dry-run",
                                .description = "Names are literal, unless --resource-pattern-type is given.\n" ACL_HELP,
                                .changes = true}},
};

static const char acl_usage[] = "ringmain acl SUBCOMMAND [OPTION]...\n\n" ACL_HELP;

static const char acl_examples[] =
    "  ringmain acl add --allow-principal User:alice --producer --topic orders\n"
    "  ringmain acl add --allow-principal User:bob --consumer --topic orders --group billing\n"
    "  ringmain acl add --allow-principal User:bob --consumer --subject orders-value\n"
    "  ringmain acl list --topic orders --resource-pattern-type match\n"
    "  ringmain acl remove --principal User:bob --dry-run\n";

static int acl_run(struct cli *cli, struct acl_selection *selection, bool is_dry_run)
{
    struct acl_bindings acls;
    selection->subcommand = cli->subcommand;
    if (!acl_selection_check(selection))
        return CLI_USAGE;
    if (!cli_connect(cli))
        return CLI_FAILED;
    bool ok = acl_selection_expand(selection, &cli->arena, &acls);
    if (ok && selection->subcommand == ACL_SUBCOMMAND_ADD && is_dry_run)
        acl_print(cli, acls, "Would add:");
    else if (ok && selection->subcommand == ACL_SUBCOMMAND_ADD)
        ok = acl_add(cli, acls);
    else if (ok && selection->subcommand == ACL_SUBCOMMAND_REMOVE)
        ok = is_dry_run ? acl_list(cli, acls, "Would remove:") : acl_remove(cli, acls);
    else if (ok)
        ok = acl_list(cli, acls, NULL);
    return cli_finish(cli, ok);
}

#define VALUES(field) .texts = selection.field.items, .count = &selection.field.count

int acl_command(int argc, char **argv)
{
    struct acl_selection selection = {.subcommand = ACL_SUBCOMMAND_LIST};
    bool is_dry_run = false;
    const struct cli_option options[] = {
        {"--topic", "NAME", "Select this topic; * is every topic.", VALUES(names[ACL_TOPIC])},
        {"--group", "NAME", "Select this consumer group.", VALUES(names[ACL_GROUP])},
        {"--transactional-id", "ID", "Select this transactional id.", VALUES(names[ACL_TRANSACTIONAL_ID])},
        {"--cluster", NULL, "Select the cluster.", .flag = &selection.has_cluster},
        {"--subject", "NAME", "Select this subject of the schema registry; * is the whole registry.", VALUES(subjects)},
        {"--registry", NULL, "Select the global level and mode of the schema registry.",
         .flag = &selection.has_registry},
        {"--delegation-token", "ID", "Select this delegation token.", VALUES(names[ACL_DELEGATION_TOKEN])},
        {"--user-principal", "PRINCIPAL", "Select this user as an owner of tokens.", VALUES(names[ACL_USER])},
        {"--resource-pattern-type", "TYPE",
         "add: take names as literal or prefixed.\nlist, remove: take names as literal, prefixed, match or any.",
         .texts = &selection.pattern},
        {"--allow-principal", "PRINCIPAL", "Allow this principal; User:* is everybody.", VALUES(principals[ACL_ALLOW])},
        {"--deny-principal", "PRINCIPAL", "Deny this principal.", VALUES(principals[ACL_DENY])},
        {"--principal", "PRINCIPAL", "Select the allowing and the denying ACLs of this principal.",
         VALUES(principals[ACL_ANY_PERMISSION])},
        {"--allow-host", "IP", "Allow it only from this address or CIDR range.", VALUES(hosts[ACL_ALLOW])},
        {"--deny-host", "IP", "Deny it only from this address or CIDR range.", VALUES(hosts[ACL_DENY])},
        {"--operation", "NAME", "Select this operation.", VALUES(operations)},
        {"--producer", NULL, "Select the operations of a producer on --topic, --subject and --transactional-id.",
         .flag = &selection.is_producer},
        {"--consumer", NULL, "Select the operations of a consumer on --topic, --subject and --group.",
         .flag = &selection.is_consumer},
        {"--idempotent", NULL, "With --producer, also select IdempotentWrite on the cluster.",
         .flag = &selection.is_idempotent},
        {"--dry-run", NULL, "Show what would change, without changing anything.", .flag = &is_dry_run},
    };
    struct cli cli = {
        .usage = acl_usage, .examples = acl_examples, CLI_OPTIONS(options), CLI_SUBCOMMANDS(acl_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    return code >= 0 ? code : acl_run(&cli, &selection, is_dry_run);
}
