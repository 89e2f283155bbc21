/* replication/tier/segments/tiering.h -- uploads sealed segments to the object store and expires them: the role of
 * Kafka's RemoteLogManager and TopicBasedRemoteLogMetadataManager (KIP-405). core/tier/read reads them.
 *
 *   control shard   catalog_reader.c   fetches __remote_log_metadata and delivers its records to the data shards
 *                   catalog_trim.c     deletes the records that no segment needs any more
 *                   catalog_move.c     moves a partition's list of segments to the shard of its new replica
 *   data shards     worker.c           folds the records, and visits each partition once a second
 *                   upload.c           leader: COPY_STARTED, three objects, COPY_FINISHED
 *                   producer_chain.c   the producer snapshots that go with them
 *                   retention.c        every replica: local retention. Leader: the log start offset
 *                   gap.c              leader: a log start offset whose records cannot be found
 *                   resume.c           elected with an empty log: continues it after the remote segments
 *                   removal.c          leader: DELETE_STARTED, three objects, DELETE_FINISHED
 *                   catalog_writer.c   produces those records with acks=all
 *                   txn_index_repair.c every replica: rebuilds a corrupt transaction index
 *
 * The rules that keep every offset from the log start readable:
 *   1. A segment is uploaded only when it is durable and below the last stable offset, and every CRC matches.
 *   2. A local segment is deleted only when finished remote segments of this log's lineage cover it, as read back from
 *      __remote_log_metadata after tiering was turned on. Segments before a purge marker (catalog.h) do not count.
 *   3. Retention moves the log start only on metadata that was confirmed to be current after the decision.
 *   4. A finished remote segment is deleted only when it ends below the log start of every in-sync replica, and this
 *      broker is confirmed to have been the leader after that start was chosen. Every later leader has that start, so a
 *      deletion that is delayed does no harm. One that is elected uncleanly may not, so a segment of a later leader
 *      epoch stays, and a broker without current metadata deletes nothing. Deleting the topic needs the same
 *      confirmation.
 *   5. Turning tiering off also deletes segments above the log start. The leader first writes a purge marker, and then
 *      confirms that tiering is still off. Whoever sees it turned on again later therefore finds the marker.
 *
 * Core: control shard, unless a function says otherwise. Memory: each shard's own. Errors: everything is retried; a
 * store or catalog that is unavailable only makes local segments stay.
 */
#ifndef RINGMAIN_REPLICATION_TIER_SEGMENTS_TIERING_H
#define RINGMAIN_REPLICATION_TIER_SEGMENTS_TIERING_H

#include "core/metrics/metrics.h"
#include "core/tier/s3/settings.h"
#include "io/base/why.h"
#include "replication/cluster/controller_channel.h"

struct partition;
struct tiering;

struct tiering_options {
    const struct cluster_node *node; /* its data shards are open and do not run yet */
    struct controller_channel *channel;
    const struct broker_config *config; /* outlives the broker */
    char *(*environment)(const char *name);
};

/* Blocking. Sends nothing before a tiered topic or __remote_log_metadata exists. */
enum err tiering_open(const struct tiering_options *options, struct tiering **opened, char why[WHY_SIZE]) MUST_CHECK;
const struct s3_settings *tiering_settings(const struct tiering *tiering);

/* After shard_map_apply, and before any shard gets the image. done() may run inside the call. `tiering` may be NULL. */
struct tiering_preparation {
    void (*done)(struct tiering_preparation *preparation);
    const struct image *image;
};
void tiering_prepare(struct tiering *tiering, struct tiering_preparation *request);

/* For these four `tiering` may be NULL. */
void tiering_apply(struct tiering *tiering, const struct image *image); /* every shard has applied it */
void tiering_stop(struct tiering *tiering);                             /* does not wait for the store */
bool tiering_is_stopped(const struct tiering *tiering);                 /* no log is in use any more */
void tiering_close(struct tiering *tiering); /* when it is stopped or never ran, before the data shards are closed */

/* While the bucket may belong to another cluster, no object is uploaded or deleted. Retention goes on while
 * the owner is only unknown, as during an outage of the store, and on a read-only broker. */
enum tiering_block {
    TIERING_UNBLOCKED,
    TIERING_UPLOADS_ONLY, /* the cluster is the owner, or a copy of it that has not been recognized yet */
    TIERING_OWNER_UNKNOWN,
    TIERING_FOREIGN_OWNER,
    TIERING_READ_ONLY,
    TIERING_OTHER_LOCATION, /* this broker's bucket, prefix or endpoint is not the cluster's */
};
void tiering_set_block(struct tiering *tiering, enum tiering_block block);

/* The invalid records that this broker has read in one partition of __remote_log_metadata. */
struct tiering_bad_records {
    int64_t first_offset, last_offset; /* of those that cannot be decoded, ignored or not; -1: none */
    bool stops_deletions;
    bool has_corrupt;   /* a batch is damaged, so a segment's record may be among them */
    bool has_misplaced; /* one belongs in another partition, which cannot be ignored */
};
/* NULL: there is no such partition, or `tiering` is NULL. */
const struct tiering_bad_records *tiering_bad_records_in(const struct tiering *tiering, int32_t catalog_partition);

/* The sum of the offsets up to which this broker has read __remote_log_metadata. False: it has not reached the end of
 * every partition. */
bool tiering_count_catalog_records(const struct tiering *tiering, int64_t *count) MUST_CHECK;

struct tiering_status {
    int64_t local_start_offset, pending_upload_offset;
    int64_t remote_bytes, copy_lag_bytes, delete_lag_bytes;
    int32_t remote_segments, copy_lag_segments, delete_lag_segments;
    const char *copy_state; /* constant text: what the upload is doing or waiting for */
    bool is_blocked;        /* the bucket is not known to be the cluster's */
};
/* On the partition's shard. False: it is not a tiered partition with a log, or `tiering` is NULL. */
bool tiering_status_of(const struct tiering *tiering, const struct partition *partition,
                       struct tiering_status *status) MUST_CHECK;
void tiering_clear_gauges(struct metrics *metrics);
/* Fills in the partition's own numbers, and adds its gauges to the shard's. Only a leader has gauges. */
void tiering_read_metrics(const struct partition *partition, const struct tiering_status *status,
                          struct metrics *metrics, struct metrics_remote *own);

#endif
