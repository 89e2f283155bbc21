/* core/partition/follower/follow.h -- a partition whose leader is another broker, as its fetcher sees it.
 *
 *   events->role(partition)          an image has made it follower, leader, or given it a new leader epoch
 *   partition_follow_position  -->   what the next Fetch says of it
 *   ... the leader answers ...
 *     records, or none         -->   partition_follow_append       done(): ask again
 *     DivergingEpoch           -->   partition_follow_truncate, to partition_follow_common()     done(): ask again
 *     OFFSET_OUT_OF_RANGE      -->   partition_follow_truncate, or partition_follow_restart at the leader's log start
 *
 * Invariants:
 *   1. One append, truncation or restart at a time; until its done() no other may begin, and the partition is left out
 *      of requests. partition_follow_is_busy() says so.
 *   2. Each carries the leader epoch that its request was sent with. When the partition has another one by now, or is
 *      not a follower any more, nothing is done: `error` is FENCED_LEADER_EPOCH (KAFKA-18991). One that is under way
 *      when the role changes is finished all the same, before the partition leads or follows again.
 *   3. done() of an append comes when the leader may count it: at level `flushed` when it is on the device. So the next
 *      fetch's offset, the log's end, never promises what a power cut takes.
 *   4. High watermark: min(leader's, own end); it may fall. Log start: the leader's when that is higher.
 *   5. Coordinators do not hear of what is appended here; they load when the partition becomes theirs.
 *
 * Core:    the partition's shard. Memory: the structs and the received bytes are the caller's, untouched until done(),
 *          which is never called inside.
 * Errors:  Kafka's codes:
 *            NONE                   done
 *            FENCED_LEADER_EPOCH    of an earlier epoch: dropped, ask anew
 *            CORRUPT_MESSAGE        a batch is damaged; those before it are in the log: ask again after the back-off
 *            OFFSET_OUT_OF_RANGE    offsets do not follow the log's end: the answer is not to this log
 *            INVALID_TXN_STATE      a plain batch of a producer with an open transaction: this partition has failed
 *                                   until its next leader epoch (Kafka's ReplicaFetcherThread)
 *            KAFKA_STORAGE_ERROR    the log directory is offline, or short of something: ask again after the back-off
 *            UNKNOWN_TOPIC_OR_PARTITION  it is being deleted
 */
#ifndef RINGMAIN_CORE_PARTITION_FOLLOWER_FOLLOW_H
#define RINGMAIN_CORE_PARTITION_FOLLOWER_FOLLOW_H

#include "core/log/follower/log_follow.h"
#include "core/partition/partition.h"

/* Producer snapshots above an offset go, by a job; the newest of the others is `best`, -1: none. */
struct snapshot_trim {
    void (*done)(struct snapshot_trim *trim);
    int64_t most, best;
    enum err err;
    struct io_job _job;
    struct partition *_partition;
    const char *_directory;
    int64_t _base;
};

/* What a Fetch says of a partition. */
struct partition_position {
    int32_t leader_epoch;       /* CurrentLeaderEpoch */
    int64_t fetch_offset;       /* the log's end */
    int32_t last_fetched_epoch; /* -1: an empty log */
    int64_t log_start_offset;
};
/* False: not a follower now (leads, has no leader, is being opened, offline), or busy; or what a kill has left in its
 * log is on its way to the device: soon. */
bool partition_follow_position(const struct partition *partition, struct partition_position *position) MUST_CHECK;
/* Asked before each Fetch, when there is a position. Not -1: the log is damaged there, and is to be truncated instead,
 * so that the leader sends it again. Good records go with it only while nobody can count on this replica. */
int64_t partition_follow_mend_offset(struct partition *partition);
/* So long until more may be taken over of it (follower.replication.throttled.rate); 0: now. */
int64_t partition_follow_wait_ns(const struct partition *partition);
bool partition_follow_is_throttled(const struct partition *partition); /* else that is always 0 */
bool partition_follow_is_busy(const struct partition *partition);

struct partition_follow {
    void (*done)(struct partition_follow *follow);
    int32_t leader_epoch; /* that the request was sent with */
    int64_t offset;       /* append: that was asked for; truncate, restart: where to */

    /* partition_follow_append: of the answer, as it came. Records may end in an incomplete batch, or be empty. */
    struct slice records;
    int64_t high_watermark, log_start_offset;
    /* partition_follow_restart: of the records from `offset` on that stay in remote storage; NULL: none do. */
    const struct log_history *history;

    int16_t error;

    /* Private: */
    struct partition *_partition;
    struct follow_room *_room;
    struct log_write _write;
    struct log_index_waiter _index;
    struct snapshot_trim _trim;
    struct log_cut _cut;
    struct log_replay _replay;
    struct log_observer _observer;
    struct io_hook _hook;
    struct io_timer _timer;
    struct list _link; /* waits for the checkpoints */
    int64_t _from;
    uint8_t _stage;
    struct producer_replay_limit _replay_limit;
    bool _restarts, _appends_then, _sets_aside, _memory_failed;
    bool _refetches; /* the log is discarded on purpose, and nothing is lost (refetch.c) */
    bool _is_parked; /* has not begun: the partition is about to go on in another directory (log_dir_move.h) */
};
void partition_follow_append(struct partition *partition, struct partition_follow *follow);
/* To `offset`, also below the high watermark: that is logged as an error, and the records are set aside. */
void partition_follow_truncate(struct partition *partition, struct partition_follow *follow);
/* An empty log that begins at `offset`. */
void partition_follow_restart(struct partition *partition, struct partition_follow *follow);
/* The history up to the end of the remote segment that has `offset` in that leader epoch. It never waits. ERR_AGAIN:
 * the segment is not known yet or is being downloaded, so ask again. The caller frees it with log_history_free(). */
enum err partition_load_history(struct partition *partition, int64_t offset, int32_t leader_epoch,
                                struct log_history **history) MUST_CHECK;
/* DivergingEpoch {epoch, end_offset}: where the two logs may still be the same (KIP-101, KIP-595). */
int64_t partition_follow_common(const struct partition *partition, int32_t epoch, int64_t end_offset);

#endif
