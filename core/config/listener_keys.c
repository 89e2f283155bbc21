#include "core/config/listener_keys.h"

#include "core/config/internal.h"
#include "io/base/hash.h"
#include "io/base/prefix.h"

#include <strings.h>

/* ---- look-up ----------------------------------------------------------------------------------------------------- */

/* What follows "part." at the beginning of the name; NULL if it is not there. */
static const char *listener_key_after(const char *name, const char *part)
{
    size_t length = strlen(part);
    return name != NULL && strncasecmp(name, part, length) == 0 && name[length] == '.' ? name + length + 1 : NULL;
}

static const char *listener_key_unprefixed(const char *name, const char *listener)
{
    return listener_key_after(listener_key_after(name, "listener.name"), listener);
}

bool config_key_has_upper_case(const char *name)
{
    return strpbrk(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL;
}

static const struct config_setting *listener_key_find(const struct config_layers *layers, const char *listener,
                                                      const char *mechanism, const char *key)
{
    const struct config_key *row = config_broker_key(slice_from_string(key));
    enum config_scope scope = row == NULL ? CONFIG_READ_ONLY : (enum config_scope)row->scope;
    const struct config_settings *order[] = {scope != CONFIG_READ_ONLY ? layers->broker : NULL,
                                             scope == CONFIG_CLUSTER_WIDE ? layers->cluster : NULL, layers->node};
    const struct config_setting *found = NULL;
    for (size_t layer = 0; found == NULL && layer < COUNT_OF(order); layer++)
        for (int i = 0; order[layer] != NULL && i < order[layer]->count; i++) {
            const char *name = order[layer]->items[i].name;
            if (listener != NULL)
                name = listener_key_unprefixed(name, listener);
            if (mechanism != NULL)
                name = listener_key_after(name, mechanism);
            if (name == NULL || strcmp(name, key) != 0)
                continue;
            if (!config_key_has_upper_case(order[layer]->items[i].name))
                return &order[layer]->items[i];
            found = found != NULL ? found : &order[layer]->items[i];
        }
    return found;
}

const struct config_setting *config_listener_override(const struct config_layers *layers, const char *listener,
                                                      const char *mechanism, const char *key)
{
    if (listener == NULL)
        return NULL;
    const struct config_setting *found = listener_key_find(layers, listener, mechanism, key);
    return found != NULL || mechanism == NULL ? found : listener_key_find(layers, listener, NULL, key);
}

const struct config_setting *config_listener_setting(const struct config_layers *layers, const char *listener,
                                                     const char *mechanism, const char *key)
{
    const struct config_setting *found = config_listener_override(layers, listener, mechanism, key);
    return found != NULL ? found : listener_key_find(layers, NULL, NULL, key);
}

const char *config_listener_value(const struct config_layers *layers, const char *listener, const char *mechanism,
                                  const char *key)
{
    const struct config_setting *found = config_listener_setting(layers, listener, mechanism, key);
    return found != NULL ? found->value : config_broker_key(slice_from_string(key))->fallback;
}

static struct tls_setting listener_key_copy(const struct config_layers *layers, const char *listener, const char *key,
                                            struct arena *arena)
{
    const struct config_setting *found = config_listener_setting(layers, listener, NULL, key);
    if (found == NULL)
        return (struct tls_setting){key, config_broker_key(slice_from_string(key))->fallback};
    struct slice value = slice_trim(slice_from_string(found->value));
    return (struct tls_setting){arena_string(arena, found->name, strlen(found->name)),
                                arena_string(arena, value.data, value.length)};
}

enum err config_tls_settings(const struct config_layers *layers, const char *listener, struct arena *arena,
                             struct tls_settings *settings)
{
#define S(field, key) settings->field = listener_key_copy(layers, listener, key, arena);
    TLS_SETTING_TABLE(S)
#undef S
    return arena->failed ? ERR_NO_MEMORY : ERR_OK;
}

bool config_has_ssl_listener(const char *listeners, const char *map)
{
    struct slice listener, entry;
    while (config_next_item(&listeners, &listener)) {
        size_t length = MIN(listener.length, strcspn((const char *)listener.data, ":"));
        struct slice protocol = slice_of(listener.data, length); /* unless the map names it */
        for (const char *rest = map; config_next_item(&rest, &entry);)
            if (entry.length > length &&
                strncasecmp((const char *)entry.data, (const char *)listener.data, length + 1) == 0)
                protocol = slice_trim(slice_of(entry.data + length + 1, entry.length - length - 1));
        if (protocol.length == strlen("SSL") && strncasecmp((const char *)protocol.data, "SSL", protocol.length) == 0)
            return true;
    }
    return false;
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

struct listener_check {
    const struct broker_config *config;
    const struct config_layers *layers;
    struct arena *arena;
    struct config_problems *problems;
    enum err err;
};

static void listener_check_report(struct listener_check *check, bool is_error, const struct config_setting *setting,
                                  const char *text)
{
    enum err err =
        config_problem_add(check->problems, check->arena, is_error, setting->line, "%s: %s", setting->name, text);
    if (err != ERR_OK)
        check->err = err;
}

/* Each of these would decide who is let in, or as whom. */
static void listener_check_plugins(struct listener_check *check, const char *listener, enum config_security security)
{
    static const struct {
        const char *key, *built_in;
        bool is_of_tls;
    } plugins[] = {
        {"principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
         false},
        {"ssl.engine.factory.class", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory", true},
        {"ssl.provider", "SunJSSE", true},
    };
    for (size_t i = 0; i < COUNT_OF(plugins); i++) {
        const struct config_setting *setting = config_listener_setting(check->layers, listener, NULL, plugins[i].key);
        if (setting == NULL || (plugins[i].is_of_tls && !config_security_uses_tls(security)))
            continue;
        struct slice value = slice_trim(slice_from_string(setting->value));
        if (value.length > 0 && !slice_equal_string(value, plugins[i].built_in))
            listener_check_report(check, true, setting,
                                  "Java plugins cannot be loaded, and a secured listener does not start without the "
                                  "one that this key asks for; remove the key");
    }
}

static void listener_check_security(struct listener_check *check, const char *listener, enum config_security security)
{
    if (security != CONFIG_PLAINTEXT)
        listener_check_plugins(check, listener, security);
    const struct config_setting *own = config_listener_override(check->layers, listener, NULL, "ssl.client.auth");
    const struct config_setting *common = config_listener_setting(check->layers, NULL, NULL, "ssl.client.auth");
    if (own != NULL && !config_security_uses_tls(security))
        listener_check_report(check, false, own, "the listener does not use TLS, so the key has no effect");
    if (own == NULL && common != NULL && security == CONFIG_SASL_SSL && strstr(common->value, "none") == NULL)
        listener_check_report(check, false, common,
                              "as in Kafka, a SASL_SSL listener asks for client certificates only if "
                              "listener.name.<listener>.ssl.client.auth says so");
}

/* What follows a mechanism's name and a dot, or NULL. */
static const char *listener_key_after_mechanism(const char *name)
{
    static const char *const mechanisms[] = {"plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "gssapi"};
    const char *rest = NULL;
    for (size_t i = 0; rest == NULL && i < COUNT_OF(mechanisms); i++)
        rest = listener_key_after(name, mechanisms[i]);
    return rest;
}

/* Only the keys of SASL may have a mechanism after the listener. With anything else there, as in
 * listener.name.internal.ssl.ssl.client.auth, the prefix names another listener. */
static bool listener_key_has_listener(const char *name, struct slice listener, const struct config_key *key)
{
    const char *after = listener_key_after(name, "listener.name");
    if (after == NULL || strncasecmp(after, (const char *)listener.data, listener.length) != 0 ||
        after[listener.length] != '.')
        return false;
    after += listener.length + 1;
    return strcmp(after, key->name) == 0 ||
           (!string_starts_with(key->name, "ssl.") && listener_key_after_mechanism(after) != NULL);
}

static bool listener_check_is_known(const struct broker_config *config, const char *name, const struct config_key *key)
{
    const char *rest = config->controller_listener_names;
    struct slice item;
    for (int i = 0; i < config->listener_count; i++)
        if (listener_key_has_listener(name, slice_from_string(config->listeners_parsed[i].name), key))
            return true;
    while (config_next_item(&rest, &item))
        if (listener_key_has_listener(name, item, key))
            return true;
    return config->inter_broker_listener_name != NULL &&
           listener_key_has_listener(name, slice_from_string(config->inter_broker_listener_name), key);
}

static bool listener_check_all_authenticate(const struct listener_check *check)
{
    for (int i = 0; i < check->config->listener_count; i++) {
        const struct config_listener *listener = &check->config->listeners_parsed[i];
        const struct config_setting *own =
            config_listener_override(check->layers, listener->name, NULL, "ssl.client.auth");
        bool wants_certificate =
            listener->security == CONFIG_SSL && own != NULL && strcasecmp(own->value, "required") == 0;
        if (!wants_certificate && !config_security_uses_sasl(listener->security))
            return false;
    }
    return true;
}

/* Nodes often share settings for listeners that only some of them have, and the protocol map then names those. A broker
 * may assume that only if no listener admits anonymous clients, and not for the names of the default map. */
static bool listener_check_is_for_others(const struct listener_check *check, const char *name,
                                         const struct config_key *key)
{
    const char *map = check->config->listener_security_protocol_map;
    struct slice entry;
    while (config_next_item(&map, &entry)) {
        struct slice listener = slice_of(entry.data, strcspn((const char *)entry.data, ":"));
        bool is_default = slice_equal_string(listener, "SSL") || slice_equal_string(listener, "SASL_SSL");
        if (listener_key_has_listener(name, listener, key))
            return !check->config->is_broker || (!is_default && listener_check_all_authenticate(check));
    }
    return false;
}

/* For a key whose prefix names no listener: it restricts who may log in, and may be meant for one of this node's. */
static bool listener_check_is_restriction(const struct listener_check *check, const struct config_setting *setting,
                                          const struct config_key *row)
{
    const struct broker_config *config = check->config;
    const char *key = row->name;
    bool is_of_tokens = string_starts_with(key, "sasl.oauthbearer.expected.");
    bool is_of_trust = strcmp(key, "ssl.truststore.location") == 0 || strcmp(key, "ssl.truststore.certificates") == 0;
    if (listener_check_is_for_others(check, setting->name, row))
        return false;
    if (strcmp(key, "ssl.client.auth") == 0)
        return strcasestr(setting->value, "none") == NULL;
    for (int i = 0; i < config->listener_count; i++) {
        const struct config_listener *listener = &config->listeners_parsed[i];
        bool needs_key = (is_of_tokens && config_security_uses_sasl(listener->security)) ||
                         (is_of_trust && config_security_uses_tls(listener->security));
        if (needs_key && config_listener_override(check->layers, listener->name, "oauthbearer", key) == NULL)
            return true;
    }
    return false;
}

static void listener_check_prefixed(struct listener_check *check, const struct config_setting *setting)
{
    char why[WHY_SIZE];
    const struct config_key *key = config_broker_key(slice_from_string(setting->name));
    if (key == NULL || strcmp(key->name, setting->name) == 0 || !config_is_listener_key(key))
        return;
    bool is_known = listener_check_is_known(check->config, setting->name, key);
    if (!is_known && listener_check_is_restriction(check, setting, key))
        listener_check_report(check, true, setting,
                              "there is no such listener or mechanism, and the key cannot be ignored safely; correct "
                              "its prefix or remove the key");
    else if (!is_known)
        listener_check_report(check, false, setting,
                              "there is no such listener or mechanism, so the key has no effect");
    else if (key->is_per_listener && !config_store_value(key, setting->value, NULL, why))
        listener_check_report(check, true, setting, why);
    else if (config_key_has_upper_case(setting->name))
        listener_check_report(check, false, setting,
                              "Apache Kafka ignores this key because of its upper-case letters, but Ringmain may apply "
                              "it; write it in lower case or remove it");
}

/* Apache Kafka's controller may commit these. Sockets are opened only at the start, and a connection must get the
 * protocol that its socket was opened for. */
static void listener_check_unchanged(struct listener_check *check, const char *name)
{
    enum config_source source;
    const char *dynamic = config_setting(check->layers->broker, name);
    const char *opened = config_effective(&(struct config_layers){.node = check->layers->node},
                                          config_broker_key(slice_from_string(name)), &source);
    if (dynamic != NULL && strcmp(dynamic, opened) != 0)
        listener_check_report(check, true, &(struct config_setting){.name = name},
                              "listeners cannot be changed dynamically; set the key in the configuration file");
}

enum err config_check_listener_keys(const struct broker_config *config, struct arena *arena,
                                    struct config_problems *problems, const struct config_layers *layers)
{
    struct listener_check check = {config, layers, arena, problems, ERR_OK};
    listener_check_unchanged(&check, "listeners");
    listener_check_unchanged(&check, "listener.security.protocol.map");
    for (int i = 0; i < config->listener_count; i++)
        listener_check_security(&check, config->listeners_parsed[i].name, config->listeners_parsed[i].security);
    for (int i = 0; i < layers->node->count; i++)
        listener_check_prefixed(&check, &layers->node->items[i]);
    return check.err;
}

bool config_is_listener_key(const struct config_key *key)
{
    return key->is_per_listener || strcmp(key->name, "max.connections") == 0 ||
           strcmp(key->name, "max.connection.creation.rate") == 0;
}

/* ---- dynamic settings -------------------------------------------------------------------------------------------- */

bool config_key_begins(const char *name, const char *start)
{
    const struct config_key *key = config_broker_key(slice_from_string(name));
    return key != NULL && string_starts_with(key->name, start);
}

static bool listener_key_concerns(const char *name, const char *listener)
{
    return listener_key_after(name, "listener.name") == NULL || listener_key_unprefixed(name, listener) != NULL;
}

bool config_concerns_listener(const struct config_settings *settings, const char *listener)
{
    for (int i = 0; i < settings->count; i++)
        if (listener_key_concerns(settings->items[i].name, listener))
            return true;
    return false;
}

uint64_t config_listener_hash(const struct config_settings *settings, const char *listener, const char *start)
{
    uint64_t sum = 0;
    for (int i = 0; settings != NULL && i < settings->count; i++) {
        const char *name = settings->items[i].name, *value = settings->items[i].value;
        if (config_key_begins(name, start) && listener_key_concerns(name, listener))
            sum += hash_bytes(value, strlen(value), hash_bytes(name, strlen(name), 0));
    }
    return sum;
}

/* Whether a listener reads the setting under this name. */
static bool listener_key_is_read(const struct broker_config *config, const struct config_setting *setting,
                                 const struct config_key *key)
{
    const char *rest = listener_key_after(setting->name, "listener.name");
    bool is_jaas = strcmp(key->name, "sasl.jaas.config") == 0;
    if (rest == NULL)
        return !is_jaas;
    if (!listener_check_is_known(config, setting->name, key))
        return false;
    bool has_mechanism = listener_key_after_mechanism(strchr(rest, '.') + 1) != NULL;
    return has_mechanism ? string_starts_with(key->name, "sasl.") : !is_jaas;
}

const char *config_security_setting_problem(const struct broker_config *config, const struct config_setting *setting,
                                            struct arena *arena)
{
    const struct config_key *key = config_broker_key(slice_from_string(setting->name));
    if (key == NULL) {
        const char *meant = config_meant_listener_key(setting->name, arena);
        meant = meant != NULL ? meant : config_meant_key(setting->name);
        if (meant == NULL || (!config_key_begins(meant, "ssl.") && !config_key_begins(meant, "sasl.")))
            return NULL;
        return arena_printf(arena, "%s: unknown broker key, did you mean %s?", setting->name, meant);
    }
    if (key->is_per_listener && !listener_key_is_read(config, setting, key))
        return arena_printf(arena, "%s: the key has no effect, because its prefix does not name a listener%s",
                            setting->name, strcmp(key->name, "sasl.jaas.config") == 0 ? " and a mechanism" : "");
    struct config_settings alone = {(struct config_setting *)setting, 1, 1};
    struct config_problems problems = {0};
    struct listener_check check = {config, &(struct config_layers){.broker = &alone}, arena, &problems, ERR_OK};
    for (int i = 0; i < config->listener_count; i++)
        if (config->listeners_parsed[i].security != CONFIG_PLAINTEXT)
            listener_check_plugins(&check, config->listeners_parsed[i].name, config->listeners_parsed[i].security);
    return problems.count > 0 ? problems.items[0].text : NULL;
}

enum err config_settings_copy(const struct config_settings *from, struct arena *arena, struct config_settings *to)
{
    int count = from == NULL ? 0 : from->count;
    struct config_setting *items = ARENA_ARRAY(arena, struct config_setting, (size_t)count + 1);
    for (int i = 0; items != NULL && i < count; i++) {
        const struct config_setting *setting = &from->items[i];
        items[i] = (struct config_setting){arena_string(arena, setting->name, strlen(setting->name)),
                                           arena_string(arena, setting->value, strlen(setting->value)), setting->line};
    }
    if (arena->failed)
        return ERR_NO_MEMORY;
    *to = (struct config_settings){items, count, count + 1};
    return ERR_OK;
}

bool config_is_loopback_host(struct slice host)
{
    return slice_equal_string(host, "localhost") || slice_equal_string(host, "::1") ||
           (host.length > 4 && memcmp(host.data, "127.", 4) == 0);
}
