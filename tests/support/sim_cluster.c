#include "tests/support/sim_cluster.h"

#include "core/dirs/checkpoint.h"
#include "tests/support/test.h"

enum { SIM_CLUSTER_PORT = 9092, SIM_CLUSTER_TIMEOUT_MS = 60000 };

static void sim_cluster_configure(struct sim_broker *host, int id, const char *const *settings, int count)
{
    struct config_problems problems = {0};
    arena_init(&host->arena, test_mem(), 4 << 20);
    const char *const always[] = {
        "process.roles=broker,controller",
        "listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
        "controller.listener.names=CONTROLLER",
        "controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093",
        "log.dirs=/data",
        arena_printf(&host->arena, "node.id=%d", id),
        arena_printf(&host->arena, "advertised.listeners=PLAINTEXT://10.0.0.%d:9092,CONTROLLER://10.0.0.%d:9093", id,
                     id)};
    for (size_t i = 0; i < COUNT_OF(always); i++)
        assert_int_equal(config_add_override(always[i], &host->arena, &host->settings, &problems), ERR_OK);
    for (int i = 0; i < count; i++)
        assert_int_equal(config_add_override(settings[i], &host->arena, &host->settings, &problems), ERR_OK);
    struct config_layers layers = {.node = &host->settings};
    assert_int_equal(config_load(&layers, &host->arena, &problems, &host->config), ERR_OK);
}

static void sim_cluster_format(struct sim_broker *host, int id)
{
    char text[CHECKPOINT_META_SIZE];
    struct checkpoint_meta meta = {.node_id = id, .cluster_id = "together", .directory_id = {{7, (uint8_t)id}}};
    int length = checkpoint_write_meta(&meta, text);
    sim_node_start(host->node, 0);
    struct fs *fs = io_fs(sim_node_io(host->node, 0));
    assert_int_equal(fs_make_directories(fs, "/data"), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/data/meta.properties", text, (size_t)length), ERR_OK);
    sim_node_crash(host->node, SIM_KILL);
}

static void sim_cluster_turn(struct client *client)
{
    sim_broker_turn(&CONTAINER_OF(client, struct sim_cluster, client)->hosts[0]);
}

void sim_cluster_open(struct sim_cluster *cluster, const char *const *settings, int count)
{
    *cluster = (struct sim_cluster){.sim = sim_open(&(struct sim_options){.seed = 1, .print = sim_broker_print})};
    for (int i = 0; i < SIM_CLUSTER_NODES; i++) {
        struct sim_broker *host = &cluster->hosts[i];
        *host = (struct sim_broker){.sim = cluster->sim, .node = sim_node_open(cluster->sim, &sim_broker_machine)};
        sim_cluster_configure(host, i + 1, settings, count);
        sim_cluster_format(host, i + 1);
        sim_broker_boot(host);
    }
    struct sim_node *other = sim_node_open(cluster->sim, &(struct sim_node_options){0});
    sim_node_start(other, 0);
    for (int i = 0; i < SIM_CLUSTER_NODES; i++) {
        cluster->hosts[i].other = other;
        while (!cluster->hosts[i].ready)
            assert_true(sim_step(cluster->sim));
    }
    arena_init(&cluster->arena, test_mem(), 256 << 20);
    assert_int_equal(client_open_on(&cluster->client, sim_node_io(other, 0), sim_cluster_turn, SIM_BROKER_ADDRESS,
                                    SIM_CLUSTER_TIMEOUT_MS),
                     ERR_OK);
    for (int id = 1; id <= SIM_CLUSTER_NODES; id++) {
        struct slice host = slice_from_string(arena_printf(&cluster->arena, "10.0.0.%d", id));
        assert_int_equal(client_know(&cluster->client, id, host, SIM_CLUSTER_PORT), ERR_OK);
    }
}

void sim_cluster_close(struct sim_cluster *cluster)
{
    client_close(&cluster->client);
    arena_fini(&cluster->arena);
    for (int i = 0; i < SIM_CLUSTER_NODES; i++)
        if (sim_node_is_on(cluster->hosts[i].node))
            sim_broker_stop(&cluster->hosts[i]);
    sim_node_crash(cluster->hosts[0].other, SIM_KILL);
    sim_close(cluster->sim);
    for (int i = 0; i < SIM_CLUSTER_NODES; i++)
        arena_fini(&cluster->hosts[i].arena);
}

struct control *sim_cluster_control(const struct sim_cluster *cluster, int32_t id)
{
    return broker_control(cluster->hosts[id - 1].broker)->control;
}

int32_t sim_cluster_active_controller(const struct sim_cluster *cluster)
{
    for (int32_t id = 1; id <= SIM_CLUSTER_NODES; id++)
        if (sim_node_is_on(cluster->hosts[id - 1].node) &&
            metadata_is_active(sim_cluster_control(cluster, id)->metadata))
            return id;
    fail_msg("the cluster has no active controller");
    return -1;
}

void sim_cluster_isolate(struct sim_cluster *cluster, int32_t id, bool is_cut)
{
    for (int i = 0; i < SIM_CLUSTER_NODES; i++) {
        if (i == id - 1)
            continue;
        sim_block(cluster->sim, cluster->hosts[id - 1].node, cluster->hosts[i].node, is_cut);
        sim_block(cluster->sim, cluster->hosts[i].node, cluster->hosts[id - 1].node, is_cut);
    }
}

void sim_cluster_ask(struct sim_cluster *cluster, int32_t id, int16_t api_key, const void *request, void *response)
{
    assert_int_equal(client_call(&cluster->client, id, api_key, request, response, &cluster->arena), ERR_OK);
}
