/* tests/sim/cluster/cluster_switch.h -- tiered storage is turned off and on again while the faults go on. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_SWITCH_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_SWITCH_H

#include "tests/sim/cluster/cluster_world.h"

void cluster_switch_open(struct cluster *cluster);
/* The others do nothing in a seed that has not opened it. */
void cluster_switch_pass(struct cluster *cluster);   /* between two events, before K18 is checked */
void cluster_switch_step(struct cluster *cluster);   /* during the faults; it may send one request */
void cluster_switch_finish(struct cluster *cluster); /* after the faults; tiered storage is on when it returns */

#endif
