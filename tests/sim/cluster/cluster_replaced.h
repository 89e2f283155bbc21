/* tests/sim/cluster/cluster_replaced.h -- nodes of a simulated cluster whose knowledge is outdated. Both functions need
 * a healthy cluster, and cluster_await_recovery follows them. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_REPLACED_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_REPLACED_H

struct cluster;

/* K20: a coordinator or leader is paused until it has been replaced, and then gets a request of a client that has
 * continued with its successor. */
void cluster_pause_until_replaced(struct cluster *cluster);
/* Node i, whose disk was replaced, crashes, and a topic with a replica on it is created before it starts again. */
void cluster_crash_after_replacement(struct cluster *cluster, int i);

#endif
