#include "net/client/consume/reader_internal.h"

#include "core/wire/error.h"
#include "io/reactor/diag.h"

#include <stdio.h>

enum { READER_GROWTH = 4 };

static size_t reader_size_or(size_t size, size_t fallback)
{
    return size == 0 ? fallback : size;
}

void reader_init(struct reader *reader, struct network *network, const struct reader_options *options)
{
    *reader = (struct reader){.options = *options, ._network = network, ._has_news = true};
    struct reader_options *own = &reader->options;
    own->wait_ms = own->wait_ms == 0 ? 500 : own->wait_ms;
    own->buffer_bytes = reader_size_or(own->buffer_bytes, 16 << 20);
    own->fetch_bytes = MIN(reader_size_or(own->fetch_bytes, 2 << 20), INT32_MAX);
    own->first_fetch_bytes = MIN(reader_size_or(own->first_fetch_bytes, 64 << 10), own->fetch_bytes);
    own->unpacked_max_bytes = reader_size_or(own->unpacked_max_bytes, 512 << 20);
    reader->_fetch_bytes = own->first_fetch_bytes;
    list_init(&reader->_ranges);
    list_init(&reader->_brokers);
    list_init(&reader->_chunks);
    fetched_init(&reader->_fetched, network->mem, own->unpacked_max_bytes);
    reader->_fetched.keeps_aborted = own->keeps_aborted;
}

void reader_close(struct reader *reader)
{
    reader_clear(reader);
    reader_cancel_requests(reader);
    fetched_fini(&reader->_fetched);
}

/* ---- ranges ------------------------------------------------------------------------------------------------------ */

/* Drops what is buffered or in flight, so that the next fetch starts at the position. */
static void reader_rewind(struct reader *reader, struct reader_range *range)
{
    LIST_EACH_ENTRY (struct reader_chunk, chunk, &reader->_chunks, link)
        if (chunk->range == range)
            reader_chunk_free(reader, chunk);
    if (range->_slot != NULL)
        *range->_slot = NULL;
    range->_slot = NULL;
    range->_fetch_offset = range->next_offset;
    range->_fetch_epoch = range->leader_epoch;
    range->_has_failure = false;
    range->_failing_since_ns = 0;
    reader->_repeats_last &= reader->_last.range != range;
    reader->_has_news = true;
}

void reader_seek(struct reader *reader, struct reader_range *range, int64_t offset, int64_t end_offset)
{
    ASSERT(offset >= OFFSETS_EARLIEST);
    range->next_offset = offset < 0 ? -1 : offset;
    range->end_offset = end_offset;
    range->_seek_timestamp = offset;
    if (range->_leader.node < 0)
        range->_leader.topic_id = UUID_ZERO; /* the new position may be in a topic that was created again */
    range->_retry_ns = 0;
    range->_is_new = true;
    range->leader_epoch = -1;
    reader_rewind(reader, range);
}

void reader_set_leader_epoch(struct reader_range *range, int32_t leader_epoch)
{
    range->leader_epoch = range->_fetch_epoch = range->next_offset < 0 ? -1 : leader_epoch;
    range->_epoch_offset = range->next_offset;
}

void reader_forget_topic(struct reader_range *range)
{
    range->_leader.node = -1; /* reader_seek then drops the topic id */
}

void reader_seek_time(struct reader *reader, struct reader_range *range, int64_t timestamp_ms)
{
    reader_seek(reader, range, OFFSETS_EARLIEST, range->end_offset);
    if (timestamp_ms >= 0)
        range->_seek_timestamp = timestamp_ms;
}

void reader_set_paused(struct reader *reader, struct reader_range *range, bool is_paused)
{
    if (range->is_paused == is_paused)
        return;
    range->is_paused = is_paused;
    range->_is_new = true;
    reader_rewind(reader, range);
}

bool reader_follow_elections(struct reader *reader, const struct metadata_response *metadata)
{
    bool has_moved = false;
    LIST_EACH_ENTRY (struct reader_range, range, &reader->_ranges, _link) {
        struct leader leader;
        if (leaders_find(metadata, range->topic, range->partition, &leader) != KAFKA_ERROR_NONE ||
            !uuid_equal(leader.topic_id, range->_leader.topic_id) || leader.epoch <= range->_leader.epoch)
            continue;
        range->_leader = leader;
        range->high_watermark = range->last_stable_offset = -1;
        range->_is_new = has_moved = true;
        reader_rewind(reader, range);
    }
    return has_moved;
}

struct reader_range *reader_add(struct reader *reader, struct slice topic, int32_t partition, int64_t offset,
                                int64_t end_offset)
{
    struct reader_range *range = mem_alloc(reader->_network->mem, sizeof *range + topic.length);
    if (range == NULL)
        return NULL;
    *range = (struct reader_range){.topic = slice_of(range + 1, topic.length),
                                   .partition = partition,
                                   .high_watermark = -1,
                                   .last_stable_offset = -1,
                                   .log_start_offset = -1,
                                   ._leader.node = -1};
    if (topic.length > 0)
        memcpy(range + 1, topic.data, topic.length);
    list_push_back(&reader->_ranges, &range->_link);
    reader->_range_count++;
    reader_seek(reader, range, offset, end_offset);
    return range;
}

void reader_remove(struct reader *reader, struct reader_range *range)
{
    reader_rewind(reader, range);
    list_remove(&range->_link);
    reader->_range_count--;
    mem_free(reader->_network->mem, range, sizeof *range + range->topic.length);
}

void reader_clear(struct reader *reader)
{
    LIST_EACH (it, &reader->_chunks)
        reader_chunk_free(reader, CONTAINER_OF(it, struct reader_chunk, link));
    LIST_EACH (it, &reader->_ranges)
        reader_remove(reader, READER_RANGE_OF(it));
    reader->_fetch_bytes = reader->options.first_fetch_bytes;
}

/* ---- failures ---------------------------------------------------------------------------------------------------- */

static void reader_describe_failure(struct reader *reader)
{
    struct reader_failure *failure = &reader->failure;
    const struct reader_range *range = failure->range;
    char place[320];
    snprintf(place, sizeof place, "partition %d of topic %.*s", range->partition, (int)MIN(range->topic.length, 255),
             (const char *)range->topic.data);
    if (failure->is_truncated)
        why_set(failure->why,
                "The log of %s was truncated to offset %lld after it had been read up to offset %lld, probably by an "
                "unclean leader election.",
                place, (long long)failure->truncation_offset, (long long)range->next_offset - 1);
    else if (failure->error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE && range->log_start_offset > range->next_offset)
        why_set(failure->why, "Offsets %lld to %lld of %s were deleted before they were read.",
                (long long)range->next_offset, (long long)range->log_start_offset - 1, place);
    else if (failure->error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE)
        why_set(failure->why, "Offset %lld is outside the log of %s.", (long long)range->next_offset, place);
    else if (failure->error != KAFKA_ERROR_NONE)
        why_set(failure->why, "Cannot fetch from %s: %s%s", place,
                failure->err == ERR_OK ? kafka_error_name(failure->error) : reader->_lost_request_why,
                failure->err == ERR_OK ? "." : "");
    else
        why_set(failure->why, "Cannot read %s at offset %lld: %s.", place, (long long)range->next_offset,
                err_text(failure->err));
}

static enum reader_result reader_fail(struct reader *reader, struct reader_failure failure)
{
    reader->failure = failure;
    reader_describe_failure(reader);
    reader_rewind(reader, failure.range);
    reader_delay(reader, failure.range);
    return READER_FAILED;
}

static enum reader_result reader_fail_batch(struct reader *reader, struct reader_range *range, enum err err)
{
    const struct batch_header *batch = &reader->_fetched.batch;
    bool has_end = err != ERR_NO_MEMORY && batch->size > 0;
    int64_t resume_offset = has_end ? batch_last_offset(batch) + 1 : -1;
    if (has_end && resume_offset < range->next_offset)
        resume_offset = range->next_offset + 1;
    return reader_fail(reader, (struct reader_failure){.range = range, .err = err, .resume_offset = resume_offset});
}

/* True: the position is reset, and the caller gets no error. */
static bool reader_try_reset(struct reader *reader, const struct reader_chunk *chunk)
{
    struct reader_range *range = chunk->range;
    bool is_new_topic = chunk->error == KAFKA_ERROR_INCONSISTENT_TOPIC_ID;
    if (reader->options.reset == READER_RESET_NONE ||
        (chunk->error != KAFKA_ERROR_OFFSET_OUT_OF_RANGE && !is_new_topic))
        return false;
    reader_seek(reader, range, reader->options.reset == READER_RESET_EARLIEST ? OFFSETS_EARLIEST : OFFSETS_LATEST,
                range->end_offset);
    return true;
}

/* If the leader lacks the position's epoch altogether, none of the records that were read in it are in its log. */
static int64_t reader_truncation_offset(const struct reader_chunk *chunk)
{
    const struct reader_range *range = chunk->range;
    bool lacks_epoch = chunk->diverging.epoch < range->leader_epoch;
    int64_t common = lacks_epoch ? range->_epoch_offset : range->next_offset;
    return MIN(chunk->diverging.end_offset, common);
}

/* True: the range continues, and the caller gets no error. An epoch in which nothing was read may be
 * missing without any loss. */
static bool reader_try_rewind(struct reader *reader, const struct reader_chunk *chunk)
{
    struct reader_range *range = chunk->range;
    int64_t offset = reader_truncation_offset(chunk);
    int32_t epoch = chunk->diverging.epoch;
    bool has_lost_records = offset < range->next_offset;
    if (has_lost_records && !reader->options.rewinds_on_truncation && reader->options.reset == READER_RESET_NONE)
        return false;
    if (has_lost_records)
        DIAG(reader->_network->io, DIAG_WARN, "a log was truncated, so the reader goes back",
             "topic=%.*s partition=%d from=%lld to=%lld", SLICE_ARG(range->topic), range->partition,
             (long long)range->next_offset, (long long)offset);
    reader_seek(reader, range, offset, range->end_offset);
    reader_set_leader_epoch(range, epoch);
    reader_delay(reader, range);
    return true;
}

/* ---- records ----------------------------------------------------------------------------------------------------- */

static void reader_finish_chunk(struct reader *reader)
{
    size_t buffered_bytes = reader->_buffered_bytes;
    reader_chunk_free(reader, reader->_current);
    if (reader->_buffered_bytes < buffered_bytes)
        reader->_fetch_bytes = MIN(reader->_fetch_bytes * READER_GROWTH, reader->options.fetch_bytes);
}

/* Makes the next chunk the current one, and returns READER_RECORD, or returns why there is none. */
static enum reader_result reader_begin_chunk(struct reader *reader)
{
    for (;;) {
        if (reader->_has_news)
            reader_send_requests(reader);
        if (reader->_is_out_of_memory) {
            reader->_is_out_of_memory = false;
            reader->_has_news = true;
            reader->failure =
                (struct reader_failure){.err = ERR_NO_MEMORY, .resume_offset = -1, .why = "Out of memory."};
            return READER_FAILED;
        }
        if (list_empty(&reader->_chunks))
            return reader->_is_at_end ? READER_END : READER_WAIT;
        struct reader_chunk *chunk = CONTAINER_OF(reader->_chunks.next, struct reader_chunk, link);
        if (reader_chunk_is_early(reader, chunk))
            return READER_WAIT;
        if (chunk->fetch != NULL) {
            reader->_current = chunk;
            fetched_begin(&reader->_fetched, chunk->data, chunk->range->next_offset, chunk->range->end_offset);
            reader->_fetched.leader_epoch = chunk->range->leader_epoch;
            return READER_RECORD;
        }
        if (chunk->is_diverging ? reader_try_rewind(reader, chunk) : reader_try_reset(reader, chunk))
            continue;
        return reader_fail(reader, (struct reader_failure){.range = chunk->range,
                                                           .error = chunk->error,
                                                           .err = chunk->err,
                                                           .is_retriable = chunk->is_retriable,
                                                           .resume_offset = -1,
                                                           .is_truncated = chunk->is_diverging,
                                                           .truncation_offset = reader_truncation_offset(chunk)});
    }
}

enum reader_result reader_next(struct reader *reader, struct reader_record *record)
{
    if (UNLIKELY(reader->_repeats_last)) {
        reader->_repeats_last = false;
        *record = reader->_last;
        record->range->next_offset = record->data.offset + 1;
        return READER_RECORD;
    }
    for (;;) {
        enum reader_result result = reader->_current != NULL ? READER_RECORD : reader_begin_chunk(reader);
        if (result != READER_RECORD)
            return result;
        struct reader_range *range = reader->_current->range;
        enum err err = fetched_next(&reader->_fetched, &reader->_last.data);
        if (UNLIKELY(reader->_fetched.leader_epoch != range->leader_epoch)) {
            range->leader_epoch = reader->_fetched.leader_epoch;
            range->_epoch_offset = range->next_offset;
        }
        range->next_offset = reader->_fetched.next_offset;
        if (LIKELY(err == ERR_OK)) {
            reader->_last.range = range;
            *record = reader->_last;
            return READER_RECORD;
        }
        if (err != ERR_NOT_FOUND)
            return reader_fail_batch(reader, range, err);
        reader_finish_chunk(reader);
    }
}

void reader_unread(struct reader *reader)
{
    ASSERT(reader->_current != NULL && reader->_current->range == reader->_last.range && !reader->_repeats_last);
    reader->_repeats_last = true;
    reader->_last.range->next_offset = reader->_last.data.offset;
}
