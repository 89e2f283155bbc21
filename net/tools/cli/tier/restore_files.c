/* The files are Kafka's, without indexes or recovery points; the first start rebuilds those as after a crash. */
#include "core/controller/controller.h"
#include "core/dirs/checkpoint.h"
#include "core/meta/builder.h"
#include "core/producers/producer_state.h"
#include "io/real/ownership.h"
#include "net/tools/cli/tier/restore.h"
#include "net/start/format_dirs.h"

/* Clients that outlived the old cluster may hold leader epochs and producer ids from after the backup. */
enum { RESTORE_EPOCH_MARGIN = 1000, RESTORE_PRODUCER_ID_MARGIN = 1000000000, RESTORE_METADATA_EPOCH = 1 };

/* After the first error, nothing more is written. */
struct restore_files {
    struct restore *restore;
    struct fs *fs;
    struct mem *mem;
    int64_t now_ms;
    const char *paths[FORMAT_DIRS_MAX]; /* the log directories, and then that of the metadata if it is another one */
    struct uuid ids[FORMAT_DIRS_MAX];
    int count;
    struct arena scratch;
    struct image_writer image_writer;
    struct backup_writer metadata;
    bool has_failed;
};

static int restore_list_directories(const struct broker_config *config, const char *paths[FORMAT_DIRS_MAX])
{
    int count = 0;
    bool has_metadata = false;
    for (; count < config->log_dir_count; count++) {
        paths[count] = config->log_dirs_parsed[count];
        has_metadata |= strcmp(paths[count], config->metadata_dir) == 0;
    }
    if (!has_metadata)
        paths[count++] = config->metadata_dir;
    return count;
}

static bool restore_note_entry(void *context, const char *name, bool is_directory)
{
    *(bool *)context &= strcmp(name, "lost+found") == 0;
    return true;
}

bool restore_check_directories(struct restore *restore)
{
    const struct broker_config *config = restore->store.config;
    const char *paths[FORMAT_DIRS_MAX];
    if (!config->is_broker || !config->is_controller)
        return tier_problem(&restore->store,
                            "The restored node must be both a broker and a controller: check process.roles.");
    if (config->voter_count > 1 && !config->ringmain_quorum_wait_for_all_voters)
        return tier_problem(
            &restore->store,
            "Set ringmain.quorum.wait.for.all.voters=true on all controllers first. Otherwise the empty ones "
            "can elect each other, and discard the restored metadata.");
    if (config->log_dir_count > LOG_DIRS_MAX)
        return tier_problem(&restore->store, "log.dirs names more than %d directories.", LOG_DIRS_MAX);
    for (int i = 0, count = restore_list_directories(config, paths); i < count; i++) {
        bool is_empty = true;
        enum err err = fs_list(io_fs(restore->cli->client.io), paths[i], restore_note_entry, &is_empty);
        if (err != ERR_OK && err != ERR_NOT_FOUND)
            return tier_problem(&restore->store, "%s cannot be read: %s.", paths[i], err_text(err));
        if (!is_empty)
            return tier_problem(&restore->store, "%s is not empty. A restore needs empty log directories.", paths[i]);
    }
    return true;
}

static void restore_note(struct restore_files *files, const char *path, enum err err)
{
    if (err != ERR_OK && !files->has_failed)
        tier_problem(&files->restore->store, "%s cannot be written: %s.", path, err_text(err));
    files->has_failed |= err != ERR_OK;
}

/* Null bytes stand for a lack of memory. restore_sync makes the file durable. */
static void restore_put_file(struct restore_files *files, const char *directory, const char *name, struct slice bytes)
{
    char path[FS_PATH_MAX];
    io_file file;
    if (files->has_failed)
        return;
    enum err err = snprintf(path, sizeof path, "%s/%s", directory, name) >= FS_PATH_MAX ? ERR_LIMIT : ERR_OK;
    err = err == ERR_OK && slice_is_null(bytes) ? ERR_NO_MEMORY : err;
    if (err == ERR_OK)
        err = fs_make_directories(files->fs, directory);
    if (err == ERR_OK)
        err = fs_open(files->fs, path, FS_WRITE | FS_CREATE | FS_EXCLUSIVE, &file);
    if (err == ERR_OK) {
        err = bytes.length == 0 ? ERR_OK : fs_write(files->fs, file, bytes.data, bytes.length, 0);
        fs_close(files->fs, file);
    }
    restore_note(files, path, err);
}

static void restore_put_text(struct restore_files *files, const char *directory, const char *name, struct buffer *text)
{
    restore_put_file(files, directory, name, text->failed ? SLICE_NULL : slice_of(text->data, text->length));
    buffer_fini(text);
}

static void restore_put_at(struct restore_files *files, const char *directory, int64_t offset, const char *suffix,
                           struct slice bytes)
{
    char name[64];
    snprintf(name, sizeof name, "%020lld.%s", (long long)offset, suffix);
    restore_put_file(files, directory, name, bytes);
}

static void restore_sync(struct restore_files *files)
{
    for (int i = 0; i < files->count && !files->has_failed; i++)
        restore_note(files, files->paths[i], fs_sync_all(files->fs, files->paths[i]));
}

static int restore_directory_of(const struct restore_files *files, struct uuid topic_id, int32_t partition)
{
    return (int)(((uint32_t)topic_id.bytes[0] + (uint32_t)partition) %
                 (uint32_t)files->restore->store.config->log_dir_count);
}

int32_t restore_new_epoch(const struct restore_partition *partition)
{
    return partition->leader_epoch < INT32_MAX - 2 * RESTORE_EPOCH_MARGIN
               ? partition->leader_epoch + RESTORE_EPOCH_MARGIN
               : partition->leader_epoch;
}

/* ---- the records that a partition begins with ---- */

static void restore_add_catalog_log(struct restore_files *files, const struct catalog_log *log,
                                    struct backup_writer *writer)
{
    for (int32_t i = 0; i < log->count; i++) {
        const struct catalog_segment *segment = log->segments[i];
        struct catalog_record record = {
            .segment = {catalog_segment_name(log, segment), segment->end_offset, segment->max_timestamp_ms,
                        segment->started_ms, files->restore->store.config->node, segment->epochs, segment->epoch_count,
                        segment->is_txn_index_empty},
            .size_bytes = segment->size_bytes,
        };
        for (; segment->state == CATALOG_COPY_FINISHED && record.state <= CATALOG_COPY_FINISHED; record.state++) {
            record.is_update = record.state == CATALOG_COPY_FINISHED;
            writer->value.failed |= catalog_record_encode(&record, &files->scratch, &writer->value) != ERR_OK;
            backup_writer_add(writer);
            arena_reset(&files->scratch);
        }
    }
}

static void restore_add_catalog(struct restore_files *files, int32_t index, int32_t count, struct backup_writer *writer)
{
    const struct map *logs = &files->restore->catalog.logs;
    MAP_EACH (i, logs) {
        const struct catalog_log *log = logs->entries[i].value;
        if (catalog_partition_of(log->key.topic_id, log->key.partition, count) == index)
            restore_add_catalog_log(files, log, writer);
    }
}

/* An offset behind the end would make its consumer skip new records, or reset. */
static void restore_add_offset(struct restore_files *files, struct backup_offset *offset, struct backup_writer *writer)
{
    struct restore *restore = files->restore;
    const struct image_topic *topic = image_topic_by_name(restore->image, offset->key.topic);
    const struct restore_partition *partition = restore_partition_of(restore, topic, offset->key.partition);
    if (partition == NULL || (!uuid_is_zero(offset->value.topic_id) && !uuid_equal(offset->value.topic_id, topic->id)))
        return;
    restore->offset_count++;
    if (offset->value.offset > partition->end_offset) {
        offset->value.offset = partition->end_offset;
        restore->clamped_count++;
    }
    offset->value.leader_epoch = -1;
    offset->value.commit_timestamp = files->now_ms; /* offsets.retention.minutes begins again */
    backup_add_offset(writer, offset);
}

static void restore_add_offsets(struct restore_files *files, int32_t index, struct backup_writer *writer)
{
    struct tier_store *store = &files->restore->store;
    char key[OBJECT_KEY_SIZE];
    struct backup_reader reader = {0};
    struct batch_record record;
    struct backup_offset offset;
    backup_key_format(store->settings.prefix, files->restore->backup_id, BACKUP_OFFSETS, index, key);
    const struct s3_entry *entry = tier_store_find(store, key);
    if (entry != NULL && !tier_store_read(store, entry, &reader.rest)) {
        files->has_failed = true;
        return;
    }
    restore_add_share_groups(files->restore, index, &files->scratch, writer);
    enum err err;
    while ((err = backup_reader_next(&reader, &record)) == ERR_OK &&
           (err = backup_read_offset(&record, &files->scratch, &offset)) == ERR_OK) {
        restore_add_offset(files, &offset, writer);
        arena_reset(&files->scratch);
    }
    if (err != ERR_NOT_FOUND)
        files->has_failed = !restore_corrupt(files->restore, key);
}

size_t restore_put_abort_markers(struct restore *restore, const struct producer_state *state, uint8_t *to,
                                 int64_t *offset, int32_t leader_epoch, int64_t now_ms)
{
    size_t length = 0;
    MAP_EACH (index, &state->entries) {
        const struct producer_entry *entry = state->entries.entries[index].value;
        if (entry->transaction_offset < 0)
            continue;
        const struct marker marker = {.coordinator_epoch = entry->coordinator_epoch > 0 ? entry->coordinator_epoch : 0};
        uint8_t *batch = to + length;
        length += marker_build(batch, &marker, entry->id, entry->epoch, now_ms).length;
        batch_set_offset(batch, (*offset)++, leader_epoch);
        restore->aborted_count++;
    }
    return length;
}

/* The markers of these transactions were not uploaded, so their outcome is unknown. */
static struct slice restore_abort_transactions(struct restore_files *files, const struct restore_partition *partition)
{
    struct producer_state state;
    producer_state_init(&state, files->mem);
    bool is_read = producer_snapshot_read(&state, partition->producer_snapshot) == ERR_OK;
    uint8_t *markers = is_read ? arena_reserve(&files->scratch, (state.entries.count + 1) * MARKER_BATCH_BYTES) : NULL;
    size_t length = 0;
    int64_t offset = partition->end_offset;
    if (markers != NULL)
        length = restore_put_abort_markers(files->restore, &state, markers, &offset, restore_new_epoch(partition),
                                           files->now_ms);
    producer_state_fini(&state);
    return slice_of(markers, length);
}

static void restore_put_partition(struct restore_files *files, const struct image_topic *topic, int32_t index)
{
    const struct restore_partition *partition = restore_partition_of(files->restore, topic, index);
    char directory[FS_PATH_MAX + 1], id[UUID_TEXT_SIZE];
    snprintf(directory, sizeof directory, "%s/%s-%d", files->paths[restore_directory_of(files, topic->id, index)],
             topic->name, index);
    struct backup_writer writer;
    backup_writer_init(&writer, files->mem, files->now_ms, restore_new_epoch(partition));
    if (uuid_equal(topic->id, files->restore->owner.id))
        restore_add_catalog(files, index, topic->partition_count, &writer);
    else if (strcmp(topic->name, CONTROLLER_SHARE_TOPIC) == 0)
        restore_add_share_state(files->restore, index, topic->partition_count, &writer);
    else if (topic->is_internal)
        restore_add_offsets(files, index, &writer);
    struct slice records = backup_writer_finish(&writer);
    if (index == 0 && restore_has_schemas(files->restore, topic))
        records = files->restore->schemas;
    if (!slice_is_null(partition->producer_snapshot)) {
        records = restore_abort_transactions(files, partition);
        restore_put_at(files, directory, partition->end_offset, "snapshot", partition->producer_snapshot);
    }
    restore_put_at(files, directory, partition->end_offset, "log", records);
    backup_writer_fini(&writer);
    arena_reset(&files->scratch);

    struct buffer text;
    buffer_init(&text, files->mem, SIZE_MAX);
    checkpoint_printf(&text, "0\n%d\n", partition->epoch_count + (records.length > 0));
    for (int i = 0; i < partition->epoch_count; i++)
        checkpoint_printf(&text, "%d %lld\n", partition->epochs[i].epoch, (long long)partition->epochs[i].start_offset);
    if (records.length > 0)
        checkpoint_printf(&text, "%d %lld\n", restore_new_epoch(partition), (long long)partition->end_offset);
    restore_put_text(files, directory, "leader-epoch-checkpoint", &text);
    uuid_format(topic->id, id);
    buffer_init(&text, files->mem, SIZE_MAX);
    checkpoint_printf(&text, "version: 0\ntopic_id: %s\n", id);
    restore_put_text(files, directory, "partition.metadata", &text);
}

static void restore_put_log_starts(struct restore_files *files, int directory)
{
    const struct image *image = files->restore->image;
    struct buffer lines, text;
    int count = 0;
    buffer_init(&lines, files->mem, SIZE_MAX);
    for (int32_t t = 0; t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        for (int32_t p = 0; topic->config.remote_storage_enable && p < topic->partition_count; p++) {
            if (restore_directory_of(files, topic->id, p) != directory)
                continue;
            checkpoint_printf(&lines, "%s %d %lld\n", topic->name, p,
                              (long long)files->restore->partitions[t][p].start_offset);
            count++;
        }
    }
    buffer_init(&text, files->mem, SIZE_MAX);
    checkpoint_printf(&text, "0\n%d\n", count);
    buffer_append(&text, buffer_slice(&lines));
    text.failed |= lines.failed;
    buffer_fini(&lines);
    restore_put_text(files, files->paths[directory], checkpoint_file_name(CHECKPOINT_LOG_START), &text);
}

/* ---- the metadata log ---- */

static bool restore_add_record(struct image_writer *image_writer, const struct meta_record *original)
{
    struct restore_files *files = CONTAINER_OF(image_writer, struct restore_files, image_writer);
    const struct restore *restore = files->restore;
    struct meta_record record = *original;
    int32_t node = restore->store.config->node;
    if (record.type == META_PARTITION) {
        struct uuid topic_id = record.partition.topic_id;
        int32_t index = record.partition.partition_id;
        record.partition = (struct partition_record){
            .partition_id = index,
            .topic_id = topic_id,
            .replicas = {.items = &node, .count = 1},
            .isr = {.items = &node, .count = 1},
            .leader = node,
            .leader_epoch =
                restore_new_epoch(restore_partition_of(restore, image_topic_by_id(restore->image, topic_id), index)),
            .directories = {.items = &files->ids[restore_directory_of(files, topic_id, index)],
                            .count = record.version > 0},
            .eligible_leader_replicas.count = -1,
            .last_known_elr.count = -1,
        };
    }
    if (meta_record_encode(&record, &files->metadata.value) != ERR_OK)
        return false;
    backup_writer_add(&files->metadata);
    arena_reset(&files->scratch);
    return true;
}

static void restore_put_metadata(struct restore_files *files)
{
    const struct restore *restore = files->restore;
    char directory[FS_PATH_MAX + 1];
    struct meta_record producer_ids;
    meta_record_init(&producer_ids, META_PRODUCER_IDS);
    producer_ids.producer_ids.broker_id = restore->store.config->node;
    producer_ids.producer_ids.next_producer_id = restore->next_producer_id + RESTORE_PRODUCER_ID_MARGIN;
    snprintf(directory, sizeof directory, "%s/__cluster_metadata-0", restore->store.config->metadata_dir);
    backup_writer_init(&files->metadata, files->mem, files->now_ms, RESTORE_METADATA_EPOCH);
    files->image_writer = (struct image_writer){&files->scratch, restore_add_record};
    bool is_encoded =
        image_write(restore->image, &files->image_writer) && restore_add_record(&files->image_writer, &producer_ids);
    restore_put_at(files, directory, 0, "log", is_encoded ? backup_writer_finish(&files->metadata) : SLICE_NULL);
    restore_put_file(files, directory, "leader-epoch-checkpoint", SLICE_LITERAL("0\n1\n1 0\n"));
    backup_writer_fini(&files->metadata);
}

static void restore_take_over(struct restore_files *files)
{
    struct restore *restore = files->restore;
    char key[OBJECT_KEY_SIZE], text[BACKUP_OWNER_BYTES];
    snprintf(key, sizeof key, "%s" BACKUP_OWNER, restore->store.settings.prefix);
    struct tier_transfer claim = {TIER_PUT, key, .bytes = backup_owner_format(&restore->owner, text)};
    if (slice_is_null(claim.bytes))
        restore_note(files, key, ERR_NO_MEMORY);
    files->has_failed = files->has_failed || !tier_store_transfer(&restore->store, &claim, 1, &files->scratch);
}

static void restore_put_identities(struct restore_files *files)
{
    const struct restore *restore = files->restore;
    char properties[CHECKPOINT_META_SIZE];
    for (int i = 0; i < files->count; i++) {
        struct checkpoint_meta meta = {.node_id = restore->store.config->node, .directory_id = files->ids[i]};
        snprintf(meta.cluster_id, sizeof meta.cluster_id, "%s", restore->owner.cluster_id);
        restore_put_file(files, files->paths[i], "meta.properties",
                         slice_of(properties, (size_t)checkpoint_write_meta(&meta, properties)));
    }
}

/* The node must be able to open what root writes. Another user may not be able to create a missing directory. */
static void restore_act_as_owner(const struct restore_files *files)
{
    for (int i = 1; i < files->count; i++)
        if (fs_list(files->fs, files->paths[i], restore_note_entry, &(bool){true}) != ERR_OK)
            return;
    ownership_act_as_owner(files->paths[0], ".");
}

bool restore_write_files(struct restore *restore)
{
    struct io *io = restore->cli->client.io;
    struct restore_files files = {.restore = restore, .fs = io_fs(io), .mem = io_mem(io), .now_ms = io_wall_ms(io)};
    files.count = restore_list_directories(restore->store.config, files.paths);
    for (int i = 0; i < files.count; i++)
        files.ids[i] = restore_random_id(restore);
    arena_init(&files.scratch, files.mem, SIZE_MAX);
    restore_act_as_owner(&files);
    for (int32_t t = 0; t < restore->image->topic_count; t++)
        for (int32_t p = 0; p < restore->image->topics[t]->partition_count && !files.has_failed; p++)
            restore_put_partition(&files, restore->image->topics[t], p);
    for (int i = 0; i < restore->store.config->log_dir_count; i++)
        restore_put_log_starts(&files, i);
    restore_put_metadata(&files);
    restore_sync(&files);
    if (restore->mode == RESTORE_TAKEOVER)
        restore_take_over(&files);
    restore_put_identities(&files);
    restore_sync(&files);
    ownership_resume();
    arena_fini(&files.scratch);
    return !files.has_failed ||
           tier_problem(&restore->store, "The restore has failed. Empty the log directories before you try again.");
}
