/* core/log/segment.h -- inside of core/log: one segment's files and what is known of them.
 *
 * The offset index and the time index are in their files. Memory holds only their last entries: those that have not
 * been appended to the files yet, and a few more for readers at the end of the log (docs/decisions/indexes.md).
 *
 *     entry  0              index_first      index_saved      index_first + index_count
 *            |------------ .index ----------------|
 *                                |------------ index[] ------------|
 *
 * Both indexes are caches: whatever is missing or does not match the segment is rebuilt from the
 * batches. Index entries are in Kafka's format: .index (relative offset u32, position u32), .timeindex (timestamp i64,
 * relative offset u32), big-endian.
 */
#ifndef RINGMAIN_CORE_LOG_SEGMENT_H
#define RINGMAIN_CORE_LOG_SEGMENT_H

#include "core/log/log.h"

/* The batch whose last offset this is begins at pos; as in Kafka, whose tools check it. */
struct index_entry {
    uint32_t relative_offset, pos;
};

/* Up to the offset entry made with it nothing is newer; relative_offset is the last of the batch that has it. */
struct time_entry {
    int64_t timestamp;
    uint32_t relative_offset;
};

enum { INDEX_ENTRY_BYTES = 8, TIME_ENTRY_BYTES = 12 };

struct log_ref {
    struct log *log;
    int32_t count;
    bool is_write_buffer; /* it is part of one, not of a segment */
};

/* What is known of a segment's untimed batches (log_untimed.h). */
struct segment_untimed {
    int64_t checked_pos;       /* the next two fields cover the batches below it */
    int64_t max_timestamp;     /* of their records */
    int64_t span_ms;           /* no record is newer than its batch's base timestamp by more */
    int64_t modified_ms;       /* of the file; 0: not known */
    uint32_t noted_count;      /* by segment_note */
    bool is_present;           /* one was seen */
    bool lacks_timestamp;      /* a batch was seen whose records have no timestamp at all */
    bool is_sampled;           /* the first and the last batches were read */
    struct untimed_scan *scan; /* NULL: no job is reading */
};

/* Where scrubbing stands in a segment (log_scrub.c). */
struct segment_scrub {
    int64_t offset, pos;       /* of the next batch; the offset is -1 after the last one */
    int64_t logged_pos;        /* of the first find, with has_logged_find */
    uint32_t truncation_count; /* of the log, for which they are valid */
    uint8_t last_epoch_match;  /* of the batch before pos (log_scrub.c) */
    bool has_mismatch;         /* the last step has failed at pos */
    bool has_logged_find;      /* that is not among the log's corrupt ranges */
    bool is_intact;            /* none of that lies below pos */
};

struct segment {
    struct log_ref ref; /* readers and flushes in flight */
    struct list link;
    int64_t base_offset, end_offset;
    int64_t size;
    int64_t max_timestamp;        /* -1: none */
    int64_t max_timestamp_offset; /* the last one of the first batch that has it */
    int64_t first_timestamp;      /* -1: none; decides when to roll */
    int64_t created_ms;           /* Used without first_timestamp. After a restart it is an estimate. */
    int64_t settled_pos;          /* the device has been told of what lies below */
    int64_t allocated_pos;        /* blocks were asked for below; 0: never */
    int64_t reserved_pos;         /* blocks are known to be allocated below */
    int64_t allocation_retry_pos; /* the size at which a failed allocation is tried again */
    struct preallocation *preallocation; /* the job that is allocating blocks; NULL: none */
    int64_t evicted_pos;          /* what lies below was evicted from the page cache */
    int64_t nonempty_pos, nonempty_end_pos; /* every batch between them is known to have records */
    int64_t unindexed_bytes;
    int64_t hidden_timestamp;  /* max_timestamp when a much older batch last got an offset entry; 0: never */
    int64_t flushed_timestamp; /* .timeindex is durable up to it */
    struct segment_untimed untimed;
    struct segment_scrub scrub;
    struct index_entry *index;
    struct time_entry *times;
    int32_t index_count, index_capacity, time_count, time_capacity;
    int32_t index_first, time_first; /* entries before those in memory */
    int32_t index_saved, time_saved; /* entries in the files */
    bool index_loaded;               /* the files were checked, and the fields above are valid */
    bool index_is_stale;             /* the files continue with bytes that have to be truncated */
    bool index_is_corrupt;           /* it is not used, and the next load rebuilds it */
    bool index_dirty;                  /* says more than its files */
    struct log_index_load *index_load; /* it is being read; NULL: not */
    /* Aborted transactions whose marker is in here (log_aborted.c), in order of last offset: the last ones. */
    struct log_aborted *aborted;
    int32_t aborted_count, aborted_capacity;
    int32_t aborted_saved_count; /* of them durable in .txnindex, or staged */
    int32_t aborted_first; /* entries before those in memory */
    int32_t aborted_file_count; /* while they are not loaded: .txnindex is known to have had this many */
    int64_t aborted_staged_offset; /* of the first entry that is staged and not durable */
    bool aborted_is_staged; /* the saved entries are in the file that recovery has written (txn_file.h) */
    bool aborted_loaded, aborted_dirty;
    bool aborted_needs_rewrite; /* .txnindex may hold something other than exactly the saved entries */
    bool aborted_is_stale; /* .txnindex has lines of batches that were cut */
    bool aborted_is_corrupt; /* .txnindex could not be parsed when it was last read */
    bool has_tail;         /* the file goes on behind `size`, for readers that hold it (log_truncate.c) */
    bool swapping;     /* made by compaction: its files may still be named .swap */
    bool replaced;     /* by compaction: its name belongs to another segment now */
    bool settling;     /* it is being told of more */
    bool is_evicting;
    bool hole_told;    /* offsets are missing at its end, or behind it, and that is known */
    bool dirty;        /* has bytes that are not durable */
    bool named;        /* its name is durable */
    int64_t remove_ms; /* when taken out of the log: its files go then */
    int64_t used_ns;
    io_file file; /* IO_NONE: not open */
};
#define SEGMENT_OF(node) CONTAINER_OF(node, struct segment, link)

enum { SEGMENT_PATH_MAX = FS_PATH_MAX };
/* False: longer than FS_PATH_MAX. */
bool segment_path(const char *directory, int64_t base_offset, const char *suffix, char path[SEGMENT_PATH_MAX]);

/* Every failure is ERR_IO, after which the caller seals the log. Linux reports a writeback error once, so another fsync
 * would succeed without the lost bytes. */
enum err segment_sync(struct fs *fs, const struct segment *segment) MUST_CHECK;

struct segment *segment_new(struct mem *mem, struct log *log, int64_t base_offset);
void segment_free(struct mem *mem, struct segment *segment); /* closes nothing */
/* Notes a batch that begins at pos; false: no memory for the index (the batch is found all the same, slower). */
bool segment_note(struct mem *mem, struct segment *segment, const struct batch_header *header, int64_t base_offset,
                  int64_t pos, int32_t interval_bytes);
void segment_drop_index(struct mem *mem, struct segment *segment);   /* until it is needed again */
void segment_drop_aborted(struct mem *mem, struct segment *segment); /* likewise; all of it is saved */

enum {
    INDEX_KEPT_ENTRIES = 32, /* stay in memory after they were saved */
    INDEX_SAVE_ENTRIES = 120, /* unsaved ones that are appended to the files without waiting for a checkpoint */
};
static inline int32_t segment_unsaved_entries(const struct segment *segment)
{
    return segment->index_first + segment->index_count - segment->index_saved;
}
/* The interval for segment_note: a wider one while the files cannot be written, so that memory stays bounded. */
int32_t segment_index_interval(const struct segment *segment, int32_t interval_bytes);
/* Adds an entry if needed, so that the last one has the segment's largest timestamp. False: no memory. */
bool segment_end_time_index(struct mem *mem, struct segment *segment) MUST_CHECK;
/* Replaces the segment's index with a copy of that of `from`. False: no memory, and it has none. */
bool segment_copy_index(struct mem *mem, struct segment *segment, const struct segment *from) MUST_CHECK;

enum index_key { INDEX_BY_OFFSET, INDEX_BY_POS, INDEX_BY_TIME }; /* offsets are relative */
/* The last entry whose key is below a target, and the one after it. pos 0: there is none. */
struct index_bounds {
    struct index_entry below, next;
};
struct index_bounds segment_bounds(const struct index_entry *entries, int32_t count, enum index_key key,
                                   int64_t target);
/* Where the search for a relative offset begins, given its bounds. */
static inline int64_t segment_bounds_floor(struct index_bounds bounds, int64_t relative_offset)
{
    return bounds.next.pos > 0 && bounds.next.relative_offset == relative_offset ? bounds.next.pos : bounds.below.pos;
}
/* The same from the entries in memory; 0 if the offset is before them. */
int64_t segment_floor(const struct segment *segment, int64_t offset);

struct segment_image { /* the unsaved entries of both indexes as bytes */
    int64_t base_offset;
    int64_t index_pos, time_pos; /* where they belong in the files */
    int64_t flushed_timestamp;   /* not 0: .timeindex is flushed before .index is written */
    uint8_t *bytes;
    size_t size, index_bytes, time_bytes; /* the time index follows the offset index */
};
enum err segment_make_image(struct mem *mem, const struct segment *segment, struct segment_image *image) MUST_CHECK;
void segment_image_saved(struct mem *mem, struct segment *segment, const struct segment_image *image);

#endif
