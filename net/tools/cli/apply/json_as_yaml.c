#include "net/tools/cli/apply/json_as_yaml.h"

#include "io/base/hex.h"
#include "io/base/prefix.h"
#include "io/base/utf8.h"

#include <stdio.h>

enum { JSON_ESCAPE_BYTES = 6, YAML_ESCAPE_BYTES = 10 };

bool json_as_yaml_needs_escape(uint32_t code)
{
    return utf8_is_control(code) || code == 0x2028 || code == 0x2029 || code == 0xfeff || code == 0xfffe ||
           code == 0xffff;
}

/* The value of an escape with four digits, or -1. */
static int32_t json_as_yaml_read_escape(const uint8_t *at, const uint8_t *end)
{
    int32_t value = 0;
    if (end - at < JSON_ESCAPE_BYTES || at[0] != '\\' || at[1] != 'u')
        return -1;
    for (int i = 2; i < JSON_ESCAPE_BYTES; i++) {
        if (hex_digit_value(at[i]) < 0)
            return -1;
        value = value * 16 + hex_digit_value(at[i]);
    }
    return value;
}

/* Returns the length of one character or escape in a string. *code is 0 if it can stay as it is. */
static size_t json_as_yaml_read(const uint8_t *at, const uint8_t *end, uint32_t *code)
{
    int32_t high = json_as_yaml_read_escape(at, end);
    int32_t low = high < 0 ? -1 : json_as_yaml_read_escape(at + JSON_ESCAPE_BYTES, end);
    if (high >= 0xd800 && high < 0xdc00 && low >= 0xdc00 && low < 0xe000) {
        *code = (uint32_t)(0x10000 + (high - 0xd800) * 0x400 + (low - 0xdc00));
        return (size_t)2 * JSON_ESCAPE_BYTES;
    }
    size_t length = utf8_decode(at, end, code);
    if (length == 0 || *code < ' ' || !json_as_yaml_needs_escape(*code))
        *code = 0;
    return *at == '\\' && end - at > 1 ? 2 : MAX(length, 1);
}

/* Returns the new length, or 0 if nothing changes. `out` may be NULL. Single quotes and comments show that it is YAML.
 */
static size_t json_as_yaml_write(struct slice text, char *out)
{
    size_t written = 0;
    bool is_in_string = false, has_changed = false;
    for (const uint8_t *at = text.data, *end = at + text.length; at < end;) {
        uint32_t code = 0;
        size_t length = is_in_string ? json_as_yaml_read(at, end, &code) : 1;
        if (!is_in_string && (*at == '\'' || *at == '#'))
            return 0;
        if (out != NULL && code != 0)
            snprintf(out + written, YAML_ESCAPE_BYTES + 1, "\\U%08x", code);
        else if (out != NULL)
            memcpy(out + written, at, length);
        is_in_string ^= *at == '"';
        has_changed |= code != 0;
        written += code != 0 ? YAML_ESCAPE_BYTES : length;
        at += length;
    }
    return has_changed ? written : 0;
}

struct slice json_as_yaml(struct slice text, struct arena *arena)
{
    size_t length = slice_starts_with(slice_trim(text), SLICE_LITERAL("{")) ? json_as_yaml_write(text, NULL) : 0;
    char *copy = length == 0 ? NULL : arena_alloc(arena, length + 1);
    return copy == NULL ? text : slice_of(copy, json_as_yaml_write(text, copy));
}
