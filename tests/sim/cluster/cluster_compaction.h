/* tests/sim/cluster/cluster_compaction.h -- a replica of a compacted topic misses a deletion, and must not diverge. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_COMPACTION_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_COMPACTION_H

struct cluster;

/* For a healthy cluster. All nodes are running or restarting afterwards. */
void cluster_miss_tombstone(struct cluster *cluster);

#endif
