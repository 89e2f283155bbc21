#include "net/tools/cli/profile/show.h"

#include "net/tools/cli/options/values.h"
#include "net/tools/cli/profile/edit.h"
#include "net/tools/cli/profile/keys.h"
#include "net/tools/cli/table.h"

enum { PROFILE_COLUMN_COUNT = 5 };

struct profile_row {
    const char *cells[PROFILE_COLUMN_COUNT]; /* NULL: not set */
    bool is_current;
};

static const char *profile_show_value(const struct profile *profile, const char *key)
{
    const char *value = config_setting(&profile->settings, key);
    return value == NULL || value[0] == '\0' ? NULL : profile_key_show(key, value);
}

static const char *profile_show_text(const char *text)
{
    return text == NULL ? "-" : cli_table_text(cli_value_arena(), slice_from_string(text));
}

static struct profile_row profile_show_row(const struct profile *profile, const char *current)
{
    const char *brokers = profile_show_value(profile, "bootstrap.servers");
    return (struct profile_row){{profile->name,
                                 brokers != NULL ? brokers : profile_show_value(profile, "metadata.broker.list"),
                                 profile_user(profile), profile_show_value(profile, "schema.registry.url"),
                                 profile_show_value(profile, "description")},
                                .is_current = current != NULL && strcmp(profile->name, current) == 0};
}

static void profile_show_table(const struct profile_row *rows, int count)
{
    struct cli_table table = {.gap = 2};
    for (int i = 0; i < count; i++)
        for (int k = 0; k < PROFILE_COLUMN_COUNT - 1; k++)
            table.widths[k + 1] = MIN(table.widths[k + 1], -(int)strlen(profile_show_text(rows[i].cells[k])));
    for (const struct profile_row *row = rows; row < rows + count; row++)
        CLI_ROW(&table, row->is_current ? "*" : " ", row->cells[0], profile_show_text(row->cells[1]),
                profile_show_text(row->cells[2]), profile_show_text(row->cells[3]), profile_show_text(row->cells[4]));
}

static struct json *profile_show_json(const struct profile_row *row)
{
    static const char *const members[PROFILE_COLUMN_COUNT] = {"name", "bootstrap", "user", "schema_registry",
                                                              "description"};
    struct json *object = cli_json_object();
    for (int i = 0; i < PROFILE_COLUMN_COUNT; i++)
        json_set(object, members[i], cli_json_text(slice_from_string(row->cells[i])));
    json_set(object, "current", json_new_bool(row->is_current));
    return object;
}

/* A profile that cannot be read is listed by its name, so that it can be found and deleted. */
bool profile_show_list(struct cli *cli)
{
    struct profile_selection selection = {0};
    struct names names;
    if (!profile_list_names(cli, &names))
        return false;
    bool ok = profile_find_selected(cli, &selection);
    struct json *list = cli_json_array();
    struct profile_row *rows = ARENA_ARRAY(&cli->arena, struct profile_row, (size_t)names.count + 1);
    if (rows == NULL)
        return cli_out_of_memory();
    rows[0] = (struct profile_row){.cells = {"NAME", "BROKERS", "USER", "REGISTRY", "DESCRIPTION"}};
    for (int i = 0; i < names.count; i++) {
        struct profile profile;
        if (!profile_load(cli, names.items[i], &profile)) {
            profile.settings.count = 0;
            ok = false;
        }
        rows[i + 1] = profile_show_row(&profile, selection.name);
        json_push(list, profile_show_json(&rows[i + 1]));
    }
    if (cli->json)
        cli_print_json(list);
    else if (names.count > 0)
        profile_show_table(rows, names.count + 1);
    else
        cli_error("There are no profiles. Run `ringmain profile create NAME --bootstrap HOST:PORT`.");
    if (selection.name != NULL && !names_contain(&names, selection.name) && profile_check_name(selection.name))
        cli_error("Warning: The selected profile, %s, does not exist.", selection.name);
    return ok;
}

bool profile_show_one(struct cli *cli, const char *name)
{
    struct profile_selection selection;
    struct profile profile;
    if (!profile_find_selected(cli, &selection) || !profile_load(cli, name, &profile))
        return false;
    struct profile_row row = profile_show_row(&profile, selection.name);
    struct json *document = profile_show_json(&row), *settings = cli_json_object(), *lines = cli_json_array();
    if (!cli->json)
        printf("# %s\n", profile_show_text(profile.path));
    for (int i = 0; i < profile.settings.count; i++) {
        const struct config_setting *setting = &profile.settings.items[i];
        const char *shown =
            profile_key_is_known(setting->name) ? profile_key_show(setting->name, setting->value) : NULL;
        if (shown != NULL)
            json_set(settings, setting->name, cli_json_text(slice_from_string(shown)));
        else
            json_push(lines, cli_json_int(setting->line));
        if (!cli->json && shown != NULL)
            printf("%s=%s\n", profile_show_text(setting->name), profile_show_text(shown));
        else if (!cli->json)
            printf("# Line %d is hidden, because its key is unknown.\n", setting->line);
    }
    json_set(document, "file", cli_json_text(slice_from_string(profile.path)));
    json_set(document, "settings", settings);
    json_set(document, "hidden_lines", lines);
    cli_print_json_if(cli->json, document);
    return true;
}
