/* The backup may be minutes older than the objects. A topic that it does not have as tiered was created or changed
 * later if it has a segment that is newer than the backup. Otherwise its objects were waiting to be deleted. Both
 * times are those inside the objects, which a copy of the bucket preserves. */
#include "core/config/shared_keys.h"
#include "core/controller/controller.h"
#include "core/controller/initial_users.h"
#include "core/dirs/checkpoint.h"
#include "core/meta/builder.h"
#include "io/base/array.h"
#include "net/tools/cli/tier/restore.h"
#include "net/start/format_dirs.h"
#include "net/start/initial_users.h"

#include <stdlib.h>

enum { RESTORE_PARTITIONS_MAX = 1000000 };

struct listed_topic {
    struct slice name;
    struct uuid id;
    int32_t partition_count;
    int64_t newest_ms; /* when its last upload began; -1: no manifest was read */
    const struct s3_entry **manifests;
    int manifest_count;
};

static int restore_topics_compare(const void *name, const void *topic)
{
    return strcmp(name, (*(struct image_topic *const *)topic)->name);
}

struct restore_partition *restore_partition_of(const struct restore *restore, const struct image_topic *topic,
                                               int32_t partition)
{
    const struct image *image = restore->image;
    if (topic == NULL || partition < 0 || partition >= topic->partition_count)
        return NULL;
    struct image_topic **found = bsearch(topic->name, image->topics, (size_t)image->topic_count,
                                         sizeof(struct image_topic *), restore_topics_compare);
    ASSERT(found != NULL);
    return &restore->partitions[found - image->topics][partition];
}

/* The name becomes that of a directory. */
static bool restore_is_topic_name(struct slice name)
{
    static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    for (size_t i = 0; i < name.length; i++)
        if (memchr(legal, name.data[i], sizeof legal - 1) == NULL)
            return false;
    return name.length > 0 && name.length <= CHECKPOINT_TOPIC_MAX;
}

/* is_backup: the records were in a metadata log already, so they are not checked as new ones are. */
static enum err restore_apply(struct restore *restore, const struct meta_records *records, bool is_backup)
{
    struct mem *mem = restore->cli->client.mem;
    struct image_builder builder;
    struct image *next = NULL;
    enum err err = restore->cli->arena.failed ? ERR_NO_MEMORY : ERR_OK;
    image_builder_init(&builder, mem, restore->image);
    for (int i = 0; err == ERR_OK && i < records->count; i++)
        err = is_backup ? image_builder_apply(&builder, &records->items[i])
                        : image_builder_propose(&builder, &records->items[i]);
    if (err == ERR_OK)
        err = image_builder_finish(&builder, restore->image->offset + records->count, 0, &next);
    image_builder_fini(&builder);
    if (err == ERR_OK) {
        image_release(mem, restore->image);
        restore->image = next;
    }
    return err;
}

/* ---- the backup ---- */

static enum err restore_decode_backup(struct slice bytes, struct arena *arena, struct meta_records *records)
{
    struct backup_reader reader = {.rest = bytes};
    struct batch_record record;
    enum err err;
    while ((err = backup_reader_next(&reader, &record)) == ERR_OK) {
        struct meta_record *decoded = meta_records_add(records, arena, META_NO_OP);
        err = decoded == NULL ? ERR_NO_MEMORY : meta_record_decode(record.value, arena, decoded);
        if (err != ERR_OK || (decoded->type == META_TOPIC && !restore_is_topic_name(decoded->topic.name)))
            return err != ERR_OK ? err : ERR_CORRUPT;
    }
    return err == ERR_NOT_FOUND && records->count > 0 ? ERR_OK : ERR_CORRUPT;
}

static bool restore_read_backup(struct restore *restore)
{
    struct arena *arena = &restore->cli->arena;
    struct meta_records records = {0};
    char key[OBJECT_KEY_SIZE], why[WHY_SIZE];
    if (uuid_is_zero(restore->backup_id))
        return (format_levels(0, NULL, 0, arena, &records, why) && restore_apply(restore, &records, false) == ERR_OK) ||
               cli_out_of_memory();
    backup_key_format(restore->store.settings.prefix, restore->backup_id, BACKUP_METADATA, 0, key);
    enum err err = restore_decode_backup(restore->metadata, arena, &records);
    if (err == ERR_OK)
        err = restore_apply(restore, &records, true);
    return err == ERR_OK || (err == ERR_NO_MEMORY ? cli_out_of_memory() : restore_corrupt(restore, key));
}

/* ---- changes to it; a full arena shows in restore_apply ---- */

struct restore_changes {
    struct restore *restore;
    struct meta_records records;
    struct meta_record ignored;
};

static struct meta_record *restore_add(struct restore_changes *changes, enum meta_record_type type)
{
    struct meta_record *record = meta_records_add(&changes->records, &changes->restore->cli->arena, type);
    return record != NULL ? record : &changes->ignored;
}

static void restore_add_config(struct restore_changes *changes, struct slice topic, const char *name, const char *value)
{
    restore_add(changes, META_CONFIG)->config = (struct config_record){.resource_type = CONFIG_RESOURCE_TOPIC,
                                                                       .resource_name = topic,
                                                                       .name = slice_from_string(name),
                                                                       .value = slice_from_string(value)};
}

/* The real retention is not known, and a guess could delete the data that was just restored. */
static void restore_keep_for_ever(struct restore_changes *changes, struct slice topic)
{
    restore_add_config(changes, topic, "cleanup.policy", "delete");
    restore_add_config(changes, topic, "retention.ms", "-1");
    restore_add_config(changes, topic, "retention.bytes", "-1");
}

static void restore_add_broker_config(struct restore_changes *changes, const char *broker, const char *name,
                                      const char *value)
{
    restore_add(changes, META_CONFIG)->config = (struct config_record){.resource_type = CONFIG_RESOURCE_BROKER,
                                                                       .resource_name = slice_from_string(broker),
                                                                       .name = slice_from_string(name),
                                                                       .value = slice_from_string(value)};
}

/* NULL text: it is not a shared key. */
static struct shared_value restore_own_default(struct restore *restore, const char *name, bool *is_retention)
{
    const struct config_key *key = config_broker_key(slice_from_string(name));
    const struct shared_rule *rule = key == NULL ? NULL : shared_rule_of(key);
    *is_retention = rule != NULL && rule->is_retention;
    return rule == NULL
               ? (struct shared_value){0}
               : shared_key_value(&(struct shared_key){key, rule}, &restore->image->layers, &restore->cli->arena);
}

/* A total retention that was longer than this node's, and any other default that this node does not set, becomes a
 * setting of the whole cluster. */
static void restore_adopt_defaults(struct restore_changes *changes, const struct config_settings *defaults)
{
    for (const struct config_setting *old = defaults->items; old < defaults->items + defaults->count; old++) {
        bool is_retention;
        struct shared_value own = restore_own_default(changes->restore, old->name, &is_retention);
        restore_add_broker_config(changes, BACKUP_DEFAULTS_RESOURCE, old->name, NULL);
        if (own.text == NULL || strcmp(old->value, own.text) == 0 ||
            !(is_retention ? shared_retention_is_longer(old->value, own.text) : own.is_default))
            continue;
        restore_add_broker_config(changes, "", old->name, old->value);
        restore_remark(changes->restore,
                       "The old brokers had %s=%s instead of this node's %s, so it is set for the whole cluster.",
                       old->name, old->value, own.text);
    }
}

/* An older release's backup does not have the brokers' defaults, and the new node's file may not be the lost one. */
static void restore_keep_retention(struct restore_changes *changes)
{
    struct restore *restore = changes->restore;
    const struct image *image = restore->image;
    const struct image_resource *defaults =
        image_resource_of(image, CONFIG_RESOURCE_BROKER, SLICE_LITERAL(BACKUP_DEFAULTS_RESOURCE));
    bool is_retention;
    bool is_default_unknown =
        defaults == NULL && restore_own_default(restore, "log.retention.ms", &is_retention).is_default;
    if (defaults != NULL)
        restore_adopt_defaults(changes, &defaults->settings);
    for (int32_t i = 0; i < image->topic_count; i++) {
        const struct image_topic *topic = image->topics[i];
        const struct config_settings own = {.items = (struct config_setting *)topic->overrides,
                                            .count = topic->override_count};
        bool is_unknown = restore->is_backup_outdated
                              ? topic->config.retention_ms >= 0 || topic->config.retention_bytes >= 0
                              : is_default_unknown && config_setting(&own, "retention.ms") == NULL;
        if (!topic->config.remote_storage_enable || !is_unknown)
            continue;
        struct slice name = slice_from_string(topic->name);
        restore_add_config(changes, name, "retention.ms", "-1");
        if (restore->is_backup_outdated)
            restore_add_config(changes, name, "retention.bytes", "-1");
        ARRAY_APPEND(&restore->cli->arena, restore->adopted, restore->adopted_count, &topic->id);
        restore_remark(restore,
                       "The last retention of %s is not known, so its records do not expire. Check its settings.",
                       topic->name);
    }
}

static void restore_add_partitions(struct restore_changes *changes, struct uuid topic_id, int32_t from, int32_t count)
{
    int32_t *node = (int32_t *)&changes->restore->store.config->node;
    for (int32_t i = from; i < count; i++) {
        struct partition_record *record = &restore_add(changes, META_PARTITION)->partition;
        record->topic_id = topic_id;
        record->partition_id = i;
        record->replicas.items = record->isr.items = node;
        record->replicas.count = record->isr.count = 1;
        record->leader_epoch = record->partition_epoch = 0;
    }
}

/* It replaces a topic of the same name. */
static void restore_add_topic(struct restore_changes *changes, const struct listed_topic *topic)
{
    const struct image_topic *former = image_topic_by_name(changes->restore->image, topic->name);
    if (former != NULL)
        restore_add(changes, META_REMOVE_TOPIC)->remove_topic.topic_id = former->id;
    restore_add(changes, META_TOPIC)->topic = (struct topic_record){.name = topic->name, .topic_id = topic->id};
    restore_add_partitions(changes, topic->id, 0, topic->partition_count);
}

/* It is a new topic with the settings that the controller gives it. The controller omits those that equal this node's
 * defaults, and chooses min.insync.replicas by the number of brokers, so the former topic supplies both. */
static void restore_add_catalog_topic(struct restore_changes *changes)
{
    struct restore *restore = changes->restore;
    const struct slice name = SLICE_LITERAL(CATALOG_TOPIC);
    const struct image_topic *former = image_topic_by_name(restore->image, name);
    struct controller controller = {.image = restore->image, .arena = &restore->cli->arena};
    struct create_topics_request request;
    if (controller_auto_request(&controller, name, &request) != ERR_OK)
        return;
    const struct create_topics_request_creatable_topic *created = request.topics.items;
    restore_add_topic(changes,
                      &(struct listed_topic){name, restore->owner.id, .partition_count = created->num_partitions});
    for (int32_t i = 0; former != NULL && i < former->override_count; i++)
        restore_add_config(changes, name, former->overrides[i].name, former->overrides[i].value);
    for (int32_t i = 0; i < created->configs.count; i++) {
        const struct create_topics_request_creatable_topic_config *setting = &created->configs.items[i];
        if (former == NULL || !slice_equal_string(setting->name, "min.insync.replicas"))
            restore_add(changes, META_CONFIG)->config = (struct config_record){.resource_type = CONFIG_RESOURCE_TOPIC,
                                                                               .resource_name = name,
                                                                               .name = setting->name,
                                                                               .value = setting->value};
    }
    if (restore->mode == RESTORE_REHEARSAL)
        restore_add_config(changes, name, "remote.log.copy.disable", "true");
}

/* The state of transactions refers to offsets that may be lost, so that topic begins anew. */
static void restore_reset_internal_topics(struct restore_changes *changes)
{
    const struct restore *restore = changes->restore;
    for (int32_t i = 0; i < restore->image->topic_count; i++) {
        const struct image_topic *topic = restore->image->topics[i];
        if (topic->is_internal && strcmp(topic->name, "__consumer_offsets") != 0 &&
            strcmp(topic->name, CONTROLLER_SHARE_TOPIC) != 0 && strcmp(topic->name, CATALOG_TOPIC) != 0)
            restore_add(changes, META_REMOVE_TOPIC)->remove_topic.topic_id = topic->id;
    }
    restore_add_catalog_topic(changes);
}

static struct listed_topic *restore_list_topics(struct restore *restore, int *count)
{
    const struct tier_store *store = &restore->store;
    struct listed_topic *topics = NULL;
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        struct object_name name;
        enum object_kind kind;
        if (!object_key_parse(store->settings.prefix, entry->key, &name, &kind) || kind != OBJECT_MANIFEST ||
            !restore_is_topic_name(name.topic) || name.partition >= RESTORE_PARTITIONS_MAX)
            continue;
        const struct listed_topic listed = {.name = name.topic, .id = name.topic_id, .newest_ms = -1};
        if (*count == 0 || !uuid_equal(topics[*count - 1].id, listed.id))
            ARRAY_APPEND(&restore->cli->arena, topics, *count, &listed);
        if (restore->cli->arena.failed)
            break;
        struct listed_topic *topic = &topics[*count - 1];
        topic->partition_count = name.partition < topic->partition_count ? topic->partition_count : name.partition + 1;
        ARRAY_APPEND(&restore->cli->arena, topic->manifests, topic->manifest_count, &entry);
    }
    return topics;
}

static bool restore_is_tiered(const struct restore *restore, struct uuid topic_id)
{
    const struct image_topic *known = image_topic_by_id(restore->image, topic_id);
    return known != NULL && known->config.remote_storage_enable;
}

/* Only of the topics whose age matters: those that the backup does not have as tiered, and their namesakes. */
static bool restore_read_times(struct restore *restore, struct listed_topic *topics, int count)
{
    for (struct listed_topic *topic = topics; topic < topics + count; topic++) {
        bool is_needed = false;
        for (const struct listed_topic *other = topics; !is_needed && other < topics + count; other++)
            is_needed = slice_equal(other->name, topic->name) && !restore_is_tiered(restore, other->id);
        if (!is_needed)
            continue;
        int64_t *times_ms = ARENA_ARRAY(&restore->cli->arena, int64_t, (size_t)topic->manifest_count);
        if (times_ms == NULL)
            return cli_out_of_memory();
        if (!tier_store_read_times(&restore->store, topic->manifests, topic->manifest_count, times_ms))
            return false;
        for (int i = 0; i < topic->manifest_count; i++)
            topic->newest_ms = MAX(times_ms[i], topic->newest_ms);
    }
    return true;
}

static bool restore_has_successor(const struct listed_topic *topics, int count, const struct listed_topic *topic)
{
    for (const struct listed_topic *other = topics; other < topics + count; other++)
        if (slice_equal(other->name, topic->name) &&
            (other->newest_ms > topic->newest_ms || (other->newest_ms == topic->newest_ms && other > topic)))
            return true;
    return false;
}

static bool restore_adopt_topics(struct restore_changes *changes)
{
    struct restore *restore = changes->restore;
    int count = 0;
    struct listed_topic *topics = restore_list_topics(restore, &count);
    if (restore->cli->arena.failed)
        return cli_out_of_memory();
    if (count > 0 && !restore_read_times(restore, topics, count))
        return false;
    for (const struct listed_topic *topic = topics; topic != NULL && topic < topics + count; topic++) {
        const struct image_topic *known = image_topic_by_id(restore->image, topic->id);
        const struct image_topic *namesake = image_topic_by_name(restore->image, topic->name);
        bool is_tiered = restore_is_tiered(restore, topic->id);
        char id[UUID_TEXT_SIZE];
        uuid_format(topic->id, id);
        if (!is_tiered && topic->newest_ms < 0) {
            tier_problem(&restore->store, "The objects of %.*s-%s are not restored: none of its manifests can be read.",
                         SLICE_ARG(topic->name), id);
            continue;
        }
        if (!is_tiered &&
            (topic->newest_ms < restore->backup_ms || restore_has_successor(topics, count, topic) ||
             (namesake != NULL && namesake->is_internal) || slice_equal_string(topic->name, CATALOG_TOPIC))) {
            restore_remark(restore,
                           "The objects of %.*s-%s are not restored: the topic was deleted, or tiering was turned off.",
                           SLICE_ARG(topic->name), id);
            continue;
        }
        if (known == NULL)
            restore_add_topic(changes, topic);
        else
            restore_add_partitions(changes, topic->id, known->partition_count, topic->partition_count);
        if (is_tiered && known != NULL && topic->partition_count > known->partition_count)
            restore_remark(restore,
                           "Partitions were added to %s after the backup. The objects show %d partitions, but it may "
                           "have had more.",
                           known->name, topic->partition_count);
        if (is_tiered)
            continue;
        ARRAY_APPEND(&restore->cli->arena, restore->adopted, restore->adopted_count, &topic->id);
        restore_keep_for_ever(changes, topic->name);
        restore_add_config(changes, topic->name, "remote.storage.enable", "true");
        restore_remark(
            restore,
            "No backup has %.*s as a tiered topic, so it gets unlimited retention. Check its settings and its number "
            "of partitions.",
            SLICE_ARG(topic->name));
    }
    return true;
}

static bool restore_allocate_partitions(struct restore *restore)
{
    const struct image *image = restore->image;
    struct arena *arena = &restore->cli->arena;
    restore->partitions = ARENA_ARRAY(arena, struct restore_partition *, (size_t)image->topic_count);
    for (int32_t t = 0; !arena->failed && t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        restore->partitions[t] = ARENA_ARRAY(arena, struct restore_partition, (size_t)topic->partition_count + 1);
        for (int32_t p = 0; !arena->failed && p < topic->partition_count; p++)
            restore->partitions[t][p] = (struct restore_partition){
                .leader_epoch = topic->partitions[p].leader_epoch, .expiring_offset = -1, .skipped_offset = INT64_MAX};
    }
    restore->next_producer_id = image->next_producer_id;
    return !arena->failed || cli_out_of_memory();
}

/* The setting may be older than the backup, and must not bring back a deleted user or an old password. */
static bool restore_add_initial_users(struct restore_changes *changes)
{
    struct restore *restore = changes->restore;
    struct controller controller = {
        .image = restore->image, .arena = &restore->cli->arena, .records = changes->records};
    struct meta_records users = {0};
    char why[WHY_SIZE];
    if (initial_users_read(restore->cli->client.io, restore->store.config, controller.arena, &users, why) != ERR_OK)
        return tier_problem(&restore->store, "%s", why);
    bool has_users = restore->image->tables[IMAGE_SCRAM_CREDENTIALS] != NULL;
    if (initial_users_apply(&controller, &users, has_users ? INITIAL_USERS_SKIP : INITIAL_USERS_CREATE) != ERR_OK)
        return cli_out_of_memory();
    changes->records = controller.records;
    return true;
}

bool restore_read_metadata(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    const struct image_node node = {store->config->node, restore->owner.cluster_id, &store->node_settings};
    struct restore_changes changes = {.restore = restore};
    if (image_first(restore->cli->client.mem, &node, &restore->image) != ERR_OK)
        return cli_out_of_memory();
    if (!restore_read_backup(restore))
        return false;
    if (!restore_add_initial_users(&changes))
        return false;
    restore_keep_retention(&changes);
    restore_reset_internal_topics(&changes);
    if (!restore_adopt_topics(&changes))
        return false;
    enum err err = restore_apply(restore, &changes.records, false);
    if (err != ERR_OK)
        return tier_problem(&restore->store, "The metadata of the new cluster cannot be built: %s.", err_text(err));
    return restore_allocate_partitions(restore);
}
