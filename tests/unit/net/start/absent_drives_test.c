/* Goal: the procedures for a lost drive discard nothing that is on a drive which is only absent.
 * Method: a simulated node with two log directories and a metadata directory, with and without a controller listener,
 * is started without one of them. */
#include "core/controller/controller.h"
#include "tests/support/handler_test.h"
#include "tests/support/marks.h"

#include <stdio.h>

#define SEGMENT "/orders-0/00000000000000000000.log"

enum { RECORDS = 20, SECOND = 1000000000, PLAIN_SETTINGS = 3, ELECTION_UNCLEAN = 1 };

static char warnings[1 << 16];
static struct topic orders;
static const char *own, *other; /* the log directory of orders-0, and the second one */

static void hear(const struct sim *sim, int node, const char *line, size_t length)
{
    size_t used = strlen(warnings);
    if (memmem(line, length, "level=warn", 10) != NULL || memmem(line, length, "level=error", 11) != NULL)
        snprintf(warnings + used, sizeof warnings - used, "%.*s\n", (int)length, line);
}

static struct fs *disk(void)
{
    return sim_disk_fs(sim_node_disk(handler.host.node));
}

static const char *join(const char *first, const char *second)
{
    return arena_printf(&handler.arena, "%s%s", first, second);
}

static bool exists(const char *path)
{
    struct fs_info info;
    return fs_info(disk(), path, &info) == ERR_OK;
}

static void wait_seconds(int seconds)
{
    sim_run_for(handler.host.sim, (int64_t)seconds * SECOND);
}

static void configure(const char *setting)
{
    struct sim_broker *host = &handler.host;
    struct config_problems problems = {0};
    const struct config_layers layers = {.node = &host->settings};
    assert_int_equal(config_add_override(setting, &host->arena, &host->settings, &problems), ERR_OK);
    assert_int_equal(config_load(&layers, &host->arena, &problems, &host->config), ERR_OK);
}

static void open_node(bool has_listener)
{
    static const char *const settings[] = {"log.dirs=/a,/b",
                                           "metadata.log.dir=/m",
                                           "ringmain.journal.bytes=1048576",
                                           "node.id=1",
                                           "controller.listener.names=CONTROLLER",
                                           "controller.quorum.voters=1@10.0.0.1:9093",
                                           "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093"};
    sim_broker_print = hear;
    sim_broker_open(&handler.host, 1, settings, has_listener ? COUNT_OF(settings) : PLAIN_SETTINGS);
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    wait_seconds(1);
    orders = handler_topic("orders", 1, NULL);
    own = exists("/a/orders-0") ? "/a" : "/b";
    other = own[1] == 'a' ? "/b" : "/a";
}

static void produce(void)
{
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(handler_produce(&orders, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
}

static void crash(void)
{
    if (sim_node_is_on(handler.host.node))
        sim_node_crash(handler.host.node, SIM_KILL);
}

static void close_node(void)
{
    crash();
    handler_close(NULL);
}

static void start(void)
{
    warnings[0] = '\0';
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        assert_true(sim_step(handler.host.sim));
    client_drop_responses(&handler.client);
    client_close(&handler.client);
    handler_connect();
    wait_seconds(2);
}

static void a_voter_that_the_majority_needs_does_not_get_a_second_metadata_log(void **state)
{
    char why[WHY_SIZE];
    for (int round = 0; round < 4; round++) {
        const char *directory = round % 2 == 0 ? "/a" : "/b";
        open_node(true);
        if (round < 2)
            sim_broker_stop(&handler.host);
        crash();
        configure("controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.3:9093");
        configure(join("metadata.log.dir=", directory));
        assert_int_equal(sim_broker_try_boot(&handler.host, why), ERR_NOT_FOUND);
        assert_non_null(strstr(why, "metadata.log.dir is unchanged"));
        assert_false(exists(join(directory, "/__cluster_metadata-0")));
        close_node();
    }
}

/* Whether a start with only this log directory takes it offline. */
static bool misses_the_journal(const char *directory)
{
    char why[WHY_SIZE];
    warnings[0] = '\0';
    configure(join("log.dirs=", directory));
    enum err err = sim_broker_try_boot(&handler.host, why);
    bool misses = strstr(warnings, "without the journal of its old directory") != NULL;
    assert_true(err == ERR_OK || misses);
    return misses;
}

/* With a controller listener the metadata shows the move, even if the journal has all the records. */
static void a_partition_that_was_moved_to_a_surviving_drive_needs_its_journal(void **state)
{
    for (int has_listener = 0; has_listener < 2; has_listener++) {
        open_node(has_listener);
        produce();
        wait_seconds(70);
        produce();
        crash();
        if (has_listener)
            assert_int_equal(fs_write_file(disk(), join(own, SEGMENT), "", 0), ERR_OK);
        assert_int_equal(fs_rename(disk(), join(own, "/orders-0"), join(other, "/orders-0")), ERR_OK);
        for (int starts = 0; starts < 2; starts++) {
            assert_true(misses_the_journal(other));
            crash();
        }
        close_node();
    }
}

static void a_new_partition_does_not_take_a_surviving_drive_offline(void **state)
{
    for (int round = 0; round < 4; round++) {
        open_node(round % 2 == 1);
        if (round >= 2)
            produce();
        for (int starts = 0; starts < 2; starts++) {
            crash();
            assert_false(misses_the_journal(own));
        }
        close_node();
    }
}

/* The journal is in use, but has nothing of the partition, because large batches bypass it. */
static void a_new_partition_with_only_large_batches_does_not_take_a_surviving_drive_offline(void **state)
{
    static const uint8_t value[200 << 10];
    open_node(false);
    struct topic events = handler_topic("events", 2, NULL);
    for (int32_t index = 0; index < 2; index++)
        assert_int_equal(handler_produce(&events, index, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    struct slice batch = handler_batch(SLICE_NULL, slice_of(value, sizeof value), NULL);
    assert_int_equal(handler_produce(&orders, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    crash();
    marks_reset();
    assert_false(misses_the_journal(own));
    crash();
    start();
    assert_mark_reached(new_log_beside_missing_directory);
    assert_null(strstr(warnings, "may have been moved"));
    assert_int_equal(handler_fetch(&orders, 0, 0, 0)->high_watermark, 1);
    close_node();
}

/* So many logs are created in batches. */
static void no_log_of_a_large_new_topic_is_taken_for_a_moved_one(void **state)
{
    enum { PARTITION_COUNT = 80 };
    static const uint8_t value[200 << 10];
    open_node(false);
    struct topic events = handler_topic("events", PARTITION_COUNT, NULL);
    struct slice batch = handler_batch(SLICE_NULL, slice_of(value, sizeof value), NULL);
    for (int32_t index = 0; index < PARTITION_COUNT; index++)
        assert_int_equal(handler_produce(&events, index, batch, -1)->error_code, KAFKA_ERROR_NONE);
    sim_node_crash(handler.host.node, SIM_POWER_CUT);
    assert_false(misses_the_journal(own));
    assert_null(strstr(warnings, "may have been moved"));
    close_node();
}

static void a_new_partition_that_was_moved_needs_its_journal_too(void **state)
{
    open_node(false);
    produce();
    crash();
    assert_int_equal(fs_rename(disk(), join(own, "/orders-0"), join(other, "/orders-0")), ERR_OK);
    assert_true(misses_the_journal(other));
    close_node();
}

static void a_partition_that_was_moved_after_a_clean_shutdown_is_served_after_a_crash(void **state)
{
    open_node(false);
    produce();
    sim_broker_stop(&handler.host);
    assert_int_equal(fs_rename(disk(), join(own, "/orders-0"), join(other, "/orders-0")), ERR_OK);
    for (int starts = 0; starts < 2; starts++) {
        assert_false(misses_the_journal(other));
        sim_node_crash(handler.host.node, SIM_POWER_CUT);
    }
    start();
    assert_int_equal(handler_fetch(&orders, 0, 0, 0)->high_watermark, RECORDS);
    close_node();
}

static int16_t elect(void)
{
    struct elect_leaders_request request = {
        .election_type = ELECTION_UNCLEAN, .topic_partitions.count = -1, .timeout_ms = 1000};
    struct elect_leaders_response response;
    handler_ask(API_ELECT_LEADERS, &request, &response);
    wait_seconds(2);
    const struct elect_leaders_response_replica_election_result *result = response.replica_election_results.items;
    result += !slice_equal_string(result->topic, "orders");
    assert_int_equal(result->partition_result.count, 1);
    return result->partition_result.items[0].error_code;
}

/* A controller on another node does not know that the directory is still in log.dirs. */
static void elect_on_another_node(void)
{
    struct uuid unassigned = CONTROLLER_DIRECTORY_UNASSIGNED;
    int32_t id = 1;
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    struct partition_change_record *change = &record.partition_change;
    change->topic_id = orders.id;
    change->partition_id = 0;
    change->leader = id;
    change->isr.items = &id;
    change->directories.items = &unassigned;
    change->isr.count = change->directories.count = 1;
    change->eligible_leader_replicas.count = change->last_known_elr.count = 0;
    handler_commit(&record);
    wait_seconds(2);
}

static void an_unclean_election_does_not_replace_a_log_in_an_offline_directory(void **state)
{
    for (int has_listener = 0; has_listener < 2; has_listener++) {
        open_node(has_listener);
        produce();
        sim_broker_stop(&handler.host);
        assert_int_equal(fs_rename(disk(), own, "/away"), ERR_OK);
        assert_int_equal(fs_write_file(disk(), own, "", 0), ERR_OK);
        start();
        assert_int_equal(elect(), KAFKA_ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
        if (has_listener)
            elect_on_another_node();
        assert_false(exists(join(other, "/orders-0")));
        crash();
        assert_int_equal(fs_unlink(disk(), own), ERR_OK);
        assert_int_equal(fs_rename(disk(), "/away", own), ERR_OK);
        start();
        assert_int_equal(handler_fetch(&orders, 0, 0, 0)->high_watermark, RECORDS);
        close_node();
    }
}

static void a_start_warns_once_when_it_creates_an_only_replica(void **state)
{
    open_node(true);
    crash();
    assert_int_equal(fs_rename(disk(), join(own, "/orders-0"), "/away"), ERR_OK);
    start();
    assert_non_null(strstr(warnings, "starts empty"));
    produce();
    sim_broker_stop(&handler.host);
    start();
    assert_null(strstr(warnings, "starts empty"));
    close_node();
}

static int32_t leader_of(const char *name)
{
    struct metadata_request_metadata_request_topic topic = {.name = slice_from_string(name)};
    struct metadata_request request = {.topics = {&topic, 1}};
    struct metadata_response response;
    handler_ask(API_METADATA, &request, &response);
    const struct metadata_response_metadata_response_partition *partition = response.topics.items[0].partitions.items;
    assert_int_equal(partition->offline_replicas.count, partition->leader_id < 0);
    return partition->leader_id;
}

static void fail_drive(const char *directory)
{
    log_dirs_fail(handler.host.broker->dirs, directory[1] - 'a');
    wait_seconds(10);
}

static void assert_orders_are_served(void)
{
    assert_int_equal(leader_of("orders"), 1);
    assert_int_equal(handler_fetch(&orders, 0, 0, 0)->high_watermark, RECORDS);
    produce();
}

static void a_partition_on_a_failed_drive_has_no_leader_until_a_start_with_that_drive(void **state)
{
    for (int round = 0; round < 4; round++) {
        open_node(round % 2 == 1);
        struct topic events = handler_topic("events", 1, NULL);
        produce();
        fail_drive(own);
        assert_int_equal(leader_of("orders"), -1);
        assert_int_equal(elect(), KAFKA_ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
        assert_int_equal(handler_produce(&events, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
        if (round < 2)
            assert_false(sim_broker_try_stop(&handler.host)); /* it reports the failed directory */
        crash();
        start();
        assert_orders_are_served();
        close_node();
    }
}

static void a_failed_drive_that_is_not_mounted_is_not_taken_for_a_new_one(void **state)
{
    char why[WHY_SIZE];
    open_node(false);
    produce();
    fail_drive(own);
    crash();
    assert_int_equal(fs_rename(disk(), own, "/away"), ERR_OK);
    assert_int_not_equal(sim_broker_try_boot(&handler.host, why), ERR_OK);
    crash();
    configure(join("log.dirs=/away,", other));
    start();
    assert_orders_are_served();
    close_node();
}

static void a_single_node_leads_nothing_after_its_last_drive_has_failed(void **state)
{
    open_node(false);
    produce();
    fail_drive(other);
    assert_int_equal(leader_of("orders"), 1);
    fail_drive(own);
    assert_int_equal(leader_of("orders"), -1);
    crash();
    start();
    assert_orders_are_served();
    close_node();
}

static void a_log_that_a_failed_drive_lacks_is_created_only_if_it_had_no_records(void **state)
{
    for (int has_records = 0; has_records < 2; has_records++) {
        open_node(false);
        if (has_records) {
            produce();
            sim_broker_stop(&handler.host);
            start();
        }
        fail_drive(own);
        crash();
        assert_int_equal(fs_rename(disk(), join(own, "/orders-0"), "/away"), ERR_OK);
        for (int starts = 0; starts < 3; starts++) {
            start();
            assert_int_equal(leader_of("orders"), has_records ? -1 : 1);
            sim_broker_stop(&handler.host);
        }
        close_node();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_that_the_majority_needs_does_not_get_a_second_metadata_log),
        cmocka_unit_test(a_partition_that_was_moved_to_a_surviving_drive_needs_its_journal),
        cmocka_unit_test(a_new_partition_does_not_take_a_surviving_drive_offline),
        cmocka_unit_test(a_new_partition_with_only_large_batches_does_not_take_a_surviving_drive_offline),
        cmocka_unit_test(no_log_of_a_large_new_topic_is_taken_for_a_moved_one),
        cmocka_unit_test(a_new_partition_that_was_moved_needs_its_journal_too),
        cmocka_unit_test(a_partition_that_was_moved_after_a_clean_shutdown_is_served_after_a_crash),
        cmocka_unit_test(an_unclean_election_does_not_replace_a_log_in_an_offline_directory),
        cmocka_unit_test(a_start_warns_once_when_it_creates_an_only_replica),
        cmocka_unit_test(a_partition_on_a_failed_drive_has_no_leader_until_a_start_with_that_drive),
        cmocka_unit_test(a_failed_drive_that_is_not_mounted_is_not_taken_for_a_new_one),
        cmocka_unit_test(a_single_node_leads_nothing_after_its_last_drive_has_failed),
        cmocka_unit_test(a_log_that_a_failed_drive_lacks_is_created_only_if_it_had_no_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
