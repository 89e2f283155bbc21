#include "net/start/config_providers.h"

#include "io/base/pattern.h"

#include <stdlib.h>

#define PROVIDERS_KEY     "config.providers"
#define PROVIDERS_PACKAGE "org.apache.kafka.common.config.provider."

enum { PROVIDERS_FILE_LIMIT = 1 << 20 };

struct variable {
    struct fs *fs;
    struct arena *arena;
    const struct config_settings *settings;
    const char *provider, *path, *key; /* path "": none */
    const char *problem;               /* when it has no value; NULL: out of memory */
};

static bool providers_next_item(const char **rest, struct slice *item)
{
    const char *at = *rest + strspn(*rest, ", \t");
    size_t length = strcspn(at, ",");
    *rest = at + length;
    while (length > 0 && (at[length - 1] == ' ' || at[length - 1] == '\t'))
        length--;
    *item = slice_of(at, length);
    return length > 0;
}

static bool providers_include(const struct config_settings *settings, struct slice name)
{
    struct slice item;
    for (const char *rest = config_setting(settings, PROVIDERS_KEY); providers_next_item(&rest, &item);)
        if (slice_equal(item, name))
            return true;
    return false;
}

/* config.providers.PROVIDER.SUFFIX */
static const char *variable_option(const struct variable *variable, const char *suffix)
{
    const char *name = arena_printf(variable->arena, PROVIDERS_KEY ".%s.%s", variable->provider, suffix);
    return name == NULL ? NULL : config_setting(variable->settings, name);
}

/* ---- the providers ----------------------------------------------------------------------------------------------- */

static bool variable_path_is_allowed(const struct variable *variable, const char *path)
{
    const char *rest = variable_option(variable, "param.allowed.paths");
    struct slice item;
    if (rest == NULL || rest[0] == '\0')
        return true;
    while (strstr(path, "/../") == NULL && providers_next_item(&rest, &item)) {
        item.length -= item.data[item.length - 1] == '/';
        if (strncmp(path, (const char *)item.data, item.length) == 0 &&
            (path[item.length] == '/' || path[item.length] == '\0'))
            return true;
    }
    return false;
}

static struct slice variable_read(struct variable *variable, const char *path)
{
    struct mem *mem = variable->arena->mem;
    void *data;
    size_t length;
    if (!variable_path_is_allowed(variable, path)) {
        variable->problem = "its path is not in the provider's allowed.paths";
        return SLICE_NULL;
    }
    enum err err = fs_read_file(variable->fs, mem, path, PROVIDERS_FILE_LIMIT, &data, &length);
    if (err != ERR_OK) {
        variable->problem = arena_printf(variable->arena, "cannot read %s: %s", path, err_text(err));
        return SLICE_NULL;
    }
    const char *text = arena_string(variable->arena, data, length);
    mem_free(mem, data, length + 1);
    return text == NULL ? SLICE_NULL : slice_of(text, length);
}

static const char *variable_from_file(struct variable *variable)
{
    struct config_settings file = {0};
    struct config_problems problems = {0};
    struct slice text = variable_read(variable, variable->path);
    if (slice_is_null(text))
        return NULL;
    bool is_valid = config_parse_properties(text, variable->arena, &file, &problems) == ERR_OK;
    variable->problem = is_valid ? "the file has no such key" : "the file is not a valid properties file";
    return is_valid ? config_setting(&file, variable->key) : NULL;
}

static const char *variable_from_directory(struct variable *variable)
{
    const char *path = arena_printf(variable->arena, "%s/%s", variable->path, variable->key);
    struct slice text = path == NULL ? SLICE_NULL : variable_read(variable, path);
    if (slice_is_null(text))
        return NULL;
    variable->problem = "the file is not text";
    return memchr(text.data, '\0', text.length) == NULL ? (const char *)text.data : NULL;
}

static const char *variable_from_environment(struct variable *variable)
{
    char why[PATTERN_ERROR_BYTES];
    const char *allowed = variable_option(variable, "param.allowlist.pattern");
    struct pattern *pattern;
    variable->problem = "EnvVarConfigProvider takes no path";
    if (variable->path[0] != '\0')
        return NULL;
    if (allowed != NULL) {
        variable->problem = "its name does not match the provider's allowlist.pattern";
        if (pattern_compile(variable->arena->mem, slice_from_string(allowed), &pattern, why) != ERR_OK)
            return NULL;
        bool is_allowed = pattern_match(pattern, slice_from_string(variable->key)) == PATTERN_YES;
        pattern_free(pattern);
        if (!is_allowed)
            return NULL;
    }
    variable->problem = "the environment variable is not set";
    return getenv(variable->key);
}

static const char *variable_value(struct variable *variable)
{
    static const struct {
        const char *class_name;
        const char *(*value)(struct variable *variable);
    } providers[] = {{PROVIDERS_PACKAGE "FileConfigProvider", variable_from_file},
                     {PROVIDERS_PACKAGE "DirectoryConfigProvider", variable_from_directory},
                     {PROVIDERS_PACKAGE "EnvVarConfigProvider", variable_from_environment}};
    const char *rest = variable_option(variable, "class");
    struct slice class_name;
    if (rest == NULL || !providers_next_item(&rest, &class_name)) {
        variable->problem = arena_printf(variable->arena, PROVIDERS_KEY ".%s.class is not set", variable->provider);
        return NULL;
    }
    for (size_t i = 0; i < COUNT_OF(providers); i++)
        if (slice_equal_string(class_name, providers[i].class_name))
            return providers[i].value(variable);
    variable->problem =
        arena_printf(variable->arena,
                     PROVIDERS_KEY ".%s.class=%.*s is a Java plugin, which cannot be loaded; use Kafka's "
                                   "FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider",
                     variable->provider, SLICE_ARG(class_name));
    return NULL;
}

/* ---- settings ---------------------------------------------------------------------------------------------------- */

/* `text` begins with "${". Returns the length of the variable; 0: it is not a variable of a configured provider. */
static size_t variable_parse(struct variable *variable, const char *text)
{
    size_t length = strcspn(text, "}"), colon = strcspn(text, ":");
    if (text[length] == '\0' || colon > length || !providers_include(variable->settings, slice_of(text + 2, colon - 2)))
        return 0;
    char *copy = arena_string(variable->arena, text, length);
    if (copy == NULL)
        return 0;
    char *rest = copy + colon + 1, *second = strchr(rest, ':');
    copy[colon] = '\0';
    if (second != NULL)
        *second = '\0';
    variable->provider = copy + 2;
    variable->path = second != NULL ? rest : "";
    variable->key = second != NULL ? second + 1 : rest;
    variable->problem = NULL;
    return length + 1;
}

static bool providers_mention_security(const char *text)
{
    return text != NULL && (strcasestr(text, "ssl") != NULL || strcasestr(text, "sasl") != NULL);
}

/* A file from another installation may have leftovers that nothing reads. */
static bool providers_setting_matters(const struct config_settings *settings, const char *name)
{
    const struct config_key *key = config_broker_key(slice_from_string(name));
    if (!providers_mention_security(name))
        return (key != NULL && key->doc != NULL) || strcmp(name, "bootstrap.servers") == 0 ||
               strcmp(name, "security.protocol") == 0;
    return config_setting(settings, "security.protocol") != NULL ||
           providers_mention_security(config_setting(settings, "listeners")) ||
           providers_mention_security(config_setting(settings, "controller.listener.names")) ||
           providers_mention_security(config_setting(settings, "listener.security.protocol.map"));
}

static enum err providers_resolve_setting(struct variable *variable, struct config_setting *setting,
                                          struct config_problems *problems)
{
    const char *resolved = "", *rest = setting->value;
    for (const char *start = rest; resolved != NULL && (start = strstr(start, "${")) != NULL;) {
        size_t length = variable_parse(variable, start);
        if (length == 0) {
            start += 2;
            continue;
        }
        const char *value = variable_value(variable);
        if (value == NULL && variable->problem == NULL)
            return ERR_NO_MEMORY;
        if (value == NULL)
            return config_problem_add(
                problems, variable->arena, providers_setting_matters(variable->settings, setting->name), setting->line,
                "%s: %.*s has no value: %s", setting->name, (int)length, start, variable->problem);
        resolved = arena_printf(variable->arena, "%s%.*s%s", resolved, (int)(start - rest), rest, value);
        rest = start += length;
    }
    if (resolved != NULL && rest != setting->value)
        resolved = arena_printf(variable->arena, "%s%s", resolved, rest);
    if (resolved == NULL || variable->arena->failed)
        return ERR_NO_MEMORY;
    setting->value = rest != setting->value ? resolved : setting->value;
    return ERR_OK;
}

static bool providers_is_option(const struct config_setting *setting)
{
    return strncmp(setting->name, PROVIDERS_KEY ".", strlen(PROVIDERS_KEY ".")) == 0;
}

enum err config_providers_resolve(struct fs *fs, struct arena *arena, struct config_settings *settings,
                                  struct config_problems *problems)
{
    struct variable variable = {.fs = fs, .arena = arena, .settings = settings};
    if (config_setting(settings, PROVIDERS_KEY) == NULL)
        return ERR_OK;
    for (int i = 0; i < settings->count; i++) {
        enum err err = providers_is_option(&settings->items[i])
                           ? ERR_OK
                           : providers_resolve_setting(&variable, &settings->items[i], problems);
        if (err != ERR_OK)
            return err;
    }
    int kept = 0;
    for (int i = 0; i < settings->count; i++)
        if (!providers_is_option(&settings->items[i]))
            settings->items[kept++] = settings->items[i];
    settings->count = kept;
    return ERR_OK;
}
