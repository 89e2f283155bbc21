/* The log of _schemas: the saved batches at their offsets, a marker that aborts each open transaction, and records
 * that reserve the next ids. Uploaded records and clients may have ids that were assigned after the backup, and those
 * must not name other schemas. */
#include "core/producers/producer_state.h"
#include "core/registry/store/request.h"
#include "io/base/array.h"
#include "net/tools/cli/tier/restore.h"
#include "net/client/consume/fetched.h"

enum { RESTORE_SCHEMA_ID_MARGIN = 100000, RESTORE_LAST_BATCH_BYTES = 512, RESTORE_UNPACKED_BYTES = 64 << 20 };

static enum err restore_load_schemas(struct mem *mem, struct fetch_response_partition_data data,
                                     struct registry_store *store)
{
    struct fetched fetched;
    struct fetched_record record;
    const char *problem; /* the broker logs it when it loads the topic */
    enum err err = ERR_OK;
    fetched_init(&fetched, mem, RESTORE_UNPACKED_BYTES);
    fetched_begin(&fetched, &data, 0, INT64_MAX);
    while (err == ERR_OK && (err = fetched_next(&fetched, &record)) == ERR_OK)
        err = registry_store_apply(store, record.key, record.value, record.offset, &problem);
    fetched_fini(&fetched);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static void restore_add_aborted(struct arena *arena, struct fetch_response_partition_data *data, int64_t producer_id,
                                int64_t first_offset)
{
    struct fetch_response_aborted_transaction aborted = {.producer_id = producer_id, .first_offset = first_offset};
    ARRAY_APPEND(arena, data->aborted_transactions.items, data->aborted_transactions.count, &aborted);
}

/* Checks the batches, and finds their end and their transactions. It lists the open ones as aborted too. */
static enum err restore_scan_schemas(struct arena *arena, struct fetch_response_partition_data *data,
                                     struct producer_state *producers, int64_t *end_offset)
{
    struct slice saved = data->records.data;
    struct batch_header header;
    struct log_aborted aborted;
    enum err err = ERR_OK;
    *end_offset = 0;
    for (size_t pos = 0; err == ERR_OK && pos < saved.length; pos += header.size) {
        struct slice rest = slice_of(saved.data + pos, saved.length - pos);
        if (!backup_has_batch(rest, &header) || header.base_offset < *end_offset || header.base_offset >= INT32_MAX)
            return ERR_CORRUPT;
        *end_offset = batch_last_offset(&header) + 1;
        bool is_aborted = false;
        if (header.magic == BATCH_MAGIC)
            err = producer_txn_replay(producers, &header, rest, 0, &is_aborted, &aborted);
        if (is_aborted)
            restore_add_aborted(arena, data, aborted.producer_id, aborted.first_offset);
    }
    MAP_EACH (i, &producers->entries) {
        const struct producer_entry *entry = producers->entries.entries[i].value;
        if (entry->transaction_offset >= 0)
            restore_add_aborted(arena, data, entry->id, entry->transaction_offset);
    }
    return arena->failed ? ERR_NO_MEMORY : err;
}

/* Gives all batches the new leader epoch. */
static void restore_stamp_schemas(uint8_t *log, size_t length, int32_t leader_epoch)
{
    struct batch_header header;
    for (size_t pos = 0; backup_has_batch(slice_of(log + pos, length - pos), &header); pos += header.size)
        if (header.magic == BATCH_MAGIC)
            batch_set_offset(log + pos, header.base_offset, leader_epoch);
}

/* Returns the length of the batch; 0: out of memory. */
static size_t restore_put_records(struct restore *restore, uint8_t *to, struct slice records)
{
    struct batch_builder builder;
    batch_builder_init(&builder, to, RESTORE_LAST_BATCH_BYTES);
    for (struct slice key, value; registry_records_next(&records, &key, &value);)
        if (!batch_builder_add(&builder, io_wall_ms(restore->cli->client.io), key, value, SLICE_NULL, 0))
            return 0;
    return batch_builder_finish(&builder, NULL).length;
}

/* Adds the abort markers and the highest id to the saved batches. */
static enum err restore_end_schemas(struct restore *restore, struct fetch_response_partition_data data,
                                    const struct producer_state *producers, int64_t end_offset, int32_t leader_epoch)
{
    struct slice saved = data.records.data;
    struct registry_store store;
    registry_store_init(&store, restore->cli->client.mem, SIZE_MAX, io_random(restore->cli->client.io));
    enum err err = restore_load_schemas(restore->cli->client.mem, data, &store);
    size_t count = store.indexes[REGISTRY_BY_ID].count;
    struct json_writer skip;
    json_writer_init(&skip, restore->cli->client.mem, RESTORE_LAST_BATCH_BYTES);
    int32_t highest_id = registry_skip_ids(&store, RESTORE_SCHEMA_ID_MARGIN, &skip);
    struct slice records =
        slice_of(arena_copy(&restore->cli->arena, skip.buffer.data, skip.buffer.length), skip.buffer.length);
    bool has_records = !skip.buffer.failed && records.data != NULL;
    json_writer_fini(&skip);
    registry_store_fini(&store);
    uint8_t *log = arena_reserve(&restore->cli->arena, saved.length + producers->entries.count * MARKER_BATCH_BYTES +
                                                           RESTORE_LAST_BATCH_BYTES);
    if (err != ERR_OK || log == NULL || !has_records)
        return err != ERR_OK ? err : ERR_NO_MEMORY;
    memcpy(log, saved.data, saved.length);
    size_t pos = saved.length + restore_put_abort_markers(restore, producers, log + saved.length, &end_offset,
                                                          leader_epoch, io_wall_ms(restore->cli->client.io));
    size_t length = restore_put_records(restore, log + pos, records);
    if (length == 0)
        return ERR_NO_MEMORY;
    batch_set_offset(log + pos, end_offset, leader_epoch);
    restore_stamp_schemas(log, saved.length, leader_epoch);
    restore->schemas = slice_of(log, pos + length);
    restore_remark(restore, "Schemas: %zu. New ones get ids above %d.", count, highest_id);
    return ERR_OK;
}

static enum err restore_take_schemas(struct restore *restore, struct slice saved, int32_t leader_epoch)
{
    struct fetch_response_partition_data data = {.records.data = saved};
    struct producer_state producers;
    int64_t end_offset;
    producer_state_init(&producers, restore->cli->client.mem);
    enum err err = restore_scan_schemas(&restore->cli->arena, &data, &producers, &end_offset);
    if (err == ERR_OK)
        err = restore_end_schemas(restore, data, &producers, end_offset, leader_epoch);
    producer_state_fini(&producers);
    return err;
}

bool restore_read_schemas(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    const struct image_topic *topic = image_topic_by_name(restore->image, SLICE_LITERAL(REGISTRY_TOPIC));
    char key[OBJECT_KEY_SIZE];
    struct slice bytes;
    backup_key_format(store->settings.prefix, restore->backup_id, BACKUP_SCHEMAS, 0, key);
    const struct s3_entry *entry = tier_store_find(store, key);
    bool has_topic = topic != NULL && topic->partition_count > 0 && !topic->config.remote_storage_enable;
    if (has_topic && entry == NULL)
        restore_remark(restore, "The backup has no schemas. Import them with their ids before clients register any.");
    if (!has_topic && entry != NULL)
        restore_remark(restore, "The saved schemas are not restored: their topic was deleted, or is newer than the "
                                "backup of the topics.");
    if (!has_topic || entry == NULL)
        return true;
    if (!tier_store_read(store, entry, &bytes))
        return false;
    enum err err = restore_take_schemas(restore, bytes, restore_new_epoch(restore_partition_of(restore, topic, 0)));
    return err == ERR_OK || (err == ERR_NO_MEMORY ? cli_out_of_memory() : restore_corrupt(restore, key));
}

bool restore_has_schemas(const struct restore *restore, const struct image_topic *topic)
{
    return !slice_is_null(restore->schemas) && strcmp(topic->name, REGISTRY_TOPIC) == 0;
}
