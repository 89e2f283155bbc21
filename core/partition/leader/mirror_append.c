#include "core/partition/leader/mirror_append.h"

#include "core/partition/internal.h"
#include "core/partition/leader/lead.h"
#include "core/partition/leader/mirror_lag.h"
#include "core/wire/error.h"

#define MIRROR_OFFSET_MAX (INT64_MAX / 2) /* sums of offsets cannot overflow */

static bool mirror_fail(struct partition_append *append, int16_t error, const char *message)
{
    append->error = error;
    append->error_message = message;
    return false;
}

/* ---- validation ---- */

/* As for producers, only uncompressed records are parsed. */
static bool mirror_records_are_valid(const uint8_t *data, const struct batch_header *header)
{
    if (header->last_offset_delta < 0 || header->last_offset_delta == INT32_MAX || header->record_count < 0 ||
        header->record_count > header->last_offset_delta + 1)
        return false;
    if ((header->attributes & BATCH_CODEC_MASK) != COMPRESS_NONE)
        return (header->attributes & BATCH_CODEC_MASK) <= COMPRESS_ZSTD;
    struct batch_records records;
    struct batch_record record;
    enum err err;
    batch_records_init(&records, slice_of(data + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES),
                       header->record_count);
    while ((err = batch_records_next(&records, &record)) == ERR_OK)
        if (record.offset_delta < 0 || record.offset_delta > header->last_offset_delta)
            return false;
    return err == ERR_NOT_FOUND;
}

static bool mirror_validate_batch(struct partition_append *append, struct slice rest, struct batch_header *header)
{
    if (batch_read_header(rest.data, rest.length, header) != ERR_OK || header->size > rest.length)
        return mirror_fail(append, KAFKA_ERROR_CORRUPT_MESSAGE, "A mirrored batch is incomplete.");
    if (header->magic != BATCH_MAGIC)
        return mirror_fail(append, KAFKA_ERROR_INVALID_RECORD, "A mirrored batch must have magic 2.");
    if (!batch_crc_matches(rest.data, header))
        return mirror_fail(append, KAFKA_ERROR_CORRUPT_MESSAGE, "The CRC of a mirrored batch does not match.");
    if (header->producer_id != BATCH_NO_PRODUCER_ID || (header->attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL)))
        return mirror_fail(append, KAFKA_ERROR_INVALID_RECORD,
                           "A mirrored batch cannot have a producer id, be transactional, or be a control batch.");
    if (header->base_offset < 0 || header->base_offset > MIRROR_OFFSET_MAX)
        return mirror_fail(append, KAFKA_ERROR_INVALID_RECORD, "The base offset of a mirrored batch is out of range.");
    return mirror_records_are_valid(rest.data, header) ||
           mirror_fail(append, KAFKA_ERROR_INVALID_RECORD, "The records of a mirrored batch do not match its header.");
}

bool mirror_run_validate(struct partition_append *append)
{
    struct mirror_run *run = append->run;
    append->base_offset = append->log_append_time_ms = append->log_start_offset = -1;
    append->header = (struct batch_header){.producer_id = BATCH_NO_PRODUCER_ID};
    if (append->acks != -1)
        return mirror_fail(append, KAFKA_ERROR_INVALID_REQUIRED_ACKS, "A mirror must use acks=all.");
    if (append->length > 0)
        return mirror_fail(append, KAFKA_ERROR_INVALID_RECORD, "A mirror must leave the field records empty.");
    struct batch_header header;
    int64_t next_offset = -1;
    for (size_t pos = 0; pos < run->length; pos += header.size) {
        if (!mirror_validate_batch(append, slice_of(run->batches + pos, run->length - pos), &header))
            return false;
        if (pos == 0)
            run->base_offset = header.base_offset;
        else if (header.base_offset != next_offset)
            return mirror_fail(append, KAFKA_ERROR_INVALID_RECORD,
                               "A mirrored batch does not begin where the previous one ends.");
        next_offset = batch_last_offset(&header) + 1;
        run->total_bytes += header.size;
        run->record_count += (uint64_t)header.record_count;
    }
    return true;
}

/* ---- the conditions ---- */

static enum mirror_action mirror_refuse(struct partition_append *append, int16_t error, const char *message)
{
    mirror_fail(append, error, message);
    return MIRROR_REFUSE;
}

static enum mirror_action mirror_admit_run(struct partition *partition, struct partition_append *append)
{
    struct mirror_run *run = append->run;
    if (run->setting != partition->config->mirror)
        return mirror_refuse(append, KAFKA_ERROR_POLICY_VIOLATION,
                             "The topic does not have this value of ringmain.mirror.");
    if (run->length > 0 && get_i64(run->batches) != log_end_offset(partition->log))
        return mirror_refuse(append, KAFKA_ERROR_OFFSET_NOT_AVAILABLE,
                             "The mirrored batches do not begin at the log end offset.");
    if (run->length > 0 && !list_empty(&partition->producers.open)) /* its marker would follow copied batches */
        return mirror_refuse(append, KAFKA_ERROR_OFFSET_NOT_AVAILABLE,
                             "A transaction that began before the topic was mirrored is still open.");
    if (run->source_end_offset >= 0)
        mirror_lag_report(partition, run->source_end_offset);
    run->source_end_offset = -1;
    return run->length > 0 ? MIRROR_WRITE_RUN : MIRROR_REPORT_END;
}

enum mirror_action mirror_append_admit(struct partition *partition, struct partition_append *append)
{
    if (append->run != NULL)
        return mirror_admit_run(partition, append);
    const struct batch_header *header = &append->header;
    const struct producer_entry *entry = producer_find(&partition->producers, header->producer_id);
    if (header->attributes & BATCH_CONTROL)
        return entry != NULL && entry->transaction_offset >= 0 ? MIRROR_AS_USUAL : MIRROR_SKIP_MARKER;
    /* A producer must not be told that a batch has failed which is in the log. */
    if (!append->by_coordinator && entry != NULL && entry->epoch == header->producer_epoch &&
        producer_find_duplicate(entry, header) != NULL)
        return MIRROR_AS_USUAL;
    return mirror_refuse(append, KAFKA_ERROR_POLICY_VIOLATION, "The topic is read-only, because it is mirrored.");
}

/* ---- the batches of one write ---- */

static void mirror_other_done(struct partition_append *other)
{
    struct mirror_run *run = other->run;
    if (other == &run->_others[run->_other_count - 1])
        mem_free(run->_mem, run->_others, (size_t)run->_other_count * sizeof *run->_others);
}

static int mirror_count_batches(const struct mirror_run *run, int most)
{
    int count = 0;
    for (size_t pos = 0; pos < run->length && count < most; count++)
        pos += BATCH_PREFIX_BYTES + (size_t)get_i32(run->batches + pos + sizeof(int64_t));
    return count;
}

static void mirror_take_batch(struct mirror_run *run, struct partition_append *append)
{
    enum err err = batch_read_header(run->batches, run->length, &append->header);
    ASSERT(err == ERR_OK);
    append->records = run->batches;
    append->length = append->header.size;
    append->base_offset = append->header.base_offset;
    append->last_offset = batch_last_offset(&append->header);
    run->batches += append->length;
    run->length -= append->length;
}

int mirror_append_take(struct partition *partition, struct partition_append *append, struct partition_append **appends,
                       struct log_piece *pieces, int capacity)
{
    struct mirror_run *run = append->run;
    int wanted = mirror_count_batches(run, capacity) - 1;
    run->_mem = partition->_context->mem;
    run->_others = wanted == 0 ? NULL : mem_alloc(run->_mem, (size_t)wanted * sizeof *run->_others);
    run->_other_count = run->_others == NULL ? 0 : wanted; /* without memory, each batch has a write of its own */
    for (int i = 0; i < run->_other_count; i++) {
        run->_others[i] = (struct partition_append){.done = mirror_other_done, .run = run};
        appends[i] = &run->_others[i];
    }
    appends[run->_other_count] = append;
    for (int i = 0; i <= run->_other_count; i++) {
        mirror_take_batch(run, appends[i]);
        pieces[i] = (struct log_piece){.data = appends[i]->records,
                                       .header = &appends[i]->header,
                                       .awaits_durability = partition->config->durability == CONFIG_DURABILITY_FLUSHED};
    }
    return run->_other_count + 1;
}

/* ---- markers ---- */

struct mirror_skip {
    struct partition_roll_call call;
    struct partition *partition;
    struct partition_append *append;
    void (*acknowledge)(struct partition *partition, struct partition_append *append);
};

static void mirror_skip_done(struct partition_roll_call *call)
{
    struct mirror_skip *allocated = CONTAINER_OF(call, struct mirror_skip, call), skip = *allocated;
    MEM_DELETE(skip.partition->_context->mem, allocated);
    skip.append->error = skip.call.error;
    if (skip.call.error == KAFKA_ERROR_NONE)
        skip.acknowledge(skip.partition, skip.append);
    else
        skip.append->done(skip.append);
}

/* The acknowledgment of a marker has three effects that must remain. A batch that was verified before it cannot open
 * the transaction later. This broker was still the leader, so no successor has seen a failover and accepted records of
 * the transaction. And an earlier attempt of the same marker is committed. */
void mirror_append_skip_marker(struct partition *partition, struct partition_append *append,
                               void (*acknowledge)(struct partition *partition, struct partition_append *append))
{
    struct mirror_skip *skip = MEM_NEW(partition->_context->mem, struct mirror_skip);
    if (skip == NULL) {
        append->lacks_memory = true;
        append->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        append->done(append);
        return;
    }
    producer_txn_expire(&partition->producers, 0, INT64_MIN); /* all verifications */
    append->last_offset = log_end_offset(partition->log) - 1;
    *skip = (struct mirror_skip){{.done = mirror_skip_done}, partition, append, acknowledge};
    partition_check_leadership(partition, &skip->call);
}
