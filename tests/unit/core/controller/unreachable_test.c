/* Elections beside a broker whose heartbeats say that the others cannot replicate from it. Kafka has no such report. */
#include "tests/unit/core/controller/cluster_topics.h"

static void report_reachability(struct cluster *cluster, int32_t id, bool is_unreachable)
{
    struct controller controller = cluster_controller(cluster);
    struct broker_heartbeat_response response;
    const struct broker_heartbeat_request request = {.broker_id = id,
                                                     .broker_epoch = image_broker_by_id(cluster->image, id)->epoch,
                                                     .current_metadata_offset = cluster->image->offset,
                                                     .ringmain_is_unreachable = is_unreachable};
    controller.sessions = &cluster->sessions;
    assert_int_equal(controller_heartbeat(&controller, &cluster->sessions, &request, cluster->now_ms, &response),
                     ERR_OK);
    cluster_commit(cluster, &controller.records);
}

static const char *told_after_balancing(struct cluster *cluster, const char *name)
{
    struct controller controller = cluster_controller(cluster);
    bool more;
    controller.sessions = &cluster->sessions;
    assert_int_equal(controller_balance_leaders(&controller, &more), ERR_OK);
    cluster_commit(cluster, &controller.records);
    return told(cluster, name);
}

static void an_unreachable_broker_leads_only_what_no_other_can(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "three", (int32_t[]){1, 2, 3}, 3);
    create(cluster, "two", (int32_t[]){1, 2}, 2);
    create(cluster, "one", (int32_t[]){1}, 1);
    report_reachability(cluster, 2, true);
    report_reachability(cluster, 1, true);
    assert_string_equal(told_after_balancing(cluster, "three"), "3 123 - -");
    assert_string_equal(told(cluster, "two"), "1 12 - -");
    assert_string_equal(told(cluster, "one"), "1 1 - -");
    report_reachability(cluster, 2, false);
    report_reachability(cluster, 1, true);
    assert_string_equal(told(cluster, "two"), "2 12 - -");
    report_reachability(cluster, 1, false);
    assert_string_equal(told_after_balancing(cluster, "three"), "1 123 - -");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_unreachable_broker_leads_only_what_no_other_can, cluster_set_up,
                                        cluster_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
