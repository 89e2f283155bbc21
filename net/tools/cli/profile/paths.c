#include "net/tools/cli/profile/paths.h"

#include "io/base/prefix.h"
#include "io/real/host/sysfs.h"
#include "net/tools/cli/options/values.h"

/* A relative path begins at *pos, unless the text there is absolute or a placeholder. *pos moves to its new place. */
static const char *profile_paths_insert(const char *value, size_t *pos)
{
    struct sysfs sysfs = {.root = "", .arena = cli_value_arena()};
    const char *path = value + *pos;
    if (strchr("/:\"';", path[0]) != NULL || string_starts_with(path, "${"))
        return value;
    const char *directory = sysfs_resolve(&sysfs, ".");
    const char *joined = arena_printf(sysfs.arena, "%.*s%s/%s", (int)*pos, value, directory, path);
    *pos += strlen(directory) + 1;
    return joined;
}

/* ${PROVIDER:PATH:KEY} */
static const char *profile_paths_of_providers(const char *value)
{
    const char *start;
    for (size_t pos = 0; value != NULL && (start = strstr(value + pos, "${")) != NULL;) {
        const char *path = start + strcspn(start, ":}");
        pos = (size_t)(path - value) + (*path == ':');
        if (*path == ':' && path[1 + strcspn(path + 1, ":}")] == ':' && strchr(path, '}') != NULL)
            value = profile_paths_insert(value, &pos);
    }
    return value;
}

static const char *profile_paths_of_option(const char *value, const char *option)
{
    const char *start = value == NULL ? NULL : strstr(value, option);
    if (start == NULL)
        return value;
    size_t pos = (size_t)(start - value) + strlen(option);
    pos += strspn(value + pos, " \t");
    if (value[pos] != '=')
        return value;
    pos += 1 + strspn(value + pos + 1, " \t");
    if (value[pos] != '"' && value[pos] != '\'') { /* a word without quotes cannot have a slash */
        int length = (int)strcspn(value + pos, " \t;");
        value = arena_printf(cli_value_arena(), "%.*s\"%.*s\"%s", (int)pos, value, length, value + pos,
                             value + pos + length);
    }
    pos++;
    return value == NULL || string_starts_with(value + pos, "FILE:") ? value : profile_paths_insert(value, &pos);
}

static bool profile_paths_is_path(const char *key, const char *value)
{
    return (string_ends_with(key, ".location") || string_ends_with(key, ".file") || string_ends_with(key, ".keytab")) &&
           strcmp(value, "probe") != 0 && strstr(value, "-----BEGIN ") == NULL;
}

const char *profile_paths_absolute(const char *key, const char *value)
{
    size_t pos = strspn(value, " \t");
    if (string_ends_with(key, ".url") && string_starts_with(value, "file:"))
        value = profile_paths_insert(value, &(size_t){strlen("file:")});
    else if (profile_paths_is_path(key, value))
        value = profile_paths_insert(value, &pos);
    else if (strcmp(key, "sasl.jaas.config") == 0 && strstr(value, "Krb5LoginModule") != NULL)
        value = profile_paths_of_option(profile_paths_of_option(value, " keyTab"), " ticketCache");
    return profile_paths_of_providers(value);
}
