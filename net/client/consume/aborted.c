#include "net/client/consume/aborted.h"

#include "core/wire/marker.h"
#include "io/base/array.h"

static int aborted_by_first_offset(const void *a, const void *b)
{
    const struct fetch_response_aborted_transaction *left = a, *right = b;
    return (left->first_offset > right->first_offset) - (left->first_offset < right->first_offset);
}

void aborted_begin(struct aborted_filter *filter, struct fetch_response_aborted_transaction *list, int32_t count)
{
    *filter = (struct aborted_filter){.list = list, .count = count < 0 ? 0 : count};
    ARRAY_SORT(list, count, aborted_by_first_offset);
}

/* -1: the producer has no open aborted transaction. */
static int32_t aborted_find(const struct aborted_filter *filter, int64_t producer_id)
{
    for (int32_t i = 0; i < filter->open; i++)
        if (filter->list[i].producer_id == producer_id)
            return i;
    return -1;
}

/* Redpanda begins a transaction with a control record whose longer key can look like that of an abort marker. */
static bool aborted_ends_at(const struct batch_header *header, struct slice batch)
{
    enum { MARKER_KEY_BYTES = 4 };
    struct marker marker;
    struct batch_records records;
    struct batch_record record;
    if (marker_read(batch, header, &marker) != ERR_OK || marker.commit)
        return false;
    batch_records_init(&records, slice_of(batch.data + BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES), 1);
    return batch_records_next(&records, &record) == ERR_OK && record.key.length == MARKER_KEY_BYTES;
}

bool aborted_skips(struct aborted_filter *filter, const struct batch_header *header, struct slice batch)
{
    for (; filter->next < filter->count && filter->list[filter->next].first_offset <= batch_last_offset(header);
         filter->next++)
        if (aborted_find(filter, filter->list[filter->next].producer_id) < 0)
            filter->list[filter->open++] = filter->list[filter->next];
    int32_t at = header->attributes & BATCH_TRANSACTIONAL ? aborted_find(filter, header->producer_id) : -1;
    if (at < 0 || !(header->attributes & BATCH_CONTROL))
        return at >= 0;
    if (aborted_ends_at(header, batch))
        filter->list[at] = filter->list[--filter->open];
    return false;
}
