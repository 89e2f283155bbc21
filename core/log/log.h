/* core/log/log.h -- the records of one partition, on disk, in Kafka's own files.
 *
 *   start_offset              durable_offset       end_offset
 *        v                          v                  v
 *   [ segment 0 ][ segment 4096 ][ on disk | page cache ]   only the last segment grows
 *
 *   <directory>/<base offset, 20 digits>.log .index .timeindex .txnindex, leader-epoch-checkpoint, partition.metadata
 *
 * Invariants (log_check):
 *   1. start <= end, durable <= end; only a truncation moves them back.
 *   2. Segment base offsets strictly increase; no overlap. Above the recovery point a segment ends where the next
 *      begins (recovery sets aside what follows a gap), so whatever leaves offsets out works below it.
 *   3. What lies below durable_offset survives a power loss.
 *   4. A failed write or flush seals the log: no further write is tried, reads of what is there still work.
 *   5. Damage in what was durable is never cut and never skipped in silence: it becomes a struct log_damage, reads that
 *      reach it fail with ERR_CORRUPT, what lies before and behind it is served.
 *
 * Core:    only the shard that opened the log may call. log_open blocks: it is for the start.
 * Memory:  from the shard's mem. A batch to append is the caller's; nothing is kept of it. A log_ref holds a segment's
 *          file against removal until log_ref_release.
 * Errors:  ERR_SEALED after a failed write or flush; ERR_NO_SPACE leaves the log as it was before the append.
 * Rules:   Kafka's UnifiedLog, LogSegment, OffsetIndex, TimeIndex, LeaderEpochFileCache.
 */
#ifndef RINGMAIN_CORE_LOG_LOG_H
#define RINGMAIN_CORE_LOG_LOG_H

#include "core/config/config.h"
#include "core/dirs/checkpoint.h"
#include "core/journal/journal.h"
#include "core/producers/aborted.h"
#include "core/wire/batch.h"
#include "io/reactor/fs.h"
#include "io/reactor/io.h"

struct log;
struct log_ref;

/* What the logs of one shard share: bytes in the page cache that the device has not been told to take. They are sent on
 * their way early (SYNC_FILE_RANGE); beyond the limit appends go through the ring, where the kernel may let them wait.
 */
enum { LOG_WRITEBACKS = 16 };
struct log_writeback {
    struct io_op op;
    struct segment *segment; /* NULL: free */
    int64_t end_pos;
};
struct log_budget { /* zero-initialise */
    int64_t lacked_ns;      /* when a file could not be opened for want of a descriptor; 0: never */
    bool lacks_descriptors; /* since log_spare_descriptors was called for all logs */
    int64_t dirty_bytes, limit_bytes;
    int64_t write_buffer_bytes; /* write_buffer.h; 0: there are none. Does not change */
    struct write_buffer *_closing_buffers;
    int64_t _sent_ns; /* when bytes were last sent on their way */
    struct log_writeback _writebacks[LOG_WRITEBACKS];
};

struct log_options {
    const char *directory; /* of this partition; made when it is not there */
    struct uuid topic_id;
    int32_t partition;
    struct journal *journal; /* of the shard in its data directory; NULL: every log is flushed by itself */
    bool may_be_journaled; /* what that has of the partition is another log's: log_restart_at comes first, voids it */
    int64_t recovery_point; /* bytes below are durable and not read again; 0: all are */
    bool lacks_recovery_point; /* it is unknown, not 0: any batch may have been durable, so all valid ones are kept */
    int64_t flushed_offset; /* durable up to here, but to be read; what is missing below was no power cut's */
    int64_t replayed_offset; /* from there to here this start has written and flushed it */
    int64_t start_offset;   /* from the log-start checkpoint; 0: none */
    int64_t cleaned_offset; /* from the cleaner's checkpoint: segments that begin below it have been compacted */
    bool has_replicas;      /* others have what is damaged here: log_repair_offset() */
    bool refuses_rot;       /* an end that no crash can have left so is not cut off: ERR_CORRUPT */
    bool cuts_last_batch;   /* but for a bad batch that no good one follows */
    bool may_have_tails;    /* also below the recovery point (log_truncate.c) */
    bool clean;             /* stopped cleanly: nothing has to be looked at */
    bool knows_start;       /* stopped cleanly, whatever others have done to it since: it began at start_offset */
    bool flushed;           /* not stopped cleanly, but fs_sync_all was called since */
    int64_t replay_from;    /* the observer wants batches from here on, also where recovery need not look */
    const struct topic_config *config;
    struct log_budget *budget; /* shared by a shard's logs; NULL: none */
    int64_t *appended_bytes;   /* counts the appends of the shard's logs in its log directory; NULL: nothing does */
    /* Of log_describe() at the stop before; ERR_CORRUPT: it is not true any more. Empty: none. */
    struct slice description;
    struct slice former_description; /* the same, if the directory has changed since: it shows what was removed */
    /* Told of every batch that recovery reads, in order, for producer state. May be NULL. */
    struct log_observer *observer;
};
struct log_observer {
    /* bytes: of a control batch, header and marker; of others, nothing. True: it ends an aborted transaction, *aborted
     * is to go into the index. */
    bool (*batch)(struct log_observer *observer, const struct batch_header *header, struct slice bytes,
                  struct log_aborted *aborted);
};

/* The blocking half of making a new log: directory and partition.metadata, durable, or left to a fs_sync_all behind it.
 * Takes no memory: for jobs. */
enum err log_prepare(struct fs *fs, const char *directory, struct uuid topic_id, bool flushes) MUST_CHECK;
/* partition.metadata alone. */
enum err log_write_topic_id(struct fs *fs, const char *directory, struct uuid topic_id) MUST_CHECK;
enum err log_open(struct io *io, struct fs *fs, const struct log_options *options, struct log **log) MUST_CHECK;
void log_close(struct log *log); /* no references, no operation in flight */
/* Asserts the invariants above, between two turns. A few comparisons for each segment. */
void log_check(const struct log *log);

int64_t log_start_offset(const struct log *log);
int64_t log_local_start_offset(const struct log *log); /* the first offset on this disk (log_tiered.h) */
int64_t log_end_offset(const struct log *log);
int64_t log_durable_offset(const struct log *log);
/* What lies below need not be looked at after a crash: durable, and so is what the aborted index says of it. */
int64_t log_recovery_point(const struct log *log);
/* It was unknown at the start, and is still too low for a checkpoint: the next start might truncate the log. */
bool log_lacks_recovery_point(const struct log *log);
int64_t log_size_bytes(const struct log *log);
int log_segment_count(const struct log *log);
const char *log_directory(const struct log *log);
bool log_is_busy(const struct log *log); /* something is in flight or held: it cannot be closed yet */
bool log_is_sealed(const struct log *log);
void log_configure(struct log *log, const struct topic_config *config); /* stays valid until the next */

/* Offsets that cannot be read any more: batches whose bytes are not what was written, or holes, where a segment or its
 * end is gone. Found by recovery, or when a read comes to them; CRCs of what is served without a copy are left to the
 * reader. */
struct log_damage {
    int64_t offset, end_offset; /* [offset, end_offset); the same when only bytes between two batches are bad */
    int64_t segment_offset;     /* the segment's base offset, and where in its file */
    int64_t pos, end_pos;
    bool is_hole; /* nobody can get them back: reads go on behind them */
};
int log_damage_count(const struct log *log);
/* The size of an incomplete write that recovery has deleted. Whatever else it truncates is kept, with a warning. */
int64_t log_cut_bytes(const struct log *log);
const struct log_damage *log_damage_at(const struct log *log, int index);
/* After a crash the log may have begun here once: retention, or somebody else, has removed its oldest segments. -1: no.
 * */
int64_t log_missing_front(const struct log *log);
bool log_was_described(const struct log *log); /* opened without a look into its directory */
/* Segments below the recovery point are not read at a start. This job looks at the end of each whether the next one
 * follows it; the listener hears of holes, if readers have not found them before. Not for logs that are or were
 * compacted. */
struct log_holes {
    void (*done)(struct log_holes *holes);
    struct io_job _job;
    struct log *_log;
    struct log_holes_span *_spans;
    int32_t _count;
};
bool log_look_for_holes(struct log *log, struct log_holes *holes) MUST_CHECK; /* false: there is nothing to look at */

/* ---- append --------------------------------------------------------------------------------------------------------
 */

/* One or more checked batches, each in its caller's buffer: base offset and leader epoch are patched in place, and all
 * of them go out in one write (more when a segment is rolled in between, or for more than 64). Inline: into the page
 * cache, not to the device. On error the first *appended are in the log, the others are not. */
struct log_piece {
    uint8_t *data;
    const struct batch_header *header;
    int64_t base_offset; /* out */
    bool is_taken;       /* over from a leader: its offset and leader epoch stay (log_follow.h) */
    bool awaits_durability; /* it is not acknowledged before it is durable, so the file need not have it at once */
    bool ends_aborted;   /* a marker: `aborted` goes into the index with it */
    struct log_aborted aborted;
};
enum err log_append(struct log *log, struct log_piece *pieces, int count, int32_t leader_epoch,
                    int *appended) MUST_CHECK;
/* True: log_append would only copy these pieces into the write buffer (write_buffer.h), and so cannot block. */
bool log_can_buffer(struct log *log, const struct log_piece *pieces, int count);
/* The file lacks the newest bytes. Those that are not durable yet would not survive a kill. */
bool log_has_buffered_bytes(const struct log *log);

/* A log that was not written to since the start may have to read its index first: appends are not to be tried before
 * it can (they would read it themselves, and wait). */
struct log_index_waiter {
    void (*ready)(struct log_index_waiter *waiter, enum err err); /* never inside the call */
    struct list link;
};
bool log_can_append(const struct log *log);
enum err log_prepare_append(struct log *log, struct log_index_waiter *waiter) MUST_CHECK;

/* The same by a thread, for when an inline write might block: the budget is used up, or the drive may hang.
 * Nothing of it is in the log before it is written; until done(), which is never called inside, the log takes no other
 * append. pieces and what they point to stay untouched until then. */
struct log_write {
    void (*done)(struct log_write *write);
    struct log_piece *pieces;
    int count;
    int32_t leader_epoch;
    int appended; /* out: so many are in the log, also on error */
    enum err err;
    struct io_op _op;
    struct io_hook _hook;
    struct log *_log;
    uint8_t *_joined;
    int _run;
};
bool log_is_over_budget(const struct log *log);
void log_write(struct log *log, struct log_write *write);
bool log_is_writing(const struct log *log);

/* Group commit: asks that everything up to the present end becomes durable. `moved` is called when the durable offset
 * has moved or the log was sealed, never inside this call. One flush is in flight at a time; what is appended meanwhile
 * goes into the next. */
struct log_listener {
    void (*moved)(struct log_listener *listener);
    void (*damaged)(struct log_listener *listener, const struct log_damage *damage); /* found since; may be NULL */
};
void log_listen(struct log *log, struct log_listener *listener);
void log_flush(struct log *log);
bool log_is_flushing(const struct log *log);
bool log_flush_lacks_space(const struct log *log); /* the last one did, and the next has not begun */
/* True once for each segment that is whole and flushed, with everything before it. */
bool log_completed_segment(struct log *log);
/* The same in the shortest way there is: by the journal where what was appended is in it, else by a flush. */
void log_commit(struct log *log);
void log_commit_soon(struct log *log); /* the journal within milliseconds; no flush for its sake */
/* While this is set, the durable offset may move some milliseconds after the journal has written the records. */
void log_defer_reports(struct log *log, bool defers);
int64_t log_report_delay_ns(const struct log *log); /* inside moved(): by how much this call was deferred */
void log_await(struct log *log); /* somebody waits for what comes now: better in the journal than flushed later */
void log_flush_unjournaled(struct log *log);  /* unless it is flushed, or the journal will have it flushed */
bool log_is_journaled(const struct log *log); /* all of it is flushed or in the journal, if only on its way */
/* Without another call: a flush or a write of the journal is under way. */
bool log_becomes_durable(const struct log *log, int64_t offset);
/* Its directory is about to be renamed: it opens no file any more, and begins no flush. Jobs under way know files
 * by their names; the listener's moved() comes when they are over. */
void log_retire(struct log *log);
bool log_writes_by_name(const struct log *log); /* or the journal has yet to invalidate its entries */
/* The journal could not invalidate them, so the next start has to find this log's topic id. */
bool log_remains_in_journal(const struct log *log);

/* ---- read -----------------------------------------------------------------------------------------------------------
 */

/* A copy must not take over a flipped bit in a field that no CRC covers, because it could never be found there. */
struct log_verification {
    bool is_on;
    /* Another replica can supply a batch whose epoch differs from the cache. Otherwise it is copied as it is. */
    bool has_replicas;
    int32_t leader_epoch; /* of the partition */
};

struct log_read {
    void (*done)(struct log_read *read);
    int64_t offset; /* local start <= offset <= end */
    int64_t below;  /* no batch that begins at or behind this offset: the reader's high watermark */
    int32_t max_bytes;
    bool accepts_buffered; /* the reader uses log_ref_buffered; otherwise the write buffer is written first */
    bool skips_empty;      /* it begins after batches without records, unless such a batch is the last before `below` */
    bool ends_with_empty;  /* no empty batch is returned alone or after another; that can cost a scan of the headers */
    struct log_verification verification; /* a job reads the batches, and the range ends before a corrupt one */
    /* The answer: from the batch that holds `offset` to max_bytes, or that one batch when it is larger. */
    enum err err;
    struct log_ref *ref; /* NULL: nothing to read */
    io_file file;
    int64_t pos;
    size_t length;
    size_t first_batch_bytes;
    bool hot;
    bool is_in_older_segment; /* a later segment has batches before `below`, or ends_with_empty left some out */
    int32_t offset_count;     /* in the range, from `offset` on; estimated if max_bytes has ended it */
    /* Private: */
    struct io_op _op;
    struct log_index_waiter _index;
    struct log *_log;
    struct segment *_segment;
    uint8_t *_buffer;
    int64_t _scan_pos;
    uint32_t _cuts; /* of the log when it began */
    uint8_t _stage, _surveys;
    bool _met_damage;
    int64_t _passed_offset; /* behind the last batch that was passed on the way */
};
/* Estimates the offsets in the first `length` of `all_length` bytes. */
static inline int32_t log_scale_offsets(int64_t offset_count, int64_t length, int64_t all_length)
{
    double count = (double)offset_count;
    if (length < all_length)
        count = count * (double)length / (double)all_length + 0.5;
    return (int32_t)MAX(1, MIN(count, INT32_MAX));
}

/* By its cleanup.policy, or by the one that it had before it was opened. */
bool log_may_be_compacted(const struct log *log, int64_t offset);
/* True: answered. False: the place had to be looked up on the device; done() will be called. */
bool log_read(struct log *log, struct log_read *read) MUST_CHECK;
void log_ref_release(struct log_ref *ref);
/* The end of a range that was read, as far as it has to be taken from memory instead of the file. On any shard. */
struct slice log_ref_buffered(const struct log_ref *ref, int64_t pos, size_t length);
/* log_read_aborted without waiting for the disk. False: jobs read the files, and then ready() is called. The read and
 * `to` stay untouched until then. With capacity 0, it only brings what log_read_aborted needs into the page cache. */
struct log_aborted_load {
    void (*ready)(struct log_aborted_load *load);
    struct log_aborted *to;
    int capacity, count;
    enum err err;
    const struct log_read *_read;
};
bool log_prepare_aborted(struct log *log, const struct log_read *read, struct log_aborted_load *load) MUST_CHECK;
/* Aborted transactions that the answer of a read may hold records of, in order of their ends. *count may be above
 * capacity: then only the first are in `to`. Soon after the read, while it holds its segment. ERR_AGAIN: retention has
 * removed that segment since; the records must not be returned, and the read has to be repeated. */
enum err log_read_aborted(struct log *log, const struct log_read *read, struct log_aborted *to, int capacity,
                          int *count) MUST_CHECK;

/* The first record at or behind a timestamp (at >= 0), or the one with the largest timestamp (at = LOG_AT_MAX). */
enum { LOG_AT_MAX = -3 };
struct log_find {
    void (*done)(struct log_find *find);
    int64_t at;
    int64_t below; /* as above */
    enum err err;
    int64_t offset, timestamp; /* -1, -1: none */
    int32_t leader_epoch;
    struct io_job _job;
    struct log_index_waiter _index;
    struct io *_io;
    struct log *_log; /* must not be closed meanwhile */
    struct log_find_plan *_plan;
};
void log_find(struct log *log, struct log_find *find);

/* ---- moving the start, epochs, time
 * ------------------------------------------------------------------------------------ */

/* DeleteRecords, and retention below: whole segments under it are removed later, by file.delete.delay.ms. An error: the
 * start has moved, but the oldest segment below it and those behind cannot be taken out; tried again with the next. */
enum err log_advance_start(struct log *log, int64_t offset) MUST_CHECK;
/* Periodic: removes files whose delay is over, closes descriptors that nothing uses. */
void log_tick(struct log *log, int64_t now_ms);
bool log_has_removed(const struct log *log); /* files whose delay is not over */
bool log_has_tails(const struct log *log);   /* truncated records that log_tick has yet to remove from their files */
enum err log_stop_tails(struct log *log, struct fs *fs) MUST_CHECK; /* removes them now; blocking */
/* Closes what is open and not in use, and begins to flush what only waits for that. */
void log_spare_descriptors(struct log *log);
/* Periodic, with the recovery point: writes the growing segment's indexes by a job, when they have grown. After a crash
 * only what lies behind them and the recovery point is read. */
void log_checkpoint_index(struct log *log);
int64_t log_grown_bytes(const struct log *log); /* appended since that was called */
/* Periodic, likewise: makes the aborted index durable, so that the recovery point can move on. */
void log_save_aborted(struct log *log);
/* Moves the start as retention.ms and retention.bytes say, up to `below`, over so many segments as is returned. They go
 * as soon as the name of the one behind them is durable. */
int log_retain(struct log *log, int64_t now_ms, int64_t below);
bool log_retain_waits(const struct log *log); /* it is to be called again soon: an index was not in memory */

/* The largest epoch <= asked and its end; -1, -1: nothing known (KIP-101, KIP-279). */
void log_epoch_end(const struct log *log, int32_t asked, int32_t *epoch, int64_t *end_offset);
int32_t log_last_epoch(const struct log *log); /* -1: none */

/* Blocking: flushes and writes what a clean stop needs. */
enum err log_stop(struct log *log, struct fs *fs) MUST_CHECK;
/* The same for many logs at once: log_stop_write() each, fs_sync_all(), log_stop_together() each, fs_sync_all(). Only
 * when that has succeeded too the names are safe: otherwise the directory has failed. */
enum err log_stop_write(struct log *log, struct fs *fs) MUST_CHECK;
enum err log_stop_together(struct log *log, struct fs *fs) MUST_CHECK;
bool log_has_unflushed(const struct log *log); /* log_stop would flush something */
/* After log_stop: the log in bytes, with which log_open needs no look into its directory. False: not this one. */
bool log_describe(const struct log *log, struct buffer *text) MUST_CHECK;

#endif
