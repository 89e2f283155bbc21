/* Finds the losses that reading the manifests does not show, so that a dry run reports all that a restore would. */
#include "core/controller/controller.h"
#include "net/tools/cli/tier/restore.h"

enum { CHECK_PROBES = 64 };

/* ---- the backup ---- */

static bool restore_offsets_are_valid(struct slice bytes, struct arena *scratch)
{
    struct backup_reader reader = {.rest = bytes};
    struct batch_record record;
    struct backup_offset offset;
    enum err err;
    while ((err = backup_reader_next(&reader, &record)) == ERR_OK &&
           (err = backup_read_offset(&record, scratch, &offset)) == ERR_OK)
        arena_reset(scratch);
    return err == ERR_NOT_FOUND;
}

/* Each partition of the topic has an object, also if it is empty. Older releases saved none for share groups. */
static bool restore_check_coordinator(struct restore *restore, const char *name, enum backup_kind kind,
                                      struct arena *scratch)
{
    struct tier_store *store = &restore->store;
    const struct image_topic *topic = image_topic_by_name(restore->image, slice_from_string(name));
    int32_t missing_count = 0;
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        char key[OBJECT_KEY_SIZE];
        struct slice bytes;
        backup_key_format(store->settings.prefix, restore->backup_id, kind, i, key);
        const struct s3_entry *entry = tier_store_find(store, key);
        missing_count += entry == NULL;
        if (entry == NULL || kind != BACKUP_OFFSETS)
            continue;
        if (!tier_store_read(store, entry, &bytes))
            return false;
        if (!restore_offsets_are_valid(bytes, scratch))
            return restore_corrupt(restore, key);
    }
    if (missing_count > 0 && kind == BACKUP_SHARES && missing_count == topic->partition_count)
        restore_remark(restore, "The backup has no start offsets of share groups.");
    else if (missing_count > 0)
        tier_problem(store, "The backup lacks %d of the %d partitions of %s. The offsets of their groups are lost.",
                     missing_count, topic->partition_count, name);
    return true;
}

/* ---- the objects of the segments ---- */

/* Records before the first restored segment, which the backup counts as part of the log. */
static void restore_check_start(struct restore *restore, const struct s3_entry *entry, const struct object_name *name,
                                struct restore_partition *partition)
{
    char key[OBJECT_KEY_SIZE];
    bool is_empty = partition->start_offset == partition->end_offset;
    if (!partition->has_bounds || name->start_offset < partition->former_start_offset ||
        name->start_offset >= (is_empty ? partition->uploaded_offset : partition->start_offset) ||
        tier_store_find_object(&restore->store, name, OBJECT_MANIFEST) != NULL)
        return;
    restore->has_lost_offsets = true;
    partition->skipped_offset = MIN(partition->skipped_offset, name->start_offset);
    tier_problem(&restore->store, "The segment of %s is not restored: its manifest is lost, or it was being deleted.",
                 tier_printable(entry->key, key));
}

/* The objects of a topic are adjacent. *last_id: the topic of the previous remark. */
static void restore_check_unknown_topic(struct restore *restore, const struct object_name *name, struct uuid *last_id)
{
    char id[UUID_TEXT_SIZE], topic[OBJECT_KEY_SIZE], text[OBJECT_KEY_SIZE];
    if (uuid_equal(name->topic_id, *last_id) || tier_store_find_object(&restore->store, name, OBJECT_MANIFEST) != NULL)
        return;
    *last_id = name->topic_id;
    uuid_format(name->topic_id, id);
    snprintf(topic, sizeof topic, "%.*s", SLICE_ARG(name->topic));
    restore_remark(restore, "Segments of %s-%s have no manifest, and are not restored.", tier_printable(topic, text),
                   id);
}

static void restore_check_listing(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    const struct s3_entry *first_archived = NULL;
    struct uuid unknown_id = UUID_ZERO;
    long long archived_count = 0;
    char key[OBJECT_KEY_SIZE];
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        struct object_name name;
        enum object_kind kind;
        if (!object_key_parse(store->settings.prefix, entry->key, &name, &kind))
            continue;
        struct restore_partition *partition =
            restore_partition_of(restore, image_topic_by_id(restore->image, name.topic_id), name.partition);
        if (partition != NULL)
            partition->has_objects = true;
        if (partition != NULL && kind == OBJECT_LOG)
            restore_check_start(restore, entry, &name, partition);
        else if (kind == OBJECT_LOG)
            restore_check_unknown_topic(restore, &name, &unknown_id);
        if (entry->is_archived &&
            catalog_segment_by_id(catalog_find(&restore->catalog, name.topic_id, name.partition), name.segment_id) !=
                NULL &&
            archived_count++ == 0)
            first_archived = entry;
    }
    if (first_archived != NULL)
        tier_problem(store, "%lld objects are archived, such as %s. " TIER_ARCHIVE_NOTE, archived_count,
                     tier_printable(first_archived->key, key));
}

static bool restore_run_probes(struct restore *restore, struct tier_transfer *probes, int count, struct arena *scratch)
{
    char key[OBJECT_KEY_SIZE];
    if (!tier_store_transfer(&restore->store, probes, count, scratch))
        return false;
    for (int i = 0; i < count; i++)
        if (probes[i].refusal != NULL)
            tier_problem(&restore->store, "The object %s cannot be read: %s.", tier_printable(probes[i].key, key),
                         probes[i].refusal);
    arena_reset(scratch);
    return true;
}

/* Requests one byte of each partition's oldest segment, the first that a rule or a lost key makes unreadable. */
static bool restore_probe_logs(struct restore *restore, struct arena *scratch)
{
    struct tier_transfer probes[CHECK_PROBES];
    int count = 0;
    MAP_EACH (index, &restore->catalog.logs) {
        const struct catalog_log *log = restore->catalog.logs.entries[index].value;
        if (log->count == 0)
            continue;
        const struct object_name name = catalog_segment_name(log, log->segments[0]);
        const struct s3_entry *entry = tier_store_find_object(&restore->store, &name, OBJECT_LOG);
        if (entry != NULL && !entry->is_archived)
            probes[count++] = (struct tier_transfer){TIER_GET, entry->key, .range = {0, 1}, .may_be_refused = true};
        if (count == CHECK_PROBES && !restore_run_probes(restore, probes, count, scratch))
            return false;
        count %= CHECK_PROBES;
    }
    return restore_run_probes(restore, probes, count, scratch);
}

bool restore_check_objects(struct restore *restore)
{
    struct arena scratch;
    restore_check_listing(restore);
    restore_report_losses(restore);
    arena_init(&scratch, restore->cli->client.mem, SIZE_MAX);
    bool is_checked = restore_probe_logs(restore, &scratch) &&
                      restore_check_coordinator(restore, CONTROLLER_GROUP_TOPIC, BACKUP_OFFSETS, &scratch) &&
                      restore_check_coordinator(restore, CONTROLLER_SHARE_TOPIC, BACKUP_SHARES, &scratch);
    arena_fini(&scratch);
    return is_checked;
}
