#include "net/client/schema_load.h"

#include "core/registry/context.h"
#include "net/client/registry_encoder.h"

enum { LOAD_REFERENCES_MAX = 256 };

struct registry_document {
    struct registry_document *referrer;
    struct schema_import import;
    struct slice context;         /* of the references that name none */
    struct json_items references; /* that are left */
};

static void schema_load_fail(struct schema_load *load, enum registry_result result, const char *why)
{
    bool is_short = why == NULL || load->kept.failed || load->scratch.failed;
    bool is_large = load->kept.total + load->scratch.total > load->kept.limit / 2;
    load->result = is_short && !is_large ? REGISTRY_FAILED : result; /* a shortage may pass */
    load->why = is_short ? "the schema needs too much memory" : why;
}

static void schema_load_request(struct schema_load *load, const char *target)
{
    load->query.target = target;
    load->result = REGISTRY_WAITING;
    if (target == NULL || load->scratch.failed || load->kept.failed)
        schema_load_fail(load, REGISTRY_FAILED, NULL);
}

static void schema_load_parse(struct schema_load *load, struct slice text)
{
    struct schema_names names = {.arena = &load->kept};
    const struct schema_source source = {
        .text = text, .imports = load->_imports, .import_count = (size_t)load->_import_count};
    load->schema.parsed = load->scratch.failed ? NULL : schema_format_of(load->schema.type)->parse(&names, &source);
    load->result = REGISTRY_DONE;
    if (load->schema.parsed == NULL)
        schema_load_fail(load, REGISTRY_UNUSABLE, names.why);
}

static void schema_load_append_record_name(struct schema_load *load)
{
    struct schema_names names = {.arena = &load->scratch};
    struct registry_found *schema = &load->schema;
    const struct schema_record_name *list;
    if (schema_format_of(schema->type)->list_names(&names, schema->parsed, &list) == 0)
        schema_load_fail(load, REGISTRY_UNUSABLE, "it has no record name for the subject");
    else
        schema->subject = slice_from_string(
            arena_printf(&load->kept, "%.*s%.*s", SLICE_ARG(schema->subject), SLICE_ARG(list[0].name)));
}

static void schema_load_register(struct schema_load *load, const struct registry_selector *selector)
{
    struct arena *arena = &load->scratch;
    struct json_writer body;
    load->schema.type = selector->type;
    schema_load_parse(load, selector->text);
    if (load->result == REGISTRY_DONE && selector->appends_record_name)
        schema_load_append_record_name(load);
    if (load->result != REGISTRY_DONE)
        return;
    json_writer_init(&body, arena->mem, arena->limit);
    json_write_open(&body, '{');
    json_put_text(&body, "schemaType", schema_format_of(selector->type)->name);
    json_put_string(&body, "schema", selector->text);
    json_write_close(&body, '}');
    load->query.method = IO_HTTP_POST;
    load->query.body = buffer_finish(&body.buffer, arena);
    schema_load_request(
        load, arena_printf(arena, "/subjects/%s/versions", registry_client_escape(arena, load->schema.subject)));
}

static const char *schema_load_version_target(struct arena *arena, struct slice subject, int64_t version)
{
    const char *name = registry_client_escape(arena, subject);
    return version > 0 ? arena_printf(arena, "/subjects/%s/versions/%lld", name, (long long)version)
                       : arena_printf(arena, "/subjects/%s/versions/latest", name);
}

void schema_load_begin(struct schema_load *load, const struct registry_selector *selector)
{
    struct arena *arena = &load->scratch;
    struct slice subject = selector->subject.length > 0 ? selector->subject : SLICE_LITERAL("");
    subject.data = arena_copy(&load->kept, subject.data, subject.length);
    load->schema =
        (struct registry_found){.id = selector->has_id ? selector->id : -1, .version = -1, .subject = subject};
    if (subject.data == NULL)
        schema_load_fail(load, REGISTRY_FAILED, NULL);
    else if (selector->guid.length > 0)
        schema_load_request(load, arena_printf(arena, "/schemas/guids/%.*s", SLICE_ARG(selector->guid)));
    else if (selector->topic.length > 0)
        schema_load_request(load, arena_printf(arena, "/schemas/ids/%lld?" REGISTRY_RECORD_SUBJECT "=%s-%s",
                                               (long long)selector->id, registry_client_escape(arena, selector->topic),
                                               registry_part_name(selector->part)));
    else if (selector->has_id)
        schema_load_request(load, arena_printf(arena, "/schemas/ids/%lld%s%s", (long long)selector->id,
                                               subject.length > 0 ? "?subject=" : "",
                                               registry_client_escape(arena, subject)));
    else if (!slice_is_null(selector->text))
        schema_load_register(load, selector);
    else
        schema_load_request(load, schema_load_version_target(arena, subject, selector->version));
}

/* ---- responses ---- */

/* Empty if the member is not a string. */
static struct slice schema_load_text(struct schema_load *load, struct json_span object, const char *name)
{
    struct json_span string = json_member_named(object, slice_from_string(name));
    uint8_t *buffer = arena_reserve(&load->scratch, string.text.length);
    return buffer == NULL || string.kind != JSON_KIND_STRING ? SLICE_LITERAL("") : json_span_string(string, buffer);
}

static int64_t schema_load_number(struct json_span object, const char *name, int64_t otherwise)
{
    int64_t number;
    return json_span_int64(json_member_named(object, slice_from_string(name)), &number) ? number : otherwise;
}

/* False: it has been requested before. */
static bool schema_load_reference(struct schema_load *load, struct json_span reference)
{
    struct slice subject = schema_load_text(load, reference, "subject");
    if (subject.length > 0 && !registry_is_qualified(subject))
        subject = registry_qualify(load->_document->context, subject, &load->scratch);
    load->_reference_context = registry_context_of(subject);
    int64_t version = schema_load_number(reference, "version", 0);
    const char *target = schema_load_version_target(&load->scratch, subject, version);
    load->_reference_name = schema_load_text(load, reference, "name");
    const char *key =
        target == NULL ? NULL : arena_printf(&load->scratch, "%s %.*s", target, SLICE_ARG(load->_reference_name));
    if (key == NULL || subject.length == 0 || version == 0) {
        schema_load_fail(load, REGISTRY_UNUSABLE, "a reference has no subject or no version");
    } else if (names_contain(&load->_requested, key)) {
        return false;
    } else if (load->_requested.count == LOAD_REFERENCES_MAX) {
        schema_load_fail(load, REGISTRY_UNUSABLE, "it has more than 256 references");
    } else {
        names_add(&load->_requested, &load->scratch, key);
        schema_load_request(load, target);
    }
    return true;
}

/* Depth first, so that each import comes after those that it uses. */
static void schema_load_advance(struct schema_load *load)
{
    for (;; load->_document = load->_document->referrer) {
        for (struct json_span reference; json_next_element(&load->_document->references, &reference);)
            if (schema_load_reference(load, reference))
                return;
        if (load->_document->referrer == NULL)
            break;
        ARRAY_APPEND(&load->scratch, load->_imports, load->_import_count, &load->_document->import);
    }
    schema_load_parse(load, load->_document->import.text);
}

/* schemaType is absent for Avro, and Apicurio also leaves it out for Protobuf, which is never JSON. */
enum schema_type registry_client_type(struct json_span document, struct slice text)
{
    struct json_span name = json_member_named(document, SLICE_LITERAL("schemaType")), root;
    struct json_fault fault;
    enum schema_type type = SCHEMA_AVRO;
    if (name.kind != JSON_KIND_STRING)
        return json_scan(text, &root, &fault) ? SCHEMA_AVRO : SCHEMA_PROTOBUF;
    while (type < SCHEMA_TYPE_COUNT && !json_span_equals(name, slice_from_string(schema_format_of(type)->name)))
        type++;
    return type;
}

static struct slice schema_load_context(struct schema_load *load, struct json_span body)
{
    struct slice subject = schema_load_text(load, body, "subject");
    struct slice context = registry_context_of(registry_is_qualified(subject) ? subject : load->schema.subject);
    const uint8_t *copy = context.length == 0 ? NULL : arena_copy(&load->kept, context.data, context.length);
    return copy == NULL ? REGISTRY_DEFAULT_CONTEXT : slice_of(copy, context.length);
}

static void schema_load_add_document(struct schema_load *load, struct json_span body)
{
    struct registry_document *document = ARENA_NEW(&load->scratch, struct registry_document);
    body.text.data = arena_copy(&load->scratch, body.text.data, body.text.length);
    if (document == NULL || body.text.data == NULL) {
        schema_load_fail(load, REGISTRY_UNUSABLE, NULL);
        return;
    }
    *document = (struct registry_document){
        .referrer = load->_document,
        .context = load->_reference_context,
        .import = {.name = load->_reference_name, .text = schema_load_text(load, body, "schema")},
        .references = json_items_of(json_member_named(body, SLICE_LITERAL("references")))};
    if (load->_document == NULL) {
        load->schema.type = registry_client_type(body, document->import.text);
        document->context = load->schema.context = schema_load_context(load, body);
    }
    load->_document = document;
    if (load->schema.type == SCHEMA_TYPE_COUNT)
        schema_load_fail(load, REGISTRY_UNUSABLE, "it is of an unknown type");
    else
        schema_load_advance(load);
}

static void schema_load_take_error(struct schema_load *load, const struct registry_reply *reply)
{
    const char *target = load->query.target, *hint = strstr(target, "?" REGISTRY_RECORD_SUBJECT);
    bool is_missing = registry_reply_is_missing(reply), is_reference = load->_document != NULL;
    int status = reply->status;
    if (is_missing && is_reference && strchr(target, '?') == NULL) /* old records may have soft-deleted schemas */
        schema_load_request(load, arena_printf(&load->scratch, "%s?deleted=true", target));
    else if (is_missing)
        schema_load_fail(load, is_reference ? REGISTRY_UNUSABLE : REGISTRY_UNKNOWN_SCHEMA,
                         arena_printf(&load->kept, "the registry has no %.*s",
                                      (int)(hint == NULL ? strlen(target) : (size_t)(hint - target)), target));
    else if (status == 409 && load->query.method == IO_HTTP_GET)
        schema_load_fail(load, REGISTRY_UNUSABLE,
                         "several contexts have this id; the commands choose one with --schema-context");
    else if (status == 409 || status == 413 || status == 422)
        schema_load_fail(load, REGISTRY_UNUSABLE, arena_printf(&load->kept, "%s", reply->why));
    else
        schema_load_fail(load, status == 403 ? REGISTRY_NO_ACCESS : REGISTRY_FAILED,
                         arena_printf(&load->kept, "the request %s to the schema registry failed: %s", target,
                                      status == 200 ? "the response has no schema" : reply->why));
}

void schema_load_take(struct schema_load *load, const struct registry_reply *reply)
{
    bool is_registration = load->query.method == IO_HTTP_POST;
    if (reply->status != 200 ||
        (!is_registration && json_member_named(reply->body, SLICE_LITERAL("schema")).kind != JSON_KIND_STRING)) {
        schema_load_take_error(load, reply);
        return;
    }
    if (load->_document == NULL) {
        load->schema.id = schema_load_number(reply->body, "id", load->schema.id);
        load->schema.version = schema_load_number(reply->body, "version", -1);
    }
    if (is_registration)
        load->result = REGISTRY_DONE;
    else
        schema_load_add_document(load, reply->body);
}
