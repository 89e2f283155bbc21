/* `ringmain schema`. With --json, most subcommands print the registry's own response. */
#include "net/tools/cli/schema/command.h"

#include "core/wire/text.h"
#include "io/base/prefix.h"
#include "io/base/utf8.h"
#include "io/real/terminal.h"
#include "net/tools/cli/security/access.h"

#include <ctype.h>
#include <strings.h>

enum { SCHEMA_FILE_MAX_BYTES = 16 << 20 };

struct schema_arguments {
    struct schema_session session;
    const char *subject, *escaped; /* NULL and empty without a subject */
    const char *version, *id, *type, *setting, *references[CLI_REPEAT_MAX];
    int64_t version_number;
    int reference_count;
    bool has_deleted, normalizes, is_permanent, resets, is_forced;
    struct schema_import_options import;
};

/* One line or more. Other users have written the text, so a terminal gets none of its control characters. */
static void schema_print_text(const char *text)
{
    const uint8_t *at = (const uint8_t *)text, *end = at + strlen(text);
    bool is_terminal = terminal_is_output();
    for (size_t length; at < end; at += length) {
        uint32_t code;
        length = MAX(utf8_decode(at, end, &code), 1);
        bool is_shown = !is_terminal || !utf8_is_control(code) || code == '\n' || code == '\t';
        cli_print_bytes(is_shown ? slice_of(at, length) : SLICE_LITERAL(" "));
    }
    if (!string_ends_with(text, "\n"))
        putchar('\n');
}

static void schema_print_lines(const struct json *lines)
{
    for (size_t i = 0; i < json_length(lines); i++)
        if (json_is(json_at(lines, i), JSON_KIND_STRING))
            schema_print_text(json_as_text(json_at(lines, i)));
}

static const char *schema_boolean(bool value)
{
    return value ? "true" : "false";
}

/* ---- list, show, delete ---- */

static bool schema_list_versions(struct schema_arguments *given)
{
    static const char *const keys[] = {"version", "id", "type", "state"};
    struct json *versions = cli_json_array(), *rows = cli_json_array();
    bool is_read = schema_session_versions(&given->session, given->subject, versions);
    for (size_t i = 0; i < json_length(versions); i++) {
        const struct json *version = json_at(versions, i);
        bool is_deleted = json_get_bool(version, "deleted");
        if (given->has_deleted || !is_deleted)
            json_push(rows, CLI_JSON_OBJECT({keys[0], cli_json_int(schema_member_number(version, "version"))},
                                            {keys[1], cli_json_int(schema_member_number(version, "id"))},
                                            {keys[2], cli_json_word(schema_member_text(version, "schemaType"))},
                                            {keys[3], cli_json_word(is_deleted ? "deleted" : "live")}));
    }
    if (is_read)
        access_print(given->session.cli, rows, keys, COUNT_OF(keys), "All versions are deleted; see --deleted.");
    return is_read;
}

static bool schema_list(struct schema_arguments *given)
{
    if (given->subject != NULL)
        return schema_list_versions(given);
    struct json *subjects = SCHEMA_GET(&given->session, "/subjects?deleted=%s", schema_boolean(given->has_deleted));
    if (!json_is(subjects, JSON_KIND_ARRAY))
        return schema_session_fail(&given->session);
    if (given->session.cli->json)
        cli_print_json(subjects);
    else
        schema_print_lines(subjects);
    return true;
}

static bool schema_show(struct schema_arguments *given)
{
    struct schema_session *session = &given->session;
    struct json *found =
        given->id != NULL
            ? SCHEMA_GET(session, "/schemas/ids/%s", schema_session_escape(session, given->id))
            : SCHEMA_GET(session, "/subjects/%s/versions/%s?deleted=%s", given->escaped,
                         schema_session_escape(session, given->version != NULL ? given->version : "latest"),
                         schema_boolean(given->has_deleted));
    if (!json_is(json_get(found, "schema"), JSON_KIND_STRING))
        return schema_session_fail(session);
    if (session->cli->json)
        cli_print_json(found);
    else
        schema_print_text(schema_member_text(found, "schema"));
    return true;
}

/* What the delete is about to remove, in the form of its response. NULL: nothing, or it is not known. */
static struct json *schema_find_deletable(struct schema_arguments *given)
{
    struct json *versions = SCHEMA_GET(&given->session, "/subjects/%s/versions?deleted=%s", given->escaped,
                                       schema_boolean(given->is_permanent));
    for (size_t i = 0; given->version != NULL && i < json_length(versions); i++)
        if (json_as_int(json_at(versions, i)) == given->version_number)
            return json_at(versions, i);
    return given->version == NULL ? versions : NULL;
}

static bool schema_delete(struct schema_arguments *given)
{
    struct schema_session *session = &given->session;
    struct json *deletable = schema_find_deletable(given);
    if (deletable == NULL && session->reply->status == 0)
        return schema_session_fail(session);
    struct json *deleted =
        schema_session_send(session, IO_HTTP_DELETE, NULL, "/subjects/%s%s%s?permanent=%s", given->escaped,
                            given->version != NULL ? "/versions/" : "", schema_session_escape(session, given->version),
                            schema_boolean(given->is_permanent));
    if (registry_reply_is_gone(session->reply))
        deleted = deletable;
    if (!json_is(deleted, JSON_KIND_ARRAY) && !json_is(deleted, JSON_KIND_INTEGER))
        return schema_session_fail(session);
    struct json *versions = json_is(deleted, JSON_KIND_ARRAY) ? deleted : cli_json_array_of(deleted);
    for (size_t i = 0; !session->cli->json && i < json_length(versions); i++)
        printf("%s version %lld of %s.\n", given->is_permanent ? "Permanently deleted" : "Soft-deleted",
               (long long)json_as_int(json_at(versions, i)), given->subject);
    cli_print_json_if(session->cli->json,
                      CLI_JSON_OBJECT({"subject", cli_json_word(given->subject)}, {"versions", versions},
                                      {"permanent", json_new_bool(given->is_permanent)}));
    return true;
}

/* ---- register, test ---- */

static enum schema_type schema_type_of_option(const char *name)
{
    enum schema_type type = SCHEMA_AVRO;
    while (type < SCHEMA_TYPE_COUNT && strcasecmp(name, schema_format_of(type)->name) != 0)
        type++;
    return type;
}

/* SCHEMA_TYPE_COUNT: the file does not tell. {"type": "string"} is both Avro and JSON Schema. */
static enum schema_type schema_type_of_file(const char *path, struct slice text)
{
    const char *extension = strrchr(path, '.');
    struct json_span root;
    struct json_fault fault;
    if (extension != NULL && strcasecmp(extension, ".avsc") == 0)
        return SCHEMA_AVRO;
    if (extension != NULL && strcasecmp(extension, ".proto") == 0)
        return SCHEMA_PROTOBUF;
    if (!json_scan(text, &root, &fault))
        return SCHEMA_TYPE_COUNT;
    struct json_span type = json_member_named(root, SLICE_LITERAL("type"));
    if (json_span_equals(type, SLICE_LITERAL("record")))
        return SCHEMA_AVRO;
    bool names_draft = json_member_named(root, SLICE_LITERAL("$schema")).kind == JSON_KIND_STRING;
    return names_draft || json_span_equals(type, SLICE_LITERAL("object")) ? SCHEMA_JSON : SCHEMA_TYPE_COUNT;
}

/* NAME=SUBJECT:VERSION. NULL: the error has been printed. */
static struct json *schema_reference_of(const char *text)
{
    const char *equals = strchr(text, '='), *colon = strrchr(text, ':');
    int64_t version;
    struct json *reference = NULL;
    if (equals != NULL && colon != NULL && equals > text && colon > equals + 1 &&
        cli_number_in("The version of a reference", colon + 1, 1, INT32_MAX, &version))
        reference = CLI_JSON_OBJECT(
            {"name", json_new_string(cli_json_arena(), slice_of(text, (size_t)(equals - text)))},
            {"subject", json_new_string(cli_json_arena(), slice_of(equals + 1, (size_t)(colon - equals - 1)))},
            {"version", cli_json_int(version)});
    if (reference == NULL)
        cli_error("--reference needs NAME=SUBJECT:VERSION, not '%s'.", text);
    return reference;
}

static bool schema_body_of(const struct schema_arguments *given, const char *path, struct slice text,
                           struct json **body)
{
    enum schema_type type = given->type != NULL ? schema_type_of_option(given->type) : schema_type_of_file(path, text);
    struct json_span root;
    struct json_fault fault;
    if (!text_is_utf8(text) || memchr(text.data, '\0', text.length) != NULL)
        return cli_error("%s is not text in UTF-8. Save it with that encoding.", path);
    if (slice_trim(text).length == 0)
        return cli_error("%s is empty.", path);
    if (type == SCHEMA_TYPE_COUNT && !json_scan(text, &root, &fault))
        return cli_error("%s is not JSON: %s at byte %zu. If it is Protobuf, add --type protobuf.", path, fault.reason,
                         fault.at);
    if (type == SCHEMA_TYPE_COUNT)
        return cli_error("Cannot tell the type of the schema in %s. Add --type avro or json.", path);
    struct json *references = cli_json_array();
    for (int i = 0; i < given->reference_count; i++)
        json_push(references, schema_reference_of(given->references[i]));
    *body = CLI_JSON_OBJECT({"schema", cli_json_text(text)},
                            {"schemaType", cli_json_word(schema_format_of(type)->name)}, {"references", references});
    return true;
}

static bool schema_read_body(const struct schema_arguments *given, struct json **body)
{
    const struct cli *cli = given->session.cli;
    struct buffer text;
    buffer_init(&text, cli->client.mem, SCHEMA_FILE_MAX_BYTES);
    bool is_read = cli_read_text(cli->words[2], &text);
    for (size_t i = 0; is_read && i < text.length; i++)
        if (text.data[i] == '\r' && text.data[i + 1] != '\n')
            text.data[i] = '\n'; /* otherwise a Protobuf comment would extend to the end of the file */
    is_read = is_read && schema_body_of(given, cli->words[2], buffer_slice(&text), body);
    buffer_fini(&text);
    return is_read;
}

static bool schema_register(struct schema_arguments *given)
{
    struct schema_session *session = &given->session;
    struct json *body = NULL;
    if (!schema_read_body(given, &body))
        return false;
    const struct json *result = schema_session_send(session, IO_HTTP_POST, body, "/subjects/%s/versions?normalize=%s",
                                                    given->escaped, schema_boolean(given->normalizes));
    long long id = schema_member_number(result, "id"), version = schema_member_number(result, "version");
    if (!json_is(json_get(result, "id"), JSON_KIND_INTEGER))
        return schema_session_fail(session);
    if (session->cli->json)
        cli_print_json(CLI_JSON_OBJECT({"subject", cli_json_word(given->subject)},
                                       {"version", cli_json_known(version > 0 ? version : -1)},
                                       {"id", cli_json_int(id)}));
    else if (version > 0)
        printf("The schema is version %lld of %s, with id %lld.\n", version, given->subject, id);
    else
        printf("The schema is registered under %s, with id %lld.\n", given->subject, id);
    return true;
}

/* A registry calls every schema compatible with a subject that does not exist, which would let a typo pass. */
static bool schema_test(struct schema_arguments *given)
{
    struct schema_session *session = &given->session;
    struct json *body = NULL;
    if (SCHEMA_GET(session, "/subjects/%s/versions", given->escaped) == NULL)
        return schema_session_fail(session);
    if (!schema_read_body(given, &body))
        return false;
    struct json *result = schema_session_send(
        session, IO_HTTP_POST, body, "/compatibility/subjects/%s/versions%s%s?verbose=true&normalize=%s",
        given->escaped, given->version != NULL ? "/" : "", schema_session_escape(session, given->version),
        schema_boolean(given->normalizes));
    const struct json *verdict = json_get(result, "is_compatible");
    if (!json_is_bool(verdict))
        return schema_session_fail(session);
    if (session->cli->json) {
        cli_print_json(result);
    } else {
        printf("The schema is %scompatible with %s.\n", json_is(verdict, JSON_KIND_TRUE) ? "" : "not ", given->subject);
        schema_print_lines(json_get(result, "messages"));
    }
    return json_is(verdict, JSON_KIND_TRUE);
}

/* ---- compatibility, mode ---- */

static bool schema_reset_setting(struct schema_session *session, const char *target)
{
    bool was_set = SCHEMA_GET(session, "%s", target) != NULL;
    if (session->reply->status == 0)
        return false;
    return schema_session_send(session, IO_HTTP_DELETE, NULL, "%s", target) != NULL ||
           (was_set && registry_reply_is_gone(session->reply));
}

/* A PUT and its response have the member `name`, and the response to a GET has `read_name`. */
static bool schema_setting(struct schema_arguments *given, const char *route, const char *name, const char *read_name)
{
    struct schema_session *session = &given->session;
    struct arena *arena = &session->cli->arena;
    const char *target = arena_printf(arena, "%s%s%s", route, given->subject != NULL ? "/" : "", given->escaped);
    char *wanted = arena_printf(arena, "%s", given->setting != NULL ? given->setting : "");
    if (target == NULL || wanted == NULL)
        return cli_out_of_memory();
    for (char *at = wanted; *at != '\0'; at++)
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    if (given->resets && !schema_reset_setting(session, target))
        return schema_session_fail(session);
    const struct json *result =
        given->setting == NULL ? SCHEMA_GET(session, "%s?defaultToGlobal=true", target)
                               : schema_session_send(session, IO_HTTP_PUT,
                                                     CLI_JSON_OBJECT({name, json_new_text(cli_json_arena(), wanted)}),
                                                     "%s%s", target, given->is_forced ? "?force=true" : "");
    const char *value = schema_member_text(result, given->setting == NULL ? read_name : name);
    if (value[0] == '\0')
        return schema_session_fail(session);
    if (session->cli->json)
        cli_print_json(CLI_JSON_OBJECT({"subject", cli_json_word(given->subject)}, {name, cli_json_word(value)}));
    else
        schema_print_text(value);
    return true;
}

static bool schema_compatibility(struct schema_arguments *given)
{
    return schema_setting(given, "/config", "compatibility", "compatibilityLevel");
}

static bool schema_mode(struct schema_arguments *given)
{
    return schema_setting(given, "/mode", "mode", "mode");
}

static bool schema_import_all(struct schema_arguments *given)
{
    return schema_import_run(&given->session, &given->import);
}

/* ---- arguments ---- */

#define SCHEMA_REGISTRY " --schema-registry --schema-context --schema-registry-ca"

/* An option is never ignored: `delete SUBJECT --id 3` must not delete the whole subject. */
static const struct schema_subcommand {
    struct cli_subcommand row;
    bool (*run)(struct schema_arguments *given);
} schema_subcommands[] = {
    {{"list", "[SUBJECT]", "List the subjects, or the versions of one.", "--deleted" SCHEMA_REGISTRY, .synonyms = "ls"},
     schema_list},
    {{"show", "[SUBJECT]", "Print the latest schema, or that of --version or --id.",
      "--version --id --deleted" SCHEMA_REGISTRY,
      .rules = {{RULE_EXACTLY_ONE, "SUBJECT --id", NULL}, {RULE_NEEDS, "--version", "SUBJECT"}}},
     schema_show},
    {{"register", "SUBJECT FILE", "Add a version, unless the subject has this schema. The file - is standard input.",
      "--type --reference --normalize" SCHEMA_REGISTRY, .changes = true},
     schema_register},
    {{"test", "SUBJECT FILE", "Exit with 1 if the schema is not compatible.",
      .options = "--type --reference --normalize --version" SCHEMA_REGISTRY},
     schema_test},
    {{"delete", "SUBJECT", "Soft-delete all versions, or --version.", "--version --permanent" SCHEMA_REGISTRY,
      .changes = true},
     schema_delete},
    {{"compatibility", "[SUBJECT]", "Show or set the level: BACKWARD, FORWARD, FULL, these with _TRANSITIVE, or NONE.",
      "--set --reset" SCHEMA_REGISTRY,
      .rules = {{RULE_NEEDS, "--reset", "SUBJECT"}, {RULE_EXCLUDES, "--reset", "--set"}}},
     schema_compatibility},
    {{"mode", "[SUBJECT]", "Show or set the mode: READWRITE, READONLY or IMPORT.",
      "--set --reset --force" SCHEMA_REGISTRY,
      .rules = {{RULE_NEEDS, "--reset", "SUBJECT"}, {RULE_EXCLUDES, "--reset", "--set"}}},
     schema_mode},
    {{"import", "", "Copy another registry with all its contexts, and keep the ids and versions.",
      "--from --from-ca --dry-run --keep-import-mode --schema-registry --schema-registry-ca", .changes = true},
     schema_import_all},
};

static bool schema_check_arguments(const struct schema_subcommand *subcommand, struct schema_arguments *given)
{
    const char *source = given->import.source.registry.options.url;
    int64_t number;
    for (int i = 0; i < given->reference_count; i++)
        if (schema_reference_of(given->references[i]) == NULL)
            return false;
    if (given->subject != NULL && given->subject[0] == '\0')
        return cli_error("The subject must not be empty.");
    if (given->type != NULL && schema_type_of_option(given->type) == SCHEMA_TYPE_COUNT)
        return cli_error("--type must be avro, protobuf or json, not '%s'.", given->type);
    if (subcommand->run == schema_import_all && (source == NULL || source[0] == '\0'))
        return cli_error("import needs --from URL.");
    /* A repeated DELETE of the latest version would delete two. */
    bool is_latest =
        subcommand->run != schema_delete && given->version != NULL && strcmp(given->version, "latest") == 0;
    return (is_latest || cli_number_in("--version", given->version, 1, INT32_MAX, &given->version_number)) &&
           cli_number_in("--id", given->id, 0, INT32_MAX, &number);
}

static int schema_run(struct cli *cli, const struct schema_subcommand *subcommand, struct schema_arguments *given)
{
    struct registry_options *source = &given->import.source.registry.options,
                            *target = &given->session.registry.options;
    given->subject = cli->word_count > 1 ? cli->words[1] : NULL;
    cli->changes |= given->setting != NULL || given->resets;
    /* Before a migration, the variable names the old registry. As the target, it would be a false success. */
    if (subcommand->run == schema_import_all) {
        source->url = cli_registry_url(&given->import.source.registry);
        target->url = target->url != NULL ? target->url : "";
    }
    if (!schema_check_arguments(subcommand, given))
        return CLI_USAGE;
    if (!cli_connect(cli))
        return CLI_FAILED;
    bool is_open = schema_session_open(&given->session, cli, "schema registry");
    given->escaped = schema_session_escape(&given->session, given->subject);
    bool is_done = is_open && subcommand->run(given);
    schema_session_close(&given->session);
    return cli_finish(cli, is_done);
}

static const char schema_examples[] =
    "  ringmain schema register orders-value order.avsc\n"
    "  ringmain schema test payments-value payment.proto --reference money.proto=money:1\n"
    "  ringmain schema compatibility orders-value --set FULL_TRANSITIVE\n"
    "  ringmain schema import --from http://old-registry:8081 --dry-run\n";

int schema_command(int argc, char **argv)
{
    struct schema_arguments given = {0};
    struct cli_registry *source = &given.import.source.registry;
    const struct cli_option options[] = {
        {"--version", "N", "show, test: use this version, which may be latest.\ndelete: delete only this version.",
         .texts = &given.version},
        {"--id", "N", "Show the schema with this id.", .texts = &given.id},
        {"--deleted", NULL, "Include what is soft-deleted.", .flag = &given.has_deleted},
        {"--type", "TYPE", "Read the file as avro, protobuf or json (default: by its name or content).",
         .texts = &given.type},
        {"--reference", "NAME=SUBJECT:N", "Resolve an import, type name or $ref to this version. May be repeated.",
         .texts = given.references, .count = &given.reference_count},
        {"--normalize", NULL, "Ignore the order of properties, imports and options.", .flag = &given.normalizes},
        {"--permanent", NULL, "Remove what is soft-deleted. Its records can then no longer be decoded.",
         .flag = &given.is_permanent},
        {"--set", "VALUE", "Set the level or mode of the subject, or without one the global value.",
         .texts = &given.setting},
        {"--reset", NULL, "Let the subject use the global level or mode.", .flag = &given.resets},
        {"--force", NULL, "Enter the mode IMPORT although there are schemas.", .flag = &given.is_forced},
        {"--from", "URL", "Import from this registry (default $SCHEMA_REGISTRY_URL, which is never the target).",
         .texts = &source->options.url},
        {"--from-ca", "FILE", "Trust these certificate authorities for that URL.", .texts = &source->ca_file},
        {"--dry-run", NULL, "Count what would be imported, and list what would be left out.",
         .flag = &given.import.is_dry_run},
        {"--keep-import-mode", NULL, "Refuse other registrations after the import too, so that it can be repeated.",
         .flag = &given.import.keeps_mode},
        CLI_REGISTRY_OPTIONS(given.session.registry),
    };
    struct cli cli = {.usage = "ringmain schema SUBCOMMAND [SUBJECT [FILE]] [OPTION]...",
                      .examples = schema_examples,
                      CLI_OPTIONS(options),
                      CLI_SUBCOMMANDS(schema_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    return code >= 0 ? code : schema_run(&cli, &schema_subcommands[cli.subcommand], &given);
}
