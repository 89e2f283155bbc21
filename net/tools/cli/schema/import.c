/* `ringmain schema import`. It keeps no state of its own, so a second run does whatever the first has left.
 *
 *   read the source -> compare -> mode IMPORT -> register -> soft-delete -> set levels -> compare -> mode READWRITE
 */
#include "io/base/array.h"
#include "net/tools/cli/schema/command.h"

#include <stdlib.h>

enum { IMPORT_DEPTH_MAX = 1000 };

struct import_version {
    const char *subject;
    long long number;
    json_t *source;
    bool is_deleted, is_ordered;
    bool needs_registration, needs_deletion;
};

struct import_level {
    const char *target, *value;
    bool is_global, needs_change;
};

struct import_counts {
    int registrations, deletions, levels, conflicts;
};

struct import {
    struct schema_session *source, *target;
    struct arena *arena;
    struct import_version *versions; /* by subject and number */
    int *order;                      /* their indexes, each after those that it references */
    struct import_level *levels;
    int subject_count, version_count, order_count, level_count;
    struct import_counts left; /* at the last comparison */
};

static const char *import_path(const struct import *import, const struct import_version *version)
{
    return schema_session_escape(import->target, version->subject);
}

/* ---- the source ---- */

static bool import_read_level(struct import *import, const char *target)
{
    if (target == NULL)
        return cli_out_of_memory();
    const json_t *config = SCHEMA_GET(import->source, "%s", target);
    struct import_level level = {.target = target,
                                 .value = schema_member_text(config, "compatibilityLevel"),
                                 .is_global = strcmp(target, "/config") == 0};
    if (config == NULL && !registry_reply_is_missing(import->source->reply))
        return schema_session_fail(import->source);
    if (level.value[0] != '\0')
        ARRAY_APPEND(import->arena, import->levels, import->level_count, &level);
    return true;
}

static bool import_read_subject(struct import *import, const char *subject)
{
    json_t *versions = json_array();
    bool is_read = schema_session_versions(import->source, subject, versions);
    for (size_t i = 0; i < json_array_size(versions); i++) {
        json_t *source = json_array_get(versions, i);
        const struct import_version version = {.subject = subject,
                                               .number = schema_member_number(source, "version"),
                                               .source = source,
                                               .is_deleted = json_is_true(json_object_get(source, "deleted"))};
        ARRAY_APPEND(import->arena, import->versions, import->version_count, &version);
    }
    json_decref(versions);
    return is_read && import_read_level(import, arena_printf(import->arena, "/config/%s",
                                                             schema_session_escape(import->source, subject)));
}

static int import_compare_names(const void *left, const void *right)
{
    const struct import_version *a = left, *b = right;
    int order = strcmp(a->subject, b->subject);
    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

/* A reference that the source lacks, or a cycle, is left to the target, which refuses it. */
static bool import_order(struct import *import, int index, int depth)
{
    struct import_version *version = &import->versions[index];
    const json_t *references = json_object_get(version->source, "references");
    if (version->is_ordered)
        return true;
    if (depth == IMPORT_DEPTH_MAX)
        return cli_error("The source has a chain of more than %d references.", IMPORT_DEPTH_MAX);
    version->is_ordered = true;
    for (size_t i = 0; i < json_array_size(references); i++) {
        const struct import_version key = {.subject = schema_member_text(json_array_get(references, i), "subject"),
                                           .number = schema_member_number(json_array_get(references, i), "version")};
        const struct import_version *used =
            bsearch(&key, import->versions, (size_t)import->version_count, sizeof key, import_compare_names);
        if (used != NULL && !import_order(import, (int)(used - import->versions), depth + 1))
            return false;
    }
    ARRAY_APPEND(import->arena, import->order, import->order_count, &index);
    return true;
}

static bool import_read(struct import *import)
{
    const json_t *subjects = SCHEMA_GET(import->source, "/subjects?deleted=true");
    if (!json_is_array(subjects))
        return schema_session_fail(import->source);
    import->subject_count = (int)json_array_size(subjects);
    if (import->subject_count == 0)
        return cli_error("The source registry lists no subject. Check its URL and the rights of its user.");
    for (size_t i = 0; i < json_array_size(subjects); i++) {
        const char *subject = json_string_value(json_array_get(subjects, i));
        if (subject == NULL)
            return cli_error("The source registry lists a subject that is not a string.");
        if (!import_read_subject(import, subject))
            return false;
    }
    import->version_count = ARRAY_SORT_UNIQUE(import->versions, import->version_count, import_compare_names);
    for (int i = 0; i < import->version_count; i++)
        if (!import_order(import, i, 0))
            return false;
    return import_read_level(import, "/config") && (!import->arena->failed || cli_out_of_memory());
}

/* ---- comparing ---- */

static json_t *import_body(const struct import_version *version)
{
    static const char *const names[] = {"schema", "schemaType", "references", "metadata", "ruleSet"};
    json_t *body = json_object();
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        json_t *value = json_object_get(version->source, names[i]);
        if (value != NULL && !json_is_null(value))
            json_object_set(body, names[i], value);
    }
    return body;
}

static bool import_is_identical(const json_t *left, const json_t *right)
{
    static const char *const names[] = {"references", "metadata", "ruleSet"};
    const char *types[] = {schema_member_text(left, "schemaType"), schema_member_text(right, "schemaType")};
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        const json_t *a = json_object_get(left, names[i]), *b = json_object_get(right, names[i]);
        if (json_array_size(a) + json_object_size(a) + json_array_size(b) + json_object_size(b) > 0 &&
            !json_equal(a, b))
            return false;
    }
    return json_equal(json_object_get(left, "schema"), json_object_get(right, "schema")) &&
           strcmp(types[0][0] == '\0' ? "AVRO" : types[0], types[1][0] == '\0' ? "AVRO" : types[1]) == 0;
}

/* Always true: the comparison goes on, so that all conflicts are listed. */
static bool import_conflict(struct import *import, const struct import_version *version, const char *what)
{
    import->left.conflicts++;
    cli_error("Conflict in version %lld of %s, with id %lld: %s.", version->number, import_path(import, version),
              schema_member_number(version->source, "id"), what);
    return true;
}

/* Registries spell a schema differently, so the target is asked to look it up under a subject that has its id. */
static bool import_compare_id(struct import *import, const struct import_version *version)
{
    struct schema_session *target = import->target;
    long long id = schema_member_number(version->source, "id");
    const json_t *present = SCHEMA_GET(target, "/schemas/ids/%lld", id);
    if (present == NULL)
        return registry_reply_is_missing(target->reply) || schema_session_fail(target);
    if (import_is_identical(present, version->source))
        return true;
    const char *owner = version->subject;
    if (version->needs_registration)
        owner = json_string_value(json_array_get(SCHEMA_GET(target, "/schemas/ids/%lld/subjects?deleted=true", id), 0));
    if (owner == NULL)
        return schema_session_fail(target);
    const json_t *found = schema_session_send(target, IO_HTTP_POST, import_body(version), "/subjects/%s?deleted=true",
                                              schema_session_escape(target, owner));
    if (found == NULL && !registry_reply_is_missing(target->reply) && target->reply->status != 422)
        return schema_session_fail(target);
    return import_is_identical(present, found) || import_conflict(import, version, "the id names another schema here");
}

static bool import_compare_version(struct import *import, struct import_version *version)
{
    struct schema_session *target = import->target;
    const json_t *live =
        SCHEMA_GET(target, "/subjects/%s/versions/%lld", import_path(import, version), version->number);
    if (live == NULL && !registry_reply_is_missing(target->reply))
        return schema_session_fail(target);
    const json_t *present = live != NULL ? live : schema_session_version(target, version->subject, version->number);
    if (present == NULL && !registry_reply_is_missing(target->reply))
        return schema_session_fail(target);
    version->needs_registration = present == NULL;
    version->needs_deletion = version->is_deleted && (present == NULL || live != NULL);
    import->left.registrations += version->needs_registration;
    import->left.deletions += version->needs_deletion;
    if (present != NULL && schema_member_number(present, "id") != schema_member_number(version->source, "id"))
        return import_conflict(import, version, "the version has another id here");
    if (present != NULL && live == NULL && !version->is_deleted)
        return import_conflict(import, version, "the version is soft-deleted here");
    return import_compare_id(import, version);
}

/* The global level BACKWARD is the default, so it counts as not set. */
static bool import_compare_level(struct import *import, struct import_level *level)
{
    const json_t *config = SCHEMA_GET(import->target, "%s", level->target);
    const char *present = schema_member_text(config, "compatibilityLevel");
    if (config == NULL && !registry_reply_is_missing(import->target->reply))
        return schema_session_fail(import->target);
    level->needs_change = strcmp(present, level->value) != 0;
    import->left.levels += level->needs_change;
    if (level->needs_change && present[0] != '\0' && !(level->is_global && strcmp(present, "BACKWARD") == 0)) {
        import->left.conflicts++;
        cli_error("Conflict in %s: the compatibility level is %s in the source and %s here.", level->target,
                  schema_session_escape(import->target, level->value), schema_session_escape(import->target, present));
    }
    return true;
}

static bool import_compare(struct import *import)
{
    bool is_read = true;
    import->left = (struct import_counts){0};
    for (int i = 0; is_read && i < import->version_count; i++) {
        is_read = import_compare_version(import, &import->versions[i]);
        json_array_clear(import->target->responses);
    }
    for (int i = 0; is_read && i < import->level_count; i++)
        is_read = import_compare_level(import, &import->levels[i]);
    return is_read && import->left.conflicts == 0;
}

/* ---- writing ---- */

static bool import_has_work(const struct import *import)
{
    return import->left.registrations + import->left.deletions + import->left.levels > 0;
}

static bool import_put(struct import *import, const char *target, const char *name, const char *value)
{
    return schema_session_send(import->target, IO_HTTP_PUT, json_pack("{s:s}", name, value), "%s", target) != NULL ||
           schema_session_fail(import->target);
}

static bool import_register(struct import *import, const struct import_version *version)
{
    json_t *body = import_body(version);
    json_object_set(body, "id", json_object_get(version->source, "id"));
    json_object_set(body, "version", json_object_get(version->source, "version"));
    if (json_is_string(json_object_get(version->source, "guid")))
        json_object_set(body, "guid", json_object_get(version->source, "guid"));
    if (schema_session_send(import->target, IO_HTTP_POST, body, "/subjects/%s/versions",
                            import_path(import, version)) != NULL)
        return true;
    schema_session_fail(import->target);
    return cli_error("Cannot import version %lld of %s.", version->number, import_path(import, version));
}

/* A version can be deleted only after those that reference it. */
static bool import_write(struct import *import)
{
    for (int i = 0; i < import->order_count; i++) {
        const struct import_version *version = &import->versions[import->order[i]];
        if (version->needs_registration && !import_register(import, version))
            return false;
    }
    for (int i = import->order_count - 1; i >= 0; i--) {
        const struct import_version *version = &import->versions[import->order[i]];
        if (version->needs_deletion &&
            schema_session_send(import->target, IO_HTTP_DELETE, NULL, "/subjects/%s/versions/%lld",
                                import_path(import, version), version->number) == NULL &&
            !registry_reply_is_gone(import->target->reply))
            return schema_session_fail(import->target);
    }
    for (int i = 0; i < import->level_count; i++) {
        const struct import_level *level = &import->levels[i];
        if (level->needs_change && !import_put(import, level->target, "compatibility", level->value))
            return false;
    }
    return import_compare(import) &&
           (!import_has_work(import) ||
            cli_error("The registry has accepted everything, but still differs from the source."));
}

/* The mode stays IMPORT after a failure, so that no other schema gets an id that is still to come. */
static bool import_apply(struct import *import, const struct schema_import_options *options)
{
    const char *mode = schema_member_text(SCHEMA_GET(import->target, "/mode"), "mode");
    bool is_importing = strcmp(mode, "IMPORT") == 0;
    if (mode[0] == '\0')
        return schema_session_fail(import->target);
    if (!is_importing && !import_has_work(import) && !options->keeps_mode)
        return true;
    if (!is_importing && strcmp(mode, "READWRITE") != 0)
        return cli_error("The registry is read-only. Change that with `ringmain schema mode --set READWRITE`.");
    if (options->is_dry_run)
        return true;
    if (!is_importing && !import_put(import, "/mode?force=true", "mode", "IMPORT"))
        return false;
    if ((!import_has_work(import) || import_write(import)) &&
        (options->keeps_mode || import_put(import, "/mode", "mode", "READWRITE")))
        return true;
    return cli_error("The import is incomplete, and the registry stays in the mode IMPORT. Run the command again, or "
                     "give up with `ringmain schema mode --set READWRITE`.");
}

static bool import_run(struct import *import, const struct schema_import_options *options)
{
    if (!import_read(import) || !import_compare(import))
        return cli_error("Nothing was changed.");
    struct import_counts counts = import->left;
    if (!import_apply(import, options))
        return false;
    if (import->target->cli->json)
        cli_print_json(json_pack("{s:i,s:i,s:i,s:i,s:i,s:b}", "subjects", import->subject_count, "versions",
                                 import->version_count, "imported", counts.registrations, "deleted", counts.deletions,
                                 "levels", counts.levels, "dry_run", options->is_dry_run));
    else
        printf(
            "The source has %d versions in %d subjects. %s %d versions, %d soft deletes and %d compatibility levels.\n",
            import->version_count, import->subject_count, options->is_dry_run ? "Would import" : "Imported",
            counts.registrations, counts.deletions, counts.levels);
    return true;
}

bool schema_import_run(struct schema_session *target, struct schema_import_options *options)
{
    struct import import = {.source = &options->source, .target = target, .arena = &target->cli->arena};
    bool is_done = schema_session_open(import.source, target->cli, "source registry") && import_run(&import, options);
    schema_session_close(import.source);
    return is_done;
}
