/* core/shard/log_dir_move_internal.h -- the state of one move between log directories. */
#ifndef RINGMAIN_CORE_SHARD_LOG_DIR_MOVE_INTERNAL_H
#define RINGMAIN_CORE_SHARD_LOG_DIR_MOVE_INTERNAL_H

#include "core/partition/follower/follow.h"
#include "core/shard/internal.h"

enum { MOVE_PAUSE_NS = 1000000000 }; /* before what something was short for is tried again */

struct partition_move {
    struct list link; /* in the shard's list */
    struct shard_data *data;
    struct partition *partition;    /* NULL: it is given up, or over */
    struct partition *copy;         /* in the end it has the old log */
    struct shard_data_apply *apply; /* of the partition's deletion, which came while the copy got its name */
    char *path, *place, *from;      /* the copy's directory; the one that it is to get; the partition's */
    int segment_count;              /* of the copy, at the last piece */
    int next_dir;                   /* asked for since it gets its name; -1: none */
    bool is_made, is_running, is_busy, is_naming;
    bool is_named;      /* while it gets its name: it has it, but nobody knows whether for good */
    bool is_over;       /* the copy is the partition's log, and what is left is the old one */
    bool is_kept;       /* the copy may be all that there is */
    bool may_put_aside; /* a directory at `place` is a leftover that nobody else is going to rename */
    uint64_t random[2]; /* for its -stray name */
    bool is_begun, is_near, is_told;
    bool is_to_tell, is_telling; /* the next report has it; so has the one that is under way */
    int64_t cut_offset, not_before_ns;
    struct log_read read;
    struct io_op op;
    uint8_t *bytes;
    size_t length;
    struct log_history *history; /* while the copy of a tiered log is begun */
    struct partition_follow follow;
    struct io_job job;
    enum err err;
    uint8_t *producers; /* a snapshot of them, for the copy's directory */
    size_t producers_size;
    bool has_producers; /* it is there */
    int64_t end_offset, wall_ms;
    struct io_timer timer, name_timer;
    struct io_hook hook;
};

/* Looks again what is to be done. Without memory for the timer: in the next turn. */
void move_step_later(struct partition_move *move, int64_t delay_ns);
void move_release(struct partition *partition); /* appends go on */
void move_give_up(struct partition_move *move, const char *why);
/* Frees it and removes its log. Without memory it stays and tries again, unless a deletion or a shutdown waits. */
void move_leave(struct partition_move *move);
/* log_dir_move_rename.c: nothing is missing, nothing is under way, appends are held. */
void move_name(struct partition_move *move);

#endif
