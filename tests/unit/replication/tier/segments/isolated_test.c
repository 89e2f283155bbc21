/* Goal:   a leader that cannot reach the controller deletes no remote segments. It may have been replaced in an unclean
 *         election by a replica with a lower log start offset, which still needs them.
 * Method: the broker of fixture.h starts again with an empty disk, and with a controller on another simulated node. */
#include "tests/unit/replication/tier/segments/fixture.h"

#define CLUSTER_ID        "lajnXfDJQLyc-jYQh5LlEA"
#define CONTROLLER_VOTERS "controller.quorum.voters=3@10.0.0.3:9093"
#define CONTROLLER_NAMES  "controller.listener.names=CONTROLLER"
#define PROTOCOLS         "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"

enum { OBJECTS_PER_SEGMENT = 3, RETRIES_MS = 20000 /* a failed deletion ends and is repeated within this time */ };

static struct sim_broker controller;

static void isolated_configure(struct sim_broker *host, const char *const *settings)
{
    struct config_problems problems = {0};
    for (; *settings != NULL; settings++)
        assert_int_equal(config_add_override(*settings, &host->arena, &host->settings, &problems), ERR_OK);
    assert_int_equal(
        config_load(&(struct config_layers){.node = &host->settings}, &host->arena, &problems, &host->config), ERR_OK);
}

static void isolated_format(struct sim_broker *host)
{
    struct fs *fs = sim_disk_fs(sim_node_disk(host->node));
    const char *text =
        arena_printf(&host->arena, "version=1\nnode.id=%d\ncluster.id=" CLUSTER_ID "\n", (int)host->config->node_id);
    assert_int_equal(fs_make_directories(fs, "/data"), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/data/meta.properties", text, strlen(text)), ERR_OK);
}

static int isolated_open(void **state)
{
    fixture_open(state);
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    sim_node_empty_disk(handler.host.node);
    controller =
        (struct sim_broker){.sim = handler.host.sim, .node = sim_node_open(handler.host.sim, &sim_broker_machine)};
    arena_init(&controller.arena, test_mem(), 4 << 20);
    isolated_configure(&controller,
                       SETTINGS("process.roles=controller", "node.id=3", "listeners=CONTROLLER://10.0.0.3:9093",
                                "log.dirs=/data", "remote.log.storage.system.enable=true", CONTROLLER_VOTERS,
                                CONTROLLER_NAMES, PROTOCOLS));
    isolated_format(&controller);
    sim_broker_boot(&controller);
    isolated_configure(&handler.host,
                       SETTINGS("process.roles=broker", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
                                CONTROLLER_VOTERS, CONTROLLER_NAMES, PROTOCOLS));
    isolated_format(&handler.host);
    start_again();
    return 0;
}

static int isolated_close(void **state)
{
    sim_node_crash(controller.node, SIM_KILL);
    handler_close(state);
    arena_fini(&controller.arena);
    return 0;
}

static void a_leader_deletes_no_remote_segment_until_it_reaches_the_controller_again(void **state)
{
    create(SETTINGS(TIERED, SMALL));
    pass(1000); /* until the broker has fetched the new topic */
    produce(6);
    pass(WATCH_MS + SETTLE_MS);
    assert_int_equal(object_count(), 5 * OBJECTS_PER_SEGMENT);
    set_store_down(true); /* so that the deletion is decided, and still pending when the link fails */
    delete_records(&topic, 4);
    pass(SETTLE_MS);
    sim_block(handler.host.sim, handler.host.node, controller.node, true);
    pass(RETRIES_MS);
    set_store_down(false);
    pass(RETRIES_MS);
    assert_int_equal(object_count(), 5 * OBJECTS_PER_SEGMENT);
    sim_block(handler.host.sim, handler.host.node, controller.node, false);
    pass(RETRIES_MS);
    assert_int_equal(object_count(), OBJECTS_PER_SEGMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_leader_deletes_no_remote_segment_until_it_reaches_the_controller_again,
                                        isolated_open, isolated_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
