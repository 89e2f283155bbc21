#include "net/tools/cli/profile/store.h"

#include "io/base/buffer.h"
#include "io/base/prefix.h"
#include "io/reactor/user_file.h"
#include "io/real/ownership.h"
#include "io/real/private_files.h"
#include "net/client/librdkafka_keys.h"
#include "net/tools/cli/command_config.h"
#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/profile/keys.h"

#include <ctype.h>

#define PROFILE_SUFFIX ".properties"

enum { PROFILE_NAME_MAX = 64, PROFILE_FILE_MAX_BYTES = 1 << 20, PROFILE_LOCK_TRIES = 500, PROFILE_LOCK_PAUSE_MS = 20 };

/* ---- names ---- */

static bool profile_name_is_valid(const char *name)
{
    size_t length = 0;
    while (isalnum((unsigned char)name[length]) || (length > 0 && memchr("._-", name[length], 3) != NULL))
        length++;
    return length > 0 && length <= PROFILE_NAME_MAX && name[length] == '\0' && strcmp(name, PROFILE_NONE) != 0;
}

/* The name is not quoted, because it may be a KEY=VALUE in the wrong place. */
bool profile_check_name(const char *name)
{
    return profile_name_is_valid(name) ||
           cli_error("The name of a profile has up to %d letters, digits, dots, hyphens and underscores, begins with a "
                     "letter or a digit, and is not '" PROFILE_NONE "'.",
                     PROFILE_NAME_MAX);
}

/* As the XDG Base Directory Specification says, a relative path does not count. */
static const char *profile_absolute_variable(const char *name)
{
    const char *value = environment_variable(name);
    return value != NULL && value[0] == '/' ? value : NULL;
}

static bool profile_has_directory(void)
{
    return profile_absolute_variable("XDG_CONFIG_HOME") != NULL || profile_absolute_variable("HOME") != NULL;
}

/* NULL: the error has been printed. */
static const char *profile_directory(void)
{
    const char *base = profile_absolute_variable("XDG_CONFIG_HOME"), *home = profile_absolute_variable("HOME");
    if (base == NULL && home == NULL) {
        cli_error("Profiles need $HOME or $XDG_CONFIG_HOME to be an absolute path.");
        return NULL;
    }
    const char *path = base != NULL ? arena_printf(cli_value_arena(), "%s/ringmain", base)
                                    : arena_printf(cli_value_arena(), "%s/.config/ringmain", home);
    if (path == NULL)
        cli_out_of_memory();
    return path;
}

static bool profile_path(const char *name, const char *suffix, const char **path)
{
    const char *directory = profile_directory();
    if (directory == NULL)
        return false;
    *path = arena_printf(cli_value_arena(), "%s/%s%s", directory, name, suffix);
    return *path != NULL || cli_out_of_memory();
}

bool profile_locate(const char *name, struct profile *profile)
{
    *profile = (struct profile){.name = name};
    return profile_check_name(name) && profile_path(name, PROFILE_SUFFIX, &profile->path);
}

/* ---- reading ---- */

/* Services and containers often have a HOME that they cannot enter. They have no profiles. After any other error, the
 * caller's read of the directory fails and gives the reason. */
static bool profile_directory_exists(struct cli *cli)
{
    struct fs_info info;
    const char *directory = profile_has_directory() ? profile_directory() : NULL;
    enum err err = directory == NULL ? ERR_NOT_FOUND : fs_info(io_fs(cli->client.io), directory, &info);
    return err == ERR_OK ? info.is_directory : err != ERR_NOT_FOUND && err != ERR_ACCESS;
}

bool profile_read_current(struct cli *cli, const char **name)
{
    const char *path;
    *name = NULL;
    if (!profile_directory_exists(cli))
        return !cli_value_arena()->failed;
    if (!profile_path("current", "", &path))
        return false;
    struct user_file file = user_file_read(io_fs(cli->client.io), cli_value_arena(), path, PROFILE_FILE_MAX_BYTES);
    if (file.err == ERR_NOT_FOUND)
        return true;
    if (file.err != ERR_OK)
        return cli_error("Cannot read %s: %s. To use no profile, set RINGMAIN_PROFILE=" PROFILE_NONE ".", path,
                         file.problem);
    struct names words = names_split(cli_value_arena(), (const char *)file.text.data, " \t\r\n");
    if (words.count != 1 || !profile_name_is_valid(words.items[0]))
        return cli_error("%s does not hold the name of a profile. Run `ringmain profile use NAME` or `ringmain "
                         "profile clear`.",
                         path);
    *name = words.items[0];
    return true;
}

bool profile_find_selected(struct cli *cli, struct profile_selection *selection)
{
    const char *name = cli->profile != NULL ? cli->profile : environment_variable("RINGMAIN_PROFILE");
    selection->origin = cli->profile != NULL ? PROFILE_FROM_OPTION
                        : name != NULL       ? PROFILE_FROM_VARIABLE
                                             : PROFILE_FROM_FILE;
    if (name == NULL)
        return profile_read_current(cli, &selection->name);
    selection->name = strcmp(name, PROFILE_NONE) == 0 ? NULL : name;
    return true;
}

static bool profile_visit(void *context, const char *file_name, bool is_directory)
{
    if (is_directory || !string_ends_with(file_name, PROFILE_SUFFIX))
        return true;
    const char *name = arena_string(cli_value_arena(), file_name, strlen(file_name) - strlen(PROFILE_SUFFIX));
    if (name != NULL && profile_name_is_valid(name))
        names_add(context, cli_value_arena(), name);
    return true;
}

bool profile_list_names(struct cli *cli, struct names *names)
{
    *names = (struct names){0};
    const char *directory = profile_directory_exists(cli) ? profile_directory() : NULL;
    enum err err = directory == NULL ? ERR_OK : fs_list(io_fs(cli->client.io), directory, profile_visit, names);
    if (err != ERR_OK)
        return cli_error("Cannot read %s: %s.", directory, err_text(err));
    ARRAY_SORT(names->items, names->count, array_compare_strings);
    return !cli_value_arena()->failed || cli_out_of_memory();
}

bool profile_exists(struct cli *cli, const struct profile *profile)
{
    struct fs_info info;
    return fs_info(io_fs(cli->client.io), profile->path, &info) != ERR_NOT_FOUND;
}

bool profile_require(struct cli *cli, const char *name, struct profile *profile)
{
    return profile_locate(name, profile) &&
           (profile_exists(cli, profile) ||
            cli_error("Profile %s does not exist: there is no file %s. `ringmain profile list` shows the profiles.",
                      name, profile->path));
}

bool profile_load(struct cli *cli, const char *name, struct profile *profile)
{
    struct slice text;
    if (!profile_require(cli, name, profile) ||
        !command_config_load(profile->path, cli_value_arena(), &text, &profile->settings))
        return false;
    if (private_files_is_shared(profile->path))
        cli_error("Warning: Other users have access to profile %s. Run: chmod 600 '%s'", name, profile->path);
    return profile_keys_check_lines(profile->path, &profile->settings);
}

const struct config_settings *profile_resolve(struct cli *cli, const struct profile *profile)
{
    struct arena *arena = cli_value_arena();
    struct config_settings *copy = ARENA_NEW(arena, struct config_settings);
    for (int i = 0; copy != NULL && i < profile->settings.count; i++)
        ARRAY_APPEND(arena, copy->items, copy->count, &profile->settings.items[i]);
    if (copy == NULL || arena->failed) {
        cli_out_of_memory();
        return NULL;
    }
    copy->capacity = copy->count;
    return command_config_resolve(cli, profile->path, arena, copy) ? copy : NULL;
}

/* ---- writing ---- */

/* Under sudo with the user's HOME, files that belong to root would make every command of that user fail. */
static void profile_act_as_owner(struct fs *fs, const char *directory)
{
    char existing[FS_PATH_MAX], *slash;
    struct fs_info info;
    snprintf(existing, sizeof existing, "%s", directory);
    while (fs_info(fs, existing, &info) != ERR_OK && (slash = strrchr(existing, '/')) != NULL)
        *slash = '\0';
    ownership_act_as_owner(existing, ".");
}

static enum err profile_take_lock(struct cli *cli, const char *path, io_file *file)
{
    struct fs *fs = io_fs(cli->client.io);
    enum err err = fs_open(fs, path, FS_WRITE | FS_CREATE, file);
    if (err != ERR_OK)
        return err;
    for (int i = 0; (err = fs_lock(fs, *file)) == ERR_BUSY && i < PROFILE_LOCK_TRIES; i++)
        client_pause(&cli->client, PROFILE_LOCK_PAUSE_MS);
    if (err != ERR_OK)
        fs_close(fs, *file);
    return err;
}

bool profile_lock(struct cli *cli, struct profile_lock *lock)
{
    struct fs *fs = io_fs(cli->client.io);
    const char *directory = profile_directory(), *path;
    if (directory == NULL || !profile_path("lock", "", &path))
        return false;
    lock->_previous_mask = private_files_begin();
    profile_act_as_owner(fs, directory);
    enum err err = fs_make_directories(fs, directory);
    if (err == ERR_OK && private_files_is_shared(directory) && !private_files_restrict(directory))
        cli_error("Warning: Other users have access to the profiles' directory. Run: chmod 700 '%s'", directory);
    if (err == ERR_OK)
        err = profile_take_lock(cli, path, &lock->_file);
    if (err == ERR_OK)
        return true;
    ownership_resume();
    private_files_end(lock->_previous_mask);
    return cli_error("Cannot write to %s: %s.", directory,
                     err == ERR_BUSY ? "another command is changing the profiles" : err_text(err));
}

void profile_unlock(struct cli *cli, struct profile_lock *lock)
{
    fs_close(io_fs(cli->client.io), lock->_file);
    ownership_resume();
    private_files_end(lock->_previous_mask);
}

static bool profile_write(struct cli *cli, const char *path, struct slice text)
{
    struct fs *fs = io_fs(cli->client.io);
    const char *temporary = arena_printf(cli_value_arena(), "%s.tmp", path);
    if (temporary == NULL || slice_is_null(text))
        return cli_out_of_memory();
    enum err err = fs_unlink(fs, temporary); /* fs_write_file would keep its mode */
    if (err == ERR_OK || err == ERR_NOT_FOUND)
        err = fs_write_file(fs, path, text.data, text.length);
    return err == ERR_OK || cli_error("Cannot write %s: %s.", path, err_text(err));
}

/* Escapes backslashes, line breaks and the characters of `special`, and a first blank. */
static void profile_add_escaped(struct buffer *text, const char *word, const char *special)
{
    for (const char *at = word; *at != '\0'; at++) {
        if (strchr("\\\n\r", *at) != NULL || strchr(special, *at) != NULL || (at == word && isspace((uint8_t)*at)))
            buffer_append(text, SLICE_LITERAL("\\"));
        buffer_append(text, slice_of(*at == '\n' ? "n" : *at == '\r' ? "r" : at, 1));
    }
}

bool profile_save(struct cli *cli, const struct profile *profile)
{
    struct buffer text;
    buffer_init(&text, console_mem(), PROFILE_FILE_MAX_BYTES);
    buffer_append(&text, SLICE_LITERAL("# Kafka client properties. `ringmain profile set` does not keep comments.\n"));
    for (int i = 0; i < profile->settings.count; i++) {
        const struct config_setting *setting = &profile->settings.items[i];
        profile_add_escaped(&text, setting->name, "=: \t\f#!");
        buffer_append(&text, SLICE_LITERAL("="));
        if (librdkafka_keys_is_literal(slice_from_string(setting->name)))
            buffer_append(&text, slice_from_string(setting->value));
        else
            profile_add_escaped(&text, setting->value, "");
        buffer_append(&text, SLICE_LITERAL("\n"));
    }
    struct slice whole = buffer_finish(&text, cli_value_arena());
    if (slice_is_null(whole) && !console_was_refused_memory())
        return cli_error("Cannot write %s: it would be larger than 1 MiB.", profile->path);
    return profile_write(cli, profile->path, whole);
}

/* `err` is the result of a change to the entry `path` of the directory. */
static bool profile_sync(struct cli *cli, const char *action, const char *path, enum err err)
{
    const char *directory = profile_directory();
    if (directory == NULL)
        return false;
    if (err == ERR_OK)
        err = fs_sync_directory(io_fs(cli->client.io), directory);
    return err == ERR_OK || cli_error("Cannot %s %s: %s.", action, path, err_text(err));
}

bool profile_move(struct cli *cli, const struct profile *from, const struct profile *to)
{
    return profile_sync(cli, "rename", from->path, fs_rename(io_fs(cli->client.io), from->path, to->path));
}

bool profile_remove(struct cli *cli, const struct profile *profile)
{
    return profile_sync(cli, "delete", profile->path, fs_unlink(io_fs(cli->client.io), profile->path));
}

bool profile_write_current(struct cli *cli, const char *name)
{
    const char *path;
    if (!profile_path("current", "", &path))
        return false;
    if (name != NULL)
        return profile_write(cli, path, slice_from_string(arena_printf(cli_value_arena(), "%s\n", name)));
    enum err err = fs_unlink(io_fs(cli->client.io), path);
    return err == ERR_NOT_FOUND || profile_sync(cli, "delete", path, err);
}
