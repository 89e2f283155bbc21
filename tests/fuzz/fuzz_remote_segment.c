/* Any bytes as a remote segment's records, offset index, time index and leader epochs. With the first byte's high bit
 * the first batch gets a valid length and CRC, so that what lies behind those checks is reached. */
#include "core/log/log_tiered.h"
#include "core/tier/read/segment_format.h"
#include "core/wire/crc32c.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2)
        return 0;
    const struct remote_extent segment = {
        .start_offset = data[0] & 1, .end_offset = INT32_MAX, .size_bytes = INT32_MAX};
    size_t length = size - 1;
    uint8_t *copy = malloc(length);
    struct slice bytes = slice_of(memcpy(copy, data + 1, length), length);
    if ((data[0] & 0x80) && length >= BATCH_HEADER_BYTES) {
        put_u32(copy + 8, (uint32_t)(length - BATCH_PREFIX_BYTES));
        put_u32(copy + 17, crc32c(0, copy + 21, length - 21));
    }
    struct remote_scan scan =
        remote_scan_batches(bytes, &segment, (struct remote_mark){data[0] & 12, 0, data[0] >> 1 & 1});
    ASSERT(scan.valid_bytes <= length && scan.first_offset >= segment.start_offset &&
           scan.next_offset <= segment.end_offset);
    int64_t floor = remote_time_floor(bytes, &segment, INT64_C(1700000000000));
    ASSERT(segment.start_offset <= floor && floor < segment.end_offset);

    struct mem mem = fuzz_mem(1 << 20);
    struct log_history *history;
    if (log_history_new(&mem, 1000, bytes, bytes, &history) == ERR_OK) {
        ASSERT(history->epochs[history->epoch_count - 1].start_offset < 1000);
        log_history_free(&mem, history);
    }

    struct remote_mark *marks = (void *)copy;
    int32_t count = remote_marks_from_index(bytes, &segment, marks);
    for (int32_t i = 1; i < count; i++)
        ASSERT(marks[i - 1].pos < marks[i].pos && marks[i - 1].relative_offset < marks[i].relative_offset);
    free(copy);
    return 0;
}
