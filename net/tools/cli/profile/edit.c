#include "net/tools/cli/profile/edit.h"

#include "core/auth/login/config_providers.h"
#include "core/auth/sasl/jaas.h"
#include "io/base/prefix.h"
#include "net/client/librdkafka_keys.h"
#include "net/client/security.h"
#include "net/tools/cli/command_config.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/profile/endpoints.h"
#include "net/tools/cli/profile/keys.h"
#include "net/tools/cli/profile/paths.h"
#include "net/tools/cli/security/password.h"

static bool profile_edit_put(struct config_settings *settings, const char *key, const char *value)
{
    return config_fill_in(key, value, cli_value_arena(), settings) == ERR_OK || cli_out_of_memory();
}

static bool profile_edit_remove(struct config_settings *settings, const char *key)
{
    int kept = 0, count = settings->count;
    for (int i = 0; i < count; i++)
        if (strcmp(settings->items[i].name, key) != 0)
            settings->items[kept++] = settings->items[i];
    settings->count = kept;
    return kept < count;
}

/* ---- the arguments ---- */

static bool profile_edit_append(struct config_settings *edits, const char *key, const char *value)
{
    struct config_setting edit = {key, value, 0};
    ARRAY_APPEND(cli_value_arena(), edits->items, edits->count, &edit);
    return !cli_value_arena()->failed || cli_out_of_memory();
}

static bool profile_edit_set(struct config_settings *edits, const char *key, const char *value)
{
    if (value == NULL)
        return true;
    value = profile_paths_absolute(key, value);
    return value != NULL ? profile_edit_append(edits, key, value) : cli_out_of_memory();
}

static bool profile_edit_split(const char *assignment, const char **key, const char **value)
{
    size_t length = strcspn(assignment, "=");
    struct slice name = slice_trim(slice_of(assignment, length));
    *value = assignment + length + (assignment[length] == '=');
    *key = arena_string(cli_value_arena(), name.data, name.length);
    if (*key == NULL)
        return cli_out_of_memory();
    if (assignment[length] != '=')
        return cli_error("A setting must be of the form KEY=VALUE.");
    *key = profile_key_of_alias(*key);
    if (profile_key_is_known(*key))
        return true;
    if (string_ends_with(*key, "tls.enabled"))
        return cli_error("To use TLS, set security.protocol to SSL or SASL_SSL.");
    if (profile_key_suggest(*key) != NULL)
        return cli_error("A key is unknown. Did you mean %s?", profile_key_suggest(*key));
    return cli_error("A key is unknown. A profile has bootstrap.servers, security.protocol, ssl.*, sasl.*, "
                     "config.providers, schema.registry.url, basic.auth.user.info and description.");
}

bool profile_edit_add(const char *assignment, struct config_settings *edits)
{
    const char *key, *value;
    return profile_edit_split(assignment, &key, &value) && profile_edit_set(edits, key, value);
}

static bool profile_edit_add_file(struct config_settings *edits, const char *key, const char *path)
{
    struct slice line = SLICE_NULL;
    const char *why = NULL;
    FILE *file = strcmp(path, "-") == 0 ? stdin : console_open(path, &why);
    if (file != NULL)
        why = password_read(file, key, cli_value_arena(), &line);
    if (file != NULL && file != stdin)
        cli_close_file(file);
    if (why != NULL) /* the path may be the password itself */
        return cli_error("Cannot read the file for %s: %s.", key, why);
    const char *value = arena_string(cli_value_arena(), line.data, line.length);
    return value != NULL ? profile_edit_set(edits, key, value) : cli_out_of_memory();
}

bool profile_edit_read(const struct profile_changes *changes, struct config_settings *edits)
{
    const char *key, *path;
    bool ok = true;
    for (int i = 0; ok && i < changes->unset_count; i++)
        ok = profile_edit_append(edits, profile_key_of_alias(changes->unsets[i]), NULL);
    for (int i = 0; ok && i < changes->set_count; i++)
        ok = profile_edit_add(changes->sets[i], edits);
    for (int i = 0; ok && i < changes->file_count; i++)
        ok = profile_edit_split(changes->files[i], &key, &path) && profile_edit_add_file(edits, key, path);
    return ok && profile_edit_set(edits, "bootstrap.servers", changes->bootstrap) &&
           profile_edit_set(edits, "schema.registry.url", changes->registry) &&
           profile_edit_set(edits, "schema.registry.ssl.ca.location", changes->registry_ca) &&
           profile_edit_set(edits, "description", changes->description) &&
           (changes->password_file == NULL || profile_edit_add_file(edits, "sasl.password", changes->password_file));
}

bool profile_edit_import(const char *path, struct profile *profile)
{
    struct config_settings file = {0};
    struct slice text;
    if (!command_config_load(path, cli_value_arena(), &text, &file) || !profile_keys_check_lines(path, &file))
        return false;
    for (const struct config_setting *at = file.items; at < file.items + file.count; at++) {
        const char *key = strcmp(at->name, "metadata.broker.list") == 0 ? "bootstrap.servers" : at->name;
        const char *value = profile_paths_absolute(key, at->value);
        if (value == NULL)
            return cli_out_of_memory();
        if (!profile_key_belongs(key) && profile_key_suggest(key) != NULL)
            cli_error("Warning: %s:%d: The key is left out. Did you mean %s?", path, at->line,
                      profile_key_suggest(key));
        if (profile_key_belongs(key) && (key == at->name || config_setting(&file, key) == NULL) &&
            !profile_edit_put(&profile->settings, key, value))
            return false;
    }
    return true;
}

/* ---- the login ---- */

static const struct jaas_module *profile_edit_module(const struct config_settings *settings)
{
    const char *text = config_setting(settings, "sasl.jaas.config");
    const struct jaas_module *module;
    struct jaas_error error;
    bool is_valid =
        text != NULL && jaas_parse_value(slice_from_string(text), cli_value_arena(), &module, &error) == ERR_OK;
    return is_valid ? module : NULL;
}

const char *profile_user(const struct profile *profile)
{
    const char *user = config_setting(&profile->settings, "sasl.jaas.config") != NULL
                           ? jaas_option(profile_edit_module(&profile->settings), "username")
                           : config_setting(&profile->settings, "sasl.username");
    return user == NULL ? NULL : profile_key_show("sasl.username", user);
}

/* sasl.jaas.config would override a new sasl.username or sasl.password, so it is replaced by these two keys. */
static bool profile_edit_split_login(struct config_settings *settings)
{
    const struct jaas_module *module = profile_edit_module(settings);
    const char *user = jaas_option(module, "username"), *password = jaas_option(module, "password");
    if (config_setting(settings, "sasl.jaas.config") == NULL)
        return true;
    if (user == NULL || password == NULL || module->options->next->next != NULL)
        return cli_error("The profile's sasl.jaas.config is not just a user and a password, and would override the new "
                         "value. Set that key, or remove it with --unset sasl.jaas.config.");
    profile_edit_remove(settings, "sasl.jaas.config");
    return profile_edit_put(settings, "sasl.username", user) && profile_edit_put(settings, "sasl.password", password);
}

/* ---- the profile ---- */

static bool profile_edit_apply_one(const struct config_setting *edit, struct config_settings *settings)
{
    if (edit->value == NULL)
        return profile_edit_remove(settings, edit->name) ||
               cli_error("The profile does not have %s.",
                         profile_key_is_known(edit->name) ? edit->name : "the key of an --unset");
    if (strcmp(edit->name, "sasl.jaas.config") == 0) {
        profile_edit_remove(settings, "sasl.username");
        profile_edit_remove(settings, "sasl.password");
    }
    bool is_login = strcmp(edit->name, "sasl.username") == 0 || strcmp(edit->name, "sasl.password") == 0;
    return (!is_login || profile_edit_split_login(settings)) && profile_edit_put(settings, edit->name, edit->value);
}

static bool profile_edit_check_literals(const struct config_settings *settings)
{
    for (const struct config_setting *at = settings->items; at < settings->items + settings->count; at++) {
        struct slice value = slice_from_string(at->value);
        if (profile_key_is_known(at->name) && librdkafka_keys_is_literal(slice_from_string(at->name)) &&
            (slice_trim(value).length != value.length || strpbrk(at->value, "\r\n") != NULL))
            return cli_error("%s cannot have a line break, or a blank at either end. Use sasl.jaas.config for such a "
                             "value.",
                             at->name);
    }
    return true;
}

static bool profile_edit_check_addresses(const struct config_settings *settings)
{
    const char *brokers = config_setting(settings, "bootstrap.servers");
    const char *url = config_setting(settings, "schema.registry.url");
    brokers = brokers != NULL ? brokers : config_setting(settings, "metadata.broker.list");
    if (brokers == NULL)
        return cli_error("A profile needs the address of a broker. Add --bootstrap HOST:PORT.");
    const char *list = cli_value_brokers(brokers);
    if (list == NULL)
        return cli_out_of_memory();
    if (!config_has_placeholder(slice_from_string(brokers)) && !profile_brokers_are_valid(list))
        return cli_error("The brokers must be a list of HOST:PORT, separated by commas.");
    return url == NULL || url[0] == '\0' || string_starts_with(url, "http://") || string_starts_with(url, "https://") ||
           string_starts_with(url, "${") || cli_error("The registry's URL must begin with http:// or https://.");
}

bool profile_edit_apply(const struct config_settings *edits, struct profile *profile)
{
    struct config_settings *settings = &profile->settings;
    for (int i = 0; i < edits->count; i++)
        if (!profile_edit_apply_one(&edits->items[i], settings))
            return false;
    for (int i = 0; i < settings->count; i++)
        settings->items[i].line = i + 2; /* as profile_save writes them */
    return profile_edit_check_literals(settings) && profile_edit_check_addresses(settings) &&
           profile_keys_check_lines(profile->path, settings);
}

void profile_edit_check(struct cli *cli, const struct profile *profile)
{
    struct profile_registry registry;
    const char *brokers;
    const struct config_settings *properties =
        profile_brokers(cli, profile, &brokers) ? profile_resolve(cli, profile) : NULL;
    bool is_usable = properties != NULL &&
                     (client_use_properties(&cli->client, properties) == ERR_OK ||
                      cli_error("%s: %s", profile->path, cli->client.why)) &&
                     profile_registry(cli, profile, &registry);
    if (!is_usable)
        cli_error("Warning: Profile %s is saved, but commands fail until that is corrected. See `ringmain profile set "
                  "--help`.",
                  profile->name);
}
