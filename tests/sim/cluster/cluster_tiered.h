/* tests/sim/cluster/cluster_tiered.h -- the seeds of `sim --cluster --tiered`, whose topic uses tiered storage. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_TIERED_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_TIERED_H

#include "tests/sim/cluster/cluster_world.h"

void cluster_tiered_open(struct cluster *cluster); /* before the nodes are opened */
void cluster_tiered_close(struct cluster *cluster);
/* The others do nothing in a seed without tiered storage. */
void cluster_tiered_pass(struct cluster *cluster); /* between two events */
void cluster_tiered_disturb(struct cluster *cluster);
void cluster_tiered_repair(struct cluster *cluster);
/* In a calm cluster: everything is uploaded, expired segments go, and deleting the topic empties the bucket. */
void cluster_tiered_finish(struct cluster *cluster);

/* The parts of that, for a tiered seed only. */
void cluster_tiered_catch_up(struct cluster *cluster);
void cluster_tiered_audit(struct cluster *cluster);
void cluster_tiered_delete_topic(struct cluster *cluster);
void cluster_tiered_await_empty_store(struct cluster *cluster);

/* NULL: node `i` has no replica of that partition online. */
const struct partition *cluster_tiered_replica(const struct cluster *cluster, int i, int32_t index);
/* One request to change the topic's settings. False: it was not acknowledged, but may still take effect. */
bool cluster_tiered_try_alter(struct cluster *cluster, int32_t node,
                              struct incremental_alter_configs_request_alterable_config *configs, int32_t count);

#endif
