/* The life of a world, whatever happens to it in between: its broker started again and again, its clients, and the end,
 * when everything must come right. */
#include "core/shard/log_dir_move_internal.h"
#include "tests/sim/world.h"

#include "core/dirs/log_dirs.h"
#include "core/wire/error.h"
#include "net/broker/control.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    STARTS_WITHIN_MS = 20000, /* with faults that have ended */
    HEALS_WITHIN_MS = 300000,
    FILES_BESIDE = 128, /* beside those of segments */
    WINDOW_MS = 11000,  /* within it descriptors of segments that are gone are closed: two ticks of the log */
};

/* ---- chance and what clients ask
 * -----------------------------------------------------------------------------------------------
 */

int world_between(struct world *world, int low, int high)
{
    return (int)prng_between(world->prng, low, high);
}

bool world_half(struct world *world)
{
    return prng_chance(world->prng, 500000);
}

int64_t world_think_ns(struct world *world)
{
    return prng_between(world->prng, MS / 10, world->limits.think_ms_max * MS);
}

/* That a start may end by. On a full disk a broker starts: somebody has to be able to delete. */
static bool has_faults(const struct world *world)
{
    return world->limits.disk_faults || world->limits.memory_faults || world->shortage > SHORTAGE_SPACE;
}

bool world_bears(const struct world *world, int16_t error)
{
    if (error == KAFKA_ERROR_UNKNOWN_SERVER_ERROR &&
        (world->limits.memory_faults || world->shortage == SHORTAGE_MEMORY))
        return true;
    return kafka_error_retriable(error) && error != KAFKA_ERROR_CORRUPT_MESSAGE;
}

void world_new_producer_id(struct world *world, int64_t producer_id)
{
    for (int i = 0; i < world->producer_id_count; i++)
        if (world->producer_ids[i] == producer_id)
            world_fail(world, "K4: producer id %" PRId64 " is given a second time", producer_id);
    world->producer_ids = realloc(world->producer_ids, (size_t)(world->producer_id_count + 1) * sizeof(int64_t));
    world->producer_ids[world->producer_id_count++] = producer_id;
}

static struct sim_node *new_client_node(struct world *world, int index)
{
    struct sim_node_options options = {.wall_offset_ms = world_between(world, -500, 500)};
    struct sim_node *node = world->client_nodes[index] = sim_node_open(world->sim, &options);
    sim_node_start(node, 0);
    return node;
}

void world_open_clients(struct world *world)
{
    int nodes = 0;
    world->admin = client_admin_open(world, new_client_node(world, nodes++));
    for (int i = 0; i < world->limits.producers; i++)
        world->producers[i] = client_producer_open(world, new_client_node(world, nodes++), i);
    for (int i = 0; i < world->limits.consumers; i++)
        world->consumers[i] = client_consumer_open(world, new_client_node(world, nodes++));
    for (int i = 0; i < world->limits.workers; i++)
        world->workers[i] = client_worker_open(world, new_client_node(world, nodes++), i);
}

/* ---- the broker's life
 * ----------------------------------------------------------------------------------------------------- */

/* After a failed write or sync the page cache may show what the device has not. An operator starts the machine anew, or
 * only the broker, which has to find out by itself. The node is off. */
static void distrust_cache(struct world *world)
{
    if (!world->limits.disk_faults)
        return;
    if (prng_chance(world->prng, 500000))
        sim_node_set_disk(world->host.node, sim_disk_after_cut(sim_node_disk(world->host.node), world->prng));
    model_power_cut(world);
}

static void crash_after_fault(struct world *world)
{
    host_crash(&world->host, prng_chance(world->prng, 500000) ? SIM_KILL : SIM_POWER_CUT);
    model_power_cut(world);
}

void world_start_host(struct world *world)
{
    int shards = prng_chance(world->prng, 300000) ? world_between(world, 1, 4) : world->limits.shards;
    if (world->shape.is_large)
        shards = shape_next_shards(&world->shape);
    world_say(world, "start with %d data shards", shards);
    world->started_on_full_disk = world->shortage == SHORTAGE_SPACE || world->shortage == SHORTAGE_INODES;
    if (host_start(&world->host, shards))
        return;
    if (!has_faults(world) && world->shortage == SHORTAGE_NONE)
        world_fail(world, "the broker does not start: %s", world->host.why);
    distrust_cache(world);
}

static void check_bounds(struct world *world)
{
    const struct host *host = &world->host;
    if (host->state != HOST_READY)
        return;
    int segments = 0;
    for (int i = 0; i < host->broker->data_shards; i++) {
        struct list *all = shard_data_partitions(host->broker->shards[i].data);
        for (struct list *it = all->next; it != all; it = it->next)
            if (PARTITION_OF(it)->log != NULL)
                segments += log_segment_count(PARTITION_OF(it)->log);
        /* A copy is rolled by today's settings, so it can have many more segments than its source. */
        LIST_EACH(link, &host->broker->shards[i].data->moves.list)
        {
            const struct log *copy = CONTAINER_OF(link, struct partition_move, link)->copy->log;
            segments += copy == NULL ? 0 : log_segment_count(copy);
        }
    }
    int window = (int)(sim_now_ns(world->sim) / MS / WINDOW_MS);
    if (window != world->window) {
        world->segments_before = window == world->window + 1 ? world->segments_now : 0;
        world->segments_now = 0;
        world->window = window;
    }
    world->segments_now = segments > world->segments_now ? segments : world->segments_now;
    if (segments < world->segments_before)
        segments = world->segments_before;
    if (segments < world->segments_now)
        segments = world->segments_now;
    if (world->dirs > 1) /* and of the logs that moves have replaced */
        segments *= 2;
    int files = sim_node_open_files(host->node), sockets = sim_node_open_sockets(host->node);
    int journals = world->shape.is_large ? host->broker->data_shards * world->dirs : 0;
    if (files > FILES_BESIDE + journals + segments)
        world_fail(world, "K8: %d open files for %d segments", files, segments);
    if (sockets > 40 * CLIENTS_MAX)
        world_fail(world, "K8: %d sockets for %d clients", sockets, CLIENTS_MAX);
}

/* The disk is what it was before the operation; what the node has done in the event since then went with it. */
static void take_cut(struct world *world)
{
    struct host *host = &world->host;
    struct sim_disk_faults faults = *sim_disk_faults(sim_node_disk(host->node));
    struct sim_disk *image = world->cut_image;
    world_say(world, "power cut inside an event");
    world->cut_image = NULL;
    sim_disk_set_watch(sim_node_disk(host->node), NULL);
    if (!sim_node_is_on(host->node)) { /* it has ended by itself in that event */
        sim_disk_free(image);
        return;
    }
    host_crash(host, SIM_POWER_CUT);
    sim_node_set_disk(host->node, image);
    *sim_disk_faults(image) = faults;
    model_power_cut(world);
    world->power_cuts++;
}

/* Some time with the broker in whatever state it is; it is started again when it is off. */
void world_run_ms(struct world *world, int duration_ms)
{
    struct host *host = &world->host;
    for (int ms = 0; ms < duration_ms; ms += TICK_MS) {
        if (world->cut_image == NULL) /* else the power has gone during the boot */
            sim_run_for(world->sim, TICK_MS * MS);
        if (world->cut_image != NULL)
            take_cut(world);
        bool clean;
        struct sim_leaks leaks;
        if (host->state == HOST_FAILED) {
            if (!has_faults(world) && world->shortage == SHORTAGE_NONE)
                world_fail(world, "the broker does not start: %s", host->why);
            crash_after_fault(world);
        } else if (host_finish(host, &clean, &leaks)) {
            if (clean && (leaks.memory_bytes > 0 || leaks.files > 0 || leaks.sockets > 0))
                world_fail(world, "K9: a clean stop leaves %zu bytes, %d files, %d sockets", leaks.memory_bytes,
                           leaks.files, leaks.sockets);
            world->clean_stops += clean;
            if (!clean) { /* as if it had been killed */
                model_kill(world);
                distrust_cache(world);
            }
            world_say(world, "stopped, %s", clean ? "clean" : "not clean");
        }
        if (host->state == HOST_OFF)
            world_start_host(world);
    }
    check_bounds(world);
}

static void before_operation(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    struct world *world = CONTAINER_OF(watch, struct world, cut);
    if (world->cut_image != NULL || world->cut_left-- > 0)
        return;
    world->cut_image = sim_disk_after_cut(disk, world->prng);
    sim_halt(world->sim);
}

/* The power goes before one of the next operations of the disk, be it in the middle of a turn. */
void world_cut_after(struct world *world, uint64_t operations)
{
    world->cut.before = before_operation;
    world->cut_left = operations;
    sim_disk_set_watch(sim_node_disk(world->host.node), &world->cut);
}

void world_unblock_all(struct world *world)
{
    for (int i = 0; i < CLIENTS_MAX && world->client_nodes[i] != NULL; i++) {
        sim_block(world->sim, world->client_nodes[i], world->host.node, false);
        sim_block(world->sim, world->host.node, world->client_nodes[i], false);
    }
}

void world_take_away(struct world *world, enum shortage what)
{
    static const char *const names[] = {"", "space", "inodes", "descriptors", "memory"};
    struct sim_disk *disk = sim_node_disk(world->host.node);
    world_say(world, "no %s any more", names[what]);
    world->shortage = what;
    sim_disk_faults(disk)->no_inodes = what == SHORTAGE_INODES;
    sim_disk_faults(disk)->no_descriptors = what == SHORTAGE_DESCRIPTORS;
    if (what == SHORTAGE_SPACE)
        sim_disk_set_free(disk, 0);
    if (what == SHORTAGE_MEMORY)
        sim_node_fail_allocation(world->host.node, 1, true);
}

void world_give_back(struct world *world)
{
    struct sim_disk *disk = sim_node_disk(world->host.node);
    if (world->shortage == SHORTAGE_NONE)
        return;
    world_say(world, "all is there again");
    world->shortage = SHORTAGE_NONE;
    sim_disk_faults(disk)->no_inodes = sim_disk_faults(disk)->no_descriptors = false;
    sim_disk_set_free(disk, (int64_t)1 << 40);
    sim_node_fail_allocation(world->host.node, 0, false);
}

/* A journal that finds no room to be replayed keeps its directory offline until the next start. */
static bool waits_for_replay(const struct world *world)
{
    if (!world->started_on_full_disk || (world->host.state != HOST_READY && world->host.state != HOST_STARTING))
        return false;
    for (int i = 0; i < log_dirs_count(world->host.broker->dirs); i++)
        if (log_dirs_is_offline(world->host.broker->dirs, i))
            return true;
    return false;
}

/* Slowness ends as well: over a road of 20 KB/s the last reads would take longer than the patience of K10. */
void world_heal(struct world *world)
{
    enum { HEALED_DELAY_NS = 200000, HEALED_WINDOW_BYTES = 64 << 10 };
    world_say(world, "faults end");
    world_unblock_all(world);
    world_give_back(world);
    sim_disk_set_watch(sim_node_disk(world->host.node), NULL);
    struct sim_network *network = sim_network(world->sim);
    *network = (struct sim_network){
        .delay_min_ns = network->delay_min_ns, .delay_max_ns = HEALED_DELAY_NS, .window_bytes = HEALED_WINDOW_BYTES};
    struct host *host = &world->host;
    if (world->limits.disk_faults) {
        world->limits.disk_faults = false;
        if (sim_node_is_on(host->node))
            crash_after_fault(world); /* a sealed directory comes back with a restart */
        else
            model_power_cut(world);
    } else if (waits_for_replay(world)) {
        host_crash(host, SIM_KILL);
    }
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(host->node));
    *faults = (struct sim_disk_faults){.cold_ppm = faults->cold_ppm, .writeback_ppm = faults->writeback_ppm};
}

/* ---- the end
 * -------------------------------------------------------------------------------------------------------------------
 */

static bool all_idle(const struct world *world)
{
    for (int i = 0; i < world->limits.producers; i++)
        if (!client_producer_is_idle(world->producers[i]))
            return false;
    for (int i = 0; i < world->limits.workers; i++)
        if (!client_worker_is_idle(world->workers[i]))
            return false;
    return world->topics_made;
}

void world_audit(struct world *world)
{
    struct consumer *auditor = world->consumers[0];
    client_consumer_audit(auditor);
    int ms = 0;
    for (; ms < HEALS_WITHIN_MS && !client_consumer_audited(auditor); ms += TICK_MS)
        world_run_ms(world, TICK_MS);
    if (!client_consumer_audited(auditor))
        world_fail(world, "K10: the partitions cannot be read to their ends");
    if (!world->rot.on)
        model_check_outputs(world);
}

/* A start with an offline log directory cannot tell a log that was never created from one that is lost, so the operator
 * has to accept its loss. The audit still requires every acknowledged record. */
static void accept_uncreated_logs(struct world *world)
{
    enum { OPERATOR_MS = 1000 };
    for (int ms = 0; ms < HEALS_WITHIN_MS && world->host.state != HOST_READY; ms += TICK_MS)
        world_run_ms(world, TICK_MS);
    if (!world->host.has_started_degraded || world->host.state != HOST_READY)
        return;
    const struct image *image = metadata_latest(broker_control(world->host.broker)->control->metadata);
    bool lacks_log = false;
    for (int32_t t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++)
            lacks_log |= image->topics[t]->partitions[p].leader < 0 &&
                         !log_dirs_has(world->host.broker->dirs, slice_from_string(image->topics[t]->name), p,
                                       image->topics[t]->id);
    if (!lacks_log)
        return;
    world_say(world, "the operator accepts the loss of logs that do not exist");
    client_admin_order(world->admin, ADMIN_ELECT_UNCLEAN, NULL, 0);
    world_run_ms(world, OPERATOR_MS);
    client_admin_order(world->admin, ADMIN_FREE, NULL, 0);
}

static void settle(struct world *world)
{
    world->quiet = true;
    accept_uncreated_logs(world);
    int ms = 0;
    for (; ms < HEALS_WITHIN_MS && (!all_idle(world) || world->host.state != HOST_READY); ms += TICK_MS)
        world_run_ms(world, TICK_MS);
    for (int i = 0; i < world->limits.workers && !all_idle(world); i++)
        client_worker_tell(world->workers[i]);
    if (!all_idle(world) && world->host.state == HOST_READY && world->verbose)
        printf("%s\n", fingerprint(&world->host));
    if (!all_idle(world) || world->host.state != HOST_READY)
        world_fail(world, "K10: no progress after the faults have ended (state %d)", world->host.state);
}

static bool retention_goes_on(const struct world *world)
{
    for (int t = 0; t < world->topic_count; t++)
        if (world->topics[t].loses_head)
            return true;
    return false;
}

/* What was on its way when the clients fell silent (acks=0 waits for nothing) has arrived. */
static void stand_still(struct world *world)
{
    enum { STILL_MS = 1000, SESSIONS_END_MS = 12000 };
    world->silent = true; /* the members of the group, whose rebalances are not in the log */
    if (world->limits.workers > 0)
        world_run_ms(world, SESSIONS_END_MS);
    char *before = fingerprint(&world->host);
    for (int ms = 0; ms < HEALS_WITHIN_MS; ms += STILL_MS) {
        world_run_ms(world, STILL_MS);
        char *after = fingerprint(&world->host);
        bool same = strcmp(before, after) == 0;
        free(before);
        before = after;
        if (same && fingerprint_is_whole(&world->host))
            break;
    }
    free(before);
}

void world_wait_for(struct world *world, enum host_state state)
{
    for (int ms = 0; ms < STARTS_WITHIN_MS && world->host.state != state; ms += TICK_MS)
        world_run_ms(world, TICK_MS);
    if (world->host.state != state)
        world_fail(world, "K10: the broker is in state %d, not %d, after %d s", world->host.state, state,
                   STARTS_WITHIN_MS / 1000);
}

/* Ready, and everything that it replays has been. */
static void wait_until_whole(struct world *world)
{
    int ms = 0;
    world_wait_for(world, HOST_READY);
    for (; ms < STARTS_WITHIN_MS && !fingerprint_is_whole(&world->host); ms += TICK_MS)
        world_run_ms(world, TICK_MS);
    if (ms >= STARTS_WITHIN_MS)
        world_fail(world, "K10: the coordinators have not loaded after %d s", STARTS_WITHIN_MS / 1000);
}

static void restart_is_the_same(struct world *world)
{
    struct host *host = &world->host;
    if (retention_goes_on(world)) /* nothing stands still to be compared */
        return;
    char *before = fingerprint(host);
    uint64_t stops = world->clean_stops;
    host_stop(host);
    while (world->clean_stops == stops && host->state != HOST_READY)
        world_run_ms(world, TICK_MS);
    if (world->clean_stops == stops)
        world_fail(world, "K9: a stop with nothing to do is not clean");
    wait_until_whole(world);
    char *after = fingerprint(host);
    if (strcmp(before, after) != 0)
        world_fail(world, "K7: a clean restart changes what the broker knows\nbefore: %safter:  %s", before, after);
    host_crash(host, SIM_KILL);
    wait_until_whole(world);
    free(after);
    after = fingerprint(host);
    if (strcmp(before, after) != 0)
        world_fail(world, "K7: a kill changes what the broker knows\nbefore: %safter:  %s", before, after);
    free(before);
    free(after);
}

static bool is_compacting(const struct world *world)
{
    for (int t = 0; t < world->topic_count; t++)
        if (world->topics[t].keys > 0)
            return true;
    return false;
}

/* Any kind of end, in the middle of a compaction perhaps. */
static void end_somehow(struct world *world)
{
    static const char *const names[] = {"stop", "kill", "power cut", "power cut soon"};
    struct host *host = &world->host;
    uint64_t how = prng_below(world->prng, COUNT_OF(names));
    world_say(world, "%s", names[how]);
    switch (how) {
    case 0:
        host_stop(host);
        return;
    case 1:
        host_crash(host, SIM_KILL);
        model_kill(world);
        return;
    case 2:
        host_crash(host, SIM_POWER_CUT);
        model_power_cut(world);
        return;
    default:
        world_cut_after(world, prng_below(world->prng, 60));
    }
}

/* Each restart leaves of every key what it had, and producers go on where they were. */
static void go_on_compacting(struct world *world)
{
    enum { GOES_ON_MS = 400 };
    for (int round = world_between(world, 1, world->limits.rounds_max); round > 0; round--) {
        world_say(world, "another round");
        world->quiet = false;
        world_run_ms(world, world_between(world, TICK_MS, GOES_ON_MS));
        if (world->host.state == HOST_READY)
            end_somehow(world);
        world_run_ms(world, world_between(world, TICK_MS, GOES_ON_MS));
        settle(world);
        sim_disk_set_watch(sim_node_disk(world->host.node), NULL);
        world_audit(world);
    }
}

void world_come_right(struct world *world)
{
    settle(world);
    world_audit(world);
    if (is_compacting(world) && world->limits.rounds_max > 0)
        go_on_compacting(world);
    if (!retention_goes_on(world))
        stand_still(world);
    restart_is_the_same(world);
    world_audit(world);
}

void world_close(struct world *world)
{
    for (int i = 0; i < world->limits.producers; i++)
        client_producer_close(world->producers[i]);
    for (int i = 0; i < world->limits.consumers; i++)
        client_consumer_close(world->consumers[i]);
    for (int i = 0; i < world->limits.workers; i++)
        client_worker_close(world->workers[i]);
    client_admin_close(world->admin);
    for (int t = 0; t < world->topic_count; t++)
        for (int p = 0; p < world->topics[t].partition_count; p++)
            free(world->topics[t].parts[p].known);
    free(world->producer_ids);
    sim_close(world->sim);
    host_close(&world->host);
}
