/* Plans and sends the changes of ACLs. Denials are added first and removed last, so that a plan that stops halfway
 * admits nobody whom both the old and the new ACLs exclude. */
#include "core/meta/acl_host.h"
#include "core/wire/error.h"
#include "net/tools/cli/apply/plan.h"
#include "net/tools/cli/cluster/features.h"
#include "net/tools/cli/security/acl.h"
#include "net/tools/cli/table.h"

/* ---- the plan ---------------------------------------------------------------------------------------------------- */

/* Only new ACLs are checked, because an export has whatever another tool has stored. */
static void acls_check_new(struct plan *plan, const struct inventory_acl *wanted)
{
    const struct acl_binding *acl = &wanted->binding;
    struct acl_network network;
    char why[WHY_SIZE];
    if (((acl_supported_operations(acl->resource) | 1U << ACL_ALL) >> acl->operation & 1) == 0)
        plan_fail(plan, wanted->place, "The operation %s does not apply to '%s'.", acl_operation_name(acl->operation),
                  inventory_resource_keys[acl->resource]);
    else if (!slice_equal_string(acl->host, "*") && !acl_network_parse(acl->host, &network, why))
        plan_fail(plan, wanted->place,
                  "The host %.*s would match no client. Give an IP address, a range such as 10.0.0.0/8, or \"*\".",
                  SLICE_ARG(acl->host));
    else if (memchr(acl->name.data, '*', acl->name.length) != NULL &&
             (acl->name.length > 1 || acl->pattern == ACL_PREFIXED))
        plan_warn(plan, wanted->place,
                  "This * is not a wildcard. Write either \"*\" alone, or a prefix with 'patternType: prefixed'.");
}

/* An address may be stored as the file writes it, or in Java's form, which is the one that is added. */
static void acls_plan_wanted(struct plan *plan, const struct inventory_acl *wanted, bool *is_listed)
{
    struct plan_change change = {.place = wanted->place, .record_count = 1, .acl = wanted->binding};
    const struct plan_batch *added = &plan->steps[PLAN_ADD_ACLS];
    change.acl.host = acl_selection_host(plan->arena, (const char *)wanted->binding.host.data);
    const struct acl_binding *forms[] = {&wanted->binding, &change.acl};
    bool exists = false;
    for (size_t i = 0; i < COUNT_OF(forms); i++) {
        const struct inventory_acl *found =
            INVENTORY_FIND(forms[i], plan->found.acls, plan->found.acl_count, inventory_compare_acls);
        if (found != NULL)
            exists = is_listed[found - plan->found.acls] = true;
    }
    if (exists)
        return;
    acls_check_new(plan, wanted);
    if (!plan->is_repeated &&
        (added->count == 0 || !slice_equal(added->items[added->count - 1].acl.principal, change.acl.principal)))
        acl_selection_warn_of_principal((const char *)change.acl.principal.data);
    plan_add(plan, PLAN_ADD_ACLS, change);
}

/* Whoever may alter the cluster can restore any other access. If the caller's name is unknown, any such ACL may be its.
 * */
static bool acls_may_admit_caller(const struct acl_binding *acl, struct slice caller)
{
    struct slice type, name;
    if (acl->permission != ACL_ALLOW || !acl_split_principal(acl->principal, &type, &name))
        return false;
    bool administers = acl->resource == ACL_CLUSTER && (acl->operation == ACL_ALTER || acl->operation == ACL_ALL);
    return slice_equal(name, caller) || (administers && (slice_is_null(caller) || slice_equal_string(name, "*")));
}

static void acls_plan_removals(struct plan *plan, const bool *is_listed)
{
    struct slice caller = plan_caller(plan), warned = SLICE_NULL;
    for (int permission = ACL_ALLOW; permission >= ACL_DENY; permission--)
        for (int i = 0; i < plan->found.acl_count; i++) {
            const struct acl_binding *acl = &plan->found.acls[i].binding;
            if (is_listed[i] || acl->permission != permission)
                continue;
            if (!acls_may_admit_caller(acl, caller)) {
                plan_add(plan, PLAN_REMOVE_ACLS, (struct plan_change){.record_count = 1, .acl = *acl});
            } else if (!slice_equal(acl->principal, warned)) {
                warned = acl->principal;
                plan_warn(plan, (struct document_place){0},
                          "ACLs of %.*s are kept, because this command may depend on them. See --caller, and "
                          "`ringmain acl --help` to remove them.",
                          SLICE_ARG(warned));
            }
        }
}

void acls_plan(struct plan *plan)
{
    const struct inventory *wanted = &plan->apply->wanted;
    bool *is_listed = ARENA_ARRAY(plan->arena, bool, (size_t)plan->found.acl_count);
    if (wanted->acl_count == 0 || is_listed == NULL)
        return;
    if (plan->found.lacks_authorizer) {
        plan_fail(plan, wanted->acls[0].place, "ACLs need an authorizer. Set authorizer.class.name on all nodes.");
        return;
    }
    for (int permission = ACL_DENY; permission <= ACL_ALLOW; permission++)
        for (int i = 0; i < wanted->acl_count; i++)
            if (wanted->acls[i].binding.permission == permission)
                acls_plan_wanted(plan, &wanted->acls[i], is_listed);
    if (plan->apply->prunes[INVENTORY_ACLS])
        acls_plan_removals(plan, is_listed);
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static bool acls_validate(struct apply *apply, struct plan_batch batch)
{
    char what[WHY_SIZE];
    for (const struct plan_change *change = batch.items; change < batch.items + batch.count; change++)
        if (acl_host_is_range(change->acl.host)) {
            why_set(what, "%s:%d:%d: An address range", apply->source, change->place.line, change->place.column);
            return features_require(apply->cli, "4.4-IV1", what);
        }
    return true;
}

static bool acls_add(struct apply *apply, struct plan_batch batch)
{
    typedef struct create_acls_request_acl_creation creation;
    struct create_acls_response response;
    struct create_acls_request request = {
        .creations = {ARENA_ARRAY(&apply->scratch, creation, (size_t)batch.count), batch.count}};
    if (request.creations.items == NULL)
        return cli_out_of_memory();
    for (int i = 0; i < batch.count; i++)
        request.creations.items[i] = acl_creation_of(&batch.items[i].acl);
    if (!plan_call(apply, API_CREATE_ACLS, &request, &response))
        return false;
    if (response.results.count != batch.count)
        return cli_unfit("CreateAcls");
    bool ok = true;
    for (int i = 0; i < batch.count; i++) {
        const struct create_acls_response_acl_creation_result *result = &response.results.items[i];
        batch.items[i].is_applied =
            plan_accept(apply, &batch.items[i], "Cannot add an ACL", result->error_code, result->error_message);
        ok &= batch.items[i].is_applied;
    }
    return ok;
}

static bool acls_remove(struct apply *apply, struct plan_batch batch)
{
    typedef struct delete_acls_request_delete_acls_filter filter;
    struct delete_acls_response response;
    struct delete_acls_request request = {
        .filters = {ARENA_ARRAY(&apply->scratch, filter, (size_t)batch.count), batch.count}};
    if (request.filters.items == NULL)
        return cli_out_of_memory();
    for (int i = 0; i < batch.count; i++)
        request.filters.items[i] = acl_deletion_of(&batch.items[i].acl);
    if (!plan_call(apply, API_DELETE_ACLS, &request, &response))
        return false;
    if (response.filter_results.count != batch.count)
        return cli_unfit("DeleteAcls");
    bool ok = true;
    for (int i = 0; i < batch.count; i++) {
        const struct delete_acls_response_delete_acls_filter_result *result = &response.filter_results.items[i];
        struct plan_change *change = &batch.items[i];
        change->is_applied =
            plan_accept(apply, change, "Cannot remove an ACL", result->error_code, result->error_message);
        for (int32_t k = 0; k < result->matching_acls.count; k++)
            change->is_applied &=
                plan_accept(apply, change, "Cannot remove an ACL", result->matching_acls.items[k].error_code,
                            result->matching_acls.items[k].error_message);
        ok &= change->is_applied;
    }
    return ok;
}

/* ---- output ------------------------------------------------------------------------------------------------------ */

static void acls_print(struct arena *arena, char sign, const struct acl_binding *acl)
{
    printf("%c acl %s %s %s on %s", sign, acl->permission == ACL_DENY ? "deny" : "allow",
           cli_table_text(arena, acl->principal), acl_operation_name(acl->operation),
           inventory_resource_keys[acl->resource]);
    if (acl->resource != ACL_CLUSTER)
        printf("%s %s", acl->pattern == ACL_PREFIXED ? " prefix" : "", cli_table_text(arena, acl->name));
    if (!slice_equal_string(acl->host, "*"))
        printf(" from %s", cli_table_text(arena, acl->host));
    putchar('\n');
}

static void acls_print_addition(struct arena *arena, const struct plan_change *change)
{
    acls_print(arena, '+', &change->acl);
}

static void acls_print_removal(struct arena *arena, const struct plan_change *change)
{
    acls_print(arena, '-', &change->acl);
}

static struct json *acls_json(const char *action, const struct acl_binding *acl)
{
    struct json *entry = CLI_JSON_OBJECT({"kind", cli_json_word("acl")}, {"action", cli_json_word(action)});
    json_merge(entry, acl_json(acl));
    return entry;
}

static struct json *acls_json_addition(const struct plan_change *change)
{
    return acls_json("create", &change->acl);
}

static struct json *acls_json_removal(const struct plan_change *change)
{
    return acls_json("delete", &change->acl);
}

const struct plan_step acls_add_step = {acls_validate, acls_add, acls_print_addition, acls_json_addition};
const struct plan_step acls_remove_step = {NULL, acls_remove, acls_print_removal, acls_json_removal};
