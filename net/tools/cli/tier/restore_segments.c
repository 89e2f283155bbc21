/* A manifest is uploaded last and deleted first, so it proves a whole segment. A partition continues the segment with
 * the highest leader epoch and, among those, the highest end. That segment's epoch history decides which of the others
 * belong to the log, and its producer snapshot is the state at the end. */
#include "core/dirs/checkpoint.h"
#include "core/tier/objects/chunks.h"
#include "core/producers/producer_state.h"
#include "io/base/array.h"
#include "net/tools/cli/tier/restore.h"

enum { RESTORE_WINDOW = 512, RESTORE_INDEX_MAX_BYTES = 256 << 20 };

struct restore_upload {
    const char *key;
    const struct restore_partition *partition;
    int64_t start_offset, end_offset, bytes, started_ms;
    int64_t max_timestamp_ms; /* -1: it may be the time of the upload, as for records without timestamps */
    int32_t broker_id, last_epoch;
};

struct restore_reader {
    struct restore *restore;
    struct arena scratch;
    const struct chunks_private_key *keys;
    struct tier_transfer manifests[RESTORE_WINDOW];
    int count;
    struct restore_upload previous; /* in the order of the keys */
};

/* end_offset: exclusive; 0 if the segment's end is not known. */
static void restore_skip(struct restore *restore, const char *key, int64_t end_offset, const char *reason)
{
    char text[OBJECT_KEY_SIZE];
    struct object_name name;
    enum object_kind kind;
    tier_problem(&restore->store, "The segment of %s is not restored: %s.", tier_printable(key, text), reason);
    struct restore_partition *partition =
        object_key_parse(restore->store.settings.prefix, key, &name, &kind)
            ? restore_partition_of(restore, image_topic_by_id(restore->image, name.topic_id), name.partition)
            : NULL;
    if (partition == NULL)
        return;
    partition->skipped_offset = MIN(partition->skipped_offset, name.start_offset);
    partition->uploaded_offset = MAX(partition->uploaded_offset, end_offset);
}

static bool restore_set_state(struct restore *restore, const struct object_name *name, enum catalog_state state)
{
    const struct catalog_record update = {.is_update = true, .state = state, .segment.name = *name};
    return catalog_apply(&restore->catalog, &update, 0) == ERR_OK || cli_out_of_memory();
}

/* The segment is not written to the new catalog. Its objects stay. */
static bool restore_drop(struct restore *restore, const struct object_name *name)
{
    return restore_set_state(restore, name, CATALOG_DELETE_STARTED);
}

/* ---- the catalog ---- */

static bool restore_uploads_differ(const struct restore_upload *a, const struct restore_upload *b)
{
    return a->end_offset != b->end_offset || a->bytes != b->bytes ||
           (a->max_timestamp_ms >= 0 && b->max_timestamp_ms >= 0 && a->max_timestamp_ms != b->max_timestamp_ms);
}

/* A sealed segment does not change, and a truncation is followed by a higher leader epoch. So a broker uploads other
 * records under the same offset and epoch only if it was started from an older copy of its files. */
static void restore_check_history(struct restore_reader *reader, const char *key, const struct manifest *manifest)
{
    struct restore *restore = reader->restore;
    const struct manifest_segment *segment = &manifest->segment;
    const struct restore_upload other = reader->previous,
                                own = {
                                    .key = key,
                                    .partition = restore_partition_of(
                                        restore, image_topic_by_id(restore->image, segment->name.topic_id),
                                        segment->name.partition),
                                    .start_offset = segment->name.start_offset,
                                    .end_offset = segment->end_offset,
                                    .bytes = manifest->segment_bytes,
                                    .started_ms = segment->event_timestamp_ms,
                                    .max_timestamp_ms = segment->max_timestamp_ms < segment->event_timestamp_ms
                                                            ? segment->max_timestamp_ms
                                                            : -1,
                                    .broker_id = segment->broker_id,
                                    .last_epoch = segment->epochs[segment->epoch_count - 1].epoch,
                                };
    reader->previous = own;
    const struct restore_upload *first = own.started_ms < other.started_ms ? &own : &other,
                                *second = first == &own ? &other : &own;
    char first_key[OBJECT_KEY_SIZE], second_key[OBJECT_KEY_SIZE];
    if (own.partition != other.partition || own.start_offset != other.start_offset ||
        own.broker_id != other.broker_id || second->last_epoch > first->last_epoch ||
        !restore_uploads_differ(&own, &other))
        return;
    tier_problem(
        &restore->store,
        "Broker %d has uploaded %s, and later other records as %s. It was probably started from an old copy of its "
        "files, so the restored records from that offset on may be of either history. Remove the manifests of "
        "the history that you do not want, and restore again.",
        own.broker_id, tier_printable(first->key, first_key), tier_printable(second->key, second_key));
}

static bool restore_add_segment(struct restore_reader *reader, const struct tier_transfer *transfer)
{
    struct restore *restore = reader->restore;
    struct manifest manifest;
    if (transfer->err == ERR_NOT_FOUND) /* a cluster that is running has deleted it since the listing */
        return true;
    enum err err =
        transfer->err != ERR_OK ? transfer->err : manifest_parse(transfer->bytes, &reader->scratch, &manifest);
    if (err == ERR_NO_MEMORY)
        return cli_out_of_memory();
    const struct object_name *name = &manifest.segment.name;
    const struct s3_entry *own =
        err == ERR_OK && manifest.has_segment ? tier_store_find_object(&restore->store, name, OBJECT_MANIFEST) : NULL;
    if (own == NULL || own->key != transfer->key) {
        restore_skip(restore, transfer->key, 0, "the manifest is damaged or does not describe the segment");
        return true;
    }
    const struct s3_entry *log = tier_store_find_object(&restore->store, name, OBJECT_LOG);
    if (log == NULL || log->size_bytes != manifest.object_bytes ||
        tier_store_find_object(&restore->store, name, OBJECT_INDEXES) == NULL) {
        restore_skip(restore, transfer->key, manifest.segment.end_offset + 1,
                     "an object is missing or has the wrong size");
        return true;
    }
    restore_check_history(reader, transfer->key, &manifest);
    struct catalog_record record = {.segment = manifest.segment, .size_bytes = (int32_t)manifest.segment_bytes};
    record.segment.is_txn_index_empty = manifest.indexes[MANIFEST_TXN_INDEX].length == 0;
    err = catalog_apply(&restore->catalog, &record, 0);
    return err == ERR_OK ? restore_set_state(restore, name, CATALOG_COPY_FINISHED) : cli_out_of_memory();
}

static bool restore_read_window(struct restore_reader *reader)
{
    bool is_read = tier_store_transfer(&reader->restore->store, reader->manifests, reader->count, &reader->scratch);
    for (int i = 0; is_read && i < reader->count; i++)
        is_read = restore_add_segment(reader, &reader->manifests[i]);
    reader->count = 0;
    arena_reset(&reader->scratch);
    return is_read;
}

static bool restore_read_manifests(struct restore_reader *reader)
{
    struct restore *restore = reader->restore;
    const struct tier_store *store = &restore->store;
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        struct object_name name;
        enum object_kind kind;
        if (!object_key_parse(store->settings.prefix, entry->key, &name, &kind) || kind != OBJECT_MANIFEST)
            continue;
        const struct image_topic *topic = image_topic_by_id(restore->image, name.topic_id);
        if (restore_partition_of(restore, topic, name.partition) == NULL || !topic->config.remote_storage_enable ||
            !slice_equal_string(name.topic, topic->name))
            continue;
        if (entry->size_bytes == 0 || entry->size_bytes > MANIFEST_MAX_BYTES)
            restore_skip(restore, entry->key, 0, "the manifest is damaged");
        else
            reader->manifests[reader->count++] =
                (struct tier_transfer){TIER_GET, entry->key, .range = {0, entry->size_bytes}};
        if (reader->count == RESTORE_WINDOW && !restore_read_window(reader))
            return false;
    }
    return restore_read_window(reader);
}

/* ---- the bounds of the backup ---- */

/* The bounds of a broker that is down, or has given up the replica, stay in the backup. After an unclean election, its
 * offset may be one of records that were truncated. So without leader epochs only the lowest offset is certain. */
static bool restore_prefers_uploaded(const struct restore_partition *partition, const struct backup_bounds *bounds)
{
    if (!partition->has_bounds || bounds->last_epoch != partition->bounds_epoch)
        return !partition->has_bounds || bounds->last_epoch > partition->bounds_epoch;
    return bounds->last_epoch >= 0 ? bounds->uploaded_offset > partition->uploaded_offset
                                   : bounds->uploaded_offset < partition->uploaded_offset;
}

static void restore_take_uploaded(struct restore_partition *partition, const struct backup_bounds *bounds)
{
    if (restore_prefers_uploaded(partition, bounds)) {
        partition->uploaded_offset = bounds->uploaded_offset;
        partition->bounds_epoch = bounds->last_epoch;
    }
    partition->has_bounds = true;
}

/* After an unclean election, the log of an earlier epoch may even start above the end of the current one. */
static void restore_take_range(struct restore_partition *partition, const struct backup_bounds *bounds)
{
    if (bounds->last_epoch >= 0 && bounds->last_epoch < partition->bounds_epoch)
        return;
    if (bounds->start_offset > partition->start_offset)
        partition->former_start_offset = partition->start_offset = partition->end_offset = bounds->start_offset;
    if (bounds->end_offset > partition->former_end_offset) { /* the others may be a former replica's */
        partition->former_end_offset = bounds->end_offset;
        partition->expiring_offset = -1;
    }
    if (bounds->end_offset == partition->former_end_offset && bounds->expiring_offset > partition->expiring_offset)
        partition->expiring_offset = bounds->expiring_offset;
}

static bool restore_visit_bounds(struct restore *restore,
                                 void (*take)(struct restore_partition *partition, const struct backup_bounds *bounds))
{
    for (int i = 0; i < restore->bounds_count; i++) {
        struct backup_reader reader = {.rest = restore->bounds[i].bytes};
        struct batch_record record;
        struct backup_bounds bounds;
        enum err err;
        while ((err = backup_reader_next(&reader, &record)) == ERR_OK && backup_read_bounds(&record, &bounds)) {
            const struct image_topic *topic = image_topic_by_id(restore->image, bounds.topic_id);
            struct restore_partition *partition = restore_partition_of(restore, topic, bounds.partition);
            if (partition != NULL)
                take(partition, &bounds);
        }
        if (err != ERR_NOT_FOUND)
            return restore_corrupt(restore, restore->bounds[i].key);
    }
    return true;
}

static bool restore_read_bounds(struct restore *restore)
{
    return restore_visit_bounds(restore, restore_take_uploaded) && restore_visit_bounds(restore, restore_take_range);
}

/* ---- the end of each partition ---- */

struct restore_lineage {
    struct catalog_lineage lineage;
    const struct restore_partition *partition;
};

/* As in log_epoch_end(), an epoch before the first ends where that begins. */
static int64_t restore_epoch_end(const struct catalog_lineage *lineage, int32_t epoch)
{
    const struct restore_partition *partition = CONTAINER_OF(lineage, struct restore_lineage, lineage)->partition;
    for (int i = 0; i < partition->epoch_count; i++)
        if (partition->epochs[i].epoch == epoch)
            return i + 1 < partition->epoch_count ? partition->epochs[i + 1].start_offset : partition->end_offset;
    return epoch < partition->epochs[0].epoch ? partition->epochs[0].start_offset : -1;
}

/* The log starts at its first segment. A later gap means lost objects, because a partition's manifests are both
 * uploaded and deleted in order of offset. It stays, and reads of it fail. */
static void restore_check_gaps(struct restore *restore, const struct catalog_log *log,
                               struct restore_partition *partition)
{
    const struct restore_lineage lineage = {{restore_epoch_end}, partition};
    for (int64_t offset = partition->start_offset; offset < partition->end_offset;) {
        struct catalog_span span = catalog_span_from(log, &lineage.lineage, offset);
        int64_t next = span.segment == NULL ? partition->end_offset : span.segment->start_offset;
        if (next > offset && offset == partition->start_offset) {
            partition->start_offset = next;
        } else if (next > offset) {
            partition->gap_count += next - offset;
            restore_add_loss(restore, partition, RESTORE_MISSING, offset, next);
        }
        offset = span.segment == NULL ? partition->end_offset : span.end_offset;
    }
}

/* They were lost in an unclean election, or with the files of all replicas. */
static void restore_report_truncated(struct restore *restore, const struct catalog_log *log,
                                     const struct restore_partition *partition)
{
    int64_t last_offset = -1;
    for (int32_t i = 0; i < log->count; i++)
        if (log->segments[i]->state == CATALOG_COPY_FINISHED)
            last_offset = MAX(log->segments[i]->end_offset, last_offset);
    if (last_offset >= partition->end_offset)
        restore_remark(restore,
                       "An earlier leader of %s-%d has uploaded records up to offset %lld, which a later one did not "
                       "have. They are not restored.",
                       log->topic, log->key.partition, (long long)last_offset);
}

static int32_t restore_last_epoch(const struct catalog_segment *segment)
{
    return segment->epochs[segment->epoch_count - 1].epoch;
}

static const struct catalog_segment *restore_newest_segment(const struct catalog_log *log)
{
    const struct catalog_segment *newest = NULL;
    for (int32_t i = 0; i < log->count; i++) {
        const struct catalog_segment *segment = log->segments[i];
        if (segment->state == CATALOG_COPY_FINISHED &&
            (newest == NULL || restore_last_epoch(segment) > restore_last_epoch(newest) ||
             (restore_last_epoch(segment) == restore_last_epoch(newest) && segment->end_offset > newest->end_offset)))
            newest = segment;
    }
    return newest;
}

static enum err restore_take_epochs(struct restore *restore, struct slice text, struct restore_partition *partition)
{
    struct checkpoint_reader reader;
    struct manifest_epoch entry, last = {-1, 0};
    enum err err = checkpoint_begin(&reader, text);
    while (err == ERR_OK && (err = checkpoint_next_epoch(&reader, &entry.epoch, &entry.start_offset)) == ERR_OK) {
        if (entry.epoch <= last.epoch || entry.start_offset < last.start_offset)
            return ERR_CORRUPT;
        if (entry.start_offset < partition->end_offset)
            ARRAY_APPEND(&restore->cli->arena, partition->epochs, partition->epoch_count, &entry);
        last = entry;
    }
    partition->leader_epoch = MAX(last.epoch, partition->leader_epoch);
    if (restore->cli->arena.failed)
        return ERR_NO_MEMORY;
    return err == ERR_NOT_FOUND && partition->epoch_count > 0 ? ERR_OK : ERR_CORRUPT;
}

static enum err restore_take_snapshot(struct restore *restore, struct slice bytes, struct restore_partition *partition)
{
    struct producer_state state;
    producer_state_init(&state, restore->cli->client.mem);
    enum err err = producer_snapshot_read(&state, bytes);
    MAP_EACH (index, &state.entries) {
        int64_t id = ((const struct producer_entry *)state.entries.entries[index].value)->id;
        if (id >= restore->next_producer_id && id < INT64_MAX / 2)
            restore->next_producer_id = id + 1;
    }
    producer_state_fini(&state);
    if (err == ERR_OK)
        partition->producer_snapshot =
            slice_of(arena_copy(&restore->cli->arena, bytes.data, bytes.length), bytes.length);
    return restore->cli->arena.failed ? ERR_NO_MEMORY : err;
}

/* An epoch that is later than the backup begins below its log start, so an unclean election has followed. */
static bool restore_start_is_outdated(const struct restore_partition *partition)
{
    for (int i = 0; i < partition->epoch_count && partition->has_bounds && partition->bounds_epoch >= 0; i++)
        if (partition->epochs[i].epoch > partition->bounds_epoch)
            return partition->epochs[i].start_offset < partition->start_offset;
    return false;
}

/* A segment's epochs begin at the log start, unless release 0.4 has uploaded it after they were rebuilt from the local
 * segments. That shows if the backup is the later one. With a backup of that release, a whole segment below them counts
 * too, although it may have been about to be deleted. */
static bool restore_epochs_show_later_start(const struct catalog_log *log, const struct restore_partition *partition)
{
    int64_t first_offset = partition->epochs[0].start_offset;
    if (first_offset <= partition->start_offset ||
        (partition->has_bounds && partition->uploaded_offset >= partition->end_offset))
        return false;
    for (int32_t i = 0; partition->has_bounds && partition->bounds_epoch < 0 && i < log->count; i++)
        if (log->segments[i]->end_offset >= partition->start_offset && log->segments[i]->end_offset < first_offset)
            return false;
    return true;
}

/* The work on one partition's newest segment. */
struct restore_tip {
    const struct catalog_log *log;
    struct restore_partition *partition;
    struct object_name name;
    int64_t end_offset;
    struct manifest manifest;
};

static enum err restore_take_tip(struct restore *restore, const struct restore_tip *tip,
                                 const struct tier_transfer indexes[2])
{
    struct restore_partition resolved = *tip->partition;
    struct slice parts[2];
    enum err err = ERR_OK;
    for (int i = 0; i < 2 && err == ERR_OK; i++)
        err = indexes[i].err != ERR_OK ? indexes[i].err
                                       : chunks_decode_index(&tip->manifest, (uint8_t *)indexes[i].bytes.data,
                                                             indexes[i].bytes.length, &parts[i]);
    resolved.end_offset = tip->end_offset;
    err = err != ERR_OK ? err : restore_take_snapshot(restore, parts[0], &resolved);
    err = err != ERR_OK ? err : restore_take_epochs(restore, parts[1], &resolved);
    if (err != ERR_OK)
        return err;
    if (restore_epochs_show_later_start(tip->log, &resolved) || restore_start_is_outdated(&resolved))
        resolved.former_start_offset = resolved.start_offset = resolved.epochs[0].start_offset;
    restore_check_gaps(restore, tip->log, &resolved);
    if (resolved.start_offset >= resolved.end_offset) { /* all that was uploaded had been deleted */
        resolved.end_offset = resolved.start_offset;
        resolved.epoch_count = 0;
        resolved.producer_snapshot = SLICE_NULL;
    }
    restore_report_truncated(restore, tip->log, &resolved);
    resolved.is_resolved = true;
    *tip->partition = resolved;
    return ERR_OK;
}

/* A range that is empty or absurd is replaced by one that fails. */
static struct tier_transfer restore_index_transfer(const char *key, struct object_range range)
{
    bool is_usable = range.length > 0 && range.length <= RESTORE_INDEX_MAX_BYTES;
    return (struct tier_transfer){TIER_GET, key, .range = is_usable ? range : (struct object_range){0, 1}};
}

static bool restore_read_tips(struct restore_reader *reader, struct restore_tip *tips)
{
    struct restore *restore = reader->restore;
    struct tier_transfer *indexes = ARENA_ARRAY(&reader->scratch, struct tier_transfer, 2 * RESTORE_WINDOW);
    if (indexes == NULL)
        return cli_out_of_memory();
    if (!tier_store_transfer(&restore->store, reader->manifests, reader->count, &reader->scratch))
        return false;
    for (size_t i = 0; i < (size_t)reader->count; i++) {
        struct manifest *manifest = &tips[i].manifest;
        if (reader->manifests[i].err != ERR_OK ||
            manifest_parse(reader->manifests[i].bytes, &reader->scratch, manifest) != ERR_OK)
            return tier_problem(&restore->store, "The objects of %s are changing. Is the old cluster still running?",
                                tips[i].log->topic);
        if (chunks_unlock(manifest, reader->keys, restore->store.config->private_key_file_count) != ERR_OK)
            return tier_problem(
                &restore->store,
                "The segments of %s are encrypted, and no rsm.config.encryption.key.pairs.ID.private.key.file "
                "has their key.",
                tips[i].log->topic);
        const char *key = tier_store_find_object(&restore->store, &tips[i].name, OBJECT_INDEXES)->key;
        indexes[2 * i] = restore_index_transfer(key, manifest->indexes[MANIFEST_PRODUCER_SNAPSHOT]);
        indexes[2 * i + 1] = restore_index_transfer(key, manifest->indexes[MANIFEST_LEADER_EPOCHS]);
    }
    if (!tier_store_transfer(&restore->store, indexes, 2 * reader->count, &reader->scratch))
        return false;
    for (size_t i = 0; i < (size_t)reader->count; i++) {
        enum err err = restore_take_tip(restore, &tips[i], &indexes[2 * i]);
        if (err == ERR_NO_MEMORY)
            return cli_out_of_memory();
        if (err == ERR_OK)
            continue;
        restore_skip(restore, indexes[2 * i].key, tips[i].end_offset,
                     "its producer snapshot or its leader epochs are damaged");
        if (!restore_drop(restore, &tips[i].name))
            return false;
    }
    return true;
}

/* Fills the window with partitions that are not resolved, also those whose newest segment has turned out corrupt. */
static void restore_gather_tips(struct restore_reader *reader, struct restore_tip *tips)
{
    struct restore *restore = reader->restore;
    reader->count = 0;
    for (int32_t t = 0; t < restore->image->topic_count; t++) {
        const struct image_topic *topic = restore->image->topics[t];
        for (int32_t p = 0; p < topic->partition_count && reader->count < RESTORE_WINDOW; p++) {
            struct restore_partition *partition = &restore->partitions[t][p];
            const struct catalog_log *log =
                partition->is_resolved ? NULL : catalog_find(&restore->catalog, topic->id, p);
            const struct catalog_segment *segment = log == NULL ? NULL : restore_newest_segment(log);
            partition->is_resolved = segment == NULL;
            if (segment == NULL)
                continue;
            struct restore_tip *tip = &tips[reader->count];
            *tip = (struct restore_tip){log, partition, catalog_segment_name(log, segment),
                                        .end_offset = segment->end_offset + 1};
            const struct s3_entry *entry = tier_store_find_object(&restore->store, &tip->name, OBJECT_MANIFEST);
            reader->manifests[reader->count++] =
                (struct tier_transfer){TIER_GET, entry->key, .range = {0, entry->size_bytes}};
        }
    }
}

bool restore_read_segments(struct restore *restore)
{
    struct restore_reader reader = {.restore = restore};
    struct restore_tip *tips = ARENA_ARRAY(&restore->cli->arena, struct restore_tip, RESTORE_WINDOW);
    arena_init(&reader.scratch, restore->cli->client.mem, SIZE_MAX);
    bool is_read = tier_store_read_keys(&restore->store, &reader.keys) && restore_read_bounds(restore) &&
                   restore_read_manifests(&reader);
    while (is_read) {
        restore_gather_tips(&reader, tips);
        if (reader.count == 0)
            break;
        is_read = restore_read_tips(&reader, tips);
        arena_reset(&reader.scratch);
    }
    arena_fini(&reader.scratch);
    return is_read;
}
