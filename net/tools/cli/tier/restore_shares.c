/* The start offsets of share groups. Each group gets the records that `ringmain group reset-offsets` would have caused:
 * a snapshot without batches for each partition, and the list of those partitions in __consumer_offsets. */
#include "core/controller/controller.h"
#include "core/coordinator/coordinator.h"
#include "core/group/modern.h"
#include "core/group/share/partitions.h"
#include "core/share/state_request.h"
#include "core/wire/schema/share/share_group_records.h"
#include "core/wire/schema/share/share_state_records.h"
#include "io/base/array.h"
#include "net/tools/cli/tier/restore.h"

enum { RESTORE_SHARE_SNAPSHOT = 0, RESTORE_SHARE_VALUE_VERSION = 0 };

static bool restore_take_shares(struct restore *restore, struct slice bytes)
{
    struct backup_reader reader = {.rest = bytes};
    struct batch_record record;
    struct backup_share share;
    enum err err;
    while ((err = backup_reader_next(&reader, &record)) == ERR_OK && backup_read_share(&record, &share)) {
        const struct restore_partition *partition =
            restore_partition_of(restore, image_topic_by_id(restore->image, share.topic_id), share.partition);
        if (partition == NULL)
            continue;
        if (share.start_offset > partition->end_offset) {
            share.start_offset = partition->end_offset;
            restore->clamped_count++;
        }
        restore->offset_count++;
        ARRAY_APPEND(&restore->cli->arena, restore->shares, restore->share_count, &share);
    }
    return err == ERR_NOT_FOUND;
}

static int restore_shares_compare(const void *a, const void *b)
{
    return slice_compare(((const struct backup_share *)a)->group_id, ((const struct backup_share *)b)->group_id);
}

bool restore_read_shares(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    const struct image_topic *topic = image_topic_by_name(restore->image, SLICE_LITERAL(CONTROLLER_SHARE_TOPIC));
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        char key[OBJECT_KEY_SIZE];
        struct slice bytes;
        backup_key_format(store->settings.prefix, restore->backup_id, BACKUP_SHARES, i, key);
        const struct s3_entry *entry = tier_store_find(store, key);
        if (entry == NULL)
            continue;
        if (!tier_store_read(store, entry, &bytes))
            return false;
        if (!restore_take_shares(restore, bytes))
            return restore_corrupt(restore, key);
    }
    ARRAY_SORT(restore->shares, restore->share_count, restore_shares_compare);
    return !restore->cli->arena.failed || cli_out_of_memory();
}

static void restore_add_share_record(struct backup_writer *writer, int16_t type, const struct wire_schema *key_schema,
                                     const void *key, const struct wire_schema *value_schema, const void *value)
{
    wire_put_i16(&writer->key, type);
    wire_put_i16(&writer->value, RESTORE_SHARE_VALUE_VERSION);
    if (wire_encode(key_schema, 0, key, &writer->key) != ERR_OK ||
        wire_encode(value_schema, RESTORE_SHARE_VALUE_VERSION, value, &writer->value) != ERR_OK)
        writer->value.failed = true;
    backup_writer_add(writer);
}

void restore_add_share_state(const struct restore *restore, int32_t index, int32_t count, struct backup_writer *writer)
{
    int64_t now_ms = io_wall_ms(restore->cli->client.io);
    for (int i = 0; i < restore->share_count; i++) {
        const struct backup_share *share = &restore->shares[i];
        if (share_key_partition(&(struct share_key){share->group_id, share->topic_id, share->partition}, count) !=
            index)
            continue;
        const struct share_snapshot_key key = {
            .group_id = share->group_id, .topic_id = share->topic_id, .partition = share->partition};
        const struct share_snapshot_value value = {.leader_epoch = -1,
                                                   .start_offset = share->start_offset,
                                                   .create_timestamp = now_ms,
                                                   .write_timestamp = now_ms};
        restore_add_share_record(writer, RESTORE_SHARE_SNAPSHOT, &share_snapshot_key_schema, &key,
                                 &share_snapshot_value_schema, &value);
    }
}

static void restore_add_share_group(const struct restore *restore, const struct backup_share *shares, int count,
                                    struct arena *scratch, struct backup_writer *writer)
{
    const struct share_group_state_partition_metadata_key key = {.group_id = shares[0].group_id};
    struct share_group_state_partition_metadata_value value = {0};
    struct share_set partitions = {0};
    for (int i = 0; i < count; i++) {
        const struct image_topic *topic = image_topic_by_id(restore->image, shares[i].topic_id);
        share_set_add(&partitions, scratch,
                      &(struct share_group_partition){.topic_id = topic->id,
                                                      .topic_name = slice_from_string(topic->name),
                                                      .partition = shares[i].partition});
    }
    share_set_sort(&partitions);
    value.initialized_topics.items = share_set_to_named(&partitions, scratch, &value.initialized_topics.count);
    writer->value.failed |= scratch->failed;
    restore_add_share_record(writer, SHARE_RECORD_STATE_PARTITIONS, &share_group_state_partition_metadata_key_schema,
                             &key, &share_group_state_partition_metadata_value_schema, &value);
    arena_reset(scratch);
}

void restore_add_share_groups(const struct restore *restore, int32_t index, struct arena *scratch,
                              struct backup_writer *writer)
{
    for (int first = 0, end = 0; first < restore->share_count; first = end) {
        struct slice group_id = restore->shares[first].group_id;
        while (end < restore->share_count && slice_equal(restore->shares[end].group_id, group_id))
            end++;
        if (coordinator_partition_of(restore->image, "__consumer_offsets", group_id) == index)
            restore_add_share_group(restore, restore->shares + first, end - first, scratch, writer);
    }
}
