/* core/partition/follower/follow.h -- a partition whose leader is another broker, as its fetcher sees it.
 *
 *   events->role(partition)     an image has made it follower or leader, or has changed its leader epoch
 *   partition_follow_position   gives the fields of the next Fetch request. Depending on the response:
 *     records, or none      --> partition_follow_append
 *     DivergingEpoch        --> partition_follow_truncate, to partition_follow_common_offset()
 *     OFFSET_OUT_OF_RANGE   --> partition_follow_truncate, or partition_follow_restart at the leader's log start
 *
 * Invariants:
 *   1. One append, truncation or restart runs at a time. Until its done(), the partition is not fetched.
 *   2. Each carries the leader epoch of its request. If the epoch has changed or this broker leads, it does nothing
 *      and fails with FENCED_LEADER_EPOCH (KAFKA-18991). One that is in progress when the role changes is finished
 *      before the new role takes effect.
 *   3. At durability `flushed`, an append completes only when it is durable. So the next fetch offset never
 *      acknowledges records that a power failure could lose. For transactions that holds at any durability.
 *   4. The high watermark is the lower of the leader's and the log end offset, and may decrease. The log start offset
 *      advances to the leader's, and is reported once it is durable. No append waits for that.
 *   5. Coordinators do not see these appends. They load the partition when this broker becomes its leader.
 *
 * Core: the partition's shard. Memory: the caller keeps the struct and the fetched bytes unchanged until done(), which
 * is never called inside the starting call. The bytes may go earlier (partition_follow_awaits_fsync).
 * Errors: Kafka's codes:
 *   FENCED_LEADER_EPOCH         the response is from an earlier epoch and was dropped; fetch again
 *   CORRUPT_MESSAGE             a batch is corrupt, and those before it were appended; retry after the backoff
 *   OFFSET_OUT_OF_RANGE         the response's offsets do not continue this log
 *   INVALID_TXN_STATE           a non-transactional batch of a producer with an open transaction; the partition has
 *                               failed until its next leader epoch (Kafka's ReplicaFetcherThread)
 *   KAFKA_STORAGE_ERROR         the log directory is offline, or a resource is short; retry after the backoff
 *   UNKNOWN_TOPIC_OR_PARTITION  the partition is being deleted */
#ifndef RINGMAIN_CORE_PARTITION_FOLLOWER_FOLLOW_H
#define RINGMAIN_CORE_PARTITION_FOLLOWER_FOLLOW_H

#include "core/log/follower/log_follow.h"
#include "core/partition/partition.h"

/* A job that deletes the producer snapshots above the offset `most`. `best` is the newest that stays; -1: none. */
struct snapshot_trim {
    void (*done)(struct snapshot_trim *trim);
    int64_t most, best;
    enum err err;
    struct io_job _job;
    struct partition *_partition;
    const char *_directory;
    int64_t _base;
};

/* A partition's fields in a Fetch request. */
struct partition_position {
    int32_t leader_epoch;       /* CurrentLeaderEpoch */
    int64_t fetch_offset;       /* the log's end */
    int32_t last_fetched_epoch; /* -1: an empty log */
    int64_t log_start_offset;   /* partition_durable_start */
    bool is_check;              /* the records are only checked (repair.h, refetch.h, last_batch.h) */
};
/* False: it cannot fetch now. It leads, has no leader, is not online or is busy, or the records that a killed process
 * left in the page cache are still being fsynced. */
bool partition_follow_position(const struct partition *partition, struct partition_position *position) MUST_CHECK;
/* Called before each Fetch that has a position, unless repair_is_supported. Unless the result is -1, the log is corrupt
 * at that offset and must be truncated there, to be fetched again. That removes intact records only while no leader or
 * election can rely on them. */
int64_t partition_follow_repair_offset(struct partition *partition);
/* The leader has responded with a diverging epoch. True: the logs have matched in this leader epoch, so the last batch
 * is the leader's own and its epoch, which has no CRC, is wrong. A truncation would only fetch it again. Nor may the
 * replica continue: its epoch cache is now wrong, so as a leader it would make the others truncate. */
bool partition_follow_has_corrupt_epoch(const struct partition *partition, const struct partition_position *sent);
/* How long follower.replication.throttled.rate delays the next fetch; 0: not at all. */
int64_t partition_follow_wait_ns(const struct partition *partition);
bool partition_follow_is_throttled(const struct partition *partition); /* if not, that delay is always 0 */
bool partition_follow_is_busy(const struct partition *partition);

enum follow_task {
    FOLLOW_TASK_APPEND,
    FOLLOW_TASK_TRUNCATE,
    FOLLOW_TASK_RESTART,
    FOLLOW_TASK_RESTART_BELOW, /* an append restarts the empty log at its first batch, and then continues */
    FOLLOW_TASK_REFETCH,       /* an append discards the log on purpose, and nothing is lost (refetch.c) */
};

enum follow_state {
    FOLLOW_IDLE,
    FOLLOW_WAITING, /* for its permit */
    FOLLOW_APPEND,
    FOLLOW_QUEUED, /* for a thread (write_queue.h) */
    FOLLOW_FSYNC,
    FOLLOW_TRUNCATE,   /* nothing is removed yet */
    FOLLOW_CHECKPOINT, /* the checkpoints are being lowered */
    FOLLOW_TRUNCATING, /* snapshots and records are removed, and the log is replayed */
};

struct partition_follow {
    void (*done)(struct partition_follow *follow);
    int32_t leader_epoch; /* that the request was sent with */
    int64_t offset;       /* append: the fetch offset; truncate and restart: the target */

    /* For partition_follow_append, from the response. The records may be empty, or end in an incomplete batch. */
    struct slice records;
    int64_t high_watermark, log_start_offset;
    bool is_background; /* no producer waits for these records, so they yield the event loop and the drive */
    /* partition_follow_restart: of the records from `offset` on that stay in remote storage; NULL: none do. */
    const struct log_history *history;

    int16_t error;

    /* Private: */
    struct partition *_partition;
    struct follow_scratch *_scratch;
    struct log_write _write;
    struct log_index_waiter _index;
    struct snapshot_trim _trim;
    struct log_truncation _truncation;
    struct log_replay _replay;
    struct log_observer _observer;
    struct io_hook _hook;
    struct io_timer _timer;
    struct list _link;         /* waits for the checkpoints */
    struct list _running_link; /* in the context's list */
    int64_t _begun_ns;
    int64_t _from;
    enum follow_task _task;
    enum follow_state _state;
    struct permit_waiter _waiter;
    struct producer_replay_limit _replay_limit;
    bool _sets_aside, _memory_failed;
    uint8_t _replay_retry_count;
};
void partition_follow_append(struct partition *partition, struct partition_follow *follow);
/* That append is in the log, and only has to become durable. The fetched bytes are no longer needed. */
bool partition_follow_awaits_fsync(const struct partition *partition, const struct partition_follow *follow);
/* To `offset`, also below the high watermark: that is logged as an error, and the records are set aside. */
void partition_follow_truncate(struct partition *partition, struct partition_follow *follow);
/* An empty log that begins at `offset`. */
void partition_follow_restart(struct partition *partition, struct partition_follow *follow);
/* The history up to the end of the remote segment that has `offset` in that leader epoch. It never waits. ERR_AGAIN:
 * the segment is not known yet or is being downloaded, so retry. The caller frees it with log_history_free(). */
enum err partition_load_history(struct partition *partition, int64_t offset, int32_t leader_epoch,
                                struct log_history **history) MUST_CHECK;
/* For a DivergingEpoch: the highest offset up to which both logs may be equal (KIP-101, KIP-595). */
int64_t partition_follow_common_offset(const struct partition *partition, int32_t epoch, int64_t end_offset);

#endif
