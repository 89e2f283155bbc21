/* tests/sim/cluster/cluster_bulk.h -- a bulk load with acks=all offers more than the link between two racks carries.
 *
 * K49: no follower leaves the ISR and no request fails, also in a partition that gets only a few records. One whose
 *      link is then cut, or whose disk hangs, leaves it within 3 s. After the repair it joins again under load.
 * K50: after the loss of the leader's rack, another one leads with every acknowledged record. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_BULK_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_BULK_H

#include "tests/sim/cluster/cluster_world.h"

void cluster_load_in_bulk(struct cluster *cluster); /* once, in a healthy cluster with racks */

#endif
