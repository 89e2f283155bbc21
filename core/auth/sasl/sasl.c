#include "core/auth/sasl/sasl.h"

static const char *const sasl_names[SASL_MECHANISM_COUNT] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER",
                                                             "GSSAPI"};

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    return sasl_names[mechanism];
}

bool sasl_mechanism_parse(struct slice name, enum sasl_mechanism *mechanism)
{
    for (int i = 0; i < SASL_MECHANISM_COUNT; i++)
        if (slice_equal_string(name, sasl_names[i])) {
            *mechanism = (enum sasl_mechanism)i;
            return true;
        }
    return false;
}

enum sasl_status sasl_fail(struct sasl_result *result, const char *reason)
{
    result->reason = reason;
    return SASL_FAILED;
}

enum sasl_status sasl_fail_for_now(struct sasl_result *result, const char *reason)
{
    result->is_temporary = true;
    return sasl_fail(result, reason);
}

void sasl_assert_accepted(const struct sasl_result *result)
{
    ASSERT(result->user[0] != '\0' && result->reason == NULL && !result->is_temporary);
}

bool sasl_set_user(struct sasl_result *result, struct slice name)
{
    if (name.length == 0 || name.length >= SASL_NAME_SIZE || memchr(name.data, '\0', name.length) != NULL)
        return false;
    memcpy(result->user, name.data, name.length);
    result->user[name.length] = '\0';
    return true;
}

struct slice sasl_take_field(struct slice *rest, uint8_t separator)
{
    struct slice all = *rest;
    const uint8_t *at = all.length == 0 ? NULL : memchr(all.data, separator, all.length);
    if (at == NULL) {
        *rest = SLICE_NULL;
        return all;
    }
    size_t length = (size_t)(at - all.data);
    *rest = slice_of(at + 1, all.length - length - 1);
    return slice_of(all.data, length);
}

bool sasl_skip(struct slice *text, const char *prefix)
{
    size_t length = strlen(prefix);
    if (text->length < length || memcmp(text->data, prefix, length) != 0)
        return false;
    *text = slice_of(text->data + length, text->length - length);
    return true;
}

bool sasl_name_decode(struct slice text, char name[SASL_NAME_SIZE])
{
    size_t length = 0;
    while (text.length > 0 && length < SASL_NAME_SIZE - 1) {
        if (sasl_skip(&text, "=2C")) {
            name[length++] = ',';
        } else if (sasl_skip(&text, "=3D")) {
            name[length++] = '=';
        } else if (text.data[0] == '=' || text.data[0] == '\0') {
            break;
        } else {
            name[length++] = (char)text.data[0];
            text = slice_of(text.data + 1, text.length - 1);
        }
    }
    name[length] = '\0';
    return length > 0 && text.length == 0;
}

void sasl_name_encode(struct page *page, const char *name)
{
    for (; *name != '\0'; name++)
        if (*name == ',' || *name == '=')
            page_add(page, "=%02X", (unsigned)*name);
        else
            page_add(page, "%c", *name);
}

bool sasl_take_header(struct slice *message, char authzid[SASL_NAME_SIZE])
{
    authzid[0] = '\0';
    if (!sasl_skip(message, "n,"))
        return false;
    struct slice field = sasl_take_field(message, ',');
    if (slice_is_null(*message))
        return false;
    return field.length == 0 || (sasl_skip(&field, "a=") && sasl_name_decode(field, authzid));
}
