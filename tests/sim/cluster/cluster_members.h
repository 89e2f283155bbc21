/* tests/sim/cluster/cluster_members.h -- members of a consumer group (KIP-848) and a streams group (KIP-1071) in the
 * simulated cluster. A third of the seeds has them. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_MEMBERS_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_MEMBERS_H

#include <stdbool.h>

struct cluster;

void cluster_open_members(struct cluster *cluster);
void cluster_turn_members(struct cluster *cluster);
void cluster_reset_members_progress(struct cluster *cluster);
/* Since that reset, each group has used every partition. */
bool cluster_members_have_progressed(struct cluster *cluster);
int cluster_members_handover_count(const struct cluster *cluster);
void cluster_close_members(struct cluster *cluster);

#endif
