/* The URLs of an OAuth identity provider, and the trust store for them. */
#include "core/auth/login/settings.h"

#include "core/config/listener_keys.h"
#include "io/base/prefix.h"
#include "io/stream/tls_stores.h"

#include <strings.h>

enum { ENDPOINT_TIMEOUT_MS = 10000, ENDPOINT_TIMEOUT_MAX_MS = 600000 };

static bool endpoint_load_trust(struct sasl_settings *settings, const struct jaas_module *module,
                                struct http_direct_request *request)
{
    static const char key[] = "sasl.jaas.config";
    struct config_settings options = {0};
    struct tls_settings tls;
    struct key_store store = {0};
    char why[WHY_SIZE];
    for (const struct jaas_option *option = module->options; option != NULL; option = option->next)
        if (config_fill_in(option->name, jaas_option(module, option->name), settings->arena, &options) != ERR_OK)
            return sasl_settings_are_valid(settings);
    if (config_tls_settings(&(struct config_layers){.node = &options}, NULL, settings->arena, &tls) != ERR_OK)
        return sasl_settings_are_valid(settings);
    if (tls_setting_is_set(&tls.keystore_location) || tls_setting_is_set(&tls.keystore_key))
        return sasl_settings_fail(settings, key, "a client certificate for the identity provider is not supported");
    request->skips_host_check = !tls_setting_is_set(&tls.endpoint_identification);
    if (tls_stores_load_trusted(&tls, settings->fs, settings->arena->mem, &store, why) != ERR_OK)
        sasl_settings_fail(settings, key, "%s", why);
    else if (store.trusted != NULL &&
             (request->trusted_pem = key_store_certificates_pem(store.trusted, settings->arena)) == NULL)
        sasl_settings_fail(settings, key, "out of memory");
    key_store_fini(&store);
    return sasl_settings_are_valid(settings);
}

static int endpoint_timeout_ms(struct sasl_settings *settings, const char *key)
{
    int64_t ms = sasl_settings_number(settings, key, ENDPOINT_TIMEOUT_MS);
    return ms <= 0 || ms > ENDPOINT_TIMEOUT_MAX_MS ? ENDPOINT_TIMEOUT_MAX_MS : (int)ms;
}

bool sasl_settings_endpoint(struct sasl_settings *settings, const char *key, const struct jaas_module *module,
                            struct sasl_endpoint *endpoint)
{
    const char *url = sasl_settings_text(settings, key);
    char why[WHY_SIZE];
    *endpoint = (struct sasl_endpoint){.request.url = url};
    if (url == NULL)
        return sasl_settings_fail(settings, key, "the key is not set");
    if (strncasecmp(url, "file:", strlen("file:")) == 0) {
        endpoint->path = url + strlen("file:");
        endpoint->path += string_starts_with(endpoint->path, "///") ? 2 : 0;
        return true;
    }
    bool is_https = strncasecmp(url, "https://", strlen("https://")) == 0;
    if (!is_https && strncasecmp(url, "http://", strlen("http://")) != 0)
        return sasl_settings_fail(settings, key, "the URL must begin with https://, http:// or file:");
    if (!http_direct_load(why))
        return sasl_settings_fail(settings, key, "this URL needs libcurl (Debian: libcurl4, RHEL: libcurl): %s", why);
    endpoint->request.connect_timeout_ms = endpoint_timeout_ms(settings, "sasl.login.connect.timeout.ms");
    endpoint->request.timeout_ms = endpoint_timeout_ms(settings, "sasl.login.read.timeout.ms");
    if (endpoint->request.timeout_ms < endpoint->request.connect_timeout_ms)
        endpoint->request.timeout_ms = endpoint->request.connect_timeout_ms;
    return is_https && module != NULL ? endpoint_load_trust(settings, module, &endpoint->request)
                                      : sasl_settings_are_valid(settings);
}
