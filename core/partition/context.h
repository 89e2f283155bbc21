/* core/partition/context.h -- what a partition sees of the shard that owns it.
 *
 * The shard (core/shard) has one context, and each of its partitions points to it. It holds the shard's services, the
 * work queues that its partitions share, and the listener through which a partition reports to the shard.
 *
 * Core:    the owning shard, except for `progress`.
 * Memory:  embedded in the shard, which closes every partition before it calls partition_context_fini().
 */
#ifndef RINGMAIN_CORE_PARTITION_CONTEXT_H
#define RINGMAIN_CORE_PARTITION_CONTEXT_H

#include "core/dirs/log_dirs.h"
#include "core/partition/node_limits.h"
#include "core/partition/partition.h"
#include "core/partition/producer_budget.h"
#include "core/partition/write_queue.h"
#include "io/base/hash.h"

#include <stdatomic.h>

struct append_group;
struct follow_scratch;
struct log_history;
struct remote_shard;

/* Serves consumers the offsets below the local start (core/tier/read). */
struct partition_remote_reader {
    /* Never waits: it fills in bytes, an error or `awaits_remote`. No batch at or above `below` is returned.
     * False: no remote record follows the fetch offset, so the read continues at the local start. */
    bool (*read)(struct partition_remote_reader *reader, struct partition *partition, struct partition_read *read,
                 int64_t below);
    /* See partition_load_history(). */
    enum err (*load_history)(struct partition_remote_reader *reader, struct partition *partition, int64_t offset,
                             int32_t leader_epoch, struct log_history **history);
    /* True: `ref` was one of its own, and is released. */
    bool (*release)(struct partition_remote_reader *reader, struct log_ref *ref);
};

/* Every call from a partition up to its shard. None of them may be NULL. */
struct partition_listener {
    /* More of the log is durable, or a producer snapshot was written. */
    void (*persisted)(struct partition *partition);
    /* A follower's append or truncation has ended. */
    void (*follow_ended)(struct partition *partition);
    void (*high_watermark_moved)(struct partition *partition);
    /* The log is about to be truncated, so compaction must stop. */
    void (*stop_compaction)(struct partition *partition);
    /* The log is truncated to `offset`; -1: it is emptied and restarts at another offset. */
    void (*truncated)(struct partition *partition, int64_t offset);
    /* The checkpoint files must be written now. The shard calls follow_checkpoint_done() afterwards. */
    void (*checkpoint_needed)(struct partition *partition);
    void (*corruption_found)(struct partition *partition, const struct log_damage *corruption);
    /* A replicated partition came online or went offline, or its leader, replicas or ISR changed. */
    void (*role_changed)(struct partition *partition);
    /* A follower has caught up and may join the ISR, or is stalled and must leave it: partition_isr_propose(). */
    void (*isr_change_due)(struct partition *partition);
    /* Has the cluster fenced this broker, as far as the broker can know? */
    bool (*is_broker_isolated)(const struct partition *partition);
    /* Have its heartbeats had a gap in which it may have been fenced, or is it fenced? */
    bool (*may_be_replaced)(const struct partition *partition);
    /* May it have been fenced, although Kafka's session would not have expired yet? */
    bool (*may_be_fenced_early)(const struct partition *partition);
};

struct partition_context {
    struct io *io;
    struct mem *mem;
    const struct partition_listener *listener;
    const struct broker_config *config;
    const struct image *image; /* the newest metadata, also while it is being applied; NULL: none yet */
    struct metrics *metrics;   /* NULL: nothing is counted */
    struct log_dirs *dirs;
    struct node_limits *limits;
    struct journal *journals[LOG_DIRS_MAX]; /* by log directory; NULL: none */
    int64_t appended_bytes[LOG_DIRS_MAX];   /* by log directory, since the start */
    int32_t broker_id, data_shards;
    const struct shard_map *shard_map;      /* NULL: there is only one shard */
    struct remote_shard *remote;            /* NULL: the broker does not use tiered storage */
    struct partition_remote_reader *reader; /* likewise */

    int32_t jobs;     /* blocking jobs in flight, which a shutdown waits for */
    bool resigned;    /* the broker is shutting down: nothing waits for other replicas any more */
    bool is_stopping; /* the logs are being closed: nothing is appended any more */
    bool must_retry;  /* memory, descriptors or space ran out: the shard applies the image again */

    struct {                                   /* append.c */
        struct list queued;                    /* partitions with appends from this iteration of the event loop */
        struct io_hook hook;                   /* the shard's; calls partition_append_queue() for each of them */
        struct append_group *group;            /* scratch buffer */
        int64_t uncounted_bytes[LOG_DIRS_MAX]; /* written, and not yet reported to log_dirs */
        uint64_t suspect_dirs; /* an append has failed there; the shard's next tick checks the directories */
    } appends;
    struct write_queues writes;
    struct {                                             /* flush.c */
        struct list unflushed, short_interval, flushing; /* partitions with bytes that are not durable */
        int flushing_count;
        int waiting_count;           /* of `unflushed`, those that no request waits for */
        int64_t counted_ns, turn_ns; /* when they were counted, and when the next one may be flushed early */
        struct io_timer timer;
    } flush;
    struct {                 /* follow.c */
        int32_t count;       /* appends and truncations in progress */
        struct list running; /* the same, oldest first */
        int64_t refused_ns;  /* when one last failed with KAFKA_STORAGE_ERROR; 0: never */
        /* Truncations that wait for the next checkpoint, and for the running one. */
        struct list next_checkpoint, running_checkpoint;
        struct follow_scratch *scratch; /* a spare scratch buffer; NULL: none */
        uint64_t background_turn;       /* the last iteration of the event loop with background appends */
        size_t background_bytes;        /* in it */
    } follows;
    struct {                 /* stalled_followers.c */
        struct list watched; /* of struct replicas */
        struct io_timer timer;
    } stalls;
    struct {                      /* the control shard reads these to find a shard that is blocked on its disk */
        _Atomic(uint32_t) writes; /* incremented before and after each write on the event loop */
        _Atomic(uint32_t) polls;  /* of stalled_disk_poll() */
        _Atomic(bool) has_stalled_follower; /* by the last of those polls */
    } progress;
    struct {                        /* stalled_disk.c */
        int64_t rejoin_ns;          /* replicas outside the ISR do not fetch before this time */
        struct io_timer *idle_poll; /* the poll's timer while it runs at its longest interval; otherwise NULL */
        int64_t resumed_ns;         /* of the last poll that was late, as after a pause of the process */
        int64_t stepped_down_ns;    /* when a partition last stepped down */
    } handover;
    struct throttle leader_throttle, follower_throttle;
    struct producer_budget producer_budget;
};

/* The caller has zeroed the context and set io and mem. After ERR_NO_MEMORY it still calls partition_context_fini(). */
enum err partition_context_init(struct partition_context *context) MUST_CHECK;
void partition_context_fini(struct partition_context *context);

#endif
