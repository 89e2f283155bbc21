#include "net/cli/tier/restore.h"

#include <time.h>

struct uuid restore_random_id(const struct restore *restore)
{
    uint64_t high = io_random(restore->cli.client.io);
    return uuid_from_random(high, io_random(restore->cli.client.io));
}

bool restore_damaged(const char *key)
{
    char text[OBJECT_KEY_SIZE];
    return cli_error("The object %s is damaged, or was written by a newer release. Delete it to restore without it.",
                     tier_printable(key, text));
}

static bool restore_use_backup(struct restore *restore, struct uuid id)
{
    char key[OBJECT_KEY_SIZE];
    backup_key_format(restore->store.settings.prefix, id, BACKUP_METADATA, 0, key);
    const struct s3_entry *entry = tier_store_find(&restore->store, key);
    if (entry != NULL) {
        restore->backup_id = id;
        restore->backup_ms = entry->modified_ms;
    }
    return entry != NULL;
}

/* The owner's backup; otherwise the one that the owner was restored from; otherwise the newest. */
static void restore_choose_backup(struct restore *restore)
{
    const struct tier_store *store = &restore->store;
    size_t id_pos = strlen(store->settings.prefix) + strlen(BACKUP_FOLDER);
    if (!uuid_is_zero(restore->former.id)) {
        if (!restore_use_backup(restore, restore->former.id))
            restore_use_backup(restore, restore->former.restored_from);
        return;
    }
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        char text[UUID_TEXT_SIZE];
        struct uuid id;
        enum backup_kind kind;
        int32_t number;
        snprintf(text, sizeof text, "%s", strlen(entry->key) > id_pos ? entry->key + id_pos : "");
        if (uuid_parse(text, &id) && backup_key_parse(store->settings.prefix, id, entry->key, &kind, &number) &&
            kind == BACKUP_METADATA && entry->modified_ms > restore->backup_ms)
            restore_use_backup(restore, id);
    }
}

static void restore_print_source(const struct restore *restore)
{
    char when[32] = "";
    struct tm parts = {0};
    gmtime_r(&(time_t){restore->backup_ms / 1000}, &parts);
    strftime(when, sizeof when, "%F %T UTC", &parts);
    if (uuid_is_zero(restore->backup_id))
        puts("The bucket has no backup, so only the topics that have remote segments are restored.");
    else
        printf("Topics and settings are from the backup of %s.\n", when);
}

static void restore_print_topic(const struct restore *restore, const struct image_topic *topic, int width)
{
    long long segments = 0, restored = 0, lost = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct restore_partition *partition = restore_partition_of(restore, topic, i);
        const struct catalog_log *log = catalog_find(&restore->catalog, topic->id, i);
        segments += log == NULL ? 0 : log->finished_count;
        restored += partition->end_offset - partition->start_offset;
        if (partition->former_end_offset > partition->end_offset)
            lost += partition->former_end_offset - partition->end_offset;
    }
    printf("%-*s  %10d  %8lld  %12lld  ", width, topic->name, topic->partition_count, segments, restored);
    if (!topic->config.remote_storage_enable)
        puts("all: the topic was not tiered");
    else if (lost > 0)
        printf("at least %lld\n", lost);
    else
        puts("none known");
}

static void restore_print_topics(const struct restore *restore)
{
    const struct image *image = restore->image;
    int width = (int)strlen("TOPIC");
    for (int32_t i = 0; i < image->topic_count; i++)
        width = (int)size_max((size_t)width, image->topics[i]->name_length);
    printf("\n%-*s  PARTITIONS  SEGMENTS  %12s  LOST OFFSETS\n", width, "TOPIC", "OFFSETS");
    for (int32_t i = 0; i < image->topic_count; i++)
        if (!image->topics[i]->is_internal && !uuid_equal(image->topics[i]->id, restore->owner.id))
            restore_print_topic(restore, image->topics[i], width);
    putchar('\n');
}

static bool restore_run(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    if (!tier_store_open(store, &restore->cli) || (!restore->is_dry_run && !restore_check_directories(restore)) ||
        !tier_store_list(store, store->settings.prefix) || !tier_store_read_owner(store, &restore->former))
        return false;
    restore_choose_backup(restore);
    restore->owner = (struct backup_owner){.id = restore_random_id(restore), .restored_from = restore->backup_id};
    uuid_format(restore_random_id(restore), restore->owner.cluster_id);
    if (!restore_read_metadata(restore) || !restore_read_segments(restore) || !restore_read_shares(restore))
        return false;
    if (uuid_is_zero(restore->backup_id) && restore->catalog.segment_count == 0)
        return cli_error("There is nothing to restore in s3://%s/%s. Check the prefix.", store->settings.bucket,
                         store->settings.prefix);
    restore_print_source(restore);
    restore_print_topics(restore);
    if (restore->is_dry_run) {
        puts("Nothing was changed. Stop all nodes of the old cluster, then run this command with --execute.");
        return true;
    }
    if (!restore_write_files(restore))
        return false;
    printf("Committed offsets: %lld, of which %lld were moved back to the end of their partition.\n"
           "Open transactions that were aborted: %lld.\n"
           "Node %d of the new cluster %s is ready to start. Every partition has one replica, on this node.\n",
           (long long)restore->offset_count, (long long)restore->clamped_count, (long long)restore->aborted_count,
           store->config->node, restore->owner.cluster_id);
    return true;
}

int tier_restore_command(int argc, char **argv)
{
    struct restore restore = {0};
    bool executes = false;
    const struct cli_option options[] = {
        TIER_STORE_OPTIONS(&restore.store),
        {"--execute", NULL, "Write the log directories and take over the bucket.", .flag = &executes},
    };
    restore.cli =
        (struct cli){.usage = "ringmain tier restore [OPTION]...\n\n"
                              "Creates the first node of a new cluster from a bucket: topics, settings, ACLs,\n"
                              "quotas, the uploaded records and the committed offsets. The node's log\n"
                              "directories must be empty, and the old cluster must be down. Without --execute\n"
                              "it only shows what would be restored. It deletes nothing.",
                     .examples = "  ringmain tier restore --config server.properties\n"
                                 "  ringmain tier restore --config server.properties --execute\n",
                     .options = options,
                     .option_count = COUNT_OF(options),
                     .local = true};
    int code = cli_parse(&restore.cli, argc, argv);
    if (code >= 0)
        return code;
    if (restore.cli.word_count != 0)
        return cli_misused(&restore.cli);
    if (!cli_connect(&restore.cli))
        return CLI_FAILED;
    restore.is_dry_run = !executes;
    catalog_init(&restore.catalog, restore.cli.client.mem);
    code = restore_run(&restore) ? CLI_OK : CLI_FAILED;
    catalog_fini(&restore.catalog);
    image_release(restore.cli.client.mem, restore.image);
    tier_store_close(&restore.store);
    cli_disconnect(&restore.cli);
    return code;
}
