/* A source's Fetch response as the mirror rewrites and compares it. The first byte chooses the position, and whether
 * the CRCs are repaired so that the records are reached. Whatever the bytes are, the run must be valid. */
#include "net/tools/mirror/comparison.h"
#include "net/tools/mirror/rewrite.h"
#include "tests/fuzz/fuzz.h"

static void repair_crcs(uint8_t *bytes, size_t length)
{
    struct batch_header header;
    for (; batch_read_stored(bytes, length, &header) == ERR_OK && header.size <= length; length -= header.size) {
        size_t from = batch_crc_from(&header);
        put_u32(bytes + from - 4, batch_crc_add(&header, 0, bytes + from, header.size - from));
        bytes += header.size;
    }
}

static void begin(struct mirror_batches *batches, struct slice bytes, int64_t offset)
{
    static struct fetch_response_aborted_transaction aborted = {.producer_id = 1, .first_offset = 2};
    struct fetch_response_partition_data data = {.aborted_transactions = {&aborted, 1}, .records.data = bytes};
    mirror_batches_begin(batches, &data, offset);
}

static void check_run(const struct mirror_rewrite *run)
{
    struct mirror_batches batches;
    int64_t offset = run->offset;
    for (begin(&batches, slice_of(run->bytes.data, run->bytes.length), offset); batches.err == ERR_OK;
         mirror_batches_next(&batches)) {
        const struct batch_header *header = &batches.header;
        ASSERT(header->base_offset == offset && header->magic == BATCH_MAGIC && header->last_offset_delta < INT32_MAX);
        ASSERT(header->producer_id == -1 && (header->attributes & (BATCH_CONTROL | BATCH_TRANSACTIONAL)) == 0);
        offset = batches.end_offset;
    }
    ASSERT(batches.err == ERR_NOT_FOUND && offset == run->end_offset);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2)
        return 0;
    struct mem mem = fuzz_mem((size_t)32 << 20);
    struct mirror_comparison comparison = {.mem = &mem};
    struct mirror_batches batches;
    struct mirror_rewrite run;
    uint8_t *bytes = memcpy(malloc(size - 1), data + 1, size - 1);
    if (data[0] & 0x80)
        repair_crcs(bytes, size - 1);
    mirror_rewrite_init(&run, &mem, data[0] & 3, 0);
    begin(&batches, slice_of(bytes, size - 1), run.offset);
    enum err err = mirror_rewrite_add(&run, &batches);
    check_run(&run);
    mirror_comparison_seek(&comparison, run.offset);
    begin(&batches, slice_of(run.bytes.data, run.bytes.length), run.offset);
    if (err == ERR_OK)
        err = mirror_comparison_read(&comparison, &batches, run.end_offset);
    begin(&batches, slice_of(bytes, size - 1), run.offset);
    if (err == ERR_OK)
        err = mirror_comparison_check(&comparison, &batches);
    ASSERT(err != ERR_OK || comparison.offset == comparison.end_offset);
    mirror_comparison_seek(&comparison, 0);
    compress_buffer_fini(&run.bytes);
    free(bytes);
    ASSERT(mem.used == 0);
    return 0;
}
