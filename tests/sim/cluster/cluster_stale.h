/* tests/sim/cluster/cluster_stale.h -- a request whose client gives up during a fault. For a cluster that has come
 * right. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_STALE_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_STALE_H

struct cluster;

void cluster_abandon_request(struct cluster *cluster);

#endif
