/* A log as a clean stop leaves it, in a few bytes, so that the next start need not look into its directory.
 *
 *   end offset i64, epochs i32 and (epoch i32, start offset i64) each,
 *   segments i32 and (base offset, end offset, size, largest timestamp, its offset, first timestamp: i64) each
 *   only if the log has transaction indexes: the byte 't', and the size of each segment's .txnindex as i64
 *
 * A further byte makes the start look into the directory all the same, because files are waiting to be deleted.
 * Where these bytes lie and when they may be believed is log_dirs' business (log_dirs_manifest.c). What can be checked
 * cheaply is the size of the active segment's file, and that of the oldest, which an operator may have removed before
 * the stop. In a compacted log all sizes are checked, because a read does not notice a shortened segment there. */
#include "core/log/log_internal.h"
#include "core/log/recovery/log_listed.h"
#include "core/log/recovery/log_stage.h"
#include "core/log/segment_file.h"

enum { EPOCH_BYTES = 12, SEGMENT_BYTES = 48, WORDS = SEGMENT_BYTES / 8, TXN_SIZES_TAG = 't' };

static void add_i32(struct buffer *text, int32_t value)
{
    uint8_t bytes[4];
    put_i32(bytes, value);
    buffer_append(text, slice_of(bytes, sizeof(bytes)));
}

static void add_i64(struct buffer *text, int64_t value)
{
    uint8_t bytes[8];
    put_i64(bytes, value);
    buffer_append(text, slice_of(bytes, sizeof(bytes)));
}

/* 0: it does not exist; -1: it is not known. */
static int64_t manifest_file_size(struct fs *fs, const char *directory, int64_t base_offset, const char *suffix)
{
    struct fs_info info;
    enum err err = segment_file_info(fs, directory, base_offset, suffix, &info);
    return err == ERR_OK ? info.size : err == ERR_NOT_FOUND ? 0 : -1;
}

static void manifest_add_txn_sizes(const struct log *log, struct buffer *text)
{
    buffer_append(text, slice_of(&(uint8_t){TXN_SIZES_TAG}, 1));
    LIST_EACH_ENTRY (const struct segment, segment, &log->segments, link)
        add_i64(text, manifest_file_size(io_fs(log->io), log->directory, segment->base_offset, ".txnindex"));
}

bool log_describe(const struct log *log, struct buffer *text)
{
    if (log->sealed || log->corruption.count > 0 || log->corruption.repair_offset >= 0 ||
        log->flushed_offset < log->end_offset || log->aborted.has_corrupt || log->recovery.is_incomplete)
        return false;
    add_i64(text, log->end_offset);
    add_i32(text, log->epochs.count);
    for (int32_t i = 0; i < log->epochs.count; i++) {
        add_i32(text, log->epochs.items[i].epoch);
        add_i64(text, log->epochs.items[i].start_offset);
    }
    add_i32(text, log->segment_count);
    LIST_EACH_ENTRY (const struct segment, segment, &log->segments, link) {
        const int64_t words[WORDS] = {segment->base_offset,   segment->end_offset,           segment->size,
                                      segment->max_timestamp, segment->max_timestamp_offset, segment->first_timestamp};
        for (int i = 0; i < WORDS; i++)
            add_i64(text, words[i]);
    }
    if (log->aborted.has_files)
        manifest_add_txn_sizes(log, text);
    if (!list_empty(&log->deletion.segments) || log->deletion.discarded_ms != 0)
        buffer_append(text, SLICE_LITERAL("-"));
    return true;
}

/* ---- reading ----------------------------------------------------------------------------------------------------- */

static bool take(struct slice *from, size_t length, const uint8_t **bytes)
{
    if (from->length < length)
        return false;
    *bytes = from->data;
    *from = slice_of(from->data + length, from->length - length);
    return true;
}

/* A number of items that must be there whole. */
static bool take_count(struct slice *from, size_t item_bytes, int32_t *count)
{
    const uint8_t *bytes;
    if (!take(from, 4, &bytes))
        return false;
    *count = get_i32(bytes);
    return *count >= 0 && (size_t)*count <= from->length / item_bytes;
}

static bool take_txn_sizes(struct slice *from, int32_t segment_count, const uint8_t **sizes)
{
    if (from->length == 0 || from->data[0] != TXN_SIZES_TAG || !take(from, 1 + (size_t)segment_count * 8, sizes))
        return false;
    ++*sizes;
    return true;
}

/* Passes the end offset and the epochs. */
static bool take_segments(struct slice *from, int32_t *count, const uint8_t **segments)
{
    return take(from, 8, segments) && take_count(from, EPOCH_BYTES, count) &&
           take(from, (size_t)*count * EPOCH_BYTES, segments) && take_count(from, SEGMENT_BYTES, count) &&
           take(from, (size_t)*count * SEGMENT_BYTES, segments);
}

static enum err add_segment(struct log *log, const uint8_t *bytes)
{
    int64_t base_offset = get_i64(bytes), end_offset = get_i64(bytes + 8), size = get_i64(bytes + 16);
    int64_t above = list_empty(&log->segments) ? 0 : log_active(log)->end_offset;
    if (base_offset < above || end_offset < base_offset || size < 0 || (size == 0 && end_offset > base_offset))
        return ERR_CORRUPT;
    struct segment *segment = segment_new(log->mem, log, base_offset);
    if (segment == NULL)
        return ERR_NO_MEMORY;
    segment->end_offset = end_offset;
    segment->size = size;
    segment->max_timestamp = get_i64(bytes + 24);
    segment->max_timestamp_offset = get_i64(bytes + 32);
    segment->first_timestamp = get_i64(bytes + 40);
    segment->index_loaded = segment->aborted_loaded = size == 0;
    list_push_back(&log->segments, &segment->link);
    log->segment_count++;
    log->size_bytes += size;
    return ERR_OK;
}

static void manifest_note_txn_sizes(struct log *log, const uint8_t *sizes)
{
    log->aborted.has_files = true;
    LIST_EACH_ENTRY (struct segment, segment, &log->segments, link) {
        segment->aborted_file_count = (int32_t)(get_i64(sizes) / LOG_ABORTED_BYTES);
        sizes += 8;
    }
}

static enum err parse(struct log *log, struct slice from)
{
    const uint8_t *bytes;
    int32_t count;
    enum err err = ERR_OK;
    if (!take(&from, 8, &bytes))
        return ERR_CORRUPT;
    int64_t end_offset = get_i64(bytes);
    if (!take_count(&from, EPOCH_BYTES, &count))
        return ERR_CORRUPT;
    for (; count > 0 && err == ERR_OK && take(&from, EPOCH_BYTES, &bytes); count--)
        err = log_note_epoch(log, get_i32(bytes), get_i64(bytes + 4));
    log->epochs.is_dirty = false;
    if (err == ERR_OK && !take_count(&from, SEGMENT_BYTES, &count))
        err = ERR_CORRUPT;
    for (; err == ERR_OK && count > 0 && take(&from, SEGMENT_BYTES, &bytes); count--)
        err = add_segment(log, bytes);
    if (take_txn_sizes(&from, log->segment_count, &bytes))
        manifest_note_txn_sizes(log, bytes);
    if (err == ERR_OK && (list_empty(&log->segments) || log_active(log)->end_offset != end_offset || from.length > 0))
        err = ERR_CORRUPT;
    return err;
}

static enum err manifest_check_size(const struct log *log, struct fs *fs, const struct segment *segment)
{
    struct fs_info info;
    enum err err = segment_file_info(fs, log->directory, segment->base_offset, ".log", &info);
    return err == ERR_NOT_FOUND || (err == ERR_OK && info.size != segment->size) ? ERR_CORRUPT : err;
}

bool log_mark_short_txn_index(struct fs *fs, const char *directory, struct slice description)
{
    char path[SEGMENT_PATH_MAX];
    const uint8_t *segment, *txn_size;
    int32_t count;
    if (!take_segments(&description, &count, &segment) || !take_txn_sizes(&description, count, &txn_size))
        return false;
    for (; count > 0; count--, segment += SEGMENT_BYTES, txn_size += 8) {
        int64_t base_offset = get_i64(segment);
        int64_t size = get_i64(txn_size) > 0 ? manifest_file_size(fs, directory, base_offset, ".txnindex") : -1;
        if (size < 0 || size >= get_i64(txn_size) ||
            manifest_file_size(fs, directory, base_offset, ".log") != get_i64(segment + 16) ||
            !segment_path(directory, base_offset, ".txnindex", path))
            continue;
        enum err ignored = fs_write_file(fs, path, "", 1); /* as in txn_file_replace */
        MAYBE(ignored != ERR_OK); /* log_check_unindexed still finds an empty one */
        return true;
    }
    return false;
}

enum err log_take_description(struct log *log, struct fs *fs, struct slice description)
{
    log_enter_stage(log, LOG_READING_MANIFEST);
    enum err err = log_mark_short_txn_index(fs, log->directory, description) ? ERR_CORRUPT : parse(log, description);
    LIST_EACH_ENTRY (const struct segment, segment, &log->segments, link)
        if (err == ERR_OK && (log_may_be_compacted(log, segment->base_offset) || segment == log_active(log) ||
                              segment->link.prev == &log->segments))
            err = manifest_check_size(log, fs, segment);
    return err;
}

bool log_description_has_successor(struct slice description, const struct segment *segment, int64_t next_base)
{
    const uint8_t *bytes;
    int32_t count;
    bool is_after = false;
    if (!take_segments(&description, &count, &bytes))
        return false;
    for (; count > 0 && get_i64(bytes) < next_base; count--, bytes += SEGMENT_BYTES) {
        int64_t base_offset = get_i64(bytes), size = get_i64(bytes + 16);
        if (is_after && size > 0)
            return true;
        is_after |= base_offset == segment->base_offset && size == segment->size;
    }
    return false;
}

int64_t log_description_first_offset(struct slice description)
{
    const uint8_t *bytes;
    int32_t count;
    return take_segments(&description, &count, &bytes) && count > 0 ? get_i64(bytes) : -1;
}
