/* Turning tiered storage off gives up the remote records, so the log start may rise to the local start of any replica.
 * Once a replica knows that tiering is on again, K18 holds for whatever else it deletes locally.
 *
 * remote.log.delete.on.disable stays set, which tells such a replica from one that has seen neither change. */
#include "tests/sim/cluster/cluster_switch.h"

#include "core/partition/remote_log.h"
#include "tests/sim/cluster/cluster_tiered.h"

#include <stdlib.h>

enum { SWITCH_PURGE_MS = 60000, SWITCH_STEPS_ONE_IN = 3 };

struct cluster_switch {
    enum { SWITCH_BEFORE, SWITCH_TURNING_OFF, SWITCH_OFF, SWITCH_TURNING_ON, SWITCH_ON_AGAIN } state;
    bool awaits_purge; /* it stays off until the faults are over and all remote segments are deleted */
    bool has_resumed[NODES_MAX][PARTITIONS];
    int64_t local_starts[PARTITIONS]; /* the highest of the replicas that had not resumed */
};

void cluster_switch_open(struct cluster *cluster)
{
    cluster->tier_switch = malloc(sizeof *cluster->tier_switch);
    *cluster->tier_switch = (struct cluster_switch){.awaits_purge = cluster_one_in(cluster, 4)};
}

void cluster_switch_pass(struct cluster *cluster)
{
    struct cluster_switch *change = cluster->tier_switch;
    for (int32_t index = 0; change != NULL && index < PARTITIONS; index++) {
        int64_t *local_start = &change->local_starts[index];
        for (int i = 0; i < cluster->count; i++) {
            const struct partition *partition = cluster_tiered_replica(cluster, i, index);
            if (partition == NULL)
                continue;
            if (!change->has_resumed[i][index] && log_local_start_offset(partition->log) > *local_start)
                *local_start = log_local_start_offset(partition->log);
            change->has_resumed[i][index] =
                partition->config->remote_storage_enable && partition->config->remote_log_delete_on_disable;
        }
        if (change->state != SWITCH_BEFORE && *local_start > cluster->parts[index].start_most)
            cluster->parts[index].start_most = *local_start;
    }
}

static void switch_ask(struct cluster *cluster, bool is_on)
{
    struct cluster_switch *change = cluster->tier_switch;
    struct incremental_alter_configs_request_alterable_config configs[] = {
        {.name = SLICE_LITERAL("remote.storage.enable"), .value = slice_from_string(is_on ? "true" : "false")},
        {.name = SLICE_LITERAL("remote.log.delete.on.disable"), .value = SLICE_LITERAL("true")}};
    cluster_say(cluster, "tiered storage is turned %s", is_on ? "on" : "off");
    change->state = is_on ? SWITCH_TURNING_ON : SWITCH_TURNING_OFF;
    if (cluster_tiered_try_alter(cluster, cluster_between(cluster, 1, cluster->count), configs, COUNT_OF(configs)))
        change->state = is_on ? SWITCH_ON_AGAIN : SWITCH_OFF;
}

void cluster_switch_step(struct cluster *cluster)
{
    const struct cluster_switch *change = cluster->tier_switch;
    if (change == NULL || change->state == SWITCH_ON_AGAIN || !cluster_one_in(cluster, SWITCH_STEPS_ONE_IN))
        return;
    if (change->state < SWITCH_OFF)
        switch_ask(cluster, false);
    else if (!change->awaits_purge)
        switch_ask(cluster, true);
}

static void switch_insist(struct cluster *cluster, bool is_on)
{
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    for (; cluster->tier_switch->state < (is_on ? SWITCH_ON_AGAIN : SWITCH_OFF); cluster_wait_ms(cluster, 100)) {
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K10: tiered storage cannot be turned %s", is_on ? "on" : "off");
        switch_ask(cluster, is_on);
    }
}

static bool switch_is_purged(const struct cluster *cluster, int32_t index)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct partition *partition = cluster_tiered_replica(cluster, i, index);
        if (partition == NULL || !partition->leads)
            continue;
        const struct catalog_log *log = remote_log_of(partition);
        return !partition->config->remote_storage_enable && (log == NULL || log->count == 0) &&
               partition_log_start(partition) == log_local_start_offset(partition->log);
    }
    return false;
}

void cluster_switch_finish(struct cluster *cluster)
{
    if (cluster->tier_switch == NULL)
        return;
    switch_insist(cluster, false);
    cluster->right_by_ns = sim_now_ns(cluster->sim) + SWITCH_PURGE_MS * MS;
    for (int32_t index = 0; cluster->tier_switch->awaits_purge && index < PARTITIONS; index++)
        for (; !switch_is_purged(cluster, index); cluster_wait_ms(cluster, 200))
            if (cluster_is_late(cluster))
                cluster_broke(cluster, "K19: partition %d keeps remote segments although tiering is off", index);
    switch_insist(cluster, true);
}
