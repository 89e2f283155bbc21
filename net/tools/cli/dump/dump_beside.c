#include "net/tools/cli/dump/dump_beside.h"

#include "core/wire/batch_time.h"
#include "core/wire/marker.h"

static bool batch_at(struct file_window *log, size_t pos, struct batch_header *header)
{
    return file_window_read_header(log, pos, header) && header->size <= log->size - pos;
}

/* The batch that holds the offset, from `*pos` on; false: the log ends, or has a hole there. */
static bool find(struct dump_beside *beside, size_t *pos, int64_t offset, struct batch_header *header)
{
    while (batch_at(&beside->log, *pos, header)) {
        if (*pos >= beside->mark_count * (beside->log.size / DUMP_BESIDE_MARKS_MAX + 1) &&
            (beside->mark_count == 0 || *pos > beside->marks[beside->mark_count - 1].pos)) {
            beside->marks[beside->mark_count].offset = header->base_offset;
            beside->marks[beside->mark_count++].pos = *pos;
        }
        if (batch_last_offset(header) >= offset)
            return header->base_offset <= offset;
        *pos += header->size;
    }
    return false;
}

const char *dump_beside_index(struct dump_beside *beside, int64_t offset, uint32_t pos)
{
    struct batch_header header;
    if (!batch_at(&beside->log, pos, &header))
        return "no batch starts at the indexed position of the log segment";
    if (pos < beside->pos)
        return "the offset of the previous entry is not before the indexed position";
    beside->pos = pos;
    while (batch_at(&beside->log, beside->pos, &header) && batch_last_offset(&header) <= offset) {
        beside->pos += header.size;
        if (batch_last_offset(&header) == offset)
            return NULL;
    }
    return "the batch at the indexed position has a different last offset";
}

const char *dump_beside_time(struct dump_beside *beside, int64_t timestamp, int64_t offset)
{
    struct batch_header header;
    if (!find(beside, &beside->pos, offset, &header))
        return "the log segment has no batch with the indexed offset";
    bool matches = batch_is_untimed(&header) ? header.base_timestamp <= timestamp : header.max_timestamp == timestamp;
    return matches ? NULL : "the batch at the indexed offset has a different maximum timestamp";
}

const char *dump_beside_aborted(struct dump_beside *beside, int64_t producer_id, int64_t first_offset,
                                int64_t last_offset, int64_t stable_offset)
{
    struct batch_header header;
    struct marker marker;
    if (first_offset < 0 || first_offset > last_offset || stable_offset < 0 || stable_offset > last_offset + 1)
        return "the offsets of the aborted transaction are inconsistent";
    if (!find(beside, &beside->pos, last_offset, &header) || !(header.attributes & BATCH_CONTROL))
        return "the log segment has no marker at the transaction's last offset";
    struct slice rest = slice_of(file_window_read(&beside->log, beside->pos, header.size), header.size);
    if (rest.data == NULL || header.producer_id != producer_id ||
        (header.record_count > 0 && (marker_read(rest, &header, &marker) != ERR_OK || marker.commit)))
        return "the marker at the last offset is not this transaction's abort marker";
    size_t from = 0;
    for (size_t i = 0; i < beside->mark_count && beside->marks[i].offset <= first_offset; i++)
        from = beside->marks[i].pos;
    if (find(beside, &from, first_offset, &header) &&
        (header.base_offset != first_offset || header.producer_id != producer_id ||
         !(header.attributes & BATCH_TRANSACTIONAL)))
        return "no batch of the transaction starts at its first offset";
    return NULL;
}
