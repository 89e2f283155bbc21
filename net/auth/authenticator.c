#include "net/auth/authenticator.h"

#include "core/config/listener_keys.h"
#include "core/auth/login/config_providers.h"
#include "core/auth/sasl/kerberos_rules.h"
#include "core/auth/sasl/plain.h"
#include "core/wire/text.h"
#include "io/base/words.h"
#include "io/reactor/diag.h"

#include <stdlib.h>

enum {
    AUTHENTICATOR_BYTES_MAX = 64 << 20,
    /* With the state of the exchange and TLS, this keeps an unauthenticated connection below 64 KiB. */
    AUTHENTICATOR_REQUEST_BYTES = 32 * 1024,
};

static const char authenticator_mechanisms_key[] = "sasl.enabled.mechanisms";
static const char authenticator_jaas_key[] = "sasl.jaas.config";
static const char authenticator_handler_key[] = "sasl.server.callback.handler.class";

/* What the loading of one mechanism of one listener has at hand. */
struct listener_load {
    struct authenticator *authenticator; /* NULL: the settings are only tried, and nothing is logged */
    const struct config_resolved *resolved;
    bool skips_failures;
    struct sasl_listener *listener;
    struct sasl_settings *settings;
    const struct jaas_module *module; /* may be NULL */
};

bool sasl_listener_enables(const struct sasl_listener *listener, enum sasl_mechanism mechanism)
{
    for (int i = 0; i < listener->mechanism_count; i++)
        if (listener->mechanisms[i] == mechanism)
            return true;
    return false;
}

/* ---- the mechanisms ---------------------------------------------------------------------------------------------- */

static void authenticator_load_plain(const struct listener_load *load)
{
    sasl_settings_class(load->settings, authenticator_handler_key, "PlainServerCallbackHandler");
    if (!plain_has_users(load->module))
        sasl_settings_fail(load->settings, authenticator_jaas_key,
                           "PLAIN is enabled, but has no users; set this key, with exactly this prefix, to "
                           "org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME='PASSWORD'; or "
                           "name a login file in ringmain.sasl.jaas.file");
    if (sasl_settings_are_valid(load->settings))
        load->listener->plain_users = load->module;
}

static void authenticator_load_scram(const struct listener_load *load)
{
    sasl_settings_class(load->settings, authenticator_handler_key, "ScramServerCallbackHandler");
}

static void authenticator_load_unsecured(const struct listener_load *load)
{
    const char *subject = jaas_option(load->module, "unsecuredValidatorPrincipalClaimName");
    const char *scope = jaas_option(load->module, "unsecuredValidatorScopeClaimName");
    const char *skew = jaas_option(load->module, "unsecuredValidatorAllowableClockSkewMs");
    load->listener->token_policy =
        (struct jwt_policy){.is_unsecured = true,
                            .required_scope = jaas_option(load->module, "unsecuredValidatorRequiredScope"),
                            .subject_claim = subject != NULL ? subject : "sub",
                            .scope_claim = scope != NULL ? scope : "scope",
                            .clock_skew_ms = skew != NULL ? (int32_t)strtol(skew, NULL, 10) : 0};
    if (load->authenticator != NULL)
        DIAG(load->authenticator->verifier.io, DIAG_WARN,
             "OAUTHBEARER accepts unsigned tokens, so anybody can log in as any user", "listener=%s key=%s",
             load->settings->listener, authenticator_handler_key);
}

/* Whether the claim is left unverified on purpose. Kafka 4.4 does not start with neither key; Kafka 4.3 and our
 * releases do, so that only gets a warning. */
static bool authenticator_allows_unverified(const struct listener_load *load, const char *expected_key,
                                            const char *allow_key)
{
    struct sasl_settings *settings = load->settings;
    if (sasl_settings_text(settings, expected_key) != NULL)
        return false;
    if (words_equal(slice_from_string(sasl_settings_text(settings, allow_key)), "true"))
        return true;
    if (config_listener_setting(settings->layers, settings->listener, settings->mechanism, allow_key) != NULL)
        sasl_settings_fail(settings, expected_key, "this key is required unless %s is true", allow_key);
    else if (load->authenticator != NULL && settings->err == ERR_OK)
        DIAG(load->authenticator->verifier.io, DIAG_WARN, "a claim of OAuth tokens has no expected value",
             "listener=%s set=%s or_enable=%s", settings->listener, expected_key, allow_key);
    return false;
}

static void authenticator_load_oauthbearer(const struct listener_load *load)
{
    static const char url_key[] = "sasl.oauthbearer.jwks.endpoint.url";
    static const char subject_key[] = "sasl.oauthbearer.sub.claim.name";
    struct sasl_settings *settings = load->settings;
    struct jwt_policy *policy = &load->listener->token_policy;
    const char *handler =
        sasl_settings_class(settings, authenticator_handler_key,
                            "OAuthBearerValidatorCallbackHandler OAuthBearerUnsecuredValidatorCallbackHandler");
    if (handler != NULL && strstr(handler, "Unsecured") != NULL) {
        authenticator_load_unsecured(load);
        return;
    }
    sasl_settings_class(settings, "sasl.oauthbearer.jwt.validator.class", "DefaultJwtValidator BrokerJwtValidator");
    *policy = (struct jwt_policy){.issuer = sasl_settings_text(settings, "sasl.oauthbearer.expected.issuer"),
                                  .audiences = sasl_settings_text(settings, "sasl.oauthbearer.expected.audience"),
                                  .subject_claim = sasl_settings_text(settings, subject_key),
                                  .scope_claim = sasl_settings_text(settings, "sasl.oauthbearer.scope.claim.name"),
                                  .clock_skew_ms =
                                      sasl_settings_number(settings, "sasl.oauthbearer.clock.skew.seconds", 0) * 1000};
    policy->allows_any_audience = authenticator_allows_unverified(load, "sasl.oauthbearer.expected.audience",
                                                                  "sasl.oauthbearer.allow.unverified.audience");
    authenticator_allows_unverified(load, "sasl.oauthbearer.expected.issuer",
                                    "sasl.oauthbearer.allow.unverified.issuer");
    if (policy->scope_claim == NULL)
        policy->scope_claim = "scope";
    if (policy->subject_claim == NULL)
        sasl_settings_fail(settings, subject_key, "the value is empty");
    if (sasl_settings_text(settings, url_key) == NULL)
        sasl_settings_fail(settings, url_key,
                           "OAUTHBEARER needs this key to verify tokens. For unsigned tokens, which admit anybody, set "
                           "%s to org.apache.kafka.common.security.oauthbearer.internals.unsecured."
                           "OAuthBearerUnsecuredValidatorCallbackHandler",
                           authenticator_handler_key);
    struct key_source *source = ARENA_NEW(settings->arena, struct key_source);
    if (!sasl_settings_are_valid(settings))
        return;
    struct authenticator *authenticator = load->authenticator;
    if (!key_source_load(source, settings, load->module, authenticator != NULL ? &authenticator->verifier : NULL) ||
        authenticator == NULL) {
        key_source_fini(source);
        return;
    }
    source->next = authenticator->_key_sources;
    load->listener->key_source = authenticator->_key_sources = source;
}

static void authenticator_load_kerberos(const struct listener_load *load)
{
    static const char rules_key[] = "sasl.kerberos.principal.to.local.rules";
    struct sasl_settings *settings = load->settings;
    struct sasl_listener *listener = load->listener;
    char why[WHY_SIZE], realm[KERBEROS_NAME_SIZE] = "";
    sasl_settings_class(settings, authenticator_handler_key, "SaslServerCallbackHandler");
    listener->kerberos = sasl_settings_kerberos(load->module);
    listener->kerberos_rules = sasl_settings_text(settings, rules_key);
    struct slice invalid = kerberos_rules_find_invalid(listener->kerberos_rules);
    if (load->module == NULL)
        sasl_settings_fail(settings, authenticator_mechanisms_key,
                           "GSSAPI, which is the default, needs a Krb5LoginModule with a keytab in sasl.jaas.config or "
                           "in the login file; add one, or set this key to the mechanisms that you use");
    else if (listener->kerberos_rules == NULL || !slice_is_null(invalid))
        sasl_settings_fail(settings, rules_key, "the rule '%.*s' is not valid", (int)invalid.length,
                           invalid.data != NULL ? (const char *)invalid.data : "");
    else if (!kerberos_load(NULL, why))
        sasl_settings_fail(settings, authenticator_mechanisms_key,
                           "GSSAPI needs MIT Kerberos (Debian: libgssapi-krb5-2, RHEL: krb5-libs): %s", why);
    else if (!kerberos_load(&listener->kerberos, why))
        sasl_settings_fail(settings, authenticator_jaas_key, "the keytab cannot be used: %s", why);
    else if (!kerberos_default_realm(realm) && strcmp(listener->kerberos_rules, "DEFAULT") == 0)
        sasl_settings_fail(settings, rules_key, "DEFAULT needs a default_realm in /etc/krb5.conf or $KRB5_CONFIG");
    listener->kerberos_realm = arena_string(settings->arena, realm, strlen(realm));
}

/* ---- the listeners ----------------------------------------------------------------------------------------------- */

/* False: the failure has been logged and is to be skipped. */
static bool authenticator_keeps(const struct listener_load *load)
{
    struct sasl_settings *settings = load->settings;
    char shown[WHY_SIZE];
    if (settings->err != ERR_INVALID || !load->skips_failures)
        return true;
    DIAG(load->authenticator->verifier.io, DIAG_ERROR,
         "a dynamic SASL setting does not work, and the logins that depend on it are refused",
         "listener=%s reason=\"%s\"", settings->listener,
         text_quotable(slice_from_string(settings->why), shown, sizeof shown));
    settings->err = ERR_OK;
    return false;
}

/* A variable without a value is a better reason than what became of its text. */
static bool authenticator_has_values(const struct listener_load *load, const char *key)
{
    struct sasl_settings *settings = load->settings;
    const struct config_setting *setting =
        config_listener_setting(settings->layers, settings->listener, settings->mechanism, key);
    const char *problem = setting == NULL || setting->line != CONFIG_LINE_DYNAMIC
                              ? NULL
                              : config_resolved_problem(load->resolved, setting->name);
    return problem == NULL || sasl_settings_fail(settings, key, "%s", problem + strlen(setting->name) + strlen(": "));
}

static void authenticator_load_mechanism(struct listener_load *load, enum sasl_mechanism mechanism)
{
    static void (*const loaders[SASL_MECHANISM_COUNT])(const struct listener_load *load) = {
        [SASL_PLAIN] = authenticator_load_plain,         [SASL_SCRAM_SHA_256] = authenticator_load_scram,
        [SASL_SCRAM_SHA_512] = authenticator_load_scram, [SASL_OAUTHBEARER] = authenticator_load_oauthbearer,
        [SASL_GSSAPI] = authenticator_load_kerberos,
    };
    struct sasl_listener *listener = load->listener;
    load->settings->mechanism = sasl_mechanism_name(mechanism);
    int64_t max_ms = sasl_settings_number(load->settings, "connections.max.reauth.ms", 0);
    listener->session_max_ms[mechanism] = MIN(MAX(max_ms, 0), SASL_SESSION_MAX_MS);
    if (authenticator_has_values(load, authenticator_jaas_key) &&
        sasl_settings_module(load->settings, mechanism, &load->module))
        loaders[mechanism](load);
    if (authenticator_keeps(load))
        listener->mechanisms[listener->mechanism_count++] = mechanism;
    load->settings->mechanism = NULL;
}

static void authenticator_load_listener(struct listener_load *load)
{
    static const char size_key[] = "sasl.server.max.receive.size";
    struct sasl_settings *settings = load->settings;
    struct sasl_listener *listener = load->listener;
    bool has_size = config_listener_setting(settings->layers, settings->listener, NULL, size_key) != NULL;
    listener->request_max_bytes =
        has_size ? (int32_t)sasl_settings_number(settings, size_key, 0) : AUTHENTICATOR_REQUEST_BYTES;
    if (listener->request_max_bytes <= 0)
        sasl_settings_fail(settings, size_key, "the value must be positive");
    struct slice rest = slice_from_string(sasl_settings_text(settings, authenticator_mechanisms_key));
    while (rest.length > 0 && sasl_settings_are_valid(settings)) {
        struct slice name = slice_trim(sasl_take_field(&rest, ','));
        enum sasl_mechanism mechanism;
        if (!sasl_mechanism_parse(name, &mechanism))
            sasl_settings_fail(settings, authenticator_mechanisms_key, "'%.*s' is not one of " SASL_MECHANISM_NAMES,
                               SLICE_ARG(name));
        else if (!sasl_listener_enables(listener, mechanism))
            authenticator_load_mechanism(load, mechanism);
        authenticator_keeps(load);
    }
    if (listener->mechanism_count == 0)
        sasl_settings_fail(settings, authenticator_mechanisms_key, "the listener %s uses SASL, but has no mechanism",
                           settings->listener);
    const struct config_setting *stray =
        config_listener_setting(settings->layers, settings->listener, NULL, authenticator_jaas_key);
    if (stray != NULL && load->authenticator != NULL)
        DIAG(load->authenticator->verifier.io, DIAG_WARN,
             "as in Kafka, sasl.jaas.config has no effect without the prefix listener.name.<listener>.<mechanism>.",
             "key=%s listener=%s", stray->name, settings->listener);
}

/* Every node must give an unknown user the same salt, or a comparison would reveal that the user is unknown. */
static bool authenticator_load_secrets(struct authenticator *authenticator, const struct broker_config *config,
                                       const char *cluster_id)
{
    const char *secret = config->delegation_token_secret_key != NULL ? config->delegation_token_secret_key : "";
    if (secret[0] != '\0')
        authenticator->token_secret = arena_string(&authenticator->_arena, secret, strlen(secret));
    return scram_hmac(SCRAM_SHA_512, slice_from_string(cluster_id), slice_from_string(secret),
                      authenticator->salt_secret);
}

/* Other brokers with the same setting could not log in here, so Kafka refuses it too. */
static void authenticator_check_inter_broker(const struct sasl_listener *listener, struct sasl_settings *settings)
{
    static const char key[] = "sasl.mechanism.inter.broker.protocol";
    const char *name = sasl_settings_text(settings, key);
    enum sasl_mechanism mechanism;
    if (listener->mechanism_count > 0 &&
        (!sasl_mechanism_parse(slice_from_string(name), &mechanism) || !sasl_listener_enables(listener, mechanism)))
        sasl_settings_fail(settings, key, "'%s' is not in sasl.enabled.mechanisms of the listener between brokers",
                           name != NULL ? name : "");
}

static enum err authenticator_load_index(struct listener_load *load, const struct broker_config *config, int index)
{
    struct sasl_settings *settings = load->settings;
    settings->listener = config->listeners_parsed[index].name;
    authenticator_load_listener(load);
    if (index == config->inter_broker_listener && config->names_others && sasl_settings_are_valid(settings))
        authenticator_check_inter_broker(load->listener, settings);
    authenticator_keeps(load);
    return sasl_settings_are_valid(settings) ? ERR_OK : settings->err;
}

/* The arena and `why` of `like` are used. */
static bool authenticator_works(const struct broker_config *config, int index, const struct config_resolved *resolved,
                                const struct sasl_settings *like)
{
    struct sasl_settings settings = {
        .layers = &resolved->layers, .fs = like->fs, .arena = like->arena, .why = like->why};
    struct listener_load load = {.resolved = resolved, .listener = &(struct sasl_listener){0}, .settings = &settings};
    return authenticator_load_index(&load, config, index) == ERR_OK;
}

static uint64_t authenticator_hash(const struct broker_config *config, const struct config_layers *layers)
{
    uint64_t sum = 0;
    for (int i = 0; i < config->listener_count; i++)
        sum += config_listener_hash(layers->broker, config->listeners_parsed[i].name, "sasl.");
    return sum;
}

/* Committed settings must never stop a node, so failures are skipped unless the file alone fails too. */
static enum err authenticator_load(struct authenticator *authenticator, const struct config_layers *layers,
                                   char why[WHY_SIZE])
{
    static const char delay_key[] = "connection.failed.authentication.delay.ms";
    const struct broker_config *config = authenticator->_config;
    const struct config_resolved file = {.layers.node = layers->node};
    struct config_resolved resolved;
    struct sasl_settings settings = {.layers = &resolved.layers,
                                     .fs = io_fs(authenticator->verifier.io),
                                     .arena = &authenticator->_arena,
                                     .why = why};
    struct sasl_listener *listeners = ARENA_ARRAY(settings.arena, struct sasl_listener, (size_t)config->listener_count);
    if (config_providers_resolve_layers(settings.fs, settings.arena, authenticator->_unresolved, layers, &resolved) !=
        ERR_OK)
        return ERR_NO_MEMORY;
    if (config->connections_max_idle_ms >= 0 &&
        config->connection_failed_authentication_delay_ms >= config->connections_max_idle_ms)
        sasl_settings_fail(&settings, delay_key, "the value must be less than connections.max.idle.ms");
    for (int i = 0; i < config->listener_count && sasl_settings_are_valid(&settings); i++) {
        if (!config_security_uses_sasl(config->listeners_parsed[i].security))
            continue;
        struct listener_load load = {authenticator, &resolved, .listener = &listeners[i], .settings = &settings};
        load.skips_failures = authenticator->listeners != NULL ||
                              (config_listener_hash(layers->broker, config->listeners_parsed[i].name, "sasl.") != 0 &&
                               authenticator_works(config, i, &file, &settings));
        settings.err = authenticator_load_index(&load, config, i);
    }
    if (!sasl_settings_are_valid(&settings))
        return settings.err;
    authenticator->listeners = listeners;
    authenticator->_dynamic_hash = authenticator_hash(config, layers);
    return ERR_OK;
}

bool authenticator_try(const struct authenticator *authenticator, const struct config_layers *layers,
                       const struct config_settings *changed, struct fs *fs, struct mem *mem, char why[WHY_SIZE])
{
    const struct broker_config *config = authenticator->_config;
    struct config_resolved resolved;
    struct arena arena;
    arena_init(&arena, mem, AUTHENTICATOR_BYTES_MAX);
    why_set(why, "%s", err_text(ERR_NO_MEMORY));
    bool works = config_providers_resolve_layers(fs, &arena, authenticator->_unresolved, layers, &resolved) == ERR_OK;
    for (int i = 0; works && i < config->listener_count; i++)
        if (config_security_uses_sasl(config->listeners_parsed[i].security) &&
            config_concerns_listener(changed, config->listeners_parsed[i].name))
            works = authenticator_works(config, i, &resolved,
                                        &(struct sasl_settings){.fs = fs, .arena = &arena, .why = why});
    arena_fini(&arena);
    return works;
}

enum err authenticator_open(struct io *control, const struct broker_config *config, const struct config_layers *layers,
                            const struct config_settings *unresolved, const char *cluster_id,
                            struct authenticator **result, char why[WHY_SIZE])
{
    bool is_needed = false;
    *result = NULL;
    for (int i = 0; i < config->listener_count; i++)
        is_needed |= config_security_uses_sasl(config->listeners_parsed[i].security);
    if (!is_needed)
        return ERR_OK;
    why_set(why, "%s", err_text(ERR_NO_MEMORY));
    struct authenticator *authenticator = MEM_NEW(io_mem(control), struct authenticator);
    if (authenticator == NULL)
        return ERR_NO_MEMORY;
    arena_init(&authenticator->_arena, io_mem(control), AUTHENTICATOR_BYTES_MAX);
    verifier_init(&authenticator->verifier, control);
    authenticator->_config = config;
    authenticator->_unresolved = unresolved;
    enum err err = authenticator_load_secrets(authenticator, config, cluster_id)
                       ? authenticator_load(authenticator, layers, why)
                       : ERR_NO_MEMORY;
    if (err == ERR_OK)
        *result = authenticator;
    else
        authenticator_close(authenticator);
    return err == ERR_INVALID ? ERR_AUTHENTICATION : err;
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

static struct key_source *authenticator_key_sources(const struct authenticator *authenticator)
{
    return authenticator == NULL ? NULL : authenticator->_key_sources;
}

enum err authenticator_start(struct authenticator *authenticator, struct metrics *metrics)
{
    enum err err = ERR_OK;
    if (authenticator == NULL)
        return ERR_OK;
    for (struct key_source *source = authenticator->_key_sources;
         source != authenticator->_started_key_sources && err == ERR_OK; source = source->next)
        err = key_source_start(source, metrics);
    authenticator->_started_key_sources = authenticator->_key_sources;
    return err;
}

/* The previous listeners stay in the arena, and their key sources run on, for the logins that are in progress. */
enum err authenticator_catch_up(struct authenticator *authenticator, const struct config_layers *layers,
                                struct metrics *metrics)
{
    char why[WHY_SIZE];
    if (authenticator == NULL)
        return ERR_OK;
    authenticator->_has_caught_up = true;
    authenticator->_reported_hash = authenticator_hash(authenticator->_config, layers);
    if (authenticator->_reported_hash == authenticator->_dynamic_hash)
        return ERR_OK;
    enum err err = authenticator_load(authenticator, layers, why);
    return err == ERR_OK ? authenticator_start(authenticator, metrics) : err;
}

void authenticator_warn_of_changes(struct authenticator *authenticator, const struct config_layers *layers)
{
    if (authenticator == NULL || !authenticator->_has_caught_up)
        return;
    uint64_t hash = authenticator_hash(authenticator->_config, layers);
    if (hash != authenticator->_reported_hash && hash != authenticator->_dynamic_hash)
        DIAG_EVENT(authenticator->verifier.io, DIAG_WARN,
                   "dynamic SASL settings have changed; logins use the previous ones until the node is restarted");
    authenticator->_reported_hash = hash;
}

void authenticator_stop(struct authenticator *authenticator)
{
    if (authenticator != NULL)
        verifier_stop(&authenticator->verifier);
    for (struct key_source *source = authenticator_key_sources(authenticator); source != NULL; source = source->next)
        key_source_stop(source);
}

bool authenticator_is_idle(const struct authenticator *authenticator)
{
    for (struct key_source *source = authenticator_key_sources(authenticator); source != NULL; source = source->next)
        if (!key_source_is_idle(source))
            return false;
    return authenticator == NULL || verifier_is_idle(&authenticator->verifier);
}

void authenticator_close(struct authenticator *authenticator)
{
    if (authenticator == NULL)
        return;
    for (struct key_source *source = authenticator->_key_sources; source != NULL; source = source->next)
        key_source_fini(source);
    struct mem *mem = authenticator->_arena.mem;
    arena_fini(&authenticator->_arena);
    MEM_DELETE(mem, authenticator);
}
