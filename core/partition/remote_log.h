/* core/partition/remote_log.h -- the remote segments of a partition, as its data shard sees them (KIP-405).
 *
 *   log start          local start            tiered end            log end
 *       [ only in the store |  in the store and here  |   only here    ]
 *
 * replication/tier/segments keeps each shard's catalog up to date, for leaders and followers alike. A shard has the
 * segments of every partition that shard_map_find() gives it, also of those without a replica on this broker.
 *
 * Core: the partition's shard. Memory: segments and names are valid until the event loop runs anything else, so a
 * caller copies what it needs. The partition must have a log.
 */
#ifndef RINGMAIN_CORE_PARTITION_REMOTE_LOG_H
#define RINGMAIN_CORE_PARTITION_REMOTE_LOG_H

#include "core/tier/catalog/catalog.h"
#include "core/metrics/metrics.h"
#include "core/tier/objects/chunks.h"
#include "core/tier/s3/s3.h"

struct partition;
struct partition_context;

/* How far a shard has read one partition of __remote_log_metadata. */
struct catalog_position {
    int64_t next_offset;
    int64_t current_ns;  /* it has every record that was committed at this time; -1: it is still loading */
    bool has_bad_record; /* one could not be decoded, so nothing is deleted on the strength of this partition */
};

/* partition_context.remote points to it, or is NULL on a broker without tiered storage. */
struct remote_shard {
    struct s3_client *store;
    const struct chunks_private_key *private_keys;
    int private_key_count;
    struct catalog catalog;
    struct catalog_position *positions;
    int32_t position_count; /* 0: __remote_log_metadata has not been read yet */
    int64_t enabled_ns;     /* when tiering was last turned on for one of the shard's open replicas */
    int64_t handover_ns;    /* when the shard last became a leader, or gave up the work for a partition */
    struct io_hook *hook;   /* runs after a replica has been held back; may be NULL */
    struct {                /* the last download that failed for a lasting reason, until that object is read again */
        struct topic_partition partition;
        int64_t start_offset, failed_ns;
        enum err err; /* ERR_OK: there is none */
        char key[OBJECT_KEY_SIZE];
    } unreadable;
};

/* NULL while the shard knows nothing of that topic's partitions. */
const struct catalog_position *remote_shard_position(const struct remote_shard *remote, struct uuid topic_id,
                                                     int32_t partition);

/* For catalog_segment_name() and catalog_segment_by_epoch(). NULL: the partition has no remote segments. */
const struct catalog_log *remote_log_of(const struct partition *partition);
/* Whether the catalog has all that was committed to it at that time of io_now_ns(). With 0: whether it is loaded. */
bool remote_log_is_current(const struct partition *partition, int64_t since_ns);
/* Extends leader epochs that were rebuilt from the local segments back to the log start, as far as the remote segments
 * have them. False: not yet, so a lost branch may count as part of the log. */
bool remote_log_complete_epochs(const struct partition *partition) MUST_CHECK;
/* The segment of this log's lineage that holds the offset, or else the next one above it. Records and aborted
 * transactions of the segment at or above span.end_offset belong to another branch of the log and must be ignored. */
struct catalog_span remote_log_span_from(const struct partition *partition, int64_t offset);
/* The first offset at or above `offset` that is not in the store. */
int64_t remote_log_covered_end(const struct partition *partition, int64_t offset);
/* The first offset that has yet to be uploaded; at least the local start. The tiered end is one less. Segments before a
 * purge marker do not count. */
int64_t remote_log_pending_offset(const struct partition *partition);

/* The finished segment with the latest leader epoch that ends last, unless it precedes a purge marker; NULL: none. */
const struct catalog_segment *remote_log_last_segment(const struct partition *partition);
/* The log has neither records nor their leader epochs, and there are remote segments or the catalog cannot tell yet. */
bool remote_log_may_precede(const struct partition *partition);
/* For a replica that has just been elected or opened, before it takes its role. While remote_log_may_precede, it
 * behaves like a leader that has stepped down, until replication/tier/segments/resume.c releases it. */
void remote_log_hold_back(struct partition *partition);
void remote_log_release(struct partition *partition);

/* A replica of __remote_log_metadata is written however full its disk is: an upload needs two small records there
 * before it can free a segment. */
bool remote_log_is_catalog(const struct partition *partition);

/* Gives up the remote records below the offset. A follower reports the new start to its leader. */
void remote_log_advance_start(struct partition *partition, int64_t offset);

/* Adds to a counter of the shard and, unless `partition` is NULL, to that of its topic. */
void remote_log_count(struct partition_context *context, struct partition *partition, enum metric metric,
                      uint64_t count);

#endif
