/* Records that a truncation or a recovery removes although they may have been acknowledged are kept in the partition's
 * directory, as <segment base offset>-<time in ms>.truncated. Such a file has the format of a segment. Ringmain neither
 * opens nor deletes it, except together with its topic.
 *
 * What is removed routinely, and is the only copy of acknowledged records just in cases that a broker cannot recognize,
 * is kept as *.discarded instead. Those files expire. They are deleted earlier if the disk is short of space, or if the
 * log start offset advances beyond one of their records, because DeleteRecords must leave no copy. */
#include "core/log/log_internal.h"
#include "io/base/coverage_mark.h"

#include <stdio.h>

enum { SET_ASIDE_BUFFER_BYTES = 128 << 10, DISCARDED_KEEP_MS = 7 * 24 * 3600 * 1000 };

#define TRUNCATED ".truncated"
#define DISCARDED ".discarded"

/* A name that is not taken, even if the clock has gone back. */
static enum err set_aside_path(const char *directory, struct fs *fs, int64_t base_offset, int64_t time_ms,
                               const char *kind, char path[SEGMENT_PATH_MAX])
{
    char suffix[48];
    enum err err = ERR_OK;
    while (err == ERR_OK) {
        snprintf(suffix, sizeof suffix, "-%lld%s", (long long)time_ms++, kind);
        err =
            segment_path(directory, base_offset, suffix, path) ? fs_info(fs, path, &(struct fs_info){0}) : ERR_INVALID;
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err set_aside_copy(struct fs *fs, const struct segment *segment, int64_t from_pos, io_file to,
                               uint8_t *buffer)
{
    for (int64_t pos = from_pos; pos < segment->size;) {
        size_t length = MIN((size_t)(segment->size - pos), SET_ASIDE_BUFFER_BYTES), got;
        enum err err = fs_read(fs, segment->file, buffer, length, pos, &got);
        if (err == ERR_OK && got == 0)
            break; /* the file was shortened from outside: there is nothing more to keep */
        if (err == ERR_OK)
            err = fs_write(fs, to, buffer, got, pos - from_pos);
        if (err != ERR_OK)
            return err;
        pos += (int64_t)got;
    }
    return fs_sync(fs, to);
}

static enum err set_aside_tail(const char *directory, struct fs *fs, struct mem *mem, const struct segment *segment,
                               int64_t from_pos, int64_t time_ms, const char *kind)
{
    char path[SEGMENT_PATH_MAX];
    io_file file;
    enum err err = set_aside_path(directory, fs, segment->base_offset, time_ms, kind, path);
    if (err == ERR_OK)
        err = fs_open(fs, path, FS_WRITE | FS_CREATE | FS_TRUNCATE, &file);
    if (err != ERR_OK)
        return err;
    uint8_t *buffer = mem_alloc(mem, SET_ASIDE_BUFFER_BYTES);
    err = buffer == NULL ? ERR_NO_MEMORY : set_aside_copy(fs, segment, from_pos, file, buffer);
    mem_free(mem, buffer, SET_ASIDE_BUFFER_BYTES);
    fs_close(fs, file);
    if (err == ERR_OK)
        err = fs_sync_directory(fs, directory);
    if (err != ERR_OK) {
        enum err ignored = fs_unlink(fs, path);
        MAYBE(ignored != ERR_OK); /* the log still has the records */
    }
    return err;
}

static enum err set_aside_file(const char *directory, struct fs *fs, int64_t base_offset, const char *suffix,
                               int64_t time_ms, const char *kind)
{
    char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX];
    if (!segment_path(directory, base_offset, suffix, from))
        return ERR_INVALID;
    enum err err = set_aside_path(directory, fs, base_offset, time_ms, kind, to);
    if (err == ERR_OK)
        err = fs_rename(fs, from, to);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err log_set_aside_tail(const char *directory, struct fs *fs, struct mem *mem, const struct segment *segment,
                            int64_t from_pos, int64_t time_ms)
{
    return set_aside_tail(directory, fs, mem, segment, from_pos, time_ms, TRUNCATED);
}

enum err log_set_aside_segment(struct log *log, const struct segment *segment, int64_t time_ms)
{
    return log_set_aside_file(log->directory, log_fs(log), segment, time_ms);
}

enum err log_set_aside_file(const char *directory, struct fs *fs, const struct segment *segment, int64_t time_ms)
{
    return segment->size == 0 ? ERR_OK
                              : set_aside_file(directory, fs, segment->base_offset, ".log", time_ms, TRUNCATED);
}

/* ---- files that expire ------------------------------------------------------------------------------------------- */

enum err log_discard_tail(const char *directory, struct fs *fs, struct mem *mem, const struct segment *segment,
                          int64_t from_pos, int64_t time_ms)
{
    enum err err = set_aside_tail(directory, fs, mem, segment, from_pos, time_ms, DISCARDED);
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

enum err log_discard_file(const char *directory, struct fs *fs, int64_t base_offset, const char *suffix,
                          int64_t time_ms)
{
    enum err err = set_aside_file(directory, fs, base_offset, suffix, time_ms, DISCARDED);
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

static int64_t discarded_older(int64_t one_ms, int64_t other_ms)
{
    return one_ms == 0 || (other_ms != 0 && other_ms < one_ms) ? other_ms : one_ms;
}

void log_note_discarded(struct log *log, int64_t time_ms)
{
    log->deletion.discarded_ms = discarded_older(log->deletion.discarded_ms, time_ms);
}

struct discarded_expiry {
    struct io_job job;
    struct log *log;
    int64_t until_ms, oldest_kept_ms;
    int64_t start_offset; /* files with records below it are deleted at any age */
    bool has_failed;
};

/* The file is named after its segment, but may have only that segment's end. */
static bool discarded_begins_below(const struct listing *listing, const struct listed_file *file, int64_t offset)
{
    char path[FS_PATH_MAX];
    uint8_t base_offset[sizeof(int64_t)];
    io_file opened;
    size_t got = 0;
    if (file->offset >= offset)
        return false;
    if (!listing_path(listing, file, path) || fs_open(listing->fs, path, FS_READ, &opened) != ERR_OK)
        return true;
    enum err err = fs_read(listing->fs, opened, base_offset, sizeof base_offset, 0, &got);
    fs_close(listing->fs, opened);
    return err != ERR_OK || got < sizeof base_offset || get_i64(base_offset) < offset;
}

static void discarded_expire_work(struct io_job *job, struct fs *fs)
{
    struct discarded_expiry *expiry = CONTAINER_OF(job, struct discarded_expiry, job);
    struct listing listing = {.fs = fs, .mem = io_job_mem(job), .directory = expiry->log->directory};
    bool has_erased = false;
    expiry->has_failed = listing_read(&listing) != ERR_OK;
    LISTING_EACH (file, &listing) {
        if (file->kind != FILE_DISCARDED || file->number <= 0)
            continue;
        bool is_passed = discarded_begins_below(&listing, file, expiry->start_offset);
        if (is_passed || file->number <= expiry->until_ms)
            (void)listing_unlink(&listing, file); /* a start that lists the directory finds it again */
        else
            expiry->oldest_kept_ms = discarded_older(expiry->oldest_kept_ms, file->number);
        has_erased |= is_passed;
    }
    listing_fini(&listing);
    if (!has_erased)
        return;
    COVERAGE_MARK(discarded_file_is_below_log_start);
    enum err err = fs_sync_directory(fs, expiry->log->directory);
    MAYBE(err != ERR_OK); /* a file that a power cut brings back still expires */
}

static void discarded_expire_done(struct io_job *job)
{
    struct discarded_expiry *expiry = CONTAINER_OF(job, struct discarded_expiry, job);
    struct log *log = expiry->log;
    log_note_discarded(log, expiry->has_failed ? 1 : expiry->oldest_kept_ms); /* 1: the next tick tries again */
    log->deletion.has_advanced |= expiry->has_failed && expiry->start_offset > 0;
    log->deletion.jobs--;
    MEM_DELETE(log->mem, expiry);
}

void log_expire_discarded(struct log *log, int64_t now_ms)
{
    const struct topic_config *config = log->config;
    bool has_retention = (config->cleanup_policy & CONFIG_CLEANUP_DELETE) && config->retention_ms >= 0;
    int64_t until_ms = now_ms - (has_retention ? MIN(config->retention_ms, DISCARDED_KEEP_MS) : DISCARDED_KEEP_MS);
    bool is_due = log->deletion.discarded_ms <= until_ms || log->deletion.has_advanced;
    if (log->deletion.discarded_ms == 0 || !is_due || !log_has_stable_paths(log) || log_is_stalled(log))
        return;
    struct discarded_expiry *expiry = MEM_NEW(log->mem, struct discarded_expiry);
    if (expiry == NULL)
        return; /* at the next tick */
    *expiry = (struct discarded_expiry){
        .job = {.kind = IO_JOB_DELETE, .work = discarded_expire_work, .done = discarded_expire_done},
        .log = log,
        .until_ms = until_ms,
        .start_offset = log->deletion.has_advanced ? log->start_offset : 0};
    log->deletion.discarded_ms = 0;
    log->deletion.has_advanced = false;
    log->deletion.jobs++;
    io_job_start(log->io, &expiry->job);
}

/* The offset that a start has found does not count, because it may be wrong (doubt_start_offset). Once retention or
 * DeleteRecords has gone beyond it, the records below it are due in any case. */
void log_pass_discarded(struct log *log)
{
    log->deletion.doubted_offset = 0;
    log->deletion.has_advanced = true;
    log_expire_discarded(log, io_wall_ms(log->io));
}
