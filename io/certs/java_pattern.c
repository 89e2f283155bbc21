#include "io/certs/java_pattern.h"

#include "io/base/prefix.h"

#include <openssl/crypto.h>
#include <stdio.h>

struct java_pattern {
    const char *rest;
    char *out;
    bool is_in_class;
};

static void java_pattern_copy(struct java_pattern *pattern, size_t length)
{
    length = strnlen(pattern->rest, length);
    pattern->out = mempcpy(pattern->out, pattern->rest, length);
    pattern->rest += length;
}

static void java_pattern_copy_through(struct java_pattern *pattern, const char *end)
{
    const char *found = strstr(pattern->rest, end);
    java_pattern_copy(pattern, found == NULL ? strlen(pattern->rest) : (size_t)(found - pattern->rest) + strlen(end));
}

/* At \p{ or \P{. In both syntaxes the POSIX classes have only ASCII characters. */
static void java_pattern_take_property(struct java_pattern *pattern)
{
    static const char *const names[][2] = {
        {"Lower}", "lower"}, {"Upper}", "upper"}, {"ASCII}", "ascii"},   {"Alpha}", "alpha"}, {"Digit}", "digit"},
        {"Alnum}", "alnum"}, {"Punct}", "punct"}, {"Graph}", "graph"},   {"Print}", "print"}, {"Blank}", "blank"},
        {"Cntrl}", "cntrl"}, {"Space}", "space"}, {"XDigit}", "xdigit"},
    };
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        if (!string_starts_with(pattern->rest + 3, names[i][0]))
            continue;
        pattern->out += sprintf(pattern->out, pattern->is_in_class ? "[:%s%s:]" : "[[:%s%s:]]",
                                pattern->rest[1] == 'P' ? "^" : "", names[i][1]);
        pattern->rest += 3 + strlen(names[i][0]);
        return;
    }
    java_pattern_copy_through(pattern, "}");
}

static void java_pattern_take_escape(struct java_pattern *pattern)
{
    char letter = pattern->rest[1];
    bool is_property = (letter == 'p' || letter == 'P') && pattern->rest[2] == '{';
    if (is_property)
        java_pattern_take_property(pattern);
    else if (letter == 'Q')
        java_pattern_copy_through(pattern, "\\E");
    else
        java_pattern_copy(pattern, 2);
    bool is_class = is_property || (letter != '\0' && strchr("dDsSwWhH", letter) != NULL);
    if (is_class && pattern->is_in_class && pattern->rest[0] == '-')
        *pattern->out++ = '\\';
}

/* A bracket that is the first member of a class does not close it. */
static void java_pattern_open_class(struct java_pattern *pattern)
{
    size_t length = pattern->rest[1] == '^' ? 2 : 1;
    java_pattern_copy(pattern, length + (pattern->rest[length] == ']'));
    pattern->is_in_class = true;
}

char *java_pattern_translate(struct slice text)
{
    char *source = OPENSSL_strndup((const char *)text.data, text.length);
    char *result = source == NULL ? NULL : OPENSSL_malloc(2 * text.length + 1); /* no part grows by more than half */
    struct java_pattern pattern = {.rest = source, .out = result};
    while (result != NULL && pattern.rest[0] != '\0') {
        if (pattern.rest[0] == '\\') {
            java_pattern_take_escape(&pattern);
        } else if (pattern.rest[0] == '[' && !pattern.is_in_class) {
            java_pattern_open_class(&pattern);
        } else {
            pattern.is_in_class &= pattern.rest[0] != ']';
            java_pattern_copy(&pattern, 1);
        }
    }
    if (result != NULL)
        *pattern.out = '\0';
    OPENSSL_free(source);
    return result;
}
