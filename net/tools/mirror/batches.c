#include "net/tools/mirror/batches.h"

static bool mirror_batches_is_intact(const uint8_t *data, const struct batch_header *header)
{
    if (header->base_offset < 0 || header->base_offset > INT64_MAX / 2 || header->last_offset_delta < 0 ||
        header->record_count < 0 || header->record_count - 1 > header->last_offset_delta)
        return false;
    if (header->magic < BATCH_MAGIC)
        return header->magic >= 0 && old_message_crc_matches(data, header);
    return header->magic == BATCH_MAGIC && batch_crc_matches(data, header);
}

/* Without a following header the batch is left to the next response, in which it comes first. */
static enum err mirror_batches_check_gap(const struct mirror_batches *batches, struct slice following)
{
    struct batch_header next;
    int64_t end_offset = batch_last_offset(&batches->header) + 1;
    if (batches->end_offset < batches->_high_watermark && end_offset > batches->_high_watermark)
        return ERR_CORRUPT;
    if (batch_read_stored(following.data, following.length, &next) == ERR_OK)
        return next.base_offset < end_offset ? ERR_CORRUPT : ERR_OK;
    return slice_is_null(batches->bytes) || end_offset >= batches->_high_watermark ? ERR_OK : ERR_NOT_FOUND;
}

static enum err mirror_batches_read(struct mirror_batches *batches)
{
    struct batch_header *header = &batches->header;
    struct slice rest = batches->_rest;
    enum err err = rest.length == 0 ? ERR_AGAIN : batch_read_stored(rest.data, rest.length, header);
    if (err == ERR_AGAIN || (err == ERR_OK && header->size > rest.length))
        return ERR_NOT_FOUND;
    if (err != ERR_OK || !mirror_batches_is_intact(rest.data, header) ||
        (!slice_is_null(batches->bytes) && header->base_offset < batches->end_offset))
        return ERR_CORRUPT;
    batches->_rest = slice_of(rest.data + header->size, rest.length - header->size);
    bool follows_gap = header->base_offset > batches->end_offset;
    err = follows_gap ? mirror_batches_check_gap(batches, batches->_rest) : ERR_OK;
    if (err != ERR_OK)
        return err;
    bool is_old = header->magic < BATCH_MAGIC;
    batches->bytes = slice_of(rest.data, header->size);
    batches->end_offset = batch_last_offset(header) + 1;
    batches->leader_epoch = is_old ? -1 : MAX(header->leader_epoch, -1);
    batches->is_hidden = !is_old && (aborted_skips(&batches->_aborted, header, batches->bytes) ||
                                     (header->attributes & BATCH_CONTROL) != 0);
    batches->was_compacted |= follows_gap || header->record_count <= header->last_offset_delta;
    return ERR_OK;
}

void mirror_batches_next(struct mirror_batches *batches)
{
    ASSERT(batches->err == ERR_OK);
    batches->err = mirror_batches_read(batches);
}

void mirror_batches_begin(struct mirror_batches *batches, struct fetch_response_partition_data *data,
                          int64_t fetch_offset)
{
    *batches = (struct mirror_batches){.end_offset = fetch_offset,
                                       .leader_epoch = -1,
                                       ._rest = data->records.data,
                                       ._high_watermark = data->high_watermark};
    aborted_begin(&batches->_aborted, data->aborted_transactions.items, data->aborted_transactions.count);
    mirror_batches_next(batches);
}

void mirror_batches_open(const struct mirror_batches *batches, struct mem *mem, int64_t offset, int64_t end_offset,
                         struct fetched *records)
{
    fetched_init(records, mem, MIRROR_DECOMPRESSED_MAX_BYTES);
    fetched_begin(records, &(struct fetch_response_partition_data){.records.data = batches->bytes}, offset, end_offset);
}
