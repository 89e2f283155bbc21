/* core/shard/shard_data.h -- all partitions of one shard: the role of Kafka's ReplicaManager and LogManager.
 *
 * A partition belongs to the shard that shard_map_find() returns. The metadata image says which partitions exist, and
 * shard_data_apply() carries that out: it recovers or creates logs, deletes those that are gone, and passes on changes
 * of configuration, leader and ISR.
 *
 * Periodic work, each by its own Kafka key: retention (log.retention.check.interval.ms), recovery-point checkpoints
 * (log.flush.offset.checkpoint.interval.ms), log-start checkpoints (log.flush.start.offset.checkpoint.interval.ms),
 * flushes of what nobody waits for (ringmain.flush.interval.ms and .bytes, flush.ms, flush.messages),
 * expiry of idle producers (producer.id.expiration.check.interval.ms).
 *
 * Invariants: the map holds every partition of the applied image that belongs to this shard, and no others but those in
 * state DELETING; one apply runs at a time, further ones wait in order; after shard_data_stop() nothing is started.
 *
 * Core:    the owning shard.
 * Memory:  from io_mem of the shard. The images are held by the caller until the apply of the next one is done.
 * Errors:  a partition whose log cannot be opened is OFFLINE, the others are not touched; one for which there is no
 *          memory stays CREATING and is tried again every few seconds.
 */
#ifndef RINGMAIN_CORE_SHARD_SHARD_DATA_H
#define RINGMAIN_CORE_SHARD_SHARD_DATA_H

#include "core/partition/partition.h"
#include "io/base/hash.h"

struct broker_config;
struct metrics;
struct image;
struct log_dirs;
struct node_limits;
struct shard_data;
struct shard_map;

/* What a person should hear of. Called on the owning shard. */
struct shard_data_events {
    void (*damaged)(struct shard_data_events *events, const struct partition *partition,
                    const struct log_damage *damage);
    /* A partition with followers, or that follows: it has come online or gone, or an image has changed it. For who
     * fetches for it (follow.h) and asks for its ISR (lead.h). */
    void (*role)(struct shard_data_events *events, struct partition *partition);
    /* A follower may join the ISR, or must leave it: partition_isr_propose. */
    void (*isr_change_due)(struct shard_data_events *events, struct partition *partition);
    /* Asked: has the cluster gone on without this node, as far as that can be known here? */
    bool (*is_left_out)(struct shard_data_events *events);
    bool (*may_be_replaced)(struct shard_data_events *events, int64_t now_ns);
    bool (*may_be_fenced_early)(struct shard_data_events *events, int64_t now_ns);
    /* It lies in another log directory (log_dir_move.h). */
    void (*moved)(struct shard_data_events *events, struct partition *partition);
};

struct shard_data_options {
    struct log_dirs *dirs;              /* the node's, shared by all shards; outlives this */
    const struct broker_config *config; /* changed with shard_data_configure */
    int32_t broker_id;
    int32_t data_shards;
    struct shard_map *shard_map;      /* the node's; outlives this. NULL: there is only one shard */
    struct node_limits *limits;       /* the node's; outlives this. NULL: the shard has limits of its own */
    struct shard_data *first;         /* the node's first shard, whose journals all share. NULL: this is it */
    struct shard_data_events *events; /* NULL: nobody listens */
    struct metrics *metrics;          /* of this shard; NULL: nobody counts */
};

enum err shard_data_open(struct io *io, const struct shard_data_options *options, struct shard_data **data) MUST_CHECK;
/* After shard_data_stop's answer, or when nothing was ever applied. */
void shard_data_close(struct shard_data *data);

/* The shard that owns a partition. Any shard may call this, with the `data` of any shard. */
int shard_data_owner(const struct shard_data *data, struct uuid topic_id, int32_t index);
/* NULL: not on this shard. One hash look-up. */
struct partition *shard_data_find(struct shard_data *data, struct uuid topic_id, int32_t index);

/* Makes this shard's partitions what `image` says. done() comes after the last log is open or gone; never inside the
 * call. The struct and both images stay untouched until then; the image stays in use until the next apply is done. */
struct shard_data_apply {
    void (*done)(struct shard_data_apply *apply);
    const struct image *image;
    int32_t opened_count, failed_count; /* out */
    struct list _link;
    int32_t _pending;
    bool _deleted, _creating, _repairs;
};
void shard_data_apply(struct shard_data *data, struct shard_data_apply *apply);
/* A new snapshot of the broker's configuration (intervals, expiry); kept until the next. */
void shard_data_configure(struct shard_data *data, const struct broker_config *config);

/* Clean stop: no more periodic work, appends in flight are finished, everything flushed, producer snapshots and
 * checkpoints written. done() says whether all of it worked (only then may the clean shutdown marker be written). */
enum shard_stop_step { SHARD_STOP_BEGIN, SHARD_STOP_WRITE, SHARD_STOP_EACH, SHARD_STOP_END };
struct shard_data_stop {
    void (*done)(struct shard_data_stop *stop);
    /* Every log that the start has found was opened or is known as a stray. While a log directory is stalled, the
     * others may then get their markers before done(). */
    bool may_close_early;
    enum err err;
    enum shard_stop_step _step;
    uint64_t _dirs;        /* that the steps apply to */
    uint64_t _closed_dirs; /* those that have been through them without an error */
    bool _is_early;        /* the steps run again for the remaining directories */
    bool _together;
    struct list *_next; /* the partition that the step comes to */
};
void shard_data_stop(struct shard_data *data, struct shard_data_stop *stop);
/* The node is about to stop: what waits for other replicas, and what would from now on, is answered as by one that does
 * not lead any more. They may be down for longer than anybody waits. */
void shard_data_resign(struct shard_data *data);
bool shard_data_is_stopping(const struct shard_data *data); /* then no image may be applied any more */

/* Local retention of a tiered partition: its segments that end at or below `offset` are in remote storage. They are
 * deleted after the next checkpoint that makes recovery independent of them, usually within seconds. */
void shard_data_drop_local(struct partition *partition, int64_t offset);

struct io *shard_data_io(struct shard_data *data);
struct partition_context *shard_data_context(struct shard_data *data);
const struct image *shard_data_newest_image(const struct shard_data *data); /* also while it is applied; NULL: none */
/* Whether any broker has the partition, according to the image that is being applied or the last one. */
bool shard_data_partition_exists(struct shard_data *data, struct uuid topic_id, int32_t index);
/* Grows whenever a partition leaves the list below: what was kept of it from an earlier turn may be gone. */
uint64_t shard_data_removals(const struct shard_data *data);
int64_t shard_data_dirty_bytes(const struct shard_data *data);
void shard_data_read_journals(const struct shard_data *data, struct journal_stats *sum);
/* Since it looked for something to compact; 0 while it is at work. */
int64_t shard_data_cleaner_idle_ms(const struct shard_data *data);
/* Every partition of this shard in order of creation, for DescribeLogDirs and metrics. */
struct list *shard_data_partitions(struct shard_data *data);
#define PARTITION_OF(at) CONTAINER_OF(at, struct partition, _shard.link)

#endif
