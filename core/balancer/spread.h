/* core/balancer/spread.h -- plans replica assignments, for the balancer and for the commands.
 *
 * `wanted` of each partition starts as its current replicas and ends as the plan. Only usable brokers get replicas or
 * become preferred leaders. Only the replacement of a lost replica may leave a partition on fewer racks. No file system
 * crosses the disk limit, in whatever order the running and the planned moves end; so the space that a plan frees is
 * only used by the next one.
 *
 * A broker's share of the bytes, of the replicas and of each topic is in proportion to its capacity. Its share of the
 * leaders and their traffic is equal. Traffic never moves data. docs/decisions/balancer.md has the reasons.
 *
 * Pure and deterministic. Memory: the caller's, and an arena; a function that returns false has exhausted it.
 */
#ifndef RINGMAIN_CORE_BALANCER_SPREAD_H
#define RINGMAIN_CORE_BALANCER_SPREAD_H

#include "io/base/arena.h"

#include <stdbool.h>
#include <stdint.h>

enum { SPREAD_DIR_UNKNOWN = -1, SPREAD_DIR_FAILED = -2 };

/* The goals, the most urgent first. */
enum spread_reason {
    SPREAD_LOST_BROKER,
    SPREAD_FAILED_DIR,
    SPREAD_RACKS,
    SPREAD_DISK_LIMIT,
    SPREAD_NEW_BROKER,
    SPREAD_TOPIC,
    SPREAD_BYTES, /* and replica counts */
    SPREAD_DIRS,  /* bytes between the directories of a broker, which includes a new directory's share */
    SPREAD_LEADERS,
    SPREAD_REASON_COUNT
};

/* Why a goal up to SPREAD_DISK_LIMIT is not reached. */
enum spread_obstacle {
    SPREAD_NO_LEADER,
    SPREAD_NO_BROKER, /* every usable broker has a replica already or is in the wrong rack */
    SPREAD_NO_SPACE,  /* every possible receiver would exceed the disk limit */
    SPREAD_NO_SIZE,
    SPREAD_NO_REPLICA, /* nothing on the full disk may move, or other files fill it */
    SPREAD_OBSTACLE_COUNT
};

/* An online log directory. The sizes come from one DescribeLogDirs response, which may be older than the assignment:
 * they only tell the capacity, the size of other files, and which directories share a file system. */
struct spread_dir {
    int32_t broker;                    /* an index; the directories of a broker are adjacent */
    int64_t total_bytes, usable_bytes; /* of its file system; total_bytes <= 0: unknown */
    int64_t log_bytes;                 /* the sum of all replicas in that response, future ones included */
    bool is_cordoned;
};

struct spread_broker {
    int32_t id;
    int32_t rack;    /* equal numbers: the same rack */
    bool is_usable;  /* running, measured, and neither cordoned nor being drained */
    bool is_lost;    /* not usable, and spread_plan replaces its replicas */
    bool only_gives; /* balancing moves no replica to it */
    bool is_avoided; /* nor a leadership, and a replica that has to move prefers the other brokers */
    bool lacks_rack; /* it has no broker.rack */

    /* Results, by `wanted`. */
    int64_t load;            /* bytes */
    int32_t replicas, first; /* how many it has, and of how many it is the preferred leader */
};

/* A partition with a running move, whoever started it, is described by its target, with `is_moving` and `leaving`. */
struct spread_partition {
    int32_t topic;   /* equal numbers: the same topic, whose partitions are adjacent */
    int64_t bytes;   /* of one complete replica, without remote segments */
    int64_t traffic; /* bytes per second between clients and the leader, smoothed */
    int32_t *wanted; /* indexes into `brokers`; the first is the preferred leader */
    int32_t *dirs;   /* for each of `wanted`, an index into `dirs` or SPREAD_DIR_*. NULL: all are unknown */
    int32_t count;
    const int32_t *leaving; /* indexes into `dirs`: where a running move will delete a replica */
    int32_t leaving_count;
    int32_t factor;      /* what spread_grow and spread_shrink aim for; `wanted` has the capacity. 0: no change */
    uint64_t lagging;    /* a bit for each of the first 64 places in `wanted` whose replica is not in sync */
    bool is_pinned;      /* it cannot be reassigned, because it has no leader to copy from */
    bool is_moving;      /* it gets no other move */
    bool has_moved;      /* the balancer has moved a replica since its last empty plan: only a repair moves one again */
    bool has_new_leader; /* the same for a move of the leader only, which no other such move follows */
    bool is_excluded;    /* it only leaves lost brokers and failed directories */
    bool is_unmeasured;  /* `bytes` is unknown, so it stays, and spread_plan only pursues goals up to the disk limit */
};

struct spread {
    struct spread_broker *brokers;
    int32_t broker_count;
    struct spread_partition *partitions;
    int32_t partition_count;
    const struct spread_dir *dirs; /* a broker without any has an unknown capacity */
    int32_t dir_count;
};

struct spread_limits {
    int32_t disk_percent;      /* of a file system; 0: no limit */
    int32_t tolerance_percent; /* balancing starts this far from a broker's share, and aims for less than half of it */
    int64_t least_bytes;       /* a smaller distance from the share starts nothing */
    int64_t least_traffic;     /* the same in bytes per second */
    bool only_repairs;         /* only the goals up to SPREAD_DISK_LIMIT, for example while a broker is down */
    uint64_t unfinished;       /* from the previous plan, or 0 */
};

enum spread_kind {
    SPREAD_MOVE_REPLICAS, /* reassign to the partition's `wanted`; new replicas belong in its `dirs` */
    SPREAD_MOVE_DIR,      /* AlterReplicaLogDirs on broker `to` */
    SPREAD_MOVE_LEADER,   /* `wanted` is only reordered */
};

/* A partition has at most one reassignment, and one move between directories for each replica that stays. Every move
 * is safe without the others. After a reassignment that changes wanted[0], the caller elects that replica. */
struct spread_move {
    enum spread_kind kind;
    enum spread_reason reason;
    int32_t partition;        /* an index */
    int32_t from, to;         /* indexes into `brokers`; the most urgent pair if several replicas move */
    int32_t from_dir, to_dir; /* indexes into `dirs`, or SPREAD_DIR_* */
    int64_t bytes;            /* to copy */
    int32_t _survivors;       /* of a partition with lost replicas; those with the fewest come first */
};

struct spread_problem {
    enum spread_reason reason;
    enum spread_obstacle obstacle;
    int32_t count;             /* of replicas, or of file systems for SPREAD_DISK_LIMIT */
    int32_t broker, partition; /* indexes of the first case; the partition is -1 for SPREAD_DISK_LIMIT */
};

struct spread_plan {
    struct spread_move *moves; /* the most urgent first */
    int32_t move_count;
    struct spread_problem problems[(SPREAD_DISK_LIMIT + 1) * SPREAD_OBSTACLE_COUNT]; /* the most urgent first */
    int32_t problem_count;
    int64_t bytes;       /* of all moves */
    uint64_t unfinished; /* opaque: what has started, so that the next plan continues it inside the tolerance */
};

/* Pursues all goals. It changes `wanted`, `dirs` and `lagging` of the partitions. */
bool spread_plan(struct spread *spread, const struct spread_limits *limits, struct arena *arena,
                 struct spread_plan *plan) MUST_CHECK;
const char *spread_reason_name(enum spread_reason reason);       /* such as "lost_broker" */
const char *spread_obstacle_text(enum spread_obstacle obstacle); /* sentences with the cause and what to do */

/* For the commands, which pass the disk limit as the size of each file system. With less than 1 MiB/s of traffic in
 * all, leaders are evened out by count. These functions may change `is_excluded` and `traffic`. */

void spread_count(struct spread *spread); /* sets load, replicas and first of the brokers */
/* Moves all replicas away from the broker with this index. Its `replicas` tells how many have to stay. */
bool spread_drain(struct spread *spread, int32_t broker, struct arena *arena) MUST_CHECK;
/* Adds replicas to partitions that have fewer than their `factor`, as far as usable brokers have space. */
bool spread_grow(struct spread *spread, struct arena *arena) MUST_CHECK;
/* Removes replicas from partitions that have more than their `factor`: first those that are not in sync, then those on
 * unusable brokers, then those that share a rack, then those on the fullest brokers. The preferred leader goes last. */
void spread_shrink(struct spread *spread);
/* Spreads partitions over the racks. Then evens out each topic, bytes and replica counts, and last the preferred
 * leaders and their traffic. */
bool spread_even(struct spread *spread, struct arena *arena) MUST_CHECK;

#endif
