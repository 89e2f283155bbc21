/* Soft and permanent deletes. Clients compare the messages of the 404 errors, including a missing space. */
#include "core/registry/store/routes.h"

/* The id of a softly deleted schema still resolves, so what it references cannot be deleted permanently. */
static bool deletes_is_unreferenced(struct route *route, const struct registry_version *target)
{
    bool is_permanent = route_flag(route, "permanent");
    struct route_versions referrers = route_find_referrers(route, target);
    for (int i = 0; i < referrers.count; i++) {
        const struct registry_version *referrer = referrers.items[i];
        bool goes_too = target == NULL ? referrer->subject == route->subject : referrer == target;
        if (!goes_too && (is_permanent || !referrer->is_deleted))
            return ROUTE_FAIL(route, REGISTRY_IS_REFERENCED,
                              "The schema with the id %d%s%.*s references it, and must be deleted%s first.",
                              referrer->id, referrer->schema.context.length > 0 ? " in the context " : "",
                              SLICE_ARG(referrer->schema.context), is_permanent ? " permanently" : "");
    }
    return true;
}

static bool deletes_keeps_id(const struct route *route, const struct registry_version *removed)
{
    bool is_whole_subject = slice_is_null(route->argument);
    for (const struct registry_version *each = registry_version_next(removed, removed, REGISTRY_BY_ID); each != NULL;
         each = registry_version_next(removed, each, REGISTRY_BY_ID))
        if (registry_version_is_in(each, removed->schema.context) &&
            !(is_whole_subject && each->subject == removed->subject))
            return true;
    return false;
}

/* The reservation comes first, so that the leader need not write its own when a client copies these records. */
static bool deletes_remove(struct route *route, const struct registry_version *version)
{
    if (!deletes_keeps_id(route, version) && !route_reserve_id_of(route, version))
        return false;
    route_add_tombstones(route, REGISTRY_KEY_SCHEMA, version->number, version->keys);
    return true;
}

static void deletes_rewrite(struct route *route, const struct registry_version *version, bool is_deleted)
{
    struct json_writer *value = route_begin_record(route, REGISTRY_KEY_SCHEMA, version->subject->name, version->number);
    registry_copy_members(value, slice_of(version->value, version->value_length), (const char *[]){"deleted", NULL});
    json_put_bool(value, "deleted", is_deleted);
    route_end_record(route);
}

/* An id that another registry gave to two schemas names the one that is read first. Compaction removes the old record
 * of a rewritten version, so the records of the other schema must follow it again. */
static void deletes_keep_order(struct route *route, const struct registry_version *rewritten)
{
    const struct registry_version *first =
        registry_store_find_id(route->store, rewritten->schema.context, rewritten->id);
    if (!uuid_equal(first->schema.text_digest, rewritten->schema.text_digest))
        return;
    for (const struct registry_version *each = first; each != NULL;
         each = registry_version_next(first, each, REGISTRY_BY_ID))
        if (registry_version_is_in(each, first->schema.context) &&
            !uuid_equal(each->schema.text_digest, first->schema.text_digest))
            deletes_rewrite(route, each, each->is_deleted);
}

bool route_delete_subject(struct route *route)
{
    const struct registry_subject *subject = route->subject;
    bool is_permanent = route_flag(route, "permanent"), is_live = registry_subject_find(subject, -1) != NULL;
    if (!route_has_subject(route, true))
        return false;
    if (is_permanent && is_live)
        return ROUTE_FAIL(route, REGISTRY_SUBJECT_IS_LIVE,
                          "Subject '%.*s' was not deleted first before being permanently deleted",
                          SLICE_ARG(route->name));
    if (!is_permanent && !is_live)
        return ROUTE_FAIL(route, REGISTRY_SUBJECT_IS_DELETED,
                          "Subject '%.*s' was soft deleted.Set permanent=true to delete permanently",
                          SLICE_ARG(route->name));
    if (!route_may_change(route) || !deletes_is_unreferenced(route, NULL))
        return false;
    json_write_open(route->out, '[');
    for (int32_t i = 0; i < subject->version_count; i++)
        if (is_permanent || !subject->versions[i]->is_deleted)
            json_write_int(route->out, subject->versions[i]->number);
    json_write_close(route->out, ']');
    for (int kind = 0; kind < REGISTRY_SETTING_COUNT; kind++)
        if (subject->settings[kind].value != NULL)
            route_add_tombstones(route, (enum registry_key_type)kind, 0, subject->settings[kind].keys);
    if (is_permanent) {
        for (int32_t i = subject->version_count - 1; i >= 0; i--)
            if (!deletes_remove(route, subject->versions[i]))
                return false;
        route_save_highest_id(route, registry_store_context(route->store, route->name));
        return true;
    }
    /* It covers the deleted versions too, because compaction removes the record that has deleted those. */
    struct json_writer *value = route_begin_record(route, REGISTRY_KEY_DELETE_SUBJECT, route->name, 0);
    json_put_string(value, "subject", route->name);
    json_put_int(value, "version", subject->versions[subject->version_count - 1]->number);
    route_end_record(route);
    return true;
}

bool route_delete_version(struct route *route)
{
    bool is_permanent = route_flag(route, "permanent");
    const struct registry_version *version = route_find_version(route, is_permanent || !route_names_latest(route));
    if (version == NULL)
        return false;
    if (is_permanent && !version->is_deleted)
        return ROUTE_FAIL(route, REGISTRY_VERSION_IS_LIVE,
                          "Subject '%.*s' Version %d was not deleted first before being permanently deleted",
                          SLICE_ARG(route->name), version->number);
    if (!is_permanent && version->is_deleted)
        return ROUTE_FAIL(route, REGISTRY_VERSION_IS_DELETED,
                          "Subject '%.*s' Version %d was soft deleted. Set permanent=true to delete permanently",
                          SLICE_ARG(route->name), version->number);
    if (!route_may_change(route) || !deletes_is_unreferenced(route, version))
        return false;
    json_write_int(route->out, version->number);
    if (is_permanent) {
        if (!deletes_remove(route, version))
            return false;
        route_save_highest_id(route, registry_store_context(route->store, route->name));
        return true;
    }
    deletes_rewrite(route, version, true);
    deletes_keep_order(route, version);
    return true;
}
