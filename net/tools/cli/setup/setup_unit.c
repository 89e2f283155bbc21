/* What the service's unit says now, and the lines of setup.conf that keep it: user, group, options and other edits. */
#include "net/tools/cli/setup/setup.h"

#include "io/base/prefix.h"
#include "io/real/host/sysfs.h"
#include "io/real/private_files.h"
#include "net/tools/cli/cli.h"

#define SETUP_DEFAULT_USER "ringmain"
#define SETUP_UNIT_COPY    "/etc/systemd/system/ringmain.service" /* of `systemctl edit --full` */
#define SETUP_VARIABLE     "RINGMAIN_OPTIONS="
#define SETUP_OPTIONS_LINE "Environment=\"" SETUP_VARIABLE

/* The next line without the blanks around it, and with those that a backslash joins to it. NULL: there is none. */
static const char *setup_next_line(struct arena *arena, const char **rest)
{
    const char *start = *rest + strspn(*rest, " \t\r\n"), *end = start + strcspn(start, "\n");
    while (strchr("#;", *start) == NULL && *end == '\n' && end[-1] == '\\')
        end += 1 + strcspn(end + 1, "\n");
    *rest = end;
    struct slice trimmed = slice_trim(slice_of(start, (size_t)(end - start)));
    char *line = *start == '\0' ? NULL : arena_string(arena, trimmed.data, trimmed.length);
    for (char *joint = line; joint != NULL && (joint = strstr(joint, "\\\n")) != NULL;)
        joint[0] = joint[1] = ' ';
    return line;
}

/* NULL: the line sets another key. */
static const char *setup_value_of(const char *line, const char *key)
{
    if (!string_starts_with(line, key))
        return NULL;
    line += strlen(key) + strspn(line + strlen(key), " \t");
    return *line == '=' ? line + 1 + strspn(line + 1, " \t") : NULL;
}

const char *setup_unit_value(struct arena *arena, const char *text, const char *key)
{
    const char *last = NULL;
    for (const char *line; (line = setup_next_line(arena, &text)) != NULL;)
        last = setup_value_of(line, key) != NULL ? setup_value_of(line, key) : last;
    return last;
}

/* The last value of the variable, which may be quoted with or without its name. NULL: the text does not set it. */
static const char *setup_options_in(struct arena *arena, const char *text)
{
    const char *last = NULL;
    for (const char *line; (line = setup_next_line(arena, &text)) != NULL;) {
        const char *name = setup_value_of(line, "Environment") == NULL ? NULL : strstr(line, SETUP_VARIABLE);
        if (name == NULL)
            continue;
        const char *value = name + strlen(SETUP_VARIABLE);
        char quote = name[-1] == '"' || name[-1] == '\'' ? name[-1] : ' ';
        if (quote == ' ' && (*value == '"' || *value == '\''))
            quote = *value++;
        const char *end = value;
        while (*end != '\0' && *end != quote)
            end += *end == '\\' && end[1] != '\0' ? 2 : 1;
        last = arena_string(arena, value, (size_t)(end - value));
    }
    return last;
}

/* The word after the option, or NULL. */
static const char *setup_option_of(struct arena *arena, const char *options, const char *option)
{
    const char *value = options == NULL ? NULL : strstr(options, option);
    if (value == NULL)
        return NULL;
    value += strlen(option) + strspn(value + strlen(option), " ");
    return arena_string(arena, value, strcspn(value, "\"' "));
}

/* The hosts may also be in RINGMAIN_EXTRA_OPTIONS, or in a changed ExecStart=. */
static void setup_read_hosts(struct arena *arena, const char *text, struct setup_choices *choices)
{
    for (const char *line; (line = setup_next_line(arena, &text)) != NULL;) {
        bool may_have = setup_value_of(line, "Environment") != NULL || setup_value_of(line, "ExecStart") != NULL;
        const char *cluster = setup_option_of(arena, line, "--cluster "),
                   *join = setup_option_of(arena, line, "--join ");
        if (may_have && (cluster != NULL || join != NULL)) {
            choices->cluster = cluster;
            choices->join = join;
        }
    }
}

/* The variables of an EnvironmentFile= take precedence over those of all drop-ins. */
static bool setup_add_environment_files(const struct setup *setup, const char *unit, const char **late)
{
    for (const char *line, *text; (line = setup_next_line(setup->arena, &unit)) != NULL;) {
        const char *path = setup_value_of(line, "EnvironmentFile");
        if (path == NULL || !private_files_is_regular(path += *path == '-'))
            continue;
        if (!setup_read_text(setup, path, &text))
            return false;
        const char *value = setup_unit_value(setup->arena, text, "RINGMAIN_OPTIONS");
        if (value != NULL)
            *late = arena_printf(setup->arena, "%s\n" SETUP_OPTIONS_LINE "%s\"", *late,
                                 value + (*value == '"' || *value == '\''));
        if (*late == NULL)
            return cli_out_of_memory();
    }
    return true;
}

/* systemd reads drop-ins in the order of their names, so setup.conf takes precedence over override.conf. */
static bool setup_read_other_files(const struct setup *setup, const char **early, const char **late)
{
    struct sysfs sysfs = {.root = "", .arena = setup->arena};
    struct names paths = sysfs_glob(&sysfs, SETUP_DROP_IN_FOLDER "/*.conf");
    *early = *late = "";
    if (private_files_is_regular(SETUP_UNIT_COPY) && !setup_read_text(setup, SETUP_UNIT_COPY, early))
        return false;
    for (int i = 0; i < paths.count; i++) {
        int order = strcmp(paths.items[i], SETUP_DROP_IN);
        const char *text = "", **all = order < 0 ? early : late;
        if (order != 0 && !setup_read_text(setup, paths.items[i], &text))
            return false;
        if ((*all = arena_printf(setup->arena, "%s\n\n%s", *all, text)) == NULL)
            return cli_out_of_memory();
    }
    return true;
}

static bool setup_lists_only_mounts(const char *units)
{
    for (size_t length; *(units += strspn(units, " ")) != '\0'; units += length) {
        length = strcspn(units, " ");
        if (length < strlen(".mount") || !string_starts_with(units + length - strlen(".mount"), ".mount"))
            return false;
    }
    return true;
}

/* The operator's part of a line of setup.conf; NULL: none. `seen` has a bit for each key that is written only once. */
static const char *setup_edited_part(struct arena *arena, const char *line, unsigned *seen)
{
    static const char *const written[] = {"# Written by `ringmain setup`", SETUP_MOUNTS_PREFIX,
                                          "User=", "Group=", "ExecStartPre=+/bin/sh -c 'findmnt "};
    static const char *const once[] = {"RequiresMountsFor", "ReadWritePaths", "Wants", "After"};
    for (size_t i = 0; i < COUNT_OF(written); i++)
        if (string_starts_with(line, written[i]))
            return NULL;
    if (string_starts_with(line, SETUP_OPTIONS_LINE) &&
        strchr(line + strlen(SETUP_OPTIONS_LINE), '"') == line + strlen(line) - 1)
        return NULL;
    for (size_t i = 0; i < COUNT_OF(once); i++) {
        const char *value = setup_value_of(line, once[i]);
        bool has_paths = i < 2;
        if (value == NULL || (*seen & 1u << i) != 0 || (!has_paths && !setup_lists_only_mounts(value)))
            continue;
        *seen |= 1u << i;
        const char *added = has_paths ? strstr(value, " /") : NULL; /* further log directories begin with a hyphen */
        return added == NULL ? NULL : arena_printf(arena, "%s=%s", once[i], added + 1);
    }
    return line;
}

/* The lines that were added to setup.conf by hand, with their sections. It ends in the section [Service]. */
static const char *setup_edited_lines(struct arena *arena, const char *drop_in)
{
    const char *lines = "", *section = "[Service]", *open = "[Service]";
    unsigned seen = 0;
    for (const char *line; lines != NULL && (line = setup_next_line(arena, &drop_in)) != NULL;) {
        if (line[0] == '[')
            section = line;
        else if ((line = setup_edited_part(arena, line, &seen)) != NULL) {
            lines = strcmp(section, open) == 0 ? arena_printf(arena, "%s\n%s", lines, line)
                                               : arena_printf(arena, "%s\n%s\n%s", lines, section, line);
            open = section;
        }
    }
    return lines == NULL || strcmp(open, "[Service]") == 0 ? lines : arena_printf(arena, "%s\n[Service]", lines);
}

bool setup_read_unit(struct setup *setup)
{
    struct arena *arena = setup->arena;
    struct setup_unit *unit = &setup->unit;
    const char *early, *late;
    if (!setup_read_text(setup, SETUP_DROP_IN, &unit->drop_in) || !setup_read_other_files(setup, &early, &late))
        return false;
    const char *files = arena_printf(arena, "%s\n\n%s\n\n%s", early, unit->drop_in, late);
    if (files != NULL && !setup_add_environment_files(setup, files, &late))
        return false;
    const char *all = arena_printf(arena, "%s\n\n%s\n\n%s", early, unit->drop_in, late);
    unit->edited_lines = setup_edited_lines(arena, unit->drop_in);
    const char *others = arena->failed ? NULL : arena_printf(arena, "%s\n\n%s\n\n%s", early, unit->edited_lines, late);
    if (others == NULL)
        return cli_out_of_memory();
    setup_read_hosts(arena, all, &setup->current);
    setup_read_hosts(arena, others, &unit->edited);
    unit->edited.user = setup_unit_value(arena, others, "User");
    unit->edited_options = setup_options_in(arena, others);
    unit->options = setup_options_in(arena, all);
    unit->has_later_options = setup_options_in(arena, late) != NULL;
    unit->group = setup_unit_value(arena, all, "Group");
    const char *user = setup_unit_value(arena, all, "User");
    setup->current.user = user != NULL ? user : SETUP_DEFAULT_USER;
    return !arena->failed || cli_out_of_memory();
}

const char *setup_kept_group(const struct setup *setup)
{
    const char *group = setup->unit.group;
    return group != NULL && group[0] != '\0' && strcmp(setup->chosen.user, setup->current.user) == 0 ? group : NULL;
}

const char *setup_hosts_option(struct arena *arena, const struct setup_choices *choices)
{
    if (choices->join != NULL)
        return arena_printf(arena, "--join %s", choices->join);
    return choices->cluster == NULL ? "" : arena_printf(arena, "--cluster %s", choices->cluster);
}

/* RINGMAIN_OPTIONS with the chosen hosts, and with all other options that it has now, such as --override. */
static const char *setup_chosen_options(const struct setup *setup)
{
    struct arena *arena = setup->arena;
    const char *options = setup->unit.options == NULL ? "" : setup->unit.options;
    const char *hosts = setup_hosts_option(arena, &setup->chosen), *now = setup_hosts_option(arena, &setup->current);
    if (hosts == NULL || now == NULL || strcmp(hosts, now) == 0)
        return options;
    if (setup->unit.has_later_options) /* they stay in effect, and may be from a file with passwords */
        return hosts;
    const char *old = strstr(options, "--cluster ");
    old = old != NULL ? old : strstr(options, "--join ");
    if (old == NULL)
        return arena_printf(arena, "%s%s%s", hosts, options[0] == '\0' ? "" : " ", options);
    const char *rest = old + strcspn(old, " ");
    rest += strspn(rest, " ");
    struct slice before = slice_trim(slice_of(options, (size_t)(old - options)));
    return arena_printf(arena, "%s%s%.*s%s", hosts, before.length == 0 ? "" : " ", SLICE_ARG(before),
                        rest + strcspn(rest, " "));
}

/* What the unit or `systemctl edit` already says is left out, so that a later edit takes effect. */
const char *setup_unit_lines(const struct setup *setup)
{
    struct arena *arena = setup->arena;
    const struct setup_unit *unit = &setup->unit;
    const char *user = "", *group = "", *options = setup_chosen_options(setup);
    const char *own_group = setup_unit_value(arena, unit->drop_in, "Group");
    if (unit->edited.user != NULL || strcmp(setup->chosen.user, SETUP_DEFAULT_USER) != 0)
        user = arena_printf(arena, "\nUser=%s", setup->chosen.user);
    if (user == NULL || options == NULL)
        return NULL;
    if (setup_kept_group(setup) == NULL && (user[0] != '\0' || (own_group != NULL && unit->group[0] == '\0')))
        group = "\nGroup="; /* the user's primary group */
    else if (setup_kept_group(setup) != NULL && own_group != NULL)
        group = arena_printf(arena, "\nGroup=%s", own_group);
    if (group == NULL)
        return NULL;
    if (strcmp(options, unit->edited_options == NULL ? "" : unit->edited_options) == 0)
        return arena_printf(arena, "%s%s%s", user, group, unit->edited_lines);
    char quote = strchr(options, '"') == NULL ? '"' : '\'';
    return arena_printf(arena, "%s%s%s\nEnvironment=%c" SETUP_VARIABLE "%s%c", user, group, unit->edited_lines, quote,
                        options, quote);
}
