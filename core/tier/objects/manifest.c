#include "core/tier/objects/manifest.h"

#include "io/base/base64.h"
#include "core/wire/compress.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum { MANIFEST_CHUNKS_MAX = 1 << 21 /* of 1 KiB in the largest segment */ };

static const char *const manifest_index_names[MANIFEST_INDEX_COUNT] = {"offset", "timestamp", "producerSnapshot",
                                                                       "leaderEpoch", "transaction"};

/* ---- writing ---- */

struct slice manifest_join_indexes(const struct slice indexes[MANIFEST_INDEX_COUNT], struct arena *arena)
{
    size_t length = 0;
    for (int i = 0; i < MANIFEST_INDEX_COUNT; i++)
        length += indexes[i].length;
    uint8_t *joined = arena_reserve(arena, length + 1), *at = joined;
    if (joined == NULL)
        return SLICE_NULL;
    for (int i = 0; i < MANIFEST_INDEX_COUNT; at += indexes[i++].length)
        if (indexes[i].length > 0)
            memcpy(at, indexes[i].data, indexes[i].length);
    return slice_of(joined, length);
}

static json_t *manifest_indexes_json(const struct slice indexes[MANIFEST_INDEX_COUNT])
{
    json_t *object = json_object();
    json_int_t pos = 0;
    for (int i = 0; i < MANIFEST_INDEX_COUNT; pos += (json_int_t)indexes[i++].length) {
        json_t *range = i == MANIFEST_TXN_INDEX && indexes[i].length == 0
                            ? json_null()
                            : json_pack("{sIsI}", "position", pos, "size", (json_int_t)indexes[i].length);
        if (json_object_set_new(object, manifest_index_names[i], range) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

static json_t *manifest_epochs_json(const struct manifest_segment *segment)
{
    json_t *object = json_object();
    for (int i = 0; i < segment->epoch_count; i++) {
        char epoch[16];
        snprintf(epoch, sizeof epoch, "%d", segment->epochs[i].epoch);
        if (json_object_set_new(object, epoch, json_integer(segment->epochs[i].start_offset)) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

static json_t *manifest_segment_json(const struct manifest_segment *segment)
{
    const struct object_name *name = &segment->name;
    char topic_id[UUID_TEXT_SIZE], segment_id[UUID_TEXT_SIZE];
    uuid_format(name->topic_id, topic_id);
    uuid_format(name->segment_id, segment_id);
    json_t *id = json_pack("{s{sss{ss%si}}ss}", "topicIdPartition", "topicId", topic_id, "topicPartition", "topic",
                           name->topic.data, name->topic.length, "partition", name->partition, "id", segment_id);
    return json_pack("{sosIsIsIsisIsosb}", "remoteLogSegmentId", id, "startOffset", (json_int_t)name->start_offset,
                     "endOffset", (json_int_t)segment->end_offset, "maxTimestampMs",
                     (json_int_t)segment->max_timestamp_ms, "brokerId", segment->broker_id, "eventTimestampMs",
                     (json_int_t)segment->event_timestamp_ms, "segmentLeaderEpochs", manifest_epochs_json(segment),
                     "txnIdxEmpty", segment->is_txn_index_empty);
}

struct slice manifest_format(const struct manifest_segment *segment, int64_t segment_bytes,
                             const struct slice indexes[MANIFEST_INDEX_COUNT], struct arena *arena)
{
    json_int_t final_bytes = segment_bytes == 0 ? 0 : (segment_bytes - 1) % MANIFEST_CHUNK_BYTES + 1;
    json_t *chunks = json_pack("{sssisIsisI}", "type", "fixed", "originalChunkSize", MANIFEST_CHUNK_BYTES,
                               "originalFileSize", (json_int_t)segment_bytes, "transformedChunkSize",
                               MANIFEST_CHUNK_BYTES, "finalTransformedChunkSize", final_bytes);
    json_t *document = json_pack("{sssososbso}", "version", "1", "chunkIndex", chunks, "segmentIndexes",
                                 manifest_indexes_json(indexes), "compression", false, "remoteLogSegmentMetadata",
                                 manifest_segment_json(segment));
    size_t length = json_dumpb(document, NULL, 0, JSON_COMPACT);
    char *text = length == 0 ? NULL : arena_reserve(arena, length);
    bool is_written = text != NULL && json_dumpb(document, text, length, JSON_COMPACT) == length;
    json_decref(document);
    return is_written ? slice_of(text, length) : SLICE_NULL;
}

/* ---- parsing ---- */

/* -1 unless it is a number from 0 to INT32_MAX, as all sizes in a manifest are. */
static int64_t manifest_size(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    json_int_t size = json_is_integer(value) ? json_integer_value(value) : -1;
    return size < 0 || size > INT32_MAX ? -1 : size;
}

static struct slice manifest_decode(const char *text, struct arena *arena)
{
    uint8_t *bytes = text == NULL ? NULL : arena_reserve(arena, strlen(text) + 1);
    return bytes == NULL ? SLICE_NULL : base64_decode(BASE64_STANDARD, slice_from_string(text), bytes, strlen(text));
}

/* Source: ChunkSizesBinaryCodec. */
static enum err manifest_read_chunk_sizes(struct slice bytes, struct arena *arena, struct manifest *manifest)
{
    size_t count = (size_t)manifest->chunk_count, header = count > 1 ? 9 : 4;
    if (count == 0 || bytes.length < header || get_u32(bytes.data) != count)
        return ERR_CORRUPT;
    size_t width = count > 1 ? bytes.data[8] : 1;
    if (width < 1 || width > 4 || bytes.length != header + (count - 1) * width + 4)
        return ERR_CORRUPT;
    int64_t *positions = ARENA_ARRAY(arena, int64_t, count + 1);
    if (positions == NULL)
        return ERR_NO_MEMORY;
    const uint8_t *at = bytes.data + header;
    for (size_t i = 0; i < count; i++) {
        int64_t size = 0;
        for (size_t k = 0; i + 1 < count && k < width; k++)
            size = size << 8 | *at++;
        size += get_u32(i + 1 < count ? bytes.data + 4 : at);
        if (size == 0 || size > manifest->chunk_bytes + manifest->chunk_bytes / 128 + 1024) /* above zstd's bound */
            return ERR_CORRUPT;
        positions[i + 1] = positions[i] + size;
    }
    manifest->_chunk_positions = positions;
    manifest->object_bytes = positions[count];
    return ERR_OK;
}

static enum err manifest_parse_variable(const json_t *index, struct arena *arena, struct manifest *manifest)
{
    struct slice frame = manifest_decode(json_string_value(json_object_get(index, "transformedChunks")), arena);
    if (slice_is_null(frame) || manifest->chunk_count > MANIFEST_CHUNKS_MAX)
        return ERR_CORRUPT;
    struct compress_buffer sizes;
    compress_buffer_init(&sizes, arena->mem);
    enum err err = compress_unpack(COMPRESS_ZSTD, frame, 4 * (size_t)manifest->chunk_count + 16, &sizes);
    if (err == ERR_OK)
        err = manifest_read_chunk_sizes(slice_of(sizes.data, sizes.length), arena, manifest);
    compress_buffer_fini(&sizes);
    return err == ERR_LIMIT ? ERR_CORRUPT : err;
}

static enum err manifest_parse_chunks(const json_t *index, struct arena *arena, struct manifest *manifest)
{
    struct slice type = slice_from_string(json_string_value(json_object_get(index, "type")));
    manifest->chunk_bytes = manifest_size(index, "originalChunkSize");
    manifest->segment_bytes = manifest_size(index, "originalFileSize");
    if (manifest->chunk_bytes <= 0 || manifest->segment_bytes < 0)
        return ERR_CORRUPT;
    manifest->chunk_count = (int32_t)((manifest->segment_bytes + manifest->chunk_bytes - 1) / manifest->chunk_bytes);
    if (manifest->is_compressed)
        return slice_equal_string(type, "variable") ? manifest_parse_variable(index, arena, manifest) : ERR_CORRUPT;
    int64_t overhead = manifest->is_encrypted ? MANIFEST_GCM_BYTES : 0;
    manifest->_stored_chunk_bytes = manifest->chunk_bytes + overhead;
    manifest->object_bytes = manifest->segment_bytes + manifest->chunk_count * overhead;
    int64_t final_bytes = manifest->object_bytes - (manifest->chunk_count - 1) * manifest->_stored_chunk_bytes;
    bool is_consistent =
        (manifest->chunk_count < 2 || manifest_size(index, "transformedChunkSize") == manifest->_stored_chunk_bytes) &&
        (manifest->chunk_count < 1 || manifest_size(index, "finalTransformedChunkSize") == final_bytes);
    return slice_equal_string(type, "fixed") && is_consistent ? ERR_OK : ERR_CORRUPT;
}

static bool manifest_parse_indexes(const json_t *indexes, struct manifest *manifest)
{
    for (int i = 0; i < MANIFEST_INDEX_COUNT; i++) {
        const json_t *range = json_object_get(indexes, manifest_index_names[i]);
        if (i == MANIFEST_TXN_INDEX && (range == NULL || json_is_null(range)))
            continue;
        manifest->indexes[i] = (struct object_range){manifest_size(range, "position"), manifest_size(range, "size")};
        if (manifest->indexes[i].pos < 0 || manifest->indexes[i].length < 0)
            return false;
    }
    return true;
}

static bool manifest_parse_encryption(const json_t *encryption, struct arena *arena, struct manifest *manifest)
{
    const char *key = json_string_value(json_object_get(encryption, "dataKey"));
    const char *colon = key == NULL ? NULL : strrchr(key, ':');
    if (colon == NULL)
        return false;
    manifest->_key_id = slice_of(arena_string(arena, key, (size_t)(colon - key)), (size_t)(colon - key));
    manifest->_wrapped_key = manifest_decode(colon + 1, arena);
    manifest->_aad = manifest_decode(json_string_value(json_object_get(encryption, "aad")), arena);
    return !slice_is_null(manifest->_wrapped_key) && !slice_is_null(manifest->_aad);
}

static int manifest_epochs_compare(const void *a, const void *b)
{
    int32_t left = ((const struct manifest_epoch *)a)->epoch, right = ((const struct manifest_epoch *)b)->epoch;
    return (left > right) - (left < right);
}

static bool manifest_parse_epochs(json_t *object, struct arena *arena, struct manifest_segment *segment)
{
    size_t count = json_object_size(object);
    struct manifest_epoch *epochs = count == 0 ? NULL : ARENA_ARRAY(arena, struct manifest_epoch, count);
    if (epochs == NULL)
        return false;
    const char *name;
    json_t *value;
    json_object_foreach(object, name, value)
    {
        char *end;
        long long epoch = strtoll(name, &end, 10);
        if (end == name || *end != '\0' || epoch < 0 || epoch > INT32_MAX || !json_is_integer(value))
            return false;
        epochs[segment->epoch_count++] = (struct manifest_epoch){(int32_t)epoch, json_integer_value(value)};
    }
    qsort(epochs, count, sizeof *epochs, manifest_epochs_compare);
    segment->epochs = epochs;
    for (size_t i = 1; i < count; i++)
        if (epochs[i].epoch == epochs[i - 1].epoch || epochs[i].start_offset < epochs[i - 1].start_offset)
            return false;
    return epochs[0].start_offset >= 0;
}

static bool manifest_parse_segment(json_t *object, struct arena *arena, struct manifest_segment *segment)
{
    const char *topic, *topic_id, *segment_id;
    json_int_t partition, start, end, max_timestamp, broker, event_timestamp;
    json_t *epochs;
    int is_txn_index_empty = false;
    if (json_unpack(object, "{s{s{sss{sssI}}ss}sIsIsIsIsIsos?b}", "remoteLogSegmentId", "topicIdPartition", "topicId",
                    &topic_id, "topicPartition", "topic", &topic, "partition", &partition, "id", &segment_id,
                    "startOffset", &start, "endOffset", &end, "maxTimestampMs", &max_timestamp, "brokerId", &broker,
                    "eventTimestampMs", &event_timestamp, "segmentLeaderEpochs", &epochs, "txnIdxEmpty",
                    &is_txn_index_empty) != 0)
        return false;
    *segment = (struct manifest_segment){
        .name.topic = slice_of(arena_string(arena, topic, strlen(topic)), strlen(topic)),
        .name.partition = (int32_t)partition,
        .name.start_offset = start,
        .end_offset = end,
        .max_timestamp_ms = max_timestamp,
        .event_timestamp_ms = event_timestamp,
        .broker_id = (int32_t)broker,
        .is_txn_index_empty = is_txn_index_empty,
    };
    return partition >= 0 && partition <= INT32_MAX && start >= 0 && end >= start && end < INT64_MAX / 2 &&
           uuid_parse(topic_id, &segment->name.topic_id) && uuid_parse(segment_id, &segment->name.segment_id) &&
           manifest_parse_epochs(epochs, arena, segment);
}

static enum err manifest_parse_document(const json_t *document, struct arena *arena, struct manifest *manifest)
{
    const char *version = json_string_value(json_object_get(document, "version"));
    const json_t *compression = json_object_get(document, "compression");
    const json_t *encryption = json_object_get(document, "encryption");
    if (version != NULL && strcmp(version, "1") != 0)
        return ERR_UNSUPPORTED;
    manifest->is_compressed = json_is_true(compression);
    manifest->is_encrypted = encryption != NULL && !json_is_null(encryption);
    if (version == NULL || !json_is_boolean(compression) ||
        !manifest_parse_indexes(json_object_get(document, "segmentIndexes"), manifest) ||
        (manifest->is_encrypted && !manifest_parse_encryption(encryption, arena, manifest)))
        return ERR_CORRUPT;
    /* Reads do not need this part, so it may be malformed, as it may be for the plugin. */
    manifest->has_segment =
        manifest_parse_segment(json_object_get(document, "remoteLogSegmentMetadata"), arena, &manifest->segment);
    return manifest_parse_chunks(json_object_get(document, "chunkIndex"), arena, manifest);
}

enum err manifest_parse(struct slice text, struct arena *arena, struct manifest *manifest)
{
    *manifest = (struct manifest){0};
    if (text.length == 0 || text.length > MANIFEST_MAX_BYTES)
        return ERR_CORRUPT;
    json_error_t error;
    json_t *document = json_loadb((const char *)text.data, text.length, JSON_REJECT_DUPLICATES, &error);
    if (document == NULL)
        return json_error_code(&error) == json_error_out_of_memory ? ERR_NO_MEMORY : ERR_CORRUPT;
    enum err err = manifest_parse_document(document, arena, manifest);
    json_decref(document);
    return arena->failed ? ERR_NO_MEMORY : err;
}
