#include "core/wire/log_value.h"

#include "core/wire/text.h"
#include "io/base/check.h"

#include <ctype.h>

const char *log_value_quoted(struct slice text, char *out, size_t capacity)
{
    enum { TAIL_BYTES = 5, CHARACTER_BYTES_MAX = 4 }; /* the tail is three dots, a quote and the NUL */
    char printable[LOG_NAME_SIZE + CHARACTER_BYTES_MAX];
    ASSERT(capacity > TAIL_BYTES + CHARACTER_BYTES_MAX && capacity <= LOG_NAME_SIZE);
    const char *at = text_printable(text, printable, sizeof printable);
    size_t length = 0;
    out[length++] = '"';
    while (*at != '\0' && length + CHARACTER_BYTES_MAX + TAIL_BYTES <= capacity) {
        if (*at == '"' || *at == '\\')
            out[length++] = '\\';
        do
            out[length++] = *at++;
        while (((uint8_t)*at & 0xc0) == 0x80);
    }
    const char *tail = *at == '\0' ? "\"" : "...\"";
    memcpy(out + length, tail, strlen(tail) + 1);
    return out;
}

const char *log_value(struct slice text, char *out, size_t capacity)
{
    bool is_plain = text.length > 0 && text.length < capacity;
    for (size_t i = 0; is_plain && i < text.length; i++)
        is_plain = isalnum(text.data[i]) || text.data[i] == '.' || text.data[i] == '_' || text.data[i] == '-';
    return is_plain ? text_printable(text, out, capacity) : log_value_quoted(text, out, capacity);
}
