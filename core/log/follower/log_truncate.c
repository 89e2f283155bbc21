/* Truncates a log, or empties it and restarts it at another offset. Identifiers call this a "cut".
 *
 *   QUIET    waits for fsyncs, index jobs and compaction. The log's part of the journal is flushed and then declared
 *            void, or a crash would bring the truncated records back
 *   PLACE    a job finds the last batch that stays                                      until here nothing has changed
 *   ASIDE    only with sets_aside: a job copies what goes of the segment that stays; later ones are renamed
 *   CLEAR    when nothing stays: no leader epoch is known to the next start but those of the batches it reads
 *   SHORTEN  later segments are named .deleted, the newest first; the log is shorter for everybody
 *   KEEP     a job: names and the shorter file go to the device, then it is over
 *   HISTORY  only with a history: a job writes it and renames the empty segment (log_tiered.c)
 *
 * When somebody still reads the bytes behind the end (a fetch on its way to a slow client), the file keeps them as a
 * `tail` and a new segment follows it. The recovery point stays below until log_drop_tails has cut the file: a start
 * leaves out what lies behind the beginning of the next segment (log_recover.c). */
#include "core/log/clean/log_clean_internal.h"
#include "core/log/follower/log_follow.h"
#include "core/log/walk.h"

enum { CUT_QUIET, CUT_PLACE, CUT_ASIDE, CUT_CLEAR, CUT_SHORTEN, CUT_KEEP, CUT_HISTORY };
enum { SOON_NS = 1000000, LATER_NS = 100000000, MARK_AGAIN = 50, LOOKS_MAX = 1000 };

static void cut_step(struct log_cut *cut);

static void cut_fire(struct io_timer *timer)
{
    cut_step(CONTAINER_OF(timer, struct log_cut, _timer));
}

static void cut_run(struct io_hook *hook)
{
    cut_step(CONTAINER_OF(hook, struct log_cut, _hook));
}

/* Without memory for the timer: in the next turn. */
static void cut_again(struct log_cut *cut, int64_t delay_ns)
{
    struct io *io = cut->_log->io;
    cut->_timer.fire = cut_fire;
    cut->_hook.run = cut_run;
    if (delay_ns == 0 || io_timer_start(io, &cut->_timer, io_now_ns(io) + delay_ns) != ERR_OK)
        io_at_turn_end(io, &cut->_hook);
}

static void cut_begin(struct log *log, struct log_cut *cut, bool restarts)
{
    ASSERT(log->cut == NULL && log->writing == NULL && cut->offset >= 0);
    log->cut = cut;
    cut->_log = log;
    cut->_segment = cut->_made = NULL;
    cut->_looks = 0;
    cut->_begun_ms = io_wall_ms(log->io);
    cut->_stage = CUT_QUIET;
    cut->_restarts = restarts;
    cut->_shortens = cut->_is_named = cut->_keeps_start = false;
    cut->_epochs = NULL;
    log->expendable_offset = 0;
    cut->_timer = (struct io_timer){0};
    cut->_hook = (struct io_hook){0};
    cut->err = ERR_OK;
    cut_again(cut, 0);
}

void log_truncate(struct log *log, struct log_cut *cut)
{
    cut_begin(log, cut, cut->offset <= log->local_start_offset && cut->offset < log->end_offset);
    cut->_keeps_start = cut->offset > log->start_offset;
}

void log_restart_at(struct log *log, struct log_cut *cut)
{
    cut_begin(log, cut, true);
}

bool log_is_held(const struct log *log)
{
    return log->cut != NULL && log->cut->_stage != CUT_QUIET;
}

/* The last batch that stays lies below the offset. */
static struct segment *segment_below(const struct log *log, int64_t offset)
{
    return log_segment_of(log, offset - 1);
}

int64_t log_cut_floor(const struct log *log, int64_t offset, bool restarts)
{
    int64_t first = SEGMENT_OF(log->segments.next)->base_offset;
    if (!restarts && offset > log->local_start_offset)
        return segment_below(log, offset)->base_offset;
    return first < offset ? first : offset;
}

static void cut_finish(struct log_cut *cut, enum err err)
{
    struct log *log = cut->_log;
    if (cut->_segment != NULL)
        log_ref_release(&cut->_segment->ref);
    if (cut->_made != NULL) {
        if (cut->_made->file != IO_NONE)
            io_close_now(log->io, cut->_made->file);
        cut->_made->file = IO_NONE;
        segment_free(log->mem, cut->_made);
    }
    log->cut = NULL;
    cut->err = err;
    if (err == ERR_OK && !log->retired)
        log_unmark_behind(log, cut->_restarts ? 0 : log->end_offset);
    if (err != ERR_OK && !err_is_shortage(err) && err != ERR_CORRUPT && !log->retired)
        log->sealed = true;
    if (log->flush.wanted && !log->flush.running && !log->sealed && !log->retired)
        io_at_turn_end(log->io, &log->flush.hook);
    else if (log->sealed || log->retired)
        log->flush.wanted = false;
    if ((log->sealed || log->retired) && log->listener != NULL)
        log->listener->moved(log->listener);
    cut->done(cut);
}

/* ---- before anything changes ------------------------------------------------------------------------------------- */

static bool is_quiet(const struct log *log)
{
    if (log->flush.running || log->flush.wanted || log->index_jobs > 0 || log->saves > 0 || log->surveys > 0 ||
        log->cleaning != NULL)
        return false;
    LIST_EACH(link, &log->segments)
    if (SEGMENT_OF(link)->settling || SEGMENT_OF(link)->is_evicting || SEGMENT_OF(link)->index_load != NULL)
        return false;
    return true;
}

/* True: a replay of the journal would write nothing of this log. A mark may find no room: it is made again. */
static bool is_void(struct log_cut *cut, enum err *err)
{
    struct log *log = cut->_log;
    if ((log->journal == NULL || log->replay_offset == INT64_MAX) && !log_has_buffered_bytes(log))
        return true;
    if (log->flushed_offset < log->end_offset) {
        log_flush(log);
        return false;
    }
    if (!journal_is_ready(log->journal)) { /* it is made void, if its device lets it */
        if (!journal_is_void(log->journal) && cut->_looks++ > LOOKS_MAX)
            *err = ERR_NO_SPACE;
        return journal_is_void(log->journal);
    }
    if (cut->_looks++ % MARK_AGAIN == 0)
        journal_mark(log->journal, &log->journal_source, JOURNAL_VOID);
    journal_hurry(log->journal);
    return false;
}

static void index_ready(struct log_index_waiter *waiter, enum err err)
{
    struct log_cut *cut = CONTAINER_OF(waiter, struct log_cut, _index);
    if (err != ERR_OK)
        cut_finish(cut, err);
    else
        cut_again(cut, 0);
}

static void find_place(struct log_cut *cut);
static void set_aside(struct log_cut *cut);
static void clear_epochs(struct log_cut *cut);

static void quiet_step(struct log_cut *cut)
{
    struct log *log = cut->_log;
    enum err err = ERR_OK;
    if (!cut->_restarts && cut->offset >= log->end_offset) {
        log_cut_epochs(log, cut->offset);
        cut_finish(cut, ERR_OK);
        return;
    }
    if (log->cleaning != NULL)
        log_clean_stop(log->cleaning);
    if (!is_quiet(log) || !is_void(cut, &err)) {
        if (err != ERR_OK)
            cut_finish(cut, err);
        else
            cut_again(cut, SOON_NS);
        return;
    }
    ASSERT(!log_has_buffered_bytes(log)); /* is_void has flushed them */
    write_buffer_discard(log);
    if (log->journal != NULL)
        journal_leave(log->journal, &log->journal_source);
    if (cut->_restarts) {
        set_aside(cut);
        return;
    }
    struct segment *segment = segment_below(log, cut->offset);
    err = log_segment_file(log, segment);
    if (err == ERR_OK && !segment->index_loaded) {
        cut->_index.ready = index_ready;
        err = log_want_index(log, segment, &cut->_index);
        if (err == ERR_OK)
            return;
    }
    if (err == ERR_OK)
        err = log_load_aborted(log, io_fs(log->io), segment);
    if (err != ERR_OK) {
        cut_finish(cut, err);
        return;
    }
    log_hold(segment);
    cut->_segment = segment;
    cut->_stage = CUT_PLACE;
    find_place(cut);
}

/* ---- the place --------------------------------------------------------------------------------------------------- */

/* From an index entry, or from the beginning when there is no batch where it says. */
static enum err walk_to(struct log_cut *cut, struct fs *fs, uint8_t *bytes, int64_t from_pos)
{
    const struct segment *segment = cut->_segment;
    struct batch_header header;
    int64_t pos;
    struct walk walk = {.fs = fs,
                        .file = segment->file,
                        .size = segment->size,
                        .pos = from_pos,
                        .next_offset = segment->base_offset,
                        .bytes = bytes,
                        .capacity = WALK_BYTES};
    cut->_pos = from_pos;
    cut->_end_offset = segment->base_offset;
    for (;;) {
        enum err err = walk_next(&walk, &header, &pos);
        if (err == ERR_CORRUPT && walk.pos == from_pos && from_pos > 0)
            return err;
        if (err == ERR_CORRUPT) { /* damage at the end goes too: the leader has what was there */
            err = walk_resync(&walk, segment->end_offset);
            if (err == ERR_OK)
                continue;
        }
        if (err != ERR_OK)
            return err == ERR_NOT_FOUND ? ERR_OK : err;
        if (batch_last_offset(&header) >= cut->offset)
            return from_pos > 0 && pos == from_pos ? ERR_CORRUPT : ERR_OK;
        cut->_end_offset = walk.next_offset;
        cut->_pos = walk.pos;
    }
}

static void place_work(struct io_job *job, struct fs *fs)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    uint8_t *bytes = mem_alloc(io_job_mem(job), WALK_BYTES);
    if (cut->_pos == 0) { /* nothing changes the segment or its index during this stage */
        struct index_file index = index_file_of(cut->_log->directory, cut->_segment);
        cut->_pos = index_file_floor(fs, &index, cut->offset - 1);
    }
    cut->err = bytes == NULL ? ERR_NO_MEMORY : walk_to(cut, fs, bytes, cut->_pos);
    if (cut->err == ERR_CORRUPT)
        cut->err = walk_to(cut, fs, bytes, 0);
    mem_free(io_job_mem(job), bytes, WALK_BYTES);
}

/* Which segment is the last one from now on. */
static void choose_last(struct log_cut *cut, const struct segment *segment)
{
    const struct log *log = cut->_log;
    bool is_first = segment == SEGMENT_OF(log->segments.next);
    if (cut->_end_offset < log->local_start_offset || (cut->_pos == 0 && is_first)) { /* nothing readable stays */
        cut->_restarts = true;
        cut->offset = log->local_start_offset;
        cut->_keeps_start = cut->offset > log->start_offset;
        return;
    }
    if (cut->_pos == 0) {
        segment = SEGMENT_OF(segment->link.prev);
        cut->_pos = segment->size;
        cut->_end_offset = segment->end_offset;
    }
    cut->_last_offset = segment->base_offset;
}

static void place_done(struct io_job *job)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    if (cut->err != ERR_OK) {
        cut_finish(cut, cut->err);
        return;
    }
    choose_last(cut, cut->_segment);
    log_ref_release(&cut->_segment->ref);
    cut->_segment = NULL;
    set_aside(cut);
}

static void find_place(struct log_cut *cut)
{
    cut->_pos = segment_floor(cut->_segment, cut->offset - 1);
    cut->_job = (struct io_job){.work = place_work, .done = place_done};
    io_job_start(cut->_log->io, &cut->_job);
}

static void begin_shortening(struct log_cut *cut)
{
    cut->_stage = CUT_SHORTEN;
    if (cut->_restarts && !cut->_keeps_start)
        clear_epochs(cut);
    else
        cut_step(cut);
}

static void set_aside_work(struct io_job *job, struct fs *fs)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    cut->err = log_set_aside_tail(cut->_log->directory, fs, io_job_mem(job), cut->_segment,
                                  cut->_restarts ? 0 : cut->_pos, cut->_begun_ms);
}

static void set_aside_done(struct io_job *job)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    if (cut->err != ERR_OK) {
        cut_finish(cut, cut->err);
        return;
    }
    log_ref_release(&cut->_segment->ref);
    cut->_segment = NULL;
    begin_shortening(cut);
}

static void set_aside(struct log_cut *cut)
{
    struct log *log = cut->_log;
    struct segment *segment = cut->_restarts ? SEGMENT_OF(log->segments.next) : log_segment_of(log, cut->_last_offset);
    if (!cut->sets_aside || segment->size <= (cut->_restarts ? 0 : cut->_pos)) {
        begin_shortening(cut);
        return;
    }
    enum err err = log_segment_file(log, segment);
    if (err != ERR_OK) {
        cut_finish(cut, err);
        return;
    }
    log_hold(segment);
    cut->_segment = segment;
    cut->_stage = CUT_ASIDE;
    cut->_job = (struct io_job){.work = set_aside_work, .done = set_aside_done};
    io_job_start(log->io, &cut->_job);
}

/* Of the old log they would say that an empty one has a last epoch. */
static void clear_work(struct io_job *job, struct fs *fs)
{
    static const char none[] = "0\n0\n";
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    char path[FS_PATH_MAX];
    cut->err = log_epochs_path(cut->_log, "", path) ? fs_write_file(fs, path, none, sizeof(none) - 1) : ERR_INVALID;
}

static void clear_done(struct io_job *job)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    cut->_log->epochs_dirty = true;
    cut->_stage = CUT_SHORTEN;
    if (cut->err != ERR_OK)
        cut_finish(cut, cut->err);
    else
        cut_step(cut);
}

static void clear_epochs(struct log_cut *cut)
{
    cut->_stage = CUT_CLEAR;
    cut->_job = (struct io_job){.work = clear_work, .done = clear_done};
    io_job_start(cut->_log->io, &cut->_job);
}

/* ---- shorter ----------------------------------------------------------------------------------------------------- */

/* What was damaged or missing there is the leader's to send again. */
static void forget_damage_behind(struct log *log, struct segment *segment, int64_t pos)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < log->damage_count; i++) {
        struct log_damage damage = log->damages[i];
        if (damage.segment_offset == segment->base_offset && damage.pos >= pos)
            continue;
        if (damage.segment_offset == segment->base_offset && damage.end_pos > pos)
            damage.end_pos = pos;
        log->damages[kept++] = damage;
    }
    log->damage_count = kept;
    segment->hole_told = false;
}

/* Its end goes, in memory. */
static void shorten(struct log *log, struct segment *segment, int64_t pos, int64_t end_offset)
{
    int64_t untold = segment->settled_pos > pos ? segment->size - segment->settled_pos : segment->size - pos;
    if (log->budget != NULL)
        log->budget->dirty_bytes -= untold;
    if (segment->settled_pos > pos)
        segment->settled_pos = pos;
    log->size_bytes -= segment->size - pos;
    segment->size = pos;
    segment->end_offset = end_offset;
    if (segment->evicted_pos > pos)
        segment->evicted_pos = pos;
    log_forget_blocks(segment);
}

/* Both indexes say nothing of what is gone. */
static enum err shorten_indexes(struct log *log, struct segment *segment)
{
    int32_t aborted = segment->aborted_count;
    enum err err = log_cut_aborted(log, io_fs(log->io), segment, segment->end_offset);
    segment->aborted_is_stale |= segment->aborted_count < aborted;
    log->has_traces |= segment->aborted_is_stale;
    log_unload_index(log, segment); /* the load at the end of the truncation drops the entries that are gone */
    segment->max_timestamp = -1;
    return err == ERR_IO ? err : ERR_OK;
}

static void end_at(struct log *log, int64_t end_offset)
{
    log->end_offset = end_offset;
    log->durable_offset = log->durable_offset < end_offset ? log->durable_offset : end_offset;
    log->flushed_offset = log->flushed_offset < end_offset ? log->flushed_offset : end_offset;
    log->completed_offset = log->completed_offset < end_offset ? log->completed_offset : end_offset;
    log->journal_offset = log->written_offset = log->journaled_offset = -1;
    log->replay_offset = INT64_MAX;
    log->torn = false;
    for (uint32_t i = 0; i < log->recent_count; i++)
        log->recent[i] = (struct log_recent){.base_offset = -1};
}

/* The newest first: whatever a crash keeps of it, no gap has old records behind it. */
static enum err drop_behind(struct log *log, const struct segment *last)
{
    enum err err = ERR_OK;
    while (err == ERR_OK && log_active(log) != last) {
        struct segment *newest = log_active(log);
        if (log->cut->sets_aside)
            err = log_set_aside_segment(log, newest, log->cut->_begun_ms);
        if (err == ERR_OK)
            err = log_rename_deleted(log, newest);
        if (err != ERR_OK)
            break;
        newest->replaced = true; /* its name may be given again */
        log_take_out(log, newest);
        end_at(log, log_active(log)->end_offset);
    }
    return err;
}

static enum err truncate_step(struct log_cut *cut)
{
    struct log *log = cut->_log;
    struct segment *last = log_segment_of(log, cut->_last_offset);
    enum err err = drop_behind(log, last);
    if (err == ERR_OK)
        forget_damage_behind(log, last, cut->_pos);
    if (err == ERR_OK && last->size > cut->_pos) {
        last->has_tail = log->has_traces = true;
        shorten(log, last, cut->_pos, cut->_end_offset);
        end_at(log, cut->_end_offset);
        err = shorten_indexes(log, last);
    }
    if (err != ERR_OK)
        return err;
    last->end_offset = cut->_end_offset;
    end_at(log, cut->_end_offset);
    if (last->has_tail && last->ref.count > 0) /* somebody reads it */
        return log_add_segment(log, log->end_offset);
    cut->_shortens = last->has_tail;
    return ERR_OK;
}

/* An empty segment gets its name in one step, also where that is the name of the one that goes. */
static enum err make_empty(struct log_cut *cut)
{
    struct log *log = cut->_log;
    struct fs *fs = io_fs(log->io);
    char path[SEGMENT_PATH_MAX], made[SEGMENT_PATH_MAX];
    io_file file;
    if (cut->_made != NULL)
        return ERR_OK;
    if (!segment_path(log->directory, cut->offset, ".log", path) ||
        !log_marked_path(log->directory, cut->offset, ".log", ".cleaned", made))
        return ERR_INVALID;
    struct segment *segment = segment_new(log->mem, log, cut->offset);
    if (segment == NULL)
        return ERR_NO_MEMORY;
    enum err err = fs_open(fs, made, FS_READ | FS_WRITE | FS_CREATE | FS_TRUNCATE, &file);
    if (err != ERR_OK) {
        segment_free(log->mem, segment);
        return err;
    }
    segment->file = file;
    cut->_made = segment;
    return ERR_OK;
}

static void unlink_indexes(struct log *log, int64_t base_offset)
{
    char path[SEGMENT_PATH_MAX];
    for (int i = 0; i < LOG_SEGMENT_FILES; i++) {
        if (strcmp(log_segment_files[i], ".log") == 0 ||
            !segment_path(log->directory, base_offset, log_segment_files[i], path))
            continue;
        enum err ignored = fs_unlink(io_fs(log->io), path);
        MAYBE(ignored == ERR_OK);
    }
}

static enum err restart_step(struct log_cut *cut)
{
    struct log *log = cut->_log;
    struct segment *first = SEGMENT_OF(log->segments.next);
    char path[SEGMENT_PATH_MAX], made[SEGMENT_PATH_MAX];
    enum err err = drop_behind(log, first);
    if (err == ERR_OK)
        err = make_empty(cut);
    if (err != ERR_OK)
        return err;
    if (!segment_path(log->directory, cut->offset, ".log", path) ||
        !log_marked_path(log->directory, cut->offset, ".log", ".cleaned", made))
        return ERR_INVALID;
    /* Who reads the one that goes has it open. */
    if (!cut->_is_named)
        err = fs_rename(io_fs(log->io), made, path);
    cut->_is_named = err == ERR_OK;
    if (err == ERR_OK && first->base_offset != cut->offset)
        err = log_rename_deleted(log, first);
    if (err != ERR_OK)
        return err;
    if (first->base_offset == cut->offset)
        unlink_indexes(log, cut->offset);
    first->replaced = true;
    log_take_out(log, first);
    list_push_back(&log->segments, &cut->_made->link);
    log->segment_count++;
    cut->_made = NULL;
    end_at(log, cut->offset);
    log->local_start_offset = log->durable_offset = log->flushed_offset = cut->offset;
    if (!cut->_keeps_start || log->start_offset > cut->offset)
        log->start_offset = cut->offset;
    log_draw_jitter(log);
    return ERR_OK;
}

static void keep(struct log_cut *cut);

static void shorten_step(struct log_cut *cut)
{
    struct log *log = cut->_log;
    log->cuts++;
    enum err err = cut->_restarts ? restart_step(cut) : truncate_step(cut);
    if (err_is_shortage(err)) {
        cut_again(cut, LATER_NS);
        return;
    }
    if (err != ERR_OK) {
        cut_finish(cut, ERR_IO);
        return;
    }
    log_cut_epochs(log, cut->_restarts && !cut->_keeps_start ? 0 : log->end_offset);
    log->directory_dirty = true;
    cut->_stage = CUT_KEEP;
    keep(cut);
}

/* ---- on the device ----------------------------------------------------------------------------------------------- */

static void keep_work(struct io_job *job, struct fs *fs)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    cut->err = fs_sync_directory(fs, cut->_log->directory);
    if (cut->err == ERR_OK && cut->_shortens)
        cut->err = fs_truncate(fs, cut->_segment->file, cut->_segment->size);
    if (cut->err == ERR_OK && cut->_shortens)
        cut->err = fs_sync(fs, cut->_segment->file);
}

static void history_done(struct io_job *job)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    log_history_finish(cut);
    if (err_is_shortage(cut->err))
        cut_again(cut, LATER_NS);
    else
        cut_finish(cut, cut->err);
}

static void history_step(struct log_cut *cut)
{
    if (log_history_prepare(cut) != ERR_OK) {
        cut_again(cut, LATER_NS);
        return;
    }
    cut->_job = (struct io_job){.work = log_history_write, .done = history_done};
    io_job_start(cut->_log->io, &cut->_job);
}

/* After an error the index is loaded when it is next needed, which is before the next append. */
static void reload_index_done(struct log_index_waiter *waiter, enum err err)
{
    cut_finish(CONTAINER_OF(waiter, struct log_cut, _index), ERR_OK);
}

/* True: a job truncates the index files of the last segment that stays. */
static bool reload_index(struct log_cut *cut)
{
    struct log *log = cut->_log;
    struct segment *last = cut->_restarts ? log_active(log) : log_segment_of(log, cut->_last_offset);
    cut->_index.ready = reload_index_done;
    return !last->index_loaded && !log->retired && log_want_index(log, last, &cut->_index) == ERR_OK;
}

static void keep_done(struct io_job *job)
{
    struct log_cut *cut = CONTAINER_OF(job, struct log_cut, _job);
    struct log *log = cut->_log;
    if (err_is_shortage(cut->err)) {
        cut_again(cut, LATER_NS);
        return;
    }
    if (cut->err == ERR_OK) {
        if (cut->_shortens)
            cut->_segment->has_tail = false;
        log->directory_dirty = false;
        LIST_EACH(link, &log->segments)
        SEGMENT_OF(link)->named = true;
    }
    if (cut->err == ERR_OK && cut->history != NULL) {
        cut->_stage = CUT_HISTORY;
        cut->_is_named = false;
        cut_step(cut);
        return;
    }
    if (cut->err != ERR_OK || !reload_index(cut))
        cut_finish(cut, cut->err);
}

static void keep(struct log_cut *cut)
{
    struct log *log = cut->_log;
    if (cut->_shortens && cut->_segment == NULL) {
        enum err err = log_segment_file(log, log_active(log));
        if (err != ERR_OK) {
            cut_again(cut, LATER_NS);
            return;
        }
        cut->_segment = log_active(log);
        log_hold(cut->_segment);
    }
    cut->_job = (struct io_job){.work = keep_work, .done = keep_done};
    io_job_start(log->io, &cut->_job);
}

static void cut_step(struct log_cut *cut)
{
    const struct log *log = cut->_log;
    if (log->sealed || log->retired)
        cut_finish(cut, ERR_SEALED);
    else if (log_is_stalled(log))
        cut_again(cut, LATER_NS);
    else if (cut->_stage == CUT_QUIET)
        quiet_step(cut);
    else if (cut->_stage == CUT_SHORTEN)
        shorten_step(cut);
    else if (cut->_stage == CUT_HISTORY)
        history_step(cut);
    else
        keep(cut);
}

/* ---- tails ------------------------------------------------------------------------------------------------------- */

struct tail {
    struct io_job job;
    struct segment *segment;
    enum err err;
};

static enum err drop_tail(struct fs *fs, const struct segment *segment)
{
    enum err err = fs_truncate(fs, segment->file, segment->size);
    return err == ERR_OK ? fs_sync(fs, segment->file) : err;
}

static void tail_work(struct io_job *job, struct fs *fs)
{
    struct tail *tail = CONTAINER_OF(job, struct tail, job);
    tail->err = drop_tail(fs, tail->segment);
}

static void tail_done(struct io_job *job)
{
    struct tail *tail = CONTAINER_OF(job, struct tail, job);
    struct segment *segment = tail->segment;
    struct log *log = segment->ref.log;
    segment->has_tail = tail->err != ERR_OK; /* the recovery point waits for it */
    MEM_DELETE(log->mem, tail);
    log->surveys--;
    log_ref_release(&segment->ref);
    log_close_removed(log);
}

void log_drop_tails(struct log *log)
{
    bool traces = false;
    if (!log->has_traces || log->sealed || log->retired || log->cut != NULL)
        return;
    LIST_EACH(link, &log->segments)
    {
        struct segment *segment = SEGMENT_OF(link);
        traces |= segment->has_tail || segment->aborted_is_stale;
        if (!segment->has_tail || segment->ref.count > 0 || log_segment_file(log, segment) != ERR_OK)
            continue;
        struct tail *tail = MEM_NEW(log->mem, struct tail);
        if (tail == NULL)
            return; /* at the next tick */
        tail->segment = segment;
        tail->job = (struct io_job){.work = tail_work, .done = tail_done};
        log_hold(segment);
        log->surveys++;
        io_job_start(log->io, &tail->job);
    }
    log->has_traces = traces;
}

enum err log_stop_tails(struct log *log, struct fs *fs)
{
    enum err err = ERR_OK;
    for (struct list *link = log->segments.next; err == ERR_OK && link != &log->segments; link = link->next) {
        struct segment *segment = SEGMENT_OF(link);
        if (!segment->has_tail)
            continue;
        err = log_segment_file(log, segment);
        if (err == ERR_OK)
            err = drop_tail(fs, segment);
        segment->has_tail = err != ERR_OK;
    }
    return err;
}

int64_t log_traces_floor(const struct log *log)
{
    LIST_EACH(link, &log->segments)
    if (SEGMENT_OF(link)->has_tail || SEGMENT_OF(link)->aborted_is_stale)
        return SEGMENT_OF(link)->base_offset;
    return INT64_MAX;
}
