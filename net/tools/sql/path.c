#include "net/tools/sql/path.h"

#include <ctype.h>

struct sql_path_step {
    struct slice name; /* null for an array index */
    size_t index;
    bool counts_from_end;
};

/* These return the position after the step, or NULL if it is invalid. at: after the dot or the bracket. */
static const uint8_t *sql_path_take_name(const uint8_t *at, const uint8_t *end, struct sql_path_step *step)
{
    if (at < end && *at == '"') {
        const uint8_t *quote = memchr(at + 1, '"', (size_t)(end - at - 1));
        if (quote != NULL)
            step->name = slice_of(at + 1, (size_t)(quote - at - 1));
        return quote == NULL ? NULL : quote + 1;
    }
    const uint8_t *start = at;
    while (at < end && *at != '.' && *at != '[')
        at++;
    step->name = slice_of(start, (size_t)(at - start));
    return at > start ? at : NULL;
}

static const uint8_t *sql_path_take_index(const uint8_t *at, const uint8_t *end, struct sql_path_step *step)
{
    step->counts_from_end = end - at >= 2 && at[0] == '#';
    if (step->counts_from_end && at[1] != '-')
        return at[1] == ']' ? at + 2 : NULL;
    at += step->counts_from_end ? 2 : 0;
    const uint8_t *start = at;
    for (; at < end && isdigit(*at); at++)
        step->index = MIN(step->index * 10 + (size_t)(*at - '0'), UINT32_MAX);
    return at > start && at < end && *at == ']' ? at + 1 : NULL;
}

static const uint8_t *sql_path_take_step(const uint8_t *at, const uint8_t *end, struct sql_path_step *step)
{
    *step = (struct sql_path_step){0};
    if (*at == '.')
        return sql_path_take_name(at + 1, end, step);
    return *at == '[' ? sql_path_take_index(at + 1, end, step) : NULL;
}

bool sql_path_append(struct buffer *path, struct slice operand)
{
    struct sql_path_step step;
    size_t start = path->length;
    if (operand.length == 0)
        return false;
    bool is_index = isdigit(operand.data[0]);
    if (operand.data[0] == '$')
        operand = slice_of(operand.data + 1, operand.length - 1);
    else if (operand.data[0] != '[')
        buffer_append(path, slice_of(is_index ? "[" : ".", 1));
    buffer_append(path, operand);
    buffer_append(path, slice_of("]", is_index));
    struct slice text = buffer_slice(path);
    const uint8_t *at = text.data + start, *end = text.data + text.length;
    while (at != NULL && at < end)
        at = sql_path_take_step(at, end, &step);
    return at != NULL;
}

struct json_span sql_path_find(const struct json_index *document, struct slice path)
{
    struct json_span span = document->root;
    struct sql_path_step step;
    for (const uint8_t *at = path.data, *end = at + path.length; at < end && span.kind != JSON_KIND_MISSING;) {
        bool is_first = at == path.data;
        at = sql_path_take_step(at, end, &step);
        ASSERT(at != NULL);
        if (!slice_is_null(step.name))
            span = is_first ? json_index_find(document, step.name) : json_member_named(span, step.name);
        else
            span = json_element_at(span, step.counts_from_end ? json_item_count(span) - step.index : step.index);
    }
    return span;
}

static struct json_span sql_path_element_types(struct json_span types, size_t index)
{
    struct json_items items = json_items_of(types);
    struct json_span found = {0}, next;
    for (size_t i = 0; i <= index && json_next_element(&items, &next); i++)
        if (!json_span_equals(next, SLICE_LITERAL("")))
            found = next;
    return found;
}

struct json_span sql_path_find_types(struct json_span types, struct slice path)
{
    struct sql_path_step step;
    for (const uint8_t *at = path.data, *end = at + path.length; at < end;) {
        at = sql_path_take_step(at, end, &step);
        ASSERT(at != NULL);
        if (!slice_is_null(step.name))
            types = json_member_named(types.kind == JSON_KIND_ARRAY ? json_element_at(types, 1) : types, step.name);
        else
            types =
                sql_path_element_types(types, step.counts_from_end ? json_item_count(types) - step.index : step.index);
    }
    return types;
}

static struct sql_value sql_value_of_string(struct json_span span, struct json_writer *buffer)
{
    uint8_t *bytes = span.has_escapes ? json_write_reserve(buffer, span.text.length) : NULL;
    return buffer->buffer.failed ? (struct sql_value){.type = SQL_NULL} : sql_text(json_span_string(span, bytes));
}

struct sql_value sql_value_of_json(struct json_span span, struct json_writer *buffer)
{
    int64_t integer;
    json_writer_reset(buffer);
    switch (span.kind) {
    case JSON_KIND_FALSE:
    case JSON_KIND_TRUE:
        return sql_integer(span.kind == JSON_KIND_TRUE);
    case JSON_KIND_INTEGER:
    case JSON_KIND_REAL:
        if (json_span_int64(span, &integer))
            return sql_integer(integer);
        return (struct sql_value){.type = SQL_REAL, .real = json_span_double(span)};
    case JSON_KIND_STRING:
        return sql_value_of_string(span, buffer);
    case JSON_KIND_ARRAY:
    case JSON_KIND_OBJECT:
        json_write_json(buffer, span.text);
        return sql_text(json_writer_text(buffer));
    default:
        return (struct sql_value){.type = SQL_NULL};
    }
}
