#include "net/tools/cli/tier/restore.h"

#include "core/meta/acl_index.h"
#include "io/base/array.h"
#include "net/tools/cli/table.h"

#include <stdarg.h>
#include <time.h>

struct uuid restore_random_id(const struct restore *restore)
{
    uint64_t high = io_random(restore->cli->client.io);
    return uuid_from_random(high, io_random(restore->cli->client.io));
}

bool restore_corrupt(struct restore *restore, const char *key)
{
    char text[OBJECT_KEY_SIZE];
    return tier_problem(&restore->store,
                        "The object %s is damaged, or was written by a newer release. Delete it to restore without it.",
                        tier_printable(key, text));
}

void restore_remark(struct restore *restore, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *kept = arena_string(&restore->cli->arena, text, strlen(text));
    ARRAY_APPEND(&restore->cli->arena, restore->notes, restore->note_count, &kept);
    if (!restore->cli->json)
        puts(text);
    fflush(stdout);
}

/* ---- choosing the backup ---- */

/* Takes that cluster's backup if it has one that is newer than the one so far. */
static bool restore_consider_backup(struct restore *restore, struct uuid id)
{
    char key[OBJECT_KEY_SIZE];
    struct slice bytes;
    backup_key_format(restore->store.settings.prefix, id, BACKUP_METADATA, 0, key);
    const struct s3_entry *entry = tier_store_find(&restore->store, key);
    if (entry == NULL)
        return true;
    if (!tier_store_read(&restore->store, entry, &bytes))
        return false;
    int64_t written_ms = backup_written_ms(bytes);
    if (written_ms >= restore->backup_ms) {
        restore->backup_id = id;
        restore->backup_ms = written_ms;
        restore->metadata = bytes;
    }
    return written_ms >= 0 || restore_corrupt(restore, key);
}

/* The owner's backup; otherwise the one that the owner was restored from. Without an owner, the newest. */
static bool restore_choose_backup(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    const char *folder = arena_printf(&restore->cli->arena, "%s" BACKUP_FOLDER, store->settings.prefix);
    restore->backup_id = UUID_ZERO;
    restore->backup_ms = 0;
    if (folder == NULL)
        return cli_out_of_memory();
    if (!tier_store_list(store, folder) || !tier_store_read_owner(store, &restore->former))
        return false;
    if (!uuid_is_zero(restore->former.id))
        return restore_consider_backup(restore, restore->former.id) &&
               (!uuid_is_zero(restore->backup_id) || restore_consider_backup(restore, restore->former.restored_from));
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        char text[UUID_TEXT_SIZE];
        struct uuid id;
        enum backup_kind kind;
        int32_t number;
        snprintf(text, sizeof text, "%s", entry->key + strlen(folder));
        if (uuid_parse(text, &id) && backup_key_parse(store->settings.prefix, id, entry->key, &kind, &number) &&
            kind == BACKUP_METADATA && !restore_consider_backup(restore, id))
            return false;
    }
    return true;
}

/* They are read before the segments are listed, so that a running cluster's newer uploads do not count as lost. A
 * broker saves its bounds just before the metadata, so the owner's bounds show that it has had a backup of its own. */
static bool restore_download_bounds(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        struct restore_object object = {.key = entry->key};
        enum backup_kind kind;
        int32_t broker;
        if (!uuid_is_zero(restore->backup_id) && !uuid_equal(restore->backup_id, restore->former.id) &&
            backup_key_parse(store->settings.prefix, restore->former.id, entry->key, &kind, &broker))
            restore->is_backup_outdated |= kind == BACKUP_BOUNDS;
        if (!backup_key_parse(store->settings.prefix, restore->backup_id, entry->key, &kind, &broker) ||
            kind != BACKUP_BOUNDS)
            continue;
        if (!tier_store_read(store, entry, &object.bytes))
            return false;
        ARRAY_APPEND(&restore->cli->arena, restore->bounds, restore->bounds_count, &object);
    }
    return !restore->cli->arena.failed || cli_out_of_memory();
}

/* Brokers write the backup at least once a day, but Apache Kafka never does. After the listing of the segments. */
static bool restore_check_backup_age(struct restore *restore)
{
    enum { OUTDATED_MS = 2 * 24 * 3600 * 1000 };
    struct tier_store *store = &restore->store;
    const struct s3_entry *newest = NULL;
    int64_t uploaded_ms = -1;
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        struct object_name name;
        enum object_kind kind;
        if ((newest == NULL || entry->modified_ms >= newest->modified_ms) &&
            object_key_parse(store->settings.prefix, entry->key, &name, &kind) && kind == OBJECT_MANIFEST)
            newest = entry;
    }
    if (newest == NULL || uuid_is_zero(restore->backup_id))
        return true;
    if (!tier_store_read_times(store, &newest, 1, &uploaded_ms))
        return false;
    restore->is_backup_outdated |= uploaded_ms - OUTDATED_MS > restore->backup_ms;
    return true;
}

/* ---- the report ---- */

struct restore_totals {
    long long segments, restored, lost, expired;
};

static struct restore_totals restore_sum_topic(const struct restore *restore, const struct image_topic *topic)
{
    struct restore_totals totals = {0};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct restore_partition *partition = restore_partition_of(restore, topic, i);
        const struct catalog_log *log = catalog_find(&restore->catalog, topic->id, i);
        totals.segments += log == NULL ? 0 : log->finished_count;
        totals.restored += partition->end_offset - partition->start_offset - partition->gap_count;
        for (int k = 0; k < partition->loss_count; k++) {
            const struct restore_loss *loss = &partition->losses[k];
            *(loss->cause == RESTORE_EXPIRED ? &totals.expired : &totals.lost) += loss->end_offset - loss->start_offset;
        }
    }
    return totals;
}

static bool restore_is_shown(const struct restore *restore, const struct image_topic *topic)
{
    return !topic->is_internal && !uuid_equal(topic->id, restore->owner.id) && !restore_has_schemas(restore, topic);
}

static void restore_print_topic(const struct restore *restore, const struct image_topic *topic,
                                const struct cli_table *table)
{
    struct restore_totals totals = restore_sum_topic(restore, topic);
    const char *lost = totals.lost > 0      ? CLI_CELL("at least %lld", totals.lost)
                       : totals.expired > 0 ? CLI_CELL("%lld that may have expired", totals.expired)
                                            : "none known";
    CLI_ROW(table, topic->name, CLI_INTEGER(topic->partition_count), CLI_INTEGER(totals.segments),
            CLI_INTEGER(totals.restored), topic->config.remote_storage_enable ? lost : "all: the topic was not tiered");
}

static void restore_print_topics(const struct restore *restore)
{
    const struct image *image = restore->image;
    int width = (int)strlen("TOPIC");
    for (int32_t i = 0; i < image->topic_count; i++)
        width = (int)MAX((size_t)width, image->topics[i]->name_length);
    const struct cli_table table = {.gap = 2, .widths = {-width, 10, 8, 12}};
    putchar('\n');
    CLI_ROW(&table, "TOPIC", "PARTITIONS", "SEGMENTS", "OFFSETS", "LOST OFFSETS");
    for (int32_t i = 0; i < image->topic_count; i++)
        if (restore_is_shown(restore, image->topics[i]))
            restore_print_topic(restore, image->topics[i], &table);
    putchar('\n');
}

/* is_finished: the command has done all its steps, although objects may have been lost. */
static void restore_print_json(const struct restore *restore, bool is_finished, bool is_ok)
{
    bool is_written = is_finished && restore->mode != RESTORE_DRY_RUN;
    struct json *topics = cli_json_array();
    for (int32_t i = 0; is_finished && i < restore->image->topic_count; i++) {
        const struct image_topic *topic = restore->image->topics[i];
        struct restore_totals totals = restore_sum_topic(restore, topic);
        if (restore_is_shown(restore, topic))
            json_push(topics, CLI_JSON_OBJECT({"topic", cli_json_word(topic->name)},
                                              {"partitions", cli_json_int(topic->partition_count)},
                                              {"is_tiered", json_new_bool(topic->config.remote_storage_enable)},
                                              {"segments", cli_json_int(totals.segments)},
                                              {"offsets", cli_json_int(totals.restored)},
                                              {"lost_offsets", cli_json_int(totals.lost)},
                                              {"lost_ranges", restore_losses_json(restore, topic)}));
    }
    tier_print_json(&restore->store, is_ok,
                    CLI_JSON_OBJECT({"is_written", json_new_bool(is_written)},
                                    {"cluster_id", cli_json_word(is_written ? restore->owner.cluster_id : NULL)},
                                    {"topics", topics},
                                    {"notes", tier_json_texts(restore->notes, restore->note_count)}));
}

static void restore_report_source(struct restore *restore)
{
    char when[32] = "";
    struct tm parts = {0};
    gmtime_r(&(time_t){restore->backup_ms / 1000}, &parts);
    strftime(when, sizeof when, "%F %T UTC", &parts);
    if (restore->is_backup_outdated)
        tier_problem(&restore->store,
                     "The backup of %s is outdated: the cluster has run since without saving one, or a newer one is "
                     "lost. Later changes "
                     "of topics, settings and ACLs are lost.",
                     when);
    else if (!uuid_is_zero(restore->backup_id))
        restore_remark(restore, "Topics and settings are from the backup of %s.", when);
    else if (uuid_equal(restore->former.id, restore->former.restored_from))
        restore_remark(restore, "The bucket has no backup, so only the topics that have remote segments are restored.");
    else
        tier_problem(&restore->store, "The bucket has no backup of its owner, so only the topics that have remote "
                                      "segments are restored.");
}

static void restore_report_result(struct restore *restore)
{
    if (!restore->store.config->has_authorizer && image_acls(restore->image, NULL).count > 0)
        restore_remark(restore, "The backup has ACLs, but this configuration has no authorizer. Set "
                                "authorizer.class.name before you start a node, or every client may do everything.");
    if (restore->store.config->voter_count == 0 && restore->store.config->bootstrap_server_count > 1)
        restore_remark(restore, "The restored quorum is static, so no node starts with "
                                "controller.quorum.bootstrap.servers. Use controller.quorum.voters with "
                                "ringmain.quorum.wait.for.all.voters=true instead, or --cluster.");
    if (restore->mode == RESTORE_DRY_RUN) {
        restore_remark(restore, "Nothing was changed. Stop all nodes of the old cluster, then run this command with "
                                "--execute. To try the restore while that cluster runs, use --rehearse.");
        return;
    }
    restore_remark(restore, "Committed offsets: %lld, of which %lld were moved back to the end of their partition.",
                   (long long)restore->offset_count, (long long)restore->clamped_count);
    restore_remark(restore, "Open transactions that were aborted: %lld.", (long long)restore->aborted_count);
    restore_remark(restore,
                   "Node %d of the new cluster %s is ready to start. Every partition has one replica, on this node.",
                   restore->store.config->node, restore->owner.cluster_id);
    if (restore->mode == RESTORE_REHEARSAL)
        restore_remark(restore, "This is a rehearsal: that cluster reads the bucket, and never changes it.");
}

/* ---- the command ---- */

static bool restore_prepare(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    if (!tier_store_open(store, restore->cli))
        return false;
    if (restore->mode == RESTORE_TAKEOVER && store->settings.is_read_only)
        return tier_problem(store, "--execute writes to the bucket, but ringmain.tier.read.only is set. Remove that "
                                   "setting, or use --rehearse.");
    bool checks_owner = restore->mode != RESTORE_REHEARSAL && !store->settings.is_read_only && !restore->is_forced;
    store->settings.is_read_only = restore->mode != RESTORE_TAKEOVER;
    bool is_permitted = restore_check_directories(restore);
    if (checks_owner && (is_permitted || restore->mode == RESTORE_DRY_RUN)) {
        if (!restore_choose_backup(restore))
            return false;
        is_permitted &= restore_check_owner(restore);
    }
    restore->is_refused = !is_permitted;
    if (restore->is_refused && restore->mode != RESTORE_DRY_RUN) /* a dry run still shows what the bucket has */
        return false;
    /* Again, because a cluster that was stopping has saved another backup meanwhile. */
    return restore_choose_backup(restore) && restore_download_bounds(restore) &&
           tier_store_list(store, store->settings.prefix) && restore_check_backup_age(restore);
}

static bool restore_run(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    if (!restore_prepare(restore))
        return false;
    restore->owner = (struct backup_owner){.id = restore_random_id(restore), .restored_from = restore->backup_id};
    if (uuid_is_zero(restore->backup_id))
        restore->owner.restored_from = restore->owner.id;
    uuid_format(restore_random_id(restore), restore->owner.cluster_id);
    if (!restore_read_metadata(restore) || !restore_read_segments(restore) || !restore_read_shares(restore) ||
        !restore_read_schemas(restore) || !restore_check_objects(restore))
        return false;
    if (uuid_is_zero(restore->backup_id) && restore->catalog.segment_count == 0)
        return tier_problem(store, "There is nothing to restore in s3://%s/%s. Check the prefix.",
                            store->settings.bucket, store->settings.prefix);
    restore_report_source(restore);
    if (!restore->cli->json)
        restore_print_topics(restore);
    if (restore->cli->arena.failed)
        return cli_out_of_memory();
    if (restore->mode != RESTORE_DRY_RUN && !restore_write_files(restore))
        return false;
    restore_report_result(restore);
    if (restore->has_lost_offsets)
        restore_remark(restore, TIER_GAP_NOTE);
    if (restore->is_refused)
        cli_error("The restore would be refused, for the reasons above.");
    else if (store->problem_count > 0)
        cli_error("The restore %s incomplete, for the reasons above.",
                  restore->mode == RESTORE_DRY_RUN ? "would be" : "is");
    return true;
}

bool tier_restore(struct cli *cli, const struct tier_options *options)
{
    struct restore restore = {.cli = cli, .store = options->store, .is_forced = options->is_forced};
    restore.mode = options->rehearses ? RESTORE_REHEARSAL : options->executes ? RESTORE_TAKEOVER : RESTORE_DRY_RUN;
    catalog_init(&restore.catalog, cli->client.mem);
    bool is_finished = restore_run(&restore),
         is_ok = is_finished && !restore.is_refused && restore.store.problem_count == 0;
    if (cli->json)
        restore_print_json(&restore, is_finished, is_ok);
    catalog_fini(&restore.catalog);
    image_release(cli->client.mem, restore.image);
    tier_store_close(&restore.store);
    return is_ok;
}
