#include "net/start/settings.h"

#include "core/config/listener_keys.h"
#include "core/auth/login/config_providers.h"
#include "core/dirs/survey.h"
#include "io/reactor/user_file.h"
#include "net/start/directory_check.h"
#include "net/start/environment.h"
#include "net/start/exit_code.h"
#include "net/start/ignored_guards.h"
#include "net/start/quorum_check.h"
#include "net/start/secret_values.h"

#include <stdio.h>
#include <string.h>

enum { FILE_LIMIT = 1 << 20 };

/* The defaults of `ringmain start` without a configuration file. */
static const char *const embedded[] = {"listeners=PLAINTEXT://127.0.0.1:9092", "log.dirs=./ringmain-data", "node.id=1"};

static const char *const roles[] = {"process.roles=broker,controller", "node.id=1"};

/* Invisible characters are often the problem, so they are printed as numbers. */
static void print_visibly(const char *text)
{
    static const struct {
        uint32_t first, last;
    } invisible[] = {{0, 0x1f},        {0x7f, 0xa0},     {0xad, 0xad},    {0x2000, 0x200f},
                     {0x2028, 0x202f}, {0x205f, 0x2064}, {0xfeff, 0xfeff}};
    for (const uint8_t *c = (const uint8_t *)text; *c != 0; c++) {
        uint32_t code = *c;
        int more = 0;
        if ((c[0] & 0xe0) == 0xc0 && c[1] != 0) {
            code = (c[0] & 0x1fu) << 6 | (c[1] & 0x3fu);
            more = 1;
        } else if ((c[0] & 0xf0) == 0xe0 && c[1] != 0 && c[2] != 0) {
            code = (c[0] & 0x0fu) << 12 | (c[1] & 0x3fu) << 6 | (c[2] & 0x3fu);
            more = 2;
        }
        bool is_invisible = false;
        for (size_t i = 0; i < COUNT_OF(invisible) && (*c < 0x80 || more > 0); i++)
            is_invisible = is_invisible || (code >= invisible[i].first && code <= invisible[i].last);
        if (is_invisible)
            fprintf(stderr, "\\u%04x", code);
        else
            fprintf(stderr, "%s%.*s", code == '"' || code == '\\' ? "\\" : "", more + 1, (const char *)c);
        c += more;
    }
}

/* Fills in the keys that neither the file nor an override sets. */
static enum err add_missing(struct arena *arena, struct config_settings *settings, const char *const *list,
                            size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char name[64];
        size_t length = strcspn(list[i], "=");
        snprintf(name, sizeof name, "%.*s", (int)length, list[i]);
        bool other = strcmp(name, "log.dirs") == 0 && config_setting(settings, "log.dir") != NULL;
        bool old_id = strcmp(name, "node.id") == 0 && config_setting(settings, "broker.id") != NULL;
        if (other || old_id || config_setting(settings, name) != NULL)
            continue;
        const char *key = arena_string(arena, name, length);
        enum err err = key == NULL ? ERR_NO_MEMORY : config_fill_in(key, list[i] + length + 1, arena, settings);
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

static bool has_broker_key(const struct config_settings *settings)
{
    for (int i = 0; i < settings->count; i++)
        if (config_broker_key(slice_from_string(settings->items[i].name)) != NULL ||
            config_meant_key(settings->items[i].name) != NULL)
            return true;
    return false;
}

static enum err read_file(struct fs *fs, const char *file, struct arena *arena, struct config_settings *settings,
                          struct config_problems *problems)
{
    void *text;
    size_t length;
    enum err err = fs_read_file(fs, arena->mem, file, FILE_LIMIT, &text, &length);
    if (err != ERR_OK)
        return config_problem_add(problems, arena, true, 0, "cannot read the configuration file %s: %s", file,
                                  user_file_failure(fs, file, err));
    err = config_parse_properties(slice_of(text, length), arena, settings, problems);
    mem_free(arena->mem, text, length + 1);
    if (err == ERR_OK && settings->count == 0) /* as a full disk or a failed export leaves it */
        return config_problem_add(
            problems, arena, true, 0,
            "the configuration file %s has no settings, so this node would not find its topics; restore the file, "
            "or write the settings of a new node into it",
            file);
    if (err == ERR_OK && !has_broker_key(settings)) /* a consumer's, or log4j's */
        return config_problem_add(problems, arena, true, 0,
                                  "the configuration file %s has no broker settings; name the broker's file instead",
                                  file);
    return err;
}

/* Invalid settings are added to the problems, and the others are still checked. */
static enum err settings_merge(struct fs *fs, const struct settings_source *source, struct arena *arena,
                               struct config_settings *settings, struct config_problems *problems)
{
    enum err err = source->file == NULL ? ERR_OK : read_file(fs, source->file, arena, settings, problems);
    if (source->environment != NULL && (err == ERR_OK || err == ERR_INVALID))
        err = environment_read(source->environment, fs, arena, settings, problems);
    for (int i = 0; i < source->override_count && (err == ERR_OK || err == ERR_INVALID); i++)
        err = config_add_override(source->overrides[i], arena, settings, problems);
    return err;
}

enum err settings_read(struct fs *fs, const struct settings_source *source, struct arena *arena,
                       struct config_settings *settings, struct config_problems *problems)
{
    enum err err = settings_merge(fs, source, arena, settings, problems);
    if (err == ERR_OK && source->unresolved != NULL)
        err = config_settings_copy(settings, arena, source->unresolved);
    return err == ERR_OK ? config_providers_resolve(fs, arena, settings, problems) : err;
}

enum err settings_read_with_defaults(struct io *io, const struct settings_source *source, struct arena *arena,
                                     struct config_settings *settings, struct config_problems *problems)
{
    enum err err = settings_read(io_fs(io), source, arena, settings, problems);
    if (source->as_written != NULL && err == ERR_OK)
        err = config_settings_copy(settings, arena, source->as_written);
    int error_count = problems->error_count;
    if (source->bootstrap != NULL && (err == ERR_OK || err == ERR_INVALID))
        err = bootstrap_resolve(source->bootstrap, io, arena, settings, problems);
    if (source->bootstrap != NULL && source->bootstrap->join != NULL && problems->error_count > error_count)
        return ERR_INVALID; /* further errors would only name the settings that --join has not supplied */
    if (source->environment != NULL && (err == ERR_OK || err == ERR_INVALID))
        err = environment_default_listeners(arena, settings);
    if (err != ERR_OK && err != ERR_INVALID)
        return err;
    err = source->file == NULL ? add_missing(arena, settings, embedded, COUNT_OF(embedded)) : ERR_OK;
    return err == ERR_OK ? add_missing(arena, settings, roles, COUNT_OF(roles)) : err;
}

/* All problems are reported together, so every check runs even if an earlier one has failed. */
static enum err resolve(struct io *io, const struct settings_source *source, struct arena *arena,
                        struct config_settings *settings, struct config_problems *problems,
                        const struct broker_config **config)
{
    struct config_layers layers = {.node = settings};
    enum err err = directory_check(io_fs(io), settings, arena, problems);
    if (err == ERR_OK && !source->is_for_files)
        err = directory_check_default(io_fs(io), settings, "/tmp/kafka-logs", arena, problems);
    if (err == ERR_OK && !source->is_for_files)
        err = quorum_check(io, settings, arena, problems);
    if (err == ERR_OK)
        err = config_load(&layers, arena, problems, config);
    if (err == ERR_OK && !source->is_for_files)
        err = ignored_guards_check(io, settings, *config, source->environment, arena, problems);
    if (err == ERR_OK && source->environment != NULL)
        err = environment_check_password_files(source->environment, io_fs(io), *config, arena, problems);
    return err;
}

/* Prints the problems, and returns the number of errors. */
static int settings_report(const struct settings_source *source, enum err err, const struct config_problems *problems)
{
    bool may_pass = err_is_shortage(err);
    for (int i = 0; i < problems->count; i++) {
        const struct config_problem *problem = &problems->items[i];
        may_pass |= problem->is_error && exit_code_may_pass(problem->text);
        fprintf(stderr, "level=%s ", problem->is_error ? "error" : "warn");
        if (problem->line > 0)
            fprintf(stderr, "at=%s:%d ", source->file == NULL ? "command line" : source->file, problem->line);
        fputs("msg=\"", stderr);
        print_visibly(problem->text);
        fputs("\"\n", stderr);
    }
    if (source->may_pass != NULL)
        *source->may_pass = may_pass;
    if (err == ERR_OK || problems->error_count > 0)
        return problems->error_count;
    fprintf(stderr, "level=error msg=\"the configuration cannot be read: %s\"\n", err_text(err));
    return 1;
}

int settings_load(struct io *io, const struct settings_source *source, struct arena *arena,
                  struct config_settings *settings, const struct broker_config **config)
{
    struct config_problems problems = {0};
    enum err err = settings_read_with_defaults(io, source, arena, settings, &problems);
    if (err == ERR_OK)
        err = resolve(io, source, arena, settings, &problems, config);
    return settings_report(source, err, &problems);
}

/* Unknown keys are left out, because a password that has slipped to the next line is read as one. */
static void settings_print(const struct config_setting *setting, const char *source, const struct config_settings *all)
{
    struct slice name = slice_from_string(setting->name), value = slice_trim(slice_from_string(setting->value));
    const char *used = config_setting(all, setting->name);
    if (config_broker_key(name) == NULL)
        return;
    for (int i = 0; i < all->count; i++) /* the lower-case spelling of a listener takes precedence */
        if (strcasecmp(all->items[i].name, setting->name) == 0 && !config_key_has_upper_case(all->items[i].name))
            used = all->items[i].value;
    bool is_used = used != NULL && slice_equal(value, slice_trim(slice_from_string(used)));
    printf("%s\t%.*s\t%s\t", is_used ? "used" : "unused", (int)strcspn(source, "="), source, setting->name);
    if (value.length > 0 && !secret_values_may_show(name, value))
        value = SLICE_LITERAL("[hidden]");
    for (size_t i = 0; i < value.length; i++)
        putchar(value.data[i] < ' ' ? ' ' : value.data[i]);
    putchar('\n');
}

static enum err settings_print_part(struct fs *fs, struct settings_source part, const char *name, struct arena *arena,
                                    const struct config_settings *all, struct config_problems *problems)
{
    struct config_settings own = {0};
    enum err err = settings_merge(fs, &part, arena, &own, problems);
    for (int i = 0; i < own.count; i++)
        if (own.items[i].line != CONFIG_LINE_FILLED_IN)
            settings_print(&own.items[i], name, all);
    return err;
}

int settings_show(struct io *io, const struct settings_source *given, struct arena *arena)
{
    struct config_settings all = {0}, written = {0};
    struct config_problems problems = {0}, ignored = {0};
    struct settings_source source = *given, file = {.file = given->file},
                           overrides = {.overrides = given->overrides, .override_count = given->override_count};
    source.bootstrap = NULL;
    source.unresolved = &written; /* a config provider's values may be secret */
    enum err err = settings_read_with_defaults(io, &source, arena, &all, &ignored);
    if (err == ERR_OK)
        err = directory_check(io_fs(io), &all, arena, &ignored);
    const struct survey survey = survey_of_settings(io, &all);
    printf("node\tnew\t%d\nnode\tformatted\t%d\nnode\thas_partitions\t%d\nnode\thas_run_ringmain\t%d\nnode\tfile\t%s\n",
           survey_is_new(&survey), survey.is_formatted, survey.has_partitions, survey.has_run_ringmain,
           source.file != NULL ? source.file : "");
    for (int i = 0; i < all.count && given->bootstrap->cluster == NULL && given->bootstrap->join == NULL; i++)
        if (all.items[i].line == CONFIG_LINE_FILLED_IN)
            settings_print(&all.items[i], "default", &all);
    if (err == ERR_OK)
        err = settings_print_part(io_fs(io), file, "file", arena, &written, &problems);
    for (char *const *at = source.environment; at != NULL && *at != NULL && err == ERR_OK; at++) {
        const struct settings_source variable = {.environment = (char *[]){*at, NULL}};
        err = settings_print_part(io_fs(io), variable, *at, arena, &written, &ignored);
    }
    if (err == ERR_OK)
        err = settings_print_part(io_fs(io), overrides, "override", arena, &written, &problems);
    return settings_report(&source, err, &problems);
}
