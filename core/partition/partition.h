/* core/partition/partition.h -- one partition as its shard owns it: log, producers, watermarks, and who waits for them.
 *
 *   start_offset        last_stable_offset    high_watermark      end_offset
 *        v                       v                  v                  v
 *   [ readable by everybody      | not by read_committed | not replicated ]
 *
 * Invariants:
 *   1. start <= last stable <= high watermark <= end; the high watermark never moves back while the partition is led
 *      here. It rises in partition_advance_high_watermark() only. With one replica it follows the log's end, or what
 *      of it is durable (high_watermark.c); with several what they have (lead.h); elsewhere its leader's (follow.h).
 *   2. Batches enter the log in the order of partition_append(), also when some of them are rewritten off the loop.
 *   3. A waiter is in at most one list and is called at most once; whoever takes it out of the list forgets it.
 *   4. An append is answered exactly once: by done(), or by a partition_cancel_append() that returns true.
 *   5. All appends that reach a partition in one turn of the loop go out in one write at its end (group append); while
 *      one is on its way through the ring, those that come wait.
 *
 *                   log is open              a write or flush fails
 *   CREATING ---------------------> ONLINE -------------------------> OFFLINE     any of them -> DELETING: the image
 *       |  the log cannot be opened                                      ^        has it no more; it is freed when
 *       +----------------------------------------------------------------+        nobody holds its log
 *
 *                            CREATING    ONLINE            OFFLINE       DELETING
 *   log                      NULL        open, not sealed  any           any
 *   appends are answered     at once     when written,     at once       at once
 *                                        acks=all durable
 *   appends wait for flush   none        some              none          none
 *   waits for its flush      no          in one of the shard's lists     no
 *   reads                    refused     yes               refused       refused
 *   in the shard's map       yes         yes               yes           no
 *
 * Whatever writes the log or its directory needs a permit (permits.h). partition_check() says the rest.
 *
 * Core:    the shard that owns the partition. partition_validate() is pure and runs on any shard.
 * Memory:  the caller owns appends and record bytes from the call until the answer, reads until they are released.
 * Errors:  Kafka's codes, as answers to clients: sources are Kafka's LogValidator, UnifiedLog, Partition,
 *          ReplicaManager.
 * Next:    append.c (hot path), flush.c, partition.c; context.h for what it sees of its shard
 */
#ifndef RINGMAIN_CORE_PARTITION_PARTITION_H
#define RINGMAIN_CORE_PARTITION_PARTITION_H

#include "core/clients/client_name.h"
#include "core/log/log.h"
#include "core/producers/producer_state.h"
#include "core/partition/state.h"
#include "core/partition/watch.h"
#include "core/wire/compress.h"
#include "io/base/arena.h"
#include "io/base/bytes.h"
#include "io/reactor/io.h"

struct image_partition;
struct metrics;
struct mirror_run;
struct partition_context;
struct replicas;

enum partition_state {
    PARTITION_CREATING, /* its log is being made or loaded: clients are told to try again */
    PARTITION_ONLINE,
    PARTITION_OFFLINE,  /* its log directory failed */
    PARTITION_DELETING, /* for clients it is gone */
};

struct partition {
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch, partition_epoch;
    enum partition_state state;
    bool leads;    /* this broker is the leader */
    bool internal; /* a topic of the broker's own (__consumer_offsets ...) */
    int32_t replica_count;
    int32_t isr_count;
    int _dir; /* of log_dirs */
    int64_t high_watermark;
    int64_t lag; /* of a follower: records that its leader has confirmed and this node does not have */
    struct wait_queue waits;           /* fetches that wait for bytes or for a change */
    struct wait_queue replica_waits;   /* likewise of followers, which read to the log's end */
    struct replicas *replicas;         /* lead.h; NULL: there is one, or another broker leads */
    struct log *log;                   /* NULL while CREATING */
    const struct topic_config *config; /* of the shard's current image */
    const struct image_partition *image; /* likewise; NULL: it is being deleted */
    const char *topic;                 /* name, NUL-terminated, the partition's own copy */

    struct partition_counts counts;
    struct partition_tiered tiered;
    struct producer_state producers;
    struct permits permits;
    struct partition_context *_context;
    struct log_listener _listener;
    struct partition_appends _appends;
    struct partition_waiting _waiting;
    struct partition_uncommitted _uncommitted;
    struct partition_flush_state _flush;
    struct partition_role _role;
    struct partition_follower _follower;
    struct partition_repair *_repair; /* repair.h; NULL: the log is intact, as far as is known */
    struct partition_checkpoint _checkpoint;
    struct partition_snapshots _snapshots;
    struct partition_producer_budget _producer_budget;
    struct partition_shard_state _shard;
    struct partition_cleaner _cleaner;
    struct partition_mirror _mirror;
};

/* ---- append ----------------------------------------------------------------------------------------------------- */

/* Of partition_check_leadership (lead.h). */
struct partition_roll_call {
    void (*done)(struct partition_roll_call *call); /* perhaps inside the call */
    int16_t error;
    int64_t _number, _due_ns;
    struct list _link;
};

struct partition_append {
    /* Set by the caller: */
    void (*done)(struct partition_append *append);
    uint8_t *records; /* one batch in the request's frame; base offset and leader epoch are patched in place */
    size_t length;
    int16_t acks;
    bool by_coordinator;         /* made by the broker itself: neither sequences nor verification are looked at */
    bool has_previous;           /* its connection has an earlier batch of this producer that is not acknowledged, */
    int32_t previous_sequence;   /* and that ends here */
    bool may_be_deferred;        /* its connection allows that, and another broker may have led */
    int32_t deferred_epoch;      /* the leader epoch of the deferral that it remembers; 0: none */
    uint64_t guard;              /* of partition_begin_verification, when the coordinator has agreed; 0: none */
    int16_t transaction_version; /* of markers: of the transaction that they end */
    bool ends_interrupted;       /* as in struct producer_terms */
    bool is_conditional;         /* it fails with NOT_ENOUGH_REPLICAS unless it gets the base offset required_offset */
    int64_t required_offset;
    struct mirror_run *run; /* a mirror's batches; NULL: any other append */
    /* Called on the partition's shard, only for a new producer id (producer_budget.h). NULL: the broker's own batch. */
    struct client_name (*name_client)(const struct partition_append *append);

    /* The answer. error: a Kafka code. */
    int16_t error;
    bool waited_for_replicas;                 /* with waits_ns: a follower came last, not the leader's disk */
    bool is_stranded;                         /* its client had better ask another node (lead.h) */
    bool follows_refusal;                     /* the cause of NOT_ENOUGH_REPLICAS is that earlier batch */
    bool is_deferred;                         /* an earlier batch may have gone to an earlier leader */
    bool is_of_flood;                         /* its client creates too many producer ids, and is to be throttled */
    bool lacks_memory;                        /* the cause of KAFKA_STORAGE_ERROR is not the disk */
    int64_t base_offset;                      /* -1 on error */
    int64_t log_append_time_ms;               /* -1 with CreateTime */
    int64_t log_start_offset;                 /* -1 when not known */
    const char *error_message;                /* constant text; NULL: none */
    struct batch_record_error *record_errors; /* in the arena of partition_validate */
    int32_t record_error_count;
    int32_t leader_epoch; /* of the partition, for the hints of KIP-951 */
    int64_t waits_ns;     /* since when it waited for the device; 0: it did not */

    /* Between partition_validate and the answer: */
    struct partition_convert *convert; /* not NULL: partition_convert has to run before partition_append */
    struct batch_header header;
    int64_t last_offset;
    struct list link;         /* the caller's until partition_append and from done() on */
    bool _waits;              /* in the log: may be cancelled */
    struct metrics *_metrics; /* of its shard, while it waits */
    struct partition_roll_call _roll_call; /* while it waits with an error */
    int64_t _last_call;                    /* of partition_fail_if_isolated; 0 at first */
};

/* Everything about a batch that needs no state: sizes, CRC, magic, counts, deltas, timestamps (LogValidator's checks,
 * in Kafka's order). Runs on the connection's shard, so that a hot partition's shard has only the append to do. On
 * false the answer is in `append`. */
bool partition_validate(const struct topic_config *config, int64_t wall_ms, struct arena *arena,
                        struct partition_append *append) MUST_CHECK;
/* What partition_validate leaves open where a topic asks for it: the records of a compressed batch looked at, and
 * packed in the topic's codec. Milliseconds: for a job. The rules are copied: the topic's configuration may change. */
struct partition_convert {
    struct batch_rules rules;
    enum compress_codec codec;
    int level;
    /* The caller's, partition_convert_bytes() long, for the result or the list of records at fault. */
    uint8_t *buffer;
    size_t capacity;
    /* Out, for partition_convert_finish: */
    struct batch_verdict verdict;
    struct batch_header header;
    size_t length; /* in the buffer; 0: the batch stays as it is */
    bool accepted;
};
size_t partition_convert_bytes(const struct partition_append *append);
/* In a job: touches only the append and its buffer; takes what it needs from `mem` and gives it back. */
void partition_convert(struct partition_append *append, struct mem *mem);
/* Takes the result over into the arena of partition_validate; the buffer is the caller's again. On false the answer is
 * in `append`. */
bool partition_convert_finish(struct partition_append *append, struct arena *arena) MUST_CHECK;
/* What a shard may decompress: of one batch, and in one iteration of its event loop. The latter is in bytes of lz4 or
 * snappy, of which it takes about 1 ms. A byte of gzip or zstd counts eight times. */
enum { PARTITION_SMALL_BATCH_BYTES = 256 << 10, PARTITION_ITERATION_BYTES = 2 << 20 };
/* Does the work of partition_convert and partition_convert_finish at once, if the batch only needs validation, is valid
 * and fits into *budget_bytes, which it reduces. False: the append is unchanged, and a job decides. Keeps no memory. */
bool partition_validate_small(struct partition_append *append, struct mem *mem, size_t *budget_bytes) MUST_CHECK;
/* Replaces partition_validate for a batch that the broker made itself, uncompressed: nothing is checked. */
void partition_prepare(struct partition_append *append, uint8_t *records, size_t length);
/* done() is called later, never inside. append passed partition_validate and, where asked for, partition_convert; or
 * partition_prepare. One that was refused may come too (error says why): its answer says where the log begins. */
void partition_append(struct partition *partition, struct partition_append *append);
/* Before a client's transactional batch is appended (KIP-890). A Kafka error code; NONE and *guard 0: its transaction
 * is open here, nobody has to be asked; otherwise the transaction coordinator has to agree, and the append carries the
 * guard. bumps_epoch: the client has transaction.version 2. */
int16_t partition_begin_verification(struct partition *partition, const struct batch_header *header, bool bumps_epoch,
                                     uint64_t *guard);
/* The client's timeout is over: when the batch is in the log and only waits to be durable, it is answered here with
 * REQUEST_TIMED_OUT: true. False: done() will be called. */
bool partition_cancel_append(struct partition_append *append) MUST_CHECK;
/* Where readers do not see the end of the log yet, since it is on its way to the device: done() comes when they see
 * what is there now, or with an error. False: there is nothing to wait for. May be cancelled like an append. */
bool partition_await_shown(struct partition *partition, struct partition_append *wait);

/* ---- read ------------------------------------------------------------------------------------------------------- */

enum partition_isolation { PARTITION_READ_UNCOMMITTED = 0, PARTITION_READ_COMMITTED = 1 };

struct partition_read {
    /* Set by the caller: */
    void (*done)(struct partition_read *read);
    int64_t fetch_offset;
    int32_t max_bytes;
    int32_t current_leader_epoch; /* -1: not checked */
    int32_t last_fetched_epoch;   /* -1: not checked (KIP-595) */
    int32_t replica_id;           /* -1: a consumer */
    bool may_follow;              /* a consumer that may read here what another broker leads (KIP-392) */
    bool accepts_buffered;        /* as in struct log_read */
    bool is_old_consumer;         /* it may fail at a batch that follows one without records */
    bool verifies;                /* a follower; see struct log_verification */
    bool _was_noted;              /* the same fetch of a follower has read before; false at first */
    bool is_stranded;             /* out, with an error: the consumer is to be disconnected (stalled_disk.h) */
    enum partition_isolation isolation;
    union {      /* small, or every fetch takes more memory */
        struct { /* a consumer with read_committed: room for what it has to leave out */
            struct log_aborted *aborted;
            int aborted_capacity;
        };
        struct {                          /* a follower */
            int64_t replica_start_offset; /* of its log */
            int64_t replica_epoch;        /* its broker epoch; -1: not said */
        };
    };

    /* The answer. */
    int aborted_count; /* above aborted_capacity: there was no room for all, the read has to be made again */
    int16_t error;
    bool hot;
    bool lacks_memory; /* the cause of KAFKA_STORAGE_ERROR is not the disk */
    bool is_remote_failure; /* the error comes from remote storage */
    /* A follower is to be answered at once: its next fetch is waited for (partition_check_leadership). */
    bool is_called;
    bool lacks_nothing; /* with bytes, for the check of a repair: their gaps are from compaction */
    bool is_unverified; /* the bytes that are sent have to be read again with `verifies` */
    int32_t offset_count; /* with bytes: as in struct log_read */
    int64_t high_watermark, last_stable_offset, log_start_offset; /* -1 on error */
    int32_t leader_epoch;
    int32_t diverging_epoch; /* -1: none */
    int64_t diverging_end_offset;
    struct log_ref *ref;   /* holds the bytes; given back with partition_release_read on this shard; NULL: no bytes */
    io_file file;          /* IO_NONE: the bytes came from remote storage and are at `data` */
    bool awaits_remote;    /* there are no bytes yet, because they are in remote storage */
    bool is_pending;       /* without bytes: some are below the reported end, and a watch will signal them */
    bool is_in_older_segment; /* with bytes: as in struct log_read */
    union {
        int64_t pos;
        const uint8_t *data;
    };
    size_t length;            /* may be above max_bytes when the first batch is larger: KIP-74 decides at the request */
    size_t first_batch_bytes; /* <= length */
    struct partition *partition; /* whose bytes they are, for partition_taken */

    struct log_read _log_read;
    struct log_aborted_load _aborted_load;
};

/* Finds the bytes; copies nothing. True: answered; false: the device has to be asked, done() will be called. */
bool partition_read(struct partition *partition, struct partition_read *read) MUST_CHECK;
struct log_verification partition_verification(const struct partition *partition); /* for a copy of its batches */
/* The high watermark and the last stable offset as readers are told them. Without followers they include the records
 * that were acknowledged with acks=1 and cannot be read yet, so that no reader stops before those. */
int64_t partition_reported_end(const struct partition *partition);
int64_t partition_reported_stable(const struct partition *partition);
void partition_refuse_read(struct partition_read *read, int16_t error); /* on any shard, for one that holds no bytes */
void partition_release_read(struct partition_read *read);
void partition_release_ref(struct partition *partition, struct log_ref *ref); /* the same for a read that is gone */
/* So many of the bytes found were taken. While the read holds them. */
void partition_taken(struct partition *partition, uint64_t bytes, int32_t replica_id, bool is_remote);

/* ---- watermarks and changes -------------------------------------------------------------------------------------- */

int64_t partition_log_start(const struct partition *partition);
/* The part of it that the checkpoint file has, so that no crash undoes it. Only this is reported to a leader. */
int64_t partition_durable_start(const struct partition *partition);
void partition_save_start(struct partition *partition); /* has that file written now, if the offset has advanced */
int64_t partition_log_end(const struct partition *partition);
/* Where readers of committed records stop: the oldest open transaction, at most the high watermark. */
int64_t partition_last_stable(const struct partition *partition);
/* Whoever waits has to look again: log start, leader epoch or state are others. */
void partition_moved(struct partition *partition);
void partition_followers_move(struct partition *partition); /* only followers have to; also before `replicas` changes */
/* DeleteRecords (KIP-107): -1 is the high watermark. A Kafka error code; the new start in *low_watermark. */
int16_t partition_delete_records(struct partition *partition, int64_t offset, int64_t *low_watermark);
/* OffsetForLeaderEpoch (KIP-101, KIP-279): UNDEFINED is -1, -1. */
int16_t partition_epoch_end(struct partition *partition, int32_t current_leader_epoch, int32_t leader_epoch,
                            int32_t *epoch, int64_t *end_offset);
/* Asserts the invariants above, and those of its log, between two turns. */
void partition_check(const struct partition *partition);
struct io *partition_io(const struct partition *partition); /* of the shard that owns it */
/* For shard_data: answers who waits and takes the log away. */
void partition_offline(struct partition *partition);
void partition_append_queue(struct partition *partition); /* the shard's turn-end hook */
/* NONE, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR or
 * UNKNOWN_TOPIC_OR_PARTITION. */
int16_t partition_check_access(const struct partition *partition, int32_t current_leader_epoch);
/* The same without an epoch, or NOT_ENOUGH_REPLICAS: for what the broker itself appends with acks=all. */
int16_t partition_check_append(const struct partition *partition);
/* The ISR that acks=all needs: min.insync.replicas, capped at the replication factor (core/meta/assignment.h). */
int32_t partition_min_isr(const struct partition *partition);

#endif
