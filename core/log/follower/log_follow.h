/* core/log/follower/log_follow.h -- a log that follows another one: takes its batches over as they are, and gives up
 * what the other has not.
 *
 *   received bytes -> log_take_batches -> pieces -> log_append or log_write      offsets and epochs stay the leader's
 *   log_truncate    [ kept | cut ]   ends at `offset` or, inside of a batch, below it
 *   log_restart_at  [ cut ] offset   an empty log that begins at `offset`
 *   log_replay      tells an observer of the batches again, for producer state behind a cut
 *
 * A cut goes in this order: what works on the log ends; the log is shorter for everybody; segments behind the end get
 * names that no start looks at, the newest first; the one that holds the end is cut; all of it durable; done(). A crash
 * at any point leaves the old log, or one that ends between the new end and the old one: never a gap, provided that
 * whoever calls has seen to it that
 *   1. the next start is given a recovery point and a start offset that are not above log_cut_floor(), until
 *      done();
 *   2. nothing else outside of the log (producer snapshots) speaks of offsets at or behind the cut from done() on.
 * core/partition/follower/follow.c does. What the journal has of the cut part is void before anything is cut.
 *
 * Readers keep what they hold: bytes behind the end stay in their file until the last one that holds it is gone, and
 * what is appended meanwhile goes into a new segment. Reads that begin after the cut find the new log.
 *
 * Core:    the log's shard. One cut or replay at a time; until its done() the log takes no append and no compaction.
 * Memory:  the structs are the caller's until done(), which is never called inside. A piece points into the received
 *          bytes; they are not changed and not copied.
 * Errors:  ERR_SEALED, ERR_IO: the log is sealed. A shortage (err_is_shortage) before the log has changed is told, the
 *          log is whole, to be tried again; behind that the cut goes on by itself until there is enough.
 * Rules:   Kafka's UnifiedLog.appendAsFollower, truncateTo, truncateFullyAndStartAt, LeaderEpochFileCache; KIP-101.
 */
#ifndef RINGMAIN_CORE_LOG_FOLLOWER_LOG_FOLLOW_H
#define RINGMAIN_CORE_LOG_FOLLOWER_LOG_FOLLOW_H

#include "core/log/log_tiered.h"

/* ---- taking over -------------------------------------------------------------------------------------------------
 */

enum { LOG_TAKE_MAX = 64 };
struct log_batches {
    struct log_piece pieces[LOG_TAKE_MAX]; /* for log_append and log_write, whose leader_epoch is not looked at then */
    struct batch_header headers[LOG_TAKE_MAX];
    int count;
};
/* The next whole batches of `records`, which moves behind them: at most LOG_TAKE_MAX, none of a leader epoch above
 * most_epoch (KAFKA-18723), each with its CRC, offsets rising from next_offset on, gaps allowed. An incomplete last one
 * is left where it is: count 0 and ERR_OK say that nothing more can be taken. ERR_CORRUPT: the batch behind those in
 * `batches` is damaged or of a format before 2; ERR_INVALID: its offsets fall. Those before it are good. */
enum err log_take_batches(struct slice *records, int64_t next_offset, int32_t most_epoch,
                          struct log_batches *batches) MUST_CHECK;

/* The age of the log's end: the newest segment's largest timestamp or modification time, whichever is earlier.
 * -1: not known. Blocks for one stat(2). */
int64_t log_last_written_ms(struct log *log);

/* ---- giving up ---------------------------------------------------------------------------------------------------
 */

struct log_cut {
    void (*done)(struct log_cut *cut);
    int64_t offset;
    bool sets_aside;                   /* what is removed stays in the directory, in files named *.truncated */
    const struct log_history *history; /* only for log_restart_at; NULL: none */
    enum err err;
    /* Private: */
    struct log *_log;
    struct io_job _job;
    struct io_timer _timer;
    struct io_hook _hook;
    struct log_index_waiter _index;
    struct segment *_segment; /* the one that holds the end */
    struct segment *_made;    /* an empty one that takes the place of all */
    int64_t _last_offset;     /* base offset of the one that is the last then */
    int64_t _pos, _end_offset;
    int64_t _begun_ms; /* wall clock; names the files that are set aside */
    uint8_t *_epochs;  /* the text of the history's leader-epoch-checkpoint */
    size_t _epochs_size, _epochs_length;
    int32_t _looks;
    uint8_t _stage;
    bool _restarts, _shortens, _is_named;
    bool _keeps_start; /* no local record stays, but the remote ones do */
};
/* Ends the log at the last batch that lies whole below `offset`, >= 0. Leader epochs that begin at or behind `offset`
 * are forgotten, also when there is nothing to cut (KAFKA-10706). At or below the log's start: as log_restart_at. */
void log_truncate(struct log *log, struct log_cut *cut);
/* An empty log that begins and ends at `offset`, above or below what it had; without leader epochs. With a
 * history, `offset` is the log start, and the local log begins at the end of the history, which lies above it. */
void log_restart_at(struct log *log, struct log_cut *cut);
/* For promise 1, of recovery point and start offset: where the segment begins that a cut to `offset` ends in. */
int64_t log_cut_floor(const struct log *log, int64_t offset, bool restarts);
/* For damage found since the start; blocks, once for a log as a rule. True: log_mend_offset() has moved there. */
bool log_mark_for_mending(struct log *log, int64_t offset);
/* The first damage that was marked so, or by any start with has_replicas, and that no cut has taken away; -1: none. */
int64_t log_mend_offset(const struct log *log);
bool log_mends_without_loss(const struct log *log); /* it is known that no record stands behind it */

/* ---- leader epochs -----------------------------------------------------------------------------------------------
 */

/* This node begins to lead: before its first append (KAFKA-7415). Harmless when the epoch is known. */
enum err log_begin_epoch(struct log *log, int32_t leader_epoch) MUST_CHECK;
/* First offset of the newest epoch; -1: none. */
int64_t log_last_epoch_start(const struct log *log);

/* ---- telling again -----------------------------------------------------------------------------------------------
 */

struct log_replay {
    void (*done)(struct log_replay *replay);
    struct log_observer *observer; /* on the shard, for every batch that ends at or behind `from`; its answer is not
                                      looked at: the aborted index is right */
    int64_t from;                  /* moves on with what was told */
    enum err err;                  /* ERR_CORRUPT: a batch cannot be read */
    /* Private: */
    struct log *_log;
    struct io_job _job;
    struct log_replay_part *_part;
};
void log_replay(struct log *log, struct log_replay *replay);

#endif
