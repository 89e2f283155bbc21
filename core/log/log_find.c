/* Offsets by timestamp: one segment at a time, its batches read by a job so that the shard never waits. */
#include "core/log/log_internal.h"
#include "core/log/log_warm.h"
#include "core/log/log_untimed.h"
#include "core/wire/batch_convert.h"

#include <stdio.h>

enum { FIND_BYTES = 1 << 20 };

struct log_find_plan {
    struct segment *segment;
    io_file file;
    int64_t pos, size;    /* what to look through */
    int64_t start_offset; /* records below are deleted */
    int64_t next_offset;  /* behind the last batch that was passed */
    int64_t wanted;       /* timestamp: batches with nothing as new are passed over */
    int64_t span_ms;      /* an untimed batch that begins more than this before `wanted` is passed over too */
    bool found;
    struct write_buffer_range buffered; /* is written first */
    enum err write_err;
    struct index_file index; /* its counts are 0 where the entries in memory were enough */
    int64_t from_offset;
    char directory[FS_PATH_MAX]; /* a copy, since the log may be renamed */
};

/* The record in question among those of one batch. Asked for the newest, the first of the batch's newest is the answer:
 * a header may promise a time that none of its records has, since producers' compressed batches are not opened. */
static bool find_in_records(struct log_find *find, const struct batch_header *header, struct slice body)
{
    const struct log_find_plan *plan = find->_plan;
    bool stamped = (header->attributes & BATCH_LOG_APPEND_TIME) != 0, found = false;
    struct batch_records records;
    struct batch_record record;
    batch_records_init(&records, body, header->record_count);
    while (batch_records_next(&records, &record) == ERR_OK) {
        int64_t timestamp = stamped ? header->max_timestamp : header->base_timestamp + record.timestamp_delta;
        int64_t offset = header->base_offset + record.offset_delta;
        bool wanted = find->at == LOG_AT_MAX ? !found || timestamp > find->timestamp : timestamp >= find->at;
        wanted &= !batch_is_untimed(header) || timestamp >= plan->wanted;
        if (!wanted || offset < plan->start_offset || offset >= find->below)
            continue;
        find->offset = offset;
        find->timestamp = timestamp;
        find->leader_epoch = header->leader_epoch;
        found = true;
        if (find->at != LOG_AT_MAX)
            break;
    }
    return found;
}

/* For a batch whose records are not read: its first offset is the result, so that no record is missed. */
static bool find_whole_batch(struct log_find *find, const struct batch_header *header, int64_t first_offset)
{
    find->offset = MAX(first_offset, find->_plan->start_offset);
    find->timestamp = batch_known_timestamp(header);
    find->leader_epoch = header->leader_epoch;
    return true;
}

/* In the job, and decompressed in its memory. */
static bool find_in_batch(struct log_find *find, const struct batch_header *header, const uint8_t *batch)
{
    enum compress_codec codec = (enum compress_codec)(header->attributes & BATCH_CODEC_MASK);
    struct slice body = slice_of(batch + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES);
    struct compress_buffer unpacked;
    if (codec == COMPRESS_NONE)
        return find_in_records(find, header, body);
    compress_buffer_init(&unpacked, io_job_mem(&find->_job));
    find->err = compress_unpack(codec, body, BATCH_UNPACKED_MAX_BYTES, &unpacked);
    bool found = find->err == ERR_OK && find_in_records(find, header, slice_of(unpacked.data, unpacked.length));
    compress_buffer_fini(&unpacked);
    if (find->err != ERR_LIMIT)
        return found;
    find->err = ERR_OK;
    return find_whole_batch(find, header, header->base_offset);
}

/* Of formats 0 and 1. A compressed set is not opened. */
static bool find_message(struct log_find *find, const struct batch_header *header)
{
    bool is_set = (header->attributes & BATCH_CODEC_MASK) != 0;
    return find_whole_batch(find, header, is_set ? find->_plan->next_offset : header->base_offset);
}

static bool find_may_be_in(const struct log_find_plan *plan, const struct batch_header *header)
{
    if (batch_is_untimed(header))
        return plan->wanted - header->base_timestamp <= plan->span_ms;
    return header->max_timestamp >= plan->wanted;
}

/* The batches of one buffer. Moves plan->pos; false: it did not, or the search is over. *need: the size of a batch that
 * has to be looked at and is not all there. */
static bool find_in_bytes(struct log_find *find, struct slice read, size_t *need)
{
    struct log_find_plan *plan = find->_plan;
    struct batch_header header;
    size_t at = 0;
    while (at < read.length && batch_read_stored(read.data + at, read.length - at, &header) == ERR_OK) {
        if (header.base_offset >= find->below)
            return false;
        bool candidate = find_may_be_in(plan, &header) && batch_last_offset(&header) >= plan->start_offset;
        if (candidate && header.size > read.length - at) {
            *need = header.size;
            break;
        }
        plan->found = candidate && (header.magic < BATCH_MAGIC ? find_message(find, &header)
                                                               : find_in_batch(find, &header, read.data + at));
        if (plan->found || find->err != ERR_OK)
            return false;
        plan->next_offset = batch_last_offset(&header) + 1;
        at += header.size;
    }
    plan->pos += (int64_t)at;
    return at > 0;
}

bool log_find_in_batches(struct log_find *find, struct slice batches, int64_t start_offset, int64_t timestamp)
{
    struct log_find_plan plan = {
        .start_offset = start_offset, .next_offset = start_offset, .wanted = timestamp, .span_ms = INT64_MAX};
    size_t need;
    find->err = ERR_OK;
    find->_plan = &plan;
    find_in_bytes(find, batches, &need);
    find->_plan = NULL;
    return plan.found;
}

static void find_in_index_files(struct log_find_plan *plan, struct fs *fs)
{
    int64_t older = index_file_offset_before(fs, &plan->index, plan->wanted);
    int64_t pos = index_file_floor(fs, &plan->index, MAX(older, plan->from_offset));
    if (pos > plan->pos)
        plan->pos = pos;
}

static void find_work(struct io_job *job, struct fs *fs)
{
    struct log_find *find = CONTAINER_OF(job, struct log_find, _job);
    struct log_find_plan *plan = find->_plan;
    struct mem *mem = io_job_mem(job);
    size_t capacity = 0, need = FIND_BYTES;
    uint8_t *bytes = NULL;
    bool more = true;
    find_in_index_files(plan, fs);
    while (more && plan->pos < plan->size) {
        if (need > capacity) {
            mem_free(mem, bytes, capacity);
            bytes = mem_alloc(mem, need);
            capacity = bytes == NULL ? 0 : need;
        }
        size_t got = 0, most = MIN(capacity, (size_t)(plan->size - plan->pos));
        find->err = bytes == NULL ? ERR_NO_MEMORY : fs_read(fs, plan->file, bytes, most, plan->pos, &got);
        more = find->err == ERR_OK && (find_in_bytes(find, slice_of(bytes, got), &need) || need > capacity);
    }
    mem_free(mem, bytes, capacity);
}

static void find_finish(struct log_find *find, enum err err)
{
    struct log_find_plan *plan = find->_plan;
    struct mem *mem = io_mem(find->_io);
    if (plan->segment != NULL)
        log_ref_release(&plan->segment->ref);
    MEM_DELETE(mem, plan);
    find->_plan = NULL;
    find->err = err;
    find->done(find);
}

/* Segments whose records are all older do not have the result. */
static int64_t find_wanted(const struct log *log, const struct log_find *find)
{
    if (find->at != LOG_AT_MAX)
        return find->at;
    int64_t largest = 0;
    LIST_EACH(link, &log->segments)
    if (untimed_max_timestamp(SEGMENT_OF(link)) > largest)
        largest = untimed_max_timestamp(SEGMENT_OF(link));
    return largest;
}

/* The first from `link` on of which it is not known how new its records are, as far as the answer needs it; NULL: none.
 */
static struct segment *find_unknown(struct log *log, const struct log_find *find, struct list *link)
{
    for (; link != &log->segments; link = link->next) {
        struct segment *segment = SEGMENT_OF(link);
        if (!segment->index_loaded && segment->max_timestamp < 0)
            return segment;
        if (find->at != LOG_AT_MAX && segment->max_timestamp >= find->at)
            return NULL; /* the others are not needed for this answer */
    }
    return NULL;
}

static void find_next(struct log *log, struct log_find *find, struct list *link);

static void find_index_ready(struct log_index_waiter *waiter, enum err err)
{
    struct log_find *find = CONTAINER_OF(waiter, struct log_find, _index);
    if (err != ERR_OK)
        find_finish(find, err);
    else
        find_next(find->_log, find, find->_log->segments.next);
}

/* True: the search goes on, or ends, when the index is there. */
static bool find_waits(struct log *log, struct log_find *find, struct segment *segment)
{
    if (segment == NULL || (segment->index_loaded && !log_segment_is_cold(segment)))
        return false;
    find->_index.ready = find_index_ready;
    enum err err = log_want_index(log, segment, &find->_index);
    if (err != ERR_OK)
        find_finish(find, err);
    return true;
}

/* The same for the untimed batches of the segments from `link` on, as far as the result depends on them. */
static bool find_waits_for_untimed(struct log *log, struct log_find *find, struct list *link, int64_t wanted)
{
    for (; link != &log->segments; link = link->next) {
        struct segment *segment = SEGMENT_OF(link);
        if (untimed_needs_scan(segment, wanted)) {
            find->_index.ready = find_index_ready;
            enum err err = untimed_scan_start(log, segment, wanted, &find->_index);
            if (err != ERR_OK)
                find_finish(find, err);
            return true;
        }
        if (find->at != LOG_AT_MAX && untimed_max_timestamp(segment) >= wanted)
            break;
    }
    return false;
}

/* Entries say: up to this offset nothing is newer than this. */
static void find_in_last_entries(const struct log *log, struct log_find_plan *plan)
{
    const struct segment *segment = plan->segment;
    int64_t from = segment->base_offset;
    snprintf(plan->directory, sizeof(plan->directory), "%s", log->directory);
    plan->index = index_file_of(plan->directory, segment);
    bool uses_times = !segment->untimed.is_present || segment->untimed.max_timestamp < plan->wanted;
    for (int32_t i = 0; uses_times && i < segment->time_count && segment->times[i].timestamp < plan->wanted; i++) {
        from = segment->base_offset + segment->times[i].relative_offset;
        plan->index.time_count = 0;
    }
    if (segment->time_first == 0 || !uses_times)
        plan->index.time_count = 0;
    plan->from_offset = MAX(from, log->local_start_offset);
    plan->pos = segment->index_is_corrupt ? 0 : segment_floor(segment, plan->from_offset);
    if (plan->pos > 0 && plan->index.time_count == 0)
        plan->index.index_count = 0;
}

/* The next segment that may hold the answer, from `link` on. */
static void find_next(struct log *log, struct log_find *find, struct list *link)
{
    struct log_find_plan *plan = find->_plan;
    if (find_waits(log, find, find_unknown(log, find, link)))
        return;
    plan->wanted = find_wanted(log, find);
    if (find_waits_for_untimed(log, find, link, plan->wanted))
        return;
    while (link != &log->segments && untimed_max_timestamp(SEGMENT_OF(link)) < plan->wanted)
        link = link->next;
    if (link == &log->segments) {
        find_finish(find, ERR_OK);
        return;
    }
    struct segment *segment = SEGMENT_OF(link);
    if (find_waits(log, find, segment))
        return;
    plan->segment = segment;
    log_hold(segment);
    /* The job writes the write buffer. Where that is not allowed, log_segment_file says why. */
    enum err err = log->sealed || log_is_stalled(log) ? log_segment_file(log, segment) : log_open_segment(log, segment);
    if (err != ERR_OK) {
        find_finish(find, err);
        return;
    }
    plan->file = segment->file;
    plan->size = segment->size;
    plan->start_offset = log->local_start_offset;
    plan->next_offset = segment->base_offset;
    plan->span_ms = segment->untimed.checked_pos >= segment->size ? segment->untimed.span_ms : INT64_MAX;
    find_in_last_entries(log, plan);
    if (segment == log_active(log))
        plan->buffered = write_buffer_begin_write(log);
    io_job_start(find->_io, &find->_job);
}

static void find_write_and_work(struct io_job *job, struct fs *fs)
{
    struct log_find *find = CONTAINER_OF(job, struct log_find, _job);
    find->err = find->_plan->write_err = write_buffer_work(fs, &find->_plan->buffered);
    if (find->err == ERR_OK)
        find_work(job, fs);
}

static void find_done(struct io_job *job)
{
    struct log_find *find = CONTAINER_OF(job, struct log_find, _job);
    struct log_find_plan *plan = find->_plan;
    struct log *log = plan->segment->ref.log;
    write_buffer_end_write(&plan->buffered, plan->write_err);
    if (plan->segment->replaced) /* the job may have read the index of the segment that has its name now */
        find->err = ERR_OK;
    plan->found &= !plan->segment->replaced;
    if (find->err != ERR_OK || plan->found) {
        find_finish(find, find->err);
        return;
    }
    struct segment *segment = plan->segment;
    struct list *next = list_empty(&segment->link) ? &log->segments : segment->link.next;
    bool removed = segment->remove_ms > 0;
    log_ref_release(&segment->ref);
    plan->segment = NULL;
    find->offset = find->timestamp = find->leader_epoch = -1;
    find_next(log, find, removed ? log->segments.next : next);
}

/* Only for the case without memory: answered in the next turn, never inside the call. */
static void no_work(struct io_job *job, struct fs *fs)
{
}

static void no_memory_done(struct io_job *job)
{
    struct log_find *find = CONTAINER_OF(job, struct log_find, _job);
    find->done(find);
}

static void find_begin_done(struct io_job *job)
{
    struct log_find *find = CONTAINER_OF(job, struct log_find, _job);
    find->_job = (struct io_job){.work = find_write_and_work, .done = find_done};
    find_next(find->_log, find, find->_log->segments.next);
}

void log_find(struct log *log, struct log_find *find)
{
    struct mem *mem = log->mem;
    find->offset = find->timestamp = -1;
    find->leader_epoch = -1;
    find->err = ERR_OK;
    find->_io = log->io;
    find->_log = log;
    find->_plan = MEM_NEW(mem, struct log_find_plan);
    if (find->_plan == NULL)
        find->err = ERR_NO_MEMORY;
    find->_job = (struct io_job){.work = no_work, .done = find->_plan == NULL ? no_memory_done : find_begin_done};
    io_job_start(log->io, &find->_job);
}
