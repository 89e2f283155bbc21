/* core/tier/catalog/catalog.h -- the remote segments of partitions: a fold of the records of __remote_log_metadata.
 *
 *   COPY_STARTED --> COPY_FINISHED --> DELETE_STARTED --> DELETE_FINISHED: the segment is forgotten
 *         '---------------------------------^
 *
 * As in Kafka, other transitions and updates of unknown segments are dropped. Only a segment in COPY_FINISHED is read.
 * Segments may overlap, because replicas roll at different offsets.
 *
 * Lineage. After an unclean election the catalog can hold records that are no longer part of the log. A segment counts
 * only as far as its leader epochs agree with those of the log, which may be for a part of it.
 *
 * Purge markers. Before a leader deletes the segments of a partition whose tiering was turned off, it writes an update
 * whose segment id is the topic's id. Kafka drops it, since there is no such segment. The segments that were started
 * before it stay readable, but may be deleted at any time, even after tiering has been turned on again.
 *
 * Invariants: a catalog_log has its segments in order of their start offsets.
 * Pure; one thread. Memory: from the mem. Pointers to segments are valid until the next catalog_apply.
 * Rules: Kafka's RemoteLogMetadataCache and RemoteLogManager.isRemoteSegmentWithinLeaderEpochs.
 */
#ifndef RINGMAIN_CORE_TIER_CATALOG_CATALOG_H
#define RINGMAIN_CORE_TIER_CATALOG_CATALOG_H

#include "core/tier/catalog/record.h"
#include "io/base/topic_partition.h"

struct catalog_segment {
    struct uuid id;
    int64_t start_offset, end_offset; /* the end is inclusive, as in Kafka's records */
    int64_t max_timestamp_ms;
    int64_t started_ms;    /* when its copy began, by the uploader's clock */
    int64_t record_offset; /* of its first record in __remote_log_metadata */
    uint8_t *_custom_metadata;
    int32_t _custom_metadata_bytes;
    int32_t size_bytes;
    int32_t epoch_count;
    uint8_t state; /* enum catalog_state */
    bool is_txn_index_empty;
    struct manifest_epoch epochs[]; /* ascending */
};

/* For a map of structs whose first member is their topic_partition. */
void *catalog_map_find(const struct map *map, struct topic_partition key);
bool catalog_map_put(struct map *map, struct topic_partition *value) MUST_CHECK;
void catalog_map_remove(struct map *map, struct topic_partition key);

/* The remote segments of one partition. */
struct catalog_log {
    struct topic_partition key;
    int32_t count;
    struct catalog_segment **segments;
    char *topic;
    int64_t finished_bytes; /* of all segments in COPY_FINISHED */
    int32_t finished_count;
    int32_t _capacity;
    struct catalog_segment **_array; /* `segments` points into it */
    int64_t _longest;                /* an upper bound of end_offset - start_offset of the segments */
    int64_t deleted_end_offset;      /* exclusive: the highest end of a finished segment whose deletion has started */
    int64_t purge_record_offset;     /* of the last purge marker; 0: none */
    int64_t resumed_offset;          /* the start of the last segment that was uploaded wholly after that marker */
};

struct catalog {
    struct mem *mem;
    struct map logs; /* of struct catalog_log */
    int64_t segment_count;
};

void catalog_init(struct catalog *catalog, struct mem *mem);
void catalog_fini(struct catalog *catalog);
void catalog_check(const struct catalog *catalog); /* asserts the invariants, which hold after any records */
/* ERR_NO_MEMORY leaves the segments as they were. */
enum err catalog_apply(struct catalog *catalog, const struct catalog_record *record, int64_t record_offset) MUST_CHECK;
struct catalog_log *catalog_find(const struct catalog *catalog, struct uuid topic_id, int32_t partition); /* or NULL */
void catalog_forget(struct catalog *catalog, struct catalog_log *log);                                    /* frees it */
/* Adds a copy of another catalog's log. False, and nothing is added: no memory, or it has that partition already. */
bool catalog_copy_log(struct catalog *catalog, const struct catalog_log *from) MUST_CHECK;

/* The name points into the log and the segment. */
struct object_name catalog_segment_name(const struct catalog_log *log, const struct catalog_segment *segment);

/* The leader epoch of an offset of the segment. */
int32_t catalog_epoch_at(const struct catalog_segment *segment, int64_t offset);

/* The name that makes an update in the state DELETE_FINISHED a purge marker. It points into the log. */
struct object_name catalog_purge_marker_name(const struct catalog_log *log);

/* In all that follow, `log` may be NULL. */
const struct catalog_segment *catalog_segment_by_id(const struct catalog_log *log, struct uuid id);
/* The finished segment that has this offset in this leader epoch and ends last, whatever the lineage; NULL: none. */
const struct catalog_segment *catalog_segment_by_epoch(const struct catalog_log *log, int64_t offset, int32_t epoch);
/* For a log whose known epochs begin with this one, at this offset: the finished segment with the offset before. One
 * that also has this offset in this epoch is certain; otherwise the latest epoch counts. NULL: none. */
const struct catalog_segment *catalog_segment_before(const struct catalog_log *log, int64_t offset, int32_t epoch);

/* A log's leader epochs, as OffsetForLeaderEpoch reports them: where the epoch ends; -1 if the log does not have it. */
struct catalog_lineage {
    int64_t (*epoch_end)(const struct catalog_lineage *lineage, int32_t epoch);
};

/* A finished segment and the part of it that belongs to the log: [segment->start_offset, end_offset). */
struct catalog_span {
    const struct catalog_segment *segment; /* NULL: none */
    int64_t end_offset;
};

/* The span that holds the offset and ends last, or else the first one above the offset. */
struct catalog_span catalog_span_from(const struct catalog_log *log, const struct catalog_lineage *lineage,
                                      int64_t offset);
/* The first offset at or above `offset` that no span holds. */
int64_t catalog_covered_end(const struct catalog_log *log, const struct catalog_lineage *lineage, int64_t offset);
/* The same without the segments before the last purge marker. */
int64_t catalog_retained_end(const struct catalog_log *log, const struct catalog_lineage *lineage, int64_t offset);

#endif
