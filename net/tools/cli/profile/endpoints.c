#include "net/tools/cli/profile/endpoints.h"

#include "core/auth/login/config_providers.h"
#include "io/base/host_port.h"
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "net/tools/cli/options/values.h"

#include <ctype.h>

/* *value has no blanks around it. NULL: the key is not set, or empty. */
static bool profile_value(struct cli *cli, const struct profile *profile, const char *key, const char **value)
{
    struct arena *arena = cli_value_arena();
    struct config_settings needed = {0};
    struct config_problems problems = {0};
    enum err err = ERR_OK;
    for (int i = 0; i < profile->settings.count && err == ERR_OK; i++) {
        const struct config_setting *setting = &profile->settings.items[i];
        if (strcmp(setting->name, key) == 0 || string_starts_with(setting->name, "config.providers"))
            err = config_fill_in(setting->name, setting->value, arena, &needed);
    }
    if (err == ERR_OK)
        err = config_providers_resolve(io_fs(cli->client.io), arena, &needed, &problems);
    if (problems.count > 0)
        return cli_error("%s: %s.", profile->path, problems.items[0].text);
    struct slice text = slice_trim(slice_from_string(config_setting(&needed, key)));
    while (text.length > 0 && isspace(text.data[text.length - 1])) /* a DirectoryConfigProvider keeps the line end */
        text.length--;
    if (config_has_placeholder(text))
        return cli_error("%s: %s has a ${...} placeholder whose provider is not in config.providers.", profile->path,
                         key);
    *value = text.length == 0 ? NULL : arena_string(arena, text.data, text.length);
    return (err == ERR_OK && !arena->failed) || cli_out_of_memory();
}

static bool profile_either_value(struct cli *cli, const struct profile *profile, const char *key, const char *other_key,
                                 const char **value)
{
    return profile_value(cli, profile, key, value) && (*value != NULL || profile_value(cli, profile, other_key, value));
}

bool profile_brokers_are_valid(const char *brokers)
{
    struct slice item, host;
    uint16_t port;
    for (const char *rest = brokers; words_next_item(&rest, &item);)
        if (host_port_parse(item, &host, &port) != NULL || host.length == 0 || port == 0)
            return false;
    return brokers[0] != '\0' && strpbrk(brokers, "@=#\"';") == NULL;
}

bool profile_brokers(struct cli *cli, const struct profile *profile, const char **brokers)
{
    if (!profile_either_value(cli, profile, "bootstrap.servers", "metadata.broker.list", brokers))
        return false;
    if (*brokers == NULL)
        return cli_error("Profile %s names no brokers. Run `ringmain profile set --profile %s brokers=HOST:PORT`.",
                         profile->name, profile->name);
    *brokers = cli_value_brokers(*brokers);
    if (*brokers == NULL)
        return cli_out_of_memory();
    return profile_brokers_are_valid(*brokers) ||
           cli_error("%s: bootstrap.servers is not a list of HOST:PORT.", profile->path);
}

/* USER:PASSWORD as a part of a URL. NULL: out of memory. */
static const char *profile_encode_login(const char *login)
{
    char *encoded = arena_alloc(cli_value_arena(), 3 * strlen(login) + 1), *end = encoded;
    for (const char *at = login; encoded != NULL && *at != '\0'; at++)
        if (isalnum((uint8_t)*at) || at == strchr(login, ':'))
            *end++ = *at;
        else
            end += snprintf(end, sizeof "%00", "%%%02X", (uint8_t)*at);
    return encoded;
}

static bool profile_add_login(struct cli *cli, const struct profile *profile, const char **url)
{
    const char *source, *login, *host = strstr(*url, "://") + strlen("://");
    if (!profile_value(cli, profile, "basic.auth.credentials.source", &source))
        return false;
    if (source != NULL && strcmp(source, "USER_INFO") != 0)
        return strcmp(source, "URL") == 0 ||
               cli_error("%s: basic.auth.credentials.source must be USER_INFO or URL.", profile->path);
    if (!profile_either_value(cli, profile, "basic.auth.user.info", "schema.registry.basic.auth.user.info", &login))
        return false;
    if (login == NULL)
        return true;
    if (strchr(login, ':') == NULL)
        return cli_error("%s: basic.auth.user.info is not of the form USER:PASSWORD.", profile->path);
    if (strchr(host, '@') != NULL)
        return cli_error("%s: Both schema.registry.url and basic.auth.user.info have a login.", profile->path);
    login = profile_encode_login(login);
    *url = login == NULL ? NULL : arena_printf(cli_value_arena(), "%.*s%s@%s", (int)(host - *url), *url, login, host);
    return *url != NULL || cli_out_of_memory();
}

/* Confluent's clients take a list of URLs. A comma that no URL follows is part of a password. */
static const char *profile_first_url(const char *urls)
{
    const char *end = urls;
    while (*(end += strcspn(end, ",")) != '\0' && !string_starts_with(end + strspn(end, ", "), "http"))
        end++;
    struct slice first = slice_trim(slice_of(urls, (size_t)(end - urls)));
    return arena_string(cli_value_arena(), first.data, first.length);
}

bool profile_registry(struct cli *cli, const struct profile *profile, struct profile_registry *registry)
{
    *registry = (struct profile_registry){0};
    if (!profile_value(cli, profile, "schema.registry.url", &registry->url))
        return false;
    if (registry->url == NULL)
        return true;
    if (!string_starts_with(registry->url, "http://") && !string_starts_with(registry->url, "https://"))
        return cli_error("%s: schema.registry.url must begin with http:// or https://.", profile->path);
    registry->url = profile_first_url(registry->url);
    return (registry->url != NULL || cli_out_of_memory()) && profile_add_login(cli, profile, &registry->url) &&
           profile_either_value(cli, profile, "schema.registry.ssl.ca.location",
                                "schema.registry.ssl.truststore.location", &registry->ca_file) &&
           profile_value(cli, profile, "schema.registry.ssl.truststore.certificates", &registry->trusted_pem);
}
