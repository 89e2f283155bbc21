#include "net/tools/cli/profile/keys.h"

#include "core/auth/login/config_providers.h"
#include "core/config/suggestion.h"
#include "io/base/prefix.h"
#include "net/start/secret_values.h"
#include "net/tools/cli/options/values.h"

#include <fnmatch.h>

/* Those that a broker does not have. Its table of keys describes the other ssl.* and sasl.* keys. */
static const struct profile_key {
    const char *pattern;
    bool is_secret;
} profile_keys[] = {
    {"bootstrap.servers", false},
    {"metadata.broker.list", false},
    {"description", false},
    {"security.protocol", false},
    {"sasl.mechanism", false},
    {"sasl.mechanisms", false},
    {"sasl.username", false},
    {"sasl.password", true},
    {"sasl.kerberos.keytab", false},
    {"sasl.kerberos.principal", false},
    {"sasl.oauthbearer.method", false},
    {"sasl.oauthbearer.client.id", false},
    {"sasl.oauthbearer.client.secret", true},
    {"sasl.oauthbearer.config", true},
    {"sasl.oauthbearer.extensions", true},
    {"ringmain.sasl.jaas.file", false},
    {"ssl.ca.location", false},
    {"ssl.ca.pem", true},
    {"ssl.certificate.location", false},
    {"ssl.certificate.pem", true},
    {"ssl.key.location", false},
    {"ssl.key.pem", true},
    {"https.ca.location", false},
    {"https.ca.pem", true},
    {"enable.ssl.certificate.verification", false},
    {"config.providers", false},
    {"config.providers.*.class", false},
    {"config.providers.*.param.allowed.paths", false},
    {"config.providers.*.param.allowlist.pattern", false},
    {"schema.registry.url", false},
    {"schema.registry.ssl.ca.location", false},
    {"schema.registry.ssl.truststore.type", false},
    {"schema.registry.ssl.truststore.location", false},
    {"schema.registry.ssl.truststore.certificates", true},
    {"schema.registry.basic.auth.user.info", true},
    {"basic.auth.credentials.source", false},
    {"basic.auth.user.info", true},
};

const char *profile_key_of_alias(const char *name)
{
    static const char *const aliases[][2] = {
        {"brokers", "bootstrap.servers"},
        {"kafka_api.brokers", "bootstrap.servers"},
        {"metadata.broker.list", "bootstrap.servers"},
        {"user", "sasl.username"},
        {"pass", "sasl.password"},
        {"tls.ca", "ssl.ca.location"},
        {"tls.cert", "ssl.certificate.location"},
        {"tls.key", "ssl.key.location"},
        {"registry.tls.ca", "schema.registry.ssl.ca.location"},
    };
    for (size_t i = 0; i < COUNT_OF(aliases); i++)
        if (strcmp(name, aliases[i][0]) == 0)
            return aliases[i][1];
    return name;
}

static const struct profile_key *profile_key_find(const char *name)
{
    for (size_t i = 0; i < COUNT_OF(profile_keys); i++)
        if (fnmatch(profile_keys[i].pattern, name, 0) == 0)
            return &profile_keys[i];
    return NULL;
}

bool profile_key_belongs(const char *name)
{
    static const char *const prefixes[] = {"ssl.", "sasl.", "ringmain.ssl.", "ringmain.sasl.", "config.providers."};
    for (size_t i = 0; i < COUNT_OF(prefixes); i++)
        if (string_starts_with(name, prefixes[i]))
            return true;
    return profile_key_find(name) != NULL;
}

bool profile_key_is_known(const char *name)
{
    return profile_key_find(name) != NULL ||
           (profile_key_belongs(name) && secret_values_key(slice_from_string(name)) != NULL);
}

const char *profile_key_suggest(const char *name)
{
    struct suggestion suggestion = {.typed = name};
    for (size_t i = 0; i < COUNT_OF(profile_keys); i++)
        suggestion_consider(&suggestion, profile_keys[i].pattern);
    return suggestion.best;
}

static bool profile_key_is_secret(const char *name)
{
    const struct profile_key *key = profile_key_find(name);
    if (key != NULL)
        return key->is_secret;
    return !profile_key_belongs(name) || !secret_values_may_show(slice_from_string(name), SLICE_LITERAL(""));
}

/* A password that is not percent-encoded may have any character, so all before the last @ is left out. */
static const char *profile_key_show_address(const char *value)
{
    const char *host = strrchr(value, '@');
    int scheme_length = string_starts_with(value, "https://") ? 8 : string_starts_with(value, "http://") ? 7 : 0;
    if (host == NULL || strchr(value, '?') != NULL)
        return PROFILE_HIDDEN;
    const char *shown = arena_printf(cli_value_arena(), "%.*s" PROFILE_HIDDEN "%s", scheme_length, value, host);
    return shown != NULL ? shown : PROFILE_HIDDEN;
}

const char *profile_key_show(const char *name, const char *value)
{
    struct slice text = slice_from_string(value);
    bool is_address = string_ends_with(name, ".url") || strcmp(profile_key_of_alias(name), "bootstrap.servers") == 0;
    if (profile_key_is_secret(name) || secret_values_in_joined_line(text) || strstr(value, "-----BEGIN ") != NULL)
        return PROFILE_HIDDEN;
    if (secret_values_in_url(text) || (is_address && strchr(value, '@') != NULL))
        return profile_key_show_address(value);
    return strstr(value, "user.info") != NULL ? PROFILE_HIDDEN : value;
}

bool profile_keys_check_lines(const char *path, const struct config_settings *settings)
{
    for (const struct config_setting *at = settings->items; at < settings->items + settings->count; at++) {
        bool is_joined = secret_values_in_joined_line(slice_from_string(at->value)) ||
                         strstr(at->value, "basic.auth.user.info") != NULL;
        if (is_joined && !profile_key_is_secret(at->name) && !config_has_placeholder(slice_from_string(at->value)) &&
            strchr(at->value, '?') == NULL)
            return cli_error("%s:%d: The value of %s includes another setting. Put each on a line of its own, without "
                             "a backslash at the end.",
                             path, at->line, at->name);
    }
    return true;
}
