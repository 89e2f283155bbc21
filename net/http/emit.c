#include "net/http/emit.h"

#include "core/wire/text.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>

enum { REPAIR_BYTES = 1 << 20 };

void emit_init(struct emit *emit, struct mem *mem)
{
    *emit = (struct emit){0};
    wire_writer_init(&emit->out, mem);
}

void emit_fini(struct emit *emit)
{
    wire_writer_fini(&emit->out);
}

static void emit_raw(struct emit *emit, const char *text)
{
    wire_put(&emit->out, text, strlen(text));
}

/* Writes the key and the first bytes of a value. */
static void emit_value(struct emit *emit, const char *key, const char *start)
{
    if (emit->_needs_comma)
        emit_raw(emit, ",");
    emit->_needs_comma = true;
    if (key != NULL) {
        emit_raw(emit, "\"");
        emit_raw(emit, key);
        emit_raw(emit, "\":");
    }
    emit_raw(emit, start);
}

void emit_object(struct emit *emit, const char *key)
{
    emit_value(emit, key, "{");
    emit->_needs_comma = false;
}

void emit_object_end(struct emit *emit)
{
    emit_raw(emit, "}");
    emit->_needs_comma = true;
}

void emit_array(struct emit *emit, const char *key)
{
    emit_value(emit, key, "[");
    emit->_needs_comma = false;
}

void emit_array_end(struct emit *emit)
{
    emit_raw(emit, "]");
    emit->_needs_comma = true;
}

void emit_int(struct emit *emit, const char *key, int64_t number)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, number);
    emit_value(emit, key, text);
}

void emit_optional(struct emit *emit, const char *key, int64_t number)
{
    if (number < 0)
        emit_value(emit, key, "null");
    else
        emit_int(emit, key, number);
}

void emit_real(struct emit *emit, const char *key, double number)
{
    char text[24];
    snprintf(text, sizeof text, "%.6g", number);
    emit_value(emit, key, text);
}

void emit_ms(struct emit *emit, const char *key, int64_t ns)
{
    if (ns < 0)
        emit_value(emit, key, "null");
    else
        emit_real(emit, key, (double)ns / 1e6);
}

void emit_bool(struct emit *emit, const char *key, bool value)
{
    emit_value(emit, key, value ? "true" : "false");
}

void emit_ints(struct emit *emit, const char *key, const int32_t *numbers, int32_t count)
{
    emit_array(emit, key);
    for (int32_t i = 0; i < count; i++)
        emit_int(emit, NULL, numbers[i]);
    emit_array_end(emit);
}

static void emit_escaped(struct emit *emit, struct slice text)
{
    size_t written = 0;
    for (size_t i = 0; i < text.length; i++) {
        uint8_t byte = text.data[i];
        if (byte >= ' ' && byte != '"' && byte != '\\' && byte != '<' && byte != 0x7f)
            continue;
        char escape[8];
        snprintf(escape, sizeof escape, "\\u%04x", byte);
        wire_put(&emit->out, text.data + written, i - written);
        emit_raw(emit, escape);
        written = i + 1;
    }
    wire_put(&emit->out, text.data + written, text.length - written);
}

void emit_text(struct emit *emit, const char *key, struct slice text)
{
    emit_value(emit, key, slice_is_null(text) ? "null" : "\"");
    if (slice_is_null(text))
        return;
    struct arena arena;
    arena_init(&arena, emit->out.mem, REPAIR_BYTES);
    struct slice repaired = text_repair(text, &arena);
    if (slice_is_null(repaired))
        emit->out.failed = true;
    else
        emit_escaped(emit, repaired);
    arena_fini(&arena);
    emit_raw(emit, "\"");
}

void emit_string(struct emit *emit, const char *key, const char *text)
{
    emit_text(emit, key, slice_from_string(text));
}

void emit_base64(struct emit *emit, const char *key, struct slice bytes)
{
    emit_value(emit, key, slice_is_null(bytes) ? "null" : "\"");
    if (slice_is_null(bytes))
        return;
    size_t length = (bytes.length + 2) / 3 * 4;
    uint8_t *text = wire_reserve(&emit->out, length + 1);
    if (text == NULL)
        return;
    EVP_EncodeBlock(text, bytes.data, (int)bytes.length);
    text[length] = '"'; /* in place of the NUL */
}
