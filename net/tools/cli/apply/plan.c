#include "net/tools/cli/apply/plan.h"

#include "core/auth/login/login.h"
#include "core/wire/error.h"
#include "io/base/prefix.h"

#include <stdarg.h>

/* A controller takes 10,000 records in one request. */
enum { PLAN_BATCH_CHANGES = 1000, PLAN_BATCH_RECORDS = 5000 };

static const struct plan_step *const plan_steps[PLAN_STEP_COUNT] = {
    [PLAN_CREATE_TOPICS] = &topics_create_step,    [PLAN_ALTER_SETTINGS] = &topics_alter_step,
    [PLAN_ADD_PARTITIONS] = &topics_grow_step,     [PLAN_ALTER_QUOTAS] = &quotas_alter_step,
    [PLAN_DELETE_TOPICS] = &topics_delete_step,    [PLAN_ADD_ACLS] = &acls_add_step,
    [PLAN_REMOVE_ACLS] = &acls_remove_step,        [PLAN_SET_PASSWORDS] = &users_set_step,
    [PLAN_DELETE_CREDENTIALS] = &users_delete_step};

/* ---- messages ---------------------------------------------------------------------------------------------------- */

bool plan_report(const struct apply *apply, struct document_place place, const char *text)
{
    if (place.line == 0)
        return cli_error("%s", text);
    return cli_error("%s:%d:%d: %s", apply->source, place.line, place.column, text);
}

void plan_fail(struct plan *plan, struct document_place place, const char *format, ...)
{
    char why[WHY_SIZE];
    va_list arguments;
    va_start(arguments, format);
    why_vset(why, format, arguments);
    va_end(arguments);
    plan_report(plan->apply, place, why);
    plan->has_failed = true;
}

void plan_warn(const struct plan *plan, struct document_place place, const char *format, ...)
{
    char why[WHY_SIZE];
    va_list arguments;
    va_start(arguments, format);
    why_vset(why, format, arguments);
    va_end(arguments);
    why_set(why, "Warning: %s", why);
    if (!plan->is_repeated)
        plan_report(plan->apply, place, why);
}

bool plan_accept(const struct apply *apply, const struct plan_change *change, const char *what, int16_t error,
                 struct slice message)
{
    char prefix[WHY_SIZE];
    if (change == NULL)
        return cli_error("%s: The broker's response does not match the request.", what);
    if (error == KAFKA_ERROR_NONE || change->place.line == 0)
        return cli_accepted(what, change->name, error, message);
    why_set(prefix, "%s:%d:%d: %s", apply->source, change->place.line, change->place.column, what);
    return cli_refused(prefix, change->name, error, message);
}

/* ---- making a plan ----------------------------------------------------------------------------------------------- */

void plan_add(struct plan *plan, enum plan_step_id step, struct plan_change change)
{
    ARRAY_APPEND(plan->arena, plan->steps[step].items, plan->steps[step].count, &change);
}

struct plan_change *plan_find(struct plan_batch batch, struct slice name)
{
    return INVENTORY_FIND(&name, batch.items, batch.count, array_compare_slices);
}

struct slice plan_caller(const struct plan *plan)
{
    const struct peer_security *security = &plan->apply->cli->client.security;
    struct slice name, password;
    if (plan->apply->caller != NULL)
        return slice_from_string(plan->apply->caller);
    if (security->protocol == STREAM_PLAINTEXT)
        return SLICE_LITERAL("ANONYMOUS");
    if (security->login == NULL || !login_password(security->login, &name, &password))
        return SLICE_NULL;
    bool is_token = string_starts_with(login_mechanism_name(security->login), "SCRAM") &&
                    INVENTORY_FIND(&name, plan->found.users, plan->found.user_count, array_compare_slices) == NULL;
    return is_token ? SLICE_NULL : name;
}

/* A kind that the file does not have is not read, so it needs no permission. */
bool plan_make(struct plan *plan)
{
    const struct apply *apply = plan->apply;
    const struct inventory *wanted = &apply->wanted;
    const struct inventory_query query = {
        .cli = apply->cli,
        .node = plan->node,
        .arena = plan->arena,
        .kinds = {[INVENTORY_TOPICS] = wanted->topic_count > 0,
                  [INVENTORY_USERS] = wanted->user_count > 0 || apply->prunes[INVENTORY_ACLS], /* for plan_caller */
                  [INVENTORY_ACLS] = wanted->acl_count > 0,
                  [INVENTORY_QUOTAS] = wanted->quota_count > 0},
        .selection = wanted,
        .reads_all_settings = apply->prunes[INVENTORY_TOPICS]};
    if (!inventory_read(&query, &plan->found))
        return false;
    topics_plan(plan);
    quotas_plan(plan);
    acls_plan(plan);
    users_plan(plan);
    return (!plan->arena->failed || cli_out_of_memory()) && !plan->has_failed;
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

bool plan_call(struct apply *apply, int16_t api_key, const void *request, void *response)
{
    return inventory_call(apply->cli, &apply->scratch, CLIENT_ANY_BROKER, api_key, request, response);
}

/* Takes the next changes from *rest. False: none are left. */
static bool plan_take_batch(struct plan_batch *rest, struct plan_batch *batch)
{
    int64_t record_count = 0;
    *batch = (struct plan_batch){rest->items, 0};
    for (; rest->count > 0 && batch->count < PLAN_BATCH_CHANGES; rest->items++, rest->count--, batch->count++) {
        record_count += rest->items->record_count;
        if (batch->count > 0 && record_count > PLAN_BATCH_RECORDS)
            break;
    }
    return batch->count > 0;
}

/* The requests for ACLs and credentials have no validate_only, so at least their permission is checked. */
static bool plan_check_permission(struct plan *plan)
{
    struct describe_cluster_request request = cli_cluster_request(NULL);
    struct describe_cluster_response response;
    int count = 0;
    for (int step = PLAN_ADD_ACLS; step <= PLAN_DELETE_CREDENTIALS; step++)
        count += plan->steps[step].count;
    if (count == 0 || client_version(&plan->apply->cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER) == -1)
        return true;
    request.include_cluster_authorized_operations = true;
    if (!plan_call(plan->apply, API_DESCRIBE_CLUSTER, &request, &response))
        return false;
    bool is_known = response.error_code == KAFKA_ERROR_NONE && response.cluster_authorized_operations != INT32_MIN;
    return !is_known || (response.cluster_authorized_operations & 1 << ACL_ALTER) != 0 ||
           cli_error("Changing users or ACLs needs Alter on the cluster.");
}

bool plan_validate(struct plan *plan)
{
    bool ok = true;
    for (int step = 0; step < PLAN_STEP_COUNT; step++) {
        struct plan_batch rest = plan->steps[step], batch;
        while (ok && plan_steps[step]->validate != NULL && plan_take_batch(&rest, &batch)) {
            arena_reset(&plan->apply->scratch);
            ok = plan_steps[step]->validate(plan->apply, batch);
        }
    }
    return ok && plan_check_permission(plan);
}

bool plan_execute(struct plan *plan)
{
    bool ok = true;
    for (int step = 0; step < PLAN_STEP_COUNT; step++) {
        struct plan_batch rest = plan->steps[step], batch;
        while (ok && plan_take_batch(&rest, &batch)) {
            arena_reset(&plan->apply->scratch);
            ok = plan_steps[step]->execute(plan->apply, batch);
        }
    }
    return ok;
}

/* ---- results ----------------------------------------------------------------------------------------------------- */

int plan_change_count(const struct plan *plan)
{
    int count = 0;
    for (int step = 0; step < PLAN_STEP_COUNT; step++)
        count += plan->steps[step].count;
    return count;
}

int plan_applied_count(const struct plan *plan)
{
    int count = 0;
    for (int step = 0; step < PLAN_STEP_COUNT; step++)
        for (int i = 0; i < plan->steps[step].count; i++)
            count += plan->steps[step].items[i].is_applied;
    return count;
}

void plan_print(const struct plan *plan)
{
    for (int step = 0; step < PLAN_STEP_COUNT; step++)
        for (int i = 0; i < plan->steps[step].count; i++) {
            arena_reset(&plan->apply->scratch);
            plan_steps[step]->print(&plan->apply->scratch, &plan->steps[step].items[i]);
        }
}

struct json *plan_json(const struct plan *plan)
{
    struct json *list = cli_json_array();
    for (int step = 0; step < PLAN_STEP_COUNT; step++)
        for (int i = 0; i < plan->steps[step].count; i++) {
            struct json *entry = plan_steps[step]->json(&plan->steps[step].items[i]);
            json_set(entry, "applied", json_new_bool(plan->steps[step].items[i].is_applied));
            json_push(list, entry);
        }
    return list;
}
