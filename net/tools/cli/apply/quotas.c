/* Plans and sends the changes of client quotas. */
#include "net/tools/cli/apply/doubts.h"
#include "net/tools/cli/apply/plan.h"
#include "net/tools/cli/security/quota.h"

static bool quotas_differ(const struct plan_change *change, int kind)
{
    const struct quota_rule *from = &change->quota.from, *to = &change->quota.to;
    return from->is_set[kind] != to->is_set[kind] || (to->is_set[kind] && from->limits[kind] != to->limits[kind]);
}

static bool quotas_has_limit(const struct quota_rule *rule)
{
    return memchr(rule->is_set, true, sizeof rule->is_set) != NULL;
}

/* Kafka accepts any name, and the clients that were meant then have no quota. */
static void quotas_warn_of_names(const struct plan *plan, const struct inventory_quota *wanted)
{
    char why[WHY_SIZE];
    for (int part = 0; part < QUOTA_PART_COUNT; part++) {
        const char *name = (const char *)wanted->rule.entity.names[part].data;
        if (name != NULL && (strcmp(name, "<default>") == 0 || strchr(name, '*') != NULL))
            plan_warn(plan, wanted->place, "%s is taken as one name. The default is '%s: true'.", name,
                      inventory_default_keys[part]);
        else if (name != NULL && doubts_of_name(inventory_entity_keys[part], wanted->rule.entity.names[part], why))
            plan_warn(plan, wanted->place, "%s", why);
    }
}

/* Without its own limit, a node or the caller would get the default, which may be much lower. */
static bool quotas_may_prune(struct plan *plan, const struct quota_entity *entity)
{
    if (!plan->apply->prunes[INVENTORY_QUOTAS] || !inventory_manages_quota(&plan->apply->wanted, entity))
        return false;
    enum plan_reason reason = plan_reason_of_user(plan, entity->names[QUOTA_USER]);
    if (reason != PLAN_NOT_KEPT)
        plan_keep(plan, (struct plan_kept){.kind = INVENTORY_QUOTAS, .reason = reason, .entity = entity});
    return reason == PLAN_NOT_KEPT;
}

static bool quotas_omits_limit(const struct quota_rule *wanted, const struct quota_rule *old)
{
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if (old->is_set[kind] && !wanted->is_set[kind])
            return true;
    return false;
}

void quotas_plan(struct plan *plan)
{
    const struct inventory *wanted = &plan->apply->wanted, *found = &plan->found;
    for (int i = 0; i < wanted->quota_count; i++) {
        const struct inventory_quota *quota = &wanted->quotas[i];
        const struct inventory_quota *old =
            INVENTORY_FIND(&quota->rule.entity, found->quotas, found->quota_count, inventory_compare_quotas);
        struct plan_change change = {.place = quota->place, .quota.to = quota->rule};
        if (old != NULL)
            change.quota.from = old->rule;
        else
            quotas_warn_of_names(plan, quota);
        bool prunes =
            quotas_omits_limit(&quota->rule, &change.quota.from) && quotas_may_prune(plan, &quota->rule.entity);
        for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++) {
            if (!prunes && !quota->rule.is_set[kind]) {
                change.quota.to.is_set[kind] = change.quota.from.is_set[kind];
                change.quota.to.limits[kind] = change.quota.from.limits[kind];
            }
            change.record_count += quotas_differ(&change, kind);
        }
        if (change.record_count > 0)
            plan_add(plan, PLAN_ALTER_QUOTAS, change);
    }
    for (int i = 0; i < found->quota_count; i++) {
        const struct quota_rule *old = &found->quotas[i].rule;
        if (INVENTORY_FIND(&old->entity, wanted->quotas, wanted->quota_count, inventory_compare_quotas) == NULL &&
            quotas_may_prune(plan, &old->entity))
            plan_add(plan, PLAN_ALTER_QUOTAS,
                     (struct plan_change){.record_count = QUOTA_KIND_COUNT, .quota = {*old, {.entity = old->entity}}});
    }
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static bool quotas_fill_entry(struct arena *arena, const struct plan_change *change,
                              struct alter_client_quotas_request_entry *entry)
{
    const struct quota_rule *to = &change->quota.to;
    entry->entity.items = ARENA_ARRAY(arena, struct alter_client_quotas_request_entity, QUOTA_PART_COUNT);
    entry->ops.items = ARENA_ARRAY(arena, struct alter_client_quotas_request_op, QUOTA_KIND_COUNT);
    if (entry->entity.items == NULL || entry->ops.items == NULL)
        return false;
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (to->entity.has[part])
            entry->entity.items[entry->entity.count++] = (struct alter_client_quotas_request_entity){
                .entity_type = slice_from_string(quota_entity_types[part]), .entity_name = to->entity.names[part]};
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if (quotas_differ(change, kind))
            entry->ops.items[entry->ops.count++] = (struct alter_client_quotas_request_op){
                .key = slice_from_string(quota_keys[kind]), .value = to->limits[kind], .remove = !to->is_set[kind]};
    return true;
}

static struct plan_change *quotas_find(struct plan_batch batch, struct quota_entity entity)
{
    for (int i = 0; i < batch.count; i++)
        if (quota_entity_compare(&batch.items[i].quota.to.entity, &entity) == 0)
            return &batch.items[i];
    return NULL;
}

static bool quotas_send(struct apply *apply, struct plan_batch batch, struct alter_client_quotas_request request)
{
    struct alter_client_quotas_response response;
    request.entries.items = ARENA_ARRAY(&apply->scratch, struct alter_client_quotas_request_entry, (size_t)batch.count);
    request.entries.count = batch.count;
    for (int i = 0; i < batch.count; i++)
        if (request.entries.items == NULL ||
            !quotas_fill_entry(&apply->scratch, &batch.items[i], &request.entries.items[i]))
            return cli_out_of_memory();
    if (!plan_call(apply, API_ALTER_CLIENT_QUOTAS, &request, &response))
        return false;
    bool ok = response.entries.count == batch.count || cli_unfit("AlterClientQuotas");
    for (int32_t i = 0; i < response.entries.count; i++) {
        const struct alter_client_quotas_response_entry *result = &response.entries.items[i];
        struct plan_change *change = quotas_find(batch, quota_entity_of(result->entity.items, result->entity.count));
        if (plan_accept(apply, change, "Cannot alter the quotas", result->error_code, result->error_message))
            change->is_applied = !request.validate_only;
        else
            ok = false;
    }
    return ok;
}

static bool quotas_validate(struct apply *apply, struct plan_batch batch)
{
    return quotas_send(apply, batch, (struct alter_client_quotas_request){.validate_only = true});
}

static bool quotas_alter(struct apply *apply, struct plan_batch batch)
{
    return quotas_send(apply, batch, (struct alter_client_quotas_request){0});
}

/* ---- output ------------------------------------------------------------------------------------------------------ */

static void quotas_print_limit(const struct quota_rule *rule, int kind, const char *end)
{
    if (rule->is_set[kind])
        printf("%.15g%s", rule->limits[kind], end);
    else
        printf("(none)%s", end);
}

static void quotas_print(struct arena *arena, const struct plan_change *change)
{
    printf("%c quota ", !quotas_has_limit(&change->quota.from) ? '+' : quotas_has_limit(&change->quota.to) ? '~' : '-');
    quota_print_entity(&change->quota.to.entity);
    putchar('\n');
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if (quotas_differ(change, kind)) {
            printf("    %s: ", inventory_quota_keys[kind]);
            quotas_print_limit(&change->quota.from, kind, " -> ");
            quotas_print_limit(&change->quota.to, kind, "\n");
        }
}

static struct json *quotas_json_limit(const struct quota_rule *rule, int kind)
{
    return rule->is_set[kind] ? quota_json_number(rule->limits[kind]) : json_new_null();
}

static struct json *quotas_json(const struct plan_change *change)
{
    const struct quota_rule *from = &change->quota.from, *to = &change->quota.to;
    const char *action = !quotas_has_limit(from) ? "create" : quotas_has_limit(to) ? "update" : "delete";
    struct json *limits = cli_json_object();
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if (quotas_differ(change, kind))
            json_set(limits, quota_keys[kind],
                     CLI_JSON_OBJECT({"from", quotas_json_limit(from, kind)}, {"to", quotas_json_limit(to, kind)}));
    return CLI_JSON_OBJECT({"kind", cli_json_word("quota")}, {"action", cli_json_word(action)},
                           {"entity", quota_json_entity(&to->entity)}, {"quotas", limits});
}

const struct plan_step quotas_alter_step = {quotas_validate, quotas_alter, quotas_print, quotas_json};
