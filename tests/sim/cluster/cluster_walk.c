#include "tests/sim/cluster/cluster_walk.h"

#include "io/base/hash.h"
#include "tests/sim/cluster/cluster_tiered.h"

#include <inttypes.h>
#include <stdlib.h>

struct cluster_walk {
    struct cluster *cluster;
    struct sim_disk_watch watch;
    const struct cluster_plan *plan;
    uint64_t steps;
    bool is_counting;
    int victim;                 /* -1: no power cut is due */
    struct sim_disk *after_cut; /* the victim's disk as it was before the step */
};

static void walk_step(struct cluster_walk *walk, int i)
{
    struct cluster *cluster = walk->cluster;
    if (!walk->is_counting || ++walk->steps != walk->plan->cut_step)
        return;
    cluster_say(cluster, "step %" PRIu64 " is on node %d", walk->steps, i + 1);
    prng_seed(&cluster->prng, hash_u64(walk->steps, walk->plan->cuts_all));
    walk->victim = i;
    walk->after_cut = sim_disk_after_cut(sim_node_disk(cluster->hosts[i].node), &cluster->prng);
    sim_halt(cluster->sim);
}

static void walk_before_disk_operation(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    struct cluster_walk *walk = CONTAINER_OF(watch, struct cluster_walk, watch);
    for (int i = 0; i < walk->cluster->count; i++)
        if (sim_node_disk(walk->cluster->hosts[i].node) == disk)
            walk_step(walk, i);
}

void cluster_walk_store_step(struct cluster *cluster, const struct sim_node *node)
{
    for (int i = 0; cluster->walk != NULL && i < cluster->count; i++)
        if (cluster->hosts[i].node == node)
            walk_step(cluster->walk, i);
}

void cluster_walk_pass(struct cluster *cluster)
{
    struct cluster_walk *walk = cluster->walk;
    if (walk == NULL || walk->victim < 0)
        return;
    for (int i = 0; i < cluster->count; i++)
        if (i == walk->victim || walk->plan->cuts_all)
            cluster_crash_node(cluster, i, true);
    sim_node_set_disk(cluster->hosts[walk->victim].node, walk->after_cut);
    walk->victim = -1;
}

void cluster_walk_open(struct cluster *cluster, const struct cluster_plan *plan)
{
    cluster->walk = malloc(sizeof *cluster->walk);
    *cluster->walk = (struct cluster_walk){
        .cluster = cluster, .watch.before = walk_before_disk_operation, .plan = plan, .victim = -1};
    cluster->count = cluster->voters = NODES_MIN;
    cluster->think_ms = 150;
    cluster->cuts = true;
    cluster->sick = cluster->rotting = -1;
    cluster->may_lose = cluster->has_txns = cluster->has_share = cluster->has_members = false;
    cluster->clocks = cluster->snapshots = cluster->compacts = false;
    cluster->dirs = 1;
}

void cluster_walk_close(struct cluster *cluster)
{
    free(cluster->walk);
}

/* Half of one partition and all of the others, which includes records that have not been uploaded. No request is
 * repeated after a power cut. */
static void walk_delete_records(struct cluster *cluster)
{
    for (int32_t index = 0; index < PARTITIONS; index++) {
        int64_t end = cluster->parts[index].end;
        cluster_try_delete_records(cluster, index, index == cluster->writers[0].partition ? end / 2 : end);
    }
}

uint64_t cluster_walk_run(struct cluster *cluster)
{
    struct cluster_walk *walk = cluster->walk;
    cluster_await_recovery(cluster);
    for (int i = 0; i < cluster->count; i++)
        sim_disk_set_watch(sim_node_disk(cluster->hosts[i].node), &walk->watch);
    walk->is_counting = true;
    cluster->is_quiet = false;
    cluster_wait_ms(cluster, 3000);
    cluster->is_quiet = true;
    walk_delete_records(cluster);
    cluster_tiered_catch_up(cluster);
    walk->is_counting = false;
    cluster_await_recovery(cluster);
    cluster_tiered_audit(cluster);
    walk->is_counting = true;
    cluster_tiered_delete_topic(cluster);
    cluster_tiered_await_empty_store(cluster);
    return walk->steps;
}
