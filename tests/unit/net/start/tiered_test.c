/* Goal:   a replica of a topic with tiered storage is left exactly as Apache Kafka stored it, so that Kafka finds its
 *         remote segments again.
 * Method: a simulated broker has records in such a topic; its start offset lies below its first local segment. */
#include "tests/support/handler_test.h"

#include <stdio.h>

#define TIERED_DIR "/data/"

static int tiered_lines;

static void tiered_hear(const struct sim *sim, int node, const char *line, size_t length)
{
    tiered_lines += memmem(line, length, "stays offline because its topic uses tiered", 43) != NULL;
}

static int tiered_open(void **state)
{
    tiered_lines = 0;
    sim_broker_print = tiered_hear;
    return handler_open(state);
}

static void tiered_enable(void)
{
    struct meta_record record;
    meta_record_init(&record, META_CONFIG);
    record.config = (struct config_record){.resource_type = 2,
                                           .resource_name = SLICE_LITERAL("t"),
                                           .name = SLICE_LITERAL("remote.storage.enable"),
                                           .value = SLICE_LITERAL("true")};
    handler_commit(&record);
}

static struct fs *tiered_stop(void)
{
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    return sim_disk_fs(sim_node_disk(handler.host.node));
}

static void tiered_start(void)
{
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
}

static bool tiered_file_has(struct fs *fs, const char *path, const char *text)
{
    void *data;
    size_t length;
    struct mem *mem = test_mem();
    if (fs_read_file(fs, mem, path, 1 << 20, &data, &length) != ERR_OK)
        return false;
    bool has = strstr(data, text) != NULL;
    mem_free(mem, data, length + 1);
    return has;
}

/* Sets remote.storage.enable=false, and with `count` 2 also the key that allows it. */
static int16_t tiered_disable(int32_t count)
{
    struct incremental_alter_configs_request_alterable_config configs[] = {
        {.name = SLICE_LITERAL("remote.storage.enable"), .value = SLICE_LITERAL("false")},
        {.name = SLICE_LITERAL("remote.log.delete.on.disable"), .value = SLICE_LITERAL("true")}};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = 2, .resource_name = SLICE_LITERAL("t"), .configs = {configs, count}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    return response.responses.items[0].error_code;
}

/* Offsets 0 and 1 are deleted, 2 to 4 are only in remote storage, and 5 is local. */
static struct topic tiered_prepare(void)
{
    static const char start_offsets[] = "0\n1\nt 0 2\n";
    struct topic topic = handler_topic("t", 1, "internal.segment.bytes=100");
    for (int i = 0; i < 6; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    tiered_enable();
    assert_int_equal(handler_fetch(&topic, 0, 0, 0)->error_code, KAFKA_ERROR_NONE); /* an open log is complete */
    struct fs *fs = tiered_stop();
    for (int i = 0; i < 5; i++) {
        char path[100];
        snprintf(path, sizeof path, TIERED_DIR "t-0/%020d.log", i);
        assert_int_equal(fs_unlink(fs, path), ERR_OK);
    }
    assert_int_equal(fs_write_file(fs, TIERED_DIR "log-start-offset-checkpoint", start_offsets, strlen(start_offsets)),
                     ERR_OK);
    return topic;
}

static void a_tiered_replica_stays_offline_and_keeps_its_checkpoints(void **state)
{
    struct topic topic = tiered_prepare();
    for (int round = 1; round <= 2; round++) {
        tiered_start();
        assert_int_equal(tiered_lines, round);
        assert_int_equal(handler_fetch(&topic, 0, 5, 0)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
        assert_int_equal(handler_produce(&topic, 0, handler_text("x"), 1)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
        client_pause(&handler.client, 130000);
        struct fs *fs = tiered_stop();
        assert_true(tiered_file_has(fs, TIERED_DIR "log-start-offset-checkpoint", "t 0 2\n"));
        assert_true(tiered_file_has(fs, TIERED_DIR "replication-offset-checkpoint", "t 0 6\n"));
        assert_true(tiered_file_has(fs, TIERED_DIR ".kafka_cleanshutdown", ""));
    }
    tiered_start();
    assert_int_equal(tiered_disable(1), KAFKA_ERROR_INVALID_CONFIG);
    assert_int_equal(tiered_disable(2), KAFKA_ERROR_NONE);
    assert_int_equal(handler_fetch(&topic, 0, 5, 0)->high_watermark, 6);
}

static void a_tiered_replica_that_needs_recovery_prevents_the_clean_shutdown_marker(void **state)
{
    tiered_prepare();
    assert_int_equal(fs_unlink(sim_disk_fs(sim_node_disk(handler.host.node)), TIERED_DIR ".kafka_cleanshutdown"),
                     ERR_OK);
    tiered_start();
    assert_false(tiered_file_has(tiered_stop(), TIERED_DIR ".kafka_cleanshutdown", ""));
    tiered_start();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_tiered_replica_stays_offline_and_keeps_its_checkpoints, tiered_open,
                                        handler_close),
        cmocka_unit_test_setup_teardown(a_tiered_replica_that_needs_recovery_prevents_the_clean_shutdown_marker,
                                        tiered_open, handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
