#include "tests/support/sim_broker.h"

#include "tests/support/test.h"

enum { CONFIG_BYTES = 4 << 20, SECOND = 1000000000 };

void (*sim_broker_print)(const struct sim *sim, int node, const char *line, size_t length);
struct sim_node_options sim_broker_machine = {.data_shards = 2};

static void on_ready(struct broker_events *events, struct broker *broker)
{
    CONTAINER_OF(events, struct sim_broker, events)->ready = true;
}

static void on_failed(struct broker_events *events, const char *why)
{
    fail_msg("the broker does not start: %s", why);
}

static void configure(struct sim_broker *host, const char *const *settings, int count)
{
    /* sim_disk_set_free shrinks a disk, and the default reserve would shrink with it. */
    const char *const always[] = {"process.roles=broker,controller",
                                  "node.id=1",
                                  "listeners=PLAINTEXT://0.0.0.0:9092",
                                  "log.dirs=/data",
                                  ("advertised.listeners=PLAINTEXT://" SIM_BROKER_ADDRESS),
                                  "ringmain.disk.reserve.bytes=268435456"};
    struct config_problems problems = {0};
    host->mem = test_mem();
    arena_init(&host->arena, host->mem, CONFIG_BYTES);
    for (size_t i = 0; i < COUNT_OF(always); i++)
        assert_int_equal(config_add_override(always[i], &host->arena, &host->settings, &problems), ERR_OK);
    for (int i = 0; i < count; i++)
        assert_int_equal(config_add_override(settings[i], &host->arena, &host->settings, &problems), ERR_OK);
    struct config_layers layers = {.node = &host->settings};
    assert_int_equal(config_load(&layers, &host->arena, &problems, &host->config), ERR_OK);
}

static void expect_no_leaks(struct sim_broker *host)
{
    struct sim_leaks leaks = sim_node_off(host->node);
    assert_int_equal(leaks.memory_bytes, 0);
    assert_int_equal(leaks.files, 0);
    assert_int_equal(leaks.sockets, 0);
}

enum err sim_broker_try_boot(struct sim_broker *host, char why[WHY_SIZE])
{
    struct io *ios[SIM_SHARDS_MAX];
    sim_node_start(host->node, sim_broker_machine.data_shards);
    for (int i = 0; i < sim_node_shards(host->node); i++)
        ios[i] = sim_node_io(host->node, i);
    host->ready = false;
    host->events = (struct broker_events){.ready = on_ready, .failed = on_failed};
    struct broker_options start = {.ios = ios,
                                   .count = sim_node_shards(host->node),
                                   .settings = &host->settings,
                                   .config = host->config,
                                   .events = &host->events};
    enum err err = broker_boot(&start, &host->broker, why);
    if (err == ERR_OK) {
        sim_node_wake(host->node);
        return ERR_OK;
    }
    assert_int_equal(sim_node_open_files(host->node), 0);
    sim_node_crash(host->node, SIM_KILL);
    return err;
}

void sim_broker_boot(struct sim_broker *host)
{
    char why[WHY_SIZE];
    if (sim_broker_try_boot(host, why) != ERR_OK)
        fail_msg("the broker does not boot: %s", why);
}

void sim_broker_open(struct sim_broker *host, uint64_t seed, const char *const *settings, int count)
{
    struct sim_options options = {.seed = seed, .print = sim_broker_print};
    struct sim_node_options alone = {0};
    *host = (struct sim_broker){.sim = sim_open(&options)};
    configure(host, settings, count);
    host->node = sim_node_open(host->sim, &sim_broker_machine);
    host->other = sim_node_open(host->sim, &alone);
    sim_node_start(host->other, 0);
    sim_broker_boot(host);
    while (!host->ready)
        assert_true(sim_step(host->sim));
}

struct io *sim_broker_other_io(struct sim_broker *host)
{
    return sim_node_io(host->other, 0);
}

void sim_broker_turn(struct sim_broker *host)
{
    /* Not before every event: a shard that is always woken now would keep time from passing. */
    if (host->turns++ % 2 == 0)
        sim_node_wake(host->other);
    assert_true(sim_step(host->sim));
}

static void stop_now(struct io_msg *msg, struct io *io)
{
    broker_stop(CONTAINER_OF(msg, struct sim_broker, stop)->broker);
}

bool sim_broker_try_stop(struct sim_broker *host)
{
    int control = sim_node_shards(host->node) - 1;
    host->stop.run = stop_now;
    io_post(sim_node_io(host->node, control), control, &host->stop);
    sim_node_wake(host->node);
    for (int64_t until_ns = sim_now_ns(host->sim) + 60 * (int64_t)SECOND; !sim_node_ended(host->node);) {
        assert_true(sim_now_ns(host->sim) < until_ns);
        assert_true(sim_step(host->sim));
    }
    bool is_clean = broker_stopped_cleanly(host->broker);
    broker_free(host->broker);
    if (is_clean)
        expect_no_leaks(host);
    else /* the process exits without freeing anything */
        sim_node_crash(host->node, SIM_KILL);
    return is_clean;
}

void sim_broker_stop(struct sim_broker *host)
{
    assert_true(sim_broker_try_stop(host));
}

void sim_broker_close(struct sim_broker *host)
{
    if (sim_node_is_on(host->node))
        sim_broker_stop(host);
    sim_node_crash(host->other, SIM_KILL);
    sim_close(host->sim);
    arena_fini(&host->arena);
    assert_int_equal(host->mem->used, 0);
}
