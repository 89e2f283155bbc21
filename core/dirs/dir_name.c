#include "core/dirs/dir_name.h"

#include <ctype.h>
#include <stdio.h>

struct dir_name_search {
    const char *name;
    bool is_listed;
};

static bool dir_name_visit(void *context, const char *name, bool is_directory)
{
    struct dir_name_search *search = context;
    search->is_listed = strcmp(name, search->name) == 0;
    return !search->is_listed;
}

/* Where case matters, this costs one stat(2). */
static enum err dir_name_check_case(struct fs *fs, const char *path)
{
    char other[FS_PATH_MAX];
    struct fs_info info;
    const char *slash = strrchr(path, '/');
    if (slash == NULL || snprintf(other, sizeof other, "%s", path) >= FS_PATH_MAX)
        return ERR_OK;
    char *name = other + (slash + 1 - path);
    for (char *at = name; *at != '\0'; at++)
        *at = (char)(isupper((uint8_t)*at) ? tolower((uint8_t)*at) : toupper((uint8_t)*at));
    if (strcmp(other, path) == 0 || fs_info(fs, other, &info) != ERR_OK || fs_info(fs, path, &info) != ERR_OK)
        return ERR_OK;
    struct dir_name_search search = {.name = slash + 1};
    *name = '\0';
    enum err err = fs_list(fs, other, dir_name_visit, &search);
    return err == ERR_OK && !search.is_listed ? ERR_EXISTS : err;
}

enum err dir_name_check(struct fs *fs, const char *path)
{
    char meta[FS_PATH_MAX];
    bool is_log_dir = snprintf(meta, sizeof meta, "%s/meta.properties", path) < FS_PATH_MAX &&
                      fs_info(fs, meta, &(struct fs_info){0}) == ERR_OK;
    return is_log_dir ? ERR_EXISTS : dir_name_check_case(fs, path);
}
