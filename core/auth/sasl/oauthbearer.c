#include "core/auth/sasl/oauthbearer.h"

#include <strings.h>

enum { OAUTHBEARER_SEPARATOR = 1 };

static bool oauthbearer_is_letter(uint8_t c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

bool oauthbearer_is_token(struct slice text)
{
    for (size_t i = 0; i < text.length; i++) {
        uint8_t c = text.data[i];
        if (!oauthbearer_is_letter(c) && (c < '0' || c > '9') && (c == '\0' || strchr("-._~+/=", c) == NULL))
            return false;
    }
    return text.length > 0;
}

static bool oauthbearer_is_pair(struct slice key, struct slice value)
{
    for (size_t i = 0; i < key.length; i++)
        if (!oauthbearer_is_letter(key.data[i]))
            return false;
    for (size_t i = 0; i < value.length; i++) {
        uint8_t c = value.data[i];
        if ((c < ' ' || c > '~') && c != '\t' && c != '\r' && c != '\n')
            return false;
    }
    return key.length > 0 && !slice_is_null(value);
}

static bool oauthbearer_read_auth(struct slice value, struct slice *token)
{
    struct slice scheme = sasl_take_field(&value, ' ');
    while (sasl_skip(&value, " "))
        continue;
    *token = value;
    return scheme.length == 6 && strncasecmp((const char *)scheme.data, "Bearer", 6) == 0 &&
           oauthbearer_is_token(value);
}

bool oauthbearer_read(struct slice message, char authzid[SASL_NAME_SIZE], struct slice *token)
{
    *token = SLICE_NULL;
    if (!sasl_take_header(&message, authzid) || !sasl_skip(&message, "\1"))
        return false;
    while (!slice_equal_string(message, "\1")) {
        struct slice value = sasl_take_field(&message, OAUTHBEARER_SEPARATOR);
        struct slice key = sasl_take_field(&value, '=');
        if (!oauthbearer_is_pair(key, value))
            return false;
        if (slice_equal_string(key, "auth") && (!slice_is_null(*token) || !oauthbearer_read_auth(value, token)))
            return false;
    }
    return !slice_is_null(*token);
}

void oauthbearer_client_message(struct slice token, const struct jaas_module *module, struct page *out)
{
    page_add(out, "n,,\1auth=Bearer %.*s\1", SLICE_ARG(token));
    for (const struct jaas_option *option = module == NULL ? NULL : module->options; option != NULL;
         option = option->next) {
        struct slice name = slice_from_string(option->name);
        if (sasl_skip(&name, "extension_") || sasl_skip(&name, "unsecuredLoginExtension_"))
            page_add(out, "%.*s=%s\1", SLICE_ARG(name), option->value);
    }
    page_add(out, "\1");
}
