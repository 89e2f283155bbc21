#include "core/journal/files.h"

#include "core/files/file_name.h"

#include <stdio.h>

enum err journal_file_path(const char *directory, int number, char path[FS_PATH_MAX])
{
    int length = snprintf(path, FS_PATH_MAX, "%s/" JOURNAL_NAME "%d", directory, number);
    return length > 0 && length < FS_PATH_MAX ? ERR_OK : ERR_INVALID;
}

static bool files_visit(void *context, const char *name, bool is_directory)
{
    bool *exists = context;
    struct file_name file = file_name_parse(name, is_directory);
    if (file.kind == FILE_JOURNAL && file.number < JOURNAL_FILES_MAX) /* but not with leading zeros */
        exists[file.number] |= name[strlen(JOURNAL_NAME)] != '0' || strcmp(name, JOURNAL_NAME "0") == 0;
    return true;
}

enum err journal_list_files(struct fs *fs, const char *directory, bool exists[JOURNAL_FILES_MAX])
{
    memset(exists, 0, JOURNAL_FILES_MAX * sizeof(*exists));
    return fs_list(fs, directory, files_visit, exists);
}

enum err journal_read_head(struct fs *fs, const char *path, enum journal_file_state *state, struct journal_head *head)
{
    static const uint8_t zeros[JOURNAL_HEAD_BYTES];
    uint8_t page[JOURNAL_PAGE] = {0};
    io_file file;
    size_t got;
    *head = (struct journal_head){0};
    enum err err = fs_open(fs, path, FS_READ, &file);
    if (err != ERR_OK)
        return err;
    err = fs_read(fs, file, page, sizeof(page), 0, &got);
    fs_close(fs, file);
    if (journal_get_head(page, head))
        *state = journal_incarnation_is_none(head->incarnation) ? JOURNAL_FILE_CLEARED : JOURNAL_FILE_IN_USE;
    else
        *state = memcmp(page, zeros, sizeof(zeros)) == 0 ? JOURNAL_FILE_BLANK : JOURNAL_FILE_CORRUPT;
    return err;
}

enum err journal_summarize(struct fs *fs, const char *directory, struct journal_summary *summary)
{
    bool exists[JOURNAL_FILES_MAX];
    char path[FS_PATH_MAX];
    *summary = (struct journal_summary){0};
    enum err err = journal_list_files(fs, directory, exists);
    for (int number = 0; number < JOURNAL_FILES_MAX && err == ERR_OK; number++) {
        enum journal_file_state state;
        struct journal_head head;
        if (!exists[number] || (err = journal_file_path(directory, number, path)) != ERR_OK ||
            (err = journal_read_head(fs, path, &state, &head)) != ERR_OK)
            continue;
        if (!summary->is_in_use && !uuid_is_zero(head.directory_id))
            summary->directory_id = head.directory_id;
        summary->is_in_use |= state == JOURNAL_FILE_IN_USE;
        summary->is_corrupt |= state == JOURNAL_FILE_CORRUPT;
    }
    return err;
}

/* ---- clearing ---------------------------------------------------------------------------------------------------- */

static enum err files_write_cleared(struct fs *fs, const char *path, struct uuid directory_id)
{
    uint8_t page[JOURNAL_PAGE];
    io_file file;
    journal_put_head(page, &(struct journal_head){.directory_id = directory_id});
    enum err err = fs_open(fs, path, FS_WRITE | FS_CREATE | FS_IN_PLACE, &file);
    if (err != ERR_OK)
        return err;
    err = fs_write(fs, file, page, sizeof(page), 0);
    if (err == ERR_OK)
        err = fs_sync(fs, file);
    fs_close(fs, file);
    return err;
}

/* The header that is cleared is durable first, because one that is in use records a larger size. */
static enum err files_shrink(struct fs *fs, const char *path)
{
    io_file file;
    enum err err = fs_open(fs, path, FS_WRITE, &file);
    if (err != ERR_OK)
        return err;
    err = fs_sync(fs, file);
    if (err == ERR_OK)
        err = fs_truncate(fs, file, JOURNAL_PAGE);
    fs_close(fs, file);
    return err;
}

enum err journal_clear_files(const struct journal_replay *replay)
{
    bool exists[JOURNAL_FILES_MAX];
    char path[FS_PATH_MAX];
    enum err err = journal_list_files(replay->fs, replay->directory, exists);
    for (int number = 0; number < JOURNAL_FILES_MAX && err == ERR_OK; number++) {
        enum journal_file_state state;
        struct journal_head head;
        if (!exists[number] || (err = journal_file_path(replay->directory, number, path)) != ERR_OK ||
            (err = journal_read_head(replay->fs, path, &state, &head)) != ERR_OK)
            continue;
        if (state == JOURNAL_FILE_IN_USE || state == JOURNAL_FILE_CORRUPT)
            err = files_write_cleared(replay->fs, path, replay->directory_id);
        if (err == ERR_OK && replay->shrink)
            err = files_shrink(replay->fs, path);
    }
    return err;
}

enum err journal_set_aside(struct journal_replay *replay, int64_t wall_ms)
{
    char path[FS_PATH_MAX], stray[FS_PATH_MAX];
    enum err err = ERR_OK;
    for (int number = 0; number < JOURNAL_FILES_MAX && err == ERR_OK; number++) {
        if (!replay->_is_faulty[number] || (err = journal_file_path(replay->directory, number, path)) != ERR_OK)
            continue;
        int length = snprintf(stray, sizeof(stray), "%s.%lld-stray", path, (long long)wall_ms);
        err = length > 0 && length < (int)sizeof(stray) ? fs_rename(replay->fs, path, stray) : ERR_INVALID;
        err = err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    if (err == ERR_OK)
        err = fs_sync_directory(replay->fs, replay->directory);
    return err == ERR_OK ? journal_clear_files(replay) : err;
}

/* ---- creating ---------------------------------------------------------------------------------------------------- */

/* A header that exists is written again, because the start that wrote it may have been killed before its fsync. */
enum err journal_create_file(struct fs *fs, const char *directory, struct uuid directory_id)
{
    char path[FS_PATH_MAX];
    enum err err = journal_file_path(directory, 0, path);
    if (err == ERR_OK)
        err = files_write_cleared(fs, path, directory_id);
    return err == ERR_OK ? fs_sync_directory(fs, directory) : err;
}

enum err journal_remove_other_files(struct fs *fs, const char *directory)
{
    bool exists[JOURNAL_FILES_MAX];
    char path[FS_PATH_MAX];
    enum err err = journal_list_files(fs, directory, exists);
    for (int number = 1; number < JOURNAL_FILES_MAX && err == ERR_OK; number++)
        if (exists[number] && (err = journal_file_path(directory, number, path)) == ERR_OK)
            err = fs_unlink(fs, path);
    return err;
}
