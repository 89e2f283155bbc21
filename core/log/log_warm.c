#include "core/log/log_warm.h"

#include "core/log/log_internal.h"
#include "io/base/duration.h"

#include <stdio.h>

/* For so long after their use, they are assumed to be cached. */
enum { INODE_CACHED_S = 60, PAGE_CACHED_S = 5 };

/* In a stalled directory the caller fails at once, instead of blocking a thread. */
static bool log_may_warm(const struct segment *segment)
{
    const struct log *log = segment->ref.log;
    return segment->size > 0 && log_has_stable_paths(log) && !log_is_stalled(log);
}

bool log_segment_is_cold(const struct segment *segment)
{
    if (segment->file != IO_NONE || !log_may_warm(segment))
        return false;
    return segment->used_ns == 0 || io_now_ns(segment->ref.log->io) - segment->used_ns > INODE_CACHED_S * NS_PER_SECOND;
}

bool log_end_is_cold(const struct log *log)
{
    const struct segment *segment = log_active(log);
    uint8_t byte;
    size_t got;
    if (segment->file == IO_NONE)
        return log_segment_is_cold(segment);
    int64_t idle_ns = io_now_ns(log->io) - MAX(log->load.window_ns, log->indexes.warmed_ns);
    return idle_ns > PAGE_CACHED_S * NS_PER_SECOND && log->buffer == NULL && log_may_warm(segment) &&
           io_read_now(log->io, segment->file, &byte, 1, segment->size - 1, &got) == ERR_AGAIN;
}

static void log_warm_from(struct fs *fs, const char *path, int64_t pos, int64_t end_pos)
{
    uint8_t bytes[LOG_SCAN_BYTES];
    io_file file;
    size_t got;
    if (fs_open(fs, path, FS_READ, &file) != ERR_OK)
        return;
    while (pos < end_pos && fs_read(fs, file, bytes, sizeof bytes, pos, &got) == ERR_OK && got > 0)
        pos += (int64_t)got;
    fs_close(fs, file);
}

void log_warm_segment(struct fs *fs, const char *path, int64_t size)
{
    log_warm_from(fs, path, MAX(size - 1, 0), size);
}

struct warmed_directory {
    struct fs *fs;
    const char *path;
};

static bool log_warm_entry(void *context, const char *name, bool is_directory)
{
    const struct warmed_directory *directory = context;
    const char *suffix = strchr(name, '.');
    char path[FS_PATH_MAX];
    if (suffix == NULL || snprintf(path, sizeof path, "%s/%s", directory->path, name) >= (int)sizeof path)
        return true;
    if (strcmp(suffix, ".log") == 0)
        log_warm_from(directory->fs, path, 0, 0);
    else if (strcmp(suffix, ".txnindex") == 0)
        log_warm_from(directory->fs, path, 0, INT64_MAX);
    return true;
}

void log_warm_directory(struct fs *fs, const char *directory)
{
    enum err ignored = fs_list(fs, directory, log_warm_entry, &(struct warmed_directory){fs, directory});
    MAYBE(ignored == ERR_OK);
}
