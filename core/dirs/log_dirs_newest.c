/* Handles partitions that exist in two log directories: future replicas, and which of two logs is the newer one. */
#include "core/dirs/log_dirs_internal.h"

#include <stdio.h>

/* A file with a number in the partition's directory. The log with the larger number wins. Kafka ignores the file. */
static const char newest_name[] = "ringmain-newest";

/* Follows the number if the log that a move replaces had a mark itself. An even older copy may then exist, whose
 * removal failed or whose drive is offline, so the mark must stay when the replaced log is removed. */
static const char keep_suffix[] = " keep";

enum { MARK_BYTES = 32 };

static enum err read_mark_text(struct fs *fs, const char *path, char text[MARK_BYTES])
{
    char file_path[FS_PATH_MAX];
    io_file file;
    size_t length = 0;
    memset(text, 0, MARK_BYTES);
    enum err err =
        log_dirs_path_of(path, newest_name, file_path) ? fs_open(fs, file_path, FS_READ, &file) : ERR_INVALID;
    if (err != ERR_OK)
        return err;
    err = fs_read(fs, file, text, MARK_BYTES - 1, 0, &length);
    fs_close(fs, file);
    return err;
}

static int64_t parse_mark(const char *text)
{
    long long number = 0;
    return sscanf(text, "%lld", &number) == 1 && number > 0 ? number : 0;
}

/* 0: there is no mark, or it is not readable. */
static int64_t read_mark(struct fs *fs, const char *path)
{
    char text[MARK_BYTES];
    return read_mark_text(fs, path, text) == ERR_OK ? parse_mark(text) : 0;
}

enum err log_dirs_mark_newest(struct fs *fs, const char *path, const char *over, int64_t wall_ms)
{
    char file_path[FS_PATH_MAX], text[MARK_BYTES];
    enum err err = over == NULL ? ERR_NOT_FOUND : read_mark_text(fs, over, text);
    int64_t other = err == ERR_OK ? parse_mark(text) : 0; /* the clock may have gone back */
    int length = snprintf(text, sizeof(text), "%lld%s\n", (long long)(wall_ms > other ? wall_ms : other + 1),
                          err == ERR_NOT_FOUND ? "" : keep_suffix);
    return log_dirs_path_of(path, newest_name, file_path) ? fs_write_file(fs, file_path, text, (size_t)length)
                                                          : ERR_INVALID;
}

void log_dirs_unmark_newest(struct fs *fs, const char *path)
{
    char file_path[FS_PATH_MAX], text[MARK_BYTES];
    if (read_mark_text(fs, path, text) != ERR_OK || strstr(text, keep_suffix) != NULL ||
        !log_dirs_path_of(path, newest_name, file_path))
        return;
    enum err ignored = fs_unlink(fs, file_path);
    MAYBE(ignored == ERR_OK);
}

int log_dirs_compare_newest(struct fs *fs, const char *path, const char *other)
{
    int64_t a = read_mark(fs, path), b = read_mark(fs, other);
    return (a > b) - (a < b);
}

/* ---- copies ------------------------------------------------------------------------------------------------------ */

/* "topic-3.<32 hex digits>-future". */
static bool split_future(const char *name, struct slice *topic, int32_t *partition)
{
    enum { TAIL = 1 + 32 + sizeof(LOG_DIRS_FUTURE) - 1 };
    char whole[CHECKPOINT_TOPIC_MAX + 16];
    size_t length = strlen(name);
    if (length <= TAIL || length - TAIL >= sizeof(whole) || name[length - TAIL] != '.')
        return false;
    memcpy(whole, name, length - TAIL);
    whole[length - TAIL] = '\0';
    if (!checkpoint_split_name(whole, topic, partition))
        return false;
    topic->data = (const uint8_t *)name;
    return true;
}

static int dir_of(const struct log_dirs *dirs, const char *path, size_t length)
{
    for (int i = 0; i < dirs->count; i++)
        if (strlen(dirs->dirs[i].path) == length && memcmp(dirs->dirs[i].path, path, length) == 0)
            return i;
    return -1;
}

/* NULL: there are no more. */
static const char *next_future(const struct log_dirs *dirs, const char *path)
{
    const struct checkpoint_text *futures = &dirs->futures;
    const char *next = path == NULL ? futures->data : path + strlen(path) + 1;
    return next != NULL && next < futures->data + futures->length ? next : NULL;
}

bool log_dirs_has_future(const struct log_dirs *dirs, struct slice topic, int32_t partition, int *dir)
{
    for (const char *path = NULL; (path = next_future(dirs, path)) != NULL;) {
        const char *name = strrchr(path, '/') + 1;
        struct slice of;
        int32_t index;
        if (!split_future(name, &of, &index) || index != partition || !slice_equal(of, topic))
            continue;
        *dir = dir_of(dirs, path, (size_t)(name - 1 - path));
        return *dir >= 0 && !log_dirs_is_offline(dirs, *dir);
    }
    return false;
}

/* An unfinished copy is deleted if its source is here; otherwise it may hold the only records that are left. While a
 * directory is missing or offline, a log with another topic id may be a leftover, and does not count. */
void log_dirs_settle_futures(struct log_dirs *dirs)
{
    for (const char *path = NULL; (path = next_future(dirs, path)) != NULL;) {
        struct slice topic;
        int32_t partition;
        if (!split_future(strrchr(path, '/') + 1, &topic, &partition))
            continue;
        struct uuid topic_id;
        bool has_id = log_dirs_read_topic_id(dirs, io_fs(dirs->io), path, &topic_id) == ERR_OK;
        const struct log_dirs_found *found = log_dirs_lookup_topic(dirs, topic, partition, topic_id);
        if (found == NULL || found->is_gone || log_dirs_is_offline(dirs, found->dir))
            continue;
        if ((has_id && uuid_equal(found->topic_id, topic_id)) || !log_dirs_lack_some(dirs))
            checkpoint_add(&dirs->deleted, slice_of(path, strlen(path) + 1));
    }
}
