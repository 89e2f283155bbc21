/* A segment's index files are checked when it is first needed, and appended to when it has grown; both in jobs.
 *
 * A load reads the files, notes the batches after their last valid entry, and writes what was missing. It works on a
 * copy of the segment, and hands only the last entries over to the shard. */
#include "core/dirs/denied.h"
#include "core/log/follower/log_follow.h"
#include "core/log/log_internal.h"
#include "core/log/log_warm.h"
#include "core/log/walk.h"

/* ---- from the files ---- */

/* The entries of every batch that can be read; damage is left to whoever reads it. */
static enum err note_batches(struct fs *fs, struct mem *mem, const char *directory, struct segment *shadow,
                             int32_t interval_bytes)
{
    int64_t end_offset = shadow->end_offset;
    struct batch_header header;
    int64_t pos;
    struct walk walk = {.fs = fs,
                        .file = shadow->file,
                        .size = shadow->size,
                        .pos = shadow->index_count == 0 ? 0 : shadow->index[shadow->index_count - 1].pos,
                        .next_offset = shadow->base_offset,
                        .below_offset = end_offset,
                        .crc = true, /* what only looks like a batch must not become a place to begin at */
                        .bytes = mem_alloc(mem, WALK_BYTES),
                        .capacity = WALK_BYTES};
    enum err err = walk.bytes == NULL ? ERR_NO_MEMORY : ERR_OK;
    while (err == ERR_OK) {
        err = walk_next(&walk, &header, &pos);
        if (err == ERR_OK && !index_file_note(fs, mem, directory, shadow, &header, pos, interval_bytes))
            err = ERR_NO_MEMORY;
        if (err == ERR_CORRUPT)
            err = walk_resync(&walk, end_offset);
    }
    mem_free(mem, walk.bytes, WALK_BYTES);
    shadow->end_offset = end_offset;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static struct segment load_shadow_of(const struct segment *segment)
{
    return (struct segment){.base_offset = segment->base_offset,
                            .end_offset = segment->end_offset,
                            .size = segment->size,
                            .file = segment->file,
                            .swapping = segment->swapping,
                            .index_is_corrupt = segment->index_is_corrupt};
}

static enum err load_shadow(struct fs *fs, struct mem *mem, const char *directory, struct segment *shadow,
                            int32_t interval_bytes)
{
    enum err err = index_file_load(fs, mem, directory, shadow, shadow->end_offset);
    if (err == ERR_OK)
        err = note_batches(fs, mem, directory, shadow, interval_bytes);
    if (err == ERR_OK && shadow->index_dirty) {
        enum err unwritten = index_file_complete(fs, mem, directory, shadow);
        MAYBE(unwritten != ERR_OK); /* the entries stay in memory until a checkpoint can write them */
    }
    return err;
}

static enum err load_take(struct log *log, struct segment *segment, const struct segment *shadow)
{
    if (!segment_copy_index(log->mem, segment, shadow))
        return ERR_NO_MEMORY;
    segment->index_loaded = true;
    segment->index_is_corrupt = false;
    return ERR_OK;
}

/* A load does not say which of the two files was denied, so they are opened again to report it. */
static enum err load_report(struct log *log, const struct segment *segment, enum err err)
{
    if (!denied_is_cause(err))
        return err;
    enum err ignored = log_check_permission(log, segment, ".index");
    if (ignored == ERR_OK)
        ignored = log_check_permission(log, segment, ".timeindex");
    MAYBE(ignored == ERR_OK); /* the permissions have just been corrected */
    return err;
}

enum err log_load_index(struct log *log, struct segment *segment)
{
    if (segment->index_loaded)
        return ERR_OK;
    enum err err = log_is_stalled(log) || log->retired ? ERR_AGAIN : log_segment_file(log, segment);
    struct segment shadow = load_shadow_of(segment);
    if (err == ERR_OK)
        err = load_shadow(io_fs(log->io), log->mem, log->directory, &shadow, log->config->index_interval_bytes);
    if (err == ERR_OK)
        err = load_take(log, segment, &shadow);
    segment_drop_index(log->mem, &shadow);
    return load_report(log, segment, err);
}

void log_unload_index(struct log *log, struct segment *segment)
{
    log_drop_index_blocks(log, segment);
    segment_drop_index(log->mem, segment);
    segment->index_loaded = false;
}

void log_discard_index(struct log *log, struct segment *segment)
{
    segment->index_is_corrupt = true;
    if (log->indexes.jobs == 0 && log_has_stable_paths(log) && segment->remove_ms == 0)
        log_unload_index(log, segment);
}

/* Compaction has replaced the segment during a job, which may have written to the files of the new one. */
static void discard_successor(struct log *log, const struct segment *segment)
{
    struct segment *successor = log_segment_of(log, segment->base_offset);
    if (segment->replaced && successor->base_offset == segment->base_offset)
        log_discard_index(log, successor);
}

enum { LOAD_ENTRIES = INDEX_KEPT_ENTRIES + INDEX_SAVE_ENTRIES };

struct log_index_load {
    struct io_job job;
    struct log *log;
    struct segment *segment, shadow;
    struct segment result; /* has its entries in the arrays below, since the job's memory ends with the job */
    struct index_entry index[LOAD_ENTRIES];
    struct time_entry times[LOAD_ENTRIES];
    struct list waiters;
    char *cold_path; /* of the segment, while a job warms it first */
    int32_t interval_bytes;
    bool warms_aborted; /* an append or a truncation may load the transaction index next, on the event loop */
    enum err err; /* ERR_LIMIT: the files cannot be written, and the arrays are too small */
};

static void load_work(struct io_job *job, struct fs *fs)
{
    struct log_index_load *load = CONTAINER_OF(job, struct log_index_load, job);
    struct mem *mem = io_job_mem(job);
    struct segment *shadow = &load->shadow;
    load->err = load_shadow(fs, mem, load->log->directory, shadow, load->interval_bytes);
    if (load->err == ERR_OK && (shadow->index_count > LOAD_ENTRIES || shadow->time_count > LOAD_ENTRIES))
        load->err = ERR_LIMIT;
    load->result = *shadow;
    load->result.index = load->index;
    load->result.times = load->times;
    for (int32_t i = 0; load->err == ERR_OK && i < shadow->index_count; i++)
        load->index[i] = shadow->index[i];
    for (int32_t i = 0; load->err == ERR_OK && i < shadow->time_count; i++)
        load->times[i] = shadow->times[i];
    segment_drop_index(mem, shadow);
    struct txn_file aborted = txn_file_of(load->log->directory, shadow);
    if (load->warms_aborted)
        txn_file_warm(fs, &aborted);
}

static void load_done(struct io_job *job);

static void load_start(struct log_index_load *load)
{
    load->shadow = load_shadow_of(load->segment);
    load->warms_aborted = !load->segment->aborted_loaded &&
 (load->segment == log_active(load->log) || load->log->truncation.running != NULL);
    load->job = (struct io_job){.work = load_work, .done = load_done};
    io_job_start(load->log->io, &load->job);
}

static void load_finish(struct log_index_load *load, enum err err)
{
    struct log *log = load->log;
    struct segment *segment = load->segment;
    struct list waiters;
    if (segment == log_active(log))
        log->indexes.warmed_ns = io_now_ns(log->io);
    segment->index_load = NULL;
    segment->used_ns = io_now_ns(log->io);
    list_take(&waiters, &load->waiters);
    log_ref_release(&segment->ref);
    MEM_DELETE(log->mem, load);
    log->indexes.loads--;
    log_named_write_done(log);
    LIST_POP_EACH (struct log_index_waiter, waiter, &waiters, link)
        waiter->ready(waiter, err);
}

static void load_done(struct io_job *job)
{
    struct log_index_load *load = CONTAINER_OF(job, struct log_index_load, job);
    struct log *log = load->log;
    struct segment *segment = load->segment;
    enum err err = load->err;
    if (segment->index_loaded) {
        err = ERR_OK;
    } else if (segment->size != load->shadow.size || segment->index_is_corrupt != load->shadow.index_is_corrupt) {
        err = log_segment_file(log, segment);
        if (err == ERR_OK) {
            load_start(load); /* it has changed meanwhile, for example by an append that was in flight */
            return;
        }
    } else if (err == ERR_OK) {
        err = load_take(log, segment, &load->result);
    } else if (err == ERR_LIMIT) {
        err = log_load_index(log, segment);
    } else {
        err = load_report(log, segment, err);
    }
    discard_successor(log, segment);
    load_finish(load, err);
}

/* A load may write the files, and a new topic may have the name of a retired log by then. */
static enum err load_open(struct log *log, struct segment *segment)
{
    return log->retired ? ERR_NOT_FOUND : log_segment_file(log, segment);
}

static void load_warm_work(struct io_job *job, struct fs *fs)
{
    struct log_index_load *load = CONTAINER_OF(job, struct log_index_load, job);
    log_warm_segment(fs, load->cold_path, load->shadow.size);
}

/* A removed segment cannot be opened by its name. Its waiters look for the one that has their offset now. */
static void load_warm_done(struct io_job *job)
{
    struct log_index_load *load = CONTAINER_OF(job, struct log_index_load, job);
    struct segment *segment = load->segment;
    mem_free_string(load->log->mem, load->cold_path);
    enum err err = segment->remove_ms != 0 ? ERR_OK : load_open(load->log, segment);
    if (err != ERR_OK || segment->remove_ms != 0 || segment->index_loaded)
        load_finish(load, err);
    else
        load_start(load);
}

static enum err load_begin(struct log_index_load *load)
{
    struct log *log = load->log;
    struct segment *segment = load->segment;
    char path[SEGMENT_PATH_MAX];
    if (!segment->index_loaded && !log_segment_is_cold(segment)) {
        enum err err = load_open(log, segment);
        if (err == ERR_OK)
            load_start(load);
        return err;
    }
    if (!segment_path(log->directory, segment->base_offset, ".log", path))
        return ERR_INVALID;
    load->cold_path = mem_copy_string(log->mem, path, strlen(path));
    if (load->cold_path == NULL)
        return ERR_NO_MEMORY;
    load->shadow.size = segment->size;
    load->job = (struct io_job){.work = load_warm_work, .done = load_warm_done};
    io_job_start(log->io, &load->job);
    return ERR_OK;
}

enum err log_want_index(struct log *log, struct segment *segment, struct log_index_waiter *waiter)
{
    struct log_index_load *load = segment->index_load;
    if (load == NULL) {
        load = MEM_NEW(log->mem, struct log_index_load);
        if (load == NULL)
            return ERR_NO_MEMORY;
        load->log = log;
        load->segment = segment;
        load->interval_bytes = log->config->index_interval_bytes;
        list_init(&load->waiters);
        enum err err = load_begin(load);
        if (err != ERR_OK) {
            MEM_DELETE(log->mem, load);
            return err;
        }
        log_hold(segment); /* and so it counts as busy */
        segment->index_load = load;
        log->indexes.loads++;
    }
    if (waiter != NULL)
        list_push_back(&load->waiters, &waiter->link);
    return ERR_OK;
}

bool log_has_active_index(const struct log *log)
{
    return log_active(log)->index_loaded;
}

bool log_can_append(const struct log *log)
{
    return log_has_active_index(log) && !log_end_is_cold(log);
}

enum err log_prepare_append(struct log *log, struct log_index_waiter *waiter)
{
    return log_want_index(log, log_active(log), waiter);
}

/* ---- to the files --------------------------------------------------------------------------------------------------
 */

/* One job at a time for a log: each continues where the one before has ended. */
struct log_index_save {
    struct io_job job;
    struct segment *segment;
    const char *directory;
    struct segment_image image;
    enum err err;
};

static void save_work(struct io_job *job, struct fs *fs)
{
    struct log_index_save *save = CONTAINER_OF(job, struct log_index_save, job);
    save->err = index_file_append(fs, save->directory, &save->image);
}

static void save_next(struct log *log);

static void save_done(struct io_job *job)
{
    struct log_index_save *save = CONTAINER_OF(job, struct log_index_save, job);
    struct segment *segment = save->segment;
    struct log *log = segment->ref.log;
    /* A cache: what could not be written is tried again with the next checkpoint. */
    enum err err = save->err;
    if (err == ERR_OK)
        segment_image_saved(log->mem, segment, &save->image);
    segment->index_dirty |= err != ERR_OK;
    mem_free(log->mem, save->image.bytes, save->image.size);
    MEM_DELETE(log->mem, save);
    log->indexes.jobs--;
    if (err == ERR_CORRUPT)
        log_discard_index(log, segment);
    discard_successor(log, segment);
    log_ref_release(&segment->ref);
    log_close_removed(log);
    log_named_write_done(log);
    if (err == ERR_OK)
        save_next(log);
}

static bool save_index(struct log *log, struct segment *segment)
{
    struct log_index_save *save = MEM_NEW(log->mem, struct log_index_save);
    if (save == NULL)
        return false;
    save->segment = segment;
    save->directory = log->directory;
    if (segment_make_image(log->mem, segment, &save->image) != ERR_OK) {
        MEM_DELETE(log->mem, save);
        return false;
    }
    segment->index_dirty = segment == log_active(log); /* its largest timestamp is written last */
    log_hold(segment);
    log->indexes.jobs++;
    save->job = (struct io_job){.work = save_work, .done = save_done};
    io_job_start(log->io, &save->job);
    return true;
}

static bool save_sealed(struct log *log)
{
    for (struct list *link = log_active(log)->link.prev; link != &log->segments; link = link->prev) {
        struct segment *segment = SEGMENT_OF(link);
        if (segment->end_offset <= log->local_start_offset) /* it is about to be deleted, perhaps from a full disk */
            return false;
        if (segment->index_loaded && segment->index_dirty && !segment->swapping &&
            segment_end_time_index(log->mem, segment) && save_index(log, segment))
            return true;
    }
    return false;
}

static void save_next(struct log *log)
{
    struct segment *active = log_active(log);
    if (log->indexes.jobs > 0 || log->sealed || !log_has_stable_paths(log))
        return;
    if (log->indexes.has_unsaved && save_sealed(log))
        return;
    if (log->indexes.is_active_due && active->index_loaded &&
        (segment_unsaved_entries(active) > 0 || (active->index_is_stale && active->index_saved > 0)))
        (void)save_index(log, active);
    log->indexes.has_unsaved = log->indexes.is_active_due = false;
}

void log_save_indexes(struct log *log)
{
    log->indexes.has_unsaved = true;
    save_next(log);
}

void log_save_active_index(struct log *log)
{
    log_reserve_index_blocks(log); /* so that the fetches of a busy partition allocate nothing */
    log->indexes.is_active_due = true;
    save_next(log);
}

int64_t log_grown_bytes(const struct log *log)
{
    return log->grown_bytes;
}

void log_checkpoint_index(struct log *log)
{
    log->grown_bytes = 0;
    log->indexes.is_active_due = true;
    log_save_indexes(log);
}
