#include "net/tune/profile.h"

#include "io/base/prefix.h"
#include "io/base/text_file.h"
#include "io/real/host/sysfs.h"
#include "net/tune/value.h"

#include <stdarg.h>
#include <stdio.h>

enum { PROFILE_FILE_BYTES = 256 << 10, PROFILE_FILES_MAX = 32, PROFILE_RULES_MAX = 1000, PROFILE_LINE_MAX = 512 };

#define PROFILE_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static const char *const profile_targets[] = {
    [TUNE_TARGET_VOLUME] = "{volume}",
    [TUNE_TARGET_DRIVE] = "{drive}",
    [TUNE_TARGET_NVME] = "{nvme}",
    [TUNE_TARGET_NIC] = "{nic}",
    [TUNE_TARGET_FEW_QUEUE_NIC] = "{few_queue_nic}",
    [TUNE_TARGET_NIC_IRQ] = "{nic_irq}",
    [TUNE_TARGET_DEEP_IDLE_STATE] = "{deep_idle_state}",
};

static const char *const profile_formulas[] = {
    [TUNE_FORMULA_LOCAL_CPU] = "{local_cpu}",   [TUNE_FORMULA_LOCAL_CPUS] = "{local_cpus}",
    [TUNE_FORMULA_HELPER_CPU] = "{helper_cpu}", [TUNE_FORMULA_HELPER_CPUS] = "{helper_cpus}",
    [TUNE_FORMULA_IRQ_CPU] = "{irq_cpu}",       [TUNE_FORMULA_IRQ_CPUS] = "{irq_cpus}",
    [TUNE_FORMULA_QUEUE_CPUS] = "{queue_cpus}", [TUNE_FORMULA_FLOWS_PER_QUEUE] = "{flows_per_queue}",
};

struct profile_reader {
    struct sysfs files; /* a profile is on this machine, also when a described one is tuned */
    struct tune_profile *profile;
    const char *fitting;
    int file_count;
    char *why;
};

struct profile_file {
    const char *name;
    const char *origin; /* of the current line */
    struct names comment;
    bool is_comment_complete; /* a rule has followed it */
    bool is_included;
};

static bool profile_read(struct profile_reader *reader, const char *name, const struct profile_file *parent);

bool tune_fail(char why[WHY_SIZE], const char *format, ...)
{
    va_list args;
    va_start(args, format);
    why_vset(why, format, args);
    va_end(args);
    tune_make_printable(why);
    return false;
}

bool tune_path_is_allowed(const char *path)
{
    return (string_starts_with(path, TUNE_SYSCTL_ROOT) || string_starts_with(path, "/proc/irq/") ||
            string_starts_with(path, "/sys/")) &&
           strstr(path, "/..") == NULL && strstr(path, "/.*") == NULL && strstr(path, "/.[") == NULL;
}

const char *tune_path_name(struct arena *arena, const char *path)
{
    if (!string_starts_with(path, TUNE_SYSCTL_ROOT))
        return path;
    const char *relative = path + strlen(TUNE_SYSCTL_ROOT);
    char *name = strchr(relative, '.') != NULL ? NULL : arena_string(arena, relative, strlen(relative));
    for (char *at = name; at != NULL && (at = strchr(at, '/')) != NULL;)
        *at = '.';
    return name == NULL ? relative : name;
}

/* Sets *index to the variable that `text` starts with. The first entry of the table is unused. */
static bool profile_find_variable(struct profile_reader *reader, const struct tune_rule *rule, const char *text,
                                  const struct names *table, int *index)
{
    for (*index = 1; *index < table->count; ++*index)
        if (string_starts_with(text, table->items[*index]))
            return true;
    struct names known = {table->items + 1, table->count - 1};
    return tune_fail(reader->why, "%s: '%s' does not start with a known variable. Here you can use %s.", rule->origin,
                     text, names_join(&known, reader->files.arena, ", "));
}

static bool profile_parse_key(struct profile_reader *reader, struct tune_rule *rule)
{
    const struct names targets = {(const char **)profile_targets, COUNT_OF(profile_targets)};
    const char *key = rule->key;
    if (key[0] == '\0' || key[strspn(key, PROFILE_ALPHANUMERIC "_-./:@+*[]{}")] != '\0')
        return tune_fail(reader->why, "%s: '%s' is not a sysctl name or a path.", rule->origin, key);
    char *path = arena_printf(reader->files.arena, "%s%s", key[0] == '/' ? "" : TUNE_SYSCTL_ROOT, key);
    if (path == NULL)
        return false;
    for (char *at = path; strchr(key, '/') == NULL && (at = strchr(at, '.')) != NULL;)
        *at = '/';
    rule->path = path;
    if (!tune_path_is_allowed(path))
        return tune_fail(reader->why, "%s: %s is not below /proc/sys, /proc/irq or /sys.", rule->origin, key);
    const char *brace = strpbrk(path, "{}");
    int target = TUNE_TARGET_NONE;
    if (brace != NULL && !profile_find_variable(reader, rule, brace, &targets, &target))
        return false;
    if (brace != NULL && strpbrk(brace + strlen(profile_targets[target]), "{}") != NULL)
        return tune_fail(reader->why, "%s: A path can have only one variable.", rule->origin);
    rule->target = (enum tune_target)target;
    return true;
}

static bool profile_add_value(struct profile_reader *reader, struct tune_rule *rule, const char *value)
{
    const struct names formulas = {(const char **)profile_formulas, COUNT_OF(profile_formulas)};
    enum tune_bound bound = strcmp(value, "less") == 0   ? TUNE_BOUND_OR_LESS
                            : strcmp(value, "more") == 0 ? TUNE_BOUND_OR_MORE
                                                         : TUNE_BOUND_NONE;
    int64_t number;
    if (value[0] == '\0' || rule->bound != TUNE_BOUND_NONE)
        return tune_fail(reader->why, "%s: Expected VALUE [or VALUE]... [or less|more] after the = sign.",
                         rule->origin);
    if (bound != TUNE_BOUND_NONE) {
        rule->bound = bound;
        const char *last = rule->values.count == 0 ? "" : rule->values.items[rule->values.count - 1];
        return tune_value_number(last, &number) || rule->formula == TUNE_FORMULA_FLOWS_PER_QUEUE ||
               tune_fail(reader->why, "%s: 'or %s' must follow a number.", rule->origin, value);
    }
    int formula = TUNE_FORMULA_NONE;
    if (value[0] == '{' && !profile_find_variable(reader, rule, value, &formulas, &formula))
        return false;
    bool is_alone = rule->values.count == 0 && (formula == TUNE_FORMULA_NONE || strchr(value, '}')[1] == '\0');
    if ((formula != TUNE_FORMULA_NONE || rule->formula != TUNE_FORMULA_NONE) && !is_alone)
        return tune_fail(reader->why, "%s: A variable must be the only value.", rule->origin);
    if (formula == TUNE_FORMULA_NONE && value[strspn(value, PROFILE_ALPHANUMERIC " _-+.,:/=")] != '\0')
        return tune_fail(reader->why,
                         "%s: The value %s has a character other than letters, digits and _-+.,:/=", rule->origin,
                         value);
    rule->formula = (enum tune_formula)formula;
    names_add(&rule->values, reader->files.arena, value);
    return true;
}

static bool profile_parse_values(struct profile_reader *reader, struct tune_rule *rule, const char *text)
{
    struct names words = names_split(reader->files.arena, text, " \t"), value = {0};
    rule->text = names_join(&words, reader->files.arena, " ");
    if (strcmp(rule->text, "keep") == 0)
        return true;
    for (int i = 0; i <= words.count; i++) {
        if (i < words.count && strcmp(words.items[i], "or") != 0) {
            names_add(&value, reader->files.arena, words.items[i]);
            continue;
        }
        if (!profile_add_value(reader, rule, names_join(&value, reader->files.arena, " ")))
            return false;
        value = (struct names){0};
    }
    return true;
}

static const char *profile_trim(struct profile_reader *reader, const char *text, size_t length)
{
    size_t skipped = MIN(strspn(text, " \t"), length);
    while (length > skipped && (text[length - 1] == ' ' || text[length - 1] == '\t'))
        length--;
    return sysfs_format(&reader->files, "%.*s", (int)(length - skipped), text + skipped);
}

/* A rule replaces an earlier one for the same path. */
static bool profile_parse_rule(struct profile_reader *reader, struct profile_file *file, const char *line)
{
    struct tune_profile *profile = reader->profile;
    struct tune_rule rule = {.origin = file->origin,
                             .reason = names_join(&file->comment, reader->files.arena, " "),
                             .is_optional = line[0] == '-' || line[0] == '?',
                             .needs_gain = line[0] == '?'};
    const char *key = line + rule.is_optional, *equals = strchr(key, '=');
    file->is_comment_complete = true;
    if (equals == NULL)
        return tune_fail(reader->why, "%s: Expected KEY = VALUE, `include NAME` or `description TEXT`, not '%s'.",
                         file->origin, line);
    rule.key = profile_trim(reader, key, (size_t)(equals - key));
    if (!profile_parse_key(reader, &rule) || !profile_parse_values(reader, &rule, equals + 1))
        return false;
    int kept = 0;
    for (int i = 0; i < profile->rule_count; i++)
        if (strcmp(profile->rules[i].path, rule.path) != 0)
            profile->rules[kept++] = profile->rules[i];
    profile->rule_count = kept;
    if (kept == PROFILE_RULES_MAX)
        return tune_fail(reader->why, "%s: A profile can have at most %d settings.", file->origin, PROFILE_RULES_MAX);
    ARRAY_APPEND(reader->files.arena, profile->rules, profile->rule_count, &rule);
    return true;
}

/* What follows a directive; NULL: the line is not this one. */
static const char *profile_argument(const char *line, const char *directive)
{
    size_t length = strlen(directive);
    if (!string_starts_with(line, directive) || (line[length] != ' ' && line[length] != '\t'))
        return NULL;
    return line + length + strspn(line + length, " \t");
}

static bool profile_parse_line(struct profile_reader *reader, struct profile_file *file, const char *line)
{
    bool is_comment = line[0] == '#' || line[0] == ';';
    if (line[0] == '\0' || (is_comment && file->is_comment_complete)) {
        file->comment = (struct names){0};
        file->is_comment_complete = false;
    }
    if (is_comment)
        names_add(&file->comment, reader->files.arena, line + 1 + strspn(line + 1, " \t"));
    if (line[0] == '\0' || is_comment)
        return true;
    line = profile_trim(reader, line, strcspn(line, "#"));
    const char *description = profile_argument(line, "description"), *included = profile_argument(line, "include");
    if (description == NULL && included == NULL)
        return profile_parse_rule(reader, file, line);
    file->comment = (struct names){0};
    if (description != NULL && !file->is_included)
        reader->profile->description = description;
    return included == NULL || profile_read(reader, included, file);
}

static bool profile_parse(struct profile_reader *reader, struct profile_file *file, const char *text)
{
    for (int number = 1; *text != '\0' && !reader->files.arena->failed; number++) {
        size_t length = strcspn(text, "\r\n");
        file->origin = sysfs_format(&reader->files, "%s:%d", file->name, number);
        if (length > PROFILE_LINE_MAX)
            return tune_fail(reader->why, "%s: The line is longer than %d bytes.", file->origin, PROFILE_LINE_MAX);
        if (!profile_parse_line(reader, file, profile_trim(reader, text, length)))
            return false;
        text += length;
        text += string_starts_with(text, "\r\n") ? 2 : *text != '\0';
    }
    return true;
}

static const char *profile_builtin_text(const char *name)
{
    for (int i = 0; i < tune_builtin_count; i++)
        if (strcmp(tune_builtins[i].name, name) == 0)
            return tune_builtins[i].text;
    return NULL;
}

/* An included file is relative to the one that includes it. */
static const char *profile_read_file(struct profile_reader *reader, struct profile_file *file,
                                     const struct profile_file *parent)
{
    const char *name = file->name, *where = parent == NULL ? "" : sysfs_format(&reader->files, "%s: ", parent->origin);
    if (parent != NULL && name[0] != '/')
        file->name = sysfs_format(&reader->files, "%.*s%s", (int)(sysfs_basename(parent->name) - parent->name),
                                  parent->name, name);
    struct slice text = sysfs_read(&reader->files, file->name, PROFILE_FILE_BYTES);
    if (slice_is_null(text) && strpbrk(name, "./") == NULL)
        tune_fail(reader->why, "%sThere is no profile '%s'. Run `ringmain tune list`, or give the path of a file.",
                  where, name);
    else if (slice_is_null(text))
        tune_fail(reader->why, "%sCannot read the profile %s: %s.", where, file->name, strerror(reader->files.error));
    else if (memchr(text.data, '\0', text.length) != NULL)
        tune_fail(reader->why, "%s%s is not UTF-8 text. If it is UTF-16, save it as UTF-8.", where, file->name);
    else
        return (const char *)text_file_skip_mark(text).data;
    return NULL;
}

static bool profile_read(struct profile_reader *reader, const char *name, const struct profile_file *parent)
{
    struct profile_file file = {.name = strcmp(name, "auto") == 0 ? reader->fitting : name,
                                .is_included = parent != NULL};
    if (parent != NULL && ++reader->file_count > PROFILE_FILES_MAX)
        return tune_fail(reader->why, "%s: There are more than %d includes. Does a profile include itself?",
                         parent->origin, PROFILE_FILES_MAX);
    const char *text = profile_builtin_text(file.name);
    if (parent == NULL)
        reader->profile->name = text != NULL ? file.name : sysfs_resolve(&reader->files, file.name);
    if (text == NULL)
        text = profile_read_file(reader, &file, parent);
    return text != NULL && profile_parse(reader, &file, text);
}

bool tune_profile_load(struct arena *arena, const char *name, const char *fitting, struct tune_profile *profile,
                       char why[WHY_SIZE])
{
    struct profile_reader reader = {
        .files = {.root = "", .arena = arena}, .profile = profile, .fitting = fitting, .why = why};
    *profile = (struct tune_profile){.description = ""};
    bool is_read = profile_read(&reader, name, NULL);
    if (arena->failed)
        return tune_fail(why, "Out of memory.");
    return is_read && (profile->rule_count > 0 || tune_fail(why, "The profile %s has no settings.", name));
}
