#include "core/meta/quotas.h"

#include "core/meta/record.h"

#include <stdlib.h>

const char *const quota_keys[QUOTA_KIND_COUNT] = {"producer_byte_rate", "consumer_byte_rate", "request_percentage",
                                                  "controller_mutation_rate", "connection_creation_rate"};
const char *const quota_entity_types[QUOTA_PART_COUNT] = {"user", "client-id", "ip"};

/* How an entity has one of its parts. A level of precedence is user * QUOTA_FORM_COUNT + client id, and the lowest
 * level wins. The last level has neither part; it is that of the IP addresses. */
enum quota_form { QUOTA_NAMED, QUOTA_DEFAULT, QUOTA_ABSENT, QUOTA_FORM_COUNT };
enum { QUOTA_CLIENT_LEVELS = QUOTA_FORM_COUNT * QUOTA_FORM_COUNT - 1 };

int quota_kind_named(struct slice key)
{
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
        if (slice_equal_string(key, quota_keys[kind]))
            return kind;
    return -1;
}

int quota_part_named(struct slice entity_type)
{
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (slice_equal_string(entity_type, quota_entity_types[part]))
            return part;
    return -1;
}

static int quota_form_of(const struct quota_entity *entity, int part)
{
    return !entity->has[part] ? QUOTA_ABSENT : slice_is_null(entity->names[part]) ? QUOTA_DEFAULT : QUOTA_NAMED;
}

int quota_entity_compare(const struct quota_entity *a, const struct quota_entity *b)
{
    int order = 0;
    for (int part = 0; part < QUOTA_PART_COUNT && order == 0; part++) {
        order = quota_form_of(a, part) - quota_form_of(b, part);
        order = order != 0 ? order : slice_compare(a->names[part], b->names[part]);
    }
    return order;
}

/* A rule begins with its entity. */
static int quota_compare_rules(const void *a, const void *b)
{
    return quota_entity_compare(a, b);
}

const struct quota_rule *quota_rule_of(const struct quota_rules *rules, const struct quota_entity *entity)
{
    if (rules == NULL)
        return NULL;
    return bsearch(entity, rules->items, (size_t)rules->count, sizeof rules->items[0], quota_compare_rules);
}

const struct quota_rule *quota_rule_for(const struct quota_rules *rules, enum quota_kind kind, struct slice user,
                                        struct slice client_id)
{
    unsigned levels = rules == NULL ? 0 : rules->levels[kind] & ((1U << QUOTA_CLIENT_LEVELS) - 1);
    for (; levels != 0; levels &= levels - 1) {
        int of_user = __builtin_ctz(levels) / QUOTA_FORM_COUNT, of_client = __builtin_ctz(levels) % QUOTA_FORM_COUNT;
        if ((of_user != QUOTA_ABSENT && user.length == 0) || (of_client != QUOTA_ABSENT && client_id.length == 0))
            continue;
        const struct quota_entity entity = {
            .has = {of_user != QUOTA_ABSENT, of_client != QUOTA_ABSENT},
            .names = {of_user == QUOTA_NAMED ? user : SLICE_NULL, of_client == QUOTA_NAMED ? client_id : SLICE_NULL}};
        const struct quota_rule *rule = quota_rule_of(rules, &entity);
        if (rule != NULL && rule->is_set[kind])
            return rule;
    }
    return NULL;
}

/* ---- building ---------------------------------------------------------------------------------------------------- */

/* A rule with the one limit of this record. False: this build does not know its entity type or key. */
static bool quota_read_record(const struct client_quota_record *record, struct quota_rule *rule)
{
    int kind = quota_kind_named(record->key);
    *rule = (struct quota_rule){0};
    for (int32_t i = 0; i < record->entity.count; i++) {
        int part = quota_part_named(record->entity.items[i].entity_type);
        if (part < 0)
            return false;
        rule->entity.has[part] = true;
        rule->entity.names[part] = record->entity.items[i].entity_name;
    }
    if (kind < 0 || record->entity.count <= 0)
        return false;
    rule->is_set[kind] = true;
    rule->limits[kind] = record->value;
    return true;
}

/* Merges the sorted rules of single records into one rule for each entity. */
static void quota_merge_rules(struct quota_rules *rules, int32_t record_count)
{
    for (int32_t i = 0; i < record_count; i++) {
        const struct quota_rule from = rules->items[i];
        if (i == 0 || quota_entity_compare(&rules->items[rules->count - 1].entity, &from.entity) != 0)
            rules->items[rules->count++] = from;
        struct quota_rule *to = &rules->items[rules->count - 1];
        int level =
            quota_form_of(&from.entity, QUOTA_USER) * QUOTA_FORM_COUNT + quota_form_of(&from.entity, QUOTA_CLIENT_ID);
        for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++)
            if (from.is_set[kind]) {
                to->is_set[kind] = true;
                to->limits[kind] = from.limits[kind];
                rules->levels[kind] |= (uint16_t)(1U << level);
            }
    }
}

enum err quota_rules_build(struct image_table *table, struct mem *mem, struct arena *scratch)
{
    size_t bytes = sizeof(struct quota_rules) + table->count * sizeof(struct quota_rule);
    struct quota_rules *rules = mem_alloc_zero(mem, bytes);
    int32_t count = 0;
    if (rules == NULL)
        return ERR_NO_MEMORY;
    table->index = rules;
    table->index_bytes = bytes;
    for (size_t i = 0; i < table->count; i++) {
        struct meta_record record;
        enum err err = meta_record_decode(table->entries[i]->value, scratch, &record);
        if (err != ERR_OK)
            return err;
        count += quota_read_record(&record.client_quota, &rules->items[count]);
    }
    qsort(rules->items, (size_t)count, sizeof rules->items[0], quota_compare_rules);
    quota_merge_rules(rules, count);
    return ERR_OK;
}
