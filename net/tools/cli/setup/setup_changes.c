/* What `ringmain setup` prints of its changes: old and new values, without secrets. */
#include "net/tools/cli/setup/setup.h"

#include "net/start/secret_values.h"
#include "net/tools/cli/cli.h"

static const char *setup_shown(const char *value, bool is_secret)
{
    if (value == NULL)
        return "(not set)";
    return is_secret ? "(hidden)" : value;
}

/* The path is printed before its first change. */
static void setup_print_change(const char **path, const char *key, const char *old, const char *new, bool is_secret)
{
    if (old == NULL ? new == NULL : new != NULL && strcmp(old, new) == 0)
        return;
    if (*path != NULL)
        printf("Changes in %s:\n", *path);
    *path = NULL;
    printf("  %s: %s -> %s\n", key, setup_shown(old, is_secret), setup_shown(new, is_secret));
}

static void setup_print_setting(const char **path, const char *key, const char *old, const char *new)
{
    struct slice name = slice_from_string(key);
    bool may_show = secret_values_may_show(name, slice_from_string(old == NULL ? "" : old)) &&
                    secret_values_may_show(name, slice_from_string(new == NULL ? "" : new));
    setup_print_change(path, key, old, new, !may_show);
}

static const char *setup_null_if_empty(const char *text)
{
    return text == NULL || text[0] == '\0' ? NULL : text;
}

/* The other options of the service may have passwords, and do not change. */
static bool setup_print_unit_changes(const struct setup *setup, const char *drop_in)
{
    struct arena *arena = setup->arena;
    const char *path = SETUP_DROP_IN, *group = setup_unit_value(arena, drop_in, "Group");
    const char *old_hosts = setup_hosts_option(arena, &setup->current),
               *hosts = setup_hosts_option(arena, &setup->chosen);
    if (arena->failed)
        return cli_out_of_memory();
    setup_print_change(&path, "hosts", setup_null_if_empty(old_hosts), setup_null_if_empty(hosts), false);
    setup_print_change(&path, "User", setup->current.user, setup->chosen.user, false);
    if (group != NULL && setup_kept_group(setup) == NULL)
        setup_print_change(&path, "Group", setup_null_if_empty(setup->unit.group), NULL, false);
    setup_print_change(&path, "ReadWritePaths", setup_value_after(arena, setup->unit.drop_in, "\nReadWritePaths="),
                       setup_value_after(arena, drop_in, "\nReadWritePaths="), false);
    if (setup->unit.has_later_options && strcmp(old_hosts, hosts) != 0)
        cli_error("Warning: an EnvironmentFile= or a later drop-in sets RINGMAIN_OPTIONS, so add %s there. `systemctl "
                  "cat ringmain` shows the files.",
                  hosts);
    return !arena->failed || cli_out_of_memory();
}

bool setup_print_changes(const struct setup *setup)
{
    struct config_problems problems = {0};
    struct config_settings staged = {0};
    const struct config_settings *old = &setup->settings;
    const char *path = SETUP_CONFIG;
    if (config_parse_properties(slice_from_string(setup->staged_config), setup->arena, &staged, &problems) != ERR_OK)
        return cli_out_of_memory(); /* it has been validated */
    for (int i = 0; i < staged.count; i++)
        if (config_setting(&staged, staged.items[i].name) == staged.items[i].value) /* the last entry of its key */
            setup_print_setting(&path, staged.items[i].name, config_setting(old, staged.items[i].name),
                                staged.items[i].value);
    for (int i = 0; i < old->count; i++)
        if (config_setting(&staged, old->items[i].name) == NULL &&
            config_setting(old, old->items[i].name) == old->items[i].value)
            setup_print_setting(&path, old->items[i].name, old->items[i].value, NULL);
    if (path != NULL)
        printf("No value in %s changes.\n", SETUP_CONFIG);
    return setup_print_unit_changes(setup, setup->staged_drop_in);
}
