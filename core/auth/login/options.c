/* Reads and checks the credentials with which a client or a node logs in. */
#include "core/auth/login/internal.h"
#include "core/auth/sasl/scram.h"

#include <strings.h>

static const char options_jaas_key[] = "sasl.jaas.config";

static bool options_read_password(struct sasl_settings *settings, struct login_options *options)
{
    const char *token = jaas_option(options->module, "tokenauth");
    options->user = jaas_option(options->module, "username");
    options->password = jaas_option(options->module, "password");
    options->scram_cache = ARENA_NEW(settings->arena, struct scram_cache);
    options->is_token = token != NULL && strcasecmp(token, "true") == 0;
    if (options->user != NULL && options->user[0] != '\0' && options->password != NULL && options->password[0] != '\0')
        return true;
    return sasl_settings_fail(settings, options_jaas_key,
                              "to log in with %s, the options username and password are needed", settings->mechanism);
}

static bool options_read_kerberos(struct sasl_settings *settings, struct login_options *options)
{
    static const char key[] = "sasl.kerberos.service.name";
    char why[WHY_SIZE];
    options->kerberos = sasl_settings_kerberos(options->module);
    options->service_name = jaas_option(options->module, "serviceName");
    if (options->service_name == NULL)
        options->service_name = sasl_settings_text(settings, key);
    if (options->service_name == NULL)
        return sasl_settings_fail(settings, key, "GSSAPI needs the service name of the brokers, usually kafka");
    return kerberos_load(NULL, why) ||
           sasl_settings_fail(settings, options_jaas_key,
                              "GSSAPI needs MIT Kerberos (Debian: libgssapi-krb5-2, RHEL: krb5-libs): %s", why);
}

static bool options_read(struct sasl_settings *settings, const char *mechanism_key, struct login_options *options)
{
    sasl_settings_class(settings, "sasl.login.class", "DefaultLogin KerberosLogin OAuthBearerRefreshingLogin");
    sasl_settings_class(settings, "sasl.login.callback.handler.class",
                        "OAuthBearerLoginCallbackHandler OAuthBearerUnsecuredLoginCallbackHandler");
    sasl_settings_class(settings, "sasl.client.callback.handler.class",
                        "SaslClientCallbackHandler KerberosClientCallbackHandler OAuthBearerSaslClientCallbackHandler");
    if (!sasl_settings_are_valid(settings) || !sasl_settings_module(settings, options->mechanism, &options->module))
        return false;
    if (options->module == NULL)
        return sasl_settings_fail(settings, options_jaas_key,
                                  "%s is %s, but neither this key nor a login file has credentials for it",
                                  mechanism_key, settings->mechanism);
    if (options->mechanism == SASL_OAUTHBEARER)
        return access_token_configure(settings, options);
    if (options->mechanism == SASL_GSSAPI)
        return options_read_kerberos(settings, options);
    return options_read_password(settings, options);
}

static enum err options_load(struct sasl_settings *settings, const char *mechanism_key, const char *mechanism,
                             const struct login_options **result)
{
    struct login_options *options = ARENA_NEW(settings->arena, struct login_options);
    struct slice name = slice_trim(slice_from_string(mechanism != NULL ? mechanism : "GSSAPI"));
    if (options == NULL || !sasl_mechanism_parse(name, &options->mechanism)) {
        sasl_settings_fail(settings, mechanism_key, "'%.*s' is not one of " SASL_MECHANISM_NAMES, SLICE_ARG(name));
        return settings->err;
    }
    settings->mechanism = sasl_mechanism_name(options->mechanism);
    if (options_read(settings, mechanism_key, options) && sasl_settings_are_valid(settings))
        *result = options;
    return settings->err;
}

enum err login_options_of_client(const struct config_settings *properties, struct fs *fs, struct arena *arena,
                                 const struct login_options **options, char why[WHY_SIZE])
{
    struct config_layers layers = {.node = properties};
    struct sasl_settings settings = {.layers = &layers, .fs = fs, .arena = arena, .why = why};
    return options_load(&settings, "sasl.mechanism", config_setting(properties, "sasl.mechanism"), options);
}

enum err login_options_of_node(const struct config_settings *node, const char *listener, const char *mechanism_key,
                               struct fs *fs, struct arena *arena, const struct login_options **options,
                               char why[WHY_SIZE])
{
    struct config_layers layers = {.node = node};
    struct sasl_settings settings = {.layers = &layers, .listener = listener, .fs = fs, .arena = arena, .why = why};
    return options_load(&settings, mechanism_key, sasl_settings_text(&settings, mechanism_key), options);
}

const struct login_options *login_options_of_password(enum sasl_mechanism mechanism, struct slice user,
                                                      struct slice password, struct arena *arena)
{
    struct login_options options = {.mechanism = mechanism,
                                    .user = arena_string(arena, user.data, user.length),
                                    .password = arena_string(arena, password.data, password.length),
                                    .scram_cache = ARENA_NEW(arena, struct scram_cache)};
    return options.user == NULL || options.password == NULL ? NULL : arena_copy(arena, &options, sizeof options);
}

const struct login_options *login_options_of_token(struct slice token, struct arena *arena)
{
    struct login_options options = {.mechanism = SASL_OAUTHBEARER};
    if (token.length < ACCESS_TOKEN_SIZE)
        options.given_token = arena_string(arena, token.data, token.length);
    return options.given_token == NULL ? NULL : arena_copy(arena, &options, sizeof options);
}

const char *login_mechanism_name(const struct login_options *options)
{
    return sasl_mechanism_name(options->mechanism);
}

bool login_password(const struct login_options *options, struct slice *user, struct slice *password)
{
    *user = slice_from_string(options->user);
    *password = slice_from_string(options->password);
    return options->user != NULL;
}
