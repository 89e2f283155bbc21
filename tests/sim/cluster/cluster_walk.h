/* tests/sim/cluster/cluster_walk.h -- `sim --walk tiering`: one short workload on three nodes, and a power cut at one
 * step of it. A step is a disk operation of any node, or a PUT or DELETE that takes effect in the store. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_WALK_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_WALK_H

#include "tests/sim/cluster/cluster_world.h"

/* Takes the faults out of what the seed has drawn; before the nodes are opened. */
void cluster_walk_open(struct cluster *cluster, const struct cluster_plan *plan);
/* Uploads, local deletion, DeleteRecords, remote deletion and the topic's deletion. Returns the number of steps. */
uint64_t cluster_walk_run(struct cluster *cluster);
void cluster_walk_close(struct cluster *cluster);

/* These do nothing in an ordinary seed. */
void cluster_walk_store_step(struct cluster *cluster, const struct sim_node *node);
void cluster_walk_pass(struct cluster *cluster); /* between two events */

#endif
