#include "replication/cluster/change_log.h"

#include "core/meta/deleted_topics.h"
#include "core/meta/quotas.h"
#include "io/base/page.h"
#include "io/reactor/diag_change.h"
#include "replication/cluster/balancer/move.h"

#include <stdio.h>

#define CHANGE_LOG_LEVEL_KEY "ringmain.log.level"
#define CHANGE_LOG_SETTING   .base = {.message = "a setting was changed", .level = DIAG_INFO}

enum { CHANGE_LOG_KEY_SIZE = 128, CHANGE_LOG_NUMBER_SIZE = 32 };

struct change_log {
    struct image_differ differ;
    struct io *io;
    const struct image *after;
    const char *cause;
    bool omits_balancer;
};

/* Each has its own limit, so that a client that may change only its topics cannot hide a change of the cluster. */
static const struct diag_change_site change_log_topic_site = {CHANGE_LOG_SETTING},
                                     change_log_group_site = {CHANGE_LOG_SETTING},
                                     change_log_cluster_site = {CHANGE_LOG_SETTING},
                                     change_log_level_site = {CHANGE_LOG_SETTING, .ignores_level = true};

static bool change_log_topic(struct image_differ *differ, const struct image_topic *before,
                             const struct image_topic *after);
static void change_log_resources(const struct change_log *log, const struct image *before, const struct image *after);
static void change_log_quotas(const struct change_log *log, const struct quota_rules *before,
                              const struct quota_rules *after);

static void change_log_images(struct change_log log, const struct image *before, const struct image *after)
{
    log.differ.topic = change_log_topic;
    log.after = after;
    image_diff(before, after, &log.differ);
    if (before->resources != after->resources)
        change_log_resources(&log, before, after);
    if (image_quotas(before) != image_quotas(after))
        change_log_quotas(&log, image_quotas(before), image_quotas(after));
}

void change_log_write(struct io *io, const struct image *before, const struct image *after, const char *cause)
{
    change_log_images((struct change_log){.io = io, .cause = cause}, before, after);
}

void change_log_write_fetched(struct io *io, const struct image *before, const struct image *after)
{
    char cause[64];
    snprintf(cause, sizeof cause, "cause=metadata offset=%lld", (long long)after->offset);
    change_log_images((struct change_log){.io = io, .cause = cause, .omits_balancer = true}, before, after);
}

bool change_log_covers(const struct meta_record *records, int count)
{
    for (int i = 0; i < count; i++)
        if (records[i].type == META_CONFIG || records[i].type == META_CLIENT_QUOTA ||
            records[i].type == META_REMOVE_TOPIC)
            return true;
    return false;
}

/* ---- settings ---------------------------------------------------------------------------------------------------- */

/* As in DescribeConfigs, a key that is not known here may be a plug-in's secret. */
const char *change_log_value(int8_t type, const char *key, const char *value, char text[LOG_VALUE_SIZE])
{
    if (value == NULL)
        return "default";
    if (type == CONFIG_RESOURCE_BROKER || type == CONFIG_RESOURCE_TOPIC) {
        struct slice name = slice_from_string(key);
        const struct config_key *known =
            type == CONFIG_RESOURCE_TOPIC ? config_topic_key(name) : config_broker_key(name);
        if (known == NULL || known->is_of_plugin || config_key_sensitive(known))
            return "hidden";
    }
    return log_value_quoted(slice_from_string(value), text, LOG_VALUE_SIZE);
}

void change_log_level(struct io *io, const char *resource, const char *old, const char *new, const char *cause)
{
    diag_change_log(io, &change_log_level_site, "resource=%s key=" CHANGE_LOG_LEVEL_KEY " old=\"%s\" new=\"%s\" %s",
                    resource, old, new, cause);
}

static const char *change_log_resource_type(const struct image_resource *resource)
{
    switch (resource->type) {
    case CONFIG_RESOURCE_TOPIC:
        return "topic";
    case CONFIG_RESOURCE_GROUP:
        return "group";
    case CONFIG_RESOURCE_BROKER:
        return resource->name[0] == '\0' ? "cluster" : "broker";
    case CONFIG_RESOURCE_CLIENT_METRICS:
        return "client-metrics";
    default:
        return "unknown";
    }
}

static void change_log_setting(const struct change_log *log, const struct image_resource *resource, const char *key,
                               const char *old, const char *new)
{
    char name[LOG_NAME_SIZE], key_text[CHANGE_LOG_KEY_SIZE], old_text[LOG_VALUE_SIZE], new_text[LOG_VALUE_SIZE];
    const struct diag_change_site *site = &change_log_cluster_site;
    if (log->omits_balancer && throttles_is_own_change(key, old, new))
        return;
    if (resource->type == CONFIG_RESOURCE_TOPIC)
        site = &change_log_topic_site;
    else if (resource->type == CONFIG_RESOURCE_GROUP)
        site = &change_log_group_site;
    else if (strcmp(key, CHANGE_LOG_LEVEL_KEY) == 0)
        site = &change_log_level_site;
    bool has_name = resource->name[0] != '\0';
    diag_change_log(log->io, site, "resource=%s%s%s key=%s old=%s new=%s %s", change_log_resource_type(resource),
                    has_name ? " name=" : "",
                    has_name ? log_value(slice_from_string(resource->name), name, sizeof name) : "",
                    log_value(slice_from_string(key), key_text, sizeof key_text),
                    change_log_value(resource->type, key, old, old_text),
                    change_log_value(resource->type, key, new, new_text), log->cause);
}

/* Both have the same type and name. Their settings are sorted by name. */
static void change_log_settings(const struct change_log *log, const struct image_resource *before,
                                const struct image_resource *after)
{
    const struct config_settings *old = &before->settings, *new = &after->settings;
    for (int i = 0, k = 0; i < old->count || k < new->count;) {
        int order = i == old->count ? 1 : k == new->count ? -1 : strcmp(old->items[i].name, new->items[k].name);
        const char *key = order <= 0 ? old->items[i].name : new->items[k].name;
        const char *old_value = order <= 0 ? old->items[i++].value : NULL;
        const char *new_value = order >= 0 ? new->items[k++].value : NULL;
        if (order != 0 || strcmp(old_value, new_value) != 0)
            change_log_setting(log, after, key, old_value, new_value);
    }
}

static struct image_resource change_log_resource_of(const struct image_topic *topic)
{
    struct config_settings settings = {(struct config_setting *)(uintptr_t)topic->overrides, topic->override_count, 0};
    return (struct image_resource){CONFIG_RESOURCE_TOPIC, topic->name, settings};
}

/* An undelete can set keys, but removes none. */
static void change_log_undelete(const struct change_log *log, const struct image_topic *topic,
                                const struct deleted_topic *entry)
{
    struct image_resource resource = change_log_resource_of(topic);
    char id[UUID_TEXT_SIZE], key[CHANGE_LOG_KEY_SIZE];
    uuid_format(topic->id, id);
    DIAG_CHANGE(log->io, DIAG_INFO, "a topic was undeleted", "topic=%s id=%s partitions=%d %s", topic->name, id,
                (int)topic->partition_count, log->cause);
    for (int32_t i = 0; i < topic->override_count; i++) {
        const struct config_setting *new = &topic->overrides[i];
        snprintf(key, sizeof key, DELETED_TOPIC_CONFIG "%s", new->name);
        const char *old = config_setting(&entry->resource->settings, key);
        if (old == NULL || strcmp(old, new->value) != 0)
            change_log_setting(log, &resource, new->name, old, new->value);
    }
}

static bool change_log_topic(struct image_differ *differ, const struct image_topic *before,
                             const struct image_topic *after)
{
    const struct change_log *log = CONTAINER_OF(differ, struct change_log, differ);
    struct deleted_topic entry;
    if (after == NULL) {
        char id[UUID_TEXT_SIZE];
        uuid_format(before->id, id);
        DIAG_CHANGE(log->io, DIAG_INFO, "a topic was deleted", "topic=%s id=%s partitions=%d %s", before->name, id,
                    (int)before->partition_count, log->cause);
    } else if (before != NULL) {
        struct image_resource old = change_log_resource_of(before), new = change_log_resource_of(after);
        change_log_settings(log, &old, &new);
    } else if (deleted_topic_find(log->after, after->id, &entry)) {
        change_log_undelete(log, after, &entry);
    }
    return true;
}

static int change_log_compare_resources(const struct image_resource *a, const struct image_resource *b)
{
    return a->type != b->type ? a->type - b->type : strcmp(a->name, b->name);
}

/* The controller keeps state of its own in broker resources whose name is no node's id. */
static bool change_log_is_internal(const struct image_resource *resource)
{
    return resource->type == CONFIG_RESOURCE_BROKER && resource->name[strspn(resource->name, "0123456789")] != '\0';
}

static void change_log_resources(const struct change_log *log, const struct image *before, const struct image *after)
{
    for (int32_t i = 0, k = 0; i < before->resource_count || k < after->resource_count;) {
        int order = i == before->resource_count ? 1
                    : k == after->resource_count
                        ? -1
                        : change_log_compare_resources(&before->resources[i], &after->resources[k]);
        struct image_resource empty = order <= 0 ? before->resources[i] : after->resources[k];
        empty.settings.count = 0;
        const struct image_resource *old = order <= 0 ? &before->resources[i++] : &empty;
        const struct image_resource *new = order >= 0 ? &after->resources[k++] : &empty;
        if (!change_log_is_internal(new))
            change_log_settings(log, old, new);
    }
}

/* ---- quotas ------------------------------------------------------------------------------------------------------ */

static const char *change_log_limit(const struct quota_rule *rule, int kind, char text[CHANGE_LOG_NUMBER_SIZE])
{
    if (rule == NULL || !rule->is_set[kind])
        return "default";
    snprintf(text, CHANGE_LOG_NUMBER_SIZE, "\"%.15g\"", rule->limits[kind]);
    return text;
}

static void change_log_entity(const struct quota_entity *entity, struct page *page)
{
    static const char *const fields[] = {
        [QUOTA_USER] = "quota_user", [QUOTA_CLIENT_ID] = "quota_client", [QUOTA_IP] = "quota_ip"};
    for (int part = 0; part < QUOTA_PART_COUNT; part++) {
        char name[LOG_VALUE_SIZE];
        struct slice text = entity->names[part];
        if (entity->has[part])
            page_add(page, " %s=%s", fields[part],
                     slice_is_null(text) ? "default" : log_value_quoted(text, name, sizeof name));
    }
}

/* One of the rules may be NULL. */
static void change_log_rule(const struct change_log *log, const struct quota_rule *before,
                            const struct quota_rule *after)
{
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++) {
        char old_text[CHANGE_LOG_NUMBER_SIZE], new_text[CHANGE_LOG_NUMBER_SIZE], entity[DIAG_LINE_MAX] = "";
        const char *old = change_log_limit(before, kind, old_text), *new = change_log_limit(after, kind, new_text);
        if (strcmp(old, new) == 0)
            continue;
        change_log_entity(&(after != NULL ? after : before)->entity, &(struct page){entity, 0, sizeof entity});
        DIAG_CHANGE(log->io, DIAG_INFO, "a setting was changed", "resource=quota%s key=%s old=%s new=%s %s", entity,
                    quota_keys[kind], old, new, log->cause);
    }
}

static void change_log_quotas(const struct change_log *log, const struct quota_rules *before,
                              const struct quota_rules *after)
{
    for (int32_t i = 0; after != NULL && i < after->count; i++) {
        const struct quota_rule *new = &after->items[i], *old = quota_rule_of(before, &new->entity);
        bool is_same = old != NULL;
        for (int kind = 0; is_same && kind < QUOTA_KIND_COUNT; kind++)
            is_same = old->is_set[kind] == new->is_set[kind] && old->limits[kind] == new->limits[kind];
        if (!is_same)
            change_log_rule(log, old, new);
    }
    for (int32_t i = 0; before != NULL && i < before->count; i++)
        if (quota_rule_of(after, &before->items[i].entity) == NULL)
            change_log_rule(log, &before->items[i], NULL);
}
