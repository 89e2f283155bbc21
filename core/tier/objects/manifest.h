/* core/tier/objects/manifest.h -- the .rsm-manifest object of Aiven's layout, and the .indexes object that it
 * describes.
 *
 * Ringmain writes plain segments: the .log object is the segment file. The plugin may also have compressed or encrypted
 * a segment, chunk by chunk; core/tier/objects/chunks.h reads all kinds.
 *
 * Pure; any thread. Memory: a parsed manifest points into the arena only. Source: SegmentManifestV1.
 */
#ifndef RINGMAIN_CORE_TIER_OBJECTS_MANIFEST_H
#define RINGMAIN_CORE_TIER_OBJECTS_MANIFEST_H

#include "core/tier/objects/names.h"
#include "io/base/arena.h"
#include "io/base/err.h"

enum {
    MANIFEST_TYPICAL_BYTES = 16 << 10, /* a buffer for the first attempt to download one */
    MANIFEST_MAX_BYTES = 4 << 20,
    MANIFEST_CHUNK_BYTES = 4 << 20, /* what Ringmain writes as the chunk size */
    MANIFEST_DATA_KEY_BYTES = 32,
    MANIFEST_GCM_BYTES = 12 + 16, /* the IV and the tag that encryption adds to a chunk or an index */
};

/* In their order in the .indexes object. Each is in the format of Kafka's file. */
enum manifest_index {
    MANIFEST_OFFSET_INDEX,
    MANIFEST_TIME_INDEX,
    MANIFEST_PRODUCER_SNAPSHOT,
    MANIFEST_LEADER_EPOCHS,
    MANIFEST_TXN_INDEX,
    MANIFEST_INDEX_COUNT,
};

struct object_range {
    int64_t pos, length;
};

struct manifest_epoch {
    int32_t epoch;
    int64_t start_offset;
};

/* A copy of the segment's record in __remote_log_metadata, from which that topic can be rebuilt. */
struct manifest_segment {
    struct object_name name;
    int64_t end_offset; /* inclusive */
    int64_t max_timestamp_ms, event_timestamp_ms;
    int32_t broker_id;
    const struct manifest_epoch *epochs; /* ascending */
    int epoch_count;
    bool is_txn_index_empty;
};

struct manifest {
    int64_t segment_bytes; /* of the original file */
    int64_t object_bytes;  /* of the .log object */
    int64_t chunk_bytes;   /* of the original file */
    int32_t chunk_count;
    struct object_range indexes[MANIFEST_INDEX_COUNT]; /* in the .indexes object; length 0: absent or empty */
    bool is_compressed, is_encrypted;
    bool has_segment; /* old versions of the plugin do not write it */
    struct manifest_segment segment;

    const int64_t *_chunk_positions; /* chunk_count + 1 of them; NULL: all chunks but the last have one size */
    int64_t _stored_chunk_bytes;
    struct slice _key_id, _wrapped_key, _aad;
    uint8_t _data_key[MANIFEST_DATA_KEY_BYTES];
    bool _is_unlocked;
};

/* The .indexes object is the indexes concatenated; the transaction index may be empty. Null: out of memory. */
struct slice manifest_join_indexes(const struct slice indexes[MANIFEST_INDEX_COUNT], struct arena *arena);
/* The manifest of a plain segment. Only the lengths of the indexes are used. Null: out of memory. */
struct slice manifest_format(const struct manifest_segment *segment, int64_t segment_bytes,
                             const struct slice indexes[MANIFEST_INDEX_COUNT], struct arena *arena);
/* ERR_CORRUPT, ERR_UNSUPPORTED for another version, or ERR_NO_MEMORY. */
enum err manifest_parse(struct slice text, struct arena *arena, struct manifest *manifest) MUST_CHECK;

static inline bool manifest_is_plain(const struct manifest *manifest)
{
    return !manifest->is_compressed && !manifest->is_encrypted;
}

#endif
