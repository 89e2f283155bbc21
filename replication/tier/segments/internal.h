/* replication/tier/segments/internal.h -- the structs behind tiering.h, and the calls between the files of this module.
 * */
#ifndef RINGMAIN_REPLICATION_TIER_SEGMENTS_INTERNAL_H
#define RINGMAIN_REPLICATION_TIER_SEGMENTS_INTERNAL_H

#include "core/metrics/metrics.h"
#include "core/partition/context.h"
#include "core/partition/remote_log.h"
#include "core/tier/read/remote_read.h"
#include "core/sender/broker_sender.h"
#include "core/shard/shard_data.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "io/reactor/scatter.h"
#include "replication/tier/segments/tiering.h"

#include <stdatomic.h>

/* Knowledge of the catalog or the metadata that is older than this starts no work. */
#define TIERING_FRESH_NS (5 * NS_PER_SECOND)

/* ---- the control shard ---- */

/* One partition of __remote_log_metadata. */
struct catalog_cursor {
    struct list link;      /* in a queue of `fetches` or `lookups` */
    struct list trim_link; /* in a queue of `trims` */
    int32_t index;
    int32_t node_id;     /* that was asked last */
    uint32_t generation; /* of the request in flight */
    bool is_loaded;      /* it has reached the high watermark */
    enum { CURSOR_IDLE, CURSOR_SENT, CURSOR_DELIVERING } state;
    int64_t first_offset, next_offset; /* -1: the log start offset has to be looked up */
    int64_t log_start_offset;
    int64_t sent_ns, paused_until_ns;
    int64_t trim_offset, next_trim_offset;
    struct tiering_bad_records bad;
};

struct tiering {
    const struct cluster_node *node;
    struct controller_channel *channel;
    const struct image *image; /* NULL: none was applied yet */
    struct arena arena;        /* of the settings and the private keys */
    struct s3_settings settings;
    struct tier_worker **workers;        /* by data shard */
    _Atomic(int) block;                  /* enum tiering_block; the data shards read it */
    _Atomic(int64_t) deletion_failed_ns; /* on any shard; 0: the last DELETE has succeeded */
    struct remote_fetch_quota fetch_quota;
    bool is_stopping;
    int stopping_workers;

    struct { /* of __remote_log_metadata */
        struct channel_call call;
        struct create_topics_request request;
        struct arena arena;
        struct io_timer timer;
        bool is_running;
    } creation;

    /* catalog_reader.c and catalog_trim.c */
    struct broker_sender fetches, lookups, trims;
    struct uuid topic_id;
    uint64_t ignored_hash; /* of the ringmain.tier.ignored.metadata.records with which it is being read */
    uint32_t generation;   /* grows whenever the topic has to be read again from its start */
    struct catalog_cursor **cursors;
    int32_t cursor_count, cursor_capacity; /* those beyond the count are unused, or NULL */
    int32_t delivery_count;
    struct io_timer resume_timer;
    int64_t next_trim_ns;

    struct {                                 /* catalog_move.c */
        struct tiering_preparation *request; /* NULL: none is running */
        struct io_scatter scatter;
        bool has_failed;
    } move;
};

struct delivered_record {
    struct catalog_record record;
    int64_t offset;
    int32_t catalog_partition;
    int shard;
    bool is_topic_unknown; /* if it was deleted, its segments may be on a shard that the map has forgotten */
};

struct delivered_position {
    int32_t catalog_partition;
    struct catalog_position position; /* current_ns -1: unchanged */
};

/* What one Fetch response has brought. The control shard owns it, and all data shards read it. */
struct catalog_delivery {
    uint32_t generation;
    int32_t partition_count;
    int64_t metadata_ns; /* every shard's image has all that was committed at this time; -1: unchanged */
    struct delivered_record *records;
    struct delivered_position *positions;
    int record_count, position_count;
};

void catalog_reader_init(struct tiering *tiering);
void catalog_reader_apply(struct tiering *tiering, const struct image_topic *topic); /* NULL: there is no such topic */
void catalog_reader_start_over(struct tiering *tiering); /* catalog_reader_resume must follow */
void catalog_reader_stop(struct tiering *tiering);
bool catalog_reader_is_idle(const struct tiering *tiering);
void catalog_reader_fini(struct tiering *tiering);
const struct image_partition *catalog_cursor_partition(const struct tiering *tiering, int32_t index); /* or NULL */

/* catalog_delivery.c: takes the successful partitions of the response to the data shards. Their cursors are
 * CURSOR_DELIVERING until catalog_reader_resume is called. */
void catalog_deliver(struct tiering *tiering, const struct fetch_response_fetchable_topic_response *topic);
void catalog_reader_resume(struct tiering *tiering);
void catalog_cursor_pause(const struct tiering *tiering, struct catalog_cursor *cursor);

void catalog_move_resume(struct tiering *tiering); /* a delivery has ended */

void catalog_trim_init(struct tiering *tiering);
bool catalog_trim_is_due(struct tiering *tiering); /* true once in each interval */
/* No data shard needs a record of that partition below the offset. */
void catalog_trim_to(struct tiering *tiering, struct catalog_cursor *cursor, int64_t offset);

/* ---- a data shard ---- */

enum { TIER_RELEASED_EPOCH = INT32_MIN }; /* matches no partition */

enum tier_task_kind { TIER_UPLOAD, TIER_REMOVAL, TIER_TASK_KINDS };

struct tier_worker {
    struct tiering *tiering;
    struct io *io;
    struct shard_data *data;
    struct partition_context *context;
    struct remote_shard remote;
    uint32_t generation;
    int64_t metadata_ns; /* the shard's image has all that was committed at this time */

    struct { /* catalog_move.c; other shards read it between its calls */
        struct io_call call;
        struct catalog_offer *offers;
        uint64_t position_hash; /* equal on shards that have folded the same records */
        bool has_failed;
    } move;

    struct map by_id;       /* of struct tier_partition */
    struct list partitions; /* the same */
    struct {
        int running;
        struct list waiting; /* partitions that want to start one, in turn */
    } tasks[TIER_TASK_KINDS];
    struct fair_account uploads; /* its running ones, among those of the broker */
    struct list unconfirmed;     /* catalog_write: acknowledged, and not read back yet */
    struct broker_sender writer;
    struct txn_index_repair *repair; /* NULL: none is running */
    struct io_timer timer;
    struct io_hook hook;
    struct io_check check;
    struct {
        uint64_t number, removals;
        struct list *next; /* of the shard's partitions; NULL: no round is under way */
        int32_t walk_count;
        int32_t claim_count;           /* partitions in `by_id` that this round has seen */
        int64_t complete_image_offset; /* the image at this offset has every topic of the catalog; -1: not known */
        bool rolls;
    } round;
    int64_t opened_ns;
    int64_t rolled_ms;     /* of io_now_ns() */
    bool is_store_failing; /* that has been logged */
    bool is_stopping;
    struct io_call stop_call;
};

/* A decision that waits for the confirmation that this broker's metadata was current when it was made. */
struct tier_proposal {
    int64_t offset;
    int64_t made_ns; /* 0: there is none */
};

/* Offsets from the log start on that the catalog does not explain. */
struct tier_gap {
    int64_t end_offset; /* 0: there are none */
    int64_t list_ns;    /* when the partition's objects are listed next */
    struct s3_listing listing;
    bool is_empty, has_unlisted; /* what the bucket has there */
};

/* A partition whose remote segments this broker is responsible for: it is the leader, or the topic has been deleted and
 * it leads the partition of __remote_log_metadata that lists them. */
struct tier_partition {
    struct topic_partition key;
    struct tier_worker *worker;
    int32_t leader_epoch; /* -1: the topic has been deleted */
    int64_t since_ns;     /* when this responsibility began */
    int64_t handover_ns;  /* the previous responsibility, of this or another broker, had ended by then */
    uint64_t round;       /* in which it was last seen to hold */
    struct list link;
    struct {
        struct list running; /* uploads are in order of offset */
        struct list waiting_link;
        int64_t paused_until_ns;
    } tasks[TIER_TASK_KINDS];

    /* upload.c */
    const char *copy_problem; /* constant text; NULL: none */
    int64_t canceled_ns;      /* when an upload was last given up */
    bool is_refused;          /* the store has refused its last PUT, perhaps because of the object's name */
    struct {                  /* producer_chain.c: the snapshot at the end of the last segment that was read */
        uint8_t *bytes;
        size_t length;
        int64_t offset;
        bool is_known;
    } producers;

    struct tier_gap gap;
    struct { /* resume.c: the objects of a partition that is held back while the catalog cannot be read */
        struct s3_listing listing;
        int64_t list_ns; /* not before this time */
        bool is_empty;
    } probe;

    /* retention.c and removal.c */
    int64_t next_expiry_ns;
    int64_t covered_offset; /* remote segments hold all offsets from the log start up to here */
    struct tier_proposal new_start, deletion, purge;
    int64_t deletable_offset; /* finished segments that end below it may be deleted */
    bool needs_full_scan;     /* for abandoned uploads and unfinished deletions */
};

struct tier_worker *worker_open(struct tiering *tiering, struct shard_data *data);
void worker_close(struct tier_worker *worker);
void worker_stop(struct io_call *call); /* of stop_call */
/* False: memory ran out, and the delivery must be repeated. */
bool worker_take(struct tier_worker *worker, const struct catalog_delivery *delivery) MUST_CHECK;
/* For each partition of the catalog that this broker leads, the first record that this shard still needs; else 0. */
void worker_needed_offsets(const struct tier_worker *worker, int64_t *offsets);
struct tier_partition *worker_find(const struct tier_worker *worker, struct uuid topic_id, int32_t index);
/* The replica, if it is online and this broker still leads it in the same epoch; otherwise NULL. */
struct partition *worker_led_partition(const struct tier_partition *owner);
/* True: the partition may start a task. Otherwise it is visited again when it may. */
bool worker_may_start(struct tier_partition *owner, enum tier_task_kind kind);
void worker_visit_soon(struct tier_partition *owner, enum tier_task_kind kind);
void worker_count(const struct tier_partition *owner, enum metric metric, uint64_t count);
/* Lists the partition's objects. Without memory, the request does not start. */
void worker_list(const struct tier_partition *owner, const char *topic, struct s3_listing *listing, const char *token);
void worker_note_store(struct tier_worker *worker, const struct s3_request *request); /* logs failure and recovery */
bool worker_catalog_is_fresh(const struct tier_worker *worker, struct uuid topic_id, int32_t index);

static inline enum tiering_block worker_block(const struct tier_worker *worker)
{
    return (enum tiering_block)atomic_load_explicit(&worker->tiering->block, memory_order_relaxed);
}

static inline bool tiering_permits_uploads(enum tiering_block block)
{
    return block == TIERING_UNBLOCKED || block == TIERING_UPLOADS_ONLY;
}

static inline bool worker_has_confirmed(const struct tier_worker *worker, const struct tier_proposal *proposal)
{
    return proposal->made_ns > 0 && worker->metadata_ns >= proposal->made_ns;
}

/* catalog_writer.c. A write that has failed may still be in the topic. */
struct catalog_write {
    void (*done)(struct catalog_write *write, enum err err); /* never inside a call of catalog_writer.c */
    const struct catalog_record *record;                     /* stays as it is until done() */
    struct list link;                                        /* initialized by the user */
    int64_t deadline_ns;
    int32_t catalog_partition;
    int64_t offset;
};
void catalog_writer_init(struct tier_worker *worker);
/* False: that partition of the catalog has no leader, or memory is short. */
bool catalog_write_start(struct tier_worker *worker, struct catalog_write *write) MUST_CHECK;
/* After a successful write: done() runs again when this shard has folded the record. */
void catalog_write_await(struct tier_worker *worker, struct catalog_write *write);
void catalog_write_cancel(struct catalog_write *write); /* done() will not run; harmless at any time */
void catalog_writer_confirm(struct tier_worker *worker);

/* upload.c */
void upload_visit(struct tier_partition *owner, struct partition *partition);
void upload_cancel_all(struct tier_partition *owner); /* one that is reading its segment ends a moment later */
bool upload_has_id(const struct tier_partition *owner, struct uuid id);
/* Why the first segment that is not in the store stays local; NULL: it can be uploaded now. */
const char *upload_obstacle(const struct tier_worker *worker, const struct partition *partition, int64_t offset);

/* producer_chain.c. The first makes owner->producers a state between the local start and the pending offset, from where
 * the local segments are replayed; false: not yet. */
bool producer_chain_prepare(struct tier_partition *owner, struct partition *partition, int64_t pending_offset);
enum err producer_chain_restore(const struct tier_partition *owner, struct producer_state *state) MUST_CHECK;
enum err producer_chain_save(struct tier_partition *owner, struct producer_state *state, int64_t offset) MUST_CHECK;
void producer_chain_forget(struct tier_partition *owner);

/* retention.c */
void retention_apply_local(struct tier_worker *worker, struct partition *partition);
void retention_roll(struct partition *partition);
void retention_visit(struct tier_partition *owner, struct partition *partition);

/* resume.c */
void resume_visit(struct tier_partition *owner, struct partition *partition); /* it is held back */

/* gap.c */
void gap_visit(struct tier_partition *owner, struct partition *partition);
void gap_forget(struct tier_partition *owner);
/* Every replica: local segments that were removed before their upload are a hole, which a repair fetches again. */
void gap_check_missing_front(struct partition *partition);

/* txn_index_repair.c */
void txn_index_repair_visit(struct tier_worker *worker, struct partition *partition);
void txn_index_repair_cancel(struct tier_worker *worker); /* worker->repair is NULL a moment later */

/* removal.c */
void removal_visit(struct tier_partition *owner, struct partition *partition); /* NULL: the topic has been deleted */
void removal_cancel_all(struct tier_partition *owner);

#endif
