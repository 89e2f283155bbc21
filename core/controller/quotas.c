#include "core/controller/quotas.h"

#include "core/controller/internal.h"
#include "core/meta/quotas.h"

#include <math.h>
#include <stdlib.h>

typedef struct alter_client_quotas_request_entry quotas_entry;
typedef struct alter_client_quotas_request_op quotas_op;
typedef struct describe_client_quotas_request_component quotas_component;

enum { QUOTAS_MATCH_EXACT = 0, QUOTAS_MATCH_DEFAULT = 1, QUOTAS_MATCH_ANY = 2 };

#define QUOTAS_INVALID(arena, ...) refuse(arena, KAFKA_ERROR_INVALID_REQUEST, __VA_ARGS__)

/* One entry of an AlterClientQuotas request. */
struct quotas_change {
    const quotas_entry *entry;
    struct quota_entity entity;
    struct verdict verdict;
    bool is_repeat; /* an earlier entry has the same entity, and responds for both */
};

/* ---- AlterClientQuotas ------------------------------------------------------------------------------------------- */

static struct verdict quotas_read_entity(struct arena *arena, const quotas_entry *entry, struct quota_entity *entity)
{
    if (entry->entity.count <= 0)
        return QUOTAS_INVALID(arena, "Invalid empty client quota entity");
    for (int32_t i = 0; i < entry->entity.count; i++) {
        struct slice type = entry->entity.items[i].entity_type, name = entry->entity.items[i].entity_name;
        int part = quota_part_named(type);
        if (part < 0)
            return QUOTAS_INVALID(arena, "Unhandled client quota entity type: %.*s", SLICE_ARG(type));
        if (!slice_is_null(name) && name.length == 0)
            return QUOTAS_INVALID(arena, "Empty %s not supported", quota_entity_types[part]);
        entity->has[part] = true;
        entity->names[part] = name;
    }
    if (entity->has[QUOTA_IP] && (entity->has[QUOTA_USER] || entity->has[QUOTA_CLIENT_ID]))
        return QUOTAS_INVALID(arena, "Invalid quota entity combination, IP entity shouldnot be combined with User or "
                                     "ClientId");
    return GOOD;
}

/* As Java prints it. */
static struct verdict quotas_refuse_duplicate(struct arena *arena, const struct quota_entity *entity)
{
    static const enum quota_part order[] = {QUOTA_IP, QUOTA_CLIENT_ID, QUOTA_USER};
    const char *text = "";
    for (size_t i = 0; i < COUNT_OF(order) && text != NULL; i++) {
        struct slice name = slice_is_null(entity->names[order[i]]) ? SLICE_LITERAL("null") : entity->names[order[i]];
        if (entity->has[order[i]])
            text = arena_printf(arena, "%s%s%s=%.*s", text, text[0] == '\0' ? "" : ", ", quota_entity_types[order[i]],
                                SLICE_ARG(name));
    }
    return QUOTAS_INVALID(arena, "Ignoring duplicate entity ClientQuotaEntity(entries={%s})", text == NULL ? "" : text);
}

static int quotas_compare_changes(const void *a, const void *b)
{
    const struct quotas_change *x = *(struct quotas_change *const *)a, *y = *(struct quotas_change *const *)b;
    int order = quota_entity_compare(&x->entity, &y->entity);
    return order != 0 ? order : (x > y) - (x < y);
}

static bool quotas_mark_repeats(struct arena *arena, struct quotas_change *changes, int32_t count)
{
    struct quotas_change **valid = ARENA_ARRAY(arena, struct quotas_change *, (size_t)count + 1);
    size_t valid_count = 0;
    if (valid == NULL)
        return false;
    for (int32_t i = 0; i < count; i++)
        if (!is_bad(changes[i].verdict))
            valid[valid_count++] = &changes[i];
    qsort(valid, valid_count, sizeof(struct quotas_change *), quotas_compare_changes);
    for (size_t i = 1; i < valid_count; i++) {
        valid[i]->is_repeat = quota_entity_compare(&valid[i - 1]->entity, &valid[i]->entity) == 0;
        if (valid[i]->is_repeat && !valid[i - 1]->is_repeat)
            valid[i - 1]->verdict = quotas_refuse_duplicate(arena, &valid[i]->entity);
    }
    return true;
}

static struct verdict quotas_check_value(struct arena *arena, const struct quota_entity *entity, const quotas_op *op)
{
    int kind = quota_kind_named(op->key);
    if (kind < 0 || (kind == QUOTA_CONNECTION) != entity->has[QUOTA_IP])
        return QUOTAS_INVALID(arena, "Invalid configuration key %.*s", SLICE_ARG(op->key));
    if (!isfinite(op->value))
        return QUOTAS_INVALID(arena, "Quota %s must be a finite number", quota_keys[kind]);
    if (op->value <= 0)
        return QUOTAS_INVALID(arena, "Quota %s must be greater than 0", quota_keys[kind]);
    if (kind == QUOTA_REQUEST || kind == QUOTA_MUTATION)
        return GOOD;
    if (op->value > (kind == QUOTA_CONNECTION ? (double)INT32_MAX : (double)INT64_MAX))
        return QUOTAS_INVALID(arena, "Proposed value for %s is too large for %s.", quota_keys[kind],
                              kind == QUOTA_CONNECTION ? "an INT" : "a LONG");
    if (fabs(fmod(op->value, 1)) > 1e-6)
        return QUOTAS_INVALID(arena, "%s cannot be a fractional value.", quota_keys[kind]);
    return GOOD;
}

static bool quotas_add_record(struct controller *controller, const struct quota_entity *entity, const quotas_op *op)
{
    struct meta_record *record = meta_records_add(&controller->records, controller->arena, META_CLIENT_QUOTA);
    struct client_quota_record_entity *parts =
        ARENA_ARRAY(controller->arena, struct client_quota_record_entity, QUOTA_PART_COUNT);
    if (record == NULL || parts == NULL)
        return false;
    struct client_quota_record *quota = &record->client_quota;
    *quota = (struct client_quota_record){
        .entity = {parts, 0}, .key = op->key, .value = op->remove ? 0 : op->value, .remove = op->remove};
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (entity->has[part])
            parts[quota->entity.count++] = (struct client_quota_record_entity){
                .entity_type = slice_from_string(quota_entity_types[part]), .entity_name = entity->names[part]};
    return true;
}

/* Adds a record for each limit that changes. To remove a key that does not exist is no error. */
static struct verdict quotas_alter_entity(struct controller *controller, struct controller_hosts *hosts,
                                          const struct quotas_change *change)
{
    const struct quota_entity *entity = &change->entity;
    const struct quota_rule *old = quota_rule_of(image_quotas(controller->image), entity);
    struct slice host = entity->names[QUOTA_IP];
    bool is_named[QUOTA_KIND_COUNT] = {false};
    /* The quota of a host that no longer resolves can still be removed. */
    if (!slice_is_null(host) && old == NULL && !hosts->resolves(hosts, host))
        return QUOTAS_INVALID(controller->arena, "%.*s is not a valid IP or resolvable host.", SLICE_ARG(host));
    for (int32_t i = 0; i < change->entry->ops.count; i++) {
        const quotas_op *op = &change->entry->ops.items[i];
        int kind = quota_kind_named(op->key);
        struct verdict verdict = op->remove ? GOOD : quotas_check_value(controller->arena, entity, op);
        if (is_bad(verdict))
            return verdict;
        if (kind < 0)
            continue;
        if (is_named[kind])
            return quotas_refuse_duplicate(controller->arena, entity);
        is_named[kind] = true;
        bool is_set = old != NULL && old->is_set[kind];
        bool changes = op->remove ? is_set : !is_set || old->limits[kind] != op->value;
        if (changes && !quotas_add_record(controller, entity, op))
            return NO_MEMORY;
    }
    return GOOD;
}

static bool quotas_add_result(struct arena *arena, const struct quotas_change *change,
                              struct alter_client_quotas_response *response)
{
    const quotas_entry *entry = change->entry;
    struct client_quota_record_entity *parts =
        ARENA_ARRAY(arena, struct client_quota_record_entity, (size_t)entry->entity.count + 1);
    if (parts == NULL)
        return false;
    for (int32_t i = 0; i < entry->entity.count; i++)
        parts[i] = (struct client_quota_record_entity){.entity_type = entry->entity.items[i].entity_type,
                                                       .entity_name = entry->entity.items[i].entity_name};
    response->entries.items[response->entries.count++] =
        (struct alter_client_quotas_response_entry){.error_code = change->verdict.code,
                                                    .error_message = slice_from_string(change->verdict.message),
                                                    .entity = {parts, entry->entity.count}};
    return true;
}

enum err controller_alter_client_quotas(struct controller *controller, struct controller_hosts *hosts,
                                        const struct alter_client_quotas_request *request,
                                        struct alter_client_quotas_response *response)
{
    struct arena *arena = controller->arena;
    int32_t count = request->entries.count;
    struct quotas_change *changes = ARENA_ARRAY(arena, struct quotas_change, (size_t)count + 1);
    WIRE_DEFAULTS(alter_client_quotas_response_schema, response);
    response->entries.items = ARENA_ARRAY(arena, struct alter_client_quotas_response_entry, (size_t)count + 1);
    if (changes == NULL || response->entries.items == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < count; i++) {
        changes[i].entry = &request->entries.items[i];
        changes[i].verdict = quotas_read_entity(arena, changes[i].entry, &changes[i].entity);
    }
    if (!quotas_mark_repeats(arena, changes, count))
        return ERR_NO_MEMORY;
    for (struct quotas_change *change = changes; change < changes + count; change++) {
        int kept = controller->records.count;
        if (change->is_repeat)
            continue;
        if (!is_bad(change->verdict))
            change->verdict = quotas_alter_entity(controller, hosts, change);
        if (is_bad(change->verdict))
            controller->records.count = kept;
        if (!quotas_add_result(arena, change, response))
            return ERR_NO_MEMORY;
    }
    if (request->validate_only)
        controller_withhold_records(controller);
    return ERR_OK;
}

/* ---- DescribeClientQuotas ---------------------------------------------------------------------------------------- */

/* Sorts the components by entity type. */
static struct verdict quotas_read_filter(struct arena *arena, const struct describe_client_quotas_request *request,
                                         const quotas_component *filter[QUOTA_PART_COUNT])
{
    for (int32_t i = 0; i < request->components.count; i++) {
        const quotas_component *component = &request->components.items[i];
        int part = quota_part_named(component->entity_type);
        if (component->entity_type.length == 0)
            return QUOTAS_INVALID(arena, "Invalid empty entity type.");
        if (part < 0)
            return refuse(arena, KAFKA_ERROR_UNSUPPORTED_VERSION, "Unsupported entity type %.*s",
                          SLICE_ARG(component->entity_type));
        if (filter[part] != NULL)
            return QUOTAS_INVALID(arena, "Entity type %s cannot appear more than once in the filter.",
                                  quota_entity_types[part]);
        if (component->match_type < QUOTAS_MATCH_EXACT || component->match_type > QUOTAS_MATCH_ANY)
            return QUOTAS_INVALID(arena, "Unknown match type %d", component->match_type);
        if (component->match_type == QUOTAS_MATCH_EXACT && slice_is_null(component->match))
            return QUOTAS_INVALID(arena, "Request specified MATCH_TYPE_EXACT, but set match string to null.");
        if (component->match_type != QUOTAS_MATCH_EXACT && !slice_is_null(component->match))
            return QUOTAS_INVALID(arena, "Request specified MATCH_TYPE_%s, but also specified a match string.",
                                  component->match_type == QUOTAS_MATCH_DEFAULT ? "DEFAULT" : "SPECIFIED");
        filter[part] = component;
    }
    if (filter[QUOTA_IP] != NULL && request->components.count > 1)
        return QUOTAS_INVALID(arena, "Invalid entity filter component combination. IP filter component should not be "
                                     "used with user or clientId filter component.");
    return GOOD;
}

static bool quotas_matches(const struct quota_entity *entity, const quotas_component *const *filter, bool is_strict)
{
    for (int part = 0; part < QUOTA_PART_COUNT; part++) {
        if (filter[part] == NULL ? is_strict && entity->has[part] : !entity->has[part])
            return false;
        if (filter[part] != NULL && filter[part]->match_type != QUOTAS_MATCH_ANY &&
            !slice_equal(entity->names[part], filter[part]->match))
            return false;
    }
    return true;
}

static bool quotas_describe_rule(struct arena *arena, const struct quota_rule *rule,
                                 struct describe_client_quotas_response_entry *entry)
{
    entry->entity.items = ARENA_ARRAY(arena, struct client_quota_record_entity, QUOTA_PART_COUNT);
    entry->values.items = ARENA_ARRAY(arena, struct describe_client_quotas_response_value, QUOTA_KIND_COUNT);
    if (entry->entity.items == NULL || entry->values.items == NULL)
        return false;
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (rule->entity.has[part])
            entry->entity.items[entry->entity.count++] = (struct client_quota_record_entity){
                .entity_type = slice_from_string(quota_entity_types[part]), .entity_name = rule->entity.names[part]};
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if (rule->is_set[kind])
            entry->values.items[entry->values.count++] = (struct describe_client_quotas_response_value){
                .key = slice_from_string(quota_keys[kind]), .value = rule->limits[kind]};
    return true;
}

enum err controller_describe_client_quotas(const struct image *image, struct arena *arena,
                                           const struct describe_client_quotas_request *request,
                                           struct describe_client_quotas_response *response)
{
    const struct quota_rules *rules = image_quotas(image);
    const quotas_component *filter[QUOTA_PART_COUNT] = {NULL};
    int32_t count = rules == NULL ? 0 : rules->count;
    struct verdict verdict = quotas_read_filter(arena, request, filter);
    if (is_bad(verdict)) {
        *response = (struct describe_client_quotas_response){
            .error_code = verdict.code, .error_message = slice_from_string(verdict.message), .entries = {NULL, -1}};
        return ERR_OK;
    }
    *response = (struct describe_client_quotas_response){.error_message = SLICE_LITERAL("")};
    response->entries.items = ARENA_ARRAY(arena, struct describe_client_quotas_response_entry, (size_t)count + 1);
    if (response->entries.items == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < count; i++)
        if (quotas_matches(&rules->items[i].entity, filter, request->strict) &&
            !quotas_describe_rule(arena, &rules->items[i], &response->entries.items[response->entries.count++]))
            return ERR_NO_MEMORY;
    return ERR_OK;
}

/* ---- controller_mutation_rate ------------------------------------------------------------------------------------ */

struct verdict controller_charge(struct controller *controller, int32_t partitions)
{
    if (controller->quota == NULL || controller->quota->admit(controller->quota, partitions))
        return GOOD;
    return (struct verdict){KAFKA_ERROR_THROTTLING_QUOTA_EXCEEDED, NULL};
}

int32_t controller_throttle_ms(const struct controller *controller)
{
    return controller->quota == NULL ? 0 : controller->quota->throttle_ms;
}
