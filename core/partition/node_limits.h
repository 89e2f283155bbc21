/* core/partition/node_limits.h -- the limits that all data shards of a broker share, other than memory.
 *
 * None of them is divided by the number of shards, so a shard that works alone can use what a broker with one shard
 * could. docs/decisions/budgets.md describes each of them.
 *
 * Core:    any data shard, without locks. Each has its own accounts, and its own entry in the cleaners' queue.
 * Memory:  embedded in the broker, which outlives its shards.
 */
#ifndef RINGMAIN_CORE_PARTITION_NODE_LIMITS_H
#define RINGMAIN_CORE_PARTITION_NODE_LIMITS_H

#include "core/partition/throttle.h"
#include "io/base/budget.h"

enum { NODE_SHARDS_MAX = 256, NODE_REMOTE_POOLS = 4 };

/* A limit that is divided equally among the shards that use some of it at the moment. The caller supplies the total,
 * which may change at any time. Two shards that start in the same instant may together exceed it by one item. */
struct fair_limit {
    _Atomic(int64_t) _used;
    _Atomic(int) _user_count;
};

struct fair_account { /* zero-initialize, and set `limit` */
    struct fair_limit *limit;
    int64_t used;
    int _other_count; /* of users, at the last fair_account_limit() */
    bool _is_idle;
};

/* The most that the account may use now: its share, or less while other shards still use more than theirs. */
int64_t fair_account_limit(struct fair_account *account, int64_t total);
/* Its share as of the last fair_account_limit(). This reads nothing that is shared. */
int64_t fair_account_share(const struct fair_account *account, int64_t total);
void fair_account_add(struct fair_account *account, int64_t amount); /* negative: returns it */
/* An idle account has no share. While others are active, it may keep only what fits into half of the total. */
void fair_account_set_idle(struct fair_account *account, bool is_idle);

/* Shards get the cleaner's buffer in the order of their requests, and several at once if their offset maps fit. */
struct cleaner_queue {
    int _shard_count;
    struct cleaner_queue_entry {
        _Atomic(int64_t) bytes; /* 0: the shard neither waits nor compacts */
        _Atomic(int64_t) since_ns, active_ns;
        _Atomic(bool) is_running;
    } _entries[NODE_SHARDS_MAX];
};

/* True: the shard has the bytes until it leaves. False: it keeps its position, and must call again soon. */
bool cleaner_queue_enter(struct cleaner_queue *queue, int shard, int64_t bytes, int64_t total, int64_t now_ns);
/* Whether the shard has entered, and what it requested is still not available. */
bool cleaner_queue_must_wait(struct cleaner_queue *queue, int shard, int64_t total, int64_t now_ns);
/* The shard's next step is due at this time. One that is a minute late, as on a hung drive, no longer delays others. */
void cleaner_queue_renew(struct cleaner_queue *queue, int shard, int64_t due_ns);
void cleaner_queue_leave(struct cleaner_queue *queue, int shard);
int cleaner_queue_running_count(const struct cleaner_queue *queue, int64_t now_ns); /* at least 1 */

struct disk_report_slot { /* leader/stalled_followers.c */
    _Atomic(int32_t) broker_id;
    _Atomic(int64_t) until_ns; /* its last report of a bad disk counts until then */
};

struct node_limits {
    struct budget dirty_bytes; /* a total of 0: the kernel's limit is not known */
    struct budget fetch_sessions;
    struct throttle_rate leader_rate, follower_rate, move_rate;
    struct fair_limit remote_cache[NODE_REMOTE_POOLS], uploads;
    struct cleaner_queue cleaners;
    struct disk_report_slot disk_reports[256]; /* by a hash of the broker id */
    _Atomic(int64_t) producer_ids;             /* the sum of the shards' counts (producer_budget.h) */
    _Atomic(int64_t) producer_id_floor;     /* a log has had an id just below it that the metadata had not given out */
    _Atomic(uint32_t) descriptor_shortages; /* counts up when a shard cannot open a file, so that all close idle ones */
};

void node_limits_init(struct node_limits *limits, int data_shards, int64_t dirty_bytes, int32_t fetch_session_slots);

#endif
