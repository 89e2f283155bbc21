#include "core/log/log_internal.h"
#include "core/log/log_untimed.h"
#include "io/base/array.h"

#include <stdio.h>

bool segment_path(const char *directory, int64_t base_offset, const char *suffix, char path[SEGMENT_PATH_MAX])
{
    int length = snprintf(path, SEGMENT_PATH_MAX, "%s/%020lld%s", directory, (long long)base_offset, suffix);
    return length > 0 && length < SEGMENT_PATH_MAX;
}

enum err segment_sync(struct fs *fs, const struct segment *segment)
{
    return fs_sync(fs, segment->file) == ERR_OK ? ERR_OK : ERR_IO;
}

struct segment *segment_new(struct mem *mem, struct log *log, int64_t base_offset)
{
    struct segment *segment = MEM_NEW(mem, struct segment);
    if (segment == NULL)
        return NULL;
    *segment = (struct segment){.ref = {.log = log},
                                .base_offset = base_offset,
                                .end_offset = base_offset,
                                .max_timestamp = -1,
                                .first_timestamp = -1,
                                .created_ms = io_wall_ms(log->io),
                                .index_loaded = true,
                                .aborted_loaded = true,
                                .file = IO_NONE};
    list_init(&segment->link);
    return segment;
}

void segment_drop_index(struct mem *mem, struct segment *segment)
{
    mem_free(mem, segment->index, (size_t)segment->index_capacity * sizeof(*segment->index));
    mem_free(mem, segment->times, (size_t)segment->time_capacity * sizeof(*segment->times));
    segment->index = NULL;
    segment->times = NULL;
    segment->index_count = segment->index_capacity = segment->time_count = segment->time_capacity = 0;
    segment->index_first = segment->index_saved = segment->time_first = segment->time_saved = 0;
    segment->hidden_timestamp = segment->flushed_timestamp = 0;
}

void segment_free(struct mem *mem, struct segment *segment)
{
    ASSERT(segment->ref.count == 0 && segment->file == IO_NONE);
    log_drop_index_blocks(segment->ref.log, segment);
    segment_drop_index(mem, segment);
    segment_drop_aborted(mem, segment);
    MEM_DELETE(mem, segment);
}

/* ---- the index in memory
 * --------------------------------------------------------------------------------------------- */

bool segment_end_time_index(struct mem *mem, struct segment *segment)
{
    if (segment->max_timestamp <= (segment->time_count == 0 ? -1 : segment->times[segment->time_count - 1].timestamp))
        return true;
    if (!ARRAY_GROW(mem, segment->times, segment->time_count, segment->time_capacity, 8))
        return false;
    segment->times[segment->time_count++] =
        (struct time_entry){segment->max_timestamp, (uint32_t)(segment->max_timestamp_offset - segment->base_offset)};
    return true;
}

int32_t segment_index_interval(const struct segment *segment, int32_t interval_bytes)
{
    enum { UNSAVED_MAX = 4096, WIDE_BYTES = 256 << 10 };
    if (!segment->index_loaded) /* the load adds the entries */
        return INT32_MAX;
    return segment_unsaved_entries(segment) >= UNSAVED_MAX && interval_bytes < WIDE_BYTES ? WIDE_BYTES : interval_bytes;
}

/* A load notices that a power cut has shortened .timeindex because the last indexed batch is newer than the last time
 * entry. An older batch would hide that. Small differences are common between producers, and are not worth a flush. */
static bool segment_hides_timestamp(const struct segment *segment, const struct batch_header *header)
{
    enum { TOLERATED_MS = 60000 };
    return header->record_count == 0 || header->max_timestamp < segment->max_timestamp - TOLERATED_MS;
}

static void segment_note_nonempty(struct segment *segment, const struct batch_header *header, int64_t pos)
{
    if (pos != segment->nonempty_end_pos) /* after a start or a truncation */
        segment->nonempty_pos = pos;
    segment->nonempty_end_pos = pos + (int64_t)header->size;
    if (header->record_count == 0)
        segment->nonempty_pos = segment->nonempty_end_pos;
}

bool segment_note(struct mem *mem, struct segment *segment, const struct batch_header *header, int64_t base_offset,
                  int64_t pos, int32_t interval_bytes)
{
    int64_t last_offset = base_offset + header->last_offset_delta;
    if (segment->first_timestamp < 0)
        segment->first_timestamp = batch_known_timestamp(header);
    segment->untimed.lacks_timestamp |= untimed_lacks_timestamp(header);
    if (UNLIKELY(batch_is_untimed(header))) {
        segment->untimed.is_present = true;
        segment->untimed.noted_count++;
        segment->untimed.modified_ms = 0;
    } else if (segment->untimed.checked_pos == pos) {
        segment->untimed.checked_pos += (int64_t)header->size;
    }
    /* A batch that compaction has emptied is kept for its producer's sequence: its time is no record's. */
    if (header->record_count > 0 && header->max_timestamp > segment->max_timestamp) {
        segment->max_timestamp = header->max_timestamp;
        segment->max_timestamp_offset = last_offset;
        segment->index_dirty = true;
    }
    segment_note_nonempty(segment, header, pos);
    segment->end_offset = last_offset + 1;
    /* A scan begins at the last entry it trusts: that one is there already. */
    bool has_entry = segment->index_count > 0 && segment->index[segment->index_count - 1].pos >= (uint64_t)pos;
    bool due = segment->unindexed_bytes > interval_bytes && !has_entry;
    segment->unindexed_bytes += (int64_t)header->size;
    if (!due)
        return true;
    if (!ARRAY_GROW(mem, segment->index, segment->index_count, segment->index_capacity, 8) ||
        !segment_end_time_index(mem, segment))
        return false;
    ASSERT_SLOW(segment->index_count == 0 || segment->index[segment->index_count - 1].pos < (uint64_t)pos);
    if (segment_hides_timestamp(segment, header))
        segment->hidden_timestamp = segment->max_timestamp;
    segment->index_dirty = true;
    segment->index[segment->index_count++] =
        (struct index_entry){(uint32_t)(last_offset - segment->base_offset), (uint32_t)pos};
    segment->unindexed_bytes = (int64_t)header->size;
    return true;
}

bool segment_copy_index(struct mem *mem, struct segment *segment, const struct segment *from)
{
    size_t index_bytes = (size_t)from->index_count * sizeof(*from->index);
    size_t time_bytes = (size_t)from->time_count * sizeof(*from->times);
    segment_drop_index(mem, segment);
    if (index_bytes > 0 && (segment->index = mem_alloc(mem, index_bytes)) != NULL) {
        memcpy(segment->index, from->index, index_bytes);
        segment->index_count = segment->index_capacity = from->index_count;
    }
    if (time_bytes > 0 && (segment->times = mem_alloc(mem, time_bytes)) != NULL) {
        memcpy(segment->times, from->times, time_bytes);
        segment->time_count = segment->time_capacity = from->time_count;
    }
    if (segment->index_count < from->index_count || segment->time_count < from->time_count) {
        segment_drop_index(mem, segment);
        return false;
    }
    segment->index_first = from->index_first;
    segment->index_saved = from->index_saved;
    segment->time_first = from->time_first;
    segment->time_saved = from->time_saved;
    segment->index_dirty = from->index_dirty;
    segment->index_is_stale = from->index_is_stale;
    segment->unindexed_bytes = from->unindexed_bytes;
    segment->hidden_timestamp = from->hidden_timestamp;
    segment->flushed_timestamp = from->flushed_timestamp;
    segment->max_timestamp = from->max_timestamp;
    segment->max_timestamp_offset = from->max_timestamp_offset;
    return true;
}

struct index_bounds segment_bounds(const struct index_entry *entries, int32_t count, enum index_key key, int64_t target)
{
    struct index_bounds bounds = {0};
    int32_t low = 0, high = count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if ((key == INDEX_BY_POS ? entries[middle].pos : entries[middle].relative_offset) < target)
            low = middle + 1;
        else
            high = middle;
    }
    if (low > 0)
        bounds.below = entries[low - 1];
    if (low < count)
        bounds.next = entries[low];
    return bounds;
}

int64_t segment_floor(const struct segment *segment, int64_t offset)
{
    int64_t target = offset - segment->base_offset;
    return segment_bounds_floor(segment_bounds(segment->index, segment->index_count, INDEX_BY_OFFSET, target), target);
}

/* ---- saving ---- */

enum err segment_make_image(struct mem *mem, const struct segment *segment, struct segment_image *image)
{
    int32_t index_from = segment->index_saved - segment->index_first;
    int32_t time_from = segment->time_saved - segment->time_first;
    size_t index_bytes = (size_t)(segment->index_count - index_from) * INDEX_ENTRY_BYTES;
    size_t time_bytes = (size_t)(segment->time_count - time_from) * TIME_ENTRY_BYTES;
    *image = (struct segment_image){.base_offset = segment->base_offset,
                                    .index_pos = (int64_t)segment->index_saved * INDEX_ENTRY_BYTES,
                                    .time_pos = (int64_t)segment->time_saved * TIME_ENTRY_BYTES,
                                    .size = MAX(index_bytes + time_bytes, 1),
                                    .index_bytes = index_bytes,
                                    .time_bytes = time_bytes};
    if (segment->hidden_timestamp > segment->flushed_timestamp)
        image->flushed_timestamp = segment->hidden_timestamp;
    uint8_t *bytes = image->bytes = mem_alloc(mem, image->size);
    if (bytes == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = index_from; i < segment->index_count; i++, bytes += INDEX_ENTRY_BYTES) {
        put_u32(bytes, segment->index[i].relative_offset);
        put_u32(bytes + 4, segment->index[i].pos);
    }
    for (int32_t i = time_from; i < segment->time_count; i++, bytes += TIME_ENTRY_BYTES) {
        put_i64(bytes, segment->times[i].timestamp);
        put_u32(bytes + 8, segment->times[i].relative_offset);
    }
    return ERR_OK;
}

/* Removes the first `dropped` items, if that is positive, and returns how many it has removed. */
static int32_t segment_drop_front(void *items, int32_t count, int32_t dropped, size_t size)
{
    if (dropped <= 0)
        return 0;
    memmove(items, (uint8_t *)items + (size_t)dropped * size, (size_t)(count - dropped) * size);
    return dropped;
}

static void segment_shrink(struct mem *mem, void **items, int32_t *capacity, int32_t count, size_t size)
{
    int32_t smaller = 8;
    while (smaller <= count)
        smaller *= 2;
    bool is_shrunk = smaller < *capacity && array_resize(mem, items, capacity, smaller, size);
    MAYBE(is_shrunk); /* otherwise the larger array stays */
}

void segment_image_saved(struct mem *mem, struct segment *segment, const struct segment_image *image)
{
    ASSERT(image->index_pos == (int64_t)segment->index_saved * INDEX_ENTRY_BYTES);
    int32_t saved = (int32_t)(image->index_bytes / INDEX_ENTRY_BYTES);
    segment->index_saved += saved;
    segment->time_saved += (int32_t)(image->time_bytes / TIME_ENTRY_BYTES);
    segment->index_is_stale = false;
    if (image->flushed_timestamp != 0)
        segment->flushed_timestamp = image->flushed_timestamp;
    int32_t dropped = segment->index_saved - segment->index_first - INDEX_KEPT_ENTRIES;
    dropped = segment_drop_front(segment->index, segment->index_count, dropped, sizeof(*segment->index));
    segment->index_first += dropped;
    segment->index_count -= dropped;
    dropped = segment->time_saved - segment->time_first - 1;
    dropped = segment_drop_front(segment->times, segment->time_count, dropped, sizeof(*segment->times));
    segment->time_first += dropped;
    segment->time_count -= dropped;
    if (saved >= INDEX_SAVE_ENTRIES && segment->index_capacity < 4 * INDEX_SAVE_ENTRIES)
        return; /* a busy segment fills the arrays again */
    segment_shrink(mem, (void **)&segment->index, &segment->index_capacity, segment->index_count,
                   sizeof(*segment->index));
    segment_shrink(mem, (void **)&segment->times, &segment->time_capacity, segment->time_count,
                   sizeof(*segment->times));
}
