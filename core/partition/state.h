/* core/partition/state.h -- the parts of struct partition, each with the file that maintains it. */
#ifndef RINGMAIN_CORE_PARTITION_STATE_H
#define RINGMAIN_CORE_PARTITION_STATE_H

#include "core/clients/periods.h"
#include "core/log/log.h"
#include "core/partition/permits.h"

struct partition_counts { /* for metrics, since the log was opened here */
    uint64_t bytes_in, records_in, bytes_out, produce_count, fetch_count;
    int64_t period_end_ns;
    uint64_t recent_bytes_in[CLIENT_PERIOD_COUNT];
};

static inline void partition_counts_add_recent(struct partition_counts *counts, uint64_t bytes, int64_t now_ns)
{
    if (UNLIKELY(now_ns >= counts->period_end_ns))
        periods_shift(counts->recent_bytes_in, sizeof counts->recent_bytes_in, &counts->period_end_ns, now_ns);
    counts->recent_bytes_in[0] += bytes;
}

/* Bytes per second in the last minute, rounded up. */
static inline int64_t partition_counts_rate(struct partition_counts counts, int64_t now_ns)
{
    double bytes = 0;
    partition_counts_add_recent(&counts, 0, now_ns);
    for (int i = 0; i < CLIENT_PERIOD_COUNT; i++)
        bytes += (double)counts.recent_bytes_in[i];
    return bytes == 0 ? 0 : 1 + (int64_t)(bytes / periods_seconds(CLIENT_PERIOD_COUNT, counts.period_end_ns, now_ns));
}

struct partition_tiered {          /* remote_log.c, replication/tier */
    struct metrics_remote *counts; /* NULL until the first is counted */
    int64_t next_index_repair_ns;  /* no transaction index is rebuilt before this time */
    bool is_held_back;             /* it is elected, but does not lead yet (remote_log_hold_back) */
};

struct partition_appends {         /* append.c */
    struct list queued;            /* from this iteration of the event loop */
    struct list link;              /* in the context's list of partitions that have some */
    struct partition_write *write; /* appends being written by a thread; later ones stay queued */
    struct list write_link;        /* waits for a thread (write_queue.h) */
    struct permit_waiter waiter;
    struct log_index_waiter index;
    bool index_failed; /* after a failed load, the append itself tries to load it */
};

struct partition_waiting {         /* requests that wait for the followers or the disk */
    struct list appends;           /* acks=all, by ascending offset */
    struct list deletions;         /* delete_records.c */
    struct list leadership_checks; /* leadership_check.c */
    struct list held_acks;         /* held_acks.c: acks=1, oldest first */
    struct io_timer held_acks_timer;
};

struct partition_uncommitted { /* high_watermark.c: the records above the high watermark */
    uint64_t bytes;
    int64_t acknowledged_offset; /* without followers: after the last one that was acknowledged with acks=1 */
    bool has_marker;
};

struct partition_flush_state { /* flush.c */
    struct list link;          /* in one of the context's lists of partitions with bytes that are not durable */
    int64_t dirty_since_ns;
    int64_t required_offset; /* records below it must be durable before they count, at any durability */
    uint64_t dirty_bytes;
    int64_t started_ns; /* of the running flush; 0: none */
    bool is_running;    /* that list is `flushing` */
};

struct partition_role { /* lead.c */
    int32_t epoch;      /* the leader epoch that `replicas` belongs to */
    int64_t elected_ns; /* when this broker began to lead in this leader epoch */
    bool is_announced;  /* through the listener's role_changed */
    bool is_leaderless, is_leader_throttled;
};

struct partition_mirror_report {
    int64_t end_offset, at_ns;
};

struct partition_mirror { /* mirror_lag.c */
    uint64_t setting;     /* the value that the rest belongs to; 0: not mirrored, or not led here */
    int64_t caught_up_ns;
    struct partition_mirror_report awaited, newest; /* the first is kept until the high watermark reaches it */
};

struct refetch_check { /* refetch.h */
    int64_t next_offset;
    int64_t give_up_ns; /* while the leader fails to serve that offset; otherwise 0 */
    int32_t leader_epoch;
    bool has_begun, is_running;
};

struct partition_follower {             /* follow.c, refetch.c */
    struct partition_follow *operation; /* the append or truncation in progress; NULL: none */
    int32_t exempt_epoch;               /* the leader epoch in which this catch-up needs no refetch; or -1 */
    int32_t matched_epoch;              /* the last leader epoch in which the log was a prefix of the leader's */
    struct refetch_check check;
    bool fell_far_behind; /* this catch-up began with an old log */
    bool has_fetched;     /* since startup, so a leader may count it as in sync at any time */
    bool is_throttled;
};

struct partition_checkpoint { /* the log directory's checkpoint files */
    int64_t high_watermark;   /* as read at startup; -1: it was lost */
    int64_t recovery_point;   /* the highest one that they may contain */
    int64_t truncation_floor; /* during a truncation, they must not exceed it; otherwise INT64_MAX */
};

struct partition_snapshots {  /* producer_snapshot.c */
    int64_t newest, previous; /* end offsets of the producer snapshots on disk; 0: none */
    bool are_known;           /* there are no others */
    struct permit_waiter waiter;
};

struct partition_producer_budget { /* producer_budget.c */
    struct list link;
};

struct partition_shard_state { /* core/shard */
    struct list link;
    struct list holes_link;      /* its log is to be searched for holes */
    struct partition_move *move; /* to another log directory; NULL: none */
    struct partition_task *task; /* its directory is being created, renamed or removed */
    bool is_copy;                /* the future replica of a move, which is in no list and no map */
    bool is_missing;             /* its directory is missing, so it is offline or being created again */
    bool owns_dir;               /* a directory with its name is from an earlier attempt to create it */
    bool is_restored;            /* likewise, from an attempt to undelete it */
    bool retire_waits;           /* it is deleted, and the rename of its directory has not begun */
};

struct partition_cleaner {   /* core/shard/log_cleaner.c */
    int64_t offset;          /* compacted up to here */
    int64_t repeated_offset; /* how far that part has been compacted again */
    bool is_repeating;       /* repeated_offset is in use */
    bool has_met_old_format; /* a compaction since the start has kept messages of the formats 0 and 1 */
    bool is_uncleanable;     /* compaction met unreadable data; it is retried after the next start */
    int32_t failure_count;   /* of the compactions since the last one that succeeded */
};

#endif
