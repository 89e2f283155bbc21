/* What of a log is damaged: remembered by place and offsets, and found when a read comes to it. */
#include "core/log/log_internal.h"
#include "core/log/log_versions.h"
#include "core/log/recovery/log_verify.h"
#include "core/log/walk.h"
#include "io/base/array.h"

enum { DAMAGES_MAX = 256, SURVEY_FINDS = 16 };

int log_damage_count(const struct log *log)
{
    return log->corruption.count;
}

const struct log_damage *log_damage_at(const struct log *log, int index)
{
    ASSERT(index >= 0 && index < log->corruption.count);
    return &log->corruption.ranges[index];
}

const struct log_damage *log_damage_behind(const struct log *log, const struct segment *segment, int64_t pos)
{
    for (int32_t i = 0; i < log->corruption.count; i++)
        if (log->corruption.ranges[i].segment_offset == segment->base_offset && log->corruption.ranges[i].end_pos > pos)
            return &log->corruption.ranges[i];
    return NULL;
}

bool log_is_corrupt_at(const struct log *log, int64_t offset)
{
    for (int32_t i = 0; i < log->corruption.count; i++)
        if (!log->corruption.ranges[i].is_hole && log->corruption.ranges[i].offset <= offset &&
            offset < log->corruption.ranges[i].end_offset)
            return true;
    return false;
}

static bool make_room(struct log *log)
{
    if (log->corruption.count < log->corruption.capacity)
        return true;
    if (log->corruption.count == DAMAGES_MAX)
        return false;
    return ARRAY_GROW(log->mem, log->corruption.ranges, log->corruption.count, log->corruption.capacity, 4);
}

/* At the same place or behind it. */
static bool is_behind(const struct log_damage *one, const struct log_damage *other)
{
    return one->segment_offset != other->segment_offset ? one->segment_offset > other->segment_offset
                                                        : one->pos >= other->pos;
}

bool log_note_damage(struct log *log, const struct log_damage *damage)
{
    ASSERT(damage->offset <= damage->end_offset && damage->pos <= damage->end_pos);
    int32_t place = log->corruption.count;
    while (place > 0 && is_behind(&log->corruption.ranges[place - 1], damage))
        place--;
    if (place < log->corruption.count && is_behind(damage, &log->corruption.ranges[place])) /* known */
        return true;
    /* A file with more holes than that is lost from its last one on: the list stays short, reads stay right. */
    struct log_damage *before = place == 0 ? NULL : &log->corruption.ranges[place - 1];
    if (!make_room(log)) {
        if (before == NULL || before->segment_offset != damage->segment_offset)
            return false;
        before->end_offset = damage->end_offset;
        before->end_pos = damage->end_pos;
        return true;
    }
    for (int32_t i = log->corruption.count++; i > place; i--)
        log->corruption.ranges[i] = log->corruption.ranges[i - 1];
    log->corruption.ranges[place] = *damage;
    return true;
}

void log_forget_damage(struct log *log, const struct segment *segment)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < log->corruption.count; i++)
        if (log->corruption.ranges[i].segment_offset != segment->base_offset)
            log->corruption.ranges[kept++] = log->corruption.ranges[i];
    log->corruption.count = kept;
}

/* ---- a read has met some ----------------------------------------------------------------------------------------- */

struct survey {
    struct io_job job;
    struct log_read *read;   /* NULL: of log_verify */
    struct segment *segment; /* held by the read, or else by the survey */
    struct walk walk;
    int64_t base_offset, end_offset;
    int64_t from_pos, met_pos; /* the segment is read from its start only if a batch that begins in here is corrupt */
    int64_t wanted_offset;     /* no batch in there ends below it */
    struct log_damage finds[SURVEY_FINDS];
    int count;
    int unknown_magics[SURVEY_FINDS]; /* of each find; 0: none */
    enum err err;
};

enum err log_pass_damage(struct walk *walk, int64_t below_offset, int64_t end_offset, struct log_damage *damage)
{
    bool is_torn = walk_is_torn(walk);
    *damage = (struct log_damage){.offset = walk->next_offset, .pos = walk->pos, .is_hole = walk_is_blank(walk)};
    enum err err = walk_resync(walk, below_offset);
    damage->is_hole |= err == ERR_OK && walk_passed_gap(walk, damage->pos);
    if (err == ERR_NOT_FOUND) {
        damage->is_hole |= is_torn;
        walk->pos = walk->size;
        walk->next_offset = end_offset;
    }
    damage->end_pos = walk->pos;
    damage->end_offset = walk->next_offset;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err log_measure_corruption(struct walk *walk, int64_t base_offset, int64_t end_offset, struct log_damage *find)
{
    enum err err = log_pass_damage(walk, end_offset, end_offset, find);
    find->segment_offset = base_offset;
    return err;
}

/* ERR_NOT_FOUND: its batches are intact. */
static enum err survey_check_range(const struct survey *survey)
{
    struct walk walk = survey->walk;
    struct batch_header header;
    int64_t pos;
    for (walk.pos = survey->from_pos; walk.pos <= survey->met_pos;) {
        enum err err = walk_next(&walk, &header, &pos);
        if (err != ERR_OK)
            return err;
        if (walk.next_offset <= survey->wanted_offset)
            return ERR_CORRUPT;
    }
    return ERR_NOT_FOUND;
}

static void survey_work(struct io_job *job, struct fs *fs)
{
    struct survey *survey = CONTAINER_OF(job, struct survey, job);
    struct walk *walk = &survey->walk;
    struct batch_header header;
    int64_t pos;
    uint8_t bytes[WALK_BYTES];
    walk->fs = fs;
    walk->bytes = bytes;
    walk->capacity = sizeof bytes;
    if (survey->from_pos > 0) {
        enum err err = survey_check_range(survey);
        survey->err = err == ERR_CORRUPT ? ERR_OK : err;
    }
    while (survey->err == ERR_OK && walk->pos <= survey->met_pos && survey->count < SURVEY_FINDS) {
        survey->err = walk_next(walk, &header, &pos);
        if (survey->err != ERR_CORRUPT)
            continue;
        survey->unknown_magics[survey->count] = walk_unknown_format(walk).magic;
        survey->err =
            log_measure_corruption(walk, survey->base_offset, survey->end_offset, &survey->finds[survey->count]);
        survey->count += survey->err == ERR_OK;
    }
    walk->bytes = NULL;
    if (survey->err == ERR_NOT_FOUND)
        survey->err = ERR_OK;
}

bool log_report_corruption(struct log *log, struct segment *segment, const struct log_damage *find)
{
    struct log_damage damage = *find;
    const struct log_damage *known = log_damage_behind(log, segment, damage.pos);
    int32_t before = log->corruption.count;
    segment->hole_told |= damage.is_hole && damage.end_pos == segment->size;
    if (known != NULL && known->pos <= damage.pos)
        return true;
    if (known != NULL && known->pos < damage.end_pos) { /* ranges do not overlap */
        damage.end_pos = known->pos;
        damage.end_offset = MAX(known->offset, damage.offset);
    }
    if (!log_note_damage(log, &damage))
        return false;
    if (log->corruption.count > before && log->listener != NULL && log->listener->damaged != NULL)
        log->listener->damaged(log->listener, &damage);
    return true;
}

static enum err survey_note_finds(struct survey *survey, struct log *log)
{
    for (int i = 0; i < survey->count; i++) {
        if (survey->unknown_magics[i] != 0)
            log_versions_report_magic(log->io, log->directory, survey->finds[i].offset, survey->unknown_magics[i]);
        if (!log_report_corruption(log, survey->segment, &survey->finds[i]))
            return ERR_CORRUPT; /* not remembered, and so not passed */
    }
    return ERR_OK;
}

static void survey_done(struct io_job *job)
{
    struct survey *survey = CONTAINER_OF(job, struct survey, job);
    struct log_read *read = survey->read;
    struct log *log = read->_log;
    bool is_of_now = read->_cuts == log->truncation.count && read->_segment->remove_ms == 0;
    enum err err = survey->err == ERR_OK && is_of_now ? survey_note_finds(survey, log) : survey->err;
    /* Every batch is whole: then the index has sent us to a place where none begins. */
    if (err == ERR_OK && survey->count == 0 && is_of_now)
        log_discard_index(log, read->_segment);
    MEM_DELETE(log->mem, survey);
    log->surveys--;
    log_read_surveyed(read, err);
}

/* Of an open segment. NULL: no memory. */
static struct survey *survey_new(struct log *log, struct segment *segment, int64_t met_pos)
{
    struct survey *survey = MEM_NEW(log->mem, struct survey);
    if (survey == NULL)
        return NULL;
    survey->segment = segment;
    survey->base_offset = segment->base_offset;
    survey->end_offset = segment->end_offset;
    survey->met_pos = met_pos;
    survey->walk = (struct walk){.file = segment->file,
                                 .size = segment->size,
                                 .next_offset = segment->base_offset,
                                 .known_end = segment->end_offset,
                                 .is_background = true,
                                 .crc = true}; /* a wrong length hides the batches behind it */
    return survey;
}

static void survey_start(struct survey *survey, void (*done)(struct io_job *job))
{
    struct log *log = survey->segment->ref.log;
    log->surveys++;
    /* The high watermark may wait for a follower that fetches the end of the log. */
    bool is_at_end = survey->segment == log_active(log) && survey->met_pos + 1 >= survey->walk.size;
    survey->job =
        (struct io_job){.kind = is_at_end ? IO_JOB_GENERAL : IO_JOB_BACKGROUND, .work = survey_work, .done = done};
    io_job_start(log->io, &survey->job);
}

bool log_survey(struct log_read *read)
{
    bool is_open = log_segment_file(read->_log, read->_segment) == ERR_OK;
    struct survey *survey = is_open ? survey_new(read->_log, read->_segment, read->_scan_pos) : NULL;
    if (survey == NULL)
        return false;
    survey->read = read;
    survey_start(survey, survey_done);
    return true;
}

/* ---- a read is verified before its range is copied --------------------------------------------------------------- */

/* Neither bound is enough alone: an adopted log can be ahead of the metadata, and the epoch cache has no checksum. When
 * epochs have begun again at 0, followers and Apache Kafka drop the cache's entries for the earlier batches. */
bool log_copy_epochs(const struct log *log, const struct segment *segment, struct log_verification verification,
                     struct walk_epochs *epochs)
{
    const struct log_epoch *first = log->epochs.items, *end = first;
    *epochs = (struct walk_epochs){0};
    if (!verification.is_on || verification.leader_epoch < 0 || log->epochs.count == 0)
        return true;
    epochs->from_offset = first->start_offset;
    epochs->below_epoch = (int64_t)MAX(verification.leader_epoch, log_last_epoch(log)) + 1;
    if (!verification.has_replicas || log_last_epoch(log) > verification.leader_epoch) /* its new ones are lower */
        return true;
    for (; end < log->epochs.items + log->epochs.count && end->start_offset < segment->end_offset; end++)
        first = end->start_offset <= segment->base_offset ? end : first;
    size_t bytes = (size_t)(end - first) * sizeof *first;
    if (bytes == 0)
        return true;
    epochs->cache = mem_alloc(log->mem, bytes);
    if (epochs->cache == NULL)
        return false;
    memcpy(epochs->cache, first, bytes);
    epochs->cache_count = (int32_t)(end - first);
    return true;
}

void log_free_epochs(const struct log *log, struct walk_epochs *epochs)
{
    mem_free(log->mem, epochs->cache, (size_t)epochs->cache_count * sizeof *epochs->cache);
    *epochs = (struct walk_epochs){0};
}

static enum err log_verify_range_result(struct survey *survey, struct log *log)
{
    const struct log_read *read = survey->read;
    if (read->_cuts != log->truncation.count)
        return ERR_AGAIN;
    if (survey->err != ERR_OK || survey->count == 0)
        return survey->err;
    if (survey->segment->remove_ms != 0 || log_is_held(log))
        return ERR_AGAIN;
    enum err err = survey_note_finds(survey, log);
    const struct log_damage *damage = log_damage_behind(log, survey->segment, read->pos);
    if (err == ERR_OK && damage != NULL && damage->pos <= survey->met_pos)
        return ERR_AGAIN;
    return survey->count == SURVEY_FINDS ? ERR_CORRUPT : err; /* it has not come as far as the range */
}

static void log_verify_range_done(struct io_job *job)
{
    struct survey *survey = CONTAINER_OF(job, struct survey, job);
    struct log_read *read = survey->read;
    struct log *log = read->_log;
    enum err err = log_verify_range_result(survey, log);
    log_free_epochs(log, &survey->walk.epochs);
    MEM_DELETE(log->mem, survey);
    log->surveys--;
    log_read_verified(read, err);
}

bool log_verify_range(struct log_read *read)
{
    struct log *log = read->_log;
    struct survey *survey = survey_new(log, read->_segment, read->pos + (int64_t)read->length - 1);
    if (survey == NULL)
        return false;
    if (!log_copy_epochs(log, read->_segment, read->verification, &survey->walk.epochs)) {
        MEM_DELETE(log->mem, survey);
        return false;
    }
    survey->walk.size = write_buffer_base_pos(read->_segment);
    if (survey->walk.size < read->_segment->size) /* a batch begins with its offset */
        survey->end_offset = survey->walk.known_end = get_i64(log->buffer->data);
    survey->read = read;
    survey->from_pos = read->pos;
    survey->wanted_offset = read->offset;
    survey_start(survey, log_verify_range_done);
    return true;
}

/* ---- a reader could not use a batch ------------------------------------------------------------------------------ */

static void log_verify_done(struct io_job *job)
{
    struct survey *survey = CONTAINER_OF(job, struct survey, job);
    struct log *log = survey->segment->ref.log;
    if (survey->err == ERR_OK && survey->segment->remove_ms == 0 && log->truncation.running == NULL)
        (void)survey_note_finds(survey, log); /* without memory, reads go on as before */
    log_ref_release(&survey->segment->ref);
    MEM_DELETE(log->mem, survey);
    log->surveys--;
}

static bool log_verify_start(struct log *log, struct segment *segment, int64_t from_pos, int64_t pos)
{
    /* A truncation that begins later waits for the job. */
    if (segment->remove_ms != 0 || log->truncation.running != NULL || log_segment_file(log, segment) != ERR_OK)
        return false;
    struct survey *survey = survey_new(log, segment, pos);
    if (survey == NULL)
        return false;
    log_hold(segment);
    survey->from_pos = from_pos;
    survey_start(survey, log_verify_done);
    return true;
}

bool log_verify(struct log *log, struct segment *segment, int64_t pos)
{
    return log_verify_start(log, segment, 0, pos);
}

bool log_verify_read(const struct log_read *read)
{
    ASSERT(read->ref != NULL);
    return log_verify_start(read->_log, read->_segment, read->pos, read->pos);
}
