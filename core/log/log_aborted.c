/* The aborted index: which transactions a reader of committed records has to leave out.
 *
 * Lines are in memory for the growing segment and for those lately read; .txnindex is written by a job, durably, before
 * the recovery point passes them (log_recovery_point), so that what a restart does not replay is on disk. A file that
 * cannot be is never guessed at: log_check_aborted says so at start, and everything is replayed.
 *
 * New entries are appended. They have no checksum, so an append has two steps with an fsync each: the first entry up to
 * its last offset, and then the rest. After a power cut the older entries are therefore followed by less than an entry,
 * or by one whose last offset is correct and not below the recovery point. That tells a torn append from corruption.
 * The file is replaced atomically when it is new, when entries were removed, and after a failed write. */
#include "core/log/log_internal.h"

#include <stdio.h>

enum { FILE_MAX = 1 << 30 }; /* a segment has at most 2 GiB, and an entry is less than half as large as its marker */
enum { VERSION = 0, OFFSET_DIGITS = 20, FIRST_STEP_BYTES = 26 };

/* ---- the file ---------------------------------------------------------------------------------------------------- */

void log_put_aborted(uint8_t *to, const struct log_aborted *line)
{
    put_i16(to, VERSION);
    put_i64(to + 2, line->producer_id);
    put_i64(to + 10, line->first_offset);
    put_i64(to + 18, line->last_offset);
    put_i64(to + 26, line->last_stable_offset);
}

bool log_get_aborted(const uint8_t *from, int64_t base_offset, int64_t above, struct log_aborted *line)
{
    *line = (struct log_aborted){.producer_id = get_i64(from + 2),
                                 .first_offset = get_i64(from + 10),
                                 .last_offset = get_i64(from + 18),
                                 .last_stable_offset = get_i64(from + 26)};
    return get_i16(from) == VERSION && line->first_offset >= 0 && line->first_offset <= line->last_offset &&
           line->last_offset >= base_offset && line->last_offset > above;
}

static enum err read_lines(struct fs *fs, struct mem *mem, const char *path, int64_t base_offset,
                           struct log_aborted **lines, int32_t *count)
{
    void *bytes;
    size_t length;
    *lines = NULL;
    *count = 0;
    enum err err = fs_read_file(fs, mem, path, FILE_MAX, &bytes, &length);
    if (err != ERR_OK)
        return err == ERR_NOT_FOUND ? ERR_OK : err == ERR_LIMIT ? ERR_CORRUPT : err;
    size_t number = length / LOG_ABORTED_BYTES;
    int64_t above = -1;
    if (length % LOG_ABORTED_BYTES != 0)
        err = ERR_CORRUPT;
    else if (number > 0 && (*lines = mem_alloc(mem, number * sizeof(**lines))) == NULL)
        err = ERR_NO_MEMORY;
    for (size_t i = 0; err == ERR_OK && i < number; i++) {
        if (!log_get_aborted((uint8_t *)bytes + i * LOG_ABORTED_BYTES, base_offset, above, &(*lines)[i]))
            err = ERR_CORRUPT;
        above = (*lines)[i].last_offset;
    }
    mem_free(mem, bytes, length + 1);
    if (err != ERR_OK) {
        mem_free(mem, *lines, number * sizeof(**lines));
        *lines = NULL;
        return err;
    }
    *count = (int32_t)number;
    return ERR_OK;
}

/* The entries that one save writes. */
struct aborted_image {
    uint8_t *bytes;
    size_t size;
    int64_t pos;   /* 0: they replace the file */
    int32_t count; /* in the file afterwards */
    char path[SEGMENT_PATH_MAX];
};

static enum err aborted_image_make(struct log *log, const struct segment *segment, struct aborted_image *image)
{
    int32_t first = segment->aborted_needs_rewrite ? 0 : segment->aborted_saved_count;
    if (!segment_path(log->directory, segment->base_offset, ".txnindex", image->path))
        return ERR_INVALID;
    image->count = segment->aborted_count;
    image->pos = (int64_t)first * LOG_ABORTED_BYTES;
    image->size = (size_t)(image->count - first) * LOG_ABORTED_BYTES;
    image->bytes = mem_alloc(log->mem, size_max(image->size, 1));
    if (image->bytes == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = first; i < image->count; i++)
        log_put_aborted(image->bytes + (size_t)(i - first) * LOG_ABORTED_BYTES, &segment->aborted[i]);
    return ERR_OK;
}

static enum err aborted_write_step(struct fs *fs, io_file file, const struct aborted_image *image, size_t from,
                                   size_t to)
{
    enum err err = fs_write(fs, file, image->bytes + from, to - from, image->pos + (int64_t)from);
    return err == ERR_OK ? fs_sync(fs, file) : err;
}

static enum err aborted_image_write(struct fs *fs, const struct aborted_image *image)
{
    io_file file;
    struct fs_info info;
    if (image->pos == 0)
        return fs_write_file(fs, image->path, image->bytes, image->size);
    if (image->size == 0)
        return ERR_OK;
    enum err err = fs_open(fs, image->path, FS_WRITE, &file);
    if (err != ERR_OK)
        return err;
    err = fs_file_info(fs, file, &info);
    if (err == ERR_OK && info.size != image->pos)
        err = ERR_CORRUPT;
    if (err == ERR_OK)
        err = aborted_write_step(fs, file, image, 0, FIRST_STEP_BYTES);
    if (err == ERR_OK)
        err = aborted_write_step(fs, file, image, FIRST_STEP_BYTES, image->size);
    fs_close(fs, file);
    return err;
}

/* Frees the image. After a failure the recovery point stays below its entries. */
static void aborted_image_finish(struct log *log, struct segment *segment, struct aborted_image *image, enum err err)
{
    mem_free(log->mem, image->bytes, size_max(image->size, 1));
    segment->aborted_needs_rewrite = err != ERR_OK;
    if (err != ERR_OK) {
        segment->aborted_dirty = log->aborted.is_dirty = true;
        return;
    }
    segment->aborted_saved_count = image->count < segment->aborted_count ? image->count : segment->aborted_count;
    segment->aborted_is_stale = false;
}

/* ---- in memory --------------------------------------------------------------------------------------------------- */

enum err log_load_aborted(struct log *log, struct fs *fs, struct segment *segment)
{
    char path[SEGMENT_PATH_MAX];
    segment->used_ns = io_now_ns(log->io);
    if (segment->aborted_loaded)
        return ERR_OK;
    if (log_is_stalled(log))
        return ERR_AGAIN;
    if (!segment_path(log->directory, segment->base_offset, ".txnindex", path))
        return ERR_INVALID;
    enum err err = read_lines(fs, log->mem, path, segment->base_offset, &segment->aborted, &segment->aborted_count);
    log->aborted.has_corrupt |= err == ERR_CORRUPT;
    if (err == ERR_OK || err == ERR_CORRUPT)
        segment->aborted_is_corrupt = err == ERR_CORRUPT;
    if (err != ERR_OK)
        return err;
    segment->aborted_capacity = segment->aborted_saved_count = segment->aborted_count;
    segment->aborted_loaded = true;
    return ERR_OK;
}

void segment_drop_aborted(struct mem *mem, struct segment *segment)
{
    mem_free(mem, segment->aborted, (size_t)segment->aborted_capacity * sizeof(*segment->aborted));
    segment->aborted = NULL;
    segment->aborted_count = segment->aborted_capacity = segment->aborted_saved_count = 0;
    segment->aborted_loaded = false;
}

static enum err reserve(struct log *log, struct segment *segment, int32_t more)
{
    if (segment->aborted_capacity - segment->aborted_count >= more)
        return ERR_OK;
    int32_t larger = segment->aborted_capacity == 0 ? 8 : segment->aborted_capacity;
    while (larger - segment->aborted_count < more)
        larger *= 2;
    void *moved = mem_resize(log->mem, segment->aborted, (size_t)segment->aborted_capacity * sizeof(*segment->aborted),
                             (size_t)larger * sizeof(*segment->aborted));
    if (moved == NULL)
        return ERR_NO_MEMORY;
    segment->aborted = moved;
    segment->aborted_capacity = larger;
    return ERR_OK;
}

enum err log_reserve_aborted(struct log *log, const struct log_piece *pieces, int count)
{
    int32_t more = 0;
    for (int i = 0; i < count; i++)
        more += pieces[i].ends_aborted;
    if (more == 0)
        return ERR_OK;
    enum err err = log_load_aborted(log, io_fs(log->io), log_active(log));
    return err == ERR_OK ? reserve(log, log_active(log), more) : err;
}

void log_note_aborted(struct log *log, struct segment *segment, const struct log_aborted *line)
{
    ASSERT(segment->aborted_loaded && segment->aborted_count < segment->aborted_capacity);
    ASSERT(segment->aborted_count == 0 || segment->aborted[segment->aborted_count - 1].last_offset < line->last_offset);
    segment->aborted[segment->aborted_count++] = *line;
    segment->aborted_dirty = true;
    log->aborted.is_dirty = true;
}

enum err log_replay_aborted(struct log *log, struct fs *fs, struct segment *segment, const struct log_aborted *line)
{
    enum err err = log_load_aborted(log, fs, segment);
    if (err == ERR_OK)
        err = reserve(log, segment, 1);
    /* Read from disk: an odd control batch may end where the one before does. */
    if (err == ERR_OK && segment->aborted_count > 0 &&
        segment->aborted[segment->aborted_count - 1].last_offset >= line->last_offset)
        return ERR_OK;
    if (err == ERR_OK)
        log_note_aborted(log, segment, line);
    return err;
}

/* The lines count as saved, so the recovery point does not move back: a start rebuilds a file that is still corrupt. */
void log_replace_aborted(struct log *log, struct segment *segment, struct segment *rebuilt)
{
    ASSERT(!segment->aborted_loaded && segment->aborted == NULL);
    segment->aborted = rebuilt->aborted;
    segment->aborted_capacity = rebuilt->aborted_capacity;
    segment->aborted_count = segment->aborted_saved_count = rebuilt->aborted_count;
    segment->aborted_loaded = segment->aborted_dirty = log->aborted.is_dirty = true;
    segment->aborted_needs_rewrite = true;
    segment->aborted_is_corrupt = false;
    rebuilt->aborted = NULL;
    rebuilt->aborted_count = rebuilt->aborted_capacity = 0;
    log_save_aborted(log);
}

enum err log_cut_aborted(struct log *log, struct fs *fs, struct segment *segment, int64_t below_offset)
{
    enum err err = log_load_aborted(log, fs, segment);
    if (err == ERR_CORRUPT && below_offset <= segment->base_offset) { /* all of it is made anew */
        segment->aborted_loaded = segment->aborted_dirty = log->aborted.is_dirty = true;
        return ERR_OK;
    }
    if (err != ERR_OK)
        return err;
    while (segment->aborted_count > 0 && segment->aborted[segment->aborted_count - 1].last_offset >= below_offset) {
        segment->aborted_count--;
        segment->aborted_dirty = log->aborted.is_dirty = true;
    }
    if (segment->aborted_saved_count > segment->aborted_count) {
        segment->aborted_saved_count = segment->aborted_count;
        segment->aborted_needs_rewrite = true;
    }
    return ERR_OK;
}

/* ---- saving ------------------------------------------------------------------------------------------------------ */

int64_t log_recovery_point(const struct log *log)
{
    int64_t point = log->flushed_offset, floor = log->truncation.has_leftovers ? log_traces_floor(log) : INT64_MAX;
    if (floor < point)
        point = floor;
    if (!log->aborted.is_dirty)
        return point;
    LIST_EACH(link, &log->segments)
    {
        const struct segment *segment = SEGMENT_OF(link);
        if (segment->aborted_saved_count < segment->aborted_count &&
            segment->aborted[segment->aborted_saved_count].last_offset < point)
            return segment->aborted[segment->aborted_saved_count].last_offset;
    }
    return point;
}

static struct segment *find_dirty(struct log *log, int64_t above_offset)
{
    LIST_EACH(link, &log->segments)
    if (SEGMENT_OF(link)->aborted_dirty && SEGMENT_OF(link)->base_offset > above_offset)
        return SEGMENT_OF(link);
    return NULL;
}

struct save {
    struct io_job job;
    struct segment *segment;
    struct aborted_image image;
    enum err err;
};

static void save_work(struct io_job *job, struct fs *fs)
{
    struct save *save = CONTAINER_OF(job, struct save, job);
    save->err = aborted_image_write(fs, &save->image);
}

static void save_next(struct log *log, int64_t above_offset);

static void save_done(struct io_job *job)
{
    struct save *save = CONTAINER_OF(job, struct save, job);
    struct segment *segment = save->segment;
    struct log *log = segment->ref.log;
    aborted_image_finish(log, segment, &save->image, save->err);
    int64_t saved_offset = segment->base_offset;
    log_ref_release(&segment->ref);
    MEM_DELETE(log->mem, save);
    log->aborted.saves--;
    save_next(log, saved_offset);
}

/* Of the segments behind one: each once a round. */
static void save_next(struct log *log, int64_t above_offset)
{
    struct segment *segment = find_dirty(log, above_offset);
    if (segment == NULL) {
        log->aborted.is_dirty = above_offset >= 0 || find_dirty(log, -1) != NULL;
        return;
    }
    struct save *save = MEM_NEW(log->mem, struct save);
    if (save == NULL)
        return; /* at the next checkpoint */
    if (aborted_image_make(log, segment, &save->image) != ERR_OK) {
        MEM_DELETE(log->mem, save);
        return;
    }
    save->segment = segment;
    segment->aborted_dirty = false;
    log_hold(segment);
    log->aborted.saves++;
    save->job = (struct io_job){.work = save_work, .done = save_done};
    io_job_start(log->io, &save->job);
}

void log_save_aborted(struct log *log)
{
    if (log->aborted.is_dirty && log->aborted.saves == 0 && log->truncation.running == NULL)
        save_next(log, -1);
}

static enum err aborted_store_once(struct log *log, struct fs *fs, struct segment *segment)
{
    struct aborted_image image;
    enum err err = aborted_image_make(log, segment, &image);
    if (err != ERR_OK)
        return err;
    segment->aborted_dirty = false;
    err = aborted_image_write(fs, &image);
    aborted_image_finish(log, segment, &image, err);
    return err;
}

enum err log_store_aborted(struct log *log, struct fs *fs, struct segment *segment)
{
    if (!segment->aborted_dirty && segment->aborted_saved_count == segment->aborted_count)
        return ERR_OK;
    enum err err = aborted_store_once(log, fs, segment);
    /* The file was removed or changed by another program, so it is replaced. */
    return err == ERR_NOT_FOUND || err == ERR_CORRUPT ? aborted_store_once(log, fs, segment) : err;
}

/* ---- at start ---------------------------------------------------------------------------------------------------- */

struct check {
    struct fs *fs;
    struct mem *mem;
    const char *directory;
    int64_t recovery_point;
    int64_t torn_from_offset; /* the base offset of the first segment whose file may have a torn append */
    enum err err;
};

static bool aborted_parse_name(const char *name, const char *suffix, int64_t *base_offset)
{
    *base_offset = 0;
    for (int i = 0; i < OFFSET_DIGITS; i++)
        if (name[i] < '0' || name[i] > '9' || __builtin_mul_overflow(*base_offset, 10, base_offset) ||
            __builtin_add_overflow(*base_offset, name[i] - '0', base_offset))
            return false;
    return strcmp(name + OFFSET_DIGITS, suffix) == 0;
}

/* Where the entries below the recovery point end. -1: what follows them is not a torn append. */
static int64_t aborted_torn_pos(struct slice file, int64_t base_offset, int64_t recovery_point)
{
    struct log_aborted entry;
    int64_t above = -1;
    size_t pos = 0;
    if (file.length < LOG_ABORTED_BYTES) /* the first entry is never appended */
        return -1;
    for (; pos + LOG_ABORTED_BYTES <= file.length; pos += LOG_ABORTED_BYTES) {
        if (!log_get_aborted(file.data + pos, base_offset, above, &entry))
            return -1;
        if (entry.last_offset >= recovery_point)
            break;
        above = entry.last_offset;
    }
    /* A partial entry from the second step must not be an old one. */
    if (file.length - pos > FIRST_STEP_BYTES && file.length - pos < LOG_ABORTED_BYTES &&
        get_i64(file.data + pos + FIRST_STEP_BYTES - 8) < recovery_point)
        return -1;
    /* A later entry below the recovery point shows that a corrupt offset ended the loop. Zeros are not an entry. */
    for (size_t later = pos; later + LOG_ABORTED_BYTES <= file.length; later += LOG_ABORTED_BYTES)
        if (log_get_aborted(file.data + later, base_offset, above, &entry) && entry.last_offset < recovery_point &&
            entry.first_offset > 0 && entry.last_stable_offset > 0)
            return -1;
    return (int64_t)pos;
}

static enum err aborted_truncate_torn(const struct check *check, const char *path, int64_t base_offset)
{
    void *bytes;
    size_t length;
    io_file file;
    enum err err = fs_read_file(check->fs, check->mem, path, FILE_MAX, &bytes, &length);
    if (err != ERR_OK)
        return err == ERR_LIMIT ? ERR_CORRUPT : err;
    int64_t pos = aborted_torn_pos(slice_of(bytes, length), base_offset, check->recovery_point);
    mem_free(check->mem, bytes, length + 1);
    err = pos < 0 ? ERR_CORRUPT : fs_open(check->fs, path, FS_WRITE, &file);
    if (err != ERR_OK)
        return err;
    err = fs_truncate(check->fs, file, pos);
    if (err == ERR_OK)
        err = fs_sync(check->fs, file);
    fs_close(check->fs, file);
    return err;
}

static bool check_one(void *context, const char *name, bool is_directory)
{
    struct check *check = context;
    char path[SEGMENT_PATH_MAX];
    int64_t base_offset;
    struct fs_info info;
    if (is_directory || !aborted_parse_name(name, ".txnindex", &base_offset))
        return true;
    if (!segment_path(check->directory, base_offset, ".log", path))
        return true;
    enum err err = fs_info(check->fs, path, &info);
    if (!segment_path(check->directory, base_offset, ".txnindex", path))
        return true;
    if (err == ERR_NOT_FOUND) { /* of a segment that is gone: another one must not inherit it */
        err = fs_unlink(check->fs, path);
    } else if (err == ERR_OK) {
        struct log_aborted *lines;
        int32_t count;
        err = read_lines(check->fs, check->mem, path, base_offset, &lines, &count);
        if (err == ERR_OK)
            mem_free(check->mem, lines, (size_t)count * sizeof(*lines));
        if (err == ERR_CORRUPT && base_offset >= check->torn_from_offset)
            err = aborted_truncate_torn(check, path, base_offset);
    }
    check->err = err;
    return err == ERR_OK;
}

static enum err aborted_check_all(struct check *check)
{
    enum err err = fs_list(check->fs, check->directory, check_one, check);
    return err == ERR_OK ? check->err : err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err log_check_aborted(struct fs *fs, struct mem *mem, const char *directory)
{
    struct check check = {.fs = fs, .mem = mem, .directory = directory, .torn_from_offset = INT64_MAX};
    return aborted_check_all(&check);
}

/* Finds the segment that holds the recovery point. */
static bool aborted_note_segment(void *context, const char *name, bool is_directory)
{
    struct check *check = context;
    int64_t base_offset;
    if (!is_directory && aborted_parse_name(name, ".log", &base_offset) && base_offset <= check->recovery_point &&
        base_offset > check->torn_from_offset)
        check->torn_from_offset = base_offset;
    return true;
}

enum err log_recover_aborted(struct fs *fs, struct mem *mem, const char *directory, int64_t recovery_point)
{
    struct check check = {.fs = fs, .mem = mem, .directory = directory, .recovery_point = recovery_point};
    enum err err = log_check_aborted(fs, mem, directory);
    if (err != ERR_CORRUPT)
        return err;
    err = fs_list(fs, directory, aborted_note_segment, &check);
    return err == ERR_OK ? aborted_check_all(&check) : err;
}

/* ---- reading ----------------------------------------------------------------------------------------------------- */

/* No batch in the answer begins at or behind it. */
static int64_t end_of_read(const struct log_read *read)
{
    const struct segment *segment = read->_segment;
    int64_t end_pos = read->pos + (int64_t)read->length, end = segment->end_offset;
    struct index_bounds bounds = {0};
    enum err err = end_pos < segment->size ? log_seek_now(read->_log, segment, INDEX_BY_POS, end_pos, &bounds) : ERR_OK;
    MAYBE(err != ERR_OK); /* a later end only adds transactions that the consumer does not reach */
    if (bounds.next.pos > 0)
        end = segment->base_offset + bounds.next.relative_offset;
    return end < read->below ? end : read->below;
}

/* While the device was asked, the segment may have been taken out or replaced. */
static struct segment *first_of_read(const struct log *log, const struct log_read *read)
{
    return read->_segment->remove_ms > 0 ? log_segment_of(log, read->offset) : read->_segment;
}

/* Of the segments that log_read_aborted goes through, the first whose lines are not in memory; NULL: none. */
static struct segment *first_unloaded(struct log *log, const struct log_read *read)
{
    int64_t end = end_of_read(read);
    for (struct list *link = &first_of_read(log, read)->link; link != &log->segments; link = link->next) {
        struct segment *segment = SEGMENT_OF(link);
        if (!segment->aborted_loaded)
            return segment;
        for (int32_t i = 0; i < segment->aborted_count; i++)
            if (segment->aborted[i].last_stable_offset >= end)
                return NULL;
    }
    return NULL;
}

/* Into the page cache: the shard takes the lines from there. What is wrong with the file it finds, too. */
static void warm_work(struct io_job *job, struct fs *fs)
{
    struct log_aborted_load *load = CONTAINER_OF(job, struct log_aborted_load, _job);
    char path[SEGMENT_PATH_MAX];
    void *bytes;
    size_t length;
    if (!segment_path(load->_log->directory, load->_segment->base_offset, ".txnindex", path))
        return;
    if (fs_read_file(fs, io_job_mem(job), path, FILE_MAX, &bytes, &length) == ERR_OK)
        mem_free(io_job_mem(job), bytes, length + 1);
}

static void warm_done(struct io_job *job)
{
    struct log_aborted_load *load = CONTAINER_OF(job, struct log_aborted_load, _job);
    struct log *log = load->_log;
    enum err err = log_load_aborted(log, io_fs(log->io), load->_segment);
    log_ref_release(&load->_segment->ref);
    log_close_removed(log);
    if (err != ERR_OK || log_prepare_aborted(log, load->_read, load)) /* an error comes again in log_read_aborted */
        load->ready(load);
}

bool log_prepare_aborted(struct log *log, const struct log_read *read, struct log_aborted_load *load)
{
    struct segment *segment = read->ref == NULL ? NULL : first_unloaded(log, read);
    if (segment == NULL)
        return true;
    load->_log = log;
    load->_read = read;
    load->_segment = segment;
    log_hold(segment);
    load->_job = (struct io_job){.work = warm_work, .done = warm_done};
    io_job_start(log->io, &load->_job);
    return false;
}

enum err log_read_aborted(struct log *log, const struct log_read *read, struct log_aborted *to, int capacity,
                          int *count)
{
    *count = 0;
    if (read->ref == NULL)
        return ERR_OK;
    if (first_of_read(log, read)->base_offset > read->_segment->base_offset)
        return ERR_AGAIN; /* retention has removed the segment, and its aborted transactions with it */
    int64_t end = end_of_read(read);
    for (struct list *link = &first_of_read(log, read)->link; link != &log->segments; link = link->next) {
        struct segment *segment = SEGMENT_OF(link);
        enum err err = log_load_aborted(log, io_fs(log->io), segment);
        if (err != ERR_OK)
            return err;
        for (int32_t i = 0; i < segment->aborted_count; i++) {
            const struct log_aborted *line = &segment->aborted[i];
            if (line->last_offset >= read->offset && line->first_offset < end) {
                if (*count < capacity)
                    to[*count] = *line;
                (*count)++;
            }
            /* Everything below it was decided when this line was written: no later one begins before the end. */
            if (line->last_stable_offset >= end)
                return ERR_OK;
        }
    }
    return ERR_OK;
}
