/* core/shard/log_dir_move_internal.h -- the state of one move between log directories. */
#ifndef RINGMAIN_CORE_SHARD_LOG_DIR_MOVE_INTERNAL_H
#define RINGMAIN_CORE_SHARD_LOG_DIR_MOVE_INTERNAL_H

#include "core/partition/follower/follow.h"
#include "core/shard/internal.h"

enum { MOVE_RETRY_NS = 1000000000 }; /* the backoff after a shortage */

struct partition_move {
    struct list link; /* in the shard's list */
    struct shard_data *data;
    struct partition *partition;    /* NULL: the move is canceled or complete */
    struct partition *copy;         /* has the old log after the switch */
    struct shard_data_apply *apply; /* of a deletion of the partition during the rename */
    char *path, *place, *from;      /* the copy's directory, its final name, and the partition's directory */
    int segment_count;              /* of the copy, at the last piece */
    int next_dir;                   /* requested during the rename; -1: none */
    bool is_created, is_running, is_busy, is_renaming;
    bool is_renamed;    /* the rename has succeeded, but may not be durable yet */
    bool is_complete;   /* the logs are switched, and only the old one remains to be deleted */
    bool is_kept;       /* the copy may hold the only surviving records */
    bool may_put_aside; /* a directory at `place` is a leftover that nobody else is going to rename */
    uint64_t random[2]; /* for its -stray name */
    bool is_begun, is_caught_up, is_checkpointed;
    bool needs_checkpoint, is_checkpointing; /* the copy is in the next checkpoint; in the running one */
    int64_t truncated_offset, not_before_ns;
    struct log_read read;
    struct io_op op;
    uint8_t *bytes;
    size_t length;
    struct log_history *history; /* while the copy of a tiered log is begun */
    struct partition_follow follow;
    struct io_job job;
    enum err err;
    uint8_t *producers; /* a producer snapshot for the copy's directory */
    size_t producers_size;
    bool has_producers; /* that snapshot was written */
    int64_t end_offset, wall_ms;
    struct io_timer timer, rename_timer;
    struct io_hook hook;
};

/* Schedules the next step. Without memory for the timer, it runs without the delay. */
void move_step_later(struct partition_move *move, int64_t delay_ns);
void move_release(struct partition *partition); /* resumes appends */
void move_fail(struct partition_move *move, const char *why);
/* Frees it and removes its log. Without memory it stays and tries again, unless a deletion or a shutdown waits. */
void move_leave(struct partition_move *move);
/* log_dir_move_rename.c. The copy must be complete and idle, and appends must be paused. */
void move_rename(struct partition_move *move);

#endif
