/* core/log/follower/log_follow.h -- a follower's log: it appends the leader's batches unchanged, and truncates the
 * records that the leader does not have.
 *
 *   fetched bytes -> log_take_batches -> pieces -> log_append or log_write   keeps the leader's offsets and epochs
 *   log_truncate     [ kept | removed ]    ends at `offset`, or at the start of the batch that contains it
 *   log_restart_at   [ removed ] offset    leaves an empty log that begins at `offset`
 *   log_replay       passes the batches to an observer, to rebuild the producer state after a truncation
 *
 * A truncation waits for the log's jobs and invalidates its journal entries. Then it lowers the log end offset, renames
 * the later segments to .deleted (the newest first), truncates the last one that stays, fsyncs, and calls done(). After
 * a crash at any point, the log ends between the new and the old end offset and has no gap. For that, the caller
 * (core/partition/follower/follow.c) must meet two preconditions:
 *   1. Until done(), the checkpointed recovery point and log start offset are at most log_truncation_floor().
 *   2. From done() on, no producer snapshot or other state outside the log refers to a removed offset.
 *
 * Reads in progress keep their bytes: the file is truncated only when its last reader has released it, and appends go
 * to a new segment meanwhile. Later reads see the truncated log.
 *
 * Core: the log's shard. One truncation or replay runs at a time, and excludes appends and compaction.
 * Memory: the caller keeps the structs until done(), which is never called inside the starting call. Pieces point into
 * the fetched bytes, which are neither changed nor copied.
 * Errors: after ERR_SEALED or ERR_IO the log is sealed. A shortage (err_is_shortage) is returned while the log is still
 * unchanged, and the caller may retry. After that point, the truncation retries by itself.
 * Rules: Kafka's UnifiedLog.appendAsFollower, truncateTo, truncateFullyAndStartAt, LeaderEpochFileCache; KIP-101. */
#ifndef RINGMAIN_CORE_LOG_FOLLOWER_LOG_FOLLOW_H
#define RINGMAIN_CORE_LOG_FOLLOWER_LOG_FOLLOW_H

#include "core/log/log_tiered.h"

/* ---- appending --------------------------------------------------------------------------------------------------- */

enum { LOG_TAKE_MAX = 64 };
struct log_batches {
    struct log_piece pieces[LOG_TAKE_MAX]; /* for log_append and log_write, which then ignore their leader_epoch */
    struct batch_header headers[LOG_TAKE_MAX];
    int count;
};
/* Consumes up to LOG_TAKE_MAX complete batches of `records`, and stops at a leader epoch above max_epoch (KAFKA-18723).
 * Each must have a valid CRC, and offsets must ascend from next_offset; gaps are allowed. An incomplete last batch
 * stays in `records`, so ERR_OK with a count of 0 marks the end. The batches returned are valid also after an error,
 * which concerns the next one. ERR_CORRUPT: its CRC or format is wrong. ERR_INVALID: its offset is too low. */
enum err log_take_batches(struct slice *records, int64_t next_offset, int32_t max_epoch,
                          struct log_batches *batches) MUST_CHECK;

/* The age of the log's end: the newest segment's largest timestamp or modification time, whichever is earlier.
 * -1: not known. Blocks for one stat(2). */
int64_t log_last_written_ms(struct log *log);

/* ---- truncation and repair --------------------------------------------------------------------------------------- */

struct log_truncation {
    void (*done)(struct log_truncation *truncation);
    int64_t offset;
    bool sets_aside;                   /* what is removed stays in the directory, in files named *.truncated */
    bool discards;                     /* or else in *.discarded files, which expire and need no free space */
    const struct log_history *history; /* only for log_restart_at; NULL: none */
    enum err err;
    /* Private: */
    struct log *_log;
    struct io_job _job;
    struct io_timer _timer;
    struct io_hook _hook;
    struct log_index_waiter _index;
    struct segment *_segment; /* held while a job reads or truncates it */
    struct segment *_empty;   /* the empty segment of a restart */
    int64_t _last_offset;     /* base offset of the last segment that stays */
    int64_t _pos, _end_offset;
    int64_t _begun_ms; /* wall clock; names the files that are set aside */
    uint8_t *_epochs;  /* the text of the history's leader-epoch-checkpoint */
    size_t _epochs_size, _epochs_length;
    int32_t _polls;
    uint8_t _stage;
    bool _restarts, _truncates_file, _is_renamed;
    bool _keeps_start; /* no local record stays, but the remote ones do */
};
/* Keeps the batches that lie entirely below `offset`, which is >= 0. Leader epochs that begin at or above it are
 * removed even if no record is (KAFKA-10706). At or below the log start offset it acts like log_restart_at. */
void log_truncate(struct log *log, struct log_truncation *truncation);
/* Empties the log and removes its leader epochs. It then begins and ends at `offset`, which may be lower or higher than
 * before. With a history, `offset` is the log start, and the local log begins above it, at the history's end. */
void log_restart_at(struct log *log, struct log_truncation *truncation);
/* The limit of precondition 1: the base offset of the segment in which a truncation to `offset` ends. */
int64_t log_truncation_floor(const struct log *log, int64_t offset, bool restarts);
/* Records corruption found after startup. Blocks, usually once per log. True: log_repair_offset() is now `offset`. */
bool log_mark_for_repair(struct log *log, int64_t offset);
/* The lowest corrupt offset that this function or a startup with has_replicas has marked, and that has not been
 * truncated yet; -1: none. */
int64_t log_repair_offset(const struct log *log);
/* Where the marked range ends, as far as that is known. It may block to read one batch header. */
int64_t log_repair_end_offset(struct log *log);
/* The marked records are deleted, or no replica has them. False: the mark stays for now. Blocks if there is one. */
bool log_clear_repair_mark(struct log *log);
/* The log end offset, without the offsets that a marked log has lost at its end. */
int64_t log_intact_end_offset(const struct log *log);
bool log_repair_is_lossless(const struct log *log); /* no intact record follows that offset */

struct log_last_batch { /* it follows a gap from gap_offset on */
    int64_t gap_offset, base_offset, end_offset;
    uint32_t crc;
};
/* The last batch of a compacted replica, if a start after a crash could not verify its base offset. NULL: it could, or
 * the log has changed since. */
const struct log_last_batch *log_unverified_batch(const struct log *log);
void log_forget_unverified_batch(struct log *log);

/* ---- leader epochs -----------------------------------------------------------------------------------------------
 */

/* A new leader calls this before its first append (KAFKA-7415). It does nothing if the epoch is known. */
enum err log_begin_epoch(struct log *log, int32_t leader_epoch) MUST_CHECK;
/* First offset of the newest epoch; -1: none. */
int64_t log_last_epoch_start(const struct log *log);

/* ---- replay ------------------------------------------------------------------------------------------------------ */

struct log_replay {
    void (*done)(struct log_replay *replay);
    /* Called on the shard for every batch that ends at or above `from`. Its result is ignored, because the transaction
     * index is already correct. */
    struct log_observer *observer;
    int64_t from; /* advances with the replay */
    enum err err; /* ERR_CORRUPT: a batch cannot be read */
    /* Private: */
    struct log *_log;
    struct io_job _job;
    struct log_replay_part *_part;
};
void log_replay(struct log *log, struct log_replay *replay);

bool log_has_active_index(const struct log *log); /* all that a response without records needs of log_can_append */

#endif
