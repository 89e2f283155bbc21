/* A consumer's read of remote records, and the read-ahead for consumers that read in order. */
#include "core/log/segment.h"
#include "core/tier/read/internal.h"
#include "core/wire/error.h"

enum {
    STREAMS_MAX = 4096,
    WINDOW_FIRST_BYTES = 8 << 20,
    WINDOW_MAX_BYTES = 48 << 20,
    LONG_RUN_BYTES = 16 << 20,
    AHEAD_SEGMENTS_MAX = 16,
};

/* Fetches do not identify their consumer. One that asks for an offset which the last read returned, or for the one
 * after those, is taken to be the same. */
struct remote_stream {
    struct list link;
    struct uuid topic_id;
    int32_t partition;
    int64_t from_offset, next_offset; /* of the last read */
    size_t last_bytes;                /* likewise */
    bool has_finished_range;          /* likewise */
    size_t run_bytes;                 /* read in order before that */
    size_t window_bytes;              /* the most that is read ahead */
    bool has_waited;                  /* for a download, since the last read */
    int64_t touched_ns;
};

/* What partition_read.ref points to while a response refers to a range. */
struct remote_hold {
    struct log_ref ref; /* its log is NULL */
    struct remote_item *item;
    struct log_ref *pin;
};

struct remote_fetch {
    struct remote_reader *reader;
    struct partition *partition;
    struct partition_read *read;
    struct remote_stream *stream; /* NULL: this is not known to continue a read */
    int64_t offset, below;
    int64_t readable_end_offset; /* including the local log */
    size_t window_bytes, range_bytes;
};

/* ---- streams ----------------------------------------------------------------------------------------------------- */

static void remote_stream_free(struct remote_reader *reader, struct remote_stream *stream)
{
    reader->stream_count--;
    reader->sequential_count -= stream->run_bytes > 0;
    list_remove(&stream->link);
    MEM_DELETE(reader->context->mem, stream);
}

void remote_fetch_forget_streams(struct remote_reader *reader, int64_t idle_since_ns)
{
    while (!list_empty(&reader->streams)) {
        struct remote_stream *oldest = CONTAINER_OF(reader->streams.prev, struct remote_stream, link);
        if (oldest->touched_ns >= idle_since_ns && reader->stream_count <= STREAMS_MAX)
            return;
        remote_stream_free(reader, oldest);
    }
}

static void remote_stream_touch(struct remote_reader *reader, struct remote_stream *stream)
{
    stream->touched_ns = io_now_ns(reader->context->io);
    list_remove(&stream->link);
    list_push_front(&reader->streams, &stream->link);
}

static bool remote_stream_is_of(const struct remote_stream *stream, const struct partition *partition)
{
    return stream->partition == partition->index && uuid_equal(stream->topic_id, partition->topic_id);
}

/* A consumer that has read LONG_RUN_BYTES in order frees the ranges behind it, unless another one is further back. Its
 * next downloads reuse that memory, which saves page faults, and do not evict the ranges of other consumers. */
static void remote_stream_free_passed(const struct remote_fetch *fetch, const struct remote_stream *stream)
{
    if (!stream->has_finished_range || stream->run_bytes < LONG_RUN_BYTES)
        return;
    LIST_EACH_ENTRY (const struct remote_stream, other, &fetch->reader->streams, link)
        if (other->from_offset < fetch->offset && remote_stream_is_of(other, fetch->partition))
            return;
    LIST_EACH_ENTRY (struct remote_item, item, &fetch->reader->pools[REMOTE_POOL_RANGES].idle, link) {
        if (item->is_finished && item->pins == 0 && item->range.scan.next_offset <= fetch->offset &&
            item->segment->partition == stream->partition && uuid_equal(item->segment->topic_id, stream->topic_id))
            remote_item_free(item);
    }
}

static struct remote_stream *remote_stream_continue(const struct remote_fetch *fetch)
{
    LIST_EACH_ENTRY (struct remote_stream, stream, &fetch->reader->streams, link) {
        if (fetch->offset < stream->from_offset || fetch->offset > stream->next_offset ||
            !remote_stream_is_of(stream, fetch->partition))
            continue;
        if (fetch->offset > stream->from_offset) {
            fetch->reader->sequential_count += stream->run_bytes == 0;
            stream->run_bytes = MIN(stream->run_bytes + stream->last_bytes, WINDOW_MAX_BYTES);
            stream->from_offset = stream->next_offset = fetch->offset;
            remote_stream_free_passed(fetch, stream);
        }
        remote_stream_touch(fetch->reader, stream);
        return stream;
    }
    return NULL;
}

/* The window doubles only when it has proved too small, so a slow consumer causes no bursts of downloads. */
static void remote_stream_note_wait(struct remote_stream *stream)
{
    if (stream->run_bytes > stream->last_bytes && !stream->has_waited)
        stream->window_bytes = MIN(2 * stream->window_bytes, WINDOW_MAX_BYTES);
    stream->has_waited = true;
}

/* Without memory the consumer gets no read-ahead. */
static void remote_stream_note(const struct remote_fetch *fetch, const struct remote_item *item)
{
    struct remote_reader *reader = fetch->reader;
    struct remote_stream *stream = fetch->stream;
    if (stream == NULL) {
        stream = MEM_NEW(reader->context->mem, struct remote_stream);
        if (stream == NULL)
            return;
        *stream = (struct remote_stream){.topic_id = fetch->partition->topic_id,
                                         .partition = fetch->partition->index,
                                         .window_bytes = WINDOW_FIRST_BYTES};
        list_init(&stream->link);
        reader->stream_count++;
    }
    stream->from_offset = fetch->read->fetch_offset;
    stream->next_offset = item->range.hint_offset;
    stream->has_finished_range = item->is_finished;
    stream->last_bytes = fetch->read->length;
    stream->has_waited = false;
    if (stream->next_offset >= fetch->below) { /* nothing is left to read ahead, so the others get its window */
        reader->sequential_count -= stream->run_bytes > 0;
        stream->run_bytes = 0;
    }
    remote_stream_touch(reader, stream);
    remote_fetch_forget_streams(reader, INT64_MIN);
}

/* ---- sizes and read-ahead ---------------------------------------------------------------------------------------- */

/* A window is at most four times what its consumer has read, and all together take at most half of the pool. */
static void remote_fetch_plan(struct remote_fetch *fetch)
{
    const struct remote_reader *reader = fetch->reader;
    size_t limit = remote_pool_limit(reader, REMOTE_POOL_RANGES);
    size_t queued = (size_t)reader->pools[REMOTE_POOL_RANGES].queued_count;
    size_t rate = (size_t)reader->context->config->remote_log_manager_fetch_max_bytes_per_second;
    if (fetch->stream != NULL && fetch->stream->run_bytes > 0) {
        size_t share = limit / 2 / (size_t)reader->sequential_count;
        fetch->window_bytes = MIN(MIN(4 * fetch->stream->run_bytes, fetch->stream->window_bytes), MIN(share, rate));
    }
    size_t bytes = MIN(MAX((size_t)fetch->read->max_bytes, fetch->window_bytes / 4), REMOTE_RANGE_MAX_BYTES);
    bytes = MIN(bytes, MIN(limit / MAX(8, 2 * queued), rate / 8));
    fetch->range_bytes = MAX(bytes, REMOTE_RANGE_MIN_BYTES);
}

static void remote_fetch_read_ahead(const struct remote_fetch *fetch)
{
    int64_t offset = fetch->offset;
    size_t ahead_bytes = 0;
    for (int i = 0; i < AHEAD_SEGMENTS_MAX && ahead_bytes < fetch->window_bytes && offset < fetch->below; i++) {
        struct remote_segment *segment;
        struct catalog_span span = remote_log_span_from(fetch->partition, offset);
        if (span.segment == NULL || span.segment->start_offset > offset ||
            remote_segment_open(fetch->reader, fetch->partition, span.segment, &segment) != ERR_OK)
            return;
        ahead_bytes += remote_range_read_ahead(segment, offset, fetch->window_bytes - ahead_bytes, fetch->range_bytes);
        offset = span.end_offset;
    }
}

/* ---- the read ---------------------------------------------------------------------------------------------------- */

/* Whether the read begins after an empty batch that ends there. The rules are those of a local read. */
static bool remote_fetch_skips_empty(const struct remote_fetch *fetch, int64_t end_offset)
{
    return fetch->read->replica_id < 0 && (end_offset < fetch->readable_end_offset || fetch->read->is_old_consumer);
}

/* Whole batches from the one that ends at or above the offset: as many as max_bytes allows, and at least one. */
static struct slice remote_fetch_select_batches(const struct remote_fetch *fetch, const struct remote_item *item,
                                                int64_t below, int64_t *next_offset)
{
    size_t start = item->range.hint_offset <= fetch->offset ? item->range.hint_pos : 0, end = start;
    struct batch_header header;
    bool follows_empty = false;
    while (end < item->bytes.length) {
        enum err err = batch_read_stored(item->bytes.data + end, item->bytes.length - end, &header);
        ASSERT(err == ERR_OK); /* remote_scan_batches has read the same bytes */
        if (header.base_offset >= below || (end > start && end - start + header.size > (size_t)fetch->read->max_bytes))
            break;
        bool is_first = end == start, is_empty = header.magic == BATCH_MAGIC && header.record_count == 0;
        if (!is_first && is_empty && follows_empty && fetch->read->is_old_consumer)
            break;
        follows_empty = is_empty;
        if (is_first)
            fetch->read->first_batch_bytes = header.size;
        end += header.size;
        *next_offset = batch_last_offset(&header) + 1;
        if (*next_offset <= fetch->offset || (is_first && is_empty && remote_fetch_skips_empty(fetch, *next_offset)))
            start = end;
    }
    return slice_of(item->bytes.data + start, end - start);
}

static enum err remote_fetch_serve(struct remote_fetch *fetch, struct remote_item *item, struct slice batches,
                                   int64_t next_offset)
{
    struct partition_read *read = fetch->read;
    if (read->isolation == PARTITION_READ_COMMITTED && read->replica_id < 0 && item->range.scan.has_transactions) {
        enum err err = remote_aborted_list(fetch->partition, item, read, MIN(next_offset, fetch->below));
        if (err != ERR_OK)
            return err;
    }
    struct remote_hold *hold = MEM_NEW(fetch->reader->context->mem, struct remote_hold);
    if (hold == NULL)
        return remote_reader_sleep(fetch->reader);
    hold->item = item;
    hold->pin = log_pin(fetch->partition->log);
    item->pins++;
    item->is_used = true;
    item->range.hint_pos = (size_t)(batches.data - item->bytes.data) + batches.length;
    item->range.hint_offset = next_offset;
    item->is_finished = item->range.hint_pos == item->bytes.length;
    read->ref = &hold->ref;
    read->file = IO_NONE;
    read->data = batches.data;
    read->length = batches.length;
    read->offset_count = (int32_t)MIN(next_offset - fetch->offset, INT32_MAX);
    remote_stream_note(fetch, item);
    return ERR_OK;
}

/* Serves the read from the segment that holds fetch->offset, or moves that offset past what has no records. */
static enum err remote_fetch_from_segment(struct remote_fetch *fetch)
{
    struct catalog_span span;
    struct remote_segment *segment;
    struct remote_item *item;
    enum err err = remote_reader_span(fetch->reader, fetch->partition, fetch->offset, &span);
    if (err == ERR_OK)
        err = remote_segment_open(fetch->reader, fetch->partition, span.segment, &segment);
    if (err == ERR_OK)
        err = remote_range_get(segment, fetch->offset, fetch->range_bytes, &item);
    if (err != ERR_OK)
        return err;
    int64_t below = MIN(span.end_offset, fetch->below), next_offset = 0;
    struct slice batches = item == NULL ? SLICE_NULL : remote_fetch_select_batches(fetch, item, below, &next_offset);
    if (batches.length > 0)
        return remote_fetch_serve(fetch, item, batches, next_offset);
    fetch->offset = next_offset > fetch->offset ? MIN(next_offset, below) : below;
    return ERR_OK;
}

/* A follower restarts at the end of the remote segment before the local start (KIP-405). After an unclean election that
 * end may no longer be part of the log, and the follower would truncate and restart forever. It then copies the remote
 * records through this broker, until the local start has moved on. */
static bool remote_fetch_follower_can_restart(const struct partition *partition)
{
    int64_t offset = log_local_start_offset(partition->log) - 1;
    const struct catalog_segment *segment =
        catalog_segment_by_epoch(remote_log_of(partition), offset, log_epoch_of(partition->log, offset));
    if (segment == NULL)
        return true;
    return segment->end_offset < log_end_offset(partition->log) &&
           log_epoch_of(partition->log, segment->end_offset) == catalog_epoch_at(segment, segment->end_offset);
}

bool remote_fetch_read(struct partition_remote_reader *base, struct partition *partition, struct partition_read *read,
                       int64_t below)
{
    int64_t local_start = log_local_start_offset(partition->log);
    struct remote_fetch fetch = {.reader = remote_reader_of(base),
                                 .partition = partition,
                                 .read = read,
                                 .offset = read->fetch_offset,
                                 .below = below < local_start ? below : local_start,
                                 .readable_end_offset = below};
    enum err err = ERR_OK;
    if (read->replica_id >= 0 && remote_fetch_follower_can_restart(partition)) {
        read->error = KAFKA_ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
        return true;
    }
    fetch.stream = remote_stream_continue(&fetch);
    remote_fetch_plan(&fetch);
    while (err == ERR_OK && read->ref == NULL && fetch.offset < fetch.below)
        err = remote_fetch_from_segment(&fetch);
    if (read->ref == NULL)
        read->first_batch_bytes = 0;
    if (err != ERR_OK)
        read->aborted_count = 0;
    read->awaits_remote = err == ERR_AGAIN;
    if (err != ERR_OK && err != ERR_AGAIN) {
        read->error = err == ERR_CORRUPT ? KAFKA_ERROR_CORRUPT_MESSAGE : KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        read->lacks_memory = err == ERR_NO_MEMORY;
        return true;
    }
    if (err == ERR_AGAIN && fetch.stream != NULL)
        remote_stream_note_wait(fetch.stream);
    if (fetch.window_bytes > 0) {
        remote_cache_start_queued(fetch.reader); /* downloads that a fetch waits for start before read-ahead */
        remote_fetch_read_ahead(&fetch);
    }
    return fetch.offset < local_start;
}

bool remote_fetch_release(struct partition_remote_reader *base, struct log_ref *ref)
{
    if (ref->log != NULL)
        return false;
    struct remote_hold *hold = CONTAINER_OF(ref, struct remote_hold, ref);
    remote_item_unpin(hold->item);
    log_ref_release(hold->pin);
    MEM_DELETE(remote_reader_of(base)->context->mem, hold);
    return true;
}
