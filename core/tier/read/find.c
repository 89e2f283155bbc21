/* Searches by timestamp: the catalog chooses a segment, its time index an offset, and a job the record.
 *
 *   a timestamp   remote segments, oldest first --none has it--> log_find
 *   the largest   log_find --> the remote segments, oldest first, whose largest timestamp can still be the answer
 *
 * The catalog's largest timestamp of a segment is only an upper bound if a part of that segment is outside the search,
 * as after DeleteRecords. The rest of such a segment may have to be read in full.
 */
#include "core/tier/read/internal.h"
#include "core/tier/read/remote_find.h"

enum { SEARCH_BYTES = 256 << 10 };

static void remote_find_step(struct remote_find *find);

static void remote_find_take_result(struct remote_find *find)
{
    find->offset = find->_search.offset;
    find->timestamp = find->_search.timestamp;
    find->leader_epoch = find->_search.leader_epoch;
}

static void remote_find_finish(struct remote_find *find, enum err err)
{
    find->err = err;
    find->done(find);
}

static void remote_find_local_done(struct log_find *search)
{
    struct remote_find *find = CONTAINER_OF(search, struct remote_find, _search);
    log_ref_release(find->_pin);
    remote_find_take_result(find);
    if (search->err == ERR_OK && find->at == LOG_AT_MAX && find->_reader != NULL)
        remote_find_step(find);
    else
        remote_find_finish(find, search->err);
}

static void remote_find_local(struct remote_find *find, struct partition *partition)
{
    find->_pin = log_pin(partition->log);
    find->_search = (struct log_find){.done = remote_find_local_done, .at = find->at, .below = find->below};
    log_find(partition->log, &find->_search);
}

void remote_find(struct partition *partition, struct remote_find *find)
{
    struct partition_context *context = partition->_context;
    bool is_tiered =
        context->reader != NULL && log_start_offset(partition->log) < log_local_start_offset(partition->log);
    int64_t timeout_ms =
        find->timeout_ms > 0 ? find->timeout_ms : context->config->remote_list_offsets_request_timeout_ms;
    find->offset = find->timestamp = find->leader_epoch = -1;
    find->_reader = is_tiered ? remote_reader_of(context->reader) : NULL;
    find->_topic_id = partition->topic_id;
    find->_partition = partition->index;
    find->_wanted_ms = find->at == LOG_AT_MAX ? -1 : find->at;
    find->_next_offset = find->_indexed_offset = 0;
    find->_deadline_ns = io_now_ns(context->io) + (MIN(timeout_ms, INT32_MAX)) * NS_PER_MS;
    if (!is_tiered || find->at == LOG_AT_MAX) {
        remote_find_local(find, partition);
        return;
    }
    list_push_back(&find->_reader->finds, &find->_link);
    remote_reader_schedule(find->_reader);
}

void remote_find_resume_all(struct remote_reader *reader)
{
    struct list waiting;
    list_take(&waiting, &reader->finds);
    for (struct list *link; (link = list_pop_front(&waiting)) != NULL;)
        remote_find_step(CONTAINER_OF(link, struct remote_find, _link));
}

static void remote_find_in_range(struct io_job *job, struct fs *fs)
{
    struct remote_find *find = CONTAINER_OF(job, struct remote_find, _search._job);
    find->_is_found = log_find_in_batches(&find->_search, find->_range->bytes, find->_next_offset, find->_wanted_ms);
}

/* Of equal timestamps the first counts. */
static void remote_find_keep_largest(struct remote_find *find, const struct batch_header *header)
{
    const struct log_find *search = &find->_search;
    if (search->timestamp > find->timestamp || (search->timestamp == find->timestamp && search->offset < find->offset))
        remote_find_take_result(find);
    bool is_whole = header->base_offset >= find->_next_offset && batch_last_offset(header) < search->below;
    int64_t seen_ms = is_whole ? header->max_timestamp : search->timestamp;
    if (seen_ms >= find->_wanted_ms)
        find->_wanted_ms = seen_ms < INT64_MAX ? seen_ms + 1 : seen_ms;
}

static void remote_find_largest_in_range(struct io_job *job, struct fs *fs)
{
    struct remote_find *find = CONTAINER_OF(job, struct remote_find, _search._job);
    struct slice rest = find->_range->bytes;
    struct batch_header header;
    find->_is_found = false;
    for (int64_t offset = find->_next_offset;
         find->_search.err == ERR_OK && batch_read_stored(rest.data, rest.length, &header) == ERR_OK &&
         header.size <= rest.length;
         rest = slice_of(rest.data + header.size, rest.length - header.size)) {
        if (log_find_in_batches(&find->_search, slice_of(rest.data, header.size), offset, find->_wanted_ms))
            remote_find_keep_largest(find, &header);
        offset = batch_last_offset(&header) < offset ? offset : batch_last_offset(&header) + 1;
    }
}

static void remote_find_in_range_done(struct io_job *job)
{
    struct remote_find *find = CONTAINER_OF(job, struct remote_find, _search._job);
    int64_t end_offset = find->_range->range.scan.next_offset;
    find->_reader->context->jobs--;
    find->_next_offset = MIN(end_offset, find->_search.below);
    remote_item_unpin(find->_range);
    if (find->_is_found)
        remote_find_take_result(find);
    if (find->_is_found || find->_search.err != ERR_OK)
        remote_find_finish(find, find->_search.err);
    else
        remote_find_step(find);
}

/* Like Kafka, a search passes over offsets that are in no segment. They are returned as a span without one. */
static enum err remote_find_span(const struct remote_find *find, const struct partition *partition, int64_t offset,
                                 struct catalog_span *span)
{
    enum err err = remote_reader_span(find->_reader, partition, offset, span);
    if (err != ERR_NOT_FOUND)
        return err;
    *span = (struct catalog_span){.end_offset = span->segment != NULL ? span->segment->start_offset : INT64_MAX};
    return ERR_OK;
}

static bool remote_span_reaches_end(struct catalog_span span, int64_t below)
{
    return span.segment->end_offset < span.end_offset && span.segment->end_offset < below;
}

/* A segment without timestamps is listed with the time of its upload. Its time index is empty. */
static bool remote_span_may_lack_timestamps(struct catalog_span span)
{
    return span.segment->max_timestamp_ms == span.segment->started_ms;
}

/* Moves _next_offset on, or starts the job and sets _range. */
static enum err remote_find_in_segment(struct remote_find *find, struct partition *partition, int64_t below)
{
    struct catalog_span span;
    struct remote_segment *segment;
    struct remote_item *item = NULL;
    enum err err = remote_find_span(find, partition, find->_next_offset, &span);
    if (err == ERR_OK && span.segment != NULL && span.segment->max_timestamp_ms >= find->_wanted_ms) {
        err = remote_segment_open(find->_reader, partition, span.segment, &segment);
        if (err == ERR_OK && find->_indexed_offset <= find->_next_offset) {
            err = remote_part_get(segment, MANIFEST_TIME_INDEX, &item);
            if (err != ERR_OK)
                return err;
            /* If the record with the segment's largest timestamp was deleted, this floor is below the log start. */
            bool wants_largest = find->at == LOG_AT_MAX && remote_span_reaches_end(span, below);
            int64_t floor = remote_time_floor(item->bytes, &segment->extent,
                                              wants_largest ? span.segment->max_timestamp_ms : find->_wanted_ms);
            if (floor > span.end_offset ||
                (item->bytes.length == 0 && remote_span_may_lack_timestamps(span) && find->at == LOG_AT_MAX))
                floor = span.end_offset;
            find->_next_offset = MAX(floor, find->_next_offset);
            find->_indexed_offset = span.end_offset;
            item->is_used = true;
            return ERR_OK;
        }
        if (err == ERR_OK)
            err = remote_range_get(segment, find->_next_offset, SEARCH_BYTES, &item);
    }
    if (err != ERR_OK)
        return err;
    if (item == NULL) {
        find->_next_offset = span.end_offset;
        return ERR_OK;
    }
    item->pins++;
    item->is_used = true;
    find->_range = item;
    find->_search = (struct log_find){.at = find->at, .below = span.end_offset < below ? span.end_offset : below};
    find->_search._job =
        (struct io_job){.work = find->at == LOG_AT_MAX ? remote_find_largest_in_range : remote_find_in_range,
                        .done = remote_find_in_range_done};
    find->_reader->context->jobs++;
    io_job_start(find->_reader->context->io, &find->_search._job);
    return ERR_OK;
}

/* A lower bound of the answer: the local timestamp, or the catalog's largest of a segment that is searched whole. */
static enum err remote_find_largest(struct remote_find *find, const struct partition *partition, int64_t below)
{
    int64_t largest = MAX(find->timestamp, 0);
    struct catalog_span span;
    for (int64_t offset = find->_next_offset; offset < below; offset = span.end_offset) {
        enum err err = remote_find_span(find, partition, offset, &span);
        if (err != ERR_OK)
            return err;
        if (span.segment != NULL && span.segment->max_timestamp_ms > largest &&
            !remote_span_may_lack_timestamps(span) && span.segment->start_offset >= find->_next_offset &&
            remote_span_reaches_end(span, below))
            largest = span.segment->max_timestamp_ms;
    }
    find->_wanted_ms = largest;
    return ERR_OK;
}

static void remote_find_step(struct remote_find *find)
{
    struct remote_reader *reader = find->_reader;
    struct partition *partition = shard_data_find(reader->data, find->_topic_id, find->_partition);
    if (partition == NULL || partition->state != PARTITION_ONLINE || reader->context->resigned ||
        reader->context->is_stopping) {
        remote_find_finish(find, ERR_CANCELED);
        return;
    }
    int64_t start = log_start_offset(partition->log), below = log_local_start_offset(partition->log);
    below = MIN(find->below, below);
    find->_next_offset = MAX(start, find->_next_offset);
    find->_range = NULL;
    enum err err = find->_wanted_ms < 0 ? remote_find_largest(find, partition, below) : ERR_OK;
    while (err == ERR_OK && find->_range == NULL && find->_next_offset < below)
        err = remote_find_in_segment(find, partition, below);
    if (find->_range != NULL)
        return;
    if (err == ERR_AGAIN && io_now_ns(reader->context->io) < find->_deadline_ns) {
        list_push_back(&reader->finds, &find->_link);
        return;
    }
    if (err == ERR_OK && find->at != LOG_AT_MAX)
        remote_find_local(find, partition);
    else
        remote_find_finish(find, err == ERR_AGAIN ? ERR_TIMEOUT : err);
}
