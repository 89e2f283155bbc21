/* Goal:   a drive that is full takes nothing away from its owner: the broker starts on it, groups commit, topics can be
 *         deleted, and what was refused goes on when there is room, without a restart.
 * Method: a simulated broker; other programs take the drive's space, or its last inode, before a start and while it
 *         runs, down to different numbers of free bytes. */
#include "core/log/log_internal.h"
#include "core/shard/shard_data.h"
#include "core/dirs/log_dirs.h"
#include "tests/support/handler_test.h"

#include <stdio.h>

enum { SECOND_NS = 1000000000, RESERVE_BYTES = 256 << 20, ROOMY_BYTES = 1 << 30 };

static const int64_t left_over[] = {0, 1, 4096, 100000, 1000000, 3000000};

static struct sim_disk *disk(void)
{
    return sim_node_disk(handler.host.node);
}

static void wait_for(int seconds)
{
    client_pause(&handler.client, seconds * 1000);
}

static int16_t produce_to(const struct topic *topic)
{
    return handler_produce(topic, 0, handler_text("value"), -1)->error_code;
}

static int16_t delete_topic(struct slice name)
{
    struct delete_topics_request_delete_topic_state topic = {.name = name};
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct delete_topics_response response;
    handler_ask(API_DELETE_TOPICS, &request, &response);
    return response.responses.items[0].error_code;
}

static int16_t commit(const struct topic *topic)
{
    struct offset_commit_request request;
    struct offset_commit_request_offset_commit_request_topic of = {.name = topic->name, .topic_id = topic->id};
    struct offset_commit_request_offset_commit_request_partition partition;
    struct offset_commit_response response;
    WIRE_DEFAULTS(offset_commit_request_schema, &request);
    wire_set_defaults(&offset_commit_request_offset_commit_request_partition_struct, &partition);
    partition.committed_offset = 1;
    request.group_id = SLICE_LITERAL("g");
    of.partitions.items = &partition;
    of.partitions.count = 1;
    request.topics.items = &of;
    request.topics.count = 1;
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    return response.topics.items[0].partitions.items[0].error_code;
}

/* The first question for a coordinator makes the topic of the commits. */
static int16_t commit_soon(const struct topic *topic)
{
    struct slice group = SLICE_LITERAL("g");
    struct find_coordinator_request request = {.coordinator_keys = {&group, 1}};
    struct find_coordinator_response response;
    int16_t error = KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE;
    for (int i = 0; i < 50 && error != KAFKA_ERROR_NONE; i++) {
        handler_ask(API_FIND_COORDINATOR, &request, &response);
        client_pause(&handler.client, 100);
        error = commit(topic);
    }
    return error;
}

static void restart(bool stops, int64_t free_bytes)
{
    enum { CHECKPOINTS_BYTES = 4096 };
    client_close(&handler.client);
    if (stops)
        assert_int_equal(sim_broker_try_stop(&handler.host), free_bytes >= CHECKPOINTS_BYTES);
    else
        sim_node_crash(handler.host.node, SIM_KILL);
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        assert_true(sim_step(handler.host.sim));
    handler_connect();
}

static void below_the_reserve_only_producers_wait(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    assert_int_equal(commit_soon(&topic), KAFKA_ERROR_NONE);
    sim_disk_set_free(disk(), RESERVE_BYTES - 1);
    wait_for(2);
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(commit(&topic), KAFKA_ERROR_NONE);
    sim_disk_set_free(disk(), ROOMY_BYTES);
    wait_for(2);
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
}

static const produced *produce_sequence(const struct topic *topic, int32_t sequence)
{
    const struct batch_header producer = {.producer_id = 5, .base_sequence = sequence};
    return handler_produce(topic, 0, handler_batch(SLICE_NULL, SLICE_LITERAL("value"), &producer), -1);
}

/* An unknown producer may begin at any sequence number. If its second batch were appended, the first would never be. */
static void a_batch_does_not_pass_one_that_a_full_drive_has_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    sim_disk_set_free(disk(), RESERVE_BYTES - 1);
    wait_for(2);
    assert_int_equal(produce_sequence(&topic, 0)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    sim_disk_set_free(disk(), ROOMY_BYTES);
    wait_for(2);
    assert_int_equal(produce_sequence(&topic, 1)->error_code, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    for (int32_t sequence = 0; sequence < 2; sequence++) {
        const produced *retried = produce_sequence(&topic, sequence);
        assert_int_equal(retried->error_code, KAFKA_ERROR_NONE);
        assert_int_equal(retried->base_offset, sequence);
    }
}

/* All records are older than a second, and log.retention.check.interval.ms does not pass. */
static void a_full_drive_deletes_only_what_the_settings_do_not_keep(void **state)
{
    struct topic expired = handler_topic("expired", 1, "retention.ms=1000");
    struct topic kept[] = {handler_topic("unlimited", 1, "retention.ms=-1"),
                           handler_topic("one-segment", 1, "retention.ms=-1"),
                           handler_topic("compacted", 1, "cleanup.policy=compact")};
    handler_configure(&kept[1], "retention.bytes", "1");
    handler_configure(&kept[2], "retention.ms", "1000");
    assert_int_equal(produce_to(&expired), KAFKA_ERROR_NONE);
    for (size_t i = 0; i < COUNT_OF(kept); i++)
        assert_int_equal(produce_to(&kept[i]), KAFKA_ERROR_NONE);
    wait_for(10);
    assert_int_equal(handler_fetch(&expired, 0, 0, 0)->log_start_offset, 0);
    sim_disk_set_free(disk(), RESERVE_BYTES / 2);
    wait_for(10);
    assert_int_equal(handler_fetch(&expired, 0, 1, 0)->log_start_offset, 1);
    for (size_t i = 0; i < COUNT_OF(kept); i++)
        assert_true(handler_fetch(&kept[i], 0, 0, 0)->records.data.length > 0);
}

static void on_a_full_drive_topics_can_be_deleted(void **state)
{
    char name[16];
    for (size_t i = 0; i < COUNT_OF(left_over); i++) {
        snprintf(name, sizeof name, "t%d", (int)i);
        struct topic topic = handler_topic(name, 2, NULL);
        assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
        sim_disk_set_free(disk(), left_over[i]);
        wait_for(3);
        assert_int_equal(produce_to(&topic), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
        assert_int_equal(delete_topic(topic.name), KAFKA_ERROR_NONE);
        sim_disk_set_free(disk(), ROOMY_BYTES);
        wait_for(3);
    }
}

/* Other programs fill it before the start, while the broker runs, or both. */
static void on_a_full_drive_the_broker_starts(void **state)
{
    char name[16];
    for (size_t i = 0; i < 2 * COUNT_OF(left_over); i++) {
        snprintf(name, sizeof name, "t%d", (int)i);
        struct topic topic = handler_topic(name, 2, NULL);
        assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
        sim_disk_set_free(disk(), left_over[i / 2]);
        bool is_known = i % 3 == 0;
        if (is_known)
            wait_for(3);
        restart(!is_known && i % 2 == 0, left_over[i / 2]);
        assert_int_equal(delete_topic(topic.name), KAFKA_ERROR_NONE);
        sim_disk_set_free(disk(), ROOMY_BYTES);
        wait_for(3);
    }
}

static void without_inodes_topics_can_be_deleted(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL), other = handler_topic("other", 2, NULL);
    sim_disk_faults(disk())->no_inodes = true;
    wait_for(3);
    assert_int_equal(delete_topic(topic.name), KAFKA_ERROR_NONE);
    sim_disk_faults(disk())->no_inodes = false;
    wait_for(3);
    assert_int_equal(produce_to(&other), KAFKA_ERROR_NONE);
}

/* As the kernel does with a file system that it has found an error in. Nobody is left to wonder why all is refused. */
static void a_drive_that_becomes_read_only_is_offline(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
    sim_disk_fail(disk(), 1, ERR_ACCESS, true);
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_true(log_dirs_is_offline(handler.host.broker->dirs, 0));
    sim_node_crash(handler.host.node, SIM_KILL);
}

static bool has_named_descriptors;

static void hear(const struct sim *sim, int node, const char *line, size_t length)
{
    has_named_descriptors |= memmem(line, length, "LimitNOFILE", strlen("LimitNOFILE")) != NULL;
}

static void a_lack_of_descriptors_is_named_when_it_refuses_a_producer(void **state)
{
    struct topic topic = handler_topic("t", 1, "segment.ms=1");
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
    wait_for(30); /* its files are closed */
    sim_disk_faults(disk())->no_descriptors = true;
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    sim_disk_faults(disk())->no_descriptors = false;
    assert_true(has_named_descriptors);
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
}

/* Otherwise logs that each wait for one more descriptor could hold all of them for ever. */
static void a_log_that_lacks_a_descriptor_for_its_directory_closes_its_segment(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    const struct broker *broker = handler.host.broker;
    struct shard_data *data = broker->shards[shard_map_find(broker->shard_map, topic.id, 0)].data;
    struct log *log = shard_data_find(data, topic.id, 0)->log;
    wait_for(2); /* the journal is ready */
    assert_int_equal(produce_to(&topic), KAFKA_ERROR_NONE);
    assert_true(log_active(log)->dirty && log->epochs.is_dirty);
    sim_disk_faults(disk())->no_descriptors = true;
    log->budget->lacks_descriptors = true;
    wait_for(7);
    assert_int_equal(log_active(log)->file, IO_NONE);
    assert_int_equal(log_recovery_point(log), 0);
    sim_disk_faults(disk())->no_descriptors = false;
    wait_for(1);
    assert_int_equal(log_recovery_point(log), log_end_offset(log));
}

int main(void)
{
    sim_broker_print = hear;
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(a_lack_of_descriptors_is_named_when_it_refuses_a_producer),
        HANDLER_TEST(a_log_that_lacks_a_descriptor_for_its_directory_closes_its_segment),
        HANDLER_TEST(below_the_reserve_only_producers_wait),
        HANDLER_TEST(a_batch_does_not_pass_one_that_a_full_drive_has_refused),
        HANDLER_TEST(on_a_full_drive_topics_can_be_deleted),
        HANDLER_TEST(on_a_full_drive_the_broker_starts),
        HANDLER_TEST(without_inodes_topics_can_be_deleted),
        HANDLER_TEST(a_full_drive_deletes_only_what_the_settings_do_not_keep),
        HANDLER_TEST(a_drive_that_becomes_read_only_is_offline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
