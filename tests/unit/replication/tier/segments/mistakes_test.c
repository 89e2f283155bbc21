/* Goal:   no single setting or request loses remote segments.
 * Method: a simulated broker and store; see fixture.h. */
#include "tests/unit/replication/tier/segments/fixture.h"

enum { GAP_MS = 30000 }; /* by then a leader has decided about records that it cannot find */

static void create_with_four_remote_records(void)
{
    create(SETTINGS(TIERED, SMALL, "local.retention.ms=1", "retention.ms=-1"));
    produce(4);
    pass(SETTLE_MS);
    assert_int_equal(status().local_start_offset, 4);
}

static void expect_old_and_new_records_in_the_store(void)
{
    produce(2);
    pass(SETTLE_MS);
    restart();
    pass(GAP_MS);
    assert_true(log_start() == 0 && status().local_start_offset == 6);
    expect_readable(0, 6);
}

static void the_retention_of_the_catalog_has_no_effect(void **state)
{
    create_with_four_remote_records();
    alter_catalog(SETTINGS("retention.ms=1", "retention.bytes=1", "segment.ms=1000"));
    expect_old_and_new_records_in_the_store();
}

static void no_setting_of_the_catalog_refuses_its_records(void **state)
{
    create_with_four_remote_records();
    alter_catalog(SETTINGS("cleanup.policy=compact", "max.message.bytes=20", "message.timestamp.before.max.ms=0",
                           "ringmain.durability=os"));
    assert_int_equal(replica_of(catalog_topic().id)->config->durability, CONFIG_DURABILITY_FLUSHED);
    expect_old_and_new_records_in_the_store();
}

static void a_tiered_topic_is_not_compacted_by_the_default_of_the_brokers(void **state)
{
    create_with_four_remote_records();
    restart_with("log.cleanup.policy=compact");
    expect_old_and_new_records_in_the_store();
}

static int16_t try_delete_catalog(void)
{
    struct delete_topics_request_delete_topic_state deleted = {.topic_id = catalog_topic().id};
    struct delete_topics_request request = {.topics = {&deleted, 1}, .timeout_ms = 1000};
    struct delete_topics_response response;
    handler_ask(API_DELETE_TOPICS, &request, &response);
    return response.responses.items[0].error_code;
}

static void the_catalog_cannot_be_deleted_while_a_topic_is_tiered(void **state)
{
    create_with_four_remote_records();
    assert_int_equal(try_delete_catalog(), KAFKA_ERROR_POLICY_VIOLATION);
    delete_topic();
    assert_int_equal(try_delete_catalog(), KAFKA_ERROR_NONE);
}

static void the_catalog_cannot_be_deleted_while_a_tiered_topic_can_be_undeleted(void **state)
{
    assert_int_equal(try_alter(CONFIG_RESOURCE_BROKER, SETTINGS("ringmain.topic.undelete.ms=60000"))->error_code,
                     KAFKA_ERROR_NONE);
    create_with_four_remote_records();
    delete_topic();
    assert_int_equal(try_delete_catalog(), KAFKA_ERROR_POLICY_VIOLATION);
    pass(90000);
    assert_int_equal(try_delete_catalog(), KAFKA_ERROR_NONE);
}

static void a_client_can_neither_trim_the_catalog_nor_add_partitions(void **state)
{
    create_with_four_remote_records();
    struct delete_records_request_delete_records_partition part = {.offset = -1};
    struct delete_records_request_delete_records_topic of = {.name = catalog_topic().name, .partitions = {&part, 1}};
    struct delete_records_request trim = {.topics = {&of, 1}, .timeout_ms = 1000};
    struct delete_records_response trimmed;
    handler_ask(API_DELETE_RECORDS, &trim, &trimmed);
    assert_int_equal(trimmed.topics.items[0].partitions.items[0].error_code, KAFKA_ERROR_INVALID_TOPIC_EXCEPTION);
    struct create_partitions_request_create_partitions_topic more = {
        .name = of.name, .count = 2, .assignments.count = -1};
    struct create_partitions_request grow = {.topics = {&more, 1}, .timeout_ms = 1000};
    struct create_partitions_response grown;
    handler_ask(API_CREATE_PARTITIONS, &grow, &grown);
    assert_int_equal(grown.results.items[0].error_code, KAFKA_ERROR_INVALID_PARTITIONS);
}

/* As the retention of an Apache Kafka broker would. */
static void lose_the_catalog(void)
{
    struct partition *catalog = replica_of(catalog_topic().id);
    remote_log_advance_start(catalog, partition_log_end(catalog));
    restart();
    pass(GAP_MS);
}

static void the_log_start_does_not_pass_segments_that_the_catalog_has_lost(void **state)
{
    create_with_four_remote_records();
    sim_store_faults(handler.host.sim)->page_keys = 1;
    lose_the_catalog();
    produce(2);
    pass(GAP_MS);
    assert_true(log_start() == 0 && status().local_start_offset == 6);
    assert_string_equal(status().copy_state, "the bucket has segments that __remote_log_metadata does not list");
    delete_records(&topic, 4);
    pass(SETTLE_MS);
    assert_string_equal(status().copy_state, "up to date");
}

static void the_log_start_passes_records_only_when_the_bucket_shows_that_they_are_gone(void **state)
{
    create_with_four_remote_records();
    for (int i = sim_store_count(handler.host.sim) - 1; object_count() > 0; i--)
        sim_store_delete(handler.host.sim, sim_store_key(handler.host.sim, i));
    set_store_down(true);
    lose_the_catalog();
    assert_int_equal(log_start(), 0);
    set_store_down(false);
    pass(WATCH_MS + GAP_MS); /* the store has missed the last heartbeat */
    assert_int_equal(log_start(), 4);
}

static void set_free_bytes(int64_t bytes)
{
    sim_disk_set_free(sim_node_disk(handler.host.node), bytes);
    pass(SETTLE_MS);
    assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code,
                     KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

static void uploads_resume_after_an_outage_that_has_filled_the_disk(void **state)
{
    static const int64_t free_bytes[] = {100 << 20, 0}; /* within the reserve, and nothing at all */
    create_with_four_remote_records();
    alter_catalog(SETTINGS("segment.ms=1000", "preallocate=true"));
    for (size_t i = 0; i < COUNT_OF(free_bytes); i++) {
        set_store_down(true);
        produce(8);
        set_free_bytes(free_bytes[i]);
        set_store_down(false);
        pass(GAP_MS);
        assert_int_equal(status().local_start_offset, partition_log_end(replica_of(topic.id)));
        sim_disk_set_free(sim_node_disk(handler.host.node), 1 << 30);
        pass(SETTLE_MS);
    }
    expect_readable(0, 20);
}

static void a_topic_can_be_tiered_to_free_a_full_disk(void **state)
{
    create(SETTINGS(SMALL));
    produce(4);
    set_free_bytes(100 << 20);
    alter(SETTINGS(TIERED, "local.retention.ms=1"));
    pass(SETTLE_MS);
    assert_int_equal(status().local_start_offset, 4);
}

static bool has_blamed_remote_storage;

static void note_reason(const struct sim *sim, int node, const char *line, size_t length)
{
    const char *reason = "reason=\"the records cannot be read from remote storage\"";
    has_blamed_remote_storage |= memmem(line, length, reason, strlen(reason)) != NULL;
}

static int open_with_listener(void **state)
{
    fixture_listener = note_reason;
    return fixture_open(state);
}

static void a_failed_remote_read_is_not_blamed_on_the_log_directory(void **state)
{
    create_with_four_remote_records();
    lose_the_catalog();
    assert_int_equal(handler_fetch(&topic, 0, 0, 500)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_true(has_blamed_remote_storage);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TIERING_TEST(the_retention_of_the_catalog_has_no_effect),
        TIERING_TEST(no_setting_of_the_catalog_refuses_its_records),
        TIERING_TEST(a_tiered_topic_is_not_compacted_by_the_default_of_the_brokers),
        TIERING_TEST(the_catalog_cannot_be_deleted_while_a_topic_is_tiered),
        TIERING_TEST(the_catalog_cannot_be_deleted_while_a_tiered_topic_can_be_undeleted),
        TIERING_TEST(a_client_can_neither_trim_the_catalog_nor_add_partitions),
        TIERING_TEST(the_log_start_does_not_pass_segments_that_the_catalog_has_lost),
        TIERING_TEST(the_log_start_passes_records_only_when_the_bucket_shows_that_they_are_gone),
        TIERING_TEST(uploads_resume_after_an_outage_that_has_filled_the_disk),
        TIERING_TEST(a_topic_can_be_tiered_to_free_a_full_disk),
        cmocka_unit_test_setup_teardown(a_failed_remote_read_is_not_blamed_on_the_log_directory, open_with_listener,
                                        handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
