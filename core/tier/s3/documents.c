#include "core/tier/s3/documents.h"

#include "core/json/json_scan.h"
#include "core/wire/text.h"
#include "io/base/array.h"
#include "io/base/words.h"

#include <expat.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { XML_DEPTH_MAX = 16, XML_TEXT_SIZE = 8192, S3_PAGE_KEYS_MAX = 10000 };

/* ---- XML ---- */

/* Calls element() at the end of each element, with the text that follows its last child. The root has depth 1. */
struct xml_reader {
    bool (*element)(struct xml_reader *reader, const char *name, const char *text); /* false: the document is invalid */
    XML_Parser parser;
    int depth;
    bool has_failed;
    size_t length;
    char text[XML_TEXT_SIZE];
};

static void xml_fail(struct xml_reader *reader)
{
    reader->has_failed = true;
    XML_StopParser(reader->parser, XML_FALSE);
}

static void xml_on_start(void *context, const char *name, const char **attributes)
{
    struct xml_reader *reader = context;
    reader->length = 0;
    if (++reader->depth > XML_DEPTH_MAX)
        xml_fail(reader);
}

static void xml_on_text(void *context, const char *text, int length)
{
    struct xml_reader *reader = context;
    if ((size_t)length >= sizeof reader->text - reader->length) {
        xml_fail(reader);
        return;
    }
    memcpy(reader->text + reader->length, text, (size_t)length);
    reader->length += (size_t)length;
}

static void xml_on_end(void *context, const char *name)
{
    struct xml_reader *reader = context;
    reader->text[reader->length] = '\0';
    if (!reader->has_failed && !reader->element(reader, name, reader->text))
        xml_fail(reader);
    reader->length = 0;
    reader->depth--;
}

static void xml_on_doctype(void *context, const char *name, const char *system_id, const char *public_id,
                           int has_subset)
{
    xml_fail(context);
}

static enum err xml_read(struct xml_reader *reader, struct slice xml)
{
    if (xml.length > INT32_MAX)
        return ERR_CORRUPT;
    reader->parser = XML_ParserCreate(NULL);
    if (reader->parser == NULL)
        return ERR_NO_MEMORY;
    XML_SetUserData(reader->parser, reader);
    XML_SetElementHandler(reader->parser, xml_on_start, xml_on_end);
    XML_SetCharacterDataHandler(reader->parser, xml_on_text);
    XML_SetStartDoctypeDeclHandler(reader->parser, xml_on_doctype);
    bool is_valid = XML_Parse(reader->parser, (const char *)xml.data, (int)xml.length, XML_TRUE) == XML_STATUS_OK;
    XML_ParserFree(reader->parser);
    return is_valid && !reader->has_failed ? ERR_OK : ERR_CORRUPT;
}

/* ISO 8601 in UTC, without the fraction of the second. 0: invalid. */
static int64_t s3_parse_time(const char *text)
{
    struct tm parts = {0};
    return text == NULL || strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) == NULL ? 0 : timegm(&parts) * 1000LL;
}

/* ---- errors ---- */

struct s3_error_reader {
    struct xml_reader xml;
    struct s3_error *error;
};

static bool s3_error_element(struct xml_reader *xml, const char *name, const char *text)
{
    struct s3_error *error = CONTAINER_OF(xml, struct s3_error_reader, xml)->error;
    if (strcmp(name, "Code") == 0)
        text_quotable(slice_from_string(text), error->code, sizeof error->code);
    else if (strcmp(name, "Message") == 0)
        text_quotable(slice_from_string(text), error->message, sizeof error->message);
    else if (strcmp(name, "Region") == 0 && s3_is_region(text))
        snprintf(error->region, sizeof error->region, "%s", text);
    return true;
}

void s3_parse_error(struct slice xml, struct s3_error *error)
{
    *error = (struct s3_error){0};
    struct s3_error_reader reader = {.xml.element = s3_error_element, .error = error};
    enum err err = xml_read(&reader.xml, xml);
    MAYBE(err != ERR_OK); /* the body may have been cut after the code */
}

/* ---- listings ---- */

struct s3_page_reader {
    struct xml_reader xml;
    struct arena *arena;
    struct s3_page *page;
    struct s3_entry entry;
    bool is_encoded, has_truncation, is_truncated;
};

static bool s3_page_entry_element(struct s3_page_reader *reader, const char *name, const char *text)
{
    size_t length = strlen(text);
    if (strcmp(name, "Key") == 0) {
        reader->entry.key = arena_string(reader->arena, text, length);
    } else if (strcmp(name, "Size") == 0) {
        reader->entry.size_bytes = strtoll(text, NULL, 10);
        return length > 0 && length <= 18 && strspn(text, "0123456789") == length;
    } else if (strcmp(name, "LastModified") == 0) {
        reader->entry.modified_ms = s3_parse_time(text);
    } else if (strcmp(name, "StorageClass") == 0) {
        reader->entry.is_archived = strcmp(text, "GLACIER") == 0 || strcmp(text, "DEEP_ARCHIVE") == 0;
    }
    return true;
}

static bool s3_page_element(struct xml_reader *xml, const char *name, const char *text)
{
    struct s3_page_reader *reader = CONTAINER_OF(xml, struct s3_page_reader, xml);
    struct s3_page *page = reader->page;
    if (xml->depth == 1)
        return strcmp(name, "ListBucketResult") == 0;
    if (xml->depth > 2)
        return xml->depth > 3 || s3_page_entry_element(reader, name, text);
    if (strcmp(name, "Contents") == 0) {
        if (reader->entry.key == NULL || reader->entry.size_bytes < 0 || reader->entry.modified_ms <= 0 ||
            page->count == S3_PAGE_KEYS_MAX)
            return false;
        ARRAY_APPEND(reader->arena, page->entries, page->count, &reader->entry);
    } else if (strcmp(name, "IsTruncated") == 0) {
        reader->is_truncated = strcmp(text, "true") == 0;
        reader->has_truncation = reader->is_truncated || strcmp(text, "false") == 0;
    } else if (strcmp(name, "NextContinuationToken") == 0 && text[0] != '\0') {
        page->next_token = arena_string(reader->arena, text, strlen(text));
    } else if (strcmp(name, "EncodingType") == 0) {
        reader->is_encoded = strcmp(text, "url") == 0;
    }
    reader->entry = (struct s3_entry){.size_bytes = -1};
    return !reader->arena->failed;
}

/* In place. S3 writes a space as a plus sign. */
static bool s3_decode_key(char *key)
{
    const char *from = key;
    for (; *from != '\0'; from++, key++) {
        if (*from != '%') {
            *key = (char)(*from == '+' ? ' ' : *from);
            continue;
        }
        if (strspn(from + 1, "0123456789abcdefABCDEF") < 2)
            return false;
        *key = (char)strtol((char[]){from[1], from[2], '\0'}, NULL, 16);
        if (*key == '\0')
            return false;
        from += 2;
    }
    *key = '\0';
    return true;
}

enum err s3_parse_page(struct slice xml, struct arena *arena, struct s3_page *page)
{
    *page = (struct s3_page){0};
    struct s3_page_reader reader = {
        .xml.element = s3_page_element, .arena = arena, .page = page, .entry.size_bytes = -1};
    enum err err = xml_read(&reader.xml, xml);
    if (arena->failed || err != ERR_OK)
        return arena->failed ? ERR_NO_MEMORY : err;
    if (!reader.has_truncation || (reader.is_truncated && page->next_token == NULL))
        return ERR_CORRUPT;
    if (!reader.is_truncated)
        page->next_token = NULL;
    for (int i = 0; i < page->count; i++) {
        char *key = (char *)page->entries[i].key;
        if ((reader.is_encoded && !s3_decode_key(key)) || strlen(key) >= S3_KEY_SIZE)
            return ERR_CORRUPT;
    }
    return ERR_OK;
}

/* ---- credentials ---- */

struct s3_role_reader {
    struct xml_reader xml;
    struct s3_keys keys;
};

static bool s3_copy_whole(char *to, size_t size, const char *text)
{
    return (size_t)snprintf(to, size, "%s", text) < size;
}

static bool s3_role_element(struct xml_reader *xml, const char *name, const char *text)
{
    struct s3_keys *keys = &CONTAINER_OF(xml, struct s3_role_reader, xml)->keys;
    if (strcmp(name, "AccessKeyId") == 0)
        return s3_copy_whole(keys->id, sizeof keys->id, text);
    if (strcmp(name, "SecretAccessKey") == 0)
        return s3_copy_whole(keys->secret, sizeof keys->secret, text);
    if (strcmp(name, "SessionToken") == 0)
        return s3_copy_whole(keys->token, sizeof keys->token, text);
    if (strcmp(name, "Expiration") == 0)
        keys->expires_ms = s3_parse_time(text);
    return true;
}

bool s3_parse_role_keys(struct slice xml, struct s3_keys *keys)
{
    struct s3_role_reader reader = {.xml.element = s3_role_element};
    bool is_valid = xml_read(&reader.xml, xml) == ERR_OK &&
                    s3_keys_set(keys, slice_from_string(reader.keys.id), slice_from_string(reader.keys.secret),
                                slice_from_string(reader.keys.token));
    keys->expires_ms = reader.keys.expires_ms;
    return is_valid;
}

bool s3_parse_metadata_keys(struct slice json, struct s3_keys *keys)
{
    struct s3_keys room;
    char time[64];
    struct json_span root;
    struct json_fault fault;
    if (!json_scan(json, &root, &fault))
        return false;
    struct json_span given_token = json_member_named(root, SLICE_LITERAL("Token"));
    struct slice id = json_span_copy(json_member_named(root, SLICE_LITERAL("AccessKeyId")), room.id, sizeof room.id);
    struct slice secret =
        json_span_copy(json_member_named(root, SLICE_LITERAL("SecretAccessKey")), room.secret, sizeof room.secret);
    struct slice token = json_span_copy(given_token, room.token, sizeof room.token);
    struct slice expiration = json_span_copy(json_member_named(root, SLICE_LITERAL("Expiration")), time, sizeof time);
    if ((given_token.kind == JSON_KIND_STRING && slice_is_null(token)) || !s3_keys_set(keys, id, secret, token))
        return false;
    keys->expires_ms = s3_parse_time((const char *)expiration.data);
    return true;
}

/* The last value of `name = value` or `name: value` in the section. "" is what precedes the first section. As in AWS's
 * command line, the case of the name does not matter. */
static struct slice s3_ini_value(struct slice text, const char *section, const char *name)
{
    struct slice value = SLICE_NULL;
    bool is_inside = section[0] == '\0';
    for (size_t pos = 0; pos < text.length;) {
        const uint8_t *newline = memchr(text.data + pos, '\n', text.length - pos);
        size_t end = newline == NULL ? text.length : (size_t)(newline - text.data);
        struct slice line = slice_trim(slice_of(text.data + pos, end - pos));
        const uint8_t *bracket = memchr(line.data, ']', line.length);
        size_t left = 0;
        while (left < line.length && line.data[left] != '=' && line.data[left] != ':')
            left++;
        if (bracket != NULL && line.data[0] == '[')
            is_inside =
                slice_equal_string(slice_trim(slice_of(line.data + 1, (size_t)(bracket - line.data) - 1)), section);
        else if (is_inside && left < line.length && words_equal(slice_trim(slice_of(line.data, left)), name))
            value = slice_trim(slice_of(line.data + left + 1, line.length - left - 1));
        pos = end + 1;
    }
    return value;
}

bool s3_parse_profile_keys(struct slice ini, const char *profile, struct s3_keys *keys)
{
    return s3_keys_set(keys, s3_ini_value(ini, profile, "aws_access_key_id"),
                       s3_ini_value(ini, profile, "aws_secret_access_key"),
                       s3_ini_value(ini, profile, "aws_session_token"));
}

static struct slice s3_property(struct slice properties, const char *long_name)
{
    struct slice value = s3_ini_value(properties, "", long_name);
    return slice_is_null(value) ? s3_ini_value(properties, "", long_name + strlen("rsm.config.storage.")) : value;
}

bool s3_parse_property_keys(struct slice properties, struct s3_keys *keys)
{
    return s3_keys_set(keys, s3_property(properties, "rsm.config.storage.aws.access.key.id"),
                       s3_property(properties, "rsm.config.storage.aws.secret.access.key"),
                       s3_property(properties, "rsm.config.storage.aws.session.token"));
}
