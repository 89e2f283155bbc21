/* core/log/index_file.h -- inside of core/log: appending to, checking and searching .index and .timeindex.
 *
 * Invariants: the files only grow by appends, mostly unflushed. Entries that are no longer true are truncated,
 * durably, before others take their place. So a crash leaves true entries, followed by a torn append at worst.
 * Core: any thread that owns the segment or a copy of it. Calls block unless they say otherwise, and leave no file
 * open. Errors: ERR_CORRUPT if a file is missing, shorter than what was saved, or out of order; else the device's.
 * Format: Kafka's OffsetIndex and TimeIndex.
 */
#ifndef RINGMAIN_CORE_LOG_INDEX_FILE_H
#define RINGMAIN_CORE_LOG_INDEX_FILE_H

#include "core/log/segment.h"

enum err index_file_append(struct fs *fs, const char *directory, const struct segment_image *image) MUST_CHECK;
/* Appends all unsaved entries, and one for the largest timestamp. */
enum err index_file_complete(struct fs *fs, struct mem *mem, const char *directory, struct segment *segment) MUST_CHECK;
/* segment_note for a scan, which appends to the files as it goes. Entries that cannot be written stay in memory. */
bool index_file_note(struct fs *fs, struct mem *mem, const char *directory, struct segment *segment,
                     const struct batch_header *header, int64_t pos, int32_t interval_bytes);
/* Gives the segment, whose file is open, the valid entries below an offset: possibly none, and none after an error. The
 * caller notes the batches from the last entry on. */
enum err index_file_load(struct fs *fs, struct mem *mem, const char *directory, struct segment *segment,
                         int64_t below_offset) MUST_CHECK;

/* What a search needs to know of a segment, so that a job can search while the segment changes. */
struct index_file {
    const char *directory;
    int64_t base_offset, end_offset, size;
    int32_t index_count, time_count;
    bool swapping;
};
struct index_file index_file_of(const char *directory, const struct segment *segment);

enum { INDEX_BLOCK_ENTRIES = 128 };
struct index_block { /* consecutive entries of an offset index */
    int32_t first, count;
    struct index_entry entries[INDEX_BLOCK_ENTRIES];
};
/* The block that has the bounds of a target. */
enum err index_file_find(struct fs *fs, const struct index_file *index, enum index_key key, int64_t target,
                         struct index_block *block) MUST_CHECK;
/* The same on the event loop, from the page cache only. ERR_AGAIN: it is not there. */
enum err index_file_find_now(struct log *log, const struct index_file *index, enum index_key key, int64_t target,
                             struct index_block *block) MUST_CHECK;
/* Where the search for an offset begins; 0 after an error. */
int64_t index_file_floor(struct fs *fs, const struct index_file *index, int64_t offset);
/* An offset up to which all records are older than a timestamp; the base offset after an error. */
int64_t index_file_offset_before(struct fs *fs, const struct index_file *index, int64_t timestamp);

#endif
