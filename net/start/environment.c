#include "net/start/environment.h"

#include "core/config/listener_keys.h"
#include "core/dirs/survey.h"
#include "io/base/prefix.h"
#include "io/reactor/user_file.h"
#include "net/start/format_dirs.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <strings.h>

#define ENVIRONMENT_SECRETS        "/etc/kafka/secrets"
#define ENVIRONMENT_BITNAMI_PREFIX "KAFKA_CFG_"
/* Apache Kafka's image uses this id without CLUSTER_ID, and its Compose examples rely on that. */
#define ENVIRONMENT_DEFAULT_CLUSTER_ID "5L6g3nShT-eMCtK--X86sw"

enum { ENVIRONMENT_PASSWORD_MAX_BYTES = 64 << 10 };

/* Variables with the prefix that are not broker keys. */
static const char *const environment_ignored[] = {
    "KAFKA_OPTS",         "KAFKA_*_OPTS",        "KAFKA_LOG4J_*",        "KAFKA_TOOLS_LOG4J_*",
    "KAFKA_JMX_*",        "KAFKA_VERSION",       "KAFKA_HOME",           "KAFKA_*CLUSTER_ID",
    "KAFKA_SERVICE_HOST", "KAFKA_SERVICE_PORT*", "KAFKA_*_SERVICE_HOST", "KAFKA_*_SERVICE_PORT*",
    "KAFKA_PORT",         "KAFKA_*PORT_*_TCP*",  "KAFKA_SSL_*_FILENAME", "KAFKA_SSL_*_CREDENTIALS",
};

/* Variables that name a file in ENVIRONMENT_SECRETS. The key gets the file's path, or the password in the file. */
static const struct environment_secret {
    const char *variable, *key, *key_variable;
    bool is_password;
} environment_secrets[ENVIRONMENT_SECRET_COUNT] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", "KAFKA_SSL_KEYSTORE_LOCATION", false},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", "KAFKA_SSL_KEYSTORE_PASSWORD", true},
    {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", "KAFKA_SSL_KEY_PASSWORD", true},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", "KAFKA_SSL_TRUSTSTORE_LOCATION", false},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", "KAFKA_SSL_TRUSTSTORE_PASSWORD", true},
};

struct environment_reader {
    char *const *variables;
    struct fs *fs;
    struct arena *arena;
    struct config_settings *settings;
    struct config_problems *problems;
};

/* NULL if it is not set or is empty. */
static const char *environment_get(char *const *variables, const char *name)
{
    size_t length = strlen(name);
    for (; *variables != NULL; variables++)
        if (strncmp(*variables, name, length) == 0 && (*variables)[length] == '=' && (*variables)[length + 1] != '\0')
            return *variables + length + 1;
    return NULL;
}

static bool environment_is_ignored(const char *name)
{
    for (size_t i = 0; i < COUNT_OF(environment_ignored); i++)
        if (fnmatch(environment_ignored[i], name, 0) == 0)
            return true;
    return false;
}

static bool environment_is_client_auth(const char *name)
{
    return strcmp(name, "KAFKA_TLS_CLIENT_AUTH") == 0 || fnmatch("KAFKA_TLS_?*_CLIENT_AUTH", name, 0) == 0;
}

/* In place. */
static void environment_name_to_key(char *name)
{
    char *key = name;
    while (*name != '\0') {
        size_t underscores = MIN(strspn(name, "_"), 3);
        *key++ = underscores == 0 ? (char)tolower((unsigned char)*name) : "._-"[underscores - 1];
        name += underscores == 0 ? 1 : underscores;
    }
    *key = '\0';
}

/* Bitnami's image keeps the underscore in the listener names SASL_SSL and SASL_PLAINTEXT. In place. */
static void environment_restore_sasl_listener(char *key)
{
    static const char prefix[] = "listener.name.sasl.";
    if (!string_starts_with(key, prefix))
        return;
    char *rest = key + strlen(prefix);
    bool is_of_listener_named_sasl = config_broker_key(slice_from_string(rest)) != NULL;
    if (!is_of_listener_named_sasl && (string_starts_with(rest, "ssl.") || string_starts_with(rest, "plaintext.")))
        rest[-1] = '_';
}

static enum err environment_set(const struct environment_reader *reader, const char *key, struct slice value)
{
    while (value.length > 0 && value.data[value.length - 1] == '\n') /* from a YAML block or a text file */
        value.length--;
    const char *text = arena_printf(reader->arena, "%s=%.*s", key, SLICE_ARG(value));
    return text == NULL ? ERR_NO_MEMORY : config_add_override(text, reader->arena, reader->settings, reader->problems);
}

/* The images write the value into a properties file, so a backslash escapes a character or continues the line. */
static enum err environment_set_escaped(const struct environment_reader *reader, const char *key, const char *value)
{
    struct config_settings parsed = {0};
    struct config_problems problems = {0};
    const char *line = arena_printf(reader->arena, "value=%s", value);
    if (line == NULL)
        return ERR_NO_MEMORY;
    enum err err = config_parse_properties(slice_from_string(line), reader->arena, &parsed, &problems);
    if (err == ERR_INVALID || (err == ERR_OK && parsed.count != 1))
        return config_problem_add(reader->problems, reader->arena, true, 0,
                                  "%s: the variable has an invalid \\u escape, or a line break without a backslash",
                                  key);
    return err == ERR_OK ? environment_set(reader, key, slice_from_string(parsed.items[0].value)) : err;
}

static enum err environment_read_variable(const struct environment_reader *reader, const char *variable,
                                          size_t prefix_length)
{
    const char *equals = strchr(variable, '=');
    if (equals == NULL || equals == variable + prefix_length)
        return ERR_OK;
    char *name = arena_string(reader->arena, variable, (size_t)(equals - variable));
    if (name == NULL)
        return ERR_NO_MEMORY;
    const char *value = equals + 1;
    bool is_unset = value[0] == '\0' && (fnmatch("*_LISTENERS", name, 0) == 0 ||
                                         strcmp(name, ENVIRONMENT_BITNAMI_PREFIX "AUTHORIZER_CLASS_NAME") == 0);
    if (environment_is_ignored(name) || environment_is_client_auth(name) || is_unset)
        return ERR_OK;
    char *key = name + prefix_length;
    environment_name_to_key(key);
    if (string_starts_with(variable, ENVIRONMENT_BITNAMI_PREFIX))
        environment_restore_sasl_listener(key);
    if (strchr(value, '\\') != NULL)
        return environment_set_escaped(reader, key, value);
    return environment_set(reader, key, slice_from_string(value));
}

static enum err environment_report_unreadable(const struct environment_secret *secret, const char *path,
                                              const char *cause, struct arena *arena, struct config_problems *problems)
{
    return config_problem_add(problems, arena, true, 0, "%s: cannot read %s: %s", secret->variable, path, cause);
}

static enum err environment_read_secret(const struct environment_reader *reader,
                                        const struct environment_secret *secret)
{
    const char *file = environment_get(reader->variables, secret->variable);
    if (file == NULL)
        return ERR_OK;
    const char *path = arena_printf(reader->arena, ENVIRONMENT_SECRETS "/%s", file);
    if (path == NULL)
        return ERR_NO_MEMORY;
    if (!secret->is_password)
        return environment_set(reader, secret->key, slice_from_string(path));
    struct user_file password = user_file_read(reader->fs, reader->arena, path, ENVIRONMENT_PASSWORD_MAX_BYTES);
    if (password.err == ERR_NOT_FOUND) /* environment_check_password_files reports it if it is needed */
        return ERR_OK;
    if (password.err != ERR_OK)
        return environment_report_unreadable(secret, path, password.problem, reader->arena, reader->problems);
    return environment_set(reader, secret->key, password.text);
}

/* The images of Apache Kafka and Confluent overwrite the key's own variable if an advertised listener's name ends in
 * SSL, and those of the trust store only if clients are asked for certificates. */
static bool environment_secret_takes_precedence(const struct environment_reader *reader,
                                                const struct environment_secret *secret)
{
    char path[FS_PATH_MAX];
    struct fs_info info;
    const char *file = environment_get(reader->variables, secret->variable);
    const char *advertised = environment_get(reader->variables, "KAFKA_ADVERTISED_LISTENERS");
    const char *auth = environment_get(reader->variables, "KAFKA_SSL_CLIENT_AUTH");
    if (file == NULL || environment_get(reader->variables, secret->key_variable) == NULL || advertised == NULL ||
        strstr(advertised, "SSL://") == NULL)
        return false;
    if (string_starts_with(secret->key, "ssl.truststore.") &&
        (auth == NULL || (strstr(auth, "required") == NULL && strstr(auth, "requested") == NULL)))
        return false;
    snprintf(path, sizeof path, ENVIRONMENT_SECRETS "/%.900s", file);
    return fs_info(reader->fs, path, &info) != ERR_NOT_FOUND;
}

const char *environment_password_file(char *const *variables, int index, struct arena *arena)
{
    const char *file = environment_get(variables, environment_secrets[index].variable);
    return file == NULL || !environment_secrets[index].is_password
               ? NULL
               : arena_printf(arena, ENVIRONMENT_SECRETS "/%s", file);
}

enum err environment_check_password_files(char *const *variables, struct fs *fs, const struct broker_config *config,
                                          struct arena *arena, struct config_problems *problems)
{
    bool uses_tls = false;
    for (int i = 0; i < config->listener_count; i++)
        uses_tls |= config_security_uses_tls(config->listeners_parsed[i].security);
    enum err err = ERR_OK;
    for (int i = 0; uses_tls && i < ENVIRONMENT_SECRET_COUNT && err == ERR_OK; i++) {
        struct fs_info info;
        const char *path = environment_password_file(variables, i, arena);
        if (path != NULL && environment_get(variables, environment_secrets[i].key_variable) == NULL &&
            fs_info(fs, path, &info) == ERR_NOT_FOUND)
            err =
                environment_report_unreadable(&environment_secrets[i], path, err_text(ERR_NOT_FOUND), arena, problems);
    }
    return err;
}

static enum err environment_read_log_level(const struct environment_reader *reader)
{
    static const char *const levels[][2] = {{"TRACE", "debug"}, {"DEBUG", "debug"}, {"INFO", "info"}, {"WARN", "warn"},
                                            {"ERROR", "error"}, {"FATAL", "error"}, {"OFF", "error"}};
    const char *level = environment_get(reader->variables, "KAFKA_LOG4J_ROOT_LOGLEVEL");
    for (size_t i = 0; level != NULL && i < COUNT_OF(levels); i++)
        if (strcasecmp(level, levels[i][0]) == 0)
            return environment_set(reader, "ringmain.log.level", slice_from_string(levels[i][1]));
    return ERR_OK;
}

/* Bitnami's KAFKA_TLS_CLIENT_AUTH and KAFKA_TLS_<LISTENER>_CLIENT_AUTH. */
static enum err environment_read_client_auth(const struct environment_reader *reader, const char *variable)
{
    size_t length = strcspn(variable, "="), around = strlen("KAFKA_TLS__CLIENT_AUTH");
    char *name = arena_string(reader->arena, variable, length);
    if (name == NULL)
        return ERR_NO_MEMORY;
    const char *value = environment_is_client_auth(name) ? environment_get(reader->variables, name) : NULL;
    if (value == NULL)
        return ERR_OK;
    for (char *c = name; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    const char *key = length < around ? "ssl.client.auth"
                                      : arena_printf(reader->arena, "listener.name.%.*s.ssl.client.auth",
                                                     (int)(length - around), name + strlen("KAFKA_TLS_"));
    return key == NULL ? ERR_NO_MEMORY : environment_set(reader, key, slice_from_string(value));
}

/* Unlike Kafka, Bitnami's image requires client certificates by default. */
static enum err environment_default_client_auth(const struct environment_reader *reader)
{
    const char *listeners = environment_get(reader->variables, ENVIRONMENT_BITNAMI_PREFIX "LISTENERS");
    const char *map = config_setting(reader->settings, "listener.security.protocol.map");
    if (config_setting(reader->settings, "ssl.client.auth") != NULL || !config_has_ssl_listener(listeners, map))
        return ERR_OK;
    return config_fill_in("ssl.client.auth", "required", reader->arena, reader->settings);
}

/* A key for all listeners or for one, with a value other than "none". */
static bool environment_has_key(const struct config_settings *settings, const char *key)
{
    for (int i = 0; i < settings->count; i++)
        if (string_ends_with(settings->items[i].name, key) && strcasecmp(settings->items[i].value, "none") != 0)
            return true;
    return false;
}

/* The images of Apache Kafka and Confluent do not start then without KAFKA_SSL_TRUSTSTORE_FILENAME. */
static bool environment_needs_trust_file(const struct environment_reader *reader)
{
    const char *auth = environment_get(reader->variables, "KAFKA_SSL_CLIENT_AUTH");
    const char *listeners = config_setting(reader->settings, "listeners");
    return auth != NULL && strcasecmp(auth, "none") != 0 &&
           environment_get(reader->variables, "KAFKA_SSL_KEYSTORE_FILENAME") != NULL &&
           config_has_ssl_listener(listeners != NULL ? listeners
                                                     : config_setting(reader->settings, "advertised.listeners"),
                                   config_setting(reader->settings, "listener.security.protocol.map"));
}

/* Bitnami's image finds its trust store by the file name. Without one, any public authority would be trusted. */
static enum err environment_check_client_trust(const struct environment_reader *reader)
{
    const struct config_settings *settings = reader->settings;
    bool has_key =
        environment_has_key(settings, "ssl.keystore.location") || environment_has_key(settings, "ssl.keystore.key");
    bool has_trust = environment_has_key(settings, "ssl.truststore.location") ||
                     environment_has_key(settings, "ssl.truststore.certificates");
    if (!has_trust && environment_needs_trust_file(reader))
        return config_problem_add(reader->problems, reader->arena, true, 0,
                                  "KAFKA_SSL_CLIENT_AUTH needs a trust store: set KAFKA_SSL_TRUSTSTORE_FILENAME");
    if (!has_key || has_trust || !environment_has_key(settings, "ssl.client.auth") ||
        environment_get(reader->variables, ENVIRONMENT_BITNAMI_PREFIX "LISTENERS") == NULL)
        return ERR_OK;
    return config_problem_add(reader->problems, reader->arena, true, 0,
                              "ssl.client.auth needs a trust store: set KAFKA_CFG_SSL_TRUSTSTORE_LOCATION, or "
                              "KAFKA_TLS_CLIENT_AUTH=none (its default is required, as in Bitnami's image)");
}

enum err environment_read(char *const *variables, struct fs *fs, struct arena *arena, struct config_settings *settings,
                          struct config_problems *problems)
{
    static const char prefix[] = "KAFKA_", bitnami_prefix[] = ENVIRONMENT_BITNAMI_PREFIX;
    const struct environment_reader reader = {variables, fs, arena, settings, problems};
    enum err err = environment_read_log_level(&reader);
    for (size_t i = 0; i < COUNT_OF(environment_secrets) && err == ERR_OK; i++)
        err = environment_read_secret(&reader, &environment_secrets[i]);
    for (char *const *variable = variables; *variable != NULL && err == ERR_OK; variable++)
        if (string_starts_with(*variable, "KAFKA_TLS_"))
            err = environment_read_client_auth(&reader, *variable);
    for (char *const *variable = variables; *variable != NULL && err == ERR_OK; variable++)
        if (string_starts_with(*variable, prefix) && !string_starts_with(*variable, bitnami_prefix))
            err = environment_read_variable(&reader, *variable, strlen(prefix));
    for (size_t i = 0; i < COUNT_OF(environment_secrets) && err == ERR_OK; i++)
        if (environment_secret_takes_precedence(&reader, &environment_secrets[i]))
            err = environment_read_secret(&reader, &environment_secrets[i]);
    for (char *const *variable = variables; *variable != NULL && err == ERR_OK; variable++)
        if (string_starts_with(*variable, bitnami_prefix))
            err = environment_read_variable(&reader, *variable, strlen(bitnami_prefix));
    /* In Bitnami's image these override the keys. Here they do so only if that admits fewer clients. */
    for (char *const *variable = variables; *variable != NULL && err == ERR_OK; variable++)
        if (fnmatch("KAFKA_TLS_*=required", *variable, 0) == 0)
            err = environment_read_client_auth(&reader, *variable);
    if (err == ERR_OK)
        err = environment_default_client_auth(&reader);
    return err == ERR_OK ? environment_check_client_trust(&reader) : err;
}

/* ---- listeners --------------------------------------------------------------------------------------------------- */

/* The list with each host replaced by 0.0.0.0. A malformed entry stays as it is, for config_load to report. */
static const char *environment_listen_everywhere(struct arena *arena, const char *advertised)
{
    const char *listeners = "";
    for (const char *entry = advertised; entry != NULL && listeners != NULL;) {
        size_t length = strcspn(entry, ",");
        const char *scheme_end = memmem(entry, length, "://", 3), *port = memrchr(entry, ':', length);
        const char *comma = entry == advertised ? "" : ",";
        if (scheme_end == NULL || port == scheme_end)
            listeners = arena_printf(arena, "%s%s%.*s", listeners, comma, (int)length, entry);
        else
            listeners = arena_printf(arena, "%s%s%.*s://0.0.0.0%.*s", listeners, comma, (int)(scheme_end - entry),
                                     entry, (int)(entry + length - port), port);
        entry = entry[length] == ',' ? entry + length + 1 : NULL;
    }
    return listeners;
}

enum err environment_default_listeners(struct arena *arena, struct config_settings *settings)
{
    if (config_setting(settings, "listeners") != NULL)
        return ERR_OK;
    const char *advertised = config_setting(settings, "advertised.listeners");
    if (advertised == NULL) { /* for `docker run -p 9092:9092` */
        advertised = "PLAINTEXT://localhost:9092";
        enum err err = config_fill_in("advertised.listeners", advertised, arena, settings);
        if (err != ERR_OK)
            return err;
    }
    const char *listeners = environment_listen_everywhere(arena, advertised);
    return listeners == NULL ? ERR_NO_MEMORY : config_fill_in("listeners", listeners, arena, settings);
}

/* ---- formatting -------------------------------------------------------------------------------------------------- */

static const char *environment_cluster_id(char *const *variables)
{
    static const char *const names[] = {"CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"};
    const char *id = NULL;
    for (size_t i = 0; i < COUNT_OF(names) && id == NULL; i++)
        id = environment_get(variables, names[i]);
    return id;
}

/* Kafka takes any text, and Compose leaves the quotes in `- CLUSTER_ID="id"`. The id appears in log lines. */
static bool environment_is_cluster_id(const char *id)
{
    for (const char *c = id; *c != '\0'; c++)
        if (!isgraph((unsigned char)*c) || *c == '\\')
            return false;
    return strlen(id) < CHECKPOINT_CLUSTER_ID_SIZE;
}

static enum err environment_write_identity(struct format_dirs *format, char why[WHY_SIZE])
{
    const struct broker_config *config = format->config;
    struct meta_records levels = {0};
    if (config->names_others && config->is_controller && config->voter_count == 0 &&
        !config->controller_quorum_auto_join_enable) {
        why_set(why, "a new controller does not know the first voters: set KAFKA_CONTROLLER_QUORUM_VOTERS, or run "
                     "`ringmain format` with --standalone, --initial-controllers or --no-initial-controllers first");
        return ERR_INVALID;
    }
    if (!format_levels(0, NULL, 0, format->arena, &levels, why))
        return ERR_NO_MEMORY;
    format->levels = levels.items;
    /* With bootstrap.checkpoint the node would not vote, and it knows no other voter. */
    bool is_only_voter = !config->names_others && config->controller_listener >= 0 && config->voter_count == 0 &&
                         config->bootstrap_server_count == 0;
    format->level_count = is_only_voter ? 0 : levels.count;
    enum err err = format_dirs_write(format, why);
    if (err == ERR_OK)
        fprintf(stderr, "level=info msg=\"formatted the directories of a new node\" node=%d cluster=%s\n", config->node,
                format->cluster_id);
    return err;
}

bool environment_format(char *const *variables, struct io *io, struct arena *arena, const struct broker_config *config)
{
    const char *id = environment_cluster_id(variables);
    bool is_formatted = survey_of_config(io, config).is_formatted;
    if (id == NULL && (is_formatted || !config->names_others))
        return true; /* a single node chooses a random id */
    struct format_dirs format = {
        .io = io, .arena = arena, .config = config, .cluster_id = id != NULL ? id : ENVIRONMENT_DEFAULT_CLUSTER_ID};
    char why[WHY_SIZE] =
        "CLUSTER_ID is too long or has invalid characters; `ringmain format random-uuid` prints a valid id";
    enum err err = environment_is_cluster_id(format.cluster_id) ? format_dirs_scan(&format, why) : ERR_INVALID;
    if (err == ERR_OK && !is_formatted)
        err = environment_write_identity(&format, why);
    if (err != ERR_OK)
        fprintf(stderr, "level=error msg=\"%s\"\n", why);
    return err == ERR_OK;
}
