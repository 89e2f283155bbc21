/* Tells corruption from a torn write, for a bad batch above the recovery point. A crash during an append that was not
 * fsynced leaves a file that ends early, or sectors that are still zero from where the append began. A bad batch with
 * neither sign was intact once and is corrupt. */
#include "core/log/log_internal.h"
#include "core/log/walk.h"

enum { SECTOR = 512, OFFSET_BYTES = 8, LENGTH_END = 12 };

static bool is_zeros(const uint8_t *bytes, size_t length)
{
    return length == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, length - 1) == 0);
}

/* Checks the sectors that [pos, end) touches, from pos on. An unreadable sector does not count as blank. */
static bool has_blank_sector(struct fs *fs, io_file file, int64_t pos, int64_t end)
{
    uint8_t bytes[SECTOR];
    for (size_t got; pos < end; pos += SECTOR - pos % SECTOR)
        if (fs_read(fs, file, bytes, (size_t)(SECTOR - pos % SECTOR), pos, &got) == ERR_OK && is_zeros(bytes, got))
            return true;
    return false;
}

bool log_end_is_rotten(struct fs *fs, const struct segment *segment, int64_t pos, int64_t offset, bool if_followed)
{
    uint8_t window[WALK_BYTES_MIN];
    size_t got;
    if (pos + BATCH_HEADER_BYTES > segment->size || fs_read(fs, segment->file, window, LENGTH_END, pos, &got) != ERR_OK)
        return false;
    int64_t end = pos + LENGTH_END + get_i32(window + OFFSET_BYTES);
    bool fits = end >= pos + BATCH_HEADER_BYTES && end <= segment->size;
    int64_t left = SECTOR - pos % SECTOR; /* the high bytes of a valid offset are zero too */
    int64_t from = left < OFFSET_BYTES && get_i64(window) == offset ? pos + left : pos;
    if (has_blank_sector(fs, segment->file, from, fits ? end : pos + BATCH_HEADER_BYTES))
        return false;
    struct walk walk = {.fs = fs,
                        .file = segment->file,
                        .size = segment->size,
                        .pos = pos,
                        .next_offset = offset,
                        .crc = true,
                        .bytes = window,
                        .capacity = sizeof window};
    /* If the batch does not fit but valid ones follow, its length field is corrupt. */
    return (fits && !if_followed) || walk_resync(&walk, INT64_MAX) == ERR_OK;
}
