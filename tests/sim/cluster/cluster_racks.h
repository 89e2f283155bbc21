/* tests/sim/cluster/cluster_racks.h -- seeds whose nodes stand in three racks, with limited links between them.
 *
 * Nodes 1 and 4 share a rack, and so do 2 and 5. The quorum therefore survives the loss of any rack. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_RACKS_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_RACKS_H

#include "io/sim/sim_links.h"
#include "tests/sim/cluster/cluster_world.h"

static inline int cluster_rack_of(int i)
{
    return i % SIM_RACKS_MAX + 1;
}

void cluster_limit_links(struct cluster *cluster, struct sim_link limit); /* all that are between racks */
void cluster_cut_rack(struct cluster *cluster, int rack, int port);       /* SIM_NO_PORT repairs its links */
void cluster_crash_rack(struct cluster *cluster, int rack);               /* its nodes return as after any crash */
void cluster_disturb_racks(struct cluster *cluster);                      /* at each fault of the storm */

#endif
