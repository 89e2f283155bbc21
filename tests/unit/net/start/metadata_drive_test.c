/* Goal: a single node exits if a log directory fails and its metadata log cannot record that, and only then.
 * Method: the drives of a simulated node fail, with and without a controller listener. */
#include "tests/support/marks.h"
#include "tests/unit/net/start/journal_fixture.h"

enum { PLAIN_SETTINGS = 2, ALWAYS_PPM = 1000000 };

static void open_node(const char *metadata_dir, bool has_listener)
{
    const char *const settings[] = {"log.dirs=/a,/b", metadata_dir, "controller.listener.names=CONTROLLER",
                                    "controller.quorum.voters=1@10.0.0.1:9093",
                                    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093"};
    warnings[0] = '\0';
    sim_broker_print = hear;
    sim_broker_open(&handler.host, 1, settings, has_listener ? COUNT_OF(settings) : PLAIN_SETTINGS);
    handler_connect();
    arena_init(&handler.arena, test_mem(), 1 << 20);
    create_orders(NULL);
    produce(&orders, RECORDS);
    marks_reset();
}

static struct sim_disk_faults *faults(void)
{
    return sim_disk_faults(sim_node_disk(handler.host.node));
}

static void assert_exit_and_recovery(const char *reason)
{
    wait_seconds(10);
    assert_true(sim_node_ended(handler.host.node));
    assert_false(broker_stopped_cleanly(handler.host.broker));
    assert_non_null(strstr(warnings, reason));
    assert_mark_reached(exit_after_failure_of_metadata_drive);
    crash();
    *faults() = (struct sim_disk_faults){0};
    start();
    assert_true(handler_fetch(&orders, 0, 0, 0)->high_watermark >= RECORDS);
}

static void a_single_node_exits_if_the_directory_with_its_metadata_log_fails(void **state)
{
    open_node("metadata.log.dir=/a", false);
    log_dirs_fail(handler.host.broker->dirs, 0);
    assert_exit_and_recovery("has the metadata log has failed; this node stops and has to be restarted\" "
                             "directory=\"/a\"");
    close_broker(state);
}

static void a_single_node_exits_if_all_its_drives_fail(void **state)
{
    for (int has_listener = 0; has_listener < 2; has_listener++) {
        open_node("metadata.log.dir=/m", has_listener);
        faults()->write_ppm = faults()->sync_ppm = ALWAYS_PPM;
        assert_int_not_equal(handler_produce(&orders, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
        assert_exit_and_recovery("both a log directory and the metadata log have failed");
        close_broker(state);
    }
}

static void a_single_node_goes_on_if_another_directory_fails(void **state)
{
    open_node("metadata.log.dir=/a", false);
    log_dirs_fail(handler.host.broker->dirs, 1);
    wait_seconds(10);
    struct topic events = handler_topic("events", 1, NULL);
    produce(&events, 1);
    close_broker(state);
}

/* A restart would find the same fault, and the other directory would never be served. */
static void a_single_node_goes_on_if_that_directory_is_offline_from_the_start(void **state)
{
    open_node("metadata.log.dir=/a", false);
    crash();
    erase("/a/" JOURNAL_NAME "0");
    start();
    wait_seconds(10);
    assert_true(log_dirs_is_offline(handler.host.broker->dirs, 0));
    struct topic events = handler_topic("events", 1, NULL);
    produce(&events, 1);
    close_broker(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_single_node_exits_if_the_directory_with_its_metadata_log_fails),
        cmocka_unit_test(a_single_node_exits_if_all_its_drives_fail),
        cmocka_unit_test(a_single_node_goes_on_if_another_directory_fails),
        cmocka_unit_test(a_single_node_goes_on_if_that_directory_is_offline_from_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
