/* replication/tier/bucket/internal.h -- what the files of this folder share; see bucket.h. */
#ifndef RINGMAIN_REPLICATION_TIER_BUCKET_INTERNAL_H
#define RINGMAIN_REPLICATION_TIER_BUCKET_INTERNAL_H

#include "core/partition/partition.h"
#include "core/tier/objects/backup.h"
#include "core/tier/s3/s3.h"
#include "io/base/duration.h"
#include "io/base/why.h"
#include "io/reactor/scatter.h"
#include "replication/tier/bucket/bucket.h"

/* A backup writes its objects one at a time: the committed offsets and the share groups' start offsets by partition,
 * the schemas, the bounds, and last the metadata. */
struct bucket_backup {
    struct s3_request request;
    struct backup_writer writer;
    int32_t item, item_count;
    int32_t first_share_item;
    uint64_t *digests; /* by item: of what this broker has written; 0: nothing */
    uint64_t digest;   /* of the item that is being written */
    int64_t rewrite_ns;
    bool is_incomplete; /* a coordinator was loading */

    struct io_call call; /* collects the bounds from one data shard after the other */
    int shard;
    struct backup_bounds *bounds;
    size_t bounds_count;
    int64_t outdated_ms; /* by then, newer bounds should have replaced these */
};

struct bucket_schemas {
    struct io_call call;
    struct uuid topic_id;
    uint8_t *buffer; /* NULL: the call only finds the offsets and the capacity */
    size_t length, capacity;
    int64_t next_offset, end_offset;
    enum err err; /* ERR_AGAIN: the next round may succeed */
    struct partition_read read;
    struct io_op op;
};

enum { BUCKET_SAMPLES_MAX = 16 };

struct bucket_claim {
    struct io_timer timer;
    struct io_call call;
    int shard, poll_count;
    bool is_complete; /* the shards have read all of __remote_log_metadata */
    bool has_owner;
    int64_t newest_ms; /* of the sample, if it has an owner */
    int key_count;
    char keys[BUCKET_SAMPLES_MAX][OBJECT_KEY_SIZE]; /* manifests of listed segments */
    int64_t waiting_since_ns;                       /* for another broker's claim; 0: it is not waiting */
    int64_t unread_since_ns;                        /* likewise, for __remote_log_metadata */
};

/* The last backup, before a clean shutdown. */
struct bucket_last_backup {
    struct bucket_leave *leave; /* NULL: it is not under way */
    struct io_timer deadline;
    bool is_over; /* no round begins any more */
};

/* How far the catalog has been read, while it has fewer records than the last heartbeat. */
struct bucket_behind {
    int64_t since_ns; /* the last change; 0: it has not been compared */
    int64_t record_count;
    bool is_loaded;
};

/* The heartbeats under this broker's id, before this process writes any. */
struct bucket_watch {
    int64_t began_ms;   /* by the wall clock */
    int64_t changed_ns; /* 0: none has been read */
    int64_t time_ms;    /* in the last one */
    int change_count;
    bool has_other_writer;
};

/* Why the cluster may still turn out to be a copy. */
enum bucket_doubt { BUCKET_DOUBT_NONE, BUCKET_DOUBT_HEARTBEAT, BUCKET_DOUBT_CATALOG };

struct bucket_heartbeat {
    struct io_timer timer;
    struct s3_request request;
    char text[BACKUP_HEARTBEAT_BYTES];
    bool has_begun, has_stopped;
    int64_t first_epoch; /* of this process; -1: it has not registered yet */
    struct bucket_behind behind;
    struct bucket_watch watch;
    enum bucket_doubt doubt;
};

struct check_segment;

struct bucket_check {
    struct io_timer timer;
    struct s3_listing listing;
    struct io_call call;
    char topic[256]; /* the partition that is being checked; they are visited in order */
    struct uuid topic_id;
    int32_t partition;
    int64_t missing_count, unknown_count; /* of all partitions so far */
    int64_t archived_count;
    const char *finding; /* of the last complete check; constant text; NULL: none */

    /* Of the partition: */
    bool is_comparable;
    int64_t first_offset, pending_offset, record_offset; /* of its catalog, before the listing */
    struct check_segment *segments;
    size_t count, capacity;
    int64_t missing, unknown;
    char first_missing[OBJECT_KEY_SIZE];
};

struct bucket {
    const struct cluster_node *node;
    struct tiering *tiering;
    struct groups *groups;
    struct shares *shares;
    const _Atomic bool *has_registry; /* otherwise _schemas is an ordinary topic */
    const int64_t *broker_epoch;      /* -1: not registered yet */
    const struct image *image;
    struct s3_client *client;
    const char *prefix;
    char location[BUCKET_LOCATION_SIZE];

    struct uuid id;          /* of __remote_log_metadata; zero: it does not exist */
    int32_t undeleted_count; /* of topics, in the last image in which this broker wrote the metadata */
    bool is_owner, writes_metadata, is_read_only, is_stopping;
    bool is_minority;     /* most brokers have another bucket or prefix */
    bool is_busy, is_due; /* a round is running; another one follows it at once */
    int call_count;       /* that are running on any shard */
    int64_t retry_ms;
    enum err problem;
    char why[WHY_SIZE];
    struct io_timer timer;
    struct s3_request request;
    char owner_text[BACKUP_OWNER_BYTES];

    struct bucket_claim claim;
    struct bucket_backup backup;
    struct bucket_schemas schemas;
    struct bucket_last_backup last;
    struct bucket_heartbeat heartbeat;
    struct bucket_check check;
};

enum err bucket_timer_start(struct bucket *bucket, struct io_timer *timer, int64_t delay_ms) MUST_CHECK;
/* bucket_is_stopped waits for the call. Its back() begins with bucket_call_end, and returns if that is false. */
void bucket_call_start(struct bucket *bucket, int shard, struct io_call *call);
bool bucket_call_end(struct bucket *bucket) MUST_CHECK;
void bucket_end_round(struct bucket *bucket, enum err err, const char *why);
/* These nine end the round. The finding continues a sentence about this broker's prefix. */
void bucket_claim_start(struct bucket *bucket);     /* there is no owner object */
void bucket_claim_confirm(struct bucket *bucket);   /* it names this cluster */
void bucket_heartbeat_check(struct bucket *bucket); /* the same; it comes first */
void bucket_accept(struct bucket *bucket);
void bucket_refuse_copy(struct bucket *bucket);
void bucket_refuse_other_history(struct bucket *bucket);
void bucket_refuse_other_writer(struct bucket *bucket);
void bucket_put_owner(struct bucket *bucket);
void bucket_refuse_location(struct bucket *bucket, const char *finding);
/* `own` is this broker's location. */
bool bucket_location_is_minority(const struct image *image, const char *own);
bool bucket_location_may_claim(const struct image *image, const char *own);
void bucket_backup_start(struct bucket *bucket);    /* ends the round */
void bucket_backup_fini(struct bucket *bucket);     /* also forgets what has been written */
void bucket_heartbeat_start(struct bucket *bucket); /* it ends by itself when the cluster is no longer the owner */
/* Writes the last one, which says that the broker has stopped. After an error, done() does not run. */
enum err bucket_heartbeat_stop(struct bucket *bucket, void (*done)(struct s3_request *request)) MUST_CHECK;
/* False: this broker saves no schemas. Otherwise one of the two that follow goes on to the backup's next item. */
bool bucket_schemas_start(struct bucket *bucket) MUST_CHECK;
void bucket_backup_skip(struct bucket *bucket);
void bucket_backup_put_schemas(struct bucket *bucket, struct slice bytes, uint64_t digest);
void bucket_schemas_fini(struct bucket *bucket);
void bucket_check_schedule(struct bucket *bucket);
void bucket_check_fini(struct bucket *bucket);

#endif
