/* tests/sim/cluster/cluster_hung_drive.h -- one log directory of a node hangs under load, and the node is shut down. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_HUNG_DRIVE_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_HUNG_DRIVE_H

#include "tests/sim/cluster/cluster_world.h"

void cluster_hang_drive(struct cluster *cluster); /* while the cluster is healthy; the node may be off afterwards */

#endif
