/* tests/sim/cluster/cluster_undelete.h -- the clients' topic is deleted and undeleted during the faults, and its name
 * is used by another topic in between. Everything that holds for the topic (K1, K2, K5, K18) therefore has to hold
 * across that. All functions do nothing in a seed without undeletes. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_UNDELETE_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_UNDELETE_H

#include "tests/sim/cluster/cluster_world.h"

void cluster_undelete_step(struct cluster *cluster); /* in the storm */
/* After the storm: the topic is back with its id and its settings, and later deletions are final. */
void cluster_undelete_finish(struct cluster *cluster);

#endif
