/* Two measures keep secrets out of a bundle. A value is written only if its key is known and not sensitive. And
 * because logs and other programs may repeat a secret, those of the configuration are overwritten in every entry. */
#include "net/tools/cli/bundle/bundle.h"
#include "net/start/secret_values.h"
#include "net/start/settings.h"

enum { BUNDLE_SECRET_MIN_BYTES = 4 }; /* overwriting shorter ones would make every entry unreadable */

/* Anything else is probably the rest of a value whose previous line lacks its backslash. */
static bool bundle_looks_like_key(const char *name)
{
    return strchr(name, '.') != NULL && name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-")] == '\0';
}

static bool bundle_is_secret(const struct config_setting *setting)
{
    static const char *const signs[] = {"password", "secret", "token", "key", "jaas", "credential", "user.info"};
    struct slice name = slice_from_string(setting->name), value = slice_from_string(setting->value);
    if (secret_values_key(name) != NULL)
        return !secret_values_may_show(name, value);
    for (size_t i = 0; i < COUNT_OF(signs); i++)
        if (strstr(setting->name, signs[i]) != NULL)
            return true;
    return !bundle_looks_like_key(setting->name) || secret_values_in_url(value);
}

static bool bundle_remember(struct bundle *bundle, struct slice text)
{
    if (text.length < BUNDLE_SECRET_MIN_BYTES || slice_equal_string(text, "true") || slice_equal_string(text, "false"))
        return true;
    struct bundle_secret *secret = ARENA_NEW(&bundle->cli->arena, struct bundle_secret);
    if (secret == NULL)
        return false;
    struct bundle_secret **link = &bundle->secrets; /* the longest first, because one may be a part of another */
    while (*link != NULL && (*link)->text.length > text.length)
        link = &(*link)->next;
    *secret = (struct bundle_secret){text, *link};
    *link = secret;
    return true;
}

/* A password that has slipped to the next line is read as a key, usually one without a value. */
static bool bundle_is_secret_name(const struct config_settings *settings, int index)
{
    const struct config_setting *setting = &settings->items[index];
    if (secret_values_key(slice_from_string(setting->name)) != NULL)
        return false;
    bool follows_empty_secret = index > 0 && setting[-1].value[0] == '\0' && bundle_is_secret(&setting[-1]);
    return !bundle_looks_like_key(setting->name) || setting->value[0] == '\0' || follows_empty_secret;
}

/* JAAS also takes a password in single quotes, or without any. */
static bool bundle_remember_option(struct bundle *bundle, const char *value, const char *name)
{
    for (const char *at = value; (at = strstr(at, name)) != NULL && (at = strchr(at, '=')) != NULL;) {
        at += 1 + strspn(at + 1, " \t");
        bool is_quoted = *at == '\'';
        at += is_quoted;
        if (!bundle_remember(bundle, slice_of(at, strcspn(at, is_quoted ? "'" : "\" \t;"))))
            return false;
    }
    return true;
}

/* The value, and of a JAAS line the passwords and the quoted options other than the user's name. */
static bool bundle_remember_value(struct bundle *bundle, const char *value)
{
    static const char user[] = "username=";
    if (!bundle_remember_option(bundle, value, "password") || !bundle_remember_option(bundle, value, "user_") ||
        !bundle_remember_option(bundle, value, "clientSecret"))
        return false;
    const char *start = strchr(value, '"'), *end;
    for (; start != NULL && (end = strchr(start + 1, '"')) != NULL; start = strchr(end + 1, '"')) {
        bool is_user =
            (size_t)(start - value) >= strlen(user) && strncmp(start - strlen(user), user, strlen(user)) == 0;
        if (!is_user && !bundle_remember(bundle, slice_of(start + 1, (size_t)(end - start - 1))))
            return false;
    }
    if (secret_values_in_joined_line(slice_from_string(value)) && /* an error may quote only a part of the value */
        !bundle_remember(bundle, slice_trim(slice_from_string(strrchr(value, '=') + 1))))
        return false;
    return bundle_remember(bundle, slice_from_string(value));
}

bool bundle_read_config(struct bundle *bundle, struct config_settings *settings, struct config_problems *problems)
{
    const struct settings_source *source = &bundle->source;
    const struct config_layers layers = {.node = settings};
    struct arena *arena = &bundle->cli->arena;
    if (!bundle->has_source)
        return true;
    enum err err = source->environment != NULL || source->file == NULL
                       ? settings_read_with_defaults(bundle->cli->client.io, source, arena, settings, problems)
                       : settings_read(bundle->fs, source, arena, settings, problems);
    if (err != ERR_OK && settings->count == 0)
        return cli_error("Cannot read %s: %s", source->file != NULL ? source->file : "the variables",
                         problems->count > 0 ? problems->items[0].text : err_text(err));
    for (int i = 0; i < settings->count; i++) {
        const struct config_setting *setting = &settings->items[i];
        if ((bundle_is_secret(setting) && !bundle_remember_value(bundle, setting->value)) ||
            (bundle_is_secret_name(settings, i) && !bundle_remember(bundle, slice_from_string(setting->name))))
            return cli_out_of_memory();
    }
    if (err != ERR_OK || config_load(&layers, arena, problems, &bundle->config) != ERR_OK)
        bundle->config = NULL;
    return true;
}

void bundle_add_config(struct bundle *bundle, const struct config_settings *settings,
                       const struct config_problems *problems)
{
    if (!bundle->has_source)
        bundle_note(bundle, "No configuration file was given.");
    else if (bundle->config == NULL)
        bundle_note(bundle, "The configuration is not valid.");
    for (int i = 0; i < problems->count; i++)
        bundle_printf(bundle, "# %s in line %d: %s\n", problems->items[i].is_error ? "error" : "warning",
                      problems->items[i].line, problems->items[i].text);
    for (int i = 0; i < settings->count; i++) {
        const struct config_setting *setting = &settings->items[i];
        struct slice name = slice_from_string(setting->name);
        if (secret_values_may_show(name, slice_from_string(setting->value)))
            bundle_printf(bundle, "%s=%s\n", setting->name, setting->value);
        else if (!bundle_is_secret_name(settings, i))
            bundle_printf(bundle, "%s=[hidden]\n", setting->name);
        else
            bundle_printf(bundle, "# line %d is hidden\n", setting->line);
    }
    bundle_finish_entry(bundle, "config/server.properties");
}

void bundle_mask(struct bundle *bundle)
{
    const char *end = bundle->data + bundle->length;
    for (const struct bundle_secret *secret = bundle->secrets; secret != NULL; secret = secret->next)
        for (char *at = bundle->data;
             (at = memmem(at, (size_t)(end - at), secret->text.data, secret->text.length)) != NULL;
             at += secret->text.length)
            memset(at, '*', secret->text.length);
}
