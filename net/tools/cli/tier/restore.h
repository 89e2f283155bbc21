/* net/tools/cli/tier/restore.h -- `ringmain tier restore` writes the log directories of one node from a bucket.
 *
 *   restore.c           the command, and what it prints
 *   restore_owner.c     whether the cluster that owns the bucket is still running
 *   restore_metadata.c  the image of the new cluster: the backup, and the topics that only their objects prove
 *   restore_segments.c  the catalog, from the manifests; each partition's offsets, leader epochs and producer state
 *   restore_shares.c    the start offsets of share groups
 *   restore_schemas.c   the log of the schema registry
 *   restore_losses.c    the ranges of offsets that are not restored, and why
 *   restore_check.c     what else is lost or cannot be read
 *   restore_files.c     the metadata log, __remote_log_metadata, __consumer_offsets, and the logs of all partitions
 *
 * The directories look like those of a node that has run alone and holds the only replica of every partition. Its logs
 * are empty and begin where the uploaded records end. The node gets its meta.properties last, after the bucket has been
 * given its new owner, so an interrupted restore cannot be mistaken for a finished one.
 *
 * A rehearsal leaves the owner object alone, and sets remote.log.copy.disable on __remote_log_metadata, which makes
 * every broker of the new cluster read-only (replication/tier/bucket/bucket.h).
 *
 * Thread, memory, errors: see tier.h.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TIER_RESTORE_H
#define RINGMAIN_NET_TOOLS_CLI_TIER_RESTORE_H

#include "core/tier/catalog/catalog.h"
#include "core/meta/image.h"
#include "net/tools/cli/tier/tier.h"

enum restore_cause {
    RESTORE_MISSING,       /* they had been uploaded */
    RESTORE_TOPIC_MISSING, /* the same, but all objects of the topic are gone, as after its deletion */
    RESTORE_NOT_UPLOADED,
    RESTORE_EXPIRED, /* or missing; they do not count as lost */
};

struct restore_loss {
    enum restore_cause cause;
    int64_t start_offset, end_offset; /* the end is exclusive */
};

struct restore_partition {
    int64_t start_offset, end_offset; /* of the restored records; the local log begins at the end */
    int64_t former_end_offset;        /* at the time of the backup */
    int64_t former_start_offset;      /* the same, or that of the last upload if it is higher */
    int64_t uploaded_offset;          /* the same */
    bool has_bounds;                  /* the backup has those three */
    int32_t bounds_epoch;             /* the latest leader epoch of the replica that has saved uploaded_offset */
    int64_t expiring_offset;          /* as in backup_bounds; -1: not known */
    int64_t skipped_offset;           /* the start of the first segment that is incomplete; INT64_MAX: none */
    bool has_objects;
    int32_t leader_epoch; /* the highest one that is known to have been used */
    struct manifest_epoch *epochs;
    int epoch_count;
    struct slice producer_snapshot; /* at the end offset; null: none */
    int64_t gap_count;              /* offsets between the start and the end that are in no segment */
    struct restore_loss *losses;
    int loss_count;
    bool is_resolved;
};

enum restore_mode { RESTORE_DRY_RUN, RESTORE_REHEARSAL, RESTORE_TAKEOVER };

struct restore_object {
    const char *key;
    struct slice bytes;
};

struct restore {
    struct cli *cli;
    struct tier_store store;
    enum restore_mode mode;
    bool is_forced, is_refused; /* only a dry run goes on after a refusal */
    struct backup_owner former, owner;
    struct uuid backup_id;   /* zero: there is no backup */
    int64_t backup_ms;       /* when its metadata was written, by the writer's clock */
    bool is_backup_outdated; /* it is of an earlier cluster, or days older than the last upload */
    struct slice metadata;
    struct restore_object *bounds;
    int bounds_count;
    const char **notes;
    int note_count;
    bool has_lost_offsets; /* that had been uploaded */

    struct image *image;
    struct restore_partition **partitions; /* by the topic's position in the image, and by partition */
    struct uuid *adopted;                  /* topics whose settings are not known */
    int adopted_count;
    struct catalog catalog;
    struct backup_share *shares; /* sorted by group */
    int share_count;
    struct slice schemas; /* the log of _schemas; null: none */
    int64_t next_producer_id;
    int64_t offset_count, clamped_count, aborted_count;
};

/* After a listing of the backup folder, which it may replace. False: the owner is running, or that is not known. */
bool restore_check_owner(struct restore *restore) MUST_CHECK;
bool restore_read_metadata(struct restore *restore) MUST_CHECK; /* sets the image and allocates the partitions */
bool restore_read_segments(struct restore *restore) MUST_CHECK;
bool restore_read_shares(struct restore *restore) MUST_CHECK;       /* after the segments */
bool restore_read_schemas(struct restore *restore) MUST_CHECK;      /* after the segments */
bool restore_check_objects(struct restore *restore) MUST_CHECK;     /* after the segments; false: it cannot go on */
bool restore_check_directories(struct restore *restore) MUST_CHECK; /* they must be empty or absent */
bool restore_write_files(struct restore *restore) MUST_CHECK;

void restore_add_loss(struct restore *restore, struct restore_partition *partition, enum restore_cause cause,
                      int64_t start_offset, int64_t end_offset); /* an empty range is ignored */
void restore_report_losses(struct restore *restore); /* adds those at both ends of each partition, and prints all */
struct json *restore_losses_json(const struct restore *restore, const struct image_topic *topic);

/* The records of share groups for one of the `count` partitions of __share_group_state, and of __consumer_offsets. */
void restore_add_share_state(const struct restore *restore, int32_t index, int32_t count, struct backup_writer *writer);
void restore_add_share_groups(const struct restore *restore, int32_t index, struct arena *scratch,
                              struct backup_writer *writer);

/* NULL: the image has no such partition. `topic` may be NULL. */
struct restore_partition *restore_partition_of(const struct restore *restore, const struct image_topic *topic,
                                               int32_t partition);
struct producer_state;
/* Aborts the open transactions from *offset on, and advances that. `to` has MARKER_BATCH_BYTES for each producer.
 * Returns the length of the markers. */
size_t restore_put_abort_markers(struct restore *restore, const struct producer_state *state, uint8_t *to,
                                 int64_t *offset, int32_t leader_epoch, int64_t now_ms);
bool restore_has_schemas(const struct restore *restore, const struct image_topic *topic); /* for that topic */
int32_t restore_new_epoch(const struct restore_partition *partition);
struct uuid restore_random_id(const struct restore *restore);
/* Reports that this object of the backup is corrupt. Always false. */
bool restore_corrupt(struct restore *restore, const char *key);
void restore_remark(struct restore *restore, const char *format, ...) PRINTF_LIKE(2, 3); /* what is not a problem */

#endif
