#include "core/dirs/log_origin.h"

#include "core/dirs/log_dirs_internal.h"
#include "core/files/file_name.h"

#include <stdio.h>

enum { LOG_ORIGIN_NAME_SIZE = 64 };

struct log_origin_search {
    char own_name[LOG_ORIGIN_NAME_SIZE];
    enum log_origin origin;
};

static void log_origin_name(struct uuid directory_id, char name[LOG_ORIGIN_NAME_SIZE])
{
    const char *pattern = file_name_of(FILE_ORIGIN);
    char id[UUID_TEXT_SIZE];
    uuid_format(directory_id, id);
    snprintf(name, LOG_ORIGIN_NAME_SIZE, "%.*s%s", (int)strcspn(pattern, "*"), pattern, id);
}

enum err log_origin_record(struct fs *fs, const char *path, struct uuid directory_id)
{
    char name[LOG_ORIGIN_NAME_SIZE], file_path[FS_PATH_MAX];
    io_file file;
    log_origin_name(directory_id, name);
    enum err err = log_dirs_path_of(path, name, file_path) ? fs_make_directories(fs, path) : ERR_INVALID;
    if (err == ERR_OK)
        err = fs_open(fs, file_path, FS_WRITE | FS_CREATE, &file);
    if (err == ERR_OK)
        fs_close(fs, file);
    return err;
}

void log_origin_adopt(struct fs *fs, const char *path, struct uuid directory_id)
{
    enum err err = log_origin_record(fs, path, directory_id);
    if (err == ERR_OK)
        err = fs_sync_directory(fs, path);
    MAYBE(err != ERR_OK); /* a full disk must not keep the log from being served */
}

static bool log_origin_visit(void *context, const char *name, bool is_directory)
{
    struct log_origin_search *search = context;
    if (file_name_parse(name, is_directory).kind == FILE_ORIGIN)
        search->origin = strcmp(name, search->own_name) == 0 ? LOG_ORIGIN_HERE : LOG_ORIGIN_ELSEWHERE;
    return search->origin != LOG_ORIGIN_HERE;
}

enum log_origin log_origin_read(struct fs *fs, const char *path, struct uuid directory_id)
{
    struct log_origin_search search = {.origin = LOG_ORIGIN_UNKNOWN};
    log_origin_name(directory_id, search.own_name);
    return fs_list(fs, path, log_origin_visit, &search) == ERR_OK ? search.origin : LOG_ORIGIN_UNKNOWN;
}
