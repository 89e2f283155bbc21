/* Goal: what Apache Kafka has stored in the metadata log survives our snapshots, no committed setting fails an image,
 * and we write records in the form that the cluster's metadata.version allows. Method: records are folded through their
 * bytes, and every check reads an image that was loaded from a snapshot of the one before. */
#include "core/meta/builder.h"
#include "core/meta/table.h"
#include "io/base/prng.h"

#include "tests/support/test.h"

#include <stdio.h>

static struct {
    struct mem *mem;
    struct image *image;
    struct image_builder builder;
    struct image_writer writer;
    struct arena arena;
    int16_t versions[32]; /* of the last snapshot's records, by type */
    int written;
} kept;

static struct image *kept_empty_image(void)
{
    static const struct config_settings none;
    struct image *image;
    assert_int_equal(image_first(kept.mem, &(struct image_node){.node_id = 1, .settings = &none}, &image), ERR_OK);
    return image;
}

static int kept_begin(void **state)
{
    kept.mem = test_mem();
    kept.image = kept_empty_image();
    arena_init(&kept.arena, kept.mem, 1 << 26);
    image_builder_init(&kept.builder, kept.mem, kept.image);
    return 0;
}

static int kept_end(void **state)
{
    image_builder_fini(&kept.builder);
    image_release(kept.mem, kept.image);
    arena_fini(&kept.arena);
    return kept.mem->used != 0;
}

static void kept_fold_bytes(struct slice bytes)
{
    struct meta_record record;
    assert_int_equal(meta_record_decode(bytes, &kept.arena, &record), ERR_OK);
    assert_int_equal(image_builder_apply(&kept.builder, &record), ERR_OK);
}

static void kept_fold(const struct meta_record *record)
{
    struct wire_writer bytes;
    wire_writer_init(&bytes, kept.mem);
    assert_int_equal(meta_record_encode(record, &bytes), ERR_OK);
    kept_fold_bytes(slice_of(bytes.data, bytes.length));
    memset(bytes.data, 0xee, bytes.length); /* nothing may still point here */
    wire_writer_fini(&bytes);
}

static void kept_commit(void)
{
    struct image *next;
    assert_int_equal(image_builder_finish(&kept.builder, kept.builder.offset, 1, &next), ERR_OK);
    image_builder_fini(&kept.builder);
    image_release(kept.mem, kept.image);
    kept.image = next;
    image_builder_init(&kept.builder, kept.mem, kept.image);
}

static bool kept_load_record(struct image_writer *writer, const struct meta_record *record)
{
    if (kept.written++ == 0 && record->type == META_FEATURE_LEVEL)
        assert_true(slice_equal_string(record->feature_level.name, "metadata.version"));
    kept.versions[record->type] = record->version;
    kept_fold(record);
    return true;
}

/* Commits what was folded, and replaces the image with what a snapshot of it loads as. */
static void kept_snapshot(void)
{
    kept_commit();
    struct image *source = kept.image;
    image_builder_fini(&kept.builder);
    kept.image = kept_empty_image();
    image_builder_init(&kept.builder, kept.mem, kept.image);
    kept.writer = (struct image_writer){&kept.arena, kept_load_record};
    kept.written = 0;
    assert_true(image_write(source, &kept.writer));
    image_release(kept.mem, source);
    kept_commit();
}

static size_t kept_count(enum image_table_id id)
{
    return kept.image->tables[id] == NULL ? 0 : kept.image->tables[id]->count;
}

static struct meta_record kept_record(enum meta_record_type type)
{
    struct meta_record record;
    meta_record_init(&record, type);
    return record;
}

static void kept_set(int8_t type, const char *resource, const char *name, struct slice value)
{
    struct meta_record record = kept_record(META_CONFIG);
    record.config = (struct config_record){.resource_type = type,
                                           .resource_name = slice_from_string(resource),
                                           .name = slice_from_string(name),
                                           .value = value};
    kept_fold(&record);
}

static void kept_set_level(const char *name, int16_t level)
{
    struct meta_record record = kept_record(META_FEATURE_LEVEL);
    record.feature_level = (struct feature_level_record){.name = slice_from_string(name), .feature_level = level};
    kept_fold(&record);
}

/* ---- entities that are stored by key ----------------------------------------------------------------------------- */

enum { KEYS = 12 };

/* Sets the key of a table to `value`, or removes it with 0. */
static void kept_change(enum image_table_id id, int key, int value, bool is_reversed)
{
    char name[16];
    snprintf(name, sizeof name, "n%d", id == IMAGE_DELEGATION_TOKENS ? key : key / 2);
    struct client_quota_record_entity entity[2];
    struct meta_record record;
    if (id == IMAGE_ACLS) {
        record = kept_record(value == 0 ? META_REMOVE_ACL : META_ACL);
        *(value == 0 ? &record.remove_acl.id : &record.acl.id) = (struct uuid){{(uint8_t)key}};
        if (value != 0)
            record.acl.operation = (int8_t)value;
    } else if (id == IMAGE_SCRAM_CREDENTIALS && value == 0) {
        record = kept_record(META_REMOVE_SCRAM_CREDENTIAL);
        record.remove_scram_credential.name = slice_from_string(name);
        record.remove_scram_credential.mechanism = (int8_t)(1 + key % 2);
    } else if (id == IMAGE_SCRAM_CREDENTIALS) {
        record = kept_record(META_SCRAM_CREDENTIAL);
        record.scram_credential.name = slice_from_string(name);
        record.scram_credential.mechanism = (int8_t)(1 + key % 2);
        record.scram_credential.iterations = value;
    } else if (id == IMAGE_CLIENT_QUOTAS) { /* the default entity and the empty name are two entities */
        record = kept_record(META_CLIENT_QUOTA);
        entity[is_reversed] = (struct client_quota_record_entity){
            .entity_type = SLICE_LITERAL("user"), .entity_name = key % 2 == 0 ? SLICE_NULL : SLICE_LITERAL("")};
        entity[!is_reversed] = (struct client_quota_record_entity){.entity_type = SLICE_LITERAL("client-id"),
                                                                   .entity_name = SLICE_LITERAL("c")};
        record.client_quota = (struct client_quota_record){
            .entity = {entity, 2}, .key = slice_from_string(name), .value = value, .remove = value == 0};
    } else if (value == 0) {
        record = kept_record(META_REMOVE_DELEGATION_TOKEN);
        record.remove_delegation_token.token_id = slice_from_string(name);
    } else {
        record = kept_record(META_DELEGATION_TOKEN);
        record.delegation_token.token_id = slice_from_string(name);
        record.delegation_token.expiration_timestamp = value;
    }
    kept_fold(&record);
}

static void kept_assert_table(enum image_table_id id, const int model[KEYS])
{
    size_t count = 0;
    int64_t sum = 0;
    for (int key = 0; key < KEYS; key++) {
        count += model[key] != 0;
        sum += model[key];
    }
    assert_int_equal(kept_count(id), count);
    for (size_t i = 0; i < count; i++) {
        struct meta_record record;
        assert_int_equal(meta_record_decode(kept.image->tables[id]->entries[i]->value, &kept.arena, &record), ERR_OK);
        sum -= id == IMAGE_ACLS                ? record.acl.operation
               : id == IMAGE_SCRAM_CREDENTIALS ? record.scram_credential.iterations
               : id == IMAGE_CLIENT_QUOTAS     ? (int64_t)record.client_quota.value
                                               : record.delegation_token.expiration_timestamp;
    }
    assert_int_equal(sum, 0);
}

static void acls_users_quotas_and_tokens_follow_a_model_through_snapshots(void **state)
{
    int model[IMAGE_DELEGATION_TOKENS + 1][KEYS] = {{0}};
    struct prng prng;
    prng_seed(&prng, 7);
    for (int step = 0; step < 3000; step++) {
        enum image_table_id id = (enum image_table_id)prng_below(&prng, COUNT_OF(model));
        int key = (int)prng_below(&prng, KEYS);
        model[id][key] = prng_below(&prng, 2) == 0 ? 0 : 1 + (int)prng_below(&prng, 100);
        kept_change(id, key, model[id][key], prng_below(&prng, 2) == 0);
        if (prng_below(&prng, 10) != 0)
            continue;
        (prng_below(&prng, 2) == 0 ? kept_commit : kept_snapshot)();
        for (size_t table = 0; table < COUNT_OF(model); table++)
            kept_assert_table((enum image_table_id)table, model[table]);
    }
}

static void a_stored_record_keeps_its_unknown_tagged_fields(void **state)
{
    const struct slice record = SLICE_LITERAL("\x01\x15\x00\x03\x01\x09\x02xy");
    kept_fold_bytes(record);
    kept_snapshot();
    assert_true(slice_equal(kept.image->tables[IMAGE_ZK_MIGRATION]->entries[0]->value, record));
}

static void a_table_is_shared_until_it_changes_and_a_failed_allocation_leaks_nothing(void **state)
{
    kept_change(IMAGE_ACLS, 1, 1, false);
    kept_commit();
    const struct image_table *before = kept.image->tables[IMAGE_ACLS];
    kept_change(IMAGE_CLIENT_QUOTAS, 1, 1, false);
    kept_commit();
    assert_ptr_equal(kept.image->tables[IMAGE_ACLS], before);
    for (int key = 2; key < KEYS; key++)
        kept_change(IMAGE_ACLS, key, 1, false);
    struct image *next = NULL;
    for (long n = 1; next == NULL; n++) {
        test_mem_fail_at(kept.mem, n);
        enum err err = image_builder_finish(&kept.builder, 99, 1, &next);
        assert_true(err == ERR_OK || err == ERR_NO_MEMORY);
    }
    test_mem_fail_at(kept.mem, 0);
    assert_int_equal(next->tables[IMAGE_ACLS]->count, KEYS - 1);
    image_release(kept.mem, next);
}

/* ---- settings ---------------------------------------------------------------------------------------------------- */

static void settings_that_we_cannot_use_are_kept_and_fail_no_image(void **state)
{
    struct meta_record topic = kept_record(META_TOPIC), removal = kept_record(META_REMOVE_TOPIC);
    topic.topic = (struct topic_record){.name = SLICE_LITERAL("later"), .topic_id = {{1}}};
    removal.remove_topic.topic_id = topic.topic.topic_id;
    kept_set(CONFIG_RESOURCE_GROUP, "g", "plugin.key", SLICE_LITERAL("text"));
    kept_set(CONFIG_RESOURCE_GROUP, "g", "plugin.key", SLICE_LITERAL("a\0b"));
    kept_set(CONFIG_RESOURCE_BROKER, "", "", SLICE_LITERAL("no name"));
    kept_set(CONFIG_RESOURCE_TOPIC, "later", "retention.ms", SLICE_LITERAL("5"));
    kept_set(CONFIG_RESOURCE_TOPIC, "later", "plugin.key", SLICE_LITERAL("a\0b"));
    kept_snapshot();
    assert_int_equal(kept_count(IMAGE_UNUSABLE_CONFIGS), 4);
    assert_int_equal(kept.image->resource_count, 0);
    kept_set(CONFIG_RESOURCE_GROUP, "g", "plugin.key", SLICE_LITERAL("text"));
    kept_fold(&topic);
    kept_commit();
    assert_int_equal(kept.image->topics[0]->config.retention_ms, 5);
    assert_int_equal(kept_count(IMAGE_UNUSABLE_CONFIGS), 2);
    kept_fold(&removal);
    kept_set(CONFIG_RESOURCE_BROKER, "", "", SLICE_NULL);
    kept_snapshot();
    assert_int_equal(kept_count(IMAGE_UNUSABLE_CONFIGS), 0);
    assert_int_equal(kept.image->resource_count, 1);

    struct meta_record own = kept_record(META_CONFIG);
    own.config = (struct config_record){.resource_type = CONFIG_RESOURCE_TOPIC,
                                        .resource_name = SLICE_LITERAL("later"),
                                        .name = SLICE_LITERAL("retention.ms"),
                                        .value = SLICE_LITERAL("1")};
    assert_int_equal(image_builder_propose(&kept.builder, &own), ERR_INVALID);
}

static void a_committed_setting_that_breaks_a_rule_is_skipped_and_named(void **state)
{
    kept_set(CONFIG_RESOURCE_BROKER, "", "log.retention.ms", SLICE_LITERAL("-2"));
    kept_set(CONFIG_RESOURCE_BROKER, "", "message.max.bytes", SLICE_LITERAL("4321"));
    kept_commit();
    assert_int_equal(kept.image->config->topic_defaults.retention_ms, -1);
    assert_int_equal(kept.image->skipped.count, 0);
    kept_set(CONFIG_RESOURCE_BROKER, "1", "log.retention.ms", SLICE_LITERAL("0"));
    kept_set(CONFIG_RESOURCE_BROKER, "1", "listeners", SLICE_LITERAL("SSL://:9093"));
    kept_snapshot();
    assert_int_equal(kept.image->skipped.count, 2);
    assert_memory_equal(kept.image->skipped.items[0].text, "listeners: ", 11);
    assert_int_equal(kept.image->config->topic_defaults.retention_ms, -1);
    assert_int_equal(kept.image->config->topic_defaults.max_message_bytes, 4321);
    assert_int_equal(kept.image->layers.broker->count, 2);
}

static void no_value_of_any_dynamic_key_fails_an_image(void **state)
{
    static const char *const values[] = {"",           "0",    "-2",           "x", "9223372036854775807",
                                         "2147483647", "true", "A://:1,A://:1"};
    for (size_t v = 0; v < COUNT_OF(values); v++) {
        for (int k = 0; k < config_broker_key_count; k++)
            if (config_broker_keys[k].scope != CONFIG_READ_ONLY)
                kept_set(CONFIG_RESOURCE_BROKER, "1", config_broker_keys[k].name, slice_from_string(values[v]));
        kept_commit();
        assert_true(kept.image->skipped.count > 0);
    }
}

/* ---- metadata.version -------------------------------------------------------------------------------------------- */

static void kept_check_level(int16_t level, int16_t broker_version, int16_t partition_version)
{
    static struct uuid dir = {{9}};
    static int32_t one = 1;
    struct meta_record broker = kept_record(META_REGISTER_BROKER), partition = kept_record(META_PARTITION);
    struct meta_record topic = kept_record(META_TOPIC);
    topic.topic = (struct topic_record){.name = SLICE_LITERAL("t"), .topic_id = {{1}}};
    broker.register_broker =
        (struct register_broker_record){.broker_id = 1, .log_dirs = {&dir, 1}, .cordoned_log_dirs = {&dir, 1}};
    partition.partition = (struct partition_record){.topic_id = {{1}}, .replicas = {&one, 1}, .directories = {&dir, 1}};
    kept_set_level("group.version", 1);
    kept_set_level("metadata.version", level);
    if (kept.image->topic_count == 0)
        kept_fold(&topic);
    kept_fold(&broker); /* as an earlier release wrote them at every level */
    kept_fold(&partition);
    kept_snapshot();
    assert_int_equal(kept.versions[META_REGISTER_BROKER], broker_version);
    assert_int_equal(kept.versions[META_PARTITION], partition_version);
    assert_int_equal(kept.image->brokers[0].log_dir_count, level >= 17);
    assert_int_equal(kept.image->topics[0]->partitions[0].directories != NULL, level >= 17);
    assert_int_equal(image_broker_is_cordoned(&kept.image->brokers[0]), level >= 30);
    assert_int_equal(image_builder_propose(&kept.builder, &broker), ERR_OK);
    assert_int_equal(image_builder_propose(&kept.builder, &partition), ERR_OK);
    assert_int_equal(broker.version, broker_version);
    assert_int_equal(partition.version, partition_version);
    struct meta_record controller = kept_record(META_REGISTER_CONTROLLER);
    assert_int_equal(image_builder_propose(&kept.builder, &controller), level >= 15 ? ERR_OK : ERR_INVALID);
}

static void records_have_the_form_that_the_metadata_version_allows(void **state)
{
    static const int16_t forms[][3] = {{7, 1, 0},  {8, 2, 0},  {16, 2, 0}, {17, 3, 1},
                                       {22, 3, 1}, {23, 3, 2}, {29, 3, 2}, {30, 4, 2}};
    for (size_t i = 0; i < COUNT_OF(forms); i++)
        kept_check_level(forms[i][0], forms[i][1], forms[i][2]);
    struct meta_record change = kept_record(META_BROKER_REGISTRATION_CHANGE);
    change.broker_change.broker_id = 1;
    kept_fold(&change);
    kept_snapshot();
    assert_true(image_broker_is_cordoned(&kept.image->brokers[0]));
    change.broker_change.cordoned_log_dirs.count = 0;
    kept_fold(&change);
    kept_snapshot();
    assert_int_equal(kept.image->brokers[0].cordoned_log_dir_count, 0);
}

#define KEPT_TEST(name) cmocka_unit_test_setup_teardown(name, kept_begin, kept_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        KEPT_TEST(acls_users_quotas_and_tokens_follow_a_model_through_snapshots),
        KEPT_TEST(a_stored_record_keeps_its_unknown_tagged_fields),
        KEPT_TEST(a_table_is_shared_until_it_changes_and_a_failed_allocation_leaks_nothing),
        KEPT_TEST(settings_that_we_cannot_use_are_kept_and_fail_no_image),
        KEPT_TEST(a_committed_setting_that_breaks_a_rule_is_skipped_and_named),
        KEPT_TEST(no_value_of_any_dynamic_key_fails_an_image),
        KEPT_TEST(records_have_the_form_that_the_metadata_version_allows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
