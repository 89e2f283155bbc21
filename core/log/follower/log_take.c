/* Validates the batches of a fetch response and turns them into pieces to append, without changing them. */
#include "core/log/follower/log_take.h"

#include "core/log/follower/log_follow.h"

static bool crc_matches(const uint8_t *data, const struct batch_header *header)
{
    size_t from = batch_crc_from(header);
    return batch_crc_add(header, 0, data + from, header->size - from) == header->crc;
}

/* No CRC covers the base offset. One that has gained a bit leaves a gap, which the following batch fits into. */
static bool take_is_raised(const struct slice *records, int64_t next_offset, const struct batch_header *header)
{
    if (header->base_offset == next_offset || records->length - header->size < BATCH_PREFIX_BYTES)
        return false;
    int64_t following_offset = get_i64(records->data + header->size);
    return following_offset <= batch_last_offset(header) && following_offset > next_offset + header->last_offset_delta;
}

/* Validates the first batch. ERR_AGAIN: it is incomplete. */
static enum err take_one(const struct slice *records, int64_t next_offset, struct batch_header *header)
{
    enum err err = batch_read_stored(records->data, records->length, header);
    if (err != ERR_OK)
        return err;
    if (header->size > records->length)
        return ERR_AGAIN;
    if (header->magic < 0 || header->magic > BATCH_MAGIC || header->last_offset_delta < 0 || header->base_offset < 0 ||
        header->base_offset > INT64_MAX - INT32_MAX - 1 || !crc_matches(records->data, header))
        return ERR_CORRUPT;
    if (header->base_offset < next_offset)
        return ERR_INVALID;
    return take_is_raised(records, next_offset, header) ? ERR_CORRUPT : ERR_OK;
}

enum err log_take_some_batches(struct slice *records, int64_t next_offset, int32_t max_epoch, size_t enough_bytes,
                               struct log_batches *batches)
{
    size_t rest_bytes = records->length - MIN(enough_bytes, records->length);
    batches->count = 0;
    while (batches->count < LOG_TAKE_MAX && records->length > rest_bytes) {
        struct batch_header *header = &batches->headers[batches->count];
        enum err err = take_one(records, next_offset, header);
        if (err == ERR_AGAIN || (err == ERR_OK && header->leader_epoch > max_epoch))
            return ERR_OK;
        if (err != ERR_OK)
            return err;
        batches->pieces[batches->count++] = (struct log_piece){
            .data = (uint8_t *)(uintptr_t)records->data, .header = header, .is_taken = true}; /* it is not written to */
        *records = slice_of(records->data + header->size, records->length - header->size);
        next_offset = batch_last_offset(header) + 1;
    }
    return ERR_OK;
}

enum err log_take_batches(struct slice *records, int64_t next_offset, int32_t max_epoch, struct log_batches *batches)
{
    return log_take_some_batches(records, next_offset, max_epoch, SIZE_MAX, batches);
}

bool log_take_has_later_epoch(struct slice records, int32_t max_epoch)
{
    struct batch_header header;
    return records.length > 0 && batch_read_stored(records.data, records.length, &header) == ERR_OK &&
           header.leader_epoch > max_epoch;
}
